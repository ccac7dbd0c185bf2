//! Words with light markup, kept both as HTML and as plain text.

use super::esc;

/// The words of a heading, paragraph, item or cell. A string converts into it and is escaped on the way.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text {
    pub(super) html: String,
    pub(super) plain: String,
}

impl Text {
    /// Takes words of our own, whose apostrophes need no escaping. They must not contain `<` or `&`.
    pub fn literal(words: &'static str) -> Text {
        debug_assert!(!words.contains(['<', '&']), "markup in {words:?}");
        Text { html: words.to_owned(), plain: words.to_owned() }
    }

    /// Takes words in which a page keeps each number on one line with its unit.
    pub fn unbroken(words: &str) -> Text {
        Text { html: esc(&unbroken(words)).to_string(), plain: words.to_owned() }
    }

    /// Takes a name or command, for a fixed-width font.
    pub fn code(words: &str) -> Text {
        Text::tagged("code", words)
    }

    /// Takes words to stress.
    pub fn stressed(words: &str) -> Text {
        Text::tagged("em", words)
    }

    /// Takes words to print in bold.
    pub fn bold(words: &str) -> Text {
        Text::tagged("b", words)
    }

    /// Takes markup, in which users' text is escaped already, and the words that stand for it in a terminal.
    pub fn drawn(html: String, plain: &str) -> Text {
        Text { html, plain: plain.to_owned() }
    }

    fn tagged(tag: &str, words: &str) -> Text {
        Text::drawn(format!("<{tag}>{}</{tag}>", esc(words)), words)
    }

    /// Appends `more`.
    #[must_use]
    pub fn and(mut self, more: impl Into<Text>) -> Text {
        let more = more.into();
        self.html += &more.html;
        self.plain += &more.plain;
        self
    }

    /// Appends a remark: in small print on a page, in parentheses in a terminal.
    #[must_use]
    pub fn aside(mut self, remark: impl Into<Text>) -> Text {
        let remark = remark.into();
        self.html += &format!(" <small>{}</small>", remark.html);
        self.plain += &format!(" ({})", remark.plain);
        self
    }
}

impl From<String> for Text {
    fn from(words: String) -> Text {
        Text { html: esc(&words).to_string(), plain: words }
    }
}

impl From<&String> for Text {
    fn from(words: &String) -> Text {
        words.clone().into()
    }
}

impl From<&str> for Text {
    fn from(words: &str) -> Text {
        words.to_owned().into()
    }
}

/// Keeps numbers and their units on one line.
pub fn unbroken(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut words = text.split(' ').peekable();
    while let Some(word) = words.next() {
        out += word;
        let number = word.ends_with(|c: char| c.is_ascii_digit()) && !word.starts_with(char::is_alphabetic);
        let unit = |next: &&str| {
            next.chars().count() <= 5 && next.starts_with(|c: char| c.is_alphabetic() || c == '%')
        };
        if let Some(next) = words.peek() {
            out.push(if number && unit(next) { '\u{a0}' } else { ' ' });
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_stay_with_their_units() {
        let text = "p99 is 4.21 ms, 3 brokers took 98.4 MB/s, +10 % of p50 -5 %.";
        let kept = "p99 is 4.21~ms, 3 brokers took 98.4~MB/s, +10~% of p50 -5~%.".replace('~', "\u{a0}");
        assert_eq!(unbroken(text), kept);
    }
}
