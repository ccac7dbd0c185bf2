//! Turns a run's record into HTML, CSV and JSON reports.
//!
//! [`RunRecord`] holds all results of a run; `docs/reference/formats.md` describes its JSON form. [`write`] saves it to a
//! folder as `report.html` (self-contained), `record.json`, `series.csv`, `latency.csv`, `timeline.csv` and
//! `fault-plan.toml`. The same record always produces the same bytes, because this crate never reads a clock
//! or the environment.
//!
//! The types of `trial-records` are exported again, so that a tool needs only this crate.

pub mod app;
mod bench;
pub mod draw;
mod file;
pub mod layout;
pub mod live;
mod run;
mod spreadsheet;
pub mod words;

pub use bench::*;
pub use file::{ReportError, put};
pub use run::*;
pub use trial_records::*;
