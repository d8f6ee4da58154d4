//! Answers PUT, POST and DELETE.

use std::sync::Arc;
use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::StatusCode;
use hyper::body::{Body as _, Incoming};
use hyper::http::request::Parts;
use tokio::time::timeout;

use crate::access::Permit;
use crate::body::Cutter;
use crate::command::{Action, Command, Format, Progress};
use crate::gateway::{Gateway, command};
use crate::headers;
use crate::reply::{Failure, Reply};
use crate::rules::{Outcome, Rejection, Stream};

/// All pieces of a body join their stream in one transaction, for which others wait.
const BODY_BYTES_MAX: u64 = 256 << 20;
/// A client that sends nothing of its body for so long is given up.
const BODY_SILENCE_MAX: Duration = Duration::from_secs(60);

pub(crate) async fn create(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
    body: Incoming,
) -> Result<Reply, Failure> {
    let mut create = headers::create(&head.headers)?;
    if create.content_type.is_empty() {
        create.content_type = match &create.fork {
            // The body cannot be read without it.
            Some(fork) => {
                gateway.catch_up().await?;
                gateway
                    .store
                    .view()?
                    .at_path(&fork.source)?
                    .ok_or(Rejection::Missing)?
                    .config
                    .content_type
            }
            None => "application/octet-stream".to_owned(),
        };
    }
    let mut upload = Upload::new(gateway, head, permit);
    let rest = upload.receive(body, Format::of(&create.content_type)).await;
    upload.finish(Action::Create(create), rest.map(Option::unwrap_or_default)).await
}

pub(crate) async fn append(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
    body: Incoming,
) -> Result<Reply, Failure> {
    let append = headers::append(&head.headers)?;
    let mut upload = Upload::new(gateway, head, permit);
    let rest = upload.receive(body, Format::of(&append.content_type)).await;
    let rest = rest.and_then(|rest| match rest {
        None if append.closes => Ok(Vec::new()),
        Some(_) if append.content_type.is_empty() => {
            Err(Failure::bad("send the stream's Content-Type"))
        }
        Some(rest) if !rest.is_empty() || upload.command.pieces > 0 => Ok(rest),
        _ => Err(Failure::bad("the body has nothing to append")),
    });
    upload.finish(Action::Append(append), rest).await
}

pub(crate) async fn delete(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
) -> Result<Reply, Failure> {
    Upload::new(gateway, head, permit).finish(Action::Delete, Ok(Vec::new())).await
}

/// A request on its way into the log.
struct Upload<'a> {
    gateway: &'a Arc<Gateway>,
    permit: Permit,
    command: Command,
}

impl<'a> Upload<'a> {
    fn new(gateway: &'a Arc<Gateway>, head: &Parts, permit: Permit) -> Self {
        Self { gateway, permit, command: command(head.uri.path(), Action::Piece) }
    }

    async fn submit(&self, data: Vec<u8>) -> Result<Outcome, Failure> {
        self.gateway.submit_for(&self.permit.place, &self.command, data).await
    }

    /// Appends the body's pieces to the log, and returns the rest. `None` if there is no body.
    async fn receive(
        &mut self,
        mut body: Incoming,
        format: Format,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let (mut cutter, mut received) = (Cutter::new(format), 0);
        let silent =
            |_| Failure::new(StatusCode::REQUEST_TIMEOUT, "the body has stalled: send it again");
        while body.size_hint().lower().saturating_add(received) <= BODY_BYTES_MAX {
            let Some(frame) = timeout(BODY_SILENCE_MAX, body.frame()).await.map_err(silent)? else {
                return (received > 0).then(|| cutter.finish()).transpose();
            };
            let bytes = frame.map_err(Failure::bad)?.into_data().unwrap_or_default();
            received += bytes.len() as u64;
            self.permit.check()?;
            cutter.feed(&bytes)?;
            while let Some(piece) = cutter.piece() {
                self.submit(piece).await?;
                self.command.pieces += 1;
            }
        }
        let message = format!("a body has at most {BODY_BYTES_MAX} bytes: split it");
        Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, message))
    }

    async fn finish(
        mut self,
        action: Action,
        rest: Result<Vec<u8>, Failure>,
    ) -> Result<Reply, Failure> {
        self.command.action = action;
        let rest = self.permit.check().and(rest);
        if rest.is_err() && self.command.pieces > 0 {
            self.command.action = Action::Tick;
            // If this fails, the pieces are dropped a day later.
            let _ = self.submit(Vec::new()).await;
        }
        let about = |status, stream: &Stream| {
            Reply::new(status).ending_at(stream.offset(stream.tail), stream.config.is_closed)
        };
        let created = |status, stream| {
            about(status, &stream).with("content-type", stream.config.content_type)
        };
        let appended = |status, stream, progress: Option<Progress>| {
            about(status, &stream)
                .with_some("producer-epoch", progress.map(|it| it.epoch))
                .with_some("producer-seq", progress.map(|it| it.sequence))
        };
        let rest = rest?;
        let has_data = !rest.is_empty() || self.command.pieces > 0;
        Ok(match self.submit(rest).await? {
            Outcome::Done => Reply::new(StatusCode::NO_CONTENT),
            Outcome::Created(stream) => created(StatusCode::CREATED, stream),
            Outcome::Exists(stream) => created(StatusCode::OK, stream),
            Outcome::Appended(stream, progress @ Some(_)) if has_data => {
                appended(StatusCode::OK, stream, progress)
            }
            Outcome::Appended(stream, progress) | Outcome::Repeated(stream, progress) => {
                appended(StatusCode::NO_CONTENT, stream, progress)
            }
            Outcome::Refused(refusal) => return Err(refusal.into()),
        })
    }
}
