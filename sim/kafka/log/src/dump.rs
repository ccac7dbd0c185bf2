//! Prints Trial's and Apache Kafka's log files in the format of `kafka-dump-log`.
//!
//! Pass files to a [`Dump`] one at a time. Like Kafka's tool, it collects the problems it finds so that they
//! can be reported separately at the end.

mod decoder;
mod index;
mod json;
mod log;
mod schema;
mod schemas;
#[cfg(test)]
mod tests;
mod text;

use std::io::{self, Write};

use bytes::Bytes;
use trial_sorted::SortedMap;
use trial_wire::RecordRef;

pub use decoder::Decoder;
pub use text::Optional;

/// Options that control the level of detail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DumpOptions {
    /// Print every record with its key and value (`--print-data-log`).
    pub print_data: bool,
    /// With `print_data`, the format of keys and values.
    pub decoder: Decoder,
    /// Print every record without its key and value (`--deep-iteration`).
    pub deep: bool,
    /// With `print_data`, print only keys and values (`--skip-record-metadata`).
    pub skip_record_metadata: bool,
    /// Verify index files without printing their entries (`--verify-index-only`).
    pub verify_index_only: bool,
}

/// An error while dumping a file.
#[derive(Debug, thiserror::Error)]
pub enum DumpError {
    /// Reading a file or writing the output failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file name does not match any supported file type.
    #[error("{path}: {what}")]
    Name {
        /// The file.
        path: String,
        /// A description of the problem.
        what: String,
    },
    /// The content is not valid for the file type.
    #[error("{path}: {what}")]
    Invalid {
        /// The file.
        path: String,
        /// A description of the problem.
        what: String,
    },
}

/// Returns the texts of a record's key and value. `None` leaves that part to the [`Decoder`].
pub type OwnDecoder<'a> = dyn FnMut(&RecordRef<'_>) -> [Option<String>; 2] + 'a;

/// Prints log files.
#[derive(Debug, Default)]
pub struct Dump {
    options: DumpOptions,
    /// Problems found so far, grouped and sorted by heading.
    problems: SortedMap<String, Vec<String>>,
}

/// The file being dumped.
struct InputFile<'a> {
    /// The path as the user typed it.
    path: &'a str,
    /// The file name without its folder.
    name: &'a str,
    content: Bytes,
}

impl InputFile<'_> {
    fn invalid(&self, what: impl ToString) -> DumpError {
        DumpError::Invalid { path: self.path.to_owned(), what: what.to_string() }
    }

    fn misnamed(&self, what: &str) -> DumpError {
        DumpError::Name { path: self.path.to_owned(), what: what.to_owned() }
    }

    /// Parses the base offset from the file name.
    fn base_offset(&self) -> Result<i64, DumpError> {
        let digits = self.name.split('.').next().unwrap_or_default();
        digits.parse().map_err(|_| self.misnamed("the file name must start with the segment's base offset"))
    }

    /// The path of another file of the same segment.
    fn sibling(&self, suffix: &str) -> String {
        let stem = self.name.split('.').next().unwrap_or_default();
        format!("{}{stem}.{suffix}", &self.path[..self.path.len() - self.name.len()])
    }
}

impl Dump {
    /// Creates a dumper with the given options.
    pub fn new(options: DumpOptions) -> Dump {
        Dump { options, problems: SortedMap::new() }
    }

    /// Prints a file, detecting its type from its name. `load` reads a whole file. It is called for `path`
    /// and, for an index, for the segment files to check it against.
    ///
    /// # Errors
    /// See [`DumpError`].
    pub fn file(
        &mut self,
        path: &str,
        load: &mut dyn FnMut(&str) -> io::Result<Bytes>,
        out: &mut dyn Write,
    ) -> Result<(), DumpError> {
        self.file_with(path, load, &mut |_| [None, None], out)
    }

    /// Like [`Dump::file`], but asks `decode` first for each key and value that is printed.
    ///
    /// # Errors
    /// See [`DumpError`].
    pub fn file_with(
        &mut self,
        path: &str,
        load: &mut dyn FnMut(&str) -> io::Result<Bytes>,
        decode: &mut OwnDecoder<'_>,
        out: &mut dyn Write,
    ) -> Result<(), DumpError> {
        writeln!(out, "Dumping {path}")?;

        let name = path.rsplit_once('/').map_or(path, |(_, name)| name);
        let mut file = InputFile { path, name, content: Bytes::new() };
        let suffix = name.rsplit_once('.').map_or(name, |(_, suffix)| suffix);
        let known =
            ["log", "checkpoint", "index", "timeindex", "txnindex", "snapshot", crate::leader_epoch::FILE];
        if !known.contains(&suffix) {
            return Err(file.misnamed(
                "unknown file type; expected *.log, *.index, *.timeindex, *.txnindex, *.snapshot, *.checkpoint or \
                 leader-epoch-checkpoint",
            ));
        }

        file.content = load(path)?;
        match suffix {
            "index" => self.offset_index(&file, &load(&file.sibling("log"))?, out),
            "timeindex" => {
                let offsets = load(&file.sibling("index"))?;
                self.time_index(&file, &load(&file.sibling("log"))?, &offsets, out)
            }
            "txnindex" => index::transactions(&file, out),
            "snapshot" => index::producers(&file, out),
            crate::leader_epoch::FILE => index::leader_epochs(&file, out),
            _ => self.log(&file, decode, out),
        }
    }

    /// Returns the problems found, as headings with their detail lines.
    pub fn problems(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.problems.iter().map(|(heading, lines)| (heading.as_str(), lines.as_slice()))
    }

    fn problem(&mut self, heading: String, line: String) {
        self.problems.entry(heading).or_default().push(line);
    }
}
