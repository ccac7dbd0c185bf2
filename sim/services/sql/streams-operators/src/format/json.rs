//! The `JSON` format.

use std::borrow::Cow;

use trial_java::json::{JsonError, JsonProblem, JsonReader};

use super::{DecodeError, excerpt, scalar};
use crate::value::{Decimal, RowColumn, Type, Value};

type Result<T> = std::result::Result<T, DecodeError>;

/// Decodes a document as a value of `ty`, with ksqlDB's coercions.
pub fn decode(text: &str, ty: &Type) -> Result<Value> {
    read(&mut JsonReader::new(text), ty)
}

/// Splits an object into its names and the text of their values.
pub fn members(text: &str) -> Option<Vec<(Cow<'_, str>, &str)>> {
    let mut reader = JsonReader::new(text);
    let mut members = Vec::new();
    reader.open(b'{').ok()?;
    while let Some(name) = reader.next_name().ok()? {
        members.push((name, reader.raw().ok()?));
    }
    Some(members)
}

/// Splits an array into the text of its elements.
pub fn elements(text: &str) -> Option<Vec<&str>> {
    let mut reader = JsonReader::new(text);
    let mut elements = Vec::new();
    reader.open(b'[').ok()?;
    while reader.next_item().ok()? {
        elements.push(reader.raw().ok()?);
    }
    Some(elements)
}

/// Checks a document and removes its white space.
pub fn compact(text: &str) -> Option<String> {
    JsonReader::new(text).compact().ok()
}

pub(crate) fn encode(value: &Value, ty: &Type, out: &mut Vec<u8>) {
    match (value, ty) {
        (Value::String(text), _) => write_string(text, out),
        (Value::Bytes(_), _) => write_string(&value.to_string(), out),
        (Value::Double(x), _) if !x.is_finite() => write_string(&value.to_string(), out),
        (Value::Struct(_), Type::Struct(fields)) => write_each(b"{}", fields.len(), out, &|index, out| {
            write_member(&fields[index].name, value.field(index), &fields[index].ty, out);
        }),
        (Value::Array(items) | Value::Struct(items), _) => {
            write_each(b"[]", items.len(), out, &|index, out| encode(&items[index], ty.item(), out));
        }
        (Value::Map(entries), _) => write_each(b"{}", entries.len(), out, &|index, out| {
            let (key, value) = &entries[index];
            write_member(&key.to_string(), value, ty.item(), out);
        }),
        _ => scalar::write(value, out),
    }
}

fn write_each(brackets: &[u8; 2], count: usize, out: &mut Vec<u8>, write: &dyn Fn(usize, &mut Vec<u8>)) {
    out.push(brackets[0]);
    for index in 0..count {
        if index > 0 {
            out.push(b',');
        }
        write(index, out);
    }
    out.push(brackets[1]);
}

fn write_member(name: &str, value: &Value, ty: &Type, out: &mut Vec<u8>) {
    write_string(name, out);
    out.push(b':');
    encode(value, ty, out);
}

fn write_string(text: &str, out: &mut Vec<u8>) {
    serde_json::to_writer(out, text).expect("writing to memory cannot fail");
}

fn read(reader: &mut JsonReader<'_>, ty: &Type) -> Result<Value> {
    match (reader.peek(), ty) {
        (Some(b'{'), Type::Struct(fields)) => read_row(reader, fields),
        (Some(b'{'), Type::Map(_, item)) => {
            let mut entries = Vec::new();
            reader.open(b'{')?;
            while let Some(key) = reader.next_name()? {
                entries.push(((*key).into(), read(reader, item)?));
            }
            Ok(Value::map(entries))
        }
        (Some(b'{'), Type::String) => Ok(reader.compact()?.into()),
        (Some(b'['), Type::Array(item)) => read_array(reader, item),
        (Some(b'['), Type::String) => Ok(read_array(reader, ty)?.to_string().into()),
        (Some(b'"'), _) if *ty != Type::Boolean => {
            let text = reader.string()?;
            scalar::parse(&text, ty).ok_or_else(|| DecodeError::mismatch(ty, &format!("\"{text}\"")))
        }
        _ => {
            let raw = reader.raw()?;
            parse_word(raw, ty).ok_or_else(|| DecodeError::mismatch(ty, raw))
        }
    }
}

fn read_array(reader: &mut JsonReader<'_>, item: &Type) -> Result<Value> {
    let mut items = Vec::new();
    reader.open(b'[')?;
    while reader.next_item()? {
        items.push(read(reader, item)?);
    }
    Ok(Value::Array(items.into()))
}

/// Reads a struct. A member fills the field of exactly its name, or else that of its name in upper case.
fn read_row(reader: &mut JsonReader<'_>, fields: &[RowColumn]) -> Result<Value> {
    let mut row = Value::row(fields.iter().map(|_| Value::Null));
    let values = row.items_mut();

    reader.open(b'{')?;
    while let Some(name) = reader.next_name()? {
        let exact = fields.iter().position(|field| field.name == name);
        let folded = || fields.iter().position(|field| is_upper_case_of(&field.name, &name));
        let Some(index) = exact.or_else(|| folded().filter(|index| values[*index].is_null())) else {
            reader.raw()?;
            continue;
        };
        let field = &fields[index];
        values[index] = read(reader, &field.ty).map_err(|error| error.in_field(&field.name))?;
    }
    Ok(row)
}

impl From<JsonError<'_>> for DecodeError {
    #[cold]
    fn from(error: JsonError<'_>) -> DecodeError {
        match error.problem {
            JsonProblem::TooDeep => DecodeError::TooDeep,
            _ => DecodeError::Json { at: error.at, text: excerpt(error.text) },
        }
    }
}

pub(super) fn is_upper_case_of(upper: &str, name: &str) -> bool {
    if name.is_ascii() {
        return upper.len() == name.len()
            && upper.bytes().eq(name.bytes().map(|byte| byte.to_ascii_uppercase()));
    }
    upper == name.to_uppercase()
}

/// Converts a number, a boolean or `null`. Integer types drop a fraction.
fn parse_word(word: &str, ty: &Type) -> Option<Value> {
    match (word, ty) {
        ("null", _) => Some(Value::Null),
        ("true" | "false", Type::Boolean) | (_, Type::String | Type::Double | Type::Decimal { .. }) => {
            scalar::parse(word, ty)
        }
        _ => scalar::from_integer(
            word.parse().ok().or_else(|| Some(Decimal::parse(word)?.whole() as i64))?,
            ty,
        ),
    }
}
