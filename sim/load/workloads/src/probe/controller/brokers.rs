//! Requests in the name of a broker. Each is refused, or asks for what is already so.

use trial_metadata::{BrokerRegistration, MetadataImage, RESERVED_DIRECTORIES, TopicImage};
use trial_node::Rng;
use trial_wire::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use trial_wire::messages::broker_registration_request::Feature;
use trial_wire::messages::{
    AlterPartitionRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest, UnregisterBrokerRequest,
};
use trial_wire::{StrBytes, Uuid};

use super::{STRANGER, Versioned, version};

/// An epoch that is this far ahead does not become right while its request is under way.
const FAR_AHEAD: i32 = 1_000_000;

pub(super) fn some_broker<'a>(image: &'a MetadataImage, rng: &mut Rng) -> &'a BrokerRegistration {
    let place = rng.below(image.brokers().len() as u64) as usize;
    image.brokers().values().nth(place).expect("a cluster with a topic has brokers")
}

/// Repeats a partition's state as its leader would, mostly with one thing wrong.
pub(super) fn alter_partition(
    image: &MetadataImage,
    topic: &TopicImage,
    index: i32,
    rng: &mut Rng,
) -> Option<Versioned> {
    let state = topic.partitions.get(&index)?;
    let mut sender = image.broker(state.leader)?;
    let other = some_broker(image, rng);
    let member = |id: i32, epoch| BrokerState::default().with_broker_id(id.into()).with_broker_epoch(epoch);
    let mut isr = Vec::new();
    for id in &state.isr {
        isr.push(member(id.0, *rng.pick(&[-1, image.broker(*id)?.broker_epoch])));
    }

    let mut topic_id = topic.id;
    let mut epoch_error = 0;
    let mut partition = PartitionData::default()
        .with_partition_index(index)
        .with_leader_epoch(state.leader_epoch.0)
        .with_partition_epoch(state.partition_epoch)
        .with_leader_recovery_state(state.leader_recovery_state as i8);

    // A replica that is merely fenced could be back before the request arrives.
    let needs_restart = |broker: &&BrokerRegistration| {
        broker.in_controlled_shutdown || !broker.has_online_dir(state.directory(broker.broker_id))
    };
    let unfit = state.replicas.iter().filter_map(|id| image.broker(*id)).find(needs_restart);

    match rng.below(if unfit.is_some() { 40 } else { 20 }) {
        20.. => isr.push(member(unfit?.broker_id.0, -1)),
        0 => epoch_error = FAR_AHEAD.into(),
        1 => topic_id = Uuid::from_u128(u128::MAX),
        2 => partition.partition_index = -1,
        3 => partition.leader_epoch += FAR_AHEAD,
        4 => partition.partition_epoch += FAR_AHEAD,
        5 => partition.leader_epoch -= 1,
        6 => partition.partition_epoch -= 1,
        7 => sender = other,
        8 => partition.leader_recovery_state = 2,
        9 => isr.push(isr.first()?.clone()),
        10 => isr.push(member(STRANGER, -1)),
        11 => isr.retain(|member| *member.broker_id != state.leader.0),
        12 => isr.last_mut()?.broker_epoch = FAR_AHEAD.into(),
        13..16 => {
            partition.leader_recovery_state = 1;
            let follower = state.replicas.iter().find(|id| **id != state.leader).filter(|_| rng.chance(1, 2));
            isr = [&state.leader].into_iter().chain(follower).map(|id| member(id.0, -1)).collect();
        }
        _ => {}
    }

    let version = version(rng, 2, 3);
    match version {
        2 => partition.new_isr = isr.iter().map(|member| member.broker_id).collect(),
        _ => partition.new_isr_with_epochs = isr,
    }
    let request = AlterPartitionRequest::default()
        .with_broker_id(sender.broker_id.0.into())
        .with_broker_epoch(sender.broker_epoch + epoch_error)
        .with_topics(vec![TopicData::default().with_topic_id(topic_id).with_partitions(vec![partition])]);
    Some((version, request.into()))
}

/// Registers a broker that lacks a feature. That is checked last, so the error tells whether all else was right.
pub(super) fn register(image: &MetadataImage, cluster_id: StrBytes, rng: &mut Rng) -> Versioned {
    let features = image.features().iter().map(|(name, level)| {
        let feature = Feature::default().with_name(name.clone());
        feature.with_min_supported_version(*level).with_max_supported_version(*level)
    });
    let mut features = Vec::from_iter(features);
    let lacking = features.swap_remove(rng.below(features.len() as u64) as usize);
    if rng.chance(2, 3) {
        let level = lacking.max_supported_version + rng.pick(&[-1, 1]);
        features.push(lacking.with_min_supported_version(level).with_max_supported_version(level));
    }

    let broker = some_broker(image, rng);
    let lowest = Uuid::from_u128(RESERVED_DIRECTORIES);
    let mut request = BrokerRegistrationRequest::default()
        .with_broker_id((*rng.pick(&[broker.broker_id.0, STRANGER])).into())
        .with_incarnation_id(*rng.pick(&[broker.incarnation_id, lowest]))
        .with_cluster_id(cluster_id)
        .with_features(features)
        .with_log_dirs(vec![lowest]);

    match rng.below(10) {
        0 => request.cluster_id = StrBytes::from_static_str("another"),
        1 => request.broker_id = (-1).into(),
        2 => request.is_migrating_zk_broker = true,
        3 => request.log_dirs.clear(),
        4 => request.log_dirs.push(lowest),
        5 => request.log_dirs.push(Uuid::from_u128(RESERVED_DIRECTORIES - 1)),
        6 | 7 => request.log_dirs.extend(&broker.log_dirs),
        _ => {}
    }
    (version(rng, 2, 4), request.into())
}

/// Speaks for a broker that is not registered, or not with this epoch.
pub(super) fn impostor(image: &MetadataImage, rng: &mut Rng) -> Versioned {
    if rng.chance(1, 3) {
        return (0, UnregisterBrokerRequest::default().with_broker_id(STRANGER.into()).into());
    }

    let broker = some_broker(image, rng);
    let request = BrokerHeartbeatRequest::default()
        .with_broker_id((*rng.pick(&[broker.broker_id.0, STRANGER])).into())
        .with_broker_epoch(*rng.pick(&[-1, FAR_AHEAD.into()]))
        .with_want_fence(rng.chance(1, 2));
    (version(rng, 0, 1), request.into())
}
