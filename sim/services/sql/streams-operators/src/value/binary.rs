//! The internal encoding, for stores and internal topics: a tag, then the content, with varints for numbers
//! and lengths. It needs no schema and loses nothing.

use num_bigint::BigInt;

use super::{Decimal, Value, canonical};
use crate::format::{DEPTH_MAX, DecodeError};

mod tag {
    pub const NULL: u8 = 0;
    pub const FALSE: u8 = 1;
    pub const TRUE: u8 = 2;
    pub const INT: u8 = 3;
    pub const BIGINT: u8 = 4;
    pub const DOUBLE: u8 = 5;
    pub const DECIMAL: u8 = 6;
    pub const STRING: u8 = 7;
    pub const BYTES: u8 = 8;
    pub const TIMESTAMP: u8 = 9;
    pub const DATE: u8 = 10;
    pub const TIME: u8 = 11;
    pub const ARRAY: u8 = 12;
    pub const MAP: u8 = 13;
    pub const STRUCT: u8 = 14;
    /// Only in the encoding. As a value, it has the tag `DECIMAL`.
    pub const WIDE_DECIMAL: u8 = 15;
}

impl Value {
    /// Appends the internal encoding.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let is_wide = matches!(self, Value::Decimal(decimal) if decimal.narrow().is_none());
        out.push(if is_wide { tag::WIDE_DECIMAL } else { self.tag() });

        match self {
            Value::Null | Value::Boolean(_) => {}
            Value::Int(n) | Value::Date(n) | Value::Time(n) => put_varint((*n).into(), out),
            Value::BigInt(n) | Value::Timestamp(n) => put_varint(*n, out),
            Value::Double(x) => out.extend_from_slice(&canonical(*x).to_be_bytes()),
            Value::Decimal(decimal) => {
                match decimal.narrow() {
                    Some(unscaled) => {
                        put_varint((unscaled >> 64) as i64, out);
                        put_varint(unscaled as i64, out);
                    }
                    None => put_bytes(&decimal.wide().to_signed_bytes_be(), out),
                }
                out.push(decimal.scale());
            }
            Value::String(text) => put_bytes(text.as_bytes(), out),
            Value::Bytes(bytes) => put_bytes(bytes, out),
            Value::Array(items) | Value::Struct(items) => {
                put_varint(items.len() as i64, out);
                for item in items.iter() {
                    item.encode(out);
                }
            }
            Value::Map(entries) => {
                put_varint(entries.len() as i64, out);
                for (key, value) in entries.iter() {
                    key.encode(out);
                    value.encode(out);
                }
            }
        }
    }

    /// Takes one value in the internal encoding off the front of `input`.
    pub fn decode(input: &mut &[u8]) -> Result<Value, DecodeError> {
        take_value(input, 0).ok_or(DecodeError::Internal)
    }

    pub(super) fn tag(&self) -> u8 {
        match self {
            Value::Null => tag::NULL,
            Value::Boolean(false) => tag::FALSE,
            Value::Boolean(true) => tag::TRUE,
            Value::Int(_) => tag::INT,
            Value::BigInt(_) => tag::BIGINT,
            Value::Double(_) => tag::DOUBLE,
            Value::Decimal(_) => tag::DECIMAL,
            Value::String(_) => tag::STRING,
            Value::Bytes(_) => tag::BYTES,
            Value::Timestamp(_) => tag::TIMESTAMP,
            Value::Date(_) => tag::DATE,
            Value::Time(_) => tag::TIME,
            Value::Array(_) => tag::ARRAY,
            Value::Map(_) => tag::MAP,
            Value::Struct(_) => tag::STRUCT,
        }
    }
}

fn put_varint(n: i64, out: &mut Vec<u8>) {
    let mut zigzag = ((n << 1) ^ (n >> 63)) as u64;
    while zigzag >= 0x80 {
        out.push(zigzag as u8 | 0x80);
        zigzag >>= 7;
    }
    out.push(zigzag as u8);
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put_varint(bytes.len() as i64, out);
    out.extend_from_slice(bytes);
}

fn take_value(input: &mut &[u8], depth: usize) -> Option<Value> {
    Some(match *input.split_off_first()? {
        tag::NULL => Value::Null,
        tag::FALSE => Value::Boolean(false),
        tag::TRUE => Value::Boolean(true),
        tag::INT => Value::Int(take_varint(input)?.try_into().ok()?),
        tag::BIGINT => Value::BigInt(take_varint(input)?),
        tag::DOUBLE => Value::Double(f64::from_be_bytes(input.split_off(..8)?.try_into().ok()?)),
        tag::DECIMAL => {
            let unscaled = (i128::from(take_varint(input)?) << 64) | i128::from(take_varint(input)? as u64);
            Decimal::new(unscaled, (*input.split_off_first()?).into())?.into()
        }
        tag::WIDE_DECIMAL => {
            let unscaled = BigInt::from_signed_bytes_be(take_bytes(input)?);
            Decimal::from_wide(unscaled, (*input.split_off_first()?).into())?.into()
        }
        tag::STRING => str::from_utf8(take_bytes(input)?).ok()?.into(),
        tag::BYTES => take_bytes(input)?.into(),
        tag::TIMESTAMP => Value::Timestamp(take_varint(input)?),
        tag::DATE => Value::Date(take_varint(input)?.try_into().ok()?),
        tag::TIME => Value::Time(take_varint(input)?.try_into().ok()?),
        _ if depth > DEPTH_MAX => return None,
        kind @ (tag::ARRAY | tag::STRUCT) => {
            let items = (0..take_length(input)?).map(|_| Value::Null).collect();
            let mut value = if kind == tag::ARRAY { Value::Array(items) } else { Value::Struct(items) };
            for item in value.items_mut() {
                *item = take_value(input, depth + 1)?;
            }
            value
        }
        tag::MAP => {
            let entries = (0..take_length(input)?)
                .map(|_| Some((take_value(input, depth + 1)?, take_value(input, depth + 1)?)));
            Value::Map(entries.collect::<Option<_>>()?)
        }
        _ => return None,
    })
}

fn take_varint(input: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0;
    for group in 0..10 {
        let byte = *input.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << (7 * group);
        if byte < 0x80 {
            return Some((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    None
}

fn take_length(input: &mut &[u8]) -> Option<usize> {
    usize::try_from(take_varint(input)?).ok().filter(|length| *length <= input.len())
}

fn take_bytes<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_length(input)?;
    input.split_off(..length)
}
