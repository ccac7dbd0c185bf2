//! Compiled statements, for the caller to carry out.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use trial_streams_operators::{Codec, Plan, RowColumn, Schema, Subject, Value, WindowKind};
use trial_text::format::counted;

use crate::catalog::TimestampColumn;
use crate::planner::{StateLayout, TableView};
use crate::{FinalResults, HeaderColumn, PullQuery, Ranking};

/// The result of a statement. The catalog already reflects it.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there is one per statement")]
pub enum Statement {
    /// `CREATE STREAM` or `CREATE TABLE` over a topic.
    CreateSource {
        /// The new stream or table.
        source: Source,
        /// Its topic, unless that exists.
        create_topic: Option<StatementTopic>,
    },
    /// `CREATE ... AS SELECT` or `INSERT INTO ... SELECT`.
    Persistent {
        /// The query to start.
        query: Query,
        /// Its sink topic, unless that exists.
        create_topic: Option<StatementTopic>,
        /// The query to stop first. The new one has the same id, and continues with its offsets and state.
        replaces: Option<String>,
    },
    /// A `SELECT` that reads topics.
    Push(PushQuery),
    /// A `SELECT` that reads the store of a running query.
    Pull(PullQuery),
    /// `INSERT INTO ... VALUES`.
    Insert(Insert),
    /// `PRINT`.
    Print(Print),
    /// `SHOW`, `LIST` or `DESCRIBE FUNCTION`.
    Show(Listing),
    /// `DESCRIBE`.
    Describe {
        /// The names and types of the columns.
        columns: Listing,
        /// Labelled facts about the source.
        details: Vec<(String, String)>,
    },
    /// `EXPLAIN`.
    Explain {
        /// The names and types of the result's columns.
        columns: Listing,
        /// The same, typed.
        schema: Schema,
        /// The query's plan.
        plan: Arc<Plan>,
    },
    /// `SET` or `UNSET`.
    Set {
        /// The property.
        name: String,
        /// Its value; none for `UNSET`.
        value: Option<String>,
    },
    /// `DROP STREAM` or `DROP TABLE`.
    Drop {
        /// The source.
        name: String,
        /// The topic to delete.
        delete_topic: Option<String>,
        /// The ids of the queries to stop.
        terminate: Vec<String>,
    },
    /// `TERMINATE`, with the ids of the queries to stop.
    Terminate(Vec<String>),
    /// A statement that leaves nothing to do but print this message.
    Done(String),
}

/// The meaning of a topic's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceKind {
    /// Independent events.
    Stream,
    /// Updates to one row per key.
    Table,
}

impl fmt::Display for SourceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(if *self == SourceKind::Stream { "STREAM" } else { "TABLE" })
    }
}

/// A stream or table.
#[derive(Clone, Debug)]
pub struct Source {
    /// The name, in upper case unless it was quoted.
    pub name: String,
    /// Stream or table.
    pub kind: SourceKind,
    /// The topic that holds it.
    pub topic: String,
    /// The topic's partition count.
    pub partitions: u32,
    /// The columns.
    pub schema: Schema,
    /// The content of the header columns, which are the last of the schema's value columns.
    pub headers: Vec<HeaderColumn>,
    /// The encoding of keys, without their window.
    pub key_codec: Codec,
    /// The encoding of values.
    pub value_codec: Codec,
    /// The window that follows each key.
    pub window: Option<WindowKind>,
    /// The statement that created it.
    pub sql: String,
    pub(crate) timestamp: Option<TimestampColumn>,
    pub(crate) read_only: bool,
    pub(crate) has_key_schema_id: bool,
    pub(crate) has_value_schema_id: bool,
}

