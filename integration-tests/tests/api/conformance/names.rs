//! Cursors and named writers behave the same in a real node and in a `MemoryLog`.

use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use loglog::{
    AppendAtError, AppendOptions, Client, Entry, Error, Length, Log as _, MemoryLog, Offset,
};
use loglog_proto::entry::{Kind, OVERHEAD, PREFIX, Prefix};
use loglog_proto::limits::{NAME_BYTES_MAX, NAMES_MAX};

use super::SEGMENT;
use crate::kit::conformance::runtime;
use crate::kit::daemon;

#[test]
fn in_a_node() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set(SEGMENT).start();
    let address = node.address().to_owned();
    runtime().block_on(async { names_conform(&Client::connect(address).await.unwrap()).await });
}

#[test]
fn in_memory() {
    runtime().block_on(names_conform(MemoryLog::new().client()));
}

#[test]
fn a_paused_memory_log_commits_no_name() {
    runtime().block_on(async {
        let log = MemoryLog::new();
        let mut writer = log.writer("rows").await.unwrap();
        let (before, end) = (log.names().await.unwrap(), log.end().await.unwrap());
        log.pause();
        let mut saving = Box::pin(log.set_cursor("mailer", end));
        let mut appending = Box::pin(writer.append_at(1, "row"));
        tokio::select! {
            saved = &mut saving => panic!("{saved:?}"),
            appended = &mut appending => panic!("{appended:?}"),
            () = tokio::time::sleep(Duration::from_millis(100)) => {}
        }
        assert_eq!(log.names().await.unwrap(), before);
        log.break_connections();
        log.resume();
        saving.await.unwrap();
        appending.await.unwrap();
        assert_eq!(log.cursor("mailer").await.unwrap().at(), end);
        assert_eq!(entries(log.client(), end).await.len(), 1);
        log.release("rows").await.unwrap();
        assert_eq!(log.names().await.unwrap().len(), 1);
    });
}

async fn names_conform(log: &Client) {
    a_cursor_resumes_behind_what_was_saved(log).await;
    a_start_counts_only_for_a_new_cursor(log).await;
    each_position_is_appended_once(log).await;
    changes_are_control_entries(log).await;
    names_outlive_a_trim(log).await;
    bad_changes_are_refused(log).await;
}

async fn entries(log: &Client, from: Offset) -> Vec<Entry> {
    log.entries(from..).try_collect().await.unwrap()
}

async fn a_cursor_resumes_behind_what_was_saved(log: &Client) {
    log.append("first").await.unwrap();
    let end = log.append("second").await.unwrap().end;
    let mut cursor = log.cursor("mailer").await.unwrap();
    assert_eq!(cursor.at(), Offset::ZERO);
    let all = entries(log, cursor.at()).await;
    cursor.save(&all[0]).await.unwrap();
    let saved_end = log.end().await.unwrap();
    assert!(saved_end > end);
    assert_eq!(entries(log, log.cursor("mailer").await.unwrap().at()).await, all[1..]);
    assert_eq!(log.end().await.unwrap(), saved_end, "opening a known cursor writes nothing");
    log.append_with("no conflict", AppendOptions::default().expect_end(end)).await.unwrap();
    log.release("mailer").await.unwrap();
    log.release("unknown").await.unwrap();
    assert_eq!(log.names().await.unwrap(), []);
}

async fn a_start_counts_only_for_a_new_cursor(log: &Client) {
    let (one, other) = (log.append("one").await.unwrap(), log.append("other").await.unwrap());
    assert!(log.find_cursor("alerts").await.unwrap().is_none());
    let error = log.cursor_or("alerts", other.end + Length::new(1 << 20)).await.unwrap_err();
    assert!(error.to_string().contains("beyond the end"), "{error}");
    assert_eq!(log.names().await.unwrap(), []);
    let (first, second) =
        tokio::join!(log.cursor_or("alerts", one.end), log.cursor_or("alerts", other.end));
    let at = first.unwrap().at();
    assert!([one.end, other.end].contains(&at));
    assert_eq!(second.unwrap().at(), at);
    assert_eq!(log.cursor_or("alerts", Offset::ZERO).await.unwrap().at(), at);
    assert_eq!(log.find_cursor("alerts").await.unwrap().unwrap().at(), at);
    log.release("alerts").await.unwrap();
}

