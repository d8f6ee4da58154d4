//! Reads stored objects back to check them, and keeps notes of the damaged ones.

use std::ops::Range;

use loglog_proto::Offset;

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::notes::Note;
use crate::object::Object;
use crate::thin::Stretch;

#[doc(hidden)]
impl Archive {
    /// The bases of the sealed segments of which it has any bytes.
    #[must_use]
    pub fn sealed_bases(&self) -> Vec<Offset> {
        let contents = self.contents();
        let mut bases: Vec<_> =
            contents.objects().iter().filter(|it| it.is_sealed()).map(|it| it.base).collect();
        bases.dedup();
        bases
    }

    /// The offsets of the segments of which it has only some ranges.
    #[must_use]
    pub fn thinned(&self) -> Vec<Range<Offset>> {
        let (bases, contents) = (self.sealed_bases(), self.contents());
        let objects = bases.into_iter().filter_map(|it| contents.holding(it));
        objects.filter(|it| it.statement().is_some()).map(|it| it.range()).collect()
    }

    /// The bytes of all its objects.
    #[must_use]
    pub fn stored_bytes(&self) -> u64 {
        self.contents().objects().iter().map(Object::size).sum()
    }

    /// Downloads the sealed segment at `base`, and checks all CRCs. Returns the ranges that it has.
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`], or why it cannot be read.
    pub async fn read_back(&self, base: Offset) -> Result<Vec<Range<Offset>>, ArchiveError> {
        let read = |object: Object| async move {
            if object.statement().is_some() {
                self.header(&object).await?;
                self.stretches(&object).await?;
                return Ok(self.table(&object).await?.ranges().collect());
            }
            let mut scan = self.scan(object.range()).await?;
            while scan.next().await?.is_some() {}
            Ok(vec![object.range()])
        };
        self.with_object(base, read).await
    }

    /// The checked bytes of a thin object. Its table is read anew, since that can rot, too.
    pub(crate) async fn stretches(&self, object: &Object) -> Result<Vec<Stretch>, ArchiveError> {
        let store = &self.owner_of(object).store;
        crate::thin::Table::read(store, object).await?.stretches(store, object).await
    }

    /// The bases of the segments that were noted as damaged.
    ///
    /// # Errors
    /// [`ArchiveError`] if the store cannot be listed.
    pub async fn noted_damage(&self) -> Result<Vec<Offset>, ArchiveError> {
        let base = |note| if let Note::Damaged(base) = note { Some(base) } else { None };
        Ok(self.store.notes().await?.into_iter().filter_map(base).collect())
    }

    /// The offsets of the segments that were noted as damaged, and cannot be read back as sound.
    ///
    /// # Errors
    /// [`ArchiveError`] if the store does not answer.
    pub async fn known_damage(&self) -> Result<Vec<Range<Offset>>, ArchiveError> {
        let mut ranges = Vec::new();
        for base in self.noted_damage().await? {
            match self.read_back(base).await {
                Err(ArchiveError::Damaged { .. } | ArchiveError::Cold { .. }) => {
                    ranges.extend(self.contents().holding(base).map(|it| it.range()));
                }
                Err(error) if error.is_retryable() => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(ranges)
    }

    /// Notes whether the segment at `base` is damaged.
    ///
    /// # Errors
    /// [`ArchiveError`] if the store cannot be written.
    pub async fn note_damage(&self, base: Offset, is_damaged: bool) -> Result<(), ArchiveError> {
        let note = Note::Damaged(base);
        if is_damaged {
            self.store.put_note(&note).await
        } else {
            self.store.delete_note(&note).await
        }
    }
}
