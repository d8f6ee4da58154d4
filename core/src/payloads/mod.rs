//! Payloads: how the bytes of a batch come to each node that writes it.
//!
//! ```text
//!   client ─► upload ─► join ─► consensus                          at the leader
//!                 └───────────► gate: a batch waits for its payloads ─► consensus    at a follower
//! ```

pub mod fingerprint;
pub(crate) mod gate;
mod held;
pub(crate) mod inline;
mod join;
mod missing;
mod own_uploads;
pub mod runs;
mod seek;
pub(crate) mod uncommitted;
pub mod upload;

pub use self::join::{Delivery, Join, Joined, Payer, Wanted};
pub use self::missing::Want;
pub use self::own_uploads::OwnUploads;
pub use self::seek::Appender;
pub use self::uncommitted::LoggedPayload;
