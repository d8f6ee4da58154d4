//! Fields that a release had in its answers, and that no part of the node shows by itself.

use std::sync::atomic::Ordering::Relaxed;

use serde_json::Value;

use crate::log::read_waiters;
use crate::state::NodeState;

/// Adds them to what the actor of this name shows of itself.
pub(super) fn complete_observed(state: &NodeState, name: &str, observed: &mut Option<Value>) {
    // Connections count their waiting reads, and the actor does not hear of each change.
    if name.starts_with(read_waiters::NAME)
        && let Some(Value::Object(fields)) = observed
    {
        // The first thread's shows those of all.
        let waiting =
            if name == read_waiters::NAME { state.waiting_reads.load(Relaxed) } else { 0 };
        fields.insert("waiting".to_owned(), waiting.into());
    }
}
