//! Bulk source: raw log bytes from one peer, over a connection of their own (S34).
//!
//! ```text
//!   transfer, last ─► part, part, … ─► Chunk { header, first, offset, bytes, next } ─► next chunk
//! ```
//!
//! A connection that broke is opened again with the next request. What had come of a chunk stays in
//! the caller's [`Transfer`], so that this peer or another goes on from there. What is returned has
//! been checked.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use loglog_core::recovery::repair::PeerAnswer;
use loglog_core::recovery::witnesses::VoterReport;
use loglog_core::replication::chunk::Chunk;
use loglog_core::replication::link::{LinkEstimate, RateSample};
use loglog_core::replication::sources::Failure;
use loglog_core::replication::transfer::Transfer;
use loglog_platform::Socket;
use loglog_proto::error::{Code, Detail, Refusal};
use loglog_proto::peer::{Copied, Copy, Locate, Located, PeerAccepted, PeerMessage};
use loglog_proto::{Index, LogId, Offset, RequestId};
use loglog_storage::{Gap, Member};

use crate::peer::{SharedIdentity, socket};

/// The most bytes of a chunk beyond those that fill the line, but for a single larger batch.
const CHUNK_BYTES: u64 = 4 << 20;

/// How long a peer may send nothing while it owes an answer: as long as a slow disk may take behind
/// a slow line.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// One peer, as a source of raw bytes.
#[derive(Debug)]
pub(crate) struct BulkSource {
    identity: SharedIdentity,
    pub(super) peer: Member,
    connection: Option<Socket>,
    /// What the peer held when the last connection was opened.
    accepted: Option<PeerAccepted>,
    /// Its batch at the index about which it was asked last.
    located: Option<LogId>,
    line: LinkEstimate,
}

/// Why there is no chunk.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BulkError {
    /// The peer no longer has them.
    #[error("trimmed there: its log starts at offset {start}")]
    Trimmed {
        /// First byte that the peer keeps.
        start: Offset,
    },
    /// The peer does not give them, and says why.
    #[error(transparent)]
    Refused(Refusal),
    /// What it gave is not what was asked for.
    #[error("the copy is thrown away: {0}")]
    Invalid(String),
    /// The peer is not to be reached, the connection broke, or nothing more came.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl BulkError {
    pub(crate) const fn kind(&self) -> Failure {
        match self {
            Self::Trimmed { .. } => Failure::Trimmed,
            Self::Refused(_) | Self::Invalid(_) => Failure::Refused,
            Self::Io(_) => Failure::Silent,
        }
    }
}

impl BulkSource {
    /// Every other member that this node knows now.
    pub(super) fn all(identity: &SharedIdentity) -> Vec<Self> {
        identity.others().into_iter().map(|peer| Self::new(Arc::clone(identity), peer)).collect()
    }

    /// The source that `peer` is; nothing is opened yet.
    #[must_use]
    pub(crate) fn new(identity: SharedIdentity, peer: Member) -> Self {
        let line = LinkEstimate::default();
        Self { identity, peer, connection: None, accepted: None, located: None, line }
    }

    /// What the peer has said of its log, if it has answered.
    pub(super) fn witness(&self) -> Option<VoterReport> {
        Some(VoterReport { accepted: self.accepted?, located: self.located })
    }

    /// Who it is.
    #[must_use]
    pub(crate) const fn peer(&self) -> &Member {
        &self.peer
    }

    /// Asks once for the next batches of a transfer, all of one segment and none after `last`.
    /// `None`: only a part of a batch has come.
    ///
    /// # Errors
    /// [`BulkError`]. Ask again for what may pass, another peer for the rest.
    pub(crate) async fn part(
        &mut self,
        transfer: &mut Transfer,
        last: LogId,
    ) -> Result<Option<Chunk>, BulkError> {
        let copy = transfer.request(last, self.line.bytes(CHUNK_BYTES));
        let part = self.copy(copy).await?;
        transfer.receive_chunk(&copy, part).map_err(BulkError::Invalid)
    }

    /// Makes sure that the peer gives a batch that begins at `offset`: it checks the whole of it
    /// before it sends the first byte.
    ///
    /// # Errors
    /// [`BulkError`].
    pub(crate) async fn gives(&mut self, batch: LogId, offset: Offset) -> Result<(), BulkError> {
        self.copy(Transfer::new(batch.index, offset).request(batch, 1)).await.map(drop)
    }

    /// Asks what the peer holds of a gap.
    ///
    /// # Errors
    /// [`BulkError`].
    pub(super) async fn ask_about(&mut self, gap: &Gap) -> Result<PeerAnswer, BulkError> {
        self.located = None;
        let first = self.locate(gap.first).await?;
        self.located = first.held.map(|held| LogId { index: gap.first, ..held });
        let until = match gap.until {
            Some(until) => Some(self.locate(until.last.index).await?),
            None => None,
        };
        Ok(PeerAnswer { first, until })
    }

    /// Asks what the peer holds at `index`, and what it knows to be committed up to there.
    async fn locate(&mut self, index: Index) -> Result<Located, BulkError> {
        match self.ask(&PeerMessage::Locate(Locate { id: RequestId::new(1), index })).await? {
            PeerMessage::Located(located) => Ok(located),
            other => Err(socket::unexpected(other).into()),
        }
    }

    async fn copy(&mut self, copy: Copy) -> Result<Copied, BulkError> {
        match self.ask(&PeerMessage::Copy(copy)).await? {
            PeerMessage::Copied(copied) => Ok(copied),
            other => Err(socket::unexpected(other).into()),
        }
    }

    /// One question, one answer.
    async fn ask(&mut self, question: &PeerMessage) -> Result<PeerMessage, BulkError> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                let (connection, accepted) =
                    socket::open_link(&self.identity, self.peer.id).await?;
                self.accepted = Some(accepted);
                connection
            }
        };
        let (began, before) = (Instant::now(), self.line.delivered());
        let questions = std::slice::from_ref(question);
        let asked = socket::ask_for_much(&mut connection, questions, SILENCE_MAX, || ()).await;
        let (mut answers, took) = asked.inspect_err(|_| self.line.broken())?;
        let answer = answers.remove(0);
        if let PeerMessage::Copied(copied) = &answer {
            let (bytes, last_byte) = (copied.bytes.len() as u64, began.elapsed());
            let first_byte = last_byte.saturating_sub(took);
            self.line.answered(RateSample { before, bytes, first_byte, last_byte });
        }
        // An answer that came whole leaves the connection good for the next question.
        self.connection = Some(connection);
        match answer {
            PeerMessage::Refused(Refusal {
                code: Code::Trimmed,
                detail: Detail::Number(start),
                ..
            }) => Err(BulkError::Trimmed { start: Offset::new(start) }),
            PeerMessage::Refused(refusal) => Err(BulkError::Refused(refusal)),
            answer => Ok(answer),
        }
    }
}
