//! What a certificate says of its owner.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rustls::pki_types::{DnsName, ServerName};
use x509_parser::prelude::{ASN1Time, FromDer as _, GeneralName, X509Certificate, X509Name};

/// These limit the work that a stranger's certificate causes. Real ones are far smaller.
const NAMES_MAX: usize = 100;
pub(super) const BYTES_MAX: usize = 16 << 10;
/// The characters of a name that a message shows: all that a common name may have.
const NAME_CHARS_MAX: usize = 64;

/// What a revocation list calls a certificate: its issuer's name and its serial number.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Serial(Arc<[u8]>);

impl Serial {
    pub(super) fn new(issuer: &X509Name<'_>, number: &[u8]) -> Self {
        // A name in DER states its own length, so no two pairs give the same bytes.
        Self([issuer.as_raw(), number].concat().into())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Its DNS names, in their order: at least one.
    pub names: Vec<String>,
    /// Its IP addresses, in their order.
    pub addresses: Vec<IpAddr>,
    pub not_after: SystemTime,
    pub serial: Serial,
    /// Whether it has the extended key usage `clientAuth` (RFC 5280 §4.2.1.12).
    pub(super) is_for_clients: bool,
}

impl Certificate {
    /// Reads a certificate in DER, whose signature was checked already or is the reader's own.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn read(der: &[u8]) -> Result<Self, String> {
        if der.len() > BYTES_MAX {
            return Err(format!("a certificate has at most {BYTES_MAX} bytes, not {}", der.len()));
        }
        let (_, found) =
            X509Certificate::from_der(der).map_err(|_| "this is no certificate".to_owned())?;
        let names = found.subject_alternative_name().map_err(|_| "its names cannot be read")?;
        let all = || names.iter().flat_map(|names| &names.value.general_names);
        let addresses = all().filter_map(address).collect();
        let names: Vec<String> = all()
            .filter_map(|name| match name {
                // Their case means nothing.
                GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
                _ => None,
            })
            .collect();
        match names.len() {
            0 => return Err("the certificate has no DNS name, and so no owner".to_owned()),
            1..=NAMES_MAX => {}
            count => {
                return Err(format!("a certificate has at most {NAMES_MAX} names, not {count}"));
            }
        }
        // They are logged, and compared with names in files.
        let is_plain = |it: char| it.is_ascii_alphanumeric() || matches!(it, '-' | '.' | '_' | '*');
        if names.iter().any(|name| name.is_empty() || !name.chars().all(is_plain)) {
            return Err("the certificate has a name that is no DNS name".to_owned());
        }
        let not_after = system_time(found.validity().not_after);
        let usage = found.extended_key_usage().ok().flatten();
        Ok(Self {
            names,
            addresses,
            not_after,
            serial: Serial::new(found.issuer(), found.raw_serial()),
            is_for_clients: usage.is_some_and(|it| it.value.client_auth),
        })
    }
}

fn address(name: &GeneralName<'_>) -> Option<IpAddr> {
    let GeneralName::IPAddress(bytes) = *name else { return None };
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// Whether a certificate can be for `host`: an IP address, or a DNS name that may begin with `*.`.
#[must_use]
pub fn is_host(host: &str) -> bool {
    match host.strip_prefix("*.") {
        Some(domain) => DnsName::try_from(domain).is_ok(),
        None => ServerName::try_from(host).is_ok(),
    }
}

pub(super) fn system_time(time: ASN1Time) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(u64::try_from(time.timestamp()).unwrap_or(0))
}

/// What people call the owner of this name.
pub(super) fn short_name(name: &X509Name<'_>) -> String {
    let common = name.iter_common_name().find_map(|it| it.as_str().ok());
    let name = common.map_or_else(|| name.to_string(), str::to_owned);
    name.chars().filter(|it| !it.is_control()).take(NAME_CHARS_MAX).collect()
}
