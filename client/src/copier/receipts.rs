//! Remembers in the target which history of the source was copied (S45).
//!
//! A receipt is a name, `WRITER/imported/OFFSET-ID-TERM`, for a copied entry. Terms are drawn at
//! random, so a source that was put back to before that entry never has the same term there again.

use std::convert::Infallible;
use std::future::pending;

use loglog_proto::{Offset, TermTag};
use tokio::sync::{Mutex, OnceCell, watch};
use tokio::time::sleep;

use super::{CopyError, SAVE_INTERVAL};
use crate::client::Client;
use crate::error::Error;
use crate::history::has_entry;
use crate::names::NamedWriter;
use crate::read::Entry;

/// Between a writer's name and its receipts. Nodes let the writer's owner set and release those.
pub(super) const INFIX: &str = "/imported/";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Receipt {
    offset: Offset,
    /// The low half of the writer's id, which changes if its name is released and given again.
    id: u32,
    term: TermTag,
}

impl Receipt {
    pub(super) fn new(writer: &NamedWriter, entry: &Entry) -> Self {
        Self { offset: entry.offset, id: low_half(writer), term: entry.term }
    }

    fn parse(writer: &str, name: &str) -> Option<Self> {
        let fields = name.strip_prefix(writer)?.strip_prefix(INFIX)?;
        let [offset, id, term] = fields.split('-').collect::<Vec<_>>()[..] else { return None };
        let hex = |text| u32::from_str_radix(text, 16).ok();
        let offset = Offset::new(offset.parse().ok()?);
        Some(Self { offset, id: hex(id)?, term: TermTag::new(hex(term)?) })
    }

    fn name(self, writer: &str) -> String {
        format!("{writer}{INFIX}{}-{:08x}-{:08x}", self.offset.get(), self.id, self.term.get())
    }
}

fn low_half(writer: &NamedWriter) -> u32 {
    u32::try_from(writer.id().get() & u64::from(u32::MAX)).expect("it has 32 bits")
}

/// The receipts of one writer.
#[derive(Debug)]
pub(super) struct Receipts {
    target: Client,
    writer: String,
    /// Those that the target had when this copier began, the newest last.
    found: OnceCell<Vec<Receipt>>,
    /// Those that the target may have now, the newest last.
    kept: Mutex<Vec<Receipt>>,
    /// For the last entry that the target has acknowledged to this copier.
    newest: watch::Sender<Option<Receipt>>,
}

impl Receipts {
    pub(super) fn new(target: Client, writer: String) -> Self {
        let (found, kept, newest) = Default::default();
        Self { target, writer, found, kept, newest }
    }

    /// Fails if `source` lacks an entry that `writer` has copied from it.
    pub(super) async fn check(
        &self,
        source: &Client,
        writer: &NamedWriter,
    ) -> Result<(), CopyError> {
        let found = self.found.get_or_try_init(|| self.list()).await.map_err(CopyError::Target)?;
        let newest = *self.newest.borrow();
        if let Some(receipt) = found.iter().chain(&newest).rfind(|it| it.id == low_half(writer))
            && !has_entry(source, receipt.offset, receipt.term).await.map_err(CopyError::Source)?
        {
            return Err(CopyError::Source(Error::OtherHistory { offset: receipt.offset }));
        }
        Ok(())
    }

    async fn list(&self) -> Result<Vec<Receipt>, Error> {
        let names = self.target.names().await?;
        let mut found: Vec<_> =
            names.iter().filter_map(|it| Receipt::parse(&self.writer, &it.name)).collect();
        found.sort_by_key(|it| it.offset);
        self.kept.lock().await.clone_from(&found);
        Ok(found)
    }

    /// Notes an entry that the target has acknowledged.
    pub(super) fn note(&self, receipt: Receipt) {
        self.newest.send_replace(Some(receipt));
    }

    /// Saves what is noted, until the target refuses that. The copy goes on without receipts, since
    /// the target also compares the last payload (S28).
    pub(super) async fn keep_saving(&self) -> Infallible {
        let mut newest = self.newest.subscribe();
        loop {
            // Cannot fail: `self` owns the sender.
            let _ = newest.changed().await;
            match self.save().await {
                Ok(()) => {}
                Err(error) if error.is_retryable() => newest.mark_changed(),
                Err(_) => pending::<()>().await,
            }
            sleep(SAVE_INTERVAL).await;
        }
    }

    /// Begins with a release, so that a copier whose releases fail leaves at most two names.
    pub(super) async fn save(&self) -> Result<(), Error> {
        let Some(receipt) = *self.newest.borrow() else { return Ok(()) };
        let mut kept = self.kept.lock().await;
        if kept.last() != Some(&receipt) {
            self.release_older(&mut kept).await?;
            kept.retain(|it| *it != receipt);
            kept.push(receipt);
        }
        if let Err(error) = self.target.writer(&receipt.name(&self.writer)).await {
            // The older one may be the only one in the target, so it must not be released first.
            kept.rotate_right(1);
            return Err(error);
        }
        self.release_older(&mut kept).await
    }

    async fn release_older(&self, kept: &mut Vec<Receipt>) -> Result<(), Error> {
        while let [older, _, ..] = kept[..] {
            self.target.release(&older.name(&self.writer)).await?;
            kept.remove(0);
        }
        Ok(())
    }
}
