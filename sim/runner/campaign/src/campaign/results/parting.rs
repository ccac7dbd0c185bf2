//! Puts two results side by side.

use std::fmt;

use serde::Serialize;
use trial_reports::{ResultRow, ResultSet};
use trial_sorted::SortedMap;
use trial_text::format::counted;

/// The characters per line in each of the two columns.
const COLUMN_CHARS: usize = 56;
/// The most lines for one key or value. `campaign.json` has all of it.
const LINES_MAX: usize = 12;

/// The first difference between two results.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Parting {
    /// The topic that holds the results.
    topic: String,
    /// The two results.
    sides: [Side; 2],
    /// The number of rows of each side that the other lacks.
    unmatched: [usize; 2],
    /// The earliest unmatched row by event time, and the row that the other side has in its place, or null.
    /// They are in the order of `sides`.
    first: [Option<ResultRow>; 2],
}

/// The first run with one of the results.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Side {
    /// The run's seed.
    pub seed: u64,
    /// The number of runs with this result.
    pub runs: u64,
    /// The number of rows in the result.
    pub rows: u64,
    /// The command that repeats the run.
    pub repeat: String,
}

impl Parting {
    pub(super) fn new(sides: [Side; 2], [left, right]: [&ResultSet; 2]) -> Parting {
        let unmatched = [lacking(&left.rows, &right.rows), lacking(&right.rows, &left.rows)];
        let earliest = unmatched.iter().filter_map(|rows| rows.first()).min();
        let in_its_place = |row: &&ResultRow| {
            earliest
                .is_some_and(|it| it.key == row.key && (left.is_table || it.timestamp_ms == row.timestamp_ms))
        };
        Parting {
            topic: left.topic.clone(),
            sides,
            first: unmatched.each_ref().map(|rows| rows.iter().copied().find(in_its_place).cloned()),
            unmatched: unmatched.each_ref().map(Vec::len),
        }
    }
}

/// Lists the `rows` that `others` lack. Of equal rows, those with equal timestamps are paired off first.
fn lacking<'a>(rows: &'a [ResultRow], others: &'a [ResultRow]) -> Vec<&'a ResultRow> {
    let (rows, others) = (Vec::from_iter(rows), Vec::from_iter(others));
    without(&without(&rows, &others, true), &without(&others, &rows, true), false)
}

/// Subtracts one multiset from another.
fn without<'a>(rows: &[&'a ResultRow], others: &[&'a ResultRow], by_time: bool) -> Vec<&'a ResultRow> {
    let identity = |row: &'a ResultRow| (&row.key, &row.value, by_time.then_some(row.timestamp_ms));
    let mut copies = SortedMap::<_, i64>::new();
    others.iter().for_each(|row| *copies.entry(identity(row)).or_default() += 1);
    let rest = rows
        .iter()
        .copied()
        .filter(|row| *copies.entry(identity(row)).and_modify(|left| *left -= 1).or_insert(-1) < 0);
    rest.collect()
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Parting { topic, sides, unmatched, first } = self;
        let of_row = |show: &dyn Fn(&ResultRow) -> String| {
            first.each_ref().map(|row| row.as_ref().map_or("-".to_owned(), show))
        };
        let or_null = |text: &Option<String>| text.as_deref().unwrap_or("null").to_owned();
        columns(
            f,
            "",
            sides
                .each_ref()
                .map(|side| format!("seed {} (the result of {})", side.seed, counted(side.runs, "seed"))),
        )?;
        columns(
            f,
            "rows",
            [0, 1].map(|side| format!("{}, of which the other lacks {}", sides[side].rows, unmatched[side])),
        )?;
        columns(
            f,
            "they part at",
            of_row(&|row| format!("{topic}-{}, offset {}", row.partition, row.offset)),
        )?;
        columns(f, "  timestamp", of_row(&|row| row.timestamp_ms.to_string()))?;
        columns(f, "  key", of_row(&|row| or_null(&row.key)))?;
        columns(f, "  value", of_row(&|row| or_null(&row.value)))?;
        write!(f, "  repeat        {}\n                {}", sides[0].repeat, sides[1].repeat)
    }
}

/// Writes two texts next to each other, each wrapped in its column.
fn columns(f: &mut fmt::Formatter<'_>, label: &str, texts: [String; 2]) -> fmt::Result {
    let texts = texts.map(|text| Vec::from_iter(text.replace(char::is_control, " ").chars()));
    let lines = texts[0].len().max(texts[1].len()).div_ceil(COLUMN_CHARS);
    (0..lines.clamp(1, LINES_MAX)).try_for_each(|line| {
        let [left, right] = texts
            .each_ref()
            .map(|text| String::from_iter(text.chunks(COLUMN_CHARS).nth(line).unwrap_or_default()));
        writeln!(f, "  {:<14}{left:<COLUMN_CHARS$} | {right}", if line == 0 { label } else { "" })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares rows of one key, given as timestamp and value. Returns the timestamps where they part.
    fn part(is_table: bool, results: [&[(i64, &str)]; 2]) -> [Option<i64>; 2] {
        let row = |&(timestamp_ms, value): &(i64, &str)| ResultRow {
            timestamp_ms,
            value: Some(value.into()),
            ..Default::default()
        };
        let results = results.map(|rows| ResultSet {
            is_table,
            rows: rows.iter().map(row).collect(),
            ..Default::default()
        });
        let sides = [1, 2].map(|seed| Side { seed, runs: 1, rows: 0, repeat: String::new() });
        Parting::new(sides, results.each_ref()).first.map(|row| Some(row?.timestamp_ms))
    }

    #[test]
    fn results_part_at_the_earliest_row_without_a_match() {
        assert_eq!(
            part(false, [&[(1, "a"), (2, "a"), (3, "a")], &[(1, "a"), (2, "b"), (3, "a")]]),
            [Some(2); 2]
        );
        assert_eq!(part(false, [&[(1, "a"), (5, "b")], &[(1, "a"), (1, "a")]]), [None, Some(1)]);
        assert_eq!(part(true, [&[(1, "a")], &[(7, "b")]]), [Some(1), Some(7)]);
    }
}
