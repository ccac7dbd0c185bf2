//! The timer queue shared by both group protocols.

use trial_node::Time;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use super::{classic, consumer, share, streams};

/// Identifies a timer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// A timer of the classic group with this id.
    Classic(StrBytes, classic::Timer),
    /// A timer of the KIP-848 group with this id. Ignored if the group no longer exists.
    Consumer(StrBytes, consumer::Timer),
    /// A timer of the share group with this id. Ignored if the group no longer exists.
    Share(StrBytes, share::Timer),
    /// A timer of the streams group with this id. Ignored if the group no longer exists.
    Streams(StrBytes, streams::Timer),
    /// The periodic scan for expired offsets (KIP-211).
    OffsetExpiry,
}

/// Pending timers, each with a single deadline.
#[derive(Clone, Debug, Default)]
pub(super) struct Timers {
    by_time: SortedMap<(Time, u64), Timer>,
    by_timer: SortedMap<Timer, (Time, u64)>,
    scheduled: u64,
}

impl Timers {
    /// Sets or resets a timer. Timers with the same deadline fire in the order they were set.
    pub(super) fn schedule(&mut self, timer: Timer, at: Time) {
        self.scheduled += 1;
        let slot = (at, self.scheduled);
        self.by_time.insert(slot, timer.clone());
        if let Some(before) = self.by_timer.insert(timer, slot) {
            self.by_time.remove(&before);
        }
    }

    pub(super) fn cancel(&mut self, timer: &Timer) {
        if let Some(slot) = self.by_timer.remove(timer) {
            self.by_time.remove(&slot);
        }
    }

    pub(super) fn is_set(&self, timer: &Timer) -> bool {
        self.by_timer.contains_key(timer)
    }

    /// Cancels every timer of a KIP-848 group.
    pub(super) fn cancel_consumer(&mut self, group: &StrBytes) {
        let first = Timer::Consumer(group.clone(), consumer::Timer::first());
        self.cancel_from(&first, |timer| matches!(timer, Timer::Consumer(id, _) if id == group));
    }

    /// Cancels every timer of a classic group.
    pub(super) fn cancel_classic(&mut self, group: &StrBytes) {
        let first = Timer::Classic(group.clone(), classic::Timer::FIRST);
        self.cancel_from(&first, |timer| matches!(timer, Timer::Classic(id, _) if id == group));
    }

    fn cancel_from(&mut self, first: &Timer, is_of_group: impl Fn(&Timer) -> bool) {
        while let Some((timer, _)) = self.by_timer.range(first..).next()
            && is_of_group(timer)
        {
            let timer = timer.clone();
            self.cancel(&timer);
        }
    }

    /// The timers with their deadlines, in the order in which they fire.
    pub(super) fn iter(&self) -> impl Iterator<Item = (Time, &Timer)> {
        self.by_time.iter().map(|((at, _), timer)| (*at, timer))
    }

    /// The earliest deadline.
    pub(super) fn next(&self) -> Option<Time> {
        self.by_time.first_key_value().map(|((at, _), _)| *at)
    }

    /// Removes and returns the earliest expired timer.
    pub(super) fn pop_due(&mut self, now: Time) -> Option<Timer> {
        let first = self.by_time.first_entry().filter(|first| first.key().0 <= now)?;
        let timer = first.remove();
        self.by_timer.remove(&timer);
        Some(timer)
    }
}
