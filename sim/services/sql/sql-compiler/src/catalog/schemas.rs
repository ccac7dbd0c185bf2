//! Finds or makes the schemas of a topic's keys and values, and the columns that follow from them.
//!
//! Statements have these effects on the subjects `TOPIC-key` and `TOPIC-value`:
//!
//! - `CREATE` without key or value columns: Takes them from the latest schema, in upper case. With a schema id, they
//!   keep their case.
//! - `CREATE` with columns: Registers their schema, unless the subject exists.
//! - `CREATE ... AS SELECT`: Registers the result's schema. If the subject's compatibility level refuses it, the
//!   statement fails with the reason.
//! - `INSERT`: Writes with the latest schema if that has a field for each column. Otherwise it registers the values'
//!   own, and refuses other keys.
//! - `DROP ... DELETE TOPIC`: Deletes them, but not permanently.
//!
//! The partition of a key in a registry's format depends on its schema and id. A join therefore repartitions such a
//! side, and a pull query asks every partition.

use trial_schema_formats::{Field, Nullable, Schema, SchemaType, Shape};
use trial_streams_operators::{Codec, Format, RowColumn, Subject, Type};

use super::properties::With;
use super::shapes::{Inference, shape_of};
use crate::error::{Mistake, Result, bail, ensure};
use crate::syntax::Name;

/// The namespace of the Avro records that ksqlDB writes. Other names would be incompatible with its subjects.
const AVRO_NAMESPACE: &str = "io.confluent.ksql.avro_schemas";

/// The keys or the values of the topic in a `CREATE`.
#[derive(Clone, Copy)]
pub struct Part<'a> {
    pub with: &'a With<'a>,
    pub is_key: bool,
    /// The name of the stream or table.
    pub source: &'a str,
    pub topic: &'a str,
}

