//! Reads a broker's partitions from their start, and checks each batch's CRC and offset.

use bytes::{Buf as _, BufMut as _, BytesMut};
use loglog_proto::crc32c;

use super::Topic;
use super::producer::{ATTRIBUTES, COUNT, CRC, LEADER_EPOCH, LENGTH, RECORDS};
use super::wire::*;
use crate::Result;
use crate::client::{Client, Session, dial};

/// It must have only one request in flight. Its limits are the defaults of Kafka's clients, but
/// answers have at most the gateway's 4 MiB, or only Kafka would pay for a growing buffer here.
pub(crate) struct Consumer {
    topic: String,
    /// Each partition, with its next offset.
    positions: Vec<(u32, u64)>,
    is_at_end: bool,
}

impl Consumer {
    /// One connection to each of the topic's leaders.
    pub(crate) fn connect(topic: &Topic) -> Result<Client<Self>> {
        let mut leaders = topic.leaders.iter();
        Client::connect(leaders.len(), || {
            let (broker, partitions) = leaders.next().ok_or("no leader")?;
            let positions = partitions.iter().map(|it| (*it, 0)).collect();
            Ok((dial(*broker)?, Self { topic: topic.name.clone(), positions, is_at_end: false }))
        })
    }

    /// Reads all that there is, and returns the number of records.
    pub(crate) fn replay(consumers: &mut Client<Self>) -> Result<u64> {
        consumers.run(1, |all, _| all.sessions().all(|it| it.is_at_end))?;
        Ok(consumers.sessions().flat_map(|it| &it.positions).map(|(_, offset)| offset).sum())
    }
}

/// Returns the offset behind `batches`, which must begin at `offset`. Kafka may cut the last one.
fn check_batches(mut batches: &[u8], mut offset: u64) -> Result<u64> {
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
            out.put_u32(4 << 20); // fetch.max.bytes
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
        for _ in 0..take_count(body)? {
            let partition = body.try_get_u32()?;
            let position = self.positions.iter_mut().find(|it| it.0 == partition);
            let (_, offset) = position.ok_or("an answer has another partition")?;
            take_no_error(body)?;
            let (end, _stable_end) = (body.try_get_u64()?, take(body, 8)?);
            let _aborts = take_count(body).and_then(|count| take(body, 16 * count))?;
            *offset = check_batches(take_count(body).and_then(|it| take(body, it))?, *offset)?;
            is_at_end &= *offset >= end;
        }
        self.is_at_end = is_at_end;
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
        assert!(check_batches(&three, 0).is_err(), "it has no CRC");
        seal(&mut three);
        assert_eq!(check_batches(&[&three, &three[..100]].concat(), 0).unwrap(), 3);
        assert!(check_batches(&three, 1).is_err());
    }
}
