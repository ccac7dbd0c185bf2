//! Reads a Protobuf message. Unknown fields are skipped, and so is a field with another wire type than its schema's.

use prost_reflect::prost::encoding::WireType;
use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};
use trial_sorted::{Sort, SortedMap};

use super::messages::{declared_fields, is_map_like};
use super::well_known::WellKnown;
use super::wire::{self, Part};
use crate::comparison::Effort;
use crate::record::{Input, Style, from_zigzag};
use crate::{Datum, RecordError};

pub(crate) fn decode(message: &MessageDescriptor, bytes: &[u8], style: Style) -> Result<Datum, RecordError> {
    Decoder { effort: Effort::default() }.message(message, &[bytes], style)
}

struct Decoder {
    effort: Effort,
}

impl Decoder {
    /// A message that occurs several times is the merger of its `pieces`.
    fn message(
        &mut self,
        message: &MessageDescriptor,
        pieces: &[&[u8]],
        style: Style,
    ) -> Result<Datum, RecordError> {
        self.effort.descend()?;
        let datum = match WellKnown::of(message).filter(|known| known.has_form_in(style)) {
            Some(known) => {
                let inner = if known.holds_json() { style } else { Style::Typed };
                known.lift(self.record(message, pieces, inner)?, style)?
            }
            None => self.record(message, pieces, style)?,
        };
        self.effort.ascend();
        Ok(datum)
    }

    fn record(
        &mut self,
        message: &MessageDescriptor,
        pieces: &[&[u8]],
        style: Style,
    ) -> Result<Datum, RecordError> {
        let parts = self.known_parts(message, pieces)?;
        let mut fields = Vec::new();

        for field in declared_fields(message) {
            let name = if style == Style::Native { field.json_name() } else { field.name() };
            self.effort.spend(1 + name.len() / 32)?;

            let start = parts.partition_point(|part| part.number < field.number());
            let end = parts.partition_point(|part| part.number <= field.number());
            let value =
                self.field(&field, &parts[start..end], style).map_err(|error| error.inside(field.name()))?;
            if style == Style::Typed || start < end || value != Datum::Null {
                fields.push((name.into(), value));
            }
        }
        Ok(Datum::Record(fields))
    }

    /// Lists the occurrences that count, by field number. A member of a oneof clears the others.
    fn known_parts<'a>(
        &mut self,
        message: &MessageDescriptor,
        pieces: &[&'a [u8]],
    ) -> Result<Vec<Part<'a>>, RecordError> {
        let mut all = Vec::new();
        for piece in pieces {
            wire::split(piece, &mut all, &mut self.effort)?;
        }

        let mut last_members = SortedMap::new();
        let mut parts = Vec::new();
        for part in all.into_iter().rev() {
            let Some(field) = message.get_field(part.number).filter(|field| accepts(field, part.wire_type))
            else {
                continue;
            };
            if let Some(oneof) = field.field_descriptor_proto().oneof_index {
                let last = last_members.entry(oneof).or_insert(Some(part.number));
                if *last != Some(part.number) {
                    *last = None;
                    continue;
                }
            }
            parts.push(part);
        }

