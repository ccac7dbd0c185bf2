//! The workers' part of a run's report.

use serde::{Deserialize, Serialize};
use trial_run_record::layout::{Block, Column, Section, Summary, Table};
use trial_run_record::{Presentation, Work};
use trial_text::format::{count, counted, span};

/// The figures of a group of workers. Times are in ns of simulated time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct ConnectRecord {
    /// The number of workers.
    pub workers: u64,
    /// The number of rebalances that a leader completed.
    pub rebalances: u64,
    /// The longest time for which a leader put off the next rebalance, as it does for a lost worker.
    pub longest_delay_ns: u64,
    /// The number of times that a worker gave up its tasks because it could not reach the coordinator.
    pub coordinator_losses: u64,
    /// The connectors that were ever assigned, by name.
    pub connectors: Vec<ConnectorRecord>,
}

/// The figures of one connector.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct ConnectorRecord {
    /// Its name.
    pub name: String,
    /// The number of its tasks at the end, without those that never started.
    pub tasks: u64,
    /// The number of records that it wrote as a source or was given as a sink, repeats included.
    pub records: u64,
    /// The number of records that it skipped because of errors.
    pub skipped: u64,
    /// The time of the first skipped record; null if there was none.
    pub first_skipped_ns: Option<u64>,
    /// The number of times that it or a task failed.
    pub failures: u64,
    /// The error of the last failure; null if there was none.
    pub last_error: Option<String>,
    /// The longest time for which a task that had started ran on no worker. A worker's death counts up to 1 s late,
    /// and its pause from the first timer that it misses. A task that never started counts from the time at which
    /// the scenario starts its connector.
    pub longest_down_ns: u64,
    /// The longest time for which a task was on two workers, even if one of them was paused or cut off.
    pub longest_twice_ns: u64,
}

impl ConnectRecord {
    /// Describes the workers in one clause.
    pub fn in_words(&self) -> String {
        let mut text =
            format!("{}, {}", counted(self.workers, "worker"), counted(self.rebalances, "rebalance"));
        if self.longest_delay_ns > 0 {
            text += &format!(", one put off for {}", span(self.longest_delay_ns));
        }
        if self.coordinator_losses > 0 {
            let times = counted(self.coordinator_losses, "time");
            text += &format!("; a worker gave up its tasks {times} for lack of a coordinator");
        }
        text
    }

    /// Returns a table of the connectors, and their errors.
    pub fn blocks(&self) -> Vec<Block> {
        let figures = ["tasks", "records", "skipped", "failures", "longest down", "longest on two workers"];
        let mut table =
            Table::numbers([Column::names("connector")].into_iter().chain(figures.map(Column::figures)));
        for it in &self.connectors {
            let counts = [it.tasks, it.records, it.skipped, it.failures].map(count);
            let times = [it.longest_down_ns, it.longest_twice_ns].map(span);
            table.push([it.name.clone()].into_iter().chain(counts).chain(times));
        }

        let errors =
            self.connectors.iter().filter_map(|it| Some(format!("{}: {}", it.name, it.last_error.as_ref()?)));
        let errors: Vec<String> = errors.collect();
        let mut blocks = vec![Block::paragraph(format!("{}.", self.in_words()))];
        blocks.extend((!table.rows.is_empty()).then_some(Block::Table(table)));
        blocks.extend((!errors.is_empty()).then(|| Block::list(errors)));
        blocks
    }
}

impl ConnectorRecord {
    fn in_words(&self) -> String {
        let clauses = [
            Some(counted(self.tasks, "task")),
            Some(counted(self.records, "record")),
            (self.skipped > 0).then(|| format!("{} skipped", count(self.skipped))),
            (self.failures > 0).then(|| counted(self.failures, "failure")),
            (self.longest_down_ns > 0).then(|| format!("a task was down for {}", span(self.longest_down_ns))),
            (self.longest_twice_ns > 0)
                .then(|| format!("a task was on two workers for {}", span(self.longest_twice_ns))),
        ];
        format!("{}: {}", self.name, Vec::from_iter(clauses.into_iter().flatten()).join(", "))
    }
}

impl Presentation for ConnectRecord {
    fn work(&self) -> Vec<Work> {
        self.connectors.iter().filter_map(|it| Work::active(&it.name, it.records)).collect()
    }

    fn compared(&self) -> Vec<(String, u64)> {
        let counts = |it: &ConnectorRecord| {
            let down_s = (it.longest_down_ns + 500_000_000) / 1_000_000_000;
            [("records", it.records), ("skipped", it.skipped), ("seconds down", down_s)]
                .map(|(what, count)| (format!("{}: {what}", it.name), count))
        };
        self.connectors.iter().flat_map(counts).collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.each(
            "connect",
            [self.in_words()].into_iter().chain(self.connectors.iter().map(ConnectorRecord::in_words)),
        );
    }

    fn sections(&self) -> Vec<Section> {
        vec![Section::new("connect", "Kafka Connect", self.blocks())]
    }
}
