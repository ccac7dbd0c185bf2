//! Appends records in bulk, with the same result as calling [`Accumulator::append`] for each one.

use std::ops::Range;

use trial_node::Now;

use crate::network::TopicSlot;
use crate::producer::batch::{AppendError, Limits, bound};
use crate::producer::series::RecordSource;

use super::{Accumulator, Slot, TopicQueues};

impl Accumulator {
    /// Appends as many records of `first..end` as fit into the partition's last batch, or starts a new batch
    /// with `first`. Returns the first record not appended, and the reason if it was rejected.
    pub fn append_series(
        &mut self,
        now: Now,
        slot: Slot,
        series: &dyn RecordSource,
        first: u64,
        end: u64,
    ) -> (u64, Option<AppendError>) {
        let (after, stop) = self.fill_last(now, slot, series, first..end);
        if after > first || stop.is_some() {
            return (after, stop);
        }
        let place = series.place(first);
        let template = self.templates.choose(slot.topic, place, series);
        let place = template.map_or(place, |template| self.templates.place(template));
        let bound = bound(series.value(place, 0).len());
        if self.begin(slot, series.at(first), bound, template).is_err() {
            return (first, Some(AppendError::BufferFull));
        }
        self.fill_last(now, slot, series, first..first + 1)
    }

    /// Appends as many records as fit into the partition's last batch. Closes the batch if none fit.
    fn fill_last(
        &mut self,
        now: Now,
        slot: Slot,
        series: &dyn RecordSource,
        next: Range<u64>,
    ) -> (u64, Option<AppendError>) {
        let TopicQueues { queues, ratio, sticky } = &mut self.topics[slot.topic.0];
        let last = queues[slot.partition].waiting.back().copied().and_then(|id| self.batches.get_mut(id));
        let Some(last) = last.filter(|last| last.is_open()) else { return (next.start, None) };
        let mut limits = Limits {
            batch_size: self.config.batch_size,
            largest: self.config.max_request_size.min(self.config.buffer_memory),
            ratio,
            sticky,
        };
        last.fill(now, series, next, &mut limits, &mut self.templates)
    }

    /// Returns the first record in `first..end` that may make a batch due or switch partitions, or `end` if
    /// there is none.
    pub fn first_needing_poll(
        &self,
        now: Now,
        topic: TopicSlot,
        series: &dyn RecordSource,
        first: u64,
        end: u64,
    ) -> u64 {
        let Some(TopicQueues { queues, ratio, sticky }) = self.topics.get(topic.0) else { return first };
        let queue = sticky.current().map(|partition| &queues[partition]);
        let last = queue.and_then(|queue| self.batches.get(*queue.waiting.back()?));
        let Some(batch) = last.filter(|last| last.is_open()) else { return first };
        if first >= end {
            return first;
        }
        let mut sticky = sticky.clone();
        let largest = self.config.max_request_size.min(self.config.buffer_memory);
        let mut limits = Limits { batch_size: self.config.batch_size, largest, ratio, sticky: &mut sticky };
        batch.first_needing_poll(now, series, first..end, &mut limits, &self.templates)
    }
}
