//! A parsed schema in any of the three formats.

use std::fmt;
use std::sync::Arc;

use trial_sorted::SortedSet;

use crate::avro::AvroSchema;
use crate::json_schema::JsonSchema;
use crate::protobuf::ProtobufSchema;
use crate::{Checks, Incompatibility, Limit, Problem, Rules, SchemaError};

/// The format of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaType {
    /// Apache Avro.
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

impl SchemaType {
    /// All formats.
    pub const ALL: [SchemaType; 3] = [SchemaType::Avro, SchemaType::Json, SchemaType::Protobuf];

    /// Returns the name in a registry's API: `AVRO`, `JSON` or `PROTOBUF`.
    pub fn name(self) -> &'static str {
        match self {
            SchemaType::Avro => "AVRO",
            SchemaType::Json => "JSON",
            SchemaType::Protobuf => "PROTOBUF",
        }
    }

    /// Finds a format by its name, in any letter case.
    pub fn named(name: &str) -> Option<SchemaType> {
        SchemaType::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name))
    }
}

impl fmt::Display for SchemaType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A valid schema with its references. Clones share their memory.
#[derive(Clone)]
pub struct Schema {
    canonical: Arc<str>,
    model: Arc<Model>,
    /// Direct and indirect references, each after those that it needs.
    references: Arc<[(String, Schema)]>,
}

pub(crate) enum Model {
    Avro(AvroSchema),
    Json(JsonSchema),
    Protobuf(Box<ProtobufSchema>),
}

impl Schema {
    /// Parses `text`. Files and URLs that it names are never read: they must be among `references`.
    ///
    /// The name of a reference is a type's full name in Avro, the target of a `$ref` in JSON Schema, and the path
    /// of an import in Protobuf. References bring their own references along. A Protobuf schema may also be
    /// a `FileDescriptorProto` in base64.
    pub fn parse(
        schema_type: SchemaType,
        text: &str,
        references: &[(String, Schema)],
    ) -> Result<Schema, SchemaError> {
        Schema::parse_with(Checks::NEW, schema_type, text, references)
    }

    /// Like [`Schema::parse`], with other checks than those of a new schema in the newest release.
    pub fn parse_with(
        checks: Checks,
        schema_type: SchemaType,
        text: &str,
        references: &[(String, Schema)],
    ) -> Result<Schema, SchemaError> {
        let text = text.trim_start_matches('\u{feff}');
        let references = flatten(schema_type, references)?;
        let referenced_bytes: usize = references.iter().map(|(_, schema)| schema.canonical.len()).sum();
        Limit::Bytes.check(text.len() + referenced_bytes)?;

        let texts = references.iter().map(|(name, schema)| (name.as_str(), schema.canonical()));
        let (model, canonical) = match schema_type {
            SchemaType::Avro => {
                let schema = AvroSchema::parse(checks, text, texts.map(|(_, text)| text))?;
                let canonical = schema.canonical();
                (Model::Avro(schema), canonical)
            }
            SchemaType::Json => {
                let schema = JsonSchema::parse(text, texts)?;
                let canonical = schema.canonical();
                (Model::Json(schema), canonical)
            }
            SchemaType::Protobuf => {
                let imports =
                    references.iter().filter_map(|(name, schema)| Some((name.as_str(), schema.protobuf()?)));
                let schema = ProtobufSchema::parse(text, imports)?;
                let canonical = schema.canonical();
                (Model::Protobuf(Box::new(schema)), canonical)
            }
        };

        // A registry parses the canonical text again whenever it starts.
        Limit::Bytes.check(canonical.len() + referenced_bytes)?;
        Ok(Schema { canonical: canonical.into(), model: Arc::new(model), references: references.into() })
    }

    /// Returns the format.
    pub fn schema_type(&self) -> SchemaType {
        match *self.model {
            Model::Avro(_) => SchemaType::Avro,
            Model::Json(_) => SchemaType::Json,
            Model::Protobuf(_) => SchemaType::Protobuf,
        }
    }

