use loglog_proto::peer::Receipt;
use loglog_proto::{Incarnation, LogId, Term};

use super::*;

const OWN: u32 = 1;

fn id(node: u32) -> RaftId {
    RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(7).unwrap())
}

fn members(index: u64, nodes: &[u32]) -> Membership {
    let member = |node: &u32| Member {
        id: id(*node),
        peer_address: format!("peer:{node}"),
        client_address: String::new(),
    };
    let voters = nodes.iter().map(member).collect();
    Membership { index: Index::new(index), level: 1, voters, learners: Vec::new() }
}

fn peer_auth(index: u64, nodes: &[u32]) -> PeerAuth {
    let mut peer_auth = PeerAuth::new(ClusterId::new(5).unwrap(), id(OWN));
    peer_auth.follow(members(index, nodes));
    peer_auth
}

fn hello(from: u32, membership: u64, secret: u64) -> PeerHello {
    PeerHello {
        levels: LEVELS,
        cluster: ClusterId::new(5).unwrap(),
        from: id(from),
        to: id(OWN),
        membership: Index::new(membership),
        life: 1,
        secret,
        address: format!("claimed:{from}"),
        admin_address: String::new(),
        receipts: Vec::new(),
        free_min: None,
        settings: Vec::new(),
    }
}

fn yes(address: &str, members: Option<Membership>) -> Option<Confirmation> {
    Some(Confirmation { address: address.to_owned(), is_speaker: true, members, history: None })
}

fn at(node: u32) -> Result<Verdict, Refusal> {
    Ok(Verdict::Confirm(vec![format!("peer:{node}")]))
}

fn code<T: std::fmt::Debug>(result: Result<T, Refusal>) -> Code {
    result.unwrap_err().code
}

#[test]
fn a_call_for_another_directory_of_this_node_tells_whose_place_it_has() {
    let mut empty = PeerAuth::new(ClusterId::new(6).unwrap(), id(OWN));
    let other = RaftId::new(id(OWN).node(), Incarnation::new(8).unwrap());
    for (to, found) in [(id(OWN), None), (id(2), None), (other, ClusterId::new(5))] {
        empty.judge(&PeerHello { to, ..hello(2, 9, 9) }, false).unwrap_err();
        assert_eq!(empty.predecessor().map(|it| it.cluster), found, "{to}");
    }
}

#[test]
fn a_node_that_is_taken_in_forgets_the_calls_for_its_predecessor() {
    let mut newcomer = peer_auth(0, &[]);
    let other = RaftId::new(id(OWN).node(), Incarnation::new(8).unwrap());
    newcomer.judge(&PeerHello { to: other, ..hello(2, 9, 9) }, false).unwrap_err();
    assert!(newcomer.predecessor().is_some());
    newcomer.follow(members(9, &[OWN, 2]));
    assert_eq!(newcomer.predecessor(), None);
}

#[test]
fn s22_a_hello_is_checked_against_version_cluster_node_and_incarnation() {
    let mut three = peer_auth(1, &[1, 2, 3]);
    let mut changed = |change: fn(&mut PeerHello)| {
        let mut hello = hello(2, 1, 9);
        change(&mut hello);
        let refusal = three.judge(&hello, true).unwrap_err();
        let ours = [three.cluster.to_string(), three.own.incarnation().to_string()];
        assert!(!ours.iter().any(|secret| refusal.message.contains(secret)), "{refusal}");
        refusal.code
    };
    assert_eq!(changed(|it| it.levels = Versions { oldest: 90, newest: 99 }), Code::Version);
    assert_eq!(changed(|it| it.cluster = ClusterId::new(6).unwrap()), Code::WrongCluster);
    let other_epoch = |node| RaftId::new(id(node).node(), Incarnation::new(8).unwrap());
    assert_eq!(
        code(three.judge(&PeerHello { to: other_epoch(1), ..hello(2, 1, 9) }, true)),
        Code::WrongNode
    );
    assert_eq!(
        code(three.judge(&PeerHello { from: other_epoch(2), ..hello(2, 1, 9) }, true)),
        Code::NotMember
    );
    assert_eq!(code(three.judge(&hello(1, 1, 9), true)), Code::WrongNode, "our own id");
    let mut unformed = PeerAuth::new(three.cluster, id(OWN));
    assert_eq!(code(unformed.judge(&hello(2, 1, 9), true)), Code::Unavailable);
}

