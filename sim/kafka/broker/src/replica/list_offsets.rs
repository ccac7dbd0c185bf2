//! Handles ListOffsets and OffsetForLeaderEpoch, which look up offsets by timestamp and by leader epoch.

mod old_style;
mod remote;

use trial_log::{LogReadError, TimestampAndOffset};
use trial_node::{LeaderEpoch, Offset, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::list_offsets_request::ListOffsetsPartition;
use trial_wire::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use trial_wire::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use trial_wire::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use super::partition::{Partition, Role};
use super::{ReplicaContext, ReplicaManager};
use crate::Token;
pub(super) use remote::DelayedLookup;
use remote::OpenLookup;

/// Asks for the end of the range the client may read.
pub(super) const LATEST: i64 = -1;
/// Asks for the log's start.
pub(super) const EARLIEST: i64 = -2;
/// Asks for the record with the largest timestamp (KIP-734).
const MAX_TIMESTAMP: i64 = -3;
/// Asks for the local log start offset (KIP-405).
pub(super) const EARLIEST_LOCAL: i64 = -4;
/// Asks for the last tiered offset (KIP-1005).
const LATEST_TIERED: i64 = -5;
/// Asks for the first offset that is not yet in tiered storage (KIP-1023).
const EARLIEST_PENDING_UPLOAD: i64 = -6;
/// The replica id of a tool that may ask any replica.
const DEBUGGING_REPLICA: i32 = -2;
/// The first version that supports OFFSET_NOT_AVAILABLE (KIP-207).
const OFFSET_NOT_AVAILABLE_VERSION: i16 = 5;

/// The request-level parameters of a lookup.
#[derive(Clone, Copy, Debug)]
struct LookupParams {
    replica: i32,
    read_committed: bool,
    version: i16,
}

/// The reason a lookup failed.
enum LookupError {
    Code(ErrorCode),
    Read(LogReadError),
}

impl From<ErrorCode> for LookupError {
    fn from(code: ErrorCode) -> LookupError {
        LookupError::Code(code)
    }
}

impl From<LogReadError> for LookupError {
    fn from(error: LogReadError) -> LookupError {
        LookupError::Read(error)
    }
}

impl ReplicaManager {
    /// Handles a ListOffsets request.
    pub fn handle_list_offsets(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        request: ListOffsetsRequest,
    ) {
        if version == 0 {
            let response = self.list_old_style_offsets(ctx, &request);
            return self.after.respond(token, response.into());
        }

        let params = LookupParams {
            replica: request.replica_id.0,
            read_committed: request.isolation_level == 1,
            version,
        };

        let mut mentions: SortedMap<_, u32> = SortedMap::new();
        for topic in &request.topics {
            for wanted in &topic.partitions {
                *mentions.entry((&topic.name, wanted.partition_index)).or_default() += 1;
            }
        }

        self.last_lookup += 1;
        let number = self.last_lookup;
        let mut open = SortedMap::new();
        let mut topics = Vec::with_capacity(request.topics.len());
        for topic in &request.topics {
            let mut answers = Vec::with_capacity(topic.partitions.len());
            for wanted in &topic.partitions {
                let found = match mentions.remove(&(&topic.name, wanted.partition_index)) {
                    // A repeated partition is answered once.
                    None => continue,
                    Some(2..) => Err(ErrorCode::InvalidRequest),
                    _ if version < first_version(wanted.timestamp) => Err(ErrorCode::UnsupportedVersion),
                    _ => match self.begin_remote_lookup(ctx, (number, params), &topic.name, wanted) {
                        Ok(None) => self.find_offset(ctx, &topic.name, wanted, params),
                        Ok(Some(id)) => {
                            let (topic_index, partition_index) = (topics.len(), answers.len());
                            open.insert(
                                id,
                                OpenLookup { wanted: wanted.clone(), topic_index, partition_index },
                            );
                            Err(ErrorCode::RequestTimedOut)
                        }
                        Err(code) => Err(code),
                    },
                };
                answers.push(answer(wanted, found, version));
            }

            if answers.is_empty() && !topic.partitions.is_empty() {
                continue;
            }
            topics.push(
                ListOffsetsTopicResponse::default().with_name(topic.name.clone()).with_partitions(answers),
            );
        }

        let response = ListOffsetsResponse::default().with_topics(topics);
        if open.is_empty() {
            self.after.respond(token, ResponseKind::ListOffsets(response));
        } else {
            self.await_lookups(ctx.now.mono, (number, token, params), (response, open), request.timeout_ms);
        }
        self.settle(ctx);
    }

    fn find_offset(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        topic: &TopicName,
        wanted: &ListOffsetsPartition,
        params: LookupParams,
    ) -> Result<Option<TimestampAndOffset>, ErrorCode> {
        let partition = self.partition_named(ctx, topic, wanted.partition_index)?;
        let directory = partition.directory;
        find_offset(ctx, partition, wanted, params).map_err(|fault| match fault {
            LookupError::Code(code) => code,
            LookupError::Read(error) => self.after.read_failed(directory, error),
        })
    }

    /// Looks up an offset in the local log as a consumer would, on behalf of this broker.
    pub(super) fn find_own_offset(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        leader_epoch: LeaderEpoch,
        timestamp: i64,
    ) -> Result<Option<Offset>, ErrorCode> {
        let topic = self.served(tp)?.topic.clone();
        let wanted = ListOffsetsPartition::default()
            .with_partition_index(tp.partition)
            .with_current_leader_epoch(leader_epoch.0)
            .with_timestamp(timestamp);
        let params =
            LookupParams { replica: -1, read_committed: false, version: OFFSET_NOT_AVAILABLE_VERSION };
        Ok(self.find_offset(ctx, &topic, &wanted, params)?.map(|found| found.offset))
    }

    /// Handles an OffsetForLeaderEpoch request (KIP-101, KIP-320).
    pub fn handle_offset_for_leader_epoch(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        request: OffsetForLeaderEpochRequest,
    ) {
        let mut topics = Vec::with_capacity(request.topics.len());
        for topic in request.topics {
            let mut answers = Vec::with_capacity(topic.partitions.len());
            for wanted in &topic.partitions {
                let answer = EpochEndOffset::default().with_partition(wanted.partition);
                let end = self.partition_named(ctx, &topic.topic, wanted.partition).and_then(|partition| {
                    partition.check(wanted.current_leader_epoch, true)?;
                    Ok(partition.log.end_offset_for_epoch(LeaderEpoch(wanted.leader_epoch)))
                });
                answers.push(match end {
                    Ok(Some((epoch, end_offset))) => {
                        answer.with_leader_epoch(epoch.0).with_end_offset(end_offset.0)
                    }
                    Ok(None) => answer,
                    Err(code) => answer.with_error_code(code.code()),
                });
            }
            topics
                .push(OffsetForLeaderTopicResult::default().with_topic(topic.topic).with_partitions(answers));
        }
        let response = OffsetForLeaderEpochResponse::default().with_topics(topics);
        self.after.respond(token, ResponseKind::OffsetForLeaderEpoch(response));
    }

    pub(super) fn partition_named(
        &self,
        ctx: &ReplicaContext<'_>,
        topic: &TopicName,
        partition: i32,
    ) -> Result<&Partition, ErrorCode> {
        let topic_id = ctx.metadata.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let tp = TopicIdPartition { topic_id, partition };
        self.partitions.get(&tp).map(Box::as_ref).ok_or_else(|| self.not_hosted(ctx, tp))
    }
}

fn answer(
    wanted: &ListOffsetsPartition,
    found: Result<Option<TimestampAndOffset>, ErrorCode>,
    version: i16,
) -> ListOffsetsPartitionResponse {
    let answer = ListOffsetsPartitionResponse::default().with_partition_index(wanted.partition_index);
    match found {
        Ok(Some(found)) => answer
            .with_timestamp(found.timestamp)
            .with_offset(found.offset.0)
            .with_leader_epoch(if version >= 4 { found.leader_epoch.0 } else { -1 }),
        Ok(None) => answer,
        Err(code) => answer.with_error_code(code.code()),
    }
}

/// The first version of ListOffsets that can ask for `timestamp`.
fn first_version(timestamp: i64) -> i16 {
    match timestamp {
        EARLIEST | LATEST | 0.. => 0,
        MAX_TIMESTAMP => 7,
        EARLIEST_LOCAL => 8,
        LATEST_TIERED => 9,
        EARLIEST_PENDING_UPLOAD => 11,
        _ => i16::MAX,
    }
}

fn find_offset(
    ctx: &mut ReplicaContext<'_>,
    partition: &Partition,
    wanted: &ListOffsetsPartition,
    params: LookupParams,
) -> Result<Option<TimestampAndOffset>, LookupError> {
    partition.check(wanted.current_leader_epoch, params.replica != DEBUGGING_REPLICA)?;

    let log = &partition.log;
    let end = match (params.replica < 0 && params.replica != DEBUGGING_REPLICA, params.read_committed) {
        (false, _) => log.log_end_offset(),
        (true, true) => log.last_stable_offset(),
        (true, false) => log.high_watermark(),
    };

    let at = |offset| {
        let leader_epoch = log.epoch_for_offset(offset).unwrap_or(LeaderEpoch::NONE);
        Ok(Some(TimestampAndOffset { timestamp: -1, offset, leader_epoch }))
    };
    let by_time = match wanted.timestamp {
        EARLIEST => return at(log.earliest_offset()),
        EARLIEST_LOCAL => return at(log.log_start_offset()),
        LATEST_TIERED => return at(partition.last_tiered.min(log.log_end_offset() + -1)),
        EARLIEST_PENDING_UPLOAD => return earliest_pending_upload(partition).map_or(Ok(None), at),
        LATEST => {
            check_latest_available(partition, params)?;
            let leader_epoch = partition.leader_epoch;
            return Ok(Some(TimestampAndOffset { timestamp: -1, offset: end, leader_epoch }));
        }
        MAX_TIMESTAMP => log.offset_of_max_timestamp(ctx.disk),
        timestamp => log.offset_for_timestamp(ctx.disk, timestamp),
    };

    match by_time?.filter(|found| found.offset < end) {
        Some(found) => Ok(Some(found)),
        None => Ok(check_latest_available(partition, params).map(|()| None)?),
    }
}

/// Returns `None` without tiered storage, and while a new leader does not yet know what the store has.
fn earliest_pending_upload(partition: &Partition) -> Option<Offset> {
    let log = &partition.log;
    let is_known =
        partition.last_tiered != Offset::UNKNOWN || log.log_start_offset() == log.earliest_offset();
    (log.config().tiering.is_some() && is_known).then(|| log.earliest_offset().max(partition.last_tiered + 1))
}

/// Withholds the latest offset from clients until a new leader's high watermark reaches the start of its
/// epoch. Before that, it could be lower than one they have already seen (KIP-207).
fn check_latest_available(partition: &Partition, params: LookupParams) -> Result<(), ErrorCode> {
    match &partition.role {
        Role::Leader(leadership)
            if params.replica < 0 && leadership.epoch_start_offset > partition.log.high_watermark() =>
        {
            Err(if params.version >= OFFSET_NOT_AVAILABLE_VERSION {
                ErrorCode::OffsetNotAvailable
            } else {
                ErrorCode::LeaderNotAvailable
            })
        }
        _ => Ok(()),
    }
}
