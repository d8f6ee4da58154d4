//! `loglog append --writer`: each line's number is its position under the writer's name. So a
//! repeated import continues behind the lines that the log has, if their receipt fits its input.

use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_cli_common::connect::{stop, stop_change};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::table::{counted, grouped, quoted};
use loglog_cli_common::tell;
use loglog_client::{AppendAtError, Client, NamedWriter};
use loglog_ingress::rights::RECEIPT_INFIX;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::Acknowledged;
use super::receipt::{Receipts, SAVE_INTERVAL};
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

struct Import<'a> {
    name: &'a str,
    writer: NamedWriter,
    receipts: Receipts,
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
    timeout: Duration,
    acknowledged: &mut Acknowledged,
) -> Outcome {
    let writer = client.writer(name).await.map_err(|error| stop(&error))?;
    let receipts = Receipts::open(client, name, &writer).await.map_err(|error| stop(&error))?;
    let mut import = Import { name, writer, receipts, lines: 0, skipped: 0, acknowledged };
    let ended = import.take_all(chunks, unended, timeout).await?;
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
                Ok(Some(count)) => (rest, moved_at) = (&rest[count..], Instant::now()),
                Ok(None) => return Err(self.other_input("other lines up to this number")),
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
        // Skipped lines behind the last receipt count only once the last of them was compared.
        if self.skipped > 0 || !self.receipts.is_behind() {
            return;
        }
        if let Some(error) = self.receipts.save().await.err().filter(|it| !it.is_retryable()) {
            let say = || {
                tell!(
                    "loglog: a later run cannot check all of these lines, since the log does not \
                     keep their digest below the name {}: {error}",
                    quoted(&format!("{}{RECEIPT_INFIX}", self.name))
                );
            };
            self.acknowledged.bar.suspend(say);
        }
    }

    /// Skips or appends some of the first `payloads`, and returns how many. `None` if the log has
    /// its lines from another input.
    async fn step(&mut self, payloads: &[Bytes]) -> Result<Option<usize>, AppendAtError> {
        let known = self.writer.last().unwrap_or(0) - self.lines;
        if known == 0 {
            let places = self.writer.append_run(payloads).await?;
            for (place, payload) in places.iter().zip(payloads) {
                self.acknowledged.take(place, payload.len());
                self.receipts.take(payload);
            }
            self.acknowledged.flush();
            self.lines += places.len() as u64;
            return Ok(Some(places.len()));
        }
        let count = payloads.len().min(usize::try_from(known).unwrap_or(usize::MAX));
        let is_last = count as u64 == known;
        let is_same = match is_last {
            true => self.writer.may_end_with(&payloads[count - 1]).await?,
            false => Some(true),
        };
        let Some(is_same) = is_same else {
            sleep(RETRY_WAIT).await;
            return Ok(Some(0));
        };
        for payload in &payloads[..count] {
            (self.lines, self.skipped) = (self.lines + 1, self.skipped + 1);
            if !self.receipts.take(payload) {
                return Ok(None);
            }
        }
        self.acknowledged.bar.inc(with_newlines(&payloads[..count]));
        if is_last && is_same {
            let lines = counted(std::mem::take(&mut self.skipped), "line", "lines");
            let name = quoted(self.name);
            let say = || tell!("loglog: skipped {lines} that the log has from writer {name}");
            self.acknowledged.bar.suspend(say);
        }
        Ok(is_same.then_some(count))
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
