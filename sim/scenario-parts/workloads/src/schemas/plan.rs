//! The schemas that a produce workload writes with over time.

use std::sync::Arc;

use bytes::Bytes;
use serde::Deserialize;
use trial_node::{Endpoint, Span, Time};
use trial_schema_formats::{Schema, SchemaType, Shape};
use trial_text::quantity;

use super::encoder::Encoder;
use super::{KeyAndValue, UserSchema};
use crate::records::Field;
use crate::{InvalidField, ProduceEntry, RecordGenerator, StructuredRecords};

/// The number of generated records that are encoded to check a scenario.
const SAMPLES: u64 = 20;

/// A new version of a producer's values, from some time on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SchemaChange {
    /// The time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The new schema of the values: a file, or its text. Give `schema`, `fields` or both.
    schema: Option<UserSchema>,
    /// New `fields` for `[workload.records]`.
    #[serde(default)]
    fields: Vec<Field>,
}

/// The schemas of a produce workload, and the registry that gets them.
#[derive(Clone, Debug)]
pub struct WriterSchemas {
    pub(super) registry: Vec<Endpoint>,
    /// Stands before the subjects of references.
    pub(super) prefix: String,
    /// In the order of their times. The first has none.
    pub(super) stages: Arc<[Stage]>,
}

/// A period in which the schemas stay the same.
#[derive(Clone, Debug)]
pub(super) struct Stage {
    pub from: Time,
    /// Gives JSON for the parts that have a schema.
    pub records: Option<Arc<StructuredRecords>>,
    pub schemas: KeyAndValue<Option<UserSchema>>,
}

fn invalid(needle: &'static str, what: impl std::fmt::Display) -> InvalidField {
    InvalidField { needle, what: format!("{needle}: {what}") }
}

impl ProduceEntry {
    /// Tells which parts of its records have a schema.
    pub fn has_schemas(&self) -> KeyAndValue<bool> {
        let formats = self.records.as_ref().map(|records| records.schema_types()).unwrap_or_default();
        KeyAndValue {
            key: self.key_schema.is_some() || formats.key.is_some(),
            value: self.schema.is_some() || formats.value.is_some(),
        }
    }

    /// Returns the schemas that it starts with. An entry with a mistake has none.
    pub fn first_schemas(&self) -> KeyAndValue<Option<UserSchema>> {
        let stage = self.stage(Time::ZERO, self.records.as_deref(), self.schema.as_ref());
        stage.map(|stage| stage.schemas).unwrap_or_default()
    }

    /// Returns its first `count` records in the schemas that it starts with, as if each had this `id`.
    ///
    /// # Errors
    /// The first record that does not fit.
    pub fn encoded_sample(&self, count: u64, id: u32) -> Result<Vec<KeyAndValue<Option<Vec<u8>>>>, String> {
        let stage =
            self.stage(Time::ZERO, self.records.as_deref(), self.schema.as_ref()).map_err(|it| it.what)?;
        let encoder = Encoder::new(&stage, &self.topic, KeyAndValue { key: id, value: id });
        let plain = stage.records.iter().flat_map(|records| records.sample(&self.topic, count));

        let encode = |(number, (key, value)): (u64, (Option<Bytes>, Option<Bytes>))| {
            let mut record = KeyAndValue::default();
            let encoded = encoder.encode(
                number,
                KeyAndValue { key: key.as_deref(), value: value.as_deref() },
                &mut record,
            );
            encoded.map(|()| record).map_err(|what| format!("record {number} {what}"))
        };
        (0..).zip(plain).map(encode).collect()
    }

    /// Returns its schemas, unless it has none.
    pub(crate) fn writer_schemas(
        &self,
        registry: &[Endpoint],
    ) -> Result<Option<WriterSchemas>, InvalidField> {
        if self.has_schemas() == KeyAndValue::default() {
            return Ok(None);
        }
        let stages = self.stages()?.into();
        Ok(Some(WriterSchemas { registry: registry.to_vec(), prefix: self.subject_prefix.clone(), stages }))
    }

