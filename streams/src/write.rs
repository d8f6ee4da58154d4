//! Answers PUT, POST and DELETE.

use std::sync::Arc;
use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use hyper::http::request::Parts;
use hyper::{StatusCode, Version};
use tokio::time::timeout;

use crate::access::Permit;
use crate::appender::HOLD_MAX;
use crate::body::Cutter;
use crate::command::{Action, Command, Expected, Format, Progress};
use crate::gateway::{Gateway, command, now_ms};
use crate::reply::{Failure, Reply};
use crate::rules::{Outcome, Rejection, Stream};
use crate::{headers, paths, version};

/// All pieces of a body join their stream in one transaction, for which others wait.
const BODY_BYTES_MAX: u64 = 256 << 20;
/// A client that sends nothing of its body for so long is given up.
const BODY_SILENCE_MAX: Duration = Duration::from_secs(60);

pub(crate) async fn create(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
    body: &mut Incoming,
) -> Result<Reply, Failure> {
    paths::check_unreserved(head.uri.path())?;
    if head.headers.contains_key("if-match") {
        return Err(Failure::bad("a PUT changes no stream: send If-Match with POST or DELETE"));
    }
    let mut create = headers::create(&head.headers)?;
    if let Some(fork) = &mut create.fork {
        fork.source = paths::resolve(gateway, &fork.source).await?;
        if fork.position.is_some() {
            // Data that cannot be read would hold up every gateway at this command.
            gateway.catch_up().await?;
            gateway.fork_base(permit.connection.owner(), fork).await?;
        }
    }
    if create.content_type.is_empty() {
        create.content_type = match &create.fork {
            // The body cannot be read without it.
            Some(fork) => {
                gateway.catch_up().await?;
                let source = gateway.store.read(|view| view.at_path(&fork.source))?;
                source.ok_or(Rejection::Missing)?.config.content_type
            }
            None => "application/octet-stream".to_owned(),
        };
    }
    let format = Format::of(&create.content_type);
    let mut upload = Upload::new(gateway, head, permit, Action::Create(create)).await?;
    let rest = upload.receive(head, body, format).await;
    upload.finish(rest.map(Option::unwrap_or_default)).await
}

pub(crate) async fn append(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
    body: &mut Incoming,
) -> Result<Reply, Failure> {
    let append = headers::append(&head.headers)?;
    let (format, closes) = (Format::of(&append.content_type), append.closes);
    let mut upload = Upload::new(gateway, head, permit, Action::Append(append)).await?;
    let rest = upload.receive(head, body, format).await.and_then(|rest| match rest {
        None if closes => Ok(Vec::new()),
        Some(rest) if !rest.is_empty() || upload.command.pieces > 0 => Ok(rest),
        _ => Err(Failure::bad("the body has nothing to append")),
    });
    upload.finish(rest).await
}

pub(crate) async fn delete(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
) -> Result<Reply, Failure> {
    Upload::new(gateway, head, permit, Action::Delete).await?.finish(Ok(Vec::new())).await
}

/// A released gateway would skip the command. Before the switch, one may also take over a store.
async fn check_takes_conditions(gateway: &Gateway) -> Result<(), Failure> {
    let late = |_| Failure::unavailable("this gateway still reads the log: try again");
    timeout(HOLD_MAX, gateway.settled()).await.map_err(late)?;
    let why = if !gateway.store.is_switched() {
        "If-Match needs level 4 and the streams' hold: run `loglog upgrade`, and see /health/ready"
    } else if gateway.forbids_conditions() {
        "If-Match is refused for some minutes after a gateway of an earlier release has written: \
         see /health/ready"
    } else {
        return Ok(());
    };
    Err(Failure::new(StatusCode::NOT_IMPLEMENTED, why))
}

/// A request on its way into the log.
struct Upload<'a> {
    gateway: &'a Arc<Gateway>,
    permit: Permit,
    command: Command,
    /// What the last command will ask for.
    action: Action,
    expected: Option<Vec<Expected>>,
    /// Whether a PUT has `If-None-Match: *`.
    must_be_new: bool,
}

impl<'a> Upload<'a> {
    async fn new(
        gateway: &'a Arc<Gateway>,
        head: &Parts,
        permit: Permit,
        action: Action,
    ) -> Result<Self, Failure> {
        let path = paths::resolve(gateway, head.uri.path()).await?;
        let expected = version::expected(&head.headers)?;
        if expected.is_some() {
            check_takes_conditions(gateway).await?;
        }
        let must_be_new = head.headers.get("if-none-match").is_some_and(|it| it == "*");
        let command = command(&path, Action::Piece);
        Ok(Self { gateway, permit, command, action, expected, must_be_new })
    }

