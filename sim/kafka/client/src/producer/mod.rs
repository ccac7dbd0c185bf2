//! The Kafka producer. Batches records by partition and retries each batch until it is acknowledged or fails.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Every abandoned batch that has a sequence number is treated as in doubt, not just retried ones. Otherwise later
//!   batches would be rejected as out of order until they timed out too. They are renumbered only if the abandoned
//!   batch was definitely not written.
//! - An unanswered `AddPartitionsToTxn` or `AddOffsetsToTxn` is retried before an abort, so that the coordinator is
//!   sure to end the transaction. If the abort follows an error, the Java client drops the request and completes
//!   locally.

mod accumulator;
mod batch;
mod config;
mod coordinator;
mod decisions;
mod idempotence;
mod partitioner;
mod sender;
mod series;
mod tokens;
mod transaction;

use trial_node::{ConnId, Endpoint, Input, Io, NodeId, Now, Offset, OpenError, Time, TopicPartition};
use trial_wire::batch::HEADER_LEN;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use crate::consumer::GroupMetadata;
use crate::errors;
use crate::network::{Completion, Holdup, Metadata, NetworkClient, TopicSlot};
use crate::properties::check_bootstrap;
use crate::timeout;

use accumulator::{Accumulator, Slot};
use batch::{AppendError, bound};
use idempotence::Idempotence;
use sender::PendingRequest;
use transaction::Transactions;

pub use batch::ProducerRecord;
pub use config::{Partitioner, ProducerConfig};
pub use partitioner::{murmur2, partition_for_key};
pub use series::RecordSource;
pub use tokens::{TokenRun, Tokens};
pub use transaction::ProducerTransactionState;

/// A Kafka producer.
///
/// Pass connection inputs to [`Producer::handle`]. Call [`Producer::poll`] after [`Producer::send`] and
/// whenever [`Producer::poll_timeout`] expires. Then collect the results from [`Producer::deliveries`].
#[derive(Clone, Debug)]
pub struct Producer {
    config: ProducerConfig,
    network: NetworkClient<PendingRequest>,
    accumulator: Accumulator,
    idempotence: Option<Idempotence>,
    transactions: Option<Transactions>,
    /// The error that stopped the producer for good.
    fatal: Option<ErrorCode>,
    flushing: bool,
    out_of_memory: bool,
    metadata_version: u64,
    deliveries: Vec<DeliveryReport>,
    completions: Vec<Completion<PendingRequest>>,
    wake_at: Option<Time>,
    /// Only records have been added since the last poll, so polling can wait until `wake_at`.
    settled: bool,
    /// Scratch buffers for `send_batches`, kept to avoid allocations.
    candidates: Vec<NodeId>,
    waiting: Vec<Slot>,
    paces: decisions::Paces,
}

/// The delivery report for one batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryReport {
    /// The topic.
    pub topic: TopicSlot,
    /// The partition.
    pub partition: i32,
    /// The records' tokens, in order.
    pub tokens: Tokens,
    /// The total size of keys and values, in bytes.
    pub payload: u64,
    /// The time of the first attempt; `None` if the batch was never sent.
    pub sent: Option<Time>,
    /// The encoded size at the last attempt, in bytes; 0 if never sent.
    pub size: u32,
    /// The base offset ([`Offset::UNKNOWN`] if the broker did not report it), or the error.
    pub outcome: Result<Offset, DeliveryError>,
}

/// A permanent failure to deliver a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryError {
    /// The cause.
    pub error: ErrorCode,
    /// True if the batch may have been appended anyway.
    pub ambiguous: bool,
}

/// The reason the producer did not accept a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendError {
    /// The topic's partitions are not known yet. Try again; Kafka's `send` would block.
    NoMetadata,
    /// `buffer.memory` is used up. Try again; Kafka's `send` would block.
    BufferFull,
    /// The record can never be sent.
    Failed(ErrorCode),
}

