//! Holds delayed operations until they can complete or time out.

use std::collections::VecDeque;

use trial_node::{Deadlines, Offset, Time, TopicIdPartition};
use trial_sorted::SortedMap;

/// Identifies a delayed operation. Ids are assigned in arrival order and never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OperationId(u64);

/// One partition that a request waits for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub tp: TopicIdPartition,
    /// The high watermark that Produce needs, or the low watermark that DeleteRecords needs.
    pub required: Offset,
    /// The partition's position in the response.
    pub topic_index: usize,
    pub partition_index: usize,
}

/// The result of checking a delayed operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WatchStatus {
    /// Keep watching this key.
    Waits,
    /// Stop watching this key, but keep waiting on others.
    Unwatches,
    /// The operation is complete.
    Complete,
}

/// Delayed operations of one kind. Each is rechecked only when a key it watches changes, so waiting costs
/// nothing.
#[derive(Clone, Debug)]
pub struct Purgatory<K, T> {
    operations: SortedMap<OperationId, (Time, T)>,
    watchers: SortedMap<K, VecDeque<OperationId>>,
    deadlines: Deadlines<OperationId>,
    last_id: u64,
    /// A spare watcher list, reused to avoid allocations. A key usually has one watcher, soon followed by
    /// another.
    unwatched: VecDeque<OperationId>,
}

impl<K: Ord + Copy, T> Purgatory<K, T> {
    /// The number of waiting operations.
    pub fn size(&self) -> usize {
        self.operations.len()
    }

    pub fn new() -> Purgatory<K, T> {
        Purgatory {
            operations: SortedMap::new(),
            watchers: SortedMap::new(),
            deadlines: Deadlines::default(),
            last_id: 0,
            unwatched: VecDeque::new(),
        }
    }

    /// Adds an operation that watches `keys` until `deadline`.
    pub fn watch(&mut self, operation: T, keys: impl Iterator<Item = K>, deadline: Time) {
        let id = self.announce(keys);
        self.add(id, operation, deadline);
    }

    /// The first half of [`Purgatory::watch`], for operations that own their keys: reserves an id that
    /// watches `keys`.
    pub fn announce(&mut self, keys: impl Iterator<Item = K>) -> OperationId {
        self.last_id += 1;
        let id = OperationId(self.last_id);
        for key in keys {
            let watchers = self.watchers.entry(key).or_insert_with(|| std::mem::take(&mut self.unwatched));
            watchers.push_back(id);
        }
        id
    }

    /// Adds the operation for an id returned by [`Purgatory::announce`].
    pub fn add(&mut self, id: OperationId, operation: T, deadline: Time) {
        self.deadlines.set(deadline, id);
        self.operations.insert(id, (deadline, operation));
    }

    /// Calls `try_complete` on each operation watching `key`, in arrival order, and passes the finished ones
    /// to `complete`.
    pub fn check(
        &mut self,
        key: K,
        mut try_complete: impl FnMut(&mut T) -> WatchStatus,
        mut complete: impl FnMut(T),
    ) {
        let Some(watchers) = self.watchers.get_mut(&key) else { return };
        watchers.retain(|id| {
            let Some((deadline, operation)) = self.operations.get_mut(id) else { return false };
            match try_complete(operation) {
                WatchStatus::Waits => true,
                WatchStatus::Unwatches => false,
                WatchStatus::Complete => {
                    self.deadlines.clear(*deadline, *id);
                    if let Some((_, operation)) = self.operations.remove(id) {
                        complete(operation);
                    }
                    false
                }
            }
        });
        if watchers.is_empty()
            && let Some(unwatched) = self.watchers.remove(&key)
        {
            self.unwatched = unwatched;
        }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.deadlines.next()
    }

    /// Removes and returns an expired operation.
    pub fn pop_expired(&mut self, now: Time) -> Option<T> {
        let id = self.deadlines.pop(now)?;
        self.operations.remove(&id).map(|(_, operation)| operation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drain(
        purgatory: &mut Purgatory<i32, char>,
        key: i32,
        verdict: impl Fn(char) -> WatchStatus,
    ) -> Vec<char> {
        let mut completed = Vec::new();
        purgatory.check(key, |operation| verdict(*operation), |operation| completed.push(operation));
        completed
    }

    #[test]
    fn watchers_of_a_key_complete_in_the_order_of_arrival() {
        let mut purgatory = Purgatory::new();
        for operation in ['a', 'b', 'c'] {
            purgatory.watch(operation, [1].into_iter(), Time(10));
        }
        let but_b = |operation| if operation == 'b' { WatchStatus::Waits } else { WatchStatus::Complete };
        assert_eq!(drain(&mut purgatory, 1, but_b), ['a', 'c']);
        assert_eq!(drain(&mut purgatory, 1, |_| WatchStatus::Complete), ['b']);
        assert_eq!(purgatory.next_deadline(), None);
        assert!(purgatory.watchers.is_empty() && purgatory.operations.is_empty());
    }

    #[test]
    fn unwatched_and_completed_operations_are_not_rechecked() {
        let mut purgatory = Purgatory::new();
        purgatory.watch('a', [1, 2].into_iter(), Time(10));
        assert_eq!(drain(&mut purgatory, 1, |_| WatchStatus::Unwatches), []);
        assert_eq!(drain(&mut purgatory, 1, |_| panic!("unwatched")), []);
        assert_eq!(drain(&mut purgatory, 2, |_| WatchStatus::Complete), ['a']);
        purgatory.watch('b', [1, 2].into_iter(), Time(10));
        assert_eq!(drain(&mut purgatory, 2, |_| WatchStatus::Complete), ['b']);
        assert_eq!(drain(&mut purgatory, 1, |_| panic!("complete")), []);
        assert!(purgatory.watchers.is_empty());
    }

    #[test]
    fn the_first_deadline_expires_first_and_only_once_it_has_come() {
        let mut purgatory = Purgatory::new();
        purgatory.watch('a', [1].into_iter(), Time(10));
        purgatory.watch('b', [2].into_iter(), Time(5));
        purgatory.watch('c', [1].into_iter(), Time(10));
        assert_eq!(purgatory.next_deadline(), Some(Time(5)));
        assert_eq!(purgatory.pop_expired(Time(4)), None);
        assert_eq!(drain(&mut purgatory, 2, |_| WatchStatus::Complete), ['b']);
        assert_eq!(purgatory.next_deadline(), Some(Time(10)));
        assert_eq!(purgatory.pop_expired(Time(10)), Some('a'));
        assert_eq!(purgatory.pop_expired(Time(10)), Some('c'));
        assert_eq!(purgatory.pop_expired(Time(10)), None);
        assert_eq!(purgatory.next_deadline(), None);
    }
}
