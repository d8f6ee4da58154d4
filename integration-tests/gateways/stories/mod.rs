//! What happens in a run.

mod space;
mod storm;
mod thaw;

use std::rc::Rc;
use std::time::Duration;

use loglog_sim::World;

use crate::clients::records::Producer;
use crate::model::{Checked, Lifetime, Partition, Progress};
use crate::scene::Scene;
use crate::shape::{Shape, UNIT};

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Story {
    /// All kinds of clients work through all kinds of faults
    Storm,
    /// Daemons stand still in turn, while the others copy and trim
    Thaw,
    /// A pass of compaction is due on a disk that is three quarters full
    Compaction,
    /// A busy topic lies beside much cold data, on a mostly empty disk
    ColdData,
    /// The disk is full for Kafka's gateways alone, and a topic is deleted
    FullForOne,
}

impl Story {
    /// The kind of violation with which it ends, as long as the cleaner has its present policy.
    pub(crate) const fn known_failure(self) -> Option<&'static str> {
        match self {
            Self::Storm | Self::Thaw | Self::Compaction => None,
            Self::ColdData => Some("waited"),
            Self::FullForOne => Some("full"),
        }
    }

    /// Returns a summary. Faults, if it has any, strike for so much `time`.
    pub(crate) async fn tell(self, world: World, time: Duration) -> Checked<String> {
        match self {
            Self::Storm => storm::tell(world, time).await,
            Self::Thaw => thaw::tell(world, time).await,
            Self::Compaction => space::compaction(world).await,
            Self::ColdData => space::cold_data(world).await,
            Self::FullForOne => space::full_for_one(world).await,
        }
    }
}

const ENDLESS: [(&str, &str); 1] = [("retention.ms", "-1")];

fn partition(
    (topic, index): (&'static str, i32),
    lifetime: Lifetime,
    value_bytes: usize,
) -> Rc<Partition> {
    Rc::new(Partition { topic, index, lifetime, value_bytes, progress: Progress::default() })
}

async fn begin(world: World, disk_units: u64) -> Checked<Scene> {
    let disks = [disk_units * UNIT; 3];
    Scene::begin(world, Shape { cold_topic: 0, cold_stream: 0, disks, has_archive: false }).await
}

/// Creates a topic, and returns its producer.
async fn create(
    scene: &Scene,
    name: &'static str,
    (lifetime, value_bytes): (Lifetime, usize),
    settings: &[(&str, &str)],
) -> Checked<Producer> {
    let mut link = scene.link(name);
    link.create(name, 1, settings).await?;
    Producer::open(link, partition((name, 0), lifetime, value_bytes)).await
}
