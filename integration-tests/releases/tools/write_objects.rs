//! Writes what only Rust programs write: packs of every kind into a log, and then the snapshot of a
//! `Replica` that has applied this log. `build` compiles it with the client of a release.
//!
//! Arguments: the address of a node, and the snapshot's file.

use std::io::{self, Read, Write};

use loglog_client::{
    ApplyError, Client, Compression, Entry, PackBuilder, PackOptions, Replica, ReplicaOptions,
    StateMachine, block_on,
};

/// The offsets of all applied entries, one on each line.
#[derive(Default)]
struct Offsets(String);

impl StateMachine for Offsets {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        self.0 += &format!("{}\n", entry.offset.get());
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(self.0.as_bytes())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        from.read_to_string(&mut self.0).map(drop)
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let log = block_on(Client::connect(&arguments[1]))?;
    let plain = PackOptions::default;
    let compressed = || plain().compression(Compression::Lz4);
    let events = [&b"hi"[..], b"", &[b'x'; 130]];
    for (options, events) in [
        (plain(), &events[..]),
        (plain().checksums(), &events),
        (compressed(), &events),
        (compressed().checksums(), &events),
        (plain().checksums(), &events[..1]),
    ] {
        let mut pack = PackBuilder::with(options);
        for event in events {
            pack.push(event)?;
        }
        block_on(log.append(pack.finish()))?;
    }
    let options = ReplicaOptions::default().snapshot(&arguments[2]);
    block_on(Replica::open(log, Offsets::default(), options))?.snapshot()?;
    Ok(())
}
