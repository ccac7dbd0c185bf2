//! RecordBatch v2 (KIP-98): a zero-copy view, and the builder.
//!
//! ```text
//!  0 base_offset i64            23 last_offset_delta i32    43 producer_id i64
//!  8 batch_length i32           27 base_timestamp i64       51 producer_epoch i16
//! 12 partition_leader_epoch i32 35 max_timestamp i64        53 base_sequence i32
//! 16 magic i8                                               57 record_count i32
//! 17 crc u32 (of 21..)                                      61 records
//! 21 attributes i16: codec 0..=2, timestamp type 3, transactional 4, control 5, has delete horizon 6
//! ```

mod builder;
mod filter;
mod record;
mod template;
#[cfg(test)]
mod tests;

use bytes::Bytes;

use crate::codec::{CodecError, Compression};

pub use builder::{BatchBuilder, RECORD_OVERHEAD_MAX};
pub use record::{Headers, Record, RecordIter, RecordRef, Records};
pub use template::Template;

/// The length of a batch's header in bytes.
pub const HEADER_LEN: usize = 61;
/// The size of the base offset and length fields, which `batch_length` excludes.
pub const LOG_OVERHEAD: usize = 12;
/// The only supported record format version.
pub const MAGIC: i8 = 2;

/// Byte offsets of the header fields.
mod at {
    pub const BATCH_LENGTH: usize = 8;
    pub const PARTITION_LEADER_EPOCH: usize = 12;
    pub const MAGIC: usize = 16;
    pub const CRC: usize = 17;
    pub const ATTRIBUTES: usize = 21;
    pub const LAST_OFFSET_DELTA: usize = 23;
    pub const BASE_TIMESTAMP: usize = 27;
    pub const MAX_TIMESTAMP: usize = 35;
    pub const PRODUCER_ID: usize = 43;
    pub const PRODUCER_EPOCH: usize = 51;
    pub const BASE_SEQUENCE: usize = 53;
    pub const RECORD_COUNT: usize = 57;
}

/// Bit masks for the attributes field.
mod attribute {
    pub const CODEC: i16 = 0x07;
    pub const LOG_APPEND_TIME: i16 = 0x08;
    pub const TRANSACTIONAL: i16 = 0x10;
    pub const CONTROL: i16 = 0x20;
    pub const DELETE_HORIZON: i16 = 0x40;
}

/// The default limit on a batch's decompressed size, in bytes. It equals the maximum frame size, so a
/// compressed request cannot use more memory than an uncompressed one. Kafka has no such limit.
pub const RECORDS_MAX: usize = crate::frame::FRAME_MAX;

/// Batches below this many bytes are copied when their offset is assigned, which is cheaper than a second
/// chunk.
const COPIED_BELOW: usize = 4096;

/// An error while parsing a record batch.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The input is shorter than a header, or than the header's length field.
    #[error("batch at byte {position} needs {needed} bytes, {available} are there")]
    Truncated {
        /// The batch's position in the input.
        position: usize,
        /// The number of bytes needed.
        needed: usize,
        /// The number of bytes available.
        available: usize,
    },
    /// The length field is too small or negative.
    #[error("batch at byte {position} has the impossible length {length}")]
    Length {
        /// The batch's position in the input.
        position: usize,
        /// The length field's value.
        length: i32,
    },
    /// The record format version is not 2.
    #[error("batch at byte {position} has magic {magic}, only 2 is supported")]
    Magic {
        /// The batch's position in the input.
        position: usize,
        /// The magic byte.
        magic: i8,
    },
    /// The checksum does not match the content.
    #[error("batch at byte {position} has CRC-32C {stored:#010x}, its content has {computed:#010x}")]
    Crc {
        /// The batch's position in the input.
        position: usize,
        /// The checksum in the header.
        stored: u32,
        /// The checksum computed from the content.
        computed: u32,
    },
    /// A header field, such as the record count, offset delta or codec, is invalid or inconsistent.
    #[error("batch at byte {position}: {what}")]
    Field {
        /// The batch's position in the input.
        position: usize,
        /// A description of the problem.
        what: &'static str,
    },
    /// A record is malformed.
    #[error("record {index}: {what}")]
    Record {
        /// The record's index in its batch.
        index: usize,
        /// A description of the problem.
        what: &'static str,
    },
    /// The records cannot be decompressed.
    #[error(transparent)]
    Codec(#[from] CodecError),
}

