//! Renders sections and blocks for the terminal.

use super::{Block, Grid, Section, Table, unbroken};

/// Paragraphs wrap at this column.
const WIDTH: usize = 110;

impl Section {
    /// Renders the title, and the blocks indented below it.
    pub fn to_text(&self) -> String {
        if self.blocks.is_empty() {
            return String::new();
        }
        format!("{}\n{}", self.title.plain, blocks_to_text(&self.blocks))
    }
}

fn blocks_to_text(blocks: &[Block]) -> String {
    let shown: Vec<String> = blocks.iter().map(Block::to_text).filter(|text| !text.is_empty()).collect();
    shown.join("\n")
}

impl Block {
    /// Renders the block as indented lines.
    pub fn to_text(&self) -> String {
        match self {
            Block::Heading(text) | Block::Subheading(text) | Block::Paragraph { text, .. } => {
                wrapped("  ", &text.plain)
            }
            Block::List { items, .. } => items.iter().map(|item| wrapped("  - ", &item.plain)).collect(),
            Block::Table(table) => table.to_text(),
            Block::Code(code) | Block::Command(code) => format!("  {}\n", code.replace('\n', "\n  ")),
            Block::Details { summary, blocks, .. } => wrapped("  ", &summary.plain) + &blocks_to_text(blocks),
            Block::Lag(_) | Block::Topology(_) => String::new(),
            Block::Drawing { text, .. } => text.clone(),
        }
    }
}

impl Table {
    fn to_text(&self) -> String {
        let mut lines = vec![Vec::from_iter(self.columns.iter().map(|column| column.name.plain.as_str()))];
        for row in &self.rows {
            lines.push(row.cells.iter().map(|cell| cell.text.plain.as_str()).collect());
        }

        let is_right = |column: usize| self.columns.get(column).is_some_and(|it| it.name_class.is_empty());
        Grid { indent: 2, width_max: usize::MAX, is_right: &is_right }.lines(&lines)
    }
}

/// Wraps `text` after `lead`, and indents further lines as far.
fn wrapped(lead: &str, text: &str) -> String {
    let lines = wrap(text, WIDTH - lead.len());
    format!("{lead}{}\n", lines.join(&format!("\n{}", " ".repeat(lead.len()))))
}

/// Breaks `text` into lines of at most `width`, but never inside a word or before a unit.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in unbroken(text).split(' ').map(|word| word.replace('\u{a0}', " ")) {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < width => *line += &format!(" {word}"),
            _ => lines.push(word),
        }
    }
    lines
}

/// Starts a sentence with a capital, unless its first word may be a name, such as `broker-1` or `acks=1`.
pub fn capitalized(text: &str) -> String {
    let first_word = text.split([' ', ',']).next().unwrap_or_default();
    let mut text = text.to_owned();
    if !first_word.is_empty() && first_word.bytes().all(|byte| byte.is_ascii_lowercase()) {
        text[..1].make_ascii_uppercase();
    }
    text
}

/// Makes a sentence of each clause, and a paragraph of them.
pub fn sentences(clauses: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let sentences =
        clauses.into_iter().map(|clause| capitalized(clause.as_ref().trim_end_matches('.')) + ".");
    Vec::from_iter(sentences).join(" ")
}
