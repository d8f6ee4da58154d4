//! An archiver's cursor, which keeps the log from where the archive may lack it (S44).

use std::time::Duration;

use loglog_client::{Client, Error};
use loglog_proto::archives::{is_position, position_name_in_0_3};
use loglog_proto::{NodeId, Offset, urls};
use tokio::time::Instant;

/// An operator or another archiver may change the cursor, so it is looked up after this time.
const TRUSTED_FOR: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Position {
    log: Client,
    name: String,
    /// Where it stood, and when that was seen.
    seen: Option<(Offset, Instant)>,
    /// What 0.3.0 has called it, until the names of that release are looked for.
    old_name: Option<String>,
}

/// Saves a new position at the log's start, and returns where it stands. That needs no store, so no
/// trim passes an archive whose store has never answered.
///
/// # Errors
/// The log fails.
pub async fn save_position(log: &Client, name: &str) -> Result<Offset, Error> {
    if let Some(saved) = log.look_up_cursor(name).await? {
        return Ok(saved);
    }
    let start = log.ends().await?.start;
    log.set_cursor(name, start).await.map(|()| start)
}

impl Position {
    pub(crate) fn new(log: Client, name: String, url: &str, node: Option<NodeId>) -> Self {
        let old_name = is_position(&name).then(|| position_name_in_0_3(url, node));
        Self { log, name, seen: None, old_name }
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Where it was seen last.
    pub(crate) fn at(&self) -> Option<Offset> {
        self.seen.map(|(at, _)| at)
    }

    /// Looks it up if that was not done lately. A position that is missing is saved again.
    pub(crate) async fn refresh(&mut self) -> Result<(), Error> {
        if is_position(&self.name) && self.seen.is_none_or(|(_, at)| at.elapsed() > TRUSTED_FOR) {
            self.seen = Some((save_position(&self.log, &self.name).await?, Instant::now()));
        }
        Ok(())
    }

    pub(crate) async fn look_up(&self) -> Result<Option<Offset>, Error> {
        self.log.look_up_cursor(&self.name).await
    }

    pub(crate) async fn set(&mut self, offset: Offset) -> Result<(), Error> {
        self.log.set_cursor(&self.name, offset).await?;
        self.note(offset);
        Ok(())
    }

    pub(crate) fn note(&mut self, offset: Offset) {
        self.seen = Some((offset, Instant::now()));
    }

    /// Releases, once, what 0.3.0 has saved for this archive under other names: they would hold the
    /// log for ever. One of them may have the URL's credentials.
    pub(crate) async fn release_old_names(&mut self) -> Result<(), Error> {
        let Some(old) = self.old_name.take() else { return Ok(()) };
        for it in self.log.names().await? {
            let is_own = it.name == old || urls::without_secret(&it.name) == self.name;
            if is_own && it.name != self.name {
                self.log.release(&it.name).await?;
            }
        }
        Ok(())
    }
}
