//! A schema of the user's, with the schemas that it refers to.

use std::sync::Arc;

use serde::Deserialize;
use trial_schema_formats::{Codec, Schema, SchemaError, SchemaType};
use trial_sorted::SortedMap;
use trial_text::folded;

/// The longest chain of references that a registry takes.
const CHAIN_MAX: usize = 64;

/// An Avro, Protobuf or JSON Schema: the name of its file, its text, or a table.
///
/// Like a [`NamedFile`](crate::NamedFile), it holds the text of every file.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SchemaFile {
    /// The file as the scenario names it.
    pub path: Option<String>,
    /// The schema.
    pub text: String,
    /// The name of its format, if the file's name and the text do not tell.
    pub format: Option<String>,
    /// The Protobuf message to use. Defaults to the first.
    pub message: Option<String>,
    /// The texts of the schemas that it needs, by the names of their imports, types or `$ref`s.
    #[serde(default)]
    pub references: SortedMap<String, String>,
}

/// Returns the text that defines a name.
type Find<'a> = &'a mut dyn FnMut(SchemaType, &str) -> Option<String>;

impl SchemaFile {
    /// Collects the texts that belong into `references`, as far as `find` has them.
    pub fn gather(&self, find: Find<'_>) -> SortedMap<String, String> {
        let mut texts = SortedMap::new();
        let mut keep = |schema_type, name: &str| {
            find(schema_type, name).inspect(|text| _ = texts.insert(name.to_owned(), text.clone()))
        };

        // An error comes up again when the schema is read.
        _ = self.link(&mut keep);
        texts
    }

    fn link(&self, find: Find<'_>) -> Result<(Linked, Vec<Linked>), String> {
        let mut linker =
            Linker { schema_type: self.schema_type()?, find, chain: Vec::new(), imports: Vec::new() };
        let own = linker.link(self.path.as_deref().unwrap_or("an inline schema"), &self.text)?;
        Ok((own, linker.imports))
    }

    fn schema_type(&self) -> Result<SchemaType, String> {
        if let Some(name) = &self.format {
            return match folded(name).as_str() {
                "avro" => Ok(SchemaType::Avro),
                "protobuf" | "proto" => Ok(SchemaType::Protobuf),
                "json" | "jsonsr" | "jsonschema" => Ok(SchemaType::Json),
                _ => Err(format!("format {name:?} is not \"avro\", \"protobuf\" or \"json_sr\"")),
            };
        }

        let extension =
            self.path.as_deref().and_then(|path| Some(path.rsplit_once('.')?.1.to_ascii_lowercase()));
        Ok(match extension.as_deref() {
            Some("avsc" | "avro") => SchemaType::Avro,
            Some("proto") => SchemaType::Protobuf,
            _ => guess(&self.text),
        })
    }
}

/// Tells the format by the text. `{"type": "string"}` is both Avro and JSON Schema, and counts as Avro.
fn guess(text: &str) -> SchemaType {
    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['/', '*']));
    if !lines.next().is_some_and(|line| line.starts_with(['{', '[', '"'])) {
        return SchemaType::Protobuf;
    }

    let has = |word: &str| text.contains(&format!("\"{word}\""));
    let is_record = has("record") && has("fields") && !has("$schema");
    let has_keyword =
        ["$schema", "$ref", "properties", "object", "integer", "number", "oneOf", "anyOf", "allOf"];
    if !is_record && has_keyword.into_iter().any(has) { SchemaType::Json } else { SchemaType::Avro }
}

/// A schema with the names of the schemas that it refers to directly.
#[derive(Clone, Debug)]
pub(super) struct Linked {
    pub name: String,
    pub schema: Schema,
    pub needs: Vec<String>,
}

struct Linker<'a> {
    schema_type: SchemaType,
    find: Find<'a>,
    /// The names of the references that are being parsed, the outermost first.
    chain: Vec<String>,
    /// Each stands after those that it needs.
    imports: Vec<Linked>,
}

impl Linker<'_> {
    /// Parses a text again and again, each time with one more of the schemas that it turns out to need.
    fn link(&mut self, name: &str, text: &str) -> Result<Linked, String> {
        let mut references: Vec<(String, Schema)> = Vec::new();
        loop {
            let error = match Schema::parse(self.schema_type, text, &references) {
                Ok(schema) => {
                    let needs = references.into_iter().map(|(name, _)| name).collect();
                    return Ok(Linked { name: name.to_owned(), schema, needs });
                }
                Err(error) => error,
            };

            let SchemaError::Unresolved { name: missing } = &error else {
                return Err(format!("{name}: {error}"));
            };
            let missing = missing.split('#').next().unwrap_or_default();
            if missing.is_empty() || references.iter().any(|(known, _)| known == missing) {
                return Err(format!("{name}: {error}"));
            }
            references.push((missing.to_owned(), self.import(name, missing)?));
        }
    }

    fn import(&mut self, user: &str, name: &str) -> Result<Schema, String> {
        if let Some(known) = self.imports.iter().find(|import| import.name == name) {
            return Ok(known.schema.clone());
        }
        if self.chain.iter().any(|outer| outer == name) {
            return Err(format!(
                "{user}: the reference `{name}` leads in a circle, which a registry cannot store"
            ));
        }
        if self.chain.len() >= CHAIN_MAX {
            return Err(format!("{user}: a chain of references may be {CHAIN_MAX} long"));
        }

        let text = (self.find)(self.schema_type, name)
            .ok_or_else(|| format!("{user}: `{name}` is not defined; put its file beside the schema"))?;
        self.chain.push(name.to_owned());
        let import = self.link(name, &text)?;
        self.chain.pop();

        let schema = import.schema.clone();
        self.imports.push(import);
        Ok(schema)
    }
}

/// A valid schema that a workload writes or reads with.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "SchemaFile"))]
#[serde(try_from = "SchemaFile")]
pub struct UserSchema {
    pub(super) own: Linked,
    pub(super) imports: Arc<[Linked]>,
    message: Option<String>,
}

impl UserSchema {
    /// Wraps a schema that needs no other.
    pub(super) fn new(name: &str, schema: Schema) -> UserSchema {
        let own = Linked { name: name.to_owned(), schema, needs: Vec::new() };
        UserSchema { own, imports: Arc::default(), message: None }
    }

    /// Returns the name of its file, or another noun phrase.
    pub fn name(&self) -> &str {
        &self.own.name
    }

    /// Returns the parsed schema.
    pub fn schema(&self) -> &Schema {
        &self.own.schema
    }

    /// Returns the codec for the id that a registry has given it.
    pub fn codec(&self, id: u32) -> Codec {
        Codec::new(self.schema(), id, self.message.as_deref()).expect("the message was looked up before")
    }
}

impl TryFrom<SchemaFile> for UserSchema {
    type Error = String;

    fn try_from(file: SchemaFile) -> Result<UserSchema, String> {
        let (own, imports) = file.link(&mut |_, name| file.references.get(name).cloned())?;
        if file.message.is_some() && own.schema.schema_type() != SchemaType::Protobuf {
            return Err("message: only a Protobuf schema has messages; remove it".to_owned());
        }

        Codec::new(&own.schema, 0, file.message.as_deref())
            .map_err(|error| format!("{}: {error}", own.name))?;
        Ok(UserSchema { own, imports: imports.into(), message: file.message })
    }
}
