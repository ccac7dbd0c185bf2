//! Everything that was said about each record of one partition in one share group.

use std::collections::VecDeque;

use trial_node::{LeaderEpoch, Offset, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use super::group::SessionId;

/// A shorter wait for a delivery is no stall.
const STALL_MIN: Span = Span::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// The offset of the first of `records`.
    base: Offset,
    records: VecDeque<Record>,
    /// The start offset from an operator, from before the run, or from the first leader.
    pub given_start: Option<Offset>,
    pub first_delivered: Option<Offset>,
    /// The highest start offset that the share coordinator has stored.
    pub stored_start: Offset,
    pub is_loaded: bool,
    /// True if the partition had records when the state was first loaded.
    pub had_backlog: bool,
    /// The client id of the broker that loaded the state last.
    pub loader: Option<StrBytes>,
    /// The brokers whose writes were refused for their leader epoch, and that have not loaded twice in a row since,
    /// with the time of the refusal.
    pub fenced: SortedMap<StrBytes, Time>,
    /// The time of the last such second load.
    pub reloaded_at: Option<Time>,
    /// A client's reset has reached the share coordinator. It takes effect when a leader next loads the state.
    pub is_resetting: bool,
    /// The group's requests for a reset that have reached the share coordinator.
    pub resets_used: u32,
    /// The group's lost fetches that went to brokers which did not lead this partition.
    pub lost_elsewhere: u32,
    /// The partition's lost fetches that had ended before the records from each offset on could be acquired.
    lost_before: Vec<(Offset, u32)>,
    pub waits: Waits,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Record {
    /// The deliveries that left a broker.
    pub deliveries: u16,
    /// Those, and the ones that a broker has counted and that a lost fetch can account for.
    pub attempts: i16,
    /// The delivery count of the last delivery.
    pub last_count: i16,
    /// The partition's lost fetches that cannot account for another delivery.
    pub lost_fetches: u32,
    pub lock: Option<Lock>,
    /// The lock that the last acknowledgement has ended, unless it is refused.
    pub given_up: Option<Lock>,
    pub delivered_at: Time,
    /// A fetch got it that was to read only committed records.
    pub was_read_as_committed: bool,

    /// The acknowledgements of each [`Ending`] that were sent and not refused.
    pub asked: [u8; 3],
    pub confirmed: Option<Confirmation>,
    /// The finished state that the share coordinator has stored, with its delivery count.
    pub stored: Option<(Stored, i16)>,
    /// It was finished before this ledger began.
    pub is_inherited: bool,
    pub has_letter: bool,
    pub is_letter_lost: bool,
}

/// A lock for as long as it surely lasts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lock {
    pub session: SessionId,
    pub leader_epoch: LeaderEpoch,
    pub until: Time,
}

/// An acknowledgement after which a record is not to be delivered again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Gap,
    Accept,
    Reject,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Confirmation {
    /// The arrival of the acknowledgement. Its answer may wait for the fetch that carries it.
    pub asked_at: Time,
    pub ending: Ending,
    pub session: SessionId,
    pub leader_epoch: LeaderEpoch,
    pub at: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stored {
    Acknowledged,
    /// Archived, but for the dead letter.
    Archiving,
    Archived,
}

impl Ledger {
    pub fn get(&self, offset: Offset) -> Record {
        let index = usize::try_from(offset - self.base).ok();
        index.and_then(|index| self.records.get(index)).copied().unwrap_or_else(|| self.blank(offset))
    }

    /// Notes that `spent` of the group's lost fetches cannot have acquired the records from `first` on.
    pub fn rule_out(&mut self, first: Offset, spent: u32) {
        let own = spent.saturating_sub(self.lost_elsewhere);
        if self.lost_before.last().is_none_or(|(_, before)| own > *before) {
            self.lost_before.retain(|(from, _)| *from < first);
            self.lost_before.push((first, own));
        }
    }

    /// Returns a record that no broker has named yet.
    fn blank(&self, offset: Offset) -> Record {
        let before = &self.lost_before[..self.lost_before.partition_point(|(from, _)| *from <= offset)];
        Record { lost_fetches: before.last().map_or(0, |(_, lost)| *lost), ..Record::default() }
    }

    /// Lists the records from `first` to `last` that a broker has named before.
    pub fn known(
        &mut self,
        first: Offset,
        last: Offset,
    ) -> impl Iterator<Item = (Offset, &mut Record)> + use<'_> {
        let index =
            |offset: i64| offset.saturating_sub(self.base.0).clamp(0, self.records.len() as i64) as usize;
        let from = index(first.0);
        let to = index(last.0.saturating_add(1)).max(from);
        (self.base.0 + from as i64..).map(Offset).zip(self.records.range_mut(from..to))
    }

    /// Like [`Ledger::known`], but adds the missing records below `end`.
    pub fn cover(
        &mut self,
        first: Offset,
        last: Offset,
        end: Offset,
    ) -> impl Iterator<Item = (Offset, &mut Record)> + use<'_> {
        let (first, last) = (first.max(Offset::ZERO), last.min(end + -1));
        if first <= last {
            if self.records.is_empty() {
                self.base = first;
            }
            while first < self.base {
                self.base += -1;
                self.records.push_front(self.blank(self.base));
            }
            for index in self.records.len() as i64..=last - self.base {
                self.records.push_back(self.blank(self.base + index));
            }
        }
        self.known(first, last)
    }
}

/// Finds the periods in which new records waited and none was delivered.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    committed_end: Offset,
    delivered_end: Offset,
    since: Option<Time>,
    /// The time of the first delivery.
    pub started_at: Option<Time>,
    /// The start and end of each, and the records that were in flight at most when it began.
    pub stalls: Vec<(Time, Time, i64)>,
    /// The records that were in flight at most at the last delivery.
    in_flight: i64,
}

impl Waits {
    pub fn committed(&mut self, at: Time, end: Offset) {
        self.committed_end = end;
        self.since.get_or_insert(at);
    }

    /// Notes a delivery up to `end`, while the stored start offset is `start`.
    pub fn delivered(&mut self, at: Time, start: Offset, end: Offset) {
        self.started_at.get_or_insert(at);
        if end <= self.delivered_end {
            return;
        }
        if let Some(since) = self.since.filter(|since| at.since(*since) > STALL_MIN) {
            self.stalls.push((since, at, self.in_flight));
        }
        self.delivered_end = end;
        self.in_flight = end - start;
        self.since = (end < self.committed_end).then_some(at);
    }
}
