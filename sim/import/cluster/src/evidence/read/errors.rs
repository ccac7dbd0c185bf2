//! Finds the errors in a log. It keeps only their names, since a message can hold a secret.
//!
//! An error is a line at `ERROR` or `FATAL`, a warning with an exception, or a line at `INFO` or above with one of
//! Kafka's error codes. Classes from outside Java and Apache count as `unnamed`. A note counts the errors that have no
//! place in the scenario, over the whole of the logs, and names the eight commonest.

use std::ops::Range;

use trial_import_logs::family::ClientFamily;
use trial_import_logs::lines::{is_of_log, level};
use trial_import_logs::names::Entry;
use trial_import_logs::table::{Match, TABLE, Wording, lowered};
use trial_text::sieve::{Sieve, around, line_end};

use super::Reader;
use crate::evidence::unplaced::UNNAMED;

const MARKS: [&str; 5] = ["ERROR", "FATAL", "WARN", "Exception", "java.lang."];
/// A class of any other package could be a word of the user's data.
const PACKAGES: [&str; 4] = ["java.", "javax.", "kafka.", "org.apache."];

/// Finds the lines that may tell of an error.
pub(super) struct ErrorFinder {
    sieve: Sieve,
    /// Kafka's names of errors, which come first in the sieve.
    codes: Vec<&'static str>,
}

/// The progress of the search for errors in a text.
#[derive(Default)]
pub(super) struct ErrorCursor<'a> {
    /// The end of the last entry.
    done: usize,
    /// The last line with a level.
    logged: &'a str,
}

/// Lists the texts of which a line needs one to be an error that the table lacks.
pub(super) fn marks() -> impl Iterator<Item = &'static str> {
    trial_client::errors::names().chain(MARKS)
}

impl ErrorFinder {
    pub fn new() -> ErrorFinder {
        ErrorFinder { sieve: Sieve::new(marks().collect()), codes: trial_client::errors::names().collect() }
    }

    fn may_have_error(&self, entry: Entry<'_>) -> bool {
        self.sieve.next_line(entry.text, 0).is_some() || TABLE.may_have_error(entry.lower)
    }

    fn code(&self, entry: &str) -> Option<&'static str> {
        let is_of_word = |c: char| c.is_alphanumeric() || c == '_';
        self.sieve.hits(entry).into_iter().find_map(|(at, index)| {
            let code = *self.codes.get(index)?;
            let is_part =
                entry[..at].ends_with(is_of_word) || entry[at + code.len()..].starts_with(is_of_word);
            (!is_part).then_some(code)
        })
    }
}

impl Reader<'_> {
    pub(super) fn error_at<'a>(
        &mut self,
        whole: Entry<'a>,
        line: Range<usize>,
        cursor: &mut ErrorCursor<'a>,
    ) {
        let text = whole.text;
        if line.start < cursor.done || !self.errors.may_have_error(whole.part(line.clone())) {
            return;
        }

        // The head of a stack trace names the error of the line before it.
        let next = text.len() - text[line.end..].trim_ascii_start().len();
        let trace = &text[next..line_end(text, next)];
        let has_level = is_of_log(&text[line.clone()]);
        if has_level {
            cursor.logged = &text[line.clone()];
        }
        let has_trace = has_level && !is_of_log(trace) && exception(trace).is_some();
        cursor.done = if has_trace { next + trace.len() } else { line.end };
        let start = line.end - text[line].trim_start().len();
        self.error(whole.part(start..cursor.done), cursor.logged, None);
    }

    /// JSON has the level in a field of its own.
    pub(super) fn errors_of_event(&mut self, text: &str, level: Option<&'static str>) {
        let entry = Entry { text, lower: &lowered(text) };
        if matches!(level, Some("ERROR" | "FATAL")) || self.errors.may_have_error(entry) {
            self.error(entry, "", level);
        }
    }

    fn error(&mut self, entry: Entry<'_>, logged: &str, outer_level: Option<&'static str>) {
        let text = entry.text;
        let has_level = is_of_log(text) || around(text, "|ERROR|").is_some();
        let level = if has_level { level(text).or(outer_level) } else { outer_level };
        if text.starts_with('#') || matches!(level, Some("TRACE" | "DEBUG")) {
            return;
        }
        let errors = TABLE.recognize(entry.lower);
        if !errors.is_empty() && self.harm(entry, logged, &errors) {
            return;
        }

        // A server's phrase is a fact. A client has some of the same phrases.
        let is_of_client = !errors.is_empty() && is_of_client(entry);
        if !is_of_client && self.phrase(text).is_some() {
            return;
        }

        let name = self.name_to_count(text, level, &errors, is_of_client);
        if let Some(name) = name {
            self.evidence.unplaced.add(name, 1);
        }
        // Without any sign of a log, the text may be a script that names an error.
        let is_logged = is_of_client || level.is_some() || !logged.is_empty();
        if !errors.is_empty() && (is_logged || ClientFamily::of(entry, &errors).is_some()) {
            self.setbacks(entry, &errors, name);
        }
    }

    /// Returns the name under which an entry counts among the unplaced errors, if it does.
    fn name_to_count<'a>(
        &self,
        text: &'a str,
        level: Option<&str>,
        errors: &[Match],
        is_of_client: bool,
    ) -> Option<&'a str> {
        let of_table = errors.iter().filter(|it| it.wording == Wording::Telling).find_map(|it| {
            let rules = &TABLE.rules[it.error];
            if is_of_client || !rules.is_minor { rules.name.as_deref() } else { None }
        });
        let Some(level) = level else { return of_table };

        let name = self.errors.code(text).or(of_table);
        match level {
            "ERROR" | "FATAL" => name.or_else(|| exception(text)).or(Some(UNNAMED)),
            "INFO" => name,
            _ => name.or_else(|| exception(text)),
        }
    }
}

fn is_of_client(entry: Entry<'_>) -> bool {
    ["[producer clientid=", "[consumer clientid=", "[consumer instanceid=", "[thrd:", "rdkafka#"]
        .iter()
        .any(|mark| entry.has(mark))
}

/// Returns the first class of an exception, without its package.
fn exception(text: &str) -> Option<&str> {
    around(text, "Exception").or_else(|| around(text, "Error"))?;
    text.split_ascii_whitespace().find_map(|word| {
        let (_, class) = word.trim_end_matches([':', ',', '.']).rsplit_once('.')?;
        let is_class = class.len() < 64
            && (class.ends_with("Exception") || class.ends_with("Error"))
            && class.bytes().all(|byte| byte.is_ascii_alphabetic());
        (is_class && PACKAGES.iter().any(|package| word.starts_with(package))).then_some(class)
    })
}
