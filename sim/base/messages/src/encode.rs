//! Writes messages.

use bytes::{BufMut, BytesMut};

use crate::{Field, UnknownTags, Version};

/// A message cannot be written in the chosen version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// The message has no such version.
    #[error("there is no such version")]
    Version,
    /// Leaving the field out would change what the message means.
    #[error("the field {0} is set, but this version does not have it")]
    Field(&'static str),
    /// A string, array or byte sequence is too long for its length field.
    #[error("a length of {0} is too much")]
    Length(usize),
}

/// Appends `message` to `out`.
///
/// # Errors
/// See [`EncodeError`]. What was appended is then of no use.
pub fn encode<M: Field>(message: &M, version: Version, out: &mut BytesMut) -> Result<(), EncodeError> {
    let mut encoder = Encoder { out, version, error: None };
    message.put(&mut encoder);
    encoder.error.map_or(Ok(()), Err)
}

/// The state of writing one message. It keeps the first error, so that generated code needs no early returns.
#[derive(Debug)]
pub struct Encoder<'a> {
    out: &'a mut BytesMut,
    version: Version,
    error: Option<EncodeError>,
}

impl Encoder<'_> {
    #[inline]
    pub(crate) fn has(&self, first: i16, last: i16) -> bool {
        (first..=last).contains(&self.version.number)
    }

    #[cold]
    pub(crate) fn fail(&mut self, error: EncodeError) {
        self.error.get_or_insert(error);
    }

    #[inline]
    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    pub(crate) fn version(&self) -> Version {
        self.version
    }

    /// Writes `value`, and returns its bytes unless the message has failed.
    pub(crate) fn put_and_read_back(&mut self, value: &impl Field) -> Option<&[u8]> {
        let start = self.out.len();
        value.put(self);
        self.error.is_none().then(|| &self.out[start..])
    }

    fn uvarint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.bytes(&[value as u8 | 0x80]);
            value >>= 7;
        }
        self.bytes(&[value as u8]);
    }

    /// Writes a length, or null. Versions that are not flexible give it `width` bytes.
    pub(crate) fn length(&mut self, length: Option<usize>, width: usize) {
        let limit = if width == 2 && !self.version.flexible { i16::MAX as usize } else { i32::MAX as usize };
        match length {
            Some(length) if length > limit => self.fail(EncodeError::Length(length)),
            _ if self.version.flexible => self.uvarint(length.map_or(0, |length| length + 1)),
            _ => self.out.put_int(length.map_or(-1, |length| length as i64), width),
        }
    }

    /// Starts the tagged fields of a structure, of which `known` follow through [`Encoder::tagged`].
    #[inline]
    pub(crate) fn begin_tags(&mut self, known: usize, unknown: &UnknownTags) {
        if self.version.flexible {
            self.uvarint(known + unknown.len());
        }
    }

    pub(crate) fn tagged(&mut self, tag: usize, value: &impl Field) {
        self.uvarint(tag);
        let start = self.out.len();
        value.put(self);

        // The size comes first, and its width is known only now.
        let size = self.out.len() - start;
        self.uvarint(size);
        let width = self.out.len() - start - size;
        self.out[start..].rotate_right(width);
    }

    /// Kafka numbers known tags from 0 without gaps, so unknown ones come last.
    #[inline]
    pub(crate) fn end_tags(&mut self, unknown: &UnknownTags) {
        if self.version.flexible && !unknown.is_empty() {
            self.unknown_tags(unknown);
        }
    }

    #[cold]
    fn unknown_tags(&mut self, unknown: &UnknownTags) {
        for (tag, value) in unknown.iter() {
            self.uvarint(tag.cast_unsigned() as usize);
            self.uvarint(value.len());
            self.bytes(value);
        }
    }
}
