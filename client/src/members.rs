//! What the client knows of the cluster's nodes and their addresses. What the leader says about the
//! members replaces what was known. What other nodes say only adds addresses to try, since they may
//! lag or be removed.

use loglog_proto::response::Welcome;
use loglog_proto::{ClusterId, NodeId};

use crate::endpoints::Endpoint;

/// The most nodes that are remembered, twice as many as a cluster can have. The client connects to
/// each, so a false node must not name any number of them.
const MEMBERS_MAX: usize = 30;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) node: NodeId,
    pub(crate) endpoint: Endpoint,
}

#[derive(Debug)]
pub(crate) struct Members {
    given: Vec<Endpoint>,
    cluster: Option<ClusterId>,
    learnt: Vec<Member>,
    /// Whether `learnt` comes from a leader.
    is_certain: bool,
    /// Nodes that others have named since.
    rumoured: Vec<Member>,
    /// Nodes that answered at the given addresses.
    answered: Vec<Member>,
    /// The leader according to the last answer that named one.
    leader: Option<Endpoint>,
    /// Nodes to which reads should not go for now.
    passed: Vec<Endpoint>,
    /// The node in this program, which is used in place of its address.
    local: Option<Member>,
}

impl Members {
    pub(crate) fn new(given: Vec<Endpoint>, cluster: Option<ClusterId>) -> Self {
        let (learnt, rumoured, answered) = (Vec::new(), Vec::new(), Vec::new());
        let (is_certain, leader, passed) = (false, None, Vec::new());
        Self { given, cluster, learnt, is_certain, rumoured, answered, leader, passed, local: None }
    }

    /// The expected cluster, once it is known.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// Returns the expected cluster id. The first `found` sets it if none was given.
    pub(crate) fn settle_cluster(&mut self, found: ClusterId) -> ClusterId {
        *self.cluster.get_or_insert(found)
    }

    /// Whether there is only one address to try.
    pub(crate) fn is_one(&self) -> bool {
        self.given.len() < 2 && self.learnt.len() < 2 && self.rumoured.is_empty()
    }

    pub(crate) fn learnt(&self) -> &[Member] {
        &self.learnt
    }

    #[cfg(test)]
    pub(crate) fn has_answered(&self, endpoint: &Endpoint) -> bool {
        self.answered.iter().any(|known| known.endpoint == *endpoint)
    }

    /// All addresses but those where this node is known to be. Behind mapped ports the members' own
    /// addresses may lead nowhere, and only the given ones to a node.
    pub(crate) fn others(&self, node: NodeId) -> Vec<Endpoint> {
        let mut others: Vec<Endpoint> =
            self.all().filter(|endpoint| self.node_at(endpoint) != Some(node)).collect();
        if !self.answered.iter().any(|answered| others.contains(&answered.endpoint)) {
            // Perhaps all nodes are behind one address: a load balancer's, or a name with several.
            others.extend(self.given.iter().cloned());
        }
        dedup(&mut others);
        others
    }

    /// Takes in what the node at `endpoint` answered to a hello.
    pub(crate) fn learn(&mut self, endpoint: &Endpoint, welcome: &Welcome) {
        self.settle_cluster(welcome.cluster);
        self.answered.retain(|known| known.endpoint != *endpoint);
        let answered = Member { node: welcome.node, endpoint: endpoint.clone() };
        if matches!(endpoint, Endpoint::Local(_)) {
            self.local = Some(answered.clone());
        }
        self.answered.push(answered);
        let said: Vec<Member> = welcome
            .members
            .iter()
            .filter_map(|member| {
                let endpoint = endpoint.told(&member.address, member.node == welcome.node)?;
                Some(Member { node: member.node, endpoint })
            })
            .take(MEMBERS_MAX)
            .collect();
        if leads(welcome) {
            (self.learnt, self.is_certain) = (said, true);
            self.rumoured.clear();
            return;
        }
        for member in said {
            let is_known = if self.is_certain {
                self.learnt.contains(&member) || self.rumoured.contains(&member)
            } else {
                self.learnt.iter().any(|known| known.node == member.node)
            };
            let to = if self.is_certain { &mut self.rumoured } else { &mut self.learnt };
            if !is_known && to.len() < MEMBERS_MAX {
                to.push(member);
            }
        }
    }

    /// A node has said who leads.
    pub(crate) fn hear_leader(&mut self, leader: Endpoint) {
        self.leader = Some(leader);
    }

