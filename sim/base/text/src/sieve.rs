//! Finds the few lines of a large log that hold one of many phrases, and cuts values out of them.

use std::ops::Range;

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use trial_sorted::SortedSet;

/// A set of phrases that are searched for in one pass.
pub struct Sieve(AhoCorasick);

impl Sieve {
    /// Takes phrases, none of which is empty.
    pub fn new(phrases: Vec<&str>) -> Sieve {
        let automaton = AhoCorasick::builder().kind(Some(AhoCorasickKind::DFA)).build(phrases);
        Sieve(automaton.expect("only millions of phrases are too many"))
    }

    /// Returns the first line from the position `from` on that holds a phrase.
    pub fn next_line(&self, text: &str, from: usize) -> Option<Range<usize>> {
        let hit = from + self.0.find(text.as_bytes().get(from..)?)?.start();
        let start = text[from..hit].rfind(['\n', '\r']).map_or(from, |end| from + end + 1);
        Some(start..line_end(text, hit))
    }

    /// Lists the phrases in a line from left to right, each as its position and its index.
    pub fn hits(&self, line: &str) -> Vec<(usize, usize)> {
        let found = self.0.find_overlapping_iter(line);
        SortedSet::from_iter(found.map(|hit| (hit.start(), hit.pattern().as_usize()))).into_iter().collect()
    }
}

/// Returns the position of the next line break, or the length of the text.
pub fn line_end(text: &str, from: usize) -> usize {
    let rest = &text.as_bytes()[from..];
    from + rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(rest.len())
}

/// Splits a text around the first `mark`. Unlike `str::split_once`, it is fast in a crate that is not optimized.
#[inline(never)]
pub fn around<'a>(text: &'a str, mark: &str) -> Option<(&'a str, &'a str)> {
    text.contains(mark).then(|| text.split_once(mark))?
}

/// Matches the start of a text against a template, and returns what each `*` stands for. A `#` stands for an
/// integer, which is returned too.
pub fn captures<'a>(mut text: &'a str, template: &str) -> Option<Vec<&'a str>> {
    let mut literals = template.split(['*', '#']);
    text = text.strip_prefix(literals.next()?)?;

    let mut found = Vec::new();
    for (hole, literal) in template.matches(['*', '#']).zip(literals) {
        let length = match hole {
            "#" => integer_len(text)?,
            _ if literal.is_empty() => text.len(),
            _ => text.find(literal)?,
        };
        found.push(&text[..length]);
        text = text[length..].strip_prefix(literal)?;
    }
    Some(found)
}

/// Returns the value of `"name":`, `name=` or `name: `, without its quotes or brackets. `null` counts as absent.
pub fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let mut whole = text.match_indices(name).filter(|(at, _)| !text[..*at].ends_with(char::is_alphanumeric));
    let value =
        whole.find_map(|(at, _)| text[at + name.len()..].trim_start_matches('"').strip_prefix([':', '=']))?;

    let value = value.trim_start();
    let closing = match value.chars().next()? {
        '[' => ']',
        quote @ ('"' | '\'') => quote,
        _ => return value.split([',', ' ', '\t', ')', '}', ']']).next().filter(|word| *word != "null"),
    };
    Some(value[1..].split_once(closing)?.0)
}

/// Parses the integer that a text starts with.
pub fn integer(text: &str) -> Option<i64> {
    text[..integer_len(text)?].parse().ok()
}

/// Parses the list that a text starts with, such as `1,2` or `[1, 2]`.
pub fn integers(text: &str) -> Vec<i32> {
    let mut rest = text.trim_start_matches(['[', ' ']);
    let mut all = Vec::new();
    while let Some(length) = integer_len(rest) {
        all.extend(rest[..length].parse::<i32>());
        rest = rest[length..].strip_prefix(',').unwrap_or_default().trim_start();
    }
    all
}

/// Lists the places at which a text has this shape, in which `0` stands for any digit and `?` for any byte.
pub fn shaped(text: &str, shape: &str) -> Vec<usize> {
    let fits = |(byte, wanted): (&u8, u8)| match wanted {
        b'0' => byte.is_ascii_digit(),
        _ => wanted == b'?' || wanted == *byte,
    };
    let windows = text.as_bytes().windows(shape.len()).enumerate();
    windows.filter(|(_, window)| window.iter().zip(shape.bytes()).all(fits)).map(|(at, _)| at).collect()
}

fn integer_len(text: &str) -> Option<usize> {
    let sign = usize::from(text.starts_with('-'));
    let digits = text.bytes().skip(sign).take_while(u8::is_ascii_digit).count();
    (digits > 0).then_some(sign + digits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_with_a_whole_phrase_pass() {
        let sieve = Sieve::new(vec!["fenced", "fence off"]);
        let text = "fence\r\nö fence off 3\r\nfen";
        assert_eq!(sieve.next_line(text, 0).map(|line| &text[line]), Some("ö fence off 3"));
        assert_eq!(sieve.hits("a fence off, fenced"), [(2, 1), (13, 0)]);
    }

    #[test]
    fn values_are_cut_out_of_json_and_of_prose() {
        assert_eq!(field(r#"{"leaderEpoch":7,"leader":-1}"#, "leader"), Some("-1"));
        assert_eq!(field("State(isr=[1, 2], rack=null)", "isr").map(integers), Some(vec![1, 2]));
        assert_eq!(field("State(isr=[1, 2], rack=null)", "rack"), None);
        assert_eq!(captures("node 12 left a-0.", "node # left *."), Some(vec!["12", "a-0"]));
        assert_eq!(captures("node 1", "node # left"), None);
    }
}
