//! Tracks each transactional id, writes its state transitions to the log, and dispatches requests.

use std::collections::VecDeque;

use trial_node::view::{CoordinatorEntry, TransactionState};
use trial_node::{LeaderEpoch, Offset, ProducerId, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::message::request_api;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::add_partitions::Batch;
use super::answer::Caller;
use super::markers::Markers;
use super::metadata::TransactionMetadata;
use super::timers::Timers;
use super::{TransactionConfig, record, state};
use crate::{
    Coordinator, CoordinatorCall, CoordinatorCallId, CoordinatorContext, CoordinatorOutput, CorruptRecord,
    LogRecord, Marker, SendId, Ticket,
};

/// The coordinator of one partition of `__transaction_state` (KIP-98, KIP-890).
///
/// Transitions start from committed state, and each transactional id has at most one in flight. Meanwhile,
/// clients get CONCURRENT_TRANSACTIONS. A record that reaches the log but times out cannot be withdrawn,
/// because the next coordinator may act on it, so it is appended again until it commits.
///
/// Loaded records may be uncommitted too. If they include an ongoing or prepared transaction, the coordinator
/// appends one of them again; once that commits, so has everything before it. Until then it answers
/// COORDINATOR_LOAD_IN_PROGRESS and sends no markers.
#[derive(Clone, Debug)]
pub struct TransactionCoordinator {
    pub(super) config: TransactionConfig,
    /// The partition and partition count from [`Coordinator::pin`].
    pub(super) pinned: Option<(i32, i32)>,
    /// The leader epoch at load time, sent with every marker.
    pub(super) coordinator_epoch: LeaderEpoch,
    /// True once the loaded state is known to be committed.
    pub(super) is_confirmed: bool,
    pub(super) ids: SortedMap<StrBytes, Entry>,
    /// In-flight appends.
    appends: SortedMap<Ticket, Appended>,
    /// The transactional id waiting on each producer id allocation.
    pub(super) producer_id_requests: SortedMap<SendId, StrBytes>,
    pub(super) batches: SortedMap<CoordinatorCallId, Batch>,
    pub(super) markers: Markers,
    pub(super) timers: Timers,
    /// Transactional ids with an append to retry.
    unwritten: SortedSet<StrBytes>,
    last_number: u64,
    pub(super) outputs: VecDeque<CoordinatorOutput>,
}

/// The state of one transactional id.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    /// The latest state in the log, committed or not.
    pub logged: Option<TransactionMetadata>,
    /// The transition in flight.
    pub pending: Option<PendingTransition>,
    /// The partitions of a prepared transaction that still need a marker.
    pub unmarked: SortedSet<TopicPartition>,
}

/// A state transition in flight.
#[derive(Clone, Debug)]
pub(super) struct PendingTransition {
    /// The state before the transition.
    pub committed: Option<TransactionMetadata>,
    pub step: Step,
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// Waiting for a new producer id.
    ProducerId(ProducerIdPurpose),
    /// Waiting for the record to commit.
    Append {
        next: Option<TransactionMetadata>,
        /// True once the record is in the log.
        is_written: bool,
        caller: Caller,
    },
}

/// The reason a new producer id is needed.
#[derive(Clone, Debug)]
pub(super) enum ProducerIdPurpose {
    /// To return from InitProducerId. `is_known` is true if the producer sent its epoch.
    Give { caller: Caller, timeout_ms: i32, is_known: bool },
    /// To return from EndTxn for the producer's next transaction (transaction version 2).
    Decide { caller: Caller, commit: bool },
    /// To replace an id whose last epoch is used to abort the open transaction.
    Fence { caller: Caller },
}

#[derive(Clone, Debug)]
enum Appended {
    /// One transition for each of these ids.
    Steps(Vec<StrBytes>),
    /// A record appended to confirm that the loaded state is committed.
    Confirmation,
}

impl Entry {
    /// The committed state, which is safe to show to clients.
    pub fn committed(&self) -> Option<&TransactionMetadata> {
        match &self.pending {
            None => self.logged.as_ref(),
            Some(pending) => pending.committed.as_ref(),
        }
    }

    /// Returns true while a transition or markers are in flight, which blocks new transitions.
    pub fn is_busy(&self) -> bool {
        self.pending.is_some()
            || self.logged.as_ref().is_some_and(|known| state::is_prepared(known.log.state))
    }
}

impl TransactionCoordinator {
    /// Returns the entry of a transactional id, which must exist.
    pub(super) fn entry(&mut self, id: &StrBytes) -> &mut Entry {
        self.ids.get_mut(id).expect("transactional id has an entry")
    }

