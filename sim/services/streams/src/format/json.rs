//! The `JSON` format.
//!
//! The reader is our own because a `DECIMAL` needs every digit of a number, and a `STRING` column that holds an
//! object needs its members in order. `serde_json` keeps neither without features that change all its users.

use std::borrow::Cow;

use super::{DEPTH_MAX, DecodeError, excerpt, scalar};
use crate::value::{Decimal, RowColumn, Type, Value};

type Result<T> = std::result::Result<T, DecodeError>;

/// Decodes a document as a value of `ty`, with ksqlDB's coercions.
pub fn decode(text: &str, ty: &Type) -> Result<Value> {
    Reader::new(text).value(ty)
}

/// Splits an object into its names and the text of their values.
pub fn members(text: &str) -> Option<Vec<(Cow<'_, str>, &str)>> {
    let mut members = Vec::new();
    let read =
        Reader::new(text).object(&mut |reader, name| reader.raw().map(|raw| members.push((name, raw))));
    read.ok().map(|()| members)
}

/// Splits an array into the text of its elements.
pub fn elements(text: &str) -> Option<Vec<&str>> {
    let mut elements = Vec::new();
    let read = Reader::new(text).sequence(b"[]", &mut |reader| reader.raw().map(|raw| elements.push(raw)));
    read.ok().map(|()| elements)
}

/// Checks a document and removes its white space.
pub fn compact(text: &str) -> Option<String> {
    let mut reader = Reader::new(Reader::new(text).raw().ok()?);
    let mut out = String::new();
    while let Some(byte) = reader.peek() {
        if byte == b'"' {
            out.push_str(reader.raw().ok()?);
        } else {
            out.push(byte.into());
            reader.at += 1;
        }
    }
    Some(out)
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

struct Reader<'a> {
    text: &'a str,
    at: usize,
    depth: usize,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        Reader { text: text.strip_prefix('\u{feff}').unwrap_or(text), at: 0, depth: 0 }
    }

    fn value(&mut self, ty: &Type) -> Result<Value> {
        match (self.peek(), ty) {
            (Some(b'{'), Type::Struct(fields)) => self.row(fields),
            (Some(b'{'), Type::Map(_, item)) => {
                let mut entries = Vec::new();
                self.object(&mut |reader, key| {
                    reader.value(item).map(|value| entries.push(((*key).into(), value)))
                })?;
                Ok(Value::map(entries))
            }
            (Some(b'{'), Type::String) => Ok(compact(self.raw()?).into()),
            (Some(b'['), Type::Array(item)) => self.array(item),
            (Some(b'['), Type::String) => Ok(self.array(ty)?.to_string().into()),
            (Some(b'"'), _) if *ty != Type::Boolean => {
                let text = self.string()?;
                scalar::parse(&text, ty).ok_or_else(|| DecodeError::mismatch(ty, &format!("\"{text}\"")))
            }
            _ => {
                let raw = self.raw()?;
                parse_word(raw, ty).ok_or_else(|| DecodeError::mismatch(ty, raw))
            }
        }
    }

    fn array(&mut self, item: &Type) -> Result<Value> {
        let mut items = Vec::new();
        self.sequence(b"[]", &mut |reader| reader.value(item).map(|value| items.push(value)))?;
        Ok(Value::Array(items.into()))
    }

    /// Reads a struct. A member fills the field of exactly its name, or else that of its name in upper case.
    fn row(&mut self, fields: &[RowColumn]) -> Result<Value> {
        let mut row = Value::row(fields.iter().map(|_| Value::Null));
        let values = row.items_mut();
        self.object(&mut |reader, name| {
            let exact = fields.iter().position(|field| field.name == name);
            let folded = || fields.iter().position(|field| is_upper_case_of(&field.name, &name));
            let Some(index) = exact.or_else(|| folded().filter(|index| values[*index].is_null())) else {
                return reader.raw().map(drop);
            };
            let field = &fields[index];
            values[index] = reader.value(&field.ty).map_err(|error| error.in_field(&field.name))?;
            Ok(())
        })?;
        Ok(row)
    }

    /// Checks and skips a value, and returns its text.
    fn raw(&mut self) -> Result<&'a str> {
        let first = self.peek();
        let start = self.at;
        match first {
            Some(b'{') => self.object(&mut |reader, _| reader.raw().map(drop))?,
            Some(b'[') => self.sequence(b"[]", &mut |reader| reader.raw().map(drop))?,
            Some(b'"') => drop(self.string()?),
            _ => {
                let in_word = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.');
                let rest = &self.text[start..];
                let word = &rest[..rest.bytes().take_while(in_word).count()];
                if !is_number(word) && !matches!(word, "null" | "true" | "false") {
                    return Err(self.invalid());
                }
                self.at += word.len();
            }
        }
        Ok(&self.text[start..self.at])
    }

    fn object(&mut self, member: &mut dyn FnMut(&mut Self, Cow<'a, str>) -> Result<()>) -> Result<()> {
        self.sequence(b"{}", &mut |reader| {
            let name = reader.string()?;
            reader.expect(b':')?;
            member(reader, name)
        })
    }

    fn sequence(
        &mut self,
        brackets: &[u8; 2],
        element: &mut dyn FnMut(&mut Self) -> Result<()>,
    ) -> Result<()> {
        self.expect(brackets[0])?;
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(DecodeError::TooDeep);
        }
        if self.peek() != Some(brackets[1]) {
            element(self)?;
            while self.peek() == Some(b',') {
                self.at += 1;
                element(self)?;
            }
        }
        self.depth -= 1;
        self.expect(brackets[1])
    }

    fn string(&mut self) -> Result<Cow<'a, str>> {
        self.expect(b'"')?;
        let start = self.at;
        let mut end = self.at;
        let mut escaped = false;
        loop {
            match self.text.as_bytes().get(end) {
                Some(b'"') => break,
                Some(b'\\') => (end, escaped) = (end + 2, true),
                Some(_) => end += 1,
                None => return Err(self.invalid()),
            }
        }
        self.at = end + 1;
        if escaped {
            return serde_json::from_str(&self.text[start - 1..=end])
                .map(Cow::Owned)
                .map_err(|_| self.invalid());
        }
        Ok(Cow::Borrowed(&self.text[start..end]))
    }

    fn expect(&mut self, byte: u8) -> Result<()> {
        if self.peek() != Some(byte) {
            return Err(self.invalid());
        }
        self.at += 1;
        Ok(())
    }

    /// Skips white space and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        let bytes = self.text.as_bytes();
        while bytes.get(self.at)?.is_ascii_whitespace() {
            self.at += 1;
        }
        Some(bytes[self.at])
    }

    fn invalid(&self) -> DecodeError {
        DecodeError::Json { at: self.at, text: excerpt(self.text) }
    }
}

pub(super) fn is_upper_case_of(upper: &str, name: &str) -> bool {
    if name.is_ascii() {
        return upper.len() == name.len()
            && upper.bytes().eq(name.bytes().map(|byte| byte.to_ascii_uppercase()));
    }
    upper == name.to_uppercase()
}

fn is_number(word: &str) -> bool {
    let digits = word.strip_prefix('-').unwrap_or(word);
    digits.starts_with(|c: char| c.is_ascii_digit())
        && (digits.bytes().all(|byte| byte.is_ascii_digit()) || digits.parse::<f64>().is_ok())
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
