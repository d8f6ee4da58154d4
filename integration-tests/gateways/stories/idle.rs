//! Nobody writes or reads for an hour, while topics and streams lie in the archive alone. Stores
//! charge for each request, so the cluster must send few, and still notice a loss.

use std::time::Duration;

use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_sim::World;

use super::{ENDLESS, create};
use crate::clients::{http, streams};
use crate::daemons::KAFKA_PORT;
use crate::model::{Checked, Lifetime, Progress, Stream, require};
use crate::scene::Scene;
use crate::shape::{Shape, UNIT};

const REQUESTS_PER_HOUR_MAX: u64 = 200;
const HOUR: Duration = Duration::from_hours(1);
/// Uploads and packing have ended by then.
const SETTLED_AFTER: Duration = Duration::from_secs(180);
/// A gateway looks for losses twice an hour.
const LOSS_SHOWN_WITHIN: Duration = Duration::from_mins(31);
/// With smaller segments, the heartbeats of an hour would fill several. Real ones last for days.
const SCALE: u64 = 64;

pub(super) async fn tell(world: World) -> Checked<String> {
    let shape = Shape {
        scale: SCALE,
        has_archive: true,
        every: Duration::from_secs(5),
        window: Some(7 * 24 * HOUR),
        ..Shape::empty([100 * SCALE; 3])
    };
    let mut scene = Scene::begin(world, shape).await?;
    fill_tier(&mut scene).await?;
    scene.pass(SETTLED_AFTER).await?;

    let (before, end) = (scene.bucket.requests.get(), scene.holds().await?.end);
    scene.pass(HOUR).await?;
    let (requests, grown) = (scene.bucket.requests.get() - before, scene.holds().await?.end - end);
    require!(requests <= REQUESTS_PER_HOUR_MAX, "wasted: {requests} requests in an idle hour");
    scene.until_healthy().await?;

    let start = format!("log/{:016x}", scene.holds().await?.start.get());
    scene.bucket.objects.borrow_mut().retain(|key, _| !key.ends_with(".seg") || *key >= start);
    let mut waited = Duration::ZERO;
    while !http::health(1, KAFKA_PORT).await.contains("has lost data of topic 'orders'") {
        require!(waited < LOSS_SHOWN_WITHIN, "unnoticed: a loss. {}", scene.describe().await);
        scene.pass(HOUR / 60).await?;
        waited += HOUR / 60;
    }
    Ok(format!(
        "an idle hour has {requests} requests, and adds {grown} bytes to the log; a loss shows \
         after {waited:?}"
    ))
}

/// Ends once the nodes have given up a topic and a stream.
async fn fill_tier(scene: &mut Scene) -> Checked {
    let settings = [ENDLESS[0], ("remote.storage.enable", "true"), ("local.retention.bytes", "0")];
    let mut orders = create(scene, "orders", (Lifetime::Endless, 32_000), &settings).await?;
    orders.fill(4 * UNIT).await?;
    let (is_conditional, progress) = (false, Progress::default());
    let stream = Stream { name: "files", chunk_bytes: 32_000, is_conditional, progress };
    let mut caller = scene.caller("writer");
    streams::create(&mut caller, &stream).await?;
    for _ in 0..8 {
        streams::append(&mut caller, &stream).await?;
    }
    let (lifetime, settings) = (Lifetime::Bytes(1), [("retention.bytes", "1")]);
    let mut busy = create(scene, "busy", (lifetime, 32_000), &settings).await?;
    for _ in 0..20 {
        busy.fill(SCALE * UNIT / 4).await?;
        scene.pass(Duration::from_secs(10)).await?;
    }
    let holds = scene.holds().await?;
    for name in [KAFKA, STREAMS] {
        let local = holds.get(name).unwrap().live_bytes;
        require!(local < 3 * UNIT, "untried: the nodes keep {local} bytes of {name}");
    }
    // The last records of a tiered topic wait on the nodes for more to follow.
    orders.fill(4 * UNIT).await
}
