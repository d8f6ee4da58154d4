//! Why a request to a store has failed.
//!
//! The [transport](crate::transport) types each answer by its status and its code. The library
//! hands that on as the cause of its own error, so no decision reads a message.

use std::error::Error;
use std::io::{self, ErrorKind};

use hyper::StatusCode;
use object_store::RetryError;
use object_store::client::{HttpError, HttpErrorKind};
use serde::Deserialize;

/// What S3 and GCS, and what Azure, say of a key that has no object.
const ABSENT_CODES: [&str; 2] = ["NoSuchKey", "BlobNotFound"];
/// What S3 and Azure say of an object that must be restored before it can be read.
const COLD_CODES: [&str; 3] = ["InvalidObjectState", "BlobArchived", "BlobBeingRehydrated"];
/// The codes that AWS's own clients repeat as throttling, whatever the status. S3 passes on those
/// of the services behind it.
const THROTTLED_CODES: [&str; 14] = [
    "BandwidthLimitExceeded",
    "EC2ThrottledException",
    "LimitExceededException",
    "PriorRequestNotComplete",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "RequestThrottled",
    "RequestThrottledException",
    "SlowDown",
    "ThrottledException",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
    "TransactionInProgressException",
];
/// Other codes that come with a status below 500, though a repeat may succeed. AWS's own clients
/// repeat the first six.
const PASSING_CODES: [&str; 11] = [
    "BadDigest",
    "ExpiredToken",
    "ExpiredTokenException",
    "IDPCommunicationError",
    "RequestTimeout",
    "RequestTimeoutException",
    "ConditionalRequestConflict",
    "IncompleteBody",
    "OperationAborted",
    "XAmzContentChecksumMismatch",
    "XAmzContentSHA256Mismatch",
];
/// Linux's EIO, which a network file system gives while its server is away.
const EIO: i32 = 5;
/// More than a store's explanation of a refusal takes.
const MESSAGE_BYTES_MAX: usize = 600;

/// A failed request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub(crate) struct Failure {
    pub(crate) kind: Kind,
    /// One short line. Health shows it, so it stays the same while the cause does.
    pub(crate) why: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The store itself says that it has no such object.
    Absent,
    /// A repeat fails in the same way until somebody changes something.
    Refused(Refusal),
    Cold,
    Throttled,
    /// The store has not answered, has failed, or something else has answered in its place.
    Unreachable,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    Credentials,
    /// The server may not know this form of the request.
    Form,
    Other,
}

/// The XML with which S3, GCS and Azure explain a failure.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Explanation {
    code: String,
    message: String,
}

/// AWS's token service wraps its explanation in one more element.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Wrapped {
    error: Explanation,
}

impl Explanation {
    /// A page of a proxy explains nothing.
    fn of(body: &[u8]) -> Self {
        let wrapped = quick_xml::de::from_reader(body).map(|it: Wrapped| it.error);
        wrapped.or_else(|_| quick_xml::de::from_reader(body)).unwrap_or_default()
    }
}

impl Kind {
    fn of_answer(status: StatusCode, code: &str) -> Self {
        let code = code.strip_prefix("KMS.").unwrap_or(code);
        match status.as_u16() {
            404 if ABSENT_CODES.contains(&code) => Self::Absent,
            _ if COLD_CODES.contains(&code) => Self::Cold,
            _ if THROTTLED_CODES.contains(&code) => Self::Throttled,
            _ if PASSING_CODES.contains(&code) => Self::Unreachable,
            429 | 509 => Self::Throttled,
            // A proxy answers so while the store behind it is away.
            404 if code.is_empty() => Self::Unreachable,
            408 | 500 | 502.. => Self::Unreachable,
            401 | 403 => Self::Refused(Refusal::Credentials),
            400 | 405 | 501 => Self::Refused(Refusal::Form),
            _ => Self::Refused(Refusal::Other),
        }
    }
}

