//! Saves the notes on which peers this node believes (S22).

use std::sync::{Arc, Weak};

use loglog_proto::error::{Code, Refusal};
use loglog_runtime::workers;
use loglog_storage::{DataDir, Note};
use parking_lot::Mutex;

/// What the data directory holds of a node's notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    pub(super) dir: Weak<DataDir>,
    pub(super) lacks_introduction: bool,
    pub(super) spent: String,
    /// Locked while they are written.
    pub(super) receipts: Arc<tokio::sync::Mutex<Vec<u8>>>,
    pub(super) has_warned: bool,
    /// Serializes writes: one may continue after its hello was cancelled.
    writing: Arc<Mutex<()>>,
}

impl Notes {
    pub(super) async fn keep(&self, note: Note, content: Vec<u8>) -> Result<(), Refusal> {
        let unavailable = |why: String| Refusal::new(Code::Unavailable, why);
        let dir = self.dir.upgrade().ok_or_else(|| unavailable("this node is ending".into()))?;
        let writing = Arc::clone(&self.writing);
        let write = move || {
            let _alone = writing.lock();
            dir.keep_note(note, &content)
        };
        let kept = workers::run(write).await;
        kept.map_err(|error| unavailable(error.to_string()))?
            .map_err(|error| unavailable(error.to_string()))
    }
}
