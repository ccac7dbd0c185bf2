//! The forms of a run's record: page, summary, JSON, CSV, JUnit and histories.
//!
//! A run's answer is made in these steps:
//!
//! 1. `happened` says what happened to records and clients. Each fact stands once, however many checks found it.
//! 2. `causes` takes the cause from the run's explanation if that has one, and else from what the run recorded.
//! 3. `Answer::of` joins both with the best fix and the warnings.
//! 4. `brief` puts the answer on one screen, with a few figures and what to type next. `summary` has the text of
//!    `--details`.
//! 5. `page` adds a `picture` and the details.

mod alerts;
mod answer;
mod brief;
mod causes;
mod clusters;
mod errors;
mod files;
mod findings;
mod guest;
mod happened;
mod history;
pub(crate) mod impact_lanes;
mod impact_sections;
mod junit;
pub(crate) mod latency;
mod observed;
mod overview;
pub(crate) mod page;
mod picture;
mod quiet;
mod real;
mod reproduction;
mod share_groups;
mod summary;
mod tables;
mod why;

pub use brief::{best_fix, failure_brief, run_brief};
pub use causes::{LongestWait, longest_wait, other_problems};
pub use files::{RUN_FILES, portable_run_files, run_files, to_json};
pub use history::{HistoryLine, history_edn, history_ndjson};
pub(crate) use junit::CaseResult;
pub use junit::{CaseFailure, Junit, JunitCase};
pub use page::to_html;
pub use picture::timeline_html;
pub use reproduction::reproduction_brief;
pub use summary::{failure_summary, run_summary};
pub use tables::{latency_csv, series_csv, timeline_csv};
