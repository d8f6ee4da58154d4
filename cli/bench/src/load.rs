//! One writer's appends, as fast as the answers come (closed loop), or at a rate (open loop).
//!
//! It shares the processor with the nodes, so it does little for each append: it waits for the
//! oldest answer only, and if many are in flight it reads the clock for every 16th.
//!
//! In an open loop, latency counts from the moment at which an append was due. Otherwise a node
//! that stalls would get fewer appends, and look better than it is.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use loglog_cli_common::exit::Outcome;
use loglog_client::{AppendError, Client, Pipeline, PipelineOptions, Ticket};
use loglog_proto::limits::WRITER_SEQUENCES_MAX;
use tokio::sync::Notify;
use tokio::task::yield_now;

use crate::payload::Source;
use crate::tally::Tally;
use crate::timer::Timer;
use crate::window::Window;

/// With more appends in flight, only every [`SAMPLE`]th is timed: an append then takes less than a
/// microsecond, and reading the clock twice would be a good part of that.
const FEW: usize = 64;
const SAMPLE: u64 = 16;

#[derive(Debug)]
pub(crate) struct Writer {
    pipeline: Pipeline,
    source: Source,
    /// Its number among all writers, from 0.
    number: u64,
    in_flight: usize,
    sent: u64,
}

pub(crate) fn in_flight(text: &str) -> Result<usize, String> {
    text.parse()
        .ok()
        .filter(|count| (1..=WRITER_SEQUENCES_MAX).contains(count))
        .ok_or_else(|| format!("expected a number from 1 to {WRITER_SEQUENCES_MAX}"))
}

/// One of how many appends is timed.
pub(crate) const fn sampled(in_flight: usize) -> u64 {
    if in_flight > FEW { SAMPLE } else { 1 }
}

impl Writer {
    /// A writer on `client`'s connection.
    pub(crate) fn new(client: &Client, source: &Source, number: u64, in_flight: usize) -> Self {
        // Enough for all appends in flight, so that only the loops below limit them.
        let largest = source.payload_max() + 1024;
        let options = PipelineOptions::default()
            .entries_max(in_flight)
            .bytes_max(in_flight.saturating_mul(largest));
        Self {
            pipeline: client.pipeline(options),
            source: source.clone(),
            number,
            in_flight,
            sent: 0,
        }
    }

    pub(crate) async fn send(&mut self) -> Result<Ticket, AppendError> {
        let payload = self.source.payload(self.number, self.sent);
        self.sent += 1;
        self.pipeline.append(payload).await
    }

    /// Keeps `in_flight` appends in flight until the window ends.
    pub(crate) async fn closed_loop(&mut self, window: Window) -> Tally {
        let mut tally = Tally::new();
        if let Err(error) = self.as_many_as_may_be(window, &mut tally).await {
            tally.error(error);
        }
        tally
    }

    async fn as_many_as_may_be(
        &mut self,
        window: Window,
        tally: &mut Tally,
    ) -> Result<(), AppendError> {
        let every = sampled(self.in_flight);
        let mut flying: VecDeque<(Option<Instant>, Ticket)> =
            VecDeque::with_capacity(self.in_flight);
        // According to the last reading of the clock.
        let mut is_measured = false;
        loop {
            if flying.len() == self.in_flight
                && let Some((stamp, ticket)) = flying.pop_front()
            {
                let appended = ticket.await?;
                if let Some(stamp) = stamp {
                    let now = Instant::now();
                    is_measured = window.has(now);
                    if is_measured {
                        tally.latencies.record(now - stamp);
                    }
                }
                tally.acknowledged(&appended, is_measured);
            }
            let stamp = self.sent.is_multiple_of(every).then(Instant::now);
            if stamp.is_some_and(|now| now >= window.end) {
                break;
            }
            let ticket = self.send().await?;
            flying.push_back((stamp, ticket));
        }
        for (_, ticket) in flying {
            tally.acknowledged(&ticket.await?, false);
        }
        Ok(())
    }

    /// Appends once every `every`, from `begin` until the window ends. `bell` rings at those times.
    async fn at_a_rate(
        &mut self,
        begin: Instant,
        every: Duration,
        window: Window,
        bell: &Notify,
    ) -> Tally {
        let mut tally = Tally::new();
        if let Err(error) = self.as_they_are_due(begin, every, window, bell, &mut tally).await {
            tally.error(error);
        }
        tally
    }

    async fn as_they_are_due(
        &mut self,
        begin: Instant,
        every: Duration,
        window: Window,
        bell: &Notify,
        tally: &mut Tally,
    ) -> Result<(), AppendError> {
        let mut due = begin;
        let mut flying: VecDeque<(Instant, Ticket)> = VecDeque::with_capacity(self.in_flight);
        while due < window.end {
            let now = Instant::now();
            while due <= now && due < window.end && flying.len() < self.in_flight {
                let ticket = self.send().await?;
                flying.push_back((due, ticket));
                due += every;
            }
            if now >= window.end {
                // Appends for which there was no space.
                tally.never_sent(due, every, window);
                break;
            }
            let is_full = flying.len() == self.in_flight;
            tokio::select! {
                biased;
                () = settle(&mut flying, window, tally) => {}
                () = bell.notified(), if !is_full => {}
            }
            if tally.errors > 0 {
                return Ok(());
            }
        }
        while !flying.is_empty() && tally.errors == 0 {
            settle(&mut flying, window, tally).await;
        }
        Ok(())
    }
}

