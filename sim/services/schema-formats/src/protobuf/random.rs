//! Makes up values for a Protobuf message.

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};
use trial_sorted::SortedMap;

use super::messages::{declared_fields, parameter};
use super::well_known::WellKnown;
use crate::dice::{Dice, Generator};
use crate::{Datum, RecordError};

pub(crate) fn random(message: &MessageDescriptor, dice: Dice<'_>) -> Result<Datum, RecordError> {
    Random { dice, ids: SortedMap::new() }.message(message, None)
}

struct Random<'a> {
    dice: Dice<'a>,
    /// A number for each message that was met, by name.
    ids: SortedMap<String, usize>,
}

impl<'a> Generator<'a> for Random<'a> {
    fn dice(&mut self) -> &mut Dice<'a> {
        &mut self.dice
    }
}

impl Random<'_> {
    fn message(
        &mut self,
        message: &MessageDescriptor,
        holder: Option<&FieldDescriptor>,
    ) -> Result<Datum, RecordError> {
        let number = |key| parameter(holder?, key)?.parse().ok();
        let dice = &mut self.dice;

        Ok(match WellKnown::of(message) {
            Some(WellKnown::Timestamp) => dice.timestamp(),
            Some(WellKnown::Date) => dice.date(),
            Some(WellKnown::TimeOfDay) => dice.time(),
            Some(WellKnown::Decimal) => {
                dice.decimal(number("precision").unwrap_or(6), number("scale").unwrap_or(2))
            }
            Some(WellKnown::Struct) => Datum::Map(vec![(Datum::Text(dice.key(0)), Datum::Text(dice.word()))]),
            Some(WellKnown::Value) => Datum::Text(dice.word()),
            Some(WellKnown::ListValue) => Datum::List(vec![Datum::Text(dice.word())]),
            Some(WellKnown::FieldMask) => Datum::Text(dice.key(0)),
            // A made-up type could not be unpacked.
            _ if message.full_name() == "google.protobuf.Any" => Datum::Record(Vec::new()),
            _ => {
                let next_id = self.ids.len();
                let id = *self.ids.entry(message.full_name().to_owned()).or_insert(next_id);
                self.nested(id, |random| random.record(message))?
            }
        })
    }

    fn record(&mut self, message: &MessageDescriptor) -> Result<Datum, RecordError> {
        let oneofs = message.oneofs().filter(|oneof| !oneof.is_synthetic());
        let chosen = Vec::from_iter(
            oneofs.filter_map(|oneof| oneof.fields().nth(self.dice.below(oneof.fields().len()))),
        );

        let mut fields = Vec::new();
        for field in declared_fields(message) {
            self.dice.count()?;
            let is_wanted = match field.containing_oneof() {
                Some(oneof) if !oneof.is_synthetic() => chosen.contains(&field) && !self.dice.is_frugal(),
                _ => {
                    field.cardinality() == Cardinality::Required
                        || !field.supports_presence()
                        || message.is_map_entry()
                        || self.dice.includes()
                }
            };
            if !is_wanted {
                continue;
            }

            match self.field(&field) {
                Err(RecordError::Mismatch { .. }) if field.cardinality() != Cardinality::Required => {}
                value => {
                    fields.push((field.name().into(), value.map_err(|error| error.inside(field.name()))?))
                }
            }
        }
        Ok(Datum::Record(fields))
    }

    fn field(&mut self, field: &FieldDescriptor) -> Result<Datum, RecordError> {
        if field.cardinality() != Cardinality::Repeated {
            return self.single(field);
        }
        let items = (0..self.dice.length()).map(|_| self.single(field)).collect::<Result<_, _>>()?;
        Ok(if field.is_map() { Datum::from_entries(items) } else { Datum::List(items) })
    }

    fn single(&mut self, field: &FieldDescriptor) -> Result<Datum, RecordError> {
        let dice = &mut self.dice;
        Ok(match field.kind() {
            Kind::Message(message) => self.message(&message, Some(field))?,
            Kind::Enum(enumeration) => {
                let value = enumeration.values().nth(dice.below(enumeration.values().len()));
                Datum::Int(value.map_or(0, |value| value.number().into()))
            }
            Kind::Bool => Datum::Bool(dice.flag()),
            Kind::Double | Kind::Float => Datum::Double(dice.fraction()),
            Kind::String => Datum::Text(dice.word()),
            Kind::Bytes => Datum::Bytes(dice.bytes(8)),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 | Kind::Uint64 | Kind::Fixed64 => {
                dice.integer(1_000_000)
            }
            _ if parameter(field, "connect.type").as_deref() == Some("int8") => dice.integer(128),
            _ => dice.integer(1000),
        })
    }
}
