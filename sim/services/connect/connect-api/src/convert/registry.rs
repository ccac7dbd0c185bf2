//! Confluent's converters for Avro, Protobuf and JSON Schema, whose records name a schema in the registry.

use std::fmt::Display;
use std::sync::Arc;
use std::task::{Poll, ready};

use bytes::Bytes;
use trial_node::Span;
use trial_registry_client::{NewSchema, RegistryError, Schemas, subject_of};
use trial_schema_formats::{Codec, Frame, RecordError, Schema, SchemaId, SchemaType, Shape};

use super::ConverterRole;
use super::cache::{Cache, is_same};
use crate::class::simple_name;
use crate::{ConnectError, Data, Settings};

/// The rule that gives a schema its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Naming {
    Topic,
    Record,
    TopicAndRecord,
}

/// The way to the schema that records are written with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lookup {
    Register,
    Latest,
    Existing,
}

/// The settings and caches of one converter.
#[derive(Clone, Debug)]
pub(super) struct RegistryConverter {
    schema_type: SchemaType,
    is_key: bool,
    naming: Naming,
    lookup: Lookup,
    normalizes: bool,
    /// By topic and schema.
    codecs: Cache<(String, Arc<Shape>), Codec>,
    /// By topic and id, because topics in different contexts use one id for different schemas.
    writers: Cache<(String, SchemaId), Schema>,
    shapes: Cache<(String, SchemaId), Arc<Shape>>,
}

impl RegistryConverter {
    pub fn read(
        settings: &mut Settings<'_>,
        schema_type: SchemaType,
        role: ConverterRole,
    ) -> RegistryConverter {
        // Any URL leads to the scenario's registry.
        settings.required("schema.registry.url");

        let strategy = format!("{}.subject.name.strategy", role.name());
        let naming = match settings.optional(&strategy).map(simple_name) {
            None | Some("TopicNameStrategy") => Naming::Topic,
            Some("RecordNameStrategy") => Naming::Record,
            Some("TopicRecordNameStrategy") => Naming::TopicAndRecord,
            Some(_) => {
                settings.invalid(
                    &strategy,
                    "Trial has TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy",
                );
                Naming::Topic
            }
        };
        let lookup = match (
            settings.flag("auto.register.schemas", true),
            settings.flag("use.latest.version", false),
        ) {
            (true, _) => Lookup::Register,
            (false, true) => Lookup::Latest,
            (false, false) => Lookup::Existing,
        };

        RegistryConverter {
            schema_type,
            is_key: role == ConverterRole::Key,
            naming,
            lookup,
            normalizes: settings.flag("normalize.schemas", false),
            codecs: Cache::default(),
            writers: Cache::default(),
            shapes: Cache::default(),
        }
    }

    pub fn encode(
        &mut self,
        topic: &str,
        data: &Data,
        schemas: &mut Schemas,
    ) -> Poll<Result<Bytes, ConnectError>> {
        let format = self.schema_type;
        let failed = |error: ConnectError| explained(error, "serialize", format, topic);
        let (shape, datum) = match data {
            Data::Typed(shape, datum) => (shape, datum),
            Data::Bytes(_) => {
                let (shape, datum) = data.clone().into_parts();
                return self.encode(topic, &Data::new(shape, datum), schemas);
            }
            Data::Null | Data::Schemaless(_) => {
                return Poll::Ready(Err(failed(ConnectError::data("the record has no schema"))));
            }
        };

        let codec = match self.codecs.find(|(known, other)| known == topic && is_same(other, shape)) {
            Some(codec) => codec,
            None => {
                let codec = ready!(self.codec(topic, shape, schemas)).map_err(failed)?;
                self.codecs.insert((topic.to_owned(), shape.clone()), codec)
            }
        };
        let mut bytes = Vec::new();
        codec.encode_datum(datum, &mut bytes).map_err(|error| failed(ConnectError::data(error)))?;
        Poll::Ready(Ok(bytes.into()))
    }

