//! Writes the shape of some JSON values as an Avro schema.

use serde_json::{Value, json};

use super::{Field, Shape, Type};

pub(super) fn schema(shape: &Shape) -> Value {
    union(shape, shape.has_null, &mut 0)
}

/// `records` counts the records so far, to give each a name of its own.
fn union(shape: &Shape, has_null: bool, records: &mut usize) -> Value {
    let mut branches = Vec::from_iter((has_null || shape.types.is_empty()).then(|| json!("null")));
    branches.extend(shape.types.iter().map(|seen| branch(seen, records)));
    if branches.len() == 1 { branches.remove(0) } else { branches.into() }
}

fn branch(seen: &Type, records: &mut usize) -> Value {
    match seen {
        Type::Boolean => json!("boolean"),
        Type::Integer { .. } => json!("long"),
        Type::Double => json!("double"),
        Type::String => json!("string"),
        Type::Array(items) => json!({ "type": "array", "items": union(items, items.has_null, records) }),
        Type::Map(values) => json!({ "type": "map", "values": union(values, values.has_null, records) }),
        Type::Record(fields) => {
            *records += 1;
            let name = format!("Record{records}");
            let fields: Vec<_> = fields.iter().map(|seen| field(seen, records)).collect();
            json!({ "type": "record", "name": name, "fields": fields })
        }
    }
}

fn field(seen: &Field, records: &mut usize) -> Value {
    let is_optional = seen.shape.has_null || !seen.is_always_there;
    let mut field = json!({ "name": seen.name, "type": union(&seen.shape, is_optional, records) });

    if is_optional {
        field["default"] = Value::Null;
    }
    if seen.name != seen.key {
        field["aliases"] = json!([seen.key]);
    }
    field
}
