//! Reads a short text that somebody put together: its lines may be wrapped or cut, and it may hold properties.
//!
//! Lines that a terminal or a mail has wrapped are joined only in a text of up to 256 KiB. A note says so, and another
//! reports lines that look cut off.

use trial_import_logs::lines::is_of_log;
use trial_scenarios::server_properties::Configs;
use trial_text::sieve::{around, shaped};

use super::Reader;
use super::phrases::Phrase;
use crate::evidence::facts::commonest;

/// A longer text is taken for a file as Kafka wrote it.
pub(super) const LENGTH_MAX: usize = 256 << 10;
/// No line that matters is longer, and each part that is joined costs a pass over the line.
const JOINED_MAX: usize = 4 << 10;

/// The openings of lines that matter, each with a part that the whole line has.
const ENDS: [(&str, &str); 6] = [
    ("Fencing broker ", "timed out"),
    ("Registering a new incarnation", "ID is"),
    ("The request from broker ", "granted"),
    ("UNCLEAN partition change", "Epoch"),
    ("payload: {", "}}"),
    ("Leader: ", "Isr:"),
];

pub(super) fn is_cut_off(line: &str) -> bool {
    ENDS.iter().any(|(opening, end)| around(line, opening).is_some_and(|(_, rest)| !rest.contains(end)))
}

impl Reader<'_> {
    pub(super) fn paste(&mut self, text: &str) {
        let lines = text.lines().count();
        let text = self.join_wrapped(text);
        self.tally.total += lines.saturating_sub(text.lines().count());
        self.lines_of(None, &text);

        for (name, value) in text.lines().filter_map(property) {
            let opens_next = |last: &Configs| {
                last.contains_key(name) && ["process.roles", "node.id", "broker.id"].contains(&name)
            };
            if self.properties.last().is_none_or(opens_next) {
                self.properties.push(Configs::new());
            }
            if let Some(last) = self.properties.last_mut() {
                last.insert(name.to_owned(), value.to_owned());
            }
        }
    }

    /// Undoes the wrapping of a terminal, which breaks at one width, or of a mail, which breaks at spaces.
    fn join_wrapped(&mut self, text: &str) -> String {
        let lines = Vec::from_iter(text.lines());
        let width = terminal_width(&lines);
        let mut joined = String::new();
        let mut rest = &lines[..];
        while let [first, more @ ..] = rest {
            let mut whole = (*first).to_owned();
            let mut used = 0;
            for (last, next) in rest.iter().zip(more) {
                let Some(glue) = self.glue(&whole, last, next, width) else { break };
                whole = whole + glue + next;
                used += 1;
            }

            // A stack trace also follows a line, and changes nothing about it.
            if used > 0 && self.phrase(&whole).is_some() && (self.phrase(first).is_none() || is_topic(first))
            {
                self.evidence.notes.insert(format!("joined lines of {} that look wrapped", self.name));
            }
            joined = joined + &whole + "\n";
            rest = &more[used..];
        }
        joined
    }

    /// Returns the text between two lines, if `next` continues `last`, with which `whole` ends.
    fn glue(&self, whole: &str, last: &str, next: &str, width: Option<usize>) -> Option<&'static str> {
        if whole.len() > JOINED_MAX || !may_continue(next) || !(is_of_log(whole) || is_topic(whole)) {
            return None;
        }
        if let Some((phrase, _)) = self.phrase(next) {
            let is_message = matches!(phrase, Phrase::Log(_)) && last.trim_end().ends_with(']');
            return (is_message && self.phrase(whole).is_none()).then_some(" ");
        }
        if let Some(width) = width {
            return (last.chars().count() == width).then_some("");
        }

        if is_topic(whole) {
            return (last.trim_end().ends_with("Configs:") && property(next).is_some()).then_some(" ");
        }
        let may_split_number = last.ends_with(char::is_numeric) && next.starts_with(char::is_numeric);
        (!next.starts_with([' ', '\t']) && property(next).is_none() && !may_split_number).then_some(" ")
    }
}

/// Finds the width at which several lines of a log break off, and that none exceeds.
fn terminal_width(lines: &[&str]) -> Option<usize> {
    let broken = lines.windows(2).filter(|it| may_continue(it[1]) && (is_of_log(it[0]) || is_topic(it[0])));
    let broken = broken.map(|it| it[0]).filter(|line| !line.ends_with([')', ']', '.', ':']));
    let widths = Vec::from_iter(broken.map(|line| line.chars().count()));
    let width = commonest(&mut widths.iter().map(|width| *width as i64))? as usize;

    let is_exceeded = lines.iter().any(|line| line.chars().count() > width && is_of_log(line));
    // Lines that break at spaces also reach the full width now and then.
    let full = widths.iter().filter(|it| **it == width).count();
    (full > 1 && 10 * full >= 9 * widths.len() && !is_exceeded).then_some(width)
}

fn may_continue(line: &str) -> bool {
    !line.trim().is_empty()
        && !line.starts_with(['#', '$'])
        && around(line, " = ").is_none()
        && shaped(line, "00:00:00").is_empty()
        && !is_topic(line)
}

fn is_topic(line: &str) -> bool {
    line.trim_start().starts_with("Topic:")
}

/// Parses `name=value`. The configs that a server logs have spaces around the sign, and do not count.
fn property(line: &str) -> Option<(&str, &str)> {
    let (name, value) = around(line.trim(), "=")?;
    let is_name =
        name.contains('.') && name.bytes().all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_'));
    is_name.then_some((name, value.trim()))
}
