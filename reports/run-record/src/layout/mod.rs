//! The content of a report as [`Section`]s of [`Block`]s, and its form for a terminal.
//!
//! Their author writes no tags and pads no columns, so a page and a terminal show the same. The labelled lines that a
//! command prints at its end are a [`Summary`].

mod columns;
mod figure;
mod plain;
mod summary;
mod table;
mod text;

pub use columns::{Grid, aligned, column_widths};
pub use figure::{LagChart, Topology, TopologyNode};
pub use plain::{capitalized, sentences, wrap};
pub use summary::{Entry, Summary};
pub use table::{Cell, Column, Row, Table};
pub use text::{Phrase, Text, one_line, shortened, unbroken};
use trial_text::format::count;

/// A part of a report, with a title.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Section {
    /// The anchor on the page, or empty.
    pub id: String,
    /// The heading.
    pub title: Text,
    /// The content. A section without any is not shown.
    pub blocks: Vec<Block>,
}

impl Section {
    /// Makes a section of `blocks`.
    pub fn new(id: &str, title: impl Into<Text>, blocks: Vec<Block>) -> Section {
        Section { id: id.to_owned(), title: title.into(), blocks }
    }
}

/// A part of a section. The classes are those of the style sheets, and the terminal ignores them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// A heading below the section's.
    Heading(Text),
    /// A heading below a [`Block::Heading`].
    Subheading(Text),
    /// Running text.
    Paragraph {
        /// The CSS class, or empty.
        class: &'static str,
        /// The sentences.
        text: Text,
    },
    /// A list with bullets.
    List {
        /// The CSS class, or empty.
        class: &'static str,
        /// The items.
        items: Vec<Text>,
    },
    /// A table, which scrolls sideways on a narrow page.
    Table(Table),
    /// Lines that are shown as they are.
    Code(String),
    /// A command that the reader can paste.
    Command(String),
    /// Blocks that the reader of a page can fold away.
    Details {
        /// The line that stays visible.
        summary: Text,
        /// True if they start unfolded.
        is_open: bool,
        /// The content.
        blocks: Vec<Block>,
    },
    /// Lag over time, which only a page shows.
    Lag(LagChart),
    /// The steps of a stream application, which only a page shows.
    Topology(Topology),
    /// A part that `trial-reports` has rendered already. Services use the other blocks.
    Drawing {
        /// The markup, in which users' text must be escaped already.
        html: String,
        /// Whole lines for the terminal, or nothing.
        text: String,
    },
}

impl Block {
    /// Makes a heading.
    pub fn heading(text: impl Into<Text>) -> Block {
        Block::Heading(text.into())
    }

    /// Makes a paragraph.
    pub fn paragraph(text: impl Into<Text>) -> Block {
        Block::Paragraph { class: "", text: text.into() }
    }

    /// Makes a paragraph in small print.
    pub fn note(text: impl Into<Text>) -> Block {
        Block::Paragraph { class: "note", text: text.into() }
    }

    /// Makes a paragraph that says why there is nothing to show.
    pub fn nothing(text: impl Into<Text>) -> Block {
        Block::Paragraph { class: "none", text: text.into() }
    }

    /// Makes a list.
    pub fn list(items: impl IntoIterator<Item = impl Into<Text>>) -> Block {
        Block::list_of_class("", items)
    }

    /// Makes a list with a CSS class.
    pub fn list_of_class(class: &'static str, items: impl IntoIterator<Item = impl Into<Text>>) -> Block {
        Block::List { class, items: items.into_iter().map(Into::into).collect() }
    }

    /// Folds `blocks` away under `summary`.
    pub fn folded(summary: impl Into<Text>, blocks: Vec<Block>) -> Block {
        Block::Details { summary: summary.into(), is_open: false, blocks }
    }

    /// Makes a drawing that only a page shows. Users' text in `html` must be escaped already.
    pub fn html(html: String) -> Block {
        Block::Drawing { html, text: String::new() }
    }

    /// Makes the note under a table that was cut to `max` rows, which points to the file with all of them.
    pub fn left_out(rows: usize, max: usize, file: &str) -> Option<Block> {
        if rows <= max {
            return None;
        }
        let shown = count(max as u64);
        let all = count(rows as u64);
        Some(Block::note(format!("Showing the first {shown}; all {all} are in {file}.")))
    }
}
