//! Receipts of imports: the digest of the first lines that a writer has appended.
//!
//! A receipt is a name, `WRITER/imported/LINES-ID-DIGEST`, since names outlive trims. It is saved
//! after its lines are committed, so it never covers a line that the log lacks.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use loglog_client::{Client, Error, NamedWriter};
use loglog_ingress::rights::RECEIPT_INFIX;
use sha2::{Digest as _, Sha256};

/// Each receipt costs two entries. After a kill, the lines of so long may be without one.
pub(super) const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// Whether `name` is a receipt of the writer that is called `writer`. A copier's receipts have the
/// form of an import's, or name a log that its entries came from.
pub(crate) fn is_receipt_of(writer: &str, name: &str) -> bool {
    Receipt::parse(writer, name).is_some()
        || name.starts_with(&format!("{writer}{RECEIPT_INFIX}from-"))
}

struct Receipt {
    name: String,
    lines: u64,
    /// The low half of the writer's id, which changes if its name is released and given again.
    id: u32,
}

impl Receipt {
    fn parse(writer: &str, name: &str) -> Option<Self> {
        let fields = name.strip_prefix(writer)?.strip_prefix(RECEIPT_INFIX)?;
        let [lines, id, digest] = fields.split('-').collect::<Vec<_>>()[..] else { return None };
        u64::from_str_radix(digest, 16).ok()?;
        let (lines, id) = (lines.parse().ok()?, u32::from_str_radix(id, 16).ok()?);
        Some(Self { name: name.to_owned(), lines, id })
    }
}

/// Follows an input line by line, compares it with the receipts in the log, and saves new ones.
pub(super) struct Receipts {
    client: Client,
    writer: String,
    id: u32,
    lines: u64,
    digest: Sha256,
    /// Those that this run has found or saved, and not released yet. The newest is first.
    kept: Vec<Receipt>,
    saved_at: Option<Instant>,
    is_refused: bool,
}

impl Receipts {
    pub(super) async fn open(client: &Client, name: &str, of: &NamedWriter) -> Result<Self, Error> {
        let names = client.names().await?;
        let mut kept: Vec<_> =
            names.iter().filter_map(|it| Receipt::parse(name, &it.name)).collect();
        kept.sort_by_key(|it| Reverse(it.lines));
        Ok(Self {
            client: client.clone(),
            writer: name.to_owned(),
            id: u32::try_from(of.id().get() & u64::from(u32::MAX)).expect("it has 32 bits"),
            lines: 0,
            digest: Sha256::new(),
            kept,
            saved_at: None,
            is_refused: false,
        })
    }

    /// Takes the input's next line. False if a receipt shows that the log has other lines.
    pub(super) fn take(&mut self, line: &[u8]) -> bool {
        self.digest.update((line.len() as u64).to_le_bytes());
        self.digest.update(line);
        self.lines += 1;
        let mut ending_here = self.valid().filter(|it| it.lines == self.lines);
        ending_here.all(|it| it.name == self.next_name())
    }

    /// Whether lines have been taken that no receipt covers, and one may be saved for them.
    pub(super) fn is_behind(&self) -> bool {
        !self.is_refused && self.lines > self.covered()
    }

    /// How many of the first lines a receipt covers.
    pub(super) fn covered(&self) -> u64 {
        self.valid().map(|it| it.lines).max().unwrap_or(0)
    }

    pub(super) fn is_due(&self) -> bool {
        self.is_behind() && self.saved_at.is_none_or(|at| at.elapsed() >= SAVE_INTERVAL)
    }

    /// Saves a receipt for the lines so far, which must all be in the log, and releases older ones.
    /// After a refusal no other is tried.
    pub(super) async fn save(&mut self) -> Result<(), Error> {
        self.saved_at = Some(Instant::now());
        let replaced = self.replace().await;
        replaced.inspect_err(|error| self.is_refused = !error.is_retryable())
    }

    /// Begins with a release, so that a client whose releases are refused leaves at most two names.
    async fn replace(&mut self) -> Result<(), Error> {
        self.release_older().await?;
        let name = self.next_name();
        self.client.writer(&name).await?;
        self.kept.insert(0, Receipt { name, lines: self.lines, id: self.id });
        self.release_older().await
    }

    async fn release_older(&mut self) -> Result<(), Error> {
        while let [_, .., older] = &self.kept[..] {
            self.client.release(&older.name).await?;
            self.kept.pop();
        }
        Ok(())
    }

    fn valid(&self) -> impl Iterator<Item = &Receipt> {
        self.kept.iter().filter(|it| it.id == self.id)
    }

    fn next_name(&self) -> String {
        let digest = self.digest.clone().finalize();
        let digest = u64::from_be_bytes(*digest.first_chunk().expect("it has 32 bytes"));
        format!("{}{RECEIPT_INFIX}{}-{:08x}-{digest:016x}", self.writer, self.lines, self.id)
    }
}
