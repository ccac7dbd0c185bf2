//! Writes values as `JsonConverter` does.

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use trial_java::json::Quoted;
use trial_schema_formats::{Datum, Field, Shape, TimeUnit};
use trial_wire::java_double;

use crate::ConnectError;

/// The settings that change a value's JSON.
#[derive(Clone, Copy, Debug)]
pub(super) struct JsonWriter {
    pub has_numeric_decimals: bool,
    pub uses_defaults: bool,
}

impl JsonWriter {
    /// Appends `datum` to `out`. The shape of a value without a schema is [`Shape::Any`].
    pub fn write(self, shape: &Shape, datum: &Datum, out: &mut String) -> Result<(), ConnectError> {
        let unit = match shape.required() {
            Shape::Time(unit) | Shape::Timestamp(unit) => *unit,
            _ => TimeUnit::Millis,
        };

        match datum {
            Datum::Null if matches!(shape, Shape::Optional(_) | Shape::Any | Shape::Null) => *out += "null",
            Datum::Null => {
                let message =
                    "Conversion error: null value for field that is required and has no default value";
                return Err(ConnectError::data(message));
            }
            Datum::Bool(flag) => push(out, flag),
            Datum::Int(number) => push(out, number),
            Datum::Double(number) if number.is_finite() => *out += &java_double(*number),
            Datum::Text(text) => quote(text, out),
            Datum::Decimal { unscaled, .. } if !self.has_numeric_decimals => {
                quote(&STANDARD.encode(unscaled.to_signed_bytes_be()), out);
            }
            Datum::Date(days) => push(out, days),
            Datum::Time(nanos) => push(out, nanos / unit.nanos()),
            Datum::Timestamp(nanos) => push(out, nanos.div_euclid(unit.nanos().into())),
            Datum::List(items) => {
                let inner = if let Shape::List(inner) = shape.required() { inner } else { &Shape::Any };
                enclosed(out, ['[', ']'], items, |item, out| self.write(inner, item, out))?;
            }
            Datum::Map(entries) => self.write_map(shape.required(), entries, out)?,
            Datum::Record(members) => {
                let fields =
                    if let Shape::Record { fields, .. } = shape.required() { &fields[..] } else { &[] };
                enclosed(out, ['{', '}'], members.iter().enumerate(), |(index, (name, value)), out| {
                    let field = fields.get(index).into_iter().chain(fields).find(|field| field.name == *name);
                    self.write_member(name, field, value, out)
                })?;
            }
            Datum::Union(tag, value) => self.write_union(shape.required(), (tag, value), out)?,
            Datum::UInt(_) | Datum::Float(_) | Datum::Double(_) | Datum::Bytes(_) | Datum::Decimal { .. } => {
                push(out, datum);
            }
        }
        Ok(())
    }

    fn write_member(
        self,
        name: &str,
        field: Option<&Field>,
        value: &Datum,
        out: &mut String,
    ) -> Result<(), ConnectError> {
        let default = field.and_then(|field| field.default.as_ref());
        let value = default.filter(|_| self.uses_defaults && *value == Datum::Null).unwrap_or(value);
        quote(name, out);
        out.push(':');
        self.write(field.map_or(&Shape::Any, |field| &field.shape), value, out)
    }

    fn write_map(
        self,
        shape: &Shape,
        entries: &[(Datum, Datum)],
        out: &mut String,
    ) -> Result<(), ConnectError> {
        let (keys, values) = match shape {
            Shape::Map(keys, values) => (&**keys, &**values),
            _ => (&Shape::Any, &Shape::Any),
        };
        let is_object = matches!(keys.required(), Shape::Text | Shape::Any)
            && entries.iter().all(|(key, _)| matches!(key, Datum::Text(_)));

        let (brackets, [open, between, close]) =
            if is_object { (['{', '}'], ["", ":", ""]) } else { (['[', ']'], ["[", ",", "]"]) };
        enclosed(out, brackets, entries, |(key, value), out| {
            *out += open;
            self.write(keys, key, out)?;
            *out += between;
            self.write(values, value, out)?;
            *out += close;
            Ok(())
        })
    }

    /// Writes the struct that Connect has for a union: one field for each branch, and all but one null.
    fn write_union(
        self,
        shape: &Shape,
        (tag, value): (&str, &Datum),
        out: &mut String,
    ) -> Result<(), ConnectError> {
        let Shape::Union(branches) = shape else { return self.write(&Shape::Any, value, out) };
        enclosed(out, ['{', '}'], branches, |(name, branch), out| {
            quote(name, out);
            out.push(':');
            if **name == *tag {
                self.write(branch, value, out)
            } else {
                self.write(&Shape::Null, &Datum::Null, out)
            }
        })
    }
}

/// Writes items between brackets, with commas.
pub(super) fn enclosed<T>(
    out: &mut String,
    [open, close]: [char; 2],
    items: impl IntoIterator<Item = T>,
    mut write: impl FnMut(T, &mut String) -> Result<(), ConnectError>,
) -> Result<(), ConnectError> {
    out.push(open);
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        write(item, out)?;
    }
    out.push(close);
    Ok(())
}

pub(super) fn quote(text: &str, out: &mut String) {
    if text.bytes().any(|byte| byte < b' ' || byte == b'"' || byte == b'\\') {
        push(out, Quoted(text));
    } else {
        out.extend(["\"", text, "\""]);
    }
}

fn push(out: &mut String, value: impl std::fmt::Display) {
    write!(out, "{value}").expect("a string takes any text");
}
