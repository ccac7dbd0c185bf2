//! The schemas that a produce workload writes with over time.

use std::sync::Arc;

use bytes::Bytes;
use trial_node::{Endpoint, Time};
use trial_schema_formats::{Schema, Shape};
use trial_workloads::{
    InvalidField, KeyAndValue, ProduceEntry, RecordGenerator, SchemaFormat, Serializer, StructuredRecords,
    UserSchema, WriterSchemas,
};

use crate::ParsedSchema;
use crate::encoder::Encoder;
use crate::file::{schema_type, standalone};
use crate::serializer::RegistrySerializer;
use crate::shape::{key_shape, value_shape};

/// The number of generated records that are encoded to check a scenario.
const SAMPLES: u64 = 20;

/// The schemas of a produce workload, and the registry that gets them.
#[derive(Clone, Debug)]
pub(crate) struct SchemaPlan {
    pub registry: Vec<Endpoint>,
    /// Stands before the subjects of references.
    pub prefix: String,
    /// In the order of their times. The first has none.
    pub stages: Arc<[Stage]>,
}

impl SchemaPlan {
    pub fn new(entry: &ProduceEntry, registry: &[Endpoint]) -> Result<SchemaPlan, InvalidField> {
        let stages = stages(entry)?.into();
        Ok(SchemaPlan { registry: registry.to_vec(), prefix: entry.subject_prefix.clone(), stages })
    }
}

impl WriterSchemas for SchemaPlan {
    fn serializer(&self, topic: &str, producer: u32, started: Time) -> Box<dyn Serializer> {
        Box::new(RegistrySerializer::new(self, topic, producer, started))
    }
}

/// A period in which the schemas stay the same.
#[derive(Clone, Debug)]
pub(crate) struct Stage {
    pub from: Time,
    /// Gives JSON for the parts that have a schema.
    pub records: Option<Arc<StructuredRecords>>,
    pub schemas: KeyAndValue<Option<UserSchema>>,
}

fn invalid(needle: &'static str, what: impl std::fmt::Display) -> InvalidField {
    InvalidField { needle, what: format!("{needle}: {what}") }
}

pub(crate) fn first_stage(entry: &ProduceEntry) -> Result<Stage, InvalidField> {
    stage(entry, Time::ZERO, entry.records.as_deref(), entry.schema.as_ref())
}

/// Returns a workload's first `count` records in the schemas that it starts with, as if each had this `id`.
///
/// # Errors
/// The first record that does not fit.
pub fn encoded_sample(
    entry: &ProduceEntry,
    count: u64,
    id: u32,
) -> Result<Vec<KeyAndValue<Option<Vec<u8>>>>, String> {
    let stage = first_stage(entry).map_err(|it| it.what)?;
    let encoder = Encoder::new(&stage, &entry.topic, KeyAndValue { key: id, value: id });
    let plain = stage.records.iter().flat_map(|records| records.sample(&entry.topic, count));

    let encode = |(number, (key, value)): (u64, (Option<Bytes>, Option<Bytes>))| {
        let mut record = KeyAndValue::default();
        let encoded =
            encoder.encode(number, KeyAndValue { key: key.as_deref(), value: value.as_deref() }, &mut record);
        encoded.map(|()| record).map_err(|what| format!("record {number} {what}"))
    };
    (0..).zip(plain).map(encode).collect()
}

fn stages(entry: &ProduceEntry) -> Result<Vec<Stage>, InvalidField> {
    let mut records = entry.records.as_deref().cloned();
    let mut schema = entry.schema.as_ref();
    let mut stages = vec![stage(entry, Time::ZERO, records.as_ref(), schema)?];

    for change in &entry.schema_changes {
        if change.schema.is_none() && change.fields.is_empty() {
            return Err(invalid("schema_changes", "give each change a `schema` or `fields`"));
        }
        if !change.fields.is_empty() {
            let earlier =
                records.ok_or_else(|| invalid("schema_changes", "`fields` needs [workload.records]"))?;
            records = Some(earlier.with_fields(change.fields.clone()));
        }
        schema = change.schema.as_ref().or(schema);
        stages.push(stage(entry, Time::ZERO + change.at, records.as_ref(), schema)?);
    }
    Ok(stages)
}

fn stage(
    entry: &ProduceEntry,
    from: Time,
    records: Option<&StructuredRecords>,
    schema: Option<&UserSchema>,
) -> Result<Stage, InvalidField> {
    let mut schemas = KeyAndValue { key: entry.key_schema.clone(), value: schema.cloned() };
    let Some(records) = records else { return Ok(Stage { from, records: None, schemas }) };
    records.check()?;

    let formats = records.schema_formats();
    if let Some(format) = formats.key {
        let shape = || key_shape(records, format == SchemaFormat::Protobuf);
        schemas.key = Some(settle("key_format", format, schemas.key, shape)?);
    }
    if let Some(format) = formats.value {
        schemas.value = Some(settle("format", format, schemas.value, || value_shape(records))?);
    }

    let records =
        records.for_schemas(KeyAndValue { key: schemas.key.is_some(), value: schemas.value.is_some() })?;
    Ok(Stage { from, records: Some(Arc::new(records)), schemas })
}

/// Checks that the records fit the schemas.
pub(crate) fn check(entry: &ProduceEntry) -> Result<(), InvalidField> {
    let stages = stages(entry)?;
    let encoders = stages.iter().map(|stage| Encoder::new(stage, &entry.topic, KeyAndValue::default()));
    let encoders = Vec::from_iter(encoders);
    for records in stages.iter().filter_map(|stage| stage.records.as_ref()) {
        let mut names = records.value_fields();
        if let Some(name) = names.find(|name| !encoders.iter().any(|encoder| encoder.takes(name))) {
            return Err(invalid("fields", format!("no schema of this workload has a field {name:?}")));
        }
    }
    stages.iter().zip(encoders).try_for_each(|(stage, encoder)| try_samples(entry, stage, &encoder))
}

fn try_samples(entry: &ProduceEntry, stage: &Stage, encoder: &Encoder) -> Result<(), InvalidField> {
    let records = stage.records.as_deref();
    let mut generator = records.map(|records| RecordGenerator::new(records.clone(), &entry.topic));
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

/// Returns the `given` schema if it is in `format`, and else one for the shape of the records.
fn settle(
    needle: &'static str,
    format: SchemaFormat,
    given: Option<UserSchema>,
    shape: impl FnOnce() -> Result<Shape, String>,
) -> Result<UserSchema, InvalidField> {
    let format = schema_type(format);
    match given {
        Some(given) if given.schema().schema_type() == format => Ok(given),
        Some(given) => Err(invalid(needle, format!("{} is not {format}; remove `{needle}`", given.name()))),
        None => {
            let schema =
                shape().and_then(|shape| Schema::from_shape(format, &shape).map_err(|it| it.to_string()));
            let schema =
                schema.map_err(|what| invalid(needle, format!("{what}; or give the workload a schema")))?;
            Ok(standalone("the schema of its records", schema))
        }
    }
}
