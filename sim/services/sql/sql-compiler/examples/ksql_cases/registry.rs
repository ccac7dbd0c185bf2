//! A registry in memory, and records in its formats. It uses none of the SQL's own conversions.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value as Tree;
use trial_schema_formats::{Codec, Datum, Field, Frame, Schema, SchemaType, Shape, TimeUnit};
use trial_sorted::SortedMap;
use trial_sql_compiler::{SchemaAnswer, SchemaRequest, StoredSchema};
use trial_streams_operators::format::json;
use trial_streams_operators::{Decimal, KnownSchemas, Subject};

use crate::case::Json;

/// The prefix of a `PROTOBUF_NOSR` message if it had one.
const NO_PREFIX: [u8; 6] = [0; 6];

/// Like the one in ksqlDB's harness, it accepts any change of a subject.
#[derive(Default)]
pub struct Registry {
    by_id: SortedMap<u32, Schema>,
    latest: SortedMap<String, u32>,
    /// A case's schemas that state no id. They get one when they are first needed, as the cases assume.
    unnumbered: Vec<(String, Schema)>,
    pub known: KnownSchemas,
}

impl Registry {
    /// Registers the schemas of a case's topics.
    pub fn of(case: Json) -> Result<Registry, String> {
        let mut registry = Registry::default();
        for (topic, part) in
            case.list("topics").into_iter().flat_map(|topic| [(topic, "key"), (topic, "value")])
        {
            let field = |suffix: &str| format!("{part}{suffix}");
            let format = Some(topic.get(&field("Format"))).filter(|format| !format.is_null());
            let format = format.map_or("AVRO".into(), |format| format.text().to_uppercase());
            let text = topic.get(&field("Schema"));
            let Some(schema_type) =
                SchemaType::named(format.trim_end_matches("_SR")).filter(|_| !text.is_null())
            else {
                continue;
            };

            let mut references = Vec::new();
            for reference in topic.list(&field("SchemaReferences")) {
                references
                    .push((reference.get("name").text(), parse(schema_type, reference.get("schema"), &[])?));
            }
            let schema = parse(schema_type, text, &references)?;
            let subject = format!("{}-{part}", topic.get("name").text());
            match topic.number(&field("SchemaId")) {
                Some(id) => _ = registry.register(&subject, &schema, Some(id as u32)),
                None => registry.unnumbered.push((subject, schema)),
            }
        }
        Ok(registry)
    }

    pub fn answer(&mut self, request: &SchemaRequest) -> SchemaAnswer {
        let is_needed = |(name, _): &mut (String, Schema)| match request {
            SchemaRequest::ById { .. } => true,
            SchemaRequest::Latest { subject }
            | SchemaRequest::Register { subject, .. }
            | SchemaRequest::LookUp { subject, .. }
            | SchemaRequest::Delete { subject } => name == subject,
        };
        for (subject, schema) in Vec::from_iter(self.unnumbered.extract_if(.., is_needed)) {
            self.register(&subject, &schema, None);
        }

        let found = |id: &u32| {
            Some(SchemaAnswer::Found { id: Some(*id), schema: StoredSchema(self.by_id.get(id)?.clone()) })
        };
        match request {
            SchemaRequest::Latest { subject } => {
                self.latest.get(subject).and_then(found).unwrap_or(SchemaAnswer::Missing)
            }
            SchemaRequest::ById { id, .. } => found(id).unwrap_or(SchemaAnswer::Missing),
            SchemaRequest::Register { subject, schema } => {
                SchemaAnswer::Registered { id: self.register(subject, &schema.0, None) }
            }
            SchemaRequest::LookUp { .. } => unreachable!("only ASSERT SCHEMA asks this"),
            SchemaRequest::Delete { subject } => {
                self.latest.remove(subject).map_or(SchemaAnswer::Missing, |_| SchemaAnswer::Deleted)
            }
        }
    }

