//! Stories without faults, in which the cleaner's policy decides whether producers go on.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use loglog_archive::Archive;
use loglog_client::checkpoint::Named;
use loglog_client::{Client, Offset};
use loglog_sim::World;
use loglog_sim::cluster::endpoints;
use rand::RngExt;
use tokio::time::timeout;

use super::{ENDLESS, begin, create, partition};
use crate::bucket::URL;
use crate::clients::http::Question;
use crate::clients::kafka::{Link, Target};
use crate::clients::records::{Producer, read_whole};
use crate::clients::streams;
use crate::daemons::KAFKA_PORT;
use crate::model::{Checked, Lifetime, Progress, Stream, require};
use crate::scene::{CALM_MAX, Scene};
use crate::shape::{HOT_BYTES, Shape, UNIT};

/// Fails unless the gateways take so many units.
async fn fill(scene: &Scene, producer: &mut Producer, units: u64) -> Checked {
    for _ in 0..units {
        let Ok(sent) = timeout(CALM_MAX, producer.fill(UNIT)).await else {
            return Err(format!("full: records are refused. {}", scene.describe().await));
        };
        sent?;
    }
    Ok(())
}

async fn delete(scene: &Scene, name: &str) -> Checked {
    match timeout(CALM_MAX, scene.link("operator").delete(name)).await {
        Ok(deleted) => deleted,
        Err(_) => Err(format!("full: {name} cannot be deleted. {}", scene.describe().await)),
    }
}

/// A pass that drops little writes nearly the whole topic again. It must leave the room that copies
/// from the log's start need, or no deletion brings the disk back.
pub(super) async fn compaction(world: World) -> Checked<String> {
    let cold = world.chance("shape").random_range(40..46);
    let mut scene = begin(world, 100).await?;
    let mut orders = create(&scene, "orders", (Lifetime::Endless, 32_000), &ENDLESS).await?;
    let held_back = [("cleanup.policy", "compact"), ("min.compaction.lag.ms", "30000")];
    let mut table =
        create(&scene, "table", (Lifetime::Compacted(1 << 40), 700), &held_back).await?;
    fill(&scene, &mut orders, cold).await?;
    fill(&scene, &mut table, 76 - cold).await?;
    let before = scene.holds().await?.end;
    scene.pass(Duration::from_secs(300)).await?;
    let written = (scene.holds().await?.end - before).get() / UNIT;
    require!(written > 5, "untried: compaction has written only {written} units");
    delete(&scene, "table").await?;
    fill(&scene, &mut orders, 2).await?;
    Ok(format!("the cleaner has written {written} units"))
}

/// No Produce may wait while a fifth of the cold data is copied.
pub(super) async fn cold_data(world: World) -> Checked<String> {
    let cold = world.chance("shape").random_range(50..70);
    let scene = begin(world, 8 * cold).await?;
    let mut orders = create(&scene, "orders", (Lifetime::Endless, 5000), &ENDLESS).await?;
    let (lifetime, bytes) = (Lifetime::Bytes(HOT_BYTES), HOT_BYTES.to_string());
    let mut clicks =
        create(&scene, "clicks", (lifetime, 5000), &[("retention.bytes", &bytes)]).await?;
    fill(&scene, &mut orders, cold).await?;
    let (mut holds, mut longest) = (scene.holds().await?, 0);
    let cold_end = holds.end;
    while holds.start < cold_end {
        require!(holds.end.get() < 20 * cold * UNIT, "untried: the cold data is never copied");
        clicks.send(1).await?;
        let before = std::mem::replace(&mut holds, scene.holds().await?).end;
        longest = longest.max((holds.end - before).get() / UNIT);
    }
    let summary = format!("a Produce has waited while {longest} of {cold} units were copied");
    require!(longest < cold / 5, "waited: {summary}");
    Ok(summary)
}

