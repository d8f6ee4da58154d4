//! Errors of TLS, in words for whoever has to act.

use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error, InvalidMessage};

use super::verifier::explain;

/// The kind is `PermissionDenied` if one side refuses the other, so that a retry cannot help.
pub(super) fn refused(error: &Error) -> io::Error {
    let text = match error {
        Error::InvalidCertificate(CertificateError::Other(other)) => other.to_string(),
        Error::InvalidCertificate(
            CertificateError::NotValidForNameContext { .. }
            | CertificateError::InvalidPurposeContext { .. },
        ) => "what answers there has no node's certificate".to_owned(),
        // rustls does not say which certificate of the chain it is.
        Error::InvalidCertificate(CertificateError::ExpiredContext { .. }) => {
            explain(error, "the node", UnixTime::now()) + ", and check its intermediate ones"
        }
        Error::InvalidCertificate(_) | Error::InvalidCertRevocationList(_) => {
            explain(error, "the node", UnixTime::now())
        }
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "the other side does not speak TLS".to_owned()
        }
        Error::InvalidMessage(
            InvalidMessage::HandshakePayloadTooLarge | InvalidMessage::CertificatePayloadTooLarge,
        ) => "the other side's certificates have more than 64 KiB".to_owned(),
        Error::NoCertificatesPresented => "the other side has no certificate".to_owned(),
        Error::NoApplicationProtocol
        | Error::AlertReceived(AlertDescription::NoApplicationProtocol) => {
            "this port speaks another protocol (ALPN): check the address".to_owned()
        }
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "the other side says that our certificate has ended: issue a new one".to_owned()
        }
        Error::AlertReceived(
            AlertDescription::CertificateRequired
            | AlertDescription::CertificateUnknown
            | AlertDescription::CertificateRevoked
            | AlertDescription::UnknownCA,
        ) => "the other side refuses our certificate, and its log says why".to_owned(),
        error => return io::Error::other(format!("TLS failed: {error}")),
    };
    io::Error::new(io::ErrorKind::PermissionDenied, text)
}