/// A parsed batch header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The first record's offset.
    pub base_offset: i64,
    /// The whole batch's size in bytes, header included (the length field + 12).
    pub size: usize,
    /// The epoch of the leader that appended the batch. Producers send −1.
    pub partition_leader_epoch: i32,
    /// CRC-32C of everything from the attributes on.
    pub crc: u32,
    /// Codec, timestamp type, transactional, control.
    pub attributes: i16,
    /// The last record's offset minus the base offset.
    pub last_offset_delta: i32,
    /// The base for timestamp deltas, in ms since the Unix epoch, or −1 if unknown. This is
    /// [`Header::delete_horizon_ms`] if set, and otherwise the first record's timestamp.
    pub base_timestamp: i64,
    /// The largest timestamp, in ms since the Unix epoch, or −1 if unknown.
    pub max_timestamp: i64,
    /// −1 if not idempotent.
    pub producer_id: i64,
    /// −1 if not idempotent.
    pub producer_epoch: i16,
    /// −1 if not idempotent.
    pub base_sequence: i32,
    /// The number of records.
    pub record_count: i32,
}

/// One batch: a view of shared bytes whose length and header fields have been checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    bytes: Bytes,
    header: Header,
}

/// Iterates over the batches in a Produce request, a Fetch response or a log segment.
#[derive(Clone, Debug)]
pub struct Batches {
    rest: Bytes,
    position: usize,
}

impl Header {
    /// Parses and validates the header at the start of `bytes`. `position` is only used in errors.
    #[inline]
    fn read(bytes: &[u8], position: usize) -> Result<Header, BatchError> {
        let Some(raw) = bytes.first_chunk::<HEADER_LEN>() else {
            return Err(BatchError::Truncated { position, needed: HEADER_LEN, available: bytes.len() });
        };

        let magic = raw[at::MAGIC].cast_signed();
        if magic != MAGIC {
            return Err(BatchError::Magic { position, magic });
        }

        let length = i32::from_be_bytes(field(raw, at::BATCH_LENGTH));
        let size = match usize::try_from(length) {
            Ok(length) if length >= HEADER_LEN - LOG_OVERHEAD => length + LOG_OVERHEAD,
            _ => return Err(BatchError::Length { position, length }),
        };

        let header = Header {
            base_offset: i64::from_be_bytes(field(raw, 0)),
            size,
            partition_leader_epoch: i32::from_be_bytes(field(raw, at::PARTITION_LEADER_EPOCH)),
            crc: u32::from_be_bytes(field(raw, at::CRC)),
            attributes: i16::from_be_bytes(field(raw, at::ATTRIBUTES)),
            last_offset_delta: i32::from_be_bytes(field(raw, at::LAST_OFFSET_DELTA)),
            base_timestamp: i64::from_be_bytes(field(raw, at::BASE_TIMESTAMP)),
            max_timestamp: i64::from_be_bytes(field(raw, at::MAX_TIMESTAMP)),
            producer_id: i64::from_be_bytes(field(raw, at::PRODUCER_ID)),
            producer_epoch: i16::from_be_bytes(field(raw, at::PRODUCER_EPOCH)),
            base_sequence: i32::from_be_bytes(field(raw, at::BASE_SEQUENCE)),
            record_count: i32::from_be_bytes(field(raw, at::RECORD_COUNT)),
        };

        match header.invalid_field() {
            None => Ok(header),
            Some(what) => Err(BatchError::Field { position, what }),
        }
    }

    /// Like [`Header::read`], but requires the complete batch.
    fn read_whole(bytes: &[u8], position: usize, check_crc: bool) -> Result<Header, BatchError> {
        let header = Header::read(bytes, position)?;
        let Some(whole) = bytes.get(..header.size) else {
            return Err(BatchError::Truncated { position, needed: header.size, available: bytes.len() });
        };
        if check_crc {
            header.check_crc(whole, position)?;
        }
        Ok(header)
    }

    /// Verifies the complete batch against this header's checksum. `position` is only used in errors.
    ///
    /// # Errors
    /// [`BatchError::Crc`].
    #[inline]
    pub fn check_crc(&self, whole: &[u8], position: usize) -> Result<(), BatchError> {
        let computed = crc32c::crc32c(&whole[at::ATTRIBUTES..]);
        if computed != self.crc {
            return Err(BatchError::Crc { position, stored: self.crc, computed });
        }
        Ok(())
    }