impl Part<'_> {
    /// Returns the schema that `KEY_SCHEMA_ID` or `VALUE_SCHEMA_ID` names.
    pub fn pinned(self, format: Format) -> Result<Option<Subject>> {
        let property = self.property("SCHEMA_ID");
        let Some(id) = self.with.number(&property, 0..=i32::MAX.into())? else { return Ok(None) };
        let at = self.with.place_of(&property);
        ensure!(
            format.uses_registry(),
            at,
            "{property} needs the format AVRO, PROTOBUF or JSON_SR, not {format}"
        );

        let id = id as u32;
        let schema = self.with.session.schema_by_id(id, self.subject(), at)?;
        self.adopt(format, &schema, Some(id), &format!("the schema with the id {id}")).map(Some)
    }

    /// Returns the schema to take the columns from, unless the statement lists them or the format has none.
    pub fn instead_of_columns(self, format: Format, columns: &[RowColumn]) -> Result<Option<Subject>> {
        let id = self.property("SCHEMA_ID");
        if self.has_id() {
            ensure!(
                columns.is_empty() || !format.uses_registry(),
                self.with.place_of(&id),
                "{id} gives the {} columns; remove either it or them",
                self.noun()
            );
            return self.pinned(format);
        }
        if !columns.is_empty() || !format.uses_registry() {
            return Ok(None);
        }

        let subject = self.subject();
        let at = self.with.place_of("KAFKA_TOPIC");
        let Some((id, schema)) = self.with.session.latest_schema(&subject, at)? else {
            let other = if self.is_key { "use KEY_FORMAT='KAFKA'" } else { "register a schema first" };
            bail!(
                at,
                "the registry has no subject `{subject}`; list the {} columns after the name, or {other}",
                self.noun()
            )
        };
        self.adopt(format, &schema, id, &format!("the latest schema of `{subject}`")).map(Some)
    }

    /// Lists the columns that a schema gives. Names from a schema id keep their case, as in ksqlDB.
    pub fn columns(self, format: Format, subject: &Subject) -> Result<Vec<RowColumn>> {
        let at = self.with.at;
        let name = &subject.name;
        let ty = Inference { format, keeps_case: self.has_id() }.type_of(subject.shape());
        let Some(ty) = ty.filter(|ty| *ty != Type::Struct([].into())) else {
            bail!(at, "the schema of `{name}` has no field of a type that SQL has")
        };

        let is_unwrapped =
            self.with.get("WRAP_SINGLE_VALUE").is_some_and(|wrap| wrap.text.eq_ignore_ascii_case("false"));
        match ty {
            Type::Struct(fields) if self.is_key && format == Format::Protobuf => {
                ensure!(
                    fields.len() == 1,
                    at,
                    "the message of `{name}` has several fields; list each as a key column"
                );
                Ok(fields.to_vec())
            }
            ty if self.is_key => Ok(vec![RowColumn::new("ROWKEY", ty)]),
            ty if is_unwrapped => Ok(vec![RowColumn::new("ROWVAL", ty)]),
            Type::Struct(fields) => Ok(fields.to_vec()),
            ty => {
                bail!(at, "the schema of `{name}` is a bare {ty}; add WRAP_SINGLE_VALUE=false to WITH (...)")
            }
        }
    }

    /// Gives a query's codec its schema. One that an id names must start with the query's columns.
    pub fn for_sink(self, codec: Codec, columns: &[RowColumn]) -> Result<Codec> {
        let format = codec.format();
        let Some(subject) = self.pinned(format)?.filter(|_| !columns.is_empty()) else {
            return self.with_own_schema(codec);
        };

        let of_schema = self.columns(format, &subject)?;
        let listed = |columns: &[RowColumn]| {
            Vec::from_iter(columns.iter().map(|it| format!("`{}` {}", it.name, it.ty))).join(", ")
        };
        ensure!(
            of_schema.starts_with(columns),
            self.with.place_of(&self.property("SCHEMA_ID")),
            "the query's {} has ({}), but the schema has ({}); match them with AS and CAST, in this order",
            self.noun(),
            listed(columns),
            listed(&of_schema)
        );

        if let (Format::Avro, Shape::Record { fields, .. }) = (format, subject.shape()) {
            let written = codec.written_type().fields();
            let is_required =
                |field: &&Field| field.default.is_none() && !matches!(field.shape, Shape::Optional(_));
            if let Some(field) = fields
                .iter()
                .filter(is_required)
                .find(|field| written.iter().all(|it| *it.name != *field.name))
            {
                bail!(
                    self.with.at,
                    "the schema's field `{}` has no default; add it to the SELECT list",
                    field.name
                );
            }
        }
        Ok(codec.with_subject(subject))
    }

    /// Gives a codec the schema that follows from its type, if its format has schemas.
    pub fn with_own_schema(self, codec: Codec) -> Result<Codec> {
        let format = codec.format();
        let name = self.full_name(format)?;
        let nullable = self.nullable(format)?;
        let Some(schema_type) = format.schema_type().filter(|_| *codec.ty() != Type::Null) else {
            return Ok(codec);
        };

        let name = name.map_or_else(|| self.default_name(format), str::to_owned);
        let shape = shape_of(codec.written_type(), format, &name);
        let schema = match schema_type {
            SchemaType::Protobuf => Schema::protobuf_from_shape(&shape, nullable),
            _ => Schema::from_shape(schema_type, &shape),
        };
        match schema.and_then(|schema| Subject::new(self.subject(), &schema, None)) {
            Ok(subject) => Ok(codec.with_subject(subject)),
            Err(error) => bail!(
                self.with.place_of(&self.property("FORMAT")),
                "the {} columns make no valid {format} schema: {error}",
                self.noun()
            ),
        }
    }

    pub fn has_id(self) -> bool {
        self.with.get(&self.property("SCHEMA_ID")).is_some()
    }

    /// Checks a schema from the registry, and picks its message.
    fn adopt(self, format: Format, schema: &Schema, id: Option<u32>, what: &str) -> Result<Subject> {
        let property = self.property("FORMAT");
        let found = Format::of(schema.schema_type());
        ensure!(
            found == format,
            self.with.place_of(&property),
            "{what} is not for {format}; write {property}='{found}'"
        );

        let property = self.property("SCHEMA_FULL_NAME");
        let at = self.with.place_of(&property);
        let message = self.full_name(format)?.filter(|_| format == Format::Protobuf);
        let messages = schema.message_names();
        ensure!(
            message.is_some() || messages.len() < 2,
            at,
            "{what} has several messages; add {property}='...' with one of {}",
            messages.join(", ")
        );

        let mut subject = Subject::new(self.subject(), schema, message)
            .map_err(|error| Mistake::new(at, format!("{what} cannot be used: {error}")))?;
        subject.id = id;
        Ok(subject)
    }

    fn full_name(&self, format: Format) -> Result<Option<&str>> {
        let property = self.property("SCHEMA_FULL_NAME");
        let old = self.with.get("VALUE_AVRO_SCHEMA_FULL_NAME").filter(|_| !self.is_key);
        let Name { text, at } = match (self.with.get(&property), old) {
            (None, None) => return Ok(None),
            (Some(name), None) | (None, Some(name)) => name,
            (Some(name), Some(_)) => {
                bail!(name.at, "VALUE_AVRO_SCHEMA_FULL_NAME is an old name of {property}; remove it")
            }
        };
        ensure!(format.has_schema(), *at, "the {format} format has no schema; remove {property}");
        ensure!(
            !text.trim().is_empty(),
            *at,
            "{property} is empty; write a name such as 'com.example.Order'"
        );
        Ok(Some(text.trim()))
    }

    fn nullable(self, format: Format) -> Result<Nullable> {
        let property = self.property("PROTOBUF_NULLABLE_REPRESENTATION");
        let Some(Name { text, at }) = self.with.get(&property) else { return Ok(Nullable::Zero) };
        ensure!(
            format.schema_type() == Some(SchemaType::Protobuf),
            *at,
            "{property} is for Protobuf, not {format}; remove it"
        );
        match text.trim().to_uppercase().as_str() {
            "OPTIONAL" => Ok(Nullable::Optional),
            "WRAPPER" => Ok(Nullable::Wrapper),
            other => Err(Mistake::unknown(*at, "representation", other, &["OPTIONAL", "WRAPPER"])),
        }
    }

    fn default_name(self, format: Format) -> String {
        let capitalized = |word: &str| {
            let first = word.ceil_char_boundary(1);
            word[..first].to_uppercase() + &word[first..].to_lowercase()
        };
        match format {
            Format::Avro if self.is_key => {
                let words = self.source.split(|c: char| !c.is_ascii_alphanumeric());
                format!("{AVRO_NAMESPACE}.{}Key", String::from_iter(words.map(capitalized)))
            }
            Format::Avro => format!("{AVRO_NAMESPACE}.KsqlDataSourceSchema"),
            _ => String::new(),
        }
    }

    fn subject(self) -> String {
        format!("{}-{}", self.topic, self.noun())
    }

    fn noun(self) -> &'static str {
        if self.is_key { "key" } else { "value" }
    }

    fn property(self, suffix: &str) -> String {
        format!("{}_{suffix}", self.noun().to_uppercase())
    }
}

/// Returns the full name of the record or message that a subject's schema describes.
pub fn record_name(subject: &Subject) -> Option<&str> {
    match subject.shape() {
        Shape::Record { name, .. } if !name.is_empty() => Some(name),
        _ => None,
    }
}
