//! Which frames give way, and in which order others are served.

use futures_util::{FutureExt, poll};

use super::*;

const SECOND: Duration = Duration::from_secs(1);
const KNOWN: Origin = Origin { owner: 1, is_stranger: false };

/// A frame that holds a third of the room and waits for its client.
fn arrival(room: &Arc<Room>, seconds_left: u64, now: Instant) -> (Payment, Arrival) {
    let mut growth = Growth::default();
    growth.add(100, SECOND);
    let payment =
        room.pay(10, SECOND, Duration::ZERO, KNOWN).now_or_never().expect("there is room");
    let arrival = room.arrive(10, growth, KNOWN.owner);
    wait(&arrival, For::Client(usize::try_from(seconds_left).unwrap() * 100), now);
    (payment, arrival)
}

fn wait(arrival: &Arrival, what: For, since: Instant) {
    arrival.pulse.lock().waits = Some(Wait { since, what, is_told: false });
}

fn make_way(room: &Room, bytes: usize, time: Duration, now: Instant) {
    room.lock().make_way(std::iter::once((bytes, time)), now);
}

fn told(all: &[(Payment, Arrival)]) -> Vec<usize> {
    let is_told = |it: &Arrival| it.pulse.lock().waits.is_some_and(|wait| wait.is_told);
    (0..all.len()).filter(|at| is_told(&all[*at].1)).collect()
}

#[test]
fn the_slowest_gives_way_to_whoever_needs_less_than_half_its_time() {
    let (room, now) = (Room::new(30, 0), Instant::now());
    let all = [100, 130, 60].map(|left| arrival(&room, left, now));
    make_way(&room, 10, 70 * SECOND, now);
    assert!(told(&all).is_empty());
    make_way(&room, 10, 50 * SECOND, now);
    assert_eq!(told(&all), [1]);
    make_way(&room, 10, 10 * SECOND, now);
    assert_eq!(told(&all), [1], "that is enough");
    make_way(&room, 30, 40 * SECOND, now);
    assert_eq!(told(&all), [1], "the third stays, so the first would go in vain");
}

#[test]
fn a_third_is_left_to_slow_frames_unless_they_do_not_come() {
    let (room, now) = (Room::new(30, 0), Instant::now());
    let all = [100, 130, 1].map(|left| arrival(&room, left, now));
    make_way(&room, 20, Duration::ZERO, now);
    assert!(told(&all).is_empty());
    make_way(&room, 10, Duration::ZERO, now);
    assert_eq!(told(&all), [1]);
    make_way(&room, 30, Duration::ZERO, now + 10 * SECOND);
    assert_eq!(told(&all), [0, 1, 2]);
}

#[test]
fn a_frame_that_waits_for_a_larger_buffer_keeps_none_that_others_want() {
    let (room, now) = (Room::new(30, 0), Instant::now());
    let all = [1, 1, 1].map(|left| arrival(&room, left, now));
    wait(&all[1].1, For::Room, now);
    make_way(&room, 10, 100 * SECOND, now);
    assert!(told(&all).is_empty());
    let now = now + HELD_WHILE_WAITING;
    for at in [0, 2] {
        wait(&all[at].1, For::Client(100), now);
    }
    make_way(&room, 10, 100 * SECOND, now);
    assert_eq!(told(&all), [1]);
}

#[tokio::test(start_paused = true)]
async fn those_are_served_first_that_will_be_whole_first() {
    let room = Room::new(30, 0);
    let all = room.pay(30, SECOND, Duration::ZERO, KNOWN).await;
    let mut waiting: Vec<_> = [(50, 0), (0, 40), (0, 0), (30, 0)]
        .map(|(time, later)| Box::pin(room.pay(10, time * SECOND, later * SECOND, KNOWN)))
        .into();
    for one in &mut waiting {
        assert!(poll!(one).is_pending());
    }
    drop(all);
    let mut served = Vec::new();
    for (at, one) in waiting.iter_mut().enumerate() {
        if let std::task::Poll::Ready(payment) = poll!(one) {
            served.push((at, payment));
        }
    }
    assert_eq!(served.iter().map(|(at, _)| *at).collect::<Vec<_>>(), [1, 2, 3]);
    // One that gives up leaves what it was given to the next.
    drop(served);
    drop(waiting);
    assert_eq!(room.lock().free, 30);
}

#[tokio::test(start_paused = true)]
async fn a_frame_that_is_told_to_give_way_stops_waiting() {
    let room = Room::new(10, 0);
    let (payment, arrival) = arrival(&room, 100, Instant::now());
    let waits = async {
        let event = arrival.wait(For::Client(1_000_000), std::future::pending::<()>());
        assert!(event.await.is_none());
        drop(payment);
    };
    let (_paid, ()) = tokio::join!(room.pay(10, Duration::ZERO, Duration::ZERO, KNOWN), waits);
}