    /// Writes a case's key or value with the latest schema of its subject, or without a prefix with the subject's own.
    pub fn encode(&self, spec: Json, subject: &Subject, has_prefix: bool) -> Result<Vec<u8>, String> {
        let latest = self.latest.get(&subject.name).filter(|_| has_prefix);
        let (id, schema) = latest.map_or((0, subject.schema()), |id| (*id, &self.by_id[id]));
        let message =
            if let Shape::Record { name, .. } = subject.shape() { Some(name.as_str()) } else { None };
        let codec = Codec::new(schema, id, message)
            .or_else(|_| Codec::new(schema, id, None))
            .map_err(|it| it.to_string())?;

        let shape = codec.shape().map_err(|error| error.to_string())?;
        let datum = to_datum(spec, &shape).ok_or_else(|| format!("{} does not fit {shape:?}", spec.0))?;
        let mut bytes = Vec::new();
        codec
            .encode_datum(&datum, &mut bytes)
            .map_err(|error| format!("cannot write {}: {error}", spec.0))?;
        Ok(bytes.split_off(if has_prefix { 0 } else { NO_PREFIX.len() }))
    }

    /// Reads a record with the schema that it names, or without a prefix with the subject's own.
    pub fn decode(&self, bytes: &[u8], subject: &Subject, has_prefix: bool) -> Option<Tree> {
        let bytes = [if has_prefix { &[][..] } else { &NO_PREFIX }, bytes].concat();
        let frame = Frame::read(&bytes, None).ok()?;
        let schema = if has_prefix { self.known.schema(frame.id)? } else { subject.schema() };
        let unit =
            |unit: TimeUnit| if schema.schema_type() == SchemaType::Avro { unit } else { TimeUnit::Millis };
        Some(to_tree(&frame.decode(schema).ok()?, &frame.shape(schema).ok()?, &unit))
    }

    fn register(&mut self, subject: &str, schema: &Schema, id: Option<u32>) -> u32 {
        let same =
            self.by_id.iter().find(|(_, known)| known.canonical() == schema.canonical()).map(|(id, _)| *id);
        let id = id.or(same).unwrap_or_else(|| self.by_id.keys().last().map_or(1, |last| last + 1));
        self.by_id.insert(id, schema.clone());
        self.known.insert(id.into(), Ok(schema.clone()));
        self.latest.insert(subject.into(), id);
        id
    }
}

fn parse(schema_type: SchemaType, text: Json, references: &[(String, Schema)]) -> Result<Schema, String> {
    let text = if schema_type == SchemaType::Protobuf { text.text() } else { text.0.into() };
    Schema::parse(schema_type, &text, references).map_err(|error| format!("the case's schema: {error}"))
}

/// Reads a value as the cases spell it: names in any case, times as numbers, and a union as an object.
fn to_datum(spec: Json, shape: &Shape) -> Option<Datum> {
    let text = spec.text();
    let members = || Some(json::members(spec.0)?.into_iter().map(|(name, value)| (name, Json(value))));
    let nanos = |unit: &TimeUnit| {
        text.parse::<i64>().ok()?.checked_mul(if *unit == TimeUnit::Nanos { 1_000_000 } else { unit.nanos() })
    };
    Some(match shape.required() {
        _ if spec.is_null() => Datum::Null,
        Shape::Bool => Datum::Bool(text.eq_ignore_ascii_case("true")),
        Shape::Float => Datum::Float(text.parse().ok()?),
        Shape::Double => Datum::Double(text.parse().ok()?),
        Shape::Text | Shape::Enum(_) => Datum::Text(text),
        Shape::Bytes => Datum::Bytes(BASE64_STANDARD.decode(text).ok()?),
        Shape::Decimal { .. } => {
            let number = Decimal::parse(&text)?;
            Datum::Decimal {
                unscaled: number.to_string().replace('.', "").parse().ok()?,
                scale: number.scale().into(),
            }
        }
        Shape::Date => Datum::Date(text.parse().ok()?),
        Shape::Time(unit) => Datum::Time(nanos(unit)?),
        Shape::Timestamp(unit) => Datum::Timestamp(nanos(unit)?.into()),
        Shape::List(item) => Datum::List(
            json::elements(spec.0)?.into_iter().map(|it| to_datum(Json(it), item)).collect::<Option<_>>()?,
        ),
        Shape::Map(key, item) => {
            let entry = |(name, value)| {
                Some((to_datum(Json(&Tree::from(name).to_string()), key)?, to_datum(value, item)?))
            };
            Datum::Map(members()?.map(entry).collect::<Option<_>>()?)
        }
        Shape::Record { fields, .. } => {
            to_record(members()?.map(|(name, value)| (name.into(), value)).collect(), fields)?
        }
        Shape::Union(branches) => {
            let Some((name, value)) = members()?.find(|(_, value)| !value.is_null()) else {
                return Some(Datum::Null);
            };
            let (branch, shape) =
                branches.iter().find(|(branch, _)| simple_name(branch).eq_ignore_ascii_case(&name))?;
            Datum::Union(branch.clone(), Box::new(to_datum(value, shape)?))
        }
        Shape::Any => Datum::from_json(&serde_json::from_str(spec.0).ok()?),
        _ => Datum::Int(text.parse().ok()?),
    })
}

