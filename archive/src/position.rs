//! An archiver's cursor, which keeps the log from where the archive may lack it (S44).

use std::time::Duration;

use loglog_client::{Client, Error, Name};
use loglog_proto::archives::{is_position, once_name, position_name_in_0_3};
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
    /// Other names under which a cursor of this archive may stand, until they are looked for.
    other_names: Vec<String>,
    /// Those that are there, and may not be released. They move with it.
    followers: Vec<String>,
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
        let others =
            is_position(&name).then(|| vec![position_name_in_0_3(url, node), once_name(url)]);
        Self {
            log,
            name,
            seen: None,
            other_names: others.unwrap_or_default(),
            followers: Vec::new(),
        }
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
        for name in &self.followers {
            self.log.set_cursor(name, offset).await?;
        }
        Ok(())
    }

    pub(crate) fn note(&mut self, offset: Offset) {
        self.seen = Some((offset, Instant::now()));
    }

    /// Releases, once, the cursors that a single run or 0.3.0 has left for this archive, since they
    /// would hold the log. One of them may have the URL's credentials.
    pub(crate) async fn release_old_names(&mut self) -> Result<(), Error> {
        if self.other_names.is_empty() {
            return Ok(());
        }
        let mut followers = Vec::new();
        for Name { name, .. } in self.log.names().await? {
            if name != self.name
                && (self.other_names.contains(&name) || urls::without_secret(&name) == self.name)
            {
                match self.log.release(&name).await {
                    Err(error) if !error.is_retryable() => followers.push(name),
                    released => released?,
                }
            }
        }
        (self.other_names, self.followers) = (Vec::new(), followers);
        Ok(())
    }
}
