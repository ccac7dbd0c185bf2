//! A serde deserializer that accepts what people type, and rewrites the tree to the documented form.
//!
//! The type being read decides: a number may be in quotes where a number is wanted, one item stands for a list,
//! and names match in any case. Serde stops at the first error, so the node at fault is reported and rejected,
//! and the caller reads again.
//!
//! Serde's methods are compiled once for each type that is read, so they leave their work to plain functions.
//!
//! The JSON Schema knows only the manual's spelling of each key, so an editor marks the others. Scenarios, payloads,
//! properties and PEM files may have Windows line ends, and any encoding that `trial_text::decode_text` reads. In a file,
//! a quantity such as `"1.500/s"` or `"2.500MB"` is read with a decimal point, and a note says so.
//!
//! - Common synonyms work, such as `processing`, `create_partitions`, `replicas`, `record_size` and `end`.
//! - The names of scenarios, groups, users and racks can be in any script, and a group id has at most 32,767 bytes.
//!   Topic names follow Kafka's rule: ASCII letters, digits, `.`, `_` and `-`.
//! - A config's name needs no quotes, and its value can have a unit:
//!   `config = { retention.ms = "7d", MAX_MESSAGE_BYTES = "2MiB" }`.
//! - Any config table can instead be a string that holds the lines of a properties file. If a name has two values
//!   there, the last one counts, as in Java, with a note. Elsewhere, two spellings of a name with different values are
//!   an error.

use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{self, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, Visitor};
use serde_spanned::de::{SpannedDeserializer, is_spanned};
use toml::Value;
use trial_text::folded;
use trial_text::quantity::parse_count;

use super::client_set;
use super::fields::{self, spelled};
use super::files;
use super::findings::Findings;
use super::references;
use super::tree::{Content, Node};

/// The reason why a pass over the tree ended early.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("{0}")]
    Invalid(String),
    #[error("missing field `{0}`")]
    Missing(&'static str),
    /// The problem is in the findings, and the next pass will get further.
    #[error("already reported")]
    Reported,
}

impl de::Error for ReadError {
    fn custom<T: std::fmt::Display>(message: T) -> ReadError {
        ReadError::Invalid(message.to_string())
    }

    fn missing_field(field: &'static str) -> ReadError {
        ReadError::Missing(field)
    }
}

pub(crate) struct Reader<'a> {
    pub(super) node: &'a mut Node,
    pub(super) findings: &'a mut Findings,
}

impl Reader<'_> {
    /// Replaces a scalar with what `convert` makes of its text, if anything.
    fn coerced(self, convert: fn(&str) -> Option<Value>) -> Self {
        if let Some(value) = self.node.text().as_deref().and_then(convert) {
            self.node.content = Content::Scalar(value);
        }
        self
    }

    /// Prepares the node to be read as the struct `name`. `made` holds a field that the file does not spell out.
    fn fields<'a, 'de>(
        &'a mut self,
        name: &'static str,
        known: &'static [&'static str],
        made: &'a mut Option<Node>,
    ) -> Result<Fields<'a, 'de>, ReadError> {
        if is_spanned(name) {
            let at = self.node.at;
            let value = Reader { node: self.node, findings: self.findings };
            return Ok(Fields::Spanned(SpannedDeserializer::new(value, at..at)));
        }
        if matches!(name, "NamedFile" | "SchemaFile") {
            files::take_in(self.node, &self.findings.folder)?;
            if name == "SchemaFile" {
                references::take_in(self.node, &self.findings.folder)?;
            }
            if let Some(text) = self.node.text() {
                *made = Some(Node::of_text("text", self.node.at, &text));
                return Ok(Fields::Table(Children::new(made.as_mut_slice(), self.findings)));
            }
        }
        if let Some(topic) = self.node.text().filter(|_| name == "AppInput") {
            *made = Some(Node::of_text("topic", self.node.at, &topic));
            return Ok(Fields::Table(Children::new(made.as_mut_slice(), self.findings)));
        }
        let Content::Table(entries) = &mut self.node.content else {
            return Err(ReadError::custom("expected a table"));
        };

        if client_set::is_part_of(name, known) {
            // Serde's `flatten` would hide the fields' names and types from this reader, so it nests them itself.
            fields::standardize(name, &client_set::keys_beside(known), entries, self.findings);
            client_set::nest(entries);
            return Ok(Fields::Table(Children::new(entries, self.findings)));
        }

        // Services read their own keys afterwards.
        let (skipped, after) = self.findings.keys_of_services(name);
        let (before, rest) =
            known.split_at(known.iter().position(|field| *field == after).map_or(0, |at| at + 1));
        fields::standardize(name, &[before, &skipped, rest].concat(), entries, self.findings);
        Ok(Fields::Table(Children { skipped, ..Children::new(entries, self.findings) }))
    }

    /// Undoes the nesting that [`Reader::fields`] adds to a workload.
    fn unnest(self, name: &str, known: &[&str]) {
        if let Content::Table(entries) = &mut self.node.content
            && client_set::is_part_of(name, known)
        {
            client_set::flatten(entries);
        }
    }

    /// Returns the items of a list. Any other value stands for a list of one.
    fn items(&mut self) -> Children<'_> {
        if !matches!(self.node.content, Content::List(_)) {
            self.node.content = Content::List(vec![self.node.clone()]);
        }
        let Content::List(items) = &mut self.node.content else { unreachable!("it was just made a list") };
        Children::new(items, self.findings)
    }
}

