//! Sends batches in Produce requests, then completes or retries them based on the response.

use trial_node::{
    Decision, Endpoint, Io, KafkaFault, LeaderEpoch, NodeId, Now, Offset, ProducerEpoch, ProducerId,
    TopicPartition,
};
use trial_sorted::Sort;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::produce_response::{NodeEndpoint, PartitionProduceResponse, ProduceResponse};
use trial_wire::messages::{InitProducerIdRequest, InitProducerIdResponse, ProduceRequest, TransactionalId};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, TopicName, Uuid};

use crate::errors::{is_invalid_metadata, is_rejection_before_append};
use crate::network::{Completion, LeaderHint, NetworkFailure, Outgoing, TopicSlot};

use super::accumulator::{BatchId, Slot};
use super::batch::{ProducerBatch, Sequence};
use super::idempotence::InitProducerId;
use super::transaction::TxnRequest;
use super::{DeliveryError, DeliveryReport, Producer};

/// A request in flight, with the state needed to handle its response.
#[derive(Clone, Debug)]
pub(super) enum PendingRequest {
    Produce(Vec<InFlightBatch>),
    /// A non-transactional idempotent producer's request for an id.
    InitProducerId,
    /// A transactional producer's coordinator request.
    Coordinator(TxnRequest),
}

/// A batch in a request in flight.
#[derive(Clone, Copy, Debug)]
pub(super) struct InFlightBatch {
    id: BatchId,
    slot: Slot,
    /// The topic id at send time. The topic may be recreated before the response arrives.
    topic_id: Uuid,
    /// The batch's base and last sequence at send time, in case the response arrives after the batch has
    /// failed.
    sequence: Option<(Sequence, i32)>,
}

/// The result of one attempt to send a batch.
#[derive(Clone, Copy, Debug)]
struct BatchResult {
    error: Option<ErrorCode>,
    base_offset: Offset,
    log_start_offset: Offset,
}

impl BatchResult {
    fn error(error: ErrorCode) -> BatchResult {
        BatchResult { error: Some(error), base_offset: Offset::UNKNOWN, log_start_offset: Offset::UNKNOWN }
    }
}

impl Producer {
    /// Asks any broker for a producer id if one is needed.
    pub(super) fn init_producer_id(&mut self, now: Now, io: &mut Io<'_>) {
        let Some(idempotence) = &mut self.idempotence else { return };
        let InitProducerId::Needed { from } = idempotence.init else { return };
        if from > now.mono || self.fatal.is_some() {
            return;
        }

        let Some(node) = self.network.least_loaded(now, io) else {
            idempotence.init = InitProducerId::Needed { from: now.mono + self.config.network.retry.initial };
            self.network.metadata_mut().request_update();
            return;
        };
        if !self.network.ready(now, io, node) {
            return;
        }
        let Some(api_version) = self.network.version(node, ApiKey::InitProducerId) else {
            self.fail_fatally(ErrorCode::UnsupportedVersion);
            return;
        };

        idempotence.init = InitProducerId::InFlight;
        let body = InitProducerIdRequest::default()
            .with_transactional_id(None)
            .with_transaction_timeout_ms(i32::MAX)
            .with_producer_id((-1).into())
            .with_producer_epoch(-1);
        let request = Outgoing {
            api: ApiKey::InitProducerId,
            api_version,
            body: Box::new(RequestKind::InitProducerId(body)),
            context: PendingRequest::InitProducerId,
            timeout: self.config.network.request_timeout,
        };
        self.network.send(now, io, node, request);
    }

    fn handle_init_producer_id(&mut self, now: Now, response: Option<InitProducerIdResponse>) {
        let Some(idempotence) = &mut self.idempotence else { return };
        let retry = InitProducerId::Needed { from: now.mono + self.config.network.retry.initial };
        let Some(response) = response else {
            idempotence.init = retry;
            return;
        };
        match ErrorCode::try_from_code(response.error_code) {
            None => idempotence.producer_id_assigned(
                ProducerId(response.producer_id.0),
                ProducerEpoch(response.producer_epoch),
            ),
            Some(error) if error.is_retriable() => idempotence.init = retry,
            // The permission may be granted later, so only the waiting records fail.
            Some(error @ ErrorCode::ClusterAuthorizationFailed) => {
                idempotence.init = retry;
                self.give_up_all(error);
            }
            Some(error) => self.fail_fatally(error),
        }
    }

    /// Stops the producer and fails all batches.
    pub(super) fn fail_fatally(&mut self, error: ErrorCode) {
        self.fatal = Some(error);
        self.give_up_all(error);
    }

