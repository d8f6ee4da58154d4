//! Archives of a LogLog log: its segment files in a folder, or in S3, GCS or Azure.
//!
//! ```no_run
//! # async fn tour() -> Result<(), Box<dyn std::error::Error>> {
//! use loglog_client::{Client, Offset};
//!
//! // The whole history: first from the archive, then from the nodes.
//! let endpoints = "s3://backups/orders,10.0.0.1:19194";
//! let log = loglog_archive::connect(Client::builder(), endpoints).await?;
//! let mut entries = log.follow(Offset::ZERO);
//! while let Some(entry) = entries.next().await {
//!     println!("{}", entry?.offset);
//! }
//! # Ok(())
//! # }
//! ```
//!
//! [`Archiver`] fills an archive. A request to the store is repeated through an outage of a minute.
//! After a failure the next one waits, for up to a minute, so you may repeat a call at once.
//!
//! Everything here needs a tokio runtime. Source: docs/operations/archives.md, and
//! docs/reference/format.md#archives.

#![warn(missing_docs)]

mod archive;
mod archiver;
mod bucket;
mod cache;
mod contents;
mod environment;
mod error;
mod expiry;
mod failure;
mod folder;
mod idle;
mod notes;
mod notice;
mod object;
mod origin;
mod place;
mod position;
mod read_back;
mod records;
mod retry;
mod scan;
mod search;
mod serve;
mod simulated;
mod source;
mod store;
mod takeover;
mod thin;
mod transport;
mod verify;

pub use archive::Archive;
pub use archiver::{Archiver, ArchiverEvent};
pub use error::ArchiveError;
#[doc(hidden)]
pub use expiry::{Expiry, Wanted};
pub use notice::on_notice;
#[doc(hidden)]
pub use origin::{Origin, gaps_in};
#[doc(hidden)]
pub use place::canonical_url;
#[doc(hidden)]
pub use position::save_position;
#[doc(hidden)]
pub use records::{KnownArchive, Owner, Record};
pub use scan::{Scanned, SegmentScan};
#[doc(hidden)]
pub use serve::connect_gateway;
pub use serve::{connect, connect_lazily};
#[doc(hidden)]
pub use source::LazyArchive;
pub use store::{Description, is_archive_url};
#[doc(hidden)]
pub use store::{check_no_secret, has_archive};
#[doc(hidden)]
pub use takeover::{FormerOrigin, Gap, Takeover};