    /// The addresses at which to look for the leader. A node's word about the leader is used only
    /// once, since it may be wrong.
    pub(crate) fn for_leader(&mut self) -> Vec<Endpoint> {
        let leader = self.leader.take().map(|leader| self.nearest(&leader));
        let mut all: Vec<Endpoint> = leader.into_iter().chain(self.all()).collect();
        dedup(&mut all);
        all
    }

    /// The addresses for reads. Nodes that were passed over come last.
    pub(crate) fn for_reads(&mut self) -> Vec<Endpoint> {
        let mut all: Vec<Endpoint> = self.all().collect();
        dedup(&mut all);
        if all.iter().all(|endpoint| self.passed.contains(endpoint)) {
            // The node that was passed over last stays last.
            let last = self.passed.len().saturating_sub(1);
            self.passed.drain(..last);
        }
        all.sort_by_key(|endpoint| {
            self.passed.iter().position(|passed| passed == endpoint).map_or(0, |at| at + 1)
        });
        all
    }

    /// Reads should not go to the node at `endpoint` for now.
    pub(crate) fn pass_over(&mut self, endpoint: &Endpoint) {
        let node = self.node_at(endpoint);
        let same: Vec<Endpoint> = self
            .all()
            .filter(|other| other == endpoint || node.is_some() && self.node_at(other) == node)
            .collect();
        self.passed.retain(|passed| !same.contains(passed));
        self.passed.extend(same);
        dedup(&mut self.passed);
    }

    /// Whether reads should not go to `endpoint` for now.
    pub(crate) fn is_passed(&self, endpoint: &Endpoint) -> bool {
        self.passed.contains(endpoint)
    }

    /// The leader's address, if `welcome` names another node than the one that
    /// answered at `endpoint`.
    pub(crate) fn leader_elsewhere(
        &self,
        endpoint: &Endpoint,
        welcome: &Welcome,
    ) -> Option<Endpoint> {
        let leader = welcome.leader.filter(|leader| *leader != welcome.node)?;
        let member = welcome.members.iter().find(|member| member.node == leader)?;
        endpoint.told(&member.address, false).map(|leader| self.nearest(&leader))
    }

    fn all(&self) -> impl Iterator<Item = Endpoint> {
        let named =
            self.learnt.iter().chain(&self.rumoured).map(|member| self.nearest(&member.endpoint));
        self.given.iter().cloned().chain(named)
    }

    /// The node in this program, if `endpoint` is its address.
    fn nearest(&self, endpoint: &Endpoint) -> Endpoint {
        match &self.local {
            Some(local) if self.node_at(endpoint) == Some(local.node) => local.endpoint.clone(),
            _ => endpoint.clone(),
        }
    }

    fn node_at(&self, endpoint: &Endpoint) -> Option<NodeId> {
        let mut known = self.answered.iter().chain(&self.learnt).chain(&self.rumoured);
        known.find(|known| known.endpoint == *endpoint).map(|known| known.node)
    }
}

/// Whether the node says that it leads.
pub(crate) fn leads(welcome: &Welcome) -> bool {
    welcome.leader == Some(welcome.node)
}

fn dedup(endpoints: &mut Vec<Endpoint>) {
    let mut seen = Vec::with_capacity(endpoints.len());
    endpoints.retain(|endpoint| {
        let new = !seen.contains(endpoint);
        seen.extend(new.then(|| endpoint.clone()));
        new
    });
}

#[cfg(test)]
mod tests {
    use loglog_proto::Offset;
    use loglog_proto::response::{MemberAddress, WireLimits};

    use super::*;

    fn id(node: u32) -> NodeId {
        NodeId::new(node).unwrap()
    }

    fn endpoint(node: u32) -> Endpoint {
        Endpoint::parse(&format!("h:{node}")).unwrap()
    }

    /// A welcome of `node`, which believes that `leader` leads.
    fn welcome(node: u32, leader: u32, members: &[u32]) -> Welcome {
        let address = |node: &u32| MemberAddress { node: id(*node), address: format!("h:{node}") };
        let limits = WireLimits {
            payload_bytes_max: 1,
            frame_bytes_max: 1,
            read_bytes_max: 1,
            read_wait_ms_max: 1,
            writer_appends_max: 1,
            connection_bytes_max: 1,
        };
        Welcome {
            version: 1,
            cluster: ClusterId::new(1).unwrap(),
            node: id(node),
            leader: NodeId::new(leader),
            members: members.iter().map(address).collect(),
            limits,
            start: Offset::ZERO,
            end: Offset::ZERO,
            name: None,
            may: None,
            writer_prefix: None,
            refuses_uploads: false,
        }
    }

