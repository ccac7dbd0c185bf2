//! The schema in `JsonConverter`'s envelope. It is Connect's own form, not JSON Schema.

use trial_schema_formats::{Datum, Field, Shape, TimeUnit};

use super::json_read::conform;
use super::json_write::{JsonWriter, enclosed, quote};
use crate::ConnectError;

const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";
/// The most digits after the point.
pub(super) const MAX_SCALE: u32 = 1000;

const PRIMITIVES: [(&str, Shape); 9] = [
    ("boolean", Shape::Bool),
    ("int8", Shape::Int8),
    ("int16", Shape::Int16),
    ("int32", Shape::Int32),
    ("int64", Shape::Int64),
    ("float", Shape::Float),
    ("double", Shape::Double),
    ("string", Shape::Text),
    ("bytes", Shape::Bytes),
];

/// The name and the underlying type of each type of time. Connect's own have milliseconds.
const TIMES: [(&str, &str, Shape); 7] = [
    ("org.apache.kafka.connect.data.Date", "int32", Shape::Date),
    ("org.apache.kafka.connect.data.Time", "int32", Shape::Time(TimeUnit::Millis)),
    ("org.apache.kafka.connect.data.Timestamp", "int64", Shape::Timestamp(TimeUnit::Millis)),
    ("io.debezium.time.MicroTime", "int64", Shape::Time(TimeUnit::Micros)),
    ("io.debezium.time.NanoTime", "int64", Shape::Time(TimeUnit::Nanos)),
    ("io.debezium.time.MicroTimestamp", "int64", Shape::Timestamp(TimeUnit::Micros)),
    ("io.debezium.time.NanoTimestamp", "int64", Shape::Timestamp(TimeUnit::Nanos)),
];

pub(super) fn write(shape: &Shape, writer: JsonWriter) -> Result<String, ConnectError> {
    let mut out = String::new();
    write_schema(shape, None, writer, &mut out).map(|()| out)
}

fn write_schema(
    shape: &Shape,
    field: Option<&Field>,
    writer: JsonWriter,
    out: &mut String,
) -> Result<(), ConnectError> {
    let name = write_type(shape.required(), writer, out)?;
    *out += if matches!(shape, Shape::Optional(_)) { ",\"optional\":true" } else { ",\"optional\":false" };
    if !name.is_empty() {
        *out += ",\"name\":";
        quote(name, out);
    }

    match shape.required() {
        Shape::Date | Shape::Time(_) | Shape::Timestamp(_) => *out += ",\"version\":1",
        Shape::Decimal { scale, .. } => {
            *out += &format!(",\"version\":1,\"parameters\":{{\"scale\":\"{}\"}}", scale.unwrap_or(0));
        }
        _ => {}
    }

    if let Some(default) =
        field.and_then(|field| field.default.as_ref()).filter(|value| **value != Datum::Null)
    {
        *out += ",\"default\":";
        writer.write(shape, default, out)?;
    }
    if let Some(field) = field {
        *out += ",\"field\":";
        quote(&field.name, out);
    }
    out.push('}');
    Ok(())
}

/// Opens a schema and writes its type with the types inside. Returns its name, which may be empty.
fn write_type<'a>(shape: &'a Shape, writer: JsonWriter, out: &mut String) -> Result<&'a str, ConnectError> {
    let (type_name, name) = match shape {
        Shape::UInt32 | Shape::UInt64 => ("int64", ""),
        Shape::Enum(_) => ("string", ""),
        Shape::Decimal { .. } => ("bytes", DECIMAL),
        Shape::List(_) => ("array", ""),
        Shape::Map(..) => ("map", ""),
        Shape::Record { name, .. } => ("struct", name.as_str()),
        Shape::Union(_) => ("struct", "io.confluent.connect.avro.Union"),
        _ => {
            let primitives = PRIMITIVES.into_iter().map(|(type_name, known)| ("", type_name, known));
            let found = primitives.chain(TIMES).find(|(.., known)| known == shape);
            let refusal =
                || ConnectError::data("JsonConverter has no schema for a type that is open or recursive");
            found.map(|(name, type_name, _)| (type_name, name)).ok_or_else(refusal)?
        }
    };
    out.extend(["{\"type\":\"", type_name, "\""]);

    let mut write_fields = |fields: &[Field]| {
        *out += ",\"fields\":";
        enclosed(out, ['[', ']'], fields, |field, out| write_schema(&field.shape, Some(field), writer, out))
    };
    match shape {
        Shape::Record { fields, .. } => write_fields(fields)?,
        Shape::Union(branches) => {
            let fields = branches.iter().map(|(name, branch)| Field::new(name, branch.clone().optional()));
            write_fields(&fields.collect::<Vec<_>>())?;
        }
        Shape::List(items) => {
            *out += ",\"items\":";
            write_schema(items, None, writer, out)?;
        }
        Shape::Map(keys, values) => {
            *out += ",\"keys\":";
            write_schema(keys, None, writer, out)?;
            *out += ",\"values\":";
            write_schema(values, None, writer, out)?;
        }
        _ => {}
    }
    Ok(name)
}

pub(super) fn read(schema: &Datum) -> Result<Shape, ConnectError> {
    let type_name =
        text(schema, "type").ok_or_else(|| ConnectError::data("Schema must contain 'type' field"))?;
    let name = text(schema, "name").unwrap_or_default();
    let inner = |key: &str| match schema.field(key) {
        Some(inner) => read(inner).map(Box::new),
        None => Err(ConnectError::data(format!("The schema of a {type_name} must contain '{key}'"))),
    };

    let shape = match type_name {
        "array" => Shape::List(inner("items")?),
        "map" => Shape::Map(inner("keys")?, inner("values")?),
        "struct" => Shape::Record { name: name.to_owned(), fields: read_fields(schema)? },
        "bytes" if name == DECIMAL => {
            let scale =
                schema.field("parameters").and_then(|parameters| text(parameters, "scale")?.parse().ok());
            let scale = scale.filter(|scale| *scale <= MAX_SCALE);
            let refusal =
                || ConnectError::data(format!("Invalid Decimal schema: it needs a scale up to {MAX_SCALE}"));
            Shape::Decimal { precision: None, scale: Some(scale.ok_or_else(refusal)?) }
        }
        _ => {
            let time = TIMES.into_iter().find(|(known, ..)| *known == name).map(|(.., shape)| shape);
            let primitive =
                PRIMITIVES.into_iter().find(|(known, _)| *known == type_name).map(|(_, shape)| shape);
            time.or(primitive)
                .ok_or_else(|| ConnectError::data(format!("Unknown schema type: {type_name:.100}")))?
        }
    };
    Ok(if schema.field("optional") == Some(&Datum::Bool(true)) { shape.optional() } else { shape })
}

fn read_fields(schema: &Datum) -> Result<Vec<Field>, ConnectError> {
    let Some(Datum::List(fields)) = schema.field("fields") else {
        return Err(ConnectError::data("Struct schema's \"fields\" argument is not an array."));
    };

    let read_field = |schema: &Datum| {
        let name = text(schema, "field");
        let name =
            name.ok_or_else(|| ConnectError::data("Struct schema's field name not specified properly"))?;
        let shape = read(schema)?;
        let default = schema.field("default").map(|json| conform(&shape, json.clone(), true)).transpose()?;
        Ok(Field { default, ..Field::new(name, shape) })
    };
    fields.iter().map(read_field).collect()
}

fn text<'a>(object: &'a Datum, key: &str) -> Option<&'a str> {
    if let Some(Datum::Text(text)) = object.field(key) { Some(text) } else { None }
}
