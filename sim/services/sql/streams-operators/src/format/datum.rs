//! Converts between SQL's values and those of a schema, by the rules of ksqlDB and Kafka Connect.
//!
//! A field fills the column of exactly its name, or else that of its name in upper case. A union is a struct with one
//! field per branch, and so is a Protobuf `oneof`.

use std::sync::Arc;

use trial_schema_formats::{Datum, Field, Shape, TimeUnit};

use super::json::is_upper_case_of;
use super::{DecodeError, scalar};
use crate::value::{Decimal, Rounding, RowColumn, Type, Value};

const NANOS_PER_MS: i64 = 1_000_000;

/// Returns the name of the struct field for a union's branch.
pub fn branch_field(branch: &str) -> &str {
    branch.rsplit('.').next().unwrap_or(branch)
}

/// Finds the field that a column stands for.
pub fn field_of<'a>(column: &str, fields: &'a [Field]) -> Option<&'a Field> {
    let exact = fields.iter().find(|field| *field.name == *column);
    exact.or_else(|| fields.iter().find(|field| is_upper_case_of(column, &field.name)))
}

/// Tells whether a column stands for a `oneof`, whose name it has with a number after it.
pub fn is_oneof(column: &RowColumn) -> bool {
    let is_numbered = column.name.rsplit_once('_').is_some_and(|(_, number)| number.parse::<u16>().is_ok());
    is_numbered && matches!(column.ty, Type::Struct(_))
}

pub(super) fn is_json_union(ty: &Type) -> bool {
    ty.fields().iter().any(|field| field.name.eq_ignore_ascii_case("connect_union_field_0"))
}

fn is_named(column: &str, field: &str) -> bool {
    column == field || is_upper_case_of(column, field)
}

/// Converts a decoded value. With its `shape`, times keep their unit and a `long` is no `INT`.
pub(super) fn to_value(datum: &Datum, shape: Option<&Shape>, ty: &Type) -> Result<Value, DecodeError> {
    let shape = shape.map(Shape::required);
    let value = match (datum, ty) {
        (Datum::Null, _) => Some(Value::Null),
        (Datum::Record(fields), Type::Struct(columns)) => Some(to_row(fields, shape, columns)?),
        (Datum::Union(branch, inner), _) => Some(from_branch(branch, inner, shape, ty)?),
        (Datum::List(items), Type::Array(item)) => {
            let shape = if let Some(Shape::List(shape)) = shape { Some(&**shape) } else { None };
            Some(Value::Array(items.iter().map(|it| to_value(it, shape, item)).collect::<Result<_, _>>()?))
        }
        (Datum::Map(entries), Type::Map(key, item)) => {
            let shape = if let Some(Shape::Map(_, shape)) = shape { Some(&**shape) } else { None };
            let entry = |(k, v): &(Datum, Datum)| Ok((to_value(k, None, key)?, to_value(v, shape, item)?));
            Some(Value::map(entries.iter().map(entry).collect::<Result<_, DecodeError>>()?))
        }
        // A field that may hold any JSON is a STRING.
        (Datum::Record(_) | Datum::List(_) | Datum::Map(_), Type::String)
            if shape.is_none_or(|it| *it == Shape::Any) =>
        {
            Some(datum.to_json().into())
        }
        _ => to_scalar(datum, shape, ty),
    };
    value.ok_or_else(|| DecodeError::mismatch(ty, &datum.to_json()))
}

fn to_row(
    fields: &[(Arc<str>, Datum)],
    shape: Option<&Shape>,
    columns: &[RowColumn],
) -> Result<Value, DecodeError> {
    let shapes = if let Some(Shape::Record { fields, .. }) = shape { &fields[..] } else { &[] };
    let mut row = Value::row(columns.iter().map(|_| Value::Null));
    for (index, (value, column)) in row.items_mut().iter_mut().zip(columns).enumerate() {
        // Most columns are at the place of their field.
        let in_place = fields.get(index).filter(|(name, _)| is_named(&column.name, name)).map(|_| index);
        let found = in_place
            .or_else(|| fields.iter().position(|(name, _)| **name == *column.name))
            .or_else(|| fields.iter().position(|(name, _)| is_upper_case_of(&column.name, name)));

        if let Some(at) = found {
            let converted = to_value(&fields[at].1, shapes.get(at).map(|field| &field.shape), &column.ty);
            *value = converted.map_err(|error| error.in_field(&column.name))?;
        } else if shape.is_none() && is_oneof(column) {
            let members = to_row(fields, None, column.ty.fields())?;
            *value = Some(members).filter(|members| !members.items().iter().all(Value::is_null)).into();
        }
    }
    Ok(row)
}

