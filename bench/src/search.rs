//! Searches for the highest rate that a cluster can sustain.

use trial_workloads::Rate;

/// The search stops once it has narrowed the rate down to one part in this many.
const PRECISION: u64 = 20;
/// The lowest rate worth trying, in records per 1,000 seconds.
const LOWEST: u64 = 1_000;

/// A binary search over rates, in steps of one record per 1,000 seconds.
///
/// Call [`RateSearch::next`], run at that rate, and pass the result to [`RateSearch::tried`]. Repeat until `next`
/// returns `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateSearch {
    holds: Option<u64>,
    fails: u64,
    tried: bool,
    /// A rate to try before the search begins.
    guess: Option<u64>,
}

impl RateSearch {
    /// Starts a search below `ceiling`, the throughput of unthrottled producers.
    pub fn below(ceiling: Rate) -> RateSearch {
        let ceiling = ceiling.records_per_1000_s();
        // The ceiling itself may be sustainable.
        RateSearch { holds: None, fails: ceiling + ceiling / PRECISION, tried: false, guess: None }
    }

    /// Like [`RateSearch::below`], but tries the ceiling first. If that holds, no other run is needed.
    pub fn at(ceiling: Rate) -> RateSearch {
        let guess = Some(ceiling.records_per_1000_s()).filter(|guess| *guess >= LOWEST);
        RateSearch { guess, ..RateSearch::below(ceiling) }
    }

    /// Returns the next rate to try; `None` once the search has converged or no rate is sustainable.
    pub fn next(&self) -> Option<Rate> {
        let records = match self.holds {
            None if self.guess.is_some() => self.guess,
            None if self.fails <= LOWEST => None,
            // Most clusters sustain nearly their peak throughput. If not, keep halving.
            None if self.tried => Some((self.fails / 2).max(LOWEST)),
            None => Some((self.fails / 10 * 9).max(LOWEST)),
            Some(holds) if self.fails - holds <= (self.fails / PRECISION).max(1) => None,
            Some(holds) => Some(holds + (self.fails - holds) / 2),
        };
        records.map(Rate::per_1000_s)
    }

    /// Records whether `rate` was sustained.
    pub fn tried(&mut self, rate: Rate, held: bool) {
        let rate = rate.records_per_1000_s();
        // After a wrong guess, the search still begins just below it.
        let was_guess = self.guess.take().is_some();
        self.tried = !was_guess;
        if held {
            self.holds = self.holds.max(Some(rate));
            self.fails = self.fails.max(rate + 1);
        } else {
            self.fails = self.fails.min(rate);
        }
    }

    /// Moves the ceiling up by half, for a search that has ended without a rate that failed.
    pub fn raise_ceiling(&mut self) {
        self.fails += self.fails / 2;
    }

    /// Returns the lowest rate known to be too high.
    pub fn fails(&self) -> Rate {
        Rate::per_1000_s(self.fails)
    }

    /// Returns the highest rate sustained so far.
    pub fn found(&self) -> Option<Rate> {
        self.holds.map(Rate::per_1000_s)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn search(ceiling: u64, limit: u64) -> (Option<u64>, usize) {
        finish(RateSearch::below(Rate::per_1000_s(ceiling)), limit)
    }

    fn finish(mut search: RateSearch, limit: u64) -> (Option<u64>, usize) {
        let mut tries = 0;
        while let Some(rate) = search.next() {
            search.tried(rate, rate.records <= limit);
            tries += 1;
        }
        (search.found().map(Rate::records_per_1000_s), tries)
    }

    #[test]
    fn converges_quickly_when_the_ceiling_is_sustainable() {
        let (found, tries) = search(100_000_000, 100_000_000);
        assert!(found.is_some_and(|found| (95_000_000..=100_000_000).contains(&found)), "{found:?}");
        assert!(tries <= 4, "{tries}");
        assert_eq!(search(100_000_000, 0).0, None);
    }

    #[test]
    fn a_search_at_the_ceiling_ends_there_or_goes_on_just_below() {
        let search = RateSearch::at(Rate::per_1000_s(100_000));
        assert_eq!(finish(search, 100_000), (Some(100_000), 1));
        assert_eq!(finish(search, 96_000), (Some(95_000), 3));
    }

    proptest! {
        #[test]
        fn the_rate_found_holds_and_the_next_does_not(ceiling in 2_000u64..10_000_000_000, part in 1u64..=100, guesses: bool) {
            let limit = (ceiling * part / 100).max(LOWEST);
            let begin = if guesses { RateSearch::at } else { RateSearch::below };
            let (found, tries) = finish(begin(Rate::per_1000_s(ceiling)), limit);
            let found = found.expect("the lowest rate holds");
            prop_assert!(found <= limit);
            prop_assert!(found >= limit - limit / 8 || found >= limit - 1_000, "{} of {}", found, limit);
            prop_assert!(tries <= 20, "{}", tries);
        }
    }
}
