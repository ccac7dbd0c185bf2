//! Turns a run's record into HTML, CSV and JSON reports.
//!
//! [`RunRecord`] holds all results of a run; `docs/schemas/run.json` describes its JSON form. [`run_files`] renders
//! it as `report.html` (self-contained), `trial-summary.md`, `record.json`, `series.csv`, `latency.csv`, `timeline.csv` and
//! `fault-plan.toml`. The same record always produces the same bytes, because this crate never reads a clock
//! or the environment.
//!
//! The types of `trial-run-record` are exported again, so that a tool needs only this crate.
//!
//! `draw` makes timelines and charts as inline SVG. A run's timeline has the faults, a lane for each broker, the
//! clients, and the records that went wrong. Its charts over time share a `TimeAxis`, so they line up, and they are
//! drawn twice: for a desktop and for a phone. `layout` renders sections as HTML.
//!
//! Each command makes an [`Answer`] of its record, and [`answer`] renders that as text, as a page and as Markdown.

pub mod answer;
pub mod app;
mod bench;
pub mod draw;

pub mod layout;
pub mod live;
pub mod printed;
mod run;
mod spreadsheet;
pub mod words;

pub use answer::{Answer, AnswerKind, Badge, Page, Part};
pub use bench::*;

pub use run::*;
pub use trial_run_record::*;

/// The page of every report. It comes last among the files, so if it exists, the others do too.
pub const PAGE_FILE: &str = "report.html";

/// The answer as Markdown, which lies beside each page.
pub const MARKDOWN_FILE: &str = "trial-summary.md";

/// The names and texts of a report's files, in the order in which to write them.
pub type ReportFiles = Vec<(String, String)>;
