//! Turns the JSON in an outbox's payload into a struct, as `table.expand.json.payload` does.

use std::mem::discriminant;

use trial_java::json::Json;
use trial_schema_formats::{Datum, Field, Shape};

use super::object::Member;
use crate::ConnectError;

/// An array whose items have no common type. Such a payload stays a string.
struct MixedArray;

/// Replaces a string that holds a JSON object, and leaves any other value alone.
pub(super) fn expand(payload: &mut Member, keeps_nulls: bool) -> Result<(), ConnectError> {
    let Datum::Text(text) = &payload.value else { return Ok(()) };
    let Some(json) = Json::parse(text).ok().filter(|_| text.starts_with(['{', '['])) else { return Ok(()) };
    let Ok(Some(shape)) = shape_of(&payload.field.name, &json, keeps_nulls) else { return Ok(()) };

    // The original then writes the string under the new schema, which no converter takes.
    let value = json.as_object().and_then(|_| datum_of(&json, &shape));
    payload.value = value.ok_or_else(|| {
        ConnectError::data(
            "the payload cannot be expanded: it is an array, or has one whose objects disagree",
        )
    })?;
    payload.field.shape = shape;
    Ok(())
}

/// Returns `None` for a value that is left out, since it shows no type.
fn shape_of(name: &str, json: &Json, keeps_nulls: bool) -> Result<Option<Shape>, MixedArray> {
    let shape = match json {
        Json::Null if keeps_nulls => Shape::Bytes,
        Json::Null => return Ok(None),
        Json::Bool(_) => Shape::Bool,
        Json::String(_) => Shape::Text,
        Json::Number(_) if json.as_number::<i32>().is_some() => Shape::Int32,
        Json::Number(_) if json.as_number::<i64>().is_some() => Shape::Int64,
        Json::Number(_) => Shape::Double,
        Json::Array(items) if items.is_empty() => return Ok(None),
        Json::Array(items) => Shape::List(Box::new(shape_of_items(name, items, keeps_nulls)?)),
        Json::Object(members) => {
            let mut fields = Vec::new();
            for (key, value) in members {
                let path = if name.is_empty() { key.clone() } else { format!("{name}.{key}") };
                fields.extend(shape_of(&path, value, keeps_nulls)?.map(|shape| Field::new(key, shape)));
            }
            Shape::Record { name: name.to_owned(), fields }
        }
    };
    Ok(Some(shape.optional()))
}

/// Objects get the fields of all of them. If they differ, the original no longer lets an item be null.
fn shape_of_items(name: &str, items: &[Json], keeps_nulls: bool) -> Result<Shape, MixedArray> {
    let mut present = items.iter().filter(|item| **item != Json::Null);
    let first = present.next().unwrap_or(&Json::Null);
    let name = if first.as_object().is_some() { name } else { "" };
    let mut shape = shape_of(name, first, keeps_nulls)?.ok_or(MixedArray)?.required().clone();
    let mut is_merged = false;

    for item in present {
        if discriminant(item) != discriminant(first) {
            return Err(MixedArray);
        }
        match (&mut shape, shape_of(name, item, keeps_nulls)?.as_ref().map(Shape::required)) {
            (Shape::Record { fields, .. }, Some(Shape::Record { fields: more, .. })) => {
                is_merged |= fields != more;
                merge(fields, more);
            }
            (Shape::List(_), _) => {}
            (own, other) if Some(&*own) != other => return Err(MixedArray),
            _ => {}
        }
    }
    Ok(if is_merged { shape } else { shape.optional() })
}

fn merge(fields: &mut Vec<Field>, more: &[Field]) {
    for field in more {
        match fields.iter_mut().find(|known| known.name == field.name) {
            // Bytes only stand for a null.
            Some(known) if *known.shape.required() == Shape::Bytes => known.clone_from(field),
            Some(_) => {}
            None => fields.push(field.clone()),
        }
    }
}

fn datum_of(json: &Json, shape: &Shape) -> Option<Datum> {
    Some(match (json, shape.required()) {
        (Json::Null, _) if matches!(shape, Shape::Optional(_)) => Datum::Null,
        (Json::Bool(flag), Shape::Bool) => Datum::Bool(*flag),
        (Json::String(text), Shape::Text) => Datum::Text(text.clone()),
        (_, Shape::Int32) => Datum::Int(json.as_number::<i32>()?.into()),
        (_, Shape::Int64) => Datum::Int(json.as_number()?),
        (_, Shape::Double) => Datum::Double(json.as_number()?),
        (Json::Array(items), Shape::List(shape)) => {
            Datum::List(items.iter().map(|item| datum_of(item, shape)).collect::<Option<_>>()?)
        }
        (Json::Object(members), Shape::Record { fields, .. }) => {
            let values = fields.iter().map(|field| {
                let value = members.get(&*field.name).unwrap_or(&Json::Null);
                Some((field.name.clone(), datum_of(value, &field.shape)?))
            });
            Datum::Record(values.collect::<Option<_>>()?)
        }
        _ => return None,
    })
}
