//! A source's position in the system that it reads.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::Value;

/// The last committed offset of each partition of one connector.
pub type SourceOffsets = BTreeMap<SourcePartition, SourceOffset>;

/// A part of a source that has its own offset, such as a table. Make it once and clone it for each record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SourcePartition(Arc<str>);

impl SourcePartition {
    /// Takes a JSON object.
    pub fn new(value: &Value) -> SourcePartition {
        SourcePartition(value.to_string().into())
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

/// Prints compact JSON with sorted keys.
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