fn integer(text: &str) -> Option<Value> {
    let text = text.trim().trim_end_matches('%');
    text.parse().ok().or_else(|| parse_count(text)?.try_into().ok()).map(Value::Integer)
}

pub(super) fn boolean(text: &str) -> Option<Value> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true.into()),
        "false" | "no" | "off" => Some(false.into()),
        _ => None,
    }
}

macro_rules! coerce {
    ($convert:expr => $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
            self.coerced($convert).deserialize_any(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = ReadError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match &mut self.node.content {
            Content::Scalar(Value::Integer(number)) => visitor.visit_i64(*number),
            Content::Scalar(Value::Float(number)) => visitor.visit_f64(*number),
            Content::Scalar(Value::Boolean(flag)) => visitor.visit_bool(*flag),
            Content::Scalar(text) => visitor.visit_str(text.as_str().unwrap_or_default()),
            Content::List(items) => visitor.visit_seq(Children::new(items, self.findings)),
            Content::Table(entries) => visitor.visit_map(Children::new(entries, self.findings)),
        }
    }

    coerce!(integer => deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    coerce!(integer => deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);
    coerce!(|text| text.trim().parse().ok().map(Value::Float) => deserialize_f32 deserialize_f64);
    coerce!(boolean => deserialize_bool);

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.node.text() {
            Some(text) => visitor.visit_str(&text),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_seq(self.items())
    }

    fn deserialize_struct<V: Visitor<'de>>(
        mut self,
        name: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let value = visitor.visit_map(self.fields(name, known, &mut None)?);
        self.unnest(name, known);
        value
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match &mut self.node.content {
            Content::Table(_) if name == "Workload" => {
                // The fields of a workload stand next to its kind, but serde wants them below it.
                let (kind, variant) = take_kind(self.node, variants, self.findings)?;
                let key = std::mem::replace(&mut self.node.key, variant.to_owned());
                let entry = Children::new(std::slice::from_mut(self.node), self.findings);
                let workload = visitor.visit_enum(MapAccessDeserializer::new(entry));
                self.node.key = key;
                if let Content::Table(entries) = &mut self.node.content {
                    entries.push(kind);
                }
                workload
            }
            Content::Table(entries) if entries.len() == 1 => {
                if let Some(variant) = spelled(&entries[0].key, variants) {
                    entries[0].key = variant.to_owned();
                }
                visitor.visit_enum(MapAccessDeserializer::new(Children::new(entries, self.findings)))
            }
            Content::Scalar(_) => visitor.visit_enum(StrDeserializer::new(variant(self.node, variants)?)),
            _ => Err(ReadError::custom(format!("give exactly one of {}", variants.join(", ")))),
        }
    }

    serde::forward_to_deserialize_any! {
        char bytes byte_buf map unit unit_struct tuple tuple_struct identifier ignored_any
    }
}

/// Finds the variant that a scalar names, and corrects its spelling.
fn variant(node: &mut Node, variants: &'static [&'static str]) -> Result<&'static str, ReadError> {
    let written = node.text().unwrap_or_default();
    let variant =
        spelled(&written, variants).ok_or_else(|| ReadError::unknown_variant(&written, variants))?;
    node.content = Content::Scalar(variant.into());
    Ok(variant)
}

