//! The services that a release has stored open with their whole state, and go on.

use std::collections::BTreeMap;

use loglog::{ApplyError, Client, Replicated, Service, block_on};
use serde::{Deserialize, Serialize};

use super::stored::Stored;
use super::{Release, check_each, pairs};

/// The service of `integration-tests/releases/tools/write_service.rs`.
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

#[test]
fn a_service_has_its_snapshot_and_the_commands_behind_it() {
    check_each(&Release::with("data/services.hex"), |release| {
        let stored = Stored::unpack(release, "services");
        let running = stored.start();
        for (name, then) in pairs(&stored.expected["commands"]) {
            let read = format!("--endpoints {} read --service {name}", running.endpoints());
            assert_eq!(stored.loglog(&read), then);
        }
        let log = block_on(Client::connect(running.endpoints())).unwrap();
        for commands in [6, 7] {
            let seats = block_on(Replicated::open(&log, "seats", Seats::default())).unwrap();
            assert_eq!(block_on(seats.propose(Command::Count)).unwrap(), commands);
            let taken = block_on(seats.read(|it| it.taken.clone())).unwrap();
            assert_eq!(taken, [(2, "second".to_owned()), (3, "third".to_owned())].into());
            block_on(seats.snapshot()).unwrap();
        }
    });
}
