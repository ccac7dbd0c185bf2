//! A buffered writer for encoding many small fields.

use bytes::BytesMut;

/// The staging buffer's size in bytes. Enough for most messages without their records.
const ROOM: usize = 96;

/// Stages small fields and appends them to a `BytesMut` in bulk, because one `BytesMut` call costs more than
/// copying several fields. Flushes on drop.
#[derive(Debug)]
pub struct Fields<'a> {
    out: &'a mut BytesMut,
    bytes: [u8; ROOM],
    len: usize,
}

impl<'a> Fields<'a> {
    /// Creates a writer that appends to `out`.
    #[inline]
    pub fn new(out: &'a mut BytesMut) -> Fields<'a> {
        Fields { out, bytes: [0; ROOM], len: 0 }
    }

    /// Returns the output length, including staged bytes.
    pub fn position(&self) -> usize {
        self.out.len() + self.len
    }

    /// Appends a small fixed-size value.
    #[inline]
    pub fn put<const N: usize>(&mut self, value: [u8; N]) {
        const { assert!(N <= ROOM, "the value must fit in the staging buffer") };
        if self.len > ROOM - N {
            self.flush();
        }
        self.bytes[self.len..][..N].copy_from_slice(&value);
        self.len += N;
    }

    /// Appends an INT8, or a BOOLEAN.
    #[inline]
    pub fn put_u8(&mut self, value: u8) {
        self.put([value]);
    }

    /// Appends an INT16.
    #[inline]
    pub fn put_i16(&mut self, value: i16) {
        self.put(value.to_be_bytes());
    }

    /// Appends an INT32.
    #[inline]
    pub fn put_i32(&mut self, value: i32) {
        self.put(value.to_be_bytes());
    }

    /// Appends an INT64.
    #[inline]
    pub fn put_i64(&mut self, value: i64) {
        self.put(value.to_be_bytes());
    }

    /// Appends raw bytes.
    #[inline]
    pub fn put_slice(&mut self, bytes: &[u8]) {
        if bytes.len() > ROOM - self.len {
            self.flush();
            self.out.extend_from_slice(bytes);
        } else {
            self.bytes[self.len..][..bytes.len()].copy_from_slice(bytes);
            self.len += bytes.len();
        }
    }

    /// Appends the count of a compact array, or the length of compact bytes.
    #[inline]
    pub fn put_count(&mut self, count: usize) {
        if count < 0x7f { self.put_u8(count as u8 + 1) } else { self.put_long_count(count) }
    }

    /// Appends the length of an array or record set.
    pub(crate) fn put_len(&mut self, flexible: bool, len: Option<usize>) {
        match len {
            None if flexible => self.put_u8(0),
            None => self.put_i32(-1),
            Some(len) if flexible => self.put_count(len),
            Some(len) => self.put_i32(len as i32),
        }
    }

    /// Appends a nullable string.
    pub(crate) fn put_text(&mut self, flexible: bool, text: Option<&str>) {
        match text {
            None if flexible => self.put_u8(0),
            None => self.put_i16(-1),
            Some(text) if flexible => self.put_count(text.len()),
            Some(text) => self.put_i16(text.len() as i16),
        }
        self.put_slice(text.unwrap_or_default().as_bytes());
    }

    /// Ends a structure.
    pub(crate) fn put_no_tagged_fields(&mut self, flexible: bool) {
        if flexible {
            self.put_u8(0);
        }
    }

    #[inline(never)]
    fn put_long_count(&mut self, count: usize) {
        let mut rest = count + 1;
        while rest >= 0x80 {
            self.put_u8(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.put_u8(rest as u8);
    }

    /// Inlined so that the compiler knows the length afterwards, and drops the callers' bounds checks.
    #[inline]
    fn flush(&mut self) {
        self.copy_out();
        self.len = 0;
    }

    #[inline(never)]
    fn copy_out(&mut self) {
        self.out.extend_from_slice(&self.bytes[..self.len]);
    }
}

impl std::fmt::Write for Fields<'_> {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.put_slice(text.as_bytes());
        Ok(())
    }
}

impl Drop for Fields<'_> {
    #[inline]
    fn drop(&mut self) {
        self.flush();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_of_any_length_are_written_in_order() {
        let mut out = BytesMut::from(&b"before"[..]);
        let mut expected = out.to_vec();
        let mut fields = Fields::new(&mut out);
        fields.put_i16(-2);
        fields.put_i32(-3);
        fields.put_u8(4);
        expected.extend([0xff, 0xfe, 0xff, 0xff, 0xff, 0xfd, 4]);
        for len in (0..=2 * ROOM).chain([0, 1, ROOM, 2, 3]) {
            let bytes = vec![len as u8; len];
            fields.put_i64(len as i64);
            fields.put_slice(&bytes);
            fields.put_count(len * len);
            expected.extend((len as i64).to_be_bytes());
            expected.extend(&bytes);
            let mut count = Vec::new();
            crate::primitive::put_compact_array_len(&mut count, len * len);
            expected.extend(count);
            assert_eq!(fields.position(), expected.len());
        }
        drop(fields);
        assert_eq!(out, expected);
    }
}
