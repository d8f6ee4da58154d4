//! An operator's ways out.

use std::sync::atomic::{AtomicBool, Ordering};

use super::super::untyped::Operator;
use super::versions::operator;
use super::*;
use crate::service::records::Order;

pub(super) async fn command_at(log: &MemoryLog) -> Offset {
    let is_command = |it: &&Entry| commands_in(it, HOLD).unwrap().is_some();
    entries(log.client()).await.iter().rfind(is_command).unwrap().offset
}

#[tokio::test(start_paused = true)]
async fn a_skip_leaves_out_the_command_that_stops_replicas_and_no_other() {
    let log = MemoryLog::new();
    let list = open(log.client(), often()).await;
    join_all([push("before"), Change::Panic, push("after")].map(|it| list.propose(it))).await;
    list.stopped().await;
    let (mut order, at) = (operator(&log, "list").await, command_at(&log).await);
    assert!(order.description().stop.unwrap().why.contains("out of cheese"));
    assert!(
        order.skip(at, Some(3), false).await.unwrap_err().to_string().contains("has 3 commands")
    );
    assert_eq!(order.skip(at, None, false).await.unwrap(), &b"\xa5Panic"[..]);
    assert_eq!(order.description().stop, None);
    let list = open(log.client(), often()).await;
    assert_eq!(items(&list).await, ["before", "after"]);

    // A rebuild from before the command still leaves it out.
    settle().await;
    let (snapshots, orders) = order.history().await.unwrap();
    assert_eq!(orders[0].1, format!("skip command 1 at offset {at}, by a test"));
    operator(&log, "list").await.rebuild(Some(snapshots[0].offset)).await.unwrap();
    assert_eq!(items(&list).await, ["before", "after"]);
}

#[tokio::test(start_paused = true)]
async fn a_command_that_was_applied_is_skipped_only_by_force() {
    let log = MemoryLog::new();
    let list = open(log.client(), often()).await;
    list.propose(push("wrong")).await.unwrap();
    let at = command_at(&log).await;
    list.propose(push("right")).await.unwrap();
    sleep(Duration::from_secs(7)).await;
    let mut order = operator(&log, "list").await;
    assert!(order.skip(at, None, false).await.unwrap_err().to_string().contains("--force"));
    order.skip(at, None, true).await.unwrap();
    assert_eq!(items(&list).await, ["right"]);
    list.snapshot().await.unwrap();
    let late = operator(&log, "list").await.skip(at, None, false).await;
    assert!(late.unwrap_err().to_string().contains("no replica meets this one again"));
}

/// The version with `FORGETS` leaves its cents out of its snapshot and of its digest.
struct Till<const FORGETS: bool>(u8);

impl<const FORGETS: bool> Snapshot for Till<FORGETS> {
    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&[if FORGETS { 0 } else { self.0 }])
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        Count::restore(from).map(|it| Self(it.0))
    }

    fn state_digest(&self) -> Option<Digest> {
        Digest::of(&if FORGETS { 0 } else { self.0 })
    }
}

impl<const FORGETS: bool> Service for Till<FORGETS> {
    type Command = u8;
    type Output = u8;

    fn apply(&mut self, cents: u8) -> Result<u8, ApplyError> {
        self.0 += cents;
        Ok(self.0)
    }
}

#[tokio::test(start_paused = true)]
async fn a_rebuild_passes_a_bad_snapshot_in_replicas_that_run_and_in_new_ones() {
    let log = MemoryLog::new();
    let faulty = Replicated::open(log.client(), "till", Till::<true>(0)).await.unwrap();
    faulty.propose(100).await.unwrap();
    faulty.close().await.unwrap();
    let open = async || Replicated::open(log.client(), "till", Till::<false>(0)).await.unwrap();
    let running = open().await;
    assert_eq!(running.propose(1).await, Ok(1));
    let mut order = operator(&log, "till").await;
    assert!(order.rebuild(Some(Offset::new(1))).await.is_err());
    let first = order.history().await.unwrap().0[0];
    assert_eq!(order.rebuild(Some(first.offset)).await, Ok(first));
    // It stays open, since the turn to write the next snapshot may be its own.
    let new = open().await;
    assert_eq!(new.read_local(|it| it.0), Ok(101));
    assert_eq!(running.propose(1).await, Ok(102));
    // The replicas have written a snapshot at once, so the old log may go.
    settle().await;
    log.client().trim(log.client().end().await.unwrap()).await.unwrap();
    assert_eq!(open().await.read_local(|it| it.0), Ok(102));
}

#[tokio::test(start_paused = true)]
async fn callers_see_no_earlier_state_during_a_rebuild() {
    let log = MemoryLog::new();
    let list = open(log.client(), ServiceOptions::default()).await;
    for _ in 0..3 {
        try_join_all((0..600).map(|it| list.propose(push(it)))).await.unwrap();
    }
    let is_done = AtomicBool::new(false);
    let watching = async {
        while !is_done.load(Ordering::Relaxed) {
            assert_eq!(list.read_local(|it| it.0.len()), Ok(1800));
            tokio::task::yield_now().await;
        }
    };
    tokio::join!(watching, async {
        operator(&log, "list").await.rebuild(None).await.unwrap();
        assert_eq!(items(&list).await.len(), 1800);
        is_done.store(true, Ordering::Relaxed);
    });
}

#[tokio::test(start_paused = true)]
async fn an_export_has_all_commands_and_its_import_replaces_a_state_or_creates_one() {
    let log = MemoryLog::new();
    let list = open(log.client(), ServiceOptions::default()).await;
    list.propose(push("a")).await.unwrap();
    let (_, state) = operator(&log, "list").await.export(None).await.unwrap();
    list.propose(push("b")).await.unwrap();
    assert!(operator(&log, "list").await.import(1, state.clone()).await.is_err());
    operator(&log, "list").await.import(0, state.clone()).await.unwrap();
    assert_eq!(list.propose(push("c")).await, Ok(2));
    assert_eq!(items(&open(log.client(), often()).await).await, ["a", "c"]);
    Operator::create(log.client(), "copy", 0, state).await.unwrap();
    let copy = Replicated::open(log.client(), "copy", List::default()).await.unwrap();
    assert_eq!(copy.propose(push("d")).await, Ok(2));
    drop(copy);
    let stale = operator(&log, "copy").await.export(None).await.unwrap_err();
    assert!(stale.to_string().contains("no replica has written another"));
}

#[tokio::test(start_paused = true)]
async fn an_order_that_a_snapshot_has_overtaken_counts_for_nobody() {
    let log = MemoryLog::new();
    let list = open(log.client(), often()).await;
    list.propose(push("a")).await.unwrap();
    let (first, at) = (operator(&log, "list").await.description().snapshot, command_at(&log).await);
    let order = Order {
        version: 0,
        since: log.client().end().await.unwrap(),
        snapshot: first.offset,
        snapshot_bytes: first.bytes,
        replay_from: Some(first.covers),
        skips: vec![untyped::CommandId { at, number: 0 }],
        is_brought: false,
        is_migration: false,
        text: String::new(),
    };
    list.snapshot().await.unwrap();
    log.client().as_service().append(order.encode(HOLD)).await.unwrap();
    for replica in [list, open(log.client(), often()).await] {
        assert_eq!(items(&replica).await, ["a"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_deletion_stops_idle_replicas_at_once() {
    let log = MemoryLog::new();
    let list = open(log.client(), often()).await;
    Operator::delete(log.client(), "list").await.unwrap();
    assert_eq!(list.stopped().await, ServiceError::Deleted);
    assert!(Operator::delete(log.client(), "list").await.is_err());
}
