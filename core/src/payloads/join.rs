//! Join: each append gets its payload. It came with the append, or was uploaded here, or is sought
//! at other nodes.
//!
//! Keeps:  a writer's appends go on in their order, also when one of them waits for its payload.

use std::collections::{BTreeMap, HashMap, HashSet};

use bytes::Bytes;
use foldhash::quality::RandomState;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::{Index, LogId, Sequence, WriterId, crc32c, peer, request};

use super::missing::Want;
use super::seek::{Appender, Seek};
use super::uncommitted::LoggedPayload;
use super::upload::{ClientId, UploadBuffer, UploadLimits};
use crate::log::append::Append;
use crate::log::batch::Reference;

/// No further payload is sought for an append that has waited so long behind others. Otherwise a
/// chain of searches would hold its client's memory for minutes.
const BEHIND_MS_MAX: u64 = 200;

/// Writers of whom the last delivered sequence is known.
const WRITERS_MAX: usize = 10_000;
/// Batches that may wait here.
const BATCHES_MAX: usize = 4096;
/// A writer of whom nothing was uploaded here for so long does not upload: its payloads are
/// fetched at once.
const UPLOADER_MS: u64 = 1000;
/// A larger payload of a new writer is not fetched at once: an upload that is still on its way
/// would be carried twice.
const FETCHED_AT_ONCE: u32 = 64 << 10;
/// A writer is new for so long after its first payload was missed. Consensus has fetched that one by
/// then in any case.
const NEW_WRITER_MS: u64 = 16;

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

/// The client of an append, as the one who accounts for its memory.
pub trait Payer {
    /// Accounts for a payload that did not come with the append. False: there is no memory for it.
    fn pay(&self, bytes: usize) -> bool;

    /// See [`OwnUploads::may_include`](super::OwnUploads::may_include), for its connection.
    fn may_have_uploaded(&self, writer: WriterId, sequence: Sequence) -> bool;
}

/// What clients brought to this node, and the appends and batches that wait for payloads. `T` says
/// where an answer goes.
pub struct Join<T> {
    uploads: UploadBuffer,
    batches: Batches,
    /// Appends whose payloads are sought at other nodes, and what came behind them.
    seek: Seek<PendingAppend<T>>,
}

/// The batches that wait at the gate for payloads.
#[derive(Debug, Default)]
struct Batches {
    /// Each with the number of its payloads that were found in a row.
    waiting: HashMap<LogId, (Want, usize), RandomState>,
    /// Those that may still have inline payloads, so that a commit need not pass all that wait.
    covering: HashSet<LogId, RandomState>,
    /// By the payload that a batch waits for next.
    by_payload: BTreeMap<(WriterId, Sequence), LogId>,
    /// The last sequence of each writer that went to consensus: uploads up to there are of no use.
    delivered: HashMap<WriterId, Sequence, RandomState>,
    /// When something of a writer was uploaded here last.
    uploaders: HashMap<WriterId, u64, RandomState>,
    /// When a large payload of a writer was first missed, with no upload of that writer since.
    missed: HashMap<WriterId, u64, RandomState>,
}

/// What becomes of an append whose payload is not here.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SeekPolicy {
    /// This node is alone, or does not lead.
    Useless,
    Allowed,
    /// Other nodes may have the payload, but are not asked.
    Skipped,
}

impl SeekPolicy {
    const fn new(may_seek: bool, is_skipped: bool) -> Self {
        match (may_seek, is_skipped) {
            (false, _) => Self::Useless,
            (true, false) => Self::Allowed,
            (true, true) => Self::Skipped,
        }
    }
}

/// An append without its payload.
struct PendingAppend<T> {
    token: T,
    request: request::Append,
    /// What is said if no other node has the payload.
    refusal: Option<Refusal>,
    /// When the first search ended that it waited for.
    behind_since_ms: Option<u64>,
}

impl<T> PendingAppend<T> {
    const fn new(token: T, request: request::Append) -> Self {
        Self { token, request, refusal: None, behind_since_ms: None }
    }
}

/// What came of appends. None is left out but those that wait.
pub struct Joined<T> {
    /// For consensus, in order.
    pub appends: Vec<(T, Append)>,
    /// Those that have no payload.
    pub refused: Vec<(T, Refusal)>,
    /// To be asked of other nodes, for [`Join::sought`].
    pub sought: Vec<(Appender, peer::Seek)>,
}

impl<T> Default for Joined<T> {
    fn default() -> Self {
        Self { appends: Vec::new(), refused: Vec::new(), sought: Vec::new() }
    }
}

impl<T: Payer> Join<T> {
    /// Nothing is here yet.
    #[must_use]
    pub fn new(limits: UploadLimits) -> Self {
        Self {
            uploads: UploadBuffer::new(limits),
            batches: Batches::default(),
            seek: Seek::default(),
        }
    }

