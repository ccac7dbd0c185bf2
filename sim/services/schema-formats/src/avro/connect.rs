//! Writes a [`Shape`] as an Avro schema, in the way of Kafka Connect's converter.

use trial_java::json::Json;
use trial_sorted::{SortedMap, SortedSet};

use crate::{Datum, Field, SchemaError, Shape, TimeUnit};

const DEFAULT_NAME: &str = "io.confluent.connect.avro.ConnectDefault";
/// Connect's precision for a decimal that states none.
const DEFAULT_PRECISION: u32 = 64;

pub(crate) fn schema_of(shape: &Shape) -> Result<Json, SchemaError> {
    Writer::default().schema(shape, DEFAULT_NAME)
}

#[derive(Default)]
struct Writer<'a> {
    /// The records that came with a name.
    given: SortedMap<&'a str, &'a Shape>,
    taken: SortedSet<String>,
}

impl<'a> Writer<'a> {
    /// `place` is the name for a type that needs one and has none.
    fn schema(&mut self, shape: &'a Shape, place: &str) -> Result<Json, SchemaError> {
        let typed = |name: &str| Json::object([("type", name.into())]);
        let connect = |base: &str, name: &str, logical: &str| {
            let name = format!("org.apache.kafka.connect.data.{name}");
            typed(base)
                .with("connect.version", Json::number(1))
                .with("connect.name", &*name)
                .with("logicalType", logical)
        };

        Ok(match shape {
            Shape::Null => "null".into(),
            Shape::Any => return Err(SchemaError::invalid(place, "Avro has no type for any value")),
            Shape::Bool => "boolean".into(),
            Shape::Int8 => typed("int").with("connect.type", "int8"),
            Shape::Int16 => typed("int").with("connect.type", "int16"),
            Shape::Int32 => "int".into(),
            Shape::Int64 | Shape::UInt32 | Shape::UInt64 => "long".into(),
            Shape::Float => "float".into(),
            Shape::Double => "double".into(),
            Shape::Text => "string".into(),
            Shape::Bytes => "bytes".into(),
            Shape::Enum(symbols) => {
                let symbols = symbols.iter().map(|symbol| symbol.as_str().into()).collect();
                typed("enum").with("name", &*self.free_name(place)).with("symbols", Json::Array(symbols))
            }
            Shape::Decimal { precision, scale } => {
                decimal(precision.unwrap_or(DEFAULT_PRECISION), scale.unwrap_or(0))
            }
            Shape::Date => connect("int", "Date", "date"),
            Shape::Time(TimeUnit::Millis) => connect("int", "Time", "time-millis"),
            Shape::Time(_) => typed("long").with("logicalType", "time-micros"),
            Shape::Timestamp(TimeUnit::Millis) => connect("long", "Timestamp", "timestamp-millis"),
            Shape::Timestamp(TimeUnit::Micros) => typed("long").with("logicalType", "timestamp-micros"),
            Shape::Timestamp(TimeUnit::Nanos) => typed("long").with("logicalType", "timestamp-nanos"),
            Shape::List(items) => typed("array").with("items", self.schema(items, place)?),
            Shape::Map(keys, values) if **keys == Shape::Text => {
                typed("map").with("values", self.schema(values, place)?)
            }
            Shape::Map(keys, values) => typed("array").with("items", self.entry(keys, values, place)?),
            Shape::Record { name, .. } if self.given.get(name.as_str()) == Some(&shape) => {
                name.as_str().into()
            }
            Shape::Record { name, fields } => {
                if !name.is_empty() {
                    self.given.entry(name).or_insert(shape);
                }
                self.record(if name.is_empty() { place } else { name }, fields)?
            }
            Shape::Union(branches) => Json::Array(
                branches.iter().map(|(_, shape)| self.schema(shape, place)).collect::<Result<_, _>>()?,
            ),
            Shape::Optional(inner) => match self.schema(inner.required(), place)? {
                Json::Array(branches) => Json::Array(["null".into()].into_iter().chain(branches).collect()),
                only => Json::Array(vec!["null".into(), only]),
            },
            Shape::Recursive(name) => name.as_str().into(),
        })
    }

    fn record(&mut self, name: &str, fields: &'a [Field]) -> Result<Json, SchemaError> {
        let name = self.free_name(name);
        let fields = fields.iter().map(|own| {
            let schema = self.schema(&own.shape, &format!("{name}_{}", own.name))?;
            Ok(field(&own.name, &own.shape, schema, own.default.as_ref()))
        });

        let fields = Json::Array(fields.collect::<Result<_, SchemaError>>()?);
        let record =
            Json::object([("type", "record".into()), ("name", name.as_str().into()), ("fields", fields)]);
        Ok(record.with("connect.name", &*name))
    }

    fn entry(&mut self, keys: &'a Shape, values: &'a Shape, place: &str) -> Result<Json, SchemaError> {
        let name = self.free_name(place);
        let key = field("key", keys, self.schema(keys, &format!("{name}_MapKey"))?, None);
        let value = field("value", values, self.schema(values, &format!("{name}_MapValue"))?, None);

        let record = Json::object([("type", "record".into()), ("name", name.as_str().into())]);
        Ok(record.with("fields", Json::Array(vec![key, value])).with("connect.internal.type", "MapEntry"))
    }

    fn free_name(&mut self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        while !self.taken.insert(name.clone()) {
            name = format!("{name}_{}", self.taken.len());
        }
        name
    }
}

fn field(name: &str, shape: &Shape, schema: Json, default: Option<&Datum>) -> Json {
    let field = Json::object([("name", name.into()), ("type", schema)]);
    match (shape, default) {
        (Shape::Optional(_), _) => field.with("default", Json::Null),
        // Only these are the same in plain JSON and in Avro's.
        (
            _,
            Some(
                default @ (Datum::Bool(_)
                | Datum::Int(_)
                | Datum::Float(_)
                | Datum::Double(_)
                | Datum::Text(_)),
            ),
        ) => field.with("default", default.plain()),
        _ => field,
    }
}

fn decimal(precision: u32, scale: u32) -> Json {
    let parameters = Json::object([
        ("scale", Json::String(scale.to_string())),
        ("connect.decimal.precision", Json::String(precision.to_string())),
    ]);
    Json::object([
        ("type", "bytes".into()),
        ("scale", Json::number(scale)),
        ("precision", Json::number(precision)),
        ("connect.version", Json::number(1)),
        ("connect.parameters", parameters),
        ("connect.name", "org.apache.kafka.connect.data.Decimal".into()),
        ("logicalType", "decimal".into()),
    ])
}