    fn give_up_all(&mut self, error: ErrorCode) {
        for id in self.accumulator.batch_ids() {
            self.give_up(id, error);
        }
    }

    /// Skips the retry backoff for partitions that have a new leader (KIP-951).
    pub(super) fn follow_leaders(&mut self) {
        let metadata = self.network.metadata();
        if metadata.version() == self.metadata_version {
            return;
        }
        self.metadata_version = metadata.version();
        for slot in self.accumulator.waiting_slots().collect::<Vec<_>>() {
            let epoch = metadata.leader_epoch(slot.topic, slot.partition as i32);
            let first = self.accumulator.queue(slot).waiting.front().copied();
            let first = first.and_then(|id| self.accumulator.batch_mut(id));
            if let Some(batch) = first.filter(|batch| batch.attempts > 0 && epoch > batch.leader_epoch) {
                batch.retry_at = batch.created;
                self.accumulator.reschedule(slot);
            }
        }
    }

    /// Fails batches that have reached `delivery.timeout.ms`.
    pub(super) fn expire(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(id) = self.accumulator.next_expired(now.mono) {
            self.note_last_attempt(now, io, id, ErrorCode::RequestTimedOut);
            self.note_expired(io, id);
            self.give_up(id, ErrorCode::RequestTimedOut);
        }
    }

    /// Fails a queued or in-flight batch.
    fn give_up(&mut self, id: BatchId, error: ErrorCode) {
        let batch = self.accumulator.batch_mut(id).expect("the id came from the accumulator");
        batch.maybe_written |= !batch.queued;
        self.fail(id, error, false);
    }

    /// Sends at most one request to each leader with a batch due, including batches for its other partitions.
    /// Returns true if anything was sent.
    pub(super) fn send_batches(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        if self.accumulator.first_due().is_none_or(|at| at > now.mono) {
            return false;
        }

        let mut nodes = std::mem::take(&mut self.candidates);
        let mut leader_unknown = false;
        for slot in self.accumulator.due_slots(now.mono) {
            if self.accumulator.queue(slot).muted {
                continue;
            }
            match self.network.metadata().leader(slot.topic, slot.partition as i32) {
                None => leader_unknown = true,
                Some((node, _)) if !nodes.contains(&node) => nodes.push(node),
                Some(_) => {}
            }
        }
        if leader_unknown {
            self.network.metadata_mut().request_update();
        }

        nodes.retain(|node| self.network.ready(now, io, *node));
        let mut sent = false;
        if !nodes.is_empty() {
            let mut waiting = std::mem::take(&mut self.waiting);
            waiting.extend(self.accumulator.waiting_slots());
            for node in nodes.drain(..) {
                sent |= self.send_to(now, io, node, &waiting);
            }
            waiting.clear();
            self.waiting = waiting;
        }

        self.candidates = nodes;
        sent
    }

