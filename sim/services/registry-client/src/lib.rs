//! A client of a schema registry with Confluent's HTTP API.
//!
//! [`Schemas`] takes questions and caches the answers. Each method returns [`Poll::Pending`] until its answer is there,
//! so a caller just asks again after a later step. [`RegistryClient`] sends its requests from a node, and
//! [`Schemas::wait`] sends them over any blocking HTTP client.
//!
//! Architecture invariant: no URL, login or certificate is known here. On a real cluster the engine adds them.

mod call;
mod client;
mod error;
mod schemas;

use std::sync::Arc;
use std::task::Poll;

use serde::{Deserialize, Serialize};
use trial_schema_formats::{Schema, SchemaType};

pub use client::{RegistryClient, RegistryConfig};
pub use error::RegistryError;
pub use schemas::{Schemas, Ticket};

/// The answer to a question, once it has arrived.
pub type Answer<T> = Poll<Result<T, RegistryError>>;

/// Returns the subject of a topic's keys or values, by the serializers' default rule.
pub fn subject_of(topic: &str, is_key: bool) -> String {
    format!("{topic}-{}", if is_key { "key" } else { "value" })
}

/// A version of a subject.
#[derive(Clone, Debug)]
pub struct Registered {
    /// As it was asked for.
    pub subject: String,
    /// Starts at 1.
    pub version: u32,
    /// The id that records carry.
    pub id: u32,
    /// The schema with its references.
    pub schema: Schema,
}

/// A schema to register or look up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NewSchema {
    /// Its format.
    pub schema_type: SchemaType,
    /// Its text.
    pub text: Arc<str>,
    /// The registered schemas that it uses.
    pub references: Vec<Reference>,
    /// Makes the registry ignore orders and spellings that have no meaning.
    pub normalize: bool,
}

/// Takes the canonical text, without references.
impl From<&Schema> for NewSchema {
    fn from(schema: &Schema) -> NewSchema {
        NewSchema {
            schema_type: schema.schema_type(),
            text: schema.canonical().into(),
            references: Vec::new(),
            normalize: false,
        }
    }
}

/// One schema's use of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    /// A type's full name in Avro, the target of a `$ref` in JSON Schema, and the path of an import in Protobuf.
    pub name: String,
    /// The subject of the other schema.
    pub subject: String,
    /// Its version, or -1 for the latest.
    pub version: i32,
}
