//! Cleans the text of a log, and finds the level of a line.

use std::borrow::Cow;

use trial_text::sieve::{around, shaped};

/// The levels of Log4j.
pub const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// The ways in which JSON, syslog, Markdown and HTML write a letter.
const ESCAPES: [(&str, &str); 12] = [
    ("\r\n", "\n"),
    ("\r", "\n"),
    ("},{\"", "}\n{\""),
    ("\\r\\n", "\n"),
    ("\\n", "\n"),
    ("\\t", "\t"),
    ("\\\"", "\""),
    ("\\u003d", "="),
    ("#012", "\n"),
    ("#011", "\t"),
    ("\\_", "_"),
    ("&quot;", "\""),
];

/// Returns true for a line with a level and a time.
pub fn is_of_log(line: &str) -> bool {
    LEVELS.iter().any(|level| line.contains(level))
        && !shaped(line, "00:00:00").is_empty()
        && !line.starts_with('#')
}

/// Returns the first level in a text.
pub fn level(text: &str) -> Option<&'static str> {
    let levels = LEVELS.iter().filter_map(|level| Some((around(text, level)?.0.len(), *level)));
    levels.min().map(|(_, level)| level)
}

/// Removes a terminal's colours, and the no-break spaces of a text that was copied from a web page. Tabs and carriage
/// returns stay, because stack traces and tables need them.
pub fn plain(text: &str) -> Cow<'_, str> {
    let text = replaced(text.into(), "\x1b[", "", after_colour);
    replaced(text, "\u{a0}", " ", |rest| rest)
}

/// Undoes colours and escapes, so that every line ends with `\n`.
pub fn unescaped(text: &str) -> Cow<'_, str> {
    let mut text = plain(text);
    for (escape, letter) in ESCAPES {
        text = replaced(text, escape, letter, |rest| rest);
    }
    text
}

/// Skips the numbers and the letter of a colour.
fn after_colour(text: &str) -> &str {
    text.trim_start_matches(|letter| matches!(letter, '0'..='9' | ';')).get(1..).unwrap_or(text)
}

/// Replaces each `mark`, and what `skip` passes over after it. A text without the mark is not copied.
fn replaced<'a>(text: Cow<'a, str>, mark: &str, by: &str, skip: fn(&str) -> &str) -> Cow<'a, str> {
    let mut cleaned = String::new();
    let mut rest = &*text;
    while let Some((before, after)) = around(rest, mark) {
        cleaned += before;
        cleaned += by;
        rest = skip(after);
    }
    if rest.len() < text.len() { (cleaned + rest).into() } else { text }
}
