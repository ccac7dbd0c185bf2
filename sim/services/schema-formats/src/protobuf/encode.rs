//! Writes a value as a Protobuf message.
//!
//! The library's own encoder writes maps in hash order, which would make a run differ from its repetition.

use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_PAD_INDIFFERENT, URL_SAFE_PAD_INDIFFERENT};
use prost_reflect::prost::encoding::{WireType, encode_key, encode_varint};
use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};
use trial_sorted::{SortedMap, SortedSet};

use super::messages::is_map_like;
use super::well_known::WellKnown;
use crate::comparison::Effort;
use crate::record::put_zigzag;
use crate::{Datum, RecordError};

pub(crate) fn encode(
    message: &MessageDescriptor,
    value: &Datum,
    out: &mut Vec<u8>,
) -> Result<(), RecordError> {
    Encoder { out, effort: Effort::default() }.message(message, value.untagged(), None)
}

struct Encoder<'a> {
    out: &'a mut Vec<u8>,
    effort: Effort,
}

impl Encoder<'_> {
    fn message(
        &mut self,
        message: &MessageDescriptor,
        value: &Datum,
        holder: Option<&FieldDescriptor>,
    ) -> Result<(), RecordError> {
        let lowered = WellKnown::of(message).and_then(|known| known.lower(value, holder));
        let values = by_number(message, lowered.as_ref().unwrap_or(value))?;
        self.effort.spend(message.fields().len() / 8)?;

        self.effort.descend()?;
        for field in message.fields() {
            let written = match values.get(&field.number()) {
                Some(value) => self.field(&field, value),
                None if field.cardinality() == Cardinality::Required => {
                    Err(RecordError::mismatch("the field is required"))
                }
                None => Ok(()),
            };
            written.map_err(|error| error.inside(field.name()))?;
        }
        self.effort.ascend();
        Ok(())
    }

    fn field(&mut self, field: &FieldDescriptor, value: &Datum) -> Result<(), RecordError> {
        match (field.kind(), value) {
            (Kind::Message(entry), Datum::Map(entries)) if is_map_like(field) => {
                entries.iter().try_for_each(|(key, value)| self.entry(field, &entry, key, value))
            }
            (Kind::Message(entry), Datum::Record(members)) if is_map_like(field) => members
                .iter()
                .try_for_each(|(key, value)| self.entry(field, &entry, &Datum::Text(key.to_string()), value)),
            (kind, Datum::List(items)) if field.is_packed() && !items.is_empty() => {
                encode_key(field.number(), WireType::LengthDelimited, self.out);
                self.delimited(|e| items.iter().try_for_each(|item| e.scalar(&kind, item.untagged())))
            }
            (_, Datum::List(items)) if field.is_list() => {
                items.iter().try_for_each(|item| self.single(field, item.untagged()))
            }
            _ if field.is_map() => Err(RecordError::expected("map", value)),
            _ if field.is_list() => Err(RecordError::expected("repeated", value)),
            // Both parts of a map's entry are always written.
            _ if field.parent_message().is_map_entry() => self.single(field, value),
            _ => self.unless_default(field, value),
        }
    }

    fn entry(
        &mut self,
        field: &FieldDescriptor,
        entry: &MessageDescriptor,
        key: &Datum,
        value: &Datum,
    ) -> Result<(), RecordError> {
        let is_flag = entry.get_field_by_name("key").is_some_and(|key| key.kind() == Kind::Bool);
        let flag = key.as_text().filter(|_| is_flag).and_then(|text| text.parse().ok()).map(Datum::Bool);
        let parts = [("key", flag.as_ref().unwrap_or(key)), ("value", value.untagged())];

        encode_key(field.number(), WireType::LengthDelimited, self.out);
        self.effort.descend()?;
        let written = self.delimited(|e| {
            parts.into_iter().try_for_each(|(name, value)| match entry.get_field_by_name(name) {
                Some(part) if is_set(&part, value) => e.field(&part, value),
                _ => Ok(()),
            })
        });
        self.effort.ascend();
        written.map_err(|error| error.inside(&key.as_key()))
    }

    /// Leaves out a field of proto3 that is zero or empty. Exactly those values are encoded as zero bytes.
    fn unless_default(&mut self, field: &FieldDescriptor, value: &Datum) -> Result<(), RecordError> {
        let start = self.out.len();
        self.single(field, value)?;

        let mut after_key = self.out[start..].iter().skip_while(|byte| **byte >= 0x80).skip(1);
        if !field.supports_presence() && after_key.all(|byte| *byte == 0) {
            self.out.truncate(start);
        }
        Ok(())
    }

    fn single(&mut self, field: &FieldDescriptor, value: &Datum) -> Result<(), RecordError> {
        let kind = field.kind();
        encode_key(
            field.number(),
            if field.is_group() { WireType::StartGroup } else { kind.wire_type() },
            self.out,
        );

        match &kind {
            Kind::Message(group) if field.is_group() => {
                self.message(group, value, None)?;
                encode_key(field.number(), WireType::EndGroup, self.out);
                Ok(())
            }
            Kind::Message(message) => self.delimited(|e| e.message(message, value, Some(field))),
            _ => self.scalar(&kind, value),
        }
    }

    fn scalar(&mut self, kind: &Kind, value: &Datum) -> Result<(), RecordError> {
        put_scalar(kind, value, self.out).ok_or_else(|| RecordError::expected(&format!("{kind:?}"), value))
    }

    /// Puts the length in front of what `write` appends.
    fn delimited(
        &mut self,
        write: impl FnOnce(&mut Self) -> Result<(), RecordError>,
    ) -> Result<(), RecordError> {
        let start = self.out.len();
        write(self)?;

        let length = self.out.len() - start;
        encode_varint(length as u64, self.out);
        self.out[start..].rotate_left(length);
        Ok(())
    }
}