    /// Returns the text that a registry stores, returns and compares. Parsing it gives the same text again.
    pub fn canonical(&self) -> &str {
        &self.canonical
    }

    /// Lists the direct and indirect references by name, each after those that it needs.
    pub fn references(&self) -> &[(String, Schema)] {
        &self.references
    }

    /// Returns the schema as `normalize=true` registers it: its canonical text no longer depends on orders and
    /// spellings that have no meaning.
    pub fn normalized(&self) -> Schema {
        let text = match &*self.model {
            Model::Avro(schema) => schema.normalized(),
            Model::Json(schema) => schema.normalized(),
            Model::Protobuf(schema) => schema.normalized(),
        };

        // Full names can take a schema past a limit. It then stays as it is.
        Schema::parse_with(Checks::STORED, self.schema_type(), &text, &self.references)
            .unwrap_or_else(|_| self.clone())
    }

    /// Returns the text for `format=serialized`: a `FileDescriptorProto` in base64 for Protobuf, and the canonical
    /// text for the other formats.
    pub fn serialized(&self) -> &str {
        self.protobuf().map_or(self.canonical(), ProtobufSchema::serialized)
    }

    /// Returns the text for `format=resolved`: an Avro schema with the definitions of its references in it, and the
    /// canonical text for the other formats.
    pub fn resolved(&self) -> String {
        let resolved = if let Model::Avro(schema) = self.model() { schema.resolved() } else { None };
        resolved.unwrap_or_else(|| self.canonical().to_owned())
    }

    /// Tells whether this is the Avro schema `other` with its references written out, as in a generated class.
    pub fn inlines(&self, other: &Schema) -> bool {
        match (self.model(), other.model()) {
            (Model::Avro(own), Model::Avro(other)) => own.normalized() == other.inlined(),
            _ => false,
        }
    }

    /// Lists the reasons why this schema cannot read records of `writer`, at most 100. An empty list means that it can.
    ///
    /// `new.can_read(old)` is backward compatibility, and `old.can_read(new)` is forward compatibility.
    pub fn can_read(&self, writer: &Schema) -> Vec<Incompatibility> {
        self.can_read_under(Rules::default(), writer)
    }

    /// Like [`Schema::can_read`], under other rules than the strict ones of the newest release.
    pub fn can_read_under(&self, rules: Rules, writer: &Schema) -> Vec<Incompatibility> {
        let compared = match (&*self.model, &*writer.model) {
            (Model::Avro(reader), Model::Avro(writer)) => reader.can_read(writer),
            (Model::Json(reader), Model::Json(writer)) => reader.can_read(rules, writer),
            (Model::Protobuf(reader), Model::Protobuf(writer)) => reader.can_read(writer),
            _ => {
                let problem =
                    Problem::OtherFormat { reader: self.schema_type(), writer: writer.schema_type() };
                Ok(vec![Incompatibility { path: String::new(), problem }])
            }
        };
        compared.unwrap_or_else(|too_complex| vec![too_complex.into()])
    }

    pub(crate) fn model(&self) -> &Model {
        &self.model
    }

    pub(crate) fn protobuf(&self) -> Option<&ProtobufSchema> {
        match &*self.model {
            Model::Protobuf(schema) => Some(schema),
            _ => None,
        }
    }
}

impl fmt::Debug for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.schema_type(), self.canonical)
    }
}

/// Adds the indirect references. Of two with the same name the first wins, as in Confluent's registry.
fn flatten(expected: SchemaType, direct: &[(String, Schema)]) -> Result<Vec<(String, Schema)>, SchemaError> {
    Limit::References.check(direct.len())?;
    let mut names = SortedSet::new();
    let mut all = Vec::new();

    for reference @ (name, schema) in direct {
        let found = schema.schema_type();
        if found != expected {
            return Err(SchemaError::ReferenceType { name: name.clone(), expected, found });
        }

        let with_indirect = schema.references.iter().chain([reference]);
        all.extend(with_indirect.filter(|(name, _)| names.insert(name)).cloned());
        Limit::References.check(all.len())?;
    }
    Ok(all)
}
