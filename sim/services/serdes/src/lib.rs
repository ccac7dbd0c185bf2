//! The workloads' serializers and deserializers for Avro, Protobuf and JSON Schema.
//!
//! A producer's serializer registers its schemas and encodes, and a consumer's deserializer fetches the writers'
//! schemas and decodes. Both keep a [`SchemaLog`], from which the registry's watcher judges them. [`install`] passes
//! them into the core.

mod deserializer;
mod encoder;
mod file;
mod log;
mod plan;
mod serializer;
mod shape;

use std::sync::Arc;

use serde_json::Value as Json;
use trial_node::{Endpoint, RunMark, Time};
use trial_schema_formats::{Codec, Schema};
use trial_sorted::SortedMap;
use trial_workloads::{
    Deserializer, FindSchema, InvalidField, KeyAndValue, ProduceEntry, ReaderSchemas, SCHEMA_FORMATS,
    SchemaFile, SchemaFormat, SchemaFormats, UserSchema, WriterSchemas,
};

use deserializer::RegistryDeserializer;
use plan::SchemaPlan;

pub use file::ParsedSchema;
pub use log::{AwaitedSchema, RecordPlace, SchemaEvent, SchemaLog, Unreadable};
pub use plan::encoded_sample;

/// Fills the workloads' slot for schemas. A unit test calls it before it reads a schema.
pub fn install() {
    SCHEMA_FORMATS.fill(&Formats);
}

struct Formats;

impl SchemaFormats for Formats {
    fn gather(&self, file: &SchemaFile, find: FindSchema<'_>) -> SortedMap<String, String> {
        file::gather(file, find)
    }

    fn parse(&self, file: SchemaFile) -> Result<UserSchema, String> {
        file::parse(file)
    }

    fn check(&self, entry: &ProduceEntry) -> Result<(), InvalidField> {
        plan::check(entry)
    }

    fn first_schemas(&self, entry: &ProduceEntry) -> KeyAndValue<Option<UserSchema>> {
        plan::first_stage(entry).map(|stage| stage.schemas).unwrap_or_default()
    }

    fn writer_schemas(
        &self,
        entry: &ProduceEntry,
        registry: &[Endpoint],
    ) -> Result<Arc<dyn WriterSchemas>, InvalidField> {
        Ok(Arc::new(SchemaPlan::new(entry, registry)?))
    }

    fn deserializer(&self, schemas: &ReaderSchemas, mark: RunMark, started: Time) -> Box<dyn Deserializer> {
        Box::new(RegistryDeserializer::new(schemas, mark, started))
    }

    fn encode_inferred(&self, format: SchemaFormat, values: &[Json]) -> Result<Vec<u8>, String> {
        encode_inferred(format, values).map_err(|error| error.to_string())
    }
}

fn encode_inferred(format: SchemaFormat, values: &[Json]) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let codec = Codec::new(&Schema::infer(file::schema_type(format), values)?, 1, None)?;
    let mut all = Vec::new();
    for value in values {
        codec.encode(value, &mut all)?;
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn json_is_encoded_in_an_inferred_schema_with_its_header() {
        let values = [json!({ "id": 1, "name": "abc" })];
        let size = |format| Formats.encode_inferred(format, &values).unwrap().len();
        assert_eq!([SchemaFormat::Avro, SchemaFormat::Protobuf].map(size), [10, 13]);

        let mixed = [json!({ "id": 1 }), json!({ "id": "a" })];
        assert_eq!(
            Formats.encode_inferred(SchemaFormat::Protobuf, &mixed).unwrap_err(),
            "`id`: Protobuf has no form for a field with several types"
        );
    }

    #[test]
    fn the_core_parses_a_schema_once_the_formats_are_installed() {
        install();
        let file = SchemaFile { text: r#"{"type": "string"}"#.to_owned(), ..SchemaFile::default() };
        assert_eq!(UserSchema::try_from(file).unwrap().name(), "an inline schema");
    }
}
