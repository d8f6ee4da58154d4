//! An actor that has much to do leaves its neighbours a turn.

use super::*;

/// Tells itself one message per message, so that its mailbox is never empty, `left` times.
struct Flooded {
    left: Arc<AtomicU64>,
}

struct Again;

impl Message for Again {
    type Result = ();
}

impl Actor for Flooded {
    type Context = Ctx<Self>;
}

impl Handler<Again> for Flooded {
    type Result = ();

    fn handle(&mut self, _: Again, ctx: &mut Ctx<Self>) {
        // A new future per message makes actix go round once more within one poll; it must not
        // renew the budget.
        ctx.spawn(async {}.into_actor(self));
        if self.left.try_update(SeqCst, SeqCst, |left| left.checked_sub(1)).is_ok() {
            ctx.this().tell(Again).unwrap();
        }
    }
}

/// An actor that has so many messages to handle, and the number of those that are left.
fn flooded(stage: &Stage, messages: u64) -> (Handle<Flooded>, Arc<AtomicU64>) {
    let left = Arc::new(AtomicU64::new(messages));
    let inside = Arc::clone(&left);
    let child = child("flooded", Restart::Never);
    let thread = Arbiter::current().into();
    (stage.supervisor.spawn_once(child, &thread, move || Flooded { left: inside }), left)
}

#[actix::test]
async fn flooded_actor_leaves_its_neighbours_a_turn() {
    let stage = Stage::new();
    let messages = u64::from(MESSAGES_PER_TURN) * 20;
    let (flooded, left) = flooded(&stage, messages);
    flooded.tell(Again).unwrap();
    // `yield_now` comes back only after tokio has looked for I/O, which is what must not starve.
    let neighbour = actix_rt::spawn(async move {
        let mut turns = 0;
        while left.load(SeqCst) > 0 {
            turns += 1;
            tokio::task::yield_now().await;
        }
        turns
    });
    let turns = within(neighbour).await.unwrap();
    assert!(turns >= 19, "{turns} turns for the neighbour");
    within(until(|| flooded.stats().queued() == 0)).await;
    assert_eq!(flooded.stats().handled(), messages + 1);
}

/// Takes as long as a message with thousands of requests.
#[derive(Message)]
#[rtype(result = "()")]
struct TakeLong;

impl Handler<TakeLong> for Flooded {
    type Result = ();

    fn handle(&mut self, _: TakeLong, _: &mut Ctx<Self>) {
        std::thread::sleep(Duration::from_micros(crate::context::TURN_US));
        self.left.fetch_sub(1, SeqCst);
    }
}

#[actix::test]
async fn a_neighbour_waits_for_one_long_message_and_not_for_all_of_them() {
    let (stage, messages) = (Stage::new(), 10);
    let (flooded, left) = flooded(&stage, messages);
    (0..messages).for_each(|_| flooded.tell(TakeLong).unwrap());
    let mut turns = 0;
    while left.load(SeqCst) > 0 {
        turns += 1;
        tokio::task::yield_now().await;
    }
    assert!(turns >= messages, "{turns} turns for the neighbour");
}

impl actix::StreamHandler<Again> for Flooded {
    fn handle(&mut self, _: Again, ctx: &mut Ctx<Self>) {
        // So actix polls the stream again within this turn.
        ctx.spawn(async {}.into_actor(self));
        ctx.give_way();
        self.left.fetch_sub(1, SeqCst);
    }
}

/// Starts a stream that always has so many items more.
#[derive(Message)]
#[rtype(result = "()")]
struct Flood(u64);

impl Handler<Flood> for Flooded {
    type Result = ();

    fn handle(&mut self, Flood(items): Flood, ctx: &mut Ctx<Self>) {
        let items = futures_util::stream::iter((0..items).map(|_| Again));
        crate::portions::add_stream(ctx, items);
    }
}

#[actix::test]
async fn an_actor_that_gives_way_takes_one_item_of_a_stream_in_each_turn() {
    let (stage, items) = (Stage::new(), 50);
    let (flooded, left) = flooded(&stage, items);
    flooded.tell(Flood(items)).unwrap();
    let mut turns = 0;
    while left.load(SeqCst) > 0 {
        turns += 1;
        tokio::task::yield_now().await;
    }
    assert!(turns >= items, "{turns} turns for the neighbour");
}
