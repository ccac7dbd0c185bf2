//! The rules for a round of the cleaner: which logs it compacts, how far, and exactly what is left (KIP-534).

use bytes::Bytes;
use trial_log::LogConfig;
use trial_node::KafkaFault;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{Batch, ControlType, Header, Record};

use super::stored::{self, RECORDS_MAX, Segment};
use super::{Head, Verdict};

/// One log as the cleaner found it.
pub(super) struct Round<'a> {
    pub config: &'a LogConfig,
    pub segments: &'a [Segment],
    pub head: &'a Head,
    pub now_ms: i64,
}

/// The facts that decide on each batch.
struct Facts {
    /// The base offsets of aborted batches.
    aborted: SortedSet<i64>,
    /// The last offset of each key in the dirty range.
    latest: SortedMap<Bytes, i64>,
    /// The base offsets of the batches that carry the state of a producer that has not expired.
    carry_state: SortedSet<i64>,
}

/// The part of a batch that a cleaning leaves.
#[derive(Debug, PartialEq, Eq)]
struct Remains {
    base_offset: i64,
    last_offset: i64,
    records: Vec<i64>,
    delete_horizon_ms: Option<i64>,
}

impl Round<'_> {
    /// Judges whether the log was cleaned, and how far. The cleaner's map holds `keys_max` keys.
    pub fn check_reach(&self, cleaned_to: i64, keys_max: usize) -> Verdict {
        let Some(cleanable) = self.cleanable() else { return Ok(()) };
        let from = self.head.cleaned_to;
        let due = if self.is_due(cleanable) { cleanable.last().map_or(from, Segment::end) } else { from };

        let dirty = stored::batches(cleanable).map(Batch::header).filter(|it| it.next_offset() > from);
        let may_overflow = dirty.map(|header| header.record_count as usize).sum::<usize>() > keys_max;
        require!(
            cleaned_to == due || (may_overflow && from < cleaned_to && cleaned_to < due),
            "the cleaner went from offset {from} to {cleaned_to}, but {due} was due"
        );
        Ok(())
    }

    /// Judges the segments after a cleaning up to `end`, in a log that knows these producers.
    pub fn check_result(&self, after: &[Segment], end: i64, producers: &SortedSet<i64>) -> Verdict {
        let (cleaned, untouched) = self.segments.split_at(self.segments.partition_point(|it| it.base < end));
        let groups = groups(cleaned, self.config.segment_bytes.into());
        let due: Vec<i64> = groups.iter().map(|group| &group[0]).chain(untouched).map(|it| it.base).collect();
        let found: Vec<i64> = after.iter().map(|segment| segment.base).collect();
        require!(found == due, "compaction left the segments {found:?}, but {due:?} were due");
        stored::same(stored::batches(&after[groups.len()..]), stored::batches(untouched))?;

        let facts = Facts::of(self, end, producers);
        let mut found = stored::batches(&after[..groups.len()]).map(Remains::of);
        let mut with_records = SortedSet::new();
        for group in groups {
            let group_end = group.last().map(Segment::end);
            for batch in stored::batches(group) {
                let header = batch.header();
                // A segment's last batch stays, so that the next segment follows without a gap.
                let must_stay = Some(header.next_offset()) == group_end
                    || facts.carry_state.contains(&header.base_offset);
                let due = match header.is_control() {
                    _ if header.base_offset >= end => Some(Remains::of(batch)),
                    true => self.marker(batch, with_records.remove(&header.producer_id) || must_stay),
                    false => Some(self.data(batch, &facts)).filter(|it| must_stay || !it.records.is_empty()),
                };
                let Some(due) = due else { continue };

                if header.is_transactional() && !header.is_control() {
                    with_records.insert(header.producer_id);
                }
                let found = found.next();
                require!(found.as_ref() == Some(&due), "compaction left {found:?} where {due:?} was due");
            }
        }
        found.next().map_or(Ok(()), |surplus| Err(format!("compaction left {surplus:?}, which had to go")))
    }

    /// Returns the closed segments that are stable and old enough, or `None` if an age is unknown.
    fn cleanable(&self) -> Option<&[Segment]> {
        let (_, closed) = self.segments.split_last()?;
        let lag_ms = self.config.min_compaction_lag_ms;
        for (i, segment) in closed.iter().enumerate() {
            let is_young = lag_ms > 0
                && segment.end() > self.head.cleaned_to
                && self.now_ms.saturating_sub(segment.largest_timestamp()?) < lag_ms;
            if is_young || segment.end() > self.head.last_stable {
                return Some(&closed[..i]);
            }
        }
        Some(closed)
    }

    fn is_due(&self, cleanable: &[Segment]) -> bool {
        let dirty = &cleanable[cleanable.partition_point(|it| it.end() <= self.head.cleaned_to)..];
        let size = |segments: &[Segment]| u128::from(segments.iter().map(Segment::size).sum::<u64>());
        let is_dirty =
            size(dirty) * 1_000_000 > size(cleanable) * u128::from(self.config.min_cleanable_dirty_ratio);
        let mut ages =
            dirty.iter().filter_map(Segment::first_timestamp).map(|at| self.now_ms.saturating_sub(at));
        self.config.compact && (is_dirty || ages.any(|age| age > self.config.max_compaction_lag_ms))
    }

    fn marker(&self, batch: &Batch, is_needed: bool) -> Option<Remains> {
        let whole = Remains::of(batch);
        match is_needed {
            true => Some(whole),
            false if self.is_past_horizon(batch.header()) => None,
            false => Some(self.with_horizon(whole)),
        }
    }

    fn data(&self, batch: &Batch, facts: &Facts) -> Remains {
        let header = batch.header();
        let mut records = records(batch);
        records.retain(|record| {
            let is_latest = |key| facts.latest.get(key).is_none_or(|latest| *latest <= record.offset);
            !facts.aborted.contains(&header.base_offset)
                && record.key.as_ref().is_some_and(is_latest)
                && (record.value.is_some() || !self.is_past_horizon(header))
        });

        let remains = Remains::new(header, &records);
        if records.iter().any(|record| record.value.is_none()) { self.with_horizon(remains) } else { remains }
    }

    fn is_past_horizon(&self, header: &Header) -> bool {
        header.delete_horizon_ms().is_some_and(|horizon| horizon <= self.now_ms)
    }

    fn with_horizon(&self, remains: Remains) -> Remains {
        let horizon = self.now_ms.saturating_add(self.config.delete_retention_ms);
        Remains { delete_horizon_ms: remains.delete_horizon_ms.or(Some(horizon)), ..remains }
    }
}