    /// Describes the first field that is invalid for any writer. Compaction can leave fewer records than
    /// offsets, or none, so that is allowed.
    #[inline]
    fn invalid_field(&self) -> Option<&'static str> {
        if codec(self.attributes).is_none() {
            return Some("its codec is unknown");
        }
        if self.last_offset_delta < 0 || self.last_offset_delta == i32::MAX {
            return Some("its last offset delta is out of range");
        }
        let last_offset = self.base_offset.checked_add(self.last_offset_delta.into());
        if self.base_offset < 0 || last_offset.is_none_or(|last| last == i64::MAX) {
            return Some("its offsets are out of range");
        }
        if self.record_count < 0 || self.record_count > self.last_offset_delta + 1 {
            return Some("its record count does not fit its offsets");
        }
        None
    }

    /// Checks the rules for a producer's batch (KIP-98): consecutive offsets, no control records, and an
    /// epoch and sequence if it has a producer id.
    ///
    /// # Errors
    /// Returns a description of the broken rule.
    pub fn is_well_formed_produce(&self) -> Result<(), &'static str> {
        if self.record_count < 1 {
            return Err("the batch holds no records");
        }
        if self.last_offset_delta != self.record_count - 1 {
            return Err("the batch's last offset delta does not fit its record count");
        }
        if self.is_control() {
            return Err("clients may not write control batches");
        }
        if self.is_log_append_time() {
            return Err("clients may not set the timestamp type to LogAppendTime");
        }
        if self.delete_horizon_ms().is_some() {
            return Err("clients may not set a delete horizon");
        }
        if self.producer_id >= 0 {
            if self.producer_epoch < 0 || self.base_sequence < 0 {
                return Err("an idempotent producer's batch needs an epoch and a sequence number");
            }
        } else if self.is_transactional() {
            return Err("a transactional batch needs a producer id");
        } else if self.producer_id != -1 {
            return Err("a batch without producer id must have -1 for it");
        }
        // Without a producer id the sequence number means nothing: aiokafka sends 0.
        Ok(())
    }

    /// The last record's offset.
    pub fn last_offset(&self) -> i64 {
        self.base_offset + i64::from(self.last_offset_delta)
    }

    /// The offset after the last record.
    pub fn next_offset(&self) -> i64 {
        self.last_offset() + 1
    }

    /// The last record's sequence number (wraps from 2³¹ − 1 to 0); −1 if not idempotent.
    #[inline]
    pub fn last_sequence(&self) -> i32 {
        sequence(self.base_sequence, self.last_offset_delta)
    }

    /// Returns true if the batch is part of a transaction.
    pub fn is_transactional(&self) -> bool {
        self.attributes & attribute::TRANSACTIONAL != 0
    }

    /// Returns true if the batch holds control records.
    pub fn is_control(&self) -> bool {
        self.attributes & attribute::CONTROL != 0
    }

    /// Returns true if the timestamp type is LogAppendTime.
    pub fn is_log_append_time(&self) -> bool {
        self.attributes & attribute::LOG_APPEND_TIME != 0
    }

    /// The time after which compaction may remove the batch's tombstones or marker, in ms since the Unix
    /// epoch (KIP-534). `None` until the cleaner sets it.
    pub fn delete_horizon_ms(&self) -> Option<i64> {
        (self.attributes & attribute::DELETE_HORIZON != 0).then_some(self.base_timestamp)
    }

    /// The compression codec.
    pub fn compression(&self) -> Compression {
        codec(self.attributes).expect("validated when the header was parsed")
    }
}

fn field<const N: usize>(raw: &[u8; HEADER_LEN], at: usize) -> [u8; N] {
    *raw[at..].first_chunk().expect("every field lies within the header")
}

fn codec(attributes: i16) -> Option<Compression> {
    Compression::from_id((attributes & attribute::CODEC).to_be_bytes()[1])
}

/// The sequence number `delta` records after `base`; −1 if there is none.
fn sequence(base: i32, delta: i32) -> i32 {
    if base < 0 { -1 } else { base.wrapping_add(delta) & i32::MAX }
}

impl Batch {
    /// Parses the batch at the start of `bytes`, checking its length, magic, header fields and CRC. Trailing
    /// bytes are ignored.
    ///
    /// # Errors
    /// See [`BatchError`].
    pub fn parse(bytes: Bytes) -> Result<Batch, BatchError> {
        Batch::read(bytes, 0, true)
    }

    /// Like [`Batch::parse`], but skips the CRC. Use this for data that has already been verified.
    ///
    /// # Errors
    /// See [`BatchError`].
    pub fn parse_trusted(bytes: Bytes) -> Result<Batch, BatchError> {
        Batch::read(bytes, 0, false)
    }

