//! Conversion between values and the bytes of keys and values.

use std::fmt::Debug;
use std::sync::Arc;

use smallvec::SmallVec;

use crate::{Codec, KnownSchemas, Record, Value, Window, WindowKind};

/// Encodes and decodes keys or values. Null never reaches it. Errors are sentences for the user.
pub trait Serializer: Debug + Send + Sync {
    /// Appends the bytes of `value`.
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), String>;
    /// Reads one value from all of `bytes`.
    fn decode(&self, bytes: &[u8]) -> Result<Value, String>;
    /// Tells whether a sink writes `value` as null, because the format has no bytes for it.
    fn writes_null(&self, _value: &Value) -> bool {
        false
    }
    /// Returns the codec for the user's topics, if their bytes depend on a schema. The other methods then serve only
    /// stores and internal topics.
    fn with_schema(&self) -> Option<&Codec> {
        None
    }
}

/// Encodes a value. `schemas` is given for the user's topics only.
pub(crate) fn encode(
    serde: &Serde,
    value: &Value,
    schemas: Option<&KnownSchemas>,
    out: &mut Vec<u8>,
) -> Result<(), String> {
    match schemas.and_then(|schemas| Some((serde.with_schema()?, schemas))) {
        Some((codec, schemas)) => codec.encode_external(value, schemas, out),
        None => serde.encode(value, out),
    }
}

/// A shared [`Serializer`].
pub type Serde = Arc<dyn Serializer>;

/// UTF-8 text, like Kafka's `Serdes.String()`.
pub fn string() -> Serde {
    Arc::new(Builtin::String)
}

/// Eight big-endian bytes, like Kafka's `Serdes.Long()`.
pub fn long() -> Serde {
    Arc::new(Builtin::Long)
}

/// Trial's lossless form of any value, which stores and repartition topics use.
pub fn native() -> Serde {
    Arc::new(Builtin::Native)
}

#[derive(Debug)]
enum Builtin {
    String,
    Long,
    Native,
}

impl Serializer for Builtin {
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        let is_not = |expected| format!("`{value}` is not {expected}; choose another serde");
        match self {
            Self::String => out.extend(value.as_str().ok_or_else(|| is_not("a string"))?.as_bytes()),
            Self::Long => out.extend(value.as_i64().ok_or_else(|| is_not("an integer"))?.to_be_bytes()),
            Self::Native => value.encode(out),
        }
        Ok(())
    }

    fn decode(&self, mut bytes: &[u8]) -> Result<Value, String> {
        match self {
            Self::String => Ok(Value::from(&*String::from_utf8_lossy(bytes))),
            Self::Long => match bytes.try_into() {
                Ok(bytes) => Ok(i64::from_be_bytes(bytes).into()),
                Err(_) => Err(format!("a long has 8 bytes, not {}", bytes.len())),
            },
            Self::Native => Value::decode(&mut bytes).map_err(|error| error.to_string()),
        }
    }
}

/// Owned bytes. Most keys and many values are short enough to need no allocation.
pub(crate) type Blob = SmallVec<u8, 24>;

/// Joins the parts of a composite key.
pub(crate) fn concat(parts: &[&[u8]]) -> Blob {
    let mut joined = Blob::new();
    for part in parts {
        joined.extend(*part);
    }
    joined
}

/// Reads the big-endian time that `bytes` start with.
pub(crate) fn leading_time(bytes: &[u8]) -> Option<i64> {
    bytes.first_chunk().copied().map(i64::from_be_bytes)
}

/// The encoding of a key, followed by its window if it has one.
#[derive(Clone, Debug)]
pub(crate) struct KeyFormat {
    pub serde: Serde,
    pub window: Option<WindowKind>,
}

impl KeyFormat {
    pub fn plain(serde: Serde) -> Self {
        Self { serde, window: None }
    }

    pub fn window_bytes(&self) -> usize {
        self.window.map_or(0, WindowKind::suffix_bytes)
    }

    pub fn encode(
        &self,
        record: &Record,
        schemas: Option<&KnownSchemas>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        encode(&self.serde, &record.key, schemas, out)?;
        if let Some(kind) = self.window {
            kind.encode(record.window.ok_or("the key has no window")?, out);
        }
        Ok(())
    }

    pub fn decode(&self, bytes: &[u8]) -> Result<(Value, Option<Window>), String> {
        let (key, window) = self.split(bytes)?;
        Ok((self.serde.decode(key)?, window))
    }

    pub fn split<'a>(&self, bytes: &'a [u8]) -> Result<(&'a [u8], Option<Window>), String> {
        let Some(kind) = self.window else { return Ok((bytes, None)) };
        let (key, window) = kind.split(bytes).ok_or("it is too short to end with a window")?;
        Ok((key, Some(window)))
    }
}
