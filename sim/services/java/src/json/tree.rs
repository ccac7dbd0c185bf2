//! A JSON value in memory.

use std::fmt::{self, Write};

use indexmap::IndexMap;

use super::{JsonError, JsonProblem, JsonReader};

/// The members of an object, in their order.
pub type Object = IndexMap<String, Json>;

/// A JSON value. A number keeps its spelling.
#[allow(missing_docs, reason = "JSON's own kinds")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Json {
    Null,
    Bool(bool),
    Number(String),
    String(String),
    Array(Vec<Json>),
    Object(Object),
}

impl Json {
    /// Reads a text that is one value. Of two equal keys the later wins.
    pub fn parse(text: &str) -> Result<Json, JsonError<'_>> {
        read_all(JsonReader::new(text))
    }

    /// Like [`Json::parse`], but skips comments, as Avro's parser of schemas does.
    pub fn parse_with_comments(text: &str) -> Result<Json, JsonError<'_>> {
        read_all(JsonReader::with_comments(text))
    }

    /// Makes an object.
    pub fn object<const N: usize>(members: [(&str, Json); N]) -> Json {
        Json::Object(members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    /// Makes a number.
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

    /// Returns the text of a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Json::String(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the items of an array.
    pub fn as_array(&self) -> Option<&[Json]> {
        match self {
            Json::Array(items) => Some(items),
            _ => None,
        }
    }

    /// Returns the members of an object.
    pub fn as_object(&self) -> Option<&Object> {
        match self {
            Json::Object(object) => Some(object),
            _ => None,
        }
    }

    /// Returns a number, if it fits `T`.
    pub fn as_number<T: std::str::FromStr>(&self) -> Option<T> {
        match self {
            Json::Number(text) => text.parse().ok(),
            _ => None,
        }
    }

    /// Calls `change` for every value, the innermost first.
    pub fn change_each(&mut self, change: &dyn Fn(&mut Json)) {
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

/// Writes the value without white space.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let comma = |index| if index == 0 { "" } else { "," };
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => value.fmt(f),
            Json::Number(text) => f.write_str(text),
            Json::String(text) => Quoted(text).fmt(f),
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
                    write!(f, "{}{}:{value}", comma(index), Quoted(key))?;
                }
                f.write_str("}")
            }
        }
    }
}

/// Prints a text as a JSON string, with Jackson's escapes.
pub struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        for c in self.0.chars() {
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
}

fn read_all(mut reader: JsonReader<'_>) -> Result<Json, JsonError<'_>> {
    let value = read(&mut reader)?;
    if reader.peek().is_some() { Err(reader.error(JsonProblem::TrailingText)) } else { Ok(value) }
}

fn read<'a>(reader: &mut JsonReader<'a>) -> Result<Json, JsonError<'a>> {
    let first = reader.peek();
    let no_value = reader.error(JsonProblem::NoValue);

    Ok(match first {
        Some(b'"') => Json::String(reader.string()?.into_owned()),
        Some(b'[') => {
            let mut items = Vec::new();
            reader.open(b'[')?;
            while reader.next_item()? {
                items.push(read(reader)?);
            }
            Json::Array(items)
        }
        Some(b'{') => {
            let mut object = Object::new();
            reader.open(b'{')?;
            while let Some(name) = reader.next_name()? {
                object.insert(name.into_owned(), read(reader)?);
            }
            Json::Object(object)
        }
        _ => match reader.raw()? {
            "null" => Json::Null,
            "true" => Json::Bool(true),
            "false" => Json::Bool(false),
            // Jackson reads 1e999 as infinity. Code that computes with a tree's numbers expects finite ones.
            number if number.parse().is_ok_and(f64::is_finite) => Json::Number(number.to_owned()),
            _ => return Err(no_value),
        },
    })
}
