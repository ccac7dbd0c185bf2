//! Estimates the real time that the simulator needs for a scenario.

use crate::Scenario;

/// Rough wall time for one record from end to end, in ns.
const RECORD_COST: u128 = 10_000;
/// Rough wall time per idle simulated second, in ns.
const IDLE_COST: u128 = 100_000;

impl Scenario {
    /// Returns the rough wall time of one run, in ns.
    pub fn planned_work_ns(&self) -> u128 {
        self.planned_load() * RECORD_COST + u128::from(self.planned_end().0) / 1_000_000_000 * IDLE_COST
    }
}
