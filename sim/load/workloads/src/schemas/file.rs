//! A schema of the user's, as text and parsed.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use serde::Deserialize;
use trial_sorted::SortedMap;

use super::SCHEMA_FORMATS;

/// The format of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SchemaFormat {
    /// Apache Avro.
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

/// Returns the text that defines a name.
pub type FindSchema<'a> = &'a mut dyn FnMut(SchemaFormat, &str) -> Option<String>;

/// An Avro, Protobuf or JSON Schema: the name of its file, its text, or a table.
///
/// Like a [`NamedFile`](crate::NamedFile), it holds the text of every file.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SchemaFile {
    /// The file as the scenario names it.
    pub path: Option<String>,
    /// The schema.
    pub text: String,
    /// The name of its format, if the file's name and the text do not tell.
    pub format: Option<String>,
    /// The Protobuf message to use. Defaults to the first.
    pub message: Option<String>,
    /// The texts of the schemas that it needs, by the names of their imports, types or `$ref`s.
    #[serde(default)]
    pub references: SortedMap<String, String>,
}

/// A valid schema that a workload writes or reads with.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "SchemaFile"))]
#[serde(try_from = "SchemaFile")]
pub struct UserSchema {
    content: Arc<dyn Content>,
}

trait Content: Any + Debug + Send + Sync {}

impl<T: Any + Debug + Send + Sync> Content for T {}

impl UserSchema {
    /// Wraps what [`SCHEMA_FORMATS`] has parsed. The core never looks inside.
    pub fn new(content: impl Any + Debug + Send + Sync) -> UserSchema {
        UserSchema { content: Arc::new(content) }
    }

    /// Returns what it wraps, if that has this type.
    pub fn content<T: Any>(&self) -> Option<&T> {
        let content: &dyn Any = &*self.content;
        content.downcast_ref()
    }
}

impl TryFrom<SchemaFile> for UserSchema {
    type Error = String;

    fn try_from(file: SchemaFile) -> Result<UserSchema, String> {
        SCHEMA_FORMATS.get().parse(file)
    }
}
