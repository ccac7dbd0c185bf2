//! A queue of timers ordered by deadline.

use std::collections::VecDeque;

use crate::Time;

/// Items sorted by deadline, with ties broken by the items' own order. Most items use the same timeout, so
/// they enter at the back and leave at the front. That makes a sorted deque faster than a tree.
#[derive(Clone, Debug)]
pub struct Deadlines<T>(VecDeque<(Time, T)>);

impl<T> Default for Deadlines<T> {
    fn default() -> Deadlines<T> {
        Deadlines(VecDeque::new())
    }
}

impl<T: Copy + Ord> Deadlines<T> {
    /// Adds a deadline for an item. Duplicates are ignored.
    pub fn set(&mut self, at: Time, item: T) {
        if self.0.back().is_none_or(|last| *last < (at, item)) {
            self.0.push_back((at, item));
        } else if let Err(place) = self.0.binary_search(&(at, item)) {
            self.0.insert(place, (at, item));
        }
    }

    /// Cancels a deadline. `at` must be the time it was set to.
    pub fn clear(&mut self, at: Time, item: T) {
        if self.0.front() == Some(&(at, item)) {
            self.0.pop_front();
        } else if let Ok(place) = self.0.binary_search(&(at, item)) {
            self.0.remove(place);
        }
    }

    /// The first deadline, which may have passed.
    pub fn next(&self) -> Option<Time> {
        self.0.front().map(|(at, _)| *at)
    }

    /// The first deadline after `now`.
    pub fn next_after(&self, now: Time) -> Option<Time> {
        self.0.iter().map(|(at, _)| *at).find(|at| *at > now)
    }

    /// Removes and returns the first item if it is due at `now`.
    pub fn pop(&mut self, now: Time) -> Option<T> {
        if self.next()? > now {
            return None;
        }
        self.0.pop_front().map(|(_, item)| item)
    }

    /// Iterates over all items in deadline order.
    pub fn iter(&self) -> impl Iterator<Item = (Time, T)> + '_ {
        self.0.iter().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadlines_are_sorted_regardless_of_insertion_order() {
        let mut deadlines = Deadlines::default();
        for (at, item) in [(5, 'b'), (7, 'a'), (5, 'a'), (6, 'c'), (5, 'a')] {
            deadlines.set(Time(at), item);
        }
        let all =
            |deadlines: &Deadlines<char>| deadlines.iter().map(|(at, item)| (at.0, item)).collect::<Vec<_>>();
        assert_eq!(all(&deadlines), [(5, 'a'), (5, 'b'), (6, 'c'), (7, 'a')]);
        assert_eq!((deadlines.next(), deadlines.next_after(Time(5))), (Some(Time(5)), Some(Time(6))));
        deadlines.clear(Time(6), 'c');
        deadlines.clear(Time(5), 'a');
        deadlines.clear(Time(5), 'c');
        assert_eq!(all(&deadlines), [(5, 'b'), (7, 'a')]);
        assert_eq!(
            (deadlines.pop(Time(4)), deadlines.pop(Time(6)), deadlines.pop(Time(6))),
            (None, Some('b'), None)
        );
        assert_eq!(deadlines.next_after(Time(7)), None);
    }
}
