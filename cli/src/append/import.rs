//! `loglog append --writer`: each line's number is its position under the writer's name. So a
//! repeated import continues behind the lines that the log has. It compares each of them with its
//! input, by a receipt or else by reading it.

use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_cli_common::connect::{stop, stop_change};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::table::{counted, grouped, quoted};
use loglog_cli_common::tell;
use loglog_client::{AppendAtError, Client, Error, NamedWriter};
use loglog_ingress::rights::RECEIPT_INFIX;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::imported::Imported;
use super::receipt::{Receipts, SAVE_INTERVAL};
use super::{Acknowledged, Args};
use crate::input::Chunk;

/// A node that refuses at once is not asked more often.
const RETRY_WAIT: Duration = Duration::from_millis(100);

/// What becomes of a last line without a newline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unended {
    /// It is whole.
    Appended,
    /// The input is a file, whose writer may be in the middle of that line.
    MayGrow,
    /// The input comes from a program, which may have died in the middle of that line.
    MayBeCut,
}

/// What has become of the next lines of the input.
enum Step {
    /// So many are in the log.
    Done(usize),
    /// The log has its lines from another input.
    Differs,
    /// The log has a line with the next number, and this is why it cannot be compared.
    Unknown(String),
}

struct Import<'a> {
    name: &'a str,
    writer: NamedWriter,
    receipts: Receipts,
    imported: Imported,
    /// Whether the user vouches for the lines that cannot be read.
    is_same_input: bool,
    /// The lines up to this number cannot be read, and are skipped on the user's word.
    vouched_to: u64,
    /// The lines so far that are in the log.
    lines: u64,
    /// Those of them that were there already, and of which the user was not told yet.
    skipped: u64,
    acknowledged: &'a mut Acknowledged,
}

pub(super) async fn run(
    client: &Client,
    name: &str,
    chunks: mpsc::Receiver<Result<Chunk, String>>,
    unended: Unended,
    args: &Args,
    acknowledged: &mut Acknowledged,
) -> Outcome {
    let writer = client.writer(name).await.map_err(|error| stop(&error))?;
    let receipts = Receipts::open(client, name, &writer).await.map_err(|error| stop(&error))?;
    let imported = Imported::new(client.clone(), writer.id());
    let mut import = Import {
        name,
        writer,
        receipts,
        imported,
        is_same_input: args.same_input,
        vouched_to: 0,
        lines: 0,
        skipped: 0,
        acknowledged,
    };
    let ended = import.take_all(chunks, unended, args.timeout).await?;
    import.save_receipt().await;
    ended?;
    match import.writer.last().filter(|last| *last > import.lines) {
        Some(last) => Err(import.other_input(&format!("{} lines", grouped(last)))),
        None => Ok(()),
    }
}

fn with_newlines(lines: &[Bytes]) -> u64 {
    lines.iter().map(|it| it.len() as u64 + 1).sum()
}

fn failed(error: &AppendAtError) -> Stop {
    let stop = match error {
        AppendAtError::Failed(error) => stop_change(error),
        error => Stop::failed(error.to_string()),
    };
    match stop {
        Stop::Failure(exit @ (Exit::Unknown | Exit::Unavailable), why) => {
            Stop::new(exit, format!("{why}. Run the same command again: it doubles no line"))
        }
        stop => stop,
    }
}

