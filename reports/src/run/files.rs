//! The files of a run's report.

use super::page::page;
use super::{latency_csv, series_csv, timeline_csv};
use crate::layout::{Block, ToHtml};
use crate::{Answer, MARKDOWN_FILE, PAGE_FILE, ReportFiles, RunRecord};

/// The files that every report of a run has.
pub const RUN_FILES: [&str; 7] =
    ["record.json", "series.csv", "latency.csv", "timeline.csv", "fault-plan.toml", MARKDOWN_FILE, PAGE_FILE];

const WHERE_TO_RUN: &str = "Commands start from the report's folder, which has this file.";

/// Renders [`RUN_FILES`], and `scenario.toml` for a run with random faults.
pub fn run_files(record: &RunRecord) -> ReportFiles {
    files(record, record, None)
}

/// Like [`run_files`], but the page and the Markdown have the commands of `portable`, which start from their folder.
pub fn portable_run_files(record: &RunRecord, portable: &RunRecord) -> ReportFiles {
    files(record, portable, record.repeat.is_some().then_some(WHERE_TO_RUN))
}

fn files(record: &RunRecord, shown: &RunRecord, remark: Option<&str>) -> ReportFiles {
    let mut answer = Answer::of(shown);
    if shown.outside.is_none() {
        answer.next.commands("repeat", &shown.repeat);
    }

    let mut page = page(shown);
    if let Some(remark) = remark {
        answer.next.unlabelled(remark);
        page.footer += &Block::note(remark).to_html();
    }

    let texts = [
        to_json(record),
        series_csv(record),
        latency_csv(record),
        timeline_csv(record),
        record.fault_plan.clone(),
        answer.to_markdown(),
        page.to_html(),
    ];
    let drawn = record.drawn_scenario.clone().map(|text| ("scenario.toml".to_owned(), text));
    drawn.into_iter().chain(RUN_FILES.map(String::from).into_iter().zip(texts)).collect()
}

/// The record as `trial run --json` prints it: one object, indented, ending in a newline.
pub fn to_json(record: &RunRecord) -> String {
    let mut text = serde_json::to_string_pretty(record).expect("a record has string keys only");
    text.push('\n');
    text
}
