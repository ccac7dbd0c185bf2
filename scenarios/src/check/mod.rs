//! Validates a scenario that has been read. Each table reports all of its problems, with a fix.

mod names;

use toml::Spanned;
use trial_service::Problem;

use crate::Scenario;
use crate::tables::cluster::NODES_MAX;
use crate::tables::workload::CLIENTS_MAX;

pub use names::{KnownNames, log_dirs};
pub(crate) use names::{is_coordinator_topic, unknown_topic};

/// A validation error, located by searching the source for `needle` from offset `from`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CheckError {
    pub from: usize,
    pub needle: String,
    pub what: String,
}

impl From<Problem> for CheckError {
    fn from(Problem { from, key, what }: Problem) -> CheckError {
        CheckError { from, needle: key, what }
    }
}

/// The errors found so far.
#[derive(Default)]
pub(crate) struct Problems {
    /// The offset of the entry being checked.
    pub from: usize,
    errors: Vec<CheckError>,
}

impl Problems {
    pub fn add(&mut self, needle: &str, what: String) {
        self.errors.push(CheckError { from: self.from, needle: needle.to_owned(), what });
    }

    pub fn extend(&mut self, errors: impl IntoIterator<Item = (impl AsRef<str>, String)>) {
        self.extend_about("", errors);
    }

    /// Adds errors whose messages start with `subject`.
    pub fn extend_about(
        &mut self,
        subject: &str,
        errors: impl IntoIterator<Item = (impl AsRef<str>, String)>,
    ) {
        for (needle, what) in errors {
            self.add(needle.as_ref(), format!("{subject}{what}"));
        }
    }

    /// Checks each entry of a list, and locates its errors within it.
    pub fn of_each<'a, T>(
        &mut self,
        entries: &'a [Spanned<T>],
        mut check: impl FnMut(usize, &'a T, &mut Problems),
    ) {
        for (index, entry) in entries.iter().enumerate() {
            self.from = entry.span().start;
            check(index, entry.get_ref(), self);
        }
        self.from = 0;
    }
}

impl Scenario {
    /// Returns the problems of the selected variant.
    pub(crate) fn check(&self) -> Vec<CheckError> {
        let mut problems = Problems::default();
        self.check_header(&mut problems);
        self.check_cluster(&mut problems);
        self.check_variants(&mut problems);
        self.check_topics(&mut problems);
        self.check_acls(&mut problems);
        problems.of_each(&self.workloads, |index, workload, problems| {
            self.check_workload(index, workload, problems)
        });
        if self.hosts_are_known() {
            problems.of_each(&self.topics, |_, topic, problems| self.check_assignments(topic, problems));
            problems.of_each(&self.admin, |_, step, problems| {
                problems.extend_about("admin: ", step.misfits(self))
            });
            self.check_faults(&mut problems);
        }
        for service in &self.services {
            problems.errors.extend(service.deployment.check(self).into_iter().map(CheckError::from));
        }
        self.check_expect(&mut problems);
        self.check_nemesis(&mut problems);
        problems.errors
    }

    /// Returns true if the numbers of hosts are valid, so that references to hosts can be checked.
    pub(crate) fn hosts_are_known(&self) -> bool {
        (1..=NODES_MAX).contains(&self.cluster.nodes)
            && self.cluster.wrong_quorum().is_none()
            && self.workloads.iter().all(|workload| (1..=CLIENTS_MAX).contains(&workload.get_ref().clients()))
    }
}

#[cfg(test)]
mod tests;
