//! The queries that connectors send to a database, as JSON over HTTP.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;

use crate::row::Row;

pub(crate) const PORT: u16 = 5432;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    pub session: Session,
    pub query: Query,
    /// True if the task has ever given up on a query. Only the judge uses it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_timed_out: bool,
}

/// The task behind a connection, as a real one shows in its application name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Session {
    pub connector: String,
    pub task: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Query {
    /// Reads the rows after a cursor, in its order. Without one, it starts at the present time.
    Select {
        table: usize,
        order: Order,
        after: Option<Cursor>,
    },
    /// Finds the position from which to follow the log.
    Attach(Attach),
    /// Reads the log. `confirmed` moves a slot on.
    Follow {
        tables: Vec<usize>,
        after: u64,
        limit: usize,
        confirmed: Option<(String, u64)>,
    },
    DropSlot(String),
    /// Only tests the connection.
    Ping,
    /// Is answered only when the server shuts down, as MySQL then ends the stream of its log.
    AwaitShutdown,
    /// Begins a transaction. It ends any that the same task has left open.
    Write(Batch),
    Commit,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    Id,
    /// Leaves out the rows whose timestamps are not yet older than the delay.
    Timestamp {
        delay_ms: i64,
    },
}

/// A place in the order of a polling query. A part that the order ignores is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Cursor {
    pub timestamp_ms: i64,
    pub id: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Attach {
    pub tables: Vec<usize>,
    /// Keeps the position on the server, and is created if it is missing.
    pub slot: Option<String>,
    /// The connector's offset.
    pub stored: Option<u64>,
    /// True to go on from a new slot although `stored` lies before it.
    pub trusts_slot: bool,
    pub snapshot: Snapshot,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Snapshot {
    No,
    Yes,
    /// Only if the log no longer has the stored position.
    IfLost,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Batch {
    pub statements: Vec<Statement>,
    pub creates_tables: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Statement {
    pub action: Action,
    pub table: String,
    /// The columns by which it finds its row.
    pub key: Vec<String>,
    /// Each value as JSON. The names here and in `key` are in lower case.
    pub values: SortedMap<String, String>,
    pub origin: Origin,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    Insert,
    Upsert,
    Update,
    Delete,
}

/// The record that a statement was made from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "offset {} of {}-{}", self.offset, self.topic, self.partition)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    /// `after` is the cursor that was used.
    Rows {
        after: Cursor,
        rows: Vec<Row>,
    },
    /// A snapshot has all rows as they are at `position`, with their tables.
    Attached {
        position: u64,
        now_ms: i64,
        snapshot: Option<Vec<(usize, Row)>>,
    },
    /// The next query goes on after `position`.
    Changes {
        position: u64,
        changes: Vec<Change>,
    },
    Done,
    /// The rows of the transaction are still being written, and the commit is to be sent again.
    Busy,
    Refused(Refusal),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Refusal {
    /// The slot is gone, or the log has dropped changes after the position.
    PositionLost,
    /// The data breaks a rule, or the transaction was ended.
    Sql(String),
    /// The table is missing or cannot take such a statement.
    Table(String),
}

/// A committed change of a source's table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Change {
    pub table: usize,
    pub kind: ChangeKind,
    /// A deleted row has a last version too, so that its event names the deletion.
    pub row: Row,
    pub before: Option<Row>,
    /// The index of its transaction.
    pub transaction: usize,
    pub commit_ms: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ChangeKind {
    Insert,
    Update,
    Delete,
}

impl ChangeKind {
    /// In the order of `Table::rates`.
    pub const ALL: [ChangeKind; 3] = [ChangeKind::Insert, ChangeKind::Update, ChangeKind::Delete];

    pub fn noun(self) -> &'static str {
        match self {
            ChangeKind::Insert => "insert",
            ChangeKind::Update => "update",
            ChangeKind::Delete => "deletion",
        }
    }
}
