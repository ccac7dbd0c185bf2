//! Tests of whole explanations, from recordings that are built by hand and from tiny simulated runs.
//!
//! Each test fills a [`table::Table`], which has two snapshots. `causes/` has the suspects of each chain as data, so a
//! false cause shows there whatever its words. `wording/` has the sentences.

mod built;
mod readers;
mod simulated;
mod table;
