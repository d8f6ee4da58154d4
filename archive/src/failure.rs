//! Tells from the library's error whether a store is down, or has refused a request.

use std::error::Error;
use std::io::{self, ErrorKind};

use object_store::client::HttpError;

/// Codes that S3 and Azure send with a status below 500, though a repeat may succeed.
const PASSING_CODES: [&str; 5] = [
    "RequestTimeout",
    "IncompleteBody",
    "BadDigest",
    "OperationAborted",
    "ConditionalRequestConflict",
];
/// What S3 and Azure say of an object that must be restored before it can be read.
const COLD_CODES: [&str; 3] = ["InvalidObjectState", "BlobArchived", "BlobBeingRehydrated"];
/// Linux's EIO, which a network file system gives while its server is away.
const EIO: i32 = 5;
/// More than a store's explanation of a refusal takes.
const MESSAGE_BYTES_MAX: usize = 600;

/// Why a request has failed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    NotFound(String),
    Cold,
    /// A repeat fails in the same way until somebody changes something.
    Refusal(String),
    Outage(String),
}

impl Failure {
    pub(crate) fn of(error: &object_store::Error) -> Self {
        let text = steady(&without_markup(&with_cause(error)));
        let (status, answer) = answer_in(&text).unzip();
        let has = |codes: &[&str]| codes.iter().any(|code| text.contains(code));
        let refusal = |advice| {
            let answer = answer.unwrap_or(&text);
            Self::Refusal(format!("the store refuses it: {answer}{advice}"))
        };
        match status {
            _ if matches!(error, object_store::Error::NotFound { .. }) => Self::NotFound(text),
            Some(_) if has(&COLD_CODES) => Self::Cold,
            Some(408 | 429 | 500 | 502..) => Self::Outage(text),
            Some(_) if has(&PASSING_CODES) => Self::Outage(text),
            Some(401 | 403) => refusal(". Check the credentials, and what they may do"),
            Some(_) => refusal(""),
            None if has(&["URL scheme is not allowed"]) => Self::Refusal(
                "the endpoint has no TLS: write https://, or set AWS_ALLOW_HTTP=true \
                 (AZURE_ALLOW_HTTP for Azure)"
                    .to_owned(),
            ),
            None if has(&["invalid peer certificate"]) => Self::Refusal(format!(
                "{text}. Install the system's root certificates (ca-certificates), or name a \
                 private authority's file in AWS_CA_BUNDLE or SSL_CERT_FILE"
            )),
            None if causes(error).any(is_passing) => Self::Outage(text),
            None => Self::Refusal(text),
        }
    }
}

/// Whether the store has refused the credentials.
pub(crate) fn is_denial(error: &object_store::Error) -> bool {
    matches!(answer_in(&with_cause(error)), Some((401 | 403, _)))
}

/// The status and the store's whole answer. The library keeps the type with the status private.
fn answer_in(message: &str) -> Option<(u16, &str)> {
    let answer = message.split_once("status code: ")?.1.trim();
    Some((answer.get(..3)?.parse().ok()?, answer))
}

/// A store's answer in XML as one line, which is the same for each request that fails alike.
fn without_markup(message: &str) -> String {
    let Some((before, xml)) = message.split_once("<Error>") else { return message.to_owned() };
    let before = before.split_once("<?xml").map_or(before, |it| it.0);
    let elements = xml.split('<').filter_map(|it| it.split_once('>'));
    let lasting = elements.filter(|(name, _)| !["RequestId", "HostId"].contains(name));
    // Azure has the request's id and time in further lines of its message.
    let texts = lasting.filter_map(|(_, text)| text.trim().lines().next());
    format!("{before}{}", texts.collect::<Vec<_>>().join(": "))
}

/// A message as one short line, without the request's path and duration. Health shows it, and must
/// not change while the cause stays the same.
fn steady(message: &str) -> String {
    let without_request = || {
        let (before, request) = message.rsplit_once("Error performing ")?;
        let (request, after) = request.split_once(" - ")?;
        let server: Vec<_> = request.split(' ').nth(1)?.split(['/', '?']).take(3).collect();
        Some(format!("{before}{}: {after}", server.join("/")))
    };
    let message = without_request().unwrap_or_else(|| message.to_owned());
    // A proxy's page says no more than its status, apart from times and ids.
    let lower = message.to_ascii_lowercase();
    let page = ["<html", "<!doctype"].into_iter().filter_map(|it| lower.find(it)).min();
    let words =
        message[..page.unwrap_or(message.len())].split(|it: char| it == ' ' || it.is_control());
    let mut line = words.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" ");
    line.truncate(line.floor_char_boundary(MESSAGE_BYTES_MAX));
    line.trim_end_matches(':').to_owned()
}

fn is_passing(error: &(dyn Error + 'static)) -> bool {
    use ErrorKind::{HostUnreachable, NetworkUnreachable, StaleNetworkFileHandle, TimedOut};
    let kinds = [HostUnreachable, NetworkUnreachable, StaleNetworkFileHandle, TimedOut];
    let is_away = |it: &io::Error| kinds.contains(&it.kind()) || it.raw_os_error() == Some(EIO);
    error.is::<HttpError>() || error.downcast_ref().is_some_and(is_away)
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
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

    #[test]
    fn an_answer_loses_its_markup_and_the_id_of_its_request() {
        let answer = "404: <?xml version='1.0'?>\n<Error><Code>NoSuchBucket</Code>\n<Message>It is \
            gone\nRequestId:7</Message><RequestId>7</RequestId><HostId>8</HostId></Error>";
        assert_eq!(without_markup(answer), "404: NoSuchBucket: It is gone");
        assert_eq!(without_markup("a <b>"), "a <b>");
    }

    #[test]
    fn a_failure_is_one_line_without_its_request_and_time() {
        let message = "S3: Error performing GET http://store:9000/b?start-after=7 in 1.2ms - \
            status code: 503 Unavailable: <HTML>\n<h1>Back at 12:00</h1>\n</HTML>";
        assert_eq!(steady(message), "S3: http://store:9000: status code: 503 Unavailable");
        assert_eq!(steady("one\r\n\ttwo\u{1b}[0m"), "one two [0m");
    }
}
