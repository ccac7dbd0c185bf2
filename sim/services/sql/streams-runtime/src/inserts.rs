//! Writes the rows of a script's `INSERT ... VALUES` statements.

use std::collections::VecDeque;

use trial_client::errors;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{ConnId, Endpoint, HaltReason, Input, Io, Now, OpenError, Time};
use trial_sql_compiler::Insert;
use trial_streams_operators::Subject;
use trial_wire::ErrorCode;
use trial_workloads::{App, ClientConfig, ClientView, WorkloadConfig, conn_of, topic_name};

use crate::SchemaLink;

/// Writes rows one after the other, each as soon as its topic exists.
#[derive(Clone, Debug)]
pub struct InsertWorkload {
    /// The rows.
    pub rows: Vec<Insert>,
    /// The instances of the schema registry, if there is one.
    pub registry: Vec<Endpoint>,
}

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
        Ok(Box::new(Inserter {
            producer,
            link: SchemaLink::new(self.registry.clone()),
            rows: self.rows.clone().into(),
        }))
    }
}

#[derive(Clone)]
struct Inserter {
    producer: Producer,
    link: SchemaLink,
    rows: VecDeque<Insert>,
}

impl Inserter {
    /// Fills in the ids of the next row's schemas, as soon as they are registered.
    fn register_next(&mut self) -> Result<(), String> {
        let Some(row) = self.rows.front_mut() else { return Ok(()) };
        if !self.link.register(row.unregistered.iter().flatten())? {
            return Ok(());
        }
        for (bytes, subject) in [&mut row.key, &mut row.value].into_iter().zip(&mut row.unregistered) {
            let id = subject.take().and_then(|subject| self.link.schemas().id_of(&subject));
            if let Some((bytes, id)) = bytes.as_mut().zip(id) {
                let mut record = bytes.to_vec();
                Subject::set_id(&mut record, id);
                *bytes = record.into();
            }
        }
        Ok(())
    }

    fn send_next(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), ErrorCode> {
        self.producer
            .deliveries()
            .try_for_each(|delivery| delivery.outcome.map(drop))
            .map_err(|it| it.error)?;
        let is_ready =
            |row: &&Insert| self.producer.is_idle() && row.unregistered.iter().all(Option::is_none);
        let Some(row) = self.rows.front().filter(is_ready) else { return Ok(()) };
        let key = row.key.as_deref();
        let value = row.value.as_deref();
        let timestamp = row.timestamp.unwrap_or(now.wall_ms);
        let record = ProducerRecord { timestamp, key, value, partition: None, headers: &[], token: 0 };
        let topic = self.producer.topic(&topic_name(&row.topic));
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
        self.producer.owns(conn) || self.link.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.producer.poll_timeout().into_iter().chain(self.link.poll_timeout()).min()
    }

    fn step(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) {
        let own = input.take_if(|input| conn_of(input).is_some_and(|conn| self.link.owns(conn)));
        self.link.step(now, own, io);
        self.producer.handle(now, input.unwrap_or(Input::Timeout), io);

        if let Err(why) = self.register_next() {
            io.halt(HaltReason::Fatal(format!("an INSERT failed: {why}")));
        } else if let Err(error) = self.send_next(now, io) {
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