    fn send_to(&mut self, now: Now, io: &mut Io<'_>, node: NodeId, waiting: &[Slot]) -> bool {
        let Some(api_version) = self.network.version(node, ApiKey::Produce) else { return false };
        // Later versions implicitly add the partition to the transaction (KIP-890).
        let explicit = self.transactions.as_ref().is_some_and(|transactions| !transactions.implicit);
        let api_version = if explicit { api_version.min(11) } else { api_version };

        // With few topics, a linear search is faster than a map.
        let mut topics: Vec<(TopicSlot, Vec<PartitionProduceData>)> = Vec::with_capacity(1);
        let mut batches: Vec<InFlightBatch> = Vec::with_capacity(1);
        let mut size = 0;
        for slot in waiting.iter().copied() {
            let Some((leader, epoch)) = self.network.metadata().leader(slot.topic, slot.partition as i32)
            else {
                continue;
            };
            if leader != node || !self.may_send_first(now, slot) {
                continue;
            }

            let id = self.accumulator.queue(slot).waiting[0];
            if !batches.is_empty()
                && size + self.accumulator.estimated_size(id) > self.config.max_request_size
            {
                break;
            }

            if let Some(idempotence) = &mut self.idempotence {
                idempotence.assign(&mut self.accumulator, id);
            }
            self.accumulator.take_first(slot);
            let records = self.accumulator.build(id);
            size += records.len();
            let batch = self.accumulator.batch_mut(id).expect("the batch was just built");
            batch.leader_epoch = epoch;
            let linger = self.config.linger;
            if linger >= Decision::LONG_WAIT && batch.sent.is_none() && batch.created + linger <= now.mono {
                io.decided([Decision::waited("linger.ms", linger, now.mono)]);
            }
            batch.sent.get_or_insert(now.mono);

            let sequence = batch.sequence.zip(batch.last_sequence());
            let topic_id = self.network.metadata().topic(slot.topic).id;
            batches.push(InFlightBatch { id, slot, topic_id, sequence });
            let data =
                PartitionProduceData::default().with_index(slot.partition as i32).with_records(Some(records));
            match topics.iter_mut().find(|(topic, _)| *topic == slot.topic) {
                Some((_, partitions)) => partitions.push(data),
                None => topics.push((slot.topic, vec![data])),
            }

            // With one request in flight allowed, muting keeps the order even if the leader moves meanwhile.
            self.accumulator.queue_mut(slot).muted = self.config.network.max_in_flight == 1;
        }

        if batches.is_empty() {
            return false;
        }

        topics.stable_sort_by_key(|(topic, _)| *topic);
        let body = Box::new(self.produce_request(api_version, topics));
        if self.config.acks == 0 {
            self.network.send_unanswered(now, io, node, api_version, body);
            for sent in batches {
                let answer = BatchResult {
                    error: None,
                    base_offset: Offset::UNKNOWN,
                    log_start_offset: Offset::UNKNOWN,
                };
                self.answered(now, io, sent, answer);
            }
        } else {
            let timeout = self.config.network.request_timeout;
            let context = PendingRequest::Produce(batches);
            let request = Outgoing { api: ApiKey::Produce, api_version, body, context, timeout };
            self.network.send(now, io, node, request);
        }
        true
    }

    fn may_send_first(&self, now: Now, slot: Slot) -> bool {
        let queue = self.accumulator.queue(slot);
        let Some(first) = queue.waiting.front().and_then(|id| self.accumulator.batch(*id)) else {
            return false;
        };
        let backing_off = first.attempts > 0 && first.retry_at > now.mono;
        let held_back =
            self.idempotence.as_ref().is_some_and(|i| i.holds_back(&self.accumulator, slot, first));
        let in_transaction = self.transactions.as_ref().is_none_or(|transactions| transactions.has(slot));
        !queue.muted && !backing_off && !held_back && in_transaction
    }

    fn produce_request(
        &self,
        api_version: i16,
        topics: Vec<(TopicSlot, Vec<PartitionProduceData>)>,
    ) -> RequestKind {
        let topics = topics.into_iter().map(|(slot, partitions)| {
            let topic = self.network.metadata().topic(slot);
            let data = TopicProduceData::default().with_partition_data(partitions);
            if api_version >= 13 { data.with_topic_id(topic.id) } else { data.with_name(topic.name.clone()) }
        });
        let timeout_ms = self.config.network.request_timeout.as_millis() as i32;
        let transactional_id = self.transactions.as_ref().map(|t| TransactionalId(t.id.clone()));
        RequestKind::Produce(
            ProduceRequest::default()
                .with_transactional_id(transactional_id)
                .with_acks(self.config.acks)
                .with_timeout_ms(timeout_ms)
                .with_topic_data(topics.collect()),
        )
    }

    pub(super) fn complete(&mut self, now: Now, io: &mut Io<'_>, completion: Completion<PendingRequest>) {
        let Completion { context, outcome, api_version, .. } = completion;
        match (context, outcome.map(|response| *response)) {
            (PendingRequest::Coordinator(txn_request), outcome) => {
                self.handle_coordinator_response(now, io, txn_request, outcome)
            }
            (PendingRequest::InitProducerId, Ok(ResponseKind::InitProducerId(response))) => {
                self.handle_init_producer_id(now, Some(response));
            }
            (PendingRequest::InitProducerId, Err(_)) => self.handle_init_producer_id(now, None),
            (PendingRequest::Produce(sent), Ok(ResponseKind::Produce(response))) => {
                self.produced(now, io, sent, response, api_version);
            }
            (_, Ok(_)) => unreachable!("the network client rejects mismatched responses"),
            (PendingRequest::Produce(sent), Err(failure)) => {
                let error = match failure {
                    NetworkFailure::Disconnected => ErrorCode::NetworkException,
                    NetworkFailure::TimedOut => ErrorCode::RequestTimedOut,
                };
                for sent in sent {
                    self.answered(now, io, sent, BatchResult::error(error));
                }
            }
        }
    }