    fn learnt(members: &Members) -> Vec<u32> {
        members.learnt().iter().map(|member| member.node.get()).collect()
    }

    #[test]
    fn the_leader_has_the_last_word_on_who_is_a_member() {
        let mut members = Members::new(vec![endpoint(3)], None);
        members.learn(&endpoint(3), &welcome(3, 1, &[1, 3]));
        members.learn(&endpoint(2), &welcome(2, 1, &[1, 2, 3]));
        assert_eq!(learnt(&members), [1, 3, 2], "nobody knows better yet");
        members.learn(&endpoint(1), &welcome(1, 1, &[1, 2, 4]));
        assert_eq!(learnt(&members), [1, 2, 4]);
        // The removed member does not know that yet.
        members.learn(&endpoint(3), &welcome(3, 1, &[1, 2, 3]));
        assert_eq!(learnt(&members), [1, 2, 4]);
        assert!(members.for_leader().contains(&endpoint(4)));
    }

    #[test]
    fn a_node_that_lies_names_no_more_than_a_cluster_can_have() {
        let (mut members, many) = (Members::new(vec![endpoint(1)], None), |from| {
            (from..from + 1000).collect::<Vec<u32>>()
        });
        members.learn(&endpoint(1), &welcome(1, 1, &many(2)));
        members.learn(&endpoint(2), &welcome(2, 1, &many(5000)));
        members.learn(&endpoint(3), &welcome(3, 1, &many(9000)));
        assert_eq!(members.learnt().len(), MEMBERS_MAX);
        assert!(members.for_leader().len() <= 1 + 2 * MEMBERS_MAX);
    }

    #[test]
    fn the_node_in_this_program_is_reached_without_its_address() {
        struct Nobody;
        impl crate::local::LocalNode for Nobody {
            fn connect(&self) -> Option<crate::local::LocalSocket> {
                None
            }
        }
        let here = Endpoint::Local(crate::local::LocalEndpoint::new(Nobody));
        let mut members = Members::new(vec![here.clone()], None);
        members.learn(&here, &welcome(2, 1, &[1, 2, 3]));
        assert_eq!(members.for_leader(), [here.clone(), endpoint(1), endpoint(3)]);
        assert_eq!(
            members.leader_elsewhere(&endpoint(3), &welcome(3, 2, &[1, 2, 3])),
            Some(here.clone())
        );
        members.hear_leader(endpoint(2));
        assert_eq!(members.for_leader()[0], here);
        // Uploads still go to its address.
        assert_eq!(members.learnt()[1].endpoint, endpoint(2));
        members.pass_over(&here);
        assert_eq!(members.for_reads(), [endpoint(1), endpoint(3), here]);
    }

    /// Regression: only the members' own addresses were asked who leads.
    #[test]
    fn other_nodes_are_asked_at_the_given_addresses_too() {
        let mapped = [11, 12, 13].map(endpoint);
        let mut members = Members::new(mapped.to_vec(), None);
        members.learn(&mapped[0], &welcome(1, 1, &[1, 2, 3]));
        let [first, second, third] = mapped;
        members.learn(&second, &welcome(2, 1, &[1, 2, 3]));
        assert_eq!(members.others(id(1)), [second, third, endpoint(2), endpoint(3)]);
        // A load balancer: nothing else has ever answered.
        let mut members = Members::new(vec![first.clone()], None);
        members.learn(&first, &welcome(1, 1, &[1, 2, 3]));
        assert_eq!(members.others(id(1)), [endpoint(2), endpoint(3), first]);
    }

    #[test]
    fn what_others_name_is_a_place_to_look_at_until_the_leader_speaks() {
        let mut members = Members::new(vec![endpoint(1)], None);
        members.learn(&endpoint(1), &welcome(1, 1, &[1]));
        assert!(members.is_one());
        members.learn(&endpoint(1), &welcome(1, 0, &[1, 5]));
        assert_eq!(learnt(&members), [1]);
        assert!(members.for_leader().contains(&endpoint(5)) && !members.is_one());
        members.learn(&endpoint(5), &welcome(5, 5, &[5]));
        assert_eq!(learnt(&members), [5]);
        assert_eq!(
            members.for_leader(),
            [endpoint(1), endpoint(5)],
            "what was given is never forgotten"
        );
    }
}
