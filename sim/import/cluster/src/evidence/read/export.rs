//! Cuts the JSON out of a stream of text, and keeps its events until they can be put in order.
//!
//! A value may follow a container's prefix, span lines, or stand among plain lines. A value that is very large or cut
//! off is read item by item.
//!
//! The limit is 16 MiB. Above it, only the fields within each item tell its node. Below it, an answer of Elasticsearch
//! gets a note if it lacks some of its hits.

use serde_json::{Deserializer, Value};
use trial_import_logs::lines::{is_of_log, plain};
use trial_sorted::{Sort, SortedMap};
use trial_text::sieve::{around, line_end};

use super::json::{Finder, LogEvent};
use super::{HELD_MAX, Reader, label};

/// The length of the largest value that is parsed whole.
const VALUE_MAX: usize = 16 << 20;
/// More than the brackets and the indentation before any first key.
const OPENING_MAX: usize = 256;
/// No export has its events deeper. Each level of a damaged value costs another pass over it.
const DEPTH_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Export {
    events: Vec<LogEvent>,
    /// The length of the JSON that they came from.
    bytes: usize,
    /// True if the text goes on within a line of JSON.
    is_within: bool,
    /// True once the file has had an event with a time.
    pub is_log: bool,
    pub is_damaged: bool,
    /// The most hits that a search has counted, and those that all of its pages hold.
    hits_counted: u64,
    hits_held: u64,
    /// True if a search timed out, or lacks a shard.
    has_search_failed: bool,
    /// The number of values with an event. A config file is one value.
    pub values: usize,
}

impl Export {
    /// Returns true if an answer of Elasticsearch or OpenSearch lacks hits.
    pub fn is_partial(&self) -> bool {
        self.has_search_failed || self.hits_held < self.hits_counted
    }

    fn count_hits(&mut self, answer: &Value) {
        let Some(hits) = answer["hits"]["hits"].as_array() else { return };
        let total = &answer["hits"]["total"];
        let counted = total.as_u64().or(total["value"].as_u64()).unwrap_or(0);
        // By default, a search stops counting at 10,000.
        let has_more = total["relation"] == "gte";

        self.hits_counted = self.hits_counted.max(counted.saturating_add(has_more.into()));
        self.hits_held += hits.len() as u64;
        self.has_search_failed |=
            answer["timed_out"] == true || answer["_shards"]["failed"].as_u64() > Some(0);
    }
}

