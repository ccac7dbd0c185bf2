//! Splits a message into its fields, without a schema.

use prost_reflect::prost::encoding::WireType;

use crate::RecordError;
use crate::comparison::Effort;
use crate::record::Input;

/// One occurrence of a field.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub number: u32,
    pub wire_type: WireType,
    /// Without a length or the marks of a group.
    pub bytes: &'a [u8],
}

pub(super) fn split<'a>(
    bytes: &'a [u8],
    parts: &mut Vec<Part<'a>>,
    effort: &mut Effort,
) -> Result<(), RecordError> {
    let mut input = Input { rest: bytes };
    while !input.rest.is_empty() {
        let part = part(&mut input, effort)?;
        if part.wire_type == WireType::EndGroup {
            return Err(RecordError::damaged("a group ends that has not started"));
        }
        parts.push(part);
    }
    Ok(())
}

fn part<'a>(input: &mut Input<'a>, effort: &mut Effort) -> Result<Part<'a>, RecordError> {
    effort.spend(1)?;
    let key = input.varint()?;
    let invalid = || RecordError::damaged(format!("{key} is not the key of a field"));
    let number =
        u32::try_from(key).ok().map(|key| key >> 3).filter(|number| *number > 0).ok_or_else(invalid)?;
    let wire_type = WireType::try_from(key & 7).map_err(|_| invalid())?;

    let start = input.rest;
    let bytes = match wire_type {
        WireType::Varint => input.varint().map(|_| &start[..start.len() - input.rest.len()])?,
        WireType::ThirtyTwoBit => input.take(4)?,
        WireType::SixtyFourBit => input.take(8)?,
        WireType::LengthDelimited => {
            let length = input.varint()?;
            input.take(length.try_into().unwrap_or(usize::MAX))?
        }
        WireType::StartGroup => group(number, input, effort)?,
        WireType::EndGroup => &[],
    };
    Ok(Part { number, wire_type, bytes })
}

fn group<'a>(number: u32, input: &mut Input<'a>, effort: &mut Effort) -> Result<&'a [u8], RecordError> {
    let start = input.rest;
    effort.descend()?;
    loop {
        let length = start.len() - input.rest.len();
        match part(input, effort)? {
            Part { wire_type: WireType::EndGroup, number: ended, .. } if ended == number => {
                effort.ascend();
                return Ok(&start[..length]);
            }
            Part { wire_type: WireType::EndGroup, .. } => {
                return Err(RecordError::damaged("a group has the end of another"));
            }
            _ => {}
        }
    }
}