fn from_branch(branch: &str, datum: &Datum, union: Option<&Shape>, ty: &Type) -> Result<Value, DecodeError> {
    let branches = if let Some(Shape::Union(branches)) = union { &branches[..] } else { &[] };
    let shape = branches.iter().find(|(name, _)| **name == *branch).map(|(_, shape)| shape);
    let Type::Struct(columns) = ty else { return to_value(datum, shape, ty) };

    let member = |column: &RowColumn| match is_named(&column.name, branch_field(branch)) {
        true => to_value(datum, shape, &column.ty).map_err(|error| error.in_field(&column.name)),
        false => Ok(Value::Null),
    };
    Ok(Value::Struct(columns.iter().map(member).collect::<Result<_, _>>()?))
}

fn to_scalar(datum: &Datum, shape: Option<&Shape>, ty: &Type) -> Option<Value> {
    let unit = match shape {
        Some(Shape::Time(unit) | Shape::Timestamp(unit)) if !matches!(ty, Type::Time | Type::Timestamp) => {
            *unit
        }
        _ => TimeUnit::Millis,
    };
    let integer = |n: i64| match ty {
        Type::String => Some(n.to_string().into()),
        Type::Int if shape == Some(&Shape::Int64) => None,
        Type::Int => n.try_into().ok().map(Value::Int),
        _ => scalar::from_integer(n, ty),
    };

    match (datum, ty) {
        (Datum::Int(n), Type::Double) if shape.is_none() => Some(Value::Double(*n as f64)),
        (Datum::Int(n), _) => integer(*n),
        (Datum::UInt(n), _) => integer(n.cast_signed()),
        (Datum::Date(days), _) => integer((*days).into()),
        (Datum::Time(nanos), _) => integer(nanos / unit.nanos()),
        (Datum::Timestamp(nanos), _) => integer(nanos.div_euclid(unit.nanos().into()).try_into().ok()?),
        (Datum::Bool(truth), Type::Boolean) => Some((*truth).into()),
        (Datum::Bool(truth), Type::String) => Some(truth.to_string().into()),
        (Datum::Float(x), Type::Double) => Some(f64::from(*x).into()),
        (Datum::Float(x), Type::String) => {
            Some(Value::Double(x.to_string().parse().ok()?).to_string().into())
        }
        (Datum::Double(x), Type::Double) => Some((*x).into()),
        (Datum::Double(x), Type::String) => Some(Value::Double(*x).to_string().into()),
        (Datum::Text(text), Type::String) => Some(text.as_str().into()),
        (Datum::Bytes(bytes), Type::Bytes) => Some(bytes.as_slice().into()),
        (Datum::Decimal { unscaled, scale: given }, &Type::Decimal { precision, scale }) => {
            let number = Decimal::from_wide(unscaled.clone(), (*given).try_into().ok()?)?;
            number.fit(precision, scale, Rounding::Exact).map(Value::from)
        }
        _ => None,
    }
}

