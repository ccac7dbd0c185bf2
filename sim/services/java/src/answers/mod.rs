//! Java's own answers, for the tests of this crate and of each service that takes patterns.
//!
//! Each list names its release. `scripts/real/java/answers` checks and renews them.

#[cfg(test)]
mod tests;

/// A pattern, a topic's name, and Java's answers. Both answers are `None` if Java refuses the pattern.
#[derive(Debug)]
pub struct PatternCase {
    /// The regular expression.
    pub pattern: &'static str,
    /// The text, which is a valid name for a topic.
    pub topic: &'static str,
    /// The result of `Matcher.matches`.
    pub matches: Option<bool>,
    /// The result of `Matcher.replaceAll("<$0>")`.
    pub marked: Option<&'static str>,
}

/// Lists the cases for regular expressions.
pub fn patterns() -> impl Iterator<Item = PatternCase> {
    rows(include_str!("patterns.tsv")).map(|row| PatternCase {
        pattern: row[0],
        topic: row[1],
        matches: row[2].parse().ok(),
        marked: row.get(3).copied(),
    })
}

/// Lists the same cases as configs take them: a group that is named as in Python works there.
pub fn patterns_in_configs() -> impl Iterator<Item = PatternCase> {
    patterns().map(|case| match case.pattern {
        "(?P<name>orders)" | "(?<my_name>orders)" => {
            PatternCase { matches: Some(true), marked: Some("<orders>"), ..case }
        }
        _ => case,
    })
}

fn rows(list: &str) -> impl Iterator<Item = Vec<&str>> {
    list.lines().filter(|line| !line.starts_with('#')).map(|line| line.split('\t').collect())
}
