//! Addresses of nodes: `host:port`, `host` or `unix:/path`, separated by commas, semicolons or
//! blanks.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::path::PathBuf;

use crate::local::LocalEndpoint;

/// The port of a node that names none, as in the default configuration.
const PORT: u16 = 19194;

/// The address of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Endpoint {
    /// A TCP address, `host:port`.
    Tcp(String),
    /// The path of a Unix socket, written `unix:/path`.
    Unix(PathBuf),
    /// A node in this program, which has no text form.
    Local(LocalEndpoint),
}

/// Addresses of a cluster's nodes, in the order in which they are tried. One is enough, since the
/// client learns the others from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Endpoints(Vec<String>);

impl Endpoint {
    /// # Errors
    /// What is wrong with the address.
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        if let Some(path) = text.strip_prefix("unix:") {
            return match loglog_platform::path::meant(path.as_ref()) {
                _ if path.is_empty() => Err("the path after unix: is missing"),
                Ok(meant) => Ok(Self::Unix(meant.path)),
                Err(_) => Err("that home directory is not known: write the whole path"),
            };
        }
        if text.contains("://") {
            return Err("write host:port, without a scheme");
        }
        let text = text.trim_end_matches('/');
        if text.contains('/') {
            return Err("write host:port, or unix:/path for a socket");
        }
        if text.parse::<u16>().is_ok_and(|port| port > 0) {
            return Err("it is only a port: write host:port");
        }
        let is_ipv6 = |text: &str| text.parse::<Ipv6Addr>().is_ok();
        // `::1:9999` is an address and a port.
        let has_port = text.rsplit_once(':').is_some_and(|(host, _)| is_ipv6(host));
        let bracketed = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
        if let Some(ip) = bracketed.or((is_ipv6(text) && !has_port).then_some(text)) {
            return Ok(Self::Tcp(format!("[{ip}]:{PORT}")));
        }
        let Some((host, port)) = text.rsplit_once(':') else {
            let is_missing = text.is_empty();
            return if is_missing {
                Err("it is empty")
            } else {
                Ok(Self::Tcp(format!("{text}:{PORT}")))
            };
        };
        if host.is_empty() {
            return Err("the host is missing: write host:port, or unix:/path");
        }
        match port.parse::<u16>() {
            Ok(port) if port > 0 => Ok(Self::Tcp(text.to_owned())),
            _ => Err("the port must be a number from 1 to 65535"),
        }
    }
}

impl Endpoint {
    /// What an address means here that the node behind this endpoint has told. `is_its_own` says
    /// whether it is that node's address. None if it means the machine of that node, and that is
    /// another one: a loopback address would lead to whatever node runs on this machine.
    pub(crate) fn told(&self, address: &str, is_its_own: bool) -> Option<Self> {
        let told = Self::parse(address).ok()?;
        if !told.means_own_machine() {
            Some(told)
        } else if is_its_own && matches!(self, Self::Tcp(_)) {
            // Also through a forwarded port.
            Some(self.clone())
        } else {
            self.means_own_machine().then_some(told)
        }
    }

    /// The node that answered there is not the one that is wanted. A name may lead to others.
    pub(crate) fn pass_over_node(&self) {
        if let Self::Tcp(address) = self {
            loglog_platform::pass_over(address);
        }
    }

    /// Whether it is a name with several addresses, each of which may be another node.
    pub(crate) fn may_be_several(&self) -> bool {
        !self.means_own_machine()
            && matches!(self, Self::Tcp(address) if loglog_platform::has_several(address))
    }

    pub(crate) fn means_own_machine(&self) -> bool {
        let Self::Tcp(address) = self else { return true };
        let host = address.rsplit_once(':').map_or("", |(host, _)| host);
        let ip = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        ip.map_or(host == "localhost", |ip| {
            let ip = ip.to_canonical();
            ip.is_loopback() || ip.is_unspecified()
        })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => f.write_str(address),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
            Self::Local(node) => node.fmt(f),
        }
    }
}

impl Endpoints {
    /// The addresses as they were given, not checked.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    fn collect<'a>(texts: impl IntoIterator<Item = &'a str>) -> Self {
        let pieces = texts.into_iter().flat_map(|text| text.split(',')).map(str::trim);
        Self(pieces.flat_map(addresses_in).map(str::to_owned).collect())
    }
}

