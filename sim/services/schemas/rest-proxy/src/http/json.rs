//! JSON as Java's reader takes it.

use std::fmt;
use std::str::FromStr;

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::{Number, Value};
use trial_java::json::Json;

use super::ApiError;

/// A number, flag or word that may come with or without quotes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Loose<T>(pub T);

impl<'de, T: FromStr<Err: fmt::Display>> Deserialize<'de> for Loose<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Loose<T>, D::Error> {
        let text = match Value::deserialize(deserializer)? {
            Value::String(text) => text,
            scalar @ (Value::Number(_) | Value::Bool(_)) => scalar.to_string(),
            _ => return Err(Error::custom("expected a string, a number, true or false")),
        };
        text.parse().map(Loose).map_err(|error| Error::custom(format_args!("\"{text:.100}\": {error}")))
    }
}

/// Reads a body again, for the keys and values of its records. Unlike a [`Value`], the result keeps the order of an
/// object's members, on which the partition of a key depends.
pub(crate) fn ordered(body: &[u8]) -> Result<Json, ApiError> {
    let text = str::from_utf8(body).map_err(|_| ApiError::bad("the body is not UTF-8"))?;
    let mut json = Json::parse(text).map_err(|error| ApiError::bad(error.to_string()))?;

    // The proxy writes a number's value, not its spelling.
    json.change_each(&|value| {
        if let Some(number) = value.as_number::<Number>() {
            *value = Json::number(number);
        }
    });
    Ok(json)
}

/// Returns a member that `serde` has found before. That also takes an array for a struct, which Jackson does not.
pub(crate) fn member<'a>(json: &'a Json, name: &str) -> Result<&'a Json, ApiError> {
    let found = json.as_object().and_then(|object| object.get(name));
    found.ok_or_else(|| ApiError::bad(format!("expected an object with \"{name}\"")))
}
