//! Buffers: the memory that requests are received into, where it is more than a connection's own.
//!
//! ```text
//!     own, 4 KiB ─► frame of up to 32 KiB ─► 256 KiB ─► 2 MiB ─► 16 MiB       a room for each size
//!          └──────► stream, 256 KiB: many small frames at a time             never waited for
//! ```
//!
//! A frame moves to the next size once its bytes have filled the one before. So a client that sends
//! a few bytes of a large frame gets a small buffer. A frame waits only for a larger buffer than it
//! has, so frames cannot wait for each other in a circle. If no buffer of 16 MiB is free, a frame
//! waits for one while it still has 256 KiB: there are many of these, but few of 2 MiB. If no
//! buffer of the next size is free, a frame takes a free larger one, up to 2 MiB, so that smaller
//! frames do not hold it up. `room.rs` decides which frames give way if a room is full.

use std::sync::Arc;
use std::time::Duration;

use loglog_proto::frame::LENGTH;
use loglog_proto::limits::FRAME_BYTES_MAX;

use super::growth::Growth;
use super::queue::Origin;
use super::room::{Arrival, For, Payment, Room};

/// Bytes of a buffer for many small frames.
pub const STREAM_BYTES: usize = 256 << 10;
/// Their share of the budget, in eighths.
const STREAM_SHARE: usize = 2;
const SHARES: usize = 8;
/// A quarter of them is reserved, so that one owner cannot take all, and eight get four each.
const STREAM_RESERVE_SHARE: usize = 4;

/// Sizes of buffers for one frame, and the share of the budget of each, in eighths.
const SIZES: [(usize, usize); 4] =
    [(32 << 10, 1), (256 << 10, 1), (2 << 20, 1), (LENGTH + FRAME_BYTES_MAX, 3)];
/// Each room holds at least so many of its largest buffers, however small the budget.
const LEAST: usize = 3;
/// The reserve of each size, for owners that hold little: 48 MiB in total.
const RESERVES: [usize; SIZES.len()] = [8 << 20, 8 << 20, 16 << 20, LENGTH + FRAME_BYTES_MAX];

/// Receive buffers of a node.
#[derive(Clone, Debug)]
pub struct Buffers(Arc<Rooms>);

#[derive(Debug)]
struct Rooms {
    frames: [Arc<Room>; SIZES.len()],
    streams: Arc<Room>,
}

/// What the requests of a connection have shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct Known {
    /// The client's name, or else its address.
    pub owner: u64,
    /// The largest that came whole.
    bytes: usize,
    growth: Growth,
}

impl Known {
    /// A request of so many bytes has come whole, and was one.
    pub fn has_sent(&mut self, bytes: usize) {
        self.bytes = self.bytes.max(bytes);
    }

    /// The request in this buffer has come whole, or was given up.
    pub fn has_seen(&mut self, buffer: &Buffer) {
        self.growth = buffer.arrival.ended();
    }
}

/// The right to receive into one buffer.
#[derive(Debug)]
pub struct Buffer {
    bytes: usize,
    is_stream: bool,
    paid: Paid,
    arrival: Arrival,
}

/// What was taken for a buffer. It returns when the requests that were received into it are
/// answered, too: their payloads lie there.
pub type Paid = Arc<Payment>;

impl Buffers {
    /// Buffers of `bytes` in all, or three of each size where that is more.
    #[must_use]
    pub fn new(bytes: usize) -> Self {
        let share = |eighths| bytes / SHARES * eighths;
        let frames = std::array::from_fn(|size| {
            let (most, eighths) = SIZES[size];
            Room::new(share(eighths).max(LEAST * most), RESERVES[size])
        });
        let reserve = share(STREAM_SHARE) / STREAM_RESERVE_SHARE;
        let streams = Room::new((share(STREAM_SHARE) - reserve).max(STREAM_BYTES), reserve);
        Self(Arc::new(Rooms { frames, streams }))
    }

    /// How large a buffer a frame of `frame` bytes gets when `received` of them are here.
    #[must_use]
    pub fn next_size(received: usize, frame: usize) -> usize {
        SIZES
            .iter()
            .map(|(most, _)| *most)
            .find(|most| *most > received)
            .unwrap_or(frame)
            .min(frame)
    }

