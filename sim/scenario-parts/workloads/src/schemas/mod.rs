//! Records in the formats of a schema registry: Avro, Protobuf and JSON Schema.
//!
//! A producer's [`Serializer`] registers its schemas and encodes, and a consumer's [`Deserializer`] fetches the
//! writers' schemas and decodes. Both keep a [`SchemaLog`], from which the registry's watcher judges them.

mod deserializer;
mod encoder;
mod file;
mod log;
mod plan;
mod serializer;

pub(crate) use deserializer::Deserializer;
pub use deserializer::ReaderSchemas;
pub use file::{SchemaFile, UserSchema};
pub use log::{AwaitedSchema, RecordPlace, SchemaEvent, SchemaLog, Unreadable};
pub use plan::{SchemaChange, WriterSchemas};
pub(crate) use serializer::Serializer;
pub use serializer::serializer_failure;

/// One thing for a record's key, and one for its value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyAndValue<T> {
    /// That of the key.
    pub key: T,
    /// That of the value.
    pub value: T,
}
