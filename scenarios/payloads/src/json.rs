//! Detects whether a file holds JSON lines or a single JSON document.

use bytes::Bytes;
use serde::de::IgnoredAny;

/// The number of leading lines to inspect.
const LINES: u32 = 100;

/// Classifies a file by its first lines.
#[derive(Default)]
pub(super) struct JsonDetector {
    lines: u32,
    objects: u32,
    /// The first line opens a multi-line document.
    opens: bool,
    is_list: bool,
}

impl JsonDetector {
    pub fn inspect(&mut self, line: &[u8]) {
        if self.lines == 0 {
            self.opens = matches!(line.trim_ascii(), b"[" | b"{" | b"[{");
            self.is_list = serde_json::from_slice::<Vec<IgnoredAny>>(line).is_ok_and(|list| list.len() > 1);
        }
        if self.lines < LINES {
            let is_object = line.trim_ascii().starts_with(b"{");
            self.objects += u32::from(is_object && serde_json::from_slice::<IgnoredAny>(line).is_ok());
        }
        self.lines = self.lines.saturating_add(1);
    }

    pub fn is_one_document(&self) -> bool {
        self.opens || (self.is_list && self.lines == 1)
    }

    /// Returns true if every inspected line is a JSON object.
    pub fn is_lines(&self) -> bool {
        self.objects > 0 && self.objects == self.lines.min(LINES)
    }
}

/// Splits a JSON array into its items, or a series of JSON documents into those. Returns `None` if one is invalid.
pub(super) fn json_records(text: &Bytes) -> Option<Vec<Bytes>> {
    let all = text.trim_ascii();
    let mut rest =
        all.strip_prefix(b"[").and_then(|items| items.strip_suffix(b"]")).unwrap_or(all).trim_ascii();
    let mut records = Vec::new();
    while !rest.is_empty() {
        let mut documents = serde_json::Deserializer::from_slice(rest).into_iter::<IgnoredAny>();
        documents.next()?.ok()?;
        let (record, after) = rest.split_at(documents.byte_offset());
        records.push(text.slice_ref(record));
        rest = after.trim_ascii().strip_prefix(b",").unwrap_or(after).trim_ascii();
    }
    Some(records)
}
