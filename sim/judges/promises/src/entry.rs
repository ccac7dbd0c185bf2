//! A record or a row, and the id by which it is matched.

use std::fmt;

use bytes::Bytes;
use serde_json::Value as Json;
use trial_sorted::SortedSet;

/// The part of a record that holds its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// A field of a JSON value. Dots lead into objects, as in `order.id`, and into strings that hold one.
    Field(String),
    /// The whole key.
    Key,
    /// The last header with this name.
    Header(String),
}

/// The position of a record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
}

/// A committed record, or a row of a database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// The id, if it has one.
    pub id: Option<String>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The names and values of the headers.
    pub headers: Vec<(Bytes, Bytes)>,
    /// The position; `None` for a row.
    pub place: Option<Place>,
}

/// The committed entries of one run. Those of one partition are in the order of their offsets.
#[derive(Clone, Debug, Default)]
pub struct Delivered {
    /// The inputs.
    pub inputs: Vec<Entry>,
    /// The outputs.
    pub outputs: Vec<Entry>,
    /// The ids of the inputs that the application had not committed past. It may still have been holding them back.
    pub unsettled: SortedSet<String>,
}

impl IdSource {
    /// Finds a record's id. The number 7 and the text "7" are the same id.
    pub fn find(
        &self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[(&[u8], &[u8])],
    ) -> Option<String> {
        match self {
            IdSource::Key => key.map(shown),
            IdSource::Header(name) => {
                headers.iter().rfind(|(header, _)| *header == name.as_bytes()).map(|(_, id)| shown(id))
            }
            IdSource::Field(path) => id_at(&serde_json::from_slice(value?).ok()?, path),
        }
    }
}

fn id_at(json: &Json, path: &str) -> Option<String> {
    match (json.get(path), json) {
        (Some(Json::String(text)), _) => Some(text.clone()),
        // Some JSON libraries read every number as a float, and write 7 back as 7.0.
        (Some(Json::Number(number)), _) => Some(number.to_string().trim_end_matches(".0").to_owned()),
        (Some(_), _) => None,
        // A log shipper wraps its input as text.
        (None, Json::String(text)) => id_at(&Json::Object(serde_json::from_str(text).ok()?), path),
        (None, _) => {
            let (name, rest) = path.split_once('.')?;
            id_at(json.get(name)?, rest)
        }
    }
}

impl Entry {
    /// The topic; `None` for a row.
    pub fn topic(&self) -> Option<&str> {
        self.place.as_ref().map(|place| place.topic.as_str())
    }

    /// Reads a line that lists a row. Its first field is its id and its key, and the rest is its value.
    pub fn of_row(line: &str) -> Option<Entry> {
        let line = line.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
        let is_separator = |c: char| c.is_whitespace() || matches!(c, ',' | ';' | '|');
        let (first, rest) =
            line.trim_start_matches(is_separator).split_once(is_separator).unwrap_or((line, ""));
        let id = first.trim_matches(['"', '\'', '(', ')']);

        (!id.is_empty()).then(|| Entry {
            id: Some(id.to_owned()),
            key: Some(Bytes::copy_from_slice(id.as_bytes())),
            value: Some(Bytes::copy_from_slice(rest.trim_start_matches(is_separator).as_bytes())),
            ..Entry::default()
        })
    }
}

/// Shows a key or a value for people: as text if it is text, and otherwise in hexadecimal.
pub fn shown(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains(|c: char| c.is_control() && !c.is_whitespace()) => text.to_owned(),
        _ => bytes.iter().fold("0x".to_owned(), |hex, byte| format!("{hex}{byte:02x}")),
    }
}

/// Like [`shown`], for part of a sentence.
pub(crate) fn excerpt(bytes: Option<&[u8]>) -> String {
    const LENGTH_MAX: usize = 100;
    let text = bytes.map_or("null".to_owned(), |bytes| shown(&bytes[..bytes.len().min(4096)]));
    match text.char_indices().nth(LENGTH_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "key {}, value {}", excerpt(self.key.as_deref()), excerpt(self.value.as_deref()))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}@{}", self.topic, self.partition, self.offset)
    }
}

impl fmt::Display for IdSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IdSource::Field(path) => write!(f, "the JSON field `{path}`"),
            IdSource::Key => f.write_str("the key"),
            IdSource::Header(name) => write!(f, "the header `{name}`"),
        }
    }
}
