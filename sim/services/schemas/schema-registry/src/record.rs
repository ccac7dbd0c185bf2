//! The records of `_schemas`. Keys and values are JSON, as Confluent's registry writes them.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::content::Content;
use crate::settings::{Config, Mode};
use crate::state::Version;
use crate::subject::{Scope, SubjectVersion};

/// Confluent's open registry has no other.
const TENANT: &str = "default";

/// A record of `_schemas`. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// Registers or soft-deletes a version. Its tombstone is a hard deletion.
    Schema(SubjectVersion, Option<Version>),
    /// Sets a config.
    Config(Scope, Option<Config>),
    /// Sets a mode.
    Mode(Scope, Option<Mode>),
    /// Announces a context before its first schema.
    Context(String),
    /// Removes an empty context from the list.
    DeleteContext(String),
    /// Soft-deletes a subject up to and including this version.
    DeleteSubject(SubjectVersion),
    /// Forgets all soft-deleted versions, before an import.
    ClearSubject(Scope),
    /// Means nothing. Its offset tells its writer how far to read.
    Noop,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "keytype", rename_all = "SCREAMING_SNAKE_CASE")]
enum Key {
    Schema(SubjectVersion),
    Config(Scoped),
    Mode(Scoped),
    Context(ContextName),
    DeleteSubject(Scoped),
    ClearSubject(Scoped),
    Noop,
}

#[derive(Serialize)]
struct WithMagic<'a> {
    #[serde(flatten)]
    key: &'a Key,
    magic: u8,
}

#[derive(Clone, Serialize, Deserialize)]
struct Scoped {
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Scope,
}

#[derive(Clone, Serialize, Deserialize)]
struct ContextName {
    tenant: String,
    context: String,
}

/// A value, which repeats the fields of its key.
#[derive(Serialize)]
struct Repeating<K, V> {
    #[serde(flatten)]
    key: K,
    #[serde(flatten)]
    value: V,
}

#[derive(Serialize, Deserialize)]
struct SchemaValue {
    id: i32,
    #[serde(flatten)]
    content: Content,
    #[serde(default)]
    deleted: bool,
}

/// The value of a MODE record, and the body of `/mode`.
#[derive(Serialize, Deserialize)]
pub(crate) struct ModeValue {
    pub mode: Mode,
}

impl Record {
    /// Returns the key and the value.
    pub fn encode(&self) -> (String, Option<String>) {
        let scoped = |scope: &Scope| Scoped { subject: scope.clone() };
        let (key, value) = match self {
            Record::Schema(key, version) => {
                let value = version.as_ref().map(|Version { id, deleted, content, .. }| SchemaValue {
                    id: *id,
                    content: Content::clone(content),
                    deleted: *deleted,
                });
                (Key::Schema(key.clone()), repeating(key, value))
            }
            Record::Config(scope, config) => {
                (Key::Config(scoped(scope)), repeating(scoped(scope), config.as_ref()))
            }
            Record::Mode(scope, mode) => {
                (Key::Mode(scoped(scope)), repeating(scoped(scope), mode.map(|mode| ModeValue { mode })))
            }
            Record::Context(context) | Record::DeleteContext(context) => {
                let name = ContextName { tenant: TENANT.to_owned(), context: context.clone() };
                (Key::Context(name.clone()), matches!(self, Record::Context(_)).then(|| json(&name)))
            }
            Record::DeleteSubject(last) => {
                (Key::DeleteSubject(Scoped { subject: Some(last.subject.clone()) }), Some(json(last)))
            }
            Record::ClearSubject(scope) => (Key::ClearSubject(scoped(scope)), Some(json(&scoped(scope)))),
            Record::Noop => (Key::Noop, None),
        };

        let magic = u8::from(matches!(key, Key::Schema(_)));
        (json(&WithMagic { key: &key, magic }), value)
    }

    /// Reads a record. Returns `None` for one that is malformed or of an unknown kind, which a registry skips.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Option<Record> {
        Some(match serde_json::from_slice(key).ok()? {
            Key::Schema(key) => {
                let version = parse(value)?.map(|SchemaValue { id, content, deleted }| Version {
                    id,
                    deleted,
                    guid: content.guid(),
                    content: Arc::new(content),
                });
                Record::Schema(key, version)
            }
            Key::Config(Scoped { subject }) => Record::Config(subject, parse(value)?),
            Key::Mode(Scoped { subject }) => {
                Record::Mode(subject, parse(value)?.map(|ModeValue { mode }| mode))
            }
            Key::Context(name) if value.is_some() => Record::Context(name.context),
            Key::Context(name) => Record::DeleteContext(name.context),
            Key::DeleteSubject(_) => Record::DeleteSubject(parse(value)??),
            Key::ClearSubject(Scoped { subject }) => value.map(|_| Record::ClearSubject(subject))?,
            Key::Noop => Record::Noop,
        })
    }
}

pub(crate) fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("it is plain data")
}

fn repeating(key: impl Serialize, value: Option<impl Serialize>) -> Option<String> {
    value.map(|value| json(&Repeating { key, value }))
}

/// Returns `None` if the value is malformed, and `Some(None)` for a tombstone.
fn parse<T: DeserializeOwned>(value: Option<&[u8]>) -> Option<Option<T>> {
    value.map(serde_json::from_slice).transpose().ok()
}
