//! Fills and reads topics for `bench/kafka`. A refusal or a missing record ends it with an error.

use std::collections::VecDeque;
use std::error::Error;
use std::io::{BufReader, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, UNIX_EPOCH};

use bytes::{Buf, BufMut, Bytes};
use clap::{Args, Parser};
use loglog_proto::crc32c;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

// Key and version of each request. These versions have no tagged fields.
const PRODUCE: [i16; 2] = [0, 7];
const FETCH: [i16; 2] = [1, 4];
const OFFSET_COMMIT: [i16; 2] = [8, 2];
const INIT_PRODUCER_ID: [i16; 2] = [22, 0];

// Where the fields of a batch begin. The CRC covers all from the attributes on.
const LENGTH: usize = 8;
const LEADER_EPOCH: usize = 12;
const CRC: usize = 17;
const ATTRIBUTES: usize = 21;
const TIMESTAMPS: usize = 27;
const SEQUENCE: usize = 53;
const COUNT: usize = 57;
const RECORDS: usize = 61;

const TIMEOUT_MS: u32 = 60_000;

#[derive(Parser)]
enum Command {
    /// Send one batch in each request, to the partitions in turn, as an idempotent producer
    Produce {
        #[command(flatten)]
        topic: Topic,
        #[command(flatten)]
        load: Load,
    },
    /// Read all partitions from their start, which together have so many records
    Fetch {
        #[command(flatten)]
        topic: Topic,
        count: u64,
    },
    /// Commit an offset in all partitions, for each of so many groups
    Commit {
        #[command(flatten)]
        topic: Topic,
        groups: u32,
    },
}

#[derive(Args)]
struct Topic {
    gateway: String,
    name: String,
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    partitions: u32,
}

#[derive(Args)]
struct Load {
    record_bytes: usize,
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    records_per_batch: u32,
    batches: u32,
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    in_flight: u32,
}

fn main() -> Result<()> {
    match Command::parse() {
        Command::Produce { topic, load } => produce(&topic, &load),
        Command::Fetch { topic, count } => fetch(&topic, count),
        Command::Commit { topic, groups } => commit(&topic, groups),
    }
}

fn check(what: &str, found: impl Into<u64>, expected: u64) -> Result<()> {
    match found.into() {
        found if found == expected => Ok(()),
        found => Err(format!("{what} is {found} and should be {expected}").into()),
    }
}

fn random(bytes: usize) -> Bytes {
    rand::random_iter::<u8>().take(bytes).collect()
}

fn produce(topic: &Topic, load: &Load) -> Result<()> {
    let mut connection = Connection::open(&topic.gateway)?;
    let mut init = request(INIT_PRODUCER_ID);
    init.put_i16(-1); // No transactional id.
    init.put_u32(TIMEOUT_MS);
    connection.send(&mut init)?;
    let mut answer = connection.receive()?;
    let _throttle = answer.try_get_u32()?;
    check("InitProducerId's error", answer.try_get_u16()?, 0)?;
    let batch = batch(load, answer.try_get_i64()?, answer.try_get_i16()?)?;

    let mut frame = request(PRODUCE);
    frame.put_i16(-1); // No transactional id.
    frame.put_i16(-1); // acks=all
    frame.put_u32(TIMEOUT_MS);
    put_topic(&mut frame, &topic.name, 1)?;
    let partition_at = frame.len();
    frame.put_u32(0);
    frame.put_u32(batch.len().try_into()?);
    let batch_at = frame.len();
    frame.put_slice(&batch);

    let mut in_flight = VecDeque::new();
    let mut unsent = 0..load.batches;
    loop {
        for number in unsent.by_ref().take(load.in_flight as usize - in_flight.len()) {
            let sequence = number / topic.partitions * load.records_per_batch;
            in_flight.push_back(sequence);
            (&mut frame[partition_at..]).put_u32(number % topic.partitions);
            seal(&mut frame[batch_at..], sequence)?;
            connection.send(&mut frame)?;
        }
        let Some(sequence) = in_flight.pop_front() else { break };
        let mut answer = connection.receive()?;
        take_topic(&mut answer)?;
        take_partition(&mut answer)?;
        check("the offset in a new topic", answer.try_get_u64()?, sequence.into())?;
    }
    Ok(())
}

