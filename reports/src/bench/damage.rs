//! Counts the records that went wrong in a benchmark, or in the run that it was converted from.

use serde::Serialize;
use trial_sorted::SortedMap;
use trial_text::format::{counted, listed};

use super::figures::total;
use super::{BenchRecord, BenchRun, LoadResult};

/// The most errors or settings that a sentence names.
const NAMED_MAX: usize = 3;
/// The errors with which producers give up on a cluster that is merely too slow.
const OVERLOAD_ERRORS: [&str; 5] = [
    "REQUEST_TIMED_OUT",
    "NETWORK_EXCEPTION",
    "NOT_ENOUGH_REPLICAS",
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
    "basic.nack",
];

/// A number of records that went wrong in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Damage {
    /// Their fate, such as `lost`, `duplicated`, `unread` or `failed`.
    pub fate: String,
    /// Their number.
    pub records: u64,
    /// True if they are gone for good. The JSON form leaves it out.
    #[serde(skip)]
    pub is_loss: bool,
}

impl LoadResult {
    /// Stands in `failed` for the error of records that were sent with `acks=0` on a connection that the broker closed.
    pub const CLOSED_WITHOUT_ACKS: &str = "CONNECTION_CLOSED";

    /// Returns true if records failed for a reason that a lower rate would not remove.
    pub fn has_refused_records(&self) -> bool {
        self.failed.keys().any(|error| !OVERLOAD_ERRORS.contains(&error.as_str()))
    }
}

impl BenchRecord {
    /// Counts the failed records by error, except the timeouts of runs that only tried a rate or a setting.
    pub fn failed_records(&self) -> SortedMap<&str, u64> {
        let mut all = SortedMap::new();
        for (number, run) in self.runs.iter().enumerate() {
            let counts = |load: &&LoadResult| self.is_about(number) || load.has_refused_records();
            for (error, records) in run.loads.iter().filter(counts).flat_map(|load| &load.failed) {
                let sum: &mut u64 = all.entry(error.as_str()).or_default();
                *sum = sum.saturating_add(*records);
            }
        }
        all
    }

    /// Counts the records that consumers never read, in the run that the answer refers to.
    pub fn unread_records(&self) -> u64 {
        let unread = |run: &BenchRun| total(run.loads.iter().map(|load| load.unread));
        total(
            self.runs
                .iter()
                .enumerate()
                .filter(|(number, _)| self.is_about(*number))
                .map(|(_, run)| unread(run)),
        )
    }

    /// Opens the answer with the records that failed or were never read.
    pub fn lead_with_damage(&mut self) {
        let unread = self.unread_records();
        if unread > 0 {
            let records = counted(unread, "record");
            self.answer = format!(
                "The consumers never read {records}, although Trial waited for them. {}",
                self.answer
            );
        }

        let failed = self.failed_records();
        if failed.is_empty() {
            return;
        }
        let errors = listed(&Vec::from_iter(failed.keys().map(|error| (*error).to_owned())), NAMED_MAX);
        let records = counted(total(failed.into_values()), "record");

        let has_failed =
            |run: &&BenchRun| !run.varied.is_empty() && run.loads.iter().any(|load| !load.failed.is_empty());
        let settings =
            Vec::from_iter(super::pooled(&self.runs).iter().filter(has_failed).map(|run| run.name.clone()));
        let place = if settings.is_empty() {
            String::new()
        } else {
            format!(" under {}", listed(&settings, NAMED_MAX))
        };
        self.answer = format!("The producers gave up on {records}{place}, with {errors}. {}", self.answer);
    }

    /// Lists all damage, the gravest first.
    pub(crate) fn all_damage(&self) -> Vec<Damage> {
        let own = [("unread", self.unread_records()), ("failed", total(self.failed_records().into_values()))];
        let own = own.map(|(fate, records)| Damage { fate: fate.to_owned(), records, is_loss: false });
        self.damage.iter().cloned().chain(own).filter(|damage| damage.records > 0).collect()
    }

    fn is_about(&self, run: usize) -> bool {
        self.runs.len() == 1 || self.best == Some(run)
    }
}
