//! Fills a batch from a record series in bulk, choosing the same records as pushing them one at a time would.

use std::ops::Range;

use trial_node::Now;
use trial_wire::batch::{HEADER_LEN, RECORD_OVERHEAD_MAX};

use crate::producer::partitioner::StickyPartitioner;
use crate::producer::series::{RecordSource, TemplateId, Templates, wall_ms, when};

use super::{CompressionRatio, ProducerBatch};

/// The smallest timestamp delta, in ms, whose varint needs a second byte.
const TIMESTAMP_GROWS_MS: i64 = 64;

/// The reason a record of a series was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::producer) enum AppendError {
    /// `buffer.memory` is used up.
    BufferFull,
    /// The record exceeds the maximum request size.
    TooLarge,
}

/// The size limits and partitioner state that determine where a batch ends.
pub(in crate::producer) struct Limits<'a> {
    /// `batch.size`.
    pub batch_size: usize,
    /// The size limit for a single-record batch.
    pub largest: usize,
    pub ratio: &'a CompressionRatio,
    pub sticky: &'a mut StickyPartitioner,
}

/// Returns an upper bound on the encoded size of a record without key or headers.
pub(in crate::producer) fn bound(value_len: usize) -> usize {
    RECORD_OVERHEAD_MAX + value_len
}

/// Tracks a batch's estimated size while it is filled.
struct SizeTracker<'a, 'b> {
    limits: &'a mut Limits<'b>,
    /// 0 for an empty batch, to match the partitioner's accounting.
    size: usize,
}

enum Fit {
    Fits,
    /// The record must go into the next batch.
    Full,
    TooLarge,
}

impl SizeTracker<'_, '_> {
    fn look(&self, value_len: usize) -> Fit {
        let bound = bound(value_len);
        if HEADER_LEN + bound > self.limits.largest {
            Fit::TooLarge
        } else if self.size > 0 && self.size + bound > self.limits.batch_size {
            Fit::Full
        } else {
            Fit::Fits
        }
    }

    /// Accounts for a record that grew the batch to `uncompressed` bytes. Returns true if the next record
    /// stays on this partition.
    fn added(&mut self, uncompressed: usize) -> bool {
        let before = self.size;
        let batch_size = self.limits.batch_size;
        self.size = self.limits.ratio.estimate(uncompressed);
        self.limits.sticky.appended(self.size - before, batch_size, self.size >= batch_size);
        self.limits.sticky.current().is_some()
    }
}

impl ProducerBatch {
    fn gauge<'a, 'b>(&self, limits: &'a mut Limits<'b>) -> SizeTracker<'a, 'b> {
        let size = if self.tokens.is_empty() { 0 } else { self.estimated_size(limits.ratio) };
        SizeTracker { limits, size }
    }

    /// Returns the size bound of record `n` if it were appended next.
    pub fn next_bound(&self, series: &dyn RecordSource, n: u64, templates: &Templates) -> usize {
        let value = match self.template {
            Some(template) => series.value(templates.place(template), self.tokens.len()),
            None => series.value(series.place(n), 0),
        };
        bound(value.len())
    }

    /// Appends as many records as fit, closing the batch if none do. Returns the first record not appended,
    /// and the reason if it was rejected.
    pub fn fill(
        &mut self,
        now: Now,
        series: &dyn RecordSource,
        next: Range<u64>,
        limits: &mut Limits<'_>,
        templates: &mut Templates,
    ) -> (u64, Option<AppendError>) {
        let first = next.start;
        let same_size = self.end_of_same_size(now, series, first).min(next.end);
        if same_size <= first {
            self.detach(templates);
        }
        let (end, stop, payload) = match self.template {
            None => self.fill_one_by_one(now, series, next, limits),
            Some(template) => self.fill_from(template, now, series, first..same_size, limits, templates),
        };
        if end > first {
            self.tokens.extend(series.tokens(first, (end - first) as u32));
            self.payload += payload;
        } else {
            self.closed = true;
        }
        (end, stop)
    }

    /// Returns the first record, starting at `first`, whose timestamp delta no longer fits the template's
    /// encoding.
    fn end_of_same_size(&self, now: Now, series: &dyn RecordSource, first: u64) -> u64 {
        let timestamp = wall_ms(now, series.at(first));
        let base = if self.tokens.is_empty() { timestamp } else { self.builder.base_timestamp() };
        if timestamp < base { first } else { series.first_from(when(now, base + TIMESTAMP_GROWS_MS)) }
    }

