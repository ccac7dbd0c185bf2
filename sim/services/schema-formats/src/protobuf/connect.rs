//! Writes a [`Shape`] as a Protobuf file, in the way of Kafka Connect's converter.

use trial_sorted::SortedSet;

use super::built_in::META;
use super::simple_name;
use crate::error::check_identifier;
use crate::{Field, SchemaError, Shape};

/// The way in which a Protobuf schema stores an optional scalar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nullable {
    /// As a plain field, so that null is read as zero or an empty string.
    Zero,
    /// As an `optional` field.
    Optional,
    /// As a message such as `google.protobuf.StringValue`.
    Wrapper,
}

pub(crate) fn file_of(shape: &Shape, nullable: Nullable) -> Result<String, SchemaError> {
    let Shape::Record { name, fields } = shape.required() else {
        return Err(SchemaError::invalid("", "Protobuf needs a record at the top, not a single value"));
    };
    let mut writer = Writer { nullable, imports: SortedSet::new(), unnamed: 0 };

    let mut text = "syntax = \"proto3\";\n".to_owned();
    if let Some((package, _)) = name.rsplit_once('.') {
        package.split('.').try_for_each(checked)?;
        text += &format!("package {package};\n");
    }

    let own_name = writer.name(name, "")?;
    let message = writer.message(&own_name, fields)?;
    text.extend(writer.imports.iter().map(|file| format!("import \"{file}\";\n")));
    Ok(text + &message)
}

struct Writer {
    nullable: Nullable,
    imports: SortedSet<&'static str>,
    /// The number of types that were given a name.
    unnamed: usize,
}

impl Writer {
    fn message(&mut self, name: &str, fields: &[Field]) -> Result<String, SchemaError> {
        let mut body = String::new();
        let mut nested = Vec::new();
        // These numbers are reserved for Protobuf itself.
        let mut numbers = (1..).filter(|number| !(19_000..20_000).contains(number));

        for group in fields.chunk_by(|one, next| one.oneof.is_some() && one.oneof == next.oneof) {
            let (oneof, members) = match (&group[0].oneof, group[0].shape.required()) {
                (None, Shape::Union(branches)) => {
                    let name = &group[0].name;
                    let member = |(index, (_, shape)): (usize, &(_, Shape))| {
                        Field::new(&format!("{name}_{index}"), shape.clone())
                    };
                    (Some(name.to_string()), branches.iter().enumerate().map(member).collect())
                }
                (oneof, _) => (oneof.clone(), group.to_vec()),
            };

            let mut lines = String::new();
            for (field, number) in members.iter().zip(&mut numbers) {
                lines += &self.field(field, number, oneof.is_some(), &mut nested)?;
            }
            body += &match oneof {
                Some(oneof) => checked(&oneof).map(|()| format!("oneof {oneof} {{\n{lines}}}\n"))?,
                None => lines,
            };
        }
        Ok(format!("message {name} {{\n{body}{}}}\n", nested.concat()))
    }

    fn field(
        &mut self,
        field: &Field,
        number: u32,
        is_in_oneof: bool,
        nested: &mut Vec<String>,
    ) -> Result<String, SchemaError> {
        checked(&field.name)?;
        let is_optional = matches!(field.shape, Shape::Optional(_)) && !is_in_oneof;
        let shape = field.shape.required();

        let (label, single) = match shape {
            Shape::List(items) => ("repeated ", items.required()),
            Shape::Map(..) => ("repeated ", shape),
            _ if is_optional && self.nullable == Nullable::Optional && scalar(shape).is_some() => {
                ("optional ", shape)
            }
            _ => ("", shape),
        };
        let may_wrap = match shape {
            Shape::List(items) => matches!(**items, Shape::Optional(_)),
            _ => is_optional,
        };

        let type_name = match (scalar(single), single) {
            (Some((_, wrapper)), _) if may_wrap && self.nullable == Nullable::Wrapper => {
                self.imported("google/protobuf/wrappers.proto", &format!("google.protobuf.{wrapper}Value"))
            }
            (Some((keyword, _)), _) => keyword.to_owned(),
            (_, Shape::Map(..)) if matches!(shape, Shape::List(_)) => {
                return Err(no_form(&field.name, "a list of maps"));
            }
            _ => self.composite(&field.name, single, nested)?,
        };
        Ok(format!("{label}{type_name} {} = {number}{};\n", field.name, self.options(single)))
    }

