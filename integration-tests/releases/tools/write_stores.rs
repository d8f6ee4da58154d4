//! Writes two timed services into a log, one in memory and one on disk. Each gets a request id, a
//! timer, a snapshot and a later command. `build` compiles it with the client of a release, and the
//! tests open what it has written with these same types.
//!
//! Arguments: the address of a node, and the folder of the service on disk.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use loglog_client::service::{Context, RowChange, Store, Stored, View};
use loglog_client::{ApplyError, Client, Replicated, Timed, TimedService, block_on};
use serde::{Deserialize, Serialize};

/// Each reservation with the time at which it ends.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Reservations(pub(crate) BTreeMap<String, SystemTime>);

impl TimedService for Reservations {
    type Command = String;
    /// How many reservations there are afterwards.
    type Output = usize;

    fn apply(&mut self, name: String, context: &Context) -> Result<usize, ApplyError> {
        self.0.insert(name, context.time + Duration::from_secs(3600));
        Ok(self.0.len())
    }

    fn wake_at(&self) -> Option<SystemTime> {
        self.0.values().min().copied()
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        self.0.retain(|_, end| *end > context.time);
        Ok(())
    }
}

/// The same state in one file, which each commit replaces.
pub(crate) struct Filed {
    file: PathBuf,
    pub(crate) reservations: Reservations,
    rows: BTreeMap<u64, Vec<u8>>,
}

impl TimedService for Filed {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, name: String, context: &Context) -> Result<usize, ApplyError> {
        self.reservations.apply(name, context)
    }

    fn wake_at(&self) -> Option<SystemTime> {
        self.reservations.wake_at()
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        self.reservations.wake(context)
    }
}

impl Store for Filed {
    type View = Reservations;

    fn open(folder: &Path) -> Result<Self, ApplyError> {
        let file = folder.join("state");
        let (reservations, rows) = if file.exists() {
            rmp_serde::from_slice(&fs::read(&file)?)?
        } else {
            Default::default()
        };
        Ok(Self { file, reservations, rows })
    }

    fn rows(&self) -> Result<Vec<(u64, Vec<u8>)>, ApplyError> {
        Ok(self.rows.clone().into_iter().collect())
    }

    fn begin(&mut self) -> Result<(), ApplyError> {
        Ok(())
    }

    fn commit(&mut self, rows: &[RowChange]) -> Result<(), ApplyError> {
        for (key, row) in rows {
            match row {
                Some(row) => self.rows.insert(*key, row.to_vec()),
                None => self.rows.remove(key),
            };
        }
        let next = self.file.with_extension("next");
        fs::write(&next, rmp_serde::to_vec(&(&self.reservations, &self.rows))?)?;
        Ok(fs::rename(next, &self.file)?)
    }

    fn view(&self) -> Result<Reservations, ApplyError> {
        Ok(self.reservations.clone())
    }

    fn restore(&mut self, _: u32, from: &mut dyn Read) -> Result<(), ApplyError> {
        self.reservations = rmp_serde::from_read(from)?;
        self.commit(&[])
    }
}

impl View for Reservations {
    fn snapshot(&self, to: &mut dyn Write) -> Result<(), ApplyError> {
        Ok(rmp_serde::encode::write(to, self)?)
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    block_on(async {
        let log = Client::connect(&arguments[1]).await?;
        let timed = Replicated::open(&log, "timed", Timed(Reservations::default())).await?;
        let stored: Replicated<Stored<Filed>> =
            Replicated::open_stored(&log, "stored", &arguments[2], Default::default()).await?;
        timed.propose_once("request 1", "before".to_owned()).await?;
        stored.propose_once("request 1", "before".to_owned()).await?;
        timed.snapshot().await?;
        stored.snapshot().await?;
        timed.propose_once("request 2", "after".to_owned()).await?;
        stored.propose_once("request 2", "after".to_owned()).await?;
        // Closing would write another snapshot, and leave no command to replay.
        Ok(())
    })
}
