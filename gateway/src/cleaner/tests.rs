use loglog_client::MemoryLog;

use super::*;

#[tokio::test(start_paused = true)]
async fn policy_3_producers_wait_at_the_reserve_while_the_hold_moves_and_are_refused_after_that() {
    let memory = MemoryLog::new();
    let log = memory.client().clone();
    let progress = Progress::new(log.clone(), Offset::ZERO);
    let cleaner = Cleaner::new(KAFKA, log, progress, |_, _| true, None);
    let (sizes, mut holds) = (Sizes::new(1000, 0), Holds::default());
    holds.free_bytes = sizes.reserve(0) - 1;
    cleaner.report.lock().budget = Budget::of(&holds, KAFKA, sizes, 0);
    let admit = async || {
        let began = Instant::now();
        (cleaner.admit(|| 0, || true).await, began.elapsed().as_secs())
    };
    assert_eq!(admit().await, (Err(FULL), 0));
    for front in [100, 200] {
        cleaner.report.lock().throttle.update(Offset::new(front), Some(0.5), 0, sizes);
    }
    assert_eq!(admit().await, (Err(FULL), 2));
}
