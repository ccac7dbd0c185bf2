//! Registers a producer's schemas and encodes its records.

use std::sync::Arc;
use std::task::{Poll, ready};

use trial_node::Time;
use trial_registry_client::{
    Answer, NewSchema, Reference, RegistryClient, RegistryConfig, RegistryError, Schemas, subject_of,
};

use super::encoder::{Encoded, Encoder};
use super::file::Linked;
use super::{KeyAndValue, SchemaEvent, SchemaLog, UserSchema, WriterSchemas};
use crate::StructuredRecords;

/// The names under which records fail. Java throws a `SerializationException` for each.
const REFUSED: &str = "SCHEMA_REFUSED";
const UNAVAILABLE: &str = "SCHEMA_REGISTRY_UNAVAILABLE";
const MISFIT: &str = "SERIALIZATION_FAILED";

/// Says what an error of a record means, as a clause, if a serializer gave it.
pub fn serializer_failure(error: &str) -> Option<&'static str> {
    match error {
        REFUSED => Some("the schema registry refused its schema"),
        UNAVAILABLE => Some("the schema registry gave no id for its schema"),
        MISFIT => Some("it did not fit its schema"),
        _ => None,
    }
}

/// As in Confluent's serializers, the first record of a schema waits for its id, and fails if there is none.
///
/// After a refusal it goes on with the schema before, like an application whose release is rolled back. A process
/// that starts late registers the earlier schemas first, so that no fault decides which versions a subject has.
#[derive(Clone, Debug)]
pub(crate) struct Serializer {
    pub client: RegistryClient,
    pub log: SchemaLog,
    schemas: WriterSchemas,
    topic: String,
    producer: u32,
    /// The number of stages that have been registered or refused.
    settled: usize,
    encoder: Option<Encoder>,
    /// The error with which the next record fails.
    failure: Option<&'static str>,
    is_waiting: bool,
    record: Encoded,
}

/// The reason why a stage has no ids.
struct Failure {
    subject: String,
    schema: UserSchema,
    error: RegistryError,
}

impl Serializer {
    pub fn new(schemas: &WriterSchemas, topic: &str, producer: u32, started: Time) -> Serializer {
        Serializer {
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

    /// Returns true while the next record waits for the registry.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Registers the schemas for a record that is scheduled for `intended`. Returns false if it has to wait.
    pub fn prepare(&mut self, intended: Time) -> bool {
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
                    self.failure = Some(UNAVAILABLE);
                    break;
                }
                Err(Failure { subject, schema, error }) => {
                    self.log.events.push(SchemaEvent::Refused { subject, schema, reason: error.to_string() });
                    self.failure = Some(REFUSED);
                }
            }
            self.settled += 1;
        }

        self.is_waiting = false;
        true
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

    /// Returns the description from which the next record must be generated.
    pub fn records(&self) -> Option<&Arc<StructuredRecords>> {
        self.encoder.as_ref()?.records()
    }

    /// Encodes the record with this workload-wide number, after [`Serializer::prepare`].
    ///
    /// # Errors
    /// The name of the error with which the record fails.
    pub fn serialize(&mut self, number: u64, plain: KeyAndValue<Option<&[u8]>>) -> Result<(), &'static str> {
        self.record = Encoded::default();
        self.failure.take().map_or(Ok(()), Err)?;

        self.encoder.as_ref().ok_or(REFUSED)?.encode(number, plain, &mut self.record).map_err(|_| MISFIT)?;
        self.log.encoded += 1;
        Ok(())
    }

    /// Returns the key and value of the record encoded last.
    pub fn record(&self) -> (Option<&[u8]>, Option<&[u8]>) {
        (self.record.key.as_deref(), self.record.value.as_deref())
    }
}

impl UserSchema {
    /// Registers a schema after its references. As in Confluent's Protobuf serializer, their names are their subjects,
    /// behind `prefix`.
    pub fn register(&self, registry: &mut Schemas, prefix: &str, subject: &str) -> Answer<u32> {
        let mut known: Vec<Reference> = Vec::new();
        let request = |linked: &Linked, known: &[Reference]| NewSchema {
            references: known
                .iter()
                .filter(|reference| linked.needs.contains(&reference.name))
                .cloned()
                .collect(),
            ..NewSchema::from(&linked.schema)
        };

        for import in self.imports.iter() {
            let subject = format!("{prefix}{}", import.name);
            let new = request(import, &known);
            ready!(registry.register(&subject, &new))?;
            let version = ready!(registry.look_up(&subject, &new))?.version.cast_signed();
            known.push(Reference { name: import.name.clone(), subject, version });
        }
        registry.register(subject, &request(&self.own, &known))
    }
}
