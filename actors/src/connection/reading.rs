//! Reading: how a connection answers reads, from the memory that holds the log's end or
//! from the disk.
//!
//! Keeps:  an answer takes no more memory than there is for answers: then it is shorter, or sent
//!         from its file.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use actix::ActorFutureExt;
use actix::AsyncContext;
use actix::fut::wrap_future;
use bytes::Bytes;
use loglog_ingress::limits::client::OWN_BYTES;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::gather::Gather;
use loglog_proto::request::Read;
use loglog_proto::response::{Data, ResponseBody};
use loglog_proto::{Offset, RequestId};
use loglog_runtime::context::Ctx;
use loglog_storage::{Located, LogReader, ReadError, is_unreadable};

use super::Connection;
use super::disk_jobs::share_disk;
use super::reads::{Alarm, Step};
use super::services::unavailable;
use crate::log::read_waiters::Wait;

/// Bytes of the log's end that are copied on this thread at most. A worker costs more than such a
/// copy, and takes a core from the appends. Readers that lag further get workers, and so catch up.
const COPIED_BYTES: usize = 256 << 10;
/// From so many bytes on, what is read from the disk is sent from its file.
const FILE_BYTES: usize = 64 << 10;

/// Bytes of the log.
enum Found {
    Bytes(Bytes),
    /// The number of bytes to send from the segment file.
    File(usize),
}

impl Connection {
    pub(super) fn open_read(&mut self, id: RequestId, read: Read, gather: Option<Box<Gather>>) {
        let now = Instant::now();
        if let Some(longest) = self.reads.make_room(now) {
            self.look_at(longest);
        }
        let opened = self.reads.open(id, read, now);
        match opened.and_then(|()| gather.map_or(Ok(()), |it| self.reads.attach(id, it))) {
            Ok(()) => self.look_at(id),
            Err(refusal) => self.refuse(id, refusal),
        }
    }

    /// Looks where a new or woken read stands.
    pub(super) fn look_at(&mut self, id: RequestId) {
        let view = &self.services.state.view;
        if let Some(refusal) = view.contradiction() {
            self.reads.forget(id);
            return self.refuse(id, refusal);
        }
        let (start, committed) = (view.start(), view.committed());
        let is_current = view.is_current();
        match self.reads.look(id, (start, committed), is_current, Instant::now()) {
            None | Some(Step::Later) => {}
            Some(Step::Nothing) => {
                let data = Data { offset: committed, end: committed, bytes: Bytes::new() };
                self.reply(id, ResponseBody::Data(data));
            }
            Some(Step::Refuse(refusal)) => self.refuse(id, refusal),
        }
    }

    /// The log has grown, or the time of some reads is up.
    pub(super) fn wake_reads(&mut self, ctx: &Ctx<Self>) {
        for id in self.reads.woken(self.services.state.view.committed(), Instant::now()) {
            self.look_at(id);
        }
        self.set_alarm(ctx);
    }

    /// Has this connection woken when reads that wait are to be looked at.
    pub(super) fn set_alarm(&mut self, ctx: &Ctx<Self>) {
        let Some(Alarm { end, deadline }) = self.reads.alarm() else { return };
        let timeout = deadline.saturating_duration_since(Instant::now());
        let wait = Wait { client: self.client, connection: self.this(ctx), end, timeout };
        if self.thread.waiters.actor.tell(wait).is_err() {
            for id in self.reads.close_waiting() {
                self.refuse(id, unavailable());
            }
        }
    }

    /// Whether the next read could run.
    pub(super) fn can_read(&self) -> bool {
        let is_free = !self.is_reading && !self.is_yielding && self.reads.is_ready();
        is_free && self.outbox.as_ref().is_some_and(|outbox| !outbox.is_choked())
    }

    /// Runs the next read, if the client takes its replies. True if it is answered already: then
    /// there may be another.
    pub(super) fn read_next(&mut self, ctx: &mut Ctx<Self>) -> bool {
        if !self.can_read() {
            return false;
        }
        let Some(reader) = self.services.state.view.reader() else { return false };
        let Some((id, offset, limit, gather)) = self.reads.next() else { return false };
        let committed = self.services.state.view.committed();
        if let Some(gather) = gather {
            self.gather(id, gather, (limit, committed), reader, ctx);
            return false;
        }
        let there = usize::try_from((committed - offset).get()).unwrap_or(usize::MAX);
        let limit = limit.min(there);
        let room = self.outbox.as_mut().map_or(0, |outbox| outbox.room(limit));
        let found = if limit > room && room < FILE_BYTES {
            // It is better sent from its file than in small pieces.
            Ok(None)
        } else {
            reader.read_from_memory(offset, room, committed, COPIED_BYTES)
        };
        match found {
            Ok(Some(bytes)) => self.give(id, Data { offset, end: committed, bytes }),
            Ok(None) => {
                self.read_from_disk(id, (offset, limit, committed), reader, ctx);
                return false;
            }
            Err(error) => self.refuse(id, self.not_read(offset, error, ctx)),
        }
        true
    }

