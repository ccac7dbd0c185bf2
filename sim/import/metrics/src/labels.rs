//! Reads lists of labels and matchers. A query gets only what was read here, quoted anew.

use std::fmt;

use regex::Regex;
use trial_import_inputs::ImportError;
use trial_sorted::SortedMap;

use super::MetricFilter;
use super::series::Metric;

pub(super) type Labels = SortedMap<String, String>;

/// A label of a series, or the text of a matcher.
pub(super) struct Term {
    pub name: String,
    pub operator: &'static str,
    pub value: String,
}

pub(super) struct Matcher {
    pub term: Term,
    pattern: Regex,
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", self.name, self.operator, quoted(&self.value))
    }
}

impl Matcher {
    fn new(term: Term) -> Option<Matcher> {
        let pattern =
            if term.operator.ends_with('~') { term.value.clone() } else { regex::escape(&term.value) };
        Some(Matcher { pattern: Regex::new(&format!("^(?s:{pattern})$")).ok()?, term })
    }

    /// Returns false if it names a label that the metric cannot have.
    pub fn applies_to(&self, metric: Metric) -> bool {
        metric.is_of_topic() || self.term.name != "topic"
    }

    pub fn accepts(&self, labels: &Labels) -> bool {
        self.pattern.is_match(label(labels, &self.term.name)) != self.term.operator.starts_with('!')
    }
}

/// Returns the user's matchers, and those that leave out internal topics and the brokers' totals.
pub(super) fn matchers(filter: &MetricFilter) -> Result<Vec<Matcher>, ImportError> {
    let invalid =
        || ImportError::new("--match", r#"expected label matchers, as in 'cluster="prod",job=~"kafka.*"'"#);
    let topic = |operator, value| Term { name: "topic".to_owned(), operator, value };

    let mut all = vec![topic("!=", String::new()), topic("!~", "__.*".to_owned())];
    if !filter.topics.is_empty() {
        // Some exporters write a dot as an underscore.
        let patterns = filter
            .topics
            .iter()
            .map(|pattern| regex::escape(pattern).replace(r"\*", ".*").replace(r"\.", "[._]"));
        all.push(topic("=~", Vec::from_iter(patterns).join("|")));
    }
    for text in &filter.matchers {
        all.extend(terms(text.trim().trim_start_matches('{').trim_end_matches('}')).ok_or_else(invalid)?);
    }
    all.into_iter().map(|term| Matcher::new(term).ok_or_else(invalid)).collect()
}

/// Returns true if the user has added to the two matchers on topics that [`matchers`] always has.
pub(super) fn selects_topics(matchers: &[Matcher]) -> bool {
    matchers.iter().filter(|it| it.term.name == "topic").count() > 2
}

/// Parses `a="b", c=~"d"`. Quotes are optional, since a shell may have taken them.
pub(super) fn terms(mut text: &str) -> Option<Vec<Term>> {
    let mut terms = Vec::new();
    while !text.trim().is_empty() {
        let (name, rest) = text.split_at(text.find(['=', '!'])?);
        let name = Some(name.trim()).filter(|name| is_name(name))?;
        let operator = ["=~", "!~", "!=", "="].into_iter().find(|operator| rest.starts_with(operator))?;
        let (value, rest) = value(rest[operator.len()..].trim_start())?;

        terms.push(Term { name: name.to_owned(), operator, value });
        text = if rest.trim().is_empty() { "" } else { rest.trim_start().strip_prefix(',')? };
    }
    Some(terms)
}

/// Returns the value at the start of `text`, and the rest.
fn value(text: &str) -> Option<(String, &str)> {
    let mut chars = text.chars();
    let Some(quote @ ('"' | '\'')) = chars.next() else {
        let (value, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
        return Some((value.trim().to_owned(), rest));
    };

    let mut value = String::new();
    loop {
        match chars.next()? {
            '\\' => match chars.next()? {
                escaped @ ('\\' | '"' | '\'') => value.push(escaped),
                other => value.extend(['\\', other]),
            },
            end if end == quote => return Some((value, chars.as_str())),
            other => value.push(other),
        }
    }
}

pub(super) fn is_name(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// A string of JSON is also one of PromQL.
pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

pub(super) fn label<'a>(labels: &'a Labels, name: &str) -> &'a str {
    labels.get(name).map_or("", String::as_str)
}
