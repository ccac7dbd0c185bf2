//! Writes a [`Shape`] as a JSON Schema, in the way of Kafka Connect's converter.

use trial_java::json::{Json, Object};

use super::view::LOGICAL;
use crate::{Field, SchemaError, Shape};

pub(crate) fn schema_of(shape: &Shape) -> Result<Json, SchemaError> {
    let typed = |name: &str| Json::object([("type", name.into())]);
    let connect = |name: &str, connect_type: &str| typed(name).with("connect.type", connect_type);
    let logical = |name: &str, connect_type: &str, title: &str| {
        connect(name, connect_type)
            .with("title", &*format!("{LOGICAL}{title}"))
            .with("connect.version", Json::number(1))
    };
    let one_of = |parts| Json::object([("oneOf", Json::Array(parts))]);

    Ok(match shape {
        Shape::Null => typed("null"),
        Shape::Any => Json::Object(Object::new()),
        Shape::Bool => typed("boolean"),
        Shape::Int8 => connect("integer", "int8"),
        Shape::Int16 => connect("integer", "int16"),
        Shape::Int32 => connect("integer", "int32"),
        Shape::Int64 | Shape::UInt32 | Shape::UInt64 => connect("integer", "int64"),
        Shape::Float => connect("number", "float32"),
        Shape::Double => connect("number", "float64"),
        Shape::Text => typed("string"),
        Shape::Bytes => connect("string", "bytes"),
        Shape::Enum(symbols) => typed("string")
            .with("enum", Json::Array(symbols.iter().map(|text| text.as_str().into()).collect())),
        Shape::Decimal { precision, scale } => {
            let stated = [("scale", scale), ("connect.decimal.precision", precision)].into_iter();
            let parameters = stated.filter_map(|(key, number)| {
                Some((key.to_owned(), Json::String(number.as_ref()?.to_string())))
            });
            logical("number", "bytes", "Decimal")
                .with("connect.parameters", Json::Object(parameters.collect()))
        }
        Shape::Date => logical("integer", "int32", "Date"),
        Shape::Time(_) => logical("integer", "int32", "Time"),
        Shape::Timestamp(_) => logical("integer", "int64", "Timestamp"),
        Shape::List(items) => typed("array").with("items", schema_of(items)?),
        Shape::Map(keys, values) if **keys == Shape::Text => {
            connect("object", "map").with("additionalProperties", schema_of(values)?)
        }
        Shape::Map(keys, values) => {
            let entry = Json::object([("key", schema_of(keys)?), ("value", schema_of(values)?)]);
            connect("array", "map").with("items", typed("object").with("properties", entry))
        }
        Shape::Record { name, fields } if name.is_empty() => {
            typed("object").with("properties", properties(fields)?)
        }
        Shape::Record { name, fields } => {
            typed("object").with("title", name.as_str()).with("properties", properties(fields)?)
        }
        Shape::Union(branches) => {
            one_of(branches.iter().map(|(_, shape)| schema_of(shape)).collect::<Result<_, _>>()?)
        }
        Shape::Optional(inner) => match inner.required() {
            Shape::Any => schema_of(&Shape::Any)?,
            Shape::Union(branches) => {
                let shapes = [&Shape::Null].into_iter().chain(branches.iter().map(|(_, shape)| shape));
                one_of(shapes.map(schema_of).collect::<Result<_, _>>()?)
            }
            only => one_of(vec![typed("null"), schema_of(only)?]),
        },
        Shape::Recursive(name) => {
            return Err(SchemaError::invalid(
                name,
                "Trial cannot write a JSON Schema for a type that contains itself",
            ));
        }
    })
}

fn properties(fields: &[Field]) -> Result<Json, SchemaError> {
    let properties = fields.iter().enumerate().map(|(index, field)| {
        Ok((field.name.to_string(), schema_of(&field.shape)?.with("connect.index", Json::number(index))))
    });
    properties.collect::<Result<_, _>>().map(Json::Object)
}