    fn codec(&self, topic: &str, shape: &Shape, schemas: &mut Schemas) -> Poll<Result<Codec, ConnectError>> {
        // A null is a tombstone, so a record at the top is never optional.
        let shape = if matches!(shape.required(), Shape::Record { .. }) { shape.required() } else { shape };
        let subject = self.subject(topic, shape)?;
        let own = Schema::from_shape(self.schema_type, shape).map_err(ConnectError::data)?;
        let asked = NewSchema { normalize: self.normalizes, ..NewSchema::from(&own) };

        let found = match self.lookup {
            Lookup::Register => ready!(schemas.register(&subject, &asked)).map(|id| (own, id)),
            Lookup::Existing => ready!(schemas.look_up(&subject, &asked)).map(|version| (own, version.id)),
            Lookup::Latest => ready!(schemas.latest(&subject)).map(|version| (version.schema, version.id)),
        };
        let (schema, id) = found.map_err(registry_error)?;
        Poll::Ready(Codec::new(&schema, id, None).map_err(ConnectError::data))
    }

    fn subject(&self, topic: &str, shape: &Shape) -> Result<String, ConnectError> {
        match (self.naming, shape) {
            (Naming::Topic, _) => Ok(subject_of(topic, self.is_key)),
            (Naming::Record, Shape::Record { name, .. }) if !name.is_empty() => Ok(name.clone()),
            (Naming::TopicAndRecord, Shape::Record { name, .. }) if !name.is_empty() => {
                Ok(format!("{topic}-{name}"))
            }
            _ => Err(ConnectError::data("the subject name strategy needs a struct with a name")),
        }
    }

    pub fn decode(
        &mut self,
        topic: &str,
        bytes: &[u8],
        schemas: &mut Schemas,
    ) -> Poll<Result<Data, ConnectError>> {
        let format = self.schema_type;
        self.read_frame(topic, bytes, schemas).map_err(|error| explained(error, "deserialize", format, topic))
    }

    fn read_frame(
        &mut self,
        topic: &str,
        bytes: &[u8],
        schemas: &mut Schemas,
    ) -> Poll<Result<Data, ConnectError>> {
        let frame = Frame::read(bytes, None).map_err(record_error)?;
        let is_own = |(known, id): &(String, SchemaId)| *id == frame.id && known == topic;
        let schema = match self.writers.find(is_own) {
            Some(schema) => schema,
            None => {
                let found = ready!(schemas.by_id(frame.id, &subject_of(topic, self.is_key)));
                self.writers.insert((topic.to_owned(), frame.id), found.map_err(registry_error)?)
            }
        };
        if schema.schema_type() != self.schema_type {
            let message = format!("schema {} is of the type {}", frame.id, schema.schema_type().name());
            return Poll::Ready(Err(ConnectError::data(message)));
        }
        let datum = frame.decode(schema).map_err(record_error)?;

        // A Protobuf record names one of its file's messages after the id, and the first with a 0.
        let has_usual_shape = self.schema_type != SchemaType::Protobuf || bytes.get(5) == Some(&0);
        if let Some(shape) = self.shapes.find(|key| has_usual_shape && is_own(key)) {
            return Poll::Ready(Ok(Data::Typed(shape.clone(), datum)));
        }
        let shape = Arc::new(frame.shape(schema).map_err(record_error)?);
        if has_usual_shape {
            self.shapes.insert((topic.to_owned(), frame.id), shape.clone());
        }
        Poll::Ready(Ok(Data::Typed(shape, datum)))
    }
}

fn explained(error: ConnectError, verb: impl Display, format: SchemaType, topic: &str) -> ConnectError {
    let message = format!("Failed to {verb} {} data for topic {topic}: {}", format.name(), error.message);
    ConnectError { message, ..error }
}

fn record_error(error: RecordError) -> ConnectError {
    match error {
        RecordError::NotFramed => ConnectError::data(format!("Unknown magic byte! ({error})")),
        _ => ConnectError::data(error),
    }
}

fn registry_error(error: RegistryError) -> ConnectError {
    match error {
        RegistryError::NoRegistry => ConnectError::data(format!("{error}; add [registry] to the scenario")),
        _ if error.is_transient() => ConnectError::retriable(error, Span::ZERO),
        _ => ConnectError::data(error),
    }
}
