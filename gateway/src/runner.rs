//! The life cycle of a gateway's store: open or build it, run it, and then rebuild or stop.

use std::convert::Infallible;
use std::fmt::Display;
use std::time::Duration;

use loglog_client::{Client, Error, Offset};
use tokio::time::{Instant, sleep};

use crate::follow::resume_at;

/// The wait before another attempt to reach a node.
const RETRY_WAIT: Duration = Duration::from_millis(200);
/// The wait before a new store is built, in case that fails in the same way.
const REBUILD_WAIT: Duration = Duration::from_secs(1);
/// How often a gateway says that it still waits.
const REMINDER: Duration = Duration::from_secs(30);

/// What cures an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    Wait,
    /// A new store, since the old one is like this.
    NewStore(Fault),
    Operator,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("the store is damaged")]
    Damaged,
    #[error("the log was trimmed beyond the store")]
    Trimmed,
    #[error("the store is from before the log had blocks")]
    Outdated,
}

/// What a gateway gives to [`run`].
pub trait Life: Send {
    /// A store that the log continues.
    type Store: Send;
    type Error: Display + Send;

    fn remedy(error: &Self::Error) -> Remedy;

    /// `None` if the folder has no store that has applied anything.
    fn open(&self) -> impl Future<Output = Result<Option<Self::Store>, Self::Error>> + Send;

    /// Replaces the folder's store, if it `had_store`, by one from the log.
    fn build(
        &self,
        had_store: bool,
    ) -> impl Future<Output = Result<Self::Store, Self::Error>> + Send;

    fn has_store(&self) -> bool;

    /// Serves from the store. When it returns, nothing writes to that any more.
    fn serve(&mut self, store: Self::Store) -> impl Future<Output = Self::Error> + Send;

    fn warn(&self, text: &str);
}

/// Returns the first error that neither waiting nor a new store cures.
pub async fn run<L: Life>(mut life: L) -> L::Error {
    let (mut is_faulty, mut told_at) = (false, None::<Instant>);
    loop {
        let Err(error) = run_once(&mut life, &mut is_faulty).await;
        match L::remedy(&error) {
            Remedy::Wait => {
                if told_at.is_none_or(|at| at.elapsed() >= REMINDER) {
                    life.warn(&format!("waiting for the log: {error}"));
                    told_at = Some(Instant::now());
                }
                sleep(RETRY_WAIT).await;
            }
            Remedy::NewStore(fault) => {
                life.warn(&format!("{fault}: building a new one"));
                is_faulty = life.has_store();
                sleep(REBUILD_WAIT).await;
            }
            Remedy::Operator => return error,
        }
    }
}

/// The steps are boxed, since together they would not fit on a thread's stack in a debug build.
async fn run_once<L: Life>(life: &mut L, is_faulty: &mut bool) -> Result<Infallible, L::Error> {
    let opened = if *is_faulty { None } else { Box::pin(life.open()).await? };
    let store = match opened {
        Some(store) => store,
        None => Box::pin(life.build(*is_faulty)).await?,
    };
    *is_faulty = false;
    Err(Box::pin(life.serve(store)).await)
}

/// Where an empty store begins in a log that has no checkpoint of its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Beginning {
    At(Offset),
    /// The service has had data, which may have lain before this start.
    Lost(Offset),
    /// Only the operator knows whether it had.
    Unknown(Offset),
}

impl Beginning {
    /// `log` must be a user's client. `is_confirmed` is the operator's word that the trimmed part had
    /// no data of the service. It may have stayed from the first start, so evidence counts more.
    pub async fn find(
        log: &Client,
        service: &str,
        had_store: bool,
        is_confirmed: bool,
    ) -> Result<Self, Error> {
        match Self::find_in(log, service, had_store, is_confirmed).await {
            // A service that has certainly had no data need not wait for the archive.
            Err(error) if error.is_retryable() && log.has_archive() => {
                match Self::find_in(&log.without_archive(), service, had_store, false).await? {
                    Self::At(start) => Ok(Self::At(start)),
                    Self::Lost(_) | Self::Unknown(_) => Err(error),
                }
            }
            found => found,
        }
    }

    async fn find_in(
        log: &Client,
        service: &str,
        had_store: bool,
        is_confirmed: bool,
    ) -> Result<Self, Error> {
        let start = log.known_ends().await?.start;
        if start == Offset::ZERO {
            return Ok(Self::At(start));
        }
        if had_store || log.names().await?.iter().any(|it| it.name == service) {
            return Ok(Self::Lost(start));
        }
        // Trims that took only service entries have taken those of others, or this had a hold.
        match resume_at(log, Offset::ZERO).await {
            Err(Error::Trimmed { start, .. }) if is_confirmed => Ok(Self::At(start)),
            Err(Error::Trimmed { start, .. }) => Ok(Self::Unknown(start)),
            resumed => resumed.map(Self::At),
        }
    }
}
