//! The archives in the bucket, and what strikes them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use loglog_client::Offset;
use loglog_proto::header::HEADER;
use loglog_sim::World;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::bucket::{Bucket, Harm, Mood, Outage};

/// One outage in eight outlasts the time for which a write may wait.
const LONG_OUTAGE_MS: Range<u64> = 28_000..40_000;
const SHORT_OUTAGE_MS: Range<u64> = 200..5000;

/// The archive of the log's life with this number. They are counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place(pub(super) u32);

impl Place {
    pub(super) fn url(self) -> String {
        format!("s3://bucket/{}", self.prefix().trim_end_matches('/'))
    }

    fn prefix(self) -> String {
        if self.0 == 1 { "log/".to_owned() } else { format!("log-{}/", self.0) }
    }

    /// Those of the lives before.
    pub(super) fn earlier(self) -> impl Iterator<Item = Self> {
        (1..self.0).map(Self)
    }
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Down,
    NotFound,
    Denied,
    Empty,
    Slow,
    Mute,
}

pub(super) struct Store {
    world: World,
    bucket: Bucket,
    /// That of the log which runs, or is about to.
    pub(super) newest: Cell<Place>,
    is_calm: watch::Sender<bool>,
    pub(super) has_outage: Cell<bool>,
    /// How often each kind of thing has happened to it.
    pub(super) strokes: RefCell<BTreeMap<String, u32>>,
}

/// The offsets for which an object stands. The archive's own code is what is tested, so this
/// follows docs/reference/format.md#archives.
fn range_of(name: &str, size: usize) -> Option<Range<u64>> {
    let fields: Vec<_> = name.split(['.', '-']).collect();
    let offset = |at: usize| u64::from_str_radix(fields[at], 16).ok();
    let first = offset(0)?;
    match *fields.last()? {
        "seg" => Some(first..first + (size - HEADER) as u64),
        "part" => Some(offset(1)?..offset(2)?),
        "thin" => Some(first..offset(1)?),
        "gone" => Some(offset(1)?..first + 1),
        _ => None,
    }
}

impl Store {
    pub(super) fn new(world: &World, bucket: &Bucket) -> Self {
        Self {
            world: world.clone(),
            bucket: bucket.clone(),
            newest: Cell::new(Place(1)),
            is_calm: watch::Sender::new(false),
            has_outage: Cell::new(false),
            strokes: RefCell::default(),
        }
    }

    fn ranges(&self, place: Place) -> Vec<Range<u64>> {
        let (objects, prefix) = (self.bucket.objects.borrow(), place.prefix());
        let range = |(key, bytes): (&String, &bytes::Bytes)| {
            range_of(key.strip_prefix(&prefix)?, bytes.len())
        };
        objects.iter().filter_map(range).collect()
    }

    /// The first offset from `from` on that the archive lacks.
    pub(super) fn reach(&self, place: Place, from: Offset) -> Offset {
        let mut ranges = self.ranges(place);
        ranges.sort_unstable_by_key(|it| it.start);
        let extend = |end: u64, it: &Range<u64>| if it.contains(&end) { it.end } else { end };
        Offset::new(ranges.iter().fold(from.get(), extend))
    }

    /// How many objects have a name that ends so.
    pub(super) fn count(&self, place: Place, end: &str) -> usize {
        let (objects, prefix) = (self.bucket.objects.borrow(), place.prefix());
        objects.keys().filter(|it| it.starts_with(&prefix) && it.ends_with(end)).count()
    }

    pub(super) fn delete(&self, place: Place) {
        let prefix = place.prefix();
        self.world.transcript().add(&format!("store: {prefix} is deleted"));
        self.bucket.objects.borrow_mut().retain(|key, _| !key.starts_with(&prefix));
    }

    /// Spoils the first object that the newest archive gets for an offset before `start`.
    pub(super) fn spoil_a_copy(&self, start: Offset) {
        let prefix = self.newest.get().prefix();
        let keys = prefix.clone()..format!("{prefix}{:016x}", start.get());
        self.bucket.faults.borrow_mut().spoils = Some(keys);
    }

    /// All segments of the newest archive before `end` are cold, and no others. The store must be
    /// calm.
    pub(super) fn set_cold_before(&self, end: Offset) {
        let (objects, prefix) = (self.bucket.objects.borrow(), self.newest.get().prefix());
        let old = objects.range(prefix.clone()..format!("{prefix}{:016x}", end.get()));
        self.bucket.faults.borrow_mut().harms = old.map(|it| (it.0.clone(), Harm::Cold)).collect();
    }

