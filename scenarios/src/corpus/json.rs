//! Detects whether a file holds JSON lines or a single JSON document.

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
