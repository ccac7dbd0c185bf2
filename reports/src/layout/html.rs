//! Renders sections and blocks as HTML.

use super::{Block, Row, Section, Table, Text, esc};

impl Section {
    /// Renders the section for a page.
    pub fn to_html(&self) -> String {
        if self.blocks.is_empty() {
            return String::new();
        }
        let id = attribute("id", self.id);
        format!("<section{id}>\n<h2>{}</h2>\n{}</section>\n", self.title.html, blocks_to_html(&self.blocks))
    }
}

/// Renders blocks that stand outside a section, or inside a drawing.
pub fn blocks_to_html<'a>(blocks: impl IntoIterator<Item = &'a Block>) -> String {
    blocks.into_iter().map(Block::to_html).collect()
}

impl Block {
    /// Renders the block for a page.
    pub fn to_html(&self) -> String {
        let mut html = self.element();
        if !matches!(self, Block::Drawing { .. }) {
            html.push('\n');
        }
        html
    }

    /// Renders the block without the newline after it.
    fn element(&self) -> String {
        match self {
            Block::Heading(text) => element("h3", "", text),
            Block::Subheading(text) => element("h4", "", text),
            Block::Paragraph { class, text } => element("p", class, text),
            Block::List { class, items } => {
                let items: String = items.iter().map(|item| element("li", "", item) + "\n").collect();
                format!("<ul{}>\n{items}</ul>", attribute("class", class))
            }
            Block::Table(table) => table.element(),
            Block::Code(code) => format!("<pre>{}</pre>", esc(code)),
            Block::Details { summary, is_open, blocks } => details(summary, *is_open, blocks),
            Block::Drawing { html, .. } => html.clone(),
        }
    }
}

fn details(summary: &Text, is_open: bool, blocks: &[Block]) -> String {
    let open = if is_open { " open" } else { "" };
    let body = match blocks {
        [only @ (Block::Code(_) | Block::List { .. })] => only.element(),
        _ => blocks_to_html(blocks),
    };
    format!("<details{open}><summary>{}</summary>\n{body}</details>", summary.html)
}

impl Table {
    fn element(&self) -> String {
        let class = attribute("class", self.class);
        let head: String =
            self.columns.iter().map(|column| element("th", column.name_class, &column.name)).collect();
        let body: String = self.rows.iter().map(|row| self.row_element(row)).collect();
        format!(
            "<div class=\"scroll\">\n<table{class}>\n<thead><tr>{head}</tr></thead>\n<tbody>\n{body}</tbody>\n</table>\n</div>"
        )
    }

    fn row_element(&self, row: &Row) -> String {
        let mut out = format!("<tr{}>", attribute("class", row.class));
        for (cell, column) in row.cells.iter().zip(&self.columns) {
            let tag = if column.names_rows { "th" } else { "td" };
            let class = if cell.class.is_empty() { column.cell_class } else { cell.class };
            out += &element(tag, class, &cell.text);
        }
        out + "</tr>\n"
    }
}

fn element(tag: &str, class: &str, text: &Text) -> String {
    format!("<{tag}{}>{}</{tag}>", attribute("class", class), text.html)
}

/// Renders an attribute with the space before it, or nothing if its value is empty.
fn attribute(name: &str, value: &str) -> String {
    if value.is_empty() { String::new() } else { format!(" {name}=\"{value}\"") }
}
