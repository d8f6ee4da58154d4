//! The test that docs/simulation.md shows.

extern crate loglog_client as loglog;

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Read, Write};

use loglog::{ApplyError, Entry, Replica, ReplicaOptions, StateMachine};
use loglog_sim::{Host, check};

/// How many coins each account has.
#[derive(Debug, PartialEq)]
struct Bank(BTreeMap<String, u64>);

impl Default for Bank {
    fn default() -> Self {
        Self(["anna", "bert", "cleo"].map(|name| (name.to_owned(), 100)).into())
    }
}

impl StateMachine for Bank {
    /// An entry is `FROM TO AMOUNT`.
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        let text = std::str::from_utf8(&entry.payload).unwrap_or_default();
        let [from, to, amount] = text.split(' ').collect::<Vec<_>>()[..] else { return Ok(()) };
        let Ok(amount) = amount.parse::<u64>() else { return Ok(()) };
        if self.0.get(from).is_some_and(|coins| *coins >= amount) {
            *self.0.entry(from.to_owned()).or_default() -= amount;
            *self.0.entry(to.to_owned()).or_default() += amount;
        }
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.iter().try_for_each(|(name, coins)| writeln!(to, "{coins} {name}"))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        for line in io::read_to_string(from)?.lines() {
            let (coins, name) = line.split_once(' ').ok_or(io::ErrorKind::InvalidData)?;
            self.0.insert(name.to_owned(), coins.parse().map_err(io::Error::other)?);
        }
        Ok(())
    }
}

// The page begins here.
/// Moves half of the richest account's coins to another one.
async fn share(host: Host) -> Result<(), Box<dyn Error>> {
    let bank = Replica::open(host.log, Bank::default(), ReplicaOptions::default()).await?;
    let richest = bank.state().0.iter().max_by_key(|(_, coins)| **coins);
    let (from, coins) = richest.ok_or("there are accounts")?;
    let to = ["bert", "cleo", "dora"][host.number as usize % 3];
    bank.log().append(format!("{from} {to} {}", coins / 2)).await?;
    Ok(())
}

#[test]
fn no_coin_is_made_or_lost() {
    check(Bank::default)
        .program(share)
        .invariant("there are 300 coins", |bank| bank.0.values().sum::<u64>() == 300)
        .run(0..200);
}
// The page ends here.

#[test]
fn the_page_shows_this_test() {
    let (page, own) = (include_str!("../../docs/simulation.md"), include_str!("bank.rs"));
    let (_, code) = own.split_once("// The page begins here.\n").expect("it is above");
    let (code, _) = code.split_once("// The page ends here.\n").expect("it is above");
    assert!(page.contains(code), "copy the test into docs/simulation.md");
}
