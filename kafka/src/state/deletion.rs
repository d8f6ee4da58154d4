//! Deletes topics, brings them back, and purges them.
//!
//! From version 3 on a deleted topic only loses its name. Its rows and its groups' offsets stay
//! under its id, which no request can name.

use std::collections::BTreeSet;

use super::State;
use super::topics::{Deleted, Topic};
use crate::error::{Code, Refusal, Verdict};
use crate::state::command::Deletion;

/// A deleted topic is purged after this time.
pub(crate) const KEPT_MS: u64 = 24 * 3_600_000;

impl State {
    pub(super) fn delete_topic(&mut self, at: u64, name: &str, id: u64) -> Verdict {
        let topic = self.topics.take(name, id)?;
        let may_return = self.would_keep(&topic);
        self.producers.note_deletion(at, id, may_return);
        match may_return {
            true => {
                self.topics.keep_deleted(Deleted { name: name.to_owned(), topic, deleted_at: at })
            }
            false => self.purge(&[topic]),
        }
        Ok(())
    }

    /// Whether this topic could be brought back after its deletion. Inherited rows move into blocks
    /// by their topic's name, so a topic with such rows cannot.
    pub(crate) fn would_keep(&self, topic: &Topic) -> bool {
        let inherits = |id| self.sequences.get(id).is_some_and(|it| it.inherited_end().is_some());
        self.version() > 2 && !topic.partition_ids().any(inherits)
    }

    pub(super) fn undelete_topic(
        &mut self,
        at: u64,
        deletion: Deletion,
        name: String,
        replaced: Option<u64>,
    ) -> Verdict {
        self.check_undelete(deletion, &name, replaced)?;
        replaced.into_iter().try_for_each(|id| self.delete_topic(at, &name, id))?;
        self.topics.undelete(at, deletion.id, name);
        Ok(())
    }

    /// Checks that the deleted topic can get this `name`, in place of the topic `replaced`.
    pub(crate) fn check_undelete(
        &self,
        deletion: Deletion,
        name: &str,
        replaced: Option<u64>,
    ) -> Verdict {
        self.topics.check_undelete(deletion, name, replaced)?;
        // A member would go on at its position in the replaced topic, and skip records.
        let mut groups = self.groups.all().iter().filter(|_| replaced.is_some());
        let reader =
            groups.find(|(_, it)| it.subscribed_topics().is_some_and(|it| it.contains(name)));
        let Some((group, _)) = reader else { return Ok(()) };
        let why =
            format!("members of group {group:?} read the present topic '{name}': stop them first");
        Err(Refusal::new(Code::NonEmptyGroup, why))
    }

    pub(super) fn purge_topics(&mut self, deletions: &[Deletion]) {
        let found = deletions.iter().flat_map(|it| self.topics.find_deleted(*it));
        self.purge(&found.map(|it| it.topic.clone()).collect::<Vec<_>>());
    }

    /// Deleting a topic stays the cure for too many partitions, so the deleted ones make way.
    pub(super) fn make_room_for_partitions(&mut self) {
        self.purge(&self.topics.in_the_way());
    }

    /// It passes all offsets once, however many `topics` there are.
    fn purge(&mut self, topics: &[Topic]) {
        for topic in topics {
            self.topics.purge(topic);
            self.producers.forget_topic(topic.id);
            for partition in topic.partition_ids() {
                self.sequences.delete(partition);
                self.blanks.forget(partition);
                self.spans.forget(partition);
            }
        }
        let ids: BTreeSet<_> = topics.iter().map(|it| it.id).collect();
        if !ids.is_empty() {
            self.cleaning.forget_topics(&ids);
            self.offsets.remove_where(|_, partition| ids.contains(&partition.topic));
        }
    }
}
