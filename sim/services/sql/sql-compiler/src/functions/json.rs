//! Functions on strings that hold JSON.

use trial_streams_operators::format::json::{compact, decode, elements, members};
use trial_streams_operators::{Type, Value};

use super::Kind::*;
use super::strings::STRING_MAP;
use super::{Args, Function, array_of, function, of};
use crate::expr::cast;

pub(super) static FUNCTIONS: &[Function] =
    &[
        function("EXTRACTJSONFIELD", &[Str, Str], Str, extract),
        function("IS_JSON_STRING", &[Str], Boolean, |a| of(a.str(0).and_then(compact).is_some())),
        function("JSON_ARRAY_CONTAINS", &[Str, T], Boolean, contains),
        function("JSON_ARRAY_LENGTH", &[Str], Int, |a| {
            of(elements(document(a)?).map(|items| items.len() as i32))
        }),
        function("JSON_CONCAT", &[Str, More], Str, concat),
        function("JSON_ITEMS", &[Str], Strings, |a| {
            of(elements(document(a)?).and_then(|items| array_of(items.into_iter().map(compact))))
        }),
        function("JSON_KEYS", &[Str], Strings, |a| {
            of(members(document(a)?).and_then(|all| array_of(all.iter().map(|member| &*member.0))))
        }),
        function("JSON_RECORDS", &[Str], STRING_MAP, records),
        function("TO_JSON_STRING", &[T], Str, |a| of(readable(&a.values[0], a.ty(0)).to_json(&Type::Null))),
    ];

/// Returns the content of a string, or the text of anything else.
fn unquote(json: &str) -> Value {
    if json.starts_with('"') { decode(json, &Type::String).ok().into() } else { compact(json).into() }
}

/// Returns the first argument if it is JSON.
fn document<'a>(args: &'a Args) -> Option<&'a str> {
    let text = args.str(0)?;
    args.require(text.trim().is_empty() || compact(text).is_some(), "it is not JSON").map(|()| text)
}

fn extract(args: &Args) -> Option<Value> {
    let path = args.check(args.str(1)?.strip_prefix('$').ok_or("a path starts with `$`"))?;
    follow(args.str(0)?, path).or_else(|| document(args).map(|_| Value::Null))
}

/// Follows a path such as `.a[0]["b.c"]`.
fn follow(mut json: &str, mut path: &str) -> Option<Value> {
    while !path.is_empty() {
        let step;
        (step, path) = match path.strip_prefix('.') {
            Some(rest) => rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len())),
            None if path.starts_with("[\"") => path[2..].split_once("\"]")?,
            None => path.strip_prefix('[')?.split_once(']')?,
        };
        json = match members(json) {
            Some(members) => members.iter().rfind(|member| member.0 == step)?.1,
            None => elements(json)?.get(step.parse::<usize>().ok()?)?,
        };
    }
    of(unquote(json))
}

fn contains(args: &Args) -> Option<Value> {
    let wanted = &args.values[1];
    of(elements(args.str(0)?).unwrap_or_default().iter().any(|json| match wanted {
        Value::String(_) => json.starts_with('"') && unquote(json) == *wanted,
        Value::Double(x) => json.contains(['.', 'e', 'E']) && json.parse() == Ok(*x),
        _ => *json == wanted.to_string(),
    }))
}

/// Merges objects. If anything is not an object, it concatenates arrays instead.
fn concat(args: &Args) -> Option<Value> {
    let documents: Vec<String> =
        args.values.iter().map(|value| compact(value.as_str()?)).collect::<Option<_>>()?;
    if let [only] = &documents[..] {
        return of(only.as_str());
    }
    let Some(objects) = documents.iter().map(|json| members(json)).collect::<Option<Vec<_>>>() else {
        let items: Vec<_> =
            documents.iter().flat_map(|json| elements(json).unwrap_or_else(|| vec![json])).collect();
        return of(format!("[{}]", items.join(",")));
    };
    let mut merged = Vec::<String>::new();
    for (name, json) in objects.concat() {
        let name = Value::from(&*name).to_json(&Type::String);
        match merged.iter_mut().find(|member| member.starts_with(&name)) {
            Some(member) => *member = format!("{name}:{json}"),
            None => merged.push(format!("{name}:{json}")),
        }
    }
    of(format!("{{{}}}", merged.join(",")))
}

fn records(args: &Args) -> Option<Value> {
    of(members(document(args)?).map(|members| {
        Value::map(members.into_iter().map(|(name, json)| ((*name).into(), unquote(json))).collect())
    }))
}

/// Turns times into text, and structs into maps, which sorts their fields.
fn readable(value: &Value, ty: &Type) -> Value {
    match value {
        Value::Timestamp(_) | Value::Date(_) | Value::Time(_) => cast(value, ty, &Type::String).into(),
        Value::Array(items) => Value::array(items.iter().map(|item| readable(item, ty.item()))),
        Value::Map(entries) => {
            Value::map(entries.iter().map(|(key, value)| (key.clone(), readable(value, ty.item()))).collect())
        }
        Value::Struct(values) => {
            let fields = ty.fields().iter().zip(values.iter());
            Value::map(
                fields
                    .map(|(field, value)| (field.name.as_str().into(), readable(value, &field.ty)))
                    .collect(),
            )
        }
        _ => value.clone(),
    }
}
