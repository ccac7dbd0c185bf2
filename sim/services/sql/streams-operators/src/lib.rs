//! Stream processing with the semantics of Kafka Streams, and without I/O.
//!
//! A [`StreamsBuilder`] makes a [`Plan`]. A [`Task`] runs one part of it on one partition: records go in, and
//! records and changelog writes come out. A [`TopologyDriver`] runs all parts in memory.
//!
//! ```
//! use trial_streams_operators::{Consumed, TopologyDriver, StreamsBuilder, Value, Windows, serdes};
//!
//! let builder = StreamsBuilder::new("trends");
//! builder
//!     .stream("posts", Consumed::with(serdes::string(), serdes::string()))
//!     .select_key(serdes::string(), |post| post.value.clone())
//!     .group_by_key()
//!     .windowed_by(Windows::tumbling(30_000).grace(5_000))
//!     .count()
//!     .materialized("tags");
//!
//! let mut driver = TopologyDriver::new(&builder.build()?);
//! driver.pipe("posts", Some(b"ada"), Some(b"#kafka"), 1_000)?;
//! driver.pipe("posts", Some(b"bob"), Some(b"#kafka"), 2_000)?;
//! assert_eq!(driver.scan("tags")[0].value, Value::BigInt(2));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Architecture invariant: a store changes only by applying a changelog write, so a restored store equals a
//! live one. Only the builder makes a plan.
//!
//! Architecture invariant: a plan's functions reach the clock only through `Record::context`. The journal
//! notes the time, so the audit can repeat it.
//!
//! A plan has only the operators that SQL needs. Unlike in Kafka Streams, `suppress` writes its changelog with each
//! update. A named filter, mapping or join of windows keeps them only as long as the aggregate does.

mod builder;
mod context;
mod driver;
pub mod format;
mod framing;
mod plan;
mod record;
pub mod serdes;
mod setting;
mod store;
mod task;
pub mod value;
mod window;

pub use builder::{
    Aggregation, Consumed, JoinKind, KGroupedStream, KGroupedTable, KStream, KTable, PlanError, Produced,
    StreamsBuilder,
};
pub use context::Context;
pub use driver::TopologyDriver;
pub use format::{Codec, DecodeError, Format, Subject};
pub use framing::{Framing, Header, KnownSchemas};
pub use plan::{
    NodeDescription, PartitionCounts, PartitionError, Plan, PlanTopic, StoreId, StoreSpec, SubTopology,
    TopicId, TopicKind,
};
pub use record::{Emitted, Position, Record, RecordError, Route, SourceRecord};
pub use serdes::{Serde, Serializer};
pub use setting::{COMPILER_SETTINGS, standard_setting_name};
pub use store::Store;
pub use task::{Counts, InvalidProgress, Progress, Task};
pub use value::{Decimal, RowColumn, Schema, Type, Value};
pub use window::{JoinWindows, Window, WindowKind, Windows};