    /// Appends records from a template. Returns the first record not appended, any rejection, and the value
    /// bytes appended.
    fn fill_from(
        &mut self,
        template: TemplateId,
        now: Now,
        series: &dyn RecordSource,
        next: Range<u64>,
        limits: &mut Limits<'_>,
        templates: &mut Templates,
    ) -> (u64, Option<AppendError>, u64) {
        let mut gauge = self.gauge(limits);
        let before = self.tokens.len();
        let mut records = before;
        let mut payload = 0;
        let mut stop = None;

        let all = before + (next.end - next.start) as usize;
        while records < all {
            if records == templates.get(template).len() {
                templates.grow(template, series);
            }

            let template = templates.get(template);
            let value_len = template.value_len(records);
            match gauge.look(value_len) {
                Fit::Fits => {}
                Fit::Full => break,
                Fit::TooLarge => {
                    stop = Some(AppendError::TooLarge);
                    break;
                }
            }

            records += 1;
            payload += value_len as u64;
            if !gauge.added(HEADER_LEN + template.size(records)) {
                break;
            }
        }

        let end = next.start + (records - before) as u64;
        if end > next.start {
            let first_timestamp = wall_ms(now, series.at(next.start));
            self.builder.extend(first_timestamp, records - before, templates.get(template));
        }
        (end, stop, payload)
    }

    /// Like [`ProducerBatch::fill_from`], but encodes each record.
    fn fill_one_by_one(
        &mut self,
        now: Now,
        series: &dyn RecordSource,
        next: Range<u64>,
        limits: &mut Limits<'_>,
    ) -> (u64, Option<AppendError>, u64) {
        let mut gauge = self.gauge(limits);
        let mut payload = 0;
        // The timestamp of the records before `same_until`.
        let mut timestamp = 0;
        let mut same_until = next.start;

        for n in next.clone() {
            let value = series.value(series.place(n), 0);
            match gauge.look(value.len()) {
                Fit::Fits => {}
                Fit::Full => return (n, None, payload),
                Fit::TooLarge => return (n, Some(AppendError::TooLarge), payload),
            }

            if n >= same_until {
                timestamp = wall_ms(now, series.at(n));
                same_until = series.first_from(when(now, timestamp + 1));
            }

            self.builder.push(timestamp, None, Some(value), &[]);
            payload += value.len() as u64;
            if !gauge.added(self.builder.uncompressed_size()) {
                return (n + 1, None, payload);
            }
        }
        (next.end, None, payload)
    }

    /// Returns the first record in `next` that would fill the batch, not fit into it, or follow a partition
    /// switch.
    pub fn first_needing_poll(
        &self,
        now: Now,
        series: &dyn RecordSource,
        next: Range<u64>,
        limits: &mut Limits<'_>,
        templates: &Templates,
    ) -> u64 {
        let template = self.template.map(|template| (templates.place(template), templates.get(template)));
        let same_size = self.end_of_same_size(now, series, next.start);
        let mut timestamp = self.builder.base_timestamp();
        let batch_size = limits.batch_size;
        let mut gauge = self.gauge(limits);
        let mut uncompressed = self.builder.uncompressed_size();

        for (n, nth) in next.clone().zip(self.tokens.len()..) {
            let value_len = match template {
                Some((_, template)) if nth < template.len() => template.value_len(nth),
                Some((place, _)) => series.value(place, nth).len(),
                None => series.value(series.place(n), 0).len(),
            };
            if !matches!(gauge.look(value_len), Fit::Fits) {
                return n;
            }

            uncompressed = match template {
                Some((_, template)) if nth < template.len() && n < same_size => {
                    HEADER_LEN + template.size(nth + 1)
                }
                _ => {
                    if n >= same_size {
                        timestamp = wall_ms(now, series.at(n));
                    }
                    uncompressed + self.builder.value_size(nth, timestamp, value_len)
                }
            };

            if !gauge.added(uncompressed) {
                return if gauge.size >= batch_size { n } else { n + 1 };
            }
            if gauge.size >= batch_size {
                return n;
            }
        }
        next.end
    }
}
