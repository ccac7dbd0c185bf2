//! The rules for ListOffsets (KIP-79, KIP-207, KIP-734) and OffsetForLeaderEpoch (KIP-101).

use trial_node::{Disk, Offset, Request, TopicIdPartition};
use trial_wire::messages::list_offsets_request::ListOffsetsPartition;
use trial_wire::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, TopicName};

use super::replicas::Replica;
use super::scene::{Scene, fencing};
use crate::Breaches;

pub(super) const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;
const DEBUGGING_REPLICA: i32 = -2;

/// An answer to ListOffsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Found {
    pub offset: i64,
    pub timestamp: i64,
    pub leader_epoch: i32,
}

const NOTHING: Found = Found { offset: -1, timestamp: -1, leader_epoch: -1 };

pub(super) fn check(
    scene: &Scene<'_>,
    disk: &mut dyn Disk,
    exchange: (&Request, &ResponseKind),
    out: &mut Breaches,
) {
    match (&*exchange.0.body, exchange.1) {
        _ if scene.directory_failed => {}
        (RequestKind::ListOffsets(request), ResponseKind::ListOffsets(response)) => {
            check_offsets(scene, disk, (exchange.0.api_version, request, response), out);
        }
        (RequestKind::OffsetForLeaderEpoch(request), ResponseKind::OffsetForLeaderEpoch(response)) => {
            check_epochs(scene, request, response, out);
        }
        (request, response) => out.push(format!("answered {request:?} with {response:?}")),
    }
}

fn check_epochs(
    scene: &Scene<'_>,
    request: &OffsetForLeaderEpochRequest,
    response: &OffsetForLeaderEpochResponse,
    out: &mut Breaches,
) {
    let mut answers = response.topics.iter().flat_map(|topic| &topic.partitions);
    for topic in &request.topics {
        for wanted in &topic.partitions {
            let due = replica_named(scene, &topic.topic, wanted.partition).and_then(|replica| {
                fencing(replica, wanted.current_leader_epoch, true)?;
                Ok(scene.end_of_epoch(replica, wanted.leader_epoch).unwrap_or((-1, Offset::UNKNOWN)))
            });
            let answer =
                answers.next().map(|it| or_error(it.error_code, (it.leader_epoch, Offset(it.end_offset))));
            if answer != Some(due) {
                let name = topic.topic.as_str();
                out.push(format!("answered {wanted:?} of {name} with {answer:?}; due: {due:?}"));
            }
        }
    }
}

fn check_offsets(
    scene: &Scene<'_>,
    disk: &mut dyn Disk,
    (version, request, response): (i16, &ListOffsetsRequest, &ListOffsetsResponse),
    out: &mut Breaches,
) {
    let asked =
        || request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it)));
    for (name, wanted) in asked() {
        let index = wanted.partition_index;
        let due = if asked().filter(|(topic, it)| *topic == name && it.partition_index == index).count() > 1 {
            Err(ErrorCode::InvalidRequest)
        } else {
            let Some(due) = offset_due(scene, disk, (version, request), (name, wanted)).transpose() else {
                continue;
            };
            due.map(|found| if version < 4 { Found { leader_epoch: -1, ..found } } else { found })
        };

        let topics = response.topics.iter().filter(|topic| topic.name == *name);
        let answers = topics.flat_map(|topic| &topic.partitions).filter(|it| it.partition_index == index);
        let answers = Vec::from_iter(answers.map(|it| {
            or_error(
                it.error_code,
                Found { offset: it.offset, timestamp: it.timestamp, leader_epoch: it.leader_epoch },
            )
        }));
        if answers != [due] {
            let name = name.as_str();
            out.push(format!(
                "answered {wanted:?} of {name} in version {version} with {answers:?}; due: {due:?}"
            ));
        }
    }

    let was_empty = |name| request.topics.iter().any(|it| it.name == name && it.partitions.is_empty());
    if response.topics.iter().any(|topic| topic.partitions.is_empty() && !was_empty(topic.name.clone())) {
        out.push(format!("answered ListOffsets with a topic without partitions: {response:?}"));
    }
}

