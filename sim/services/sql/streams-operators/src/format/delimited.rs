//! The `DELIMITED` format. It quotes the same fields as ksqlDB, so that keys hash to the same partitions.

use std::borrow::Cow;

use super::{DecodeError, scalar};
use crate::value::{Type, Value};

pub(super) fn decode(line: &str, delimiter: char, ty: &Type) -> Result<Value, DecodeError> {
    let fields = split(line, delimiter)?;
    let expected = ty.fields().len().max(1);
    if fields.len() != expected {
        return Err(DecodeError::FieldCount { expected, found: fields.len() });
    }
    let Type::Struct(columns) = ty else { return parse(&fields[0], ty) };
    let values = fields.iter().zip(columns.iter());
    let values =
        values.map(|(text, column)| parse(text, &column.ty).map_err(|error| error.in_field(&column.name)));
    Ok(Value::Struct(values.collect::<Result<_, _>>()?))
}

fn parse(text: &str, ty: &Type) -> Result<Value, DecodeError> {
    if text.is_empty() {
        return Ok(Value::Null);
    }
    scalar::parse(text, ty).ok_or_else(|| DecodeError::mismatch(ty, text))
}

fn split(mut rest: &str, delimiter: char) -> Result<Vec<Cow<'_, str>>, DecodeError> {
    let mut fields = Vec::new();
    let mut more = !rest.is_empty();
    while more {
        let quoted = rest.starts_with('"').then(|| take_quoted(&mut rest)).transpose()?;
        let (plain, after) = rest.split_at(rest.find([delimiter, '\r', '\n']).unwrap_or(rest.len()));
        if quoted.is_some() && !plain.trim().is_empty() {
            return Err(DecodeError::Quote);
        }
        fields.push(quoted.map_or(Cow::Borrowed(plain), Cow::Owned));
        more = after.starts_with(delimiter);
        rest = after.strip_prefix(delimiter).unwrap_or_default();
    }
    Ok(fields)
}

fn take_quoted(rest: &mut &str) -> Result<String, DecodeError> {
    let mut parts = Vec::new();
    while let Some(inside) = rest.strip_prefix('"') {
        let (part, after) = inside.split_once('"').ok_or(DecodeError::Quote)?;
        parts.push(part);
        *rest = after;
    }
    Ok(parts.join("\""))
}

pub(super) fn encode(value: &Value, delimiter: char, out: &mut Vec<u8>) {
    let fields = if let Value::Struct(fields) = value { fields } else { std::slice::from_ref(value) };
    for (index, field) in fields.iter().enumerate() {
        if index > 0 {
            out.extend_from_slice(delimiter.encode_utf8(&mut [0; 4]).as_bytes());
        }
        if field.is_null() {
            continue;
        }
        let start = out.len();
        scalar::write(field, out);
        let text = String::from_utf8_lossy(&out[start..]);
        if needs_quotes(&text, delimiter)
            || (index == 0 && !text.starts_with(|c: char| c.is_ascii_alphanumeric()))
        {
            let quoted = format!("\"{}\"", text.replace('"', "\"\""));
            out.truncate(start);
            out.extend_from_slice(quoted.as_bytes());
        }
    }
}

fn needs_quotes(text: &str, delimiter: char) -> bool {
    text.starts_with(|c| c <= '#')
        || text.ends_with(|c| c <= ' ')
        || text.contains([delimiter, '"', '\r', '\n'])
}
