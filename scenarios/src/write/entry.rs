//! The keys of a draft, and the forms in which their values are written.

use std::fmt;

use toml::{Table, Value};
use trial_node::Span;
use trial_sorted::SortedMap;
use trial_text::quantity::format_span;

use crate::server_properties::{Configs, quoted};

/// A key with its value.
#[derive(Clone, Debug)]
pub struct Entry {
    pub(super) key: String,
    item: Item,
    /// A comment at the end of the line.
    pub(super) comment: Option<String>,
}

/// A value, in the form in which it is written.
#[derive(Clone, Debug)]
pub(super) enum Item {
    /// Any value, as the `toml` crate writes it.
    Value(Value),
    /// Text in double quotes.
    Text(String),
    List(Vec<String>),
    /// Lists, one on each line.
    Rows(Vec<Vec<String>>),
    /// A table of one key, such as `{ rack = "a" }`.
    Role(&'static str, String),
    /// Kafka configs on one line, in this order.
    Configs(Vec<(String, String)>),
    /// Kafka configs below a header of their own. This must be the last entry of its table.
    ConfigLines(Configs),
    /// One line of Kafka configs for each name.
    ConfigsByName(SortedMap<String, Configs>),
}

impl Entry {
    pub(super) fn new(key: &str, item: Item) -> Entry {
        Entry { key: key.to_owned(), item, comment: None }
    }

    /// Takes any value.
    pub fn value(key: &str, value: impl Into<Value>) -> Entry {
        Entry::new(key, Item::Value(value.into()))
    }

    /// Takes a text, which is written in double quotes.
    pub fn text(key: &str, text: &str) -> Entry {
        Entry::new(key, Item::Text(text.to_owned()))
    }

    /// Writes whole seconds as such, also beyond a minute, so that a file's times are easy to compare.
    pub fn span(key: &str, span: Span) -> Entry {
        let seconds = span.as_millis() / 1_000;
        let text = if span == Span::from_secs(seconds) { format!("{seconds}s") } else { format_span(span) };
        Entry::text(key, &text)
    }

    /// Returns `None` if there are no configs.
    pub(super) fn configs(key: &str, configs: impl IntoIterator<Item = (String, String)>) -> Option<Entry> {
        let configs = Vec::from_iter(configs);
        (!configs.is_empty()).then(|| Entry::new(key, Item::Configs(configs)))
    }

    /// Writes the entry as part of the table named `parent`.
    pub(super) fn write(&self, parent: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_bare = !self.key.is_empty() && self.key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let key = if is_bare { self.key.clone() } else { quoted(&self.key) };

        let value = match &self.item {
            Item::Value(value) => value.to_string(),
            Item::Text(text) => quoted(text),
            Item::List(items) => list(items),
            Item::Rows(rows) => {
                let rows: String = rows.iter().map(|row| format!("    {},\n", list(row))).collect();
                format!("[\n{rows}]")
            }
            Item::Role(role, name) => format!("{{ {role} = {} }}", quoted(name)),
            Item::Configs(configs) => inline(configs.iter().map(|(name, value)| (name, value))),
            Item::ConfigLines(configs) => {
                return writeln!(f, "\n[{parent}.{key}]\n{}", pairs(configs).join("\n"));
            }
            Item::ConfigsByName(owners) => {
                for (name, configs) in owners {
                    writeln!(f, "{key}.{} = {}", quoted(name), inline(configs))?;
                }
                return Ok(());
            }
        };

        match &self.comment {
            Some(comment) => writeln!(f, "{key} = {value}    # {comment}"),
            None => writeln!(f, "{key} = {value}"),
        }
    }

    fn to_value(&self) -> Value {
        match self.item.clone() {
            Item::Value(value) => value,
            Item::Text(text) => text.into(),
            Item::List(items) => items.into(),
            Item::Rows(rows) => rows.into(),
            Item::Role(role, name) => text_table([(role.to_owned(), name)]),
            Item::Configs(configs) => text_table(configs),
            Item::ConfigLines(configs) => text_table(configs),
            Item::ConfigsByName(owners) => {
                Value::Table(owners.into_iter().map(|(name, configs)| (name, text_table(configs))).collect())
            }
        }
    }
}

pub(super) fn table(entries: &[Entry]) -> Table {
    entries.iter().map(|entry| (entry.key.clone(), entry.to_value())).collect()
}

fn text_table(pairs: impl IntoIterator<Item = (String, String)>) -> Value {
    Value::Table(pairs.into_iter().map(|(name, text)| (name, text.into())).collect())
}

fn list(items: &[String]) -> String {
    format!("[{}]", items.iter().map(|item| quoted(item)).collect::<Vec<_>>().join(", "))
}

fn inline<'a>(configs: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    format!("{{ {} }}", pairs(configs).join(", "))
}

/// Writes `"name" = value` for each config. Numbers and booleans get no quotes, unless that would change them, as it
/// would `007`.
fn pairs<'a>(configs: impl IntoIterator<Item = (&'a String, &'a String)>) -> Vec<String> {
    let pair = |(name, value): (&String, &String)| {
        let value = match value.parse::<i64>() {
            Ok(number) if number.to_string() == *value => value.clone(),
            Err(_) if value.parse::<bool>().is_ok() => value.clone(),
            _ => quoted(value),
        };
        format!("{} = {value}", quoted(name))
    };
    configs.into_iter().map(pair).collect()
}
