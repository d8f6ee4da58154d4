//! Nodes that copy a snapshot.

use super::*;

/// A snapshot that was given up by the leader, and was installed all the same: is the whole
/// log copied again?
#[test]
fn s25_a_peer_that_joins_our_log_is_not_sent_another_snapshot() {
    let (mut cluster, at) = settled();
    cluster.trim();
    for _ in 0..300 {
        for n in 0..3 {
            cluster.sync(n);
        }
        cluster.deliver();
    }
    let start = cluster.nodes[at].meta.start;
    assert!(start.index > Index::new(2), "trimmed: {start:?}");
    // Another node begins with nothing.
    let id = RaftId::new(NodeId::new(9).unwrap(), Incarnation::new(9).unwrap());
    cluster.request(at, AdminRequest::Members(MemberChange::Add(member(id))));
    cluster.nodes.push(Node::joining(id, 5));
    for round in 0..300 {
        if round % 10 == 0 {
            for n in 0..4 {
                cluster.tick(n);
            }
        }
        for n in 0..3 {
            cluster.sync(n);
        }
        for _ in 0..6 {
            cluster.deliver();
        }
        if cluster.nodes[3].install.is_some() {
            break;
        }
    }
    assert!(cluster.nodes[3].install.is_some(), "a snapshot came");
    // The log grows; the link flaps while it copies (storage epoch the same, nothing held yet).
    for _ in 0..5 {
        for writer in 0..3 {
            cluster.writers[writer].outstanding = None;
            cluster.append(writer);
        }
        for n in 0..3 {
            cluster.turn(n);
        }
        for _ in 0..100 {
            for n in 0..3 {
                cluster.sync(n);
            }
            cluster.deliver();
        }
    }
    let nothing = cluster.nodes[3].consensus.status().accepted;
    cluster.nodes[at].consensus.accepted(id, nothing);
    cluster.turn(at);
    for round in 0..100 {
        if round % 10 == 0 {
            cluster.tick(at);
        }
        for _ in 0..6 {
            cluster.deliver();
        }
        for n in 0..3 {
            cluster.sync(n);
        }
    }
    // The first one is in place.
    cluster.install(3);
    while !cluster.restarted.is_empty() {
        cluster.reconnect();
    }
    cluster.turn(at);
    let mut again = false;
    for round in 0..200 {
        if round % 10 == 0 {
            for n in 0..4 {
                cluster.tick(n);
            }
        }
        for _ in 0..6 {
            cluster.deliver();
        }
        for n in 0..4 {
            cluster.sync(n);
            cluster.fetch(n);
        }
        again |= cluster.nodes[3].install.is_some();
    }
    assert!(!again, "the whole log is copied again: {:?}", cluster.nodes[3].install);
}