    /// Returns the name of a type that is no scalar, and defines it in `nested` if necessary.
    fn composite(
        &mut self,
        field: &str,
        shape: &Shape,
        nested: &mut Vec<String>,
    ) -> Result<String, SchemaError> {
        let (name, definition) = match shape {
            Shape::Any => return Ok(self.imported("google/protobuf/struct.proto", "google.protobuf.Value")),
            Shape::Decimal { .. } => {
                return Ok(self.imported("confluent/type/decimal.proto", "confluent.type.Decimal"));
            }
            Shape::Date => return Ok(self.imported("google/type/date.proto", "google.type.Date")),
            Shape::Time(_) => {
                return Ok(self.imported("google/type/timeofday.proto", "google.type.TimeOfDay"));
            }
            Shape::Timestamp(_) => {
                return Ok(self.imported("google/protobuf/timestamp.proto", "google.protobuf.Timestamp"));
            }
            Shape::Recursive(name) => return self.name(name, ""),
            Shape::Record { name, fields } => {
                let name = self.name(name, "")?;
                let definition = self.message(&name, fields)?;
                (name, definition)
            }
            Shape::Map(keys, values) => {
                let name = self.name("", "Entry")?;
                let fields = [Field::new("key", (**keys).clone()), Field::new("value", (**values).clone())];
                let definition = self.message(&name, &fields)?;
                (name, definition)
            }
            Shape::List(_) => return Err(no_form(field, "a list of lists")),
            Shape::Union(_) => return Err(no_form(field, "a list of unions")),
            _ => return Err(no_form(field, "a field that is always null")),
        };

        if !nested.contains(&definition) {
            nested.push(definition);
        }
        Ok(name)
    }

    fn options(&mut self, shape: &Shape) -> String {
        let parameters = match shape {
            Shape::Int8 => vec![("connect.type", "int8".to_owned())],
            Shape::Int16 => vec![("connect.type", "int16".to_owned())],
            Shape::Decimal { precision, scale } => {
                let stated = [("precision", precision), ("scale", scale)].into_iter();
                stated.filter_map(|(key, number)| Some((key, number.as_ref()?.to_string()))).collect()
            }
            _ => Vec::new(),
        };
        if parameters.is_empty() {
            return String::new();
        }

        self.imports.insert(META);
        let entries = Vec::from_iter(
            parameters.iter().map(|(key, value)| format!("{{ key: \"{key}\", value: \"{value}\" }}")),
        );
        format!(" [(confluent.field_meta) = {{ params: [{}] }}]", entries.join(", "))
    }

    fn imported(&mut self, file: &'static str, name: &str) -> String {
        self.imports.insert(file);
        name.to_owned()
    }

    fn name(&mut self, given: &str, suffix: &str) -> Result<String, SchemaError> {
        if given.is_empty() {
            self.unnamed += 1;
            return Ok(format!("ConnectDefault{}{suffix}", self.unnamed));
        }
        checked(simple_name(given)).map(|()| simple_name(given).to_owned())
    }
}

/// Returns the keyword of a scalar, and the start of its wrapper's name. The symbols of an enum are strings.
fn scalar(shape: &Shape) -> Option<(&'static str, &'static str)> {
    Some(match shape {
        Shape::Bool => ("bool", "Bool"),
        Shape::Int8 | Shape::Int16 | Shape::Int32 => ("int32", "Int32"),
        Shape::Int64 => ("int64", "Int64"),
        Shape::UInt32 => ("uint32", "UInt32"),
        Shape::UInt64 => ("uint64", "UInt64"),
        Shape::Float => ("float", "Float"),
        Shape::Double => ("double", "Double"),
        Shape::Text | Shape::Enum(_) => ("string", "String"),
        Shape::Bytes => ("bytes", "Bytes"),
        _ => return None,
    })
}

fn checked(name: &str) -> Result<(), SchemaError> {
    check_identifier(name).map_err(|reason| SchemaError::invalid("", reason))
}

fn no_form(field: &str, what: &str) -> SchemaError {
    SchemaError::invalid(field, format!("Protobuf has no form for {what}"))
}
