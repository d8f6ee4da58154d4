//! Who is counted when clients share something.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::io::Write as _;
use std::net::IpAddr;

use loglog_platform::network;

/// Enough for any address. A warning shows only the beginning of a longer name.
const LABEL_BYTES: usize = 40;

/// A client's name, or else its address. All connections of one owner share its allowance.
#[derive(Clone, Copy)]
pub struct Owner {
    /// Only this tells owners apart.
    id: u64,
    /// What warnings call it, filled up with zeros.
    label: [u8; LABEL_BYTES],
}

impl Owner {
    /// The server itself.
    pub const SERVER: Self = Self { id: 0, label: [0; LABEL_BYTES] };

    /// A client without a name. All IPv6 addresses of one /64 network are one owner.
    #[must_use]
    pub fn address(address: IpAddr) -> Self {
        let network = network(address);
        let id = hashed(("address", network));
        match network {
            _ if address.is_unspecified() => Self::labelled(id, "a local client"),
            IpAddr::V4(address) => Self::labelled(id, address),
            IpAddr::V6(network) => Self::labelled(id, format_args!("{network}/64")),
        }
    }

    /// A client that has proven its name.
    #[must_use]
    pub fn name(name: &str) -> Self {
        Self::labelled(hashed(("name", name)), name.escape_debug())
    }

    /// Counts this owner's TLS handshakes, so that its open connections do not wait behind them.
    #[must_use]
    pub fn handshakes(self) -> Self {
        Self { id: hashed(("handshakes", self)), ..self }
    }

    /// Counts the bodies that this owner sends, so that its slow readers do not stop its writers.
    #[must_use]
    pub fn uploads(self) -> Self {
        Self { id: hashed(("uploads", self)), ..self }
    }

    /// A number that tells owners apart.
    #[must_use]
    pub const fn get(self) -> u64 {
        self.id
    }

    fn labelled(id: u64, text: impl fmt::Display) -> Self {
        let mut label = [0; LABEL_BYTES];
        // The error only says that the label is full.
        let _ = write!(&mut label[..], "{text}");
        Self { id, label }
    }
}

fn hashed(key: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(key)
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match String::from_utf8_lossy(&self.label).trim_end_matches('\0') {
            "" => f.write_str("the server"),
            label => f.write_str(label),
        }
    }
}

impl fmt::Debug for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Owner({self})")
    }
}

impl PartialEq for Owner {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Eq for Owner {}

impl PartialOrd for Owner {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Owner {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id.cmp(&other.id)
    }
}

impl Hash for Owner {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

#[cfg(test)]
pub(crate) fn numbered(number: usize) -> Owner {
    Owner::labelled(number as u64, number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_machine_is_one_owner_however_its_address_is_written() {
        let of = |text: &str| Owner::address(text.parse().unwrap());
        assert_eq!(of("2001:db8::1"), of("2001:db8::2"));
        assert_ne!(of("2001:db8::1"), of("2001:db8:0:1::1"));
        assert_eq!(of("::ffff:127.0.0.9"), of("127.0.0.9"));
        assert_ne!(of("127.0.0.9"), Owner::name("127.0.0.9"));
    }

    #[test]
    fn an_owner_is_shown_as_its_network_or_the_beginning_of_its_name() {
        let of = |text: &str| Owner::address(text.parse().unwrap()).to_string();
        assert_eq!([of("::ffff:127.0.0.9"), of("2001:db8::1")], ["127.0.0.9", "2001:db8::/64"]);
        assert_eq!(Owner::name("a\nb").to_string(), "a\\nb");
        let [one, other] = ["1", "2"].map(|end| Owner::name(&("x".repeat(LABEL_BYTES) + end)));
        assert!(one != other && one.to_string() == "x".repeat(LABEL_BYTES));
    }
}
