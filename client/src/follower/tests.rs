use futures_util::FutureExt as _;
use loglog_proto::response::Appended;

use super::*;
use crate::MemoryLog;

struct Rig {
    log: Client,
    own: Arc<OwnEntries>,
    follower: Follower,
}

impl Rig {
    fn new(log: &MemoryLog) -> Self {
        let (log, own) = (log.client().as_service(), Arc::<OwnEntries>::default());
        Self { follower: Follower::new(log.clone(), Arc::clone(&own), Offset::ZERO), log, own }
    }

    /// The follower is told other bytes than the log has, so it shows what it has read back.
    async fn append_own(&self) {
        let appended = self.log.append("read").await.unwrap();
        self.own.note(appended, "kept".into(), true);
    }

    async fn take(&mut self, count: usize) -> Vec<String> {
        let mut taken = Vec::new();
        while taken.len() < count {
            let next = tokio::time::timeout(Duration::from_secs(30), self.follower.next());
            for entry in next.await.unwrap().unwrap() {
                assert!(entry.is_service() || entry.payload == "user");
                taken.push(String::from_utf8(entry.payload.to_vec()).unwrap());
            }
        }
        taken
    }

    async fn begin_streak(&mut self) {
        for _ in 0..2 * STREAK_MIN {
            self.append_own().await;
            self.take(1).await;
        }
        assert!(self.follower.next().now_or_never().is_none());
    }
}

#[tokio::test]
async fn own_entries_in_a_row_are_not_read_back() {
    let mut rig = Rig::new(&MemoryLog::new());
    rig.begin_streak().await;
    assert!(rig.follower.follow.is_none(), "no read is open");
    rig.append_own().await;
    rig.append_own().await;
    assert_eq!(rig.take(2).await, ["kept", "kept"]);
}

#[tokio::test]
async fn a_slow_append_keeps_the_streak_and_one_that_hangs_hides_no_entry() {
    let log = MemoryLog::new();
    let mut rig = Rig::new(&log);
    rig.begin_streak().await;
    let (own, never) = (Arc::clone(&rig.own), std::future::pending::<Result<_, ()>>());
    let mut append = Box::pin(own.keep(never, Bytes::new(), true));
    assert!(append.as_mut().now_or_never().is_none());
    for _ in 0..5 {
        rig.follower.rest().await;
    }
    assert!(rig.follower.streak.0 >= STREAK_MIN);
    log.client().append("user").await.unwrap();
    assert_eq!(rig.take(1).await, ["user"]);
}

#[tokio::test]
async fn an_internal_entry_does_not_end_a_streak() {
    let mut rig = Rig::new(&MemoryLog::new());
    rig.begin_streak().await;
    let end = rig.log.end().await.unwrap();
    rig.log.set_cursor("reader", end).await.unwrap();
    assert!(rig.log.end().await.unwrap() > end);
    rig.append_own().await;
    assert_eq!(rig.take(1).await, ["read"]);
    assert!(rig.follower.next().now_or_never().is_none());
    assert!(rig.follower.streak.0 > STREAK_MIN && rig.follower.follow.is_none());
}

#[tokio::test]
async fn a_foreign_entry_comes_in_its_place_and_also_at_the_end() {
    let log = MemoryLog::new();
    let mut rig = Rig::new(&log);
    rig.begin_streak().await;
    rig.append_own().await;
    log.client().append("user").await.unwrap();
    rig.append_own().await;
    let taken = rig.take(3).await;
    assert_eq!((&*taken[0], &*taken[1], taken.len()), ("kept", "user", 3));

    rig.begin_streak().await;
    log.client().append("user").await.unwrap();
    assert_eq!(rig.take(1).await, ["user"]);
}

#[tokio::test]
async fn a_read_fails_if_the_log_has_lost_an_own_entry_that_overtook_it() {
    let log = MemoryLog::new();
    let mut rig = Rig::new(&log);
    rig.append_own().await;
    rig.take(1).await;
    // The log's own term stands for the one after the restore.
    let (offset, term) = (rig.follower.at, TermTag::new(77));
    rig.follower.last.as_mut().unwrap().term = term;
    rig.own.note(Appended { offset, end: offset + Length::new(36), term }, "lost".into(), true);
    assert_eq!(rig.take(1).await, ["lost"]);
    for _ in 0..3 {
        log.client().append("user").await.unwrap();
    }
    assert!(matches!(rig.follower.next().await, Err(Error::OtherHistory { .. })));
}

#[tokio::test]
async fn a_read_that_resumes_in_another_log_fails() {
    let mut rig = Rig::new(&MemoryLog::new());
    rig.begin_streak().await;
    let other = MemoryLog::new();
    for _ in 0..4 * STREAK_MIN {
        other.client().append("other entry").await.unwrap();
    }
    rig.follower.log = other.client().as_service();
    assert!(matches!(rig.follower.next().await, Err(Error::OtherHistory { .. })));
}

#[tokio::test]
async fn internal_entries_at_the_end_are_passed_with_and_without_a_streak() {
    let mut rig = Rig::new(&MemoryLog::new());
    for has_streak in [false, true] {
        if has_streak {
            rig.begin_streak().await;
        }
        rig.log.set_cursor("reader", rig.log.end().await.unwrap()).await.unwrap();
        let end = rig.log.end().await.unwrap();
        while rig.follower.end() < end {
            let next = tokio::time::timeout(Duration::from_secs(30), rig.follower.next());
            assert_eq!(next.await.unwrap().unwrap(), []);
        }
        assert_eq!(rig.follower.end(), end);
    }
}

#[tokio::test]
async fn a_read_resumes_behind_its_trimmed_last_entry() {
    let log = MemoryLog::new();
    let mut rig = Rig::new(&log);
    rig.begin_streak().await;
    log.client().append("user").await.unwrap();
    rig.log.trim(rig.follower.at).await.unwrap();
    assert_eq!(rig.take(1).await, ["user"]);
}

#[tokio::test]
async fn a_read_fails_in_another_log_that_starts_within_the_last_entry() {
    let mut rig = Rig::new(&MemoryLog::new());
    rig.begin_streak().await;
    let other = MemoryLog::new();
    let [first, second, _] = [
        other.client().append("first").await.unwrap(),
        other.client().append("second").await.unwrap(),
        other.client().append("third").await.unwrap(),
    ];
    other.client().trim(second.offset).await.unwrap();
    // An entry of that log ends just where the follower is, so reading on would succeed.
    let last = rig.follower.last.as_mut().unwrap();
    (last.offset, last.end) = (first.offset, second.end);
    (rig.follower.at, rig.follower.log) = (second.end, other.client().as_service());
    assert!(matches!(rig.follower.next().await, Err(Error::OtherHistory { .. })));
}

#[tokio::test]
async fn the_check_of_a_last_entry_fails_for_another_term_and_at_the_end_of_the_log() {
    let log = MemoryLog::new();
    let Appended { offset, end, term } = log.client().append("user").await.unwrap();
    let last = LastEntry { offset, end, term };
    last.check(log.client()).await.unwrap();
    let lost = LastEntry { offset: end, end: end + (end - offset), term };
    for other in [LastEntry { term: TermTag::new(term.get() ^ 1), ..last }, lost] {
        assert_eq!(other.check(log.client()).await, Err(Error::OtherHistory { offset: other.end }));
    }
}
