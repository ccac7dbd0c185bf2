//! Draws requests that search and shorten a log, and that change its topic's configs.

use trial_wire::StrBytes;
use trial_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use trial_wire::messages::{
    BrokerId, DeleteRecordsRequest, IncrementalAlterConfigsRequest, ListOffsetsRequest,
    OffsetForLeaderEpochRequest,
};

use super::super::walk::{Address, Ask, Turn};
use super::{Knowledge, Target, topic_name, version};

const TOPIC_RESOURCE: i8 = 2;
const THROTTLED: &[&str] = &["*", "*", "", "0:1,0:2,1:3", "1:1,1:2,0:3"];

/// The configs that change, and their values.
const CONFIGS: &[(&str, &[&str])] = &[
    ("max.message.bytes", &["300", "500", "1048588"]),
    ("internal.segment.bytes", &["400", "1500", "0"]),
    ("index.interval.bytes", &["0", "300", "4096"]),
    ("message.timestamp.type", &["CreateTime", "CreateTime", "LogAppendTime"]),
    ("message.timestamp.before.max.ms", &["2000", "9223372036854775807"]),
    ("message.timestamp.after.max.ms", &["2000", "3600000"]),
    ("compression.type", &["producer", "producer", "uncompressed", "uncompressed", "snappy", "lz4"]),
    ("cleanup.policy", &["delete", "delete", "delete", "compact", "compact,delete"]),
    ("leader.replication.throttled.replicas", THROTTLED),
    ("follower.replication.throttled.replicas", THROTTLED),
];

pub(super) fn ask(turn: &mut Turn<'_>, known: &mut Knowledge) -> Ask {
    match turn.rng.below(20) {
        0 => configure(turn, known),
        1..4 => delete_records(turn, known),
        4..8 => end_of_epoch(turn),
        _ => list_offsets(turn),
    }
}

fn configure(turn: &mut Turn<'_>, known: &mut Knowledge) -> Ask {
    let mut resource = AlterConfigsResource::default().with_resource_type(TOPIC_RESOURCE);
    resource.resource_name = turn.topic.name.0.clone();
    for (name, values) in CONFIGS {
        if turn.rng.chance(1, 2) {
            continue;
        }
        let value = *turn.rng.pick(values);
        if matches!(*name, "max.message.bytes" | "internal.segment.bytes") {
            known.size_limit =
                value.parse().ok().filter(|size| (200..1_000).contains(size)).or(known.size_limit);
        }
        let config = AlterableConfig::default().with_name(StrBytes::from_static_str(name));
        resource.configs.push(config.with_value(Some(StrBytes::from_static_str(value))));
    }
    super::ask(Address::Any, 1, IncrementalAlterConfigsRequest::default().with_resources(vec![resource]), 500)
}

fn delete_records(turn: &mut Turn<'_>, known: &Knowledge) -> Ask {
    let targets = Target::draw_some(turn);
    let mut request = DeleteRecordsRequest::default().with_timeout_ms(*turn.rng.pick(&[0, 1, 200, 1_200]));
    for target in &targets {
        let (start, _) = known.range(target.index);
        let offset = match turn.rng.below(12) {
            0 => -1,
            1 => -2,
            2..6 => known.offset(target.index, turn.rng),
            _ => start + turn.rng.below(4).cast_signed(),
        };
        // Offset 0 would delete nothing of an internal topic, even if the request were accepted.
        let (name, offset) = if turn.rng.chance(1, 30) {
            (topic_name("__consumer_offsets"), 0)
        } else {
            (target.name.clone(), offset)
        };
        let wanted = DeleteRecordsPartition::default().with_partition_index(target.index).with_offset(offset);
        request.topics.push(DeleteRecordsTopic::default().with_name(name).with_partitions(vec![wanted]));
    }

    let timeout_ms = request.timeout_ms;
    super::ask(targets[0].address(turn), version(turn.rng, 0, 2), request, timeout_ms)
}

fn end_of_epoch(turn: &mut Turn<'_>) -> Ask {
    let target = Target::draw(turn);
    let epochs = u64::from(target.leader_epoch(turn).unsigned_abs()) + 3;
    let wanted = OffsetForLeaderPartition::default()
        .with_partition(target.index)
        .with_current_leader_epoch(target.claimed_epoch(turn))
        .with_leader_epoch(turn.rng.below(epochs) as i32 - 1);
    let topic = OffsetForLeaderTopic::default().with_topic(target.name.clone()).with_partitions(vec![wanted]);
    let request = OffsetForLeaderEpochRequest::default().with_topics(vec![topic]);
    super::ask(target.address(turn), version(turn.rng, 2, 4), request, 0)
}

fn list_offsets(turn: &mut Turn<'_>) -> Ask {
    let version = version(turn.rng, 1, 10).max(version(turn.rng, 1, 10));
    let targets = Target::draw_some(turn);
    let mut request =
        ListOffsetsRequest::default().with_replica_id(BrokerId(*turn.rng.pick(&[-1, -1, -1, -1, -2, 0, 1])));
    if version >= 2 {
        request.isolation_level = turn.rng.below(2) as i8;
    }

    for target in &targets {
        let recent = turn.now.wall_ms - turn.rng.below(3_000).cast_signed();
        let timestamp =
            *turn.rng.pick(&[-1, -1, -2, -3, -3, -4, -5, -6, 0, recent, recent, recent, recent + 4_000]);
        let mut wanted =
            ListOffsetsPartition::default().with_partition_index(target.index).with_timestamp(timestamp);
        if version >= 4 {
            wanted.current_leader_epoch = target.claimed_epoch(turn);
        }
        request
            .topics
            .push(ListOffsetsTopic::default().with_name(target.name.clone()).with_partitions(vec![wanted]));
    }
    super::ask(targets[0].address(turn), version, request, 0)
}
