//! Reads the topics, groups and error codes of the messages that a fault can be aimed at.

use trial_wire::{Batches, RequestKind, ResponseKind, StrBytes, Uuid};

use super::triggers::TopicFilter;

const NO_ID: Uuid = Uuid::nil();
/// The `key_type` with which FindCoordinator asks for a group.
const GROUP_KEY: i8 = 0;

pub(super) fn acks(request: &RequestKind) -> Option<i16> {
    if let RequestKind::Produce(produce) = request { Some(produce.acks) } else { None }
}

pub(super) fn groups(request: &RequestKind) -> Vec<StrBytes> {
    let group = match request {
        RequestKind::OffsetCommit(it) => &it.group_id,
        RequestKind::JoinGroup(it) => &it.group_id,
        RequestKind::Heartbeat(it) => &it.group_id,
        RequestKind::LeaveGroup(it) => &it.group_id,
        RequestKind::SyncGroup(it) => &it.group_id,
        RequestKind::ConsumerGroupHeartbeat(it) => &it.group_id,
        RequestKind::StreamsGroupHeartbeat(it) => &it.group_id,
        RequestKind::ShareGroupHeartbeat(it) => &it.group_id,
        RequestKind::ShareFetch(it) => return it.group_id.iter().map(|id| id.0.clone()).collect(),
        RequestKind::ShareAcknowledge(it) => return it.group_id.iter().map(|id| id.0.clone()).collect(),
        RequestKind::AddOffsetsToTxn(it) => &it.group_id,
        RequestKind::TxnOffsetCommit(it) => &it.group_id,
        RequestKind::OffsetFetch(it) if it.groups.is_empty() => &it.group_id,
        RequestKind::OffsetFetch(it) => return it.groups.iter().map(|it| it.group_id.0.clone()).collect(),
        RequestKind::FindCoordinator(it) if it.key_type == GROUP_KEY => {
            return it.coordinator_keys.iter().chain([&it.key]).cloned().collect();
        }
        _ => return Vec::new(),
    };
    vec![group.0.clone()]
}

/// Returns true if the request names a topic that passes the filter.
pub(super) fn names_topic(request: &RequestKind, topics: TopicFilter<'_>) -> bool {
    let named = |name: &str| topics.admits(name, NO_ID);
    match request {
        RequestKind::Produce(it) => it.topic_data.iter().any(|it| topics.admits(&it.name, it.topic_id)),
        RequestKind::Fetch(it) => it.topics.iter().any(|it| topics.admits(&it.topic, it.topic_id)),
        // Within a session, it names only the partitions that change. The response tells the topics.
        RequestKind::ShareFetch(it) => {
            it.share_session_epoch > 0 || it.topics.iter().any(|it| topics.admits("", it.topic_id))
        }
        RequestKind::ListOffsets(it) => it.topics.iter().any(|it| named(&it.name)),
        RequestKind::Metadata(it) => it.topics.as_ref().is_none_or(|asked| {
            asked.iter().any(|it| topics.admits(it.name.as_ref().map_or("", |name| name), it.topic_id))
        }),
        RequestKind::OffsetCommit(it) => it.topics.iter().any(|it| topics.admits(&it.name, it.topic_id)),
        RequestKind::OffsetFetch(it) => {
            let mut batched = it.groups.iter().flat_map(|group| group.topics.iter().flatten());
            batched.any(|it| topics.admits(&it.name, it.topic_id))
                || it.topics.iter().flatten().any(|it| named(&it.name))
        }
        RequestKind::AddPartitionsToTxn(it) => {
            let batched = it.transactions.iter().flat_map(|transaction| &transaction.topics);
            batched.chain(&it.v3_and_below_topics).any(|it| named(&it.name))
        }
        RequestKind::TxnOffsetCommit(it) => it.topics.iter().any(|it| topics.admits(&it.name, it.topic_id)),
        _ => false,
    }
}

