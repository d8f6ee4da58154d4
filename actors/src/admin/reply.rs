//! Reply: what a request is answered with.
//!
//! Keeps:  every error is JSON, `{"error": words that say what to do}`.

use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE};
use hyper::{Response, StatusCode};
use serde::Serialize;

pub(super) type Reply = Response<String>;

pub(super) fn text(content_type: &'static str, content: impl Into<String>) -> Reply {
    let mut reply = Reply::new(content.into());
    reply.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    reply
}

pub(super) fn json(status: StatusCode, content: &impl Serialize) -> Reply {
    let content = serde_json::to_string(content).expect("all keys of an answer are text");
    let mut reply = text("application/json", content);
    *reply.status_mut() = status;
    reply
}

/// The answer to a request that is not done.
#[derive(Debug)]
pub(super) struct Refused {
    pub(super) status: StatusCode,
    pub(super) words: String,
    /// The methods there are, where it was another.
    allow: Option<&'static str>,
}

#[derive(Serialize)]
struct Body<'a> {
    error: &'a str,
}

impl Refused {
    pub(super) fn new(status: StatusCode, words: impl Into<String>) -> Self {
        Self { status, words: words.into(), allow: None }
    }

    pub(super) fn bad(words: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, words)
    }

    pub(super) fn forbidden(words: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, words)
    }

    pub(super) fn not_found(words: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, words)
    }

    /// The address is right, the method is not.
    pub(super) fn method(allow: &'static str) -> Self {
        let words = format!("this address takes {allow}");
        Self { status: StatusCode::METHOD_NOT_ALLOWED, words, allow: Some(allow) }
    }

    /// Try again later.
    pub(super) fn not_yet(words: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, words)
    }
}

impl From<Refused> for Reply {
    fn from(refused: Refused) -> Self {
        let mut reply = json(refused.status, &Body { error: &refused.words });
        if refused.status == StatusCode::UNAUTHORIZED {
            reply.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if let Some(allow) = refused.allow {
            reply.headers_mut().insert(ALLOW, HeaderValue::from_static(allow));
        }
        reply
    }
}
