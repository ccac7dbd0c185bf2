//! Converters, which turn Connect's data into the bytes of a record and back.
//!
//! A converter may be named in full, without its package, or also without `Converter`. These have settings, shown with
//! their defaults:
//!
//! - `JsonConverter`: `schemas.enable` (`true`), `decimal.format` (`BASE64`), `replace.null.with.default` (`true`).
//! - Confluent's `AvroConverter`, `ProtobufConverter`, `JsonSchemaConverter`: `schema.registry.url` (required),
//!   `auto.register.schemas` (`true`), `use.latest.version` (`false`), `normalize.schemas` (`false`),
//!   `key.subject.name.strategy`, `value.subject.name.strategy`.

mod cache;
mod json;
mod json_read;
mod json_schema;
mod json_write;
mod plain;
mod registry;

use std::task::Poll;

use bytes::Bytes;
use trial_registry_client::Schemas;
use trial_schema_formats::SchemaType;

use self::json::JsonConverter;
use self::plain::NumberType;
pub(crate) use self::plain::{java_text, parse_header};
use self::registry::RegistryConverter;
use crate::class::{is_qualified, misspelled, simple_name};
use crate::{ConnectError, Data, Settings};

/// The part of a record that a converter is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConverterRole {
    /// `key.converter`.
    Key,
    /// `value.converter`.
    Value,
    /// `header.converter`.
    Header,
}

impl ConverterRole {
    /// All roles, in the order of their numbers.
    pub const ALL: [ConverterRole; 3] = [ConverterRole::Key, ConverterRole::Value, ConverterRole::Header];

    fn name(self) -> &'static str {
        match self {
            ConverterRole::Key => "key",
            ConverterRole::Value => "value",
            ConverterRole::Header => "header",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Bytes,
    Text,
    Number(NumberType),
    SimpleHeader,
    Json,
    Registry(SchemaType),
}

const JSON: (&str, Format) = ("org.apache.kafka.connect.json.JsonConverter", Format::Json);
const SIMPLE_HEADER: (&str, Format) =
    ("org.apache.kafka.connect.storage.SimpleHeaderConverter", Format::SimpleHeader);

const CLASSES: [(&str, Format); 12] = [
    JSON,
    SIMPLE_HEADER,
    ("org.apache.kafka.connect.storage.StringConverter", Format::Text),
    ("org.apache.kafka.connect.converters.ByteArrayConverter", Format::Bytes),
    ("org.apache.kafka.connect.converters.ShortConverter", Format::Number(NumberType::Short)),
    ("org.apache.kafka.connect.converters.IntegerConverter", Format::Number(NumberType::Integer)),
    ("org.apache.kafka.connect.converters.LongConverter", Format::Number(NumberType::Long)),
    ("org.apache.kafka.connect.converters.FloatConverter", Format::Number(NumberType::Float)),
    ("org.apache.kafka.connect.converters.DoubleConverter", Format::Number(NumberType::Double)),
    ("io.confluent.connect.avro.AvroConverter", Format::Registry(SchemaType::Avro)),
    ("io.confluent.connect.protobuf.ProtobufConverter", Format::Registry(SchemaType::Protobuf)),
    ("io.confluent.connect.json.JsonSchemaConverter", Format::Registry(SchemaType::Json)),
];

/// A converter with its settings and caches.
#[derive(Clone, Debug)]
pub struct Converter {
    class: &'static str,
    kind: Kind,
}

#[derive(Clone, Debug)]
enum Kind {
    Bytes,
    Text,
    Number(NumberType),
    SimpleHeader,
    Json(JsonConverter),
    Registry(RegistryConverter),
    /// Takes the place of a class that Trial lacks. It never fails on a record that it does not understand.
    StandIn(JsonConverter),
}

impl Converter {
    /// Lists the classes that can have a role.
    pub fn classes(role: ConverterRole) -> impl Iterator<Item = &'static str> {
        Converter::formats(role).map(|(class, _)| class)
    }

    fn formats(role: ConverterRole) -> impl Iterator<Item = (&'static str, Format)> {
        CLASSES.into_iter().filter(move |(_, format)| match format {
            Format::SimpleHeader => role == ConverterRole::Header,
            Format::Registry(_) => role != ConverterRole::Header,
            _ => true,
        })
    }

    /// Reads `ROLE.converter` and the settings below it. Returns `None` unless it names a class.
    pub fn read(settings: &mut Settings<'_>, role: ConverterRole) -> Option<Converter> {
        let setting = format!("{}.converter", role.name());
        let name = settings.optional(&setting)?;
        let is_named = |class: &str| {
            class == name
                || simple_name(class) == name
                || simple_name(class).strip_suffix("Converter") == Some(name)
        };

        let Some(found) = Converter::formats(role).find(|(class, _)| is_named(class)) else {
            return Converter::stand_in(settings, &setting, name, role);
        };
        Some(settings.within(&format!("{setting}."), |settings| Converter::configure(found, settings, role)))
    }

