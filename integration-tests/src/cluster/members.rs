//! Changes of members.

use std::time::{Duration, Instant};

use loglog_proto::NodeId;
use loglog_proto::error::Refusal;
use loglog_proto::manage::{Change, Manage, Managed, NewMember};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;

use crate::raw::RawClient;
use crate::wait::{until, within};

use super::{Cluster, DEADLINE};

impl Cluster {
    /// Has the configuration of a node that is down name these nodes as its cluster's.
    pub fn name_nodes(&self, id: u32, named: &[u32]) {
        self.configure(id, &self.nodes_setting(named));
    }

    pub(super) fn nodes_setting(&self, named: &[u32]) -> String {
        let place = |id: &u32| &self.nodes[id].place;
        let nodes = named.iter().map(|id| {
            format!(
                "{{ id = {id}, peer = \"{}\", client = \"{}\" }}, ",
                place(id).peer,
                place(id).client
            )
        });
        format!("cluster.nodes = [{}]", nodes.collect::<String>())
    }

    /// Asks the leader for a change, again and again as long as it is told to try later. After a
    /// promotion it also waits until that node knows of it, so that the leader may die next.
    ///
    /// # Errors
    /// The refusal that stands.
    ///
    /// # Panics
    /// If nothing stands within a deadline.
    pub fn manage(&self, what: &Change) -> Result<Managed, Refusal> {
        let ask = || {
            let (leader, _) = self.leader();
            let mut client = RawClient::open(self.client(leader), DEADLINE).ok()?;
            let manage = Manage { what: what.clone(), dry_run: false };
            match client.try_ask(RequestBody::Manage(Box::new(manage))).ok()? {
                ResponseBody::Managed(managed) => Some(Ok(*managed)),
                ResponseBody::Refused(refusal) if refusal.code.is_retryable() => None,
                ResponseBody::Refused(refusal) => Some(Err(refusal)),
                other => panic!("{what:?}: {other:?}"),
            }
        };
        let managed = within(&format!("{what:?}"), DEADLINE * 2, ask).0?;
        if let Change::Promote(node) = what {
            // A change counts on a node once it hears of the commit, and the answer can be faster.
            // Until then the second of two voters cannot elect a leader without the first.
            until("the new voter knows that it votes", DEADLINE, || {
                let role = self.status(node.get()).map(|status| status.role);
                matches!(role.as_deref(), Some("follower" | "candidate" | "leader"))
            });
        }
        Ok(managed)
    }

    /// Takes in a node that waits for it, and gives it a vote when it has caught up; returns how
    /// long that took.
    ///
    /// # Panics
    /// If that is refused.
    pub fn take_in(&self, id: u32) -> Duration {
        let began = Instant::now();
        let node = NodeId::new(id).expect("a node id");
        let (peer, client) = (Some(self.peer(id).to_owned()), Some(self.client(id).to_owned()));
        self.manage(&Change::Add(NewMember { node, peer, client }))
            .expect("a node that waits is taken in");
        self.manage(&Change::Promote(node)).expect("a learner that caught up votes");
        began.elapsed()
    }
}