#[test]
fn s22_a_member_is_heard_once_its_own_address_has_confirmed_it() {
    let mut three = peer_auth(1, &[1, 2, 3]);
    let true_one = hello(2, 1, 9);
    assert_eq!(three.judge(&true_one, false), at(2), "not where it says that it is");
    assert_eq!(three.confirm(&true_one, yes("peer:2", None)), Ok(()));
    assert_eq!(
        three.judge(&true_one, false),
        Ok(Verdict::Heard),
        "the next connection needs no question"
    );
    // A copy of its directory, on another machine.
    let copy = hello(2, 1, 10);
    assert_eq!(three.judge(&copy, false), at(2));
    let no = Some(Confirmation {
        address: "peer:2".to_owned(),
        is_speaker: false,
        members: None,
        history: None,
    });
    assert_eq!(code(three.confirm(&copy, no)), Code::Forbidden);
    assert_eq!(
        code(three.confirm(&copy, None)),
        Code::Forbidden,
        "not even while the member is down"
    );
    assert_eq!(three.judge(&true_one, false), Ok(Verdict::Heard));
    // The member's address is changed by the log, and by it alone.
    let mut moved = members(4, &[1, 2, 3]);
    moved.voters[1].peer_address = "elsewhere".to_owned();
    three.follow(moved);
    assert!(!three.hears(true_one.from, true_one.secret), "open connections end, too");
    assert_eq!(three.judge(&true_one, true), Ok(Verdict::Confirm(vec!["elsewhere".to_owned()])));
}

/// Regression: a follower never learnt its leader's new address.
#[test]
fn s22_a_speaker_that_is_heard_is_asked_about_again_if_it_knows_newer_members() {
    let mut three = peer_auth(1, &[1, 2, 3]);
    three.confirm(&hello(2, 1, 9), yes("peer:2", None)).unwrap();
    assert_eq!(three.judge(&hello(2, 4, 9), false), Ok(Verdict::AskMembers));
}

#[test]
fn s22_a_member_may_also_be_where_the_configuration_names_it() {
    let configured = [(2, "moved:2"), (3, "peer:3"), (9, "moved:9")];
    let configured =
        configured.map(|(node, address)| (NodeId::new(node).unwrap(), address.to_owned()));
    let mut moved = peer_auth(1, &[1, 2, 3]);
    moved.configure(configured.into());
    let both = vec!["peer:2".to_owned(), "moved:2".to_owned()];
    assert_eq!(moved.judge(&hello(2, 1, 9), false), Ok(Verdict::Confirm(both)));
    assert_eq!(moved.judge(&hello(3, 1, 9), false), at(3), "each address once");
    assert_eq!(
        code(moved.judge(&hello(9, 1, 9), false)),
        Code::NotMember,
        "the log says who is one"
    );
}

#[test]
fn s22_a_node_that_is_alone_hears_nobody() {
    let mut alone = peer_auth(1, &[1]);
    let unidentified = hello(9, 1 << 61, 9);
    assert_eq!(alone.judge(&unidentified, false), Ok(Verdict::AskMembers));
    alone.learn(&[]);
    assert_eq!(code(alone.judge(&unidentified, true)), Code::Forbidden);
    assert_eq!(code(alone.judge(&hello(9, 1, 9), false)), Code::NotMember);
    assert!(!alone.is_removed());
}

#[test]
fn s22_a_member_is_believed_about_newer_members() {
    let mut three = peer_auth(1, &[1, 2, 3]);
    let says = |three: &mut PeerAuth, members| {
        three.confirm(&hello(2, 1, 9), yes("peer:2", Some(members))).unwrap();
        three.members().map(|it| it.index.get())
    };
    assert_eq!(says(&mut three, members(9, &[1, 2, 4])), Some(9));
    assert_eq!(says(&mut three, members(8, &[1, 2])), Some(9), "it lags");
    assert_eq!(
        says(&mut three, members(12, &[2, 4])),
        Some(9),
        "whether this node is one is for most of them to say"
    );
    assert_eq!(three.claimed(), Index::ZERO);
}

