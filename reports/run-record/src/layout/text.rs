//! Words with light styling.

/// The words of a heading, paragraph, item or cell. Any string converts into it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text {
    phrases: Vec<Phrase>,
    pub(super) plain: String,
}

/// A part of a [`Text`] that has one style on a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phrase {
    /// Ordinary words.
    Words(String),
    /// A name or command.
    Code(String),
    /// Stressed words.
    Stressed(String),
    /// Words in bold.
    Bold(String),
    /// A remark in small print.
    Aside(Text),
    /// A part that a page takes without escaping it.
    Verbatim(String),
}

impl Text {
    /// Takes words in which a page keeps each number on one line with its unit.
    pub fn unbroken(words: &str) -> Text {
        Text::new(Phrase::Words(unbroken(words)), words)
    }

    /// Takes a name or command, for a fixed-width font.
    pub fn code(words: &str) -> Text {
        Text::new(Phrase::Code(words.to_owned()), words)
    }

    /// Takes words to stress.
    pub fn stressed(words: &str) -> Text {
        Text::new(Phrase::Stressed(words.to_owned()), words)
    }

    /// Takes words to print in bold.
    pub fn bold(words: &str) -> Text {
        Text::new(Phrase::Bold(words.to_owned()), words)
    }

    /// Takes markup, in which users' text is escaped already, and the words that stand for it in a terminal.
    pub fn drawn(html: String, plain: &str) -> Text {
        Text::new(Phrase::Verbatim(html), plain)
    }

    fn new(phrase: Phrase, plain: &str) -> Text {
        Text { phrases: vec![phrase], plain: plain.to_owned() }
    }

    /// Appends `more`.
    #[must_use]
    pub fn and(mut self, more: impl Into<Text>) -> Text {
        let mut more = more.into();
        self.phrases.append(&mut more.phrases);
        self.plain += &more.plain;
        self
    }

    /// Appends a remark: in small print on a page, in parentheses in a terminal.
    #[must_use]
    pub fn aside(mut self, remark: impl Into<Text>) -> Text {
        let remark = remark.into();
        self.plain += &format!(" ({})", remark.plain);
        self.phrases.push(Phrase::Aside(remark));
        self
    }

    /// Returns its parts.
    pub fn phrases(&self) -> &[Phrase] {
        &self.phrases
    }
}

impl From<String> for Text {
    fn from(words: String) -> Text {
        Text { phrases: vec![Phrase::Words(words.clone())], plain: words }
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

/// Truncates text to `max` characters, ending with an ellipsis if it was cut.
pub fn shortened(text: &str, max: usize) -> String {
    if text.chars().count() <= max {
        return text.to_owned();
    }
    text.chars().take(max.saturating_sub(1)).chain(['…']).collect()
}

/// Flattens untrusted text to one line and replaces terminal control characters.
pub fn one_line(text: &str) -> String {
    let shown = |c: char| match c {
        '\n' | '\r' | '\t' => ' ',
        _ if c.is_control() => '\u{fffd}',
        _ => c,
    };
    text.trim().chars().map(shown).collect()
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
    fn truncation_adds_an_ellipsis() {
        assert_eq!(shortened("orders", 6), "orders");
        assert_eq!(shortened("öräers", 4), "örä…");
    }

    #[test]
    fn control_characters_are_replaced() {
        assert_eq!(one_line(" a\u{1b}[31m\nb "), "a\u{fffd}[31m b");
    }

    #[test]
    fn numbers_stay_with_their_units() {
        let text = "p99 is 4.21 ms, 3 brokers took 98.4 MB/s, +10 % of p50 -5 %.";
        let kept = "p99 is 4.21~ms, 3 brokers took 98.4~MB/s, +10~% of p50 -5~%.".replace('~', "\u{a0}");
        assert_eq!(unbroken(text), kept);
    }
}
