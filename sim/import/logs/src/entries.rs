//! Cuts a text into entries: a line of a log with its stack trace, or a paragraph of a message.

use std::ops::Range;

use trial_text::sieve::{around, line_end, shaped};

use crate::lines::LEVELS;

/// A longer entry is cut in parts.
const LINES_MAX: usize = 300;
/// A line's time stands within this many bytes of its start.
const HEAD_BYTES: usize = 120;
/// Lines without a time belong to different entries if they have this many first bytes in common.
const TWIN_BYTES: usize = 16;

/// The starts of lines of code that name errors which did not happen.
const CODE: [&str; 9] =
    ["import ", "from ", "catch ", "catch(", "} catch", "except ", "case ", "if (", "if err"];

/// Returns true for a line that a logger has begun.
pub fn is_logged(line: &str) -> bool {
    let head = &line[..line.floor_char_boundary(HEAD_BYTES)];
    if !shaped(head, "00:00:00").is_empty() || !shaped(head, "%0|").is_empty() {
        return true;
    }
    let bare = unquoted(head);
    let bare = bare.strip_prefix('[').unwrap_or(bare);
    matches!(bare.as_bytes(), [b'A'..=b'Z' | b'%' | b'{', ..])
        && LEVELS.iter().chain(&["%", "{\""]).any(|start| bare.starts_with(start))
}

/// Returns the start of the entry that has the line at `at`, but no position before `least`.
pub fn start(text: &str, mut at: usize, least: usize) -> usize {
    for _ in 0..LINES_MAX {
        if at <= least {
            break;
        }
        let before = text[least..at - 1].rfind('\n').map_or(least, |end| least + end + 1);
        if opens_entry(&text[before..at - 1], &text[at..line_end(text, at)]) {
            break;
        }
        at = before;
    }
    at
}

/// Returns the entry that begins at `start`, up to its last line break. It includes the position `inside`.
pub fn from(text: &str, start: usize, inside: usize) -> Range<usize> {
    let mut end = line_end(text, start);
    let first = &text[start..end];
    let twin = first.as_bytes().get(..TWIN_BYTES);
    let mut last = first;
    for _ in 0..LINES_MAX {
        if end + 1 >= text.len() {
            break;
        }
        let line = &text[end + 1..line_end(text, end + 1)];
        let is_twin = twin.is_some_and(|twin| line.as_bytes().starts_with(twin));
        if end >= inside && (is_twin || opens_entry(last, line)) {
            break;
        }
        end += 1 + line.len();
        last = line;
    }
    start..end.max(line_end(text, inside))
}

fn opens_entry(last: &str, line: &str) -> bool {
    if line.starts_with("\tat ") {
        return false;
    }
    // Spring leaves a line empty before a stack trace.
    let is_trace =
        || around(line.trim_ascii_start().split(' ').next().unwrap_or(line), "Exception").is_some();
    is_logged(line) || line.starts_with("```") || (unquoted(last).is_empty() && !is_trace())
}

/// Puts an entry on one line. A second line has it as it was before a terminal wrapped it within words.
pub fn flattened(entry: &str) -> String {
    let lines = entry.split('\n').filter(|line| !is_code(unquoted(line)));
    let lines = Vec::from_iter(lines);
    let mut flat = Vec::from_iter(lines.iter().map(|line| unquoted(line).trim_ascii_end())).join(" ");
    if lines.len() > 1 {
        flat.push('\n');
        flat += &lines.concat();
    }
    flat
}

fn is_code(line: &str) -> bool {
    let is_sentence = (line.starts_with("from ") && !line.contains(" import "))
        || (line.starts_with(['c', 'e']) && !line.contains(['(', ':']));
    CODE.iter().any(|start| line.starts_with(start)) && !is_sentence
}

/// Removes the indentation, and the marks with which Markdown and mails quote.
pub fn unquoted(mut line: &str) -> &str {
    loop {
        line = line.trim_ascii_start();
        match line.strip_prefix('>') {
            Some(rest) => line = rest,
            None => return line,
        }
    }
}
