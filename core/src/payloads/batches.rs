//! Batches that wait at the gate for payloads, and which of these clients are likely to bring.

use bytes::Bytes;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::{Index, Length, WriterId, request};

use super::Want;
use super::join::Join;
use super::uncommitted::LoggedPayload;
use super::upload::ClientId;
use crate::batch::Reference;

/// Writers of whom the last delivered sequence is known.
const WRITERS_MAX: usize = 10_000;
/// Batches that may wait here.
const BATCHES_MAX: usize = 4096;
/// A writer of whom nothing was uploaded here for so long does not upload: its payloads are
/// fetched at once.
const UPLOADER_MS: u64 = 1000;
/// Larger batches are not fetched at once: an upload that is still on its way would
/// be carried twice.
const FETCHED_AT_ONCE: Length = Length::new(64 << 10);

/// Holds the payloads that this node keeps by itself. No connection gets this number.
const NODE_AS_CLIENT: ClientId = ClientId::MAX;
/// How long the payload of a cut batch is kept. Its retry may queue behind other large appends,
/// which take up to two minutes each at 1 Mbit/s.
const CUT_PAYLOAD_EXPIRY_MS: u64 = 30 * 60_000;

/// A batch, and what it lacked, in the order of its references.
pub type Delivery = (Want, Vec<Bytes>);

/// What wanted batches came to; those that are in neither list wait.
#[derive(Debug, Default)]
pub struct Wanted {
    /// For consensus: clients had brought all that these lacked.
    pub delivered: Vec<Delivery>,
    /// To be fetched from other nodes: to wait for clients would be in vain.
    pub unlikely: Vec<Want>,
}

impl<T> Join<T> {
    /// Holds an upload. Returns the batches that lack nothing any more.
    ///
    /// # Errors
    /// As [`UploadBuffer::upload`](super::upload::UploadBuffer::upload).
    pub fn upload(
        &mut self,
        client: ClientId,
        upload: request::Upload,
        now_ms: u64,
    ) -> Result<Vec<Delivery>, Refusal> {
        let (writer, first, last) = (upload.writer, upload.sequence, upload.last());
        let last = last.ok_or_else(|| {
            Refusal::new(Code::BadRequest, request::BadRequest::Parts.to_string())
        })?;
        self.batches.uploaders.insert(writer, now_ms);
        let delivered = self.batches.delivered.get(&writer).copied();
        if delivered.is_some_and(|delivered| delivered >= last) {
            return Ok(Vec::new());
        }
        self.uploads.upload(client, upload, now_ms)?;
        if let Some(delivered) = delivered.filter(|delivered| *delivered >= first) {
            self.uploads.remove_until((writer, delivered));
        }
        let waiting = self.batches.by_payload.range((writer, first)..=(writer, last));
        let waiting: Vec<_> = waiting.map(|(key, log_id)| (*key, *log_id)).collect();
        let mut deliveries = Vec::new();
        for (key, log_id) in waiting {
            // Another batch may wait for the same payload since this loop began.
            if self.batches.by_payload.get(&key) == Some(&log_id) {
                self.batches.by_payload.remove(&key);
            }
            if let Some((want, found)) = self.batches.waiting.remove(&log_id) {
                deliveries.extend(self.deliver(want, found));
            }
        }
        Ok(deliveries)
    }

    /// Makes [`Self::upload`] hold payloads of entries that this node has written as a follower.
    /// A leader needs them, to compare repeats with.
    pub fn forget_delivered(&mut self, writer: WriterId) {
        self.batches.delivered.remove(&writer);
    }

    /// Holds the payload of a batch that was cut from the log, as [`Self::upload`] does. If it
    /// finds no space, it is copied from a peer later.
    pub fn keep_cut(&mut self, cut: LoggedPayload, now_ms: u64) -> Vec<Delivery> {
        let LoggedPayload { batch, upload } = cut;
        let key = (upload.writer, upload.sequence);
        // It may have been delivered to that very batch, and an earlier try may still seem to wait.
        self.forget_delivered(upload.writer);
        if self.batches.by_payload.get(&key).is_some_and(|it| it.term <= batch.term) {
            self.batches.by_payload.remove(&key);
        }
        let deliveries = self.upload(NODE_AS_CLIENT, upload, now_ms).unwrap_or_default();
        self.uploads.keep_until(key, now_ms + CUT_PAYLOAD_EXPIRY_MS);
        deliveries
    }

