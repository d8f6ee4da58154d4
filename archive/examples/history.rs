//! Prints every entry from the first on: from the archive what the nodes have trimmed, and the rest
//! from the nodes.
//!
//! ```sh
//! cargo run --example history -- s3://backups/orders,10.0.0.1
//! ```

use std::error::Error;
use std::io::{Write as _, stdout};

use loglog_client::{Client, Offset};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let endpoints = std::env::args().nth(1).ok_or("name an archive and nodes, with commas")?;
    let log = loglog_archive::connect(Client::builder(), &endpoints).await?;
    let mut entries = log.entries(Offset::ZERO..log.end().await?);
    while let Some(entry) = entries.next().await {
        writeln!(stdout(), "{}", String::from_utf8_lossy(&entry?.payload))?;
    }
    Ok(())
}
