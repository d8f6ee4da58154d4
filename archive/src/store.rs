//! The place of an archive: a folder, or a prefix in an object store. Every put is atomic and
//! durable.

use std::error::Error;
use std::io;
use std::io::ErrorKind::{NotADirectory, NotFound};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use loglog_platform::text;
use loglog_proto::header::{HEADER, HeaderError, SegmentHeader, VERSION};
use loglog_proto::versions::LEVELS;
use loglog_proto::{ClusterId, Length, Offset, urls};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{GetOptions, GetResultPayload, ObjectStore, ObjectStoreExt as _, PutMode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::bucket::{Bucket, Dialect};
use crate::error::ArchiveError;
use crate::failure::{Failure, Kind, Refusal, with_cause};
use crate::folder::Folder;
use crate::notes::{self, Note};
use crate::object::{OBJECT_BYTES_MAX, Object};
use crate::origin::Origin;
use crate::retry::Retries;

const DESCRIPTION: &str = "archive.json";
const ORIGIN: &str = "origin.json";
/// The JSON objects are far smaller. A larger object of such a name is somebody else's.
const JSON_BYTES_MAX: u64 = 64 << 10;
/// How far back a bucket is listed at first for its last segment: four of the default size.
const NEWEST_SPAN: u64 = 256 << 20;

/// What a restore needs beside the segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    /// The id of the log.
    #[serde(serialize_with = "to_hex", deserialize_with = "from_hex")]
    pub cluster: ClusterId,
    /// The level that a reader must know (docs/operations/upgrades.md).
    pub level: u32,
    /// The cluster's segment limit, in bytes.
    pub segment_bytes_max: u64,
}

pub(crate) fn to_hex<S: Serializer>(cluster: &ClusterId, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(cluster)
}

pub(crate) fn from_hex<'de, D: Deserializer<'de>>(from: D) -> Result<ClusterId, D::Error> {
    String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
}

/// Whether an address names an archive and not a node: a URL, or a path with a slash.
#[must_use]
pub fn is_archive_url(address: &str) -> bool {
    match address.split_once("://") {
        Some((scheme, _)) => ["file", "s3", "gs", "az"].contains(&scheme),
        None => address.contains('/') && !address.starts_with("unix:"),
    }
}

/// Refuses a URL, or a list with one, that has credentials or a query.
///
/// # Errors
/// [`ArchiveError::Unusable`], which does not quote them.
#[doc(hidden)]
pub fn check_no_secret(url: &str) -> Result<(), ArchiveError> {
    if !urls::has_secret(url) {
        return Ok(());
    }
    Err(ArchiveError::Unusable { url: urls::hidden(url).into(), why: urls::HAS_SECRET.to_owned() })
}

/// Whether an archiver has begun an archive at `url`, for whatever log.
///
/// # Errors
/// The store does not tell.
#[doc(hidden)]
pub async fn has_archive(url: &str) -> Result<bool, ArchiveError> {
    if let Some(folder) = folder_of(url) {
        match std::fs::metadata(folder) {
            Ok(found) if found.is_dir() => {}
            // A share that hangs or refuses this user may well have an archive.
            Err(error) if !matches!(error.kind(), NotFound | NotADirectory) => {
                return Err(unusable(url, &error));
            }
            _ => return Ok(false),
        }
    }
    match Store::open(url)?.description().await {
        Ok(description) => Ok(description.is_some()),
        // The description is there, but it is cold, damaged, or of a later release.
        Err(ArchiveError::Cold { .. } | ArchiveError::Unusable { .. }) => Ok(true),
        Err(error) => Err(error),
    }
}

#[derive(Debug)]
pub(crate) struct Store {
    /// The same text for each way to write a folder's path.
    pub(crate) url: String,
    pub(crate) retries: Retries,
    objects: Arc<dyn ObjectStore>,
    place: StoreBackend,
    uploads: Fallback,
    deletions: Fallback,
}

