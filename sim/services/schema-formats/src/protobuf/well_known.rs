//! Google's and Confluent's messages that stand for a simpler value.

use chrono::{Datelike, NaiveDate};
use prost_reflect::{FieldDescriptor, MessageDescriptor};

use super::messages::parameter;
use crate::calendar::{self, SECOND};
use crate::record::Style;
use crate::{Datum, RecordError, decimal};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum WellKnown {
    Timestamp,
    Date,
    TimeOfDay,
    Decimal,
    /// A message around one scalar. Canonical JSON puts 64-bit integers in quotes.
    Wrapper {
        is_long: bool,
    },
    Duration,
    FieldMask,
    Struct,
    Value,
    ListValue,
}

impl WellKnown {
    pub fn of(message: &MessageDescriptor) -> Option<WellKnown> {
        Some(match (message.package_name(), message.name()) {
            ("confluent.type", "Decimal") => WellKnown::Decimal,
            ("google.type", "Date") => WellKnown::Date,
            ("google.type", "TimeOfDay") => WellKnown::TimeOfDay,
            ("google.protobuf", name) => match name {
                "Timestamp" => WellKnown::Timestamp,
                "Duration" => WellKnown::Duration,
                "FieldMask" => WellKnown::FieldMask,
                "Struct" => WellKnown::Struct,
                "Value" => WellKnown::Value,
                "ListValue" => WellKnown::ListValue,
                "Int64Value" | "UInt64Value" => WellKnown::Wrapper { is_long: true },
                "BoolValue" | "BytesValue" | "DoubleValue" | "FloatValue" | "Int32Value" | "StringValue"
                | "UInt32Value" => WellKnown::Wrapper { is_long: false },
                _ => return None,
            },
            _ => return None,
        })
    }

    /// Tells whether it is more than a record in that style.
    pub fn has_form_in(self, style: Style) -> bool {
        match self {
            WellKnown::Date | WellKnown::TimeOfDay | WellKnown::Decimal => style == Style::Typed,
            WellKnown::Duration | WellKnown::FieldMask => style == Style::Native,
            _ => true,
        }
    }

    pub fn holds_json(self) -> bool {
        matches!(self, WellKnown::Struct | WellKnown::Value | WellKnown::ListValue)
    }

    /// Turns the decoded record into the value that it stands for.
    pub fn lift(self, record: Datum, style: Style) -> Result<Datum, RecordError> {
        let number = |name| record.field(name).and_then(Datum::as_integer::<i128>).unwrap_or_default();
        let nanos = |seconds: i128| seconds * i128::from(SECOND) + number("nanos");

        Ok(match self {
            WellKnown::Timestamp => Datum::Timestamp(nanos(number("seconds"))),
            WellKnown::TimeOfDay => {
                let time = nanos((number("hours") * 60 + number("minutes")) * 60 + number("seconds"));
                Datum::Time(
                    time.try_into().map_err(|_| RecordError::damaged("the time is not within a day"))?,
                )
            }
            WellKnown::Date => {
                // A zero leaves that part open, as in the month in which a card expires.
                let (month, day) = (number("month").max(1) as u32, number("day").max(1) as u32);
                let date = NaiveDate::from_ymd_opt(number("year") as i32, month, day);
                Datum::Date(calendar::days(
                    date.ok_or_else(|| RecordError::damaged("the date does not exist"))?,
                ))
            }
            WellKnown::Decimal => match record.field("value") {
                Some(Datum::Bytes(bytes)) => decimal::from_bytes(bytes, number("scale") as i64)?,
                _ => record,
            },
            WellKnown::Duration => {
                let text = decimal::text(&nanos(number("seconds")).into(), 9);
                Datum::Text(format!("{}s", text.trim_end_matches("000").trim_end_matches('.')))
            }
            WellKnown::FieldMask => match record.field("paths") {
                Some(Datum::List(paths)) => Datum::Text(
                    Vec::from_iter(paths.iter().filter_map(Datum::as_text).map(camel_case)).join(","),
                ),
                _ => record,
            },
            WellKnown::Wrapper { is_long: true } if style == Style::Native => {
                Datum::Text(number("value").to_string())
            }
            _ => only_value(record),
        })
    }

