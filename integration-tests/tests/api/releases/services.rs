//! The services that a release has stored open with their whole state, and go on.

#[path = "../../../releases/tools/write_stores.rs"]
#[expect(dead_code, reason = "only a release runs its `main`")]
mod write_stores;

use std::collections::BTreeMap;

use loglog::service::Stored as OnDisk;
use loglog::{ApplyError, Client, Replicated, Service, ServiceOptions, Timed, block_on};
use serde::{Deserialize, Serialize};

use self::write_stores::{Filed, Reservations};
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

/// The recorded requests, and one new one. A repeat has no effect, and gets its first output.
const REQUESTS: [(&str, usize); 3] = [("request 1", 1), ("request 2", 2), ("request 3", 3)];

fn assert_reservations(found: &Reservations) {
    assert_eq!(found.0.keys().collect::<Vec<_>>(), ["after", "before", "other"]);
}

#[test]
fn a_timed_service_has_its_timers_and_request_ids() {
    check_each(&Release::with("data/stores.hex"), |release| {
        let stored = Stored::unpack(release, "stores");
        let running = stored.start();
        let log = block_on(Client::connect(running.endpoints())).unwrap();
        let timed = block_on(Replicated::open(&log, "timed", Timed(Reservations::default())));
        let timed = timed.unwrap();
        for (id, output) in REQUESTS {
            assert_eq!(block_on(timed.propose_once(id, "other".to_owned())).unwrap(), output);
        }
        block_on(timed.read(|it| assert_reservations(&it.0))).unwrap();
    });
}

#[test]
fn a_service_on_disk_opens_from_its_folder_or_from_the_log() {
    check_each(&Release::with("data/stores.hex"), |release| {
        for folder in ["rust", "new"] {
            let stored = Stored::unpack(release, "stores");
            let running = stored.start();
            let log = block_on(Client::connect(running.endpoints())).unwrap();
            let (folder, options) = (stored.path(folder), ServiceOptions::default());
            let opening = Replicated::<OnDisk<Filed>>::open_stored(&log, "stored", folder, options);
            let filed = block_on(opening).unwrap();
            for (id, output) in REQUESTS {
                assert_eq!(block_on(filed.propose_once(id, "other".to_owned())).unwrap(), output);
            }
            block_on(filed.read(|it| assert_reservations(&it.reservations))).unwrap();
        }
    });
}
