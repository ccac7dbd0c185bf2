//! `Cast`, which gives fields or a whole value another primitive type.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use trial_schema_formats::{Datum, Shape};

use super::object::{Member, Object};
use super::{Apply, Side};
use crate::convert::java_text;
use crate::{ConnectError, Data, Settings};

const TYPES: [(&str, Shape); 8] = [
    ("int8", Shape::Int8),
    ("int16", Shape::Int16),
    ("int32", Shape::Int32),
    ("int64", Shape::Int64),
    ("float32", Shape::Float),
    ("float64", Shape::Double),
    ("boolean", Shape::Bool),
    ("string", Shape::Text),
];

pub(super) fn cast(settings: &mut Settings<'_>, side: Side) -> Apply {
    let casts = read_spec(settings);

    side.replacing(move |data| {
        if let [(None, target)] = &casts[..] {
            let (shape, value) = data.into_parts();
            let mut whole = Member::new("", shape.as_deref().cloned().unwrap_or(Shape::Any), value);
            return cast_member(&mut whole, target).map(|()| whole.into_data());
        }

        let mut object = Object::open(data, "cast types")?;
        for member in &mut object.members {
            if let Some((_, target)) =
                casts.iter().find(|(name, _)| name.as_deref() == Some(&member.field.name))
            {
                cast_member(member, target)?;
            }
        }
        Ok(object.close())
    })
}

/// Reads each field with its type. A type for the whole value has no field.
fn read_spec(settings: &mut Settings<'_>) -> Vec<(Option<String>, Shape)> {
    let mut casts = Vec::new();
    for item in settings.required_list("spec") {
        let (name, type_name) =
            item.split_once(':').map_or((None, &*item), |(name, rest)| (Some(name.trim()), rest));
        match TYPES.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(type_name.trim())) {
            Some((_, shape)) => casts.push((name.map(str::to_owned), shape)),
            None => {
                let known = TYPES.map(|(name, _)| name).join(", ");
                settings.invalid(
                    "spec",
                    format!("Invalid type found in casting spec: {type_name:.100}; use {known}"),
                );
            }
        }
    }

    if casts.len() > 1 && casts.iter().any(|(name, _)| name.is_none()) {
        settings.invalid("spec", "Give one type for the whole value, or a field for each type");
    }
    casts
}

fn cast_member(member: &mut Member, target: &Shape) -> Result<(), ConnectError> {
    member.value = cast_value(&member.value, target)?;
    member.field.default =
        member.field.default.as_ref().map(|default| cast_value(default, target)).transpose()?;
    member.set_shape(target.clone());
    Ok(())
}

/// A value as Java's `Number` has it.
#[derive(Clone, Copy)]
enum Number {
    Whole(i64),
    Real(f64),
}

fn cast_value(value: &Datum, target: &Shape) -> Result<Datum, ConnectError> {
    let refusal = || {
        let found = Data::Schemaless(value.clone()).type_name();
        let target = match target {
            Shape::Int8 => "Int8",
            Shape::Int16 => "Int16",
            Shape::Int32 => "Int32",
            Shape::Int64 => "Int64",
            Shape::Float => "Float",
            Shape::Double => "Double",
            Shape::Bool => "Bool",
            Shape::Text => "Text",
            _ => unreachable!("a cast has one of TYPES"),
        };
        ConnectError::data(format!("Cast transformation does not support casting this {found} to {target}"))
    };

    let number = match (value, target) {
        (Datum::Null, _) => return Ok(Datum::Null),
        (Datum::List(_) | Datum::Map(_) | Datum::Record(_) | Datum::Union(..), _) => None,
        (Datum::Bytes(bytes), Shape::Text) => return Ok(Datum::Text(STANDARD.encode(bytes))),
        (_, Shape::Text) => return Ok(Datum::Text(java_text(value, false))),
        (Datum::Text(text), Shape::Bool) => return Ok(Datum::Bool(text.eq_ignore_ascii_case("true"))),
        (Datum::Text(text), Shape::Float | Shape::Double) => text.trim().parse().ok().map(Number::Real),
        (Datum::Text(text), _) => text.parse().ok().filter(|n| narrowed(*n, target) == *n).map(Number::Whole),
        (Datum::Bool(flag), _) => Some(Number::Whole((*flag).into())),
        (Datum::Int(number), _) => Some(Number::Whole(*number)),
        (Datum::UInt(number), _) => Some(Number::Whole(*number as i64)),
        (Datum::Float(number), _) => Some(Number::Real((*number).into())),
        (Datum::Double(number), _) => Some(Number::Real(*number)),
        (Datum::Decimal { .. }, _) => value.to_json().parse().ok().map(Number::Real),
        (Datum::Date(days), _) => Some(Number::Whole((*days).into())),
        (Datum::Time(nanos), _) => Some(Number::Whole(nanos / 1_000_000)),
        (Datum::Timestamp(nanos), _) => Some(Number::Whole(nanos.div_euclid(1_000_000) as i64)),
        (Datum::Bytes(_), _) => None,
    };

    let (whole, real) = match number.ok_or_else(refusal)? {
        Number::Whole(whole) => (whole, whole as f64),
        // Java saturates on the way to an int, and then cuts off bits.
        Number::Real(real) if *target != Shape::Int64 => ((real as i32).into(), real),
        Number::Real(real) => (real as i64, real),
    };
    Ok(match target {
        Shape::Bool => Datum::Bool(whole != 0),
        Shape::Float => Datum::Float(real as f32),
        Shape::Double => Datum::Double(real),
        _ => Datum::Int(narrowed(whole, target)),
    })
}

fn narrowed(number: i64, target: &Shape) -> i64 {
    match target {
        Shape::Int8 => (number as i8).into(),
        Shape::Int16 => (number as i16).into(),
        Shape::Int32 => (number as i32).into(),
        _ => number,
    }
}
