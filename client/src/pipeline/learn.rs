//! What a pipeline asks before it begins to append under a new writer: where the log ends, and
//! whether it still has the pipeline's last entry.

use std::sync::Arc;

use loglog_proto::entry::{PREFIX, Prefix};
use loglog_proto::request::{Read, RequestBody};
use loglog_proto::response::ResponseBody;

use super::state::{Learnt, LinkId, Written};
use crate::connection::Connection;
use crate::error::Error;
use crate::hub::Hub;
use crate::patience;

/// Asks the node of a connection; `None` if it does not say.
pub(super) async fn learn(
    link: LinkId,
    connection: Connection,
    hub: Arc<Hub>,
    last: Option<Written>,
) -> (LinkId, Option<Learnt>) {
    let asking = async {
        // A new leader does not know at first how much is committed.
        let end = RequestBody::End { linearizable: last.is_some() };
        let ResponseBody::End { end, .. } = connection.ask(end).await.ok()? else { return None };
        hub.heard_end(end);
        let has_last = match last {
            Some(last) => has(&connection, last).await?,
            None => true,
        };
        Some(Learnt { end, has_last })
    };
    let learnt = patience::timeout(hub.options().request_timeout, asking).await;
    (link, learnt.ok().flatten())
}

/// Whether the log has this entry, or nothing shows that it lacks it.
async fn has(connection: &Connection, last: Written) -> Option<bool> {
    let read = Read { offset: last.offset, limit: PREFIX as u64, wait_ms: 0, min_end: None };
    judge(last, connection.ask(RequestBody::Read(read)).await.ok()?)
}

fn judge(Written { offset, writer, sequence }: Written, answer: ResponseBody) -> Option<bool> {
    match answer {
        ResponseBody::Data(data) => {
            let found = Prefix::decode(offset, &data.bytes);
            Some(found.is_ok_and(|it| (it.writer, it.sequence) == (writer, sequence)))
        }
        ResponseBody::Refused(refusal) => match Error::from_refused_read(offset, refusal) {
            Error::BeyondEnd { .. } => Some(false),
            error if error.is_retryable() => None,
            // It was trimmed, or cannot be read. Neither shows that it is missing.
            _ => Some(true),
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::error::{Code, Refusal};
    use loglog_proto::{Offset, Sequence, WriterId};

    use super::*;

    /// Regression: a program whose last entry lay on a bad sector could append nothing more.
    #[test]
    fn an_entry_that_cannot_be_read_does_not_keep_others_from_being_appended() {
        let offset = Offset::new(9);
        let last = Written { offset, writer: WriterId::new(1), sequence: Sequence::new(1) };
        for (refusal, has) in [
            (Refusal::new(Code::Internal, "input/output error"), Some(true)),
            (Refusal::trimmed(offset, Offset::new(10)), Some(true)),
            (Refusal::beyond_end(offset, Offset::new(8)), Some(false)),
            (Refusal::new(Code::Unavailable, "try again"), None),
        ] {
            assert_eq!(judge(last, ResponseBody::Refused(refusal.clone())), has, "{refusal}");
        }
    }
}
