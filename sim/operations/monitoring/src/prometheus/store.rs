//! Keeps the samples of all scrapes. A value takes space only when it changes.

use std::fmt::Write;

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

use super::{Metric, Naming, ScrapeTarget};

/// The value of a series that a scrape lacks.
pub(super) const ABSENT: f64 = f64::NAN;

/// A label's value.
#[derive(Clone, Copy, Debug)]
pub(super) enum Label<'a> {
    Text(&'a str),
    Number(i32),
}

impl Label<'_> {
    fn text(self) -> String {
        match self {
            Label::Text(text) => text.to_owned(),
            Label::Number(number) => number.to_string(),
        }
    }
}

/// The series of a run, scraped at a fixed interval.
#[derive(Clone, Debug)]
pub struct Samples {
    /// The time of the first scrape.
    pub(crate) first: Time,
    pub(crate) interval: Span,
    /// The number of finished scrapes.
    pub(crate) scrapes: u32,
    /// The wall clock at the start of the run, in ms since the Unix epoch.
    pub wall_start_ms: i64,
    pub(super) targets: Vec<ScrapeTarget>,
    pub(super) rows: Vec<Row>,
    pub(crate) naming: Naming,
    /// True at the index of each metric that is kept.
    wanted: Vec<bool>,
    index: SortedMap<RowKey, usize>,
    /// The row that was written last.
    cursor: usize,
    /// The key being looked up, reused to avoid allocations.
    key: RowKey,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowKey {
    pub target: usize,
    first_metric: Metric,
    /// The labels as text, each followed by a comma.
    pub labels: String,
}

/// Series that share their labels and are scraped together.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub key: RowKey,
    pub labels: Vec<(&'static str, String)>,
    pub columns: Vec<Column>,
    /// The last scrape that had the row.
    seen: u32,
    /// The row that followed it then. Scrapes mostly repeat their order, which saves the lookup.
    next: usize,
}

/// One series.
#[derive(Clone, Debug)]
pub(super) struct Column {
    pub metric: Metric,
    current: f64,
    /// Each new value with the number of its first scrape.
    changes: Vec<(u32, f64)>,
}

impl Column {
    fn set(&mut self, scrape: u32, value: f64) {
        if value.to_bits() != self.current.to_bits() {
            self.current = value;
            self.changes.push((scrape, value));
        }
    }

    /// Returns each value with the scrapes that had it, leaving out those that lacked the series.
    pub fn runs(&self, scrapes: u32) -> impl Iterator<Item = (std::ops::Range<u32>, f64)> {
        let ends = self.changes.iter().skip(1).map(|(from, _)| *from).chain([scrapes]);
        self.changes
            .iter()
            .zip(ends)
            .map(|(&(from, value), to)| (from..to, value))
            .filter(|(_, value)| !value.is_nan())
    }
}

impl Samples {
    pub(super) fn new(
        targets: Vec<ScrapeTarget>,
        first: Time,
        interval: Span,
        wall_start_ms: i64,
        wants: &dyn Fn(Metric) -> bool,
    ) -> Samples {
        Samples {
            first,
            interval,
            scrapes: 0,
            wall_start_ms,
            targets,
            rows: Vec::new(),
            naming: Naming::default(),
            wanted: Metric::ALL.iter().copied().map(wants).collect(),
            index: SortedMap::new(),
            cursor: 0,
            key: RowKey { target: 0, first_metric: Metric::Up, labels: String::new() },
        }
    }

    /// Returns the time of a scrape, counted from 0.
    pub(crate) fn time_of(&self, scrape: u32) -> Time {
        self.first + self.interval.times(scrape.into())
    }

    /// Shifts the wall clock so that the last scrape happens at `wall_ms`.
    pub fn end_at(&mut self, wall_ms: i64) {
        let last = self.time_of(self.scrapes.saturating_sub(1));
        self.wall_start_ms = wall_ms - last.since(Time::ZERO).as_millis() as i64;
    }

    /// Adds the finished series of other targets that were scraped at the same times. No scrape may follow.
    pub fn absorb(&mut self, mut other: Samples) {
        for row in &mut other.rows {
            row.key.target += self.targets.len();
        }
        self.targets.append(&mut other.targets);
        self.rows.append(&mut other.rows);
    }

    /// Directs the following values to the target with this index.
    pub(super) fn begin_target(&mut self, target: usize) {
        self.key.target = target;
    }

    /// Adds values to the current scrape. Calls that start with the same metric must list the same metrics.
    pub(super) fn put(&mut self, labels: &[(&'static str, Label<'_>)], values: &[(Metric, f64)]) {
        let mut kept = values.iter().filter(|(metric, _)| self.wanted[*metric as usize]).peekable();
        let Some((first_metric, _)) = kept.peek() else { return };
        self.key.first_metric = *first_metric;
        self.key.labels.clear();
        for (name, value) in labels.iter() {
            push_label(&mut self.key.labels, name, *value);
        }
        let expected =
            self.rows.get(self.cursor).map(|row| row.next).filter(|next| self.rows[*next].key == self.key);
        let place = expected.or_else(|| self.index.get(&self.key).copied()).unwrap_or(self.rows.len());
        if place == self.rows.len() {
            let column =
                |&(metric, _): &(Metric, f64)| Column { metric, current: ABSENT, changes: Vec::new() };
            let columns = kept.clone().map(column).collect();
            let labels = labels.iter().map(|(name, value)| (*name, value.text())).collect();
            self.rows.push(Row { key: self.key.clone(), labels, columns, seen: 0, next: 0 });
            self.index.insert(self.key.clone(), place);
        }
        self.rows[self.cursor].next = place;
        self.cursor = place;
        let row = &mut self.rows[place];
        row.seen = self.scrapes;
        for (column, (_, value)) in row.columns.iter_mut().zip(kept) {
            column.set(self.scrapes, *value);
        }
    }

    /// Ends a scrape. The series that it lacked go stale.
    pub(super) fn end_scrape(&mut self) {
        for row in self.rows.iter_mut().filter(|row| row.seen + 1 == self.scrapes) {
            for column in &mut row.columns {
                column.set(self.scrapes, ABSENT);
            }
        }
        self.scrapes += 1;
    }
}

/// Appends `name="value",` with Prometheus's escapes.
pub(super) fn push_label(out: &mut String, name: &str, value: Label<'_>) {
    out.push_str(name);
    out.push_str("=\"");
    match value {
        Label::Number(number) => write!(out, "{number}").expect("writing to a String cannot fail"),
        Label::Text(text) if text.bytes().any(|byte| matches!(byte, b'\\' | b'"' | b'\n' | 0)) => {
            out.push_str(
                &text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\0', "\\\\0"),
            );
        }
        Label::Text(text) => out.push_str(text),
    }
    out.push_str("\",");
}
