//! Writes a replicated service into a log: commands, a snapshot, and commands behind it.
//! `build` compiles it with the client of a release.
//!
//! Argument: the address of a node.

use std::collections::BTreeMap;

use loglog_client::{ApplyError, Client, Replicated, Service, block_on};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Seats {
    taken: BTreeMap<u32, String>,
    commands: u64,
}

#[derive(Serialize, Deserialize)]
enum Command {
    Book { seat: u32, name: String },
    Cancel(u32),
    Count,
}

impl Service for Seats {
    type Command = Command;
    type Output = u64;

    fn apply(&mut self, command: Command) -> Result<u64, ApplyError> {
        match command {
            Command::Book { seat, name } => drop(self.taken.insert(seat, name)),
            Command::Cancel(seat) => drop(self.taken.remove(&seat)),
            Command::Count => {}
        }
        self.commands += 1;
        Ok(self.commands)
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let address = std::env::args().nth(1).ok_or("name a node")?;
    let book = |seat, name: &str| Command::Book { seat, name: name.to_owned() };
    block_on(async {
        let log = Client::connect(&address).await?;
        let seats = Replicated::open(&log, "seats", Seats::default()).await?;
        seats.propose(book(1, "first")).await?;
        seats.propose(book(2, "second")).await?;
        seats.snapshot().await?;
        for command in [Command::Cancel(1), book(3, "third"), Command::Count] {
            seats.propose(command).await?;
        }
        Ok(())
    })
}
