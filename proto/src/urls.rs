//! Credentials in URLs, which other tools take and LogLog refuses without quoting them.

use std::borrow::Cow;

use crate::parts::PartKind;

/// Why such a URL is refused.
pub const HAS_SECRET: &str = "a URL may have no credentials and no query, since messages, metrics \
    and the log show it: write only s3://BUCKET/PREFIX or the like, and put the credentials into \
    the environment, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

/// Under these, `az://CONTAINER@ACCOUNT…` has a container's name in the place of a user's.
const AZURE_DOMAINS: [&str; 2] = [".core.windows.net", ".fabric.microsoft.com"];

/// Whether the part of a URL behind its scheme begins with a user. A password may have slashes.
fn has_user(rest: &str) -> bool {
    let authority = rest.split(['/', ',', ';', ' ']).next().unwrap_or_default();
    if authority.contains(':') {
        rest.contains('@')
    } else {
        authority.contains('@') && !AZURE_DOMAINS.iter().any(|it| authority.ends_with(it))
    }
}

/// Splits `text` behind the scheme of its first URL that has a user or a query.
fn split_at_secret(text: &str) -> Option<(&str, &str)> {
    text.match_indices(":/").find_map(|(at, _)| {
        let is_path = ["file", "unix"].iter().any(|it| text[..at].ends_with(it));
        let rest = text[at + 1..].trim_start_matches('/');
        let is_secret = !is_path && (has_user(rest) || rest.contains('?'));
        is_secret.then(|| text.split_at(text.len() - rest.len()))
    })
}

/// Whether a URL in `text`, which may be a list, has a user or a query.
#[must_use]
pub fn has_secret(text: &str) -> bool {
    split_at_secret(text).is_some()
}

/// `text` for a message: it ends where a URL with a secret begins.
#[must_use]
pub fn hidden(text: &str) -> Cow<'_, str> {
    split_at_secret(text).map_or(text.into(), |(scheme, _)| format!("{scheme}…").into())
}

/// One URL without its user and its query.
#[must_use]
pub fn without_secret(url: &str) -> Cow<'_, str> {
    let Some((scheme, mut rest)) = split_at_secret(url) else { return url.into() };
    if has_user(rest) {
        rest = rest.split_once('@').map_or(rest, |it| it.1);
    }
    let place = rest.split('?').next().unwrap_or_default();
    format!("{scheme}{}", place.trim_end_matches('/')).into()
}

/// A cursor's name for people. An archiver of 0.3.0 has named its cursor after any URL.
#[must_use]
pub fn shown_cursor(name: &str) -> Cow<'_, str> {
    if PartKind::of(name) == Some(PartKind::Archive) { hidden(name) } else { name.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_or_a_query_is_hidden_and_can_be_removed() {
        for (url, shown, plain) in [
            ("s3://key:secret@b/log", "s3://…", "s3://b/log"),
            ("s3://key:se/c,ret@b/log", "s3://…", "s3://b/log"),
            ("gs://token@b", "gs://…", "gs://b"),
            ("az://c/log/?sv=1&sig=secret", "az://…", "az://c/log"),
            ("s3:/key:secret@b", "s3:/…", "s3:/b"),
            ("archive/s3://key:secret@b/log", "archive/s3://…", "archive/s3://b/log"),
        ] {
            assert_eq!([hidden(url), without_secret(url)], [shown, plain]);
        }
        assert_eq!(hidden("a:1,s3://b,https://c?sig=x"), "a:1,s3://…");
    }

    #[test]
    fn paths_and_plain_urls_have_no_secret() {
        for text in [
            "s3://b/team@example.org/log",
            "s3://b,a:1,unix:/user@1/socket",
            "az://c@account.blob.core.windows.net/log",
            "file:///a@b/why?",
            "/a@b/why?",
            "http://host:19194",
            "é:/",
        ] {
            assert!(!has_secret(text), "{text}");
        }
    }
}
