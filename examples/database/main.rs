//! A replicated key-value store on disk, with keys that expire: three processes, each with its own
//! node. Its state need not fit into memory, and a restart goes on where it was.
//!
//! ```sh
//! for id in 1 2 3; do cargo run --release --example database $id & done
//! curl -X PUT -d red -H 'Expires-In: 10' 127.0.0.1:19421/colour
//! curl 127.0.0.1:19423/colour
//! ```
//!
//! If a process has lost its folder, start it with `JOIN=1`. Then name another member, as in
//! `loglog --endpoints 127.0.0.1:19401 members replace 3`. If it has lost only its store, start it.

mod http;
mod store;

use std::env;
use std::time::Duration;

use loglog::{Node, ServiceOptions};

use self::http::Replica;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let id: u32 = env::args().nth(1).ok_or("say which member this is: 1, 2 or 3")?.parse()?;
    let ports: u32 = env::var("PORTS").map_or(Ok(19400), |first| first.parse())?;
    let address = |kind: u32, id: u32| format!("127.0.0.1:{}", ports + 10 * kind + id);

    let cluster = "10ca1c1057e5".parse()?;
    let mut node = Node::builder().id(id).cluster(cluster).data_dir(format!("database-{id}/log"));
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
        match Replica::open_stored(&node.log(), "pairs", format!("database-{id}/store"), options)
            .await
        {
            Ok(pairs) => eprintln!("{}", http::serve(address(2, id), pairs).await?),
            Err(why) => eprintln!("{why}"),
        }
        tokio::time::sleep(Duration::from_secs(5)).await;
    }
}