    /// A larger buffer for a frame of `frame` bytes of which `received` are here, in `held` if that
    /// is more than the connection's own. Waits for room if need be. `None`: the frame is to give
    /// way to others.
    pub async fn frame(
        &self,
        (received, frame): (usize, usize),
        held: Option<&Buffer>,
        known: Known,
    ) -> Option<Buffer> {
        let next = Self::next_size(received, frame);
        let is_free = |bytes: &usize| self.0.frames[size_of(*bytes)].has(*bytes);
        let bytes = if received >= STREAM_BYTES && !is_free(&frame) {
            frame
        } else {
            let sizes = SIZES[size_of(next)..SIZES.len() - 1].iter();
            sizes.map(|(most, _)| frame.min(*most)).find(is_free).unwrap_or(next)
        };
        let size = size_of(bytes);
        let growth = held.map_or(known.growth, |held| held.arrival.growth());
        let time = growth.time_for(frame - received, Duration::ZERO);
        let is_stranger = known.bytes == 0 || size_of(known.bytes) < size;
        let origin = Origin { owner: known.owner, is_stranger };
        let room = &self.0.frames[size];
        let paying = room.pay(bytes, time, line_time(frame), origin);
        let paid = match held {
            Some(held) => held.arrival.wait(For::Room, paying).await?,
            None => paying.await,
        };
        let arrival = room.arrive(bytes, growth, known.owner);
        Some(Buffer { bytes, is_stream: false, paid: Arc::new(paid), arrival })
    }

    /// A buffer for many small frames, if there is one for `owner`.
    #[must_use]
    pub fn stream(&self, owner: u64) -> Option<Buffer> {
        let room = &self.0.streams;
        let paid = Arc::new(room.try_pay(STREAM_BYTES, owner)?);
        let arrival = room.arrive(STREAM_BYTES, Growth::default(), owner);
        Some(Buffer { bytes: STREAM_BYTES, is_stream: true, paid, arrival })
    }
}

