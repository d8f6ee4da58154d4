//! Judges the certificates of callers, and says in words what is wrong with one.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertRevocationListError, CertificateError, DigitallySignedStruct, DistinguishedName, Error,
    OtherError, SignatureScheme,
};

use super::certificate::{BYTES_MAX, Certificate};

/// Limits the intermediate certificates of a caller: the search for a path tries all their orders.
const CHAIN_MAX: usize = 4;

#[derive(Debug)]
pub(super) struct Verifier(pub(super) Arc<dyn ClientCertVerifier>);

/// Why a certificate is refused.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refused(String);

fn refuse(why: String) -> Error {
    Error::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(Refused(why)))))
}

impl ClientCertVerifier for Verifier {
    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if chain.len() > CHAIN_MAX {
            let count = chain.len();
            return Err(refuse(format!(
                "{count} intermediate certificates were sent: put at most {CHAIN_MAX} into tls.crt"
            )));
        }
        // Each path parses the certificates anew, and the connection keeps them.
        let bytes = certificate.len() + chain.iter().map(|it| it.len()).sum::<usize>();
        if bytes > BYTES_MAX {
            return Err(refuse(format!(
                "{bytes} bytes of certificates were sent: put at most {BYTES_MAX} into tls.crt"
            )));
        }
        let says = Certificate::read(certificate).map_err(refuse)?;
        let why = match self.0.verify_client_cert(certificate, chain, now) {
            Err(Error::InvalidCertificate(CertificateError::ExpiredContext {
                not_after, ..
            })) if system(not_after) != says.not_after => format!(
                "an intermediate certificate of '{}' ended on {}: get a new chain for its tls.crt",
                says.names[0],
                date(system(not_after))
            ),
            Err(error) => explain(&error, &format!("'{}'", says.names[0]), now),
            Ok(verified) if says.is_for_clients => return Ok(verified),
            Ok(_) => format!(
                "the certificate of '{}' lacks the extended key usage clientAuth: issue a new one",
                says.names[0]
            ),
        };
        Err(refuse(why))
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn offer_client_auth(&self) -> bool {
        self.0.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

pub(super) fn explain(error: &Error, owner: &str, now: UnixTime) -> String {
    let day = |time| date(system(time));
    match error {
        Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            ended(owner, system(*not_after))
        }
        Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
            format!(
                "the certificate of {owner} begins on {}, and this machine's clock says {}",
                day(*not_before),
                day(now)
            )
        }
        Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => {
            format!("{owner} has a certificate that ca.crt does not vouch for")
        }
        Error::InvalidCertificate(CertificateError::Revoked) => {
            format!("the certificate of {owner} was revoked")
        }
        Error::InvalidCertificate(
            CertificateError::UnsupportedSignatureAlgorithmContext { .. }
            | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
        ) => format!(
            "the certificate of {owner} is signed in a way that is not supported, as with SHA-1 or \
             by a P-521 key: use SHA-256, and an authority with P-256, P-384, Ed25519 or RSA"
        ),
        Error::InvalidCertRevocationList(CertRevocationListError::BadSignature) => format!(
            "the list in ca.crl for the authority of {owner} is signed by another key: make it \
             again, and give each authority a name of its own"
        ),
        error => format!("the certificate of {owner} is refused: {error}"),
    }
}

fn system(time: UnixTime) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(time.as_secs())
}

pub(super) fn ended(owner: &str, not_after: SystemTime) -> String {
    format!("the certificate of {owner} ended on {}: issue a new one", date(not_after))
}

/// The date in UTC, as `2026-12-31`.
fn date(time: SystemTime) -> String {
    let seconds = time.duration_since(SystemTime::UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let time = i64::try_from(seconds)
        .ok()
        .and_then(|it| x509_parser::time::ASN1Time::from_timestamp(it).ok());
    time.map_or("?".to_owned(), |time| time.to_datetime().date().to_string())
}
