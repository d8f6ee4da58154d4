//! What ends an actor that is asked to stop, or whose thread ends.

use super::*;

#[actix::test]
async fn stop_and_kill_end_a_backoff() {
    for end in [Handle::stop, Handle::kill] {
        let stage = Stage::new();
        let probe = stage.spawn(Restart::Transient(SLOW));
        probe.tell(Do::Panic).unwrap();
        probe.tell(Do::Note(1)).unwrap();
        within(until(|| probe.stats().state() == State::Backoff)).await;
        assert_eq!((probe.stats().queued(), probe.stats().restarts()), (1, 0));
        // The broken state is gone while the actor waits.
        assert_eq!(stage.world.journal(), "built started dropped");
        end(&probe);
        assert!(within(probe.ended()).await.is_some());
    }
}

#[actix::test]
async fn panic_while_stopping_does_not_restart() {
    let stage = Stage::new();
    stage.world.stopped.store(1, SeqCst);
    let probe = stage.spawn(Restart::Transient(QUICK));
    probe.tell(Do::Note(1)).unwrap();
    probe.stop();
    assert_eq!(within(probe.ended()).await.unwrap().text, "in stopped");
    assert_eq!(stage.world.journal(), "built started 1 stopped dropped");
}

#[actix::test]
async fn arbiter_stopped_under_an_actor_is_its_end() {
    let stage = Stage::new();
    stage.world.stopped.store(1, SeqCst);
    stage.world.dropped.store(1, SeqCst);
    let arbiter = Arbiter::new();
    let probe = stage.spawn_on(&arbiter.handle().into(), Restart::Transient(QUICK));
    within(probe.addr().send(Do::Note(1))).await.unwrap();
    arbiter.stop();
    within(probe.ended()).await;
    assert!(probe.tell(Do::Note(2)).is_err());
    arbiter.join().expect("the panics in stopped and in drop stay inside");
    assert_eq!(stage.world.journal(), "built started 1 stopped dropped");
}

#[actix::test]
async fn stopping_may_refuse_a_stop_but_not_a_kill() {
    struct Stubborn;
    impl Actor for Stubborn {
        type Context = Ctx<Self>;
        fn stopping(&mut self, _: &mut Ctx<Self>) -> Running {
            Running::Continue
        }
    }
    let stage = Stage::new();
    let child = child("stubborn", Restart::Never);
    let stubborn = stage.supervisor.spawn_once(child, &Arbiter::current().into(), || Stubborn);
    stubborn.stop();
    within(until(|| stubborn.stats().state() == State::Running)).await;
    stubborn.kill();
    assert_eq!(within(stubborn.ended()).await, None);
}
