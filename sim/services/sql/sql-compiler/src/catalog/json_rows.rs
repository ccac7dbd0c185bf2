//! Inserts rows that are given as JSON objects, as at ksqlDB's `/inserts-stream`.
//!
//! A topic's JSON is read leniently. Here a value that does not fit its column is refused, as in `INSERT`.

use trial_sorted::SortedMap;
use trial_streams_operators::format::json;
use trial_streams_operators::{RowColumn, Type, Value};

use super::Catalog;
use super::insert::ROWTIME;
use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::cast;
use crate::syntax::Name;
use crate::{Insert, Source, SqlError};

impl Catalog {
    /// Finds the stream or table that `target` names, if it takes inserts. Backquotes keep the name's case.
    pub fn insert_target(&self, target: &str) -> std::result::Result<Source, SqlError> {
        self.writable_source(&name_of(target)).map_err(unplaced)
    }

    /// Encodes a row for `target`. Members that name no column are ignored.
    ///
    /// Like [`Catalog::execute`], it may first fail with a [`SqlError::request`]. The answers serve later rows too.
    pub fn insert_json(&self, target: &str, object: &str) -> std::result::Result<Insert, SqlError> {
        let sink = self.insert_target(target)?;
        let given = columns_of(&sink, object).map_err(unplaced)?;
        self.encode_row(sink, given, 0).map_err(unplaced)
    }
}

fn unplaced(mistake: Mistake) -> SqlError {
    SqlError { request: mistake.request, ..SqlError::new("", 0, mistake.message) }
}

fn name_of(written: &str) -> Name {
    let quoted = ['`', '"'].into_iter().find_map(|quote| written.strip_prefix(quote)?.strip_suffix(quote));
    Name { text: quoted.map_or_else(|| written.to_uppercase(), str::to_owned), at: 0 }
}

fn columns_of(sink: &Source, object: &str) -> Result<SortedMap<String, Value>> {
    let row_time = [RowColumn::new(ROWTIME, Type::BigInt)];
    let columns = [&sink.schema.key[..], &sink.schema.value, &row_time].concat();
    let given = members_of(object, &columns)?;

    if let Some(key) = sink.schema.key.iter().find(|key| !given.contains_key(&key.name)) {
        bail!(0, "the row lacks the key column `{}`", key.name);
    }
    if let Some(name) = given.keys().find(|name| sink.is_header(name)) {
        bail!(0, "an insert cannot write the header column `{name}`; leave it out");
    }
    Ok(given)
}

fn members_of(object: &str, columns: &[RowColumn]) -> Result<SortedMap<String, Value>> {
    let Some(members) = json::members(object) else {
        bail!(0, "expected a JSON object of at most 200 levels, not {}", shown(object))
    };

    let mut given = SortedMap::new();
    for (name, text) in members {
        let named = |name: &str| columns.iter().find(|column| column.name == name);
        if let Some(RowColumn { name, ty }) = named(&name).or_else(|| named(&name_of(&name).text)) {
            let value =
                value_of(text, ty).map_err(|it| Mistake::new(0, format!("`{name}`: {}", it.message)))?;
            ensure!(given.insert(name.clone(), value).is_none(), 0, "`{name}` is given twice; remove one");
        }
    }
    Ok(given)
}

fn value_of(text: &str, ty: &Type) -> Result<Value> {
    let mismatch = || Mistake::new(0, format!("{} does not fit {ty}", shown(text)));
    Ok(match ty {
        _ if text == "null" => Value::Null,
        Type::Struct(fields) => {
            let mut given = members_of(text, fields)?;
            Value::row(fields.iter().map(|field| given.remove(&field.name).into()))
        }
        Type::Array(item) => {
            let items = json::elements(text).ok_or_else(mismatch)?.into_iter().map(|it| value_of(it, item));
            Value::Array(items.collect::<Result<_>>()?)
        }
        Type::Map(key_type, item) => {
            let entries = json::members(text).ok_or_else(mismatch)?.into_iter().map(|(key, value)| {
                let key = cast(&Value::from(&*key), &Type::String, key_type).ok_or_else(mismatch)?;
                Ok((key, value_of(value, item)?))
            });
            Value::map(entries.collect::<Result<_>>()?)
        }
        _ => scalar_of(text, ty).ok_or_else(mismatch)?,
    })
}

fn scalar_of(text: &str, ty: &Type) -> Option<Value> {
    let is_string = text.starts_with('"');
    match ty {
        Type::Int => text.parse().ok().map(Value::Int),
        Type::BigInt => text.parse().ok().map(Value::BigInt),
        Type::Timestamp | Type::Date | Type::Time if is_string => {
            cast(&json::decode(text, &Type::String).ok()?, &Type::String, ty)
        }
        Type::String | Type::Bytes if !is_string => None,
        _ => json::decode(text, ty).ok(),
    }
}

fn shown(text: &str) -> String {
    let text = text.trim();
    text.char_indices().nth(40).map_or_else(|| text.to_owned(), |(end, _)| format!("{}...", &text[..end]))
}
