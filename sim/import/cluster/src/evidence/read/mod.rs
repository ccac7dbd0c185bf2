//! Hands the lines of a file to the reader of their format.
//!
//! A binary metadata log is dumped batch by batch, so that it takes the same path as the text of `kafka-dump-log`.
//!
//! A log may be rotated, gzipped or in UTF-16, and its newest line may come first. It may be in Kafka's or Strimzi's
//! layout, behind the prefix of a container or journald, in CSV or in JSON. One text can hold several kinds of evidence
//! in any order. Lines that start with `#` are skipped.
//!
//! Reading takes a time that grows in step with the size. JSON, and logs with the newest line first, are sorted only
//! within parts of 64 MiB. Above 200,000 facts, only the partition changes nearest to the end are kept, or those
//! nearest to `--from` if that has a date.

mod clients;
mod config;
mod errors;
mod export;
mod json;
mod log;
mod paste;
mod phrases;
mod records;
mod reversed;
pub(super) mod stamp;
mod tools;

use std::borrow::Cow;
use std::io::{self, Read};
use std::path::Path;
use std::sync::LazyLock;

use trial_import_inputs::files::{FILE_MIB_MAX, exists, shown, too_large};
use trial_import_logs::file::{LogFile, LogPart};
use trial_import_logs::lines::{LEVELS, is_of_log, plain};
use trial_import_logs::names::Entry;
use trial_import_logs::table::{TABLE, lowered, opening};
use trial_log::dump::{Decoder, Dump, DumpOptions};
use trial_scenarios::server_properties::Configs;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::decode_text;
use trial_text::format::counted;
use trial_text::sieve::{Sieve, around, captures, line_end};
use trial_wire::Batch;
use trial_wire::batch::{HEADER_LEN, RECORDS_MAX};

use super::facts::Evidence;
use crate::{FileAccount, ImportError};
use phrases::{PHRASES, Phrase, TELLING};

const CHUNK: u64 = 1 << 20;
/// The length of the parts of a log that are put in order in memory.
const HELD_MAX: usize = 64 << 20;
/// The value of a NoOpRecord, and the record's count of headers.
const NO_OP: [u8; 5] = [1, 20, 0, 0, 0];

/// Finds phrases and errors in one pass over a text in lower case, since that pass takes most of the time.
static FIRST_SIEVE: LazyLock<Sieve> = LazyLock::new(|| {
    let own = openings().chain(errors::marks()).map(|mark| &*mark.to_lowercase().leak());
    Sieve::new(SortedSet::from_iter(own.chain(TABLE.marks())).into_iter().collect())
});

/// The result of looking for evidence in a file.
pub(crate) enum Scanned {
    /// It has some, and these properties files were pasted beside it.
    Evidence(Vec<Configs>),
    /// It is a log in JSON without any.
    QuietExport,
    /// It has none. A pipe comes back as text, since it cannot be read again.
    Other(Option<String>),
}

/// The state of reading one file.
struct Reader<'a> {
    evidence: &'a mut Evidence,
    name: String,
    /// The time at which the file was last written.
    modified: Option<i64>,
    sieve: Sieve,
    errors: errors::ErrorFinder,
    reads_errors: bool,
    stamps: stamp::Stamps,
    dump: records::DumpState,
    /// The servers whose lines the file mixes, by the prefix of their container.
    streams: SortedMap<String, log::Stream>,
    blocks: SortedMap<String, config::Block>,
    table: tools::GroupTable,
    properties: Vec<Configs>,
    export: export::Export,
    /// The text that waits to be turned round, if the newest line comes first.
    reversed: Option<String>,
    tally: Tally,
}

/// The counts of a file's lines, or of a segment's records.
#[derive(Default)]
struct Tally {
    total: usize,
    understood: usize,
    /// The lines that should have given a fact, by their opening.
    missed: SortedMap<&'static str, u64>,
}

