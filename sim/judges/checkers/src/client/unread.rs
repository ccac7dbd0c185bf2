//! Tracks a partition's records that are acknowledged but not yet read.

use std::collections::VecDeque;
use std::ops::Range;

use trial_node::{Offset, RecordId};

/// A sorted map from unread offsets to the record last acknowledged there.
///
/// Acks and reads both arrive roughly in offset order, so most inserts are at the back and most removals at
/// the front. A record that is never read blocks the front. Entries behind it are therefore only marked as
/// read, and purged once they make up half the queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unread {
    entries: VecDeque<(Offset, Option<RecordId>)>,
    /// Number of entries marked as read.
    read: usize,
}

impl Unread {
    pub(crate) fn insert(&mut self, offset: Offset, id: RecordId) {
        if self.entries.back().is_none_or(|(last, _)| *last < offset) {
            return self.entries.push_back((offset, Some(id)));
        }
        match self.place(offset) {
            Ok(place) => self.read -= usize::from(self.entries[place].1.replace(id).is_none()),
            Err(place) => self.entries.insert(place, (offset, Some(id))),
        }
    }

    pub(crate) fn remove(&mut self, offset: Offset) {
        let Some((first, _)) = self.entries.front() else { return };
        if *first == offset {
            self.entries.pop_front();
            while let Some((_, None)) = self.entries.front() {
                self.entries.pop_front();
                self.read -= 1;
            }
        } else if let Ok(place) = self.place(offset) {
            self.read += usize::from(self.entries[place].1.take().is_some());
            if self.read > self.entries.len() / 2 {
                self.entries.retain(|(_, id)| id.is_some());
                self.read = 0;
            }
        }
    }

    pub(crate) fn range(&self, offsets: Range<Offset>) -> impl Iterator<Item = (Offset, RecordId)> {
        let first = self.entries.partition_point(|(offset, _)| *offset < offsets.start);
        let entries = self.entries.range(first..).take_while(move |(offset, _)| *offset < offsets.end);
        entries.filter_map(|(offset, id)| Some((*offset, (*id)?)))
    }

    fn place(&self, offset: Offset) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&offset, |(offset, _)| *offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_sorted_by_offset() {
        let mut unread = Unread::default();
        let id = |sequence| RecordId { producer: 0, sequence };
        for offset in [3, 7, 5, 9, 1] {
            unread.insert(Offset(offset), id(offset as u64));
        }
        unread.insert(Offset(5), id(50));
        let offsets = |unread: &Unread| unread.range(Offset(2)..Offset(9)).collect::<Vec<_>>();
        assert_eq!(offsets(&unread), [(Offset(3), id(3)), (Offset(5), id(50)), (Offset(7), id(7))]);
        for offset in [1, 2, 5, 9] {
            unread.remove(Offset(offset));
        }
        assert_eq!(unread.range(Offset(0)..Offset(10)).count(), 2);
        assert_eq!(offsets(&unread), [(Offset(3), id(3)), (Offset(7), id(7))]);
    }

    #[test]
    fn behaves_like_a_map() {
        let mut rng = trial_node::Rng::named(1, "unread");
        let mut unread = Unread::default();
        let mut map = trial_sorted::SortedMap::new();
        for sequence in 0..5_000 {
            let offset = Offset(rng.below(60) as i64);
            if rng.chance(2, 5) {
                let id = RecordId { producer: 0, sequence };
                unread.insert(offset, id);
                map.insert(offset, id);
            } else {
                unread.remove(offset);
                map.remove(&offset);
            }
            let all = unread.range(Offset(0)..Offset(60));
            assert!(all.eq(map.iter().map(|(offset, id)| (*offset, *id))));
            let marked = unread.entries.iter().filter(|(_, id)| id.is_none()).count();
            assert_eq!(marked, unread.read);
            assert!(unread.entries.front().is_none_or(|(_, id)| id.is_some()));
        }
    }
}
