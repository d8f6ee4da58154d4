//! Reads a named writer's lines back from the log, to compare those that no receipt covers.

use bytes::Bytes;
use loglog_client::{Client, Entries, Error, Offset, WriterId};

/// By so many entries at a time the search for a line goes back from the end of the log.
const SEARCH_STEP: u64 = 16_384;

/// The lines of one writer, which are asked for in rising order.
pub(super) struct Imported {
    client: Client,
    writer: WriterId,
    /// No line that will be asked for begins before this offset.
    at: Option<Offset>,
    /// Continues at `at`.
    entries: Option<Entries>,
}

impl Imported {
    pub(super) const fn new(client: Client, writer: WriterId) -> Self {
        Self { client, writer, at: None, entries: None }
    }

    /// Notes that all further lines lie behind `end`.
    pub(super) fn skip_to(&mut self, end: Offset) {
        (self.at, self.entries) = (Some(end), None);
    }

    /// The line with this number, or `None` if the log no longer has it.
    pub(super) async fn line(&mut self, number: u64) -> Result<Option<Bytes>, Error> {
        // A reader ends where the log ended when it began, and another import may have gone on.
        if let Some(entries) = self.entries.take()
            && let Some(line) = self.read(entries, number).await?
        {
            return Ok(Some(line));
        }
        if self.at.is_none() {
            self.at = self.search(number).await?;
        }
        let Some(at) = self.at else { return Ok(None) };
        self.read(self.client.entries(at..), number).await
    }

    async fn read(&mut self, mut entries: Entries, number: u64) -> Result<Option<Bytes>, Error> {
        while let Some(entry) = entries.next().await.transpose()? {
            self.at = Some(entry.end);
            if entry.writer == self.writer && entry.sequence.get() >= number {
                self.entries = Some(entries);
                return Ok((entry.sequence.get() == number).then_some(entry.payload));
            }
        }
        Ok(None)
    }

    /// An offset at or shortly before this line. It searches from the end, since lines without a
    /// receipt are the writer's newest.
    async fn search(&self, number: u64) -> Result<Option<Offset>, Error> {
        let mut ends = self.client.ends().await?;
        loop {
            let begin = self.client.tail_start_before(ends, SEARCH_STEP).await?;
            if begin >= ends.end {
                return Ok(None);
            }
            let mut entries = self.client.entries(begin..ends.end);
            while let Some(entry) = entries.next().await.transpose()? {
                if entry.writer == self.writer && entry.sequence.get() <= number {
                    return Ok(Some(entry.offset));
                }
            }
            ends.end = begin;
        }
    }
}
