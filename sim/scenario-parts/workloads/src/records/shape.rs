//! The types of structured records, from which a registry's formats get their schemas.

use serde_json::{Value as Json, json};
use trial_schema_formats::{SchemaType, Shape};

use super::field::Field;
use super::{Format, StructuredRecords};
use crate::{InvalidField, KeyAndValue};

impl Format {
    fn schema_type(self) -> Option<SchemaType> {
        match self {
            Format::Avro => Some(SchemaType::Avro),
            Format::Protobuf => Some(SchemaType::Protobuf),
            Format::JsonSr => Some(SchemaType::Json),
            Format::Json | Format::Delimited | Format::Kafka | Format::Int => None,
        }
    }

    /// Returns the format that the generator writes. A serializer turns its JSON into the formats of a registry.
    pub(super) fn generated(self) -> Format {
        if self.schema_type().is_some() { Format::Json } else { self }
    }
}

impl StructuredRecords {
    /// Returns those of its formats that are a registry's.
    pub(crate) fn schema_types(&self) -> KeyAndValue<Option<SchemaType>> {
        KeyAndValue {
            key: self.key_format.and_then(Format::schema_type),
            value: self.format.and_then(Format::schema_type),
        }
    }

    pub(crate) fn with_fields(self, fields: Vec<Field>) -> StructuredRecords {
        StructuredRecords { fields, ..self }
    }

    /// Returns the same records with JSON in the parts that have a schema.
    pub(crate) fn for_schemas(
        &self,
        has_schema: KeyAndValue<bool>,
    ) -> Result<StructuredRecords, InvalidField> {
        let mut records = self.clone();
        let parts = [
            ("key_format", has_schema.key, &mut records.key_format),
            ("format", has_schema.value, &mut records.format),
        ];
        for (needle, _, format) in parts.into_iter().filter(|(_, has_schema, _)| *has_schema) {
            if format.replace(Format::Json).is_some_and(|given| given.generated() != Format::Json) {
                return Err(InvalidField {
                    needle,
                    what: format!("{needle}: the schema decides it; remove one of them"),
                });
            }
        }
        Ok(records)
    }

    pub(crate) fn row_count(&self) -> u64 {
        self.rows.len() as u64
    }

    pub(crate) fn has_keys(&self) -> bool {
        self.key.is_some() || self.rows.iter().any(|row| row.key.is_some())
    }

    /// Returns true if the record with this number is a row whose value is text.
    pub(crate) fn is_text(&self, number: u64) -> bool {
        let row = number.checked_rem(self.row_count()).map(|index| &self.rows[index as usize]);
        row.and_then(|row| row.value.as_ref()).is_some_and(Json::is_string)
    }

    /// Lists the names of the fields that have no use but in the value.
    pub(crate) fn value_fields(&self) -> impl Iterator<Item = &str> {
        let is_used = |name: &String| {
            [&self.key, &self.timestamp]
                .into_iter()
                .chain(self.fields.iter().map(|field| &field.by))
                .flatten()
                .any(|it| it == name)
        };
        self.fields.iter().map(|field| &field.name).filter(move |name| !is_used(name)).map(String::as_str)
    }

    /// Returns the type of the keys. `needs_record` wraps a plain one.
    pub(crate) fn key_shape(&self, needs_record: bool) -> Result<Shape, String> {
        let shape = match self.field(self.key.as_deref()) {
            Some(field) => field.shape()?,
            None if self.has_keys() => {
                shape_of(self.rows.iter().filter_map(|row| row.key.as_ref()).collect())?
            }
            None => return Err("the records have no key; set `key`".to_owned()),
        };

        let name = "Key".to_owned();
        Ok(match shape {
            Shape::Record { fields, .. } => Shape::Record { name, fields },
            plain if needs_record => {
                let field = trial_schema_formats::Field::new(self.key.as_deref().unwrap_or("key"), plain);
                Shape::Record { name, fields: vec![field] }
            }
            plain => plain,
        })
    }

    pub(crate) fn value_shape(&self) -> Result<Shape, String> {
        let name = self.name.clone().unwrap_or_else(|| "Value".to_owned());
        if self.rows.is_empty() {
            let fields = self
                .fields
                .iter()
                .map(|field| Ok(trial_schema_formats::Field::new(&field.name, field.value_shape()?)));
            return Ok(Shape::Record { name, fields: fields.collect::<Result<_, String>>()? });
        }

        let values = self.rows.iter().filter_map(|row| row.value.as_ref()).filter(|value| !value.is_string());
        Ok(match shape_of(values.collect())? {
            Shape::Record { fields, .. } => Shape::Record { name, fields },
            plain => plain,
        })
    }
}

impl Field {
    /// Returns the type of the values that are not null.
    fn shape(&self) -> Result<Shape, String> {
        let outliers = self.outliers.as_ref();
        let has_numbers = self.range.or(outliers.and_then(|rare| rare.range)).is_some()
            || self.sequence.is_some()
            || self.event_time;
        let number = match (&self.prefix, self.decimals) {
            (Some(prefix), _) => json!(prefix),
            (None, 0) => json!(0),
            (None, _) => json!(0.5),
        };

        let rare = outliers.into_iter().flat_map(|rare| &rare.choice);
        let examples = self.literals().chain(rare).chain(has_numbers.then_some(&number));
        let item = shape_of(examples.collect()).map_err(|what| format!("field {:?}: {what}", self.name))?;
        Ok(if self.list.is_some() { Shape::List(Box::new(item)) } else { item })
    }

    fn value_shape(&self) -> Result<Shape, String> {
        self.shape().map(|shape| if self.null_percent.per_million > 0 { shape.optional() } else { shape })
    }
}

/// Finds the one type that all of `values` have. A field that some tables lack is optional.
fn shape_of(values: Vec<&Json>) -> Result<Shape, String> {
    let all = |is_of_type: fn(&Json) -> bool| values.iter().all(|value| is_of_type(value));
    if all(Json::is_string) {
        Ok(Shape::Text)
    } else if all(Json::is_boolean) {
        Ok(Shape::Bool)
    } else if all(Json::is_i64) {
        Ok(Shape::Int64)
    } else if all(Json::is_number) {
        Ok(Shape::Double)
    } else if all(Json::is_array) {
        Ok(Shape::List(Box::new(shape_of(
            values.iter().filter_map(|value| value.as_array()).flatten().collect(),
        )?)))
    } else if all(Json::is_object) {
        record_of(&values)
    } else {
        Err("the values have different types; give them one".to_owned())
    }
}

fn record_of(tables: &[&Json]) -> Result<Shape, String> {
    let mut fields: Vec<trial_schema_formats::Field> = Vec::new();
    for name in tables.iter().filter_map(|table| table.as_object()).flat_map(|table| table.keys()) {
        if fields.iter().all(|field| *field.name != **name) {
            let values = Vec::from_iter(tables.iter().filter_map(|table| table.get(name)));
            let is_optional = values.len() < tables.len();
            let shape = shape_of(values).map_err(|what| format!("field {name:?}: {what}"))?;
            fields.push(trial_schema_formats::Field::new(
                name,
                if is_optional { shape.optional() } else { shape },
            ));
        }
    }
    Ok(Shape::Record { name: String::new(), fields })
}