    pub(super) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Starts a transition that needs a new producer id.
    pub(super) fn request_producer_id(&mut self, id: &StrBytes, purpose: ProducerIdPurpose) {
        let request_id = SendId(self.next_number());
        let entry = self.ids.entry(id.clone()).or_default();
        let committed = entry.logged.clone();
        entry.pending = Some(PendingTransition { committed, step: Step::ProducerId(purpose) });
        self.producer_id_requests.insert(request_id, id.clone());
        self.outputs.push_back(CoordinatorOutput::ProducerId { id: request_id });
    }

    /// Appends a transition to `next` and responds to `caller` when it commits.
    pub(super) fn append(
        &mut self,
        env: &CoordinatorContext<'_>,
        id: &StrBytes,
        next: Option<TransactionMetadata>,
        caller: Caller,
    ) {
        let records = vec![self.begin(env, id, next, caller)];
        self.push_append(vec![id.clone()], records);
    }

    /// Starts a transition and returns the record to append.
    fn begin(
        &mut self,
        env: &CoordinatorContext<'_>,
        id: &StrBytes,
        next: Option<TransactionMetadata>,
        caller: Caller,
    ) -> crate::CoordinatorRecord {
        let record = record::encode(id, next.as_ref().map(|next| &next.log), transaction_version(env));
        let entry = self.ids.entry(id.clone()).or_default();
        let committed = entry.logged.clone();
        let step = Step::Append { next, is_written: false, caller };
        entry.pending = Some(PendingTransition { committed, step });
        record
    }

    fn push_append(&mut self, ids: Vec<StrBytes>, records: Vec<crate::CoordinatorRecord>) {
        let ticket = Ticket(self.next_number());
        self.appends.insert(ticket, Appended::Steps(ids));
        self.outputs.push_back(CoordinatorOutput::Append { ticket, records, transaction: None });
    }

    /// Deletes transactional ids in one batch.
    pub(super) fn append_tombstones(&mut self, env: &CoordinatorContext<'_>, ids: Vec<StrBytes>) {
        let records = ids.iter().map(|id| self.begin(env, id, None, Caller::Nobody)).collect();
        self.push_append(ids, records);
    }

    /// Handles the result of a transition's append.
    fn settle(&mut self, env: &mut CoordinatorContext<'_>, id: &StrBytes, result: Result<(), ErrorCode>) {
        let entry = self.entry(id);
        let Some(PendingTransition { committed, step: Step::Append { next, is_written, caller } }) =
            entry.pending.take()
        else {
            panic!("append completed, but none was pending");
        };

        match result {
            Ok(()) => {
                self.answer(caller, Ok(next.as_ref()));
                self.committed(env, id);
            }
            Err(error) => {
                if is_written {
                    // The record is in the log and may still commit, so the transition stays pending.
                    let step = Step::Append { next, is_written, caller: Caller::Nobody };
                    entry.pending = Some(PendingTransition { committed, step });
                }

                let is_forgotten = entry.logged.is_none() && entry.pending.is_none();
                let is_unfinished = entry.is_busy();
                self.answer(caller, Err(coordinator_error(error)));
                if is_forgotten {
                    self.ids.remove(id);
                } else if is_unfinished {
                    self.unwritten.insert(id.clone());
                    self.timers.retry(env.now.mono);
                }
            }
        }
    }

    /// Starts the timers or markers that an id's newly committed state requires.
    fn committed(&mut self, env: &mut CoordinatorContext<'_>, id: &StrBytes) {
        let now = env.now.mono;
        self.timers.expire(now, self.config.transaction_remove_expired_transaction_cleanup_interval);
        self.plan_scan(env.now, id);
        match self.entry(id).logged.as_ref().map(|known| known.log.state) {
            None => {
                self.ids.remove(id);
            }

            Some(state) if state::is_prepared(state) => self.start_markers(env, id),
            Some(_) => {}
        }
    }

    /// Retries appends that failed or timed out.
    pub(super) fn retry_appends(&mut self, env: &mut CoordinatorContext<'_>) {
        for id in std::mem::take(&mut self.unwritten) {
            match self.entry(&id).pending.as_mut() {
                // Committing the copy also commits the original before it.
                Some(PendingTransition { step: Step::Append { next, .. }, .. }) => {
                    let next = next.as_ref().map(|next| &next.log);
                    let records = vec![record::encode(&id, next, transaction_version(env))];
                    self.push_append(vec![id], records);
                }
                Some(PendingTransition { step: Step::ProducerId(_), .. }) => {
                    panic!("cannot allocate a producer id while retrying an append")
                }
                None => self.complete_if_marked(env, &id),
            }
        }
        let is_confirming = || self.appends.values().any(|what| matches!(what, Appended::Confirmation));
        if !self.is_confirmed && !is_confirming() {
            self.confirm(env);
        }
    }

