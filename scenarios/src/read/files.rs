//! Takes in the files that a scenario names, so that it can be saved and run without them.

use std::path::Path;

use toml::Value;
use trial_text::decode_text;

use super::lenient::ReadError;
use super::tree::{Content, Node};

/// The endings by which a line is the name of a file. Other files need `{ path = "…" }`.
const EXTENSIONS: [&str; 7] = ["avro", "avsc", "json", "ksql", "proto", "schema", "sql"];
/// The endings of files that may lie anywhere. Any JSON object passes as a JSON Schema, even one with passwords.
const TELLING_ENDINGS: [&str; 5] = [".avsc", ".ksql", ".proto", ".schema.json", ".sql"];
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
        entries.push(Node::of_text("text", field.at, &read_for_scenario(&folder.join(path), folder)?));
    }
    Ok(())
}

/// Reads a file for the scenario in `folder`. Reports keep the text, and the scenario may be a stranger's.
pub(super) fn read_for_scenario(path: &Path, folder: &Path) -> Result<String, ReadError> {
    let text = read(path)?;
    if is_within_reach(path, folder) {
        return Ok(text);
    }

    Err(ReadError::Invalid(format!(
        "{} is hidden or outside the scenario's folder, and reports would keep its text; move it there, or \
         end its name with one of {}",
        path.display(),
        TELLING_ENDINGS.join(", ")
    )))
}

/// Judges a link by its target.
fn is_within_reach(path: &Path, folder: &Path) -> bool {
    let (Ok(path), Ok(folder)) = (path.canonicalize(), folder.join(".").canonicalize()) else { return false };
    let name = path.to_string_lossy().to_ascii_lowercase();
    let is_visible = |below: &Path| below.iter().all(|part| !part.as_encoded_bytes().starts_with(b"."));
    TELLING_ENDINGS.into_iter().any(|ending| name.ends_with(ending))
        || path.strip_prefix(folder).is_ok_and(is_visible)
}

pub(super) fn read(path: &Path) -> Result<String, ReadError> {
    crate::sealed::admit(path).map_err(|refusal| ReadError::Invalid(refusal.to_string()))?;
    let invalid = |what: String| ReadError::Invalid(format!("{} {what}", path.display()));
    if path.metadata().is_ok_and(|file| !file.is_file() || file.len() > BYTES_MAX) {
        return Err(invalid(format!("is not a file of at most {} MiB", BYTES_MAX >> 20)));
    }

    let bytes =
        trial_user_files::input::read(path).map_err(|error| invalid(format!("cannot be read: {error}")))?;
    Ok(decode_text(&bytes))
}

#[cfg(test)]
mod tests {
    use super::read_for_scenario;

    #[test]
    fn only_schemas_and_sql_are_read_from_elsewhere() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("scenario");
        std::fs::create_dir_all(folder.join(".docker")).unwrap();

        let cases = [
            ("order.json", true),
            ("../order.avsc", true),
            ("../order.schema.json", true),
            ("../config.json", false),
            (".docker/config.json", false),
        ];
        for (name, is_read) in cases {
            let path = folder.join(name);
            std::fs::write(&path, "{}").unwrap();
            assert_eq!(read_for_scenario(&path, &folder).is_ok(), is_read, "{name}");
        }
    }
}