impl Reader<'_> {
    /// Takes the events out of a text. Returns its other lines, and the length of the part that is done.
    pub(super) fn take_json(&mut self, text: &str, is_last: bool) -> (String, usize) {
        let mut others = String::new();
        let mut done = 0;
        let mut failures = 0;
        while done < text.len() {
            let rest = &text[done..];
            let may_grow = !is_last && rest.len() < VALUE_MAX;
            let Some(start) = self.json_start(rest) else {
                let end = line_end(rest, if self.export.is_within { 0 } else { plain_length(rest) });
                if end == rest.len() && may_grow {
                    break;
                }
                let line = &rest[..rest.len().min(end + 1)];
                let is_punctuation =
                    self.export.is_log && line.trim_matches([' ', ',', ']', '}', '\r', '\n']).is_empty();
                if !std::mem::take(&mut self.export.is_within) && !is_punctuation {
                    others += line;
                }
                done += line.len();
                continue;
            };

            let mut values = Deserializer::from_str(&rest[start..]).into_iter::<Value>();
            match values.next() {
                Some(Ok(value)) => {
                    self.add_events(&rest[..start], &value, values.byte_offset());
                    done += start + values.byte_offset();
                    failures = 0;
                }
                Some(Err(error)) if error.is_eof() && may_grow => break,
                Some(Err(error)) if error.is_eof() && !is_last => done += start + 1,
                _ => {
                    self.export.is_damaged = true;
                    self.tally.total += usize::from(!self.export.is_within);
                    failures += 1;
                    done += if failures > DEPTH_MAX { line_end(rest, start) } else { start + 1 };
                }
            }
            self.export.is_within = true;
        }
        (others, done)
    }

    /// Finds an object or a list in the first line, unless it is part of a message or of a dump.
    fn json_start(&self, text: &str) -> Option<usize> {
        if self.export.is_within {
            let marks =
                text.match_indices(['{', '[', '\n', '\r']).take_while(|(_, mark)| matches!(*mark, "{" | "["));
            return marks.map(|(at, _)| at).find(|at| opens_json(&text[*at..]));
        }

        let line = &text[..line_end(text, 0)];
        let indent = line.len() - line.trim_ascii_start().len();
        if opens_json(&text[indent..]) {
            return Some(indent);
        }
        let start =
            around(line, "{\"").or_else(|| around(line, ", {").filter(|(it, _)| it.is_empty()))?.0.len();
        let start = start + line[start..].find('{')?;
        let is_whole =
            line.trim_end_matches([' ', ',', ']']).ends_with(['}', '{']) || line.len() == text.len();
        (is_whole && !line.starts_with('#') && self.sieve.next_line(&line[..=start], 0).is_none())
            .then_some(start)
    }

    fn add_events(&mut self, prefix: &str, value: &Value, bytes: usize) {
        let prefix = plain(if self.export.is_within { "" } else { prefix });
        let time =
            prefix.split([' ', '\t', '[', ',']).find(|word| self.stamps.of_line(word, word.len()).is_some());
        // Fluent Bit writes its tag before a list of the time and the record.
        let tag = around(&prefix, ": [").and_then(|(before, _)| before.rsplit(' ').next());
        let outer = LogEvent {
            level: None,
            label: tag.unwrap_or_else(|| label(&prefix)).to_owned(),
            time: time.unwrap_or_default().to_owned(),
            message: String::new(),
        };

        self.export.count_hits(value);
        let events = &mut self.export.events;
        let is_found = Finder { sieve: &self.sieve, stamps: &mut self.stamps, events }.find(value, &outer);
        self.tally.total += usize::from(!is_found);
        self.export.is_log |= events.last().is_some_and(|event| !event.time.is_empty());
        self.export.values += usize::from(is_found);
        self.export.bytes += bytes;
        if self.export.bytes > HELD_MAX {
            self.read_events();
        }
    }

    /// Reads the events that have been kept, oldest first.
    pub(super) fn read_events(&mut self) {
        let events = std::mem::take(&mut self.export.events);
        self.export.bytes = 0;

        let mut last = SortedMap::new();
        let mut trend = 0;
        let mut timed = Vec::new();
        for event in &events {
            let text = if event.time.is_empty() { &event.message } else { &event.time };
            let known = last.get(&&event.label).copied();
            // The digits order the lines of one millisecond.
            let time = self
                .stamps
                .of_line(text, line_end(text, 0))
                .map(|it| (it.at, event.time.trim_end_matches('Z')));
            trend += time.zip(known).map_or(0, |(time, known)| time.cmp(&known) as i64);
            last.extend(time.map(|time| (&event.label, time)));
            timed.push((time.or(known), event));
        }
        if are_configs_reversed(&events).unwrap_or(trend < 0) {
            timed.reverse();
        }
        timed.stable_sort_by_key(|(time, _)| *time);

        for (_, event) in timed {
            let text = format!("{} {}", event.time, plain(&event.message));
            if self.reads_errors {
                self.errors_of_event(&text, event.level);
            }
            self.lines_of(Some(&event.label), &text);
        }
    }
}

/// Returns the end of the lines that are too far from any quote to open JSON. Most logs have none.
fn plain_length(text: &str) -> usize {
    let quote = around(text, "\"").map_or(text.len(), |(before, _)| before.len());
    let far = &text.as_bytes()[..quote.saturating_sub(OPENING_MAX)];
    far.iter().rposition(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(0)
}

/// Tells whether the lines of one moment run backwards, if the configs that a server logs in sorted order show it.
/// A search for the newest lines may break ties either way.
fn are_configs_reversed(events: &[LogEvent]) -> Option<bool> {
    let mut last = SortedMap::new();
    let mut trend = 0;
    for event in
        events.iter().filter(|event| around(&event.message, " = ").is_some() && !is_of_log(&event.message))
    {
        let before = last.insert(&event.label, event).filter(|before| before.time == event.time);
        trend += before.map_or(0, |before| event.message.cmp(&before.message) as i64);
    }
    (trend != 0).then_some(trend < 0)
}

/// Returns true if a text starts with an object, or with a list of texts or objects.
fn opens_json(text: &str) -> bool {
    let mut bytes = text.bytes().take(OPENING_MAX);
    matches!(bytes.next(), Some(b'{' | b'['))
        && bytes
            .find(|byte| !matches!(byte, b'{' | b'[') && !byte.is_ascii_whitespace())
            .is_none_or(|byte| byte == b'"')
}
