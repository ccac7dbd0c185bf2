//! The journal: one line of JSON per run, in order of seed. Everything else in the folder derives from it.

use std::fs::{File, TryLockError};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_impact::coverage::Reached;
use trial_reports::{Cost, ExpectationId, JunitCase, Reservation};
use trial_runner::spec::Build;
use trial_sorted::{SortedMap, SortedSet};
use trial_user_files::OutputFolder;

use super::alerts::RunAlerts;
use super::evidence::RunEvidence;
use super::plans::SeedPlan;
use super::real::RealFacts;
use super::results::RunResults;
use crate::error::{CampaignError, at};
use crate::{Breakdown, JobResult, RunFailure, migrate};

pub(super) const JOURNAL: &str = "runs.ndjson";

/// The part of a run's results that a campaign keeps.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(super) seed: u64,
    pub(super) plan: SeedPlan,
    /// The run's first failure, with a line of evidence.
    pub(crate) failure: Option<(RunFailure, String)>,
    /// The id of its expectation, of which `failure` stores only the sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) expectation: Option<ExpectationId>,
    /// The settings that are blamed for it.
    #[serde(default)]
    pub(super) settings: SortedSet<String>,
    pub(crate) facts: Facts,
    pub(super) junit: JunitCase,
    /// The build that made the run, unless it is the one in the folder's setup.
    #[serde(default, with = "super::stored::optional_build", skip_serializing_if = "Option::is_none")]
    pub(super) build: Option<Build>,
}

/// Figures of a run that came to a verdict.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Facts {
    pub(super) trace_hash: String,
    /// The number of faults before the first violation.
    pub(crate) faults: usize,
    pub(super) lost_records: u64,
    /// The first thing that clients missed or saw twice because a setting allows it.
    pub(super) allowed: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) reservations: Vec<Reservation>,
    /// The known causes that struck without failing the run.
    pub(crate) tolerated: Vec<String>,
    pub(super) reached: Reached,
    pub(super) alerts: Option<RunAlerts>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) costs: Vec<Cost>,
    #[serde(default)]
    pub(crate) evidence: RunEvidence,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) real: Option<RealFacts>,
    /// The reason why real brokers gave no verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) undecided: Option<String>,
    #[serde(flatten)]
    pub(super) results: RunResults,
}

impl Entry {
    pub(super) fn new(scenario: &str, seed: u64, mut plan: SeedPlan, answer: JobResult) -> Entry {
        let name = format!("seed {seed}");
        let failure = RunFailure::of(&answer).into_iter().next();
        let settings = failure.as_ref().map(|(failure, _)| failure.settings(&answer)).unwrap_or_default();

        let (junit, facts) = match answer {
            Ok(mut run) => {
                plan.settle = run.output.shortened_settle;
                // An aimed run has a longer load, and so other results.
                let results =
                    if plan.aim.is_none() { super::results::of_run(&run.record) } else { RunResults::new() };
                // One example per property keeps the JUnit file of a thousand failures readable.
                let mut seen = SortedSet::new();
                run.record.violations.retain(|v| !v.expected && seen.insert(v.property.clone()));
                (JunitCase::ended(name, &run.record), Facts::new(*run, results))
            }
            Err(why @ Breakdown::Undecided(..)) => (
                JunitCase::inconclusive(scenario.to_owned(), name, 0, vec![why.to_string()]),
                Facts { undecided: Some(why.to_string()), ..Facts::default() },
            ),
            Err(why) => (
                JunitCase::aborted(name, scenario, &plan.variant.to_string(), &why.to_string()),
                Facts::default(),
            ),
        };
        let expectation = match &failure {
            Some((RunFailure::Expectation(unmet), _)) => Some(unmet.id.clone()),
            _ => None,
        };
        Entry { seed, plan, failure, expectation, settings, facts, junit, build: None }
    }

    /// Reads a line of the journal, unless it is torn.
    fn read(line: &str) -> Option<Entry> {
        let mut entry: Entry = serde_json::from_str(line).ok()?;
        migrate::entry(&mut entry);

        if let Some((RunFailure::Expectation(unmet), _)) = &mut entry.failure
            && let Some(id) = &entry.expectation
        {
            unmet.id = id.clone();
        }
        Some(entry)
    }
}

