//! Parses YAML, JSON and properties, with errors that name the file and the line.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use saphyr_parser::Parser;
use trial_import_inputs::files::{extension, shown};
use trial_scenarios::server_properties::{self, Configs};
use trial_text::yaml::{Yaml, YamlValue};

use crate::ImportError;

/// The most that the aliases of one file may add to its size.
const ALIASED_MIB_MAX: usize = 1;

/// A YAML value and its file.
#[derive(Clone)]
pub(crate) struct Document {
    pub path: PathBuf,
    pub yaml: Yaml,
}

impl Document {
    /// The file and line of `value`.
    pub fn place(&self, value: &Yaml) -> String {
        format!("{}:{}", shown(&self.path), if value.is_set() { value.line } else { self.yaml.line })
    }

    /// Resolves a path that the file mentions.
    pub fn beside(&self, path: &str) -> PathBuf {
        self.path.parent().unwrap_or(Path::new("")).join(path)
    }
}

pub(crate) fn documents(path: &Path, text: &str) -> Result<Vec<Document>, ImportError> {
    let hint = if text.contains("{{") {
        "; if this is a template, import the output of `helm template`"
    } else {
        ""
    };
    let text = &*if is_json(path, text) { with_whole_characters(text) } else { text.into() };
    let all = Yaml::documents(text).or_else(|error| Yaml::documents(&indented(text)).map_err(|_| error));
    let all = all.map_err(|error| {
        // Only a mistake in the syntax has a column.
        let syntax =
            Parser::new_from_str(text).find_map(Result::err).filter(|it| it.marker().line() == error.line);
        let column = syntax.map(|it| format!(":{}", it.marker().col() + 1)).unwrap_or_default();
        let as_yaml = ImportError::new(format!("{}:{}{column}", shown(path), error.line), error.what + hint);
        invalid_json(path, text).filter(|_| is_json(path, text)).unwrap_or(as_yaml)
    })?;

    // Aliases share their content, but each reader walks it again.
    let mut room = text.len() + (ALIASED_MIB_MAX << 20);
    if let Some(large) = all.iter().find(|it| !fits(it, &mut room)) {
        let what =
            format!("its aliases add more than {ALIASED_MIB_MAX} MiB; write out the values that count");
        return Err(ImportError::new(format!("{}:{}", shown(path), large.line), what));
    }
    Ok(all.into_iter().map(|yaml| Document { path: path.to_owned(), yaml }).collect())
}

/// Takes the size of a value from `room`, and returns false once that is used up.
fn fits(yaml: &Yaml, room: &mut usize) -> bool {
    let own = match &yaml.content {
        YamlValue::Scalar { text, .. } => text.len(),
        _ => yaml.fields().map(|(name, _)| name.len()).sum(),
    };
    let Some(left) = room.checked_sub(own + 1) else { return false };
    *room = left;

    match &yaml.content {
        YamlValue::List(items) => items.iter().all(|it| fits(it, room)),
        _ => yaml.fields().all(|(_, it)| fits(it, room)),
    }
}

/// Joins the two escapes with which JSON writes an emoji. YAML takes neither half.
fn with_whole_characters(json: &str) -> Cow<'_, str> {
    if !json.contains("\\ud") && !json.contains("\\uD") {
        return json.into();
    }

    let mut whole = String::new();
    let mut rest = json;
    while let Some(at) = rest.find('\\') {
        whole += &rest[..at];
        let pair =
            rest.get(at..at + 12).and_then(|it| serde_json::from_str::<char>(&format!("\"{it}\"")).ok());
        let length = if pair.is_some() { 12 } else { rest[at..].chars().take(2).map(char::len_utf8).sum() };
        whole += &pair.map_or_else(|| rest[at..at + length].to_owned(), String::from);
        rest = &rest[at + length..];
    }
    (whole + rest).into()
}

/// Indents the lines within brackets or quotes that stand too far left for YAML. Compose and Kubernetes accept them.
fn indented(text: &str) -> String {
    /// Each line costs a pass over the file.
    const WORK_BYTES_MAX: usize = 4 << 20;

    let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
    let deepest = lines.iter().map(|line| line.len() - line.trim_start().len()).max().unwrap_or(0);
    let mut done = 0;
    for _ in 0..WORK_BYTES_MAX / text.len().max(1) {
        let error = Parser::new_from_str(&lines.join("\n")).find_map(Result::err);
        let Some(error) = error.filter(|it| it.info().starts_with("invalid indentation")) else { break };
        // An error within quotes points at their start.
        let is_quoted = error.info().contains("quoted");
        done = (error.marker().line() + usize::from(is_quoted)).max(done + 1);
        let Some(line) = lines.get_mut(done - 1) else { break };
        line.insert_str(0, &" ".repeat(deepest + 4));
    }
    lines.join("\n") + "\n"
}

pub(crate) fn configs(path: &Path, text: &str) -> Result<Configs, ImportError> {
    server_properties::parse(text.as_bytes())
        .map_err(|error| ImportError::new(format!("{}:{}", shown(path), error.line), error.what))
}

pub(crate) fn is_json(path: &Path, text: &str) -> bool {
    match &*extension(path) {
        "yaml" | "yml" => false,
        other => other == "json" || text.trim_start().starts_with('{'),
    }
}

/// Finds the first mistake in the syntax. The parser's messages quote no text, which may hold a password.
pub(crate) fn invalid_json(path: &Path, text: &str) -> Option<ImportError> {
    let error = serde_json::from_str::<serde_json::Value>(text).err()?;
    let message = error.to_string();
    let why = message.split(" at line ").next().unwrap_or_default();
    let place = format!("{}:{}:{}", shown(path), error.line(), error.column());
    Some(ImportError::new(place, format!("invalid JSON ({why})")))
}
