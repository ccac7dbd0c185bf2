//! Batch templates, which encode, checksum and compress records once for reuse in many batches.

use bytes::{Bytes, BytesMut};

use super::builder::{self, put_record};
use super::{Batch, BatchBuilder, HEADER_LEN, at};
use crate::codec::{CodecLevel, Compression};

/// The maximum number of compressed prefixes to cache.
const PREFIXES_MAX: usize = 16;

/// Pre-encoded records without keys or headers. A batch built from a template holds a prefix of them; see
/// [`BatchBuilder::extend`]. Each record is encoded and checksummed once, and each prefix is compressed once.
///
/// All records in such a batch share its base timestamp.
#[derive(Clone, Debug)]
pub struct Template {
    compression: CodecLevel,
    /// The encoded, uncompressed records.
    records: Vec<u8>,
    ends: Vec<RecordEnd>,
    /// Oldest first.
    compressed_prefixes: Vec<CompressedPrefix>,
    spares: RecycledBatches,
}

/// The end position of a record.
#[derive(Clone, Copy, Debug)]
struct RecordEnd {
    at: usize,
    value_len: u32,
    /// The checksum of all records up to this position.
    sum: CombinableCrc,
}

/// The CRC of a byte string, in a form that can be combined with the CRC of the bytes before it.
#[derive(Clone, Copy, Debug)]
struct CombinableCrc {
    /// The CRC of these bytes alone.
    crc: u32,
    /// x^(8 × length) modulo the polynomial, or 0 until it is first needed.
    shift: u32,
}

impl CombinableCrc {
    /// Returns the combined CRC of a prefix whose checksum is `crc`, followed by these `len` bytes.
    fn after(&mut self, crc: u32, len: usize) -> u32 {
        if self.shift == 0 {
            self.shift = power(8 * len as u64);
        }
        multiply(self.shift, crc) ^ self.crc
    }
}

/// A compressed prefix of the records.
#[derive(Clone, Debug)]
struct CompressedPrefix {
    records: usize,
    bytes: Bytes,
    sum: CombinableCrc,
}

/// Released batch buffers, each with its record count.
#[derive(Debug, Default)]
struct RecycledBatches(Vec<(usize, BytesMut)>);

impl Clone for RecycledBatches {
    fn clone(&self) -> RecycledBatches {
        RecycledBatches::default()
    }
}

impl Template {
    /// Creates an empty template.
    pub fn new(compression: impl Into<CodecLevel>) -> Template {
        let compression = compression.into();
        let records = Vec::new();
        let ends = Vec::new();
        let compressed_prefixes = Vec::new();
        let spares = RecycledBatches::default();
        Template { compression, records, ends, compressed_prefixes, spares }
    }

    /// Adds a record with this value.
    pub fn push(&mut self, value: &[u8]) {
        let start = self.records.len();
        put_record(&mut self.records, 0, self.ends.len() as i32, None, Some(value), &[]);
        let before = self.ends.last().map_or(0, |end| end.sum.crc);
        let crc = match self.compression.codec {
            Compression::None => crc32c::crc32c_append(before, &self.records[start..]),
            _ => 0,
        };
        self.ends.push(RecordEnd {
            at: self.records.len(),
            value_len: value.len() as u32,
            sum: CombinableCrc { crc, shift: 0 },
        });
    }

    /// Returns the number of records.
    #[inline]
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns true if there are no records.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the uncompressed size of the first `records` records, in bytes.
    #[inline]
    pub fn size(&self, records: usize) -> usize {
        records.checked_sub(1).map_or(0, |last| self.ends[last].at)
    }

    /// The length of the value of record `n`, counted from 0.
    #[inline]
    pub fn value_len(&self, n: usize) -> usize {
        self.ends[n].value_len as usize
    }

    /// The first `records` records, uncompressed.
    pub(super) fn records(&self, records: usize) -> &[u8] {
        &self.records[..self.size(records)]
    }

    /// Keeps a batch of `records` records for reuse, so that the next batch of that length needs no copy.
    /// Returns the number of bytes kept, which is 0 if the batch is still shared.
    pub fn recycle(&mut self, records: usize, batch: Batch) -> usize {
        let Ok(bytes) = batch.bytes.try_into_mut() else { return 0 };
        let size = bytes.len();
        self.spares.0.push((records, bytes));
        size
    }