impl Import<'_> {
    /// Fails if the log does, or has another input. The inner outcome says how the input has ended.
    async fn take_all(
        &mut self,
        mut chunks: mpsc::Receiver<Result<Chunk, String>>,
        unended: Unended,
        timeout: Duration,
    ) -> Outcome<Outcome> {
        loop {
            let chunk = tokio::select! {
                chunk = chunks.recv() => chunk,
                () = sleep(SAVE_INTERVAL), if self.receipts.is_behind() => {
                    self.save_receipt().await;
                    continue;
                }
            };
            let Chunk { mut payloads, input_bytes } = match chunk {
                Some(Ok(chunk)) => chunk,
                Some(Err(why)) => return Ok(Err(Stop::failed(why))),
                None => return Ok(Ok(())),
            };
            let is_imported = self.writer.last() >= Some(self.lines + payloads.len() as u64);
            let is_held_back = with_newlines(&payloads) > input_bytes
                && match unended {
                    Unended::Appended => false,
                    Unended::MayGrow => !is_imported,
                    Unended::MayBeCut => true,
                };
            payloads.truncate(payloads.len() - usize::from(is_held_back));
            self.take(&payloads, timeout).await?;
            if is_held_back {
                let cause = match unended {
                    Unended::MayGrow => "the file may still be written",
                    _ => "the input may have broken off",
                };
                return Ok(Err(Stop::failed(format!(
                    "line {} has no newline, and was held back, since {cause}. The next run \
                     appends it once it has a newline. If the input is whole, run the command \
                     again with --finished",
                    grouped(self.lines + 1)
                ))));
            }
        }
    }

    async fn take(&mut self, mut rest: &[Bytes], timeout: Duration) -> Outcome {
        let mut moved_at = Instant::now();
        while !rest.is_empty() {
            match self.step(rest).await {
                Ok(Step::Done(count)) => (rest, moved_at) = (&rest[count..], Instant::now()),
                Ok(Step::Differs) => return Err(self.other_input("other lines up to this number")),
                Ok(Step::Unknown(why)) => return Err(self.unknown_input(&why)),
                Err(AppendAtError::Failed(error))
                    if error.is_retryable() && moved_at.elapsed() < timeout =>
                {
                    sleep(RETRY_WAIT).await;
                }
                Err(error) => return Err(failed(&error)),
            }
            if self.receipts.is_due() {
                self.save_receipt().await;
            }
        }
        Ok(())
    }

    /// The import goes on without a receipt, as it does for a client that may not save one.
    async fn save_receipt(&mut self) {
        // Lines that the user vouches for get no receipt while the input may still be too short.
        if self.skipped > 0 || !self.receipts.is_behind() {
            return;
        }
        if let Some(error) = self.receipts.save().await.err().filter(|it| !it.is_retryable()) {
            let say = || {
                tell!(
                    "loglog: a later run must read these lines from the log, since that does not \
                     keep their digest below the name {}: {error}",
                    quoted(&format!("{}{RECEIPT_INFIX}", self.name))
                );
            };
            self.acknowledged.bar.suspend(say);
        }
    }

    /// Skips or appends some of the first `payloads`.
    async fn step(&mut self, payloads: &[Bytes]) -> Result<Step, AppendAtError> {
        if self.writer.last().unwrap_or(0) > self.lines {
            return Ok(self.skip(&payloads[0]).await?);
        }
        let places = self.writer.append_run(payloads).await?;
        for (place, payload) in places.iter().zip(payloads) {
            self.acknowledged.take(place, payload.len());
            self.receipts.take(payload);
            self.imported.skip_to(place.end);
        }
        self.acknowledged.flush();
        self.lines += places.len() as u64;
        Ok(Step::Done(places.len()))
    }

    /// Compares the next line, whose number the log has. If a receipt covers it, a difference
    /// shows at the receipt's last line, which is before anything is appended.
    async fn skip(&mut self, line: &Bytes) -> Result<Step, Error> {
        let (number, last) = (self.lines + 1, self.writer.last().unwrap_or(0));
        let mut is_same = true;
        if number > self.receipts.covered().max(self.vouched_to) {
            match self.imported.line(number).await {
                Ok(Some(found)) => is_same = found == line,
                Err(error) if error.is_retryable() => return Err(error),
                _ if self.is_same_input => self.vouched_to = last,
                Ok(None) => return Ok(Step::Unknown("the log has trimmed it".to_owned())),
                Err(error) => return Ok(Step::Unknown(error.to_string())),
            }
        }
        (self.lines, self.skipped) = (number, self.skipped + 1);
        if !is_same || !self.receipts.take(line) {
            return Ok(Step::Differs);
        }
        self.acknowledged.bar.inc(line.len() as u64 + 1);
        if number == last {
            let lines = counted(std::mem::take(&mut self.skipped), "line", "lines");
            let name = quoted(self.name);
            let say = || tell!("loglog: skipped {lines} that the log has from writer {name}");
            self.acknowledged.bar.suspend(say);
        }
        Ok(Step::Done(1))
    }

    fn unknown_input(&self, why: &str) -> Stop {
        Stop::failed(format!(
            "stopped before line {} of the input. Writer {} has appended a line with that number, \
             which has no digest and cannot be read: {why}. Run the command with the permission \
             read, and with an archive in --endpoints if the line is trimmed. If you are sure that \
             the first {} lines are those in the log, run it once with --same-input. For another \
             input, choose a new name",
            grouped(self.lines + 1),
            quoted(self.name),
            grouped(self.writer.last().unwrap_or(0))
        ))
    }

    fn other_input(&self, found: &str) -> Stop {
        Stop::failed(format!(
            "stopped after line {} of the input, since writer {} has appended {found}. A name is \
             for one input, which may only grow: choose a new name for another input, or \
             give this one the lines that the log has",
            grouped(self.lines),
            quoted(self.name)
        ))
    }
}
