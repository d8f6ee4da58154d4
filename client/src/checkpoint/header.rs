//! The header by which a service entry names its service.

use bytes::Bytes;

use crate::read::Entry;

/// It ends with the header's version.
const MAGIC: &[u8] = b"\xffLLserv\x01";

/// The kind of a checkpoint's pieces. A service gives the other kinds their meaning.
pub const PIECE: u8 = 0;
/// The kind of entries that other services leave in the log, as they leave those of users.
pub const HISTORY: u8 = 0xff;

/// An entry under this name asks all gateways to erase what was deleted before it from their files.
/// It changes no state, and no hold has this name, so it is dead at once.
pub const ERASURE: &str = "erasure";

/// A service entry that begins with the common header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named<'a> {
    /// The name of the service's hold.
    pub service: &'a str,
    /// What the body is.
    pub kind: u8,
    /// All that follows the header.
    pub body: Bytes,
}

impl<'a> Named<'a> {
    /// `None` for a user's entry, whatever its bytes, and for one without this header.
    #[must_use]
    pub fn of(entry: &'a Entry) -> Option<Self> {
        let mut rest = entry.payload.strip_prefix(MAGIC).filter(|_| entry.is_service())?;
        let length = usize::from(*rest.split_off_first()?);
        let service = str::from_utf8(rest.split_off(..length)?).ok()?;
        let kind = *rest.split_off_first()?;
        Some(Self { service, kind, body: entry.payload.slice_ref(rest) })
    }

    /// The bytes before the body.
    ///
    /// # Panics
    /// If `service` has more than 255 bytes, which no name has.
    #[must_use]
    pub fn header(service: &str, kind: u8) -> Vec<u8> {
        let length = u8::try_from(service.len()).expect("a name is short");
        [MAGIC, &[length], service.as_bytes(), &[kind]].concat()
    }
}
