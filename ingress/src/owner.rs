//! Who is counted when clients share something.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::net::IpAddr;

use loglog_platform::network;

/// A client's name, or else its address. All connections of one owner share its allowance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Owner(u64);

impl Owner {
    /// The server itself.
    pub const SERVER: Self = Self(0);

    /// A client without a name. All IPv6 addresses of one /64 network are one owner.
    #[must_use]
    pub fn address(address: IpAddr) -> Self {
        Self::hashed(("address", network(address)))
    }

    /// A client that has proven its name.
    #[must_use]
    pub fn name(name: &str) -> Self {
        Self::hashed(("name", name))
    }

    /// Counts this owner's TLS handshakes, so that its open connections do not wait behind them.
    #[must_use]
    pub fn handshakes(self) -> Self {
        Self::hashed(("handshakes", self))
    }

    /// A number that tells owners apart.
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }

    fn hashed(key: impl Hash) -> Self {
        Self(BuildHasherDefault::<DefaultHasher>::new().hash_one(key))
    }
}

#[cfg(test)]
pub(crate) fn numbered(number: usize) -> Owner {
    Owner(number as u64)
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
}