impl Evidence {
    /// Adds the facts of a file, or of standard input.
    pub fn scan(&mut self, path: &Path) -> Result<(Scanned, FileAccount), ImportError> {
        let mut file = LogFile::open(path)?;
        let head = decode_text(&file.head);
        let known = self.lines;
        let is_stream = path == "-" || !exists(path);
        let mut kept = is_stream.then(String::new);
        let mut reader = Reader::new(self, path);
        let is_segment = is_segment(&file.head);
        let read = if is_segment {
            reader.segment(&mut file.source)
        } else {
            reader.text(&mut file, &mut kept, &mut |_| {})
        };
        reader.finish();
        let Reader { properties, tally, export, .. } = reader;

        let is_log = export.is_log || head.lines().any(is_of_log);
        let account = |format, unit| FileAccount::new(shown(path), format, tally.total, unit);
        let account = match self.lines > known {
            true if is_segment => account("the metadata log", "record"),
            _ if export.is_log => account("a log in JSON", "line"),
            _ if is_log => account("a log", "line"),
            true => account("evidence", "line"),
            false => FileAccount::unknown(shown(path), tally.total),
        };
        let account = account.understanding(tally.understood);

        if let Err(error) = read {
            self.notes.insert(format!("read {} only up to where it is damaged: {error}", shown(path)));
        }
        if self.lines > known {
            self.files.push(shown(path));
            return Ok((Scanned::Evidence(properties), account));
        }

        if is_log {
            self.quiet_logs.push(shown(path));
        }
        match kept {
            _ if export.is_log && export.values > 1 && head.starts_with(['{', '[']) => {
                Ok((Scanned::QuietExport, account))
            }
            None if is_stream => Err(too_large(path)),
            kept => Ok((Scanned::Other(kept), account)),
        }
    }

    /// Adds the facts of a file about its cluster, and leaves its errors to `listener`, which gets the text in parts.
    pub fn scan_aloud(&mut self, path: &Path, listener: &mut dyn FnMut(&str)) -> Result<(), ImportError> {
        let mut file = LogFile::open(path)?;
        let mut reader = Reader { reads_errors: false, ..Reader::new(self, path) };
        let read = if is_segment(&file.head) {
            reader.segment(&mut file.source)
        } else {
            // With a text to keep, the reader notices a device that never ends.
            reader.text(&mut file, &mut (!exists(path)).then(String::new), listener)
        };
        reader.finish();
        read.map_err(|error| {
            ImportError::new(shown(path), format!("was read only up to where it is damaged: {error}"))
        })
    }
}

fn openings() -> impl Iterator<Item = &'static str> {
    PHRASES.iter().map(|(template, _)| opening(template))
}

fn is_segment(head: &[u8]) -> bool {
    head.starts_with(&[0, 0]) && Batch::peek(head).is_ok()
}

