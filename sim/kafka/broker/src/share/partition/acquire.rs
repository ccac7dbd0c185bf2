//! Locks the records of a read for a member.

use trial_node::{KafkaFault, Time};
use trial_wire::StrBytes;

use super::in_flight::{InFlightBatch, Lock, RecordState, Run, StateRange};
use super::{GapWindow, Output, SharePartition};

/// A batch that was read from the log.
#[derive(Clone, Copy, Debug)]
pub(in crate::share) struct LogBatch {
    pub first: i64,
    pub last: i64,
    /// True if it belongs to an aborted transaction, and the group reads only committed records.
    pub is_aborted: bool,
}

/// The records that a member asks for.
#[derive(Clone, Debug)]
pub(in crate::share) struct Demand {
    pub member: StrBytes,
    pub max_records: i64,
    /// The number of new records after which the next log batch begins another batch in flight.
    pub batch_size: i64,
    /// True for `record_limit` (KIP-1206). Otherwise a batch is taken whole, even beyond `max_records`.
    pub is_strict: bool,
}

/// An acquisition in progress.
struct Acquisition<'a> {
    demand: &'a Demand,
    read: &'a [LogBatch],
    lock: Lock,
    /// The number of records that are still wanted.
    wanted: i64,
    acquired: Vec<StateRange>,
}

impl SharePartition {
    /// Acquires records of the batches that were `read` at `fetch_offset`, and returns their ranges in order.
    pub fn acquire(
        &mut self,
        now: Time,
        demand: &Demand,
        fetch_offset: i64,
        read: &[LogBatch],
    ) -> Vec<StateRange> {
        let (Some(first_read), Some(last_read)) = (read.first(), read.last()) else { return Vec::new() };
        let (wanted, last) = self.room(demand.max_records, fetch_offset, last_read.last);
        if last_read.last < self.start_offset || wanted <= 0 {
            return Vec::new();
        }

        // Compaction has removed whatever lies between the fetch offset and the first batch.
        self.may_redeliver |= self.archive(fetch_offset, first_read.first - 1, RecordState::Available);

        let lock = Lock { member: demand.member.clone(), until: now + self.rules.lock_duration };
        let mut acquisition = Acquisition { demand, read, lock, wanted, acquired: Vec::new() };
        self.acquire_between(&mut acquisition, first_read.first, last);
        if acquisition.acquired.is_empty() {
            return Vec::new();
        }

        self.next_expiry = self.next_expiry.min(acquisition.lock.until);
        let acquired = self.without_aborted(acquisition.acquired, read);
        if acquired.is_empty() {
            self.pass_aborted();
        }
        acquired
    }

    /// Moves the start offset after a fetch that found only aborted records. Kafka moves it only after a write, and
    /// nobody acknowledges such records.
    fn pass_aborted(&mut self) {
        if !self.rules.behavior.has(KafkaFault::AbortedRecordsStall) {
            self.advance();
        } else if self.in_flight_records() >= self.rules.locks_max
            && self.last_finished() == Some(self.end_offset)
        {
            self.outputs.push(Output::Stalled);
        }
    }

    /// Returns the number of records that the limit on locks leaves to a fetch, and the last offset that it may take.
    fn room(&self, max_records: i64, fetch_offset: i64, last_read: i64) -> (i64, i64) {
        let room = max_records.min(self.rules.locks_max - self.in_flight_records());
        if room > 0 || fetch_offset > self.end_offset {
            return (room, last_read);
        }
        // Records that are in flight already can always be delivered again.
        (max_records.min(self.end_offset - fetch_offset + 1), last_read.min(self.end_offset))
    }

    fn acquire_between(&mut self, acquisition: &mut Acquisition<'_>, first_read: i64, last: i64) {
        let mut next = match self.floor(first_read) {
            None => first_read.max(self.start_offset),
            Some(batch) if batch.last >= first_read => batch.first,
            Some(_) => first_read,
        };
        let known = self.batches.range(next.min(first_read)..).take_while(|(first, _)| **first <= last);
        let known = Vec::from_iter(known.map(|(_, batch)| (batch.first, batch.last)));
        if known.is_empty() {
            return self.acquire_new(acquisition, next, last);
        }

        for (batch_first, batch_last) in known {
            if self.first_gap().is_some() {
                self.acquire_new(acquisition, next, batch_first - 1);
            }
            if acquisition.wanted <= 0 {
                break;
            }
            self.acquire_again(acquisition, batch_first, (first_read, last));
            next = batch_last + 1;
        }
        self.acquire_new(acquisition, next, last);

        if let Some(range) = acquisition.acquired.last() {
            self.gaps_filled_below(range.last + 1);
        }
    }

