//! Renders sections and blocks as HTML.

use super::{Block, Phrase, Row, Section, Table, Text, esc, prose};
use crate::draw::{lag, topology};

/// A part of a page.
pub trait ToHtml {
    /// Renders it, with users' text escaped.
    fn to_html(&self) -> String;
}

impl ToHtml for Text {
    fn to_html(&self) -> String {
        String::from_iter(self.phrases().iter().map(|phrase| match phrase {
            Phrase::Words(words) => prose(words),
            Phrase::Code(words) => format!("<code>{}</code>", esc(words)),
            Phrase::Stressed(words) => format!("<em>{}</em>", prose(words)),
            Phrase::Bold(words) => format!("<b>{}</b>", prose(words)),
            Phrase::Aside(remark) => format!(" <small>{}</small>", remark.to_html()),
            Phrase::Verbatim(html) => html.clone(),
        }))
    }
}

impl ToHtml for Section {
    fn to_html(&self) -> String {
        if self.blocks.is_empty() {
            return String::new();
        }
        let id = attribute("id", self.id);
        format!(
            "<section{id}>\n<h2>{}</h2>\n{}</section>\n",
            self.title.to_html(),
            blocks_to_html(&self.blocks)
        )
    }
}

/// Renders blocks that stand outside a section, or inside a drawing.
pub fn blocks_to_html<'a>(blocks: impl IntoIterator<Item = &'a Block>) -> String {
    blocks.into_iter().map(Block::to_html).collect()
}

/// Like [`Block::html`], for a drawing that scrolls sideways on a narrow page.
pub fn scrolling(html: &str) -> Block {
    Block::html(format!("<div class=\"scroll\">\n{html}</div>\n"))
}

impl ToHtml for Block {
    fn to_html(&self) -> String {
        let mut html = block_element(self);
        if !matches!(self, Block::Drawing { .. }) {
            html.push('\n');
        }
        html
    }
}

/// Renders a block without the newline after it.
fn block_element(block: &Block) -> String {
    match block {
        Block::Heading(text) => element("h3", "", text),
        Block::Subheading(text) => element("h4", "", text),
        Block::Paragraph { class, text } => element("p", class, text),
        Block::List { class, items } => {
            let items: String = items.iter().map(|item| element("li", "", item) + "\n").collect();
            format!("<ul{}>\n{items}</ul>", attribute("class", class))
        }
        Block::Table(table) => table_element(table),
        Block::Code(code) => format!("<pre>{}</pre>", esc(code)),
        Block::Details { summary, is_open, blocks } => details(summary, *is_open, blocks),
        Block::Drawing { html, .. } => html.clone(),
        Block::Lag(chart) => lag::alone(chart).to_html(),
        Block::Topology(graph) => topology::draw(graph),
    }
}

fn details(summary: &Text, is_open: bool, blocks: &[Block]) -> String {
    let open = if is_open { " open" } else { "" };
    let body = match blocks {
        [only @ (Block::Code(_) | Block::List { .. })] => block_element(only),
        _ => blocks_to_html(blocks),
    };
    format!("<details{open}><summary>{}</summary>\n{body}</details>", summary.to_html())
}

fn table_element(table: &Table) -> String {
    let class = attribute("class", table.class);
    let head: String =
        table.columns.iter().map(|column| element("th", column.name_class, &column.name)).collect();
    let body: String = table.rows.iter().map(|row| row_element(table, row)).collect();
    format!(
        "<div class=\"scroll\">\n<table{class}>\n<thead><tr>{head}</tr></thead>\n<tbody>\n{body}</tbody>\n</table>\n</div>"
    )
}

fn row_element(table: &Table, row: &Row) -> String {
    let mut out = format!("<tr{}>", attribute("class", row.class));
    for (cell, column) in row.cells.iter().zip(&table.columns) {
        let tag = if column.names_rows { "th" } else { "td" };
        let class = if cell.class.is_empty() { column.cell_class } else { cell.class };
        out += &element(tag, class, &cell.text);
    }
    out + "</tr>\n"
}

fn element(tag: &str, class: &str, text: &Text) -> String {
    format!("<{tag}{}>{}</{tag}>", attribute("class", class), text.to_html())
}

/// Renders an attribute with the space before it, or nothing if its value is empty.
fn attribute(name: &str, value: &str) -> String {
    if value.is_empty() { String::new() } else { format!(" {name}=\"{value}\"") }
}
