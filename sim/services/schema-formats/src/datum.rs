//! A typed value in any of the three formats.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use num_bigint::BigInt;
use serde_json::Value;
use trial_java::json::Json;

use crate::{calendar, decimal};

/// The value of a record, or a part of it.
#[derive(Clone, Debug, PartialEq)]
pub enum Datum {
    /// Null, or a field that is not set.
    Null,
    /// True or false.
    Bool(bool),
    /// An integer of any width. Also the number of a Protobuf enum value that the schema lacks.
    Int(i64),
    /// An integer above `i64::MAX`.
    UInt(u64),
    /// A 32-bit floating-point number.
    Float(f32),
    /// A 64-bit floating-point number.
    Double(f64),
    /// A string, or the symbol of an enum.
    Text(String),
    /// Bytes, of a fixed length or not.
    Bytes(Vec<u8>),
    /// An exact number.
    Decimal {
        /// All its digits.
        unscaled: BigInt,
        /// The number of digits after the point.
        scale: u32,
    },
    /// Days since 1970.
    Date(i32),
    /// Nanoseconds since midnight.
    Time(i64),
    /// Nanoseconds since 1970.
    Timestamp(i128),
    /// An array or a repeated field.
    List(Vec<Datum>),
    /// Keys and their values, in the record's order.
    Map(Vec<(Datum, Datum)>),
    /// Named fields. A decoded record has all of its schema's, in their order. In JSON Schema, undeclared ones follow.
    Record(Vec<(Arc<str>, Datum)>),
    /// The branch of a [`Shape::Union`](crate::Shape::Union), and its value.
    Union(Arc<str>, Box<Datum>),
}

impl Datum {
    /// Converts JSON without a schema. Objects become records.
    pub fn from_json(value: &Value) -> Datum {
        match value {
            Value::Null => Datum::Null,
            Value::Bool(flag) => Datum::Bool(*flag),
            Value::Number(number) => match number.as_i128().and_then(Datum::integer) {
                Some(integer) => integer,
                None => Datum::Double(number.as_f64().unwrap_or_default()),
            },
            Value::String(text) => Datum::Text(text.clone()),
            Value::Array(items) => Datum::List(items.iter().map(Datum::from_json).collect()),
            Value::Object(object) => {
                Datum::record(object.iter().map(|(key, value)| (key.as_str(), Datum::from_json(value))))
            }
        }
    }

    /// Returns a field of a record.
    pub fn field(&self, name: &str) -> Option<&Datum> {
        let Datum::Record(fields) = self else { return None };
        fields.iter().find(|(own, _)| **own == *name).map(|(_, value)| value)
    }

    /// Prints plain JSON for people, with fields in their order.
    ///
    /// Unions have no tag, bytes are base64, decimals are numbers, and dates and times are in ISO 8601.
    pub fn to_json(&self) -> String {
        self.to_string()
    }

