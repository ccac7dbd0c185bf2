//! Measures how much of a wait a design has to answer for.

use trial_sorted::Sort;

/// The faults of a run. Periods are (from, to), in ns.
#[derive(Clone, Debug, Default)]
pub struct Disturbances {
    /// The periods that restart the clock. A client cannot work while its own fault lasts, so that is the whole
    /// fault. A design must get on without a failed server, so there it is only the first instant.
    pub restarts: Vec<(u64, u64)>,
    /// The periods in which servers were down that the design must survive.
    pub downtimes: Vec<(u64, u64)>,
    /// The time by which writes must go on without those servers, in ns.
    pub failover_max_ns: u64,
}

impl Disturbances {
    /// Returns the longest part of any wait that follows a fault, up to the next one.
    pub(crate) fn recovery_ns(&self, waits: &[(u64, u64)]) -> u64 {
        let mut restarts = self.restarts.clone();
        restarts.stable_sort();

        let mut calm = Vec::new();
        let mut since = 0;
        for (index, (_, end)) in restarts.iter().enumerate() {
            since = since.max(*end);
            calm.push((since, restarts.get(index + 1).map_or(u64::MAX, |(next, _)| *next)));
        }
        longest_overlap(waits, &calm)
    }

    /// Returns the time for which a writer stood still while servers were down, if no failover takes that long.
    pub(crate) fn standstill_ns(&self, waits: &[(u64, u64)]) -> Option<u64> {
        let longest = longest_overlap(waits, &self.downtimes).min(self.recovery_ns(waits));
        (longest > self.failover_max_ns).then_some(longest)
    }
}

fn longest_overlap(waits: &[(u64, u64)], periods: &[(u64, u64)]) -> u64 {
    let overlaps = waits.iter().flat_map(|&(from, to)| {
        periods.iter().map(move |&(start, end)| to.min(end).saturating_sub(from.max(start)))
    });
    overlaps.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_restarts_the_clock() {
        let faults = Disturbances { restarts: vec![(50, 70), (40, 40), (60, 60)], ..Disturbances::default() };

        assert_eq!(faults.recovery_ns(&[(0, 39)]), 0);
        assert_eq!(faults.recovery_ns(&[(0, 75)]), 10);
        assert_eq!(faults.recovery_ns(&[(0, 100)]), 30);
    }
}
