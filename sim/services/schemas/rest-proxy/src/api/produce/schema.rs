//! Finds or registers the schema that a client names for a key or a value.

use std::str::FromStr;

use trial_registry_client::{NewSchema, Registered, subject_of};
use trial_schema_formats::{Checks, Codec, Schema, SchemaType, Shape};

use crate::http::{ApiError, Format};
use crate::node::{Call, Step, Stop};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SchemaChoice {
    pub is_key: bool,
    pub source: Source,
    pub subject: Subject,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// An id, and the type that it must have.
    Id(u32, Option<SchemaType>),
    Version(u32),
    Latest,
    /// A schema to register.
    Text(SchemaType, String),
}

/// A subject, or the strategy that names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    Named(String),
    OfTopic,
    OfRecord,
    OfTopicAndRecord,
}

#[derive(Clone, Debug)]
pub(super) struct Resolved {
    pub codec: Codec,
    pub subject: String,
    pub version: Option<u32>,
}

impl FromStr for Subject {
    type Err = &'static str;

    fn from_str(strategy: &str) -> Result<Subject, &'static str> {
        match strategy.to_ascii_uppercase().as_str() {
            "TOPIC_NAME" => Ok(Subject::OfTopic),
            "RECORD_NAME" => Ok(Subject::OfRecord),
            "TOPIC_RECORD_NAME" => Ok(Subject::OfTopicAndRecord),
            _ => Err("the strategies are TOPIC_NAME, RECORD_NAME and TOPIC_RECORD_NAME"),
        }
    }
}

impl SchemaChoice {
    pub fn resolve(&self, call: &mut Call<'_>) -> Step<Resolved> {
        match &self.source {
            Source::Id(id, expected) => self.by_id(call, *id, *expected),
            Source::Text(schema_type, text) => self.register(call, &Schema::parse(*schema_type, text, &[])?),
            Source::Version(version) => {
                let subject = self.subject(call, None)?;
                Resolved::from(call.registry(|schemas| schemas.version(&subject, *version))?)
            }
            Source::Latest => {
                let subject = self.subject(call, None)?;
                Resolved::from(call.registry(|schemas| schemas.latest(&subject))?)
            }
        }
    }

    /// Like Confluent's proxy, it refuses a schema that the subject does not have.
    fn by_id(&self, call: &mut Call<'_>, id: u32, expected: Option<SchemaType>) -> Step<Resolved> {
        // A strategy that needs the name of the record cannot tell the subject yet.
        let subject = self.subject(call, None).unwrap_or_default();
        let schema = call.registry(|schemas| schemas.by_id(id.into(), &subject))?;
        if expected.is_some_and(|expected| expected != schema.schema_type()) {
            let format = Format::Schema(schema.schema_type());
            return Err(
                ApiError::bad(format!("schema {id} needs Content-Type: {}", format.media_type())).into()
            );
        }
        let subject = self.subject(call, Some(&schema))?;

        // A look-up needs the subjects and versions of a schema's references, which a parsed schema lacks.
        let mut version = None;
        if Schema::parse_with(Checks::STORED, schema.schema_type(), schema.canonical(), &[]).is_ok() {
            version =
                Some(call.registry(|schemas| schemas.look_up(&subject, &NewSchema::from(&schema)))?.version);
        }
        Ok(Resolved { codec: Codec::new(&schema, id, None)?, subject, version })
    }

    fn register(&self, call: &mut Call<'_>, schema: &Schema) -> Step<Resolved> {
        let subject = self.subject(call, Some(schema))?;
        let new = NewSchema::from(schema);
        let id = call.registry(|schemas| schemas.register(&subject, &new))?;

        // The id is valid even if a follower does not know it yet, or its subject has been deleted.
        let version = match call.registry(|schemas| schemas.look_up(&subject, &new)) {
            Err(wait @ Stop::Wait(_)) => return Err(wait),
            found => found.ok().map(|found| found.version),
        };
        Ok(Resolved { codec: Codec::new(schema, id, None)?, subject, version })
    }

    fn subject(&self, call: &Call<'_>, schema: Option<&Schema>) -> Result<String, ApiError> {
        let topic = call.request.name("{topic}");
        let record = || match schema.map(|schema| schema.shape(None)).transpose()? {
            Some(Shape::Record { name, .. }) if !name.is_empty() => Ok(name),
            _ => Err(ApiError::bad(
                "this subject_name_strategy needs the schema or schema_id of a record with a name",
            )),
        };

        match &self.subject {
            Subject::Named(name) => Ok(name.clone()),
            Subject::OfTopic => Ok(subject_of(topic, self.is_key)),
            Subject::OfRecord => record(),
            Subject::OfTopicAndRecord => Ok(format!("{topic}-{}", record()?)),
        }
    }
}

impl Resolved {
    fn from(Registered { subject, version, id, schema }: Registered) -> Step<Resolved> {
        Ok(Resolved { codec: Codec::new(&schema, id, None)?, subject, version: Some(version) })
    }
}