    fn stages(&self) -> Result<Vec<Stage>, InvalidField> {
        let mut records = self.records.as_deref().cloned();
        let mut schema = self.schema.as_ref();
        let mut stages = vec![self.stage(Time::ZERO, records.as_ref(), schema)?];

        for change in &self.schema_changes {
            if change.schema.is_none() && change.fields.is_empty() {
                return Err(invalid("schema_changes", "give each change a `schema` or `fields`"));
            }
            if !change.fields.is_empty() {
                let earlier =
                    records.ok_or_else(|| invalid("schema_changes", "`fields` needs [workload.records]"))?;
                records = Some(earlier.with_fields(change.fields.clone()));
            }
            schema = change.schema.as_ref().or(schema);
            stages.push(self.stage(Time::ZERO + change.at, records.as_ref(), schema)?);
        }
        Ok(stages)
    }

    fn stage(
        &self,
        from: Time,
        records: Option<&StructuredRecords>,
        schema: Option<&UserSchema>,
    ) -> Result<Stage, InvalidField> {
        let mut schemas = KeyAndValue { key: self.key_schema.clone(), value: schema.cloned() };
        let Some(records) = records else { return Ok(Stage { from, records: None, schemas }) };
        records.check()?;

        let formats = records.schema_types();
        if let Some(format) = formats.key {
            let shape = || records.key_shape(format == SchemaType::Protobuf);
            schemas.key = Some(settle("key_format", format, schemas.key, shape)?);
        }
        if let Some(format) = formats.value {
            schemas.value = Some(settle("format", format, schemas.value, || records.value_shape())?);
        }

        let records = records
            .for_schemas(KeyAndValue { key: schemas.key.is_some(), value: schemas.value.is_some() })?;
        Ok(Stage { from, records: Some(Arc::new(records)), schemas })
    }

    /// Checks that the records fit the schemas.
    pub(crate) fn check_schemas(&self) -> Result<(), InvalidField> {
        if !self.schema_changes.is_empty() && !self.has_schemas().value {
            return Err(invalid("schema_changes", "the values have no schema to change; set `schema`"));
        }
        if self.schema.is_some() && self.value_bytes != Default::default() {
            return Err(invalid("value_bytes", "the schema decides the values; remove one of them"));
        }
        let Some(schemas) = self.writer_schemas(&[])? else { return Ok(()) };

        let encoders =
            schemas.stages.iter().map(|stage| Encoder::new(stage, &self.topic, KeyAndValue::default()));
        let encoders = Vec::from_iter(encoders);
        for records in schemas.stages.iter().filter_map(|stage| stage.records.as_ref()) {
            let mut names = records.value_fields();
            if let Some(name) = names.find(|name| !encoders.iter().any(|encoder| encoder.takes(name))) {
                return Err(invalid("fields", format!("no schema of this workload has a field {name:?}")));
            }
        }
        schemas.stages.iter().zip(encoders).try_for_each(|(stage, encoder)| self.try_samples(stage, &encoder))
    }

    fn try_samples(&self, stage: &Stage, encoder: &Encoder) -> Result<(), InvalidField> {
        let records = stage.records.as_deref();
        let mut generator = records.map(|records| RecordGenerator::new(records.clone(), &self.topic));
        let mut record = KeyAndValue::default();

        for number in 0..records.map_or(0, StructuredRecords::row_count).max(SAMPLES) {
            let (key, value) = generator.as_mut().map_or((None, Some(&[][..])), |generator| {
                generator.generate(number, Time::ZERO);
                generator.record()
            });
            let checked = encoder.encode(number, KeyAndValue { key, value }, &mut record);
            checked.and_then(|()| encoder.read_back(number, &record)).map_err(|what| InvalidField {
                needle: if records.is_some() { "records" } else { "schema" },
                what: format!("record {number} {what}"),
            })?;
        }
        Ok(())
    }
}

/// Returns the `given` schema if it is in `format`, and else one for the shape of the records.
fn settle(
    needle: &'static str,
    format: SchemaType,
    given: Option<UserSchema>,
    shape: impl FnOnce() -> Result<Shape, String>,
) -> Result<UserSchema, InvalidField> {
    match given {
        Some(given) if given.schema().schema_type() == format => Ok(given),
        Some(given) => Err(invalid(needle, format!("{} is not {format}; remove `{needle}`", given.name()))),
        None => {
            let schema =
                shape().and_then(|shape| Schema::from_shape(format, &shape).map_err(|it| it.to_string()));
            let schema =
                schema.map_err(|what| invalid(needle, format!("{what}; or give the workload a schema")))?;
            Ok(UserSchema::new("the schema of its records", schema))
        }
    }
}