impl Facts {
    fn new(crate::Completed { record, output }: crate::Completed, results: RunResults) -> Facts {
        let failed_at = record.violations.first().map_or(u64::MAX, |violation| violation.at_ns);
        let evidence = RunEvidence::of(&record);
        let costs = super::rehearsal::costs_of(&record);
        let tolerated = record.causes.into_iter().filter(|cause| cause.allowed || cause.violations == 0);
        Facts {
            trace_hash: record.trace_hash,
            faults: record.timeline.faults.iter().filter(|fault| fault.from_ns <= failed_at).count(),
            lost_records: record.lost_records,
            allowed: record.notes.into_iter().next().map(|note| note.what),
            reservations: record.reservations,
            tolerated: tolerated.map(|cause| cause.name).collect(),
            reached: output.reached,
            alerts: record.alerts.as_ref().map(RunAlerts::new),
            costs,
            evidence,
            results,
            real: record.real.as_ref().map(RealFacts::of),
            undecided: None,
        }
    }
}

/// Appends to a journal, and keeps other campaigns out of its folder.
pub(super) struct Journal {
    path: PathBuf,
    file: File,
}

impl Journal {
    pub(super) fn lock(folder: &Path) -> Result<Journal, CampaignError> {
        let path = OutputFolder::at(folder).reserve(JOURNAL)?;
        let file = File::options().create(true).append(true).open(&path).map_err(at(&path))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => Err(CampaignError::Busy(folder.to_owned())),
            // Some network file systems have no locks.
            Ok(()) | Err(TryLockError::Error(_)) => Ok(Journal { path, file }),
        }
    }

    pub(super) fn truncate(&mut self, length: u64) -> Result<(), CampaignError> {
        self.file.set_len(length).map_err(at(&self.path))
    }

    /// Puts the entries in order of seed. The file is replaced in one step, since it may be their only copy, so this
    /// must be the last change.
    pub(super) fn sort(&mut self, folder: &Path) -> Result<(), CampaignError> {
        let mut reader = Reader::open(folder)?;
        let mut lines = SortedMap::new();
        while let Some(entry) = reader.read()? {
            lines.insert(entry.seed, line_of(&entry));
        }

        let write =
            &mut |out: &mut dyn Write| lines.values().try_for_each(|line| out.write_all(line.as_bytes()));
        trial_user_files::named::replace(&self.path, write).map_err(at(&self.path))
    }

    pub(super) fn append(&mut self, entry: &Entry) -> Result<(), CampaignError> {
        self.file.write_all(line_of(entry).as_bytes()).map_err(at(&self.path))
    }
}

impl Drop for Journal {
    /// Closing the file is not enough: a process that another thread is just starting holds a copy until its `exec`.
    fn drop(&mut self) {
        self.file.unlock().ok();
    }
}

/// Reads a journal up to its end or the first torn line.
pub(super) struct Reader {
    path: PathBuf,
    input: BufReader<File>,
    /// The length of the entries read so far, in bytes.
    pub(super) offset: u64,
}

impl Reader {
    pub(super) fn open(folder: &Path) -> Result<Reader, CampaignError> {
        let path = folder.join(JOURNAL);
        let input = BufReader::new(File::open(&path).map_err(at(&path))?);
        Ok(Reader { path, input, offset: 0 })
    }

    pub(super) fn read(&mut self) -> Result<Option<Entry>, CampaignError> {
        let mut line = Vec::new();
        self.input.read_until(b'\n', &mut line).map_err(at(&self.path))?;
        let whole = str::from_utf8(&line).ok().filter(|line| line.ends_with('\n'));
        Ok(whole.and_then(Entry::read).inspect(|_| self.offset += line.len() as u64))
    }
}

fn line_of(entry: &Entry) -> String {
    serde_json::to_string(entry).expect("an entry is plain data") + "\n"
}

#[cfg(test)]
mod tests {
    use trial_reports::{Demand, NamedExpectation};

    use super::*;

    #[test]
    fn a_failure_that_is_read_back_keeps_its_meaning() {
        let unmet = NamedExpectation { id: Demand::NoLoss.id(), what: "any words".to_owned() };
        let mut entry = Entry::new("shop", 1, SeedPlan::default(), Err(Breakdown::Died(String::new())));
        entry.expectation = Some(unmet.id.clone());
        entry.failure = Some((RunFailure::Expectation(unmet), String::new()));

        let (failure, _) = Entry::read(&line_of(&entry)).unwrap().failure.unwrap();
        assert_eq!(failure.in_words(), "acknowledged records were lost");
    }
}
