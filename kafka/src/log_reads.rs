//! Reads from the nodes the blocks and batches that a request needs.

use loglog_client::Error;
use loglog_gateway::blocks::{Block, ReadError, Row, load_bodies};
use tokio::time::timeout;

use crate::cleaning::is_sound;
use crate::error::{Code, Refusal, Verdict};
use crate::gateway::{LOG_WAIT, timed_out};
use crate::session::Session;

/// Makes the bodies of `rows` inline. After an error some are still in the log.
pub(crate) async fn load(session: &Session, rows: Vec<&mut Row>) -> Verdict {
    let reads = (&session.service.quotas.reads, session.owner());
    within_time(session, load_bodies(&session.gateway.log, reads, rows, is_sound)).await
}

pub(crate) async fn rows_of(session: &Session, block: &Block) -> Verdict<Vec<Row>> {
    let (gateway, reads) = (&session.gateway, (&session.service.quotas.reads, session.owner()));
    Ok(within_time(session, gateway.blocks.rows_of(&gateway.log, reads, block)).await?.to_vec())
}

/// Rule 6: the client gets an error, and asks again. By then the gateway knows where trimmed rows
/// were copied.
async fn within_time<T>(
    session: &Session,
    reading: impl Future<Output = Result<T, ReadError>>,
) -> Verdict<T> {
    timeout(LOG_WAIT, reading).await.map_err(|_| timed_out())?.map_err(|error| {
        if matches!(error, ReadError::Log(Error::Trimmed { .. })) {
            session.gateway.note_missed_log();
        }
        Refusal::new(Code::KafkaStorageError, error)
    })
}
