//! Registers a producer's schemas and encodes its records.
//!
//! A record fails with one of these errors:
//!
//! - `SCHEMA_REFUSED`: The registry refused the schema, and the producer has no older one.
//! - `SCHEMA_REGISTRY_UNAVAILABLE`: The registry stayed unreachable.
//! - `SERIALIZATION_FAILED`: The record does not fit the schema.

use std::any::Any;
use std::sync::Arc;
use std::task::{Poll, ready};

use trial_node::{ConnId, Input, Io, Now, Time};
use trial_registry_client::{RegistryClient, RegistryConfig, RegistryError, subject_of};
use trial_workloads::{
    KeyAndValue, RegistryUser, Serializer, SerializerError, StructuredRecords, UserSchema,
};

use crate::encoder::{Encoded, Encoder};
use crate::plan::SchemaPlan;
use crate::{ParsedSchema, SchemaEvent, SchemaLog};

/// As in Confluent's serializers, the first record of a schema waits for its id, and fails if there is none.
///
/// After a refusal it goes on with the schema before, like an application whose release is rolled back. A process
/// that starts late registers the earlier schemas first, so that no fault decides which versions a subject has.
#[derive(Clone, Debug)]
pub(crate) struct RegistrySerializer {
    client: RegistryClient,
    log: SchemaLog,
    schemas: SchemaPlan,
    topic: String,
    producer: u32,
    /// The number of stages that have been registered or refused.
    settled: usize,
    encoder: Option<Encoder>,
    /// The error with which the next record fails.
    failure: Option<SerializerError>,
    is_waiting: bool,
    record: Encoded,
}

/// The reason why a stage has no ids.
struct Failure {
    subject: String,
    schema: UserSchema,
    error: RegistryError,
}

impl RegistrySerializer {
    pub fn new(schemas: &SchemaPlan, topic: &str, producer: u32, started: Time) -> RegistrySerializer {
        RegistrySerializer {
            client: RegistryClient::new(RegistryConfig::new(schemas.registry.clone())),
            log: SchemaLog { started, ..SchemaLog::default() },
            schemas: schemas.clone(),
            topic: topic.to_owned(),
            producer,
            settled: 0,
            encoder: None,
            failure: None,
            is_waiting: false,
            record: Encoded::default(),
        }
    }

    fn register_next(&mut self) -> Poll<Result<KeyAndValue<u32>, Failure>> {
        let schemas = &self.schemas.stages[self.settled].schemas;
        let mut ids = KeyAndValue::default();
        for (is_key, schema, id) in
            [(true, &schemas.key, &mut ids.key), (false, &schemas.value, &mut ids.value)]
        {
            let Some(schema) = schema else { continue };
            let subject = subject_of(&self.topic, is_key);
            *id = ready!(schema.register(&mut self.client, &self.schemas.prefix, &subject))
                .map_err(|error| Failure { subject, schema: schema.clone(), error })?;
        }
        Poll::Ready(Ok(ids))
    }

    fn adopt(&mut self, ids: KeyAndValue<u32>) {
        let stage = &self.schemas.stages[self.settled];
        for (is_key, schema, id) in
            [(true, &stage.schemas.key, ids.key), (false, &stage.schemas.value, ids.value)]
        {
            self.log.events.extend(schema.clone().map(|schema| SchemaEvent::Registered {
                producer: self.producer,
                subject: subject_of(&self.topic, is_key),
                id,
                schema,
            }));
        }
        self.encoder = Some(Encoder::new(stage, &self.topic, ids));
        self.failure = None;
    }
}

impl Serializer for RegistrySerializer {
    fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    fn prepare(&mut self, intended: Time) -> bool {
        while self.schemas.stages.get(self.settled).is_some_and(|stage| stage.from <= intended) {
            let Poll::Ready(ids) = self.register_next() else {
                self.is_waiting = true;
                return false;
            };

            match ids {
                Ok(ids) => self.adopt(ids),
                // A follower may not know yet what the leader has just registered.
                Err(Failure { error, .. })
                    if error.is_transient() || matches!(error, RegistryError::NotFound { .. }) =>
                {
                    self.client.refresh();
                    self.failure = Some(SerializerError::Unavailable);
                    break;
                }
                Err(Failure { subject, schema, error }) => {
                    self.log.events.push(SchemaEvent::Refused { subject, schema, reason: error.to_string() });
                    self.failure = Some(SerializerError::Refused);
                }
            }
            self.settled += 1;
        }

        self.is_waiting = false;
        true
    }

    fn records(&self) -> Option<&Arc<StructuredRecords>> {
        self.encoder.as_ref()?.records()
    }

    fn serialize(&mut self, number: u64, plain: KeyAndValue<Option<&[u8]>>) -> Result<(), SerializerError> {
        self.record = Encoded::default();
        self.failure.take().map_or(Ok(()), Err)?;

        self.encoder
            .as_ref()
            .ok_or(SerializerError::Refused)?
            .encode(number, plain, &mut self.record)
            .map_err(|_| SerializerError::Misfit)?;
        self.log.encoded += 1;
        Ok(())
    }

    fn record(&self) -> (Option<&[u8]>, Option<&[u8]>) {
        (self.record.key.as_deref(), self.record.value.as_deref())
    }
}

impl RegistryUser for RegistrySerializer {
    fn owns(&self, conn: ConnId) -> bool {
        self.client.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.client.poll_timeout()
    }

    fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input> {
        self.client.offer(now, input, io)
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.client.poll(now, io);
    }

    fn log(&self) -> &dyn Any {
        &self.log
    }
}
