//! Builds, renumbers and splits the producer's record batches.

mod fill;

use bytes::Bytes;
use trial_node::{LeaderEpoch, ProducerEpoch, ProducerId, Time};
use trial_wire::batch::{self, BatchBuilder};
use trial_wire::{Batch, BatchError, CodecLevel, Compression};

use super::accumulator::Slot;
use super::series::{TemplateId, Templates};
use super::tokens::Tokens;

pub(super) use fill::{AppendError, Limits, bound};

/// The most buffers kept for reuse.
const SPARES_MAX: usize = 8;
/// The least by which an estimate of the compression ratio worsens once it was too hopeful.
const SETBACK_PERMILLE: usize = 50;

/// A batch's producer id, epoch and base sequence (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sequence {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
    /// The sequence number of the first record.
    pub base: i32,
}

impl Sequence {
    /// Returns true if this batch was numbered before `other`.
    pub fn precedes(self, other: Sequence) -> bool {
        match (self.id, self.epoch).cmp(&(other.id, other.epoch)) {
            std::cmp::Ordering::Equal => sequence_precedes(self.base, other.base),
            order => order.is_lt(),
        }
    }
}

/// A record to send.
#[derive(Clone, Copy, Debug)]
pub struct ProducerRecord<'a> {
    /// CreateTime, ms since the epoch.
    pub timestamp: i64,
    /// The record key.
    pub key: Option<&'a [u8]>,
    /// The record value; `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    /// An explicit partition. If unset, the key's hash or the sticky partitioner picks one.
    pub partition: Option<i32>,
    /// The record headers.
    pub headers: &'a [(&'a [u8], &'a [u8])],
    /// A caller-chosen id, returned in the record's [`super::Delivery`].
    pub token: u64,
}

impl ProducerRecord<'_> {
    /// Returns an upper bound on the record's encoded size, in bytes.
    pub(super) fn size_bound(&self) -> usize {
        BatchBuilder::record_size_bound(self.key, self.value, self.headers)
    }
}

#[derive(Clone, Debug)]
pub(super) struct ProducerBatch {
    pub slot: Slot,
    pub tokens: Tokens,
    pub created: Time,
    builder: BatchBuilder,
    /// The template that holds the batch's records, if any.
    template: Option<TemplateId>,
    /// The batch as last sent. Once this is set, the builder no longer holds the records.
    built: Option<Batch>,
    /// The sequence has changed since `built` was encoded.
    renumbered: bool,
    transactional: bool,
    /// Takes no more records.
    closed: bool,
    /// Failed attempts.
    pub attempts: u32,
    /// The end of the retry backoff. A leader change cuts it short.
    pub retry_at: Time,
    /// The leader epoch that was known at the last attempt.
    pub leader_epoch: LeaderEpoch,
    /// The outcome of at least one attempt is unknown.
    pub maybe_written: bool,
    pub sequence: Option<Sequence>,
    /// The batch was given a new sequence after being sent, and has not been resent yet.
    pub sequence_reset: bool,
    /// The bytes charged to `buffer.memory`.
    pub charged: usize,
    /// True while queued, false while in flight.
    pub queued: bool,
    /// The total size of keys and values, in bytes.
    pub payload: u64,
    /// The time of the first attempt.
    pub sent: Option<Time>,
    /// The encoded size at the last attempt, in bytes.
    pub size: u32,
}

impl ProducerBatch {
    pub fn new(slot: Slot, created: Time, compression: CodecLevel, charged: usize) -> ProducerBatch {
        ProducerBatch {
            slot,
            tokens: Tokens::default(),
            created,
            builder: BatchBuilder::new(compression),
            template: None,
            built: None,
            renumbered: false,
            transactional: false,
            closed: false,
            attempts: 0,
            retry_at: Time::ZERO,
            leader_epoch: LeaderEpoch::NONE,
            maybe_written: false,
            sequence: None,
            sequence_reset: false,
            charged,
            queued: true,
            payload: 0,
            sent: None,
            size: 0,
        }
    }

    /// Marks the batch as transactional.
    pub fn transactional(&mut self) {
        self.builder.transactional();
        self.transactional = true;
    }

    pub fn push(&mut self, record: &ProducerRecord<'_>) {
        self.builder.push(record.timestamp, record.key, record.value, record.headers);
        self.tokens.push(record.token);
        let len = |part: Option<&[u8]>| part.map_or(0, <[u8]>::len) as u64;
        self.payload += len(record.key) + len(record.value);
    }

