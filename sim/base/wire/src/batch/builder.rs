//! Builds record batches.

use bytes::Bytes;

use super::{Batch, HEADER_LEN, Header, LOG_OVERHEAD, MAGIC, Template, at, attribute};
use crate::codec::{CodecLevel, Compression};
use crate::primitive::{put_varint, put_varint_bytes, put_varlong, varint_len};

/// The maximum size of a record without its key, value and headers, in bytes: length 5, attributes 1,
/// timestamp delta 10, offset delta 5, key length 5, value length 5, header count 5.
pub const RECORD_OVERHEAD_MAX: usize = 36;

/// The initial record capacity, in bytes. Enough for most batches that linger for a few milliseconds.
const RECORDS_MIN: usize = 1024;

/// The maximum overhead a codec adds to a few incompressible records, in bytes.
const FRAME_MAX: usize = 64;

/// The maximum size of a record's length prefix, in bytes.
const LENGTH_MAX: usize = 5;

/// Collects records and writes them as one batch.
#[derive(Clone, Debug)]
pub struct BatchBuilder {
    compression: CodecLevel,
    base_offset: i64,
    leader_epoch: i32,
    flags: i16,
    producer: (i64, i16, i32),
    base_timestamp: i64,
    max_timestamp: i64,
    count: i32,
    /// Space for the header, followed by the uncompressed records. Empty if there are no records, they belong
    /// to a template, or they have been taken.
    bytes: Vec<u8>,
    /// The batch's size, uncompressed.
    size: usize,
    /// True if the records are a prefix of a template.
    from_template: bool,
}

impl BatchBuilder {
    /// Creates a builder for a non-idempotent batch with base offset 0.
    pub fn new(compression: impl Into<CodecLevel>) -> BatchBuilder {
        BatchBuilder {
            compression: compression.into(),
            base_offset: 0,
            leader_epoch: -1,
            flags: 0,
            producer: (-1, -1, -1),
            base_timestamp: -1,
            max_timestamp: -1,
            count: 0,
            bytes: Vec::new(),
            size: HEADER_LEN,
            from_template: false,
        }
    }

    /// Clears `buffer` and reuses it for this batch. Call this before adding records.
    pub fn buffer(&mut self, mut buffer: Vec<u8>) -> &mut Self {
        buffer.clear();
        self.bytes = buffer;
        self
    }

    /// Sets the base offset, for batches written directly to a log. Producers leave it at 0.
    pub fn base_offset(&mut self, offset: i64) -> &mut Self {
        self.base_offset = offset;
        self
    }

    /// Sets the leader epoch.
    pub fn leader_epoch(&mut self, epoch: i32) -> &mut Self {
        self.leader_epoch = epoch;
        self
    }

    /// Sets the idempotent producer's id, epoch and first sequence number. May be called after records were added.
    pub fn producer(&mut self, id: i64, epoch: i16, base_sequence: i32) -> &mut Self {
        self.producer = (id, epoch, base_sequence);
        self
    }

    /// Marks the batch as transactional.
    pub fn transactional(&mut self) -> &mut Self {
        self.flags |= attribute::TRANSACTIONAL;
        self
    }

    /// Marks the batch as holding control records.
    pub fn control(&mut self) -> &mut Self {
        self.flags |= attribute::CONTROL;
        self
    }

    /// Adds a record. `timestamp` is in ms since the Unix epoch.
    pub fn push(
        &mut self,
        timestamp: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[(&[u8], &[u8])],
    ) {
        assert!(!self.from_template, "call `detach` before adding records to a template batch");
        self.observe(timestamp);
        if self.bytes.is_empty() {
            self.bytes.reserve(HEADER_LEN + RECORDS_MIN);
            self.bytes.resize(HEADER_LEN, 0);
        }
        let timestamp_delta = timestamp.wrapping_sub(self.base_timestamp);
        put_record(&mut self.bytes, timestamp_delta, self.count, key, value, headers);
        self.count += 1;
        self.size = self.bytes.len();
    }

    fn observe(&mut self, timestamp: i64) {
        if self.count == 0 {
            self.base_timestamp = timestamp;
            self.max_timestamp = timestamp;
        }
        self.max_timestamp = self.max_timestamp.max(timestamp);
    }

