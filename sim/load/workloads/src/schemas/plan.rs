//! The schemas that a workload writes or reads with.

use std::fmt::Debug;
use std::sync::Arc;

use serde::Deserialize;
use trial_node::{Endpoint, Span, Time};
use trial_text::quantity;

use super::{KeyAndValue, SCHEMA_FORMATS, Serializer, UserSchema};
use crate::records::Field;
use crate::{InvalidField, ProduceEntry};

/// A new version of a producer's values, from some time on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SchemaChange {
    /// The time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The new schema of the values: a file, or its text. Give `schema`, `fields` or both.
    pub schema: Option<UserSchema>,
    /// New `fields` for `[workload.records]`.
    #[serde(default)]
    pub fields: Vec<Field>,
}

/// The schemas of a produce workload, and the registry that gets them.
pub trait WriterSchemas: Debug + Send + Sync {
    /// Creates the serializer of the producer with this run-wide number, whose process has `started` at this time.
    fn serializer(&self, topic: &str, producer: u32, started: Time) -> Box<dyn Serializer>;
}

/// The parts of its records that a consume workload decodes, and the registry that it asks.
#[derive(Clone, Debug)]
pub struct ReaderSchemas {
    /// The instances of the registry.
    pub registry: Vec<Endpoint>,
    /// True for the parts that it decodes.
    pub decodes: KeyAndValue<bool>,
    /// Without a schema of its own, it reads a part as that was written.
    pub own: KeyAndValue<Option<UserSchema>>,
}

impl ProduceEntry {
    /// Tells which parts of its records have a schema.
    pub fn has_schemas(&self) -> KeyAndValue<bool> {
        let formats = self.records.as_ref().map(|records| records.schema_formats()).unwrap_or_default();
        KeyAndValue {
            key: self.key_schema.is_some() || formats.key.is_some(),
            value: self.schema.is_some() || formats.value.is_some(),
        }
    }

    fn uses_schemas(&self) -> bool {
        self.has_schemas() != KeyAndValue::default()
    }

    /// Returns the schemas that it starts with. An entry with a mistake has none.
    pub fn first_schemas(&self) -> KeyAndValue<Option<UserSchema>> {
        if self.uses_schemas() { SCHEMA_FORMATS.get().first_schemas(self) } else { KeyAndValue::default() }
    }

    /// Returns its schemas, unless it has none.
    pub(crate) fn writer_schemas(
        &self,
        registry: &[Endpoint],
    ) -> Result<Option<Arc<dyn WriterSchemas>>, InvalidField> {
        self.uses_schemas().then(|| SCHEMA_FORMATS.get().writer_schemas(self, registry)).transpose()
    }

    /// Checks that the records fit the schemas.
    pub(crate) fn check_schemas(&self) -> Result<(), InvalidField> {
        if !self.schema_changes.is_empty() && !self.has_schemas().value {
            let what = "schema_changes: the values have no schema to change; set `schema`".to_owned();
            return Err(InvalidField { needle: "schema_changes", what });
        }
        if self.schema.is_some() && self.value_bytes != Default::default() {
            let what = "value_bytes: the schema decides the values; remove one of them".to_owned();
            return Err(InvalidField { needle: "value_bytes", what });
        }
        if self.uses_schemas() { SCHEMA_FORMATS.get().check(self) } else { Ok(()) }
    }
}
