//! A schema as it is stored and sent: its text, with everything else that decides its id.

use std::fmt;

use md5::{Digest, Md5};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use trial_schema_formats::SchemaType;

/// Equal contents share an id within a context.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Content {
    #[serde(default = "avro", serialize_with = "type_name", deserialize_with = "named_type")]
    pub(crate) schema_type: SchemaType,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub(crate) references: Vec<Reference>,
    /// Kept for clients, as are the rules. The registry reads neither.
    #[serde(default, deserialize_with = "sorted", skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<Value>,
    #[serde(default, deserialize_with = "sorted", skip_serializing_if = "Option::is_none")]
    pub(crate) rule_set: Option<Value>,
    #[serde(default, deserialize_with = "or_default")]
    pub(crate) schema: String,
}

/// A schema's use of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Reference {
    /// The type, import or `$ref` by which the schema names it.
    pub name: String,
    /// In the context of the schema, unless it names another.
    pub subject: String,
    pub version: i32,
}

/// A hash of a [`Content`], which newer clients put into a header in place of the id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Guid(u128);

impl Content {
    /// Without metadata and rules, Confluent's registry hashes the same bytes.
    pub(crate) fn guid(&self) -> Guid {
        let mut hash = Md5::new_with_prefix(&self.schema);
        for Reference { name, subject, version } in &self.references {
            hash.update(name);
            hash.update(subject);
            hash.update(version.to_be_bytes());
        }
        for extra in self.metadata.iter().chain(&self.rule_set) {
            hash.update(extra.to_string());
        }
        Guid(u128::from_be_bytes(hash.finalize().into()))
    }

    /// Returns true if a client that sends this means `stored`. It may leave out metadata and rules.
    pub(crate) fn means(&self, stored: &Content) -> bool {
        self.schema == stored.schema && self.references == stored.references && self.agrees_with(stored)
    }

    /// Returns true if this could be `stored` with its references written out.
    pub(crate) fn may_inline(&self, stored: &Content) -> bool {
        self.schema_type == SchemaType::Avro
            && self.references.is_empty()
            && !stored.references.is_empty()
            && self.agrees_with(stored)
    }

    /// Compares everything but the text and the references.
    pub(crate) fn agrees_with(&self, stored: &Content) -> bool {
        let fits = |given: &Option<Value>, stored| given.is_none() || given == stored;
        self.schema_type == stored.schema_type
            && fits(&self.metadata, &stored.metadata)
            && fits(&self.rule_set, &stored.rule_set)
    }
}

impl Guid {
    pub(crate) fn parse(text: &str) -> Option<Guid> {
        u128::from_str_radix(&text.replace('-', ""), 16).ok().map(Guid)
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        trial_wire::Uuid::from_u128(self.0).fmt(f)
    }
}

impl Serialize for Guid {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

fn avro() -> SchemaType {
    SchemaType::Avro
}

fn type_name<S: Serializer>(schema_type: &SchemaType, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(schema_type.name())
}

fn named_type<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SchemaType, D::Error> {
    let name: String = or_default(deserializer)?;
    let found = if name.is_empty() { Some(avro()) } else { SchemaType::named(&name) };
    found
        .ok_or_else(|| serde::de::Error::custom(format!("schemaType {name:?} is not AVRO, JSON or PROTOBUF")))
}

/// Clients write `null` for what they do not have.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// The order of keys must not change the [`Guid`].
fn sorted<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    let mut value = Option::<Value>::deserialize(deserializer)?;
    value.iter_mut().for_each(Value::sort_all_objects);
    Ok(value)
}