    /// Takes records from `template` for as long as the series continues. The batch must be empty.
    pub fn use_template(&mut self, template: TemplateId) {
        self.template = Some(template);
    }

    /// Reuses `buffer` for the records. The batch must be empty.
    pub fn use_buffer(&mut self, buffer: Vec<u8>) {
        self.builder.buffer(buffer);
    }

    pub fn is_open(&self) -> bool {
        !self.closed
    }

    pub fn record_count(&self) -> i32 {
        self.tokens.len() as i32
    }

    pub fn close(&mut self) {
        self.closed = true;
    }

    /// Estimates the encoded size in bytes from the recent compression ratio.
    pub fn estimated_size(&self, ratio: &CompressionRatio) -> usize {
        match &self.built {
            Some(built) if !self.renumbered => built.header().size,
            _ => ratio.estimate(self.builder.uncompressed_size()),
        }
    }

    pub fn is_full(&self, batch_size: usize, ratio: &CompressionRatio) -> bool {
        self.closed || (!self.tokens.is_empty() && self.estimated_size(ratio) >= batch_size)
    }

    /// Returns true if a record of at most `bound` bytes fits.
    pub fn has_room(&self, estimated_size: usize, bound: usize, batch_size: usize) -> bool {
        !self.closed && estimated_size + bound <= batch_size
    }

    /// Sets or replaces the batch's producer id, epoch and base sequence.
    pub fn set_sequence(&mut self, sequence: Sequence) {
        self.builder.producer(sequence.id.0, sequence.epoch.0, sequence.base);
        self.sequence = Some(sequence);
        self.renumbered = self.built.is_some();
    }

    /// The sequence number of the last record.
    pub fn last_sequence(&self) -> Option<i32> {
        self.sequence.map(|sequence| add_to_sequence(sequence.base, self.record_count() - 1))
    }

    /// Closes the batch and returns its bytes. Updates `ratio` unless the previous encoding is reused.
    pub fn build(&mut self, ratio: &mut CompressionRatio, templates: &mut Templates) -> Bytes {
        self.closed = true;
        self.sequence_reset = false;
        let renumbered = std::mem::take(&mut self.renumbered);
        let built = match self.built.take() {
            Some(last) if !renumbered => last,
            last => {
                let built = match (self.template, last, self.sequence) {
                    (Some(template), ..) => templates.build(template, &self.builder),
                    (None, Some(last), Some(Sequence { id, epoch, base })) => {
                        last.renumbered(id.0, epoch.0, base)
                    }
                    (None, ..) => self.builder.take(),
                };
                ratio.observe(self.builder.uncompressed_size(), built.header().size);
                built
            }
        };
        self.size = built.header().size as u32;
        self.built.insert(built).bytes().clone()
    }

    /// Returns the batch's buffer to its template or to `spares`, unless the buffer is still shared.
    pub fn recycle(&mut self, templates: &mut Templates, spares: &mut Vec<Vec<u8>>) {
        let Some(built) = self.built.take() else { return };
        if let Some(template) = self.template {
            templates.recycle(template, built);
        } else if spares.len() < SPARES_MAX {
            let buffer = Some(self.builder.take_buffer()).filter(|buffer| buffer.capacity() > 0);
            spares.extend(buffer.or_else(|| built.into_buffer()));
        }
    }

    /// Copies the records out of the template, if the batch uses one.
    pub fn detach(&mut self, templates: &Templates) {
        if let Some(template) = self.template.take() {
            self.builder.detach(templates.get(template));
        }
    }

    /// Splits a batch that the broker rejected as too large. Each part holds at most `batch_size`
    /// uncompressed bytes, or a single record.
    ///
    /// # Errors
    /// Fails only if our own batch cannot be decoded, which would be a bug.
    pub fn split(
        mut self,
        batch_size: usize,
        compression: CodecLevel,
    ) -> Result<Vec<ProducerBatch>, BatchError> {
        let built = self.built.take().unwrap_or_else(|| self.builder.take());
        let mut parts: Vec<ProducerBatch> = Vec::new();
        let mut base = self.sequence;
        let raw = CompressionRatio::default();

        for (record, token) in built.records(usize::MAX)?.into_iter().zip(self.tokens.iter()) {
            let headers: Vec<(&[u8], &[u8])> =
                record.headers.iter().map(|(k, v)| (k.as_ref(), v.as_deref().unwrap_or_default())).collect();
            let again = ProducerRecord {
                timestamp: record.timestamp,
                key: record.key.as_deref(),
                value: record.value.as_deref(),
                partition: None,
                headers: &headers,
                token,
            };

            let fits = |part: &ProducerBatch| {
                part.has_room(part.estimated_size(&raw), again.size_bound(), batch_size)
            };
            if !parts.last().is_some_and(fits) {
                if let Some(part) = parts.last() {
                    base = base.map(|base| Sequence {
                        base: add_to_sequence(base.base, part.record_count()),
                        ..base
                    });
                }
                let mut part = ProducerBatch::new(self.slot, self.created, compression, 0);
                part.maybe_written = self.maybe_written;
                if self.transactional {
                    part.transactional();
                }
                if let Some(base) = base {
                    part.set_sequence(base);
                }
                parts.push(part);
            }

            parts.last_mut().expect("a part was pushed above").push(&again);
        }

        for part in &mut parts {
            part.close();
        }
        Ok(parts)
    }
}

