//! Protobuf schemas. `protox` parses them, and `prost-reflect` resolves and checks their types.

mod built_in;
mod compatibility;
mod connect;
mod decode;
mod descriptor;
mod encode;
mod link;
mod messages;
mod normalize;
mod print;
mod random;
mod scan;
mod shape;
mod well_known;
mod wire;

use std::sync::OnceLock;

use prost_reflect::FileDescriptor;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};
use trial_sorted::Sort;

pub use compatibility::ProtobufProblem;
pub use connect::Nullable;
pub(crate) use connect::file_of;
pub(crate) use decode::decode;
pub(crate) use encode::encode;
pub(crate) use messages::put_indexes;
pub(crate) use print::quoted;
pub(crate) use random::random;
pub(crate) use shape::shape;

use crate::SchemaError;

/// The number of `syntax` in a `FileDescriptorProto`.
const SYNTAX_FIELD: i32 = 12;

pub(crate) struct ProtobufSchema {
    /// The canonical text after parsing: names are as written, and options are not interpreted.
    source: FileDescriptorProto,
    linked: FileDescriptor,
    serialized: OnceLock<String>,
}

impl ProtobufSchema {
    pub fn parse<'a>(
        text: &str,
        references: impl Iterator<Item = (&'a str, &'a ProtobufSchema)>,
    ) -> Result<ProtobufSchema, SchemaError> {
        // Going through the canonical text gives the same types in the same order as after a registry's restart.
        // It also keeps a malformed descriptor away from the linker.
        let source = match descriptor::decode(text) {
            Some(decoded) => reparse(&decoded?)?,
            None => {
                let source = parse_text(text)?;
                if print::file(&source) == text { source } else { reparse(&source)? }
            }
        };

        let linked = link::link(&source, references.map(|(name, schema)| (name, &schema.source)))?;
        Ok(ProtobufSchema { source, linked, serialized: OnceLock::new() })
    }

    pub fn canonical(&self) -> String {
        print::file(&self.source)
    }

    pub fn normalized(&self) -> String {
        print::file(&normalize::file(&self.source, &self.linked))
    }

    pub fn serialized(&self) -> &str {
        self.serialized.get_or_init(|| descriptor::encode(&self.source, &self.linked))
    }
}

fn parse_text(text: &str) -> Result<FileDescriptorProto, SchemaError> {
    scan::check(text)?;
    let mut file = protox_parse::parse("", text)
        .map_err(|error| SchemaError::syntax(text, error.span().map_or(0, |span| span.start), error))?;

    // The parser leaves out `proto2`, but a registry's text has it if the user's did.
    let locations = file.source_code_info.take().unwrap_or_default().location;
    if locations.iter().any(|location| location.path == [SYNTAX_FIELD]) {
        file.syntax.get_or_insert_with(|| "proto2".to_owned());
    }

    link::check_size(&file)?;
    file.message_type.iter_mut().for_each(put_entries_last);
    Ok(file)
}

/// A record's indexes count the messages in the text, so the entry of a `map<K, V>` must not come before any of them.
fn put_entries_last(message: &mut DescriptorProto) {
    message.nested_type.stable_sort_by_key(print::is_implicit_entry);
    message.nested_type.iter_mut().for_each(put_entries_last);
}

fn reparse(file: &FileDescriptorProto) -> Result<FileDescriptorProto, SchemaError> {
    parse_text(&print::file(file)).map_err(|error| match error {
        // The line would be one of a text that the user has never seen.
        SchemaError::Syntax { reason, .. } => SchemaError::invalid("", reason),
        error => error,
    })
}

/// Returns the last part of a dotted name.
fn simple_name(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(_, simple)| simple)
}
