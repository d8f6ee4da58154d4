//! The hosts under which a port answers HTTP.
//!
//! A web page whose name is made to point at this machine (DNS rebinding) is no other site to the
//! browser, but that name stands in the header `Host`. No page can do this with a literal address.

use std::net::IpAddr;
use std::str::FromStr;

/// A host, or with `*.` all names below one, or with `*` all names. It is kept in small letters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPattern(String);

impl FromStr for HostPattern {
    type Err = &'static str;

    /// A port is dropped, since proxies and containers change it.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let host = without_port(text).unwrap_or(text);
        let name = host.strip_prefix("*.").unwrap_or(host);
        let is_label = |label: &str| {
            !label.is_empty()
                && label.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
        };
        if host == "*" || name.split('.').all(is_label) || host.parse::<IpAddr>().is_ok() {
            return Ok(Self(host.to_ascii_lowercase()));
        }
        Err(if text.contains('/') {
            "leave out the scheme and the path"
        } else if text.contains([',', ';', ' ']) {
            "give each host as a text of its own"
        } else if !text.is_ascii() {
            "write the host in ASCII (xn--…)"
        } else {
            "write a host like log.example.com, or *.example.com for all below a name"
        })
    }
}

impl HostPattern {
    /// `name` has no port.
    pub fn covers(&self, name: &str) -> bool {
        match self.0.strip_prefix('*') {
            Some(end) => name.len() > end.len() && name.to_ascii_lowercase().ends_with(end),
            None => name.eq_ignore_ascii_case(&self.0),
        }
    }
}

/// The host in `host` or `host:port`, without the brackets of IPv6 and a name's final dot.
pub fn without_port(authority: &str) -> Option<&str> {
    let is_port = |port: &str| port.parse::<u16>().is_ok();
    match authority.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((name, "")) => Some(name),
        Some((name, port)) => port.strip_prefix(':').is_some_and(is_port).then_some(name),
        None => {
            let (name, port) = authority.split_once(':').unwrap_or((authority, "0"));
            is_port(port).then(|| name.strip_suffix('.').unwrap_or(name))
        }
    }
}

/// The names under which a port answers, beside literal addresses and `localhost`.
#[derive(Clone, Debug, Default)]
pub struct Hosts {
    /// The operator's list.
    pub listed: Vec<HostPattern>,
    /// The hosts that the node or the gateway tells its clients.
    pub advertised: Vec<HostPattern>,
}

impl Hosts {
    /// Whether a request with this header `Host` passes. Every browser sends the header, and some
    /// load balancers leave it out.
    pub fn allow(&self, host: Option<impl AsRef<[u8]>>) -> bool {
        let Some(host) = host else { return true };
        str::from_utf8(host.as_ref()).ok().and_then(without_port).is_some_and(|name| {
            name.eq_ignore_ascii_case("localhost")
                || name.parse::<IpAddr>().is_ok()
                || self.listed.iter().chain(&self.advertised).any(|it| it.covers(name))
        })
    }
}

/// Whether monitoring asks for this path. It often uses names that the node does not know.
pub fn is_for_monitoring(path: &str) -> bool {
    matches!(path, "/health/live" | "/health/ready" | "/metrics")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_listed_names_are_allowed_at_any_port() {
        let listed = ["*.example.com", "::1"].map(|it| it.parse().unwrap()).into();
        let hosts = Hosts { listed, advertised: vec!["Node-1:4437".parse().unwrap()] };
        for good in
            ["node-1", "NODE-1.:80", "a.b.example.com:1", "10.0.0.7", "[::2]:1", "localhost"]
        {
            assert!(hosts.allow(Some(good)), "{good}");
        }
        for bad in ["node-10", "node-1.page.test", "example.com", "myexample.com", "node-1:x", ""] {
            assert!(!hosts.allow(Some(bad)), "{bad}");
        }
        assert!(hosts.allow(None::<&str>));
        assert!(Hosts { listed: vec!["*".parse().unwrap()], ..hosts }.allow(Some("page.test")));
    }

    #[test]
    fn a_host_that_could_never_match_is_refused_with_its_cure() {
        for (text, cure) in [
            ("http://node-1", "scheme"),
            ("node-1,node-2", "of its own"),
            ("bücher.example", "ASCII"),
            ("node-*", "*.example.com"),
            (".example.com", "*.example.com"),
            ("", "like log.example.com"),
        ] {
            assert!(text.parse::<HostPattern>().unwrap_err().contains(cure), "{text}");
        }
    }
}
