//! JSON that keeps the order of its keys and the spelling of its numbers.
//!
//! Both are part of a schema's identity in a registry. `serde_json` keeps them only with features that would
//! change every other crate of the workspace.

use std::fmt;

use indexmap::IndexMap;

use crate::{Limit, RecordError, SchemaError};

pub(crate) type Object = IndexMap<String, Json>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    Number(String),
    String(String),
    Array(Vec<Json>),
    Object(Object),
}

impl Json {
    /// Reads one value. Comments are skipped, as in Avro's Java parser, and of two equal keys the later wins.
    pub fn parse(text: &str) -> Result<Json, SchemaError> {
        Reader { text, at: 0, is_schema: true }.whole()
    }

    /// Reads the value of a record, which cannot have comments.
    pub fn parse_record(bytes: &[u8]) -> Result<Json, RecordError> {
        let text = str::from_utf8(bytes).map_err(|_| RecordError::damaged("the text is not UTF-8"))?;
        Reader { text, at: 0, is_schema: false }.whole().map_err(|error| match error {
            SchemaError::Limit(limit) => RecordError::damaged(format!("the JSON {limit}")),
            error => RecordError::damaged(error),
        })
    }

    pub fn object<const N: usize>(members: [(&str, Json); N]) -> Json {
        Json::Object(members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    pub fn number(number: impl ToString) -> Json {
        Json::Number(number.to_string())
    }

    /// Adds a member to an object.
    pub fn with(mut self, key: &str, value: impl Into<Json>) -> Json {
        if let Json::Object(object) = &mut self {
            object.insert(key.to_owned(), value.into());
        }
        self
    }

    pub fn as_str(&self) -> Option<&str> {
        match self {
            Json::String(text) => Some(text),
            _ => None,
        }
    }

    pub fn as_array(&self) -> Option<&[Json]> {
        match self {
            Json::Array(items) => Some(items),
            _ => None,
        }
    }

    pub fn as_object(&self) -> Option<&Object> {
        match self {
            Json::Object(object) => Some(object),
            _ => None,
        }
    }

    pub fn as_number<T: std::str::FromStr>(&self) -> Option<T> {
        match self {
            Json::Number(text) => text.parse().ok(),
            _ => None,
        }
    }

    /// Calls `change` for every value, the innermost first.
    pub fn change_each(&mut self, change: &impl Fn(&mut Json)) {
        match self {
            Json::Array(items) => items.iter_mut().for_each(|item| item.change_each(change)),
            Json::Object(object) => object.values_mut().for_each(|value| value.change_each(change)),
            _ => {}
        }
        change(self);
    }

    /// Sorts the keys of all objects.
    pub fn sort(&mut self) {
        self.change_each(&|value| {
            if let Json::Object(object) = value {
                object.sort_unstable_keys();
            }
        });
    }
}

impl From<&str> for Json {
    fn from(text: &str) -> Json {
        Json::String(text.to_owned())
    }
}

/// Writes the value without white space, and escapes as Jackson does.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let comma = |index| if index == 0 { "" } else { "," };
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => value.fmt(f),
            Json::Number(text) => f.write_str(text),
            Json::String(text) => write_string(f, text),
            Json::Array(items) => {
                f.write_str("[")?;
                for (index, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", comma(index))?;
                }
                f.write_str("]")
            }
            Json::Object(object) => {
                f.write_str("{")?;
                for (index, (key, value)) in object.iter().enumerate() {
                    f.write_str(comma(index))?;
                    write_string(f, key)?;
                    write!(f, ":{value}")?;
                }
                f.write_str("}")
            }
        }
    }
}

fn write_string(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    use fmt::Write;

    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' | '\\' => write!(f, "\\{c}")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            '\u{8}' => f.write_str("\\b")?,
            '\u{c}' => f.write_str("\\f")?,
            '\0'..' ' => write!(f, "\\u{:04X}", u32::from(c))?,
            _ => f.write_char(c)?,
        }
    }
    f.write_char('"')
}

struct Reader<'a> {
    text: &'a str,
    at: usize,
    is_schema: bool,
}

impl<'a> Reader<'a> {
    fn whole(mut self) -> Result<Json, SchemaError> {
        let value = self.value(0)?;
        match self.peek() {
            None => Ok(value),
            Some(_) if self.is_schema => Err(self.error("expected the end of the schema")),
            Some(_) => Err(self.error("expected the end of the record")),
        }
    }

    fn value(&mut self, depth: usize) -> Result<Json, SchemaError> {
        match self.peek() {
            Some(b'"') => self.string().map(Json::String),
            Some(b'[') => self.array(depth + 1),
            Some(b'{') => self.object(depth + 1),
            _ => self.word(),
        }
    }

    fn array(&mut self, depth: usize) -> Result<Json, SchemaError> {
        Limit::Depth.check(depth)?;
        self.at += 1;

        let mut items = Vec::new();
        while !self.take(b']') {
            if !items.is_empty() && !self.take(b',') {
                return Err(self.error("expected `,` or `]`"));
            }
            items.push(self.value(depth)?);
        }
        Ok(Json::Array(items))
    }

    fn object(&mut self, depth: usize) -> Result<Json, SchemaError> {
        Limit::Depth.check(depth)?;
        self.at += 1;

        let mut object = Object::new();
        while !self.take(b'}') {
            if !object.is_empty() && !self.take(b',') {
                return Err(self.error("expected `,` or `}`"));
            }
            if self.peek() != Some(b'"') {
                return Err(self.error("expected a key in double quotes"));
            }
            let key = self.string()?;
            if !self.take(b':') {
                return Err(self.error("expected `:`"));
            }
            object.insert(key, self.value(depth)?);
        }
        Ok(Json::Object(object))
    }

    fn string(&mut self) -> Result<String, SchemaError> {
        let mut strings = serde_json::Deserializer::from_str(self.rest()).into_iter();
        let Some(Ok(text)) = strings.next() else {
            return Err(self.error("this string is not closed on its line, or has an invalid escape"));
        };

        self.at += strings.byte_offset();
        Ok(text)
    }

    fn word(&mut self) -> Result<Json, SchemaError> {
        let length =
            self.rest().bytes().take_while(|b| b.is_ascii_alphanumeric() || b"+-.".contains(b)).count();
        let value = match &self.rest()[..length] {
            "null" => Json::Null,
            "true" => Json::Bool(true),
            "false" => Json::Bool(false),
            word if word.parse::<serde_json::Number>().is_ok() => Json::Number(word.to_owned()),
            _ => return Err(self.error("expected a JSON value")),
        };

        self.at += length;
        Ok(value)
    }

    fn take(&mut self, expected: u8) -> bool {
        let found = self.peek() == Some(expected);
        self.at += usize::from(found);
        found
    }

    /// Skips white space and comments, and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        loop {
            let rest = self.rest();
            self.at += match rest.as_bytes() {
                [b' ' | b'\t' | b'\r' | b'\n', ..] => 1,
                [b'/', b'/', ..] if self.is_schema => rest.find('\n').unwrap_or(rest.len()),
                [b'/', b'*', ..] if self.is_schema => {
                    rest[2..].find("*/").map_or(rest.len(), |length| length + 4)
                }
                bytes => return bytes.first().copied(),
            };
        }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn error(&self, reason: &str) -> SchemaError {
        SchemaError::syntax(self.text, self.at, reason)
    }
}
