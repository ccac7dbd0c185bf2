//! The files of a run's report.

use super::{latency_csv, series_csv, timeline_csv, to_html};
use crate::{Answer, MARKDOWN_FILE, PAGE_FILE, ReportFiles, RunRecord};

/// The files that every report of a run has.
pub const RUN_FILES: [&str; 7] =
    ["record.json", "series.csv", "latency.csv", "timeline.csv", "fault-plan.toml", MARKDOWN_FILE, PAGE_FILE];

/// Renders [`RUN_FILES`], and `scenario.toml` for a run with random faults.
pub fn run_files(record: &RunRecord) -> ReportFiles {
    let texts = [
        to_json(record),
        series_csv(record),
        latency_csv(record),
        timeline_csv(record),
        record.fault_plan.clone(),
        to_markdown(record),
        to_html(record),
    ];
    let drawn = record.drawn_scenario.clone().map(|text| ("scenario.toml".to_owned(), text));
    drawn.into_iter().chain(RUN_FILES.map(String::from).into_iter().zip(texts)).collect()
}

fn to_markdown(record: &RunRecord) -> String {
    let mut answer = Answer::of(record);
    if record.outside.is_none() {
        answer.next.commands("repeat", &record.repeat);
    }
    answer.to_markdown()
}

/// The record as `trial run --json` prints it: one object, indented, ending in a newline.
pub fn to_json(record: &RunRecord) -> String {
    let mut text = serde_json::to_string_pretty(record).expect("a record has string keys only");
    text.push('\n');
    text
}
