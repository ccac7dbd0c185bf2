//! Reads a Produce or TxnOffsetCommit as a write of producers to logs, and says what becomes of each part.

use trial_broker::Broker;
use trial_broker::replica::{TransactionsView, UnverifiedWrite};
use trial_log::ProducerView;
use trial_node::view::{BrokerView, CoordinatorKind};
use trial_node::{KafkaFault, Offset, ProducerId, TopicIdPartition, TopicPartition};
use trial_wire::messages::{ProduceRequest, TxnOffsetCommitRequest};
use trial_wire::{Batch, ErrorCode};

use super::lookup::{self, Home, Outcome, RequestId};
use super::sequence::{self, Attempt, Verdict};

/// The first Produce version that names topics by id.
pub(super) const BY_TOPIC_ID: i16 = 13;

#[derive(Clone, Debug)]
pub(super) struct Write {
    pub id: RequestId,
    pub version: i16,
    /// `None` for a TxnOffsetCommit.
    pub acks: Option<i16>,
    /// The batches of producers with an id, for partitions that the broker leads.
    pub parts: Vec<Part>,
}

#[derive(Clone, Debug)]
pub(super) struct Part {
    pub tp: TopicIdPartition,
    pub name: TopicPartition,
    pub producer_id: ProducerId,
    pub attempt: Attempt,
    /// The state that the batch meets.
    pub known: ProducerView,
    pub log_end: Offset,
    pub due: Due,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Due {
    Unknown,
    /// The request fails before the log sees the batch.
    Turned(ErrorCode),
    Judged(Verdict),
}

impl Write {
    /// Returns `None` for a request that other rules decide.
    pub fn of_produce(
        broker: &Broker,
        id: RequestId,
        version: i16,
        request: &ProduceRequest,
    ) -> Option<Write> {
        let image = TransactionsView(broker).image();
        let mut parts = Vec::new();
        let mut named = Vec::new();
        for data in &request.topic_data {
            let topic = if version >= BY_TOPIC_ID {
                image.topic(data.topic_id)
            } else {
                image.topic_named(&data.name)
            };
            for data in &data.partition_data {
                let header = Batch::peek(data.records.as_deref()?).ok()?;
                let topic = topic.filter(|topic| !trial_coordinator::is_internal(topic.name.as_str()))?;
                let tp = TopicIdPartition { topic_id: topic.id, partition: data.index };
                let is_transactional = header.is_transactional();
                if named.contains(&tp) || (is_transactional && request.transactional_id.is_none()) {
                    return None;
                }
                named.push(tp);

                if header.producer_id >= 0 {
                    let sequences = Some((header.base_sequence, header.last_sequence()));
                    let attempt = Attempt { epoch: header.producer_epoch, sequences, is_transactional };
                    parts.extend(Part::new(broker, tp, ProducerId(header.producer_id), attempt));
                }
            }
        }
        let is_judged = !parts.is_empty() && matches!(request.acks, -1..=1);
        is_judged.then_some(Write { id, version, acks: Some(request.acks), parts })
    }

    /// Returns `None` unless the broker coordinates the group and knows all partitions.
    pub fn of_commit(
        broker: &Broker,
        id: RequestId,
        version: i16,
        request: &TxnOffsetCommitRequest,
    ) -> Option<Write> {
        let Home::At(tp) = lookup::home(broker, CoordinatorKind::Group, &request.group_id) else {
            return None;
        };
        broker.coordinator(tp).filter(|_| !request.group_id.is_empty() && !request.topics.is_empty())?;
        for topic in &request.topics {
            topic.partitions.first()?;
            for partition in &topic.partitions {
                lookup::partition_id(broker, &topic.name, partition.partition_index)?;
            }
        }
        Write::commit_to(broker, id, version, tp, (request.producer_id.0, request.producer_epoch))
    }

    pub fn resumed(broker: &Broker, waiting: &UnverifiedWrite<'_>) -> Option<Write> {
        let id = RequestId { conn: waiting.token.conn, correlation_id: waiting.token.correlation_id };
        let version = waiting.token.api_version;
        match waiting.produce {
            Some((request, _)) => Write::of_produce(broker, id, version, request),
            None => Write::commit_to(broker, id, version, waiting.guards.first()?.0, waiting.producer),
        }
    }

    fn commit_to(
        broker: &Broker,
        id: RequestId,
        version: i16,
        tp: TopicIdPartition,
        (producer_id, epoch): (i64, i16),
    ) -> Option<Write> {
        let attempt = Attempt { epoch, sequences: None, is_transactional: true };
        let part = Part::new(broker, tp, ProducerId(producer_id), attempt).filter(|_| producer_id >= 0)?;
        Some(Write { id, version, acks: None, parts: vec![part] })
    }

