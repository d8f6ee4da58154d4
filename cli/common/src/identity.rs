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

/// Ids that no old node or client knows.
pub fn draw_identity(old: ClusterId) -> (ClusterId, Incarnation) {
    loop {
        if let Some(ids) = old.descendant(rand::random()).zip(Incarnation::new(rand::random())) {
            return ids;
        }
    }
}
