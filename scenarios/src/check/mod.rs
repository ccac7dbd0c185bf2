//! Validates a scenario that has been read. Each table reports all of its problems, with a fix.

mod names;

use std::cell::LazyCell;

use toml::Spanned;
use trial_service_api::Problem;

use crate::Scenario;
use crate::admin::Subjects;
use crate::services::DeployError;
use crate::tables::cluster::NODES_MAX;
use crate::tables::workload::CLIENTS_MAX;

pub use names::{KnownNames, log_dirs};
pub(crate) use names::{is_coordinator_topic, unknown_topic};

/// A mistake within one entry or table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mistake {
    /// The text to search for, to find its line.
    pub needle: String,
    /// The mistake and its fix.
    pub what: String,
    pub(crate) basis: Option<Basis>,
}

/// The other part of a file on which a complaint rests. If that part could not be read, the complaint may only
/// follow from that, and is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Basis {
    LoadLength,
    NodeCount,
    PartitionCount,
    Placement,
    Topics,
    Clients,
    Groups,
    /// Any field of the same entry.
    OwnEntry,
}

impl Mistake {
    pub(crate) fn based_on(basis: Basis, needle: impl Into<String>, what: String) -> Mistake {
        Mistake { needle: needle.into(), what, basis: Some(basis) }
    }
}

impl<Needle: Into<String>> From<(Needle, String)> for Mistake {
    fn from((needle, what): (Needle, String)) -> Mistake {
        Mistake { needle: needle.into(), what, basis: None }
    }
}

/// A mistake, and the offset in the source from which to search for it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CheckError {
    pub from: usize,
    pub mistake: Mistake,
}

impl From<Problem> for CheckError {
    fn from(Problem { from, key, what }: Problem) -> CheckError {
        CheckError { from, mistake: (key, what).into() }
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
        self.extend([(needle, what)]);
    }

    pub fn add_based_on(&mut self, basis: Basis, needle: &str, what: String) {
        self.extend([Mistake::based_on(basis, needle, what)]);
    }

    pub fn extend(&mut self, errors: impl IntoIterator<Item = impl Into<Mistake>>) {
        self.extend_about("", errors);
    }

    /// Adds errors whose messages start with `subject`.
    pub fn extend_about(&mut self, subject: &str, errors: impl IntoIterator<Item = impl Into<Mistake>>) {
        for mut mistake in errors.into_iter().map(Into::<Mistake>::into) {
            mistake.what.insert_str(0, subject);
            self.errors.push(CheckError { from: self.from, mistake });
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
    /// Returns the problems of the selected variant, apart from those of [`Scenario::check_brokers`].
    pub(crate) fn check(&self) -> Vec<CheckError> {
        let mut problems = Problems::default();
        self.check_header(&mut problems);
        self.check_survive(&mut problems);
        self.check_variants(&mut problems);
        self.check_topics(&mut problems);
        self.check_entries(&mut problems);
        self.check_services(&[], &mut problems);
        self.check_expect(&mut problems);
        self.check_lag_bounds(&mut problems);
        self.check_nemesis(&mut problems);
        problems.errors
    }

    /// Like [`Scenario::check`] when a service is missing. It skips the tables about the run as a whole, and unless the
    /// failure is contained, also the entries that could use the service.
    pub(crate) fn check_without_service(&self, failed: &[DeployError]) -> Vec<CheckError> {
        let mut problems = Problems::default();
        self.check_header(&mut problems);
        self.check_topics(&mut problems);
        if failed.iter().all(|it| it.is_contained) {
            self.check_entries(&mut problems);

            // A service's checks may ask for a later one, as a connector's ask for its database.
            let tables = Vec::from_iter(self.known_services.manifests().map(|it| it.table));
            let last = tables.iter().rposition(|table| failed.iter().any(|it| it.table == *table));
            self.check_services(&tables[..last.unwrap_or(0)], &mut problems);
        }
        problems.errors
    }

    /// Checks the clients, the faults and the admin steps.
    fn check_entries(&self, problems: &mut Problems) {
        self.check_acls(problems);
        self.check_workloads(problems);
        self.check_share_groups(problems);
        self.check_regions(problems);
        if self.hosts_are_known() {
            problems.of_each(&self.topics, |_, topic, problems| self.check_assignments(topic, problems));
            let subjects = LazyCell::new(|| Subjects::of(self));
            problems.of_each(&self.admin, |_, step, problems| {
                problems.extend_about("admin: ", step.misfits(&subjects))
            });
            self.check_faults(problems);
            self.check_node_configs(problems);
            self.check_observed(problems);
            self.check_symptoms(problems);
        }
    }

    fn check_services(&self, skipped: &[&str], problems: &mut Problems) {
        for service in self.services.iter().filter(|it| !skipped.contains(&it.manifest.table)) {
            // A service's own checks know better where a wrong name stands.
            let own = service.deployment.check(self);
            let found = if own.is_empty() { Vec::from_iter(self.taken_host(service)) } else { own };
            problems.errors.extend(found.into_iter().map(CheckError::from));
        }
    }

    /// Returns the problems of `[cluster]`, which are the same in every variant.
    pub(crate) fn check_brokers(&self) -> Vec<CheckError> {
        let mut problems = Problems::default();
        self.check_cluster(&mut problems);
        problems.errors
    }

    /// Returns the problems of the `[[app]]` as the file has it, before flags change it.
    pub(crate) fn check_written_app(&self) -> Vec<CheckError> {
        let mut problems = Problems::default();
        self.check_apps(&mut problems);
        problems.errors
    }

    /// Returns true if the numbers of hosts are valid, so that references to hosts can be checked.
    pub(crate) fn hosts_are_known(&self) -> bool {
        self.each_cluster().all(|it| {
            (1..=NODES_MAX).contains(&it.cluster.nodes)
                && it.cluster.wrong_quorum().is_none()
                && it
                    .workloads
                    .iter()
                    .all(|workload| (1..=CLIENTS_MAX).contains(&workload.get_ref().clients()))
        })
    }
}

#[cfg(test)]
mod tests;
