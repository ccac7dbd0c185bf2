//! The figures of mirrors, and how people see them.

use serde::{Deserialize, Serialize};
use trial_node::{Span, Time};
use trial_run_record::layout::{Block, Column, LagChart, Section, Summary, Table};
use trial_run_record::{Mishandling, Presentation, Work};
use trial_text::format::{count, counted, span};

/// The most points of a series. A longer run gets coarser ones.
const POINTS_MAX: usize = 1_000;
const ROWS_MAX: usize = 50;

/// The figures of the flows into one cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MirrorRecords(pub Vec<MirrorRecord>);

/// The figures of one direction of a mirror, taken from the logs of its two clusters.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct MirrorRecord {
    /// The source cluster.
    pub from: String,
    /// The target cluster.
    pub to: String,
    /// The sums over its topics.
    #[serde(flatten)]
    pub total: CopyFigures,
    /// The most records that were waiting for their copies at once.
    pub lag_records_max: u64,
    /// Its topics, without heartbeats.
    pub topics: Vec<TopicRecord>,
    /// The groups that got checkpoints.
    pub groups: Vec<GroupRecord>,
    /// The lag over time, in up to 1,000 points.
    pub lag: Vec<LagPoint>,
}

/// The fate of some records of the source.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct CopyFigures {
    /// The records that have a copy.
    pub copied: u64,
    /// The copies beyond the first.
    pub duplicates: u64,
    /// The aborted records that have a copy.
    pub aborted: u64,
    /// The committed records that the mirror has skipped.
    pub missing: u64,
    /// The committed records that the mirror had not reached when the run ended.
    pub waiting: u64,
    /// The longest that a record waited for its copy, in ns.
    pub lag_max_ns: u64,
}

/// The figures of one topic.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TopicRecord {
    /// Its name on the source.
    pub topic: String,
    /// Its name on the target.
    pub copy: String,
    /// The sums over its partitions.
    #[serde(flatten)]
    pub figures: CopyFigures,
}

/// The checkpoints of one group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct GroupRecord {
    /// Its id.
    pub group: String,
    /// The number of its checkpoints.
    pub checkpoints: u64,
    /// The most records that it would have read again in a partition, had it moved just before or after a checkpoint.
    pub read_again_max: u64,
}

/// The highest lag since the point before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LagPoint {
    /// The simulated time, in ns.
    pub at_ns: u64,
    /// The records that were waiting for their copies.
    pub records: u64,
    /// The longest wait, in ns.
    pub delay_ns: u64,
}

/// A bounded series that keeps each peak.
#[derive(Clone, Debug, Default)]
pub(crate) struct LagSeries {
    pub points: Vec<LagPoint>,
    /// A point covers `2^coarseness` seconds.
    coarseness: u32,
}

impl LagSeries {
    pub fn add(&mut self, at: Time, records: u64, delay: Span) {
        self.merge(LagPoint { at_ns: at.0, records, delay_ns: delay.0 });
        while self.points.len() > POINTS_MAX {
            self.coarseness += 1;
            std::mem::take(&mut self.points).into_iter().for_each(|point| self.merge(point));
        }
    }

    fn merge(&mut self, mut point: LagPoint) {
        let period = |point: &LagPoint| (point.at_ns / Span::from_secs(1).0) >> self.coarseness;
        if let Some(last) = self.points.pop_if(|last| period(last) == period(&point)) {
            point.records = point.records.max(last.records);
            point.delay_ns = point.delay_ns.max(last.delay_ns);
        }
        self.points.push(point);
    }
}

impl CopyFigures {
    pub(crate) fn add(&mut self, other: CopyFigures) {
        self.copied += other.copied;
        self.duplicates += other.duplicates;
        self.aborted += other.aborted;
        self.missing += other.missing;
        self.waiting += other.waiting;
        self.lag_max_ns = self.lag_max_ns.max(other.lag_max_ns);
    }
}

impl MirrorRecord {
    pub(crate) fn checkpoints(&self) -> u64 {
        self.groups.iter().map(|group| group.checkpoints).sum()
    }

    pub(crate) fn read_again_max(&self) -> u64 {
        self.groups.iter().map(|group| group.read_again_max).max().unwrap_or(0)
    }

