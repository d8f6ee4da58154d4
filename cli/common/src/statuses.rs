//! Asks several nodes for their status at once, each at its own address.

use std::time::Duration;

use loglog_client::{Client, Error, Trouble};
use loglog_proto::response::{MemberAddress, Status};

use crate::connect::builder;

/// A node counts as silent if it takes so long to connect, or to answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// What a node says of itself.
#[derive(Clone, Debug, Default)]
pub struct Said {
    pub status: Status,
    pub troubles: Vec<Trouble>,
    /// Empty until the node has had a leader.
    pub members: Vec<MemberAddress>,
}

impl Said {
    /// Asks the node that `client` is connected to.
    pub async fn of(client: &Client) -> Result<Self, Error> {
        let members = client.welcome().await?.members;
        let (status, troubles) = client.status_with_troubles().await?;
        Ok(Self { status, troubles, members })
    }
}

/// The status of each member, asked at its own address; `None` if it does not answer.
pub async fn every(members: &[MemberAddress]) -> Vec<Option<Status>> {
    let addresses: Vec<_> = members.iter().map(|member| member.address.clone()).collect();
    ask(&addresses).await.into_iter().map(|said| Some(said.ok()?.status)).collect()
}

/// What the node at each address says. A node whose log is closed refuses clients with the reason.
pub async fn ask(addresses: &[String]) -> Vec<Result<Said, Option<String>>> {
    let ask = async |address: &String| {
        let builder = builder().map_err(|_| None)?.endpoints(address.as_str());
        // The time to look up a name does not count for `connect_timeout`.
        let client = builder.connect_timeout(PATIENCE).request_timeout(PATIENCE).connect().await;
        let client = client.map_err(reason)?;
        tokio::time::timeout(PATIENCE, Said::of(&client)).await.map_err(|_| None)?.map_err(reason)
    };
    futures_util::future::join_all(addresses.iter().map(ask)).await
}

fn reason(error: Error) -> Option<String> {
    match error {
        Error::Unreachable { tried } => tried.into_iter().next(),
        error => Some(error.to_string()),
    }
}