impl Source {
    /// Names the column that has the time of its rows, unless that is the time of the records.
    pub fn timestamp_column(&self) -> Option<&str> {
        self.timestamp.as_ref().map(|column| column.name.as_str())
    }
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatementTopic {
    /// The name.
    pub name: String,
    /// The partition count.
    pub partitions: u32,
    /// The replication factor, if the statement gives one.
    pub replicas: Option<u16>,
    /// Topic configs.
    pub configs: Vec<(String, String)>,
}

/// A query that keeps writing to a topic.
#[derive(Clone, Debug)]
pub struct Query {
    /// An id such as `CTAS_TAGS_0`.
    pub id: String,
    /// The statement.
    pub sql: String,
    /// The plan to run.
    pub plan: Arc<Plan>,
    /// The names of the streams and tables it reads.
    pub sources: Vec<String>,
    /// The stream or table it writes.
    pub sink: Source,
    /// The store that pull queries read, if the sink is a table.
    pub store: Option<String>,
    pub(crate) view: Option<TableView>,
    pub(crate) state: StateLayout,
    /// False for `INSERT INTO`, which adds to a stream that exists.
    pub creates_sink: bool,
    /// A reason to doubt its result.
    pub caveat: Option<Caveat>,
    /// Its input, if that is windows which close in one partition after another.
    pub(crate) final_results: Option<FinalResults>,
}

impl Query {
    /// Returns true if it has an aggregate that a repeated input changes, such as `SUM` but not `MAX`.
    pub fn counts_repeats(&self, is_exactly_once: bool) -> bool {
        self.state.counts_repeats(is_exactly_once)
    }
}

/// A reason why a valid query may not give what its author expects.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum Caveat {
    #[error(
        "the stream {stream} holds every update of the table {table}, so TOPK also ranks values that have been replaced, \
         and a key can appear many times; rank the table itself, as in {}",
        ranking_of(.table, *.is_windowed)
    )]
    RanksUpdates { stream: String, table: String, is_windowed: bool },
    #[error(
        "this result can be incomplete: {table} has EMIT FINAL, and a window closes in each of its {partitions} partitions \
         only when a later record reaches that one; remove EMIT FINAL and aggregate the table itself, as in {}",
        ranking_of(.table, true)
    )]
    OpenWindows { table: String, partitions: u32 },
    #[error(
        "left out {} that would be incomplete: {table} has EMIT FINAL, and the window is still open in a partition that \
         no later record has reached; for current rows, remove EMIT FINAL and aggregate the table itself, as in {}",
        counted(*.rows as u64, "row"),
        ranking_of(.table, true)
    )]
    IncompleteRows { table: String, rows: usize },
    #[error(
        "this result can be incomplete: it shows a window of {table} that is past its retention, which some partitions \
         have dropped; pick a later one with WHERE WINDOWSTART >= ..., or give the table's WINDOW a longer RETENTION"
    )]
    ExpiredWindows { table: String },
}

pub(crate) fn ranking_of(table: &str, is_windowed: bool) -> String {
    if is_windowed {
        format!("SELECT WINDOWSTART AS since, TOPK(..., 5) FROM {table} GROUP BY WINDOWSTART")
    } else {
        format!("SELECT * FROM {table} ORDER BY ... DESC LIMIT 5, or with TOPK(..., 5) FROM {table}")
    }
}

/// A query whose rows go to the user.
#[derive(Clone, Debug)]
pub struct PushQuery {
    /// A plan that writes rows and tombstones to [`PushQuery::TOPIC`], with [`Codec::INTERNAL`].
    pub plan: Arc<Plan>,
    /// The fields of each row. More may follow them, for the ranking.
    pub columns: Vec<RowColumn>,
    /// The columns that show the key.
    pub keys: KeyColumns,
    /// The names of the streams and tables it reads.
    pub sources: Vec<String>,
    /// The number of rows after which it ends.
    pub limit: Option<u64>,
    /// Tells whether the rows are events or updates.
    pub kind: SourceKind,
    /// The query has no `EMIT`: it reads its topic from the start to the current end. Of a table, only each
    /// key's last row counts.
    pub until_end: bool,
    /// An empty ranking, for the rows of a query that reads up to the end.
    pub ranking: Ranking,
    /// A reason to doubt its result.
    pub caveat: Option<Caveat>,
}

impl PushQuery {
    /// The sink of the plan. No such topic exists; the caller takes the records.
    pub const TOPIC: &str = "_trial-push-query";
}

/// The places of a key's parts in the rows of a query.
#[derive(Clone, Debug)]
pub struct KeyColumns {
    /// For each column, the part that it shows.
    pub(crate) parts: Vec<Option<usize>>,
    pub(crate) is_composite: bool,
}

impl KeyColumns {
    /// Returns the row that has only this key, and nulls.
    pub fn cells(&self, key: &Value) -> Vec<Value> {
        let part = |index| if self.is_composite { key.field(index) } else { key }.clone();
        self.parts.iter().map(|index| index.map(part).into()).collect()
    }
}

/// A record to produce.
#[derive(Clone, Debug)]
pub struct Insert {
    /// The destination.
    pub topic: String,
    /// The encoded key.
    pub key: Option<Bytes>,
    /// The encoded value.
    pub value: Option<Bytes>,
    /// The `ROWTIME`, if the statement gives one.
    pub timestamp: Option<i64>,
    /// The key's and the value's schema, if its registration was left for [`Later`](crate::SchemaAnswer::Later). The
    /// bytes then have the id 0; see [`Subject::set_id`].
    pub unregistered: [Option<Subject>; 2],
}

/// A request to show a topic's records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Print {
    /// The topic.
    pub topic: String,
    /// Starts at the first record instead of the end.
    pub from_beginning: bool,
    /// Shows one record in this many.
    pub interval: u64,
    /// The number of records after which it ends.
    pub limit: Option<u64>,
}

/// A table of text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// The column titles.
    pub header: Vec<String>,
    /// The cells.
    pub rows: Vec<Vec<String>>,
}
