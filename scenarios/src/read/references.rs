//! Takes in the files that a schema refers to: Protobuf's imports, Avro's named types and JSON Schema's `$ref`s.

use std::path::{Path, PathBuf};

use trial_sorted::{Sort, SortedMap};
use trial_workloads::{SCHEMA_FORMATS, SchemaFile, SchemaFormat, UserSchema};

use super::files::{read, read_for_scenario};
use super::lenient::ReadError;
use super::tree::{Content, Node};

/// The most files of one folder that are searched for an Avro type.
const SEARCHED_MAX: usize = 1_000;

/// Gives a field whose schema needs others the entry `references`, unless it has that.
pub(super) fn take_in(field: &mut Node, folder: &Path) -> Result<(), ReadError> {
    let text_of = |key| field.child(key).and_then(Node::text);
    let Some(text) = field.text().or(text_of("text")).filter(|_| field.child("references").is_none()) else {
        return Ok(());
    };
    let file = SchemaFile { path: text_of("path"), text, format: text_of("format"), ..SchemaFile::default() };

    let mut refusal = None;
    let references = gather(&file, folder, |path| {
        read_for_scenario(path, folder).map_err(|error| refusal = Some(error)).ok()
    });
    if let Some(error) = refusal {
        return Err(error);
    }
    if references.is_empty() {
        return Ok(());
    }

    let at = field.at;
    if field.text().is_some() {
        field.content = Content::Table(vec![Node::of_text("text", at, &file.text)]);
    }
    if let Content::Table(entries) = &mut field.content {
        let texts = references.iter().map(|(name, text)| Node::of_text(name, at, text));
        entries.push(Node::new("references", at, Content::Table(texts.collect())));
    }
    Ok(())
}

/// Reads the schema in a file that no scenario names, with the files that it refers to.
///
/// # Errors
/// The file and its mistake.
pub fn read_schema(path: &Path, text: String, message: Option<&str>) -> Result<UserSchema, String> {
    let path = Some(path.display().to_string());
    let file = SchemaFile { path, text, message: message.map(str::to_owned), ..SchemaFile::default() };
    SchemaFile { references: gather(&file, Path::new(""), |path| read(path).ok()), ..file }.try_into()
}

fn gather(
    file: &SchemaFile,
    folder: &Path,
    mut text_of: impl FnMut(&Path) -> Option<String>,
) -> SortedMap<String, String> {
    // Imports often start from a folder above their file's.
    let own_path = Path::new(file.path.as_deref().unwrap_or("."));
    let above = own_path.ancestors().skip(1).map(|parent| folder.join(parent));
    let mut folders = Vec::from_iter(above.chain([folder.to_owned()]));
    SCHEMA_FORMATS.get().gather(file, &mut |format, name| {
        let path = folders.iter().find_map(|folder| find(format, name, folder))?;
        folders.extend(path.parent().map(Path::to_owned));
        text_of(&path)
    })
}

/// Finds the file in `folder` that defines a name. A URL is never fetched: only its last part counts.
fn find(format: SchemaFormat, name: &str, folder: &Path) -> Option<PathBuf> {
    crate::sealed::admit(Path::new(name)).ok()?;
    let names = match format {
        SchemaFormat::Avro => [name, name.rsplit('.').next()?].map(|name| format!("{name}.avsc")),
        SchemaFormat::Json | SchemaFormat::Protobuf => [name, name.rsplit('/').next()?].map(str::to_owned),
    };
    let by_name = names.iter().filter(|name| Path::new(name).is_relative()).map(|name| folder.join(name));

    let by_content = (format == SchemaFormat::Avro).then(|| avro_file_of(name, folder)).flatten();
    by_content.into_iter().chain(by_name).find(|path| path.is_file())
}

/// Finds the file whose outermost type has this full name.
fn avro_file_of(name: &str, folder: &Path) -> Option<PathBuf> {
    let paths = std::fs::read_dir(folder.join(".")).ok()?.filter_map(|entry| Some(entry.ok()?.path()));
    let mut paths = Vec::from_iter(
        paths.filter(|path| path.extension().is_some_and(|it| it.eq_ignore_ascii_case("avsc"))),
    );
    paths.stable_sort();

    let name_in = |path: &PathBuf| {
        let schema: serde_json::Value = serde_json::from_str(&read(path).ok()?).ok()?;
        let own = schema["name"].as_str()?;
        let space = schema["namespace"].as_str().filter(|space| !space.is_empty() && !own.contains('.'));
        Some(space.map_or(own.to_owned(), |space| format!("{space}.{own}")))
    };
    paths.into_iter().take(SEARCHED_MAX).find(|path| name_in(path).is_some_and(|own| own == name))
}
