//! Makes sure that an archiver writes to its own log's archive, and to no place that only has the
//! same address, such as a bare mount point (S44).

use std::path::{Path, PathBuf};

use loglog_client::{Client, Code, Error, Refusal};
use loglog_proto::manage::{Name, SegmentStatus};
use loglog_proto::versions::GAPS_IN_ARCHIVES;
use loglog_proto::{ClusterId, Offset};

use crate::error::ArchiveError;
use crate::object::Object;
use crate::origin::Origin;
use crate::records::{Record, is_expected};
use crate::store::{Description, Store, encode, folder_of};

/// The level of a description that cannot be read. It is below all others, so it is written again.
const UNREADABLE: u32 = 0;

#[derive(Debug)]
pub(crate) struct Place {
    pub(crate) store: Store,
    log: Client,
    /// As the log knows it.
    url: String,
    cluster: ClusterId,
    /// The level in the archive's description, once that is known to be this log's.
    level: Option<u32>,
    /// Whether the archive was seen here.
    was_known: bool,
    /// `None` for an archiver that does not last.
    lasting: Option<Lasting>,
}

/// How the log knows an archive.
#[derive(Debug)]
pub(crate) struct Lasting {
    record: Record,
    position: String,
    is_recorded: bool,
}

impl Lasting {
    pub(crate) const fn new(record: Record, position: String) -> Self {
        Self { record, position, is_recorded: false }
    }

    /// Whether the log has begun the archive, so that an empty place is an outage.
    async fn is_expected(&mut self, log: &Client) -> Result<bool, Error> {
        let (names, start) = (log.names().await?, log.ends().await?.start);
        // An operator may have had the log forget it.
        self.is_recorded = false;
        Ok(is_expected(&self.record, &self.position, &names, start))
    }
}

/// The same text for each way to write a URL. A folder need not exist.
#[must_use]
pub fn canonical_url(url: &str) -> String {
    let Some(folder) = folder_of(url) else { return url.trim_end_matches('/').to_owned() };
    let path = std::path::absolute(folder).unwrap_or_else(|_| folder.into());
    let resolve = |known: &Path| {
        let rest = path.strip_prefix(known).ok()?;
        Some(known.canonicalize().ok()?.components().chain(rest.components()).collect::<PathBuf>())
    };
    path.ancestors().find_map(resolve).unwrap_or(path.clone()).display().to_string()
}

impl Place {
    /// A folder is made only for a new archive.
    pub(crate) async fn open(
        log: &Client,
        url: &str,
        mut lasting: Option<Lasting>,
    ) -> Result<Self, ArchiveError> {
        if folder_of(url).is_some_and(|it| !Path::new(it).exists())
            && let Some(lasting) = &mut lasting
            && lasting.is_expected(log).await?
        {
            return Err(ArchiveError::Missing { url: url.to_owned() });
        }
        Ok(Self {
            store: Store::create(url)?,
            log: log.clone(),
            url: url.to_owned(),
            cluster: log.cluster().await?,
            level: None,
            was_known: false,
            lasting,
        })
    }

    async fn is_expected(&mut self) -> Result<bool, Error> {
        let Some(lasting) = &mut self.lasting else { return Ok(false) };
        lasting.is_expected(&self.log).await
    }

    pub(crate) const fn cluster(&self) -> ClusterId {
        self.cluster
    }

    pub(crate) const fn is_known(&self) -> bool {
        self.level.is_some()
    }

    /// Whether its description was found, and can be read.
    pub(crate) fn is_described(&self) -> bool {
        self.level > Some(UNREADABLE)
    }

    /// Has the description read again before the next upload.
    pub(crate) const fn doubt(&mut self) {
        self.level = None;
    }

    fn missing(&self) -> ArchiveError {
        ArchiveError::Missing { url: self.url.clone() }
    }

    fn check_cluster(&self, found: ClusterId) -> Result<(), ArchiveError> {
        if found == self.cluster {
            return Ok(());
        }
        Err(ArchiveError::OtherCluster { url: self.url.clone(), expected: self.cluster, found })
    }

    /// Makes sure that the place is this log's archive, or empty and new. `last` is the newest
    /// object that it has listed.
    pub(crate) async fn identify(&mut self, last: Option<Object>) -> Result<(), ArchiveError> {
        let found = match (self.store.description().await, last) {
            (Ok(None), _) => self.check_new(last.is_some()).await.map(|()| None)?,
            // Each header names the log, too.
            (Err(ArchiveError::Cold { .. }), Some(last)) => {
                Some((self.store.header_of_any_log(&last).await?.cluster, UNREADABLE))
            }
            (Err(ArchiveError::Cold { .. }), None) => Some((self.cluster, UNREADABLE)),
            (description, _) => description?.map(|it| (it.cluster, it.level)),
        };
        if let Some((cluster, _)) = found {
            self.check_cluster(cluster)?;
            self.was_known = true;
        }
        self.level = found.map(|(_, level)| level);
        Ok(())
    }

    /// Makes sure that an archive may begin in this place, which has no description.
    ///
    /// No object proves that the archive is here: each may have gone to a bare mount point, in this
    /// outage or an earlier one. So only an operator can put a lost description back.
    async fn check_new(&mut self, has_objects: bool) -> Result<(), ArchiveError> {
        if !has_objects {
            return if self.is_expected().await? { Err(self.missing()) } else { Ok(()) };
        }
        let url = self.url.clone();
        if !self.was_known && !self.is_expected().await? {
            // It may be anything, such as a node's data directory.
            let why = "it has segments and no archive.json: choose an empty folder, or write that \
                file again (docs/reference/format.md)"
                .to_owned();
            return Err(ArchiveError::Unusable { url, why });
        }
        let line = encode(&self.description_of_objects().await?);
        let description = String::from_utf8_lossy(&line).trim_end().to_owned();
        Err(ArchiveError::Undescribed { url, description })
    }