/// Returns true if the response reports no error for the topics that pass the filter. A fetch must bring records.
pub(super) fn took_effect(response: &ResponseKind, topics: TopicFilter<'_>) -> bool {
    let mut is_named = topics.is_open();
    let mut is_fine = true;
    let mut topic = |name: &str, id: Uuid, codes: &mut dyn Iterator<Item = i16>| {
        if topics.admits(name, id) {
            is_named = true;
            is_fine &= codes.filter(|code| *code != 0).count() == 0;
        }
    };
    macro_rules! each {
        ($topics:expr, $partitions:ident . $code:ident $(, $id:ident)?) => {
            for it in $topics {
                let id = [$(it.$id,)? NO_ID][0];
                topic(&it.name, id, &mut it.$partitions.iter().map(|partition| partition.$code));
            }
        };
    }

    let is_accepted = match response {
        ResponseKind::Fetch(it) => {
            let wanted = it.responses.iter().filter(|it| topics.admits(&it.topic, it.topic_id));
            let mut records = wanted.flat_map(|it| &it.partitions).filter_map(|it| it.records.as_ref());
            return records
                .any(|records| Batches::new(records.clone()).flatten().any(|it| !it.header().is_control()));
        }
        ResponseKind::ShareFetch(it) => {
            let wanted = it.responses.iter().filter(|it| topics.admits("", it.topic_id));
            return wanted.flat_map(|it| &it.partitions).any(|it| !it.acquired_records.is_empty());
        }
        ResponseKind::ShareAcknowledge(it) => {
            it.error_code == 0
                && it.responses.iter().flat_map(|it| &it.partitions).all(|it| it.error_code == 0)
        }
        ResponseKind::Produce(it) => {
            each!(&it.responses, partition_responses.error_code, topic_id);
            true
        }
        ResponseKind::ListOffsets(it) => {
            each!(&it.topics, partitions.error_code);
            true
        }
        ResponseKind::Metadata(it) => {
            for it in &it.topics {
                topic(
                    it.name.as_ref().map_or("", |name| name),
                    it.topic_id,
                    &mut [it.error_code].into_iter(),
                );
            }
            it.error_code == 0
        }
        ResponseKind::OffsetCommit(it) => {
            each!(&it.topics, partitions.error_code, topic_id);
            true
        }
        ResponseKind::OffsetFetch(it) => {
            each!(&it.topics, partitions.error_code);
            each!(it.groups.iter().flat_map(|group| &group.topics), partitions.error_code, topic_id);
            it.error_code == 0 && it.groups.iter().all(|group| group.error_code == 0)
        }
        ResponseKind::AddPartitionsToTxn(it) => {
            let batched = it.results_by_transaction.iter().flat_map(|result| &result.topic_results);
            each!(
                batched.chain(&it.results_by_topic_v3_and_below),
                results_by_partition.partition_error_code
            );
            it.error_code == 0
        }
        ResponseKind::TxnOffsetCommit(it) => {
            each!(&it.topics, partitions.error_code, topic_id);
            true
        }
        ResponseKind::FindCoordinator(it) => {
            it.error_code == 0 && it.coordinators.iter().all(|it| it.error_code == 0)
        }
        ResponseKind::LeaveGroup(it) => it.error_code == 0 && it.members.iter().all(|it| it.error_code == 0),
        ResponseKind::JoinGroup(it) => it.error_code == 0,
        ResponseKind::Heartbeat(it) => it.error_code == 0,
        ResponseKind::SyncGroup(it) => it.error_code == 0,
        ResponseKind::ConsumerGroupHeartbeat(it) => it.error_code == 0,
        ResponseKind::StreamsGroupHeartbeat(it) => it.error_code == 0,
        ResponseKind::ShareGroupHeartbeat(it) => it.error_code == 0,
        ResponseKind::InitProducerId(it) => it.error_code == 0,
        ResponseKind::AddOffsetsToTxn(it) => it.error_code == 0,
        ResponseKind::EndTxn(it) => it.error_code == 0,
        _ => false,
    };
    is_accepted && is_named && is_fine
}
