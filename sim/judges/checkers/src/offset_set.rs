//! A set of offsets that mostly follow each other.

use trial_node::Offset;
use trial_sorted::SortedMap;

/// The end of each run of offsets, by its start.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetSet(SortedMap<Offset, Offset>);

impl OffsetSet {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    pub(crate) fn contains(&self, offset: &Offset) -> bool {
        !self.is_empty() && self.0.range(..=*offset).next_back().is_some_and(|(_, end)| offset < end)
    }

    pub(crate) fn insert(&mut self, offset: Offset) {
        let end = self.0.remove(&(offset + 1)).unwrap_or(offset + 1);
        match self.0.range_mut(..=offset).next_back() {
            Some((_, known)) if *known >= offset => *known = end.max(*known),
            _ => _ = self.0.insert(offset, end),
        }
    }

    pub(crate) fn extend(&mut self, offsets: impl IntoIterator<Item = Offset>) {
        for offset in offsets {
            self.insert(offset);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_offsets_take_one_entry() {
        let mut set = OffsetSet::default();
        set.extend([4, 2, 8, 3, 1, 3, 5, 1].map(Offset));
        assert_eq!(Vec::from_iter((0..10).filter(|it| set.contains(&Offset(*it)))), [1, 2, 3, 4, 5, 8]);
        assert_eq!(set.0.len(), 2);
    }
}