/// Another dialect for one kind of request.
#[derive(Debug)]
struct Fallback {
    dialect: Dialect,
    /// Set once the server has refused the usual request, and has taken this one.
    objects: OnceLock<Arc<dyn ObjectStore>>,
}

#[derive(Debug)]
enum StoreBackend {
    Folder(Arc<Folder>),
    Bucket(Bucket),
}

impl Store {
    /// As [`Store::open`], for an archiver: makes a folder that does not exist, and tidies it.
    pub(crate) fn create(url: &str) -> Result<Self, ArchiveError> {
        let made = folder_of(url).map(|folder| Folder::create(folder.as_ref()));
        made.transpose().map_err(|error| unusable(url, &error))?;
        let store = Self::open(url)?;
        store.tidy();
        Ok(store)
    }

    /// See [`Folder::tidy`].
    pub(crate) fn tidy(&self) {
        if let StoreBackend::Folder(folder) = &self.place {
            folder.tidy();
        }
    }

    pub(crate) fn open(url: &str) -> Result<Self, ArchiveError> {
        check_no_secret(url)?;
        let open = || -> Result<Self, Box<dyn Error>> {
            let (url, objects, place): (_, Arc<dyn ObjectStore>, _) = match folder_of(url) {
                Some(folder) => {
                    let path = std::fs::canonicalize(folder)?;
                    let files = LocalFileSystem::new_with_prefix(&path)?.with_fsync(true);
                    let url = path.display().to_string();
                    (url, Arc::new(files), StoreBackend::Folder(Arc::new(Folder::new(path))))
                }
                None => {
                    let bucket = Bucket::open(url, Dialect::Usual)?;
                    let url = url.trim_end_matches('/').to_owned();
                    (url, Arc::clone(&bucket.objects), StoreBackend::Bucket(bucket))
                }
            };
            let retries = Retries::default();
            let [uploads, deletions] = [Dialect::WithoutChecksums, Dialect::DeletesByPost]
                .map(|dialect| Fallback { dialect, objects: OnceLock::new() });
            Ok(Self { url, retries, objects, place, uploads, deletions })
        };
        open().map_err(|error| unusable(url, &*error))
    }

    pub(crate) fn damaged(&self, object: &Object, what: impl ToString) -> ArchiveError {
        let object = format!("{}/{}", self.url, object.name());
        ArchiveError::Damaged { object, what: what.to_string() }
    }

