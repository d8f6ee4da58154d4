//! Prints the offsets of what is acknowledged, and shows the progress.

use std::fmt::Display;
use std::time::Instant;

use indicatif::ProgressBar;
use loglog::units::about_bytes;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::table::counted;
use loglog_cli_common::{signals, tell};
use loglog_client::Appended;
use loglog_proto::Offset;

/// What is known to be in the log.
pub(crate) struct Acknowledged {
    /// `None` if nothing is to be printed, if nobody reads it any more, or after a failure.
    output: Option<Output>,
    /// Why not all offsets were printed, if somebody wanted them.
    unprinted: Option<String>,
    pub(crate) bar: ProgressBar,
    began: Instant,
    entries: u64,
    payload_bytes: u64,
    end: Option<Offset>,
}

impl Acknowledged {
    pub(super) fn new(bar: ProgressBar, print: bool) -> Self {
        let output = print.then(Output::new);
        Self {
            output,
            unprinted: None,
            bar,
            began: Instant::now(),
            entries: 0,
            payload_bytes: 0,
            end: None,
        }
    }

    pub(super) fn take(&mut self, appended: &Appended, length: usize) {
        self.end = Some(appended.end);
        self.take_at(appended.offset, length);
    }

    pub(crate) fn take_at(&mut self, place: impl Display, length: usize) {
        self.entries += 1;
        self.payload_bytes += length as u64;
        // Each line also has a newline in the input.
        self.bar.inc(length as u64 + 1);
        self.print(|output| output.line(place));
    }

    pub(crate) fn flush(&mut self) {
        self.print(Output::flush);
    }

    fn print(&mut self, print: impl FnOnce(&mut Output) -> Outcome) {
        // A slow reader must not use up the time in which the command can say where it has stopped.
        if signals::is_late() && self.output.take().is_some() {
            self.bar.suspend(|| tell!("loglog: no time is left to print further offsets"));
            self.unprinted = Some("interrupted before all offsets were printed".to_owned());
        }
        let Some(output) = &mut self.output else { return };
        if let Err(stop) = print(output) {
            self.output = None;
            if let Stop::Failure(_, why) = stop {
                self.unprinted = Some(why);
            }
        }
    }

    /// An error if offsets could not be printed: a script must not take them for not appended.
    pub(crate) fn unprinted(&self) -> Outcome {
        self.unprinted.as_ref().map_or(Ok(()), |why| Err(Stop::new(Exit::Unknown, why)))
    }

    pub(crate) fn finish(&mut self, [one, many]: [&str; 2]) {
        self.flush();
        if !self.bar.is_hidden() {
            self.bar.finish_and_clear();
            tell!(
                "{}, {}, in {:.1} s",
                counted(self.entries, one, many),
                about_bytes(self.payload_bytes),
                self.began.elapsed().as_secs_f64()
            );
        }
    }

    /// Describes, before an error message, what is in the log all the same.
    pub(super) fn words(&self) -> String {
        match self.end {
            None => String::new(),
            Some(end) => {
                format!(
                    "the first {} in the log, up to offset {end}; then: ",
                    counted(self.entries, "entry is", "entries are")
                )
            }
        }
    }
}
