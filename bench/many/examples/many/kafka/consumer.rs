//! Reads a broker's partitions from their start, and checks each batch's CRC and offset.

use bytes::{Buf as _, BufMut as _, BytesMut};
use loglog_proto::crc32c;

use super::Topic;
use super::producer::{ATTRIBUTES, COUNT, CRC, LEADER_EPOCH, LENGTH, RECORDS};
use super::wire::*;
use crate::Result;
use crate::client::{Client, Session, dial};

/// It must have only one request in flight. Its limits are the defaults of Kafka's clients, but
/// answers have at most the gateway's 16 MiB, or only Kafka would pay for a growing buffer here.
pub(crate) struct Consumer {
    topic: String,
    /// Each partition, with its next offset.
    positions: Vec<(u32, u64)>,
    is_at_end: bool,
    /// Of the whole batches that it has got.
    bytes: usize,
}

/// What the consumers of a topic read.
#[derive(Clone, Copy)]
pub(crate) enum Share {
    /// All partitions, with one connection to each leader.
    All,
    /// The same so many times.
    Copies(usize),
    /// One partition.
    One,
}

impl Consumer {
    pub(crate) fn connect(topic: &Topic, share: Share) -> Result<Client<Self>> {
        let (connections, partitions_max) = match share {
            Share::All => (topic.leaders.len(), usize::MAX),
            Share::Copies(count) => (count * topic.leaders.len(), usize::MAX),
            Share::One => (1, 1),
        };
        let mut leaders = topic.leaders.iter().cycle();
        Client::connect(connections, || {
            let (broker, partitions) = leaders.next().ok_or("no leader")?;
            let positions = partitions.iter().take(partitions_max).map(|it| (*it, 0)).collect();
            let topic = topic.name.clone();
            Ok((dial(*broker)?, Self { topic, positions, is_at_end: false, bytes: 0 }))
        })
    }

    pub(crate) fn records(&self) -> u64 {
        self.positions.iter().map(|(_, offset)| offset).sum()
    }

    pub(crate) fn bytes(consumers: &Client<Self>) -> usize {
        consumers.sessions().map(|it| it.bytes).sum()
    }

    pub(crate) fn are_at_end(consumers: &Client<Self>) -> bool {
        consumers.sessions().all(|it| it.is_at_end)
    }

    /// Reads all that there is, and returns the number of records.
    pub(crate) fn replay(consumers: &mut Client<Self>) -> Result<u64> {
        consumers.run(1, |all, _| Self::are_at_end(all))?;
        Ok(consumers.sessions().map(Self::records).sum())
    }
}

/// Takes `batches`, which must begin at `offset`, and returns the offset behind them. Kafka may cut
/// the last one, which stays.
fn check_batches(batches: &mut &[u8], mut offset: u64) -> Result<u64> {
    while let Some(header) = batches.get(..RECORDS) {
        let field = |at: usize| &header[at..];
        let length = (LEADER_EPOCH + field(LENGTH).get_u32() as usize).max(RECORDS);
        let Some(batch) = batches.split_off(..length) else { break };
        if (field(0).get_u64(), field(CRC).get_u32()) != (offset, crc32c(&batch[ATTRIBUTES..])) {
            return Err(format!("the batch at offset {offset} is missing or damaged").into());
        }
        offset += u64::from(field(COUNT).get_u32());
    }
    Ok(offset)
}

impl Session for Consumer {
    fn request(&mut self, out: &mut BytesMut) {
        out.extend_from_slice(&request(FETCH, |out| {
            out.put_i32(-1); // Not a replica.
            out.put_u32(500); // fetch.max.wait.ms
            out.put_u32(1); // fetch.min.bytes
            out.put_u32(16 << 20); // fetch.max.bytes
            out.put_u8(1); // read_committed, as in librdkafka.
            put_count(out, 1);
            put_text(out, &self.topic);
            put_count(out, self.positions.len());
            for (partition, offset) in &self.positions {
                out.put_u32(*partition);
                out.put_u64(*offset);
                out.put_u32(1 << 20); // max.partition.fetch.bytes
            }
        }));
    }

    fn answer(&mut self, input: &mut BytesMut, _: &mut BytesMut) -> Result<bool> {
        let Some((mut body, length)) = answer(input) else { return Ok(false) };
        let (body, mut is_at_end) = (&mut body, true);
        let _throttle = take(body, 4)?;
        take_only_topic(body)?;
        let (count, mut served_until) = (take_count(body)?, 0);
        for (at, (partition, offset)) in self.positions.iter_mut().enumerate() {
            if at >= count || body.try_get_u32()? != *partition {
                return Err("an answer has other partitions than its request".into());
            }
            take_no_error(body)?;
            let (end, _stable_end) = (body.try_get_u64()?, take(body, 8)?);
            let _aborts = take_count(body).and_then(|count| take(body, 16 * count))?;
            let batches = take_count(body).and_then(|it| take(body, it))?;
            let mut cut = batches;
            *offset = check_batches(&mut cut, *offset)?;
            self.bytes += batches.len() - cut.len();
            served_until = if cut.len() < batches.len() { at + 1 } else { served_until };
            is_at_end &= *offset >= end;
        }
        self.is_at_end = is_at_end;
        // As Java's client does. Otherwise Kafka would serve the first partitions to their end.
        self.positions.rotate_left(served_until);
        input.advance(length);
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::super::producer::{batch, seal};
    use super::*;

    #[test]
    fn a_batch_counts_only_if_it_is_whole_sound_and_next() {
        let mut three = batch(3000).unwrap();
        assert!(check_batches(&mut &three[..], 0).is_err(), "it has no CRC");
        seal(&mut three);
        assert_eq!(check_batches(&mut &[&three, &three[..100]].concat()[..], 0).unwrap(), 3);
        assert!(check_batches(&mut &three[..], 1).is_err());
    }
}
