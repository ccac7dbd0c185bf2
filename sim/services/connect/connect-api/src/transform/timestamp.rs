//! `TimestampConverter`, which moves a time between numbers, strings and Connect's types.

use trial_java::calendar::SimpleDateFormat;
use trial_schema_formats::{Datum, Shape, TimeUnit};

use super::object::{Member, Object};
use super::{Apply, Side};
use crate::{ConnectError, Data, Settings};

const MS: i128 = 1_000_000;
const DAY_MS: i64 = 86_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Text,
    Unix,
    Date,
    Time,
    Timestamp,
}

struct Conversion {
    target: Target,
    format: Option<SimpleDateFormat>,
    /// The unit of a Unix time, in nanoseconds.
    unit: i128,
}

pub(super) fn timestamp_converter(settings: &mut Settings<'_>, side: Side) -> Apply {
    let field = settings.optional("field").map(str::to_owned);
    let conversion = Conversion::read(settings);

    side.replacing(move |data| {
        let Some(field) = &field else {
            let (shape, value) = data.into_parts();
            let mut whole = Member::new("", shape.as_deref().cloned().unwrap_or(Shape::Any), value);
            return conversion.apply(&mut whole).map(|()| whole.into_data());
        };

        let mut object = Object::open(data, "converting timestamp formats")?;
        if let Some(member) = object.members.iter_mut().find(|member| *member.field.name == **field) {
            conversion.apply(member)?;
        }
        Ok(object.close())
    })
}

impl Conversion {
    fn read(settings: &mut Settings<'_>) -> Conversion {
        let targets = [
            ("Timestamp", Target::Timestamp),
            ("string", Target::Text),
            ("unix", Target::Unix),
            ("Date", Target::Date),
            ("Time", Target::Time),
        ];
        let units =
            [("milliseconds", MS), ("seconds", 1000 * MS), ("microseconds", 1000), ("nanoseconds", 1)];
        settings.required("target.type");
        let target = settings.choice("target.type", &targets);

        let pattern = settings.optional("format");
        if pattern.is_none() && target == Target::Text {
            settings.error(
                "format",
                "TimestampConverter requires format option to be specified when using string timestamps",
            );
        }
        let format = pattern.and_then(|pattern| {
            SimpleDateFormat::new(pattern).map_err(|why| settings.invalid("format", why)).ok()
        });
        Conversion { target, format, unit: settings.choice("unix.precision", &units) }
    }

    fn apply(&self, member: &mut Member) -> Result<(), ConnectError> {
        let value = member.field.default.take().filter(|_| member.value == Datum::Null);
        let value = value.unwrap_or_else(|| std::mem::replace(&mut member.value, Datum::Null));
        if value != Datum::Null {
            member.value = self.write(self.millis(value)?)?;
        }

        member.set_shape(match self.target {
            Target::Text => Shape::Text,
            Target::Unix => Shape::Int64,
            Target::Date => Shape::Date,
            Target::Time => Shape::Time(TimeUnit::Millis),
            Target::Timestamp => Shape::Timestamp(TimeUnit::Millis),
        });
        Ok(())
    }

    fn millis(&self, value: Datum) -> Result<i64, ConnectError> {
        let nanos = match value {
            Datum::Int(number) => i128::from(number) * self.unit,
            Datum::Date(days) => i128::from(i64::from(days) * DAY_MS) * MS,
            Datum::Time(nanos) => nanos.into(),
            Datum::Timestamp(nanos) => nanos,
            Datum::Text(text) => {
                let ms = self.format.as_ref().and_then(|format| format.parse(&text));
                let refusal =
                    format!("Could not parse timestamp: value ({text:.100}) does not match the format");
                return ms.ok_or_else(|| ConnectError::data(refusal));
            }
            other => {
                let found = Data::Schemaless(other).type_name();
                return Err(ConnectError::data(format!(
                    "TimestampConverter does not support {found} as a timestamp"
                )));
            }
        };
        nanos.div_euclid(MS).try_into().map_err(|_| out_of_range())
    }

    fn write(&self, ms: i64) -> Result<Datum, ConnectError> {
        let nanos = i128::from(ms) * MS;
        let written = match self.target {
            Target::Text => self.format.as_ref().and_then(|format| format.format(ms)).map(Datum::Text),
            Target::Unix => (nanos / self.unit).try_into().ok().map(Datum::Int),
            Target::Date => ms.div_euclid(DAY_MS).try_into().ok().map(Datum::Date),
            Target::Time => Some(Datum::Time(ms.rem_euclid(DAY_MS) * MS as i64)),
            Target::Timestamp => Some(Datum::Timestamp(nanos)),
        };
        written.ok_or_else(out_of_range)
    }
}

fn out_of_range() -> ConnectError {
    ConnectError::data("The time is out of range; check unix.precision")
}