    fn read(mut bytes: Bytes, position: usize, check_crc: bool) -> Result<Batch, BatchError> {
        let header = Header::read_whole(&bytes, position, check_crc)?;
        if bytes.len() > header.size {
            bytes.truncate(header.size);
        }
        Ok(Batch { bytes, header })
    }

    /// Verifies the complete batch at the start of `bytes`, including its CRC, and returns the header.
    /// `position` is only used in errors.
    ///
    /// # Errors
    /// See [`BatchError`].
    pub fn check(bytes: &[u8], position: usize) -> Result<Header, BatchError> {
        Header::read_whole(bytes, position, true)
    }

    /// Parses the header at the start of `bytes`, checking its fields but not the CRC. Needs only
    /// [`HEADER_LEN`] bytes.
    ///
    /// # Errors
    /// See [`BatchError`].
    #[inline]
    pub fn peek(bytes: &[u8]) -> Result<Header, BatchError> {
        Header::read(bytes, 0)
    }

    /// The header.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// The whole batch.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Sets the base offset and leader epoch, which the CRC does not cover. Returns the new header and two
    /// chunks to write in order. A small batch is copied into the first chunk; a large one gets a new header
    /// chunk and shares its records.
    pub fn assigned(&self, base_offset: i64, partition_leader_epoch: i32) -> (Header, [Bytes; 2]) {
        let header = Header { base_offset, partition_leader_epoch, ..self.header };
        let (copied, shared) = if self.bytes.len() < COPIED_BELOW {
            (&self.bytes[..], Bytes::new())
        } else {
            (&self.bytes[..HEADER_LEN], self.bytes.slice(HEADER_LEN..))
        };
        let mut first = copied.to_vec();
        first[..8].copy_from_slice(&base_offset.to_be_bytes());
        first[at::PARTITION_LEADER_EPOCH..][..4].copy_from_slice(&partition_leader_epoch.to_be_bytes());
        (header, [Bytes::from(first), shared])
    }

    /// Decompresses the records, up to `limit` bytes, without decoding them.
    ///
    /// # Errors
    /// [`BatchError::Codec`].
    pub fn open(&self, limit: usize) -> Result<Records, BatchError> {
        Records::open(&self.header, self.bytes.slice(HEADER_LEN..), limit)
    }

    /// Calls `each` for every record in order, without allocating per record. Decompresses at most `limit`
    /// bytes.
    ///
    /// # Errors
    /// See [`BatchError`]. Records before the invalid one have already been passed to `each`.
    pub fn for_each_record(
        &self,
        limit: usize,
        mut each: impl FnMut(RecordRef<'_>),
    ) -> Result<(), BatchError> {
        for record in self.open(limit)?.iter() {
            each(record?);
        }
        Ok(())
    }

    /// Decodes the records; decompresses at most `limit` bytes.
    ///
    /// # Errors
    /// [`BatchError`].
    pub fn records(&self, limit: usize) -> Result<Vec<Record>, BatchError> {
        self.open(limit)?.to_vec()
    }
}

impl Batches {
    /// Iterates over the batches in `bytes`. A partial batch at the end yields an error.
    pub fn new(bytes: Bytes) -> Batches {
        Batches { rest: bytes, position: 0 }
    }

    /// Returns the position of the next batch, which is the number of valid bytes read so far.
    pub fn position(&self) -> usize {
        self.position
    }

    /// Like `next`, but skips the CRC check and ignores a partial batch at the end, which a Fetch response
    /// may contain.
    pub fn next_trusted(&mut self) -> Option<Result<Batch, BatchError>> {
        match self.step(false) {
            Some(Err(BatchError::Truncated { .. })) => None,
            step => step,
        }
    }

    fn step(&mut self, check_crc: bool) -> Option<Result<Batch, BatchError>> {
        if self.rest.is_empty() {
            return None;
        }
        let batch = match Header::read_whole(&self.rest, self.position, check_crc) {
            Ok(header) => {
                self.position += header.size;
                Ok(Batch { bytes: take_first(&mut self.rest, header.size), header })
            }
            // There is no way to locate the batch after a bad one.
            Err(error) => {
                self.rest = Bytes::new();
                Err(error)
            }
        };
        Some(batch)
    }
}

/// Splits off the first `len` bytes, without bumping the reference count if that is all of them.
fn take_first(bytes: &mut Bytes, len: usize) -> Bytes {
    if bytes.len() == len { std::mem::take(bytes) } else { bytes.split_to(len) }
}

impl Iterator for Batches {
    type Item = Result<Batch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.step(true)
    }
}