    pub(super) fn note(&self, kind: &str) {
        *self.strokes.borrow_mut().entry(kind.to_owned()).or_default() += 1;
    }

    /// Ends the faults, or lets them go on.
    pub(super) async fn set_calm(&self, is_calm: bool) {
        self.is_calm.send_replace(is_calm);
        // The faults end in this time.
        sleep(Duration::from_millis(1)).await;
    }

    /// It never returns.
    pub(super) async fn rage(&self) {
        tokio::join!(self.have_outages(), self.harm_objects());
    }

    async fn rest(&self, chance: &mut StdRng) {
        sleep(Duration::from_millis(chance.random_range(0..8000))).await;
        self.is_calm.subscribe().wait_for(|it| !it).await.unwrap();
    }

    /// Tells of a fault that has begun, and returns when it is to end.
    async fn endure(&self, kind: &str, what: &str, ms: u64) {
        self.note(kind);
        self.world.transcript().add(&format!("store: {kind} {what} for {ms} ms"));
        let mut is_calm = self.is_calm.subscribe();
        let _ = timeout(Duration::from_millis(ms), is_calm.wait_for(|it| *it)).await;
        self.world.transcript().add(&format!("store: {kind} has ended"));
    }

    async fn have_outages(&self) {
        use Kind::*;
        let (mut chance, Bucket { machine, faults, mood, .. }) =
            (self.world.chance("outages"), &self.bucket);
        loop {
            self.rest(&mut chance).await;
            let kind = *[Down, Down, NotFound, NotFound, Denied, Empty, Empty, Empty, Slow, Mute]
                .choose(&mut chance)
                .unwrap();
            let (newest, is_long) = (self.newest.get(), chance.random_ratio(1, 8));
            let place = Place(chance.random_range(1..=newest.0));
            let prefix = if chance.random() { place.prefix() } else { String::new() };
            // Nothing tells a bare mount point from the right place before an archive has begun.
            let is_new = self.ranges(newest).is_empty() && newest.prefix().starts_with(&prefix);
            let strike = |outage| faults.borrow_mut().outage = Some((prefix.clone(), outage));
            match kind {
                Down => machine.kill().await,
                NotFound => strike(Outage::NotFound),
                Denied => strike(Outage::Denied),
                Empty if is_new => continue,
                Empty => strike(Outage::Empty),
                Slow => mood.set(Mood::Slow),
                Mute => mood.set(Mood::Mute),
            }
            self.has_outage.set(true);
            let ms = chance.random_range(if is_long { LONG_OUTAGE_MS } else { SHORT_OUTAGE_MS });
            self.endure(&format!("{kind:?}"), &format!("at /{prefix}"), ms).await;
            self.has_outage.set(false);
            faults.borrow_mut().outage = None;
            mood.set(Mood::Well);
            if let Down = kind {
                self.bucket.start();
            }
        }
    }

    /// Ends an outage in which a new archive would begin on a bare mount point.
    pub(super) fn mount(&self) {
        let outage = &mut self.bucket.faults.borrow_mut().outage;
        outage.take_if(|(prefix, it)| prefix.is_empty() && matches!(it, Outage::Empty));
    }

    /// One object rots, or all up to it get cold, as by a bucket's rule for old objects.
    async fn harm_objects(&self) {
        let mut chance = self.world.chance("harms");
        loop {
            self.rest(&mut chance).await;
            let prefix = Place(chance.random_range(1..=self.newest.get().0)).prefix();
            let sizes =
                self.bucket.objects.borrow().clone().into_iter().map(|(key, it)| (key, it.len()));
            let has_bytes = |(key, size): &(String, usize)| *size > 0 && !key.ends_with(".json");
            let all: Vec<_> =
                sizes.filter(|it| it.0.starts_with(&prefix) && has_bytes(it)).collect();
            let Some((key, size)) = all.choose(&mut chance) else { continue };
            let (kind, harms) = if chance.random() {
                ("Rotten", [(key.clone(), Harm::Rotten(chance.random_range(0..*size)))].into())
            } else {
                let older = all.iter().filter(|it| it.0 <= *key);
                ("Cold", older.map(|it| (it.0.clone(), Harm::Cold)).collect())
            };
            self.bucket.faults.borrow_mut().harms = harms;
            self.endure(kind, key, chance.random_range(1000..30_000)).await;
            self.bucket.faults.borrow_mut().harms.clear();
        }
    }
}
