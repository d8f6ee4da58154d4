//! `loglog append --writer`: each line's number is its position under the writer's name. So a
//! repeated import continues behind the lines that the log has.

use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_cli_common::connect::{stop, stop_change};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::table::{counted, grouped, quoted};
use loglog_cli_common::tell;
use loglog_client::{AppendAtError, Client, NamedWriter};
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::Acknowledged;
use crate::input::Chunk;

/// A node that refuses at once is not asked more often.
const RETRY_WAIT: Duration = Duration::from_millis(100);

struct Import<'a> {
    name: &'a str,
    writer: NamedWriter,
    /// The lines so far that are in the log.
    lines: u64,
    /// Those of them that were there already, and of which the user was not told yet.
    skipped: u64,
    acknowledged: &'a mut Acknowledged,
}

/// With `may_be_cut`, the input is lines from a program that may have died in the middle of one.
pub(super) async fn run(
    client: &Client,
    name: &str,
    mut chunks: mpsc::Receiver<Result<Chunk, String>>,
    may_be_cut: bool,
    timeout: Duration,
    acknowledged: &mut Acknowledged,
) -> Outcome {
    let writer = client.writer(name).await.map_err(|error| stop(&error))?;
    let mut import = Import { name, writer, lines: 0, skipped: 0, acknowledged };
    while let Some(chunk) = chunks.recv().await {
        let Chunk { mut payloads, input_bytes } = chunk.map_err(Stop::failed)?;
        let is_cut = may_be_cut && with_newlines(&payloads) > input_bytes;
        payloads.truncate(payloads.len() - usize::from(is_cut));
        let (mut rest, mut moved_at) = (&payloads[..], Instant::now());
        while !rest.is_empty() {
            match import.step(rest).await {
                Ok(Some(count)) => (rest, moved_at) = (&rest[count..], Instant::now()),
                Ok(None) => return Err(import.other_input("another line at this number")),
                Err(AppendAtError::Failed(error))
                    if error.is_retryable() && moved_at.elapsed() < timeout =>
                {
                    sleep(RETRY_WAIT).await;
                }
                Err(error) => return Err(failed(&error)),
            }
        }
        if is_cut {
            return Err(Stop::failed(format!(
                "line {} has no newline, and was left out, since the input may have broken off. \
                 Run the command again with the whole input, or add the newline",
                grouped(import.lines + 1)
            )));
        }
    }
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
    /// Skips or appends some of the first `payloads`, and returns how many. `None` if the log has
    /// its lines from another input.
    async fn step(&mut self, payloads: &[Bytes]) -> Result<Option<usize>, AppendAtError> {
        let known = self.writer.last().unwrap_or(0) - self.lines;
        if known == 0 {
            let places = self.writer.append_run(payloads).await?;
            for (place, payload) in places.iter().zip(payloads) {
                self.acknowledged.take(place, payload.len());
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
        (self.lines, self.skipped) = (self.lines + count as u64, self.skipped + count as u64);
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
