//! The keys and values of records, and their types.

mod binary;
mod decimal;
mod text;
mod types;

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use trial_sorted::SortedMap;

pub use decimal::{Decimal, Rounding};
pub use types::{RowColumn, Schema, Type};

/// Milliseconds in a day.
pub const DAY_MS: i64 = 86_400_000;

/// A key, a value, or a part of one. Cloning never allocates. The order is total: by variant, then by content.
#[derive(Clone, Debug, Default)]
pub enum Value {
    /// SQL's `NULL`, a missing key, or a tombstone.
    #[default]
    Null,
    /// True or false.
    Boolean(bool),
    /// A 32-bit integer.
    Int(i32),
    /// A 64-bit integer.
    BigInt(i64),
    /// A floating-point number.
    Double(f64),
    /// An exact decimal number.
    Decimal(Decimal),
    /// Text.
    String(Arc<str>),
    /// Raw bytes.
    Bytes(Arc<[u8]>),
    /// Milliseconds since 1970, in UTC.
    Timestamp(i64),
    /// Days since 1970.
    Date(i32),
    /// Milliseconds since midnight.
    Time(i32),
    /// Items of one type.
    Array(Arc<[Value]>),
    /// Entries, sorted by their distinct keys; see [`Value::map`].
    Map(Arc<[(Value, Value)]>),
    /// The fields of a struct or row. Their names are in its [`Type`].
    Struct(Arc<[Value]>),
}

impl Value {
    /// Builds a struct.
    pub fn row(fields: impl IntoIterator<Item = Value>) -> Value {
        Value::Struct(fields.into_iter().collect())
    }

    /// Builds an array.
    pub fn array(items: impl IntoIterator<Item = Value>) -> Value {
        Value::Array(items.into_iter().collect())
    }

    /// Builds a map. The last entry of a key wins.
    pub fn map(entries: Vec<(Value, Value)>) -> Value {
        let mut sorted = SortedMap::new();
        sorted.extend(entries);
        Value::Map(sorted.into_iter().collect())
    }

    /// Tells whether this is `NULL`.
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    /// Tells whether this is the boolean `true`.
    pub fn is_true(&self) -> bool {
        matches!(self, Value::Boolean(true))
    }

    /// Returns an integer, or the number behind a timestamp, date or time.
    pub fn as_i64(&self) -> Option<i64> {
        match *self {
            Value::Int(n) | Value::Date(n) | Value::Time(n) => Some(n.into()),
            Value::BigInt(n) | Value::Timestamp(n) => Some(n),
            _ => None,
        }
    }

    /// Returns the double nearest to a number of any type.
    pub fn as_f64(&self) -> Option<f64> {
        match self {
            Value::Double(x) => Some(*x),
            Value::Decimal(decimal) => Some(decimal.to_f64()),
            _ => self.as_i64().map(|n| n as f64),
        }
    }

    /// Returns the text of a string.
    pub fn as_str(&self) -> Option<&str> {
        if let Value::String(text) = self { Some(text) } else { None }
    }

    /// Returns the items of an array or the fields of a struct. Other values have none.
    pub fn items(&self) -> &[Value] {
        if let Value::Array(items) | Value::Struct(items) = self { items } else { &[] }
    }

    /// Returns [`Value::items`] for changing, after copying them if they are shared.
    pub fn items_mut(&mut self) -> &mut [Value] {
        if let Value::Array(items) | Value::Struct(items) = self { Arc::make_mut(items) } else { &mut [] }
    }

    /// Returns the entries of a map. Other values have none.
    pub fn entries(&self) -> &[(Value, Value)] {
        if let Value::Map(entries) = self { entries } else { &[] }
    }

    /// Returns one of [`Value::items`], or `NULL`.
    pub fn field(&self, index: usize) -> &Value {
        self.items().get(index).unwrap_or(&Value::Null)
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        use Value::*;
        match (self, other) {
            (Int(a), Int(b)) | (Date(a), Date(b)) | (Time(a), Time(b)) => a.cmp(b),
            (BigInt(a), BigInt(b)) | (Timestamp(a), Timestamp(b)) => a.cmp(b),
            (Double(a), Double(b)) => canonical(*a).total_cmp(&canonical(*b)),
            (Decimal(a), Decimal(b)) => a.cmp(b),
            (String(a), String(b)) => a.cmp(b),
            (Bytes(a), Bytes(b)) => a.cmp(b),
            (Array(a), Array(b)) | (Struct(a), Struct(b)) => a.cmp(b),
            (Map(a), Map(b)) => a.cmp(b),
            _ => self.tag().cmp(&other.tag()),
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Value {}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.tag().hash(state);
        match self {
            Value::Double(x) => canonical(*x).to_bits().hash(state),
            Value::Decimal(decimal) => decimal.whole().hash(state),
            Value::String(text) => text.hash(state),
            Value::Bytes(bytes) => bytes.hash(state),
            Value::Array(items) | Value::Struct(items) => items.hash(state),
            Value::Map(entries) => entries.hash(state),
            _ => self.as_i64().hash(state),
        }
    }
}

/// Maps every NaN to Java's, because processors differ in the one they produce.
pub(crate) fn canonical(x: f64) -> f64 {
    if x.is_nan() { f64::from_bits(0x7ff8 << 48) } else { x }
}

macro_rules! conversions {
    ($($from:ty => $variant:ident),*) => {$(
        impl From<$from> for Value {
            fn from(value: $from) -> Value {
                Value::$variant(value.into())
            }
        }
    )*};
}

conversions!(bool => Boolean, i32 => Int, i64 => BigInt, f64 => Double, Decimal => Decimal);
conversions!(&str => String, String => String, &[u8] => Bytes, Vec<u8> => Bytes);

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}
