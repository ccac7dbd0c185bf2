//! Reads JSON with its keys in order, and gives it the types of a schema.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use num_bigint::BigInt;
use trial_java::json::{JsonError, JsonReader};
use trial_schema_formats::{Datum, Field, Shape};

use super::json_schema::MAX_SCALE;
use crate::ConnectError;

/// The number of an object's first keys that a later one can replace. Searching all would take quadratic time.
const KEYS_SEARCHED: usize = 100;

/// Reads the first value. Like Jackson, it ignores what follows, and reads no bytes as null.
pub(super) fn parse(bytes: &[u8]) -> Result<Datum, ConnectError> {
    if bytes.trim_ascii().is_empty() {
        return Ok(Datum::Null);
    }

    let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    read(&mut JsonReader::new(text)).map_err(|error| {
        // The reason goes into dead letters and statuses. Recorded sessions have it in the words of `serde_json`.
        let worded = serde_json::from_slice::<serde_json::Value>(bytes).err();
        let why = worded.map_or_else(|| error.to_string(), |worded| worded.to_string());
        ConnectError::data(format!(
            "Converting byte[] to Kafka Connect data failed due to serialization error: {why}"
        ))
    })
}

fn read<'a>(reader: &mut JsonReader<'a>) -> Result<Datum, JsonError<'a>> {
    Ok(match reader.peek() {
        Some(b'"') => Datum::Text(reader.string()?.into_owned()),
        Some(b'{') => read_object(reader)?,
        Some(b'[') => {
            let mut items = Vec::new();
            reader.open(b'[')?;
            while reader.next_item()? {
                items.push(read(reader)?);
            }
            Datum::List(items)
        }
        _ => match reader.raw()? {
            "null" => Datum::Null,
            "true" => Datum::Bool(true),
            "false" => Datum::Bool(false),
            number => {
                let integer = number.parse().map(Datum::Int).or_else(|_| number.parse().map(Datum::UInt));
                integer.unwrap_or_else(|_| Datum::Double(number.parse().unwrap_or_default()))
            }
        },
    })
}

fn read_object<'a>(reader: &mut JsonReader<'a>) -> Result<Datum, JsonError<'a>> {
    let mut fields: Vec<(Arc<str>, Datum)> = Vec::new();
    reader.open(b'{')?;
    while let Some(key) = reader.next_name()? {
        let value = read(reader)?;
        match fields.iter_mut().take(KEYS_SEARCHED).find(|(name, _)| **name == *key) {
            Some((_, earlier)) => *earlier = value,
            None => fields.push((key.into(), value)),
        }
    }
    Ok(Datum::Record(fields))
}

/// Gives parsed JSON the type `shape`. As in Kafka, a value that is no number reads as 0, and no flag as false.
pub(super) fn conform(shape: &Shape, json: Datum, uses_defaults: bool) -> Result<Datum, ConnectError> {
    let conform = |shape: &Shape, json| conform(shape, json, uses_defaults);
    let wrong =
        |expected: &str| Err(ConnectError::data(format!("Invalid JSON for the schema: expected {expected}")));

    Ok(match (shape, json) {
        (Shape::Optional(_), Datum::Null) => Datum::Null,
        (_, Datum::Null) => return Err(ConnectError::data("Invalid null value for a required field")),
        (Shape::Optional(inner), json) if **inner == Shape::Text && !matches!(json, Datum::Text(_)) => {
            Datum::Null
        }
        (Shape::Optional(inner), json) => conform(inner, json)?,

        (Shape::Bool, json) => Datum::Bool(json == Datum::Bool(true)),
        (Shape::Int8, json) => Datum::Int((whole(&json) as i8).into()),
        (Shape::Int16, json) => Datum::Int((whole(&json) as i16).into()),
        (Shape::Int32, json) => Datum::Int((whole(&json) as i32).into()),
        (Shape::Int64, json) => Datum::Int(whole(&json)),
        (Shape::Float, json) => Datum::Float(real(&json) as f32),
        (Shape::Double, json) => Datum::Double(real(&json)),
        (Shape::Text, text @ Datum::Text(_)) => text,
        (Shape::Text, _) => return wrong("a string"),
        (Shape::Bytes, Datum::Text(text)) => Datum::Bytes(from_base64(&text)?),
        (Shape::Bytes, _) => return wrong("a string in base64"),
        (Shape::Decimal { scale, .. }, json) => decimal(&json, scale.unwrap_or(0))?,
        (Shape::Date, Datum::Int(days)) => Datum::Date(days as i32),
        (Shape::Time(unit), Datum::Int(time)) => Datum::Time(time.saturating_mul(unit.nanos())),
        (Shape::Timestamp(unit), Datum::Int(time)) => {
            Datum::Timestamp(i128::from(time) * i128::from(unit.nanos()))
        }
        (Shape::Date | Shape::Time(_) | Shape::Timestamp(_), _) => {
            return wrong("an integer for a date or time");
        }

        (Shape::List(shape), Datum::List(items)) => {
            Datum::List(items.into_iter().map(|item| conform(shape, item)).collect::<Result<_, _>>()?)
        }
        (Shape::Map(keys, values), json) => {
            let entry = |(key, value)| Ok((conform(keys, key)?, conform(values, value)?));
            Datum::Map(entries(keys, json)?.into_iter().map(entry).collect::<Result<_, ConnectError>>()?)
        }
        (Shape::Record { fields, .. }, Datum::Record(members)) => record(fields, members, uses_defaults)?,
        (Shape::List(_), _) => return wrong("an array"),
        _ => return wrong("an object"),
    })
}