/// Found by an adversary: frames whose last bytes trickled kept all the largest buffers.
#[tokio::test(start_paused = true)]
async fn an_owner_keeps_only_its_share_once_another_one_waits() {
    let room = Room::new(30, 0);
    let all = [1, 1, 1].map(|left| arrival(&room, left, Instant::now()));
    let pay = |origin| Box::pin(room.pay(10, Duration::ZERO, Duration::ZERO, origin));
    assert!(timeout(2 * EVICTION_GRACE, pay(KNOWN)).await.is_err());
    assert!(told(&all).is_empty(), "its own frames wait");
    let mut other = pay(Origin { owner: 2, ..KNOWN });
    assert!(poll!(&mut other).is_pending());
    assert_eq!(told(&all), [2]);
    drop(all);
    assert!(poll!(&mut other).is_ready());
}

/// Found by an adversary: two owners held half each, with frames that always seemed nearly whole.
#[tokio::test(start_paused = true)]
async fn two_owners_give_way_to_a_third_and_not_to_each_other() {
    let room = Room::new(40, 0);
    let all = [1, 1, 2, 2].map(|owner| {
        let arrival = room.arrive(10, Growth::default(), owner);
        wait(&arrival, For::Client(1), Instant::now() + 10 * SECOND);
        (room.try_pay(10, 0).unwrap(), arrival)
    });
    let pay = |owner| room.pay(10, Duration::ZERO, Duration::ZERO, Origin { owner, ..KNOWN });
    for (owner, expected) in [(1, &[][..]), (2, &[]), (3, &[3])] {
        assert!(timeout(2 * EVICTION_GRACE, pay(owner)).await.is_err());
        assert_eq!(told(&all), expected);
    }
}

/// Found by reading: two owners would have evicted each other's oldest frames for ever.
#[tokio::test(start_paused = true)]
async fn the_oldest_frame_of_an_owner_stays_while_its_newest_has_its_grace() {
    let room = Room::new(30, 0);
    let _other = room.try_pay(10, 0);
    let oldest = arrival(&room, 1, Instant::now());
    tokio::time::advance(2 * EVICTION_GRACE).await;
    wait(&oldest.1, For::Client(100), Instant::now());
    let all = [oldest, arrival(&room, 1, Instant::now())];
    let waits = room.pay(10, Duration::ZERO, Duration::ZERO, Origin { owner: 2, ..KNOWN });
    assert!(timeout(2 * EVICTION_GRACE, waits).await.is_err());
    assert_eq!(told(&all), [1]);
}

/// Found by an adversary: a frame that began to wait behind its owner's others never got a spare.
#[tokio::test(start_paused = true)]
async fn the_reserve_serves_an_owner_as_soon_as_it_holds_little() {
    let room = Room::new(30, 10);
    let pay = |owner| {
        let origin = Origin { owner, is_stranger: false };
        Box::pin(room.pay(10, Duration::ZERO, Duration::ZERO, origin))
    };
    let _parked = [1, 1, 1].map(|owner| pay(owner).now_or_never().unwrap());
    let (mut greedy, mut second) = (pay(1), pay(2));
    assert!((&mut greedy).now_or_never().is_none());
    let first = pay(2).now_or_never().expect("it passes the other owner");
    assert!((&mut second).now_or_never().is_none());
    drop(first);
    assert!((&mut greedy).now_or_never().is_none() && second.now_or_never().is_some());
}

/// Found by an adversary: a slow client was evicted again and again for a bulk writer.
#[tokio::test(start_paused = true)]
async fn the_only_frame_of_an_owner_gives_way_to_no_owner_that_holds_much() {
    let (room, now) = (Room::new(30, 10), Instant::now());
    let pay =
        |owner| Box::pin(room.pay(10, Duration::ZERO, Duration::ZERO, Origin { owner, ..KNOWN }));
    let _parked = [2, 2, 2].map(|owner| pay(owner).now_or_never().unwrap());
    let slow = [arrival(&room, 100, now)];
    let mut waiting = [2, 3].map(pay);
    for (waiter, is_told) in waiting.iter_mut().zip([false, true]) {
        assert!(waiter.now_or_never().is_none());
        make_way(&room, 10, 10 * SECOND, now);
        assert_eq!(told(&slow).len(), usize::from(is_told));
    }
}

/// Found by an adversary: three addresses with one slow frame each kept the first one's others out.
#[tokio::test(start_paused = true)]
async fn the_only_frame_of_an_owner_gives_way_to_a_faster_one_of_that_owner() {
    let (room, now) = (Room::new(30, 10), Instant::now());
    let pay =
        |owner| Box::pin(room.pay(10, Duration::ZERO, Duration::ZERO, Origin { owner, ..KNOWN }));
    let slow = [1, 2, 3].map(|owner| {
        let mut growth = Growth::default();
        growth.add(100, SECOND);
        let arrival = room.arrive(10, growth, owner);
        wait(&arrival, For::Client(10_000), now);
        (pay(owner).now_or_never().unwrap(), arrival)
    });
    let mut fast = pay(1);
    assert!(poll!(&mut fast).is_pending());
    assert_eq!(told(&slow), [0]);
}