    /// Adds the template's next `records` records. Until [`BatchBuilder::detach`], the builder can only hold
    /// a prefix of that template.
    ///
    /// `timestamp` belongs to the first added record, in ms since the Unix epoch. All records are sent with
    /// the batch's first timestamp. It is also the header's maximum, because a broker would correct any other
    /// value.
    pub fn extend(&mut self, timestamp: i64, records: usize, template: &Template) {
        if self.count == 0 {
            self.observe(timestamp);
        }
        debug_assert_eq!(
            self.size,
            HEADER_LEN + template.size(self.len()),
            "expected a prefix of the template"
        );
        self.count += len(records);
        self.size = HEADER_LEN + template.size(self.len());
        self.from_template = true;
    }

    /// The timestamp of the first record, in ms since the Unix epoch; −1 if there is none.
    pub fn base_timestamp(&self) -> i64 {
        self.base_timestamp
    }

    /// Copies the records out of the template so that other records can be added.
    pub fn detach(&mut self, template: &Template) {
        if std::mem::take(&mut self.from_template) {
            self.bytes.resize(HEADER_LEN, 0);
            self.bytes.extend_from_slice(template.records(self.len()));
        }
    }

    /// Returns the number of records added.
    pub fn len(&self) -> usize {
        usize::try_from(self.count).expect("the record count is never negative")
    }

    /// Returns true if no records were added.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The batch's size in bytes if it were written now without compression.
    pub fn uncompressed_size(&self) -> usize {
        self.size
    }

    /// Returns the encoded size of the `nth` record (from 0), given a value of `value_len` bytes and no key
    /// or headers.
    #[inline]
    pub fn value_size(&self, nth: usize, timestamp: i64, value_len: usize) -> usize {
        let delta = if self.is_empty() { 0 } else { timestamp.wrapping_sub(self.base_timestamp) };
        let value_len = len(value_len);
        let body = 3
            + varint_len(delta)
            + varint_len(len(nth).into())
            + varint_len(value_len.into())
            + value_len as usize;
        varint_len(len(body).into()) + body
    }

    /// Returns an upper bound on a record's encoded size. Producers check it before adding the record.
    pub fn record_size_bound(key: Option<&[u8]>, value: Option<&[u8]>, headers: &[(&[u8], &[u8])]) -> usize {
        let headers = headers.iter().map(|(name, value)| bytes_len(Some(name)) + bytes_len(Some(value)));
        RECORD_OVERHEAD_MAX
            + key.map_or(0, <[u8]>::len)
            + value.map_or(0, <[u8]>::len)
            + headers.sum::<usize>()
    }

    /// Writes the batch, compressed, with its CRC. At least one record must have been added.
    pub fn build(&self) -> Batch {
        assert!(!self.bytes.is_empty(), "the builder has no records of its own");
        if self.compression.codec == Compression::None {
            return finished(self.header(self.size), self.bytes.clone());
        }
        let records = &self.bytes[HEADER_LEN..];
        let mut out = Vec::with_capacity(if records.len() < super::COPIED_BELOW / 2 {
            // The log copies small batches, so the excess capacity is freed soon.
            HEADER_LEN + records.len() + FRAME_MAX
        } else {
            HEADER_LEN + records.len() / 2
        });
        out.resize(HEADER_LEN, 0);
        self.compression.compress(records, &mut out);
        finished(self.header(out.len()), out)
    }

    /// Like [`BatchBuilder::build`], but moves the records out of the builder, which can save a copy.
    pub fn take(&mut self) -> Batch {
        // A batch keeps its whole buffer alive, so copy if too much of it is unused.
        let waste = self.bytes.capacity() - self.bytes.len();
        if self.compression.codec != Compression::None || waste > self.size / 8 {
            let batch = self.build();
            self.bytes.clear();
            return batch;
        }
        finished(self.header(self.size), std::mem::take(&mut self.bytes))
    }

    /// Takes the builder's buffer for reuse.
    pub fn take_buffer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.bytes)
    }

    /// Like [`BatchBuilder::build`], for records from a template. Also returns the number of bytes reused
    /// from [`Template::recycle`].
    pub fn build_from(&self, template: &mut Template) -> (Batch, usize) {
        assert!(self.from_template, "the records must come from a template");
        template.build(self.len(), self)
    }

    /// The header of a batch of `size` bytes, without its CRC.
    pub(super) fn header(&self, size: usize) -> Header {
        let (producer_id, producer_epoch, base_sequence) = self.producer;
        Header {
            base_offset: self.base_offset,
            size,
            partition_leader_epoch: self.leader_epoch,
            crc: 0,
            attributes: self.flags | i16::from(self.compression.codec as u8),
            last_offset_delta: self.count - 1,
            base_timestamp: self.base_timestamp,
            max_timestamp: self.max_timestamp,
            producer_id,
            producer_epoch,
            base_sequence,
            record_count: self.count,
        }
    }
}

