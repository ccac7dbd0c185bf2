//! Writes the shape of some JSON objects as a Protobuf file.

use super::{Field, Shape, Type};
use crate::SchemaError;
use crate::protobuf::quoted;

pub(super) fn file(shape: &Shape) -> Result<String, SchemaError> {
    let (false, [Type::Record(fields)]) = (shape.has_null, shape.types.as_slice()) else {
        return Err(SchemaError::invalid("", "Protobuf needs objects with fixed keys"));
    };

    let mut messages = Vec::new();
    message(fields, &mut messages)?;
    Ok(format!("syntax = \"proto3\";\n{}", messages.concat()))
}

/// Adds a message in front of those that it uses, and returns its name.
fn message(fields: &[Field], messages: &mut Vec<String>) -> Result<String, SchemaError> {
    let index = messages.len();
    let name = format!("Record{}", index + 1);
    messages.push(String::new());

    // One changed name could clash with the JSON name that Protobuf derives for another field.
    let needs_json_names = fields.iter().any(|field| field.name != field.key);
    let mut body = String::new();
    for (number, field) in (1..).zip(fields) {
        let json_name = format!(" [json_name = {}]", quoted(field.key.as_bytes()));
        let options = if needs_json_names { json_name.as_str() } else { "" };
        body += &format!("{} {} = {number}{options};\n", labelled_type(field, messages)?, field.name);
    }

    messages[index] = format!("message {name} {{\n{body}}}\n");
    Ok(name)
}

fn labelled_type(field: &Field, messages: &mut Vec<String>) -> Result<String, SchemaError> {
    let (before, shape, after) = match field.shape.types.as_slice() {
        [Type::Array(items)] => ("repeated ", items, ""),
        [Type::Map(values)] => ("map<string, ", values, ">"),
        _ if field.shape.has_null || !field.is_always_there => ("optional ", &field.shape, ""),
        _ => ("", &field.shape, ""),
    };

    let refused =
        |what: &str| Err(SchemaError::invalid(&field.key, format!("Protobuf has no form for {what}")));
    if shape.has_null && !std::ptr::eq(shape, &field.shape) {
        return refused("a null in a list or a map");
    }

    let name = match shape.types.as_slice() {
        [] | [Type::String] => "string",
        [Type::Boolean] => "bool",
        [Type::Integer { has_negative: true }] => "sint64",
        [Type::Integer { has_negative: false }] => "int64",
        [Type::Double] => "double",
        [Type::Record(fields)] => &message(fields, messages)?,
        [Type::Array(_) | Type::Map(_)] => return refused("a list or a map directly inside another"),
        _ => return refused("a field with several types"),
    };
    Ok(format!("{before}{name}{after}"))
}
