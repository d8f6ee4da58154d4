//! The place of an archive: a folder, or a prefix in an object store. Every put is atomic and
//! durable.

use std::error::Error;
use std::fs::{DirBuilder, File};
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _};
use loglog_proto::header::{HEADER, HeaderError, SegmentHeader, VERSION};
use loglog_proto::versions::LEVELS;
use loglog_proto::{ClusterId, Length, Offset};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{
    ClientConfigKey, GetOptions, GetResultPayload, ObjectStore, ObjectStoreExt as _, PutMode,
    RetryConfig,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tokio::time::timeout;

use crate::contents::Object;
use crate::error::ArchiveError;

const DESCRIPTION: &str = "archive.json";

/// The first limit for one request. The library shows no progress, so the limit doubles each time
/// that it is reached, until even a slow link can transfer a segment.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// No archiver still writes to a temporary file that has not changed for so long.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);

/// What a restore needs beside the segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    /// The id of the log.
    #[serde(serialize_with = "to_hex", deserialize_with = "from_hex")]
    pub cluster: ClusterId,
    /// The cluster's highest level so far (docs/compatibility.md).
    pub level: u32,
    /// The cluster's segment limit, in bytes.
    pub segment_bytes_max: u64,
}

fn to_hex<S: Serializer>(cluster: &ClusterId, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(cluster)
}

fn from_hex<'de, D: Deserializer<'de>>(from: D) -> Result<ClusterId, D::Error> {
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

#[derive(Debug)]
pub(crate) struct Store {
    /// The same text for each way to write a folder's path.
    pub(crate) url: String,
    objects: Box<dyn ObjectStore>,
    folder: Option<PathBuf>,
    /// How often the limit of a request has doubled.
    doublings: AtomicU32,
}

impl Store {
    /// As [`Store::open`], and makes a folder that does not exist.
    pub(crate) fn create(url: &str) -> Result<Self, ArchiveError> {
        let make = |folder: &str| {
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            // A folder that cannot be opened was not made here, so it needs no sync.
            let path = std::fs::canonicalize(folder)?;
            path.ancestors().flat_map(File::open).try_for_each(|folder| folder.sync_all())
        };
        let missing = folder_of(url).filter(|folder| !std::path::Path::new(folder).exists());
        missing.map(make).transpose().map_err(|error| unusable(url, &error))?;
        Self::open(url)
    }

    pub(crate) fn open(url: &str) -> Result<Self, ArchiveError> {
        let open = || -> Result<Self, Box<dyn Error>> {
            let folder = folder_of(url).map(std::fs::canonicalize).transpose()?;
            let (url, objects): (_, Box<dyn ObjectStore>) = match &folder {
                Some(folder) => {
                    let files = LocalFileSystem::new_with_prefix(folder)?.with_fsync(true);
                    (folder.display().to_string(), Box::new(files))
                }
                None => (url.trim_end_matches('/').to_owned(), bucket(url)?),
            };
            Ok(Self { url, objects, folder, doublings: AtomicU32::new(0) })
        };
        open().map_err(|error| unusable(url, &*error))
    }

    pub(crate) fn damaged(&self, object: &Object, what: impl ToString) -> ArchiveError {
        let object = format!("{}/{}", self.url, object.name());
        ArchiveError::Damaged { object, what: what.to_string() }
    }

    async fn request<T>(
        &self,
        action: &'static str,
        name: &str,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, ArchiveError> {
        let object = format!("{}/{name}", self.url);
        let doublings = self.doublings.load(Relaxed);
        let limit = REQUEST_TIMEOUT * (1 << doublings);
        let why = match timeout(limit, request).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(object_store::Error::NotFound { .. }))
                if ["read", "delete"].contains(&action) =>
            {
                return Err(ArchiveError::Gone { object });
            }
            Ok(Err(error)) => with_cause(&error),
            Err(_) => {
                self.doublings.store((doublings + 1).min(8), Relaxed);
                format!("no answer within {} s", limit.as_secs())
            }
        };
        Err(ArchiveError::Store { action, object, why })
    }

    /// The objects of the segments from `base` on. Those that come or go meanwhile may be missing.
    pub(crate) async fn list(&self, base: Offset) -> Result<Vec<Object>, ArchiveError> {
        let after = Path::from(format!("{:016x}", base.get()));
        let mut listing = self.objects.list_with_offset(None, &after).fuse();
        let mut objects = Vec::new();
        while let Some(found) = self.request("list", "", listing.try_next()).await? {
            objects.extend(Object::parse(found.location.as_ref(), found.size));
        }
        objects.retain(|object| object.base >= base);
        Ok(objects)
    }

    /// The bytes at these positions of an object.
    pub(crate) async fn read(
        &self,
        object: &Object,
        at: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        let name = object.name();
        let path = Path::from(&*name);
        let read = self.request("read", &name, self.get_range(&path, at.clone())).await;
        let is_short = match &read {
            Ok(bytes) => bytes.len() as u64 != at.end - at.start,
            Err(ArchiveError::Store { .. }) => {
                let found = self.request("read", &name, self.objects.head(&path)).await;
                found.is_ok_and(|found| found.size < at.end)
            }
            Err(_) => false,
        };
        if is_short { Err(self.damaged(object, "it is cut short")) } else { read }
    }

    /// Reads files itself: the library fills its buffer byte by byte unless it is optimised, and
    /// `--release` saves the time for that.
    async fn get_range(&self, path: &Path, at: Range<u64>) -> object_store::Result<Bytes> {
        let found = self.objects.get_opts(path, GetOptions::new().with_range(Some(at))).await?;
        let GetResultPayload::File(file, _) = found.payload else { return found.bytes().await };
        let reading = tokio::task::spawn_blocking(move || {
            let mut bytes = vec![0; Length::new(found.range.end - found.range.start).as_usize()];
            file.read_exact_at(&mut bytes, found.range.start).map(|()| bytes.into())
        });
        reading
            .await?
            .map_err(|error| object_store::Error::Generic { store: "folder", source: error.into() })
    }

    pub(crate) async fn header(
        &self,
        object: &Object,
        cluster: ClusterId,
    ) -> Result<SegmentHeader, ArchiveError> {
        match SegmentHeader::decode(&self.read(object, 0..HEADER as u64).await?) {
            Ok(header) if (header.cluster, header.base_offset) == (cluster, object.base) => {
                Ok(header)
            }
            Ok(SegmentHeader { cluster, base_offset, .. }) => {
                Err(self
                    .damaged(object, format!("it holds offset {base_offset} of cluster {cluster}")))
            }
            Err(HeaderError::Version { found }) if found > VERSION => {
                let why = format!("{} has format version {found}: update LogLog", object.name());
                Err(ArchiveError::Unusable { url: self.url.clone(), why })
            }
            Err(error) => Err(self.damaged(object, error)),
        }
    }

    pub(crate) async fn put(&self, object: &Object, bytes: Bytes) -> Result<(), ArchiveError> {
        let name = object.name();
        let path = Path::from(&*name);
        self.request("write", &name, self.objects.put(&path, bytes.into())).await.map(drop)
    }

    pub(crate) async fn delete(&self, object: &Object) -> Result<(), ArchiveError> {
        let name = object.name();
        match self.request("delete", &name, self.objects.delete(&Path::from(&*name))).await {
            Err(ArchiveError::Gone { .. }) => Ok(()),
            deleted => deleted,
        }
    }

    pub(crate) async fn description(&self) -> Result<Option<Description>, ArchiveError> {
        let getting = async { self.objects.get(&DESCRIPTION.into()).await?.bytes().await };
        let bytes = match self.request("read", DESCRIPTION, getting).await {
            Err(ArchiveError::Gone { .. }) => return Ok(None),
            bytes => bytes?,
        };
        let why = match serde_json::from_slice::<Description>(&bytes) {
            Ok(description) if LEVELS.contains(description.level) => return Ok(Some(description)),
            Ok(Description { level, .. }) => format!("its log is at level {level}: update LogLog"),
            Err(error) => format!("{DESCRIPTION} is damaged ({error}): see docs/format.md"),
        };
        Err(ArchiveError::Unusable { url: self.url.clone(), why })
    }

    pub(crate) async fn describe(
        &self,
        description: &Description,
        mode: PutMode,
    ) -> Result<(), ArchiveError> {
        let text = serde_json::to_string(description).expect("it has no map") + "\n";
        let path = DESCRIPTION.into();
        let putting = self.objects.put_opts(&path, text.into(), mode.into());
        self.request("write", DESCRIPTION, putting).await.map(drop)
    }

    /// Removes the temporary files that killed archivers have left in a folder, as far as it can.
    pub(crate) fn remove_abandoned(&self) {
        for file in self.folder.iter().flat_map(std::fs::read_dir).flatten().flatten() {
            let name = file.file_name();
            let target = name.to_str().and_then(|name| name.split_once('#'));
            let age = || file.metadata().ok()?.modified().ok()?.elapsed().ok();
            if target.is_some_and(|(name, _)| Object::parse(name, 0).is_some())
                && age() > Some(ABANDONED_AFTER)
            {
                let _ = std::fs::remove_file(file.path());
            }
        }
    }
}

