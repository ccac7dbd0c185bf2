//! The functions of Terraform that clusters and their configs are usually computed with.

use trial_sorted::Sort;
use trial_text::yaml::{Yaml, YamlValue};

use super::expressions::equals;
use super::value::{Fields, SIZE_MAX, Value};
use crate::fields;

/// The longest list that `range` or `slice` makes up.
const LENGTH_MAX: u32 = 1_024;

/// Gives an unknown value for other functions and for unknown arguments.
pub(super) fn call(name: &str, arguments: &[Value]) -> Value {
    let result =
        choose(name, arguments).or_else(|| collect(name, arguments)).or_else(|| compute(name, arguments));
    let unknown = arguments.iter().find(|argument| argument.cause().is_some());
    result.or(unknown.map(Value::unusable)).unwrap_or_else(|| Value::unknown(format!("the function {name}")))
}

/// Functions that pick one of their arguments, or a part of one.
fn choose(name: &str, arguments: &[Value]) -> Option<Value> {
    let is_empty = |value: &Value| value.is_null() || value.text().is_some_and(|text| text.is_empty());
    match (name, arguments) {
        ("try", _) => arguments.iter().find(|value| !matches!(value, Value::Missing(_))).cloned(),
        ("can", [Value::Missing(_)]) => Some(Value::Bool(false)),
        ("can", [value]) => value.cause().is_none().then_some(Value::Bool(true)),
        ("coalesce", _) => arguments.iter().find(|value| !is_empty(value)).cloned(),
        ("coalescelist", _) => {
            arguments.iter().find(|list| list.items().is_none_or(|items| !items.is_empty())).cloned()
        }
        ("tolist" | "tomap" | "sensitive" | "nonsensitive", [value]) => Some(value.clone()),
        ("one", [list]) => Some(list.items()?.first().cloned().unwrap_or_default()),
        ("element", [list, index]) => {
            list.items()?.get((index.count()? as usize).checked_rem(list.items()?.len())?).cloned()
        }
        ("lookup", [map, key, default @ ..]) if map.cause().is_none() => match map.get(&key.text()?) {
            Value::Missing(_) => default.first().cloned(),
            found => Some(found),
        },
        _ => None,
    }
}

/// Functions on lists and maps.
fn collect(name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("length", [Value::Text(text)]) => Value::Number(text.chars().count() as f64),
        ("length", [collection]) => Value::Number(collection.entries()?.len() as f64),
        ("keys", [map]) => Value::list(map.entries()?.into_iter().map(|(key, _)| key)),
        ("values", [map]) => Value::list(map.entries()?.into_iter().map(|(_, value)| value)),
        ("concat", _) => {
            Value::list(arguments.iter().map(Value::items).collect::<Option<Vec<_>>>()?.concat())
        }
        ("flatten", [list]) => Value::list(flattened(list)?),
        ("compact", [list]) => Value::list(
            list.items()?
                .iter()
                .filter(|item| !item.is_null() && item.text().is_none_or(|text| !text.is_empty()))
                .cloned(),
        ),
        ("toset" | "distinct" | "sort", [list]) => {
            let mut items = list.items()?.to_vec();
            if name != "distinct" {
                items.stable_sort_by_key(Value::text);
            }
            let mut seen = trial_sorted::SortedSet::new();
            items.retain(|item| name == "sort" || item.text().is_none_or(|text| seen.insert(text)));
            Value::list(items)
        }
        ("contains", [list, wanted]) => {
            let answers: Option<Vec<bool>> = list.items()?.iter().map(|item| equals(item, wanted)).collect();
            Value::Bool(answers?.contains(&true))
        }
        ("merge", _) => {
            let mut fields = Fields::new();
            for map in arguments.iter().filter(|map| !map.is_null()) {
                fields
                    .extend(map.entries()?.into_iter().filter_map(|(key, value)| Some((key.text()?, value))));
            }
            Value::map(fields)
        }
        ("slice", [list, start, end]) => {
            let range = start.count()? as usize..end.count().filter(|end| *end <= LENGTH_MAX)? as usize;
            // The number of subnets is known even if their ids are not.
            Value::list(range.map(|index| list.get(&index.to_string())))
        }
        ("range", [start @ .., end]) if start.len() <= 1 => {
            let start = start.first().map_or(Some(0), Value::count)?;
            Value::list(
                (start..end.count().filter(|end| *end <= LENGTH_MAX)?).map(|n| Value::Number(f64::from(n))),
            )
        }
        _ => return None,
    })
}

fn flattened(list: &Value) -> Option<Vec<Value>> {
    let mut flat = Vec::new();
    for item in list.items()? {
        match item {
            Value::List(_) => flat.extend(flattened(item)?),
            // It might be a list of any length.
            Value::Unknown(_) => return None,
            _ => flat.push(item.clone()),
        }
    }
    Some(flat)
}

