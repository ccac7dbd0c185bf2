//! Validates the layout (the *shape*) of a message body before it is decoded.
//!
//! `kafka-protocol` allocates arrays based on their declared count, and a few bytes can claim four billion
//! elements. So each body is first walked to check that every count and length is backed by real data. The
//! walk allocates nothing and takes at most one step per byte.

mod records;
mod requests;
mod responses;
#[cfg(test)]
mod tests;

use kafka_protocol::messages::ApiKey;

use crate::control::ControlType;
use crate::primitive::{ReadError, Reader};

/// The wire layout of one field.
enum Shape {
    /// A fixed number of bytes: integers, booleans or UUIDs.
    Fixed(usize),
    /// A string, nullable or not.
    Str,
    /// Bytes or records, nullable or not.
    Bytes,
    /// An array of structures, nullable or not.
    Array(&'static Body),
    /// An array of simple values, nullable or not.
    ArrayOf(&'static Shape),
    /// A structure.
    Struct(&'static Body),
    /// An optional structure, preceded by a presence byte.
    Nullable(&'static Body),
}

/// The maximum number of structures, strings and tagged fields in one body. Each can take one byte on the
/// wire but hundreds in memory, so a maximum-size frame could otherwise allocate gigabytes. Arrays of numbers
/// do not count.
pub(super) const ELEMENTS_MAX: usize = 1 << 20;

/// The layout of a structure. `fields` lists `(first version, last version, shape)` in wire order, and `tags`
/// adds the tag number in front.
pub(crate) struct Body {
    fields: &'static [(i16, i16, Shape)],
    tags: &'static [(u32, i16, i16, Shape)],
}

const fn fields(fields: &'static [(i16, i16, Shape)]) -> Body {
    Body { fields, tags: &[] }
}

impl Body {
    const fn tagged(self, tags: &'static [(u32, i16, i16, Shape)]) -> Body {
        Body { tags, ..self }
    }
}

/// Checks that `bytes` starts with a complete request body. The API must be in the API table.
pub(super) fn check_request(api: ApiKey, version: i16, bytes: &[u8]) -> Result<(), ReadError> {
    walked(requests::shape(api), api, version, bytes).map(|_| ())
}

/// Like [`check_request`], but for a response. Trailing bytes are an error.
pub(super) fn check_response(api: ApiKey, version: i16, bytes: &[u8]) -> Result<(), ReadError> {
    walked(responses::shape(api), api, version, bytes)?.finish()
}

/// Checks that `bytes` starts with a complete control record value. `version` must be supported.
pub(crate) fn check_control(kind: ControlType, version: i16, bytes: &[u8]) -> Result<(), ReadError> {
    match records::shape(kind) {
        Some(body) => Walk::new(bytes, version, true).body(body),
        None => Ok(()),
    }
}

/// Walks a body and returns a reader for the bytes after it.
fn walked<'a>(
    body: Option<&'static Body>,
    api: ApiKey,
    version: i16,
    bytes: &'a [u8],
) -> Result<Reader<'a>, ReadError> {
    let body = body.expect("every supported API has a shape");
    // Requests and responses become flexible in the same version. Use the request header version, because the
    // ApiVersions response header never changes.
    let mut walk = Walk::new(bytes, version, api.request_header_version(version) >= 2);
    walk.body(body)?;
    Ok(walk.reader)
}

struct Walk<'a> {
    reader: Reader<'a>,
    version: i16,
    /// True if the version has compact lengths and tagged fields (KIP-482).
    flexible: bool,
    /// The remaining element budget.
    elements: usize,
}

impl<'a> Walk<'a> {
    fn new(bytes: &'a [u8], version: i16, flexible: bool) -> Walk<'a> {
        Walk { reader: Reader::new(bytes), version, flexible, elements: ELEMENTS_MAX }
    }

    fn body(&mut self, body: &'static Body) -> Result<(), ReadError> {
        for (min, max, shape) in body.fields {
            if (*min..=*max).contains(&self.version) {
                self.shape(shape)?;
            }
        }
        if self.flexible { self.tagged_fields(body) } else { Ok(()) }
    }

    fn tagged_fields(&mut self, body: &'static Body) -> Result<(), ReadError> {
        let position = self.reader.position();
        let count = length(position, self.reader.uvarint()?.into())?;
        for _ in 0..self.claimed(position, count)? {
            let position = self.reader.position();
            let tag = self.reader.uvarint()?;
            // The decoder would read this tag as negative, and the encoder would then count it but not write
            // it.
            if i32::try_from(tag).is_err() {
                return Err(ReadError::Varint { position });
            }

            let position = self.reader.position();
            let size = length(position, self.reader.uvarint()?.into())?;
            let start = self.reader.position();
            let known = |(known, min, max, _): &&(u32, i16, i16, Shape)| {
                *known == tag && (*min..=*max).contains(&self.version)
            };
            match body.tags.iter().find(known) {
                Some((.., shape)) => self.shape(shape)?,
                None => {
                    self.reader.bytes(size)?;
                }
            }

            // The decoder ignores the declared size of known tags, so check it here.
            if self.reader.position() - start != size {
                return Err(ReadError::Length { position, length: i64::try_from(size).unwrap_or(i64::MAX) });
            }
        }

        Ok(())
    }

    fn shape(&mut self, shape: &'static Shape) -> Result<(), ReadError> {
        match shape {
            Shape::Fixed(size) => self.skip(*size),
            Shape::Str => {
                let size = self.string()?;
                self.skip(size)
            }
            Shape::Bytes => {
                let size = self.count()?;
                self.skip(size)
            }
            Shape::Array(body) => (0..self.elements()?).try_for_each(|_| self.body(body)),
            Shape::ArrayOf(Shape::Fixed(size)) => {
                let count = self.count()?;
                self.skip(size.saturating_mul(count))
            }
            Shape::ArrayOf(element) => (0..self.elements()?).try_for_each(|_| self.shape(element)),
            Shape::Struct(body) => self.body(body),
            Shape::Nullable(body) => match self.reader.i8()? {
                1 => self.body(body),
                _ => Ok(()),
            },
        }
    }

    fn skip(&mut self, size: usize) -> Result<(), ReadError> {
        self.reader.bytes(size).map(|_| ())
    }

    /// Reads an array count and charges it to the element budget.
    fn elements(&mut self) -> Result<usize, ReadError> {
        let position = self.reader.position();
        let count = self.count()?;
        self.claimed(position, count)
    }

    /// Charges `count`, read at `position`, to the element budget.
    fn claimed(&mut self, position: usize, count: usize) -> Result<usize, ReadError> {
        match self.elements.checked_sub(count) {
            // Every element takes at least one byte.
            Some(left) if count <= self.reader.remaining() => {
                self.elements = left;
                Ok(count)
            }
            _ => Err(ReadError::Length { position, length: i64::try_from(count).unwrap_or(i64::MAX) }),
        }
    }

    /// Reads a byte length or array count. Null reads as 0.
    fn count(&mut self) -> Result<usize, ReadError> {
        if self.flexible {
            return self.compact();
        }
        let position = self.reader.position();
        length(position, self.reader.i32()?.into())
    }

    /// Reads a string length. Null reads as 0.
    fn string(&mut self) -> Result<usize, ReadError> {
        if self.flexible {
            return self.compact();
        }
        let position = self.reader.position();
        length(position, self.reader.i16()?.into())
    }

    fn compact(&mut self) -> Result<usize, ReadError> {
        let position = self.reader.position();
        length(position, i64::from(self.reader.uvarint()?) - 1)
    }
}

/// Converts a length to `usize`, treating −1 (null) as 0.
fn length(position: usize, length: i64) -> Result<usize, ReadError> {
    let length = if length == -1 { 0 } else { length };
    usize::try_from(length).map_err(|_| ReadError::Length { position, length })
}
