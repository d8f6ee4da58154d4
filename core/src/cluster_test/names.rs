//! What a leader answers while another may have taken over.

use loglog_proto::manage::NameChange;
use loglog_proto::request::OpenCursor;
use loglog_proto::versions::TIMES_AND_NAMES;

use super::*;

fn save(offset: u64) -> AdminRequest {
    AdminRequest::Name(NameChange::Cursor { name: "reader".into(), offset: Offset::new(offset) })
}

/// Asks a leader, and lets `voter` answer its heartbeats. Nothing may be answered before that.
pub(super) fn confirmed(
    leader: &mut Consensus<u64>,
    voter: RaftId,
    request: &AdminRequest,
    dry_run: bool,
) -> Answer {
    leader.manage(0, request.clone(), dry_run);
    for effect in leader.effects() {
        match effect {
            Effect::AnswerClients(answers) => panic!("{request:?}, unconfirmed: {answers:?}"),
            Effect::SendToPeers(messages) => {
                let is_round = |it: &RaftMessage| it.to == voter && it.kind == RaftKind::Heartbeat;
                for RaftMessage { from, term, context, .. } in messages.into_iter().filter(is_round)
                {
                    let empty = RaftMessage::empty(RaftKind::HeartbeatResponse, voter, from, term);
                    leader.step(1, RaftMessage { context, ..empty }).unwrap();
                }
            }
            _ => {}
        }
    }
    leader.answers().pop().expect("a majority has confirmed the leader").1
}

/// Regression: a deposed leader listed old names, and its clients rewound their cursors.
#[test]
fn s46_an_outcome_without_an_entry_waits_for_a_majority() {
    let (mut cluster, at) = settled();
    for request in [AdminRequest::Upgrade(TIMES_AND_NAMES), save(40)] {
        cluster.request(at, request);
        calm(&mut cluster, 100);
    }
    let (own, voter) = (cluster.nodes[at].id, cluster.nodes[(at + 1) % 3].id);
    let mut ask =
        |request, dry_run| confirmed(&mut cluster.nodes[at].consensus, voter, &request, dry_run);
    let Answer::Managed(list) = ask(AdminRequest::Names, false) else { panic!() };
    assert_eq!(list.names[0].offset, Some(40));
    let open = OpenCursor { name: "reader".into(), start: Some(Offset::ZERO), reads_all: false };
    assert_eq!(ask(AdminRequest::OpenCursor(open), false), Answer::Cursor(Offset::new(40)));
    let writer = NameChange::Writer { name: "reader".into(), id: WriterId::new(7) };
    let refused = ask(AdminRequest::Name(writer), false);
    assert!(matches!(refused, Answer::Refused(it) if it.code == Code::BadRequest));
    for (request, dry_run) in [
        (save(50), true),
        (AdminRequest::Lead(own.node()), false),
        (AdminRequest::Members(MemberChange::Promote(voter.node())), false),
        (
            AdminRequest::Trim {
                asked: Offset::ZERO,
                to: LogStart::GENESIS,
                passed: Offset::ZERO..Offset::ZERO,
            },
            false,
        ),
    ] {
        let answer = ask(request, dry_run);
        assert!(matches!(answer, Answer::Managed(_)), "{answer:?}");
    }
}