/// Removes a table's `kind` entry, and returns it with the variant that it names.
fn take_kind(
    table: &mut Node,
    variants: &'static [&'static str],
    findings: &mut Findings,
) -> Result<(Node, &'static str), ReadError> {
    let is_kind = |entry: &Node| matches!(folded(&entry.key).as_str(), "kind" | "type") && !entry.rejected;
    let (Some(index), Content::Table(entries)) =
        (table.children().iter().position(is_kind), &mut table.content)
    else {
        return Err(ReadError::Missing("kind"));
    };
    entries[index].key = "kind".to_owned();
    let variant =
        variant(&mut entries[index], variants).map_err(|error| findings.blame(&mut entries[index], error))?;
    Ok((entries.remove(index), variant))
}

impl IntoDeserializer<'_, ReadError> for Reader<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// The fields of a struct. This is one type because serde compiles a struct's reader again for each `MapAccess`.
enum Fields<'a, 'de> {
    Table(Children<'a>),
    Spanned(SpannedDeserializer<'de, Reader<'a>, ReadError>),
}

impl<'de> de::MapAccess<'de> for Fields<'_, 'de> {
    type Error = ReadError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ReadError> {
        match self {
            Fields::Table(entries) => entries.next_key_seed(seed),
            Fields::Spanned(parts) => parts.next_key_seed(seed),
        }
    }

    // Shared by all fields of one type.
    #[inline(never)]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, ReadError> {
        match self {
            Fields::Table(entries) => entries.next_value_seed(seed),
            Fields::Spanned(parts) => parts.next_value_seed(seed),
        }
    }
}

/// The items of a list or the entries of a table, without the rejected ones.
struct Children<'a> {
    rest: std::slice::IterMut<'a, Node>,
    current: Option<&'a mut Node>,
    /// The keys that the type being read must not see.
    skipped: Vec<&'static str>,
    findings: &'a mut Findings,
}

impl<'a> Children<'a> {
    fn new(nodes: &'a mut [Node], findings: &'a mut Findings) -> Children<'a> {
        Children { rest: nodes.iter_mut(), current: None, skipped: Vec::new(), findings }
    }

    /// Moves to the next child, and returns its key.
    fn advance(&mut self) -> Option<&str> {
        self.current = self.rest.find(|node| !node.rejected && !self.skipped.contains(&node.key.as_str()));
        self.current.as_ref().map(|node| node.key.as_str())
    }

    fn read<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, ReadError> {
        let node = self.current.take().expect("serde asks for a key before its value");
        seed.deserialize(Reader { node, findings: self.findings })
            .map_err(|error| self.findings.blame(node, error))
    }
}

impl<'de> de::SeqAccess<'de> for Children<'_> {
    type Error = ReadError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ReadError> {
        Ok(if self.advance().is_some() { Some(self.read(seed)?) } else { None })
    }
}

impl<'de> de::MapAccess<'de> for Children<'_> {
    type Error = ReadError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ReadError> {
        let Some(key) = self.advance() else { return Ok(None) };
        Ok(Some(seed.deserialize(StrDeserializer::new(key))?))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, ReadError> {
        self.read(seed)
    }
}
