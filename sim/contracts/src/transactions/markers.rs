//! Judges what a partition's leader does with WriteTxnMarkers.

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_coordinator::CONSUMER_OFFSETS;
use trial_log::ProducerView;
use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, KafkaFault, ProducerId, TopicIdPartition, TopicPartition, TraceEvent};
use trial_wire::messages::WriteTxnMarkersRequest;
use trial_wire::{ErrorCode, ResponseKind};

use super::lookup::{self, Appended, Fate, Outcome, RequestId, in_words, outcome};
use super::sequence::{self, Marker};
use crate::Breaches;

/// The unanswered requests of one broker.
#[derive(Clone, Default)]
pub(super) struct MarkerWrites(Vec<MarkerWrite>);

#[derive(Clone)]
struct MarkerWrite {
    id: RequestId,
    is_arriving: bool,
    /// In the order of the request.
    parts: Vec<Part>,
}

#[derive(Clone, Debug)]
struct Part {
    name: TopicPartition,
    producer_id: ProducerId,
    marker: Marker,
    /// The marker's place and the producer's state after it, or the error. `None` if it cannot be known.
    due: Option<Result<(Appended, ProducerView), ErrorCode>>,
}

impl MarkerWrites {
    pub fn arrive(&mut self, broker: &Broker, id: RequestId, request: &WriteTxnMarkersRequest) {
        let mut parts: Vec<Part> = Vec::new();
        for asked in &request.markers {
            let producer_id = ProducerId(asked.producer_id.0);
            let marker = Marker { epoch: asked.producer_epoch, coordinator_epoch: asked.coordinator_epoch };
            for topic in &asked.topics {
                for &partition in &topic.partition_indexes {
                    let name = TopicPartition { topic: topic.name.clone(), partition };
                    if parts.iter().any(|part| part.producer_id == producer_id && part.name == name) {
                        return;
                    }
                    let due = due(broker, &name, producer_id, marker);
                    parts.push(Part { name, producer_id, marker, due });
                }
            }
        }
        self.0.push(MarkerWrite { id, is_arriving: true, parts });
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.0.retain(|write| write.id.conn != conn);
    }

    pub fn after(&mut self, broker: &Broker, effects: &[Effect], out: &mut Breaches) {
        self.0.retain_mut(|write| {
            if std::mem::take(&mut write.is_arriving) {
                let is_ignored = |effect: &Effect| {
                    matches!(
                        effect,
                        Effect::Trace(TraceEvent::KafkaFault { fault: KafkaFault::MarkerUnanswered, .. })
                    )
                };
                let lost_log = write
                    .parts
                    .iter()
                    .any(|part| part.record().is_some_and(|it| it.is_committed(broker).is_none()));
                if lost_log || effects.iter().any(is_ignored) {
                    return false;
                }
                write.parts.iter_mut().for_each(|part| part.check_state(broker, out));
            }

            match write.id.fate(effects) {
                Fate::Answered(response) => write.check_answer(broker, response, out),
                Fate::Waits if write.parts.iter().all(|part| part.is_ready(broker)) => {
                    out.push(format!("{:?} got no answer, though it has nothing to wait for", write.parts));
                }
                Fate::Waits => return true,
                Fate::Closed => {}
            }
            false
        });
    }
}

impl MarkerWrite {
    fn check_answer(&self, broker: &Broker, response: &ResponseKind, out: &mut Breaches) {
        let ResponseKind::WriteTxnMarkers(response) = response else { return };
        let partitions =
            response.markers.iter().flat_map(|it| &it.topics).flat_map(|topic| &topic.partitions);
        let mut answers = partitions.map(|partition| outcome(partition.error_code));
        for part in &self.parts {
            match answers.next() {
                Some(answer) if part.fits(broker, answer) => {}
                answer => {
                    out.push(format!("{part:?} got {}", answer.map_or("no answer".to_owned(), in_words)))
                }
            }
        }
    }
}

impl Part {
    fn record(&self) -> Option<Appended> {
        self.due.as_ref()?.as_ref().ok().map(|(record, _)| *record)
    }

    fn check_state(&mut self, broker: &Broker, out: &mut Breaches) {
        let Some(Ok((record, due))) = &mut self.due else { return };
        let Some(log) = TransactionsView(broker).log(record.tp) else { return };
        let after = log.producer_view(self.producer_id);
        if after != *due || log.log_end_offset() <= record.offset {
            let Part { name, producer_id, marker, .. } = self;
            out.push(format!(
                "{marker:?} of producer {producer_id} to {name} left {after:?}; due was {due:?}"
            ));
        }
    }

    fn is_ready(&self, broker: &Broker) -> bool {
        let is_replicated =
            |tp| lookup::led(broker, tp).is_none_or(|it| it.high_watermark == it.log_end_offset);
        self.due.is_some() && self.record().is_none_or(|record| is_replicated(record.tp))
    }

    fn fits(&self, broker: &Broker, answer: Outcome) -> bool {
        use ErrorCode::*;
        match (&self.due, answer) {
            (None, _) => true,
            (Some(Err(error)), _) => answer == Some(*error),
            (Some(Ok((record, _))), None) => record.is_committed(broker) != Some(false),
            (Some(Ok((record, _))), Some(error)) => {
                matches!(error, RequestTimedOut | NotEnoughReplicasAfterAppend)
                    || record.is_committed(broker).is_none()
            }
        }
    }
}

fn due(
    broker: &Broker,
    name: &TopicPartition,
    producer_id: ProducerId,
    marker: Marker,
) -> Option<Result<(Appended, ProducerView), ErrorCode>> {
    /// More than any marker's batch, in bytes.
    const SIZE: u32 = 100;

    let view = TransactionsView(broker);
    let hosted = |tp: TopicIdPartition| Some((tp, broker.replica(tp)?, view.log(tp)?));
    let Some((tp, replica, log)) = lookup::partition_id(broker, &name.topic, name.partition).and_then(hosted)
    else {
        return Some(Err(ErrorCode::UnknownTopicOrPartition));
    };
    if !replica.leader || (name.topic.as_str() == CONSUMER_OFFSETS && broker.coordinator(tp).is_none()) {
        return Some(Err(ErrorCode::NotLeaderOrFollower));
    }
    if !view.is_writable(tp) {
        return Some(Err(ErrorCode::NotEnoughReplicas));
    }

    let known = log.producer_view(producer_id);
    let may_be_late =
        sequence::is_open(&known, marker.epoch) && !log.config().behavior.has(KafkaFault::LateMarker);
    let may_be_large = log.config().max_message_bytes.min(log.config().segment_bytes) < SIZE;
    let record = Appended { tp, leader_epoch: replica.leader_epoch, offset: replica.log_end_offset };
    (!may_be_late && !may_be_large && producer_id.0 >= 0)
        .then(|| sequence::marked(&known, marker).map(|after| (record, after)))
}