    fn give(&mut self, id: RequestId, data: Data) {
        self.services.state.measures.read(data.bytes.len());
        self.usage.bytes_read += data.bytes.len() as u64;
        self.reply(id, ResponseBody::Data(data));
    }

    /// Answers a read with what lies on the disk, off this thread.
    fn read_from_disk(
        &mut self,
        id: RequestId,
        (offset, limit, committed): (Offset, usize, Offset),
        reader: LogReader,
        ctx: &mut Ctx<Self>,
    ) {
        let Some(outbox) = &mut self.outbox else { return };
        let (takes_files, room) = (outbox.takes_files(), outbox.room(limit));
        outbox.reserve(room);
        let view = Arc::clone(&self.services.state.view);
        let read = move || {
            if takes_files {
                if room >= limit.min(FILE_BYTES)
                    && let Some(bytes) =
                        reader.read_from_memory(offset, room, committed, usize::MAX)?
                {
                    return Ok(Found::Bytes(bytes));
                }
                let least = FILE_BYTES.min(room);
                let is_worth_a_file =
                    |part: &Located| part.len >= least && part.file.os_file().is_some();
                if let Some(part) = reader.locate(offset, limit, committed)?.filter(is_worth_a_file)
                {
                    return Ok(Found::File(part.len));
                }
            }
            let len = room.max(OWN_BYTES).min(limit);
            share_disk(&view, || reader.read(offset, len, committed)).map(Found::Bytes)
        };
        self.answer_from_worker(
            id,
            (offset, committed),
            move || read().map_err(|it| (offset, it)),
            ctx,
        );
    }

    fn gather(
        &mut self,
        id: RequestId,
        gather: Box<Gather>,
        (limit, committed): (usize, Offset),
        reader: LogReader,
        ctx: &mut Ctx<Self>,
    ) {
        let (Some(outbox), Some(first)) = (&mut self.outbox, gather.ranges.first()) else { return };
        let (offset, room) = (first.start, outbox.room(limit));
        outbox.reserve(room);
        let (view, len) = (Arc::clone(&self.services.state.view), room.max(OWN_BYTES).min(limit));
        let read = move || {
            let read = || reader.gather(&gather.ranges, len, committed, gather.is_dense);
            share_disk(&view, read).map(Found::Bytes)
        };
        self.answer_from_worker(id, (offset, committed), read, ctx);
    }

    /// No other read of this connection runs meanwhile. An error of `read` names its offset.
    fn answer_from_worker(
        &mut self,
        id: RequestId,
        (offset, committed): (Offset, Offset),
        read: impl FnOnce() -> Result<Found, (Offset, ReadError)> + Send + 'static,
        ctx: &mut Ctx<Self>,
    ) {
        self.is_reading = true;
        let read = self.services.disk_jobs.run(self.owner, read);
        ctx.spawn(wrap_future::<_, Self>(read).map(move |result, connection, ctx| {
            connection.is_reading = false;
            if let Some(outbox) = &mut connection.outbox {
                outbox.reserve(0);
            }
            match result {
                Ok(Ok(Found::Bytes(bytes))) => {
                    connection.give(id, Data { offset, end: committed, bytes });
                }
                Ok(Ok(Found::File(len))) => {
                    connection.services.state.measures.read(len);
                    connection.usage.bytes_read += len as u64;
                    if let Some(outbox) = &mut connection.outbox {
                        outbox.push_file(id, (offset, committed), len);
                    }
                }
                Ok(Err((at, error))) => connection.refuse(id, connection.not_read(at, error, ctx)),
                Err(error) => {
                    connection.refuse(id, Refusal::new(Code::Internal, error.to_string()))
                }
            }
            connection.go_on(ctx);
        }));
    }

    /// The bytes of a file from `offset` on could not be sent.
    pub(super) fn note_unsent(&self, offset: Offset, error: &io::Error, ctx: &Ctx<Self>) {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, NotConnected, TimedOut};
        if matches!(error.kind(), BrokenPipe | ConnectionReset | NotConnected | TimedOut) {
            return slog::debug!(ctx.log(), "the client is gone"; "error" => %error);
        }
        slog::warn!(ctx.log(), "closed a client's connection: an answer could not be read whole";
            "error" => %error);
        if is_unreadable(error) {
            self.services.damage_check.check_unreadable(offset);
        }
    }

    fn not_read(&self, offset: Offset, error: ReadError, ctx: &Ctx<Self>) -> Refusal {
        let failure = match error {
            ReadError::Trimmed { start } => return Refusal::trimmed(offset, start),
            ReadError::BeyondEnd { end } => return Refusal::beyond_end(offset, end),
            ReadError::Io(failure) => failure,
        };
        if failure.is_shortage() {
            return Refusal::new(Code::Unavailable, format!("{failure}: try again shortly"));
        }
        slog::error!(ctx.log(), "cannot read the log";
            "offset" => offset.get(), "error" => %failure);
        if !is_unreadable(&failure.source) || self.services.identity.others().is_empty() {
            return Refusal::new(Code::Internal, failure.to_string());
        }
        self.services.damage_check.check_unreadable(offset);
        Refusal::new(Code::Unavailable, format!("{failure}: read from another node"))
    }
}
