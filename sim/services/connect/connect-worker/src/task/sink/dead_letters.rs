//! Writes the records that a sink cannot use to its dead letter queue (KIP-298).

use std::collections::VecDeque;

use bytes::Bytes;
use trial_client::NewTopic;
use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerRecord, SendError};
use trial_connect_api::{ConnectError, TaskId};
use trial_node::{Io, Now};
use trial_wire::TopicName;

use crate::task::config::{Setup, SinkSettings};
use crate::task::failure::kafka_error;
use crate::task::pipeline::Consumed;
use crate::task::topics::{self, TopicAdmin};
use crate::task::{Failure, TaskFigures};

/// A dead letter queue with its producer.
#[derive(Clone, Debug)]
pub(super) struct DeadLetters {
    pub producer: Producer,
    topic: NewTopic,
    slot: TopicSlot,
    /// The task's id, if letters get headers about their error.
    context: Option<TaskId>,
    unsent: VecDeque<Consumed>,
}

impl DeadLetters {
    pub fn new(setup: &Setup, sink: &SinkSettings) -> Result<Option<DeadLetters>, ConnectError> {
        let Some(name) = &sink.dead_letter_topic else { return Ok(None) };
        let name = TopicName(name.clone().into());
        let mut producer = setup.producer("connector-dlq-producer", false)?;

        Ok(Some(DeadLetters {
            slot: producer.topic(&name),
            producer,
            topic: NewTopic { name, ..topics::template(1, sink.dead_letter_replication) },
            context: sink.has_context_headers.then(|| setup.id.clone()),
            unsent: VecDeque::new(),
        }))
    }

    /// Creates the topic if it is missing. Returns true once it exists.
    pub fn prepare(&mut self, now: Now, admin: &mut TopicAdmin) -> Result<bool, ConnectError> {
        let metadata = self.producer.metadata();
        if topics::is_missing(metadata, self.slot) {
            admin.create(now, self.topic.clone());
        }
        match metadata.topic(self.slot).error {
            Some(error) if !error.is_retriable() => Err(kafka_error("use the dead letter queue", error)),
            _ => Ok(metadata.partition_count(self.slot).is_some()),
        }
    }

    /// Queues a record as it was read.
    pub fn report(&mut self, mut record: Consumed, failure: &Failure, figures: &mut TaskFigures) {
        if let Some(id) = &self.context {
            let context = [
                ("topic", record.origin.topic.to_string()),
                ("partition", record.origin.partition.to_string()),
                ("offset", record.offset.0.to_string()),
                ("connector.name", id.connector.clone()),
                ("task.id", id.task.to_string()),
                ("stage", failure.stage.to_string()),
                ("class.name", failure.class.to_owned()),
                ("exception.class.name", failure.error.class.to_owned()),
                ("exception.message", failure.error.message.clone()),
                ("exception.stacktrace", failure.error.to_string()),
            ];
            for (name, value) in context {
                record.headers.push((format!("__connect.errors.{name}").into(), Some(Bytes::from(value))));
            }
        }
        figures.dead_letter_requests += 1;
        self.unsent.push_back(record);
    }

    /// Hands the letters to the producer and counts its failures. As in Kafka, a letter that fails is lost.
    pub fn advance(&mut self, now: Now, io: &mut Io<'_>, admin: &mut TopicAdmin, figures: &mut TaskFigures) {
        while let Some(letter) = self.unsent.front() {
            let headers = letter.headers.iter();
            let headers: Vec<_> =
                headers.map(|(name, value)| (&**name, value.as_deref().unwrap_or_default())).collect();
            let record = ProducerRecord {
                timestamp: letter.timestamp.unwrap_or(now.wall_ms),
                key: letter.key.as_deref(),
                value: letter.value.as_deref(),
                partition: None,
                headers: &headers,
                token: 0,
            };

            match self.producer.send(now, io, self.slot, &record) {
                Ok(()) => {}
                Err(SendError::Failed(_)) => figures.dead_letter_failures += 1,
                Err(SendError::NoMetadata | SendError::BufferFull) => break,
            }
            self.unsent.pop_front();
        }
        if !self.is_idle() && topics::is_missing(self.producer.metadata(), self.slot) {
            admin.auto_create(now, &self.topic.name);
        }

        let failed = self.producer.deliveries().filter(|report| report.outcome.is_err());
        figures.dead_letter_failures += failed.map(|report| report.tokens.len() as u64).sum::<u64>();
    }

    /// Returns true while the producer has no room, so that the sink must not read on.
    pub fn is_blocked(&self) -> bool {
        !self.unsent.is_empty()
    }

    pub fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.producer.is_idle()
    }
}
