//! Says how much of a file an import understood.
//!
//! It counts lines, records, settings, documents or samples. For Terraform, Connect and MirrorMaker, it gives only the
//! format and the size. With more than three files, only `--details` prints each. Most lines of a log show no change,
//! so a small share is normal there. A note reports lines that should have given a fact and did not, as when a release
//! of Kafka changes their wording.

use std::fmt;

use trial_text::format::{count, counted};

/// The account of one file. It holds none of the file's text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileAccount {
    /// The file's name.
    pub file: String,
    /// The format that it was read in, if any.
    pub format: Option<&'static str>,
    /// The noun for its parts, such as `line`.
    pub unit: &'static str,
    /// The number of its parts.
    pub total: u64,
    /// The parts that mean something to Trial. `None` if the reader takes all, and its notes name what it leaves out.
    pub understood: Option<u64>,
}

impl FileAccount {
    /// Counts the parts of a file in a known format.
    pub fn new(file: String, format: &'static str, total: usize, unit: &'static str) -> FileAccount {
        FileAccount { file, format: Some(format), unit, total: total as u64, understood: None }
    }

    /// Counts the lines of a file that no reader takes.
    pub fn unknown(file: String, lines: usize) -> FileAccount {
        FileAccount { file, format: None, unit: "line", total: lines as u64, understood: Some(0) }
    }

    /// Adds the number of parts that were understood.
    pub fn understanding(self, parts: usize) -> FileAccount {
        FileAccount { understood: Some(parts as u64), ..self }
    }
}

impl fmt::Display for FileAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let format = self.format.map(|format| format!(" as {format}")).unwrap_or_default();
        let share =
            self.understood.map(|parts| format!("understood {} of ", count(parts))).unwrap_or_default();
        let file = self.file.replace(char::is_control, " ");
        write!(f, "read {file}{format}: {share}{}", counted(self.total, self.unit))
    }
}
