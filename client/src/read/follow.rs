//! Entries as they are committed, for ever. Only the offset of the next entry must survive
//! a lost connection.

use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::stream::{Stream, StreamExt, try_unfold};
use loglog_proto::Offset;
use loglog_proto::error::Code;
use tokio::time::sleep;

use super::chunks::Progress;
use super::sources::Sources;
use super::splitter::Splitter;
use super::{Chunks, EntriesOptions, Entry, ReadOptions};
use crate::backoff;
use crate::client::Client;
use crate::error::Error;

/// How long one read waits for new entries: less than nodes allow, so that a dead node is noticed.
const WAIT: Duration = Duration::from_secs(20);
/// The same if there are other nodes.
const WAIT_WITH_CHOICE: Duration = Duration::from_secs(2);
/// After so many reads without new bytes another node is asked: this one may be cut off and
/// not know it.
const EMPTY_READS: u32 = 5;

/// Data entries as they are committed. It survives lost connections, and ends only with an error
/// that no retry would cure: [`Error::Trimmed`], or [`Error::BeyondEnd`] and
/// [`Error::OtherHistory`] if the log was put back from a copy.
#[must_use = "streams do nothing unless polled"]
pub struct Follow(Chunks);

impl Client {
    /// The data entries from `from` on, and then new ones as they come. An entry must begin at
    /// `from`, or the log must end there.
    pub fn follow(&self, from: Offset) -> Follow {
        self.follow_with(from, EntriesOptions::default())
    }

    /// As [`Client::follow`], with options.
    pub fn follow_with(&self, from: Offset, options: EntriesOptions) -> Follow {
        let splitter =
            Splitter::new(from, options.checked).service_entries(self.reads_service_entries());
        let sources = Sources::new(self.hub(), from);
        let progress = Progress::new(Some(from));
        let following = Following {
            client: self.clone(),
            options,
            splitter,
            sources,
            failed: None,
            began: false,
            progress: progress.clone(),
        };
        let runtime = self.hub().runtime().clone();
        let next = move |following: Following| {
            let runtime = runtime.clone();
            async move { runtime.within(following.next()).await }
        };
        Follow(Chunks::new(try_unfold(following, next).boxed(), progress))
    }
}

struct Following {
    client: Client,
    options: EntriesOptions,
    splitter: Splitter,
    sources: Sources,
    /// An error that is returned after the entries before it.
    failed: Option<Error>,
    /// Whether a node has answered a read. From then on, a node whose log ends before our
    /// offset only lags.
    began: bool,
    progress: Progress,
}

impl Following {
    /// The entries of the next read that has some.
    async fn next(mut self) -> Result<Option<(VecDeque<Entry>, Self)>, Error> {
        match self.step().await {
            Ok(entries) => Ok(Some((entries, self))),
            Err(error) => {
                self.sources.settled().await;
                Err(error)
            }
        }
    }

    async fn step(&mut self) -> Result<VecDeque<Entry>, Error> {
        let (mut failures, mut empty, mut ready) = (0, 0, VecDeque::<Entry>::new());
        self.sources.reset();
        loop {
            self.progress.set(self.splitter.at());
            if !ready.is_empty() {
                return Ok(ready);
            }
            if let Some(error) = self.failed.take() {
                return Err(error);
            }
            let wanted = self.splitter.wanted();
            let min_end = self.began.then_some(wanted);
            let wait = match (self.began, self.client.hub().has_choice()) {
                // What the log has before this offset is noted before the first wait.
                (false, _) => Duration::ZERO,
                (true, true) => WAIT_WITH_CHOICE,
                (true, false) => WAIT,
            };
            let limit = self.options.chunk;
            let read =
                self.client.read_from(ReadOptions { offset: wanted, limit, wait, min_end }).await;
            let read = match read {
                Ok(read) => match self.sources.continues(&mut self.splitter, &read).await {
                    Ok(true) => Ok(read),
                    Ok(false) => continue,
                    Err(error) => Err(error),
                },
                Err(error) => match self.client.pass_trim(&mut self.splitter, error).await {
                    Ok(()) => continue,
                    Err(error) => Err(error),
                },
            };
            match read {
                Ok((data, connection)) => {
                    (self.began, failures) = (true, 0);
                    empty = if data.bytes.is_empty() { empty + 1 } else { 0 };
                    if empty >= EMPTY_READS {
                        empty = 0;
                        self.client.hub().read_elsewhere();
                        // A log ends with a complete entry, so an incomplete one has a damaged
                        // length.
                        self.sources.doubt(&self.splitter);
                        self.splitter.restart();
                    }
                    if !data.bytes.is_empty() {
                        self.client.hub().leave_if_lagging();
                        self.failed = self
                            .sources
                            .feed(&mut self.splitter, (data, connection), &mut ready)
                            .err();
                    }
                }
                Err(error)
                    if error.is_retryable()
                        || (self.began && matches!(error, Error::BeyondEnd { .. })) =>
                {
                    if self.began && ends_earlier(&error) {
                        self.check_end(wanted).await?;
                    }
                    let pause = backoff::wait(failures, &mut rand::rng());
                    failures += 1;
                    sleep(pause).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// What was read was committed, so a log whose leader has less was put back from a copy.
    async fn check_end(&self, wanted: Offset) -> Result<(), Error> {
        match self.client.end().await {
            Ok(end) if end < wanted => Err(Error::BeyondEnd { offset: wanted, end }),
            _ => Ok(()),
        }
    }
}

/// Whether a node has answered that its log does not reach the offset yet.
fn ends_earlier(error: &Error) -> bool {
    match error {
        Error::BeyondEnd { .. } => true,
        Error::Refused(refusal) => refusal.code == Code::TimedOut,
        _ => false,
    }
}

impl Follow {
    /// Where another reader would continue this one. Unlike [`Entry::end`], it also passes the
    /// log's internal entries and skipped service entries, while [`Follow::next`] waits.
    #[must_use]
    pub fn at(&self) -> Offset {
        self.0.at().expect("following begins at a known offset")
    }

    /// Waits for the next entry. It may be cancelled. After an error there are no more.
    pub async fn next(&mut self) -> Option<Result<Entry, Error>> {
        self.0.next().await
    }
}

impl Stream for Follow {
    type Item = Result<Entry, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(context)
    }
}

impl std::fmt::Debug for Follow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Follow")
    }
}