    /// Reads the description of an archive that is known. If a bucket's rule has moved it to cold
    /// storage, it is written again.
    pub(crate) async fn confirm(&mut self) -> Result<(), ArchiveError> {
        match self.store.description().await {
            Ok(Some(description)) => self.check_cluster(description.cluster),
            Ok(None) => {
                self.doubt();
                Err(self.missing())
            }
            Err(ArchiveError::Cold { .. }) => {
                let description = self.description_of_objects().await?;
                self.write_description(description).await
            }
            Err(error) => Err(error),
        }
    }

    /// The description that fits the objects in this place, which must be this log's.
    async fn description_of_objects(&self) -> Result<Description, ArchiveError> {
        let objects = self.store.list(Offset::ZERO).await?;
        let newest =
            objects.iter().filter(|it| !it.is_gone()).max().ok_or_else(|| self.missing())?;
        self.check_cluster(self.store.header_of_any_log(newest).await?.cluster)?;
        let has_origin = self.store.origin().await?.is_some();
        let has_gaps = has_origin || objects.iter().any(|it| it.statement().is_some());
        let (level, segment) = self.first_segment().await?;
        Ok(self.description(level.max(if has_gaps { GAPS_IN_ARCHIVES } else { 0 }), &segment))
    }

    /// The level that a reader of the log's segments must know, and the first one.
    async fn first_segment(&self) -> Result<(u32, SegmentStatus), Error> {
        let answer = self.log.segment_at(self.log.known_ends().await?.start).await?;
        Ok((answer.level, answer.segment.ok_or_else(too_old)?))
    }

    const fn description(&self, level: u32, segment: &SegmentStatus) -> Description {
        Description { cluster: self.cluster, level, segment_bytes_max: segment.bytes_max }
    }

    async fn write_description(&mut self, wanted: Description) -> Result<(), ArchiveError> {
        let level = wanted.level.max(self.level.unwrap_or_default());
        self.store.describe(&Description { level, ..wanted }).await?;
        self.level = Some(level);
        Ok(())
    }

    /// Begins the archive if the place was found empty, and raises its description to `level`.
    pub(crate) async fn describe(
        &mut self,
        level: u32,
        segment: &SegmentStatus,
    ) -> Result<(), ArchiveError> {
        let description = self.description(level, segment);
        if self.level.is_none() {
            Store::create(&self.url)?;
            self.store.describe_if_new(&description).await;
            self.identify(None).await?;
        }
        if self.level.is_none() {
            self.store.describe(&description).await?;
            self.identify(None).await?;
        }
        match self.level {
            None => Err(self.missing()),
            Some(known) if known < level => self.write_description(description).await,
            Some(_) => Ok(()),
        }
    }

    /// Notes in a new archive which older segments it must take over, and reads that back.
    pub(crate) async fn set_origin(&mut self, origin: &Origin) -> Result<(), ArchiveError> {
        let (level, segment) = self.first_segment().await?;
        // A reader that knows no origins would take the older segments for lost.
        let level = if origin.from < origin.to { level.max(GAPS_IN_ARCHIVES) } else { level };
        self.describe(level, &segment).await?;
        self.store.set_origin(origin).await?;
        self.confirm().await?;
        self.store.origin().await?.ok_or_else(|| self.missing())?;
        Ok(self.record().await?)
    }

    /// Tells the log that the archive is begun, and forgets the node's earlier folder there.
    pub(crate) async fn record(&mut self) -> Result<(), Error> {
        let (Some(Lasting { record, is_recorded: is_recorded @ false, .. }), Some(_)) =
            (&mut self.lasting, self.level)
        else {
            return Ok(());
        };
        let writing = async {
            let names = self.log.names().await?;
            for name in record.names().iter().filter(|it| names.iter().all(|had| had.name != **it))
            {
                self.log.writer(name).await?;
            }
            for name in replaced_by(record, &names) {
                self.log.release(&name).await?;
            }
            Ok(())
        };
        match writing.await {
            // Without that permission, its position tells that it is begun.
            Err(Error::Refused(refusal)) if refusal.code == Code::Forbidden => {}
            written => written?,
        }
        *is_recorded = true;
        Ok(())
    }

    /// Tries whether it could read and write the archive, and changes nothing there.
    pub(crate) async fn try_access(&mut self, has_objects: bool) -> Result<(), ArchiveError> {
        let found = match self.store.description().await {
            Ok(None) => return self.check_new(has_objects).await,
            Err(ArchiveError::Cold { .. }) => return Ok(()),
            Ok(Some(found)) => found,
            Err(error) => return Err(error),
        };
        self.check_cluster(found.cluster)?;
        self.store.try_writing(&found).await
    }
}

/// The names of the records that the same node has written for this folder with another directory.
fn replaced_by(record: &Record, names: &[Name]) -> Vec<String> {
    let place = |it: &Record| (it.cluster, it.url.clone(), it.owner.as_ref().map(|it| it.node));
    let all = Record::all_in(names);
    let earlier = all.iter().filter(|it| *it != record && place(it) == place(record));
    earlier.flat_map(Record::names).collect()
}

pub(crate) fn too_old() -> Error {
    Error::Refused(Refusal::new(Code::Version, "update the node to archive it"))
}
