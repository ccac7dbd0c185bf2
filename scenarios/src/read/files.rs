//! Takes in the files that a scenario names, so that it can be saved and run without them.

use std::path::Path;

use toml::Value;
use trial_text::decode_text;

use super::lenient::ReadError;
use super::tree::{Content, Node};

/// The endings by which a line is the name of a file. Other files need `{ path = "…" }`.
const EXTENSIONS: [&str; 7] = ["avro", "avsc", "json", "ksql", "proto", "schema", "sql"];
const BYTES_MAX: u64 = 4 << 20;

/// Returns true if a line names a file, and is neither SQL nor a schema.
fn is_path(written: &str) -> bool {
    let extension = written.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    extension.is_some_and(|extension| EXTENSIONS.contains(&extension.as_str()))
        && !written.contains(['\n', ';', '{'])
}

/// Gives a field that names a file the entries `path` and `text`. Text that stands in the scenario stays as it is.
pub(super) fn take_in(field: &mut Node, folder: &Path) -> Result<(), ReadError> {
    if let Content::Scalar(Value::String(written)) = &field.content
        && is_path(written.trim())
    {
        field.content = Content::Table(vec![Node::of_text("path", field.at, written.trim())]);
    }

    let path = field.child("path").and_then(Node::text).filter(|_| field.child("text").is_none());
    if let (Some(path), Content::Table(entries)) = (path, &mut field.content) {
        entries.push(Node::of_text("text", field.at, &read(&folder.join(path))?));
    }
    Ok(())
}

pub(super) fn read(path: &Path) -> Result<String, ReadError> {
    let invalid = |what: String| ReadError::Invalid(format!("{} {what}", path.display()));
    if path.metadata().is_ok_and(|file| !file.is_file() || file.len() > BYTES_MAX) {
        return Err(invalid(format!("is not a file of at most {} MiB", BYTES_MAX >> 20)));
    }

    let bytes = std::fs::read(path).map_err(|error| invalid(format!("cannot be read: {error}")))?;
    Ok(decode_text(&bytes))
}
