//! Reads messages. Any input is safe: time and memory are proportional to its size.

use bytes::Bytes;

use crate::{Field, UnknownTags, Version};

/// The most structures, strings and tagged fields in one message. Each can take one byte on the wire but
/// hundreds in memory, so a frame of the largest size could otherwise allocate gigabytes. Arrays of numbers do
/// not count.
pub const ELEMENTS_MAX: usize = 1 << 20;

/// The bytes are not a message of the chosen version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages explain the fields")]
pub enum DecodeError {
    #[error("there is no such version")]
    Version,
    #[error("{needed} bytes are needed at byte {position}, {available} are there")]
    Truncated { position: usize, needed: usize, available: usize },
    #[error("the variable-length integer at byte {position} is too long")]
    Varint { position: usize },
    #[error("the length {length} at byte {position} is impossible")]
    Length { position: usize, length: i64 },
    #[error("the string at byte {position} is not UTF-8")]
    Utf8 { position: usize },
    #[error("the tag {tag} at byte {position} belongs to other versions")]
    Tag { position: usize, tag: u32 },
}

/// Reads a message from the front of `bytes`, and returns it with its size. Strings and records share the
/// buffer.
///
/// # Errors
/// See [`DecodeError`].
pub fn decode<M: Field>(bytes: &Bytes, version: Version) -> Result<(M, usize), DecodeError> {
    read(bytes, version, M::get)
}

pub(crate) fn read<M>(
    bytes: &Bytes,
    version: Version,
    get: impl FnOnce(&mut Decoder<'_>) -> M,
) -> Result<(M, usize), DecodeError> {
    let mut decoder = Decoder { bytes, position: 0, version, elements: ELEMENTS_MAX, error: None };
    let message = get(&mut decoder);
    decoder.error.map_or(Ok((message, decoder.position)), Err)
}

/// The state of reading one message. It keeps the first error, and from then on everything reads as zero or
/// empty, so that generated code needs no early returns.
#[derive(Debug)]
pub struct Decoder<'a> {
    bytes: &'a Bytes,
    position: usize,
    version: Version,
    /// The unused part of [`ELEMENTS_MAX`].
    elements: usize,
    error: Option<DecodeError>,
}

/// The head of a tagged field.
#[derive(Clone, Copy)]
pub(crate) struct Tag {
    pub(crate) number: u32,
    position: usize,
    size: usize,
}

impl Decoder<'_> {
    #[inline]
    pub(crate) fn has(&self, first: i16, last: i16) -> bool {
        (first..=last).contains(&self.version.number)
    }

    #[inline]
    pub(crate) fn position(&self) -> usize {
        self.position
    }

    #[inline]
    pub(crate) fn has_failed(&self) -> bool {
        self.error.is_some()
    }

    #[inline]
    fn remaining(&self) -> usize {
        self.bytes.len() - self.position
    }

    #[cold]
    pub(crate) fn fail(&mut self, error: DecodeError) {
        self.error.get_or_insert(error);
        self.position = self.bytes.len();
    }

    #[cold]
    fn truncated(&mut self, needed: usize) {
        self.fail(DecodeError::Truncated { position: self.position, needed, available: self.remaining() });
    }

    #[cold]
    pub(crate) fn impossible(&mut self, position: usize, length: i64) {
        self.fail(DecodeError::Length { position, length });
    }

    #[inline]
    pub(crate) fn fixed<const N: usize>(&mut self) -> [u8; N] {
        let Some(bytes) = self.bytes[self.position..].first_chunk() else {
            self.truncated(N);
            return [0; N];
        };
        self.position += N;
        *bytes
    }

    pub(crate) fn bytes(&mut self, size: usize) -> Bytes {
        if size > self.remaining() {
            self.truncated(size);
            return Bytes::new();
        }
        self.position += size;
        self.bytes.slice(self.position - size..self.position)
    }

    fn uvarint(&mut self) -> u32 {
        let position = self.position;
        let mut value = 0u64;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.fixed();
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                match u32::try_from(value) {
                    Ok(value) => return value,
                    Err(_) => break,
                }
            }
        }
        self.fail(DecodeError::Varint { position });
        0
    }

    /// Reads a length, or null. Versions that are not flexible give it `width` bytes.
    pub(crate) fn length(&mut self, width: usize) -> Option<usize> {
        let position = self.position;
        let length = match width {
            _ if self.version.flexible => i64::from(self.uvarint()) - 1,
            2 => i16::from_be_bytes(self.fixed()).into(),
            _ => i32::from_be_bytes(self.fixed()).into(),
        };
        if length < -1 {
            self.impossible(position, length);
        }
        usize::try_from(length).ok()
    }

    /// Returns `count`, read at `position`, if the input can hold as many elements. `size` is theirs if it is
    /// fixed; all others take at least a byte, and count towards [`ELEMENTS_MAX`].
    pub(crate) fn claim(&mut self, position: usize, count: usize, size: Option<usize>) -> usize {
        let counted = if size.is_some() { 0 } else { count };
        if count.saturating_mul(size.unwrap_or(1)) > self.remaining() || counted > self.elements {
            self.impossible(position, i64::try_from(count).unwrap_or(i64::MAX));
            return 0;
        }
        self.elements -= counted;
        count
    }

    /// Reads the number of a structure's tagged fields.
    pub(crate) fn tag_count(&mut self) -> usize {
        if !self.version.flexible {
            return 0;
        }
        let position = self.position;
        let count = self.uvarint() as usize;
        self.claim(position, count, None)
    }

    /// Reads the head of the next tagged field. Returns `None` after an error.
    pub(crate) fn tag(&mut self) -> Option<Tag> {
        let position = self.position;
        let number = self.uvarint();
        if i32::try_from(number).is_err() {
            self.fail(DecodeError::Varint { position });
        }
        let size = self.uvarint() as usize;
        (!self.has_failed()).then_some(Tag { number, position, size })
    }

    /// Reads the value of a tag that the versions from `first` to `last` know.
    pub(crate) fn tagged<T: Field>(&mut self, tag: Tag, first: i16, last: i16) -> T {
        if !self.has(first, last) {
            self.fail(DecodeError::Tag { position: tag.position, tag: tag.number });
        }

        let start = self.position;
        let value = T::get(self);
        if self.position - start != tag.size {
            self.impossible(tag.position, tag.size as i64);
        }
        value
    }

    pub(crate) fn keep_unknown(&mut self, tag: Tag, unknown: &mut UnknownTags) {
        unknown.insert(tag.number.cast_signed(), self.bytes(tag.size));
    }
}