#[test]
fn s25_an_install_never_drops_what_was_acknowledged_meanwhile() {
    let (mut cluster, a) = settled();
    let (l, f) = ((a + 1) % 3, (a + 2) % 3);
    let (ida, idf) = (cluster.nodes[a].id, cluster.nodes[f].id);
    for writer in &mut cluster.writers {
        writer.outstanding = None;
    }
    let run = |cluster: &mut Cluster, up: &[usize], cut: &[(RaftId, RaftId)], rounds: usize| {
        for round in 0..rounds {
            for at in up {
                if round % 10 == 0 {
                    cluster.tick(*at);
                }
                cluster.sync(*at);
                cluster.fetch(*at);
            }
            for _ in 0..6 {
                if let Some((_, m)) = cluster.network.first()
                    && (cut.contains(&(m.from, m.to))
                        || !up.iter().any(|at| cluster.nodes[*at].id == m.to))
                {
                    cluster.network.remove(0);
                    continue;
                }
                cluster.deliver();
            }
        }
    };
    let append = |cluster: &mut Cluster, at: usize| {
        for writer in 0..3 {
            cluster.writers[writer].outstanding = None;
            cluster.append(writer);
        }
        cluster.turn(at);
    };
    // F is away; A and L go on; A trims.
    append(&mut cluster, a);
    run(&mut cluster, &[a, l], &[], 30);
    append(&mut cluster, a);
    run(&mut cluster, &[a, l], &[], 30);
    // Nobody hears how others stand from now on: it is said once a second only.
    cluster.is_deaf = true;
    // The last batch that L knows to be committed; A trims up to there, L takes the entry and never
    // hears that it is committed.
    let batches = &cluster.nodes[a].disk;
    let last = batches.len() - 1;
    let (before, first) = (&batches[last - 1], &batches[last]);
    let to = LogStart {
        offset: first.offset,
        index: first.log_id.index,
        previous_term: before.log_id.term,
    };
    cluster.request(a, AdminRequest::Trim { asked: to.offset, to, passed: to.offset..to.offset });
    for _ in 0..20 {
        cluster.sync(a);
        cluster.sync(l);
        if cluster.nodes[a].meta.start == to {
            break;
        }
        cluster.deliver();
    }
    cluster.network.clear();
    assert_eq!(cluster.nodes[a].meta.start, to, "A has trimmed");
    assert!(cluster.nodes[l].meta.start != to, "L has not");
    // F is back; A sends it a snapshot. L hears nothing.
    run(&mut cluster, &[a, f], &[], 40);
    let install = cluster.nodes[f].install.clone().expect("a snapshot for F");
    // A crashes. L leads, with F; it appends to F, whose copy goes on.
    cluster.network.clear();
    for _ in 0..3000 {
        run(&mut cluster, &[l, f], &[], 1);
        for at in [l, f] {
            cluster.tick(at);
        }
        if cluster.nodes[l].consensus.status().role == Role::Leader {
            break;
        }
    }
    assert_eq!(cluster.nodes[l].consensus.status().role, Role::Leader);
    // From now on what L says is heard until F holds all of it; that it is committed F does not
    // hear.
    for round in 0..400 {
        if round % 10 == 0 {
            cluster.tick(l);
        }
        cluster.sync(l);
        cluster.sync(f);
        cluster.fetch(f);
        if round == 3 {
            append(&mut cluster, l);
        }
        let Some((_, m)) = cluster.network.first().cloned() else { continue };
        let silent = m.to == ida || (m.to == idf && m.commit >= install.last.index);
        if silent {
            cluster.network.remove(0);
        } else {
            cluster.deliver();
        }
    }
    let committed = cluster.nodes[l].committed;
    // L crashes; F puts the snapshot in place, copied from A, which is back.
    assert!(cluster.nodes[f].mark.index < install.last.index, "what finish_install looks at");
    assert!(cluster.nodes[f].end() >= committed, "F holds what was acknowledged");
    cluster.install(f);
    assert!(cluster.nodes[f].end() >= committed, "acknowledged entries are on L alone now");
}

/// Regression: the link dropped most old batches, and they were sent again and again.
#[test]
fn s17_few_old_batches_are_on_their_way_to_a_peer_that_acknowledges_none() {
    let (mut cluster, at) = settled();
    let hung = (at + 1) % 3;
    cluster.hung = Some(hung);
    (0..200_000).for_each(|_| cluster.step());
    let received = cluster.nodes[hung].consensus.status().accepted.last;
    let committed = cluster.nodes[at].consensus.status().committed;
    let (leader, peer) = (&cluster.nodes[at].consensus, cluster.nodes[hung].id);
    let lag = committed.index.get() - received.index.get();
    assert!(lag > 1000, "{lag} batches");
    // 256 messages of new batches, and 25 reads of five.
    let sent = leader.next_for(peer).get() - received.index.get();
    assert!(sent < 400, "{sent} of {lag} batches");
    calm(&mut cluster, 5000);
    assert!(cluster.nodes[hung].committed >= committed.offset);
}
