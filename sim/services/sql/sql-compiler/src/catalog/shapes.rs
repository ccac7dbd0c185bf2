//! Converts between SQL's types and the shapes of schemas, as ksqlDB does through Kafka Connect.
//!
//! A key from the registry is one column, `ROWKEY`; in Protobuf it is the message's only field. A value that is no
//! record is `ROWVAL`, and needs `WRAP_SINGLE_VALUE=false`. An enum is a `STRING`, and a union a `STRUCT` with a field
//! per branch. A `oneof` named `size` is the `STRUCT` `SIZE_0`. Avro's times in microseconds are `BIGINT`. A field that
//! holds its own record type is left out. One that may hold any JSON, such as Protobuf's `Struct`, is a `STRING` with
//! that JSON; an object without `properties` is an empty `STRUCT`. A `uint64` above the largest `BIGINT` reads as a
//! negative number.

use trial_schema_formats::{Field, Shape, TimeUnit};
use trial_streams_operators::format::branch_field;
use trial_streams_operators::{Decimal, Format, RowColumn, Type};

/// Kafka Connect's precision for a decimal whose schema gives none.
const DEFAULT_PRECISION: u32 = 64;

/// Describes values of `ty`, with all their parts optional. The outermost record gets `name`.
pub fn shape_of(ty: &Type, format: Format, name: &str) -> Shape {
    let part = |ty: &Type, name: &str| shape_of(ty, format, name).optional();
    match ty {
        Type::Null => Shape::Null,
        Type::Boolean => Shape::Bool,
        Type::Int => Shape::Int32,
        Type::BigInt => Shape::Int64,
        Type::Double => Shape::Double,
        &Type::Decimal { precision, scale } => {
            Shape::Decimal { precision: Some(precision.into()), scale: Some(scale.into()) }
        }
        Type::String => Shape::Text,
        Type::Bytes => Shape::Bytes,
        Type::Timestamp => Shape::Timestamp(TimeUnit::Millis),
        Type::Date => Shape::Date,
        Type::Time => Shape::Time(TimeUnit::Millis),
        Type::Array(item) => Shape::List(Box::new(part(item, name))),
        // Optional keys would turn a JSON object into a list of entries.
        Type::Map(_, value) if format == Format::JsonSr => {
            Shape::Map(Box::new(Shape::Text), Box::new(part(value, "")))
        }
        Type::Map(key, value) => Shape::Map(Box::new(part(key, "")), Box::new(part(value, ""))),
        Type::Struct(columns) => Shape::Record {
            name: name.into(),
            fields: columns.iter().map(|column| Field::new(&column.name, part(&column.ty, ""))).collect(),
        },
    }
}

/// Finds the types for a schema's shapes.
#[derive(Clone, Copy)]
pub struct Inference {
    pub format: Format,
    /// Names keep their case, instead of becoming upper case.
    pub keeps_case: bool,
}

impl Inference {
    /// Returns `None` if SQL has no such type. A record leaves such fields out.
    pub fn type_of(self, shape: &Shape) -> Option<Type> {
        Some(match shape {
            Shape::Null | Shape::Recursive(_) => return None,
            Shape::Optional(shape) => return self.type_of(shape),
            Shape::Bool => Type::Boolean,
            Shape::Int8 | Shape::Int16 | Shape::Int32 => Type::Int,
            Shape::Int64 | Shape::UInt32 | Shape::UInt64 => Type::BigInt,
            Shape::Float | Shape::Double => Type::Double,
            Shape::Text | Shape::Enum(_) | Shape::Any => Type::String,
            Shape::Bytes => Type::Bytes,
            &Shape::Decimal { precision, scale } => {
                let precision = u8::try_from(precision.unwrap_or(DEFAULT_PRECISION)).ok()?;
                let scale = u8::try_from(scale.unwrap_or(0)).ok()?;
                (precision <= Decimal::DIGITS_MAX && scale <= precision)
                    .then_some(Type::Decimal { precision, scale })?
            }
            // Kafka Connect knows Avro's times only in milliseconds.
            Shape::Time(unit) | Shape::Timestamp(unit)
                if self.format == Format::Avro && *unit != TimeUnit::Millis =>
            {
                Type::BigInt
            }
            Shape::Date => Type::Date,
            Shape::Time(_) => Type::Time,
            Shape::Timestamp(_) => Type::Timestamp,
            Shape::List(item) => self.type_of(item)?.array(),
            Shape::Map(key, value) => {
                self.type_of(key)
                    .filter(|key| matches!(key, Type::String | Type::Int | Type::BigInt | Type::Boolean))?;
                Type::String.map_to(self.type_of(value)?)
            }
            Shape::Record { fields, .. } => Type::Struct(self.columns(fields).into()),
            Shape::Union(branches) => Type::Struct(
                branches.iter().filter_map(|(name, shape)| self.column(branch_field(name), shape)).collect(),
            ),
        })
    }

    /// Lists a record's columns: first a struct for each `oneof`, then the other fields.
    fn columns(self, fields: &[Field]) -> Vec<RowColumn> {
        let column = |field: &Field| self.column(&field.name, &field.shape);
        let mut oneofs = Vec::from_iter(fields.iter().filter_map(|field| field.oneof.as_ref()));
        oneofs.dedup();

        let structs = oneofs.into_iter().enumerate().map(|(index, oneof)| {
            let members = fields.iter().filter(|field| field.oneof.as_ref() == Some(oneof));
            RowColumn::new(
                self.name(&format!("{oneof}_{index}")),
                Type::Struct(members.filter_map(column).collect()),
            )
        });
        structs.chain(fields.iter().filter(|field| field.oneof.is_none()).filter_map(column)).collect()
    }

    fn column(self, name: &str, shape: &Shape) -> Option<RowColumn> {
        Some(RowColumn::new(self.name(name), self.type_of(shape)?))
    }

    fn name(self, name: &str) -> String {
        if self.keeps_case { name.into() } else { name.to_uppercase() }
    }
}

/// Tells whether a schema whose inferred type is `schema` has a place for every part of `ty`.
pub fn fits(ty: &Type, schema: &Type) -> bool {
    match (ty, schema) {
        (Type::Struct(columns), Type::Struct(fields)) => columns.iter().all(|column| {
            let is_named =
                |field: &RowColumn| field.name == column.name || field.name.to_uppercase() == column.name;
            fields.iter().any(|field| is_named(field) && fits(&column.ty, &field.ty))
        }),
        (Type::Array(item), Type::Array(place)) | (Type::Map(_, item), Type::Map(_, place)) => {
            fits(item, place)
        }
        (Type::Int, Type::BigInt) | (Type::Decimal { .. }, Type::Decimal { .. }) => true,
        _ => ty == schema,
    }
}
