//! A replicated key-value store: three replicas that apply the same commands in the same order.
//!
//! ```sh
//! cargo run --example key_value                      # three nodes in this program
//! cargo run --example key_value 127.0.0.1:19194      # or nodes that run already
//! ```
//!
//! A write is an entry of the log. Replicas that have applied the same entries have the same state.

mod common;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::num::ParseIntError;
use std::path::PathBuf;

use common::{Failure, Logs};
use loglog::{ApplyError, Client, Entry, Offset, Replica, ReplicaOptions, StateMachine};

/// The state. A `BTreeMap` has the same order everywhere, so all replicas write the same snapshot.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Pairs(BTreeMap<String, String>);

/// Commands are lines: `kv set KEY VALUE` and `kv delete KEY`. Keys have no spaces.
impl StateMachine for Pairs {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        // Other programs may use the log, too. All replicas skip their entries.
        let Ok(text) = std::str::from_utf8(&entry.payload) else { return Ok(()) };
        let mut words = text.splitn(4, ' ');
        match (words.next(), words.next(), words.next(), words.next()) {
            (Some("kv"), Some("set"), Some(key), Some(value)) => {
                self.0.insert(key.to_owned(), value.to_owned());
            }
            (Some("kv"), Some("delete"), Some(key), None) => {
                self.0.remove(key);
            }
            _ => {}
        }
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = serde_json::from_reader(from)?;
        Ok(())
    }
}

/// The interface for users of the store.
struct Store {
    replica: Replica<Client, Pairs>,
}

impl Store {
    async fn open(log: Client, snapshot: PathBuf) -> Result<Self, Failure> {
        let options = ReplicaOptions::default().snapshot(snapshot);
        Ok(Self { replica: Replica::open(log, Pairs::default(), options).await? })
    }

    /// Returns when the write is on the disks of a majority. A reader that has read up to the
    /// returned offset sees it.
    async fn set(&self, key: &str, value: &str) -> Result<Offset, Failure> {
        Ok(self.replica.log().append(format!("kv set {key} {value}")).await?.end)
    }

    async fn delete(&self, key: &str) -> Result<Offset, Failure> {
        Ok(self.replica.log().append(format!("kv delete {key}")).await?.end)
    }

    /// Adds one to a number. Others may do the same at the same time: `decide` appends only if the
    /// state that it saw is still the newest.
    async fn count(&mut self, key: &str) -> Result<Offset, Failure> {
        let counted = self.replica.decide(|pairs| {
            let number: u64 = pairs.0.get(key).map_or(Ok(0), |value| value.parse())?;
            Ok::<_, ParseIntError>(format!("kv set {key} {}", number + 1))
        });
        Ok(counted.await?.end)
    }

    /// A linearizable read: it sees every write that was acknowledged before this call.
    async fn get(&mut self, key: &str) -> Result<Option<&str>, Failure> {
        self.replica.catch_up().await?;
        Ok(self.get_as_it_is(key))
    }

    /// Sees all writes up to `seen`. With the result of `set` it reads its own writes, and often
    /// without a request.
    async fn get_after(&mut self, key: &str, seen: Offset) -> Result<Option<&str>, Failure> {
        self.replica.catch_up_to(seen).await?;
        Ok(self.get_as_it_is(key))
    }

    /// The state of this replica, which may be old.
    fn get_as_it_is(&self, key: &str) -> Option<&str> {
        self.replica.state().0.get(key).map(String::as_str)
    }
}

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let logs = Logs::open().await?;
    let folder = tempfile::tempdir()?;
    let snapshot = |id: u32| folder.path().join(format!("replica-{id}.snapshot"));
    let [first, second, third] = logs.clients.clone();
    let mut first = Store::open(first, snapshot(1)).await?;
    let mut second = Store::open(second, snapshot(2)).await?;
    let mut third = Store::open(third, snapshot(3)).await?;

    println!("\n-- a write at one replica, reads at others");
    let written = first.set("colour", "red").await?;
    println!("replica 1: colour = red, ends at {written}");
    println!("replica 1 reads its own write: {:?}", first.get_after("colour", written).await?);
    println!("replica 2, linearizable:       {:?}", second.get("colour").await?);
    println!("replica 3, as it is:           {:?}", third.get_as_it_is("colour"));

    println!("\n-- all replicas count at the same time, and none is lost");
    first.delete("n").await?; // an earlier run may have counted in this log
    let counted = tokio::try_join!(first.count("n"), second.count("n"), third.count("n"))?;
    let last = counted.0.max(counted.1).max(counted.2);
    let here = first.get_after("n", last).await?.map(str::to_owned);
    let there = second.get_after("n", last).await?.map(str::to_owned);
    println!("replica 1 says {here:?}, replica 2 says {there:?}");
    assert_eq!(here, there);

    println!("\n-- a snapshot, and a restart");
    for number in 1..=100 {
        // One after the other; `Client::pipeline` would send many at once.
        first.set(&format!("key-{number}"), "value").await?;
    }
    first.replica.catch_up().await?;
    let at = first.replica.snapshot()?;
    println!(
        "replica 1: snapshot at {at}; the log may be trimmed before it, once the others have theirs"
    );
    first.delete("colour").await?;
    drop(first);
    let first = Store::open(logs.clients[0].clone(), snapshot(1)).await?;
    println!("replica 1 starts from its snapshot, and applies what came since");
    assert!(first.replica.at() > at);
    println!("colour = {:?}", first.get_as_it_is("colour"));

    logs.close().await?;
    println!("\ndone");
    Ok(())
}
