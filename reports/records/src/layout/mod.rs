//! Lays out a report as HTML and as text.
//!
//! A report builds [`Section`]s of [`Block`]s and does not write tags or pad columns itself. Strings become [`Text`],
//! which escapes them, so only a [`Block::Drawing`] takes markup; its author calls [`esc`]. The labelled lines that a
//! command prints at its end are a [`Summary`].

mod columns;
mod escape;
mod html;
mod page;
mod plain;
mod summary;
mod table;
mod text;

pub use columns::{Grid, aligned, column_widths};
pub(crate) use escape::NOT_IN_XML;
pub use escape::{Escaped, esc, shortened};
pub use html::blocks_to_html;
pub use page::{PAGE_END, Tile, page_start, strip, tiles};
pub use summary::Summary;
pub use table::{Cell, Column, Row, Table};
pub use text::Text;
pub use text::unbroken;
use trial_text::format::count;

/// A part of a report, with a title.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Section {
    /// The anchor on the page, or empty.
    pub id: &'static str,
    /// The heading.
    pub title: Text,
    /// The content. A section without any is not shown.
    pub blocks: Vec<Block>,
}

impl Section {
    /// Makes a section of `blocks`.
    pub fn new(id: &'static str, title: impl Into<Text>, blocks: Vec<Block>) -> Section {
        Section { id, title: title.into(), blocks }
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
    /// Blocks that the reader of a page can fold away.
    Details {
        /// The line that stays visible.
        summary: Text,
        /// True if they start unfolded.
        is_open: bool,
        /// The content.
        blocks: Vec<Block>,
    },
    /// A chart, or anything else that needs markup of its own.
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

    /// Like [`Block::html`], for a drawing that scrolls sideways on a narrow page.
    pub fn scrolling(html: &str) -> Block {
        Block::html(format!("<div class=\"scroll\">\n{html}</div>\n"))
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a section with `name` in every place that takes a user's text.
    fn sample(name: &str) -> Section {
        let mut table = Table::numbers([Column::names(name), Column::figures("lag")]);
        table.push([Text::from(name), "7".into()]);
        table.push([Text::code("b"), "1,200".into()]);

        let blocks = vec![
            Block::heading(Text::from(name).aside(name)),
            Block::paragraph(Text::from("topic ").and(Text::code(name))),
            Block::list([name]),
            Block::Table(table),
            Block::html("<svg/>\n".to_owned()),
            Block::folded(name, vec![Block::Code(format!("{name}\nend"))]),
        ];
        Section::new("lag", name, blocks)
    }

    #[test]
    fn html_escapes_every_string() {
        expect_test::expect![[r#"
            <section id="lag">
            <h2>&lt;a&gt;</h2>
            <h3>&lt;a&gt; <small>&lt;a&gt;</small></h3>
            <p>topic <code>&lt;a&gt;</code></p>
            <ul>
            <li>&lt;a&gt;</li>
            </ul>
            <div class="scroll">
            <table class="numbers">
            <thead><tr><th class="text">&lt;a&gt;</th><th>lag</th></tr></thead>
            <tbody>
            <tr><th>&lt;a&gt;</th><td>7</td></tr>
            <tr><th><code>b</code></th><td>1,200</td></tr>
            </tbody>
            </table>
            </div>
            <svg/>
            <details><summary>&lt;a&gt;</summary>
            <pre>&lt;a&gt;
            end</pre></details>
            </section>
        "#]]
        .assert_eq(&sample("<a>").to_html());
    }

    #[test]
    fn text_has_the_same_content_without_markup() {
        expect_test::expect![[r#"
            <a>
              <a> (<a>)

              topic <a>

              - <a>

              <a>    lag
              <a>      7
              b    1,200

              <a>
              <a>
              end
        "#]]
        .assert_eq(&sample("<a>").to_text());
    }

    #[test]
    fn a_section_without_blocks_is_not_shown() {
        let section = Section::new("lag", "Lag", Vec::new());
        assert_eq!(section.to_html(), "");
        assert_eq!(section.to_text(), "");
    }
}
