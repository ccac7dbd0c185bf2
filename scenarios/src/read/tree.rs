//! A TOML document that can be rewritten without losing the position of its entries.

use toml::Value;
use toml::de::{DeTable, DeValue};
use trial_sorted::Sort;

/// A table entry or a list item.
#[derive(Clone, Debug)]
pub(super) struct Node {
    /// The entry's key. An item has the key of its list.
    pub key: String,
    /// The byte offset in the file.
    pub at: usize,
    pub content: Content,
    /// The node's problem has been reported, and reading goes on without it.
    pub rejected: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Content {
    Scalar(Value),
    List(Vec<Node>),
    Table(Vec<Node>),
}

impl Node {
    pub fn new(key: &str, at: usize, content: Content) -> Node {
        Node { key: key.to_owned(), at, content, rejected: false }
    }

    pub fn of_text(key: &str, at: usize, text: &str) -> Node {
        Node::new(key, at, Content::Scalar(text.into()))
    }

    /// Parses as much of a document as possible.
    pub fn parse(text: &str) -> (Node, Vec<toml::de::Error>) {
        let (root, errors) = DeTable::parse_recoverable(text);
        (Node::convert("", 0, &DeValue::Table(root.into_inner())), errors)
    }

    /// Builds the tree of a document that has no text. The nodes are numbered in order, from `next`.
    pub fn of_value(key: &str, value: Value, next: &mut usize) -> Node {
        let at = *next;
        *next += 1;
        let content = match value {
            Value::Array(items) => {
                Content::List(items.into_iter().map(|item| Node::of_value(key, item, next)).collect())
            }
            Value::Table(entries) => Content::Table(
                entries.into_iter().map(|(key, value)| Node::of_value(&key, value, next)).collect(),
            ),
            scalar => Content::Scalar(scalar),
        };
        Node::new(key, at, content)
    }

    fn convert(key: &str, at: usize, value: &DeValue<'_>) -> Node {
        let content = match value {
            DeValue::Array(items) => Content::List(
                items.iter().map(|item| Node::convert(key, item.span().start, item.get_ref())).collect(),
            ),
            DeValue::Table(table) => {
                let entries = table
                    .iter()
                    .map(|(key, value)| Node::convert(key.get_ref(), key.span().start, value.get_ref()));
                let mut entries: Vec<Node> = entries.collect();
                entries.stable_sort_by_key(|entry| entry.at);
                Content::Table(entries)
            }
            DeValue::String(text) => Content::Scalar(text.as_ref().into()),
            DeValue::Boolean(flag) => Content::Scalar((*flag).into()),
            DeValue::Datetime(time) => Content::Scalar(time.to_string().into()),
            DeValue::Integer(n) => Content::Scalar(
                i64::from_str_radix(n.as_str(), n.radix())
                    .map_or_else(|_| n.to_string().into(), Value::Integer),
            ),
            // As a number, the version 4.10 would be 4.1.
            DeValue::Float(n) if key.eq_ignore_ascii_case("kafka") && n.as_str().ends_with('0') => {
                Content::Scalar(n.as_str().into())
            }
            DeValue::Float(n) => {
                Content::Scalar(n.as_str().parse().map_or_else(|_| n.as_str().into(), Value::Float))
            }
        };
        Node::new(key, at, content)
    }

    pub fn children(&self) -> &[Node] {
        match &self.content {
            Content::Scalar(_) => &[],
            Content::List(children) | Content::Table(children) => children,
        }
    }

    pub fn child(&self, key: &str) -> Option<&Node> {
        self.children().iter().find(|child| child.key == key)
    }

    /// Lists the nodes below this one, at every depth.
    pub fn descendants(&self) -> Vec<&Node> {
        let mut found = Vec::new();
        let mut waiting = Vec::from_iter(self.children().iter().rev());
        while let Some(node) = waiting.pop() {
            found.push(node);
            waiting.extend(node.children().iter().rev());
        }
        found
    }

    /// Returns a scalar as text, without quotes.
    pub fn text(&self) -> Option<String> {
        match &self.content {
            Content::Scalar(Value::String(text)) => Some(text.clone()),
            Content::Scalar(Value::Float(number)) => Some(number.to_string()),
            Content::Scalar(other) => Some(other.to_string()),
            Content::List(_) | Content::Table(_) => None,
        }
    }

    pub fn to_value(&self) -> Value {
        match &self.content {
            Content::Scalar(value) => value.clone(),
            Content::List(items) => Value::Array(items.iter().map(Node::to_value).collect()),
            Content::Table(entries) => {
                Value::Table(entries.iter().map(|entry| (entry.key.clone(), entry.to_value())).collect())
            }
        }
    }
}
