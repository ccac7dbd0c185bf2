//! Records in the formats of a schema registry: Avro, Protobuf and JSON Schema.
//!
//! The workloads only describe their schemas. [`SCHEMA_FORMATS`] parses them, and gives each producer a [`Serializer`]
//! and each consumer a [`Deserializer`]. It is asked while a scenario is read, and only if a workload has a schema.

mod clients;
mod file;
mod plan;

use std::sync::Arc;

use serde_json::Value as Json;
use trial_node::{Endpoint, RunMark, Time};
use trial_slot::Slot;
use trial_sorted::SortedMap;

use crate::{InvalidField, ProduceEntry};

pub(crate) use clients::past_registry;
pub use clients::{Deserializer, RegistryUser, Serializer, SerializerError, serializer_failure};
pub use file::{FindSchema, SchemaFile, SchemaFormat, UserSchema};
pub use plan::{ReaderSchemas, SchemaChange, WriterSchemas};

/// The formats' code, which `trial-serdes` has.
pub static SCHEMA_FORMATS: Slot<&dyn SchemaFormats> = Slot::new("Avro, Protobuf or JSON Schema");

/// Everything that needs to understand a schema.
pub trait SchemaFormats: Sync {
    /// Collects the texts that belong into a file's `references`, as far as `find` has them.
    fn gather(&self, file: &SchemaFile, find: FindSchema<'_>) -> SortedMap<String, String>;

    /// Parses a schema with its references.
    ///
    /// # Errors
    /// The file and its mistake.
    fn parse(&self, file: SchemaFile) -> Result<UserSchema, String>;

    /// Checks that a workload's records fit its schemas.
    ///
    /// # Errors
    /// The first mistake.
    fn check(&self, entry: &ProduceEntry) -> Result<(), InvalidField>;

    /// Returns the schemas that a workload starts with. An entry with a mistake has none.
    fn first_schemas(&self, entry: &ProduceEntry) -> KeyAndValue<Option<UserSchema>>;

    /// Returns all schemas of a workload.
    ///
    /// # Errors
    /// The first mistake.
    fn writer_schemas(
        &self,
        entry: &ProduceEntry,
        registry: &[Endpoint],
    ) -> Result<Arc<dyn WriterSchemas>, InvalidField>;

    /// Creates the deserializer of a consumer whose process has `started` at this time.
    fn deserializer(&self, schemas: &ReaderSchemas, mark: RunMark, started: Time) -> Box<dyn Deserializer>;

    /// Infers one schema for all `values`, and encodes them one after the other, each with its header.
    ///
    /// # Errors
    /// The format has no form for them.
    fn encode_inferred(&self, format: SchemaFormat, values: &[Json]) -> Result<Vec<u8>, String>;
}

/// One thing for a record's key, and one for its value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyAndValue<T> {
    /// That of the key.
    pub key: T,
    /// That of the value.
    pub value: T,
}
