//! Admission: gives the requests of a connection the credit for what they hold until
//! they are answered.
//!
//! Keeps:  appends and uploads wait for credit, in their order; nothing else waits behind them.

use std::sync::Arc;

use loglog_proto::RequestId;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::request::{Append, Request, RequestBody};

use crate::budget::buffers::Paid;
use crate::budget::credits::{APPEND_COST, Credit, Credits, Lane, PART_COST, SLOW_REQUEST_COST};
use crate::budget::owners::OfOwner;

/// Requests that arrived together.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) requests: Vec<Request>,
    /// What is refused without being asked, with its id where that could be read.
    pub(crate) refused: Vec<(RequestId, Refusal)>,
    /// Nothing that follows can be understood: answer this, then close.
    pub(crate) last: Option<Refusal>,
    /// What its requests hold.
    pub(crate) held: Held,
    /// Bytes that lie in memory beside the payloads for as long as these do.
    pub(crate) bytes_beside: usize,
    /// Other connections are served before the next batch.
    pub(crate) is_full: bool,
    /// It has so many requests that connections with few are served before this one for a while.
    pub(crate) is_flood: bool,
}

/// Memory that requests hold; it returns when the last of them is answered.
#[derive(Debug, Default)]
pub(crate) struct Held {
    pub(super) credit: Option<Credit>,
    /// Where their payloads lie, if that is more than the connection's own.
    pub(crate) buffer: Option<Paid>,
    /// Pays for payloads that its appends get from uploads.
    pub(crate) credits: Option<Arc<Credits>>,
    /// The owner's one turn to list the names.
    pub(crate) _listing: Option<OfOwner<()>>,
}

impl From<Credit> for Held {
    fn from(credit: Credit) -> Self {
        Self { credit: Some(credit), ..Self::default() }
    }
}

/// What a connection's requests pass on their way in.
#[derive(Debug)]
pub(super) struct Admission {
    credits: Credits,
    /// Appends that wait for credit.
    waiting: Option<Batch>,
}

impl Batch {
    pub(super) fn is_empty(&self) -> bool {
        self.requests.is_empty() && self.refused.is_empty() && self.last.is_none()
    }

    /// What its requests hold, bytes.
    fn cost(&self) -> usize {
        match self.requests.iter().map(cost).sum() {
            0 => 0,
            cost => cost + self.bytes_beside,
        }
    }
}

impl Admission {
    pub(super) const fn new(credits: Credits) -> Self {
        Self { credits, waiting: None }
    }

    /// Whether the client has sent requests that are not answered.
    pub(super) fn is_busy(&self) -> bool {
        self.credits.held() > 0
    }

    /// Lets a batch in, or what of it needs no credit if there is none. Not to be asked
    /// while others wait.
    pub(super) fn admit(&mut self, mut batch: Batch) -> Option<Batch> {
        let bytes = batch.cost();
        if bytes == 0 {
            batch.held = Held::default();
            return Some(batch);
        }
        batch.held.credit = self.credits.try_take(bytes);
        if batch.held.credit.is_some() {
            return Some(batch);
        }
        let appends = batch.requests.extract_if(.., |request| is_append(&request.body)).collect();
        let held = Held { buffer: batch.held.buffer.as_ref().map(Arc::clone), ..Held::default() };
        self.waiting = Some(Batch {
            requests: appends,
            last: batch.last.take(),
            held,
            bytes_beside: batch.bytes_beside,
            is_flood: batch.is_flood,
            ..Batch::default()
        });
        batch.bytes_beside = 0;
        batch.held.credit = self.credits.try_take(batch.cost());
        if batch.held.credit.is_none() {
            let has_cost = |request: &mut Request| cost(request) > 0;
            let busy = || {
                let message = "too many unanswered requests on this connection: wait for answers";
                Refusal::new(Code::Busy, message)
            };
            batch.refused.extend(batch.requests.extract_if(.., has_cost).map(|it| (it.id, busy())));
        }
        // The scheduler has to know of a flood before its appends get credit.
        (!batch.is_empty() || batch.is_flood).then_some(batch)
    }

