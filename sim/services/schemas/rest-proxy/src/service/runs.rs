//! A set of offsets, most of which follow one another.

use std::ops::Range;

use trial_sorted::SortedMap;

/// The end of each run, by its start. Runs neither overlap nor touch.
#[derive(Clone, Debug, Default)]
pub(super) struct Runs(SortedMap<i64, i64>);

impl Runs {
    pub fn insert(&mut self, Range { mut start, mut end }: Range<i64>) {
        while let Some((&from, &to)) = self.0.range(..=end).next_back().filter(|(_, to)| **to >= start) {
            self.0.remove(&from);
            (start, end) = (start.min(from), end.max(to));
        }
        self.0.insert(start, end);
    }

    pub fn contains(&self, offset: i64) -> bool {
        self.0.range(..=offset).next_back().is_some_and(|(_, end)| offset < *end)
    }

    /// Removes `first` and all later offsets.
    pub fn truncate(&mut self, first: i64) {
        self.0.retain(|start, end| {
            *end = first.min(*end);
            *start < first
        });
    }

    pub fn within(&self, bounds: Range<i64>) -> impl Iterator<Item = i64> {
        self.0.iter().flat_map(move |(start, end)| bounds.start.max(*start)..bounds.end.min(*end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_merge_and_are_cut() {
        let mut runs = Runs::default();
        for run in [6..8, 0..2, 3..4, 2..3, 10..12, 7..11] {
            runs.insert(run);
        }
        assert_eq!(runs.0, SortedMap::from([(0, 4), (6, 12)]));
        assert!(runs.contains(3) && !runs.contains(4));

        runs.truncate(8);
        assert_eq!(Vec::from_iter(runs.within(2..100)), [2, 3, 6, 7]);
    }
}