    /// Builds a batch of the first `records` records with the header from `builder`. Also returns the number
    /// of recycled bytes used.
    pub(super) fn build(&mut self, records: usize, builder: &BatchBuilder) -> (Batch, usize) {
        let (body, sum) = if self.compression.codec == Compression::None {
            let end = &mut self.ends[records - 1];
            (&self.records[..end.at], &mut end.sum)
        } else {
            let cached = self.prefix_index(records);
            let cached = &mut self.compressed_prefixes[cached];
            (&cached.bytes[..], &mut cached.sum)
        };
        let mut header = builder.header(HEADER_LEN + body.len());
        let mut raw = [0; HEADER_LEN];
        builder::write(&header, &mut raw);
        header.crc = sum.after(crc32c::crc32c(&raw[at::ATTRIBUTES..]), body.len());
        raw[at::CRC..at::ATTRIBUTES].copy_from_slice(&header.crc.to_be_bytes());

        let spares = &mut self.spares.0;
        let same = spares.iter().rposition(|(of, _)| *of == records);
        let spare = same.map(|at| spares.swap_remove(at).1);
        let kept = spare.as_ref().map_or(0, BytesMut::len);
        let bytes = match spare {
            Some(mut bytes) => {
                bytes[..HEADER_LEN].copy_from_slice(&raw);
                bytes
            }
            None => {
                let mut bytes = BytesMut::with_capacity(header.size);
                bytes.extend_from_slice(&raw);
                bytes.extend_from_slice(body);
                bytes
            }
        };
        (Batch { bytes: bytes.freeze(), header }, kept)
    }

    /// Returns the cache index of the first `records` records, compressing them if needed.
    fn prefix_index(&mut self, records: usize) -> usize {
        self.compressed_prefixes.iter().position(|cached| cached.records == records).unwrap_or_else(|| {
            let mut bytes = Vec::new();
            self.compression.compress(self.records(records), &mut bytes);
            if self.compressed_prefixes.len() == PREFIXES_MAX {
                self.compressed_prefixes.remove(0);
            }
            let sum = CombinableCrc { crc: crc32c::crc32c(&bytes), shift: 0 };
            self.compressed_prefixes.push(CompressedPrefix { records, bytes: Bytes::from(bytes), sum });
            self.compressed_prefixes.len() - 1
        })
    }
}

/// The CRC-32C polynomial without its highest term. Here and below, the lowest bit is the highest power.
const POLYNOMIAL: u32 = 0x82f6_3b78;
/// x^0.
const ONE: u32 = 1 << 31;

/// Multiplies two polynomials modulo the CRC-32C polynomial.
fn multiply(a: u32, mut b: u32) -> u32 {
    let mut product = 0;
    for power in (0..32).rev() {
        product ^= b & (a >> power & 1).wrapping_neg();
        b = (b >> 1) ^ (POLYNOMIAL & (b & 1).wrapping_neg());
    }
    product
}

/// x^n modulo the polynomial.
fn power(mut n: u64) -> u32 {
    let mut power = ONE;
    let mut square = ONE >> 1;
    while n > 0 {
        if n & 1 == 1 {
            power = multiply(power, square);
        }
        square = multiply(square, square);
        n >>= 1;
    }
    power
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn combined_checksum_matches_a_single_pass() {
        let bytes: Vec<u8> = (0..1_000u32).map(|n| (n * 7) as u8).collect();
        for at in [0, 1, 40, 999, 1_000] {
            let [first, second] = [&bytes[..at], &bytes[at..]].map(crc32c::crc32c);
            let mut sum = CombinableCrc { crc: second, shift: 0 };
            assert_eq!(sum.after(first, bytes.len() - at), crc32c::crc32c(&bytes));
        }
    }

    fn codec() -> impl Strategy<Value = Compression> {
        (0u8..5).prop_map(|id| Compression::from_id(id).expect("it is one"))
    }

    proptest! {
        /// A template and a plain builder produce identical bytes for the same records.
        #[test]
        fn template_and_builder_produce_the_same_batch(
            compression in codec(),
            values in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..200), 1..150),
            counts in prop::collection::vec(1usize..150, 1..20),
            sequence in 0i32..i32::MAX,
        ) {
            let mut template = Template::new(compression);
            values.iter().for_each(|value| template.push(value));
            for (n, count) in (0..).zip(counts) {
                let count = count.min(values.len());
                let mut plain = BatchBuilder::new(compression);
                plain.producer(5, n, sequence).transactional();
                let mut quick = plain.clone();
                values[..count].iter().for_each(|value| plain.push(1_000, None, Some(value), &[]));
                quick.extend(1_000, count, &template);
                prop_assert_eq!(quick.uncompressed_size(), plain.uncompressed_size());
                let (batch, _) = quick.build_from(&mut template);
                prop_assert_eq!(&batch, &plain.build());
                // The buffer can be recycled unless it is still shared.
                let size = batch.header().size;
                let still = if n % 3 == 0 { Some(batch.clone()) } else { None };
                prop_assert_eq!(template.recycle(count, batch), if still.is_some() { 0 } else { size });
                // Arbitrary records can be added after detaching.
                quick.detach(&template);
                quick.push(1_070, Some(b"key"), None, &[]);
                plain.push(1_070, Some(b"key"), None, &[]);
                prop_assert_eq!(quick.build(), plain.build());
            }
        }
    }
}
