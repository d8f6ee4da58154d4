//! What the tests in `archives::copy` share.

use loglog::{Client, block_on};

use crate::kit::archives::{entries, number};

/// The numbers that `core` has of `edge`.
pub(crate) fn copied(core: &Client, edge: &Client) -> Vec<u64> {
    let name = format!("copy/{}", block_on(edge.cluster()).unwrap());
    let writer = block_on(core.writer(&name)).unwrap().id();
    entries(core).iter().filter(|entry| entry.writer == writer).map(number).collect()
}
