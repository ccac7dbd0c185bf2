//! Transforms that add, remove, rename and mask fields.

use std::sync::Arc;

use trial_schema_formats::{Datum, Shape, TimeUnit};

use super::object::{Member, Object};
use super::{Apply, Side};
use crate::{ConnectError, Data, Settings};

/// A field to insert. A `!` after its name makes it required.
struct Insertion {
    name: String,
    is_required: bool,
}

impl Insertion {
    fn read(settings: &mut Settings<'_>, setting: &str) -> Option<Insertion> {
        let text = settings.optional(setting)?;
        Some(Insertion {
            name: text.strip_suffix(['!', '?']).unwrap_or(text).to_owned(),
            is_required: text.ends_with('!'),
        })
    }
}

pub(super) fn insert_field(settings: &mut Settings<'_>, side: Side) -> Apply {
    let names = ["topic.field", "partition.field", "offset.field", "timestamp.field", "static.field"];
    let insertions = names.map(|setting| Insertion::read(settings, setting));
    let constant = settings.optional("static.value").map(str::to_owned);
    if insertions.iter().all(Option::is_none) {
        settings.error("static.field", "No field insertion configured");
    }
    if insertions[4].is_some() && constant.is_none() {
        settings.invalid("static.value", "No value specified for static field");
    }

    Arc::new(move |record, offset| {
        if side.of(record).is_null() {
            return Ok(true);
        }
        if insertions[2].is_some() && offset.is_none() {
            return Err(ConnectError::data(
                "Only SinkRecord supported for [field insertion], found: SourceRecord",
            ));
        }

        let mut object = Object::open(std::mem::take(side.of(record)), "field insertion")?;
        let has_schema = object.has_schema();
        let time =
            |ms: i64| if has_schema { Datum::Timestamp(i128::from(ms) * 1_000_000) } else { Datum::Int(ms) };
        let values = [
            (Shape::Text, Some(Datum::Text(record.topic.to_string()))),
            (Shape::Int32, record.partition.map(|partition| Datum::Int(partition.into()))),
            (Shape::Int64, offset.map(|offset| Datum::Int(offset.0))),
            (Shape::Timestamp(TimeUnit::Millis), record.timestamp.map(time)),
            (Shape::Text, constant.clone().map(Datum::Text)),
        ];

        for (insertion, (shape, value)) in insertions.iter().zip(values) {
            if let Some(insertion) = insertion.as_ref().filter(|_| has_schema || value.is_some()) {
                let shape = if insertion.is_required { shape } else { shape.optional() };
                object.insert(Member::new(&insertion.name, shape, value.unwrap_or(Datum::Null)))?;
            }
        }
        *side.of(record) = object.close();
        Ok(true)
    })
}

pub(super) fn replace_field(settings: &mut Settings<'_>, side: Side) -> Apply {
    let (exclude, include) = (settings.list("exclude", ""), settings.list("include", ""));
    let renames = read_pairs(settings, "renames", "Invalid rename mapping");

    side.replacing(move |data| {
        let mut object = Object::open(data, "field replacement")?;
        for mut member in std::mem::take(&mut object.members) {
            let name = member.field.name.clone();
            let is_in = |names: &[String]| names.iter().any(|listed| *listed == *name);
            if is_in(&exclude) || !(include.is_empty() || is_in(&include)) {
                continue;
            }
            if let Some((_, new_name)) = renames.iter().find(|(old_name, _)| *old_name == *name) {
                member.field.name = new_name.as_str().into();
            }
            object.insert(member)?;
        }
        Ok(object.close())
    })
}

/// Reads a list of `A:B`.
fn read_pairs(settings: &mut Settings<'_>, name: &str, complaint: &str) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    for item in settings.list(name, "") {
        match item.split(':').map(str::trim).collect::<Vec<_>>()[..] {
            [from, to] if !from.is_empty() && !to.is_empty() => pairs.push((from.to_owned(), to.to_owned())),
            _ => settings.invalid(name, format!("{complaint}: {item:.200}")),
        }
    }
    pairs
}

pub(super) fn mask_field(settings: &mut Settings<'_>, side: Side) -> Apply {
    let names = settings.required_list("fields");
    let replacement = settings.optional("replacement").map(str::to_owned);

    side.replacing(move |data| {
        let mut object = Object::open(data, "mask fields")?;
        for member in &mut object.members {
            if member.value != Datum::Null && names.iter().any(|name| *name == *member.field.name) {
                member.value = match &replacement {
                    Some(text) => replaced(&member.value, text)?,
                    None => emptied(member)?,
                };
            }
        }
        Ok(object.close())
    })
}

fn emptied(member: &Member) -> Result<Datum, ConnectError> {
    Ok(match &member.value {
        Datum::Bool(_) => Datum::Bool(false),
        Datum::Int(_) | Datum::UInt(_) => Datum::Int(0),
        Datum::Float(_) => Datum::Float(0.0),
        Datum::Double(_) => Datum::Double(0.0),
        Datum::Text(_) => Datum::Text(String::new()),
        Datum::Decimal { scale, .. } => Datum::Decimal { unscaled: 0.into(), scale: *scale },
        Datum::Date(_) => Datum::Date(0),
        Datum::Time(_) => Datum::Time(0),
        Datum::Timestamp(_) => Datum::Timestamp(0),
        Datum::List(_) => Datum::List(Vec::new()),
        Datum::Map(_) => Datum::Map(Vec::new()),
        Datum::Record(_) if member.field.shape == Shape::Any => Datum::Record(Vec::new()),
        _ => {
            let found = member.clone().into_data().type_name();
            return Err(ConnectError::data(format!("Cannot mask value of type: {found}")));
        }
    })
}

fn replaced(value: &Datum, text: &str) -> Result<Datum, ConnectError> {
    let replacement = match value {
        Datum::Text(_) => Some(Datum::Text(text.to_owned())),
        Datum::Int(_) | Datum::UInt(_) => text.parse().ok().map(Datum::Int),
        Datum::Float(_) => text.parse().ok().map(Datum::Float),
        Datum::Double(_) => text.parse().ok().map(Datum::Double),
        _ => None,
    };
    replacement.ok_or_else(|| {
        let found = Data::Schemaless(value.clone()).type_name();
        ConnectError::data(format!("Cannot mask value of type {found} with this replacement"))
    })
}