#[test]
fn s22_a_node_that_lags_hears_a_leader_that_its_members_name() {
    let mut lags = peer_auth(1, &[1, 2, 3]);
    let leader = hello(5, 80, 9);
    assert_eq!(lags.judge(&leader, false), Ok(Verdict::AskMembers));
    assert_eq!(code(lags.judge(&leader, true)), Code::Forbidden, "nobody answered");
    lags.learn(&[members(1, &[1, 2, 3]), members(80, &[1, 4, 5]), members(70, &[1, 3, 4])]);
    assert_eq!(lags.judge(&leader, true), at(5));
    assert_eq!(lags.confirm(&leader, yes("peer:5", None)), Ok(()));
    assert_eq!(lags.judge(&hello(2, 1, 9), false), at(2), "the log names it still");
    // The log, which comes along, takes nothing away until it is as new.
    lags.follow(members(60, &[1, 3, 4]));
    assert_eq!(lags.judge(&leader, false), Ok(Verdict::Heard));
    assert_eq!(code(lags.judge(&hello(2, 1, 9), false)), Code::NotMember);
    lags.follow(members(90, &[1, 4]));
    assert_eq!(code(lags.judge(&leader, false)), Code::NotMember);
}

/// Regression: an unidentified process made such a node acknowledge appends.
#[test]
fn s22_a_node_that_waits_to_be_taken_in_believes_only_what_its_configured_nodes_say() {
    let mut waits = peer_auth(0, &[]);
    waits.configure([(id(3).node(), "peer:3".to_owned())].into());
    let leader = hello(2, 5, 9);
    assert_eq!(waits.judge(&leader, false), Ok(Verdict::AskMembers));
    assert!(waits.sources().iter().eq(["peer:3"]));
    let claim = yes("claimed:2", Some(members(5, &[1, 2])));
    assert_eq!(code(waits.confirm(&leader, claim)), Code::Forbidden);

    let [before, after] = [members(4, &[2, 3]), members(5, &[1, 2, 3])]
        .map(|members| yes("peer:3", Some(members)).unwrap());
    waits.learn_from_answers(vec![before]);
    assert_eq!(code(waits.judge(&leader, true)), Code::Unavailable);
    assert!(!waits.is_taken() && !waits.is_removed());
    assert_eq!((waits.claimed(), waits.check_waiting()), (Index::ZERO, Ok(())));

    waits.learn_from_answers(vec![after]);
    assert_eq!(waits.judge(&leader, true), at(2));
    assert!(!waits.is_formed(), "its log knows nobody yet");
    assert_eq!(code(waits.check_waiting()), Code::BadRequest, "no other cluster may take it in");
}

/// Regression: an unidentified process at a removed node's address named the highest index.
#[test]
fn s22_a_node_that_waits_to_be_taken_in_goes_by_most_answers() {
    let answer = |node: u32, index, nodes: &[u32]| {
        yes(&format!("peer:{node}"), Some(members(index, nodes))).unwrap()
    };
    let (leader, lagging) = (answer(2, 5, &[1, 2, 3]), answer(3, 4, &[2, 3]));
    let (unidentified, waiting) = (answer(4, 6, &[1, 2, 3, 4]), answer(4, 0, &[]));
    for (answers, index) in [
        (vec![unidentified.clone(), lagging.clone()], 0),
        (vec![unidentified.clone(), leader.clone(), lagging], 5),
        (vec![waiting, leader], 5),
    ] {
        let mut waits = peer_auth(0, &[]);
        waits.configure([2, 3, 4].map(|node| (id(node).node(), format!("peer:{node}"))).into());
        assert!(!waits.needs_no_more(std::slice::from_ref(&unidentified)));
        waits.learn_from_answers(answers);
        assert_eq!(waits.index(), Index::new(index));
        assert_eq!(waits.sources().contains("peer:4"), index == 0, "it is spent");
    }
}

/// Regression: it gave up the address of the leader, whose answer came last.
#[test]
fn s22_a_node_that_waits_to_be_taken_in_keeps_the_addresses_of_members_that_have_moved() {
    let answer = |node: u32, index, nodes: &[u32]| {
        yes(&format!("moved:{node}"), Some(members(index, nodes))).unwrap()
    };
    let mut waits = peer_auth(0, &[]);
    waits.configure([2, 3, 4].map(|node| (id(node).node(), format!("moved:{node}"))).into());
    let mut answers = vec![answer(2, 5, &[1, 2, 3, 4]), answer(3, 5, &[1, 2, 3, 4])];
    assert!(!waits.needs_no_more(&answers));
    answers.push(answer(4, 4, &[2, 3, 4]));
    assert!(waits.needs_no_more(&answers));
    waits.learn_from_answers(answers);
    assert_eq!(waits.addresses(id(4)), ["peer:4", "moved:4"]);
}

