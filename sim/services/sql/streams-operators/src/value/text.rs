//! Values as people read them.

use std::fmt;

use base64::prelude::{BASE64_STANDARD, Engine};
use chrono::DateTime;

use super::{DAY_MS, Type, Value};

impl Value {
    /// Formats the value as ksqlDB's prompt does. Unlike `Display`, it names the fields of structs.
    pub fn to_text(&self, ty: &Type) -> String {
        let list = |parts: &mut dyn Iterator<Item = String>| parts.collect::<Vec<_>>().join(", ");
        match self {
            Value::Array(items) => {
                format!("[{}]", list(&mut items.iter().map(|item| item.to_text(ty.item()))))
            }
            Value::Map(entries) => {
                let mut entries =
                    entries.iter().map(|(key, value)| format!("{key}={}", value.to_text(ty.item())));
                format!("{{{}}}", list(&mut entries))
            }
            Value::Struct(values) => {
                let mut fields =
                    values.iter().enumerate().map(|(index, value)| match ty.fields().get(index) {
                        Some(field) => format!("{}={}", field.name, value.to_text(&field.ty)),
                        None => value.to_string(),
                    });
                format!("{{{}}}", list(&mut fields))
            }
            _ => self.to_string(),
        }
    }

    /// Formats the value as the `JSON` format writes it.
    pub fn to_json(&self, ty: &Type) -> String {
        let mut out = Vec::new();
        crate::format::json::encode(self, ty, &mut out);
        String::from_utf8_lossy(&out).into_owned()
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Boolean(truth) => truth.fmt(f),
            Value::Int(n) => n.fmt(f),
            Value::BigInt(n) => n.fmt(f),
            Value::Double(x) => write_double(*x, f),
            Value::Decimal(decimal) => decimal.fmt(f),
            Value::String(text) => text.fmt(f),
            Value::Bytes(bytes) => f.write_str(&BASE64_STANDARD.encode(bytes)),
            Value::Timestamp(ms) => {
                write_date(*ms, f)?;
                let second = Value::Time((ms.rem_euclid(DAY_MS) / 1000 * 1000) as i32);
                write!(f, "T{second}.{:03}", ms.rem_euclid(1000))
            }
            Value::Date(days) => write_date(i64::from(*days) * DAY_MS, f),
            Value::Time(ms) => {
                write!(f, "{:02}:{:02}:{:02}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60)?;
                if ms % 1000 == 0 { Ok(()) } else { write!(f, ".{:03}", ms % 1000) }
            }
            Value::Array(_) | Value::Map(_) | Value::Struct(_) => f.write_str(&self.to_text(&Type::Null)),
        }
    }
}

fn write_date(ms: i64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match DateTime::from_timestamp_millis(ms) {
        Some(time) => write!(f, "{}", time.date_naive()),
        None => write!(f, "day {}", ms.div_euclid(DAY_MS)),
    }
}

/// Writes what Java's `Double.toString` writes.
fn write_double(x: f64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if x.is_infinite() {
        return f.write_str(if x > 0.0 { "Infinity" } else { "-Infinity" });
    }
    if x == 0.0 || x.is_nan() || (1e-3..1e7).contains(&x.abs()) {
        return write!(f, "{x:?}");
    }
    let text = format!("{x:E}");
    f.write_str(&if text.contains('.') { text } else { text.replace('E', ".0E") })
}