/// How long a line of 100 Mbit/s needs.
fn line_time(bytes: usize) -> Duration {
    Duration::from_nanos(80) * u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// The smallest that holds so many bytes.
fn size_of(bytes: usize) -> usize {
    SIZES.iter().position(|(most, _)| *most >= bytes).unwrap_or(SIZES.len() - 1)
}

impl Buffer {
    /// How large it may be.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// For many small frames.
    #[must_use]
    pub const fn is_stream(&self) -> bool {
        self.is_stream
    }

    /// To be kept with requests that were received into it.
    #[must_use]
    pub fn paid(&self) -> Paid {
        Arc::clone(&self.paid)
    }

    /// Waits for something that the client is to do while `rest` bytes of its frame are still to
    /// come. `None`: the frame is to give way to others.
    pub async fn wait<T>(&self, rest: usize, event: impl Future<Output = T>) -> Option<T> {
        self.arrival.wait(For::Client(rest), event).await
    }

    /// So many bytes have come.
    pub fn add(&self, bytes: usize) {
        self.arrival.add(bytes);
    }

    /// Whatever comes next is another frame.
    pub fn begin(&self) {
        self.arrival.begin();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::time::{sleep, timeout};

    use super::*;

    const FRAME: usize = LENGTH + FRAME_BYTES_MAX;

    /// One that is received into the largest buffer, if there is room at once.
    fn get(buffers: &Buffers, known: Known) -> Option<Buffer> {
        buffers.frame((3 << 20, FRAME), None, known).now_or_never().flatten()
    }

    #[test]
    fn a_frame_gets_room_as_its_bytes_come() {
        let sizes = |frame| {
            let mut sizes = vec![4096];
            while *sizes.last().unwrap() < frame {
                sizes.push(Buffers::next_size(*sizes.last().unwrap(), frame));
            }
            sizes
        };
        assert_eq!(sizes(FRAME), [4096, 32 << 10, 256 << 10, 2 << 20, FRAME]);
        assert_eq!(sizes(1 << 20), [4096, 32 << 10, 256 << 10, 1 << 20]);
        assert_eq!(sizes(5000), [4096, 5000]);
    }

    #[tokio::test]
    async fn a_frame_passes_over_a_room_that_smaller_frames_have_filled() {
        let buffers = Buffers::new(0);
        let get = |frame| buffers.frame((40 << 10, frame), None, Known::default()).now_or_never();
        let _smaller: Vec<_> = std::iter::from_fn(|| get(256 << 10)).collect();
        let sizes = [1 << 20, FRAME].map(|frame| get(frame).flatten().map(|it| it.bytes()));
        assert_eq!(sizes, [Some(1 << 20), Some(2 << 20)]);
    }

    /// Found by an adversary: one address held them all, and others sent 4 KiB in a turn.
    #[tokio::test]
    async fn one_owner_leaves_buffers_for_streams_to_others() {
        let buffers = Buffers::new(128 << 20);
        let take = |owner| std::iter::from_fn(|| buffers.stream(owner)).collect::<Vec<_>>();
        assert_eq!([take(1), take(2), take(3)].map(|it| it.len()), [96, 4, 4]);
    }

    #[tokio::test]
    async fn room_returns_with_the_last_request_in_the_buffer() {
        let (buffers, stranger) = (Buffers::new(0), Known::default());
        let mut taken: Vec<Buffer> = std::iter::from_fn(|| get(&buffers, stranger)).collect();
        assert_eq!(taken.len(), LEAST);
        let request = taken.pop().map(|buffer| buffer.paid());
        assert!(get(&buffers, stranger).is_none());
        drop(request);
        assert!(get(&buffers, stranger).is_some());
        let _stream = buffers.stream(0).expect("the same for streams");
        assert!(buffers.stream(0).is_none());
    }

    /// Found by an adversary, whose appends waited in the queue with a whole room.
    #[tokio::test]
    async fn an_owner_that_holds_a_whole_room_keeps_no_other_out() {
        let buffers = Buffers::new(0);
        let of = |owner| get(&buffers, Known { owner, ..Known::default() }).map(|it| it.paid());
        let requests: Vec<_> = std::iter::from_fn(|| of(1)).collect();
        assert_eq!(requests.len(), LEAST);
        let other = of(2).expect("the reserve");
        assert!(of(3).is_none(), "it is bounded");
        drop(other);
        assert!(of(1).is_none() && of(3).is_some());
    }

    /// Found by an adversary, who came while another client had filled the room.
    #[tokio::test]
    async fn an_owner_that_began_in_the_reserve_gets_the_rest_but_not_both() {
        let buffers = Buffers::new(0);
        let of = |owner| get(&buffers, Known { owner, ..Known::default() }).map(|it| it.paid());
        let others: Vec<_> = std::iter::from_fn(|| of(1)).collect();
        let _first = of(2).unwrap();
        drop(others);
        let more: Vec<_> = std::iter::from_fn(|| of(2)).collect();
        assert!(more.len() == LEAST - 1 && of(3).is_some());
    }

    /// Found by an adversary, whose second address held the whole reserve.
    #[tokio::test]
    async fn a_few_owners_that_hold_all_they_can_keep_no_other_out() {
        let buffers = Buffers::new(0);
        let of = |owner| {
            let known = Known { owner, ..Known::default() };
            buffers.frame((300 << 10, 1 << 20), None, known).now_or_never().flatten()
        };
        let all = |owner| std::iter::from_fn(|| of(owner)).map(|it| it.paid()).collect();
        let held: Vec<Vec<_>> = (0..10).map(all).collect();
        let counts: Vec<_> = held.iter().map(Vec::len).collect();
        assert_eq!(counts, [6, 2, 2, 2, 2, 2, 2, 2, 2, 0]);
    }

    /// Found by reading: beside others, a client far away never got a second large frame in. From
    /// there, a fast line brings some megabytes at once, and then nothing until they are
    /// acknowledged.
    #[tokio::test(start_paused = true)]
    async fn a_client_far_away_gets_its_large_frames_in_beside_others() {
        let buffers = Buffers::new(0);
        let near = || async {
            loop {
                let held = buffers.frame((3 << 20, FRAME), None, Known::default()).await;
                sleep(Duration::from_millis(5)).await;
                drop(held);
            }
        };
        let far = async {
            let (mut known, mut whole, mut given_up) = (Known::default(), 0, 0);
            while whole < 3 {
                let buffer = buffers.frame((3 << 20, FRAME), None, known).await.unwrap();
                buffer.add(4 << 20);
                let (pause, mut rest) = (Duration::from_millis(60), FRAME - (7 << 20));
                while rest > 0 && buffer.wait(rest, sleep(pause)).await.is_some() {
                    buffer.add(4 << 20);
                    rest = rest.saturating_sub(4 << 20);
                }
                known.has_seen(&buffer);
                if rest == 0 { whole += 1 } else { given_up += 1 }
            }
            given_up
        };
        let given_up = tokio::select! {
            given_up = timeout(Duration::from_secs(20), far) => given_up.unwrap(),
            _ = async { tokio::join!(near(), near(), near(), near()) } => unreachable!(),
        };
        assert!(given_up <= 3, "{given_up}");
    }
}
