//! What happens in a run.

mod space;
mod storm;

use std::rc::Rc;
use std::time::Duration;

use loglog_sim::World;

use crate::model::{Checked, Lifetime, Partition, Progress};

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Story {
    /// All kinds of clients work through all kinds of faults
    Storm,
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
            Self::Storm | Self::Compaction => None,
            Self::ColdData => Some("waited"),
            Self::FullForOne => Some("full"),
        }
    }

    /// Returns a summary. Faults strike in a storm for so much `time`.
    pub(crate) async fn tell(self, world: World, time: Duration) -> Checked<String> {
        match self {
            Self::Storm => storm::tell(world, time).await,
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
