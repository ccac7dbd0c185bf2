//! The record of `trial test`, and its forms for the terminal, the browser and CI servers.

mod account;
mod answer;
mod evidence;
mod junit;
mod page;
mod record;
mod sequence;
mod summary;
#[cfg(test)]
mod tests;
mod words;

pub use account::{Account, Sample, Step, Traced};
pub use record::*;

use crate::{MARKDOWN_FILE, PAGE_FILE, ReportFiles};

/// The main file of a test's report.
pub const RECORD_FILE: &str = "test.json";

impl TestRecord {
    /// Renders the record, its Markdown and its page.
    ///
    /// # Errors
    /// If a path in the record is not UTF-8, and so has no JSON form.
    pub fn files(&self) -> serde_json::Result<ReportFiles> {
        let json = serde_json::to_string_pretty(self)?;
        Ok(vec![
            (RECORD_FILE.to_owned(), json + "\n"),
            (MARKDOWN_FILE.to_owned(), self.to_markdown()),
            (PAGE_FILE.to_owned(), self.to_html()),
        ])
    }
}
