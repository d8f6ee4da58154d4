//! The log level for a node's admin endpoint.

use std::fmt;
use std::sync::Arc;

use loglog_actors::LogControl;

use super::levels::{LevelHandle, LevelSpec};
use super::queue::RecordQueue;

pub(super) struct Control {
    pub(super) level: LevelHandle,
    pub(super) queue: Arc<RecordQueue>,
}

impl fmt::Debug for Control {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Control").field(&self.level.get()).finish()
    }
}

impl LogControl for Control {
    fn level(&self) -> String {
        self.level.get().to_string()
    }

    fn set_level(&self, text: &str) -> Result<(), String> {
        let spec: LevelSpec = text.parse().map_err(|error: super::LevelError| error.to_string())?;
        self.level.set(spec);
        Ok(())
    }

    fn dropped(&self) -> u64 {
        self.queue.dropped()
    }
}
