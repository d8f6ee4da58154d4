//! Errors that end a gateway, and those of its store.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use loglog_client::Offset;

/// Why a gateway does not start, or cannot continue. The log loses nothing by it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages explain the variants")]
pub enum GatewayError {
    #[error("cannot listen at {address} ({source}): choose another address with --listen")]
    Listen { address: SocketAddr, source: io::Error },
    #[error(
        "other machines could reach {address} without encryption: use --serve-tls, or --open in \
         a network of your own"
    )]
    Unprotected { address: SocketAddr },
    #[error(transparent)]
    File(#[from] loglog_platform::FileError),
    #[error("the store in --data cannot be used: {0}")]
    Store(#[from] StoreError),
    #[error("{} has no store: name the folder of a gateway with --data", dir.display())]
    NoStore { dir: PathBuf },
    #[error(
        "the store has damaged data in {}. Start the gateway and read these streams: it mends them \
         if the log, or an archive in --endpoints, has their entries. Otherwise copy the folder of \
         another gateway, or delete these streams",
        paths.join(", ")
    )]
    DamagedStreams { paths: Vec<String> },
    #[error(
        "the store in --data was made from another log, or the log was put back from a copy: \
         check --endpoints, or start with an empty folder"
    )]
    OtherLog,
    #[error(
        "the store needs the log from offset {offset} on, and that starts at {start}: name the \
         log's archive in --endpoints, or copy the folder of another gateway. If the trimmed part \
         had no streams, use --no-streams-trimmed"
    )]
    Trimmed { offset: Offset, start: Offset },
    #[error(transparent)]
    Log(loglog_client::Error),
}

/// Why the store cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages explain the variants")]
pub enum StoreError {
    #[error(
        "{0}. Copy the folder of another gateway. Or start with an empty folder, and with the \
         log's archive in --endpoints if the log is trimmed"
    )]
    Damaged(Damage),
    #[error("it has version {0}, which a later release has written: use that release")]
    Later(u64),
    #[error("another process has it open: stop that gateway, or choose another folder")]
    InUse,
    #[error(transparent)]
    Database(redb::Error),
}

/// What is damaged in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[non_exhaustive]
pub enum Damage {
    /// The data of the entry at this offset of the log, which that entry restores.
    #[error("the data of the entry at offset {0} is damaged")]
    Data(u64),
    /// Anything else. It follows from many entries, so only the whole log restores it.
    #[error("it is damaged")]
    Index,
}

impl From<Damage> for StoreError {
    fn from(damage: Damage) -> Self {
        Self::Damaged(damage)
    }
}

impl<E: Into<redb::Error>> From<E> for StoreError {
    fn from(error: E) -> Self {
        use redb::Error::{Corrupted, DatabaseAlreadyOpen, TableDoesNotExist, TableTypeMismatch};
        match error.into() {
            Corrupted(_) | TableDoesNotExist(_) | TableTypeMismatch { .. } => Damage::Index.into(),
            // The file does not begin as a database does.
            redb::Error::Io(error) if error.kind() == io::ErrorKind::InvalidData => {
                Damage::Index.into()
            }
            DatabaseAlreadyOpen => Self::InUse,
            error => Self::Database(error),
        }
    }
}

impl From<loglog_client::Error> for GatewayError {
    fn from(error: loglog_client::Error) -> Self {
        use loglog_client::Error::{BeyondEnd, OtherHistory, Trimmed};
        match error {
            Trimmed { offset, start } => Self::Trimmed { offset, start },
            BeyondEnd { .. } | OtherHistory { .. } => Self::OtherLog,
            error => Self::Log(error),
        }
    }
}
