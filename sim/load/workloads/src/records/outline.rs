//! The outline of structured records, from which a registry's formats get their schemas.

use serde_json::{Value as Json, json};

use super::field::Field;
use super::{Format, StructuredRecords};
use crate::{InvalidField, KeyAndValue, SchemaFormat};

impl Format {
    fn schema_format(self) -> Option<SchemaFormat> {
        match self {
            Format::Avro => Some(SchemaFormat::Avro),
            Format::Protobuf => Some(SchemaFormat::Protobuf),
            Format::JsonSr => Some(SchemaFormat::Json),
            Format::Json | Format::Delimited | Format::Kafka | Format::Int => None,
        }
    }

    /// Returns the format that the generator writes. A serializer turns its JSON into the formats of a registry.
    pub(super) fn generated(self) -> Format {
        if self.schema_format().is_some() { Format::Json } else { self }
    }
}

impl StructuredRecords {
    /// Returns those of its formats that are a registry's.
    pub fn schema_formats(&self) -> KeyAndValue<Option<SchemaFormat>> {
        KeyAndValue {
            key: self.key_format.and_then(Format::schema_format),
            value: self.format.and_then(Format::schema_format),
        }
    }

    /// Returns the same description with other fields.
    pub fn with_fields(self, fields: Vec<Field>) -> StructuredRecords {
        StructuredRecords { fields, ..self }
    }

    /// Returns the same records with JSON in the parts that have a schema.
    ///
    /// # Errors
    /// Such a part has a format of its own.
    pub fn for_schemas(&self, has_schema: KeyAndValue<bool>) -> Result<StructuredRecords, InvalidField> {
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

    /// Returns the number of literal records.
    pub fn row_count(&self) -> u64 {
        self.rows.len() as u64
    }

    /// Returns true if any record has a key.
    pub fn has_keys(&self) -> bool {
        self.key.is_some() || self.rows.iter().any(|row| row.key.is_some())
    }

    /// Returns true if the record with this number is a row whose value is text.
    pub fn is_text(&self, number: u64) -> bool {
        let row = number.checked_rem(self.row_count()).map(|index| &self.rows[index as usize]);
        row.and_then(|row| row.value.as_ref()).is_some_and(Json::is_string)
    }

    /// Lists the names of the fields that have no use but in the value.
    pub fn value_fields(&self) -> impl Iterator<Item = &str> {
        let is_used = |name: &String| {
            [&self.key, &self.timestamp]
                .into_iter()
                .chain(self.fields.iter().map(|field| &field.by))
                .flatten()
                .any(|it| it == name)
        };
        self.fields.iter().map(|field| &field.name).filter(move |name| !is_used(name)).map(String::as_str)
    }

    /// Returns the generated fields.
    pub fn fields(&self) -> &[Field] {
        &self.fields
    }

    /// Returns the field that is the key.
    pub fn key_field(&self) -> Option<&Field> {
        self.field(self.key.as_deref())
    }

    /// Returns the name of the values' Avro record or Protobuf message.
    pub fn type_name(&self) -> &str {
        self.name.as_deref().unwrap_or("Value")
    }

    /// Lists the keys of the literal records.
    pub fn row_keys(&self) -> Vec<&Json> {
        self.rows.iter().filter_map(|row| row.key.as_ref()).collect()
    }

    /// Lists the values of the literal records, except those that are text.
    pub fn row_values(&self) -> Vec<&Json> {
        self.rows.iter().filter_map(|row| row.value.as_ref()).filter(|value| !value.is_string()).collect()
    }
}

impl Field {
    /// Returns its name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns true if its values are arrays.
    pub fn is_list(&self) -> bool {
        self.list.is_some()
    }

    /// Returns true if some of its values are null.
    pub fn may_be_null(&self) -> bool {
        self.null_percent.per_million > 0
    }

    /// Lists values of each type that it can draw. For a list, these are the items.
    pub fn examples(&self) -> Vec<Json> {
        let outliers = self.outliers.as_ref();
        let rare = outliers.into_iter().flat_map(|rare| &rare.choice);
        let mut examples = Vec::from_iter(self.literals().chain(rare).cloned());

        let has_numbers = self.range.or(outliers.and_then(|rare| rare.range)).is_some()
            || self.sequence.is_some()
            || self.event_time;
        if has_numbers {
            examples.push(match (&self.prefix, self.decimals) {
                (Some(prefix), _) => json!(prefix),
                (None, 0) => json!(0),
                (None, _) => json!(0.5),
            });
        }
        examples
    }
}
