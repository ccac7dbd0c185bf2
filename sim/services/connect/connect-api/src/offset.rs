//! A source's position in the system that it reads.

use std::fmt;
use std::sync::Arc;

use serde_json::Value;
use trial_sorted::{Sort, SortedMap};

/// The last committed offset of each partition of one connector.
pub type SourceOffsets = SortedMap<SourcePartition, SourceOffset>;

/// A part of a source that has its own offset, such as a table. Make it once and clone it for each record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SourcePartition(Arc<str>);

impl SourcePartition {
    /// Takes a JSON object.
    pub fn new(value: &Value) -> SourcePartition {
        let Value::Object(fields) = value else { return SourcePartition(value.to_string().into()) };

        // Real workers find an offset by the bytes of its key, which they write from a `HashMap`.
        let mut fields: Vec<_> = fields.iter().collect();
        fields.stable_sort_by_key(|(name, _)| java_bucket(name));
        let fields: Vec<_> =
            fields.iter().map(|(name, value)| format!("{}:{value}", Value::from(name.as_str()))).collect();
        SourcePartition(format!("{{{}}}", fields.join(",")).into())
    }

    /// Returns the JSON object.
    pub fn to_value(&self) -> Value {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// Returns its key in the offsets topic: `["CONNECTOR",{...}]`.
    pub fn key(&self, connector: &str) -> String {
        format!("[{},{}]", Value::from(connector), self.0)
    }
}

/// Returns the bucket of a string in a Java `HashMap` of up to 12 entries.
fn java_bucket(name: &str) -> u32 {
    let hash = name.encode_utf16().fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    (hash ^ (hash >> 16)) % 16
}

/// Prints compact JSON.
impl fmt::Display for SourcePartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A position in a [`SourcePartition`]: a JSON object.
#[derive(Clone, Debug)]
pub enum SourceOffset {
    /// An object with one number, such as `{"offset":7}`. It needs no allocation.
    Number(&'static str, i64),
    /// Any object. Stored offsets have this form.
    Json(Arc<Value>),
}

impl SourceOffset {
    /// Takes a JSON object.
    pub fn new(value: Value) -> SourceOffset {
        SourceOffset::Json(Arc::new(value))
    }

    /// Returns the JSON object.
    pub fn to_value(&self) -> Value {
        match self {
            SourceOffset::Number(name, number) => Value::from_iter([(*name, *number)]),
            SourceOffset::Json(value) => Value::clone(value),
        }
    }

    /// Returns a field that is a whole number.
    pub fn number(&self, field: &str) -> Option<i64> {
        match self {
            SourceOffset::Number(name, number) => (*name == field).then_some(*number),
            SourceOffset::Json(value) => value.get(field)?.as_i64(),
        }
    }
}

impl PartialEq for SourceOffset {
    fn eq(&self, other: &SourceOffset) -> bool {
        self.to_value() == other.to_value()
    }
}

impl Eq for SourceOffset {}

/// Prints its value in the offsets topic.
impl fmt::Display for SourceOffset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_value().fmt(f)
    }
}
