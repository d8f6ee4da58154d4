//! The frame of the storms that have three fixed nodes and programs of their own.

use std::time::Duration;

use loglog_sim::cluster::SimulatedNode;
use loglog_sim::faults::Cluster;
use loglog_sim::{Run, Seed, World};

use super::{FREE_MIN, Options, Report, SEGMENTS, Verdict};

pub(super) const NODES: u32 = 3;

/// Runs one seed of `live`, which gets the time that it should last.
pub(super) fn run<F>(options: &Options, live: fn(World, Duration) -> F) -> Verdict
where
    F: Future<Output = Result<Report, String>> + 'static,
{
    let time = options.time;
    let run = loglog_sim::run(Seed(options.seed), options.detail, move |world| live(world, time));
    let Run { result, panics, time, hash, transcript } = run;
    let panic = panics.first().map(|panic| format!("panicked: {panic}"));
    Verdict { result: panic.map_or(result.unwrap_or_else(Err), Err), time, hash, transcript }
}

/// Starts nodes with small segments. A fault `lasts` between these two times.
pub(super) async fn start(world: &World, lasts: (Duration, Duration)) -> Cluster {
    let node = |id| {
        SimulatedNode::new(world, id, NODES, |options| {
            options.settings.segment.bytes_max = SEGMENTS[0];
            options.settings.data.free_min = FREE_MIN;
        })
    };
    let mut cluster =
        Cluster::new(world, (1..=NODES).map(node).collect(), world.chance("faults"), lasts);
    cluster.heal().await;
    cluster
}
