//! Escapes untrusted text for HTML.

use std::fmt::{self, Write};

/// Displays text with HTML escaping, safe for both element content and quoted attributes.
#[derive(Clone, Copy, Debug)]
pub struct Escaped<'a>(&'a str);

/// The characters that XML forbids, besides control characters.
pub(crate) const NOT_IN_XML: [char; 2] = ['\u{fffe}', '\u{ffff}'];

/// Escapes untrusted text.
pub fn esc(text: &str) -> Escaped<'_> {
    Escaped(text)
}

/// Escapes sentences for an element's content, and shows their `quoted` parts as code.
pub fn prose(text: &str) -> String {
    // Escaping neither adds nor removes backticks.
    replace_backticks(&esc(text).to_string(), "<code>", "</code>")
}

/// Drops the backticks around `quoted` parts, for a tooltip or a drawing. The result is not escaped yet.
pub(crate) fn unmarked(text: &str) -> String {
    replace_backticks(text, "", "")
}

fn replace_backticks(mut text: &str, open: &str, close: &str) -> String {
    let mut out = String::new();
    while let Some((before, rest)) = text.split_once('`')
        && let Some((code, after)) = rest.split_once('`')
    {
        out.extend([before, open, code, close]);
        text = after;
    }
    out + text
}

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for c in self.0.chars() {
            match c {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                // Control characters are invalid in HTML, even when escaped.
                c if c.is_control() && !matches!(c, '\n' | '\t') => f.write_char('\u{fffd}')?,
                c if NOT_IN_XML.contains(&c) => f.write_char('\u{fffd}')?,
                c => f.write_char(c)?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pair_of_backticks_makes_code() {
        assert_eq!(prose("set `<a>` or `b`, it`s"), "set <code>&lt;a&gt;</code> or <code>b</code>, it`s");
        assert_eq!(unmarked("run `a`"), "run a");
    }

    #[test]
    fn escapes_markup() {
        assert_eq!(esc("\u{ffff}").to_string(), "\u{fffd}");
        assert_eq!(
            esc("<a href=\"x\">'&\u{0}\n").to_string(),
            "&lt;a href=&quot;x&quot;&gt;&#39;&amp;\u{fffd}\n"
        );
    }
}