    /// Replaces another vendor's class, and refuses any other unknown name.
    fn stand_in(
        settings: &mut Settings<'_>,
        setting: &str,
        name: &str,
        role: ConverterRole,
    ) -> Option<Converter> {
        let meant = misspelled(name, "Converter", CLASSES.into_iter().map(|(class, _)| class));
        if meant.is_none() && is_qualified(name) {
            settings.gap(format!(
                "Trial has no converter {name}, so {setting} writes JSON with schemas and accepts any record; the \
                 real format and its errors were not judged"
            ));
            let json = JsonConverter::read(&mut Settings::new(&Default::default()));
            return Some(Converter { class: "trial.connect.StandInConverter", kind: Kind::StandIn(json) });
        }

        let known = Vec::from_iter(Converter::classes(role).map(simple_name));
        let hint = match meant.filter(|class| *class != name) {
            Some(class) => format!("Did you mean {class}?"),
            None => format!("Trial has {}", known.join(", ")),
        };
        settings.invalid(setting, format!("Class {name:.200} could not be found. {hint}"));
        None
    }

    /// Returns false if it takes only bytes or numbers.
    pub fn takes_structs(&self) -> bool {
        !matches!(self.kind, Kind::Bytes | Kind::Number(_))
    }

    /// Returns the converter of a worker that names none.
    pub fn default_for(role: ConverterRole) -> Converter {
        let class = if role == ConverterRole::Header { SIMPLE_HEADER } else { JSON };
        Converter::configure(class, &mut Settings::new(&Default::default()), role)
    }

    fn configure(
        (class, format): (&'static str, Format),
        settings: &mut Settings<'_>,
        role: ConverterRole,
    ) -> Converter {
        let kind = match format {
            Format::Bytes => Kind::Bytes,
            Format::Text => Kind::Text,
            Format::Number(number_type) => Kind::Number(number_type),
            Format::SimpleHeader => Kind::SimpleHeader,
            Format::Json => Kind::Json(JsonConverter::read(settings)),
            Format::Registry(schema_type) => {
                Kind::Registry(RegistryConverter::read(settings, schema_type, role))
            }
        };
        Converter { class, kind }
    }

    /// Returns the full name of its Java class.
    pub fn class(&self) -> &'static str {
        self.class
    }

    /// Turns data into bytes: `fromConnectData`. While it waits for the registry, ask again after each step.
    pub fn encode(
        &mut self,
        topic: &str,
        data: &Data,
        schemas: &mut Schemas,
    ) -> Poll<Result<Option<Bytes>, ConnectError>> {
        let bytes = match (&mut self.kind, data) {
            (_, Data::Null) => return Poll::Ready(Ok(None)),
            (Kind::Bytes | Kind::StandIn(_), Data::Bytes(bytes)) => Ok(bytes.clone()),
            // It writes a null that has a schema.
            (Kind::Json(json), _) => json.encode(data),
            _ if data.is_null() => return Poll::Ready(Ok(None)),
            (Kind::StandIn(json), _) => json.encode(data),
            (Kind::Bytes, _) => plain::encode_bytes(data),
            (Kind::Text, _) => Ok(plain::encode_text(data)),
            (Kind::Number(number_type), _) => number_type.encode(data),
            (Kind::SimpleHeader, _) => Ok(plain::encode_header(data)),
            (Kind::Registry(registry), _) => return registry.encode(topic, data, schemas).map_ok(Some),
        };
        Poll::Ready(bytes.map(Some))
    }

    /// Turns bytes into data: `toConnectData`. While it waits for the registry, ask again after each step.
    pub fn decode(
        &mut self,
        topic: &str,
        bytes: Option<&Bytes>,
        schemas: &mut Schemas,
    ) -> Poll<Result<Data, ConnectError>> {
        let Some(bytes) = bytes else { return Poll::Ready(Ok(Data::Null)) };
        Poll::Ready(match &mut self.kind {
            Kind::Bytes => Ok(Data::Bytes(bytes.clone())),
            Kind::Text => Ok(Data::text(String::from_utf8_lossy(bytes))),
            Kind::Number(number_type) => number_type.decode(bytes),
            Kind::SimpleHeader => Ok(parse_header(&String::from_utf8_lossy(bytes))),
            Kind::Json(json) => json.decode(bytes),
            Kind::StandIn(json) => Ok(json.decode(bytes).unwrap_or_else(|_| Data::Bytes(bytes.clone()))),
            Kind::Registry(registry) => return registry.decode(topic, bytes, schemas),
        })
    }
}
