//! Handles Produce requests. With `acks=all`, they wait in a purgatory until all in-sync replicas have the
//! records.

use std::cell::LazyCell;

use bytes::Bytes;
use trial_log::{AppendError, AppendInfo, AppendOrigin, RecordFault, RejectedRecord};
use trial_node::{Offset, Reason, Span, TopicIdPartition, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use trial_wire::messages::{BrokerId, ProduceRequest, ProduceResponse};
use trial_wire::{Batch, BatchError, Compression, ErrorCode, ResponseKind, StrBytes};

use super::directories::not_served;
use super::partition::{LeaderAppend, LeaderAppendError, Partition};
use super::purgatory::{Wait, WatchStatus};
use super::{ChangeFlags, PendingWork, ReplicaContext, ReplicaManager, ReplicaOutput, record_errors};
use crate::Token;

/// The first version that must carry record batches (KIP-98).
const BATCH_VERSION: i16 = 3;
/// The position of the magic byte, which is the same in all message formats.
const MAGIC_POSITION: usize = 16;
/// The first version with zstd (KIP-110).
const ZSTD_VERSION: i16 = 7;
/// The first version whose responses include the current leader (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 10;
/// The first version that names topics by id (KIP-516).
pub(super) const TOPIC_ID_VERSION: i16 = 13;

/// A Produce request that waits until its records are committed.
#[derive(Clone, Debug)]
pub(super) struct DelayedProduce {
    token: Token,
    version: i16,
    response: ProduceResponse,
    waits: Vec<Wait>,
    /// The reasons for the errors that the waits have ended with.
    reasons: Vec<(TopicIdPartition, Reason)>,
}

impl DelayedProduce {
    /// Ends a wait with an error.
    #[cold]
    fn fail(&mut self, wait: Wait, error: ErrorCode, partition: Option<&Partition>) {
        self.response.responses[wait.topic_index].partition_responses[wait.partition_index].error_code =
            error.code();
        if let Some(reason) = partition.and_then(|it| it.why_not_committed(wait.required, error)) {
            self.reasons.push((wait.tp, reason));
        }
    }
}

/// The reason a partition's records were not appended.
#[derive(Debug)]
pub(super) struct Rejection {
    pub code: ErrorCode,
    pub message: Option<String>,
    /// The batch index and error message of each invalid record (KIP-467).
    pub records: Vec<(i32, String)>,
    /// The log start offset if the log examined the batch, or -1.
    pub log_start_offset: i64,
    /// The facts, unless the code or the message has them all.
    pub reason: Option<Box<Reason>>,
}

/// Partitions whose records must not be appended, and why.
pub(super) type Refused = SortedMap<TopicIdPartition, Rejection>;

impl Rejection {
    pub fn new(code: ErrorCode, message: String) -> Rejection {
        Rejection { message: Some(message), ..code.into() }
    }

    /// Adds the reason.
    pub fn because(self, reason: impl Into<Option<Reason>>) -> Rejection {
        Rejection { reason: reason.into().map(Box::new), ..self }
    }

    /// Creates a rejection with a `detail` that the client does not get.
    fn stated(code: ErrorCode, detail: &str) -> Rejection {
        Rejection::from(code).because(Reason::stated(code, detail))
    }
}

impl From<ErrorCode> for Rejection {
    fn from(code: ErrorCode) -> Rejection {
        Rejection { code, message: None, records: Vec::new(), log_start_offset: -1, reason: None }
    }
}

impl ReplicaManager {
    /// Handles a Produce request.
    pub fn handle_produce(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        request: ProduceRequest,
    ) {
        let verified = if request.transactional_id.is_some() {
            self.verify_produce(ctx, token, version, request)
        } else {
            Ok(Some(request))
        };
        self.continue_produce(ctx, token, version, verified);
        self.settle(ctx);
    }

    /// Appends or rejects a request, unless it is waiting for transaction verification.
    pub(super) fn continue_produce(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        verified: Result<Option<ProduceRequest>, (ErrorCode, ProduceRequest)>,
    ) {
        match verified {
            Ok(Some(request)) => self.append_produce(ctx, token, version, request, Refused::new()),
            Ok(None) => {}
            Err((code, request)) => {
                let mut refused = Refused::new();
                for topic in &request.topic_data {
                    let by_id = version >= TOPIC_ID_VERSION;
                    let id = if by_id { Some(topic.topic_id) } else { ctx.metadata.topic_id(&topic.name) };
                    let Some(topic_id) = id else { continue };
                    for data in &topic.partition_data {
                        let tp = TopicIdPartition { topic_id, partition: data.index };
                        refused.insert(tp, code.into());
                    }
                }
                self.append_produce(ctx, token, version, request, refused);
            }
        }
    }

    /// Appends to every partition not in `refused`, then responds or delays the request.
    pub(super) fn append_produce(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        request: ProduceRequest,
        mut refused: Refused,
    ) {
        let acks = request.acks;
        // Without a transactional id the write cannot be authorized, and no coordinator would ever end the
        // transaction.
        let unauthorized = request.transactional_id.is_none() && has_transactional_records(&request);

        // Most requests have one partition.
        let waits = Vec::with_capacity(1);
        let mut delayed = DelayedProduce {
            token,
            version,
            response: ProduceResponse::default(),
            waits,
            reasons: Vec::new(),
        };
        delayed.response.responses = Vec::with_capacity(request.topic_data.len());
        let mut failed = false;
        // Kafka keeps its refusals in a map, so a partition that is named twice gets one answer.
        let mut answered_refusals = SortedSet::new();

        for topic in request.topic_data {
            let by_id = version >= TOPIC_ID_VERSION;
            let id = if by_id { Some(topic.topic_id) } else { ctx.metadata.topic_id(&topic.name) };
            let name = id.and_then(|id| ctx.metadata.topic_name(id));
            let internal = name.is_some_and(|name| trial_coordinator::is_internal(name.as_str()));
            let id = id.filter(|_| name.is_some());
            let named_partitions = topic.partition_data.len();
            let mut answers = Vec::with_capacity(named_partitions);
            for data in topic.partition_data {
                // Assign fields directly; each `with_` call would move the whole struct.
                let mut answer = PartitionProduceResponse::default();
                answer.index = data.index;
                let appended = match id {
                    _ if unauthorized => Err(ErrorCode::TransactionalIdAuthorizationFailed.into()),
                    _ if !matches!(acks, -1..=1) => Err(ErrorCode::InvalidRequiredAcks.into()),
                    None if by_id => Err(ErrorCode::UnknownTopicId.into()),
                    None => Err(ErrorCode::UnknownTopicOrPartition.into()),
                    Some(_) if internal => Err(ErrorCode::InvalidTopicException.into()),
                    Some(topic_id) => {
                        let tp = TopicIdPartition { topic_id, partition: data.index };
                        match refused.remove(&tp) {
                            Some(rejection) => {
                                answered_refusals.insert(tp);
                                Err(rejection)
                            }
                            None if answered_refusals.contains(&tp) => continue,
                            None => {
                                self.append(ctx, tp, (acks, version), data.records).map(|info| (tp, info))
                            }
                        }
                    }
                };
                match appended {
                    Ok((tp, info)) => {
                        if acks == -1 {
                            delayed.waits.push(Wait {
                                tp,
                                required: info.last_offset + 1,
                                topic_index: delayed.response.responses.len(),
                                partition_index: answers.len(),
                            });
                        }
                        answer.base_offset = info.first_offset.0;
                        answer.log_append_time_ms = info.log_append_time_ms;
                        answer.log_start_offset = info.log_start_offset.0;
                    }
                    Err(Rejection { code, message, records, log_start_offset, reason }) => {
                        failed = true;
                        // Without a response, even an error that needs no facts would go unnoticed.
                        let reason = reason.map(|it| *it).or_else(|| (acks == 0).then(|| code.into()));
                        if let Some(reason) = reason {
                            let tp =
                                TopicIdPartition { topic_id: id.unwrap_or_default(), partition: data.index };
                            self.after.reasons.push((token, tp, reason));
                        }

                        let records = records.into_iter().map(|(index, what)| {
                            BatchIndexAndErrorMessage::default()
                                .with_batch_index(index)
                                .with_batch_index_error_message(Some(StrBytes::from_string(what)))
                        });
                        answer.record_errors = records.collect();
                        answer.error_code = code.code();
                        answer.base_offset = -1;
                        answer.log_start_offset = log_start_offset;
                        answer.error_message = message.map(StrBytes::from_string);
                    }
                }
                answers.push(answer);
            }
            if answers.is_empty() && named_partitions > 0 {
                continue;
            }
            let mut named = TopicProduceResponse::default();
            match by_id {
                true => named.topic_id = topic.topic_id,
                false => named.name = topic.name,
            }
            named.partition_responses = answers;
            delayed.response.responses.push(named);
        }

        if acks == 0 {
            self.after.outputs.push_back(ReplicaOutput::NoResponse { token, close: failed });
        } else {
            let timeout = Span::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
            self.answer_or_wait(ctx, delayed, timeout);
        }
    }

    fn append(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        (acks, version): (i16, i16),
        records: Option<Bytes>,
    ) -> Result<AppendInfo, Rejection> {
        // Kafka 3.9 converts the message formats from before 0.11. Clients do not retry this error.
        if version < BATCH_VERSION
            && matches!(records.as_ref().and_then(|it| it.get(MAGIC_POSITION)), Some(0 | 1))
        {
            return Err(ErrorCode::UnsupportedForMessageFormat.into());
        }

        let batch = only_batch(records)?;
        if (BATCH_VERSION..ZSTD_VERSION).contains(&version)
            && batch.header().compression() == Compression::Zstd
        {
            return Err(ErrorCode::UnsupportedCompressionType.into());
        }
        if batch.header().base_offset != 0 {
            let log_start_offset = self.log_bounds(tp).map_or(-1, |log| log.log_start_offset.0);
            let rejection = Rejection::stated(ErrorCode::InvalidRecord, "the batch's base offset is not 0");
            return Err(Rejection { log_start_offset, ..rejection });
        }
        self.append_batch(ctx, tp, acks, &batch, AppendOrigin::Client)
    }

    /// Appends a batch as leader and notifies the partition's watchers.
    pub(super) fn append_batch(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        acks: i16,
        batch: &Batch,
        origin: AppendOrigin,
    ) -> Result<AppendInfo, Rejection> {
        let partition_ctx = self.partition_context(ctx);
        let Some(partition) = self.partitions.get_mut(&tp) else {
            return Err(self.not_hosted(ctx, tp).into());
        };

        let now_ms =
            self.clock.append_time(ctx.now, partition, &mut self.after, batch.header().max_timestamp);
        let append = LeaderAppend { batch, acks, origin, now_ms };
        let appended = partition.append_as_leader(ctx.disk, append, &self.sessions, partition_ctx);

        if let Some((fault, what)) = partition.log.take_fault_met() {
            let name = TopicPartition { topic: partition.topic.clone(), partition: tp.partition };
            let what = format!("in {name}, {what}");
            self.after.trace(fault.met(Some(name), what));
        }

        self.after.note_min_isr(partition, ctx.now.mono);
        match &appended {
            Ok(_) => self.after.note_timestamp(partition, ctx.now, batch.header().max_timestamp),
            Err(LeaderAppendError::Log(error)) => self.after.note_refusal(partition, ctx.now, error),
            Err(_) => {}
        }

        match appended {
            Ok((info, high_watermark_moved)) => {
                if !info.duplicate || high_watermark_moved {
                    let flags = ChangeFlags {
                        log_end: !info.duplicate,
                        high_watermark: high_watermark_moved,
                        ..ChangeFlags::default()
                    };
                    self.after.note(partition, &mut self.sessions, flags);
                    partition.report_stall(partition_ctx, &mut self.after);

                    let begins_to_lag = partition.begins_to_lag();
                    self.appended(ctx.now.mono);
                    if high_watermark_moved {
                        self.high_watermark_moved(ctx.now.mono);
                    }
                    if begins_to_lag {
                        self.list_as_lagging(ctx.now.mono, tp);
                    }
                }
                Ok(info)
            }
            Err(LeaderAppendError::NotLeader) => Err(ErrorCode::NotLeaderOrFollower.into()),
            Err(LeaderAppendError::NotEnoughReplicas) => {
                let log_start_offset = partition.log.earliest_offset().0;
                let code = ErrorCode::NotEnoughReplicas;
                let reason = partition.why_not_committed(Offset::ZERO, code);
                Err(Rejection { log_start_offset, ..code.into() }.because(reason))
            }
            Err(LeaderAppendError::Log(AppendError::Disk(error))) => {
                self.after.directory_failed(partition.directory, error);
                Err(ErrorCode::KafkaStorageError.into())
            }
            Err(LeaderAppendError::Log(error)) => {
                let reason = partition.why_refused(ctx.now, &error, append_error_code(&error));
                Err(log_rejection(partition, tp.partition, batch, &error).because(reason))
            }
        }
    }

    /// Responds if all records are committed, and otherwise adds the request to the purgatory.
    fn answer_or_wait(&mut self, ctx: &ReplicaContext<'_>, mut delayed: DelayedProduce, timeout: Span) {
        let mut waits = std::mem::take(&mut delayed.waits);
        waits.retain(|wait| match acknowledgement(self.served(wait.tp), wait.required) {
            Some(result) => {
                if let Err(code) = result {
                    delayed.fail(*wait, code, self.served(wait.tp).ok());
                }
                false
            }
            None => true,
        });
        if waits.is_empty() {
            answer_produce(ctx, &mut self.after, delayed);
        } else {
            let id = self.produces.announce(waits.iter().map(|wait| wait.tp));
            delayed.waits = waits;
            self.produces.add(id, delayed, ctx.now.mono + timeout);
        }
    }

    /// Rechecks the Produce requests waiting on `tp`.
    pub(super) fn complete_produces(&mut self, ctx: &ReplicaContext<'_>, tp: TopicIdPartition) {
        // Look up lazily: this also runs for follower partitions, which have no waiters.
        let partition = LazyCell::new(|| {
            self.partitions.get(&tp).map(Box::as_ref).ok_or_else(|| not_served(&self.offline, tp))
        });
        let try_complete = |delayed: &mut DelayedProduce| {
            let mut at = 0;
            let mut waits = false;
            // A request may name a partition more than once.
            while let Some(wait) = delayed.waits.get(at).copied() {
                match acknowledgement(*partition, wait.required) {
                    _ if wait.tp != tp => at += 1,
                    None => (at, waits) = (at + 1, true),
                    Some(result) => {
                        if let Err(code) = result {
                            delayed.fail(wait, code, partition.ok());
                        }
                        delayed.waits.swap_remove(at);
                    }
                }
            }
            match (waits, delayed.waits.is_empty()) {
                (true, _) => WatchStatus::Waits,
                (false, true) => WatchStatus::Complete,
                (false, false) => WatchStatus::Unwatches,
            }
        };
        self.produces.check(tp, try_complete, |delayed| answer_produce(ctx, &mut self.after, delayed));
    }

    /// Times out the partitions still pending. Their records may be committed later.
    pub(super) fn expire_produce(&mut self, ctx: &ReplicaContext<'_>, mut delayed: DelayedProduce) {
        for wait in std::mem::take(&mut delayed.waits) {
            delayed.fail(wait, ErrorCode::RequestTimedOut, self.served(wait.tp).ok());
        }
        answer_produce(ctx, &mut self.after, delayed);
    }
}

fn answer_produce(ctx: &ReplicaContext<'_>, after: &mut PendingWork, mut delayed: DelayedProduce) {
    if delayed.version >= CURRENT_LEADER_VERSION {
        add_current_leaders(ctx, delayed.version, &mut delayed.response);
    }
    for (tp, reason) in delayed.reasons {
        after.reasons.push((delayed.token, tp, reason));
    }
    after.respond(delayed.token, ResponseKind::Produce(delayed.response));
}

/// Returns the result for a producer waiting on `required`, or `None` to keep waiting.
fn acknowledgement(
    partition: Result<&Partition, ErrorCode>,
    required: Offset,
) -> Option<Result<(), ErrorCode>> {
    match partition {
        Ok(partition) => partition.acknowledgement(required),
        Err(code) => Some(Err(code)),
    }
}

/// Adds the current leader to the response if the producer used the wrong broker.
fn add_current_leaders(ctx: &ReplicaContext<'_>, version: i16, response: &mut ProduceResponse) {
    for topic in &mut response.responses {
        for answer in &mut topic.partition_responses {
            if answer.error_code != ErrorCode::NotLeaderOrFollower.code() {
                continue;
            }
            let by_id = version >= TOPIC_ID_VERSION;
            let id = if by_id { Some(topic.topic_id) } else { ctx.metadata.topic_id(&topic.name) };
            let Some(topic_id) = id else { continue };
            let tp = TopicIdPartition { topic_id, partition: answer.index };
            let Some(state) = ctx.metadata.partition(tp) else { continue };
            answer.current_leader = LeaderIdAndEpoch::default()
                .with_leader_id(BrokerId(state.leader.0))
                .with_leader_epoch(state.leader_epoch.0);
            let named = response.node_endpoints.iter().any(|node| node.node_id.0 == state.leader.0);
            if let Some(broker) = ctx.metadata.broker(state.leader).filter(|_| !named) {
                response.node_endpoints.push(
                    NodeEndpoint::default()
                        .with_node_id(BrokerId(state.leader.0))
                        .with_host(broker.endpoint.host.clone())
                        .with_port(i32::from(broker.endpoint.port)),
                );
            }
        }
    }
}

fn has_transactional_records(request: &ProduceRequest) -> bool {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let mut batches = partitions.filter_map(|data| data.records.as_deref());
    batches.any(|batch| Batch::peek(batch).is_ok_and(|header| header.is_transactional()))
}

/// Parses a partition's records, which must be exactly one batch.
fn only_batch(records: Option<Bytes>) -> Result<Batch, Rejection> {
    let records = records.unwrap_or_default();
    let len = records.len();
    match Batch::parse(records) {
        Ok(batch) if batch.bytes().len() == len => Ok(batch),
        // A partial batch counts as none.
        Ok(_) | Err(BatchError::Truncated { .. }) => Err(Rejection::stated(
            ErrorCode::InvalidRecord,
            "the partition's records are not exactly one batch",
        )),
        Err(error) => Err(Rejection::stated(batch_error_code(&error), &error.to_string())),
    }
}

/// Returns the rejection of a batch that the log refused. Only errors of single records have a message.
fn log_rejection(partition: &Partition, index: i32, batch: &Batch, error: &AppendError) -> Rejection {
    let code = append_error_code(error);
    let rejection = match error {
        AppendError::TooLarge { .. } | AppendError::LargerThanSegment { .. } => return code.into(),
        // Kafka finds this while it verifies the transaction, before the append.
        AppendError::InvalidProducerEpoch { .. } if batch.header().is_transactional() => return code.into(),
        _ if code == ErrorCode::CorruptMessage => return code.into(),
        AppendError::Records { errors } => {
            let tp = TopicPartition { topic: partition.topic.clone(), partition: index };
            record_errors::rejection(code, &tp, errors)
        }
        _ => code.into(),
    };
    Rejection { log_start_offset: partition.log.earliest_offset().0, ..rejection }
}

fn batch_error_code(error: &BatchError) -> ErrorCode {
    match error {
        BatchError::Truncated { .. } | BatchError::Length { .. } | BatchError::Crc { .. } => {
            ErrorCode::CorruptMessage
        }
        _ => ErrorCode::InvalidRecord,
    }
}

fn append_error_code(error: &AppendError) -> ErrorCode {
    match error {
        AppendError::Batch(error) => batch_error_code(error),
        AppendError::InvalidRecord { .. } => ErrorCode::InvalidRecord,
        AppendError::Records { errors } => {
            let of_timestamp = |error: &RejectedRecord| matches!(error.fault, RecordFault::Timestamp { .. });
            if errors.iter().any(of_timestamp) {
                ErrorCode::InvalidTimestamp
            } else {
                ErrorCode::InvalidRecord
            }
        }
        AppendError::TooLarge { .. } => ErrorCode::MessageTooLarge,
        AppendError::LargerThanSegment { .. } => ErrorCode::RecordListTooLarge,
        AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        AppendError::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
        AppendError::InvalidTxnState { .. } => ErrorCode::InvalidTxnState,
        AppendError::TransactionCoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
        AppendError::UnexpectedOffset { .. } => ErrorCode::UnknownServerError,
        AppendError::Disk(_) => ErrorCode::KafkaStorageError,
    }
}