        parts.reverse();
        parts.stable_sort_by_key(|part| part.number);
        Ok(parts)
    }

    fn field(
        &mut self,
        field: &FieldDescriptor,
        parts: &[Part<'_>],
        style: Style,
    ) -> Result<Datum, RecordError> {
        let kind = field.kind();
        if field.cardinality() == Cardinality::Repeated {
            return self.repeated(field, parts, style);
        }

        match (parts.last(), &kind) {
            (None, _) if field.cardinality() == Cardinality::Required => {
                Err(RecordError::damaged("the field is required, and the record lacks it"))
            }
            (None, _) if field.supports_presence() && !field.parent_message().is_map_entry() => {
                Ok(Datum::Null)
            }
            (_, Kind::Message(message)) => {
                self.message(message, &Vec::from_iter(parts.iter().map(|part| part.bytes)), style)
            }
            (None, Kind::String | Kind::Bytes) => self.scalar(&kind, &mut Input { rest: &[] }, style),
            (None, _) => self.scalar(&kind, &mut Input { rest: &[0; 8] }, style),
            (Some(last), _) => self.scalar(&kind, &mut Input { rest: last.bytes }, style),
        }
    }

    fn repeated(
        &mut self,
        field: &FieldDescriptor,
        parts: &[Part<'_>],
        style: Style,
    ) -> Result<Datum, RecordError> {
        let kind = field.kind();
        let mut items = Vec::new();
        for part in parts {
            let mut input = Input { rest: part.bytes };
            match &kind {
                Kind::Message(message) => items.push(self.message(message, &[part.bytes], style)?),
                Kind::String | Kind::Bytes => items.push(self.scalar(&kind, &mut input, style)?),
                _ => {
                    while !input.rest.is_empty() {
                        self.effort.spend(2)?;
                        items.push(self.scalar(&kind, &mut input, style)?);
                    }
                }
            }
        }

        let is_map = if style == Style::Typed { is_map_like(field) } else { field.is_map() };
        Ok(if is_map { without_repeats(Datum::from_entries(items)) } else { Datum::List(items) })
    }

    /// A string takes all of `input`.
    fn scalar(&mut self, kind: &Kind, input: &mut Input<'_>, style: Style) -> Result<Datum, RecordError> {
        let long = |number: i128| match style {
            Style::Typed => Datum::integer(number).unwrap_or(Datum::Null),
            Style::Native => Datum::Text(number.to_string()),
        };

        Ok(match kind {
            Kind::Bool => Datum::Bool(input.varint()? != 0),
            Kind::Double => Datum::Double(f64::from_le_bytes(input.array()?)),
            Kind::Float => Datum::Float(f32::from_le_bytes(input.array()?)),
            Kind::Int32 => Datum::Int((input.varint()? as i32).into()),
            Kind::Uint32 => Datum::Int((input.varint()? as u32).into()),
            Kind::Sint32 => Datum::Int(from_zigzag((input.varint()? as u32).into())),
            Kind::Fixed32 => Datum::Int(u32::from_le_bytes(input.array()?).into()),
            Kind::Sfixed32 => Datum::Int(i32::from_le_bytes(input.array()?).into()),
            Kind::Int64 => long((input.varint()? as i64).into()),
            Kind::Uint64 => long(input.varint()?.into()),
            Kind::Sint64 => long(input.zigzag()?.into()),
            Kind::Fixed64 => long(u64::from_le_bytes(input.array()?).into()),
            Kind::Sfixed64 => long(i64::from_le_bytes(input.array()?).into()),
            Kind::Enum(enumeration) => {
                let number = input.varint()? as i32;
                let Some(value) = enumeration.get_value(number) else { return Ok(Datum::Int(number.into())) };
                self.effort.spend(value.name().len() / 32)?;
                Datum::Text(value.name().to_owned())
            }
            Kind::String => {
                let text = str::from_utf8(input.rest)
                    .map_err(|_| RecordError::damaged("the string is not UTF-8"))?;
                Datum::Text(text.to_owned())
            }
            Kind::Bytes | Kind::Message(_) => Datum::Bytes(input.rest.to_vec()),
        })
    }
}

fn accepts(field: &FieldDescriptor, wire_type: WireType) -> bool {
    if field.is_group() {
        return wire_type == WireType::StartGroup;
    }
    // Any list of numbers may come packed.
    wire_type == field.kind().wire_type() || (field.is_list() && wire_type == WireType::LengthDelimited)
}

/// Keeps the last value of each key, at the place of the first.
fn without_repeats(map: Datum) -> Datum {
    let Datum::Map(entries) = map else { return map };
    let mut places = SortedMap::new();
    let mut kept: Vec<(Datum, Datum)> = Vec::new();

    for (key, value) in entries {
        let place = *places.entry(key.to_json()).or_insert(kept.len());
        match kept.get_mut(place) {
            Some((_, earlier)) => *earlier = value,
            None => kept.push((key, value)),
        }
    }
    Datum::Map(kept)
}