    /// Appends that had to wait, once there is credit for them.
    pub(super) async fn waited(&mut self) -> Option<Batch> {
        let mut batch = self.waiting.take()?;
        let lane = if batch.is_flood { Lane::Flood } else { Lane::BySize };
        batch.held.credit = Some(Box::pin(self.credits.take(batch.cost(), lane)).await);
        Some(batch)
    }
}

pub(super) const fn is_append(body: &RequestBody) -> bool {
    matches!(body, RequestBody::Append(_) | RequestBody::Upload(_))
}

/// What a request holds until it is answered, bytes; 0 where that is counted elsewhere or it is
/// answered at once.
pub(super) fn cost(request: &Request) -> usize {
    match &request.body {
        RequestBody::Append(Append { payload, .. }) => {
            payload.as_ref().map_or(0, bytes::Bytes::len) + APPEND_COST
        }
        RequestBody::Upload(upload) => {
            upload.payloads.len() + upload.parts.len() * PART_COST + SLOW_REQUEST_COST
        }
        RequestBody::End { linearizable: true } => SLOW_REQUEST_COST,
        RequestBody::Hello { .. }
        | RequestBody::Manage(_)
        | RequestBody::Check { .. }
        | RequestBody::Read(_)
        | RequestBody::End { linearizable: false }
        | RequestBody::Status
        | RequestBody::Fault { .. } => 0,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use futures_util::FutureExt;
    use loglog_proto::request::{Part, Upload};
    use loglog_proto::{Sequence, WriterId};

    use super::*;
    use crate::budget::OWN_BYTES;
    use crate::budget::credits::NodeCredits;

    fn append(payload: usize) -> RequestBody {
        let (writer, sequence) = (WriterId::new(1), Sequence::new(1));
        let payload = Some(Bytes::from(vec![0; payload]));
        RequestBody::Append(Append {
            writer,
            previous: None,
            previous_crc: None,
            sequence,
            known_end: None,
            expect_end: None,
            is_legacy: false,
            crc: None,
            payload,
        })
    }

    fn batch(bodies: impl IntoIterator<Item = RequestBody>) -> Batch {
        let requests = (1..).zip(bodies).map(|(id, body)| Request { id: RequestId::new(id), body });
        Batch { requests: requests.collect(), ..Batch::default() }
    }

    fn ids(batch: &Batch) -> Vec<u64> {
        batch.requests.iter().map(|request| request.id.get()).collect()
    }

    /// Found by an adversary: millions of empty parts were queued before an append.
    #[test]
    fn an_upload_pays_for_each_part() {
        let (writer, sequence) = (WriterId::new(1), Sequence::new(1));
        let parts = vec![Part { length: 0, crc: 0 }; 4096];
        let upload = Upload { writer, sequence, parts, payloads: Bytes::new() };
        assert_eq!(batch([RequestBody::Upload(upload)]).cost(), 515 << 10);
    }

    #[tokio::test]
    async fn nothing_waits_behind_appends_that_wait_for_credit() {
        let node = NodeCredits::new(10_000, 20_000, 10);
        let all = node
            .connection(&Arc::default())
            .take(10_000, Lane::BySize)
            .now_or_never()
            .expect("the budget is free");
        let mut admission = Admission::new(node.connection(&Arc::default()));
        let (ask, look) = (RequestBody::End { linearizable: true }, RequestBody::Status);
        let first =
            admission.admit(batch([append(5000), ask.clone(), look.clone(), append(1)])).unwrap();
        assert_eq!(
            (ids(&first), first.refused.len()),
            (vec![2, 3], 0),
            "there is some credit of its own"
        );
        assert!(admission.waited().now_or_never().is_none());

        let mut admission = Admission::new(node.connection(&Arc::default()));
        let _own = admission.admit(batch([append(OWN_BYTES - APPEND_COST)])).unwrap();
        let second = admission.admit(batch([append(1), ask, look])).unwrap();
        assert_eq!((ids(&second), second.refused[0].1.code), (vec![3], Code::Busy));
        drop(all);
        assert_eq!(ids(&admission.waited().now_or_never().unwrap().unwrap()), [1]);
        assert!(admission.waited().now_or_never().unwrap().is_none());
    }
}
