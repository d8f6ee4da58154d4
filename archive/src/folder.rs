//! Lists and fills an archive's folder. It looks at no file and no folder in it that is not ours.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use loglog_platform::private;
use loglog_proto::Offset;
use object_store::PutMode;

use crate::object::{Form, Object};

/// No archiver still writes to a temporary file that has not changed for so long.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);
/// A folder's time does not show what another program changed during one of our own changes. So a
/// listing is trusted only so long.
const LISTING_AGE_MAX: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(crate) struct Folder {
    path: PathBuf,
    /// When it was listed, and its time of modification after that and after our own changes.
    listed: Mutex<Option<(Instant, SystemTime)>>,
}

impl Folder {
    pub(crate) const fn new(path: PathBuf) -> Self {
        Self { path, listed: Mutex::new(None) }
    }

    /// Makes a folder durably, unless it exists.
    pub(crate) fn create(path: &Path) -> io::Result<()> {
        if path.exists() {
            return Ok(());
        }
        private::folder().recursive(true).create(path)?;
        // A folder that cannot be opened was not made here, so it needs no sync.
        let path = fs::canonicalize(path)?;
        path.ancestors().flat_map(File::open).try_for_each(|folder| folder.sync_all())
    }

    /// Writes a file atomically and durably. The library's own would be readable by all users.
    pub(crate) fn put(&self, name: &str, bytes: &[u8], mode: &PutMode) -> io::Result<()> {
        let ((mut file, draft), target) = (self.draft(name)?, self.path.join(name));
        let is_exclusive = matches!(mode, PutMode::Create);
        let published = file.write_all(bytes).and_then(|()| file.sync_all()).and_then(|()| {
            drop(file);
            if is_exclusive { fs::hard_link(&draft, target) } else { fs::rename(&draft, target) }
        });
        // After a rename, the draft's name may already be another archiver's.
        if is_exclusive || published.is_err() {
            let _ = fs::remove_file(&draft);
        }
        published.and_then(|()| File::open(&self.path)?.sync_all())
    }

    /// A new temporary file for the object `name`.
    fn draft(&self, name: &str) -> io::Result<(File, PathBuf)> {
        let mut number = 1_u64;
        loop {
            let path = self.path.join(format!("{name}#{number}"));
            match private::file().create_new(true).open(&path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                opened => return opened.map(|file| (file, path)),
            }
        }
    }

    /// The objects of the segments from `base` on.
    pub(crate) fn list(&self, base: Offset) -> io::Result<Vec<Object>> {
        let first = format!("{:016x}", base.get());
        self.objects(self.names()?.iter().filter(|name| **name >= first))
    }

    /// The objects of the last segment, and of all that have parts.
    pub(crate) fn list_newest(&self) -> io::Result<Vec<Object>> {
        let listed = self.modified().map(|modified| (Instant::now(), modified));
        let (parts, mut others): (Vec<_>, Vec<_>) =
            self.names()?.into_iter().partition(|name| name.ends_with(".part"));
        let mut objects = self.objects(&parts)?;
        let sealed = |part: &Object| Object { form: Form::Sealed, ..*part }.name();
        objects.extend(self.objects(&objects.iter().map(sealed).collect::<Vec<_>>())?);
        others.retain(|name| name.ends_with(".seg"));
        while let Some((at, _)) = others.iter().enumerate().max_by_key(|(_, name)| *name) {
            if let Some(last) = self.object(&others.swap_remove(at))? {
                objects.push(last);
                break;
            }
        }
        objects.sort_unstable();
        objects.dedup();
        *self.listed() = listed;
        Ok(objects)
    }

    /// Whether only [`Folder::change`] has changed it since [`Folder::list_newest`]. A listing
    /// reads every name, which takes ever longer.
    pub(crate) fn is_as_listed(&self) -> bool {
        let listed = *self.listed();
        listed.is_some_and(|(at, modified)| {
            at.elapsed() < LISTING_AGE_MAX && self.modified() == Some(modified)
        })
    }

    /// Runs a change whose result the caller remembers.
    pub(crate) async fn change<T, E>(
        &self,
        change: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let is_as_listed = self.is_as_listed();
        let listed = self.listed().take().filter(|_| is_as_listed);
        let done = change.await?;
        *self.listed() = listed.map(|(at, _)| at).zip(self.modified());
        Ok(done)
    }

    /// Removes the temporary files that killed archivers have left, and makes all objects private,
    /// as far as it can.
    pub(crate) fn tidy(&self) {
        for name in self.names().iter().flatten() {
            if Object::parse(name, 0).is_some() {
                private::restrict(&self.path.join(name));
            }
            let Some((target, _)) = name.split_once('#') else { continue };
            let file = self.path.join(name);
            let age = || file.metadata().ok()?.modified().ok()?.elapsed().ok();
            if Object::parse(target, 0).is_some() && age() > Some(ABANDONED_AFTER) {
                let _ = fs::remove_file(&file);
            }
        }
    }

    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for file in unless_missing(fs::read_dir(&self.path))?.into_iter().flatten() {
            names.extend(file?.file_name().into_string());
        }
        Ok(names)
    }

    fn objects<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> io::Result<Vec<Object>> {
        names.into_iter().filter_map(|name| self.object(name).transpose()).collect()
    }

    fn object(&self, name: &str) -> io::Result<Option<Object>> {
        if Object::parse(name, 0).is_none() {
            return Ok(None);
        }
        let file = unless_missing(fs::metadata(self.path.join(name)))?;
        Ok(file.filter(|file| file.is_file()).and_then(|file| Object::parse(name, file.len())))
    }

    fn modified(&self) -> Option<SystemTime> {
        self.path.metadata().and_then(|folder| folder.modified()).ok()
    }

    fn listed(&self) -> MutexGuard<'_, Option<(Instant, SystemTime)>> {
        self.listed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn unless_missing<T>(found: io::Result<T>) -> io::Result<Option<T>> {
    match found {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}
