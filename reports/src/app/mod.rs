//! The record of `trial test`, and its forms for the terminal, the browser and CI servers.

mod evidence;
mod junit;
mod page;
mod record;
mod summary;
#[cfg(test)]
mod tests;
mod words;

use std::path::Path;

pub use record::*;

use crate::file::{ReportError, put};

/// The main file of a test's report.
pub const RECORD_FILE: &str = "test.json";

const PAGE_FILE: &str = "report.html";

impl TestRecord {
    /// Writes the record and its page to an existing folder, and notes the page in `report`. The page is written
    /// last, so if it exists, the record does too.
    ///
    /// # Errors
    /// [`ReportError`] for the first file that cannot be written.
    pub fn write(&mut self, folder: &Path) -> Result<(), ReportError> {
        self.report = Some(folder.join(PAGE_FILE));

        // A path that is not UTF-8 has no JSON form.
        let json = serde_json::to_string_pretty(self)
            .map_err(|error| ReportError { file: folder.join(RECORD_FILE), error: error.into() })?;
        put(folder, RECORD_FILE, &(json + "\n"))?;
        put(folder, PAGE_FILE, &self.to_html()).map(drop)
    }
}
