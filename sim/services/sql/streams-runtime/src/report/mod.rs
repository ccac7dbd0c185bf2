//! The figures of a scenario's persistent queries.

mod page;

use serde::{Deserialize, Serialize};
pub use trial_run_record::layout::TopologyNode;
use trial_run_record::layout::{Section, Summary};
use trial_run_record::{Presentation, ResultSet, Work};
use trial_text::format::{bytes, count, counted, span};

/// All persistent queries of a run.
#[derive(Debug, Serialize)]
pub(crate) struct QueryRecords(pub Vec<QueryRecord>);

/// One persistent query, which is one Kafka Streams application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct QueryRecord {
    /// The name of its `[[query]]`.
    pub name: String,
    /// Its id within that `[[query]]`, such as `CTAS_TOP_0`.
    pub id: String,
    /// The group id, and the prefix of its internal topics.
    pub application_id: String,
    /// The statement.
    pub sql: String,
    /// `processing.guarantee`.
    pub guarantee: String,
    /// Records whose processing was committed. One that is repartitioned counts once per sub-topology.
    pub processed: u64,
    /// Records whose processing was not committed and had to be repeated.
    pub processed_again: u64,
    /// Records that missed a window because it had closed.
    pub late: u64,
    /// Records that were skipped because they could not be read.
    pub undecodable: u64,
    /// Records committed to its sink.
    pub outputs: u64,
    /// The nodes of each sub-topology, parents first.
    pub topology: Vec<Vec<TopologyNode>>,
    /// Its tasks.
    pub tasks: Vec<TaskRecord>,
    /// Its output at the end of the run.
    pub result: ResultSet,
    /// The pull queries on its table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pulls: Vec<PullRecord>,
}

/// A pull query that was repeated during the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct PullRecord {
    /// The times that it was asked.
    pub asked: u64,
    /// The times that it got an answer for all its partitions.
    pub answered: u64,
    /// The longest time without an answer, counted from the first.
    pub longest_gap_ns: u64,
}

/// One sub-topology on one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TaskRecord {
    /// The sub-topology and the partition, as in `1_0`.
    pub id: String,
    /// Its share of the query's `processed`.
    pub processed: u64,
    /// Its share of the query's `late`.
    pub late: u64,
    /// The distance from the furthest processed offsets to the high watermarks, at each change since the task
    /// first started: (ns, offsets). It is sampled about once a second, and less often after 500 s.
    pub lag: Vec<(u64, u64)>,
    /// Each time that it became active.
    pub restorations: Vec<RestorationRecord>,
    /// Its stores when it was last seen active.
    pub stores: Vec<StoreRecord>,
}

/// The start of a task on an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RestorationRecord {
    /// The instance's host.
    pub instance: String,
    /// The time at which the task could process.
    pub at_ns: u64,
    /// The time since it was assigned.
    pub took_ns: u64,
    /// The changelog records that it read meanwhile.
    pub records: u64,
}

/// The size of one task's store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct StoreRecord {
    /// The store's name.
    pub name: String,
    /// The number of entries.
    pub entries: u64,
    /// The size of their keys and values.
    pub bytes: u64,
}

impl Presentation for QueryRecords {
    fn work(&self) -> Vec<Work> {
        let each = self.0.iter().flat_map(|query| {
            let part = format!("{} {}", query.name, query.id);
            [Work::done(&part, query.processed)].into_iter().chain(Work::active(&part, query.outputs))
        });
        each.collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        for query in &self.0 {
            summary.line(
                "query",
                format!("{} ({}): {}", query.title(), query.guarantee, query.records_in_words()),
            );
            summary.more(query.tasks_in_words());
        }
    }

    fn sections(&self) -> Vec<Section> {
        vec![page::section(&self.0)]
    }
}

impl QueryRecord {
    /// Returns a name that is unique within the scenario.
    pub fn title(&self) -> String {
        format!("{}/{}", self.name, self.id)
    }

    /// Sums up the records.
    pub fn records_in_words(&self) -> String {
        let rare = [(self.undecodable, "undecodable"), (self.processed_again, "processed again")];
        let rare = rare.iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!(", {} {what}", count(*n)));
        format!(
            "{} processed, {} written, {} dropped as late{}",
            counted(self.processed, "record"),
            count(self.outputs),
            count(self.late),
            String::from_iter(rare)
        )
    }

    /// Sums up the tasks' lag, stores and restorations.
    pub fn tasks_in_words(&self) -> String {
        let mut words = counted(self.tasks.len() as u64, "task");
        let worst =
            self.tasks.iter().rev().max_by_key(|task| task.lag_max()).filter(|task| task.lag_max() > 0);
        words.extend(worst.map(|task| format!(", lag up to {} (task {})", count(task.lag_max()), task.id)));
        if self.tasks.iter().any(|task| !task.stores.is_empty()) {
            let (entries, size) = sums(self.tasks.iter().map(TaskRecord::stored));
            let (records, took_ns) = sums(self.tasks.iter().map(TaskRecord::restored));
            words += &format!("; stores hold {} ({})", counted(entries, "key"), bytes(size));
            words.extend(
                (records > 0)
                    .then(|| format!("; restored {} in {}", counted(records, "record"), span(took_ns))),
            );
        }
        words
    }
}

impl TaskRecord {
    /// Returns its highest lag, in offsets.
    pub fn lag_max(&self) -> u64 {
        self.lag.iter().map(|(_, lag)| *lag).max().unwrap_or(0)
    }

    /// Returns the entries and bytes in its stores.
    fn stored(&self) -> (u64, u64) {
        sums(self.stores.iter().map(|store| (store.entries, store.bytes)))
    }

    /// Returns the records and nanoseconds of the starts that had something to restore.
    fn restored(&self) -> (u64, u64) {
        sums(self.restorations.iter().filter(|it| it.records > 0).map(|it| (it.records, it.took_ns)))
    }
}

fn sums(pairs: impl Iterator<Item = (u64, u64)>) -> (u64, u64) {
    pairs.fold((0, 0), |sum, pair| (sum.0 + pair.0, sum.1 + pair.1))
}
