//! Collects property violations and their evidence.

use std::collections::BTreeMap;

use trial_node::Time;

/// A violation of a property.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Violation {
    /// The property's name.
    pub property: &'static str,
    /// The time it was detected.
    pub at: Time,
    /// The supporting facts, one per line.
    pub evidence: Vec<String>,
}

impl Violation {
    /// The number of violations kept per property. Further ones are only counted.
    pub const MAX_PER_PROPERTY: u64 = 5;
}

/// Collects violations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    property: &'static str,
    violations: Vec<Violation>,
    counts: BTreeMap<&'static str, u64>,
}

impl Findings {
    /// Attributes subsequent reports to `property`.
    pub(crate) fn of(&mut self, property: &'static str) {
        self.property = property;
    }

    pub(crate) fn report(&mut self, at: Time, evidence: Vec<String>) {
        let count = self.counts.entry(self.property).or_default();
        *count += 1;
        if *count <= Violation::MAX_PER_PROPERTY {
            self.violations.push(Violation { property: self.property, at, evidence });
        }
    }

    pub(crate) fn violations(&self) -> &[Violation] {
        &self.violations
    }

    pub(crate) fn counts(&self) -> &BTreeMap<&'static str, u64> {
        &self.counts
    }
}
