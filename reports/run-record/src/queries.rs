//! The figures of streaming queries that bounds, campaigns and upgrades read. The service that runs the queries writes
//! these and many more.
//!
//! Each persistent query has two lines in the summary and a part in the report: its statement, a drawing of its
//! topology, the lag of its worst tasks under the faults, and a row per task with late records, time spent restoring,
//! store size and the instances that ran it. Lag keeps growing while a task has no instance. It counts offsets, so
//! transaction markers and aborted records are part of it.

use serde::Deserialize;

use crate::{ResultSet, ServiceRecords};

/// One persistent query.
#[derive(Debug, Deserialize)]
pub struct QueryFigures {
    name: String,
    id: String,
    /// Records whose processing was not committed and had to be repeated.
    pub processed_again: u64,
    /// Its tasks.
    pub tasks: Vec<TaskFigures>,
    /// Its output at the end of the run.
    pub result: ResultSet,
    /// The pull queries on its table.
    #[serde(default)]
    pub pulls: Vec<PullFigures>,
}

impl QueryFigures {
    /// The key of the list in a run's record.
    pub const KEY: &str = "queries";

    /// Returns a name that is unique within the scenario.
    pub fn title(&self) -> String {
        format!("{}/{}", self.name, self.id)
    }
}

/// One sub-topology on one partition.
#[derive(Debug, Deserialize)]
pub struct TaskFigures {
    /// Samples of (ns, offsets).
    lag: Vec<(u64, u64)>,
}

impl TaskFigures {
    /// Returns its highest lag, in offsets.
    pub fn lag_max(&self) -> u64 {
        self.lag.iter().map(|(_, lag)| *lag).max().unwrap_or(0)
    }
}

/// A pull query that was repeated during the run.
#[derive(Debug, Deserialize)]
pub struct PullFigures {
    /// The times that it was asked.
    pub asked: u64,
    /// The times that it got an answer for all its partitions.
    pub answered: u64,
    /// The longest time without an answer.
    pub longest_gap_ns: u64,
}

impl ServiceRecords {
    /// Lists the run's queries, or returns `None` if its scenario has none.
    pub fn queries(&self) -> Option<Vec<QueryFigures>> {
        self.get(QueryFigures::KEY)?.figures()
    }
}
