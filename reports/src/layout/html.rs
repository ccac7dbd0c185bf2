//! Renders sections, blocks and labelled lines as HTML.

use maud::{Html, html};

use super::escape::with_whole_flags;
use super::{
    Block, Entry, Phrase, Section, Summary, Table, Text, already_escaped, marked, printable, unbroken,
};
use crate::draw::{lag, topology};

/// A part of a page.
pub trait ToHtml {
    /// Renders it, with users' text escaped.
    fn to_html(&self) -> String;

    /// Renders it for use inside `html!`.
    fn markup(&self) -> Html {
        already_escaped(self.to_html())
    }
}

/// Implements [`ToHtml`] by a function that makes markup, so that only the outermost part is searched by [`printable`].
macro_rules! rendered_by {
    ($($part:ty => $render:ident),*) => {$(
        impl ToHtml for $part {
            fn to_html(&self) -> String {
                printable($render(self))
            }

            fn markup(&self) -> Html {
                $render(self)
            }
        }
    )*};
}
rendered_by!(Phrase => phrase, Text => text, Block => block, [Block] => blocks, Section => section, Summary => summary);

/// Like [`Block::html`], for a drawing that scrolls sideways on a narrow page.
pub fn scrolling(drawing: &str) -> Block {
    Block::html(html! { div.scroll { (already_escaped(drawing)) } "\n" }.into())
}

fn phrase(phrase: &Phrase) -> Html {
    html! {
        @match phrase {
            Phrase::Words(words) => (marked(words)),
            Phrase::Code(words) => code { (with_whole_flags(words)) },
            Phrase::Stressed(words) => em { (marked(words)) },
            Phrase::Bold(words) => b { (marked(words)) },
            Phrase::Aside(remark) => { " " small { (text(remark)) } },
            Phrase::Verbatim(markup) => (already_escaped(markup)),
        }
    }
}

fn text(text: &Text) -> Html {
    html! { @for part in text.phrases() { (phrase(part)) } }
}

fn section(section: &Section) -> Html {
    html! {
        @if !section.blocks.is_empty() {
            section id=[given(&section.id)] { "\n" h2 { (text(&section.title)) } "\n" (blocks(&section.blocks)) } "\n"
        }
    }
}

fn blocks(blocks: &[Block]) -> Html {
    html! { @for part in blocks { (block(part)) } }
}

fn block(block: &Block) -> Html {
    html! {
        @match block {
            Block::Heading(words) => h3 { (text(words)) },
            Block::Subheading(words) => h4 { (text(words)) },
            Block::Paragraph { class, text: words } => p class=[given(class)] { (text(words)) },
            Block::List { class, items } => ul class=[given(class)] {
                "\n" @for item in items { li { (text(item)) } "\n" }
            },
            Block::Table(content) => div.scroll { "\n" (table(content)) "\n" },
            Block::Code(code) => pre { (code) },
            Block::Command(command) => pre.command { (with_whole_flags(command)) },
            Block::Details { summary, is_open, blocks: content } => details open[*is_open] {
                summary { (text(summary)) } "\n" (blocks(content))
            },
            Block::Drawing { html, .. } => (already_escaped(html)),
            Block::Lag(chart) => (lag::alone(chart).markup()),
            Block::Topology(graph) => (already_escaped(topology::draw(graph))),
        }
        @if !matches!(block, Block::Drawing { .. }) { "\n" }
    }
}

fn table(table: &Table) -> Html {
    html! {
        table class=[given(table.class)] {
            "\n"
            thead { tr { @for column in &table.columns { th class=[given(column.name_class)] { (text(&column.name)) } } } }
            "\n"
            tbody {
                "\n"
                @for row in &table.rows {
                    tr class=[given(row.class)] {
                        @for (cell, column) in row.cells.iter().zip(&table.columns) {
                            @let class = given(cell.class).or(given(column.cell_class));
                            @if column.names_rows {
                                th class=[class] { (text(&cell.text)) }
                            } @else {
                                td class=[class] { (text(&cell.text)) }
                            }
                        }
                    }
                    "\n"
                }
            }
            "\n"
        }
    }
}

fn summary(summary: &Summary) -> Html {
    let share_list = |one: &Entry, next: &Entry| one.label().is_some() && next.label().is_some();
    html! {
        @for entries in summary.entries().chunk_by(share_list) {
            @match &entries[0] {
                Entry::Unlabelled(words) => @if !words.is_empty() { p { (marked(words.trim())) } },
                Entry::Statement(words) => p.happened { (marked(words)) },
                _ => dl.labelled { "\n" (labelled(entries)) },
            }
            "\n"
        }
    }
}

/// Shows a label once before all entries that follow it.
fn labelled(entries: &[Entry]) -> Html {
    let share_label = |one: &Entry, next: &Entry| next.label() == Some("") || next.label() == one.label();
    html! {
        @for group in entries.chunk_by(share_label) {
            @let label = group[0].label().unwrap_or_default();
            dt class=[label.starts_with(char::is_uppercase).then_some("main")] { (label) }
            @for entry in group {
                @match entry {
                    Entry::Command(_, command) => dd { code { (with_whole_flags(command)) } },
                    Entry::Paragraph(_, words) | Entry::Line(_, words) => dd { (marked(&unbroken(words))) },
                    Entry::Unlabelled(_) | Entry::Statement(_) => {},
                }
                "\n"
            }
        }
    }
}

/// Returns the value of an attribute, unless it is empty.
fn given(value: &str) -> Option<&str> {
    if value.is_empty() { None } else { Some(value) }
}