    /// Looks for what batches lack, and has the others wait.
    pub fn want(&mut self, wants: Vec<Want>, now_ms: u64) -> Wanted {
        if self.batches.waiting.len() > BATCHES_MAX {
            // Given up, fetched, or of a leader of old: the gate has fetched what it still lacks.
            self.batches.waiting.clear();
            self.batches.by_payload.clear();
        }
        let mut wanted = Wanted::default();
        for want in wants {
            let log_id = want.log_id;
            // It may be asked for once more.
            self.batches.waiting.remove(&log_id);
            wanted.delivered.extend(self.deliver(want, 0));
            let waiting = self.batches.waiting.get(&log_id).map(|(want, _)| want);
            wanted.unlikely.extend(waiting.filter(|want| self.is_unlikely(want, now_ms)).cloned());
        }
        wanted
    }

    /// Drops the inline payloads of batches that are committed here. Those that were fetched go on
    /// waiting, but only so that late uploads of their entries are removed.
    pub fn committed(&mut self, index: Index) {
        let wants = self.batches.waiting.values_mut().map(|(want, _)| want);
        wants.filter(|want| want.log_id.index <= index).for_each(|want| want.covered = Vec::new());
    }

    /// Lets go of uploads of these entries: they came with their payloads. Not all that came before
    /// them is here, so later uploads may be of use.
    pub fn release(&mut self, references: &[Reference]) {
        self.uploads.release(references);
    }

    /// Lets go of what has waited too long.
    pub fn expire(&mut self, now_ms: u64) {
        self.uploads.expire(now_ms);
        self.batches.uploaders.retain(|_, at| now_ms < *at + UPLOADER_MS);
    }

    /// Whether anything is held that [`Self::expire`] would let go of one day.
    #[must_use]
    pub fn may_expire(&self) -> bool {
        self.uploads.payloads() > 0 || !self.batches.uploaders.is_empty()
    }

    /// Batches that wait.
    #[must_use]
    pub fn waiting_batches(&self) -> usize {
        self.batches.waiting.len()
    }

    /// Gives a batch all that it lacks, if that is here; else it waits on. Its first `found`
    /// payloads were here before: uploads come one by one, and a batch has thousands.
    fn deliver(&mut self, want: Want, found: usize) -> Option<Delivery> {
        let found = found + self.uploads.held_of(want.references.get(found..).unwrap_or_default());
        // If some were dropped since, or are other bytes than the leader's (S31), the batch is
        // fetched. A second try would let each small upload cost the hash of a whole batch.
        if found == want.references.len()
            && let Ok(payloads) = self.uploads.take(&want)
        {
            self.note_delivered(&want);
            return Some((want, payloads));
        }
        if let Some(missing) = want.references.get(found) {
            self.batches.by_payload.insert((missing.writer, missing.sequence), want.log_id);
        }
        self.batches.waiting.insert(want.log_id, (want, found));
        None
    }

    fn note_delivered(&mut self, want: &Want) {
        let delivered = &mut self.batches.delivered;
        // Nearly always many of one writer, one behind the other.
        for run in want.references.chunk_by(|one, next| one.writer == next.writer) {
            if let Some(last) = run.iter().map(|it| it.sequence).max() {
                let delivered = delivered.entry(run[0].writer).or_insert(last);
                *delivered = last.max(*delivered);
            }
        }
        if delivered.len() > WRITERS_MAX {
            delivered.clear();
        }
    }

    /// Whether waiting for clients to bring what a batch lacks would be in vain.
    fn is_unlikely(&self, want: &Want, now_ms: u64) -> bool {
        if !want.may_be_uploaded() {
            return true;
        }
        let uploads = |writer: &WriterId| {
            self.batches.uploaders.get(writer).is_some_and(|at| now_ms < *at + UPLOADER_MS)
        };
        let is_missing = |it: &Reference| !self.uploads.holds((it.writer, it.sequence));
        let is_small = want.log_len <= FETCHED_AT_ONCE;
        let is_in_vain = |it: &Reference| (want.is_old || !uploads(&it.writer)) && is_missing(it);
        is_small && want.references.iter().any(is_in_vain)
    }
}