/// Converts a value for a schema of this shape. The schema's codec finds what still does not fit.
pub(super) fn from_value(value: &Value, ty: &Type, shape: &Shape) -> Result<Datum, String> {
    Ok(match (value, shape.required()) {
        (Value::Null, _) => Datum::Null,
        (Value::Struct(_), Shape::Record { fields, .. }) => {
            let mut record = Vec::with_capacity(fields.len());
            push_fields(value, ty, fields, &mut record)?;
            fill_with_nulls(fields, &mut record);
            Datum::Record(record)
        }
        (Value::Struct(members), Shape::Union(branches)) => {
            let mut given = members.iter().zip(ty.fields()).filter(|(member, _)| !member.is_null());
            let Some((member, column)) = given.next() else { return Ok(Datum::Null) };
            let branch = branches.iter().find(|(name, _)| is_named(&column.name, branch_field(name)));
            let (Some((name, shape)), None) = (branch, given.next()) else {
                return Err(format!("{value} must set exactly one branch of its union"));
            };
            Datum::Union(name.clone(), Box::new(from_value(member, &column.ty, shape)?))
        }

        (Value::Array(items), Shape::List(shape)) => Datum::List(
            items.iter().map(|item| from_value(item, ty.item(), shape)).collect::<Result<_, _>>()?,
        ),
        (Value::Map(entries), Shape::Map(key, shape)) => {
            let entry = |(k, v): &(Value, Value)| Ok((from_key(k, key)?, from_value(v, ty.item(), shape)?));
            Datum::Map(entries.iter().map(entry).collect::<Result<_, String>>()?)
        }
        (Value::Struct(_) | Value::Array(_) | Value::Map(_), _) => {
            return Err(format!("the schema has no place for {ty}"));
        }

        (Value::Boolean(truth), _) => Datum::Bool(*truth),
        (Value::Int(n), _) => Datum::Int((*n).into()),
        (Value::BigInt(n), Shape::Timestamp(unit)) => {
            Datum::Timestamp(i128::from(*n) * i128::from(unit.nanos()))
        }
        (Value::BigInt(n), Shape::Time(unit)) => Datum::Time(n.saturating_mul(unit.nanos())),
        (Value::BigInt(n), Shape::UInt64) if *n < 0 => Datum::UInt(n.cast_unsigned()),
        (Value::BigInt(n), _) => Datum::Int(*n),
        (Value::Double(x), Shape::Float) => Datum::Float(*x as f32),
        (Value::Double(x), _) => Datum::Double(*x),
        (Value::Decimal(number), _) => {
            Datum::Decimal { unscaled: number.wide(), scale: number.scale().into() }
        }
        (Value::String(text), Shape::Any) => match serde_json::from_str::<serde_json::Value>(text) {
            Ok(json) if json.is_object() || json.is_array() => Datum::from_json(&json),
            _ => Datum::Text(text.to_string()),
        },
        (Value::String(text), _) => Datum::Text(text.to_string()),
        (Value::Bytes(bytes), _) => Datum::Bytes(bytes.to_vec()),
        (Value::Timestamp(ms), _) => Datum::Timestamp(i128::from(*ms) * i128::from(NANOS_PER_MS)),
        (Value::Date(days), _) => Datum::Date(*days),
        (Value::Time(ms), _) => Datum::Time(i64::from(*ms) * NANOS_PER_MS),
    })
}

/// Adds a struct's members. A null that the schema does not allow is left out, so that the field's default applies.
fn push_fields(
    row: &Value,
    ty: &Type,
    fields: &[Field],
    record: &mut Vec<(Arc<str>, Datum)>,
) -> Result<(), String> {
    for (index, (value, column)) in row.items().iter().zip(ty.fields()).enumerate() {
        let in_place = fields.get(index).filter(|field| *field.name == *column.name);
        match in_place.or_else(|| field_of(&column.name, fields)) {
            Some(field) if value.is_null() && !matches!(field.shape, Shape::Optional(_)) => {}
            Some(field) => record.push((field.name.clone(), from_value(value, &column.ty, &field.shape)?)),
            None if is_oneof(column) => push_fields(value, &column.ty, fields, record)?,
            None => return Err(format!("the schema has no field `{}`", column.name)),
        }
    }
    Ok(())
}

/// Adds the optional fields that have neither a column nor a default.
fn fill_with_nulls(fields: &[Field], record: &mut Vec<(Arc<str>, Datum)>) {
    if record.len() == fields.len() {
        return;
    }
    for field in
        fields.iter().filter(|field| field.default.is_none() && matches!(field.shape, Shape::Optional(_)))
    {
        if record.iter().all(|(name, _)| *name != field.name) {
            record.push((field.name.clone(), Datum::Null));
        }
    }
}

/// Converts a map's key, which SQL has as text even where the schema has a number or a boolean.
fn from_key(key: &Value, shape: &Shape) -> Result<Datum, String> {
    let parsed = match (key.as_str(), shape.required()) {
        (Some(text), Shape::Bool) => text.parse().ok().map(Datum::Bool),
        (Some(_), Shape::Text | Shape::Enum(_)) | (None, _) => None,
        (Some(text), _) => text.parse().ok().map(Datum::Int),
    };
    parsed.map_or_else(|| from_value(key, &Type::Null, shape), Ok)
}
