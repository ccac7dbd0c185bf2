//! Commits, reads and deletes offsets.

use trial_node::Rng;
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use trial_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use trial_wire::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use trial_wire::messages::{
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, TxnOffsetCommitRequest,
};
use trial_wire::{StrBytes, TopicName};

use super::super::walk::Ask;
use super::scene::{Claim, Scene};
use super::{ask, number, text, version};

/// Kafka's default for `offset.metadata.max.bytes`.
const METADATA_BYTES_MAX: usize = 4_096;

/// Draws one or two topics, with partitions that mostly exist.
fn partitions(rng: &mut Rng, scene: &Scene) -> Vec<(TopicName, Vec<i32>)> {
    let mut places = vec![*rng.pick(&[0, 0, 0, 0, 1, 1, 2, 3])];
    places.extend(Some(rng.below(4) as usize).filter(|place| *place != places[0] && rng.chance(1, 2)));
    let indexes: &[&[i32]] = &[&[0], &[0], &[1], &[0, 1], &[0, 1], &[0, 2], &[-1, 1]];
    places.into_iter().map(|place| (scene.topics[place].clone(), rng.pick(indexes).to_vec())).collect()
}

fn metadata(rng: &mut Rng) -> Option<StrBytes> {
    match rng.below(30) {
        0 => Some("m".repeat(METADATA_BYTES_MAX).into()),
        1..3 => Some("m".repeat(METADATA_BYTES_MAX + 1).into()),
        3..10 => None,
        10..20 => Some(text("note")),
        _ => Some(StrBytes::new()),
    }
}

pub(super) fn commit(rng: &mut Rng, scene: &Scene, claim: Claim) -> Ask {
    let version = version(rng, if claim.instance.is_some() { 7 } else { 2 }, 9);
    let mut body = OffsetCommitRequest::default()
        .with_group_id(claim.group.clone().into())
        .with_member_id(claim.id)
        .with_group_instance_id(claim.instance)
        .with_generation_id_or_member_epoch(claim.epoch);
    if version <= 4 {
        body.retention_time_ms = *rng.pick(&[-1, 0, 500, 3_000]);
    }

    for (name, indexes) in partitions(rng, scene) {
        let partitions = indexes.into_iter().map(|index| {
            OffsetCommitRequestPartition::default()
                .with_partition_index(index)
                .with_committed_offset(number(rng, 0, 99).into())
                .with_committed_leader_epoch(if version >= 6 { number(rng, -1, 3) } else { -1 })
                .with_committed_metadata(metadata(rng))
        });
        body.topics
            .push(OffsetCommitRequestTopic::default().with_name(name).with_partitions(partitions.collect()));
    }
    ask(&claim.group, version, body)
}

/// `body` names the transaction.
pub(super) fn commit_in_transaction(
    rng: &mut Rng,
    scene: &Scene,
    claim: Claim,
    mut body: TxnOffsetCommitRequest,
) -> Ask {
    let is_anonymous = claim.epoch == -1 && claim.id.is_empty() && claim.instance.is_none();
    let version = version(rng, if is_anonymous { 0 } else { 3 }, 4);
    body.group_id = claim.group.clone().into();
    (body.member_id, body.group_instance_id, body.generation_id) = (claim.id, claim.instance, claim.epoch);

    for (name, indexes) in partitions(rng, scene) {
        let partitions = indexes.into_iter().map(|index| {
            TxnOffsetCommitRequestPartition::default()
                .with_partition_index(index)
                .with_committed_offset(number(rng, 100, 199).into())
                .with_committed_leader_epoch(if version >= 2 { number(rng, -1, 3) } else { -1 })
                .with_committed_metadata(metadata(rng))
        });
        body.topics.push(
            TxnOffsetCommitRequestTopic::default().with_name(name).with_partitions(partitions.collect()),
        );
    }
    ask(&claim.group, version, body)
}

/// Builds the batched form, which the connection translates for older versions.
pub(super) fn fetch(rng: &mut Rng, scene: &Scene, claim: Claim) -> Ask {
    let version = version(rng, 1, 9);
    let mut group =
        OffsetFetchRequestGroup::default().with_group_id(claim.group.clone().into()).with_topics(None);
    if version < 2 || rng.chance(2, 3) {
        let topic = |(name, indexes)| {
            OffsetFetchRequestTopics::default().with_name(name).with_partition_indexes(indexes)
        };
        group.topics = Some(partitions(rng, scene).into_iter().map(topic).collect());
    }
    if version >= 9 {
        group.member_id = Some(claim.id).filter(|id| !id.is_empty() && rng.chance(3, 4));
        group.member_epoch = claim.epoch;
    }

    let mut groups = vec![group];
    let other = scene.any_group(rng);
    if version >= 8 && other != claim.group {
        groups.push(OffsetFetchRequestGroup::default().with_group_id(other.into()).with_topics(None));
    }
    let is_stable = version >= 7 && rng.chance(1, 2);
    ask(
        &claim.group,
        version,
        OffsetFetchRequest::default().with_groups(groups).with_require_stable(is_stable),
    )
}

pub(super) fn delete(rng: &mut Rng, scene: &Scene, group: &StrBytes) -> Ask {
    let topics = partitions(rng, scene).into_iter().map(|(name, indexes)| {
        let partitions =
            indexes.into_iter().map(|it| OffsetDeleteRequestPartition::default().with_partition_index(it));
        OffsetDeleteRequestTopic::default().with_name(name).with_partitions(partitions.collect())
    });
    ask(
        group,
        0,
        OffsetDeleteRequest::default().with_group_id(group.clone().into()).with_topics(topics.collect()),
    )
}
