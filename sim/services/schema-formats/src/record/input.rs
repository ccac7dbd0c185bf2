//! Reads the numbers and strings that Avro and Protobuf are made of.

use super::{RecordError, from_zigzag};

/// The bytes that are still to be read.
pub(crate) struct Input<'a> {
    pub rest: &'a [u8],
}

impl<'a> Input<'a> {
    pub fn take(&mut self, length: usize) -> Result<&'a [u8], RecordError> {
        self.rest.split_off(..length).ok_or_else(|| RecordError::damaged("the record is cut short"))
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], RecordError> {
        Ok(self.take(N)?.try_into().expect("it has the length that was asked for"))
    }

    pub fn varint(&mut self) -> Result<u64, RecordError> {
        let mut number = 0;
        for shift in (0..64).step_by(7) {
            let [byte] = self.array()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(RecordError::damaged("a number is longer than 10 bytes"))
    }

    pub fn zigzag(&mut self) -> Result<i64, RecordError> {
        self.varint().map(from_zigzag)
    }

    /// Reads a length or an index as Avro writes it.
    pub fn size(&mut self) -> Result<usize, RecordError> {
        let size = self.zigzag()?;
        size.try_into().map_err(|_| RecordError::damaged(format!("a length or an index is {size}")))
    }
}
