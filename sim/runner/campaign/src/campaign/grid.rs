//! Counts a campaign's runs by kind of fault and result, for the picture on its page.

use trial_sorted::SortedMap;

use super::journal::Entry;

/// The most seeds that a row keeps for each result.
pub(super) const SEEDS_MAX: usize = 120;

/// How a run ended, gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    /// It is in the summary's group with this index.
    Failed(usize),
    Undecided,
    /// Only a known bug of Kafka broke the guarantee.
    KafkaBug,
    AllowedLoss,
    Passed,
}

/// The runs of a row that ended in one way.
#[derive(Debug, Default)]
pub(super) struct Cell {
    pub runs: u64,
    /// The first runs.
    pub seeds: Vec<Seeds>,
}

/// The two numbers of a run. They differ if it varies an earlier run, or is one of several that share a seed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seeds {
    /// The campaign's seed, which has chosen the fault schedule.
    pub schedule: u64,
    /// The `--seed` of its command.
    pub run: u64,
}

/// The runs that had one kind of fault.
#[derive(Debug, Default)]
pub(super) struct Row(pub SortedMap<Outcome, Cell>);

/// All runs. It is rebuilt from the journal, and its size does not grow with their number.
#[derive(Debug, Default)]
pub(super) struct Grid {
    pub all: Row,
    /// The runs with targeted faults, in the order of their seeds.
    pub targeted: Vec<(String, Row)>,
    /// The other runs, by the key of each kind of fault that they had.
    pub by_kind: SortedMap<String, Row>,
    pub without_faults: Row,
    /// The runs that broke down, and those of releases that did not keep the kinds.
    pub unknown: Row,
}

impl Grid {
    /// Counts a run. `group` is the index of its group of failures, if it failed.
    pub fn add(&mut self, entry: &Entry, group: Option<usize>) {
        let facts = &entry.facts;
        let outcome = match group {
            Some(index) => Outcome::Failed(index),
            None if facts.undecided.is_some() => Outcome::Undecided,
            None if facts.evidence.has_kafka_bugs() => Outcome::KafkaBug,
            None if facts.lost_records > 0 => Outcome::AllowedLoss,
            None => Outcome::Passed,
        };
        let add = |row: &mut Row| row.add(outcome, Seeds { schedule: entry.seed, run: entry.plan.seed });
        add(&mut self.all);

        let has_verdict = facts.undecided.is_none()
            && entry.failure.as_ref().is_none_or(|(failure, _)| failure.has_verdict());
        if let Some(aim) = &entry.plan.aim {
            add(self.targeted_row(&aim.name));
        } else if !facts.evidence.fault_kinds.is_empty() {
            for kind in &facts.evidence.fault_kinds {
                add(self.by_kind.entry(kind.clone()).or_default());
            }
        } else if has_verdict && facts.faults == 0 {
            add(&mut self.without_faults);
        } else {
            add(&mut self.unknown);
        }
    }

    fn targeted_row(&mut self, name: &str) -> &mut Row {
        let index = self.targeted.iter().position(|(known, _)| known == name).unwrap_or_else(|| {
            self.targeted.push((name.to_owned(), Row::default()));
            self.targeted.len() - 1
        });
        &mut self.targeted[index].1
    }
}

impl Row {
    fn add(&mut self, outcome: Outcome, seeds: Seeds) {
        let cell = self.0.entry(outcome).or_default();
        cell.runs += 1;
        if cell.seeds.len() < SEEDS_MAX {
            cell.seeds.push(seeds);
        }
    }

    pub fn runs(&self) -> u64 {
        self.0.values().map(|cell| cell.runs).sum()
    }

    pub fn failed(&self) -> u64 {
        let failed = self.0.iter().filter(|(outcome, _)| matches!(outcome, Outcome::Failed(_)));
        failed.map(|(_, cell)| cell.runs).sum()
    }
}