/// Regression: somebody answered with a removed node's certificate for a dead member.
#[test]
fn s22_a_removed_node_is_an_impostor_at_the_address_of_a_member() {
    let mut three = peer_auth(1, &[1, 2, 3, 4]);
    three.follow(members(5, &[1, 2, 3]));
    let at_third = |three: &PeerAuth, node| three.is_impostor(id(node).node(), "peer:3");
    assert_eq!([3, 4, 5].map(|node| at_third(&three, node)), [false, true, false]);
    three.follow(members(6, &[1, 2, 3, 4]));
    assert!(!at_third(&three, 4), "it was added again");
}

/// Regression: an unidentified process held back its answer until the member had moved.
#[test]
fn s22_an_answer_counts_only_if_its_address_still_does() {
    let (mut three, unidentified) = (peer_auth(1, &[1, 2, 3]), hello(3, 1, 8));
    assert_eq!(three.judge(&unidentified, false), at(3));
    three.follow(members(5, &[1, 2]));
    for said in [None, Some(members(99, &[1, 3]))] {
        assert_eq!(code(three.confirm(&unidentified, yes("peer:3", said))), Code::Forbidden);
    }
    assert!(!three.hears(unidentified.from, unidentified.secret));
    assert_eq!(three.index().get(), 5);
}

/// Regression: somebody listened where a replaced node had been.
#[test]
fn s22_a_configured_address_does_not_count_once_its_member_is_elsewhere() {
    let configured = |address: &str| [(id(3).node(), address.to_owned())].into();
    let mut restarted = peer_auth(10, &[1, 2, 3]);
    restarted.configure(configured("former:3"));
    let answers = [yes("former:3", Some(members(99, &[1, 9]))), yes("peer:2", None)];
    restarted.learn_from_answers(answers.into_iter().flatten().collect());
    assert_eq!(restarted.members().unwrap().index.get(), 10);
    restarted.confirm(&hello(3, 10, 9), yes("peer:3", None)).unwrap();
    assert_eq!(restarted.addresses(id(3)), ["peer:3"]);

    let start = |address, members| {
        let mut node = PeerAuth::new(ClusterId::new(5).unwrap(), id(OWN));
        node.configure(configured(address));
        node.follow(members);
        node
    };
    let mut running = start("peer:3", members(10, &[1, 2, 3]));
    let saved = running.spent();
    running.follow(members(11, &[1, 2]));
    assert!(running.sources().iter().eq(["peer:2"]));

    let mut again = start("peer:3", members(11, &[1, 2]));
    assert_eq!(again.recall_spent(&saved), ["peer:3"]);
    assert!(again.sources().iter().eq(["peer:2"]) && again.spent() == saved);
    let mut changed = start("moved:3", members(10, &[1, 2, 3]));
    assert!(changed.recall_spent(&saved).is_empty() && changed.spent().is_empty());
    assert_eq!(changed.addresses(id(3)), ["peer:3", "moved:3"]);
}

/// Regression: somebody listened where a removed node had been.
#[test]
fn s22_a_configured_node_that_is_no_member_counts_only_without_most_voters() {
    let newest = |known: &[u32], answering: &[u32], was_copy: bool| {
        let mut node = peer_auth(10, known);
        node.configure([(NodeId::new(9).unwrap(), "other".to_owned())].into());
        node.was_copy = was_copy;
        let old = answering.iter().map(|it| yes(&format!("peer:{it}"), Some(members(10, known))));
        let other = yes("other", Some(members(99, &[1, 9])));
        node.learn_from_answers(old.chain([other]).flatten().collect());
        node.members().unwrap().index.get()
    };
    assert_eq!(newest(&[1, 2, 3], &[2], false), 10);
    assert_eq!(newest(&[1], &[], false), 10);
    assert_eq!(newest(&[1, 2, 3], &[], false), 99, "it was away, and its members are gone");
    assert_eq!(newest(&[1, 2, 3], &[1], false), 99, "its own answer counts once");
    assert_eq!(newest(&[1, 2, 3], &[2, 3], true), 99, "all three were restored");
}

