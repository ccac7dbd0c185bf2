//! Matches the records of a source partition with those of its copy.
//!
//! It sees only the two logs. A record of the target that equals none of the source is somebody else's.

use trial_node::{Offset, Span, Time};
use trial_sorted::{SortedMap, SortedSet};

/// A record that has come below its partition's high watermark.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen {
    pub offset: Offset,
    /// A hash of all that a copy keeps.
    pub content: u64,
    /// A hash of its key.
    pub key: u64,
    pub is_tombstone: bool,
    pub is_transactional: bool,
}

/// A record of the source.
#[derive(Clone, Copy, Debug)]
pub(super) struct Original {
    pub offset: Offset,
    /// The time at which consumers could first read it.
    pub at: Time,
    content: u64,
    key: u64,
    is_tombstone: bool,
    pub fate: Fate,
    /// The offsets of its first and last copy.
    pub copies: Option<(Offset, Offset)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Committed,
    InTransaction,
    Aborted,
    /// It needs no copy, since it left the source for a reason that the mirror has no part in.
    Excused,
}

/// A record of the source, and the time at which something happened to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Incident {
    pub at: Time,
    pub index: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// True if the mirror leaves out aborted records.
    reads_committed: bool,
    pub originals: Vec<Original>,
    /// The originals and the copies whose transactions have not ended.
    open_on_source: SortedMap<Offset, usize>,
    open_on_target: SortedMap<Offset, Seen>,
    /// The indexes of the aborted originals, ascending.
    aborted: Vec<usize>,
    /// The originals by content. It is filled only when a copy is not the one that was due.
    by_content: SortedSet<(u64, usize)>,

    /// The index after the original that was copied last, and after the furthest one.
    next: usize,
    pub frontier: usize,
    /// The times at which the mirror went past originals, each with the one that it copied.
    pub jumps: Vec<Incident>,
    /// The times at which the source deleted originals that had no copy, each with the first that it kept.
    pub deletions: Vec<Incident>,
    /// The number of originals that the source has deleted.
    pub deleted: usize,
    /// The number of those that were gone before the mirror started.
    deleted_before_start: usize,

    pub duplicates: u64,
    pub first_duplicate: Option<Incident>,
    pub last_duplicate_at: Option<Time>,
    /// The first original that was copied after a later one.
    pub first_overtaken: Option<Incident>,
    /// The time at which the target first lost copies that it had committed.
    pub target_truncated_at: Option<Time>,
    /// True if an offset has stood for more than one record, in either log.
    pub has_reused_offsets: bool,
    /// True if the source has lost committed records, so that the mirror's position may mean nothing.
    pub is_source_truncated: bool,
    pub is_compacted: bool,
    /// The longest wait for a first copy, in the run and since the last sample.
    pub delay_max: Span,
    recent_delay_max: Span,
}

impl Ledger {
    pub fn new(reads_committed: bool) -> Ledger {
        Ledger { reads_committed, ..Ledger::default() }
    }

    pub fn source_record(&mut self, at: Time, seen: Seen) {
        let Seen { offset, content, key, is_tombstone, is_transactional } = seen;
        if is_transactional {
            self.open_on_source.insert(offset, self.originals.len());
        }
        let fate = if is_transactional { Fate::InTransaction } else { Fate::Committed };
        self.originals.push(Original { offset, at, content, key, is_tombstone, fate, copies: None });
    }

    pub fn source_decided(&mut self, offset: Offset, is_commit: bool) {
        let open = self.open_on_source.remove(&offset);
        let Some(index) = open.filter(|index| self.originals[*index].fate != Fate::Excused) else { return };

        self.originals[index].fate = if is_commit { Fate::Committed } else { Fate::Aborted };
        if !is_commit {
            self.aborted.insert(self.aborted.partition_point(|other| *other < index), index);
        }
    }

    /// Hears of the source's log start offset. Records that go `before_start` of the mirror need no copy.
    pub fn source_starts_at(&mut self, at: Time, log_start: Offset, before_start: bool) {
        let known = self.deleted;
        while let Some(original) = self.originals.get_mut(self.deleted).filter(|it| it.offset < log_start) {
            if before_start {
                original.fate = Fate::Excused;
                self.deleted_before_start = self.deleted + 1;
            }
            self.deleted += 1;
        }
        if self.deleted > known.max(self.frontier) {
            self.deletions.push(Incident { at, index: self.deleted });
        }
    }