    /// Appends a record, if needed, to confirm that the loaded state is committed.
    fn confirm(&mut self, env: &mut CoordinatorContext<'_>) {
        let open = self.ids.iter().find_map(|(id, entry)| {
            let known = entry.logged.as_ref()?;
            let matters = known.log.state == TransactionState::Ongoing || state::is_prepared(known.log.state);
            matters.then(|| record::encode(id, Some(&known.log), transaction_version(env)))
        });
        self.is_confirmed = open.is_none();
        if let Some(record) = open {
            let ticket = Ticket(self.next_number());
            self.appends.insert(ticket, Appended::Confirmation);
            self.outputs.push_back(CoordinatorOutput::Append {
                ticket,
                records: vec![record],
                transaction: None,
            });
        }
    }

    fn confirmed(&mut self, env: &mut CoordinatorContext<'_>) {
        self.is_confirmed = true;
        let ids: Vec<StrBytes> = self.ids.keys().cloned().collect();
        for id in ids {
            self.committed(env, &id);
        }
    }
}

/// The cluster's `transaction.version`.
pub(super) fn transaction_version(env: &CoordinatorContext<'_>) -> i16 {
    env.metadata.feature_level("transaction.version").clamp(0, 2)
}

/// Maps an append failure to the error returned to the client.
fn coordinator_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}

impl Coordinator for TransactionCoordinator {
    type Config = TransactionConfig;

    fn new(config: TransactionConfig) -> TransactionCoordinator {
        TransactionCoordinator {
            config,
            pinned: None,
            coordinator_epoch: LeaderEpoch::NONE,
            is_confirmed: true,
            ids: SortedMap::new(),
            appends: SortedMap::new(),
            producer_id_requests: SortedMap::new(),
            batches: SortedMap::new(),
            markers: Markers::default(),
            timers: Timers::default(),
            unwritten: SortedSet::new(),
            last_number: 0,
            outputs: VecDeque::new(),
        }
    }

    fn pin(&mut self, partition: i32, count: i32) {
        self.pinned = Some((partition, count));
    }

    fn replay(&mut self, record: LogRecord<'_>) -> Result<(), CorruptRecord> {
        let corrupt = |error: record::TransactionRecordError| CorruptRecord {
            offset: record.offset,
            what: error.to_string(),
        };
        let Some(id) = record::decode_key(record.key).map_err(corrupt)? else { return Ok(()) };
        let logged = match record.value.map(record::decode_value).transpose().map_err(corrupt)? {
            None => None,
            Some(None) => return Ok(()),
            Some(Some(value)) => Some(TransactionMetadata::logged(value)),
        };

        let Some(entry) = self.ids.get_mut(id.as_bytes()) else {
            if logged.is_some() {
                let id = StrBytes::from_string(id.to_owned());
                self.ids.insert(id, Entry { logged, ..Entry::default() });
            }
            return Ok(());
        };

        entry.logged = logged;
        match &mut entry.pending {
            Some(PendingTransition { step: Step::Append { next, is_written, .. }, .. }) => {
                *is_written = true;
                // Keep the fields that the log may not store in memory.
                if let (Some(logged), Some(next)) = (&mut entry.logged, next) {
                    logged.last_producer_epoch = next.last_producer_epoch;
                    logged.log.previous_producer_id = next.log.previous_producer_id;
                }
            }
            Some(PendingTransition { step: Step::ProducerId(_), .. }) => {}
            None if entry.logged.is_none() => {
                self.ids.remove(id.as_bytes());
            }
            None => {}
        }

        Ok(())
    }

    fn replay_marker(&mut self, _marker: Marker) {}

    fn activate(&mut self, env: &mut CoordinatorContext<'_>, leader_epoch: LeaderEpoch) {
        self.coordinator_epoch = leader_epoch;
        if !self.ids.is_empty() {
            let interval = self.config.transaction_remove_expired_transaction_cleanup_interval;
            self.timers.expire(env.now.mono, interval);
        }
        self.confirm(env);
    }

    fn handle(&mut self, env: &mut CoordinatorContext<'_>, request: CoordinatorCall<'_>) {
        let CoordinatorCall { call, version, body, .. } = request;
        let is_confirmed = self.is_confirmed;
        match body {
            RequestKind::InitProducerId(body) if is_confirmed => {
                self.init_producer_id(env, call, version, body);
            }
            RequestKind::AddPartitionsToTxn(body) if is_confirmed => {
                self.add_partitions_to_txn(env, call, version, body);
            }
            RequestKind::AddOffsetsToTxn(body) if is_confirmed => {
                self.add_offsets_to_txn(env, call, version, body);
            }
            RequestKind::EndTxn(body) if is_confirmed => self.end_txn(env, call, version, body),
            RequestKind::InitProducerId(_) => {
                self.answer(Caller::InitProducerId { call, version }, Err(LOADING));
            }
            RequestKind::AddPartitionsToTxn(body) => self.refuse_partitions(call, version, &body, LOADING),
            RequestKind::AddOffsetsToTxn(_) => {
                self.answer(Caller::AddOffsets { call, version }, Err(LOADING))
            }
            RequestKind::EndTxn(_) => self.answer(Caller::EndTxn { call, version }, Err(LOADING)),
            RequestKind::DescribeTransactions(body) => self.describe_transactions(call, body),
            RequestKind::ListTransactions(body) => self.list_transactions(env, call, body),
            other => panic!("unexpected request for a transaction coordinator: {:?}", request_api(&other)),
        }
    }