impl Facts {
    fn of(round: &Round<'_>, end: i64, producers: &SortedSet<i64>) -> Facts {
        let mut aborted = SortedSet::new();
        let mut outcomes = SortedMap::new();
        for batch in stored::batches(round.segments).rev().filter(|batch| batch.header().is_transactional()) {
            let header = batch.header();
            if header.is_control() {
                outcomes.insert(header.producer_id, stored::outcome(batch));
            } else if outcomes.get(&header.producer_id) == Some(&Some(ControlType::Abort)) {
                aborted.insert(header.base_offset);
            }
        }

        let mut latest = SortedMap::new();
        let mut by_producer: SortedMap<i64, Vec<&Header>> = SortedMap::new();
        for batch in stored::batches(round.segments).take_while(|batch| batch.header().base_offset < end) {
            let header = batch.header();
            let is_dirty = header.next_offset() > round.head.cleaned_to;
            if is_dirty && !header.is_control() && !aborted.contains(&header.base_offset) {
                latest.extend(records(batch).into_iter().filter_map(|it| Some((it.key?, it.offset))));
            }
            if producers.contains(&header.producer_id) {
                by_producer.entry(header.producer_id).or_default().push(header);
            }
        }

        let count = if round.config.behavior.has(KafkaFault::CompactionDuplicates) { 1 } else { 5 };
        let carry_state = by_producer.values().flat_map(|headers| carriers(headers, count)).collect();
        Facts { aborted, latest, carry_state }
    }
}

/// Picks a producer's last data batches in its latest epoch, or else the marker that began this epoch.
fn carriers(headers: &[&Header], count: usize) -> Vec<i64> {
    let Some(last) = headers.last() else { return Vec::new() };
    let in_epoch = headers.iter().rev().take_while(|header| header.producer_epoch == last.producer_epoch);
    let data: Vec<i64> =
        in_epoch.filter(|it| !it.is_control()).take(count).map(|it| it.base_offset).collect();
    if data.is_empty() { vec![last.base_offset] } else { data }
}

/// Splits segments into the runs that are merged into one.
fn groups(mut segments: &[Segment], segment_bytes: u64) -> Vec<&[Segment]> {
    let mut groups = Vec::new();
    while !segments.is_empty() {
        let mut size = 0;
        let fitting = segments.iter().take_while(|segment| {
            size += segment.size();
            size <= segment_bytes
        });
        let (group, rest) = segments.split_at(fitting.count().max(1));
        groups.push(group);
        segments = rest;
    }
    groups
}

fn records(batch: &Batch) -> Vec<Record> {
    batch.records(RECORDS_MAX).unwrap_or_default()
}

impl Remains {
    fn new(header: &Header, records: &[Record]) -> Remains {
        Remains {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            records: records.iter().map(|record| record.offset).collect(),
            delete_horizon_ms: header.delete_horizon_ms(),
        }
    }

    fn of(batch: &Batch) -> Remains {
        Remains::new(batch.header(), &records(batch))
    }
}