/// Splits at blanks and semicolons, unless these may belong to a path.
fn addresses_in(piece: &str) -> Vec<&str> {
    let parts = piece.split(|c: char| c.is_whitespace() || c == ';');
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let is_surely_address = |part: &&str| {
        let port = part.trim_end_matches('/').rsplit_once(':').map(|(_, port)| port.parse::<u16>());
        part.starts_with("unix:") || part.contains("://") || matches!(port, Some(Ok(_)))
    };
    let is_path = piece.contains('/') || piece.starts_with("unix:");
    if is_path && !parts.iter().skip(1).all(is_surely_address) { vec![piece] } else { parts }
}

impl From<&str> for Endpoints {
    fn from(text: &str) -> Self {
        Self::collect([text])
    }
}

impl From<String> for Endpoints {
    fn from(text: String) -> Self {
        Self::collect([text.as_str()])
    }
}

impl From<&String> for Endpoints {
    fn from(text: &String) -> Self {
        Self::collect([text.as_str()])
    }
}

impl From<Vec<String>> for Endpoints {
    fn from(texts: Vec<String>) -> Self {
        Self::collect(texts.iter().map(String::as_str))
    }
}

impl From<&[String]> for Endpoints {
    fn from(texts: &[String]) -> Self {
        Self::collect(texts.iter().map(String::as_str))
    }
}

impl<const N: usize> From<[&str; N]> for Endpoints {
    fn from(texts: [&str; N]) -> Self {
        Self::collect(texts)
    }
}

impl From<std::net::SocketAddr> for Endpoints {
    fn from(address: std::net::SocketAddr) -> Self {
        Self(vec![address.to_string()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_split_at_commas() {
        let endpoints = Endpoints::from("a:1, [::1]:2,,unix:/tmp/x");
        assert_eq!(endpoints.iter().collect::<Vec<_>>(), ["a:1", "[::1]:2", "unix:/tmp/x"]);
        let parsed: Vec<_> = endpoints.iter().map(|text| Endpoint::parse(text).unwrap()).collect();
        assert_eq!(parsed[2], Endpoint::Unix("/tmp/x".into()));
        assert_eq!(
            parsed.iter().map(Endpoint::to_string).collect::<Vec<_>>(),
            ["a:1", "[::1]:2", "unix:/tmp/x"]
        );
    }

    /// Regression: when a node behind a forwarded port was restarted, its clients went on at the
    /// node of their own machine.
    #[test]
    fn a_nodes_own_machine_is_not_taken_for_this_one() {
        let told = |by: &str, address, is_its_own| {
            Endpoint::parse(by)
                .unwrap()
                .told(address, is_its_own)
                .map(|endpoint| endpoint.to_string())
        };
        let [here, there] = ["127.0.0.1:9999", "node1:19194"];
        for own in
            ["127.0.0.1:19194", "0.0.0.0:19194", "[::1]:19194", "[::]:19194", "localhost:19194"]
        {
            assert_eq!(told(here, own, true).as_deref(), Some(here));
            assert_eq!(told(there, own, true).as_deref(), Some(there));
            assert_eq!(told(there, own, false), None);
            assert_eq!(told(here, own, false).as_deref(), Some(own), "a cluster on this machine");
            assert_eq!(told("unix:/run/log", own, true).as_deref(), Some(own));
        }
        assert_eq!(told(here, "10.0.0.2:1", true).as_deref(), Some("10.0.0.2:1"));
    }

    #[test]
    fn what_is_no_address_is_refused() {
        assert_eq!(Endpoint::parse("host").unwrap().to_string(), "host:19194");
        for bad in ["", "http://host:1", ":1", "host:", "host:0", "host:65536", "host:x", "unix:"] {
            assert!(Endpoint::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn addresses_are_understood_as_people_type_them() {
        for (text, expected) in [
            ("a:1 b:2;c\r\n", &["a:1", "b:2", "c:19194"][..]),
            ("a:1/; b:2/", &["a:1", "b:2"]),
            ("[::1], ::1, ::1:9999", &["[::1]:19194", "[::1]:19194", "::1:9999"]),
            ("unix:/a;unix:/b a:1", &["unix:/a", "unix:/b", "a:1"]),
            ("unix:/my logs/a;b", &["unix:/my logs/a;b"]),
        ] {
            let endpoints = Endpoints::from(text);
            let parsed = endpoints.iter().map(|it| Endpoint::parse(it).unwrap().to_string());
            assert_eq!(parsed.collect::<Vec<_>>(), expected, "{text}");
        }
        assert_eq!(Endpoint::parse("19194"), Err("it is only a port: write host:port"));
        assert!(Endpoint::parse("/run/log.sock").unwrap_err().contains("unix:/path"));
    }
}
