//! A schema of the user's, with the schemas that it refers to.
//!
//! If a file is hidden or outside the scenario's folder, its name must end in `.avsc`, `.proto` or `.schema.json`.

use std::task::ready;

use trial_registry_client::{Answer, NewSchema, Reference, Schemas};
use trial_schema_formats::{Codec, Schema, SchemaError, SchemaType};
use trial_sorted::SortedMap;
use trial_text::folded;
use trial_workloads::{FindSchema, SchemaFile, SchemaFormat, UserSchema};

/// The longest chain of references that a registry takes.
const CHAIN_MAX: usize = 64;

/// Collects the texts that belong into `references`, as far as `find` has them.
pub(crate) fn gather(file: &SchemaFile, find: FindSchema<'_>) -> SortedMap<String, String> {
    let mut texts = SortedMap::new();
    let mut keep = |format, name: &str| {
        find(format, name).inspect(|text| _ = texts.insert(name.to_owned(), text.clone()))
    };

    // An error comes up again when the schema is read.
    _ = link(file, &mut keep);
    texts
}

fn link(file: &SchemaFile, find: FindSchema<'_>) -> Result<(Linked, Vec<Linked>), String> {
    let mut linker = Linker { format: format_of(file)?, find, chain: Vec::new(), imports: Vec::new() };
    let own = linker.link(file.path.as_deref().unwrap_or("an inline schema"), &file.text)?;
    Ok((own, linker.imports))
}

fn format_of(file: &SchemaFile) -> Result<SchemaFormat, String> {
    if let Some(name) = &file.format {
        return match folded(name).as_str() {
            "avro" => Ok(SchemaFormat::Avro),
            "protobuf" | "proto" => Ok(SchemaFormat::Protobuf),
            "json" | "jsonsr" | "jsonschema" => Ok(SchemaFormat::Json),
            _ => Err(format!("format {name:?} is not \"avro\", \"protobuf\" or \"json_sr\"")),
        };
    }

    let extension = file.path.as_deref().and_then(|path| Some(path.rsplit_once('.')?.1.to_ascii_lowercase()));
    Ok(match extension.as_deref() {
        Some("avsc" | "avro") => SchemaFormat::Avro,
        Some("proto") => SchemaFormat::Protobuf,
        _ => guess(&file.text),
    })
}

/// Tells the format by the text. `{"type": "string"}` is both Avro and JSON Schema, and counts as Avro.
fn guess(text: &str) -> SchemaFormat {
    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['/', '*']));
    if !lines.next().is_some_and(|line| line.starts_with(['{', '[', '"'])) {
        return SchemaFormat::Protobuf;
    }

    let has = |word: &str| text.contains(&format!("\"{word}\""));
    let is_record = has("record") && has("fields") && !has("$schema");
    let has_keyword =
        ["$schema", "$ref", "properties", "object", "integer", "number", "oneOf", "anyOf", "allOf"];
    if !is_record && has_keyword.into_iter().any(has) { SchemaFormat::Json } else { SchemaFormat::Avro }
}

pub(crate) fn schema_type(format: SchemaFormat) -> SchemaType {
    match format {
        SchemaFormat::Avro => SchemaType::Avro,
        SchemaFormat::Json => SchemaType::Json,
        SchemaFormat::Protobuf => SchemaType::Protobuf,
    }
}

/// A schema with the names of the schemas that it refers to directly.
#[derive(Clone, Debug)]
struct Linked {
    name: String,
    schema: Schema,
    needs: Vec<String>,
}

struct Linker<'a> {
    format: SchemaFormat,
    find: FindSchema<'a>,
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
            let error = match Schema::parse(schema_type(self.format), text, &references) {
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

        let text = (self.find)(self.format, name)
            .ok_or_else(|| format!("{user}: `{name}` is not defined; put its file beside the schema"))?;
        self.chain.push(name.to_owned());
        let import = self.link(name, &text)?;
        self.chain.pop();

        let schema = import.schema.clone();
        self.imports.push(import);
        Ok(schema)
    }
}

/// The content of a [`UserSchema`].
#[derive(Debug)]
struct Parsed {
    own: Linked,
    imports: Vec<Linked>,
    message: Option<String>,
}

impl Parsed {
    fn of(schema: &UserSchema) -> &Parsed {
        schema.content().expect("only this crate parses schemas")
    }
}

pub(crate) fn parse(file: SchemaFile) -> Result<UserSchema, String> {
    let (own, imports) = link(&file, &mut |_, name| file.references.get(name).cloned())?;
    if file.message.is_some() && own.schema.schema_type() != SchemaType::Protobuf {
        return Err("message: only a Protobuf schema has messages; remove it".to_owned());
    }

    Codec::new(&own.schema, 0, file.message.as_deref()).map_err(|error| format!("{}: {error}", own.name))?;
    Ok(UserSchema::new(Parsed { own, imports, message: file.message }))
}

/// Wraps a schema that needs no other.
pub(crate) fn standalone(name: &str, schema: Schema) -> UserSchema {
    let own = Linked { name: name.to_owned(), schema, needs: Vec::new() };
    UserSchema::new(Parsed { own, imports: Vec::new(), message: None })
}

/// The methods of a [`UserSchema`], which is opaque to the core.
pub trait ParsedSchema {
    /// Returns the name of its file, or another noun phrase.
    fn name(&self) -> &str;

    /// Returns the parsed schema.
    fn schema(&self) -> &Schema;

    /// Returns the codec for the id that a registry has given it.
    fn codec(&self, id: u32) -> Codec;

    /// Registers a schema after its references. As in Confluent's Protobuf serializer, their names are their subjects,
    /// behind `prefix`.
    fn register(&self, registry: &mut Schemas, prefix: &str, subject: &str) -> Answer<u32>;
}

impl ParsedSchema for UserSchema {
    fn name(&self) -> &str {
        &Parsed::of(self).own.name
    }

    fn schema(&self) -> &Schema {
        &Parsed::of(self).own.schema
    }

    fn codec(&self, id: u32) -> Codec {
        let Parsed { own, message, .. } = Parsed::of(self);
        Codec::new(&own.schema, id, message.as_deref()).expect("the message was looked up before")
    }

    fn register(&self, registry: &mut Schemas, prefix: &str, subject: &str) -> Answer<u32> {
        let Parsed { own, imports, .. } = Parsed::of(self);
        let mut known: Vec<Reference> = Vec::new();
        let request = |linked: &Linked, known: &[Reference]| NewSchema {
            references: known
                .iter()
                .filter(|reference| linked.needs.contains(&reference.name))
                .cloned()
                .collect(),
            ..NewSchema::from(&linked.schema)
        };

        for import in imports {
            let subject = format!("{prefix}{}", import.name);
            let new = request(import, &known);
            ready!(registry.register(&subject, &new))?;
            let version = ready!(registry.look_up(&subject, &new))?.version.cast_signed();
            known.push(Reference { name: import.name.clone(), subject, version });
        }
        registry.register(subject, &request(own, &known))
    }
}
