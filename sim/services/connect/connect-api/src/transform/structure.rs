//! Transforms that move values into and out of structs.

use std::sync::Arc;

use trial_schema_formats::{Datum, Shape};

use super::object::{Member, Object};
use super::{Apply, Side};
use crate::{ConnectError, Data, Settings};

pub(super) fn extract_field(settings: &mut Settings<'_>, side: Side) -> Apply {
    let field = settings.required("field");
    let is_nested = settings.choice("field.syntax.version", &[("V1", false), ("V2", true)]);
    let path = if is_nested { split_path(field) } else { vec![field.to_owned()] };

    Arc::new(move |record, _| {
        let data = side.of(record);
        for name in &path {
            if *data == Data::Null {
                break;
            }
            let is_null = data.is_null();
            let mut object = Object::open(std::mem::take(data), "field extraction")?;
            *data = match object.remove(name) {
                Some(member) if is_null => Data::Typed(Arc::new(member.field.shape.optional()), Datum::Null),
                Some(member) => member.into_data(),
                None if object.has_schema() => {
                    let class = "java.lang.IllegalArgumentException";
                    return Err(ConnectError::of_class(class, format!("Unknown field: {name}")));
                }
                None => Data::Null,
            };
        }
        Ok(true)
    })
}

/// Splits a path at the dots that are not between backticks (KIP-821).
fn split_path(path: &str) -> Vec<String> {
    let mut is_quoted = false;
    let steps = path.split(|c| {
        is_quoted ^= c == '`';
        c == '.' && !is_quoted
    });
    steps.map(|step| step.trim_matches('`').to_owned()).collect()
}

pub(super) fn hoist_field(settings: &mut Settings<'_>, side: Side) -> Apply {
    let name = settings.required("field").to_owned();

    Arc::new(move |record, _| {
        let (shape, value) = std::mem::take(side.of(record)).into_parts();
        let schema_name = shape.as_ref().map(|_| String::new());
        let member = Member::new(&name, shape.map_or(Shape::Any, Arc::unwrap_or_clone), value);
        *side.of(record) = Object { name: schema_name, is_optional: false, members: vec![member] }.close();
        Ok(true)
    })
}

pub(super) fn value_to_key(settings: &mut Settings<'_>, _: Side) -> Apply {
    const PURPOSE: &str = "copying fields from value to key";
    let names = settings.required_list("fields");

    Arc::new(move |record, _| {
        let value =
            Object::open(if record.value.is_null() { Data::Null } else { record.value.clone() }, PURPOSE)?;
        let mut key = Object {
            name: value.name.as_ref().map(|_| String::new()),
            is_optional: false,
            members: Vec::new(),
        };
        for name in &names {
            key.insert(match value.get(name) {
                Some(member) => member.clone(),
                None if value.has_schema() => {
                    return Err(ConnectError::data(format!("Field does not exist: {name}")));
                }
                None => Member::new(name, Shape::Any, Datum::Null),
            })?;
        }
        record.key = key.close();
        Ok(true)
    })
}

pub(super) fn flatten(settings: &mut Settings<'_>, side: Side) -> Apply {
    let delimiter = settings.text("delimiter", ".");

    side.replacing(move |data| {
        let mut object = Object::open(data, "flattening")?;
        let members = std::mem::take(&mut object.members);
        flatten_into(&mut object, members, &delimiter)?;
        Ok(object.close())
    })
}

fn flatten_into(flat: &mut Object, members: Vec<Member>, delimiter: &str) -> Result<(), ConnectError> {
    for member in members {
        match (member.field.shape.required(), &member.value) {
            (Shape::Record { .. }, _) | (Shape::Any, Datum::Record(_)) => {}
            (Shape::Map(..), _) => {
                let name = &member.field.name;
                return Err(ConnectError::data(format!(
                    "Flatten transformation does not support MAP for field {name}"
                )));
            }
            _ => {
                flat.insert(member)?;
                continue;
            }
        }

        let prefix = member.field.name.clone();
        let mut inner = Object::open(member.into_data(), "flattening")?;
        for Member { field, .. } in &mut inner.members {
            field.name = format!("{prefix}{delimiter}{}", field.name).into();
            if inner.is_optional {
                field.shape = field.shape.clone().optional();
            }
        }
        flatten_into(flat, inner.members, delimiter)?;
    }
    Ok(())
}

pub(super) fn set_schema_metadata(settings: &mut Settings<'_>, side: Side) -> Apply {
    let name = settings.optional("schema.name").map(str::to_owned);
    if settings.optional("schema.version").is_none() && name.is_none() {
        settings.error("schema.name", "Neither schema name nor version configured");
    }

    side.replacing(move |data| match (data.shape().map(|shape| shape.required()), &name) {
        (None, _) if !matches!(data, Data::Bytes(_)) => {
            Err(ConnectError::data("Schema required for [updating schema metadata]"))
        }
        (Some(Shape::Record { .. }), Some(_)) => {
            Ok(Object { name: name.clone(), ..Object::open(data, "updating schema metadata")? }.close())
        }
        _ => Ok(data),
    })
}