    /// Returns true if the leader adds the partition for the producer, as in transaction version 2.
    pub fn adds_partitions(&self) -> bool {
        self.version >= if self.acks.is_some() { 12 } else { 5 }
    }

    /// Decides every part that has not been turned away.
    pub fn judge(&mut self, broker: &Broker) {
        let config = broker.effective_config();
        let retry_faults =
            [KafkaFault::RestartDuplicates, KafkaFault::ProducerForgotten, KafkaFault::CompactionDuplicates];
        let searches_log = retry_faults.iter().any(|fault| !config.behavior.has(*fault));

        for part in self.parts.iter_mut().filter(|part| part.due == Due::Unknown) {
            let verdict =
                sequence::judge(&part.known, part.attempt, config.transaction_partition_verification_enable);
            part.due = match verdict {
                _ if self.acks == Some(-1) && !TransactionsView(broker).is_writable(part.tp) => {
                    Due::Judged(Verdict::Refuse(ErrorCode::NotEnoughReplicas))
                }
                Verdict::Refuse(ErrorCode::OutOfOrderSequenceNumber) if searches_log => Due::Unknown,
                verdict => Due::Judged(verdict),
            };
        }
    }
}

impl Part {
    fn new(broker: &Broker, tp: TopicIdPartition, producer_id: ProducerId, attempt: Attempt) -> Option<Part> {
        let replica = lookup::led(broker, tp)?;
        let name = TopicPartition { topic: replica.topic.clone(), partition: tp.partition };
        let known = TransactionsView(broker).log(tp)?.producer_view(producer_id);
        Some(Part {
            tp,
            name,
            producer_id,
            attempt,
            known,
            log_end: replica.log_end_offset,
            due: Due::Unknown,
        })
    }

    pub fn in_words(&self) -> String {
        format!(
            "{:?} of producer {} to {}, which knew {:?},",
            self.attempt, self.producer_id, self.name, self.known
        )
    }
}

/// Translates a coordinator's refusal for the client of a Produce, or else of a TxnOffsetCommit.
pub(super) fn passed_on(error: ErrorCode, is_produce: bool, version: i16) -> ErrorCode {
    use ErrorCode::*;
    match error {
        ProducerFenced => InvalidProducerEpoch,
        TransactionAbortable if version < if is_produce { 11 } else { 4 } => InvalidTxnState,
        ConcurrentTransactions if is_produce && version < 12 => NotEnoughReplicas,
        NetworkException | CoordinatorLoadInProgress | CoordinatorNotAvailable | NotCoordinator
            if is_produce =>
        {
            NotEnoughReplicas
        }
        _ if is_produce => error,
        NetworkException | CoordinatorLoadInProgress if version >= 2 => CoordinatorLoadInProgress,
        NetworkException | CoordinatorLoadInProgress | UnknownTopicOrPartition => CoordinatorNotAvailable,
        _ => error,
    }
}

/// Returns true if a Produce may get this answer. `appended` is the batch's offset, if the log took it.
pub(super) fn fits_produce(due: Due, appended: Option<Offset>, (answer, offset): (Outcome, Offset)) -> bool {
    use ErrorCode::*;
    // These are for the rules about records, leaders and replication.
    let is_unrelated = matches!(
        answer,
        Some(
            InvalidRecord
                | CorruptMessage
                | InvalidTimestamp
                | MessageTooLarge
                | RecordListTooLarge
                | UnsupportedCompressionType
                | KafkaStorageError
                | NotLeaderOrFollower
                | UnknownTopicOrPartition
                | UnknownTopicId
                | RequestTimedOut
                | NotEnoughReplicasAfterAppend
        )
    );
    match due {
        Due::Unknown => true,
        Due::Turned(error) => answer == Some(error),
        Due::Judged(_) if is_unrelated => true,
        Due::Judged(Verdict::Append) => answer.is_none() && appended == Some(offset),
        Due::Judged(Verdict::Duplicate(original)) => answer.is_none() && offset == original,
        Due::Judged(Verdict::Refuse(error)) => answer == Some(error),
    }
}

/// Like [`fits_produce`], for a TxnOffsetCommit. The group has reasons of its own to refuse one.
pub(super) fn fits_commit(due: Due, answer: Outcome) -> bool {
    use ErrorCode::*;
    match due {
        Due::Unknown => true,
        Due::Turned(error) => answer == Some(error),
        Due::Judged(Verdict::Refuse(_)) => answer.is_some(),
        Due::Judged(_) => !matches!(
            answer,
            Some(InvalidTxnState | InvalidProducerEpoch | TransactionAbortable | ConcurrentTransactions)
        ),
    }
}
