//! Reads and writes strings, bytes and arrays with fixed-width lengths, as used before KIP-482.

use trial_wire::primitive::{ReadError, Reader};

/// The maximum STRING length in bytes. Flexible requests have no such limit, so handlers must reject longer
/// strings before writing a record.
pub(in crate::group) const STRING_LENGTH_MAX: usize = i16::MAX as usize;

/// Reads a STRING.
pub(in crate::group) fn string<'a>(reader: &mut Reader<'a>) -> Result<&'a str, ReadError> {
    let position = reader.position();
    reader.nullable_string()?.ok_or(ReadError::Length { position, length: -1 })
}

/// Reads BYTES.
pub(in crate::group) fn bytes<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], ReadError> {
    let length = array_len(reader)?;
    reader.bytes(length)
}

/// Reads an ARRAY length. Each element takes at least one byte, so the remaining input bounds it.
pub(in crate::group) fn array_len(reader: &mut Reader<'_>) -> Result<usize, ReadError> {
    let position = reader.position();
    let length = reader.i32()?;
    match usize::try_from(length) {
        Ok(length) if length <= reader.remaining() => Ok(length),
        _ => Err(ReadError::Length { position, length: length.into() }),
    }
}

/// Appends a STRING.
pub(in crate::group) fn put_string(out: &mut Vec<u8>, value: &str) {
    put_nullable_string(out, Some(value));
}

/// Appends a NULLABLE_STRING.
pub(in crate::group) fn put_nullable_string(out: &mut Vec<u8>, value: Option<&str>) {
    let length = value.map_or(-1, |value| i16::try_from(value.len()).expect("string length was validated"));
    out.extend_from_slice(&length.to_be_bytes());
    out.extend_from_slice(value.unwrap_or_default().as_bytes());
}

/// Appends BYTES.
pub(in crate::group) fn put_bytes(out: &mut Vec<u8>, value: &[u8]) {
    put_array_len(out, value.len());
    out.extend_from_slice(value);
}

/// Appends an ARRAY length.
pub(in crate::group) fn put_array_len(out: &mut Vec<u8>, len: usize) {
    out.extend_from_slice(&i32::try_from(len).expect("length fits in an i32").to_be_bytes());
}
