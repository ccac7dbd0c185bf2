//! Groups equal violations and counts them. A record keeps only a few examples of each group, so every output
//! takes its numbers from here.

use trial_sorted::Sort;
use trial_text::format::{count, moment};

use crate::{RunRecord, ViolationRecord};

/// The violations of one property that match the same known cause, or none.
#[derive(Clone, Debug)]
pub struct ViolationGroup<'a> {
    /// The one that was found first.
    pub first: &'a ViolationRecord,
    /// The other examples that the record has kept.
    pub others: Vec<&'a ViolationRecord>,
    /// Their number, including those that were not kept.
    pub count: u64,
}

impl<'a> ViolationGroup<'a> {
    /// Says when they were found: `at 25.061 s` or `50 times, first at 25.061 s`.
    pub fn when(&self) -> String {
        let at = moment(self.first.at_ns);
        if self.count == 1 {
            format!("at {at}")
        } else {
            format!("{} times, first at {at}", count(self.count))
        }
    }

    /// Names the property, the time and the known cause that they match.
    pub fn headline(&self) -> String {
        let cause = self.first.cause.as_ref().map(|name| format!("; matches the known cause {name}"));
        format!("{} {}{}", self.first.property, self.when(), cause.unwrap_or_default())
    }

    /// Returns one example of each symptom that the first does not have.
    pub fn other_symptoms(&self) -> Vec<&'a ViolationRecord> {
        let symptom = |violation: &ViolationRecord| violation.facts.pending.as_ref().map(|it| it.symptom);
        let mut seen = vec![symptom(self.first)];
        let mut examples = Vec::new();
        for other in &self.others {
            if !seen.contains(&symptom(other)) {
                seen.push(symptom(other));
                examples.push(*other);
            }
        }
        examples
    }
}

impl RunRecord {
    /// Groups the violations. Those that fail the run come first, and then the earliest.
    pub fn violation_groups(&self) -> Vec<ViolationGroup<'_>> {
        let mut groups: Vec<ViolationGroup<'_>> = Vec::new();
        for violation in &self.violations {
            let is_equal = |it: &ViolationRecord| {
                (&it.property, &it.cause, it.expected)
                    == (&violation.property, &violation.cause, violation.expected)
            };
            match groups.iter_mut().find(|group| is_equal(group.first)) {
                Some(group) => group.others.push(violation),
                None => groups.push(ViolationGroup { first: violation, others: Vec::new(), count: 0 }),
            }
        }

        for group in &mut groups {
            let ViolationRecord { property, cause, .. } = group.first;
            let total =
                self.violation_counts.iter().find(|it| it.property == *property && it.cause == *cause);
            let examples = group.others.len() as u64 + 1;
            group.count = total.map_or(examples, |total| total.count);
        }
        groups.stable_sort_by_key(|group| (group.first.expected, group.first.at_ns));
        groups
    }

    /// Returns the number of violations, including those that were not kept.
    pub fn violation_total(&self) -> u64 {
        self.violation_groups().iter().fold(0, |sum, group| sum.saturating_add(group.count))
    }
}
