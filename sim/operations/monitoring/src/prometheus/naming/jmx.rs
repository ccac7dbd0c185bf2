//! Applies a config of the JMX exporter to an attribute.

use trial_java::{Match, WholePattern};

use super::beans::{Attribute, Role};
use super::presets::without_rule;
use super::{Named, Value, safe_name};

/// Stands for an attribute's number, so that one match names the series for all its values.
const ANY_NUMBER: &str = "987654321";

/// The parts of a config that decide on names and values.
#[derive(Clone, Debug, Default)]
pub(super) struct JmxConfig {
    pub lowercase_labels: bool,
    pub infers_counters: bool,
    /// Empty to include all.
    pub included: Vec<ObjectName>,
    pub excluded: Vec<ObjectName>,
    pub included_attributes: Vec<(ObjectName, Vec<String>)>,
    pub excluded_attributes: Vec<(ObjectName, Vec<String>)>,
    pub rules: Vec<JmxRule>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct JmxRule {
    pub pattern: Option<WholePattern>,
    pub name: Option<String>,
    pub labels: Vec<(String, String)>,
    pub value: Option<String>,
    pub factor: Option<f64>,
    pub is_counter: bool,
    pub snake_case: bool,
    /// A cached rule does not see the attribute's value.
    pub is_cached: bool,
}

/// A pattern for MBeans, such as `kafka.server:type=Replica*,*`.
#[derive(Clone, Debug)]
pub(super) struct ObjectName {
    domain: String,
    properties: Vec<(String, String)>,
    allows_more: bool,
}

impl JmxConfig {
    /// Applies the first rule that matches, as the exporter does.
    pub fn name(&self, attribute: &Attribute) -> Option<Named> {
        if !self.collects(attribute) {
            return None;
        }

        let bean = attribute.pattern_text();
        let mut named = self.rules.iter().find_map(|rule| rule.apply(&bean, attribute))??;
        named.is_counter |= self.infers_counters && named.name.ends_with("_total");
        if self.lowercase_labels {
            for (label, _) in &mut named.labels {
                label.make_ascii_lowercase();
            }
        }
        Some(named)
    }

    /// Returns true if it is meant for the workers of Connect too.
    pub fn knows_connect(&self) -> bool {
        let names_connect = |text: &str| text.replace('\\', "").contains("kafka.connect");
        self.included.iter().any(|pattern| names_connect(&pattern.domain))
            || self.rules.iter().flat_map(|rule| &rule.pattern).any(|pattern| names_connect(pattern.as_str()))
    }

    fn collects(&self, attribute: &Attribute) -> bool {
        let is_in = |patterns: &[ObjectName]| patterns.iter().any(|pattern| pattern.matches(attribute));
        let lists = |by_bean: &[(ObjectName, Vec<String>)]| {
            let mut of_bean = by_bean.iter().filter(|(pattern, _)| pattern.matches(attribute)).peekable();
            of_bean.peek().is_some().then(|| of_bean.any(|(_, names)| names.contains(&attribute.name)))
        };
        (self.included.is_empty() || is_in(&self.included))
            && !is_in(&self.excluded)
            && lists(&self.included_attributes) != Some(false)
            && lists(&self.excluded_attributes) != Some(true)
    }
}

impl JmxRule {
    /// Returns `None` if the pattern does not match, and `Some(None)` if it does but gives no series.
    fn apply(&self, bean: &str, attribute: &Attribute) -> Option<Option<Named>> {
        let name = if self.snake_case { snake_case(&attribute.name) } else { attribute.name.clone() };
        let shown = match attribute.role {
            _ if self.is_cached => "<cache>",
            Role::Text => &attribute.detail,
            _ => ANY_NUMBER,
        };
        let text = format!("{bean}{name}: {shown}");
        let captures = match &self.pattern {
            Some(pattern) if !pattern.matches(&text) => return None,
            Some(pattern) => pattern.captures(&text),
            None => None,
        };
        Some(self.series(&Attribute { name, ..attribute.clone() }, captures.as_ref()))
    }

    fn series(&self, attribute: &Attribute, captures: Option<&Match<'_>>) -> Option<Named> {
        let fill = |template: &str| filled(template, captures);
        let factor = self.factor.unwrap_or(1.0);
        let value = match &self.value {
            None if attribute.role == Role::Text => return None,
            None => Value::Times(factor),
            Some(template) => match fill(template)?.trim() {
                ANY_NUMBER => Value::Times(factor),
                text => Value::Fixed(text.parse::<f64>().ok()? * factor),
            },
        };

        let named = match &self.name {
            None => without_rule(attribute),
            Some(name) => {
                let labels =
                    self.labels.iter().map(|(name, value)| Some((safe_name(&fill(name)?), fill(value)?)));
                let labels = labels.collect::<Option<Vec<_>>>()?.into_iter();
                let labels = labels.filter(|(name, value)| !name.is_empty() && !value.is_empty());
                Named { labels: labels.collect(), ..Named::new(&fill(name)?, []) }
            }
        };
        (!named.name.is_empty()).then_some(Named { value, is_counter: self.is_counter, ..named })
    }
}

/// Fills in the groups of a match. Java fails on a group that the pattern lacks, so the attribute gets no series.
fn filled(template: &str, captures: Option<&Match<'_>>) -> Option<String> {
    let Some(captures) = captures else { return Some(template.to_owned()) };
    let mut out = String::new();
    captures.expand(template, &mut out).ok()?;
    Some(out)
}

fn snake_case(name: &str) -> String {
    let mut out = String::new();
    let mut follows_break = true;
    for c in name.chars() {
        if c.is_ascii_uppercase() && !follows_break {
            out.push('_');
        }
        out.push(c.to_ascii_lowercase());
        follows_break = c.is_ascii_uppercase() || c == '_';
    }
    out
}

impl ObjectName {
    pub fn parse(text: &str) -> Option<ObjectName> {
        let (domain, list) = text.split_once(':')?;
        let properties = list.split(',').filter(|part| *part != "*").map(|part| {
            let (name, value) = part.split_once('=')?;
            Some((name.to_owned(), value.to_owned()))
        });
        Some(ObjectName {
            domain: domain.to_owned(),
            properties: properties.collect::<Option<_>>()?,
            allows_more: list.split(',').any(|part| part == "*"),
        })
    }

    fn matches(&self, attribute: &Attribute) -> bool {
        let has = |(name, pattern): &(String, String)| {
            attribute.properties().any(|(other, value)| other == name && fits(pattern, value))
        };
        fits(&self.domain, attribute.domain)
            && self.properties.iter().all(has)
            && (self.allows_more || self.properties.len() == attribute.properties().count())
    }
}

/// Matches text with a pattern in which `*` stands for any characters and `?` for one.
fn fits(pattern: &str, text: &str) -> bool {
    let text = text.as_bytes();
    // True at each length of a beginning of the text that fits the pattern so far.
    let mut fitting = vec![false; text.len() + 1];
    fitting[0] = true;
    for wanted in pattern.bytes() {
        let before = fitting.clone();
        fitting[0] &= wanted == b'*';
        for (index, &byte) in text.iter().enumerate() {
            fitting[index + 1] = match wanted {
                b'*' => before[index + 1] || fitting[index],
                _ => before[index] && (wanted == b'?' || wanted == byte),
            };
        }
    }
    fitting[text.len()]
}