fn to_record(members: Vec<(String, Json)>, fields: &[Field]) -> Option<Datum> {
    let mut record = Vec::new();
    for field in fields {
        let group = oneof_name(field, fields)
            .and_then(|name| members.iter().find(|it| it.0.eq_ignore_ascii_case(&name)));
        let nested = group.and_then(|(_, group)| json::members(group.0)).unwrap_or_default();
        let nested = nested.iter().map(|(name, value)| (&**name, Json(value)));
        let mut all = members.iter().map(|(name, value)| (name.as_str(), *value)).chain(nested);

        let exact = all.clone().find(|(name, _)| **name == *field.name);
        match exact
            .or_else(|| all.find(|(name, _)| name.eq_ignore_ascii_case(&field.name)))
            .filter(|it| !it.1.is_null())
        {
            Some((_, value)) => record.push((field.name.clone(), to_datum(value, &field.shape)?)),
            None if matches!(field.shape, Shape::Optional(_)) => {
                record.push((field.name.clone(), Datum::Null))
            }
            None => {}
        }
    }
    Some(Datum::Record(record))
}

fn to_tree(datum: &Datum, shape: &Shape, unit: &dyn Fn(TimeUnit) -> TimeUnit) -> Tree {
    match (datum, shape.required()) {
        (Datum::Date(days), _) => (*days).into(),
        (Datum::Time(nanos), Shape::Time(own)) => (nanos / unit(*own).nanos()).into(),
        (Datum::Timestamp(nanos), Shape::Timestamp(own)) => {
            ((nanos / i128::from(unit(*own).nanos())) as i64).into()
        }
        (Datum::List(items), Shape::List(shape)) => {
            items.iter().map(|item| to_tree(item, shape, unit)).collect()
        }
        (Datum::Map(entries), Shape::Map(_, shape)) => entries
            .iter()
            .map(|(key, value)| (Json(&key.to_json()).text(), to_tree(value, shape, unit)))
            .collect(),
        (Datum::Union(branch, inner), Shape::Union(branches)) => {
            let member = |name, shape| if name == branch { to_tree(inner, shape, unit) } else { Tree::Null };
            branches.iter().map(|(name, shape)| (simple_name(name), member(name, shape))).collect()
        }
        (Datum::Record(values), Shape::Record { fields, .. }) => {
            let mut record = Tree::Object(Default::default());
            for ((name, value), field) in values.iter().zip(fields) {
                let parent = match oneof_name(field, fields) {
                    Some(oneof) => &mut record[oneof],
                    None => &mut record,
                };
                parent[&**name] = to_tree(value, &field.shape, unit);
            }
            record
        }
        _ => serde_json::from_str(&datum.to_json()).unwrap_or_default(),
    }
}

fn oneof_name(field: &Field, fields: &[Field]) -> Option<String> {
    let mut all = Vec::from_iter(fields.iter().filter_map(|field| field.oneof.as_ref()));
    all.dedup();
    let name = field.oneof.as_ref()?;
    Some(format!("{name}_{}", all.iter().position(|other| *other == name)?))
}

fn simple_name(branch: &str) -> &str {
    branch.rsplit('.').next().unwrap_or(branch)
}