/// Functions on texts and numbers.
fn compute(name: &str, arguments: &[Value]) -> Option<Value> {
    let text = |index: usize| arguments.get(index)?.text();
    let numbers = || arguments.iter().map(Value::number).collect::<Option<Vec<f64>>>().map(Vec::into_iter);

    Some(match (name, arguments) {
        ("join", [_, Value::List(items)]) if items.len() == 1 => items[0].clone(),
        ("join", [separator, list]) => {
            Value::joined(list.items()?.iter().flat_map(|item| [separator.clone(), item.clone()]).skip(1))
        }
        ("format", [_, values @ ..]) => format(&text(0)?, values)?,
        ("formatlist", [_, lists @ ..]) => {
            let length = lists.iter().find_map(Value::items)?.len();
            let row = |index: usize| {
                Vec::from_iter(
                    lists
                        .iter()
                        .map(|list| list.items().map_or(list.clone(), |_| list.get(&index.to_string()))),
                )
            };
            Value::list((0..length).map(|index| format(&text(0)?, &row(index))).collect::<Option<Vec<_>>>()?)
        }
        ("trimspace" | "chomp", [partial @ Value::Partial { .. }]) => partial.clone(),
        ("trimspace", _) => Value::text_of(text(0)?.trim()),
        ("chomp", _) => Value::text_of(text(0)?.trim_end_matches(['\r', '\n'])),
        ("tostring", _) => Value::text_of(text(0)?),
        ("lower", _) => Value::text_of(text(0)?.to_lowercase()),
        ("upper", _) => Value::text_of(text(0)?.to_uppercase()),
        ("startswith", _) => Value::Bool(text(0)?.starts_with(&text(1)?)),
        ("endswith", _) => Value::Bool(text(0)?.ends_with(&text(1)?)),
        ("strcontains", _) => Value::Bool(text(0)?.contains(&text(1)?)),
        ("split", _) => Value::list(text(1)?.split(&text(0)?).map(Value::text_of)),
        ("replace", _) => {
            // Slashes mark a regular expression.
            let pattern = text(1).filter(|pattern| pattern.len() < 2 || !pattern.starts_with('/'))?;
            let replacement = arguments.get(2)?;
            Value::joined(
                text(0)?.split(&pattern).flat_map(|part| [replacement.clone(), Value::text_of(part)]).skip(1),
            )
        }
        ("tobool", [value]) => Value::Bool(value.truth()?),
        ("tonumber", [value]) => Value::Number(value.number()?),
        ("ceil", [value]) => Value::Number(value.number()?.ceil()),
        ("floor", [value]) => Value::Number(value.number()?.floor()),
        ("min", _) => Value::Number(numbers()?.reduce(f64::min)?),
        ("max", _) => Value::Number(numbers()?.reduce(f64::max)?),
        ("jsondecode" | "yamldecode", _) => decoded(&text(0)?)?,
        // The only JSON that is read, a topic's configs, is wanted as a map anyway.
        ("jsonencode", [map @ Value::Map(_)]) => map.clone(),
        _ => return None,
    })
}

/// Formats with `%s`, `%d` and `%v`.
fn format(pattern: &str, values: &[Value]) -> Option<Value> {
    let mut pieces = pattern.split('%');
    let mut parts = vec![Value::text_of(pieces.next()?)];
    for (index, piece) in pieces.enumerate() {
        parts.extend([values.get(index)?.clone(), Value::text_of(piece.strip_prefix(['s', 'd', 'v'])?)]);
    }
    Some(Value::joined(parts))
}

/// Reads YAML or JSON.
pub(super) fn decoded(text: &str) -> Option<Value> {
    let mut room = SIZE_MAX / 8;
    of_yaml(&Yaml::documents(text).ok()?.pop()?, &mut room)
}

fn of_yaml(yaml: &Yaml, room: &mut usize) -> Option<Value> {
    *room = room.checked_sub(1)?;
    Some(match &yaml.content {
        YamlValue::Nothing => Value::Null,
        YamlValue::List(items) => {
            Value::list(items.iter().map(|item| of_yaml(item, room)).collect::<Option<Vec<_>>>()?)
        }
        YamlValue::Mapping(_) => {
            let fields = yaml.fields().map(|(name, value)| Some((name.to_owned(), of_yaml(value, room)?)));
            Value::map(fields.collect::<Option<Fields>>()?)
        }
        YamlValue::Scalar { text, .. } if !yaml.is_plain() => Value::text_of(text),
        YamlValue::Scalar { .. } => {
            let text = Value::text_of(fields::config_value(yaml));
            text.truth().map(Value::Bool).or(text.number().map(Value::Number)).unwrap_or(text)
        }
    })
}
