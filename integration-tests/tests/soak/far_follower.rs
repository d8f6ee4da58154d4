//! A follower that is far away: it lags while appends wait for it, or another node copies from it.

use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::Bytes;
use loglog_integration_tests::http::get;
use loglog_integration_tests::proxy::Cut;
use loglog_integration_tests::{Appender, Cluster, Layout, Proxies, RawClient, raw, until};
use loglog_proto::error::Code;
use loglog_proto::manage::Change;
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Offset, Sequence, WriterId};

use crate::kit::LOGLOGD;
use crate::kit::repair::{full_segments, has_repaired};

/// Each way.
const DELAY: Duration = Duration::from_millis(50);
/// Some seconds are expected. The faults that these tests guard against cost minutes.
const DEADLINE: Duration = Duration::from_secs(40);

struct Site {
    cluster: Cluster,
    proxies: Proxies,
    leader: u32,
    near: u32,
    far: u32,
}

impl Site {
    fn new() -> Self {
        let layout = Layout::new(LOGLOGD, 3);
        let proxies = Proxies::new(&layout, Cut::Silent);
        let cluster = Cluster::form(layout.through(&proxies));
        let (leader, far) = (cluster.leader().0, cluster.follower());
        let near = cluster.ids().find(|id| ![leader, far].contains(id)).unwrap();
        Self { cluster, proxies, leader, near, far }
    }

    /// Each is a batch of its own. Above 2 KiB, followers have to fetch it.
    fn append(&self, sequences: RangeInclusive<u64>, bytes: usize) {
        let mut client = RawClient::connect(self.cluster.client(self.leader));
        let payload = Bytes::from(vec![7; bytes]);
        for sequence in sequences {
            let append = raw::append(sequence, Some(payload.clone()));
            let answer = client.ask(RequestBody::Append(append));
            assert!(matches!(answer, ResponseBody::Appended(_)), "{answer:?}");
        }
    }

    fn append_without_the_near_follower(&mut self) {
        self.cluster.kill(self.near);
        let leader = vec![self.cluster.client(self.leader).to_owned()];
        Appender::new(1, leader).append(&[Bytes::from(vec![1; 5000])], DEADLINE);
    }
}

/// Regression: it got eight batches in a round trip, and then asked the dead node first.
#[test]
fn s34_a_far_follower_copies_many_small_batches_in_few_round_trips() {
    let mut site = Site::new();
    site.cluster.kill(site.far);
    site.append(1..=3000, 4000);
    site.proxies.move_away(site.far, DELAY);
    site.cluster.restart(site.far);
    site.append_without_the_near_follower();
}

/// Regression: it went on asking for each of them, and fetched nothing newer.
#[test]
fn batches_that_were_trimmed_before_a_follower_got_them_delay_no_later_ones() {
    let mut site = Site::new();
    site.proxies.move_away(site.far, DELAY);
    site.append(1..=60, 500_000);
    let end = site.cluster.status(site.leader).unwrap().committed;
    site.cluster.manage(&Change::Trim(Offset::new(end))).unwrap();
    site.append_without_the_near_follower();
}

/// Regression: uploads that expired unused took the line that it needed to catch up.
#[test]
fn a_follower_that_lags_for_long_refuses_uploads_until_it_has_caught_up() {
    let site = Site::new();
    site.proxies.move_away(site.far, 3 * DELAY);
    // It comes in parts, with at most 64 KiB in each delay.
    site.append(1..=1, 15_000_000);
    let mut client = RawClient::connect(site.cluster.client(site.far));
    let mut refusal = || {
        let upload = Upload::one(WriterId::new(8), Sequence::new(1), Bytes::from_static(b"x"));
        match client.ask(RequestBody::Upload(upload)) {
            ResponseBody::Refused(refusal) => Some(refusal.code),
            _ => None,
        }
    };
    until("it refuses", DEADLINE, || refusal() == Some(Code::Unavailable));
    let readiness = || get(&site.cluster.admin(site.far), "/health/ready").status;
    until("it is not ready", DEADLINE, || readiness() == 503);
    site.proxies.move_away(site.far, Duration::ZERO);
    until("it takes uploads again", DEADLINE, || refusal().is_none());
}

/// Regression: `members replace` took over a minute beside an idle leader.
#[test]
fn s25_a_snapshot_leaves_a_slow_source_for_a_fast_one() {
    let mut site = Site::new();
    site.cluster.stop(site.near);
    site.append(1..=44, 500_000);
    let end = site.cluster.status(site.leader).unwrap().committed;
    site.cluster.manage(&Change::Trim(Offset::new(2_000_000))).unwrap();
    // It alone would need more than a minute.
    site.proxies.move_away(site.far, 4 * DELAY);
    site.cluster.launch(site.near);
    let is_whole = || site.cluster.status(site.near).is_some_and(|it| it.committed >= end);
    until("it has the log", DEADLINE, is_whole);
    assert!(site.cluster.says(site.near, "received a snapshot"));
}

#[test]
fn s10_a_repair_leaves_a_slow_source_for_a_fast_one() {
    let mut site = Site::new();
    site.append(1..=44, 500_000);
    let _ = site.cluster.converge();
    site.cluster.stop(3);
    for (_, path) in full_segments(&site.cluster, 3) {
        std::fs::remove_file(path).unwrap();
    }
    // It is asked first, and alone would need more than a minute.
    site.proxies.move_away(1, 4 * DELAY);
    site.cluster.launch(3);
    until("it is repaired", DEADLINE, || has_repaired(&site.cluster, 3));
}