impl Producer {
    /// Creates a producer without connecting.
    ///
    /// # Errors
    /// [`OpenError::Config`] if the bootstrap list is empty, or a rack-aware producer has no rack.
    pub fn new(
        config: ProducerConfig,
        client_id: StrBytes,
        bootstrap: Vec<Endpoint>,
    ) -> Result<Producer, OpenError> {
        check_bootstrap(&bootstrap)?;
        config.check_rack()?;

        let mut network = NetworkClient::new(config.network.clone(), client_id, bootstrap);
        if config.rack_aware {
            network.metadata_mut().track_rack(config.rack.clone());
        }

        let config = ProducerConfig { linger: config.linger_in(config.network.behavior.kafka()), ..config };
        Ok(Producer {
            network,
            accumulator: Accumulator::new(config.clone()),
            idempotence: config
                .idempotence
                .then(|| Idempotence::new(config.transactional_id.is_none(), config.network.behavior)),
            transactions: config.transactional_id.clone().map(Transactions::new),
            config,
            fatal: None,
            flushing: false,
            out_of_memory: false,
            metadata_version: 0,
            deliveries: Vec::new(),
            completions: Vec::new(),
            wake_at: Some(Time::ZERO),
            settled: false,
            candidates: Vec::new(),
            waiting: Vec::new(),
            paces: decisions::Paces::default(),
        })
    }

    /// Returns the producer's configuration.
    pub fn config(&self) -> &ProducerConfig {
        &self.config
    }

