//! Merges the ranges of a share partition's state (`PersisterStateBatchCombiner` in Kafka).

use trial_sorted::{Sort, SortedMap};

/// Consecutive records with the same state and delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first record's offset.
    pub first_offset: i64,
    /// The last record's offset.
    pub last_offset: i64,
    /// 0 available, 2 acknowledged, 3 archiving, 4 archived. It is no enum, because the coordinator stores
    /// any byte that it is sent; the partition leader interprets it.
    pub delivery_state: i8,
    /// The number of deliveries so far.
    pub delivery_count: i16,
}

/// Of two batches with the same offset, the greater one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    delivery_count: i16,
    delivery_state: i8,
}

/// Returns sorted, disjoint batches from `start_offset` on. Where batches overlap, the higher delivery count
/// wins, and then the higher state. Their order does not matter, so a repeated write does no harm.
pub(super) fn combine(batches: impl IntoIterator<Item = StateBatch>, start_offset: i64) -> Vec<StateBatch> {
    // The offset after a batch may be beyond `i64::MAX`.
    let mut edges: Vec<(i128, i32, Priority)> = Vec::new();
    for StateBatch { first_offset, last_offset, delivery_state, delivery_count } in batches {
        let first_offset = first_offset.max(start_offset);
        if first_offset <= last_offset {
            let priority = Priority { delivery_count, delivery_state };
            edges.extend([(first_offset.into(), 1, priority), (i128::from(last_offset) + 1, -1, priority)]);
        }
    }
    edges.stable_sort();

    let mut combined = Vec::new();
    let mut open: SortedMap<Priority, i32> = SortedMap::new();
    let mut from = 0;
    for (offset, change, priority) in edges {
        if let Some((winner, _)) = open.last_key_value().filter(|_| offset > from) {
            extend(&mut combined, from as i64, (offset - 1) as i64, *winner);
        }
        from = offset;

        let count = open.entry(priority).or_default();
        *count += change;
        if *count == 0 {
            open.remove(&priority);
        }
    }
    combined
}

/// Adds a range, to the last batch if it continues that.
fn extend(batches: &mut Vec<StateBatch>, first_offset: i64, last_offset: i64, priority: Priority) {
    let Priority { delivery_count, delivery_state } = priority;
    match batches.last_mut() {
        Some(last)
            if last.last_offset + 1 == first_offset
                && (last.delivery_count, last.delivery_state) == (delivery_count, delivery_state) =>
        {
            last.last_offset = last_offset;
        }
        _ => batches.push(StateBatch { first_offset, last_offset, delivery_state, delivery_count }),
    }
}