/// A batch that still needs [`seal`].
fn batch(load: &Load, producer: i64, epoch: i16) -> Result<Vec<u8>> {
    let mut batch = vec![0; LEADER_EPOCH];
    batch.put_i32(-1);
    batch.put_u8(2); // The format.
    batch.put_bytes(0, 4 + 2); // CRC and attributes.
    batch.put_u32(load.records_per_batch - 1);
    batch.put_bytes(0, 8 + 8); // The first and the highest timestamp.
    batch.put_i64(producer);
    batch.put_i16(epoch);
    batch.put_u32(0); // The sequence.
    batch.put_u32(load.records_per_batch);
    for number in 0..load.records_per_batch {
        let mut record = vec![0, 0]; // Attributes, and the time since the first record.
        put_varint(&mut record, number as usize);
        record.put_u8(1); // -1: no key.
        put_varint(&mut record, load.record_bytes);
        record.put(random(load.record_bytes));
        record.put_u8(0); // No headers.
        put_varint(&mut batch, record.len());
        batch.put_slice(&record);
    }
    let length = (batch.len() - LEADER_EPOCH).try_into()?;
    (&mut batch[LENGTH..]).put_u32(length);
    Ok(batch)
}

/// Gives a batch its sequence, the present time and its CRC.
fn seal(batch: &mut [u8], sequence: u32) -> Result<()> {
    let now = UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
    let mut timestamps = &mut batch[TIMESTAMPS..];
    timestamps.put_i64(now);
    timestamps.put_i64(now);
    (&mut batch[SEQUENCE..]).put_u32(sequence);
    let crc = crc32c(&batch[ATTRIBUTES..]);
    (&mut batch[CRC..]).put_u32(crc);
    Ok(())
}

/// One request is in flight, with the default limits of Kafka's clients.
fn fetch(topic: &Topic, count: u64) -> Result<()> {
    let mut connection = Connection::open(&topic.gateway)?;
    let (mut offsets, mut found) = (vec![0; topic.partitions as usize], 0);
    while found < count {
        let mut frame = request(FETCH);
        frame.put_i32(-1); // Not a replica.
        frame.put_u32(500); // fetch.max.wait.ms
        frame.put_u32(1); // fetch.min.bytes
        frame.put_u32(50 << 20); // fetch.max.bytes
        frame.put_u8(1); // read_committed, as in librdkafka.
        put_topic(&mut frame, &topic.name, topic.partitions)?;
        for (partition, offset) in (0..).zip(&offsets) {
            frame.put_u32(partition);
            frame.put_u64(*offset);
            frame.put_u32(1 << 20); // max.partition.fetch.bytes
        }
        connection.send(&mut frame)?;
        let mut answer = connection.receive()?;
        let _throttle = answer.try_get_u32()?;
        for _ in 0..take_topic(&mut answer)? {
            let offset =
                offsets.get_mut(take_partition(&mut answer)?).ok_or("no such partition")?;
            let _ends = take(&mut answer, 8 + 8)?;
            check("the number of aborts", answer.try_get_i32()?.max(0).unsigned_abs(), 0)?;
            let length = answer.try_get_u32()?;
            *offset = check_batches(take(&mut answer, length as usize)?, *offset)?;
        }
        if std::mem::replace(&mut found, offsets.iter().sum()) == found {
            break;
        }
    }
    check("the number of records", found, count)
}

/// Returns the offset behind `batches`, which must begin at `offset`.
fn check_batches(mut batches: &[u8], mut offset: u64) -> Result<u64> {
    while let Some(header) = batches.get(..RECORDS) {
        let field = |at: usize| &header[at..];
        let batch = take(&mut batches, LEADER_EPOCH + field(LENGTH).get_u32() as usize)?;
        let crc = crc32c(batch.get(ATTRIBUTES..).ok_or("a batch is too short")?);
        check("a batch's CRC", field(CRC).get_u32(), crc.into())?;
        check("a batch's offset", field(0).get_u64(), offset)?;
        offset += u64::from(field(COUNT).get_u32());
    }
    Ok(offset)
}