    /// The uploads that are held.
    #[must_use]
    pub const fn uploads(&self) -> &UploadBuffer {
        &self.uploads
    }

    /// Joins appends of one connection, in its order. `may_seek`: this node leads, so that other
    /// nodes are worth asking.
    pub fn offer(
        &mut self,
        client: ClientId,
        appends: Vec<(T, request::Append)>,
        may_seek: bool,
    ) -> Joined<T> {
        let mut joined = Joined { appends: Vec::with_capacity(appends.len()), ..Joined::default() };
        for (token, request) in appends {
            let appender = (client, request.writer);
            if self.seek.has(appender) {
                self.seek.wait(appender, PendingAppend::new(token, request));
            } else {
                self.take(client, token, request, SeekPolicy::new(may_seek, false), &mut joined);
            }
        }
        joined
    }

    /// The search for this writer's payload has taken too long, so its result proves nothing. It is
    /// to be ended with [`Join::sought`].
    pub fn time_out_search(&mut self, appender: Appender) {
        if let Some(first) = self.seek.first(appender) {
            first.refusal = first.refusal.take().map(unsought);
        }
    }

    /// The search for a payload has ended: with its bytes and their CRC-32C, or with nothing.
    pub fn sought(
        &mut self,
        appender: Appender,
        found: Option<(Bytes, u32)>,
        may_seek: bool,
        now_ms: u64,
    ) -> Joined<T> {
        let (mut behind, mut joined) = (self.seek.end(appender), Joined::default());
        let (client, _) = appender;
        let Some(PendingAppend { token, request, refusal, .. }) = behind.pop_front() else {
            return joined;
        };
        let found = found.and_then(|(payload, crc)| Append::new(&request, payload, crc).ok());
        let found = found.ok_or_else(|| refusal.unwrap_or_else(not_uploaded));
        let found = found.and_then(|append| pay(&token, append.payload.len()).map(|()| append));
        // Behind one that was refused nothing is sought: it would be out of order.
        let is_refused = found.is_err();
        match found {
            Ok(append) => {
                self.keep(client, &append, now_ms);
                joined.appends.push((token, append));
            }
            Err(refusal) => joined.refused.push((token, refusal)),
        }
        for append in &mut behind {
            append.behind_since_ms.get_or_insert(now_ms);
        }
        while let Some(next) = behind.pop_front() {
            let is_late = next.behind_since_ms.is_some_and(|since| now_ms >= since + BEHIND_MS_MAX);
            let search = SeekPolicy::new(may_seek, is_refused || is_late);
            if self.take(client, next.token, next.request, search, &mut joined) {
                behind.drain(..).for_each(|append| self.seek.wait(appender, append));
            }
        }
        joined
    }

    /// The payload that another node seeks, if it was uploaded here. Each upload is lent once.
    /// Otherwise appends of a few bytes could make the nodes move megabytes, again and again.
    pub fn lend(&mut self, seek: &peer::Seek) -> Option<Bytes> {
        self.uploads.lend((seek.writer, seek.sequence), seek.crc)
    }

    /// Joins an append with its payload, or has that sought; true if it is.
    #[inline]
    fn take(
        &mut self,
        client: ClientId,
        token: T,
        mut request: request::Append,
        search: SeekPolicy,
        joined: &mut Joined<T>,
    ) -> bool {
        let (writer, sequence, crc) = (request.writer, request.sequence, request.crc);
        let is_uploaded = request.payload.is_none();
        if is_uploaded
            && token.may_have_uploaded(writer, sequence)
            && self.uploads.client_of((writer, sequence)) != Some(client)
        {
            joined.refused.push((token, not_uploaded()));
            return false;
        }
        let refusal = match self.find(&mut request, &token) {
            Ok(found) => {
                if is_uploaded {
                    self.uploads.mark_used((writer, sequence));
                }
                joined.appends.push((token, found));
                return false;
            }
            Err(refusal) => refusal,
        };
        let is_elsewhere = matches!(refusal.code, Code::Damaged | Code::NotUploaded);
        if search == SeekPolicy::Useless || !is_elsewhere {
            joined.refused.push((token, refusal));
            return false;
        }
        if search == SeekPolicy::Skipped || !self.seek.has_room() {
            joined.refused.push((token, unsought(refusal)));
            return false;
        }
        let appender = (client, writer);
        joined.sought.push((appender, peer::Seek { writer, sequence, crc }));
        self.seek.wait(
            appender,
            PendingAppend { refusal: Some(refusal), ..PendingAppend::new(token, request) },
        );
        true
    }

