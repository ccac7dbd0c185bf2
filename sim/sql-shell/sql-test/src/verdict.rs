//! The result of a test.

use crate::Plan;

/// All that the runs of one test have shown.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The reasons why it is red; none if it passes.
    pub failures: Vec<Failure>,
    /// Facts that are no failure, and checks that were left out.
    pub notes: Vec<String>,
    /// The session's warnings in the reference run.
    pub warnings: Vec<String>,
    /// True if it ended with the expected kind of error, in other words than ksqlDB's.
    pub has_other_message: bool,
    /// The number of runs on several partitions that were compared with the reference.
    pub partitioned_runs: u64,
    /// The number of faults that struck in the runs that were compared with it.
    pub faults_struck: u64,
}

/// A reason why a test is red.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The finding.
    pub kind: FailureKind,
    /// The same for people, in one line.
    pub headline: String,
    /// The evidence. Its first line names the place.
    pub lines: Vec<String>,
    /// The least that shows it again.
    pub repeat: Plan,
}

/// The findings that make a test red.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// It fails on one partition and without faults.
    Wrong,
    /// It checks nothing.
    NoAssertion,
    /// Its rows differ on several partitions, and not in the same run on one.
    Partitions,
    /// Its rows differ even on one partition and without faults, if the timing changes.
    Timing,
    /// Its rows differ under faults, and not in the same run without them.
    Faults,
    /// A run could not be completed.
    Unfinished,
}

impl FailureKind {
    /// Returns its name in JUnit files.
    pub fn name(self) -> &'static str {
        match self {
            FailureKind::Wrong => "wrong",
            FailureKind::NoAssertion => "no-assertion",
            FailureKind::Partitions => "depends-on-partitions",
            FailureKind::Timing => "depends-on-timing",
            FailureKind::Faults => "depends-on-faults",
            FailureKind::Unfinished => "unfinished",
        }
    }
}