/// Writes the header and CRC in front of the records in `bytes`.
fn finished(mut header: Header, mut bytes: Vec<u8>) -> Batch {
    write(&header, bytes.first_chunk_mut().expect("there is room for the header"));
    header.crc = crc32c::crc32c(&bytes[at::ATTRIBUTES..]);
    bytes[at::CRC..at::ATTRIBUTES].copy_from_slice(&header.crc.to_be_bytes());
    Batch { bytes: Bytes::from(bytes), header }
}

impl Batch {
    /// Returns a copy with a different producer id, epoch and base sequence.
    pub fn renumbered(&self, id: i64, epoch: i16, base_sequence: i32) -> Batch {
        let header = Header { producer_id: id, producer_epoch: epoch, base_sequence, ..self.header };
        finished(header, self.bytes.to_vec())
    }

    /// Returns the batch's buffer for reuse, unless it is shared.
    pub fn into_buffer(self) -> Option<Vec<u8>> {
        let mut bytes = self.bytes.try_into_mut().ok()?;
        bytes.clear();
        Some(bytes.into())
    }
}

pub(super) fn put_record(
    out: &mut Vec<u8>,
    timestamp_delta: i64,
    offset_delta: i32,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: &[(&[u8], &[u8])],
) {
    let body = 1
        + varint_len(timestamp_delta)
        + varint_len(offset_delta.into())
        + bytes_len(key)
        + bytes_len(value)
        + varint_len(len(headers.len()).into())
        + headers.iter().map(|(name, value)| bytes_len(Some(name)) + bytes_len(Some(value))).sum::<usize>();

    if out.capacity() == 0 {
        out.reserve(RECORDS_MIN);
    }
    out.reserve(LENGTH_MAX + body);

    put_varint(out, len(body));
    out.push(0); // Attributes: a record has none.
    put_varlong(out, timestamp_delta);
    put_varint(out, offset_delta);
    put_varint_bytes(out, key);
    put_varint_bytes(out, value);

    put_varint(out, len(headers.len()));
    for (name, value) in headers {
        put_varint_bytes(out, Some(name));
        put_varint_bytes(out, Some(value));
    }
}

pub(super) fn write(header: &Header, raw: &mut [u8; HEADER_LEN]) {
    let mut put = |at: usize, value: &[u8]| raw[at..][..value.len()].copy_from_slice(value);
    put(0, &header.base_offset.to_be_bytes());
    put(at::BATCH_LENGTH, &len(header.size - LOG_OVERHEAD).to_be_bytes());
    put(at::PARTITION_LEADER_EPOCH, &header.partition_leader_epoch.to_be_bytes());
    put(at::MAGIC, &MAGIC.to_be_bytes());
    put(at::CRC, &header.crc.to_be_bytes());
    put(at::ATTRIBUTES, &header.attributes.to_be_bytes());
    put(at::LAST_OFFSET_DELTA, &header.last_offset_delta.to_be_bytes());
    put(at::BASE_TIMESTAMP, &header.base_timestamp.to_be_bytes());
    put(at::MAX_TIMESTAMP, &header.max_timestamp.to_be_bytes());
    put(at::PRODUCER_ID, &header.producer_id.to_be_bytes());
    put(at::PRODUCER_EPOCH, &header.producer_epoch.to_be_bytes());
    put(at::BASE_SEQUENCE, &header.base_sequence.to_be_bytes());
    put(at::RECORD_COUNT, &header.record_count.to_be_bytes());
}

/// Returns the encoded size of a length-prefixed key, value or header field.
fn bytes_len(value: Option<&[u8]>) -> usize {
    match value {
        None => 1,
        Some(bytes) => varint_len(len(bytes.len()).into()) + bytes.len(),
    }
}

fn len(len: usize) -> i32 {
    i32::try_from(len).expect("a batch is below 2 GiB")
}