    /// Acquires records of `first..=last`, none of which is in flight.
    fn acquire_new(&mut self, acquisition: &mut Acquisition<'_>, first: i64, last: i64) {
        let first = if self.batches.is_empty() { first.max(self.end_offset) } else { first };
        if acquisition.wanted <= 0 || first > last {
            return;
        }
        let last_wanted = first + acquisition.wanted - 1;
        let holder = acquisition.read.iter().find(|batch| (batch.first..=batch.last).contains(&last_wanted));
        let last = holder.map_or(last_wanted, |batch| batch.last).min(last);

        let Demand { is_strict, batch_size, .. } = *acquisition.demand;
        let mut from = first;
        if !is_strict && last - first + 1 > batch_size {
            for batch in acquisition.read.iter().take_while(|batch| batch.first <= last) {
                if batch.first - from >= batch_size.max(1) {
                    self.add_batch(acquisition, from, batch.first - 1, i64::MAX);
                    from = batch.first;
                }
            }
        }
        let last_locked = if is_strict { last.min(last_wanted) } else { last };
        self.add_batch(acquisition, from, last, last_locked);

        if self.batches.first_key_value().is_some_and(|(front, _)| *front == first) {
            self.start_offset = first;
        }
        self.end_offset = self.end_offset.max(last);
        self.gaps_filled_below(last_locked + 1);
    }

    /// Puts `first..=last` in flight. The records after `last_locked` stay available.
    fn add_batch(&mut self, acquisition: &mut Acquisition<'_>, first: i64, last: i64, last_locked: i64) {
        let range = StateRange { first, last, state: RecordState::Available, delivery_count: 0 };
        let mut batch = InFlightBatch::new(range, None);
        for run in batch.carve(first, last_locked) {
            run.acquire(&acquisition.lock);
            acquisition.wanted -= run.len();
            acquisition.acquired.push(run.range());
        }

        self.may_redeliver |= last_locked < last;
        self.batches.insert(first, batch);
    }

    /// Acquires the available records of one batch in flight, as far as they lie in `first..=last`.
    ///
    /// From half the delivery limit on, a delivery holds records of one batch only, and half as many each time. The
    /// last one holds a single record, so that a record which kills its consumer takes no others with it.
    fn acquire_again(&mut self, acquisition: &mut Acquisition<'_>, key: i64, (first, last): (i64, i64)) {
        let limit = self.rules.delivery_limit;
        let throttled_from = ((limit + 1) / 2).max(2);
        let Some(batch) = self.batches.get_mut(&key) else { return };

        let is_suspect = |run: &Run| run.is_acquirable() && run.delivery_count >= throttled_from;
        let is_throttled = batch.overlapping(first, last).iter().any(is_suspect);
        if is_throttled && !acquisition.acquired.is_empty() {
            acquisition.wanted = 0;
            return;
        }

        let strict_max = if acquisition.demand.is_strict { acquisition.wanted } else { i64::MAX };
        let mut throttled_max = None;
        let mut taken = Vec::new();
        let mut count = 0;
        let mut next = first;
        while let Some(run) = batch.overlapping(next, last).iter().find(|run| run.is_acquirable()) {
            let is_last_attempt = limit > 2 && run.delivery_count == limit - 1;
            if is_last_attempt && count > 0 {
                break;
            }
            if is_suspect(run) && throttled_max.is_none() {
                let halvings = (run.delivery_count - throttled_from + 1).min(62);
                throttled_max = Some((batch.len() >> halvings).max(1));
            }

            // Kafka stops when the count equals the smaller size, so it misses a size that it has already passed.
            let most = throttled_max.filter(|most| *most > count).unwrap_or(i64::MAX).min(strict_max);
            let most = if is_last_attempt { 1 } else { most };
            let from = run.first.max(next);
            let to = run.last.min(last).min(from.saturating_add(most - count - 1));
            for run in batch.carve(from, to) {
                run.acquire(&acquisition.lock);
                run.range().append_to(&mut taken);
            }

            count += to - from + 1;
            next = to + 1;
            if count == most {
                break;
            }
        }

        batch.is_split |= is_throttled;
        acquisition.wanted = if is_throttled { 0 } else { acquisition.wanted - count };
        acquisition.acquired.append(&mut taken);
    }

    fn gaps_filled_below(&mut self, offset: i64) {
        let is_open = self.first_gap().is_some() && offset <= self.end_offset;
        self.gap_window = is_open.then_some(GapWindow { first: offset, end_offset: self.end_offset });
    }

    /// Archives the acquired records of aborted transactions, and returns the others.
    fn without_aborted(&mut self, mut acquired: Vec<StateRange>, read: &[LogBatch]) -> Vec<StateRange> {
        for aborted in read.iter().filter(|batch| batch.is_aborted) {
            if !self.archive(aborted.first, aborted.last, RecordState::Acquired) {
                continue;
            }
            let around = |range: &StateRange| {
                let before = StateRange { last: range.last.min(aborted.first - 1), ..*range };
                let after = StateRange { first: range.first.max(aborted.last + 1), ..*range };
                [before, after].into_iter().filter(|part| part.first <= part.last)
            };
            acquired = acquired.iter().flat_map(around).collect();
        }
        acquired
    }
}
