//! The parts of a record that say how to read it: its headers, and the ids of its schemas.

use std::sync::Arc;

use trial_schema_formats::{
    Frame, KEY_SCHEMA_HEADER, Schema, SchemaId, SchemaType, Shape, VALUE_SCHEMA_HEADER,
};
use trial_sorted::SortedMap;

use crate::format::Subject;

/// A header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The name, which need not be unique.
    pub name: Arc<str>,
    /// The value.
    pub value: Option<Arc<[u8]>>,
}

impl Header {
    /// Finds the value of the last header with this name.
    pub fn last<'a>(headers: &'a [Header], name: &str) -> Option<&'a [u8]> {
        headers.iter().rfind(|header| *header.name == *name)?.value.as_deref()
    }

    /// Tells whether it holds the id of its record's schema, which would be wrong for a result.
    pub(crate) fn names_schema(&self) -> bool {
        names_schema(self.name.as_bytes())
    }
}

fn names_schema(header: &[u8]) -> bool {
    [KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER].map(str::as_bytes).contains(&header)
}

/// The needs of a topic's reader beyond the bytes of keys and values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Framing {
    /// Keys name a schema in a registry.
    pub key: bool,
    /// Values name one.
    pub value: bool,
    /// The reader looks at all headers.
    pub headers: bool,
}

impl Framing {
    /// Copies the headers that the reader needs. Without any, it does not allocate.
    pub fn keep<'a>(self, headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>) -> Box<[Header]> {
        if self == Framing::default() {
            return Box::default();
        }
        let kept = headers.filter(|(name, _)| self.headers || names_schema(name));
        kept.map(|(name, value)| Header {
            name: String::from_utf8_lossy(name).into(),
            value: value.map(Arc::from),
        })
        .collect()
    }

    /// Lists the schemas that must be looked up before a record can be read, each with true for its key.
    pub fn schema_ids(
        self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[Header],
    ) -> impl Iterator<Item = (SchemaId, bool)> + use<> {
        let id =
            |bytes: Option<&[u8]>, header| Some(Frame::read(bytes?, Header::last(headers, header)).ok()?.id);
        let key = id(key.filter(|_| self.key), KEY_SCHEMA_HEADER);
        let value = id(value.filter(|_| self.value), VALUE_SCHEMA_HEADER);
        key.map(|id| (id, true)).into_iter().chain(value.map(|id| (id, false)))
    }
}

/// The schemas that a registry has told about so far. Clones share their contents.
#[derive(Clone, Debug, Default)]
pub struct KnownSchemas(Option<Arc<Tables>>);

#[derive(Clone, Debug, Default)]
struct Tables {
    /// An error is the reason why Trial cannot use the registry's schema.
    by_id: SortedMap<SchemaId, Result<WriterSchema, String>>,
    /// The ids of the schemas to write with, by [`Subject::fingerprint`].
    registered: SortedMap<u64, u32>,
    /// The answers for each topic's values and keys. An id means another schema in each of a registry's contexts.
    by_topic: SortedMap<String, [KnownSchemas; 2]>,
}

/// The schema that a record was written with.
#[derive(Clone, Debug)]
pub(crate) struct WriterSchema {
    pub schema: Schema,
    /// Only for Avro, whose values do not tell the width of an integer or the unit of a time.
    pub shape: Option<Arc<Shape>>,
}

impl KnownSchemas {
    /// Returns the schemas that were looked up for a topic's keys or values, if any.
    pub fn looked_up(&self, topic: &str, is_key: bool) -> Option<&KnownSchemas> {
        Some(&self.0.as_ref()?.by_topic.get(topic)?[usize::from(is_key)])
    }

    /// Returns the schemas to read a topic's keys or values with. A topic that is only written has the registered ones.
    pub fn of(&self, topic: &str, is_key: bool) -> &KnownSchemas {
        self.looked_up(topic, is_key).unwrap_or(self)
    }

    /// Returns the place for the schemas that are looked up for a topic's keys or values.
    pub fn looked_up_mut(&mut self, topic: &str, is_key: bool) -> &mut KnownSchemas {
        &mut self.tables().by_topic.entry(topic.to_owned()).or_default()[usize::from(is_key)]
    }

    /// Tells whether the registry has had a schema for this id.
    pub fn contains(&self, id: SchemaId) -> bool {
        self.get(id).is_some()
    }

    /// Returns the schema of an id.
    pub fn schema(&self, id: SchemaId) -> Option<&Schema> {
        Some(&self.get(id)?.as_ref().ok()?.schema)
    }

    /// Adds a schema, or the reason why it cannot be used.
    pub fn insert(&mut self, id: SchemaId, schema: Result<Schema, String>) {
        let writer = schema.map(|schema| {
            let shape = (schema.schema_type() == SchemaType::Avro).then(|| schema.shape(None).ok());
            WriterSchema { shape: shape.flatten().map(Arc::new), schema }
        });
        self.tables().by_id.insert(id, writer);
    }

    /// Notes the id that a subject's schema got when it was registered.
    pub fn register(&mut self, subject: &Subject, id: u32) {
        self.insert(id.into(), Ok(subject.schema().clone()));
        self.tables().registered.insert(subject.fingerprint, id);
    }

    /// Returns the id to write a subject's records with.
    pub fn id_of(&self, subject: &Subject) -> Option<u32> {
        subject.id.or_else(|| self.0.as_ref()?.registered.get(&subject.fingerprint).copied())
    }

    /// Adds all that `other` knows.
    pub fn merge(&mut self, other: &KnownSchemas) {
        let Some(other) = other.0.as_deref().cloned() else { return };
        self.tables().by_id.extend(other.by_id);
        self.tables().registered.extend(other.registered);
        for (topic, [values, keys]) in other.by_topic {
            self.looked_up_mut(&topic, false).merge(&values);
            self.looked_up_mut(&topic, true).merge(&keys);
        }
    }

    /// Tells whether one is a clone of the other, and neither has changed since.
    pub fn is_same(&self, other: &KnownSchemas) -> bool {
        self.0.as_ref().map(Arc::as_ptr) == other.0.as_ref().map(Arc::as_ptr)
    }

    pub(crate) fn get(&self, id: SchemaId) -> Option<&Result<WriterSchema, String>> {
        self.0.as_ref()?.by_id.get(&id)
    }

    fn tables(&mut self) -> &mut Tables {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}
