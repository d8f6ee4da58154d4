//! Copies a table into the log, each row once and in order: from several copiers at the same time,
//! any of which may die at any moment, and without a state of their own.
//!
//! ```sh
//! cargo run --example copy_table                             # three nodes in this program
//! cargo run --example copy_table 127.0.0.1:19194 1000000     # nodes that run already, and rows
//! ```
//!
//! The table is made up: row N says `row N`. Of a real source take what grows in the order in which
//! rows become visible, such as the position in its own log. A key does not if several clients
//! insert rows: a row that is committed late would be left out.

mod common;

use common::{Failure, Logs};
use loglog::{AppendAtError, Client, PackBuilder};

/// Rows in one entry.
const ROWS: u64 = 100;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let logs = Logs::open().await?;
    let rows = std::env::args().nth(2).map_or(Ok(1000), |it| it.parse())?;
    // Both copy the whole table. What one has appended, the other does not append again.
    let (one, other) = tokio::join!(copy(&logs.clients[0], rows), copy(&logs.clients[1], rows));
    println!("{} and {} entries appended for {rows} rows", one?, other?);
    logs.close().await
}

/// Appends what is missing. Returns the number of its entries.
async fn copy(log: &Client, rows: u64) -> Result<u64, Failure> {
    let mut writer = log.writer("example/table").await?;
    let mut appended = 0;
    while writer.last().unwrap_or(0) < rows {
        let first = writer.last().unwrap_or(0) + 1;
        let last = (first + ROWS - 1).min(rows);
        let mut pack = PackBuilder::new();
        for row in first..=last {
            pack.push(format!("row {row}").as_bytes())?;
        }
        match writer.append_range(first..=last, pack.finish()).await {
            Ok(place) => appended += u64::from(place.is_some()),
            // Go on behind the other one.
            Err(AppendAtError::Overtaken { .. }) => {}
            Err(AppendAtError::Failed(error)) if error.is_retryable() => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(appended)
}