async fn each_position_is_appended_once(log: &Client) {
    let from = log.end().await.unwrap();
    let (mut first, stale) = (log.writer("rows").await.unwrap(), log.writer("rows").await.unwrap());
    assert_eq!((stale.id(), stale.last()), (first.id(), None));
    let place = first.append_at(1, "one").await.unwrap().unwrap();
    first.append_range(2..=5, "more").await.unwrap().unwrap();
    assert_eq!(stale.clone().append_at(1, "one").await.unwrap(), Some(place));
    assert_eq!(stale.clone().append_at(1, "other bytes").await.unwrap(), None);
    assert_eq!(stale.clone().append_at(3, "within").await.unwrap(), None);
    let error = stale.clone().append_range(1..=6, "overlaps").await.unwrap_err();
    assert!(matches!(error, AppendAtError::Overtaken { last: 5 }), "{error}");
    let writers: Vec<_> = entries(log, from).await.iter().map(|entry| entry.writer).collect();
    assert_eq!(writers, [first.id(); 2]);
    let listed = &log.names().await.unwrap()[0];
    assert_eq!((&*listed.name, listed.writer, listed.last), ("rows", Some(first.id()), Some(5)));
    log.release("rows").await.unwrap();
    assert_eq!(log.writer("rows").await.unwrap().last(), None);
}

async fn changes_are_control_entries(log: &Client) {
    let ends_with = async |tag: u8, numbers: &[u64]| {
        let mut payload = vec![4, 0, 1, b'n', tag];
        payload.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
        let length = Length::of(OVERHEAD + payload.len());
        let at = log.end().await.unwrap().saturating_back(length);
        let bytes = log.read(at, length).await.unwrap().bytes;
        assert_eq!(Prefix::decode(at, &bytes).unwrap().kind, Kind::Control);
        assert_eq!(bytes[PREFIX..][..payload.len()], payload);
    };
    log.set_cursor("n", Offset::new(40)).await.unwrap();
    ends_with(3, &[40]).await;
    log.release("n").await.unwrap();
    ends_with(0, &[]).await;
    let mut writer = log.writer("n").await.unwrap();
    ends_with(1, &[writer.id().get()]).await;
    writer.append_at(7, "seven").await.unwrap();
    log.writer("n").await.unwrap();
    ends_with(2, &[writer.id().get(), 7]).await;
}

async fn names_outlive_a_trim(log: &Client) {
    let mut kept = log.writer("kept").await.unwrap();
    let mut released = log.writer("released").await.unwrap();
    let mut stale = kept.clone();
    kept.append_at(1, "one").await.unwrap();
    let old = released.append_at(1, "one").await.unwrap().unwrap();
    log.release("released").await.unwrap();
    log.cursor("slow").await.unwrap();
    for _ in 0..4 {
        let place = log.append(vec![0; 40 << 10]).await.unwrap();
        log.set_cursor("current", place.end).await.unwrap();
    }
    let start = Offset::new(log.trim(log.end().await.unwrap()).await.unwrap().start);
    assert!(start > old.end);
    assert_eq!(entries(log, log.cursor("current").await.unwrap().at()).await, []);
    assert_eq!(log.cursor("slow").await.unwrap().at(), Offset::ZERO);
    assert_eq!(log.cursor("new").await.unwrap().at(), start);
    assert_eq!(stale.append_at(1, "one").await.unwrap(), None);
    assert!(kept.append_at(2, "two").await.unwrap().is_some());
    let error = released.append_at(2, "two").await.unwrap_err();
    assert!(matches!(error, AppendAtError::SetBack { known: 1 }), "{error}");
}

async fn bad_changes_are_refused(log: &Client) {
    let says = |error: Error, words: &str| {
        assert!(matches!(error, Error::Refused(_)) && error.to_string().contains(words), "{error}");
    };
    log.writer("writer").await.unwrap();
    log.cursor("cursor").await.unwrap();
    says(log.cursor("writer").await.unwrap_err(), "is the name of a writer");
    says(log.writer("cursor").await.unwrap_err(), "is the name of a cursor");
    says(log.cursor("").await.unwrap_err(), "bytes, not 0");
    log.writer(&"n".repeat(NAME_BYTES_MAX)).await.unwrap();
    says(log.writer(&"n".repeat(NAME_BYTES_MAX + 1)).await.unwrap_err(), "a name has 1 to");
    let end = log.end().await.unwrap();
    says(log.set_cursor("cursor", end + Length::new(1)).await.unwrap_err(), "beyond the end");
    let add = async |number: usize| log.set_cursor(&number.to_string(), end).await.unwrap();
    stream::iter(log.names().await.unwrap().len()..NAMES_MAX).for_each_concurrent(32, add).await;
    says(log.writer("one more").await.unwrap_err(), "names already");
    log.set_cursor("cursor", end).await.unwrap();
    log.release("cursor").await.unwrap();
    log.writer("one more").await.unwrap();
}