    fn produced(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        mut unanswered: Vec<InFlightBatch>,
        response: ProduceResponse,
        api_version: i16,
    ) {
        for topic in response.responses {
            for partition in topic.partition_responses {
                let here = |sent: &InFlightBatch| {
                    sent.slot.partition as i32 == partition.index
                        && self.is_topic(sent, api_version, topic.topic_id, &topic.name)
                };
                let Some(at) = unanswered.iter().position(here) else { continue };
                let sent = unanswered.remove(at);
                self.follow_hint(&sent, &partition, &response.node_endpoints);
                let answer = BatchResult {
                    error: ErrorCode::try_from_code(partition.error_code),
                    base_offset: Offset(partition.base_offset),
                    log_start_offset: Offset(partition.log_start_offset),
                };
                self.answered(now, io, sent, answer);
            }
        }
        for sent in unanswered {
            self.answered(now, io, sent, BatchResult::error(ErrorCode::UnknownServerError));
        }
    }

    fn is_topic(&self, sent: &InFlightBatch, api_version: i16, id: Uuid, name: &TopicName) -> bool {
        if api_version >= 13 {
            sent.topic_id == id
        } else {
            self.network.metadata().topic(sent.slot.topic).name == *name
        }
    }

    /// Applies the leader hint that came with an error (KIP-951).
    fn follow_hint(
        &mut self,
        sent: &InFlightBatch,
        response: &PartitionProduceResponse,
        endpoints: &[NodeEndpoint],
    ) {
        let leader = &response.current_leader;
        let current = self.network.metadata().topic(sent.slot.topic).id == sent.topic_id;
        if !current || leader.leader_id.0 < 0 || leader.leader_epoch < 0 {
            return;
        }
        let endpoint =
            endpoints.iter().find(|endpoint| endpoint.node_id == leader.leader_id).and_then(|endpoint| {
                Some(Endpoint { host: endpoint.host.clone(), port: u16::try_from(endpoint.port).ok()? })
            });
        let hint = LeaderHint {
            leader: NodeId(leader.leader_id.0),
            leader_epoch: LeaderEpoch(leader.leader_epoch),
            endpoint,
        };
        self.network.metadata_mut().update_leader(sent.slot.topic, sent.slot.partition as i32, hint);
    }

    /// Completes, splits, retries or fails a batch after an attempt.
    fn answered(&mut self, now: Now, io: &mut Io<'_>, sent: InFlightBatch, answer: BatchResult) {
        let queue = self.accumulator.queue_mut(sent.slot);
        queue.muted = false;
        queue.sequences.note_topic(sent.topic_id);
        if let (None, Some((sequence, _))) = (answer.error, sent.sequence) {
            queue.sequences.note_success(sequence, sent.topic_id);
        }
        let Some(batch) = self.accumulator.batch_mut(sent.id) else {
            // The batch was already reported as failed, but a late ack still advances the sequence.
            if let (None, Some((sequence, last))) = (answer.error, sent.sequence) {
                self.accumulator.queue_mut(sent.slot).sequences.acked(sequence, last);
            }
            return;
        };

        let Some(error) = answer.error else {
            self.note_ack(now, io);
            self.acknowledge(sent.id, answer.base_offset);
            return;
        };

        batch.maybe_written |= !is_rejection_before_append(error);
        let divisible = batch.record_count() > 1;
        self.network.note_error(now, error);
        self.report_known_fault(io, sent, error);
        if error == ErrorCode::MessageTooLarge && divisible {
            // Kafka splits by `batch.size`, so a batch below that is sent again as it was.
            let size = self.accumulator.batch_mut(sent.id).expect("checked earlier").size;
            io.decided([Decision::allowed("batch.size", self.config.batch_size, now.mono).at_most(size / 4)]);
            self.split(sent.id);
        } else if self.can_retry(now, sent.id, error, answer.log_start_offset) {
            let batch = self.accumulator.batch_mut(sent.id).expect("checked earlier");
            batch.retry_at = now.mono + self.config.network.retry.wait(batch.attempts, io.rng);
            io.decided(self.config.network.retry_decision(batch.retry_at, now.mono));
            batch.attempts += 1;
            self.accumulator.reenqueue(sent.id);
            self.note_retry(now, io, sent.slot);
        } else if error == ErrorCode::DuplicateSequenceNumber {
            // The batch was appended so long ago that the broker no longer has its offset.
            self.acknowledge(sent.id, Offset::UNKNOWN);
        } else {
            // If this batch may have been appended, renumbering the later ones could duplicate them.
            let unused = self
                .accumulator
                .batch(sent.id)
                .is_some_and(|b| b.attempts < self.config.retries && !b.maybe_written);
            self.note_last_attempt(now, io, sent.id, error);
            self.fail(sent.id, error, unused);
        }

        if is_invalid_metadata(error) {
            self.network.metadata_mut().request_update();
        }
    }