fn commit(topic: &Topic, groups: u32) -> Result<()> {
    let mut connection = Connection::open(&topic.gateway)?;
    for group in 0..groups {
        let mut frame = request(OFFSET_COMMIT);
        put_text(&mut frame, &format!("group-{group}"))?;
        frame.put_i32(-1); // No generation,
        put_text(&mut frame, "")?; // no member,
        frame.put_i64(-1); // and no retention.
        put_topic(&mut frame, &topic.name, topic.partitions)?;
        for partition in 0..topic.partitions {
            frame.put_u32(partition);
            frame.put_u64(0);
            put_text(&mut frame, "")?;
        }
        connection.send(&mut frame)?;
        let mut answer = connection.receive()?;
        for _ in 0..take_topic(&mut answer)? {
            take_partition(&mut answer)?;
        }
    }
    Ok(())
}

struct Connection {
    stream: BufReader<TcpStream>,
    answer: Vec<u8>,
}

impl Connection {
    fn open(gateway: &str) -> Result<Self> {
        let stream = TcpStream::connect(gateway)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_millis(TIMEOUT_MS.into())))?;
        stream.set_write_timeout(stream.read_timeout()?)?;
        Ok(Self { stream: BufReader::new(stream), answer: Vec::new() })
    }

    fn send(&mut self, frame: &mut [u8]) -> Result<()> {
        let length = u32::try_from(frame.len() - 4)?;
        frame[..4].copy_from_slice(&length.to_be_bytes());
        Ok(self.stream.get_mut().write_all(frame)?)
    }

    /// The next answer, without its header.
    fn receive(&mut self) -> Result<&[u8]> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        self.answer.resize(u32::from_be_bytes(length) as usize, 0);
        self.stream.read_exact(&mut self.answer)?;
        Ok(self.answer.get(4..).ok_or("an answer has no header")?)
    }
}

/// A request's header, after space for its length.
fn request([key, version]: [i16; 2]) -> Vec<u8> {
    let mut frame = vec![0; 4];
    frame.put_i16(key);
    frame.put_i16(version);
    frame.put_u32(0); // Answers come in order, so one correlation id is enough.
    frame.put_i16(-1); // No client id.
    frame
}

fn put_varint(out: &mut Vec<u8>, number: usize) {
    let mut rest = number << 1;
    while rest >= 0x80 {
        out.put_u8(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    out.put_u8(rest.to_le_bytes()[0]);
}

fn put_text(out: &mut Vec<u8>, text: &str) -> Result<()> {
    out.put_i16(text.len().try_into()?);
    out.put_slice(text.as_bytes());
    Ok(())
}

/// Begins a list of one topic.
fn put_topic(out: &mut Vec<u8>, name: &str, partitions: u32) -> Result<()> {
    out.put_u32(1);
    put_text(out, name)?;
    out.put_u32(partitions);
    Ok(())
}

fn take<'a>(answer: &mut &'a [u8], bytes: usize) -> Result<&'a [u8]> {
    Ok(answer.split_off(..bytes).ok_or("an answer is too short")?)
}

/// Returns how many partitions of the only topic follow.
fn take_topic(answer: &mut &[u8]) -> Result<u32> {
    check("the number of topics", answer.try_get_u32()?, 1)?;
    let name_bytes = answer.try_get_u16()?;
    take(answer, name_bytes.into())?;
    Ok(answer.try_get_u32()?)
}

/// Returns the partition's number, unless it has an error.
fn take_partition(answer: &mut &[u8]) -> Result<usize> {
    let number = answer.try_get_u32()?;
    check("a partition's error", answer.try_get_u16()?, 0)?;
    Ok(number as usize)
}
