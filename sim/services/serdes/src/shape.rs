//! The types of structured records, from which a registry's formats get their schemas.

use serde_json::Value as Json;
use trial_schema_formats::{Field, Shape};
use trial_workloads::{RecordField, StructuredRecords};

/// Returns the type of the keys. `needs_record` wraps a plain one.
pub(crate) fn key_shape(records: &StructuredRecords, needs_record: bool) -> Result<Shape, String> {
    let key_field = records.key_field();
    let shape = match key_field {
        Some(field) => field_shape(field)?,
        None if records.has_keys() => shape_of(records.row_keys())?,
        None => return Err("the records have no key; set `key`".to_owned()),
    };

    let name = "Key".to_owned();
    Ok(match shape {
        Shape::Record { fields, .. } => Shape::Record { name, fields },
        plain if needs_record => {
            let field = Field::new(key_field.map_or("key", RecordField::name), plain);
            Shape::Record { name, fields: vec![field] }
        }
        plain => plain,
    })
}

pub(crate) fn value_shape(records: &StructuredRecords) -> Result<Shape, String> {
    let name = records.type_name().to_owned();
    if records.row_count() == 0 {
        let mut fields = Vec::new();
        for field in records.fields() {
            let shape = field_shape(field)?;
            fields.push(Field::new(field.name(), if field.may_be_null() { shape.optional() } else { shape }));
        }
        return Ok(Shape::Record { name, fields });
    }

    Ok(match shape_of(records.row_values())? {
        Shape::Record { fields, .. } => Shape::Record { name, fields },
        plain => plain,
    })
}

/// Returns the type of the values that are not null.
fn field_shape(field: &RecordField) -> Result<Shape, String> {
    let examples = field.examples();
    let item =
        shape_of(examples.iter().collect()).map_err(|what| format!("field {:?}: {what}", field.name()))?;
    Ok(if field.is_list() { Shape::List(Box::new(item)) } else { item })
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
    let mut fields: Vec<Field> = Vec::new();
    for name in tables.iter().filter_map(|table| table.as_object()).flat_map(|table| table.keys()) {
        if fields.iter().all(|field| *field.name != **name) {
            let values = Vec::from_iter(tables.iter().filter_map(|table| table.get(name)));
            let is_optional = values.len() < tables.len();
            let shape = shape_of(values).map_err(|what| format!("field {name:?}: {what}"))?;
            fields.push(Field::new(name, if is_optional { shape.optional() } else { shape }));
        }
    }
    Ok(Shape::Record { name: String::new(), fields })
}
