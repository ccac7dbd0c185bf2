//! Hands a source's records to the producer, and tells the source what became of them.

use std::task::Poll;

use trial_client::network::TopicSlot;
use trial_client::producer::{ProducerRecord, ProducerTransactionState, SendError};
use trial_connect_api::{Acknowledged, ConnectError, Data};
use trial_node::{Io, Now, Offset, Time, TopicPartition};
use trial_wire::{ErrorCode, TopicName};

use super::submitted::Entry;
use super::transactions::OFFSET_TOKEN;
use super::{Guarantee, SourceRun};
use crate::task::failure::kafka_error;
use crate::task::pipeline::Outbound;
use crate::task::status::Status;
use crate::task::{Failure, Stage, topics};

/// The state of the first record of the backlog.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    next: Outbound,
    /// Its timestamp before the transforms.
    timestamp: Option<i64>,
    /// The time at which the producer first had no room or no metadata for it.
    blocked_since: Option<Time>,
}

/// The fate of the first record of the backlog.
enum Sending {
    Sent,
    Dropped,
    /// It has to wait, or the task has failed.
    Held,
}

impl SourceRun {
    /// Sends or drops the first record of the backlog. Returns false if it is still there.
    pub(super) fn send_next(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) -> bool {
        let record = &mut self.backlog[0].record;
        let fresh = Head { next: Outbound::default(), timestamp: record.timestamp, blocked_since: None };
        let head = self.head.get_or_insert(fresh);
        let timestamp = head.timestamp;

        let sending = match self.pipeline.outbound(now, io, &mut status.figures, (record, &mut head.next)) {
            Poll::Pending => Sending::Held,
            Poll::Ready(Ok(true)) => self.produce(now, io, timestamp, status),
            Poll::Ready(Ok(false)) => Sending::Dropped,
            Poll::Ready(Err(failure)) => self.skip_or_fail(*failure, status),
        };
        let was_sent = match sending {
            Sending::Held => return false,
            Sending::Sent => true,
            Sending::Dropped => false,
        };

        self.head = None;
        let record = self.backlog.pop_front().expect("the backlog has a first record");
        if !was_sent {
            let (source_partition, source_offset) =
                (record.source_partition.clone(), record.source_offset.clone());
            self.tell(
                now,
                io,
                Acknowledged { source_partition, source_offset, timestamp, bytes: 0, written: None },
            );
        }
        if let Guarantee::ExactlyOnce(transactions) = &mut self.guarantee {
            transactions.record_done(now, &record, was_sent);
        }
        true
    }

    fn skip_or_fail(&mut self, failure: Failure, status: &mut Status) -> Sending {
        let errors = self.pipeline.errors;
        status.record_failed(failure, errors.is_tolerant, errors.is_logged);
        if errors.is_tolerant { Sending::Dropped } else { Sending::Held }
    }

    /// Offers the first record, which is encoded, to the producer.
    fn produce(&mut self, now: Now, io: &mut Io<'_>, timestamp: Option<i64>, status: &mut Status) -> Sending {
        let slot = match self.check_head() {
            Ok(slot) => slot,
            Err(error) => {
                status.fail(Failure::new(Stage::KafkaProduce, error, now));
                return Sending::Held;
            }
        };
        if self.producer.transaction_state() == Some(ProducerTransactionState::Ready) {
            self.producer.begin_transaction();
        }

        let source = &self.backlog[0];
        let headers = source.record.headers.iter();
        let headers: Vec<_> =
            headers.map(|header| (&*header.name, raw(&header.value).unwrap_or_default())).collect();
        let record = ProducerRecord {
            timestamp: source.record.timestamp.filter(|timestamp| *timestamp >= 0).unwrap_or(now.wall_ms),
            key: raw(&source.record.key),
            value: raw(&source.record.value),
            partition: source.record.partition,
            headers: &headers,
            token: self.submitted.next_token(&source.source_partition),
        };

        match self.producer.send(now, io, slot, &record) {
            Ok(()) => {
                let bytes = record.key.map_or(0, <[u8]>::len) + record.value.map_or(0, <[u8]>::len);
                let entry =
                    Entry { offset: source.source_offset.clone(), timestamp, bytes, is_acknowledged: false };
                self.submitted.submit(record.token, entry);
                Sending::Sent
            }
            Err(refusal) => {
                let (token, offset) = (record.token, source.source_offset.clone());
                let sending = self.refused(now, io, slot, refusal, status);
                // Java's producer reports this to its callback, where Connect counts the offset as safe.
                if matches!(sending, Sending::Dropped) {
                    let entry = Entry { offset, timestamp, bytes: 0, is_acknowledged: false };
                    self.submitted.submit(token, entry);
                    self.submitted.acknowledge(token, None);
                }
                sending
            }
        }
    }