    /// Returns the record to write for `datum`, unless that is one already or cannot become one.
    pub fn lower(self, datum: &Datum, field: Option<&FieldDescriptor>) -> Option<Datum> {
        let numbers = |fields: &[(&str, i64)]| {
            Datum::record(fields.iter().map(|&(name, number)| (name, Datum::Int(number))))
        };
        let around = |name: &str| Datum::record([(name, datum.clone())]);

        Some(match self {
            WellKnown::Struct => around("fields"),
            WellKnown::ListValue => around("values"),
            WellKnown::Value => match datum {
                Datum::Null => numbers(&[("null_value", 0)]),
                Datum::Bool(_) => around("bool_value"),
                Datum::List(_) => around("list_value"),
                Datum::Map(_) | Datum::Record(_) => around("struct_value"),
                _ if datum.as_text().is_none() && datum.as_double().is_some() => around("number_value"),
                _ => Datum::record([("string_value", Datum::Text(datum.as_key().into_owned()))]),
            },
            _ if matches!(datum, Datum::Record(_) | Datum::Null) => return None,
            WellKnown::Wrapper { .. } => around("value"),
            WellKnown::Timestamp => {
                let (seconds, nanos) = calendar::split(datum.as_timestamp()?)?;
                numbers(&[("seconds", seconds), ("nanos", nanos.into())])
            }
            WellKnown::Date => {
                let date = calendar::date(datum.as_date()?)?;
                numbers(&[
                    ("year", date.year().into()),
                    ("month", date.month().into()),
                    ("day", date.day().into()),
                ])
            }
            WellKnown::TimeOfDay => {
                let (seconds, nanos) = calendar::split(datum.as_time()?.into())?;
                let (hours, minutes) = (seconds / 3600, seconds / 60 % 60);
                numbers(&[
                    ("hours", hours),
                    ("minutes", minutes),
                    ("seconds", seconds % 60),
                    ("nanos", nanos.into()),
                ])
            }
            WellKnown::Decimal => {
                let scale = field.and_then(|field| parameter(field, "scale")?.parse().ok());
                let (unscaled, scale) = decimal::rescaled(datum, scale)?;
                Datum::record([
                    ("value", Datum::Bytes(unscaled.to_signed_bytes_be())),
                    ("precision", Datum::Int(decimal::precision(&unscaled).into())),
                    ("scale", Datum::Int(scale.into())),
                ])
            }
            WellKnown::Duration => {
                let (nanos, _) =
                    decimal::rescaled(&decimal::parse(datum.as_text()?.strip_suffix('s')?)?, Some(9))?;
                numbers(&[
                    ("seconds", (&nanos / SECOND).try_into().ok()?),
                    ("nanos", (nanos % SECOND).try_into().ok()?),
                ])
            }
            WellKnown::FieldMask => {
                let paths = datum.as_text()?.split_terminator(',').map(|path| Datum::Text(snake_case(path)));
                Datum::record([("paths", Datum::List(paths.collect()))])
            }
        })
    }
}

/// Returns the one field that is set.
fn only_value(record: Datum) -> Datum {
    let Datum::Record(fields) = record else { return record };
    let mut set =
        fields.into_iter().filter(|(name, value)| !name.starts_with("null") && *value != Datum::Null);
    set.next().map_or(Datum::Null, |(_, value)| value)
}

fn camel_case(path: &str) -> String {
    let mut words = path.split('_');
    let mut text = words.next().unwrap_or_default().to_owned();
    for mut letters in words.map(str::chars) {
        text.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        text.extend(letters);
    }
    text
}

fn snake_case(path: &str) -> String {
    let letters = path
        .chars()
        .flat_map(|c| c.is_ascii_uppercase().then_some('_').into_iter().chain([c.to_ascii_lowercase()]));
    letters.collect()
}
