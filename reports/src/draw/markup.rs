//! The small pieces of markup that all drawings share.
//!
//! maud escapes whatever is spliced into `html!`. A user's text also goes through [`Printable`], and a sentence through
//! [`sentence`].

use maud::{Html, Output, ToHtml, html};

use crate::layout::{already_escaped, is_unprintable, prose, unmarked};

/// A user's text, without the characters that are invalid in HTML even when escaped.
pub struct Printable<T>(pub T);

impl<T: AsRef<str>> ToHtml for Printable<T> {
    fn append_html_to(&self, output: &mut Output) {
        output.push(self.0.as_ref().replace(is_unprintable, "\u{fffd}"));
    }
}

/// Renders words with their `quoted` parts as code.
pub fn sentence(words: &str) -> Html {
    already_escaped(prose(words))
}

/// Renders the names of a drawing's shapes, each after a sample of 14 by 10 units. A remark has an empty sample.
pub fn legend(keys: &[(Html, &str)]) -> Html {
    html! {
        p.legend {
            @for (sample, name) in keys {
                span {
                    @if !sample.clone().into_string().is_empty() { svg.timeline.key viewBox="0 0 14 10" { (sample) } }
                    (Printable(name))
                }
            }
        }
        "\n"
    }
}

/// Draws a legend's sample of the bars of one class.
pub fn swatch(class: &str) -> Html {
    html! { rect class=(class) width="14" height="10" {} }
}

pub(crate) fn joined(parts: &[Html]) -> Html {
    html! { @for part in parts { (part) } }
}

/// Formats a coordinate.
pub(crate) fn px(units: f64) -> String {
    format!("{units:.1}")
}

/// Renders a shape's tooltip, or nothing without words.
pub(crate) fn tooltip(words: &str) -> Html {
    html! { @if !words.is_empty() { title { (Printable(unmarked(words))) } } }
}

pub(crate) fn text(class: &str, x: f64, y: f64, words: &str) -> Html {
    html! { text class=(class) x=(px(x)) y=(px(y)) { (Printable(unmarked(words))) } }
}

pub(crate) fn line(class: &str, (x1, y1): (f64, f64), (x2, y2): (f64, f64)) -> Html {
    html! { line class=(class) x1=(px(x1)) y1=(px(y1)) x2=(px(x2)) y2=(px(y2)) {} }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_text_brings_neither_markup_nor_control_characters() {
        let name = Printable("<a>\"\u{1b}\u{ffff}\n");
        let shown = "&lt;a&gt;&quot;\u{fffd}\u{fffd}\n";
        assert_eq!(
            html! { i title=(name) { (name) } }.into_string(),
            format!("<i title=\"{shown}\">{shown}</i>")
        );
    }
}
