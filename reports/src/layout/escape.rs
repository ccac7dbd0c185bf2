//! Makes markup of sentences. `maud` escapes them.

use maud::{Html, html};

/// The characters that XML forbids, besides control characters.
pub(crate) const NOT_IN_XML: [char; 2] = ['\u{fffe}', '\u{ffff}'];

/// Takes finished markup, or a style sheet, back into `html!`.
pub fn already_escaped(markup: impl Into<String>) -> Html {
    Html::from_already_escaped(markup.into())
}

/// Finishes markup. It replaces control characters, which are invalid in HTML even when escaped.
pub fn printable(markup: Html) -> String {
    let markup = markup.into_string();

    // Pages have megabytes and this crate is not optimized, so the search uses no iterator.
    let mut rest = markup.as_bytes();
    loop {
        match rest {
            [] => return markup,
            // In UTF-8, these are the control characters and `NOT_IN_XML`.
            [..9 | 11..0x20 | 0x7f, ..] | [0xc2, 0x80..0xa0, ..] | [0xef, 0xbf, 0xbe..=0xbf, ..] => break,
            [_, after @ ..] => rest = after,
        }
    }
    markup.replace(is_unprintable, "\u{fffd}")
}

pub(crate) fn is_unprintable(letter: char) -> bool {
    (letter.is_control() && !matches!(letter, '\n' | '\t')) || NOT_IN_XML.contains(&letter)
}

/// Shows the `quoted` parts of sentences as code.
pub fn marked(text: &str) -> Html {
    html! {
        @for (words, code) in quoted_parts(text) {
            (with_whole_flags(words))
            @if let Some(code) = code { code { (with_whole_flags(code)) } }
        }
    }
}

/// Like [`marked`], as finished markup.
pub fn prose(text: &str) -> String {
    printable(marked(text))
}

/// Keeps a browser from breaking a line at the hyphens of a flag.
pub(super) fn with_whole_flags(text: &str) -> Html {
    if !text.contains("--") {
        return html! { (text) };
    }
    html! {
        @for piece in text.split_inclusive([' ', '\n']) {
            @let word = piece.trim_end();
            @if word.trim_start_matches('(').starts_with("--") {
                span.flag { (word) } (piece[word.len()..])
            } @else {
                (piece)
            }
        }
    }
}

/// Drops the backticks around `quoted` parts, for a tooltip or a drawing. The result is not escaped yet.
pub(crate) fn unmarked(text: &str) -> String {
    quoted_parts(text).into_iter().flat_map(|(words, code)| [words, code.unwrap_or_default()]).collect()
}

/// Splits text into words, each with the `quoted` part that follows them.
pub(crate) fn quoted_parts(mut text: &str) -> Vec<(&str, Option<&str>)> {
    let mut parts = Vec::new();
    while let Some((before, rest)) = text.split_once('`')
        && let Some((code, after)) = rest.split_once('`')
    {
        parts.push((before, Some(code)));
        text = after;
    }
    parts.push((text, None));
    parts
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
    fn each_invalid_character_is_replaced() {
        for invalid in
            ['\0', '\u{8}', '\u{b}', '\r', '\u{1f}', '\u{7f}', '\u{80}', '\u{9f}', '\u{fffe}', '\u{ffff}']
        {
            assert_eq!(prose(&format!("<\"&{invalid}\n\tµ")), "&lt;&quot;&amp;\u{fffd}\n\tµ");
        }
    }

    #[test]
    fn a_flag_is_kept_whole() {
        assert_eq!(prose("a--b (--cpu-max 5)"), "a--b <span class=\"flag\">(--cpu-max</span> 5)");
    }
}
