//! Tests of the reports, on sample records that the examples share.

mod answer;
mod bench;
mod compare;
mod extremes;
mod report;
mod verdict;

#[path = "../records/bench.rs"]
mod bench_records;
#[path = "../records/history.rs"]
mod history;
#[path = "../records/markup.rs"]
mod markup;
#[path = "../records/mod.rs"]
mod run_records;
