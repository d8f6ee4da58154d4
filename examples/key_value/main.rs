//! A replicated key-value service with compare-and-swap: three processes, each with its own node.
//!
//! ```sh
//! for id in 1 2 3; do cargo run --release --example key_value $id & done
//! curl -X PUT -d red 127.0.0.1:19321/colour
//! curl -X PUT -d blue -H 'If-Match: red' 127.0.0.1:19322/colour
//! curl 127.0.0.1:19323/colour
//! ```
//!
//! If a process has lost its folder, start it with `JOIN=1`. Then name another member, as in
//! `loglog --endpoints 127.0.0.1:19301 members replace 3`.

mod http;

use std::collections::BTreeMap;
use std::env;
use std::time::Duration;

use loglog::{ApplyError, Node, Replicated, Service, ServiceOptions};
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Pairs(BTreeMap<String, String>);

/// A value of `None` stands for a key that does not exist.
#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Set { key: String, value: Option<String> },
    Swap { key: String, expected: Option<String>, value: Option<String> },
}

impl Service for Pairs {
    type Command = Command;
    /// Whether the key was set.
    type Output = bool;

    fn apply(&mut self, command: Command) -> Result<bool, ApplyError> {
        let (key, value) = match command {
            Command::Swap { key, expected, .. } if self.0.get(&key) != expected.as_ref() => {
                return Ok(false);
            }
            Command::Set { key, value } | Command::Swap { key, value, .. } => (key, value),
        };
        match value {
            Some(value) => self.0.insert(key, value),
            None => self.0.remove(&key),
        };
        Ok(true)
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let id: u32 = env::args().nth(1).ok_or("say which member this is: 1, 2 or 3")?.parse()?;
    let ports: u32 = env::var("PORTS").map_or(Ok(19300), |first| first.parse())?;
    let address = |kind: u32, id: u32| format!("127.0.0.1:{}", ports + 10 * kind + id);

    let cluster = "10ca1c1057e4".parse()?;
    let mut node = Node::builder().id(id).cluster(cluster).data_dir(format!("key-value-{id}"));
    for member in 1..=3 {
        node = node.member(member, &address(1, member), &address(0, member));
    }
    if env::var_os("JOIN").is_some() {
        node = node.join(cluster);
    }
    let node = node.start().await?;
    while node.log().end().await.is_err_and(|error| error.is_retryable()) {
        eprintln!("waiting for the other members");
    }

    let options = ServiceOptions::default().trim(true);
    // The node outlives a replica that stops, since every way out of that needs the log.
    loop {
        match Replicated::open_with(&node.log(), "pairs", Pairs::default(), options).await {
            Ok(pairs) => eprintln!("{}", http::serve(address(2, id), pairs).await?),
            Err(why) => eprintln!("{why}"),
        }
        tokio::time::sleep(Duration::from_secs(5)).await;
    }
}
