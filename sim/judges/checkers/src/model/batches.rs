//! The batch headers of one log.

use trial_log::{PagedIter, PagedList};
use trial_node::view::BatchView;
use trial_node::{Offset, Swap};

/// A log's batches in offset order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batches(pub(super) PagedList<BatchView>);

/// The last batches of a log. After a restart, they can be all of it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Appended<'a> {
    pub(super) log: &'a Batches,
    /// The number of batches before them.
    pub(super) known: usize,
}

impl<'a> Appended<'a> {
    pub(crate) fn is_empty(self) -> bool {
        self.known == self.log.0.len()
    }

    pub(crate) fn iter(self) -> PagedIter<'a, BatchView> {
        self.log.0.range(self.known..self.log.0.len())
    }
}

impl Batches {
    pub(crate) fn swap(&self) -> Option<&Swap> {
        self.0.swap()
    }

    /// The offset after the last batch; `log_start` if there is none.
    pub(super) fn end(&self, log_start: Offset) -> Offset {
        self.0.last().map_or(log_start, |batch| batch.last_offset + 1).max(log_start)
    }

    /// The batches that end at or after `from`.
    pub(crate) fn from(&self, from: Offset) -> PagedIter<'_, BatchView> {
        self.0.range(first_from(&self.0, from)..self.0.len())
    }

    /// The batches that end before `offset`, newest first.
    pub(crate) fn back_from(&self, offset: Offset) -> impl Iterator<Item = BatchView> + Clone {
        self.0.range(0..first_from(&self.0, offset)).rev()
    }

    /// The batches that hold an offset in `from..to`.
    pub(crate) fn range(&self, from: Offset, to: Offset) -> impl Iterator<Item = BatchView> + Clone {
        self.from(from).take_while(move |batch| batch.base_offset < to)
    }

    /// Appends the batches of `other` that overlap `from..to`.
    pub(super) fn extend_from(&mut self, other: &Batches, from: Offset, to: Offset) {
        self.0.swap_to(other.swap());
        self.0.extend(other.range(from, to));
    }
}

/// Returns the index of the first batch that ends at or after `from`. This is usually near the end.
fn first_from(batches: &PagedList<BatchView>, from: Offset) -> usize {
    batches.partition_point(|batch| batch.last_offset < from)
}

/// Returns the first pair of batches in `from..to` that differs between two logs.
pub(crate) fn first_difference(
    one: &Batches,
    other: &Batches,
    from: Offset,
    to: Offset,
) -> Option<(Option<BatchView>, Option<BatchView>)> {
    if from >= to {
        return None;
    }
    let mut a = one.range(from, to);
    let mut b = other.range(from, to);
    loop {
        match (a.next(), b.next()) {
            (None, None) => return None,
            (Some(x), Some(y)) if same_batch(&x, &y) => {}
            (x, y) => return Some((x, y)),
        }
    }
}

/// Returns true if two batches are identical. A leader writes each offset once per epoch, and the CRC covers
/// the rest.
pub(crate) fn same_batch(a: &BatchView, b: &BatchView) -> bool {
    (a.base_offset, a.last_offset, a.leader_epoch, a.crc)
        == (b.base_offset, b.last_offset, b.leader_epoch, b.crc)
}

/// Formats a batch for a violation message.
pub(crate) fn show(batch: Option<BatchView>) -> String {
    let Some(b) = batch else { return "no batch there".to_owned() };
    let offsets = match (b.base_offset, b.last_offset) {
        (first, last) if first == last => format!("offset {first}"),
        (first, last) => format!("offsets {first} to {last}"),
    };
    format!(
        "a batch at {offsets} of leader epoch {} (crc {:#010x}, producer {} epoch {} sequence {})",
        b.leader_epoch, b.crc, b.producer_id, b.producer_epoch, b.base_sequence
    )
}

impl Batches {
    /// Returns the first of these offsets that no batch holds.
    pub(super) fn first_gap(&self, offsets: std::ops::Range<Offset>) -> Option<std::ops::Range<Offset>> {
        let mut next = offsets.start;
        for batch in self.0.iter() {
            if batch.base_offset > next {
                return Some(next..batch.base_offset);
            }
            next = batch.last_offset + 1;
        }
        (next < offsets.end).then_some(next..offsets.end)
    }

    /// Replaces the known batches with a full reread of the log. Returns the number of batches that are not new
    /// and, if the log was truncated, the end of the unchanged prefix. A compacted log counts as unchanged up to
    /// its end.
    pub(super) fn replace(
        &mut self,
        log_start: Offset,
        compacted: bool,
        fresh: PagedList<BatchView>,
    ) -> (usize, Option<Offset>) {
        let before = std::mem::replace(self, Batches(fresh));
        if compacted {
            let before = before.end(log_start);
            let end = self.end(log_start);
            return (
                self.0.partition_point(|batch| batch.base_offset < before),
                (end < before).then_some(end),
            );
        }

        let known = before.from(log_start);
        let same = known.clone().zip(self.0.iter()).take_while(|(a, b)| same_batch(a, b)).count();
        // A log that restarts past its previous end has a gap before its new start.
        let reopened =
            known.len() == 0 && before.0.last().is_some_and(|last| last.last_offset + 1 < log_start);
        let cut = known.len() > same || reopened;
        let end = self.0.range(0..same).next_back().map_or(log_start, |b| b.last_offset + 1);
        (same, cut.then_some(end))
    }
}
