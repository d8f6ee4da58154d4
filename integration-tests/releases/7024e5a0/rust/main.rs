//! A program of one release: it embeds a node, appends, restarts the node, and reads.

#![allow(warnings, clippy::all)]

mod interface;

use std::error::Error;

use loglog::{Length, Node, block_on};

#[test]
fn an_embedded_node_keeps_what_was_appended() -> Result<(), Box<dyn Error>> {
    let name = format!("{}-{}", env!("CARGO_PKG_NAME"), std::process::id());
    let dir = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    block_on(async {
        let node = Node::builder().data_dir(&dir).start().await?;
        let first = node.log().append("first").await?;
        let second = node.log().append("second").await?;
        assert!(first.end <= second.offset);
        node.shutdown().await?;

        let node = Node::builder().data_dir(&dir).start().await?;
        let data = node.log().read(second.offset, Length::new(1024)).await?;
        assert!(data.bytes.windows(6).any(|it| it == b"second"));
        assert!(node.log().append("third").await?.offset >= second.end);
        node.shutdown().await?;
        Ok(std::fs::remove_dir_all(&dir)?)
    })
}
