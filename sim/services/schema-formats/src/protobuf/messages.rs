//! Finds the messages of a file, by name or by the indexes that a record carries.

use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use super::ProtobufSchema;
use crate::record::{Input, put_zigzag};
use crate::{RecordError, SchemaError};

impl ProtobufSchema {
    /// Finds a message of this file, or its first one.
    pub fn message(&self, name: Option<&str>) -> Result<MessageDescriptor, SchemaError> {
        let Some(name) = name else {
            return self
                .linked
                .messages()
                .next()
                .ok_or_else(|| SchemaError::invalid("", "the file has no message"));
        };

        let find = |name: &str| self.linked.parent_pool().get_message_by_name(name);
        let found = find(&format!("{}.{name}", self.linked.package_name())).or_else(|| find(name));
        let own = found.filter(|message| message.parent_file() == self.linked);
        own.ok_or_else(|| SchemaError::invalid(name, "the file has no such message"))
    }

    pub fn message_names(&self) -> Vec<String> {
        self.linked.messages().map(|message| message.full_name().to_owned()).collect()
    }

    /// Reads what [`put_indexes`] writes.
    pub fn read_indexes(&self, input: &mut Input<'_>) -> Result<MessageDescriptor, RecordError> {
        let unknown = || RecordError::damaged("the record names a message that its schema does not have");
        let count = input.size()?;
        let first = if count == 0 { 0 } else { input.size()? };

        let mut message = self.linked.messages().nth(first).ok_or_else(unknown)?;
        for _ in 1..count {
            let child = message.child_messages().nth(input.size()?);
            message = child.ok_or_else(unknown)?;
        }
        Ok(message)
    }
}

/// Appends the number of indexes and the indexes that lead to `message`. A lone 0 stands for the first message.
pub(crate) fn put_indexes(message: &MessageDescriptor, out: &mut Vec<u8>) {
    let indexes: Vec<i32> = message.path().iter().copied().skip(1).step_by(2).collect();
    if indexes != [0] {
        put_zigzag(indexes.len() as i64, out);
    }
    for index in indexes {
        put_zigzag(index.into(), out);
    }
}

/// Lists the fields in the order of the canonical text, where oneofs come last. The library lists them by number.
pub(super) fn declared_fields(message: &MessageDescriptor) -> impl Iterator<Item = FieldDescriptor> {
    message.descriptor_proto().field.iter().filter_map(|field| message.get_field(field.number() as u32))
}

/// Tells whether a field is a map, or the list of entries that Kafka Connect writes for one.
pub(super) fn is_map_like(field: &FieldDescriptor) -> bool {
    let is_entry = |entry: &MessageDescriptor| {
        let names = entry.descriptor_proto().field.iter().map(|field| field.name());
        entry.name().ends_with("Entry") && names.eq(["key", "value"])
    };
    field.is_map() || (field.is_list() && matches!(field.kind(), Kind::Message(entry) if is_entry(&entry)))
}

/// Returns one of the `params` of a field's `(confluent.field_meta)`.
pub(super) fn parameter(field: &FieldDescriptor, key: &str) -> Option<String> {
    field.field_descriptor_proto().options.as_ref()?;
    let options = field.options();
    let (_, meta) =
        options.extensions().find(|(extension, _)| extension.full_name() == "confluent.field_meta")?;

    let parameters = meta.as_message()?.get_field_by_name("params")?;
    parameters.as_list()?.iter().filter_map(|entry| entry.as_message()).find_map(|entry| {
        let text = |name| Some(entry.get_field_by_name(name)?.as_str()?.to_owned());
        if text("key")? == key { text("value") } else { None }
    })
}