    fn completed(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        ticket: Ticket,
        result: Result<Offset, ErrorCode>,
    ) {
        match self.appends.remove(&ticket).expect("an append completes only once") {
            Appended::Steps(ids) => {
                for id in ids {
                    self.settle(env, &id, result.map(|_| ()));
                }
            }
            Appended::Confirmation if result.is_ok() => self.confirmed(env),
            Appended::Confirmation => self.timers.retry(env.now.mono),
        }
        self.send_markers(env);
    }

    fn handle_response(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        id: SendId,
        response: Option<ResponseKind>,
    ) {
        self.handle_markers_response(env, id, response);
        self.send_markers(env);
    }

    fn producer_id(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        id: SendId,
        result: Result<ProducerId, ErrorCode>,
    ) {
        let id = self.producer_id_requests.remove(&id).expect("an allocation completes only once");
        let entry = self.entry(&id);
        let Some(PendingTransition { committed, step: Step::ProducerId(purpose) }) = entry.pending.take()
        else {
            panic!("received a producer id, but none was requested");
        };
        if committed.is_none() {
            self.ids.remove(&id);
        }

        let (ProducerIdPurpose::Give { caller, .. }
        | ProducerIdPurpose::Decide { caller, .. }
        | ProducerIdPurpose::Fence { caller }) = purpose;
        let producer_id = match result {
            Ok(producer_id) => producer_id,
            Err(error) => return self.answer(caller, Err(error)),
        };

        let now_ms = env.now.wall_ms;
        let next = match (purpose, committed) {
            (ProducerIdPurpose::Give { timeout_ms, .. }, None) => {
                TransactionMetadata::new(producer_id, timeout_ms, now_ms)
            }
            (ProducerIdPurpose::Give { timeout_ms, is_known, .. }, Some(known)) => {
                known.with_producer_id(producer_id, is_known, timeout_ms, now_ms)
            }
            (ProducerIdPurpose::Decide { commit, .. }, Some(known)) => {
                known.decided(commit, 2, producer_id, now_ms)
            }
            (ProducerIdPurpose::Fence { .. }, Some(known)) => {
                known.fenced(transaction_version(env), producer_id, now_ms)
            }
            (ProducerIdPurpose::Decide { .. } | ProducerIdPurpose::Fence { .. }, None) => {
                panic!("cannot end a transaction for an unknown transactional id")
            }
        };

        self.append(env, &id, Some(next), caller);
    }

    fn metadata_changed(&mut self, env: &mut CoordinatorContext<'_>) {
        self.markers.retry_all();
        self.send_markers(env);
    }

    fn handle_timeout(&mut self, env: &mut CoordinatorContext<'_>) {
        self.run_timers(env);
        self.send_markers(env);
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.timers.next()
    }

    fn poll_output(&mut self) -> Option<CoordinatorOutput> {
        self.outputs.pop_front()
    }

    fn resign(&mut self) {
        let pending: Vec<PendingTransition> =
            self.ids.values_mut().filter_map(|entry| entry.pending.take()).collect();
        for PendingTransition { step, .. } in pending {
            let caller = match step {
                Step::Append { caller, .. }
                | Step::ProducerId(
                    ProducerIdPurpose::Give { caller, .. }
                    | ProducerIdPurpose::Decide { caller, .. }
                    | ProducerIdPurpose::Fence { caller },
                ) => caller,
            };
            self.answer(caller, Err(ErrorCode::NotCoordinator));
        }
    }

    fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        for (transactional_id, entry) in &self.ids {
            let Some(known) = &entry.logged else { continue };
            each(CoordinatorEntry::Transaction {
                transactional_id,
                producer_id: known.log.producer_id,
                producer_epoch: known.log.producer_epoch,
                state: known.log.state,
                partitions: known.log.partitions.len(),
                last_update_ms: known.log.last_update_ms,
                timeout_ms: known.log.timeout_ms,
            });
            for tp in &known.log.partitions {
                each(CoordinatorEntry::TransactionPartition {
                    transactional_id,
                    topic: &tp.topic,
                    partition: tp.partition,
                });
            }
        }
    }
}

const LOADING: ErrorCode = ErrorCode::CoordinatorLoadInProgress;