    async fn request<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        action: &'static str,
        name: &str,
        attempt: impl Fn() -> F,
    ) -> Result<T, ArchiveError> {
        let object = format!("{}/{name}", self.url);
        let outcome = self.retries.run(action, &object, attempt).await;
        outcome.map_err(|failure| error(action, object, failure))
    }

    /// The objects of the segments from `base` on. Those that come or go meanwhile may be missing.
    pub(crate) async fn list(&self, base: Offset) -> Result<Vec<Object>, ArchiveError> {
        let bucket = match &self.place {
            StoreBackend::Folder(folder) => return self.list_folder(folder, Some(base)).await,
            StoreBackend::Bucket(bucket) => bucket,
        };
        // Foreign keys are better not listed at all: they may be many, and the library fails on
        // one such as `a//b`. Our names begin with a zero in any log below an exabyte.
        let names = self.list_bucket(bucket, "0", &format!("{:016x}", base.get())).await?;
        let objects = names.iter().filter_map(|(name, size)| Object::parse(name, *size));
        Ok(objects.filter(|it| it.is_listed_from(base)).collect())
    }

    /// At least the names with this `prefix` that sort behind `after`, each with its object's size.
    async fn list_bucket(
        &self,
        bucket: &Bucket,
        prefix: &str,
        after: &str,
    ) -> Result<Vec<(String, u64)>, ArchiveError> {
        let (mut names, mut token) = (Vec::new(), None);
        loop {
            let attempt = || bucket.list(prefix, after, token.clone());
            let (page, next) = self.request("list", "", attempt).await?;
            names.extend(page);
            token = next;
            if token.is_none() {
                return Ok(names);
            }
        }
    }

    pub(crate) async fn notes(&self) -> Result<Vec<Note>, ArchiveError> {
        let names = match &self.place {
            StoreBackend::Folder(folder) => {
                let attempt = || {
                    let folder = Arc::clone(folder);
                    blocking(move || folder.names())
                };
                self.request("list", "", attempt).await?
            }
            StoreBackend::Bucket(bucket) => {
                let found = self.list_bucket(bucket, notes::PREFIX, notes::PREFIX).await?;
                found.into_iter().map(|(name, _)| name).collect()
            }
        };
        Ok(names.iter().filter_map(|it| Note::parse(it)).collect())
    }

    pub(crate) async fn put_note(&self, note: &Note) -> Result<(), ArchiveError> {
        self.put_named(&note.name(), Bytes::new()).await
    }

    pub(crate) async fn delete_note(&self, note: &Note) -> Result<(), ArchiveError> {
        self.delete_named(&note.name()).await
    }

    /// The objects of the last segment, and perhaps earlier ones. `last` is its base as last seen,
    /// and `end` that of the log.
    pub(crate) async fn list_newest(
        &self,
        last: Option<Offset>,
        end: Offset,
    ) -> Result<Vec<Object>, ArchiveError> {
        if let StoreBackend::Folder(folder) = &self.place {
            return self.list_folder(folder, None).await;
        }
        let mut span = NEWEST_SPAN;
        let mut base = last.unwrap_or(end.saturating_back(Length::new(span)));
        loop {
            let objects = self.list(base).await?;
            if !objects.is_empty() || base == Offset::ZERO {
                return Ok(objects);
            }
            base = base.saturating_back(Length::new(span));
            span = span.saturating_mul(8);
        }
    }

    /// From `base` on, or else the newest objects.
    async fn list_folder(
        &self,
        folder: &Arc<Folder>,
        base: Option<Offset>,
    ) -> Result<Vec<Object>, ArchiveError> {
        let attempt = || {
            let folder = Arc::clone(folder);
            blocking(move || base.map_or_else(|| folder.list_newest(), |base| folder.list(base)))
        };
        self.request("list", "", attempt).await
    }

    /// Whether it is known that nobody else has changed it since [`Store::list_newest`].
    pub(crate) fn is_as_listed(&self) -> bool {
        matches!(&self.place, StoreBackend::Folder(folder) if folder.is_as_listed())
    }

    /// The bytes at these positions of an object.
    pub(crate) async fn read(
        &self,
        object: &Object,
        at: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        if at.end - at.start > OBJECT_BYTES_MAX {
            return Err(self.damaged(object, "it is larger than any segment"));
        }
        let name = object.name();
        let path = Path::from(&*name);
        let attempt = || async {
            match self.get_range(&path, at.clone()).await {
                Ok(bytes) => Ok((bytes.len() as u64 == at.end - at.start).then_some(bytes)),
                Err(error) if matches!(Failure::of(&error).kind, Kind::Refused(_)) => {
                    let is_short = self.objects.head(&path).await.is_ok_and(|it| it.size < at.end);
                    if is_short { Ok(None) } else { Err(error) }
                }
                Err(error) => Err(error),
            }
        };
        let read = self.request("read", &name, attempt).await?;
        read.ok_or_else(|| self.damaged(object, "it is cut short"))
    }

    /// Reads files itself: the library fills its buffer byte by byte unless it is optimised, and
    /// `--release` saves the time for that.
    async fn get_range(&self, path: &Path, at: Range<u64>) -> object_store::Result<Bytes> {
        let found = self.objects.get_opts(path, GetOptions::new().with_range(Some(at))).await?;
        let GetResultPayload::File(file, _) = found.payload else { return found.bytes().await };
        blocking(move || {
            let mut bytes = vec![0; Length::new(found.range.end - found.range.start).as_usize()];
            file.read_exact_at(&mut bytes, found.range.start).map(|()| bytes.into())
        })
        .await
    }

    pub(crate) async fn header(
        &self,
        object: &Object,
        cluster: ClusterId,
    ) -> Result<SegmentHeader, ArchiveError> {
        match self.header_of_any_log(object).await? {
            header if (header.cluster, header.base_offset) == (cluster, object.base) => Ok(header),
            SegmentHeader { cluster, base_offset, .. } => {
                let what = format!("it holds offset {base_offset} of cluster {cluster}");
                Err(self.damaged(object, what))
            }
        }
    }

    pub(crate) async fn header_of_any_log(
        &self,
        object: &Object,
    ) -> Result<SegmentHeader, ArchiveError> {
        match SegmentHeader::decode(&self.read(object, 0..HEADER as u64).await?) {
            Ok(header) => Ok(header),
            Err(HeaderError::Version { found }) if found > VERSION => {
                let why = format!("{} has format version {found}: update LogLog", object.name());
                Err(ArchiveError::Unusable { url: self.url.clone(), why })
            }
            Err(error) => Err(self.damaged(object, error)),
        }
    }

    pub(crate) async fn put(&self, object: &Object, bytes: Bytes) -> Result<(), ArchiveError> {
        self.put_named(&object.name(), bytes).await
    }

    pub(crate) async fn put_named(&self, name: &str, bytes: Bytes) -> Result<(), ArchiveError> {
        self.request("write", name, || self.put_once(name, &bytes, PutMode::Overwrite)).await
    }

    async fn put_once(&self, name: &str, bytes: &Bytes, mode: PutMode) -> object_store::Result<()> {
        if let StoreBackend::Folder(folder) = &self.place {
            let (own, name, bytes) = (Arc::clone(folder), name.to_owned(), bytes.clone());
            return folder.change(blocking(move || own.put(&name, &bytes, &mode))).await;
        }
        let put = |objects: Arc<dyn ObjectStore>| {
            let (path, payload, mode) = (Path::from(name), bytes.clone().into(), mode.clone());
            async move { objects.put_opts(&path, payload, mode.into()).await.map(drop) }
        };
        self.in_known_dialect(&self.uploads, put).await
    }

    /// Sends `request`. If a server that speaks S3 refuses its form, it tries the `fallback`.
    async fn in_known_dialect<F: Future<Output = object_store::Result<()>>>(
        &self,
        fallback: &Fallback,
        request: impl Fn(Arc<dyn ObjectStore>) -> F,
    ) -> object_store::Result<()> {
        if let Some(objects) = fallback.objects.get() {
            return request(Arc::clone(objects)).await;
        }
        let Err(error) = request(Arc::clone(&self.objects)).await else { return Ok(()) };
        if !self.url.starts_with("s3:") || Failure::of(&error).kind != Kind::Refused(Refusal::Form)
        {
            return Err(error);
        }
        let Some(bucket) = Bucket::open(&self.url, fallback.dialect).ok() else {
            return Err(error);
        };
        request(Arc::clone(&bucket.objects)).await.map_err(|_| error)?;
        fallback.objects.get_or_init(|| bucket.objects);
        Ok(())
    }

    async fn change(
        &self,
        change: impl Future<Output = object_store::Result<()>>,
    ) -> object_store::Result<()> {
        match &self.place {
            StoreBackend::Folder(folder) => folder.change(change).await,
            StoreBackend::Bucket(_) => change.await,
        }
    }

    /// Tries once, since archiving must not wait for it.
    pub(crate) async fn delete(&self, object: &Object) -> Result<(), ArchiveError> {
        self.delete_named(&object.name()).await
    }

    pub(crate) async fn delete_named(&self, name: &str) -> Result<(), ArchiveError> {
        let delete =
            |objects: Arc<dyn ObjectStore>| async move { objects.delete(&Path::from(name)).await };
        let deleted = self.change(self.in_known_dialect(&self.deletions, delete)).await;
        match deleted.map_err(|error| Failure::of(&error)) {
            Ok(()) | Err(Failure { kind: Kind::Absent, .. }) => Ok(()),
            Err(failure) => Err(error("delete", format!("{}/{name}", self.url), failure)),
        }
    }

    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        name: &str,
    ) -> Result<Option<T>, ArchiveError> {
        let attempt = || async {
            let found = self.objects.get(&name.into()).await?;
            match found.meta.size {
                ..=JSON_BYTES_MAX => found.bytes().await.map(Ok),
                _ => Ok(Err(format!("it has more than {JSON_BYTES_MAX} bytes"))),
            }
        };
        let bytes = match self.request("read", name, attempt).await {
            Err(ArchiveError::Gone { .. }) => return Ok(None),
            bytes => bytes?,
        };
        let parse = |bytes: Bytes| {
            let text = text::decode(&bytes).map_err(|error| error.to_string())?;
            serde_json::from_str(&text).map_err(|error| error.to_string())
        };
        bytes.and_then(parse).map(Some).map_err(|error| ArchiveError::Unusable {
            url: self.url.clone(),
            why: format!("{name} is damaged ({error}): see docs/reference/format.md"),
        })
    }

    pub(crate) async fn description(&self) -> Result<Option<Description>, ArchiveError> {
        match self.json(DESCRIPTION).await? {
            Some(Description { level, .. }) if !LEVELS.contains(level) => {
                let why = format!("its log is at level {level}: update LogLog");
                Err(ArchiveError::Unusable { url: self.url.clone(), why })
            }
            description => Ok(description),
        }
    }

    pub(crate) async fn origin(&self) -> Result<Option<Origin>, ArchiveError> {
        self.json(ORIGIN).await
    }

    pub(crate) async fn set_origin(&self, origin: &Origin) -> Result<(), ArchiveError> {
        self.put_named(ORIGIN, encode(origin)).await
    }

    pub(crate) async fn delete_origin(&self) -> Result<(), ArchiveError> {
        self.delete_named(ORIGIN).await
    }

    pub(crate) async fn describe(&self, description: &Description) -> Result<(), ArchiveError> {
        self.put_named(DESCRIPTION, encode(description)).await
    }

    /// Fails only if the store denies writes. It tries to create `description`, which exists.
    pub(crate) async fn try_writing(&self, description: &Description) -> Result<(), ArchiveError> {
        let tried = self.put_once(DESCRIPTION, &encode(description), PutMode::Create).await;
        match tried.map_err(|error| Failure::of(&error)) {
            Err(denial) if denial.kind == Kind::Refused(Refusal::Credentials) => {
                Err(error("write", format!("{}/{DESCRIPTION}", self.url), denial))
            }
            _ => Ok(()),
        }
    }

    /// Does nothing if another archiver was first, and in stores without conditional puts.
    pub(crate) async fn describe_if_new(&self, description: &Description) {
        let _ = self.put_once(DESCRIPTION, &encode(description), PutMode::Create).await;
    }
}

pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    (serde_json::to_string(value).expect("it has no map") + "\n").into()
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> object_store::Result<T> {
    let done = tokio::task::spawn_blocking(work).await?;
    done.map_err(|error| object_store::Error::Generic { store: "folder", source: error.into() })
}

pub(crate) fn folder_of(url: &str) -> Option<&str> {
    url.strip_prefix("file://").or((!url.contains(":/")).then_some(url))
}

fn error(action: &'static str, object: String, failure: Failure) -> ArchiveError {
    match failure.kind {
        Kind::Absent if action == "read" => ArchiveError::Gone { object },
        Kind::Cold => ArchiveError::Cold { object },
        _ => ArchiveError::Store { action, object, why: failure.why },
    }
}

fn unusable(url: &str, error: &(dyn Error + 'static)) -> ArchiveError {
    ArchiveError::Unusable { url: url.to_owned(), why: with_cause(error) }
}
