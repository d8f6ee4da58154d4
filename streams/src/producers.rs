//! Finds how far a producer has got. From version 4 on, each subject has its own producers.
//!
//! A header has no line end, so these keys never meet:
//!
//! ```text
//!     ID                  of callers without a name, and of all before version 4
//!     ID \n               the highest epoch of all listed clients
//!     ID \n CLIENT        of a listed client
//!     ID \n ISSUER \n SUB of an application's user
//! ```

use loglog_gateway::rows::{Checked, Rows, Schema, Writable};
use redb::ReadableTable;

use crate::command::{Producer, Progress, Subject};
use crate::error::StoreError;

type Key = (u64, String);
pub(crate) type Producers<T> = Rows<T, Key, (u64, u64)>;

/// Epoch and sequence, by stream and producer.
pub(crate) const PRODUCERS: Schema<Key, (u64, u64)> = Schema::new("producers");

/// The rows of one producer of one stream.
pub(crate) struct ProducerRows {
    /// How far it has got, if it has appended before.
    pub(crate) known: Option<Progress>,
    own: Key,
    /// The row without a subject that `known` is from. The first subject to append takes it over,
    /// so that a producer goes on across the switch.
    inherited: Option<Key>,
    /// The key and the epoch by which listed clients fence each other, whatever their names.
    fence: Option<(Key, u64)>,
}

impl ProducerRows {
    pub(crate) fn find<T: ReadableTable<&'static [u8], Checked>>(
        rows: &Producers<T>,
        stream: u64,
        Producer { id, progress: sent }: &Producer,
        subject: Option<&Subject>,
    ) -> Result<Self, StoreError> {
        let get = |key: &Key| -> Result<_, StoreError> {
            Ok(rows.get(key)?.map(|(epoch, sequence)| Progress { epoch, sequence }))
        };
        let shared = (stream, id.clone());
        let Some(subject) = subject else {
            return Ok(Self { known: get(&shared)?, own: shared, inherited: None, fence: None });
        };
        let own = (stream, format!("{id}\n{}", subject.key()));
        let mut found = Self { known: get(&own)?, own, inherited: None, fence: None };
        if found.known.is_none() {
            found.known = get(&shared)?;
            found.inherited = found.known.map(|_| shared);
        }
        if subject.user.is_none() {
            let key = (stream, format!("{id}\n"));
            let highest = get(&key)?;
            found.known = highest.filter(|it| it.epoch > sent.epoch).or(found.known);
            found.fence = Some((key, highest.map_or(0, |it| it.epoch)));
        }
        Ok(found)
    }

    /// Saves that the producer has got as far as `progress`.
    pub(crate) fn save(
        self,
        rows: &mut Producers<Writable<'_>>,
        Progress { epoch, sequence }: Progress,
    ) -> Result<(), StoreError> {
        if let Some(key) = &self.inherited {
            rows.remove(key)?;
        }
        if let Some((key, _)) = self.fence.filter(|(_, highest)| epoch > *highest) {
            rows.insert(&key, &(epoch, 0))?;
        }
        rows.insert(&self.own, &(epoch, sequence))
    }
}