fn folder_of(url: &str) -> Option<&str> {
    url.strip_prefix("file://").or((!url.contains(":/")).then_some(url))
}

/// Credentials and endpoints come from the environment, as for the providers' own tools.
fn bucket(url: &str) -> Result<Box<dyn ObjectStore>, Box<dyn Error>> {
    // This fails if the program has chosen its cryptography already.
    #[expect(deprecated, reason = "docs/decisions.md says why it is ring")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let prefix = Path::parse(rest.split_once('/').unwrap_or_default().1)?;
    // Callers retry for longer, and tell their users meanwhile.
    let retry = RetryConfig { max_retries: 3, ..RetryConfig::default() };
    macro_rules! open {
        ($builder:ty, $key:ident) => {{
            let builder = <$builder>::from_env().with_url(url).with_retry(retry);
            let builder = builder.with_config($key::Client(ClientConfigKey::Timeout), "1day");
            Ok(Box::new(PrefixStore::new(builder.build()?, prefix)))
        }};
    }
    match scheme {
        "s3" => open!(AmazonS3Builder, AmazonS3ConfigKey),
        "gs" => open!(GoogleCloudStorageBuilder, GoogleConfigKey),
        "az" => open!(MicrosoftAzureBuilder, AzureConfigKey),
        _ => Err("write a folder's path, or s3://, gs:// or az:// and BUCKET/PREFIX".into()),
    }
}

fn unusable(url: &str, error: &dyn Error) -> ArchiveError {
    ArchiveError::Unusable { url: url.to_owned(), why: error.to_string() }
}

/// The library's message leaves out what the system has said, such as "connection refused".
fn with_cause(error: &dyn Error) -> String {
    let message = error.to_string();
    let root = std::iter::successors(error.source(), |&error| error.source()).last();
    match root.map(ToString::to_string) {
        Some(root) if !message.contains(&root) => format!("{message}: {root}"),
        _ => message,
    }
}
