//! Generated record series that a producer accepts in bulk, and a cache of their pre-encoded batches.

use std::ops::Bound;

use trial_node::{Now, Time};
use trial_sorted::SortedMap;
use trial_wire::batch::Template;
use trial_wire::{Batch, BatchBuilder, CodecLevel};

use crate::network::TopicSlot;

use super::tokens::TokenRun;

/// A sequence of records without keys or headers. A record's number determines its value and send time.
pub trait RecordSource {
    /// Returns the time at which record `n` is submitted. Never decreases as `n` grows.
    fn at(&self, n: u64) -> Time;

    /// Returns the first record submitted at or after `at`.
    fn first_from(&self, at: Time) -> u64;

    /// Returns the tokens of `count` records starting at `first`.
    fn tokens(&self, first: u64, count: u32) -> TokenRun;

    /// Returns the index of record `n`'s value in the pool of values.
    fn place(&self, n: u64) -> u64;

    /// Returns the value that comes `after` records later than the one at index `place`.
    fn value(&self, place: u64, after: usize) -> &[u8];

    /// Returns the byte budget for reusing encoded records, or `None` to encode each one afresh.
    fn reuse(&self) -> Option<usize>;

    /// Returns true if other values may stand in for those that are due, once that budget is spent.
    fn has_alike_values(&self) -> bool;
}

/// Converts `at` to wall-clock ms, assuming the clock has not jumped since.
pub(super) fn wall_ms(now: Now, at: Time) -> i64 {
    now.wall_ms - (whole_ms(now.mono) - whole_ms(at))
}

/// Converts `wall_ms` to monotonic time.
pub(super) fn when(now: Now, wall_ms: i64) -> Time {
    let ms = whole_ms(now.mono) + (wall_ms - now.wall_ms);
    Time(u64::try_from(ms).unwrap_or(0) * 1_000_000)
}

fn whole_ms(at: Time) -> i64 {
    (at.0 / 1_000_000).cast_signed()
}

/// A cache of pre-encoded batches that a producer sends repeatedly.
#[derive(Clone, Debug)]
pub(super) struct Templates {
    compression: CodecLevel,
    /// Each template with the index of its first value.
    templates: Vec<PlacedTemplate>,
    by_place: SortedMap<(TopicSlot, u64), TemplateId>,
    /// The total size of the templates, in bytes.
    size: usize,
    /// The total size of built batches kept for reuse, in bytes; at most `kept_max`.
    kept: usize,
    kept_max: usize,
    last: (TopicSlot, u64),
}

/// An index into [`Templates`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TemplateId(usize);

#[derive(Clone, Debug)]
struct PlacedTemplate {
    /// The index of the template's first value.
    place: u64,
    template: Template,
}

impl Templates {
    /// Creates an empty cache that keeps at most `memory` bytes of built batches.
    pub fn new(compression: CodecLevel, memory: usize) -> Templates {
        Templates {
            compression,
            templates: Vec::new(),
            by_place: SortedMap::new(),
            size: 0,
            kept: 0,
            kept_max: memory,
            last: (TopicSlot(0), 0),
        }
    }

    /// Returns the template for a batch that starts at value `place`. Once the templates have spent their budget,
    /// it cycles through the existing ones if the values are alike, and otherwise has none.
    pub fn choose(&mut self, topic: TopicSlot, place: u64, series: &dyn RecordSource) -> Option<TemplateId> {
        let limit = series.reuse()?;
        let wanted = (topic, place);
        if let Some(id) = self.by_place.get(&wanted) {
            self.last = wanted;
            return Some(*id);
        }
        if self.size >= limit && !series.has_alike_values() {
            return None;
        }

        let of_topic = (topic, 0)..=(topic, u64::MAX);
        if self.size >= limit {
            let mut after_last = self.by_place.range((Bound::Excluded(self.last), Bound::Unbounded));
            let next = after_last.next().filter(|((of, _), _)| *of == topic);
            if let Some((next, id)) = next.or_else(|| self.by_place.range(of_topic).next()) {
                self.last = *next;
                return Some(*id);
            }
        }
        self.last = wanted;
        let id = TemplateId(self.templates.len());
        self.templates.push(PlacedTemplate { place, template: Template::new(self.compression) });
        self.by_place.insert(wanted, id);
        Some(id)
    }

    /// Returns the index of the template's first value.
    pub fn place(&self, TemplateId(at): TemplateId) -> u64 {
        self.templates[at].place
    }

    pub fn get(&self, TemplateId(at): TemplateId) -> &Template {
        &self.templates[at].template
    }

    /// Adds a record to a template.
    pub fn grow(&mut self, TemplateId(at): TemplateId, series: &dyn RecordSource) {
        let PlacedTemplate { place, template } = &mut self.templates[at];
        let before = template.size(template.len());
        template.push(series.value(*place, template.len()));
        self.size += template.size(template.len()) - before;
    }

    /// Builds a batch from a template.
    pub fn build(&mut self, TemplateId(at): TemplateId, builder: &BatchBuilder) -> Batch {
        let (batch, kept) = builder.build_from(&mut self.templates[at].template);
        self.kept -= kept;
        batch
    }

    /// Keeps a built batch for reuse, if the budget allows.
    pub fn recycle(&mut self, TemplateId(at): TemplateId, batch: Batch) {
        let records = batch.header().record_count as usize;
        if self.kept + batch.header().size <= self.kept_max {
            self.kept += self.templates[at].template.recycle(records, batch);
        }
    }
}