/// Returns `Ok(None)` if the log cannot be read.
fn offset_due(
    scene: &Scene<'_>,
    disk: &mut dyn Disk,
    (version, request): (i16, &ListOffsetsRequest),
    (name, wanted): (&TopicName, &ListOffsetsPartition),
) -> Result<Option<Found>, ErrorCode> {
    match (wanted.timestamp, version) {
        (EARLIEST.., _) | (MAX_TIMESTAMP, 7..) | (EARLIEST_LOCAL, 8..) | (LATEST_TIERED, 9..) => {}
        (EARLIEST_PENDING_UPLOAD, 11..) => {}
        _ => return Err(ErrorCode::UnsupportedVersion),
    }
    let replica = replica_named(scene, name, wanted.partition_index)?;
    let asker = request.replica_id.0;
    fencing(replica, wanted.current_leader_epoch, asker != DEBUGGING_REPLICA)?;

    let end = match (asker, request.isolation_level) {
        (DEBUGGING_REPLICA | 0.., _) => replica.end,
        (_, 1) => replica.last_stable_offset,
        _ => replica.high_watermark,
    };
    // A new leader's high watermark may be behind an offset that a client has already seen.
    let unless_lagging = |found| match asker < 0 && replica.high_watermark < replica.epoch_start {
        true if version >= 5 => Err(ErrorCode::OffsetNotAvailable),
        true => Err(ErrorCode::LeaderNotAvailable),
        false => Ok(Some(found)),
    };

    match wanted.timestamp {
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => Ok(Some(NOTHING)),
        LATEST => {
            unless_lagging(Found { offset: end.0, timestamp: -1, leader_epoch: replica.leader_epoch.0 })
        }
        EARLIEST | EARLIEST_LOCAL => {
            let starts = scene.log(replica.tp).into_iter().flat_map(|log| log.epoch_start_offsets());
            let epoch = starts.filter(|(_, start)| *start <= replica.start).last();
            let leader_epoch = epoch.map_or(-1, |(epoch, _)| epoch.0);
            Ok(Some(Found { offset: replica.start.0, timestamp: -1, leader_epoch }))
        }
        timestamp => {
            let Some(records) = records(scene, disk, replica.tp) else { return Ok(None) };
            if timestamp == MAX_TIMESTAMP
                && records.iter().all(|record| record.timestamp < 0)
                && !records.is_empty()
            {
                return Ok(None);
            }
            search(&records, timestamp)
                .filter(|it| it.offset < end.0)
                .map_or(unless_lagging(NOTHING), |it| Ok(Some(it)))
        }
    }
}

/// Finds the first record at or after a time, or the first with the latest time.
pub(super) fn search(records: &[Found], timestamp: i64) -> Option<Found> {
    let latest = || records.iter().map(|record| record.timestamp).max();
    let from = if timestamp == MAX_TIMESTAMP { latest()? } else { timestamp };
    records.iter().copied().find(|record| record.timestamp >= from)
}

fn records(scene: &Scene<'_>, disk: &mut dyn Disk, tp: TopicIdPartition) -> Option<Vec<Found>> {
    let log = scene.log(tp).filter(|_| !scene.damaged)?;
    let mut records = Vec::new();
    let read = log.records(disk, log.log_start_offset(), &mut |record| {
        records.push(Found {
            offset: record.offset.0,
            timestamp: record.timestamp,
            leader_epoch: record.leader_epoch.0,
        });
    });
    // Compaction keeps the header of a batch that it empties, and the header has a timestamp.
    let is_whole = i64::try_from(records.len()) == Ok(log.log_end_offset() - log.log_start_offset());
    (read.is_ok() && is_whole).then_some(records)
}

fn replica_named<'a>(scene: &Scene<'a>, topic: &TopicName, partition: i32) -> Result<&'a Replica, ErrorCode> {
    scene.hosted(scene.named(topic, partition).ok_or(ErrorCode::UnknownTopicOrPartition)?)
}

fn or_error<T>(code: i16, value: T) -> Result<T, ErrorCode> {
    ErrorCode::try_from_code(code).map_or(Ok(value), Err)
}
