//! Finds out whether another node leads while the leader is silent.
//!
//! The silence is mostly a false alarm, as on a full line, where new connections make it worse. So
//! the pipelines of a client share each inquiry, and the client keeps a connection to one other
//! node, the informant. It opens no more while that node names the silent one as its leader.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use loglog_platform::machine;
use tokio::time::{Instant, timeout, timeout_at};

use super::Hub;
use super::inquiry::Inquiry;
use super::search::{LAST_CHANCE, attempt};
use crate::connection::Connection;
use crate::members::leads;

/// After this time the informant counts as silent too. It allows for several lost packets in a row.
const INFORMANT_TIMEOUT: Duration = Duration::from_secs(4);

impl Hub {
    /// Returns a connection to another node that says that it leads.
    pub(crate) async fn successor(self: &Arc<Self>, silent: &Connection) -> Option<Connection> {
        let mut last = self.inquiries[usize::from(self.runtime.is_here())].lock().await;
        if last.as_ref().is_none_or(|last| last.has_expired()) {
            *last = Some(self.inquire(silent).await);
        }
        last.as_ref()?.leader.clone().filter(|it| it.welcome().node != silent.welcome().node)
    }

    async fn inquire(self: &Arc<Self>, silent: &Connection) -> Inquiry {
        let silent_node = silent.welcome().node;
        let began = Instant::now();
        if let Some(informant) = self.informant.open(&self.runtime)
            && informant.welcome().node != silent_node
            && let Ok(Some(it)) = timeout(INFORMANT_TIMEOUT, self.greet_again(&informant)).await
        {
            if leads(&it) {
                return Inquiry::new(Some(informant), Duration::ZERO);
            }
            if it.leader == Some(silent_node) {
                return Inquiry::new(None, began.elapsed().saturating_sub(informant.round_trip()));
            }
        }
        self.informant.lock().take();
        let others = self.members().others(silent_node);
        let attempts: FuturesUnordered<_> =
            others.into_iter().map(|endpoint| attempt(Arc::clone(self), endpoint)).collect();
        // The silent node may have an address that is not known to be its own.
        let mut others = attempts.filter_map(move |(_, opened)| {
            ready(opened.ok().filter(|it| it.welcome().node != silent_node))
        });
        // To connect and to say hello takes a round trip each.
        let deadline = Instant::now() + LAST_CHANCE + 2 * silent.round_trip();
        while let Ok(Some(other)) = timeout_at(deadline, others.next()).await {
            self.informant.set(&other);
            if leads(other.welcome()) {
                return Inquiry::new(Some(other), Duration::ZERO);
            }
        }
        // A node that answers late is the informant of the next inquiry.
        let hub = Arc::clone(self);
        machine::spawn(async move {
            while let Some(other) = others.next().await {
                if leads(other.welcome()) || hub.informant.open(&hub.runtime).is_none() {
                    hub.informant.set(&other);
                }
            }
        });
        Inquiry::new(None, Duration::ZERO)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use loglog_proto::{Length, NodeId};

    use super::*;
    use crate::Client;
    use crate::hub::Route;
    use crate::testing::clock::skip_stalls;
    use crate::testing::fake_log::FakeLog;
    use crate::testing::node::{Behaviour, FakeNode};

    /// Regression: the connections of waiting pipelines filled the line between nodes.
    #[tokio::test]
    async fn pipelines_that_wait_share_one_connection_to_an_informant() {
        skip_stalls();
        let log = FakeLog::new(Length::new(1 << 20));
        let id = |node| NodeId::new(node).unwrap();
        let one = FakeNode::of(log.clone(), id(1), Behaviour::default()).await;
        let other = FakeNode::of(log.clone(), id(2), Behaviour::default()).await;
        log.set_leader(Some(id(1)));
        let client = Client::connect(one.address.as_str()).await.unwrap();
        let hub = client.hub();
        let silent = hub.connection(Route::Leader).await.unwrap();
        for leader in [1, 1, 1, 2] {
            log.set_leader(Some(id(leader)));
            *hub.inquiries[0].lock().await = None;
            for found in join_all((0..50).map(|_| hub.successor(&silent))).await {
                assert_eq!(found.map(|it| it.welcome().node), (leader == 2).then(|| id(2)));
            }
        }
        assert_eq!(other.accepted(), 1);
    }

    /// Regression: a slow leader lost its clients' appends in flight to itself, if they knew
    /// another name of it.
    #[tokio::test]
    async fn a_silent_leader_is_not_its_own_successor() {
        skip_stalls();
        let node = FakeNode::start(Behaviour::default()).await;
        let same = node.address.replace("127.0.0.1", "localhost");
        let client = Client::connect([node.address.as_str(), same.as_str()]).await.unwrap();
        let silent = client.hub().connection(Route::Leader).await.unwrap();
        let accepted = node.accepted();
        assert!(client.hub().successor(&silent).await.is_none());
        assert!(node.accepted() > accepted, "it was asked by its other name");
    }

    /// Regression: from far away, no other leader was found until the old one was given up.
    #[tokio::test]
    async fn a_successor_may_be_far_away() {
        skip_stalls();
        let log = FakeLog::new(Length::new(1 << 20));
        let far =
            Behaviour { far: LAST_CHANCE + Duration::from_millis(100), ..Behaviour::default() };
        let id = |node| NodeId::new(node).unwrap();
        let one = FakeNode::of(log.clone(), id(1), far.clone()).await;
        let _other = FakeNode::of(log.clone(), id(2), far).await;
        log.set_leader(Some(id(1)));
        let client = Client::connect(one.address.as_str()).await.unwrap();
        let silent = client.hub().connection(Route::Leader).await.unwrap();
        log.set_leader(Some(id(2)));
        let found = client.hub().successor(&silent).await.expect("it leads");
        assert_eq!(found.welcome().node, id(2));
    }
}
