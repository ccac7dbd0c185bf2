//! Lays out a report as HTML.
//!
//! The [`Text`] in a [`Section`] is escaped here. Only a [`Block::Drawing`] and [`Text::drawn`] take markup; their author
//! makes it with `maud`, and calls [`marked`] for sentences.

mod escape;
mod figures;
mod html;
mod length;

pub(crate) use escape::{NOT_IN_XML, is_unprintable, quoted_parts, unmarked};
pub use escape::{already_escaped, marked, printable, prose};
pub use figures::{Tile, by_screen, strip, tiles};
pub use html::{ToHtml, scrolling};
pub use length::Length;
pub use trial_run_record::layout::*;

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
            end</pre>
            </details>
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
    fn a_label_stands_once_before_its_sentences() {
        let mut lines = Summary::default();
        lines.paragraphs("note", ["<a>", "b"]);
        assert_eq!(lines.to_text(), "  note          <a>\n                b\n");
        assert!(lines.to_html().contains("<dt>note</dt><dd>&lt;a&gt;</dd>\n<dd>b</dd>"));
    }

    #[test]
    fn a_command_can_be_pasted() {
        let command = format!("trial run a `b` {}", "1 s ".repeat(30));
        let mut lines = Summary::default();
        lines.commands("repeat", [&command]);
        assert!(lines.to_text().contains(&command) && lines.to_html().contains(&command));
    }

    #[test]
    fn a_section_without_blocks_is_not_shown() {
        let section = Section::new("lag", "Lag", Vec::new());
        assert_eq!(section.to_html(), "");
        assert_eq!(section.to_text(), "");
    }
}