    /// Hears that the source no longer has its records from `offset` on.
    pub fn source_lost(&mut self, offset: Offset) {
        self.has_reused_offsets = true;
        for original in self.originals.iter_mut().filter(|it| it.offset >= offset && it.copies.is_none()) {
            if original.fate != Fate::Aborted {
                original.fate = Fate::Excused;
            }
        }
        if offset == Offset::ZERO {
            self.deleted = self.originals.len();
        }
    }

    /// Hears that the target no longer has its records from `offset` on.
    pub fn target_lost(&mut self, at: Time, offset: Offset) {
        self.has_reused_offsets = true;
        self.target_truncated_at.get_or_insert(at);
        for original in &mut self.originals {
            let kept = original.copies.filter(|(first, _)| *first < offset);
            original.copies = kept.map(|(first, last)| (first, if last < offset { last } else { first }));
        }
    }

    pub fn target_record(&mut self, at: Time, copy: Seen) {
        if copy.is_transactional {
            self.open_on_target.insert(copy.offset, copy);
        } else {
            self.copied(at, copy);
        }
    }

    pub fn target_decided(&mut self, at: Time, offset: Offset, is_commit: bool) {
        if let Some(copy) = self.open_on_target.remove(&offset).filter(|_| is_commit) {
            self.copied(at, copy);
        }
    }

    fn copied(&mut self, at: Time, copy: Seen) {
        let Some(index) = self.original_of(copy.content) else { return };
        let incident = Incident { at, index };
        let original = &mut self.originals[index];
        if original.copies.is_some() {
            self.duplicates += 1;
            self.last_duplicate_at = Some(at);
            self.first_duplicate.get_or_insert(incident);
        } else {
            self.recent_delay_max = self.recent_delay_max.max(at.since(original.at));
            self.delay_max = self.delay_max.max(self.recent_delay_max);
            self.first_overtaken = self.first_overtaken.or((index < self.frontier).then_some(incident));
        }
        original.copies = Some((original.copies.map_or(copy.offset, |(first, _)| first), copy.offset));

        if self.due_from(self.frontier) < index {
            self.jumps.push(incident);
        }
        self.next = index + 1;
        self.frontier = self.frontier.max(self.next);
    }

    /// Finds the original of a copy. Among equal ones, it takes the one that makes the least trouble of the copy.
    fn original_of(&mut self, content: u64) -> Option<usize> {
        let due = [self.next, self.frontier].map(|from| self.due_from(from));
        let fits = |index: &usize| self.originals.get(*index).is_some_and(|it| it.content == content);
        if let Some(index) = due.into_iter().find(fits) {
            return Some(index);
        }

        let unlisted = self.originals.iter().enumerate().skip(self.by_content.len());
        self.by_content.extend(unlisted.map(|(index, original)| (original.content, index)));
        let equal = self.by_content.range((content, 0)..=(content, usize::MAX)).map(|(_, index)| *index);
        equal.min_by_key(|index| {
            let is_behind = *index < self.frontier;
            let is_overtaken = is_behind && self.originals[*index].copies.is_none();
            (!self.is_due(*index), is_overtaken, !is_behind, *index)
        })
    }

    fn is_due(&self, index: usize) -> bool {
        match self.originals[index].fate {
            Fate::Committed | Fate::InTransaction => true,
            Fate::Aborted => !self.reads_committed,
            Fate::Excused => false,
        }
    }

    /// Returns the first index at or after `from` whose original the mirror should copy, or else the end.
    fn due_from(&self, from: usize) -> usize {
        let end = self.originals.len();
        (from.max(self.deleted_before_start)..end).find(|index| self.is_due(*index)).unwrap_or(end)
    }