    fn in_words(&self) -> String {
        let CopyFigures { copied, duplicates, aborted, missing, waiting, lag_max_ns } = self.total;
        let troubles = [
            (duplicates, "again"),
            (aborted, "of them aborted"),
            (missing, "skipped"),
            (waiting, "not reached"),
        ];
        let troubles =
            troubles.iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!(", {} {what}", count(*n)));
        format!(
            "{} to {}: {} copied{}; lag up to {} and {}; {}",
            self.from,
            self.to,
            counted(copied, "record"),
            String::from_iter(troubles),
            span(lag_max_ns),
            counted(self.lag_records_max, "record"),
            counted(self.checkpoints(), "checkpoint")
        )
    }

    fn blocks(&self) -> Vec<Block> {
        let (unit, unit_ns) =
            if self.total.lag_max_ns < 20_000_000_000 { ("ms", 1_000_000) } else { ("s", 1_000_000_000) };
        let chart = |title: &str, value: &dyn Fn(&LagPoint) -> u64| {
            let series = Vec::from_iter(self.lag.iter().map(|point| (point.at_ns, value(point))));
            Block::Lag(LagChart { title: title.to_owned(), curves: vec![(title.to_owned(), series)] })
        };

        let mut blocks = vec![
            Block::paragraph(format!("{}.", self.in_words())),
            chart("Records that wait for their copies", &|point| point.records),
            chart(&format!("Longest wait for a copy, in {unit}"), &|point| point.delay_ns / unit_ns),
            Block::Table(self.topic_table()),
        ];
        blocks.extend(Block::left_out(self.topics.len(), ROWS_MAX, "record.json"));
        blocks.extend((!self.groups.is_empty()).then(|| Block::Table(self.group_table())));
        blocks.extend(Block::left_out(self.groups.len(), ROWS_MAX, "record.json"));
        blocks
    }

    fn topic_table(&self) -> Table {
        let figures =
            ["copied", "again", "aborted", "skipped", "not reached", "longest wait"].map(Column::figures);
        let mut table = Table::numbers(["topic", "copy"].map(Column::names).into_iter().chain(figures));
        for TopicRecord { topic, copy, figures: it } in self.topics.iter().take(ROWS_MAX) {
            let counts = [it.copied, it.duplicates, it.aborted, it.missing, it.waiting].map(count);
            table.push([topic.clone(), copy.clone()].into_iter().chain(counts).chain([span(it.lag_max_ns)]));
        }
        table
    }

    fn group_table(&self) -> Table {
        let figures = ["checkpoints", "most records to read again in a partition"].map(Column::figures);
        let mut table = Table::numbers([Column::names("group")].into_iter().chain(figures));
        for it in self.groups.iter().take(ROWS_MAX) {
            table.push([it.group.clone(), count(it.checkpoints), count(it.read_again_max)]);
        }
        table
    }
}

impl Presentation for MirrorRecords {
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        let each = self.0.iter().flat_map(|MirrorRecord { total, .. }| {
            [
                (total.missing, Mishandling::Dropped, "skipped by mirrors"),
                (total.duplicates, Mishandling::Surplus, "duplicated by mirrors"),
                (total.aborted, Mishandling::Surplus, "aborted but mirrored"),
            ]
        });
        each.collect()
    }

    fn compared(&self) -> Vec<(String, u64)> {
        let counts = |MirrorRecord { from, to, total, .. }: &MirrorRecord| {
            [("copied", total.copied), ("duplicates", total.duplicates), ("missing", total.missing)]
                .map(|(what, count)| (format!("{from} to {to}: {what}"), count))
        };
        self.0.iter().flat_map(counts).collect()
    }

    fn work(&self) -> Vec<Work> {
        let mut work = Vec::new();
        for MirrorRecord { from, to, total, topics, .. } in &self.0 {
            work.push(Work::Surplus { cluster: Some(to.clone()), count: total.duplicates });
            for TopicRecord { topic, figures, .. } in topics {
                work.push(Work::done(&format!("{topic} from {from} to {to}"), figures.copied));
            }
        }
        work
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.each("mirror", self.0.iter().map(MirrorRecord::in_words));
    }

    fn sections(&self) -> Vec<Section> {
        vec![Section::new("mirrors", "Mirroring", self.0.iter().flat_map(MirrorRecord::blocks).collect())]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_series_stays_short_and_keeps_its_peak() {
        let mut series = LagSeries::default();
        for second in 0..100_000 {
            series.add(Time::ZERO + Span::from_secs(second), if second == 777 { 50 } else { 1 }, Span::ZERO);
        }
        assert!((POINTS_MAX / 2..=POINTS_MAX).contains(&series.points.len()));
        assert_eq!(series.points.iter().filter(|point| point.records == 50).count(), 1);
    }
}
