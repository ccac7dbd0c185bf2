//! Finds the series selectors in a PromQL expression. It only splits text; promtool parses and evaluates.

use trial_sorted::SortedSet;

/// Words that a list of labels can follow.
const GROUPINGS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];
/// Other words that name no metric.
const KEYWORDS: [&str; 8] = ["and", "or", "unless", "bool", "offset", "atan2", "inf", "nan"];
pub(super) const QUOTES: [char; 3] = ['"', '\'', '`'];

/// A selector such as `up{job="kafka"}`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Selector {
    /// Empty if only the braces say which metrics are meant.
    pub metric: String,
    /// The whole selector.
    pub text: String,
}

pub(super) fn selectors(expression: &str) -> Vec<Selector> {
    let tokens = tokens(expression);
    let is_in = |words: &[&str], token: &str| words.iter().any(|word| word.eq_ignore_ascii_case(token));
    let mut found = Vec::new();
    let mut rest = &tokens[..];
    while let Some(&token) = rest.first() {
        let next = rest.get(1).copied().unwrap_or_default();
        let through =
            |close| rest.iter().position(|token| *token == close).map_or(rest.len(), |place| place + 1);
        let is_name = token.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_' || c == ':');
        let is_call = next == "(" || is_in(&["by", "without"], next);
        let (length, metric) = match token {
            "[" => (through("]"), None),
            "{" => (through("}"), Some("")),
            _ if is_in(&GROUPINGS, token) => (if next == "(" { through(")") } else { 1 }, None),
            _ if !is_name || is_call || is_in(&KEYWORDS, token) => (1, None),
            _ => (if next == "{" { through("}") } else { 1 }, Some(token)),
        };
        found.extend(
            metric.map(|metric| Selector { metric: metric.to_owned(), text: rest[..length].concat() }),
        );
        rest = &rest[length..];
    }
    found
}

/// Returns the names in an expression, and the values that it compares labels with.
pub(super) fn words(expression: &str) -> SortedSet<&str> {
    let is_word = |token: &&str| token.starts_with(|c: char| c.is_ascii_alphabetic() || QUOTES.contains(&c));
    tokens(expression)
        .into_iter()
        .filter(is_word)
        .flat_map(|token| token.trim_matches(QUOTES).split('|'))
        .collect()
}

/// Splits text into words, quoted strings and single characters, without comments and white space.
pub(super) fn tokens(text: &str) -> Vec<&str> {
    let in_word = |c: char| c.is_ascii_alphanumeric() || "_:.".contains(c);
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '#' => rest.find('\n'),
            _ if QUOTES.contains(&first) => string_length(rest, first),
            _ if in_word(first) => rest.find(|c| !in_word(c)),
            _ => Some(first.len_utf8()),
        };
        let (token, after) = rest.split_at(length.unwrap_or(rest.len()));
        tokens.extend((first != '#').then_some(token));
        rest = after.trim_start();
    }
    tokens
}

fn string_length(text: &str, quote: char) -> Option<usize> {
    let mut characters = text.char_indices().skip(1);
    loop {
        match characters.next()? {
            (place, c) if c == quote => return Some(place + 1),
            (_, '\\') if quote != '`' => drop(characters.next()),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_selectors_and_nothing_else() {
        for (expression, expected) in [
            ("SUM BY (topic) (rate(a[5m:1m] offset 1h)) > bool 1e-3 # b", &["a"][..]),
            ("a / on (x) group_left b:c unless ignoring(y) d < Inf", &["a", "b:c", "d"]),
            (
                r#"label_replace(a { x = "}#\"" }, 'b', `c\`) or {__name__=~"d"}"#,
                &[r#"a{x="}#\""}"#, r#"{__name__=~"d"}"#],
            ),
            ("time() - é{\"", &["{\""]),
        ] {
            let found: Vec<_> = selectors(expression).into_iter().map(|selector| selector.text).collect();
            assert_eq!(found, expected);
        }
    }
}