    /// Counts the records that the mirror has not reached.
    pub fn lag(&self) -> u64 {
        let oldest = self.due_from(self.frontier);
        let aborted = self.aborted.len() - self.aborted.partition_point(|index| *index < oldest);
        (self.originals.len() - oldest - if self.reads_committed { aborted } else { 0 }) as u64
    }

    /// Returns the longest that a record has waited for its copy since the last call, be it there or not.
    pub fn take_delay(&mut self, now: Time) -> Span {
        let waiting =
            self.originals.get(self.due_from(self.frontier)).map_or(Span::ZERO, |it| now.since(it.at));
        self.delay_max = self.delay_max.max(waiting);
        waiting.max(std::mem::take(&mut self.recent_delay_max))
    }

    /// Lists the committed originals that the mirror has not reached, and that the source still has.
    pub fn waiting(&self) -> impl Iterator<Item = &Original> {
        self.originals[self.frontier.max(self.deleted)..].iter().filter(|it| it.fate == Fate::Committed)
    }

    /// Lists the indexes of the committed originals that will never have a copy. Unless the mirror `is_done`, it may
    /// still hold those that the source has deleted.
    pub fn missing(&self, is_done: bool) -> impl Iterator<Item = usize> {
        let passed = if is_done { self.frontier.max(self.deleted) } else { self.frontier };
        let needed = self.is_compacted.then(|| self.uncopied_values());
        let lacks_copy = move |index: &usize| {
            let original = &self.originals[*index];
            let is_needed = needed.as_ref().is_none_or(|needed| needed.get(&original.key) == Some(index));
            original.fate == Fate::Committed && original.copies.is_none() && is_needed
        };
        (0..if self.is_source_truncated { 0 } else { passed }).filter(lacks_copy)
    }

    /// Finds the index of each key's latest value, which compaction never removes, unless the key's last copy equals it.
    fn uncopied_values(&self) -> SortedMap<u64, usize> {
        let mut last_copies = SortedMap::new();
        let mut uncopied = SortedMap::new();
        for (index, original) in
            self.originals.iter().enumerate().filter(|(_, it)| it.fate == Fate::Committed)
        {
            if original.copies.is_some() {
                last_copies.insert(original.key, original.content);
            }
            if original.is_tombstone || last_copies.get(&original.key) == Some(&original.content) {
                uncopied.remove(&original.key);
            } else {
                uncopied.insert(original.key, index);
            }
        }
        uncopied
    }

    /// Lists the offsets of the originals that the mirror has gone past without a copy, for whatever reason.
    pub fn passed_over(&self) -> impl Iterator<Item = Offset> {
        let passed = &self.originals[..if self.has_reused_offsets { 0 } else { self.frontier }];
        passed.iter().filter(|it| it.copies.is_none()).map(|it| it.offset)
    }

    /// Lists the aborted originals whose copies a `read_committed` consumer of the target gets.
    pub fn revealed(&self) -> impl Iterator<Item = &Original> {
        self.aborted.iter().map(|index| &self.originals[*index]).filter(|it| it.copies.is_some())
    }

    /// Counts the records before `upstream` that a consumer reads again if it goes on at `downstream`.
    pub fn read_again(&self, upstream: Offset, downstream: Offset) -> u64 {
        let before = self.originals[..self.index_of(upstream)].iter().rev();
        let committed = before.filter(|it| it.fate == Fate::Committed);
        committed.take_while(|it| it.copies.is_none_or(|(_, last)| last >= downstream)).count() as u64
    }

    /// For each index, finds the committed original from there on whose last copy lies first on the target.
    /// Returns the offsets of that copy and of the original.
    pub fn earliest_copies(&self) -> Vec<Option<(Offset, Offset)>> {
        let mut earliest = vec![None; self.originals.len() + 1];
        for (index, original) in self.originals.iter().enumerate().rev() {
            let own = original.copies.filter(|_| original.fate == Fate::Committed);
            let own = own.map(|(_, last)| (last, original.offset));
            earliest[index] = own.into_iter().chain(earliest[index + 1]).min();
        }
        earliest
    }

    /// Returns the index of the first original at or after `offset`.
    pub fn index_of(&self, offset: Offset) -> usize {
        self.originals.partition_point(|original| original.offset < offset)
    }
}
