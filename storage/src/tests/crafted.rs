//! Payloads that were made for a torn write.

use std::path::Path;
use std::sync::Arc;

use loglog_proto::entry::{EntryRef, Kind, OVERHEAD, PREFIX, Prefix, SUFFIX, encode_into};
use loglog_proto::header::HEADER;
use loglog_proto::{Offset, Term, crc32c};
use rand::SeedableRng;
use rand::rngs::StdRng;

use super::kit::{Chain, D, entry, lose, open};
use crate::blocks::{BLOCK, SECTOR};
use crate::vfs::{SimVfs, Survival};
use crate::{NewBatch, NewEntry, Vfs};

/// Makes the batch's only entry valid also with a payload of `shorter` bytes.
fn craft(batch: &mut NewBatch, shorter: usize) {
    let NewEntry { kind, writer, sequence, .. } = batch.entries[0];
    let (term, payload_len) = (Term::new(1).tag(), shorter.try_into().unwrap());
    let prefix = Prefix { kind, last_of_batch: true, payload_len, term, writer, sequence };
    let (mut payload, mut short) = (batch.entries[0].payload.to_vec(), Vec::new());
    encode_into(
        &mut short,
        batch.offset,
        &prefix,
        &payload[..shorter],
        crc32c(&payload[..shorter]),
    );
    assert!(EntryRef::decode(batch.offset, &short).is_ok());
    payload[..shorter + SUFFIX].copy_from_slice(&short[PREFIX..]);
    batch.entries[0] = entry(Kind::Data, sequence.get(), payload);
}

/// Regression: a trim inside the payload was applied, and the log was gone.
#[test]
fn s03_no_power_cut_shortens_an_entry() {
    for (lost, len) in [(1, 255), (1, 700), (2, 700), (3, 700)] {
        let mut chain = Chain::new();
        let before = chain.next(1, &[BLOCK - lost - HEADER - OVERHEAD]);
        let mut crafted = chain.next(1, &[len]);
        craft(&mut crafted, len >> (8 * lost) << (8 * lost));
        let ends = [crafted.offset, Offset::new(chain.offset)];
        for operations in 0.. {
            let sim = SimVfs::new();
            let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
            let (_owner, mut log) = open(&vfs, Path::new(D), 1 << 16);
            log.writer.write(std::slice::from_ref(&before)).unwrap();
            sim.power_off_after(operations);
            let is_written = log.writer.write(std::slice::from_ref(&crafted)).is_ok();
            for seed in 0..50 {
                let sim = sim.fork();
                sim.power_cut(Survival::RandomSubset, &mut StdRng::seed_from_u64(seed));
                let (_owner, log) = open(&(Arc::new(sim) as Arc<dyn Vfs>), Path::new(D), 1 << 16);
                let end = log.writer.end();
                assert!(ends[usize::from(is_written)..].contains(&end), "{lost}, {len}: {end}");
            }
            if is_written {
                break;
            }
        }
    }
}

#[test]
fn s09_a_sector_with_only_the_start_of_a_length_is_an_unfinished_write() {
    let mut chain = Chain::new();
    let synced = chain.next(1, &[100]);
    let before = chain.next(1, &[BLOCK - 1 - HEADER - 100 - 2 * OVERHEAD]);
    let mut crafted = chain.next(1, &[255]);
    craft(&mut crafted, 0);
    let end = before.offset;
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (owner, mut log) = open(&vfs, Path::new(D), 1 << 16);
    log.writer.write(&[synced]).unwrap();
    log.writer.write(&[before, crafted]).unwrap();
    drop((owner, log));
    let segment = Path::new(D).join(crate::names::segment(Offset::ZERO));
    lose(&sim, &segment, BLOCK - SECTOR..BLOCK - 1);
    assert_eq!(open(&vfs, Path::new(D), 1 << 16).1.writer.end(), end);
}