impl Failure {
    fn new(kind: Kind, why: &str) -> Self {
        let words = why.split(|it: char| it == ' ' || it.is_control());
        let mut why = words.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" ");
        why.truncate(why.floor_char_boundary(MESSAGE_BYTES_MAX));
        Self { kind, why }
    }

    /// For an answer of `server` that is no success.
    pub(crate) fn of_answer(server: &str, status: StatusCode, body: &[u8]) -> Self {
        let Explanation { code, message } = Explanation::of(body);
        // Azure has the request's id and time in further lines of its message.
        let (code, message) = (code.trim(), message.trim().lines().next().unwrap_or_default());
        let answer = match (code, message) {
            // Token services explain their refusals in JSON.
            ("", _) => match serde_json::from_slice::<serde_json::Value>(body) {
                Ok(ref json) if let Some(error) = json["error"].as_str() => {
                    format!("{status}: {error}")
                }
                _ => status.to_string(),
            },
            (_, "") => format!("{status}: {code}"),
            _ => format!("{status}: {code}: {}", message.trim_end_matches('.')),
        };
        let kind = Kind::of_answer(status, code);
        let why = match kind {
            Kind::Refused(Refusal::Credentials) => {
                format!(
                    "the store refuses it: {answer}. Check the credentials, and what they may do"
                )
            }
            Kind::Refused(_) if status.is_redirection() => {
                format!("the store refuses it: {answer}. Check the region and the endpoint")
            }
            Kind::Refused(_) => format!("the store refuses it: {answer}"),
            Kind::Unreachable if status == StatusCode::NOT_FOUND => format!(
                "{server} answers {answer} without a store's error code: the store is away behind \
                 a proxy, or the endpoint is wrong"
            ),
            _ => format!("{server} answers {answer}"),
        };
        Self::new(kind, &why)
    }

    /// For a request to `server`, such as `https://host`, that got no answer.
    pub(crate) fn of_exchange(server: &str, error: &HttpError) -> Self {
        let (refused, why) = (Kind::Refused(Refusal::Other), with_cause(error));
        let is_distrusted = causes(error)
            .any(|it| matches!(it.downcast_ref(), Some(rustls::Error::InvalidCertificate(_))));
        match error.kind() {
            HttpErrorKind::InvalidRequest if server.starts_with("http:") => Self::new(
                refused,
                "the endpoint has no TLS: write https://, or set AWS_ALLOW_HTTP=true \
                 (AZURE_ALLOW_HTTP for Azure)",
            ),
            HttpErrorKind::InvalidRequest => Self::new(refused, &format!("{server}: {why}")),
            _ if is_distrusted => {
                let advice = "Install the system's root certificates (ca-certificates), or name \
                    a private authority's file in AWS_CA_BUNDLE or SSL_CERT_FILE";
                Self::new(refused, &format!("{server}: {why}. {advice}"))
            }
            _ => Self::new(Kind::Unreachable, &format!("{server}: {why}")),
        }
    }

    /// The failure behind an error of the library.
    pub(crate) fn of(error: &object_store::Error) -> Self {
        if let Some(typed) = causes(error).find_map(|it| it.downcast_ref::<Self>()) {
            return typed.clone();
        }
        // What is left are a folder's errors, broken downloads, and answers that make no sense.
        let request = causes(error).find(|it| it.is::<RetryError>());
        let kind = match error {
            object_store::Error::NotFound { .. } if request.is_none() => Kind::Absent,
            _ if causes(error).any(is_passing) => Kind::Unreachable,
            _ => Kind::Refused(Refusal::Other),
        };
        // The message of a request has its duration, which differs each time.
        Self::new(kind, &with_cause(request.and_then(Error::source).unwrap_or(error)))
    }
}

fn is_passing(error: &(dyn Error + 'static)) -> bool {
    use ErrorKind::{HostUnreachable, NetworkUnreachable, StaleNetworkFileHandle, TimedOut};
    let kinds = [HostUnreachable, NetworkUnreachable, StaleNetworkFileHandle, TimedOut];
    let is_away = |it: &io::Error| kinds.contains(&it.kind()) || it.raw_os_error() == Some(EIO);
    let is_broken = |it: &HttpError| it.kind() != HttpErrorKind::InvalidRequest;
    error.downcast_ref().is_some_and(is_broken) || error.downcast_ref().is_some_and(is_away)
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    // The source of an `io::Error` skips the error that it wraps.
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        Some(wrapper) => wrapper.get_ref().map(|it| it as &(dyn Error + 'static)),
        None => error.source(),
    })
}

/// The library's message leaves out what the system has said, such as "connection refused".
pub(crate) fn with_cause(error: &(dyn Error + 'static)) -> String {
    let message = error.to_string();
    match causes(error).last().map(ToString::to_string) {
        Some(root) if !message.contains(&root) => format!("{message}: {root}"),
        _ => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(status: u16, body: &str) -> Failure {
        Failure::of_answer("http://store", StatusCode::from_u16(status).unwrap(), body.as_bytes())
    }

    fn coded(status: u16, code: &str) -> Kind {
        answer(status, &format!("<Error><Code>{code}</Code></Error>")).kind
    }

    #[test]
    fn only_the_code_for_a_missing_key_means_absent() {
        let azure = "\u{feff}<?xml version='1.0'?><Error><Code>BlobNotFound</Code></Error>";
        assert_eq!([coded(404, "NoSuchKey"), answer(404, azure).kind], [Kind::Absent; 2]);
        for page in ["", "404 page not found\n", "<html><p>NoSuchKey</p></html>", "<Error><Code>"] {
            assert_eq!(answer(404, page).kind, Kind::Unreachable, "{page}");
        }
        for code in ["NoSuchBucket", "ContainerNotFound"] {
            assert_eq!(coded(404, code), Kind::Refused(Refusal::Other));
        }
        assert_eq!(coded(503, "NoSuchKey"), Kind::Unreachable);
    }

    #[test]
    fn the_code_decides_and_the_message_does_not() {
        assert_eq!(coded(403, "InvalidObjectState"), Kind::Cold);
        assert_eq!(coded(400, "ThrottlingException"), Kind::Throttled);
        assert_eq!(coded(400, "KMS.ThrottlingException"), Kind::Throttled);
        assert_eq!(coded(400, "KMS.DisabledException"), Kind::Refused(Refusal::Form));
        let tokens = "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>";
        assert_eq!(answer(400, tokens).kind, Kind::Throttled);
        let denial = "<Error><Code>AccessDenied</Code><Message>InvalidObjectState/RequestTimeout\
            </Message></Error>";
        assert_eq!(answer(403, denial).kind, Kind::Refused(Refusal::Credentials));
    }

    #[test]
    fn a_failure_is_one_line_without_the_id_and_time_of_its_request() {
        let body = "<?xml version='1.0'?>\n<Error><Code>NoSuchBucket</Code>\n<Message>It\tis \
            gone.\nRequestId:7</Message><RequestId>7</RequestId><HostId>8</HostId></Error>";
        let why = "the store refuses it: 404 Not Found: NoSuchBucket: It is gone";
        assert_eq!(answer(404, body).why, why);
        let page = "<HTML>\n<h1>Back at 12:00</h1>\n</HTML>";
        assert_eq!(answer(503, page).why, "http://store answers 503 Service Unavailable");
    }
}
