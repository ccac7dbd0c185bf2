//! Benchmark records, and the reports and comparisons built from them.

mod charts;
mod combine;
mod compare;
mod figures;
mod files;
mod hlog;
mod import;
mod merge;
mod packed;
mod page;
mod rates;
mod read;
mod record;
mod spread;
mod tables;
mod text;

pub use charts::latency_chart;
pub use compare::*;
pub use figures::{bytes_rate, rate};
pub use files::{BENCH_FILES, INTERVAL_LOGS, bench_files, bench_json};
pub use hlog::interval_logs;
pub use import::from_run;
pub use merge::{MergeError, SHARE, merge};
pub use packed::PackedHistogram;
pub use page::{bench_html, head, settings_section};
pub use read::{BenchReadError, read_bench};
pub use record::*;
pub use spread::{Spread, Windows};
pub use tables::{bench_latency_csv, bench_series_csv, groups_csv, runs_csv};
pub use text::to_text;
pub use trial_histogram::{Histogram, HistogramError};
