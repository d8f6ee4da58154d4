//! The requests that commit, fetch and delete a group's offsets.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::offset_commit_response::*;
use kafka_protocol::messages::offset_delete_response::*;
use kafka_protocol::messages::offset_fetch_response::*;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;
use loglog_ingress::permissions::Kind;
use loglog_ingress::rights::Right;

use super::membership::{hear, membership};
use super::{Call, each_of, text};
use crate::command::{Command, Position};
use crate::error::require;

pub(super) fn position(offset: i64, metadata: Option<&StrBytes>) -> Position {
    Position { offset, metadata: metadata.map(StrBytes::to_string).unwrap_or_default() }
}

pub(super) async fn commit(call: &Call<'_>, request: OffsetCommitRequest) -> OffsetCommitResponse {
    let who = membership(
        &request.group_id,
        &request.member_id,
        request.group_instance_id.as_ref(),
        request.generation_id_or_member_epoch,
    );
    let may_commit = |topic: &str| {
        call.may(Right::Read, Kind::Group, &request.group_id)?;
        call.may(Right::Read, Kind::Topic, topic)
    };
    let offsets = request.topics.iter().filter(|it| may_commit(&it.name).is_ok()).map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            (it.partition_index, position(it.committed_offset, it.committed_metadata.as_ref()))
        });
        (topic.name.to_string(), partitions.collect())
    });
    let committing = async {
        call.may(Right::Read, Kind::Group, &request.group_id)?;
        // A member's commits all pass through its coordinator, which also keeps them in order.
        if who.generation >= 0 {
            hear(call, &who).await?;
        }
        call.session.submit(Command::Commit { who, within: None, offsets: offsets.collect() }).await
    };
    let mut next = each_of(committing.await);
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            message!(OffsetCommitResponsePartition {
                partition_index: it.partition_index,
                error_code: call.code(&may_commit(&topic.name).and_then(|()| next()))
            })
        });
        message!(OffsetCommitResponseTopic { partitions: partitions.collect(), name: topic.name })
    });
    message!(OffsetCommitResponse { topics: topics.collect() })
}

pub(super) async fn fetch(call: &Call<'_>, request: OffsetFetchRequest) -> OffsetFetchResponse {
    let prepared = call.prepare(Right::Read, Kind::Group, &request.group_id).await;
    let state = &call.session.gateway.replica().state;
    let committed: BTreeMap<_, _> = state.offsets.of(&request.group_id).collect();
    let pending = match request.require_stable {
        true => state.offsets.pending_of(&request.group_id),
        false => BTreeSet::new(),
    };
    let mut wanted = BTreeMap::<&str, BTreeSet<i32>>::new();
    for topic in request.topics.iter().flatten() {
        wanted.entry(&topic.name).or_default().extend(&topic.partition_indexes);
    }
    if request.topics.is_none() && prepared.is_ok() {
        let names = state.topics.names_by_id();
        for id in committed.keys().chain(&pending) {
            if let Some(name) = names.get(&id.topic).filter(|it| call.permissions.sees_topic(it)) {
                wanted.entry(name).or_default().insert(id.index);
            }
        }
    }
    let answer = |topic, index| {
        let found = prepared.clone().and_then(|()| {
            call.may_see_topic(topic)?;
            let Ok((id, _)) = state.topics.find(topic, index) else { return Ok(None) };
            require!(!pending.contains(&id), UnstableOffsetCommit);
            Ok(committed.get(&id))
        });
        let (code, position) = (call.code(&found), found.ok().flatten());
        message!(OffsetFetchResponsePartition {
            partition_index: index,
            error_code: code,
            committed_offset: position.map_or(-1, |it| it.offset),
            metadata: Some(text(position.map_or("", |it| &it.metadata))),
        })
    };
    let topics = wanted.into_iter().map(|(name, indexes)| {
        let partitions = indexes.into_iter().map(|index| answer(name, index));
        message!(OffsetFetchResponseTopic {
            name: text(name).into(),
            partitions: partitions.collect()
        })
    });
    message!(OffsetFetchResponse { error_code: call.code(&prepared), topics: topics.collect() })
}

pub(super) async fn delete(call: &Call<'_>, request: OffsetDeleteRequest) -> OffsetDeleteResponse {
    let seen = request.topics.iter().filter(|it| call.permissions.sees_topic(&it.name));
    let partitions = seen.map(|topic| {
        (
            topic.name.to_string(),
            topic.partitions.iter().map(|it| (it.partition_index, ())).collect(),
        )
    });
    let command = Command::DeleteOffsets {
        group: request.group_id.to_string(),
        partitions: partitions.collect(),
    };
    let deleting = async {
        call.may(Right::Trim, Kind::Group, &request.group_id)?;
        call.session.submit(command).await
    };
    let outcome = deleting.await;
    if outcome.is_err() {
        return message!(OffsetDeleteResponse { error_code: call.code(&outcome) });
    }
    let mut next = each_of(outcome);
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            message!(OffsetDeleteResponsePartition {
                partition_index: it.partition_index,
                error_code: call.code(&call.may_see_topic(&topic.name).and_then(|()| next()))
            })
        });
        message!(OffsetDeleteResponseTopic { partitions: partitions.collect(), name: topic.name })
    });
    message!(OffsetDeleteResponse { topics: topics.collect() })
}