fn record(
    fields: &[Field],
    mut members: Vec<(Arc<str>, Datum)>,
    uses_defaults: bool,
) -> Result<Datum, ConnectError> {
    let mut values = Vec::with_capacity(fields.len());
    for (index, field) in fields.iter().enumerate() {
        // Members mostly have the order of the fields.
        let is_named = |index: &usize| members.get(*index).is_some_and(|(name, _)| *name == field.name);
        let found = std::iter::once(index).chain(0..members.len()).find(is_named);
        let json = found.map_or(Datum::Null, |index| std::mem::replace(&mut members[index].1, Datum::Null));

        let value = match &field.default {
            Some(default) if uses_defaults && json == Datum::Null => default.clone(),
            _ => conform(&field.shape, json, uses_defaults).map_err(|error| {
                ConnectError::data(format!("{}, in \"{:.100}\"", error.message, field.name))
            })?,
        };
        values.push((field.name.clone(), value));
    }
    Ok(Datum::Record(values))
}

/// Lists the entries of a map: an object if its keys are strings, and otherwise an array of pairs.
fn entries(keys: &Shape, json: Datum) -> Result<Vec<(Datum, Datum)>, ConnectError> {
    let pair = |entry| match entry {
        Datum::List(items) => <[Datum; 2]>::try_from(items).ok().map(Into::into),
        _ => None,
    };
    let entries = match (keys.required(), json) {
        (Shape::Text, Datum::Record(members)) => {
            Some(members.into_iter().map(|(key, value)| (Datum::Text(key.to_string()), value)).collect())
        }
        (Shape::Text, _) => None,
        (_, Datum::List(items)) => items.into_iter().map(pair).collect(),
        _ => None,
    };
    entries.ok_or_else(|| {
        ConnectError::data("A map must be an object if its keys are strings, or else an array of pairs")
    })
}

fn whole(json: &Datum) -> i64 {
    match json {
        Datum::Int(number) => *number,
        Datum::UInt(number) => *number as i64,
        _ => real(json) as i64,
    }
}

fn real(json: &Datum) -> f64 {
    match json {
        Datum::Int(number) => *number as f64,
        Datum::UInt(number) => *number as f64,
        Datum::Double(number) => *number,
        _ => 0.0,
    }
}

fn from_base64(text: &str) -> Result<Vec<u8>, ConnectError> {
    STANDARD.decode(text).map_err(|_| ConnectError::data("Invalid bytes field: it is not in base64"))
}

fn decimal(json: &Datum, scale: u32) -> Result<Datum, ConnectError> {
    let invalid =
        || ConnectError::data("Invalid value for Decimal: expected a number, or its bytes in base64");
    let digits = match json {
        Datum::Text(text) if text.len() <= MAX_SCALE as usize => {
            return Ok(Datum::Decimal { unscaled: BigInt::from_signed_bytes_be(&from_base64(text)?), scale });
        }
        Datum::Int(_) | Datum::UInt(_) => json.to_json(),
        Datum::Double(number) => number.to_string(),
        _ => return Err(invalid()),
    };

    let (whole, fraction) = digits.split_once('.').unwrap_or((&digits, ""));
    let scale = scale.max(fraction.len() as u32);
    let unscaled =
        format!("{whole}{fraction:0<width$}", width = scale as usize).parse().map_err(|_| invalid())?;
    Ok(Datum::Decimal { unscaled, scale })
}
