//! The `KAFKA` format.

use super::{DecodeError, scalar};
use crate::value::{Type, Value, canonical};

pub(super) fn decode(bytes: &[u8], ty: &Type) -> Result<Value, DecodeError> {
    Ok(match ty {
        Type::Int => Value::Int(i32::from_be_bytes(sized(bytes, ty)?)),
        Type::Date => Value::Date(i32::from_be_bytes(sized(bytes, ty)?)),
        Type::Time => Value::Time(i32::from_be_bytes(sized(bytes, ty)?)),
        Type::BigInt => Value::BigInt(i64::from_be_bytes(sized(bytes, ty)?)),
        Type::Timestamp => Value::Timestamp(i64::from_be_bytes(sized(bytes, ty)?)),
        Type::Double => Value::Double(f64::from_be_bytes(sized(bytes, ty)?)),
        Type::Bytes => bytes.into(),
        _ => {
            let text = String::from_utf8_lossy(bytes);
            scalar::parse(&text, ty).ok_or_else(|| DecodeError::mismatch(ty, &text))?
        }
    })
}

pub(super) fn encode(value: &Value, out: &mut Vec<u8>) {
    match value {
        Value::Int(n) | Value::Date(n) | Value::Time(n) => out.extend_from_slice(&n.to_be_bytes()),
        Value::BigInt(n) | Value::Timestamp(n) => out.extend_from_slice(&n.to_be_bytes()),
        Value::Double(x) => out.extend_from_slice(&canonical(*x).to_be_bytes()),
        Value::String(text) => out.extend_from_slice(text.as_bytes()),
        Value::Bytes(bytes) => out.extend_from_slice(bytes),
        _ => scalar::write(value, out),
    }
}

fn sized<const N: usize>(bytes: &[u8], ty: &Type) -> Result<[u8; N], DecodeError> {
    bytes.try_into().map_err(|_| DecodeError::Size { ty: ty.clone(), expected: N, found: bytes.len() })
}