    /// The append with its payload, which the request loses: whole, or of no use.
    fn find(&mut self, request: &mut request::Append, payer: &T) -> Result<Append, Refusal> {
        let key = (request.writer, request.sequence);
        let damaged = match request.payload.take() {
            None => None,
            Some(payload) => {
                let crc = crc32c(&payload);
                match Append::new(request, payload, crc) {
                    Ok(append) => return Ok(append),
                    // An earlier upload may have arrived whole (S31).
                    Err(damaged) => Some(damaged),
                }
            }
        };
        if self.uploads.drop_if_other(key, request.crc) {
            return Err(damaged.unwrap_or_else(other_upload));
        }
        // Before the payload is taken, which may copy it.
        self.uploads.price(key).map_or(Ok(()), |bytes| pay(payer, bytes))?;
        let uploaded = self.uploads.give(key).ok_or_else(not_uploaded);
        let append = uploaded.and_then(|(payload, crc)| Append::new(request, payload, crc));
        append.map_err(|refusal| damaged.unwrap_or(refusal))
    }

    /// Holds what another node gave, if it fits: the append may be repeated.
    fn keep(&mut self, client: ClientId, append: &Append, now_ms: u64) {
        let key = (append.writer, append.sequence);
        if self.uploads.is_among_others(key) {
            return;
        }
        let upload = request::Upload::one(append.writer, append.sequence, append.payload.clone());
        if self.uploads.upload(client, upload, now_ms).is_ok() {
            self.uploads.mark_used(key);
        }
    }
}

fn pay(payer: &impl Payer, bytes: usize) -> Result<(), Refusal> {
    let message = "too many bytes of appends are unanswered: wait for answers, or send the payload \
        with the append";
    payer.pay(bytes).then_some(()).ok_or_else(|| Refusal::new(Code::Busy, message))
}

/// `Damaged` is final, so it needs a whole search (S31).
fn unsought(refusal: Refusal) -> Refusal {
    let message = "the payload does not match its CRC here, and there was no time to ask all other \
        nodes: send it again";
    if refusal.code == Code::Damaged { Refusal::new(Code::NotUploaded, message) } else { refusal }
}

/// It must not name the upload's CRC: that may be another client's.
fn other_upload() -> Refusal {
    let message = "the payload uploaded under this writer and sequence had another CRC-32C and was \
        dropped: append anew, with the payload";
    Refusal::new(Code::Damaged, message)
}

fn not_uploaded() -> Refusal {
    let message = "no payload of this writer and sequence was uploaded here, or it has expired or \
        was replaced: upload it again, or send it with the append";
    Refusal::new(Code::NotUploaded, message)
}

/// Batches that wait at the gate for payloads, and which of these clients are likely to bring.
impl<T> Join<T> {
    /// Holds an upload. Returns the batches that lack nothing any more.
    ///
    /// # Errors
    /// As [`UploadBuffer::upload`].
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
        self.batches.missed.remove(&writer);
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
            self.batches.covering.clear();
            self.batches.by_payload.clear();
        }
        let mut wanted = Wanted::default();
        for want in wants {
            let log_id = want.log_id;
            self.batches.covering.extend((!want.covered.is_empty()).then_some(log_id));
            // It may be asked for once more.
            self.batches.waiting.remove(&log_id);
            wanted.delivered.extend(self.deliver(want, 0));
            self.note_missed(log_id, now_ms);
            let waiting = self.batches.waiting.get(&log_id).map(|(want, _)| want);
            wanted.unlikely.extend(waiting.filter(|want| self.is_unlikely(want, now_ms)).cloned());
        }
        wanted
    }

    /// Drops the inline payloads of batches that are committed here. Those that were fetched go on
    /// waiting, but only so that late uploads of their entries are removed.
    pub fn committed(&mut self, index: Index) {
        for log_id in self.batches.covering.extract_if(|it| it.index <= index) {
            self.batches.waiting.entry(log_id).and_modify(|(want, _)| want.covered = Vec::new());
        }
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

    fn note_missed(&mut self, batch: LogId, now_ms: u64) {
        let Batches { waiting, missed, .. } = &mut self.batches;
        if missed.len() > WRITERS_MAX {
            missed.clear();
        }
        let references = waiting.get(&batch).into_iter().flat_map(|(want, _)| &want.references);
        for large in references.filter(|it| it.payload_len > FETCHED_AT_ONCE) {
            missed.entry(large.writer).or_insert(now_ms);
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
        let is_known = |it: &Reference| {
            let missed_at = self.batches.missed.get(&it.writer);
            it.payload_len <= FETCHED_AT_ONCE
                || missed_at.is_some_and(|at| now_ms >= *at + NEW_WRITER_MS)
        };
        let is_small = want.log_len.get() <= u64::from(FETCHED_AT_ONCE);
        let is_in_vain = |it: &Reference| {
            ((want.is_old && is_small) || (!uploads(&it.writer) && is_known(it))) && is_missing(it)
        };
        want.references.iter().any(is_in_vain)
    }
}

#[cfg(test)]
mod tests;
