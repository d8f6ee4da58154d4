//! What tells one archive or cluster from another.

use loglog_archive::ArchiveError;
use loglog_proto::{ClusterId, Incarnation};

/// The same text for each way to write an archive's URL. That of a folder is its whole path.
pub fn normal_url(url: &str) -> Result<String, ArchiveError> {
    loglog_archive::check_no_secret(url)?;
    let folder = url.strip_prefix("file://").or(Some(url).filter(|it| !it.contains("://")));
    let Some(folder) = folder else { return Ok(url.trim_end_matches('/').to_owned()) };
    let unusable = |why| ArchiveError::Unusable { url: url.to_owned(), why };
    let path = std::path::absolute(folder).map_err(|error| unusable(error.to_string()))?;
    Ok(path.components().collect::<std::path::PathBuf>().display().to_string())
}

/// The address beside a [normal](normal_url) one, for the archive of the log's next life:
/// `s3://backups/orders-2` after `s3://backups/orders`, and then `…-3`. `None` for a whole bucket.
#[must_use]
pub fn sibling_url(url: &str) -> Option<String> {
    let path = url.split_once("://").map_or(url, |(_, path)| path);
    let (_, name) = path.rsplit_once('/').filter(|(_, name)| !name.is_empty())?;
    // A larger number or one with a leading zero is part of the name, as in a date.
    let number = name.rsplit_once('-').map(|(_, it)| it).filter(|it| !it.starts_with('0'));
    Some(match number.and_then(|it| Some((url.strip_suffix(it)?, it.parse::<u8>().ok()?))) {
        Some((stem, number)) => format!("{stem}{}", u16::from(number) + 1),
        None => format!("{url}-2"),
    })
}

/// Ids that no old node or client knows.
pub fn draw_identity(old: ClusterId) -> (ClusterId, Incarnation) {
    loop {
        if let Some(ids) = old.descendant(rand::random()).zip(Incarnation::new(rand::random())) {
            return ids;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sibling_counts_up_and_never_lies_inside_the_old_archive() {
        for (url, sibling) in [
            ("s3://backups/orders", Some("s3://backups/orders-2")),
            ("s3://backups/orders-9", Some("s3://backups/orders-10")),
            ("s3://backups/orders-2026", Some("s3://backups/orders-2026-2")),
            ("s3://backups/orders-01", Some("s3://backups/orders-01-2")),
            ("/mnt/log-1/archive", Some("/mnt/log-1/archive-2")),
            ("s3://backups-1", None),
            ("/", None),
        ] {
            assert_eq!(sibling_url(url).as_deref(), sibling);
        }
    }
}
