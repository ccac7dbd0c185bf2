//! Wraps a workload's producer and records every send in the history.

use trial_client::errors;
use trial_client::network::{Holdup, TopicSlot};
use trial_client::producer::{DeliveryReport, Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{
    ClientEvent, ConnId, Content, Endpoint, Input, Io, Now, OpenError, RecordId, RunMark, Time,
    TopicPartition, TraceEvent,
};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::config::ClientConfig;

/// A producer that writes to one topic.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    number: u32,
    config: ProducerConfig,
    client_id: StrBytes,
    bootstrap: Vec<Endpoint>,
    mark: RunMark,
    topic_name: TopicName,
    topic: TopicSlot,
    producer: Producer,
    outstanding: u64,
    /// A record has failed since the last `take_failed`.
    failed: bool,
    /// The last error of the producers that this one replaced.
    earlier_error: Option<(&'static str, Time)>,
}

/// A record to write.
#[derive(Clone, Copy, Debug)]
pub(super) struct OutputRecord<'a> {
    /// The record's number within its producer.
    pub sequence: u64,
    pub intended: Time,
    pub partition: Option<i32>,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
}

impl Writer {
    /// Creates a producer for `topic` with the run-wide number `number`.
    pub fn new(
        process: &ClientConfig,
        mut config: ProducerConfig,
        number: u32,
        topic: &TopicName,
    ) -> Result<Writer, OpenError> {
        config.network.behavior = process.behavior;
        let client_id = StrBytes::from_string(format!("{}-producer-{number}", process.client_id.as_str()));
        let bootstrap = process.bootstrap.clone();
        let mut producer = Producer::new(config.clone(), client_id.clone(), bootstrap.clone())?;
        let slot = producer.topic(topic);
        Ok(Writer {
            number,
            config,
            client_id,
            bootstrap,
            mark: process.mark,
            topic_name: topic.clone(),
            topic: slot,
            producer,
            outstanding: 0,
            failed: false,
            earlier_error: None,
        })
    }

    pub fn number(&self) -> u32 {
        self.number
    }

    pub fn producer(&self) -> &Producer {
        &self.producer
    }

    pub fn holdup(&self) -> Holdup {
        let holdup = self.producer.holdup();
        Holdup { error: holdup.error.or(self.earlier_error), ..holdup }
    }

    pub fn producer_mut(&mut self) -> &mut Producer {
        &mut self.producer
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

    /// Counts the accepted records that are neither acknowledged nor failed.
    pub fn outstanding(&self) -> u64 {
        self.outstanding
    }

    /// Returns the topic's partition count. Records cannot be sent until it is known.
    pub fn partitions(&self) -> Option<usize> {
        self.producer.metadata().partition_count(self.topic)
    }

    /// Returns true if a record has failed since the last [`Writer::take_failed`].
    pub fn has_failed(&self) -> bool {
        self.failed
    }

    /// Returns and clears the failure flag.
    pub fn take_failed(&mut self) -> bool {
        std::mem::take(&mut self.failed)
    }

    /// Handles an input on one of the producer's connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.producer.handle(now, input, io);
        self.report(io);
    }

    /// Polls the producer and logs its deliveries.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.producer.poll(now, io);
        self.report(io);
    }

    /// Submits a record. If the producer does not accept it, the record fails immediately.
    pub fn send(&mut self, now: Now, io: &mut Io<'_>, output: OutputRecord<'_>, content: Content) {
        let id = RecordId { producer: self.number, sequence: output.sequence };
        let len = |part: Option<&[u8]>| part.map_or(0, <[u8]>::len) as u32;
        io.history(ClientEvent::SendInvoked {
            id,
            topic: self.topic_name.clone(),
            intended: output.intended,
            bytes: len(output.key) + len(output.value),
            idempotent: self.config.idempotence,
            acks: self.config.acks,
            content,
        });

        let header = id.to_header(self.mark);
        let record = ProducerRecord {
            timestamp: now.wall_ms,
            key: output.key,
            value: output.value,
            partition: output.partition,
            headers: &[(RecordId::HEADER.as_bytes(), &header)],
            token: output.sequence,
        };
        let error = match self.producer.send(now, io, self.topic, &record) {
            Ok(()) => {
                self.outstanding += 1;
                return;
            }
            Err(SendError::Failed(error)) => error,
            Err(SendError::NoMetadata | SendError::BufferFull) => ErrorCode::RequestTimedOut,
        };

        self.failed = true;
        io.history(ClientEvent::SendFailed {
            producer: self.number,
            sequences: vec![output.sequence],
            tp: None,
            error: errors::name(error),
            ambiguous: false,
        });
    }

    /// Replaces the producer, as a restarting application would. Returns true if the old one may have
    /// committed its transaction.
    pub fn restart(&mut self, error: ErrorCode, io: &mut Io<'_>) -> bool {
        self.earlier_error = self.holdup().error;
        self.producer.close(error, io);
        let commit_in_doubt = self.producer.commit_in_doubt();
        self.report(io);
        let producer = Producer::new(self.config.clone(), self.client_id.clone(), self.bootstrap.clone());
        self.producer = producer.expect("this config was already accepted");
        self.topic = self.producer.topic(&self.topic_name);
        commit_in_doubt
    }

    /// Logs delivery results in the history.
    fn report(&mut self, io: &mut Io<'_>) {
        for report in self.producer.deliveries() {
            self.outstanding -= report.tokens.len() as u64;
            self.failed |= report.outcome.is_err();
            log_delivery(io, self.number, &self.topic_name, &report);
        }
    }
}

/// Logs the outcome of a batch in the history, and traces a failure.
pub(super) fn log_delivery(io: &mut Io<'_>, producer: u32, topic: &TopicName, report: &DeliveryReport) {
    let sequences = report.tokens.to_vec();
    let tp = TopicPartition { topic: topic.clone(), partition: report.partition };
    let event = match report.outcome {
        Ok(base_offset) => ClientEvent::SendAcked { producer, sequences, tp, base_offset },
        Err(failure) => {
            let error = failure.name();
            let what = format!("producer {producer}: {} records for {tp}: {error}", sequences.len());
            io.trace(TraceEvent::ClientError { what });
            ClientEvent::SendFailed { producer, sequences, tp: Some(tp), error, ambiguous: failure.ambiguous }
        }
    };
    io.history(event);
}