impl<'a> Reader<'a> {
    fn new(evidence: &'a mut Evidence, path: &Path) -> Reader<'a> {
        let modified = path.metadata().and_then(|file| file.modified()).ok();
        Reader {
            evidence,
            name: shown(path),
            modified: modified
                .and_then(|at| at.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis().try_into().ok()),
            sieve: Sieve::new(openings().collect()),
            errors: errors::ErrorFinder::new(),
            reads_errors: true,
            stamps: stamp::Stamps::default(),
            dump: records::DumpState::default(),
            streams: SortedMap::new(),
            blocks: SortedMap::new(),
            table: tools::GroupTable::default(),
            properties: Vec::new(),
            export: export::Export::default(),
            reversed: None,
            tally: Tally::default(),
        }
    }

    fn segment(&mut self, source: &mut dyn Read) -> io::Result<()> {
        let options =
            DumpOptions { print_data: true, decoder: Decoder::ClusterMetadata, ..DumpOptions::default() };
        let known = self.evidence.lines;
        let mut bytes = vec![0; HEADER_LEN];
        // A segment may be preallocated with zeros.
        while source.read_exact(&mut bytes[..HEADER_LEN]).is_ok() && bytes[..HEADER_LEN] != [0; HEADER_LEN] {
            let header = Batch::peek(&bytes).map_err(io::Error::other)?;
            bytes.resize(header.size.clamp(HEADER_LEN, RECORDS_MAX), 0);
            source
                .read_exact(&mut bytes[HEADER_LEN..])
                .map_err(|_| io::Error::other("the last batch is cut off"))?;
            Batch::check(&bytes, 0).map_err(io::Error::other)?;

            if header.size == HEADER_LEN + 11 && bytes.ends_with(&NO_OP) {
                self.dump.epoch = header.partition_leader_epoch.into();
                self.advance(header.base_offset, header.max_timestamp, true);
                self.tally.total += 1;
                self.tally.understood += 1;
                continue;
            }
            let mut text = Vec::new();
            Dump::new(options)
                .file("0.log", &mut |_| Ok(bytes.clone().into()), &mut text)
                .map_err(io::Error::other)?;
            for line in decode_text(&text).lines() {
                let is_understood = self.line("", line, "");
                if line.starts_with('|') {
                    self.tally.total += 1;
                    self.tally.understood += usize::from(is_understood);
                }
            }

            // It is a segment of some topic.
            if self.evidence.lines == known {
                break;
            }
        }
        Ok(())
    }

    /// Reads whole lines in chunks. `kept` gets the text for as long as it shows no evidence.
    fn text(
        &mut self,
        file: &mut LogFile,
        kept: &mut Option<String>,
        listener: &mut dyn FnMut(&str),
    ) -> io::Result<()> {
        let known = self.evidence.lines;
        let mut pending = String::new();
        let mut is_first = true;
        loop {
            // A value of JSON that has not ended is parsed again, so each try gets twice the text.
            let wanted = CHUNK.max(pending.len() as u64);
            let LogPart { text: chunk, end } = file.next_part(wanted);
            let is_last = end.is_some();
            listener(&chunk);
            pending += &chunk;

            // A device such as /dev/zero never ends.
            if kept
                .as_ref()
                .is_some_and(|text| text.len() as u64 + wanted > FILE_MIB_MAX << 20 && !text.contains('\n'))
            {
                *kept = None;
                return Ok(());
            }

            let (others, done) = self.take_json(&pending, is_last);
            pending.drain(..done);
            self.plain_text(&plain(&others), is_first, is_last);
            is_first = false;

            kept.take_if(|text| self.evidence.lines > known || text.len() as u64 > FILE_MIB_MAX << 20);
            if let Some(text) = kept {
                *text += &chunk;
            }
            if let Some(end) = end {
                return end;
            }
        }
    }

    fn plain_text(&mut self, text: &str, is_first: bool, is_last: bool) {
        if is_first && reversed::is_newest_first(text, &mut self.stamps) {
            self.reversed = Some(String::new());
        }
        let mut text = Cow::from(text);
        if let Some(held) = &mut self.reversed {
            *held += &text;
            if !is_last && held.len() < HELD_MAX {
                return;
            }
            text = reversed::oldest_first(&std::mem::take(held)).into();
        }

        match is_first && text.len() < paste::LENGTH_MAX {
            true => self.paste(&text),
            false => self.lines_of(None, &text),
        }
    }

    /// Reads the lines of one source, or else of those that their prefixes name.
    fn lines_of(&mut self, source: Option<&str>, text: &str) {
        self.tally.total +=
            text.split_terminator(if around(text, "\n").is_some() { '\n' } else { '\r' }).count();

        // The errors of an export's events have been read already.
        let lower = (self.reads_errors && source.is_none()).then(|| lowered(text));
        let mut cursor = errors::ErrorCursor::default();
        let mut from = 0;
        while from < text.len() {
            let is_sifted = self.blocks.is_empty() && !self.table.is_open();
            let line = match &lower {
                _ if !is_sifted => Some(from..line_end(text, from)),
                Some(lower) => FIRST_SIEVE.next_line(lower, from),
                None => self.sieve.next_line(text, from),
            };
            let Some(line) = line else { return };
            from = line.end + 1;

            if let Some(lower) = &lower {
                self.error_at(Entry { text, lower }, line.clone(), &mut cursor);
            }
            if is_sifted && self.sieve.next_line(&text[line.clone()], 0).is_none() {
                continue;
            }

            let before = &text[..line.start];
            let line = text[line].trim();
            if !line.is_empty() && self.line(source.unwrap_or_else(|| label(line)), line, before) {
                self.tally.understood += 1;
            }
        }
    }

    /// Returns true if the line was understood.
    fn line(&mut self, label: &str, line: &str, before: &str) -> bool {
        // Syslog writes a tab as #011.
        let is_comment = line.starts_with('#') && !line.starts_with("#011");
        if is_comment || self.config_line(label, line) || self.group_row(line) {
            return !is_comment;
        }

        let found = self.phrase(line);
        if !matches!(found, Some((Phrase::Log(_), _))) && paste::is_cut_off(line) {
            self.evidence
                .notes
                .insert(format!("skipped lines of {} that look cut off; add them whole", self.name));
        }

        let read = found.and_then(|(phrase, found)| match phrase {
            Phrase::Batch => self.batch(line),
            Phrase::Record => self.record(line, &line[found.at..]),
            Phrase::Topic => self.topic_line(line),
            Phrase::GroupHeader => self.group_header(line, before),
            Phrase::ConfigBlock => self.open_block(label, line, found.at),
            Phrase::Log(meaning) => self.log_line(label, &log::Line { before, ..found }, meaning),
        });
        if read.is_none()
            && let Some(opening) = TELLING.iter().find(|it| around(line, it).is_some())
        {
            *self.tally.missed.entry(opening).or_default() += 1;
        }
        read.is_some()
    }

    /// Finds the first whole phrase of a line.
    fn phrase<'b>(&self, text: &'b str) -> Option<(Phrase, log::Line<'b>)> {
        self.sieve.hits(text).into_iter().find_map(|(at, index)| {
            let (template, phrase) = PHRASES[index];
            Some((phrase, log::Line { text, at, values: captures(&text[at..], template)?, before: "" }))
        })
    }

