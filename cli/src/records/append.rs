//! Appends an input to a topic or a stream, and says after a failure how to go on.
//!
//! A request is repeated without doubling its records. A second run of the command cannot know of
//! the first, so its messages say what would be doubled.

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::signals;
use loglog_cli_common::table::grouped;
use loglog_cli_common::tell;

use super::lines::{Draft, Lines};
use crate::append::acknowledged::Acknowledged;
use crate::target::{Appending, Target};

/// A request is sent once it has so many bytes. A larger one is no faster.
pub(super) const REQUEST_BYTES: usize = 1 << 20;

/// Where a record comes from.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub(super) line: u64,
    pub(super) length: usize,
}

/// The part of the input that is acknowledged.
pub(super) struct Tally<'a> {
    acknowledged: &'a mut Acknowledged,
    last_line: u64,
}

impl Tally<'_> {
    pub(super) fn take(&mut self, place: impl std::fmt::Display, origin: Origin) {
        self.acknowledged.take_at(place, origin.length);
        self.last_line = origin.line;
    }
}

pub(super) enum Added {
    Yes,
    /// The next request is full, and must be sent first.
    NotYet,
}

/// A topic or a stream.
pub(super) trait Destination {
    /// What it is called, if it had records before this run.
    fn name_if_used(&self) -> Option<String>;

    /// What the user should know at the end.
    fn last_words(&self) -> Option<String> {
        None
    }

    /// Adds a record to the next request. The error follows the words "line N".
    fn add(&mut self, draft: &Draft<'_>, origin: Origin) -> Result<Added, String>;

    /// Sends the next request. It may return before that is acknowledged.
    async fn send(&mut self, tally: &mut Tally<'_>) -> Outcome;

    /// Waits until all requests that were sent are acknowledged.
    async fn settle(&mut self, tally: &mut Tally<'_>) -> Outcome;
}

pub(super) async fn run(
    mut to: impl Destination,
    target: &Target,
    wish: &mut Appending,
) -> Outcome {
    if let Some(name) = to.name_if_used().filter(|_| wish.is_file) {
        let say = || {
            tell!("loglog: {name} is not empty. If it has this file already, this may double it");
        };
        wish.acknowledged.bar.suspend(say);
    }
    let Appending { chunks, shape, key, headers, acknowledged, .. } = wish;
    let (key, key_separator) = (key.as_deref(), target.key_separator.as_deref());
    let mut lines = Lines { shape: *shape, key_separator, key, headers, has_warned: false };
    let (mut tally, mut line) = (Tally { acknowledged, last_line: 0 }, 0);
    // The outer error is the gateway's, and the inner one the input's.
    let feeding = async {
        loop {
            if chunks.is_empty() {
                to.send(&mut tally).await?;
                to.settle(&mut tally).await?;
            }
            tally.acknowledged.flush();
            // After a signal the requests in flight are settled, also without printed offsets.
            if !signals::is_asked() {
                tally.acknowledged.unprinted()?;
            }
            let chunk = tokio::select! {
                biased;
                () = signals::asked() => return Ok(Err("interrupted".to_owned())),
                chunk = chunks.recv() => chunk,
            };
            let chunk = match chunk {
                Some(Ok(chunk)) => chunk,
                Some(Err(why)) => return Ok(Err(why)),
                None => return Ok(Ok(())),
            };
            for bytes in &chunk.payloads {
                if signals::is_asked() {
                    return Ok(Err("interrupted".to_owned()));
                }
                line += 1;
                let origin = Origin { line, length: bytes.len() };
                let is_only = line == 1 && chunk.input_bytes == bytes.len() as u64;
                let wrong = |why| Ok::<_, Stop>(Err(format!("line {} {why}", grouped(line))));
                let draft = match lines.draft(bytes, is_only) {
                    Ok(Some(draft)) => draft,
                    Ok(None) => continue,
                    Err(why) => return wrong(why),
                };
                loop {
                    match to.add(&draft, origin) {
                        Ok(Added::Yes) => break,
                        Ok(Added::NotYet) => to.send(&mut tally).await?,
                        Err(why) => return wrong(why),
                    }
                }
            }
        }
    };
    signals::listen();
    // After a signal the requests in flight may end, so that the last line is known.
    let too_late = async || {
        signals::overdue().await;
        Stop::new(Exit::Unknown, "interrupted")
    };
    let fed = tokio::select! {
        fed = feeding => fed,
        stop = too_late() => Err(stop),
    };
    let finishing = async {
        let input = fed?;
        to.send(&mut tally).await?;
        to.settle(&mut tally).await?;
        input.map_err(Stop::failed)
    };
    let outcome = tokio::select! {
        biased;
        outcome = finishing => outcome,
        stop = too_late() => Err(stop),
    };
    if let Some(words) = to.last_words() {
        tally.acknowledged.bar.suspend(|| tell!("loglog: {words}"));
    }
    tally.acknowledged.finish(["record", "records"]);
    outcome.and(tally.acknowledged.unprinted()).map_err(|stop| advised(stop, tally.last_line))
}

/// Adds to a failure what is appended, and how to go on.
fn advised(stop: Stop, last_line: u64) -> Stop {
    let Stop::Failure(exit, mut message) = stop else { return stop };
    if last_line > 0 {
        message += &format!(
            ". This run's input is appended up to its line {}, which a second run would double. \
             `tail -n +{}` of the same input gives the rest",
            grouped(last_line),
            last_line + 1
        );
    }
    if exit == Exit::Unknown {
        message += ". Some of the next lines may be appended, and may be doubled if you go on: \
            look at the last records first";
    }
    Stop::new(exit, message)
}