    /// Returns true if `conn` belongs to this producer.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.network.owns(conn)
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        self.network.holdup()
    }

    /// Returns the cached cluster metadata.
    pub fn metadata(&self) -> &Metadata {
        self.network.metadata()
    }

    /// Registers a topic so that records can be sent to it.
    pub fn topic(&mut self, name: &TopicName) -> TopicSlot {
        self.settled = false;
        self.network.metadata_mut().add_topic(name)
    }

    /// Has the metadata fetched again, for a caller who knows that a topic has changed.
    pub fn refresh_metadata(&mut self) {
        self.settled = false;
        self.network.metadata_mut().request_update();
    }

    /// Buffers a record. Nothing is sent until the next [`Producer::poll`]. A transactional producer must be
    /// in a transaction.
    ///
    /// # Errors
    /// A [`SendError`], whose variant says whether to retry.
    pub fn send(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        topic: TopicSlot,
        record: &ProducerRecord<'_>,
    ) -> Result<(), SendError> {
        // Leave `settled` false on an early return, which may need a metadata request.
        let settled = std::mem::take(&mut self.settled);
        let partitions = self.partitions_to_send_to(topic)?;
        let bound = record.size_bound();
        if self.is_too_large(bound) {
            self.note_too_large(now, io, topic, HEADER_LEN + bound);
            return Err(SendError::Failed(ErrorCode::MessageTooLarge));
        }
        if let Some(partition) =
            record.partition.filter(|p| usize::try_from(*p).is_ok_and(|p| p >= partitions))
        {
            self.note_no_partition(io, topic, partition, partitions);
            return Err(SendError::Failed(ErrorCode::UnknownTopicOrPartition));
        }

        let ignores_keys = self.config.partitioner == Partitioner::UniformSticky;
        let sticky = (record.key.is_none() || ignores_keys) && record.partition.is_none();
        let finished = sticky && self.accumulator.finish_sticky_batch(topic, |_, _| bound);
        let metadata = self.network.metadata();
        let slot = self.accumulator.choose_partition(metadata, topic, partitions, record, io.rng);

        let taken = self.accumulator.append(now.mono, slot, record, bound);
        if finished || matches!(taken, Ok(Some(_))) {
            // If any batch is already due, even a held-back one, a request to its broker could carry this
            // batch too.
            self.wake_at = timeout::first([self.wake_at, self.accumulator.first_due()]);
        }

        self.settled = settled && taken.is_ok() && !self.out_of_memory;
        self.out_of_memory = taken.is_err();
        if taken.is_ok() {
            self.accumulator.end_turn(slot);
            self.add_to_transaction(slot);
        }
        taken.map(|_| ()).map_err(|_| SendError::BufferFull)
    }

    fn add_to_transaction(&mut self, slot: Slot) {
        let Some(transactions) = &mut self.transactions else { return };
        let state = transactions.state;
        assert_eq!(state, ProducerTransactionState::InTransaction, "send requires an open transaction");
        if transactions.add(slot) {
            self.settled = false;
        }
    }

    /// Buffers a prefix of the records `first..end` of a series. Equivalent to calling [`Producer::send`] for
    /// each, but cheaper.
    ///
    /// Returns the first record not accepted, and the error if it was rejected. Poll before calling again,
    /// since a batch may be due.
    pub fn send_series(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        topic: TopicSlot,
        series: &dyn RecordSource,
        first: u64,
        end: u64,
    ) -> (u64, Option<SendError>) {
        let settled = std::mem::take(&mut self.settled);
        let partitions = match self.partitions_to_send_to(topic) {
            Ok(partitions) => partitions,
            Err(refusal) => return (first, Some(refusal)),
        };

        let too_large = Some(SendError::Failed(ErrorCode::MessageTooLarge));
        // Check before choosing a partition, which draws a random number.
        let first_bound = bound(series.value(series.place(first), 0).len());
        if self.is_too_large(first_bound) {
            self.note_too_large(now, io, topic, HEADER_LEN + first_bound);
            return (first, too_large);
        }

        let finished = self
            .accumulator
            .finish_sticky_batch(topic, |last, templates| last.next_bound(series, first, templates));
        let metadata = self.network.metadata();
        let partition = self.accumulator.choose_unkeyed_partition(metadata, topic, partitions, io.rng);
        let slot = Slot { topic, partition };

        let takes_turns = self.config.partitioner == Partitioner::RoundRobin;
        // An unsettled producer must be polled after every record, and so must one with a batch newly due.
        let end = if settled && !finished && !takes_turns { end } else { first + 1 };
        let (next, stop) = self.accumulator.append_series(now, slot, series, first, end);
        if self.accumulator.reschedule(slot).is_some() || finished {
            self.wake_at = timeout::first([self.wake_at, self.accumulator.first_due()]);
        }

        self.settled = settled && stop.is_none() && !self.out_of_memory;
        self.out_of_memory = stop == Some(AppendError::BufferFull);
        if next > first {
            self.accumulator.end_turn(slot);
            self.add_to_transaction(slot);
        }

        let refusal = match stop {
            None => None,
            Some(AppendError::BufferFull) => Some(SendError::BufferFull),
            Some(AppendError::TooLarge) => {
                let size = HEADER_LEN + bound(series.value(series.place(next), 0).len());
                self.note_too_large(now, io, topic, size);
                too_large
            }
        };
        (next, refusal)
    }

    /// Returns the first record in `first..end` that requires an immediate poll, or `end` if none does.
    /// Earlier records can be submitted as late as the next input or [`Producer::poll_timeout`].
    pub fn first_needing_poll(
        &self,
        now: Now,
        topic: TopicSlot,
        series: &dyn RecordSource,
        first: u64,
        end: u64,
    ) -> u64 {
        if !self.settled || self.out_of_memory {
            return first;
        }
        self.accumulator.first_needing_poll(now, topic, series, first, end)
    }

    /// Returns true if a record of `bound` bytes could never be sent.
    fn is_too_large(&self, bound: usize) -> bool {
        let size = HEADER_LEN + bound;
        size > self.config.max_request_size || size > self.config.buffer_memory
    }

    /// Returns a topic's partition count, or the reason it cannot accept records now.
    fn partitions_to_send_to(&mut self, topic: TopicSlot) -> Result<usize, SendError> {
        if let Some(error) = self.fatal {
            return Err(SendError::Failed(error));
        }
        if let Some(ProducerTransactionState::AbortableError(error)) = self.transaction_state() {
            return Err(SendError::Failed(error));
        }
        let metadata = self.network.metadata();
        if let Some(partitions) = metadata.partition_count(topic) {
            return Ok(partitions);
        }
        let error = metadata.topic(topic).error.filter(|error| !error.is_retriable());
        if error.is_some() {
            // The error may clear before the next record, for example after an ACL change.
            self.network.metadata_mut().request_update();
        }
        Err(error.map_or(SendError::NoMetadata, SendError::Failed))
    }

    /// Disables lingering from now on. Records can still be added.
    pub fn flush(&mut self) {
        self.flushing = true;
        self.settled = false;
    }

    /// Lets batches linger again after [`Producer::flush`].
    pub fn end_flush(&mut self) {
        self.flushing = false;
        self.settled = false;
    }

    /// Returns true if every accepted record has been acknowledged or has failed.
    pub fn is_idle(&self) -> bool {
        self.accumulator.is_empty()
    }

    /// Returns the transaction state, or `None` if the producer is not transactional.
    pub fn transaction_state(&self) -> Option<ProducerTransactionState> {
        self.transactions.as_ref().map(|transactions| transactions.state)
    }

    /// Returns the error that keeps a producer from committing, once [`Producer::init_transactions`] was called.
    pub fn transaction_failure(&self) -> Option<ErrorCode> {
        match self.transaction_state()? {
            ProducerTransactionState::AbortableError(error) | ProducerTransactionState::FatalError(error) => {
                Some(error)
            }
            ProducerTransactionState::Uninitialized => Some(ErrorCode::TransactionalIdAuthorizationFailed),
            _ => None,
        }
    }

    fn transactions_mut(&mut self) -> &mut Transactions {
        self.settled = false;
        self.transactions.as_mut().expect("transactions require a transactional.id")
    }

    /// `initTransactions`: requests a producer id and epoch. This fences any other producer with the same
    /// `transactional.id` and ends its transaction. The state must be [`ProducerTransactionState::Uninitialized`].
    pub fn init_transactions(&mut self) {
        let transactions = self.transactions_mut();
        assert_eq!(
            transactions.state,
            ProducerTransactionState::Uninitialized,
            "init_transactions called twice"
        );
        transactions.state = ProducerTransactionState::Initializing;
    }

    /// The producer's id, once it has one.
    pub fn id(&self) -> Option<trial_node::ProducerId> {
        Some(self.idempotence.as_ref()?.producer()?.0)
    }

    /// The producer's epoch, once it has an id.
    pub fn epoch(&self) -> Option<trial_node::ProducerEpoch> {
        Some(self.idempotence.as_ref()?.producer()?.1)
    }

    /// Asks the coordinator for the next epoch (KIP-360). The state must be [`ProducerTransactionState::Ready`].
    pub fn bump_epoch(&mut self) {
        let transactions = self.transactions_mut();
        assert_eq!(
            transactions.state,
            ProducerTransactionState::Ready,
            "bump_epoch requires the Ready state"
        );
        transactions.state = ProducerTransactionState::Initializing;
    }

    /// `beginTransaction`. The state must be [`ProducerTransactionState::Ready`].
    pub fn begin_transaction(&mut self) {
        let implicit = self.network.transaction_version() >= 2;
        self.transactions_mut().begin(implicit);
    }

    /// `sendOffsetsToTransaction`: commits a group's next offsets to read as part of the transaction. Call at
    /// most once per transaction, in [`ProducerTransactionState::InTransaction`].
    pub fn send_offsets(&mut self, offsets: Vec<(TopicPartition, Offset)>, group: GroupMetadata) {
        self.transactions_mut().send_offsets(offsets, group);
    }

    /// Adds metadata to an offset that was just passed to [`Producer::send_offsets`].
    pub fn set_commit_metadata(&mut self, tp: TopicPartition, metadata: StrBytes) {
        if let Some(pending) = &mut self.transactions_mut().offsets {
            pending.metadata.insert(tp, metadata);
        }
    }

    /// `commitTransaction`: flushes all records and commits once they are acknowledged. The state must be
    /// [`ProducerTransactionState::InTransaction`], and returns to [`ProducerTransactionState::Ready`] on success.
    pub fn commit_transaction(&mut self) {
        self.transactions_mut().commit();
    }

    /// `abortTransaction`: drops unsent records and aborts. The state must be
    /// [`ProducerTransactionState::InTransaction`] or [`ProducerTransactionState::AbortableError`], and returns to
    /// [`ProducerTransactionState::Ready`] on success.
    pub fn abort_transaction(&mut self) {
        self.transactions_mut().abort();
    }

    /// Returns true if a commit request for the current or last transaction had an unknown outcome.
    pub fn commit_in_doubt(&self) -> bool {
        self.transactions.as_ref().is_some_and(|transactions| transactions.commit_in_doubt)
    }

    /// Fails all pending records with `error` and closes all connections. Afterwards, only the deliveries can
    /// be read.
    pub fn close(&mut self, error: ErrorCode, io: &mut Io<'_>) {
        // An abandoned commit request may still take effect.
        if let Some(transactions) = &mut self.transactions {
            transactions.commit_in_doubt |= transactions.is_committing() && transactions.in_flight;
        }
        self.fail_fatally(error);
        self.network.close(io);
        self.settled = false;
        self.wake_at = None;
    }

    /// Returns true if [`Producer::deliveries`] is not empty.
    pub fn has_deliveries(&self) -> bool {
        !self.deliveries.is_empty()
    }

    /// Drains the delivery reports.
    pub fn deliveries(&mut self) -> std::vec::Drain<'_, DeliveryReport> {
        self.deliveries.drain(..)
    }

    /// Handles an input on one of the producer's connections, then polls.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.settled = false;
        self.network.handle(now, input, io, &mut self.completions);
        self.poll(now, io);
    }

    /// Processes responses and timeouts, and sends the requests that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        // Fast path: the last poll tried everything that was due, and lingering batches can wait for their
        // deadline.
        if self.settled && self.wake_at.is_none_or(|at| at > now.mono) {
            return;
        }

        self.network.poll(now, io, &mut self.completions);
        // Expire batches before handling request timeouts, so that an expired in-flight batch fails as
        // ambiguous.
        self.expire(now, io);
        if !self.completions.is_empty() {
            let mut completions = std::mem::take(&mut self.completions);
            for completion in completions.drain(..) {
                self.complete(now, io, completion);
            }
            self.completions = completions;
        }

        if let Some(idempotence) = &mut self.idempotence {
            idempotence.settle(&mut self.accumulator, now.mono);
        }
        self.fail_if_fenced();
        self.drop_unsent();
        self.init_producer_id(now, io);
        self.follow_leaders();

        let committing = self.transactions.as_ref().is_some_and(Transactions::is_committing);
        self.accumulator.set_skip_linger(self.flushing || self.out_of_memory || committing);
        if self.out_of_memory {
            self.note_full_buffer(now, io);
        }
        self.drive_transaction(now, io);
        while self.send_batches(now, io) {}
        self.wake_at = self.next_wake(now);

        // The fast path is off while we need a producer id, a coordinator or metadata, since each poll then
        // picks a broker.
        let initialized = self.idempotence.as_ref().is_none_or(|idempotence| {
            !matches!(idempotence.init, idempotence::InitProducerId::Needed { .. })
        });
        self.settled = initialized && self.asks_no_coordinator() && self.network.is_settled(now.mono);
    }

    /// Returns the time at which [`Producer::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.wake_at
    }

    /// Returns true if no coordinator request is waiting to be sent.
    fn asks_no_coordinator(&mut self) -> bool {
        let idle = self.accumulator.is_empty();
        self.transactions.as_mut().is_none_or(|transactions| transactions.next(idle).is_none())
    }

    fn next_wake(&mut self, now: Now) -> Option<Time> {
        let init = self.idempotence.as_ref().and_then(|idempotence| match idempotence.init {
            idempotence::InitProducerId::Needed { from } if from > now.mono => Some(from),
            _ => None,
        });
        let transaction = self.next_transaction_wake(now.mono);
        timeout::first([
            transaction,
            self.network.deadline(),
            self.accumulator.next_due(now.mono),
            self.accumulator.next_expiry(),
            init,
        ])
    }
}

impl DeliveryError {
    /// Returns the Kafka error name.
    pub fn name(&self) -> &'static str {
        errors::name(self.error)
    }
}

#[cfg(test)]
mod tests;
