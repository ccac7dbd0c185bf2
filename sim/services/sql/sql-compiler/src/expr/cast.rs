//! `CAST`.

use base64::prelude::{BASE64_STANDARD, Engine};
use trial_java::calendar;
use trial_streams_operators::value::{DAY_MS, Rounding};
use trial_streams_operators::{Decimal, Type, Value};

pub fn can_cast(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (Type::Null, _) | (Type::Timestamp, Type::Date | Type::Time) | (Type::Date, Type::Timestamp) => true,
        (Type::String, _) => !to.is_nested(),
        (_, Type::String) => *from != Type::Bytes,
        (Type::Array(from), Type::Array(to)) => can_cast(from, to),
        (Type::Map(from_key, from), Type::Map(to_key, to)) => {
            can_cast(from_key, to_key) && can_cast(from, to)
        }
        (Type::Struct(from), Type::Struct(to)) => {
            from.iter().all(|from| to.iter().all(|to| from.name != to.name || can_cast(&from.ty, &to.ty)))
        }
        _ => from == to || (from.is_number() && to.is_number()),
    }
}

/// Converts between types that pass [`can_cast`]. Returns `None` if this value does not fit.
pub fn cast(value: &Value, from: &Type, to: &Type) -> Option<Value> {
    Some(match (value, to) {
        _ if value.is_null() || from == to => value.clone(),
        (_, Type::String) => java_text(value, from).into(),
        (_, Type::Decimal { precision, scale }) => {
            to_decimal(value)?.fit(*precision, *scale, Rounding::HalfUp)?.into()
        }
        (Value::String(text), _) => parse(text.trim(), to)?,
        (Value::Double(x), Type::Int) => Value::Int(*x as i32),
        (Value::Double(x), Type::BigInt) => Value::BigInt(*x as i64),
        (_, Type::Int) => Value::Int(to_decimal(value)?.whole() as i32),
        (_, Type::BigInt) => Value::BigInt(to_decimal(value)?.whole() as i64),
        (_, Type::Double) => value.as_f64()?.into(),
        (Value::Timestamp(ms), Type::Date) => Value::Date(ms.div_euclid(DAY_MS).try_into().ok()?),
        (Value::Timestamp(ms), Type::Time) => Value::Time(ms.rem_euclid(DAY_MS) as i32),
        (Value::Date(days), Type::Timestamp) => Value::Timestamp(i64::from(*days) * DAY_MS),
        _ => cast_nested(value, from, to)?,
    })
}

fn cast_nested(value: &Value, from: &Type, to: &Type) -> Option<Value> {
    match (from, to) {
        (Type::Array(from), Type::Array(to)) => {
            value.items().iter().map(|item| cast(item, from, to)).collect::<Option<_>>().map(Value::Array)
        }
        (Type::Map(from_key, from), Type::Map(to_key, to)) => {
            let entries = value
                .entries()
                .iter()
                .map(|(key, value)| cast(key, from_key, to_key).zip(cast(value, from, to)));
            entries.collect::<Option<_>>().map(Value::map)
        }
        (Type::Struct(from), Type::Struct(to)) => {
            let fields = to.iter().map(|to| match from.iter().position(|from| from.name == to.name) {
                Some(index) => cast(value.field(index), &from[index].ty, &to.ty),
                None => Some(Value::Null),
            });
            fields.collect::<Option<_>>().map(Value::Struct)
        }
        _ => None,
    }
}

pub(super) fn to_decimal(value: &Value) -> Option<Decimal> {
    match value {
        Value::Decimal(decimal) => Some(decimal.clone()),
        Value::Double(x) => Decimal::from_f64(*x),
        Value::String(text) => Decimal::parse(text.trim()),
        _ => value.as_i64().map(Decimal::from),
    }
}

fn parse(text: &str, to: &Type) -> Option<Value> {
    match to {
        Type::Boolean => Some(parse_boolean(text).unwrap_or(false).into()),
        Type::Int => text.parse().ok().map(Value::Int),
        Type::BigInt => text.parse().ok().map(Value::BigInt),
        Type::Double => text.parse().ok().filter(|x: &f64| x.is_finite()).map(Value::Double),
        Type::Bytes => BASE64_STANDARD.decode(text).ok().map(Value::from),
        Type::Time if text.contains(':') => {
            cast(&parse(&format!("1970-01-01T{text}"), &Type::Timestamp)?, &Type::Timestamp, to)
        }
        Type::Timestamp => calendar::parse_iso(text).map(Value::Timestamp),
        Type::Date => cast(&Value::Timestamp(calendar::parse_iso_date(text)?), &Type::Timestamp, to),
        _ => None,
    }
}

/// Accepts any beginning of true, yes, false or no.
pub fn parse_boolean(text: &str) -> Option<bool> {
    let text = text.trim().to_ascii_lowercase();
    let words = [("true", true), ("yes", true), ("false", false), ("no", false)];
    words.iter().find(|(word, _)| !text.is_empty() && word.starts_with(&text)).map(|(_, value)| *value)
}

/// Returns what `toString` gives for the object that ksqlDB holds the value in.
fn java_text(value: &Value, ty: &Type) -> String {
    match value {
        Value::Array(items) => {
            Value::array(items.iter().map(|item| java_text(item, ty.item()).into())).to_string()
        }
        Value::Map(entries) => Value::Map(
            entries.iter().map(|(key, value)| (key.clone(), java_text(value, ty.item()).into())).collect(),
        )
        .to_string(),
        Value::Struct(values) => {
            let present = ty.fields().iter().zip(values.iter()).filter(|(_, value)| !value.is_null());
            let fields: Vec<_> = present
                .map(|(field, value)| format!("{}={}", field.name, java_text(value, &field.ty)))
                .collect();
            format!("Struct{{{}}}", fields.join(","))
        }
        Value::Time(ms) if ms % 60_000 < 1000 => format!("{:.5}", value.to_string()),
        Value::Time(ms) => Value::Time(ms / 1000 * 1000).to_string(),
        _ => value.to_string(),
    }
}