    fn finish(&mut self) {
        self.read_events();
        while let Some((label, block)) = self.blocks.pop_first() {
            self.close_block(&label, block);
        }

        for (opening, lines) in &self.tally.missed {
            let lines = counted(*lines, "line");
            self.evidence.notes.insert(format!(
                "could not read {lines} with \"{}\" in {}; the metadata log has the same facts",
                opening.trim(),
                self.name
            ));
        }
        if self.export.is_partial() {
            self.evidence.notes.insert(format!(
                "{} has only some hits of its search; unless other files have the rest, faults may be missing or false",
                self.name
            ));
        }
        if self.export.is_log && self.export.is_damaged {
            self.evidence.notes.insert(format!("skipped JSON in {} that is invalid or cut off", self.name));
        }
    }
}

/// Returns the prefix with which Compose, kubectl or logcli names the container of a line.
fn label(line: &str) -> &str {
    let Some((first, rest)) = around(line, " ") else { return "" };
    if rest.starts_with('{')
        && let Some((labels, _)) = around(rest, "\"} ")
    {
        return labels;
    }

    // Some layouts also put a bar after the time or the level.
    let is_name = || first.contains(char::is_alphabetic) && !first.contains(':') && !LEVELS.contains(&first);
    if first.starts_with("[pod/") || (rest.trim_ascii_start().starts_with("| ") && is_name()) {
        first
    } else {
        ""
    }
}
