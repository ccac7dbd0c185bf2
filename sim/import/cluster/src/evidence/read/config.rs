//! Reads the block of configs that a server logs at its start.

use trial_scenarios::server_properties::Configs;
use trial_text::sieve::around;

use super::Reader;
use super::records::id;

/// The id of a node whose block shows none.
const NO_ID: i32 = -1;
/// The most blocks that are kept of a node, all different from the one before.
const BLOCKS_MAX: usize = 64;

/// A block that has not ended yet.
pub(super) struct Block {
    at: i64,
    /// Its lines. Most blocks repeat the last one, and need not be parsed.
    text: String,
}

impl Reader<'_> {
    pub(super) fn open_block(&mut self, label: &str, line: &str, message: usize) -> Option<()> {
        let at = self.stamps.of_line(line, message).map_or(0, |stamp| stamp.at);
        self.blocks.insert(label.to_owned(), Block { at, text: String::new() });

        // Syslog and some exports escape the line breaks.
        for escaped in line[message..].replace("#012#011", "\\n").replace("\\t", "").split("\\n").skip(1) {
            self.config_line(label, escaped);
        }
        Some(())
    }

    /// Returns true if the line belongs to a block.
    pub(super) fn config_line(&mut self, label: &str, line: &str) -> bool {
        let Some(block) = self.blocks.get_mut(label) else { return false };
        if around(line, " =").is_some() && block.text.len() < 1 << 20 {
            block.text += line;
            block.text += "\n";
            return true;
        }

        if let Some(block) = self.blocks.remove(label) {
            self.close_block(label, block);
        }
        false
    }

    pub(super) fn close_block(&mut self, label: &str, block: Block) {
        let stream = self.streams.entry(label.to_owned()).or_default();
        if block.text.is_empty() || block.text == stream.block {
            return;
        }
        let config = Configs::from_iter(block.text.lines().filter_map(entry));
        stream.block = block.text;
        stream.writer =
            ["node.id", "broker.id"].iter().find_map(|name| id(config.get(*name)?)).or(stream.writer);

        self.evidence.lines += 1;
        self.evidence.has_zookeeper |=
            config.contains_key("zookeeper.connect") && !config.contains_key("process.roles");
        let voters = config.get("controller.quorum.voters").into_iter().flat_map(|list| list.split(','));
        for voter in voters.filter_map(|voter| id(voter.split_once('@')?.0)) {
            self.evidence.node(voter).is_voter = true;
        }

        let blocks = &mut self.evidence.node(stream.writer.unwrap_or(NO_ID)).configs;
        let is_cut_off = |last: &Configs| last.keys().next_back() > config.keys().next_back();
        match blocks.last_mut() {
            Some((at, last)) if *last == config => *at = block.at.min(*at),
            Some((_, last)) if is_cut_off(last) && config.len() + 20 < last.len() => {}
            _ => blocks.push((block.at, config)),
        }
        if blocks.len() > BLOCKS_MAX {
            blocks.remove(0);
        }
    }
}

/// Parses a line after any prefix. Returns `None` for a config that is not set.
fn entry(line: &str) -> Option<(String, String)> {
    let (name, value) = around(line, " =")?;
    let prefix = name.as_bytes().iter().rposition(|byte| matches!(byte, b' ' | b'\t' | b'"' | b','));
    let name = &name[prefix.map_or(0, |at| at + 1)..];
    let name = name.strip_prefix("#011").unwrap_or(name);
    let value = around(value, "\"").map_or(value, |(value, _)| value).trim_ascii();
    let value = value.strip_prefix("class ").unwrap_or(value);
    let value = value
        .strip_prefix('[')
        .map_or(value.to_owned(), |list| list.trim_end_matches(']').replace(", ", ","));
    (!value.is_empty() && value != "null").then(|| (name.to_owned(), value))
}