#[test]
fn s22_a_removed_node_believes_most_of_the_members() {
    let mut removed = peer_auth(10, &[1, 2, 3, 4]);
    removed.learn(&[members(900, &[2, 9]), members(10, &[1, 2, 3, 4])]);
    assert!(!removed.is_removed(), "one of them may have gone on by itself");
    removed.learn(&[members(5, &[2, 3])]);
    assert!(!removed.is_removed(), "that one does not know of us yet");
    removed.learn(&[members(20, &[2, 3, 4]), members(20, &[2, 3, 4]), members(10, &[1, 2, 3, 4])]);
    assert!(removed.is_removed());
    removed.learn(&[]);
    assert!(removed.is_removed(), "silence changes nothing");
    removed.follow(members(30, &[1, 2, 3]));
    assert!(!removed.is_removed());
}

/// Regression: such a node was added, and then acknowledged appends alone.
#[test]
fn s24_a_node_that_is_about_to_make_its_own_log_is_not_taken_in() {
    let new = PeerAuth::new(ClusterId::new(5).unwrap(), id(OWN));
    assert_eq!(code(new.check_waiting()), Code::BadRequest);
}

/// Regression: a member that was replaced on purpose stopped the others when it booted.
#[test]
fn s40_a_member_that_the_log_has_removed_stops_nobody_also_after_a_restart() {
    let mut running = peer_auth(1, &[1, 2, 3]);
    running.follow(members(4, &[1, 2]));
    let mut restarted = peer_auth(4, &[1, 2]);
    restarted.recall_former(running.former().to_vec());
    let later = LogId { term: Term::new(2), index: Index::new(9) };
    for mut node in [running, restarted] {
        for (from, forgotten) in [(3, None), (5, Some(id(5).node()))] {
            let receipts = vec![Receipt { issuer: id(OWN), members: later, tag: 0 }];
            node.note_refusal(&PeerHello { receipts, ..hello(from, 9, 9) });
            assert_eq!(node.forgotten(), forgotten, "node {from}");
        }
    }
}

#[test]
fn s40_a_restart_catches_up_with_members_that_only_meta_has() {
    let saved = peer_auth(4, &[1, 2, 3]);
    for (index, nodes, since, former) in [
        (6, &[1, 2, 3][..], 4, &[][..]),
        (6, &[1, 2], 6, &[id(3)]),
        (6, &[1, 2, 3, 4], 6, &[]),
        // A backup copies `meta` first, and so may lack a member that must stop it.
        (2, &[1, 2], 2, &[]),
    ] {
        let mut restarted = peer_auth(index, nodes);
        restarted.recall_unchanged(&saved.unchanged(), &saved.present());
        assert_eq!(restarted.unchanged(), Index::new(since)..=Index::new(index), "{nodes:?}");
        assert_eq!(restarted.former(), former, "{nodes:?}");
    }
}

#[test]
fn s39_a_copy_doubts_its_members_once_a_member_names_newer_ones_without_it() {
    let newer = members(9, &[2, 4, 5]);
    for (is_copy, claimed) in [(true, Index::new(9)), (false, Index::ZERO)] {
        let mut greeted = peer_auth(1, &[1, 2, 3]);
        if is_copy {
            greeted.note_copy();
        }
        let mut asking = greeted.clone();
        greeted.confirm(&hello(2, 9, 9), yes("peer:2", Some(newer.clone()))).unwrap();
        asking.learn(&[newer.clone(), members(1, &[1, 2, 3])]);
        assert_eq!([greeted.claimed(), asking.claimed()], [claimed; 2]);
    }
}

#[test]
fn s39_a_claim_needs_a_proof_once_the_node_has_had_a_leader() {
    let (mut node, claim) = (peer_auth(1, &[1]), hello(2, 9, 9));
    node.judge(&claim, true).unwrap_err();
    assert_eq!(node.claimed(), Index::new(9));
    node.set_leadership(Leadership::Known);
    node.judge(&claim, true).unwrap_err();
    assert_eq!(node.claimed(), Index::ZERO);
    node.note_proven_claim(&claim);
    assert_eq!(node.claimed(), Index::new(9));
}
