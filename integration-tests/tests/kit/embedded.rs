//! What the tests in `embedded` share.

use std::path::Path;
use std::time::Duration;

use futures_util::TryStreamExt;
use loglog::{Client, Entry, Node, NodeBuilder};
use loglog_integration_tests::layout::{Layout, NodeLocation};
use tokio::runtime::{Builder, Runtime};

pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

pub(crate) fn runtime() -> Runtime {
    Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

pub(crate) fn builder(dir: &Path) -> NodeBuilder {
    Node::builder().data_dir(dir).set("data.free_min", "1 MiB")
}

/// Where three nodes can listen.
pub(crate) fn places() -> Vec<NodeLocation> {
    Layout::new("", 3).places.into_values().collect()
}

pub(crate) async fn entries(log: &Client) -> Vec<Entry> {
    log.entries(..).try_collect().await.unwrap()
}
