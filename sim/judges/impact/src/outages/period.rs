//! Periods of time, and sets of them.

use trial_node::{Span, Time};
use trial_sorted::Sort;

/// The time from `from` up to `to`, which is [`Time::MAX`] while the period lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Period {
    pub from: Time,
    pub to: Time,
}

impl Period {
    pub fn new(from: Time, to: Time) -> Period {
        Period { from, to }
    }

    pub fn length(self) -> Span {
        self.to.since(self.from)
    }

    /// Returns the common part, unless it is empty.
    pub fn overlap(self, other: Period) -> Option<Period> {
        let common = Period::new(self.from.max(other.from), self.to.min(other.to));
        (common.from < common.to).then_some(common)
    }

    /// Returns the shortest period that covers both.
    pub fn hull(self, other: Period) -> Period {
        Period::new(self.from.min(other.from), self.to.max(other.to))
    }

    /// Moves the start back by `span`.
    pub fn with_lead(self, span: Span) -> Period {
        Period::new(Time(self.from.0.saturating_sub(span.0)), self.to)
    }
}

/// Sorted periods that do not overlap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Periods(Vec<Period>);

impl Periods {
    /// Sorts `periods` and joins those that are at most `gap` apart.
    pub fn joined(mut periods: Vec<Period>, gap: Span) -> Periods {
        periods.stable_sort();
        periods.dedup_by(|next, kept| {
            let joins = next.from.since(kept.to) <= gap;
            if joins {
                *kept = kept.hull(*next);
            }
            joins
        });
        Periods(periods)
    }

    /// Starts or ends a period, unless the set is already in that state. Times must not go back.
    pub fn set(&mut self, at: Time, inside: bool) {
        match (self.0.last_mut().filter(|last| last.to == Time::MAX), inside) {
            (None, true) => self.0.push(Period::new(at, Time::MAX)),
            (Some(last), false) => last.to = at,
            _ => {}
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = Period> {
        self.0.iter().copied()
    }

    /// Returns the parts that lie within `window`.
    pub fn within(&self, window: Period) -> impl Iterator<Item = Period> {
        let first = self.0.partition_point(|period| period.to <= window.from);
        let near = self.0[first..].iter().take_while(move |period| period.from < window.to);
        near.filter_map(move |period| period.overlap(window))
    }

    /// Returns the parts of `window` that the set does not cover.
    pub fn gaps(&self, window: Period) -> Vec<Period> {
        let mut from = window.from;
        let covered = self.within(window).chain([Period::new(window.to, window.to)]);
        let gaps = covered.map(|next| Period::new(std::mem::replace(&mut from, next.to), next.from));
        gaps.filter(|gap| gap.from < gap.to).collect()
    }
}

impl FromIterator<Period> for Periods {
    fn from_iter<I: IntoIterator<Item = Period>>(periods: I) -> Periods {
        Periods::joined(periods.into_iter().collect(), Span::ZERO)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn periods(list: &[(u64, u64)]) -> Vec<Period> {
        list.iter().map(|(from, to)| Period::new(Time(*from), Time(*to))).collect()
    }

    #[test]
    fn a_set_splits_a_window_into_parts_and_gaps() {
        let set = Periods::joined(periods(&[(20, 30), (0, 9), (2, 3), (10, 12), (50, 60)]), Span(1));
        let window = Period::new(Time(5), Time(50));
        assert_eq!(set.within(window).collect::<Vec<_>>(), periods(&[(5, 12), (20, 30)]));
        assert_eq!(set.gaps(window), periods(&[(12, 20), (30, 50)]));
    }
}