/// Finds the field of each member, which may have its JSON name or its name.
fn by_number<'a>(
    message: &MessageDescriptor,
    value: &'a Datum,
) -> Result<SortedMap<u32, &'a Datum>, RecordError> {
    let members = value.members().ok_or_else(|| RecordError::expected(message.full_name(), value))?;
    let mut values = SortedMap::new();
    let mut oneofs = SortedSet::new();

    for (name, value) in members {
        let field = message.get_field_by_json_name(&name).or_else(|| message.get_field_by_name(&name));
        let field = field.ok_or_else(|| RecordError::unknown_field(&name))?;
        let value = value.untagged();
        if !is_set(&field, value) {
            continue;
        }

        values.insert(field.number(), value);
        if let Some(oneof) = field.containing_oneof()
            && !oneofs.insert(field.field_descriptor_proto().oneof_index)
        {
            return Err(
                RecordError::mismatch("only one field of a oneof can have a value").inside(oneof.name())
            );
        }
    }
    Ok(values)
}

/// A null counts as missing, except as a `Value` in a map.
fn is_set(field: &FieldDescriptor, value: &Datum) -> bool {
    let holds_null = || field.kind().as_message().and_then(WellKnown::of) == Some(WellKnown::Value);
    *value != Datum::Null || (field.parent_message().is_map_entry() && holds_null())
}

fn put_scalar(kind: &Kind, value: &Datum, out: &mut Vec<u8>) -> Option<()> {
    let mut put_bytes = |bytes: &[u8]| {
        encode_varint(bytes.len() as u64, out);
        out.extend(bytes);
    };

    match kind {
        Kind::String => put_bytes(value.as_text()?.as_bytes()),
        Kind::Bytes => match value {
            Datum::Bytes(bytes) => put_bytes(bytes),
            _ => put_bytes(&from_base64(value.as_text()?)?),
        },
        Kind::Bool => {
            let Datum::Bool(flag) = value else { return None };
            out.push((*flag).into());
        }
        Kind::Double => out.extend(double(value)?.to_le_bytes()),
        Kind::Float => out.extend(float(value)?.to_le_bytes()),
        Kind::Int32 => encode_varint(integer::<i32>(value)? as u64, out),
        Kind::Int64 => encode_varint(integer::<i64>(value)? as u64, out),
        Kind::Uint32 => encode_varint(integer::<u32>(value)?.into(), out),
        Kind::Uint64 => encode_varint(integer(value)?, out),
        Kind::Sint32 => put_zigzag(integer::<i32>(value)?.into(), out),
        Kind::Sint64 => put_zigzag(integer(value)?, out),
        Kind::Fixed32 => out.extend(integer::<u32>(value)?.to_le_bytes()),
        Kind::Fixed64 => out.extend(integer::<u64>(value)?.to_le_bytes()),
        Kind::Sfixed32 => out.extend(integer::<i32>(value)?.to_le_bytes()),
        Kind::Sfixed64 => out.extend(integer::<i64>(value)?.to_le_bytes()),
        Kind::Enum(enumeration) => {
            let named = value.as_text().and_then(|name| enumeration.get_value_by_name(name));
            encode_varint(named.map(|named| named.number()).or_else(|| integer(value))? as u64, out);
        }
        Kind::Message(_) => return None,
    }
    Some(())
}

fn from_base64(text: &str) -> Option<Vec<u8>> {
    STANDARD_PAD_INDIFFERENT.decode(text).or_else(|_| URL_SAFE_PAD_INDIFFERENT.decode(text)).ok()
}

/// Reads an integer, which Protobuf's JSON form may put in quotes or write as `1.0`.
fn integer<T: TryFrom<i128> + FromStr>(value: &Datum) -> Option<T> {
    match value {
        Datum::Text(text) => text.parse().ok(),
        Datum::Double(number) if number.fract() == 0.0 => (*number as i128).try_into().ok(),
        _ => value.as_integer(),
    }
}

/// A number that is too large must not turn into infinity.
fn float(value: &Datum) -> Option<f32> {
    let wide = double(value)?;
    Some(wide as f32).filter(|narrow| narrow.is_finite() == wide.is_finite())
}

fn double(value: &Datum) -> Option<f64> {
    value.as_double().or_else(|| value.as_text()?.parse().ok().filter(|number: &f64| number.is_finite()))
}