    /// Refuses the request before its data is in the log, if the store already tells the outcome.
    async fn foresee(&self) -> Result<(), Failure> {
        if matches!(&self.action, Action::Append(append) if append.content_type.is_empty()) {
            return Err(Failure::bad("send the stream's Content-Type"));
        }
        let asked = (&self.action, self.expected.as_deref());
        let refusal = || self.gateway.store.foresee(&self.command.path, asked, now_ms());
        if refusal()?.is_none() {
            return Ok(());
        }
        // Another gateway may just have made the stream.
        self.gateway.catch_up().await?;
        refusal()?.map_or(Ok(()), |refusal| Err(refusal.into()))
    }

    async fn submit(&self, data: Vec<u8>) -> Result<Outcome, Failure> {
        self.gateway.submit_for(&self.permit, &self.command, data).await
    }

    /// Appends the body's pieces to the log, and returns the rest. `None` if there is no body.
    async fn receive(
        &mut self,
        head: &Parts,
        body: &mut Incoming,
        format: Format,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let (mut cutter, mut received) = (Cutter::new(format), 0);
        let mut verdict = match body.is_end_stream() {
            true => Ok(()),
            false => headers::check_unencoded(&head.headers),
        };
        // A client that waits for permission to send gets the refusal at once. Any other would get
        // a broken connection instead, so its body is read and dropped.
        if head.headers.contains_key("expect") {
            std::mem::replace(&mut verdict, Ok(()))?;
            if (1..=BODY_BYTES_MAX).contains(&body.size_hint().lower()) {
                self.foresee().await?;
            }
        }
        let silent =
            |_| Failure::new(StatusCode::REQUEST_TIMEOUT, "the body has stalled: send it again");
        while body.size_hint().lower().saturating_add(received) <= BODY_BYTES_MAX {
            let Some(frame) = timeout(BODY_SILENCE_MAX, body.frame()).await.map_err(silent)? else {
                verdict?;
                // hyper ends a body without an error if its client resets it with NO_ERROR.
                if head.version == Version::HTTP_2 && !body.is_end_stream() {
                    return Err(Failure::bad("the body was broken off: send it again"));
                }
                return (received > 0).then(|| cutter.finish()).transpose();
            };
            let bytes = frame.map_err(Failure::bad)?.into_data().unwrap_or_default();
            received += bytes.len() as u64;
            self.permit.check()?;
            if verdict.is_err() {
                continue;
            }
            cutter.feed(&bytes)?;
            while let Some(piece) = cutter.piece() {
                if self.command.pieces == 0 {
                    verdict = self.foresee().await;
                    if verdict.is_err() {
                        break;
                    }
                }
                self.submit(piece).await?;
                self.command.pieces += 1;
            }
        }
        let message = format!("a body has at most {BODY_BYTES_MAX} bytes: split it");
        Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, message))
    }

    async fn finish(mut self, rest: Result<Vec<u8>, Failure>) -> Result<Reply, Failure> {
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
        if has_data && self.command.pieces == 0 {
            self.foresee().await?;
        } else {
            // A command for a damaged stream would stop this gateway, unless the log can mend it.
            self.gateway.store.read(|view| view.at_path(&self.command.path))?;
        }
        (self.command.action, self.command.expected) = (self.action.clone(), self.expected.take());
        let outcome = self.submit(rest).await?;
        // After a repeat, the present version may have changes that the writer has not seen.
        let tag = match &outcome {
            Outcome::Created(it) | Outcome::Appended(it, _) => Some(version::tag(it, 0, it.tail)),
            _ => None,
        };
        let reply = match outcome {
            Outcome::Done => Reply::new(StatusCode::NO_CONTENT),
            Outcome::Created(stream) => created(StatusCode::CREATED, stream),
            Outcome::Exists(stream) if self.must_be_new => {
                return Err(stream.other_version().into());
            }
            Outcome::Exists(stream) => created(StatusCode::OK, stream),
            Outcome::Appended(stream, progress @ Some(_)) if has_data => {
                appended(StatusCode::OK, stream, progress)
            }
            Outcome::Appended(stream, progress) | Outcome::Repeated(stream, progress) => {
                appended(StatusCode::NO_CONTENT, stream, progress)
            }
            Outcome::Refused(refusal) => return Err(refusal.into()),
        };
        Ok(reply.with_some("etag", tag))
    }
}
