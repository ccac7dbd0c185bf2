//! Turns a run's record into HTML, CSV and JSON reports.
//!
//! [`RunRecord`] holds all results of a run; `docs/report-formats.md` describes its JSON form. [`write`] saves it to a
//! folder as `report.html` (self-contained), `record.json`, `series.csv`, `latency.csv`, `timeline.csv` and
//! `fault-plan.toml`. The same record always produces the same bytes, because this crate never reads a clock
//! or the environment.

mod alerts;
mod axis;
mod bench;
mod chart;
mod fault_bands;
mod glyph;
mod guest;
mod history;
mod impact;
mod impact_lanes;
mod impact_sections;
mod impact_words;
mod junit;
mod lanes;
mod latency;
pub mod live;
mod markup;
mod overview;
mod page;
mod query;
mod record;
mod shell;
pub mod size;
mod tables;
mod timeline;
mod typed;
mod why;
mod write;

pub use alerts::{AlertRecord, Alerts, Firing};
pub use bench::*;
/// Formats numbers and commands for display.
pub mod words {
    pub use crate::bench::{bytes_rate, rate, spreadsheet_text};
    pub use crate::shell::shell_word;
}
pub use history::{history_edn, history_ndjson};
pub use impact::*;
pub use impact_words::RecordCount;
pub use junit::{Junit, JunitCase};
pub use page::to_html;
pub use query::{
    QueryRecord, QueryResult, RestorationRecord, ResultRow, StoreRecord, TaskRecord, TopologyNode,
};
pub use record::*;
pub use tables::{latency_csv, series_csv, timeline_csv};
pub use typed::{Subject, TypedFacts, ViolationFacts};
pub use why::{Chain, ChainStep, Explanation, FaultWeight, Frame, aligned};
pub use write::{ReportError, to_json, write};
