//! Three nodes in one program, each with a replica of one list. Any one of them may stop.
//!
//! ```sh
//! cargo run --example embedded_cluster
//! ```
//!
//! This is for tests. To survive the loss of a machine, give each member its own program and
//! machine, as `key_value` does. A daemon (`loglogd`) can be one of them.

#[path = "common/members.rs"]
mod members;

use loglog::{ApplyError, Node, Replicated, Service};
use members::{Failure, Members};

#[derive(Default, serde::Serialize, serde::Deserialize)]
struct Notes(Vec<String>);

impl Service for Notes {
    type Command = String;
    /// The note's number.
    type Output = usize;

    fn apply(&mut self, note: String) -> Result<usize, ApplyError> {
        self.0.push(note);
        Ok(self.0.len())
    }
}

async fn start(members: &Members, id: u32) -> Result<(Node, Replicated<Notes>), Failure> {
    let node = members.start(id).await?;
    let notes = Replicated::open(&node.log(), "notes", Notes::default()).await?;
    Ok((node, notes))
}

#[tokio::main]
async fn main() -> Result<(), Failure> {
    println!("-- three nodes start together: a new cluster forms when all are there");
    let members = Members::new()?;
    let all = tokio::try_join!(start(&members, 1), start(&members, 2), start(&members, 3))?;
    let mut all = Vec::from(<[_; 3]>::from(all));
    for (node, notes) in &all {
        println!("note {}", notes.propose(format!("through node {}", node.id())).await?);
    }

    let leader = all[0].0.log().status().await?.leader.unwrap_or(1);
    println!("-- the leader stops, and the others go on: node {leader}");
    all.remove(usize::try_from(leader)? - 1).0.shutdown().await?;
    println!("note {}", all[0].1.propose("while one is away".to_owned()).await?);

    println!("-- it starts again, and gets what it missed");
    all.push(start(&members, leader).await?);
    println!("node {leader} has {:?}", all[2].1.read(|notes| notes.0.clone()).await?);

    for (node, _) in all {
        node.shutdown().await?;
    }
    println!("done");
    Ok(())
}
