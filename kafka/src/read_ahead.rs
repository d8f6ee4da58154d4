//! Prepares the blocks of a consumer's next answer, while it takes the present one.

use std::sync::Arc;

use futures_util::future::join_all;
use loglog_gateway::blocks::Block;

use crate::log_reads::Asker;
use crate::replays;
use crate::session::Session;

/// After two misses in a row, so many Fetches read nothing ahead. That bounds the waste for a
/// client that shuffles its partitions, and for more consumers than the cache can serve.
const RESTS: u8 = 8;

/// What a connection's earlier Fetches of blocks tell about its next.
#[derive(Default)]
pub(crate) struct Foresight {
    /// The first partition of the last one.
    first: Option<(String, i32)>,
    /// How many in a row have not found their first block prepared.
    misses: u8,
}

impl Foresight {
    /// With which of these `partitions` the next Fetch will begin, unless it is not worth a guess.
    /// This one's answer has the first `served`, and `is_hit` if its first block was prepared.
    pub(crate) fn next_first(
        &mut self,
        partitions: &[(&str, i32)],
        served: usize,
        is_hit: bool,
    ) -> Option<usize> {
        let (topic, index) = *partitions.first()?;
        let former = self.first.replace((topic.to_owned(), index));
        let former = former.as_ref().map(|(topic, index)| (topic.as_str(), *index));
        self.misses = if is_hit || former.is_none() { 0 } else { self.misses % (RESTS + 1) + 1 };
        // Some clients keep their order. librdkafka moves one partition to the end, and Java all
        // that were served.
        let next = match &former {
            Some(former) if partitions.first() == Some(former) => 0,
            Some(former) if partitions.last() == Some(former) => 1,
            _ => served,
        };
        (self.misses <= 1).then_some(next)
    }
}

/// Prepares the suited `blocks` in the background, unless memory for records is short.
pub(crate) fn begin(session: &Session, mut blocks: Vec<Block>) {
    blocks.retain(|it| replays::is_suited(it) && !replays::is_cached(&session.gateway, it));
    if blocks.is_empty() {
        return;
    }
    let (gateway, service) = (Arc::clone(&session.gateway), Arc::clone(&session.service));
    let (owner, bytes) = (session.owner(), blocks.iter().map(Block::weight).sum());
    let Some(mut permit) = service.quotas.records.take_now(owner, 0) else { return };
    if permit.grow_modestly(bytes) < bytes {
        return;
    }
    tokio::spawn(async move {
        let (_permit, asker) = (permit, Asker { gateway: &gateway, service: &service, owner });
        let preparing = join_all(blocks.iter().map(|it| replays::prepare(asker, it)));
        // The Fetch that needs a block meets its error again, and tells it.
        drop(gateway.progress.unless_ended(preparing).await);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_fetch_is_foreseen_from_how_the_client_has_moved_its_partitions() {
        for moved in [0, 1, 4] {
            let mut partitions: Vec<_> = (0..12).map(|it| ("t", it)).collect();
            let mut foresight = Foresight::default();
            assert_eq!(foresight.next_first(&partitions, 4, false), Some(4));
            partitions.rotate_left(moved);
            assert_eq!(foresight.next_first(&partitions, 4, false), Some(moved));
        }
    }

    #[test]
    fn reads_in_vain_become_rare_until_one_is_of_use() {
        let mut foresight = Foresight::default();
        let mut reads = |is_hit| foresight.next_first(&[("t", 0)], 1, is_hit).is_some();
        assert_eq!((0..25).filter(|_| reads(false)).collect::<Vec<_>>(), [0, 1, 10, 19]);
        assert!(reads(true) && reads(false));
    }
}
