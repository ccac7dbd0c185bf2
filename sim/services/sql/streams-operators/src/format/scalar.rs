//! Single values as the text formats spell them: times are numbers, and bytes are base64.

use std::io::Write;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};

use crate::value::{DAY_MS, Decimal, Rounding, Type, Value};

pub(super) fn parse(text: &str, ty: &Type) -> Option<Value> {
    Some(match *ty {
        Type::Boolean => text.eq_ignore_ascii_case("true").into(),
        Type::Int => Value::Int(text.parse().ok()?),
        Type::Double => Value::Double(text.trim().parse().ok()?),
        Type::Decimal { precision, scale } => {
            Decimal::parse(text)?.fit(precision, scale, Rounding::Exact)?.into()
        }
        Type::String => text.into(),
        Type::Bytes => BASE64_STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok()?.into(),
        _ => from_integer(text.parse().ok()?, ty)?,
    })
}

/// Converts to a type that is a whole number inside. Like Java, it keeps the low bits of a large `INT`.
pub(super) fn from_integer(n: i64, ty: &Type) -> Option<Value> {
    match ty {
        Type::Int => Some(Value::Int(n as i32)),
        Type::BigInt => Some(Value::BigInt(n)),
        Type::Timestamp => Some(Value::Timestamp(n)),
        Type::Date => n.try_into().ok().map(Value::Date),
        Type::Time => (0..DAY_MS).contains(&n).then_some(Value::Time(n as i32)),
        _ => None,
    }
}

pub(super) fn write(value: &Value, out: &mut Vec<u8>) {
    match value.as_i64() {
        Some(n) => write!(out, "{n}"),
        None => write!(out, "{value}"),
    }
    .expect("writing to memory cannot fail");
}
