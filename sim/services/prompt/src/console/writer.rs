//! Produces the records of INSERT statements, one at a time.

use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{ConnId, Input, Io, Now, OpenError, Time};
use trial_sql::Insert;
use trial_wire::ErrorCode;
use trial_workloads::topic_name;

use super::{Access, client_id};

#[derive(Clone, Debug)]
pub(crate) struct Writer {
    /// An unused producer to start from.
    fresh: Producer,
    /// It connects with the first INSERT, so a session that only reads needs no right to write.
    producer: Option<Producer>,
    /// A producer to close in the next step.
    retired: Option<Producer>,
    unsent: Option<Insert>,
    /// The result of the last [`Writer::send`], once it is known.
    pub outcome: Option<Result<(), ErrorCode>>,
}

impl Writer {
    pub fn new(access: &Access) -> Result<Writer, OpenError> {
        let config = ProducerConfig::from_properties(&access.properties(&[("linger.ms", "0")]))?;
        let fresh = Producer::new(config, client_id(), access.bootstrap.clone())?;
        Ok(Writer { fresh, producer: None, retired: None, unsent: None, outcome: None })
    }

    pub fn send(&mut self, insert: Insert) {
        self.producer.get_or_insert_with(|| self.fresh.clone());
        (self.unsent, self.outcome) = (Some(insert), None);
    }

    /// Gives up on any record under way, and forgets the partitions and sequences of all topics.
    pub fn reset(&mut self) {
        self.retired = self.producer.take().or(self.retired.take());
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.producer.as_ref().is_some_and(|producer| producer.owns(conn))
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.producer.as_ref()?.poll_timeout()
    }

    pub fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if let Some(mut retired) = self.retired.take() {
            retired.close(ErrorCode::RequestTimedOut, io);
        }
        let Some(producer) = &mut self.producer else { return };
        if let Some(input) = input {
            producer.handle(now, input, io);
        }
        if let Some(insert) = self.unsent.take() {
            let topic = producer.topic(&topic_name(&insert.topic));
            let record = ProducerRecord {
                timestamp: insert.timestamp.unwrap_or(now.wall_ms),
                key: insert.key.as_deref(),
                value: insert.value.as_deref(),
                partition: None,
                headers: &[],
                token: 0,
            };
            match producer.send(now, io, topic, &record) {
                Ok(()) => {}
                Err(SendError::Failed(error)) => self.outcome = Some(Err(error)),
                Err(SendError::NoMetadata | SendError::BufferFull) => self.unsent = Some(insert),
            }
        }
        producer.poll(now, io);
        for delivery in producer.deliveries() {
            self.outcome = Some(delivery.outcome.map(drop).map_err(|failure| failure.error));
        }
    }
}