    /// Returns the topic of the first record, unless no producer may send it.
    fn check_head(&mut self) -> Result<TopicSlot, ConnectError> {
        let record = &self.backlog[0].record;
        if let Some(partition @ ..0) = record.partition {
            return Err(ConnectError::fatal(format!("Invalid partition: {partition}")));
        }
        if let Some(slot) = self.slots.get(&record.topic) {
            return Ok(*slot);
        }

        if self.transactions().is_some_and(|transactions| transactions.offsets_topic == record.topic) {
            return Err(ConnectError::fatal("an exactly-once source cannot write to its own offsets topic"));
        }
        if record.topic.len() > 249 {
            return Err(kafka_error(
                "write to a topic with so long a name",
                ErrorCode::InvalidTopicException,
            ));
        }
        let slot = self.producer.topic(&record.topic);
        self.slots.insert(record.topic.clone(), slot);
        Ok(slot)
    }

    fn refused(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        slot: TopicSlot,
        refusal: SendError,
        status: &mut Status,
    ) -> Sending {
        let topic = self.backlog[0].record.topic.clone();
        match refusal {
            // The topic may get more partitions. Java's producer waits for that too.
            SendError::Failed(ErrorCode::UnknownTopicOrPartition) => self.producer.refresh_metadata(),
            SendError::Failed(error) => return self.send_failed(now, &topic, error, status),
            SendError::NoMetadata if topics::is_missing(self.producer.metadata(), slot) => {
                match self.creation.new_topic(&topic) {
                    Some(new_topic) => self.topics.create(now, new_topic),
                    None => self.topics.auto_create(now, &topic),
                }
            }
            SendError::NoMetadata | SendError::BufferFull => {}
        }

        if let Some(head) = &mut self.head {
            head.blocked_since.get_or_insert(now.mono);
        }
        if self.blocked_until().is_some_and(|until| until <= now.mono) {
            if !matches!(refusal, SendError::Failed(_)) {
                self.producer.note_send_blocked(now, io, slot);
            }
            return self.send_failed(now, &topic, ErrorCode::RequestTimedOut, status);
        }
        Sending::Held
    }

    /// Returns the end of `max.block.ms` for a record that the producer does not take.
    pub(super) fn blocked_until(&self) -> Option<Time> {
        Some(self.head?.blocked_since? + self.producer.config().max_block)
    }

    /// Handles a record that Kafka will not get. A transaction cannot do without it.
    fn send_failed(&mut self, now: Now, topic: &TopicName, error: ErrorCode, status: &mut Status) -> Sending {
        let failure =
            Failure::new(Stage::KafkaProduce, kafka_error(format!("write to {}", &*topic.0), error), now);
        if self.transactions().is_none() {
            return self.skip_or_fail(failure, status);
        }
        status.fail(failure);
        Sending::Held
    }

    pub(super) fn take_deliveries(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) {
        if !self.producer.has_deliveries() {
            return;
        }

        for report in self.producer.deliveries().collect::<Vec<_>>() {
            let topic = self.producer.metadata().topic(report.topic).name.clone();
            if report.tokens.iter().next() == Some(OFFSET_TOKEN) {
                continue;
            }
            if report.outcome.is_ok() {
                status.figures.records_written += report.tokens.len() as u64;
                status.use_topic(&topic);
            }

            for (position, token) in (0..).zip(report.tokens.iter()) {
                let written = match report.outcome {
                    Ok(Offset::UNKNOWN) => Some(Offset::UNKNOWN),
                    Ok(base) => Some(Offset(base.0 + position)),
                    Err(failed) => match self.send_failed(now, &topic, failed.error, status) {
                        Sending::Dropped => None,
                        Sending::Sent | Sending::Held => break,
                    },
                };
                let place =
                    |offset| (TopicPartition { topic: topic.clone(), partition: report.partition }, offset);
                let acknowledged = self.submitted.acknowledge(token, written.map(place));
                self.tell(now, io, acknowledged);
            }
        }
    }

    /// Tells the source of a record: at once, or after its transaction.
    fn tell(&mut self, now: Now, io: &mut Io<'_>, acknowledged: Acknowledged) {
        match (&mut self.guarantee, &mut self.task) {
            (Guarantee::ExactlyOnce(transactions), _) => transactions.hold(acknowledged),
            (Guarantee::AtLeastOnce(_), Some(task)) => task.commit_record(now, &acknowledged, io),
            (Guarantee::AtLeastOnce(_), None) => {}
        }
    }
}

fn raw(data: &Data) -> Option<&[u8]> {
    if let Data::Bytes(bytes) = data { Some(bytes) } else { None }
}
