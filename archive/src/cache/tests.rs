use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use futures_util::future::join_all;

use super::*;

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;
const OBJECT_BYTES: u64 = 8 * MIB;
const DELAY: Duration = Duration::from_millis(50);

/// Objects without end, whose bytes tell their offsets.
#[derive(Default)]
struct Store {
    downloaded: AtomicU64,
    is_down: AtomicBool,
    /// In bytes a second, for each download. 0 is no limit.
    rate: u64,
}

fn content(offset: u64, length: u64) -> Vec<u8> {
    let mut bytes = vec![0; Length::new(length).as_usize()];
    for at in (offset.next_multiple_of(KIB)..offset + length).step_by(1 << 10) {
        bytes[Length::new(at - offset).as_usize()] = (at / KIB % 251).try_into().unwrap();
    }
    bytes
}

impl Objects for Store {
    fn end_around(&self, offset: Offset) -> Option<Offset> {
        Some(Offset::new((offset.get() + 1).next_multiple_of(OBJECT_BYTES)))
    }

    async fn bytes(&self, offset: Offset, limit: Length) -> Result<Bytes, ArchiveError> {
        let length = limit.min(self.end_around(offset).unwrap() - offset).get();
        sleep(DELAY + Duration::from_secs(length.checked_div(self.rate).unwrap_or(0))).await;
        if self.is_down.load(Relaxed) {
            return Err(ArchiveError::Gone { object: String::new() });
        }
        self.downloaded.fetch_add(length, Relaxed);
        Ok(content(offset.get(), length).into())
    }
}

/// Reads and checks so many bytes, and asks for up to `limit` at a time.
async fn read(cache: &Arc<Cache<Store>>, start: u64, length: u64, limit: u64) {
    let mut at = start;
    while at < start + length {
        let limit = Length::new(limit.min(start + length - at));
        let mut bytes = cache.read(Offset::new(at), limit).await.unwrap();
        bytes.truncate(limit.as_usize());
        assert!(!bytes.is_empty() && bytes == content(at, bytes.len() as u64), "at {at}");
        assert!(cache.state().kept_bytes <= KEPT_BYTES_MAX);
        at += bytes.len() as u64;
    }
}

fn downloaded(cache: &Cache<Store>) -> u64 {
    cache.objects.downloaded.load(Relaxed)
}

fn cache_of(store: Store) -> Arc<Cache<Store>> {
    Cache::new(store, KEPT_BYTES_MAX)
}

#[tokio::test(start_paused = true)]
async fn a_reader_in_order_waits_for_few_downloads_and_leaves_no_memory_behind() {
    let (cache, began) = (cache_of(Store::default()), Instant::now());
    read(&cache, 5, 256 * MIB, 256 * KIB).await;
    // One download of the largest size after the other would take 64 delays.
    assert!(began.elapsed() < 48 * DELAY, "{:?}", began.elapsed());
    sleep(2 * KEPT_FOR).await;
    assert!(downloaded(&cache) <= (256 + 24) * MIB, "{}", downloaded(&cache));
    let state = cache.state();
    assert_eq!((state.kept_bytes, state.downloads.len()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn readers_of_the_same_bytes_share_downloads_and_others_do_not_wait_for_them() {
    let (cache, began) = (cache_of(Store::default()), Instant::now());
    let start = |number: u64| number / 4 * OBJECT_BYTES + number % 4 * 8 * KIB;
    join_all((0..16).map(|it| read(&cache, start(it), 40 * KIB, MIB))).await;
    assert_eq!(began.elapsed(), DELAY);
    assert!(downloaded(&cache) <= 4 * 72 * KIB, "{}", downloaded(&cache));
}

#[tokio::test(start_paused = true)]
async fn scattered_blocks_cost_little_more_than_their_bytes() {
    let cache = cache_of(Store::default());
    for block in (0..20).flat_map(|entry| (0..4).map(move |it| entry * 40 + it)) {
        read(&cache, block * MIB + 100, MIB, MIB).await;
    }
    sleep(KEPT_FOR).await;
    assert!(downloaded(&cache) <= 80 * MIB * 11 / 8, "{}", downloaded(&cache) / MIB);
}

#[tokio::test(start_paused = true)]
async fn a_prefix_comes_in_one_piece_where_two_downloads_meet() {
    let cache = cache_of(Store::default());
    read(&cache, 0, 1, 1).await;
    let bytes = cache.read(Offset::new(BYTES_MIN - 1), Length::of(OVERHEAD)).await.unwrap();
    assert_eq!(bytes, content(BYTES_MIN - 1, OVERHEAD as u64));
}

#[tokio::test(start_paused = true)]
async fn a_failed_download_is_tried_again_and_one_that_was_given_up_is_not() {
    let cache = cache_of(Store { is_down: true.into(), ..Store::default() });
    let first = || cache.read(Offset::ZERO, Length::new(BYTES_MIN));
    first().await.unwrap_err();
    cache.objects.is_down.store(false, Relaxed);
    tokio::time::timeout(DELAY / 2, first()).await.unwrap_err();
    tokio::time::timeout(DELAY * 3 / 4, first()).await.unwrap().unwrap();
    assert_eq!(downloaded(&cache), BYTES_MIN);
}

#[tokio::test(start_paused = true)]
async fn no_read_takes_long_on_a_slow_link() {
    let (cache, mut at) = (cache_of(Store { rate: 50 * KIB, ..Store::default() }), Offset::ZERO);
    while at.get() < 16 * MIB {
        let read = tokio::time::timeout(4 * STEP, cache.read(at, READ_BYTES)).await;
        at += Length::of(read.unwrap().unwrap().len());
    }
}