/// Adds `n` to a sequence number, wrapping to 0 after 2³¹ − 1.
pub(super) fn add_to_sequence(sequence: i32, n: i32) -> i32 {
    (i64::from(sequence) + i64::from(n)).rem_euclid(1 << 31) as i32
}

/// Returns true if `one` comes before `other`. Sequence numbers wrap, so the shorter way between them counts.
pub(super) fn sequence_precedes(one: i32, other: i32) -> bool {
    (1..1 << 30).contains(&add_to_sequence(other, -one))
}

/// Estimates a topic's compression ratio, to predict when a batch is full before compressing it. Like Kafka's
/// estimator, it worsens immediately and improves gradually.
#[derive(Clone, Debug)]
pub(super) struct CompressionRatio {
    permille: usize,
    compressed: bool,
    is_held: bool,
}

impl Default for CompressionRatio {
    fn default() -> CompressionRatio {
        CompressionRatio::of(Compression::None)
    }
}

impl CompressionRatio {
    pub fn of(compression: Compression) -> CompressionRatio {
        CompressionRatio { permille: 1_000, compressed: compression != Compression::None, is_held: false }
    }

    /// On steady data, Kafka's estimate ends up circling within one setback above the true ratio. A held one goes to the middle
    /// of that band at once, and stays until the data leaves it. A template is then compressed at only one length.
    pub fn held(self, is_held: bool) -> CompressionRatio {
        CompressionRatio { is_held, ..self }
    }

    fn estimate(&self, uncompressed: usize) -> usize {
        if !self.compressed {
            return uncompressed;
        }
        let records = uncompressed.saturating_sub(batch::HEADER_LEN);
        // Add a 5% margin, since a slightly small batch is better than an oversized one.
        batch::HEADER_LEN + records * self.permille / 1_000 * 105 / 100
    }

    fn observe(&mut self, uncompressed: usize, compressed: usize) {
        if !self.compressed {
            return;
        }
        let records = uncompressed.saturating_sub(batch::HEADER_LEN).max(1);
        let observed = compressed.saturating_sub(batch::HEADER_LEN) * 1_000 / records;
        if self.is_held {
            if !(observed..=observed + SETBACK_PERMILLE).contains(&self.permille) {
                self.permille = observed + SETBACK_PERMILLE / 2;
            }
            return;
        }

        self.permille = if observed > self.permille {
            observed.max(self.permille + SETBACK_PERMILLE)
        } else {
            observed.max(self.permille.saturating_sub(5))
        };
    }

    /// Assumes no compression gain after a batch was rejected as too large.
    pub fn reset(&mut self) {
        self.permille = self.permille.max(1_000);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequences_wrap_to_zero() {
        assert_eq!(add_to_sequence(i32::MAX, 1), 0);
        assert_eq!(add_to_sequence(i32::MAX - 1, 3), 1);
        assert_eq!(add_to_sequence(5, 2), 7);
    }

    #[test]
    fn compression_estimate_worsens_immediately() {
        let mut ratio = CompressionRatio::of(Compression::Zstd);
        for _ in 0..100 {
            ratio.observe(10_061, 2_061);
        }
        assert_eq!(ratio.permille, 500);
        assert_eq!(ratio.estimate(10_061), 61 + 5_000 * 105 / 100);
        ratio.observe(10_061, 9_061);
        assert_eq!(ratio.permille, 900);
    }

    #[test]
    fn a_held_estimate_moves_only_when_the_data_leaves_its_band() {
        let mut ratio = CompressionRatio::of(Compression::Zstd).held(true);
        let estimates = [2_000, 2_200, 1_800, 2_300, 1_000].map(|compressed| {
            ratio.observe(10_061, compressed + 61);
            ratio.permille
        });
        assert_eq!(estimates, [225, 225, 225, 255, 125]);
    }
}
