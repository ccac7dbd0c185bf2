//! The nodes of a plan. Each owns at most one store; other nodes reach that store through its owner.

use std::sync::Arc;

use crate::serdes::KeyFormat;
use crate::{
    Aggregation, Consumed, JoinKind, JoinWindows, Produced, Record, StoreId, TopicId, Value, Windows,
};

pub(crate) type NodeId = usize;
pub(crate) type Function<T> = Arc<dyn Fn(&Record) -> T + Send + Sync>;
pub(crate) type Joiner = Arc<dyn Fn(&Record, &Value) -> Value + Send + Sync>;

pub(crate) struct Node {
    pub operator: Operator,
    /// The parent of a repartition topic's source is that topic's sink.
    pub parents: Vec<NodeId>,
    /// The nodes that get its records, in this order.
    pub children: Vec<NodeId>,
    /// The format of the keys that it forwards.
    pub key: KeyFormat,
    pub store: Option<StoreId>,
    /// Set on a table whose updates carry the previous value. As in Kafka, this decides which tombstones
    /// filters and joins drop.
    pub sends_old_values: bool,
    pub notes: Vec<String>,
}

pub(crate) enum Operator {
    Source {
        topic: TopicId,
        consumed: Consumed,
    },
    Sink {
        topic: TopicId,
        produced: Produced,
        mode: SinkMode,
    },
    PassThrough,
    Filter(Function<bool>),
    MapValues(Function<Value>),
    FlatMapValues(Function<Vec<Value>>),
    Map(Function<(Value, Value)>),
    FlatMap(Function<Vec<(Value, Value)>>),
    Aggregate(Aggregation),
    WindowedAggregate(Aggregation, Windows),
    /// One side of a join between streams.
    StreamJoin(Side, StreamJoin),
    /// Joins a stream with a table.
    LookupJoin(Join),
    ToTable,
    TableFilter(Function<bool>),
    TableMapValues(Function<Value>),
    /// Forwards rows of a value to add and a value to subtract, for `TableAggregate`.
    TableGroupBy(Function<(Value, Value)>),
    TableAggregate(Aggregation),
    TableJoin(Side, Join),
    /// The table that both sides of a `TableJoin` update.
    JoinedTable(Join),
    /// Releases a window's last update `wait_ms` after its end.
    Suppress {
        wait_ms: i64,
    },
    ForeignKey(ForeignKeyStage),
}

impl Operator {
    /// Returns the node whose state it reads, if no edge connects the two.
    pub fn looks_up(&self) -> Option<NodeId> {
        match self {
            Self::LookupJoin(join) => Some(join.right),
            Self::ForeignKey(ForeignKeyStage::Resolve(join)) => Some(join.left),
            _ => None,
        }
    }

    /// Tells whether it is a join that lets records without a key through (KIP-962).
    pub fn accepts_null_keys(&self) -> bool {
        match self {
            Self::LookupJoin(join) | Self::StreamJoin(_, StreamJoin { join, .. }) => {
                join.kind != JoinKind::Inner
            }
            _ => false,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SinkMode {
    All,
    OnlyWithKey,
    /// Sends a foreign-key response to the partition that subscribed.
    ToSubscriber,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Left,
    Right,
}

impl Side {
    pub fn other(self) -> Self {
        self.pick(Self::Right, Self::Left)
    }

    pub fn pick<T>(self, left: T, right: T) -> T {
        match self {
            Self::Left => left,
            Self::Right => right,
        }
    }
}

#[derive(Clone)]
pub(crate) struct Join {
    pub left: NodeId,
    pub right: NodeId,
    pub kind: JoinKind,
    pub joiner: Joiner,
}

impl Join {
    pub fn node(&self, side: Side) -> NodeId {
        side.pick(self.left, self.right)
    }

    /// Tells whether a record of `side` has a result without a partner.
    pub fn keeps(&self, side: Side) -> bool {
        side.pick(self.kind != JoinKind::Inner, self.kind == JoinKind::Outer)
    }

    /// Joins a record of `side` with a value of the other side. Returns null if a required side is null.
    pub fn apply(&self, side: Side, record: &Record, partner: &Value) -> Value {
        let has_result = match (record.value.is_null(), partner.is_null()) {
            (false, false) => true,
            (false, true) => self.keeps(side),
            (true, false) => self.keeps(side.other()),
            (true, true) => false,
        };
        match side {
            _ if !has_result => Value::Null,
            Side::Left => (self.joiner)(record, partner),
            Side::Right => (self.joiner)(&record.with_value(partner.clone()), &record.value),
        }
    }
}

#[derive(Clone)]
pub(crate) struct StreamJoin {
    /// Its nodes are the two sides, each with the store of its recent records.
    pub join: Join,
    pub windows: JoinWindows,
    /// The child of both sides. It owns their clock and the store of records without a partner.
    pub merge: NodeId,
}

/// The stages of a foreign-key join (KIP-213).
pub(crate) enum ForeignKeyStage {
    /// Sends a left row's interest to the task of its foreign key.
    Subscribe { kind: JoinKind, foreign_key: Function<Value> },
    /// Stores that interest and answers with the right row.
    Register { right: NodeId },
    /// Answers all subscribers again when a right row changes.
    Notify { register: NodeId },
    /// Joins an answer with the left row, unless that has changed since.
    Resolve(Join),
}
