//! Formation: when the nodes of a static cluster agree on what they form (S24).
//!
//! Members are later compared by their index alone. So a node forms only what each other node
//! plans, too, or what one of them has formed.

use std::collections::BTreeMap;

use loglog_proto::{Index, NodeId, RaftId};
use loglog_storage::Membership;

/// The index of the first members, which no entry holds.
const FIRST: Index = Index::new(1);

/// The first members of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founders {
    pub ids: BTreeMap<NodeId, RaftId>,
    pub level: u32,
}

/// What another node has said in one round of questions.
#[derive(Clone, Debug)]
pub struct FormationReport {
    pub id: RaftId,
    /// The newest level that it knows.
    pub level: u32,
    pub is_formed: bool,
    /// The members that it has, or else plans. They were asked for after `is_formed`.
    pub members: Option<Membership>,
}

/// What follows from a round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FormationStep {
    /// These nodes did not answer.
    Absent(Vec<NodeId>),
    /// This node is to tell its plan, and these nodes do not share it yet.
    Planned(Founders, Vec<NodeId>),
    Agreed(Founders),
    /// That node was configured with these other nodes.
    OtherNodes(NodeId, Vec<NodeId>),
}

impl FormationReport {
    fn founders(&self) -> Option<Founders> {
        let members = self.members.as_ref().filter(|it| it.index == FIRST)?;
        let ids = members.voters.iter().map(|it| (it.id.node(), it.id)).collect();
        Some(Founders { ids, level: members.level })
    }
}

/// Judges a round. `others` has every other node of the configuration, with its answer if any.
/// `level` is the newest that this node knows.
#[must_use]
pub fn judge(
    own: RaftId,
    level: u32,
    others: &BTreeMap<NodeId, Option<FormationReport>>,
) -> FormationStep {
    let reports = || others.values().flatten();
    for report in reports() {
        let Some(theirs) = report.founders() else { continue };
        let named = theirs.ids.keys().filter(|node| **node != own.node());
        if !theirs.ids.contains_key(&own.node()) || !named.eq(others.keys()) {
            return FormationStep::OtherNodes(report.id.node(), theirs.ids.into_keys().collect());
        }
        if report.is_formed && theirs.ids[&own.node()] == own {
            return FormationStep::Agreed(theirs);
        }
    }
    if others.values().any(Option::is_none) {
        let absent = others.iter().filter(|(_, report)| report.is_none());
        return FormationStep::Absent(absent.map(|(node, _)| *node).collect());
    }
    let plan = Founders {
        ids: reports().map(|it| it.id).chain([own]).map(|id| (id.node(), id)).collect(),
        level: reports().map(|it| it.level).fold(level, u32::min),
    };
    // A node that has later members has checked that this one is among them.
    let has_gone_on = |it: &FormationReport| it.members.as_ref().is_some_and(|it| it.index > FIRST);
    let differs = |it: &&FormationReport| !has_gone_on(it) && it.founders().as_ref() != Some(&plan);
    let differing: Vec<_> = reports().filter(differs).map(|it| it.id.node()).collect();
    if differing.is_empty() {
        FormationStep::Agreed(plan)
    } else {
        FormationStep::Planned(plan, differing)
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::Incarnation;
    use loglog_storage::Member;

    use super::*;

    /// Node 2 in its first directory is 21.
    fn id(number: u32) -> RaftId {
        RaftId::new(NodeId::new(number / 10).unwrap(), Incarnation::new(number % 10).unwrap())
    }

    fn founders(numbers: &[u32]) -> Founders {
        Founders { ids: numbers.iter().map(|it| (id(*it).node(), id(*it))).collect(), level: 1 }
    }

    fn says(number: u32, is_formed: bool, plan: &[u32]) -> Option<FormationReport> {
        let member = |it: &u32| Member {
            id: id(*it),
            peer_address: String::new(),
            client_address: String::new(),
        };
        let voters = plan.iter().map(member).collect();
        let members = Membership { index: FIRST, level: 1, voters, learners: Vec::new() };
        let members = (!plan.is_empty()).then_some(members);
        Some(FormationReport { id: id(number), level: 1, is_formed, members })
    }

    fn round(second: Option<FormationReport>, third: Option<FormationReport>) -> FormationStep {
        judge(id(11), 2, &[(id(21).node(), second), (id(31).node(), third)].into())
    }

    /// Regression: node 2 lost its directory while node 3 was awaited, and the nodes
    /// formed different members.
    #[test]
    fn s24_a_node_forms_only_what_all_others_plan() {
        let (old, new, third) = ([11, 21, 31], [11, 22, 31], vec![id(31).node()]);
        assert_eq!(round(says(22, false, &new), None), FormationStep::Absent(third.clone()));
        for plan in [&[][..], &old] {
            let progress = round(says(22, false, &new), says(31, false, plan));
            assert_eq!(progress, FormationStep::Planned(founders(&new), third.clone()));
        }
        let progress = round(says(22, false, &new), says(31, false, &new));
        assert_eq!(progress, FormationStep::Agreed(founders(&new)));
    }

    #[test]
    fn s24_what_one_node_has_formed_stands() {
        let old = [11, 21, 31];
        for second in [None, says(22, false, &[11, 22, 31])] {
            assert_eq!(round(second, says(31, true, &old)), FormationStep::Agreed(founders(&old)));
        }
    }

    /// Regression: lists of three and of five nodes had majorities of their own.
    #[test]
    fn s24_other_nodes_in_a_configuration_form_nothing() {
        for plan in [&[11, 21, 31, 41, 51][..], &[21, 31], &[11, 31]] {
            let nodes = founders(plan).ids.into_keys().collect();
            let progress = round(None, says(31, false, plan));
            assert_eq!(progress, FormationStep::OtherNodes(id(31).node(), nodes));
        }
    }
}
