//! Asks several nodes for their status at once, each at its own address.

use std::time::Duration;

use loglog_proto::response::{MemberAddress, Status};

use crate::connect::builder;

/// A node counts as silent if it takes so long to connect, or to answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// The status of each member, asked at its own address; `None` if it does not answer.
pub async fn every(members: &[MemberAddress]) -> Vec<Option<Status>> {
    ask(&members.iter().map(|member| member.address.clone()).collect::<Vec<_>>()).await
}

/// The status of the node at each address; `None` if it does not answer.
pub async fn ask(addresses: &[String]) -> Vec<Option<Status>> {
    let ask = async |address: &String| {
        let builder = builder().ok()?.endpoints(address.as_str());
        // The time to look up a name does not count for `connect_timeout`.
        let client = builder.connect_timeout(PATIENCE).request_timeout(PATIENCE).connect().await;
        tokio::time::timeout(PATIENCE, client.ok()?.status()).await.ok()?.ok()
    };
    futures_util::future::join_all(addresses.iter().map(ask)).await
}
