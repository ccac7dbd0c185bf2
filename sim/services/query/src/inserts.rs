//! Writes the rows of a script's `INSERT ... VALUES` statements.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_client::errors;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{ConnId, HaltReason, Input, Io, Now, OpenError, Time};
use trial_wire::{ErrorCode, TopicName};
use trial_workloads::{App, ClientConfig, ClientView, WorkloadConfig};

/// A record to insert.
#[derive(Clone, Debug)]
pub struct InsertedRow {
    /// The topic.
    pub topic: TopicName,
    /// The key.
    pub key: Option<Bytes>,
    /// The value.
    pub value: Option<Bytes>,
    /// The timestamp, if not the time of writing.
    pub timestamp: Option<i64>,
}

/// Writes rows one after the other, each as soon as its topic exists.
#[derive(Clone, Debug)]
pub struct InsertWorkload(pub Vec<InsertedRow>);

impl WorkloadConfig for InsertWorkload {
    fn check(&self) -> Result<(), OpenError> {
        Ok(())
    }

    fn open(
        &self,
        process: &ClientConfig,
        _client: (u32, u32),
        _from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let producer =
            Producer::new(ProducerConfig::default(), process.client_id.clone(), process.bootstrap.clone())?;
        Ok(Box::new(Inserter { producer, rows: self.0.clone().into() }))
    }
}

#[derive(Clone, Debug)]
struct Inserter {
    producer: Producer,
    rows: VecDeque<InsertedRow>,
}

impl Inserter {
    fn send_next(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), ErrorCode> {
        self.producer
            .deliveries()
            .try_for_each(|delivery| delivery.outcome.map(drop))
            .map_err(|it| it.error)?;
        let Some(row) = self.rows.front().filter(|_| self.producer.is_idle()) else { return Ok(()) };
        let key = row.key.as_deref();
        let value = row.value.as_deref();
        let timestamp = row.timestamp.unwrap_or(now.wall_ms);
        let record = ProducerRecord { timestamp, key, value, partition: None, headers: &[], token: 0 };
        let topic = self.producer.topic(&row.topic);
        match self.producer.send(now, io, topic, &record) {
            Ok(()) => _ = self.rows.pop_front(),
            Err(SendError::NoMetadata | SendError::BufferFull) => {}
            Err(SendError::Failed(error)) => return Err(error),
        }
        self.producer.poll(now, io);
        Ok(())
    }
}

impl App for Inserter {
    fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.producer.poll_timeout()
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.producer.handle(now, input.unwrap_or(Input::Timeout), io);
        if let Err(error) = self.send_next(now, io) {
            io.halt(HaltReason::Fatal(format!("an INSERT failed with {}", errors::name(error))));
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.rows.is_empty() && self.producer.is_idle()
    }

    fn stop(&mut self, _now: Now) {
        self.rows.clear();
    }

    fn is_stopped(&self) -> bool {
        self.is_done(true)
    }

    fn show(&self, _view: &mut ClientView) {}
}