/// Kafka's checkpoints need much more room than those of streams. Deleting a topic must bring the
/// disk back, although the log begins with the data of a stream.
pub(super) async fn full_for_one(world: World) -> Checked<String> {
    let scratch_units = world.chance("shape").random_range(6..9);
    let scene = begin(world, 100).await?;
    let (mut writer, progress) = (scene.caller("writer"), Progress::default());
    let files =
        Rc::new(Stream { name: "files", chunk_bytes: 60_000, is_conditional: false, progress });
    streams::create(&mut writer, &files).await?;
    for _ in 0..10 {
        streams::append(&mut writer, &files).await?;
    }
    // Large batches leave few dead bytes, so no gateway copies before it is full.
    let mut scratch = create(&scene, "scratch", (Lifetime::Endless, 32_000), &ENDLESS).await?;
    let mut orders = create(&scene, "orders", (Lifetime::Endless, 32_000), &ENDLESS).await?;
    fill(&scene, &mut scratch, scratch_units).await?;
    fill(&scene, &mut orders, 60).await?;
    scene.link("operator").create("sensors", 5000, &ENDLESS).await?;
    Question::new("POST", "/checkpoint").ask(1, KAFKA_PORT).await;
    require!(fill(&scene, &mut orders, 40).await.is_err(), "untried: the disk never fills");
    delete(&scene, "scratch").await?;
    fill(&scene, &mut orders, 1).await.map(|()| "records are taken again".to_owned())
}

/// How many of the cleaners' entries from offset `from` on repeat an earlier one that has a record
/// of `value_bytes`.
async fn void_copies(scene: &Scene, from: Offset, value_bytes: usize) -> Checked<u32> {
    let places = format!("{URL},{}", endpoints(1..=scene.shape.daemons));
    let log = loglog_archive::connect(Client::builder(), &places).await;
    let log = log.map_err(|why| format!("hole: {why}"))?.as_service();
    let mut entries = log.entries(from..scene.holds().await?.end);
    let (mut seen, mut count) = (BTreeSet::new(), 0);
    while let Some(entry) = entries.next().await {
        let entry = entry.map_err(|why| format!("hole: {why}"))?;
        let copy = Named::of(&entry).filter(|it| it.body.len() > value_bytes);
        count += u32::from(copy.is_some_and(|it| !seen.insert(it.body)));
    }
    Ok(count)
}

/// The disks fill up to the last byte while the archive's store is down. Only then are records
/// refused. Once the store is back they must be taken again, and the archive must have no hole.
pub(super) async fn archive_down(world: World) -> Checked<String> {
    /// A producer that is only slowed gets an answer sooner.
    const REFUSED_AFTER: Duration = Duration::from_secs(5);
    let mut chance = world.chance("shape");
    let units = if chance.random_ratio(1, 6) { 50 } else { 18 };
    let (cold, value_bytes) =
        (chance.random_range(1..units * 2 / 5), chance.random_range(5000..16_000));
    // Replication and the HTTP gateway take most of the time. But only several cleaners compete.
    let mut shape = Shape { has_archive: true, ..Shape::empty([units; 3]) };
    if chance.random_ratio(1, 2) {
        shape.daemons = 1;
    }
    if chance.random_ratio(3, 4) {
        shape.gateways = &[KAFKA_PORT];
    }
    let mut scene = Scene::begin(world, shape).await?;
    let mut orders = create(&scene, "orders", (Lifetime::Endless, value_bytes), &ENDLESS).await?;
    let bytes = HOT_BYTES.to_string();
    scene.link("operator").create("clicks", 1, &[("retention.bytes", &bytes)]).await?;
    fill(&scene, &mut orders, cold).await?;
    scene.bucket.machine.kill().await;
    scene.start("clicks", async move |caller| {
        let link = Link::new(caller, Target::Any, 30).with_backoff(1);
        let clicks = partition(("clicks", 0), Lifetime::Bytes(HOT_BYTES), value_bytes);
        Producer::open(link, clicks).await?.keep_sending(1, 20).await
    });
    let taken = async |scene: &Scene| {
        let done_at = scene.model.done_at.borrow().get("clicks").copied();
        done_at
            .is_none_or(|at| at.elapsed() < REFUSED_AFTER)
            .then(|| "the disk never fills".to_owned())
    };
    scene.until("untried", taken).await?;
    let holds = scene.holds().await?;
    require!(scene.is_full(&holds), "full: records are refused. {}", scene.describe().await);
    // Heartbeats take as much in a long outage.
    for at in (0..scene.cluster.nodes.len()).filter(|_| holds.free_bytes > 0) {
        scene.resize_disk(at, shape.disks[at] - holds.free_bytes);
    }
    // After a minute the archiver's requests fail, and its pauses are at their longest.
    let outage_ms = if chance.random_ratio(1, 6) { 55_000..130_000 } else { 0..5000 };
    scene.pass(Duration::from_millis(chance.random_range(outage_ms))).await?;
    scene.bucket.start();
    scene.until_all_progress().await?;
    scene.kill_clients().await;
    fill(&scene, &mut orders, 1).await?;
    read_whole(&mut scene.link("reader"), &orders.partition).await?;
    let start = scene.holds().await?.start;
    let archived = Archive::open(URL).await.map_err(|why| format!("hole: {why}"))?.ranges();
    let has_all = archived.first().is_some_and(|it| it.start == Offset::ZERO && it.end >= start);
    require!(has_all, "hole: the log begins at {start}, and the archive has {archived:?}");
    let void = void_copies(&scene, holds.end, value_bytes).await?;
    require!(void == 0, "wasted: the cleaners have written {void} void copies");
    Ok("records are taken again".to_owned())
}

