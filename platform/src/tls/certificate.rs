//! What a certificate says of its owner.

use std::time::{Duration, SystemTime};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

/// These limit the work that a stranger's certificate causes. Real ones are far smaller.
const NAMES_MAX: usize = 100;
pub(super) const BYTES_MAX: usize = 16 << 10;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Its DNS names, in their order: at least one.
    pub names: Vec<String>,
    pub not_after: SystemTime,
    /// Whether it has the extended key usage `clientAuth` (RFC 5280 §4.2.1.12).
    pub(super) is_for_clients: bool,
}

impl Certificate {
    /// Reads the first certificate of a PEM file.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn read_pem(pem: &[u8]) -> Result<Self, String> {
        let der =
            CertificateDer::from_pem_slice(pem).map_err(|_| "there is no certificate in it")?;
        Self::read(&der)
    }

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
        let names: Vec<String> = names
            .iter()
            .flat_map(|names| &names.value.general_names)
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
        let seconds = u64::try_from(found.validity().not_after.timestamp()).unwrap_or(0);
        let not_after = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        let usage = found.extended_key_usage().ok().flatten();
        Ok(Self { names, not_after, is_for_clients: usage.is_some_and(|it| it.value.client_auth) })
    }
}
