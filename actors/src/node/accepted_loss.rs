//! Lets `data.accept_loss` count once, so that a forgotten setting gives up nothing at later starts.

use loglog_storage::{DataDir, IoFailure, Note};
use slog::{Logger, warn};

/// Whether the setting counts for this start. It is used up once the log's saved commit has moved,
/// so a start that has failed or has only waited can be repeated. A start without it renews it.
pub(super) fn is_in_force(is_set: bool, dir: &DataDir, log: &Logger) -> Result<bool, IoFailure> {
    let first_mark = dir.note(Note::LossAccepted)?;
    if !is_set {
        if first_mark.is_some() {
            dir.remove_note(Note::LossAccepted)?;
        }
        return Ok(false);
    }
    let mark = dir.peek_mark().map(|it| it.offset.get().to_le_bytes().to_vec()).unwrap_or_default();
    match first_mark {
        Some(first) if first != mark => {
            warn!(
                log,
                "data.accept_loss is ignored, since an earlier start has used it: remove it. To \
                 accept another loss, start once without it, and then with it"
            );
            return Ok(false);
        }
        Some(_) => {}
        None if dir.is_formed()? => {
            // A full disk must not keep an operator from this cure.
            if let Err(error) = dir.keep_note(Note::LossAccepted, &mark) {
                warn!(log, "data.accept_loss will count at the next start, too: remove it";
                    "error" => %error);
            }
        }
        None => {}
    }
    Ok(true)
}