/// An endless topic exceeds `keep.bytes_max`. A restart must copy nothing, and the copies that free
/// users' old entries must push no young ones out of the log. A topic without a limit must keep its
/// records.
pub(super) async fn keep(world: World) -> Checked<String> {
    const KEEP_UNITS: u64 = 16;
    let cold = world.chance("shape").random_range(24..40);
    let shape = Shape { keep: Some(KEEP_UNITS * UNIT), ..Shape::empty([400; 3]) };
    let mut scene = Scene::begin(world, shape).await?;
    let mut orders = create(&scene, "orders", (Lifetime::Endless, 16_000), &ENDLESS).await?;
    fill(&scene, &mut orders, cold).await?;
    let before = scene.holds().await?;
    for at in 0..scene.cluster.nodes.len() {
        scene.cluster.nodes[at].stop().await?;
    }
    scene.heal().await;
    scene.until_healthy().await?;
    scene.pass(Duration::from_secs(30)).await?;
    let written = (scene.holds().await?.end - before.end).get() / UNIT;
    require!(written < 2, "wasted: a restart has written {written} units");
    let mut customers = create(&scene, "customers", (Lifetime::Endless, 16_000), &[]).await?;
    fill(&scene, &mut customers, 1).await?;
    let cold = cold + 1;

    let mut entries = Vec::new();
    for _ in 0..4 * 4 * cold {
        let appended = scene.log.append(vec![7; usize::try_from(UNIT / 4).unwrap()]).await;
        entries.push(appended.map_err(|it| format!("refused: {it}"))?.offset);
        scene.pass(Duration::from_millis(300)).await?;
        // Commands and checkpoints count towards the limit, too.
        let young = entries[entries.len().saturating_sub(3 * usize::try_from(KEEP_UNITS).unwrap())];
        let holds = scene.holds().await?;
        scene.tell(&Scene::describe_log(&holds));
        let start = holds.start;
        require!(start <= young, "lost: the log begins at {start}, behind the entry at {young}");
    }
    let length = scene.holds().await.map(|it| (it.end - it.start).get() / UNIT)?;
    require!(length < 2 * cold + 8, "swollen: the log has {length} units for {cold} live ones");
    read_whole(&mut scene.link("reader"), &customers.partition).await?;
    Ok(format!("the log has {length} units for {cold} live ones"))
}
