//! The arguments of the builder's methods.

use std::sync::Arc;

use crate::plan::operator::Function;
use crate::serdes::KeyFormat;
use crate::{Header, Position, Record, Serde, Value, WindowKind};

type Preparer = Arc<dyn Fn(&mut Record, Position) -> Result<(), String> + Send + Sync>;
type HeaderReader = Arc<dyn Fn(&mut Record, &[Header]) + Send + Sync>;
type Fold = Arc<dyn Fn(&Record, &mut Value) + Send + Sync>;
type Merger = Arc<dyn Fn(&mut Value, Value) + Send + Sync>;

/// The way to read a source topic.
#[derive(Clone)]
pub struct Consumed {
    pub(crate) key: KeyFormat,
    pub(crate) value: Serde,
    pub(crate) headers: Option<HeaderReader>,
    pub(crate) prepare: Option<Preparer>,
}

impl Consumed {
    /// Decodes keys and values with these serdes.
    pub fn with(key: Serde, value: Serde) -> Self {
        Self { key: KeyFormat::plain(key), value, headers: None, prepare: None }
    }

    /// Expects a window after each key.
    pub fn windowed(mut self, kind: WindowKind) -> Self {
        self.key.window = Some(kind);
        self
    }

    /// Lets `read` add something of the headers to each decoded record, before it is prepared.
    pub fn headers(self, read: impl Fn(&mut Record, &[Header]) + Send + Sync + 'static) -> Self {
        Self { headers: Some(Arc::new(read)), ..self }
    }

    /// Edits each decoded record, tombstones included; for example, to take its timestamp from a field.
    /// An error makes the record undecodable.
    pub fn prepare(
        self,
        prepare: impl Fn(&mut Record, Position) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        Self { prepare: Some(Arc::new(prepare)), ..self }
    }
}

/// The way to write a sink topic.
#[derive(Clone)]
pub struct Produced {
    pub(crate) key: Serde,
    pub(crate) value: Serde,
    pub(crate) timestamp: Option<Function<Option<i64>>>,
    pub(crate) projection: Option<Function<Value>>,
}

impl Produced {
    /// Encodes keys and values with these serdes. A window is appended to its key.
    pub fn with(key: Serde, value: Serde) -> Self {
        Self { key, value, timestamp: None, projection: None }
    }

    /// Chooses the timestamp to write. `None` keeps the record's own.
    pub fn timestamp(self, timestamp: impl Fn(&Record) -> Option<i64> + Send + Sync + 'static) -> Self {
        Self { timestamp: Some(Arc::new(timestamp)), ..self }
    }

    /// Chooses the value to write, after the timestamp was chosen. Tombstones stay as they are.
    pub fn value(self, projection: impl Fn(&Record) -> Value + Send + Sync + 'static) -> Self {
        Self { projection: Some(Arc::new(projection)), ..self }
    }
}

/// The treatment of records without a join partner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    /// They have no result.
    Inner,
    /// Left records are joined with null.
    Left,
    /// Records of both sides are joined with null.
    Outer,
}

/// The functions that fold a group's records into one value.
#[derive(Clone)]
pub struct Aggregation {
    pub(crate) initial: Value,
    pub(crate) adder: Fold,
    pub(crate) subtractor: Option<Fold>,
    pub(crate) merger: Option<Merger>,
}

impl Aggregation {
    /// Starts each group at `initial` and adds each record. A null result deletes the group.
    pub fn new(initial: Value, adder: impl Fn(&Record, &mut Value) + Send + Sync + 'static) -> Self {
        Self { initial, adder: Arc::new(adder), subtractor: None, merger: None }
    }

    /// Takes a replaced row out again. Aggregates of tables need this.
    pub fn subtractor(self, subtractor: impl Fn(&Record, &mut Value) + Send + Sync + 'static) -> Self {
        Self { subtractor: Some(Arc::new(subtractor)), ..self }
    }

    /// Adds a later session's aggregate. Session windows need this.
    pub fn merger(self, merger: impl Fn(&mut Value, Value) + Send + Sync + 'static) -> Self {
        Self { merger: Some(Arc::new(merger)), ..self }
    }

    pub(super) fn count() -> Self {
        fn add(count: &mut Value, amount: i64) {
            *count = count.as_i64().unwrap_or(0).wrapping_add(amount).into();
        }
        Self::new(0_i64.into(), |_, count| add(count, 1))
            .subtractor(|_, count| add(count, -1))
            .merger(|count, other| add(count, other.as_i64().unwrap_or(0)))
    }
}
