//! The records of a dead letter queue: six headers, and on request the key and value of the original.

use bytes::Bytes;
use trial_sorted::SortedMap;
use trial_wire::{BatchBuilder, Batches};

use super::super::hosted::Hosted;
use super::super::partition::DeadLetters;

/// The keys and values of the records that are to be copied next.
#[derive(Clone, Debug, Default)]
pub(super) struct Originals {
    by_offset: SortedMap<i64, (Option<Bytes>, Option<Bytes>)>,
    /// The offset up to which a missing record cannot be had, so that its letter has only headers.
    pub last: i64,
}

impl Originals {
    /// No copies for any offset up to `last`.
    pub fn none(last: i64) -> Originals {
        Originals { by_offset: SortedMap::new(), last }
    }

    /// Picks `first..=last` from whole batches. It skips a record that exceeds `bytes_max`, and a compressed batch
    /// that expands beyond it.
    pub fn pick(records: Bytes, (first, last): (i64, i64), bytes_max: usize) -> Originals {
        let mut originals = Originals::none(last);
        let mut batches = Batches::new(records);
        while let Some(Ok(batch)) = batches.next_trusted() {
            originals.last = batch.header().last_offset().clamp(first, last);
            let Ok(records) = batch.open(bytes_max.max(batch.header().size)) else { continue };

            for record in records.iter().flatten().filter(|record| (first..=last).contains(&record.offset)) {
                let (key, value) = (record.key, record.value);
                if key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len) <= bytes_max {
                    let copy = (key.map(Bytes::copy_from_slice), value.map(Bytes::copy_from_slice));
                    originals.by_offset.insert(record.offset, copy);
                }
            }
        }
        originals
    }
}

/// Adds dead letters from offset `next` on, while `batch` stays within `bytes_max`. An empty batch takes one of any
/// size. Returns the offset after the last one added.
pub(super) fn push_letters(
    batch: &mut BatchBuilder,
    (timestamp, bytes_max): (i64, usize),
    source: &Hosted,
    (letters, next): (DeadLetters, i64),
    originals: &Originals,
) -> i64 {
    let partition = source.tp.partition.to_string();
    let delivery_count = letters.delivery_count.to_string();
    let message = match letters.is_rejection {
        true => "Offset rejected by client.",
        false => "Offset delivery count exceeded the threshold.",
    };

    for offset in next..=originals.last {
        let offset_text = offset.to_string();
        let headers = [
            ("__dlq.errors.topic", source.topic.as_str()),
            ("__dlq.errors.partition", &partition),
            ("__dlq.errors.offset", &offset_text),
            ("__dlq.errors.group", &source.group),
            ("__dlq.errors.delivery.count", &delivery_count),
            ("__dlq.errors.message", message),
        ];
        let headers = headers.map(|(name, value)| (name.as_bytes(), value.as_bytes()));
        let (key, value) = originals
            .by_offset
            .get(&offset)
            .map_or((None, None), |(key, value)| (key.as_deref(), value.as_deref()));

        let size = batch.uncompressed_size() + BatchBuilder::record_size_bound(key, value, &headers);
        if size > bytes_max && !batch.is_empty() {
            return offset;
        }
        batch.push(timestamp, key, value, &headers);
    }
    originals.last + 1
}