    pub(crate) fn record<'a>(fields: impl IntoIterator<Item = (&'a str, Datum)>) -> Datum {
        Datum::Record(fields.into_iter().map(|(name, value)| (name.into(), value)).collect())
    }

    pub(crate) fn integer(number: i128) -> Option<Datum> {
        number.try_into().map(Datum::Int).or_else(|_| number.try_into().map(Datum::UInt)).ok()
    }

    /// Converts like [`Datum::from_json`], but keeps the order of keys and the digits of long integers.
    pub(crate) fn untyped(json: &Json) -> Datum {
        match json {
            Json::Null => Datum::Null,
            Json::Bool(flag) => Datum::Bool(*flag),
            Json::Number(text) if text.contains(['.', 'e', 'E']) => {
                Datum::Double(text.parse().unwrap_or_default())
            }
            Json::Number(text) => {
                let integer = text.parse().ok().and_then(Datum::integer);
                integer.or_else(|| decimal::parse(text)).unwrap_or(Datum::Null)
            }
            Json::String(text) => Datum::Text(text.clone()),
            Json::Array(items) => Datum::List(items.iter().map(Datum::untyped).collect()),
            Json::Object(object) => {
                Datum::record(object.iter().map(|(key, value)| (key.as_str(), Datum::untyped(value))))
            }
        }
    }

    pub(crate) fn plain(&self) -> Json {
        match self {
            Datum::Null => Json::Null,
            Datum::Bool(flag) => Json::Bool(*flag),
            Datum::Int(number) => Json::number(number),
            Datum::UInt(number) => Json::number(number),
            Datum::Float(number) if number.is_finite() => Json::Number(format!("{number:?}")),
            Datum::Float(number) => Datum::Double((*number).into()).plain(),
            Datum::Double(number) if number.is_finite() => Json::Number(format!("{number:?}")),
            Datum::Double(number) => Json::String(number.to_string().replace("inf", "Infinity")),
            Datum::Text(text) => Json::String(text.clone()),
            Datum::Bytes(bytes) => Json::String(STANDARD.encode(bytes)),
            Datum::Decimal { unscaled, scale } => Json::Number(decimal::text(unscaled, *scale)),
            // A value beyond the calendar stays a number.
            Datum::Date(days) => calendar::date_text(*days).map_or_else(|| Json::number(days), Json::String),
            Datum::Time(nanos) => {
                calendar::time_text(*nanos).map_or_else(|| Json::number(nanos), Json::String)
            }
            Datum::Timestamp(nanos) => {
                calendar::timestamp_text(*nanos).map_or_else(|| Json::number(nanos), Json::String)
            }
            Datum::List(items) => Json::Array(items.iter().map(Datum::plain).collect()),
            Datum::Map(_) | Datum::Record(_) => {
                let members = self.members().unwrap_or_default().into_iter();
                Json::Object(members.map(|(key, value)| (key.into_owned(), value.plain())).collect())
            }
            Datum::Union(_, value) => value.plain(),
        }
    }

    /// Lists the members of a record or a map, with keys as JSON has them.
    pub(crate) fn members(&self) -> Option<Vec<(Cow<'_, str>, &Datum)>> {
        match self {
            Datum::Record(fields) => {
                Some(fields.iter().map(|(name, value)| (Cow::Borrowed(&**name), value)).collect())
            }
            Datum::Map(entries) => Some(entries.iter().map(|(key, value)| (key.as_key(), value)).collect()),
            _ => None,
        }
    }

    pub(crate) fn as_key(&self) -> Cow<'_, str> {
        if let Datum::Text(text) = self {
            return text.into();
        }
        match self.plain() {
            Json::String(text) => text.into(),
            other => other.to_string().into(),
        }
    }

    /// Turns a map, or a record that stands for one, into the list of records that Kafka Connect writes for it.
    pub(crate) fn to_entries(&self) -> Option<Datum> {
        let entry = |key: Datum, value: &Datum| Datum::record([("key", key), ("value", value.clone())]);
        Some(Datum::List(match self {
            Datum::Map(entries) => entries.iter().map(|(key, value)| entry(key.clone(), value)).collect(),
            Datum::Record(fields) => {
                fields.iter().map(|(key, value)| entry(Datum::Text(key.to_string()), value)).collect()
            }
            _ => return None,
        }))
    }

    /// Turns records whose first fields are a key and a value into a map.
    pub(crate) fn from_entries(entries: Vec<Datum>) -> Datum {
        let pairs = entries.into_iter().filter_map(|entry| {
            let Datum::Record(fields) = entry else { return None };
            let mut values = fields.into_iter().map(|(_, value)| value);
            values.next().zip(values.next())
        });
        Datum::Map(pairs.collect())
    }

    /// Removes the tags of unions around the value.
    pub(crate) fn untagged(&self) -> &Datum {
        let mut datum = self;
        while let Datum::Union(_, inner) = datum {
            datum = inner;
        }
        datum
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Datum::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_integer<T: TryFrom<i128>>(&self) -> Option<T> {
        match *self {
            Datum::Int(number) => i128::from(number).try_into().ok(),
            Datum::UInt(number) => i128::from(number).try_into().ok(),
            _ => None,
        }
    }

    /// Reads a number, or the name of one that JSON lacks.
    pub(crate) fn as_double(&self) -> Option<f64> {
        match self {
            Datum::Int(number) => Some(*number as f64),
            Datum::UInt(number) => Some(*number as f64),
            Datum::Float(number) => Some((*number).into()),
            Datum::Double(number) => Some(*number),
            Datum::Decimal { unscaled, scale } => decimal::text(unscaled, *scale).parse().ok(),
            Datum::Text(name) if matches!(name.as_str(), "NaN" | "Infinity" | "-Infinity") => {
                name.parse().ok()
            }
            _ => None,
        }
    }
}

/// Prints [`Datum::to_json`].
impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plain().fmt(f)
    }
}
