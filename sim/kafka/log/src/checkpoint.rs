//! Kafka's checkpoint file format: a version line, an entry count, then one line per entry.

use std::fmt::Write;

use trial_node::Offset;

/// The only version of the format.
const VERSION: &str = "0";
/// Changing an offset searches and shifts one page, and writing copies each.
const LINES_PER_PAGE: usize = 64;

/// The text of an offset checkpoint, in which single offsets can change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckpointText {
    pages: Vec<String>,
    count: usize,
}

impl CheckpointText {
    /// Formats `(topic, partition, offset)` entries.
    pub fn new<'a>(entries: impl Iterator<Item = (&'a str, i32, Offset)>) -> CheckpointText {
        let mut text = CheckpointText::default();
        for (topic, partition, offset) in entries {
            let page = text.count / LINES_PER_PAGE;
            text.pages.resize_with(page + 1, String::new);
            writeln!(text.pages[page], "{topic} {partition} {offset}")
                .expect("writing to a string does not fail");
            text.count += 1;
        }
        text
    }

    /// Changes the offset of an entry, counted from 0.
    ///
    /// # Panics
    /// If there is no such entry.
    pub fn set(&mut self, entry: usize, offset: Offset) {
        let page = &mut self.pages[entry / LINES_PER_PAGE];
        let (end, _) = page.match_indices('\n').nth(entry % LINES_PER_PAGE).expect("the entry exists");
        let start = page[..end].rfind(' ').expect("a line has three fields") + 1;
        page.replace_range(start..end, &offset.to_string());
    }

    pub(crate) fn encode(&self) -> String {
        with_header(self.count, &self.pages.concat())
    }
}

/// Encodes `lines` as a checkpoint file.
pub(crate) fn encode(lines: impl Iterator<Item = impl std::fmt::Display>) -> String {
    let mut body = String::new();
    let mut count = 0;
    for line in lines {
        writeln!(body, "{line}").expect("writing to a string does not fail");
        count += 1;
    }
    with_header(count, &body)
}

fn with_header(count: usize, body: &str) -> String {
    format!("{VERSION}\n{count}\n{body}")
}

/// Decodes a checkpoint file, calling `parse` on each entry.
pub(crate) fn decode<T>(bytes: &[u8], mut parse: impl FnMut(&str) -> Option<T>) -> Result<Vec<T>, String> {
    let text = std::str::from_utf8(bytes).map_err(|_| "not text".to_owned())?;
    let mut lines = text.lines();
    match lines.next() {
        Some(VERSION) => {}
        Some(version) => return Err(format!("version {version:?}, expected {VERSION}")),
        None => return Err("empty".to_owned()),
    }
    let count: usize =
        lines.next().and_then(|line| line.parse().ok()).ok_or("the second line is not a count")?;
    let mut entries = Vec::new();
    for line in lines.filter(|line| !line.is_empty()) {
        entries.push(parse(line).ok_or_else(|| format!("malformed line {line:?}"))?);
    }
    if entries.len() == count {
        Ok(entries)
    } else {
        Err(format!("{count} lines announced, {} found", entries.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_offsets_give_the_text_of_a_new_checkpoint() {
        let text = |offsets: &[i64]| {
            CheckpointText::new((0..).zip(offsets).map(|(partition, at)| ("t", partition, Offset(*at))))
        };
        let mut offsets = [50; 130];
        let mut changed = text(&offsets);

        for (entry, offset) in [(0, 1000), (63, 7), (64, 123), (129, 0), (0, 9)] {
            offsets[entry] = offset;
            changed.set(entry, Offset(offset));
            assert_eq!(changed, text(&offsets));
        }
    }
}
