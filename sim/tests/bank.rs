//! The test that docs/simulation.md shows.

extern crate loglog_client as loglog;

use std::collections::BTreeMap;
use std::error::Error;

use loglog::{ApplyError, Replicated, Service};
use loglog_sim::{Host, check_service};
use serde::{Deserialize, Serialize};

// The page begins here.
/// How many coins each account has.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Bank(BTreeMap<String, u64>);

fn new_bank() -> Bank {
    Bank(["anna", "bert", "cleo"].map(|name| (name.to_owned(), 100)).into())
}

#[derive(Serialize, Deserialize)]
struct Transfer {
    from: String,
    to: String,
    coins: u64,
}

impl Service for Bank {
    type Command = Transfer;
    /// Whether there were enough coins.
    type Output = bool;

    fn apply(&mut self, Transfer { from, to, coins }: Transfer) -> Result<bool, ApplyError> {
        let Some(left) = self.0.get(&from).and_then(|had| had.checked_sub(coins)) else {
            return Ok(false);
        };
        self.0.insert(from, left);
        *self.0.entry(to).or_default() += coins;
        Ok(true)
    }
}

/// Moves half of the richest account's coins to another one.
async fn share(host: Host) -> Result<(), Box<dyn Error>> {
    let bank = Replicated::open(&host.log, "bank", new_bank()).await?;
    let accounts = bank.read(|bank| bank.0.clone()).await?;
    let (from, coins) = accounts.into_iter().max_by_key(|it| it.1).ok_or("there are accounts")?;
    let to = ["bert", "cleo", "dora"][host.number as usize % 3].to_owned();
    bank.propose(Transfer { from, to, coins: coins / 2 }).await?;
    Ok(())
}

#[test]
fn no_coin_is_made_or_lost() {
    check_service("bank", new_bank)
        .program(share)
        .invariant("there are 300 coins", |bank| bank.0.values().sum::<u64>() == 300)
        .run(0..100);
}
// The page ends here.

#[test]
fn the_page_shows_this_test() {
    let (page, own) = (include_str!("../../docs/simulation.md"), include_str!("bank.rs"));
    let (_, code) = own.split_once("// The page begins here.\n").expect("it is above");
    let (code, _) = code.split_once("// The page ends here.\n").expect("it is above");
    assert!(page.contains(code), "copy the test into docs/simulation.md");
}
