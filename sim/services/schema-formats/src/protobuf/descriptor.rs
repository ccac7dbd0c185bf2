//! A file as a `FileDescriptorProto` in base64, which the clients for Python, JavaScript and .NET send and ask for.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_PAD_INDIFFERENT};
use prost_reflect::prost::Message;
use prost_reflect::prost_types::uninterpreted_option::NamePart;
use prost_reflect::prost_types::{FileDescriptorProto, UninterpretedOption};
use prost_reflect::{DynamicMessage, FileDescriptor, Kind, ReflectMessage, Value};

use super::built_in::DESCRIPTORS;
use crate::SchemaError;

/// The fields of descriptors that are printed without quotes.
const NAME_FIELDS: [&str; 6] = ["name", "package", "type_name", "extendee", "input_type", "output_type"];

/// Returns `None` unless `text` is base64. Options come back as a parser would leave them; unknown ones are dropped.
pub(super) fn decode(text: &str) -> Option<Result<FileDescriptorProto, SchemaError>> {
    let bytes = STANDARD_PAD_INDIFFERENT.decode(text.trim()).ok().filter(|bytes| !bytes.is_empty())?;
    let malformed = |_| {
        SchemaError::invalid("", "the schema is neither a .proto file nor a FileDescriptorProto in base64")
    };

    Some(file_message(&bytes).map_err(malformed).and_then(|mut file| {
        file.clear_field_by_name("name");
        file.clear_field_by_name("source_code_info");
        prepare(&mut file)?;
        file.transcode_to().map_err(malformed)
    }))
}

pub(super) fn encode(source: &FileDescriptorProto, linked: &FileDescriptor) -> String {
    // Only the dynamic form keeps Confluent's options.
    let mut file = file_message(&linked.encode_to_vec()).expect("the library reads its own descriptor");
    let indexes = |indexes: &[i32]| Value::List(indexes.iter().copied().map(Value::I32).collect());

    file.set_field_by_name("name", Value::String("default".to_owned()));
    file.set_field_by_name(
        "dependency",
        Value::List(source.dependency.iter().cloned().map(Value::String).collect()),
    );
    file.set_field_by_name("public_dependency", indexes(&source.public_dependency));
    file.set_field_by_name("weak_dependency", indexes(&source.weak_dependency));
    drop_empty_options(&mut file);
    STANDARD.encode(file.encode_to_vec())
}

/// An option that the linker does not know leaves an empty list behind, which a text cannot express.
fn drop_empty_options(descriptor: &mut DynamicMessage) {
    let options = descriptor.get_field_by_name("options");
    if options.is_some_and(|options| options.as_message().is_some_and(|options| options.encoded_len() == 0)) {
        descriptor.clear_field_by_name("options");
    }

    for (_, value) in descriptor.fields_mut() {
        let children = value.as_list_mut().into_iter().flatten();
        children.filter_map(Value::as_message_mut).for_each(drop_empty_options);
    }
}

fn file_message(bytes: &[u8]) -> Result<DynamicMessage, prost_reflect::prost::DecodeError> {
    let descriptor = DESCRIPTORS.get_message_by_name("google.protobuf.FileDescriptorProto");
    DynamicMessage::decode(descriptor.expect("the pool has Google's files"), bytes)
}

/// Checks the names in a descriptor, and spells out its options.
fn prepare(descriptor: &mut DynamicMessage) -> Result<(), SchemaError> {
    for (field, value) in descriptor.fields_mut() {
        match value {
            Value::String(name) if NAME_FIELDS.contains(&field.name()) => check_name(name)?,
            Value::Message(options) if field.name() == "options" => *options = spelled_out(options),
            Value::List(items) => items.iter_mut().filter_map(Value::as_message_mut).try_for_each(prepare)?,
            _ => {}
        }
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), SchemaError> {
    if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '.') {
        return Ok(());
    }
    Err(SchemaError::invalid("", format!("`{name}` is not a valid name")))
}

fn spelled_out(options: &DynamicMessage) -> DynamicMessage {
    let own = options.fields().map(|(field, value)| option(field.name(), false, &field.kind(), value));
    let extensions =
        options.extensions().map(|(field, value)| option(field.full_name(), true, &field.kind(), value));

    // The list must come from the same pool as the message that holds it.
    let mut spelled = DynamicMessage::new(options.descriptor());
    let kind = DESCRIPTORS.get_message_by_name("google.protobuf.UninterpretedOption");
    let list = own.chain(extensions).flatten().filter_map(|option| {
        DynamicMessage::decode(kind.clone()?, option.encode_to_vec().as_slice()).ok().map(Value::Message)
    });
    spelled.set_field_by_name("uninterpreted_option", Value::List(list.collect()));
    spelled
}

fn option(name: &str, is_extension: bool, kind: &Kind, value: &Value) -> Option<UninterpretedOption> {
    let name = vec![NamePart { name_part: name.to_owned(), is_extension }];
    let mut option = UninterpretedOption { name, ..UninterpretedOption::default() };

    match value {
        Value::Bool(flag) => option.identifier_value = Some(flag.to_string()),
        Value::EnumNumber(number) => {
            option.identifier_value = Some(kind.as_enum()?.get_value(*number)?.name().into())
        }
        Value::String(text) => option.string_value = Some(text.clone().into_bytes()),
        Value::Message(message) => option.aggregate_value = Some(message.to_text_format()),
        _ => return None,
    }
    Some(option)
}