    fn report_known_fault(&mut self, io: &mut Io<'_>, sent: InFlightBatch, error: ErrorCode) {
        let InFlightBatch { slot, sequence, .. } = sent;
        let in_flight = |id| self.accumulator.batch(id).is_some_and(|batch| !batch.queued);
        let followed = self.accumulator.queue(slot).sequences.later_batches().any(in_flight);
        let Some((sequence, _)) = sequence else { return };
        let maybe_written = self.accumulator.batch(sent.id).is_some_and(|batch| batch.maybe_written);
        let sequences = &mut self.accumulator.queue_mut(slot).sequences;
        let (fault, batch, reason) = if sequences.note_failure(sequence, error, followed) {
            (KafkaFault::FirstBatchOvertaken, "the first batch", "it accepted a later one")
        } else if error == ErrorCode::OutOfOrderSequenceNumber
            && maybe_written
            && sequences.is_evicted(sequence)
            && !sequences.is_overtaken_in_new_topic(sequence)
        {
            (
                KafkaFault::SixthBatch,
                "a retried batch",
                "five later ones were sent before it was acknowledged",
            )
        } else {
            return;
        };

        // The fix cannot help a producer that does not know yet that its topic is new.
        if self.config.network.behavior.has(fault) || sequences.is_overtaken_in_new_topic(sequence) {
            let topic = self.network.metadata().topic(slot.topic).name.clone();
            let tp = TopicPartition { topic, partition: slot.partition as i32 };
            let producer = self.network.client_id();
            let what = format!("{tp} rejects {batch} of {producer} because {reason}");
            io.trace(fault.met(Some(tp), what));
        }
    }

    fn can_retry(&mut self, now: Now, id: BatchId, error: ErrorCode, log_start_offset: Offset) -> bool {
        let batch = self.accumulator.batch(id).expect("checked earlier");
        let time_left = now.mono < batch.created + self.config.delivery_timeout;
        time_left
            && batch.attempts < self.config.retries
            && match &mut self.idempotence {
                None => error.is_retriable(),
                Some(idempotence) => match &self.transactions {
                    Some(transactions) => {
                        let doomed = transactions.drops_unsent();
                        idempotence.can_retry_in_transaction(&self.accumulator, batch, error, doomed)
                    }
                    None => idempotence.can_retry(&self.accumulator, batch, error, log_start_offset),
                },
            }
    }

    fn split(&mut self, id: BatchId) {
        let whole = self.accumulator.remove_whole(id).expect("checked earlier");
        let slot = whole.slot;
        let parts = whole
            .split(self.config.batch_size, self.config.compression)
            .expect("the batch was built by our own builder");
        let parts = self.accumulator.enqueue_parts(parts);
        if let Some(idempotence) = &mut self.idempotence {
            idempotence.split(&mut self.accumulator, id, slot, &parts);
        }
    }

    fn acknowledge(&mut self, id: BatchId, base_offset: Offset) {
        let batch = self.accumulator.remove(id).expect("checked earlier");
        if let Some(idempotence) = &mut self.idempotence {
            idempotence.completed(&mut self.accumulator, id, &batch);
        }
        self.deliver(batch, Ok(base_offset));
    }

    pub(super) fn fail(&mut self, id: BatchId, error: ErrorCode, adjust_sequences: bool) {
        let batch = self.accumulator.remove(id).expect("the batch exists");
        if let Some(transactions) = &mut self.transactions {
            // The next transaction uses a new epoch, which restarts all sequences at 0.
            self.accumulator.queue_mut(batch.slot).sequences.forget(id);
            transactions.batch_failed(error, batch.sequence.is_some());
        } else if let Some(idempotence) = &mut self.idempotence {
            idempotence.failed(&mut self.accumulator, id, &batch, error, adjust_sequences);
        }
        let ambiguous = batch.maybe_written;
        self.deliver(batch, Err(DeliveryError { error, ambiguous }));
    }

    fn deliver(&mut self, batch: ProducerBatch, outcome: Result<Offset, DeliveryError>) {
        let ProducerBatch { slot: Slot { topic, partition }, tokens, payload, sent, size, .. } = batch;
        let partition = partition as i32;
        self.deliveries.push(DeliveryReport { topic, partition, tokens, payload, sent, size, outcome });
    }
}