/// The writers append in turn, one append every `between`, from `begin` until the window ends.
/// A writer with `in_flight` appends in flight waits, and this counts as latency.
pub(crate) async fn open_loop(
    writers: &mut [Writer],
    begin: Instant,
    between: Duration,
    window: Window,
) -> Outcome<Vec<Tally>> {
    // A timer for each writer would take more of the processor than the appends do.
    let timer = Timer::new()?;
    let bells: Vec<Notify> = writers.iter().map(|_| Notify::new()).collect();
    let every = between * u32::try_from(bells.len()).expect("the arguments bound the writers");
    let ring = async {
        let (mut due, mut in_turn) = (begin, bells.iter().cycle());
        while due < window.end {
            timer.until(due).await;
            let now = Instant::now();
            while due <= now.min(window.end)
                && let Some(bell) = in_turn.next()
            {
                bell.notify_one();
                due += between;
            }
            yield_now().await;
        }
        std::future::pending().await
    };
    let each = (0..).zip(writers).zip(&bells).map(|((number, writer), bell)| {
        writer.at_a_rate(begin + between * number, every, window, bell)
    });
    tokio::select! {
        biased;
        never = ring => never,
        tallies = join_all(each) => Ok(tallies),
    }
}

/// Waits for the oldest answer, and takes all others that have arrived. It reads the clock once for
/// all. Cancelling it loses nothing.
async fn settle(flying: &mut VecDeque<(Instant, Ticket)>, window: Window, tally: &mut Tally) {
    let Some((due, oldest)) = flying.front_mut() else { return std::future::pending().await };
    let mut outcome = oldest.await;
    let (mut due, now) = (*due, Instant::now());
    loop {
        flying.pop_front();
        match outcome {
            Ok(appended) => {
                // It belongs to the window in which it was due.
                if window.has(due) {
                    tally.latencies.record(now - due);
                }
                tally.acknowledged(&appended, window.has(now));
            }
            Err(error) => return tally.error(error),
        }
        let Some((next_due, next)) = flying.front_mut() else { return };
        let Some(next_outcome) = next.now_or_never() else { return };
        (due, outcome) = (*next_due, next_outcome);
    }
}

#[cfg(test)]
mod tests {
    use loglog_client::MemoryLog;

    use super::super::payload::Mix;
    use super::*;

    fn run<T>(work: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
    }

    #[test]
    fn no_more_are_in_flight_than_a_writer_may_have() {
        assert_eq!(in_flight("1"), Ok(1));
        assert!(in_flight("0").is_err());
        assert!(in_flight("5000").is_err());
    }

    #[test]
    fn a_stall_shows_up_in_the_latencies_of_all_that_were_due_meanwhile() {
        run(async {
            let log = MemoryLog::new();
            let source = Source::new(Mix::one(10), None, 1).unwrap();
            let mut writers = [0, 1].map(|number| Writer::new(log.client(), &source, number, 16));
            let window = Window::from_now(Duration::ZERO, Duration::from_millis(400));
            let every = Duration::from_millis(1);
            // This thread is busy for half of the window, so nothing is sent or received.
            let stall = async {
                tokio::task::yield_now().await;
                std::thread::sleep(Duration::from_millis(200));
            };
            let appending = open_loop(&mut writers, window.begin, every, window);
            let (tallies, ()) = tokio::join!(appending, stall);
            let mut tally = Tally::new();
            tallies.unwrap_or_else(|stop| panic!("{stop:?}")).iter().for_each(|it| tally.add(it));
            assert_eq!(tally.latencies.len() + tally.errors, 400, "each that was due counts, once");
            assert_eq!(tally.acknowledged + tally.unsent, 400);
            // Appends that were due during the stall waited 100 ms on average, so a quarter of all
            // waited longer.
            assert!(tally.latencies.at(0.8) > 60e3, "{}", tally.latencies.words());
            assert!(tally.latencies.max() > 150e3, "{}", tally.latencies.words());
        });
    }

    #[test]
    fn a_closed_loop_measures_within_the_window_only() {
        run(async {
            let log = MemoryLog::new();
            let source = Source::new(Mix::one(10), None, 1).unwrap();
            for in_flight in [1, 100] {
                // A stall can take a whole window, so windows grow until one has had appends.
                for scale in [1_u32, 4, 16, 64, 256] {
                    let mut writer = Writer::new(log.client(), &source, 0, in_flight);
                    let unit = scale * Duration::from_millis(10);
                    let tally = writer.closed_loop(Window::from_now(2 * unit, 5 * unit)).await;
                    assert_eq!(tally.errors, 0);
                    assert_eq!(tally.log_bytes, tally.acknowledged * 42);
                    let timed = tally.measured / sampled(in_flight);
                    assert!(
                        tally.latencies.len() <= timed + 1 && tally.latencies.len() + 16 > timed
                    );
                    if tally.measured > 0 && tally.acknowledged > tally.measured {
                        break;
                    }
                    assert!(scale < 256, "{} of {}", tally.measured, tally.acknowledged);
                }
            }
        });
    }
}
