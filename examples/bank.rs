//! A bank with a mistake, which the simulator finds (docs/simulation.md).
//!
//! ```sh
//! cargo run --release --example bank
//! ```
//!
//! Programs repeat a transfer until they get its output, so it may be in the log twice. The bank
//! carries each out once, since it remembers their numbers. Can you see the mistake?

use std::collections::BTreeSet;
use std::error::Error;

use loglog::{ApplyError, Replicated, Service};
use loglog_sim::{Host, check_service};
use serde::{Deserialize, Serialize};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Bank {
    accounts: [u64; 3],
    /// The numbers of all transfers that were carried out.
    #[serde(skip)]
    done: BTreeSet<u64>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Transfer {
    number: u64,
    from: usize,
    to: usize,
}

impl Service for Bank {
    type Command = Transfer;
    type Output = ();

    fn apply(&mut self, Transfer { number, from, to }: Transfer) -> Result<(), ApplyError> {
        if self.accounts[from] > 0 && self.done.insert(number) {
            self.accounts[from] -= 1;
            self.accounts[to] += 1;
        }
        Ok(())
    }
}

fn new_bank() -> Bank {
    Bank { accounts: [100; 3], done: BTreeSet::new() }
}

/// Moves a coin from one account to the next.
async fn transfer(host: Host) -> Result<(), Box<dyn Error>> {
    let bank = Replicated::open(&host.log, "bank", new_bank()).await?;
    let from = rand::random_range(0..3);
    let transfer = Transfer { number: rand::random(), from, to: (from + 1) % 3 };
    while bank.propose(transfer).await.is_err_and(|error| error.cause.is_retryable()) {}
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let bank = check_service("bank", new_bank)
        .program(transfer)
        .invariant("there are 300 coins", |bank| bank.accounts.iter().sum::<u64>() == 300);
    let report = bank.try_run(0..200).err().ok_or("the mistake was not found")?;
    println!("{report}\ndone");
    Ok(())
}
