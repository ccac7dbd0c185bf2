//! The results of repeating a run with one thing changed: proved causes, and fixes.

use serde::{Deserialize, Serialize};
use trial_node::DecisionEffect;
use trial_sorted::Sort;

use crate::SettingEdit;

/// A change to a run, as the values of the flags that make it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct RunEdit {
    /// The values of `--set`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub set: Vec<SettingEdit>,
    /// The values of `--without-fault`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_faults: Vec<usize>,
    /// The values of `--fix-bugs`.
    #[serde(rename = "mend", skip_serializing_if = "Vec::is_empty")]
    pub fix_bugs: Vec<String>,
}

/// A setting that decided what a broker or client did, or how long it waited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct DecidedSetting {
    /// Kafka's name.
    pub name: String,
    /// The value in force.
    pub value: String,
    /// A value that would have led to the opposite decision.
    pub other: String,
    /// The decision.
    pub effect: DecisionEffect,
    /// The hosts of the clients that have it; empty for a setting of brokers or topics.
    pub clients: Vec<String>,
}

/// The part of a chain's first sentence that blames one thing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Blame {
    /// A `key=value`, a client's host, a record's `PRODUCER:NUMBER` or a Kafka bug; null for something that
    /// no change takes away.
    pub suspect: Option<String>,
    /// A clause that can follow `because`.
    pub clause: String,
}

/// The outcome of testing the suspects for one harm.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Proof {
    /// The suspects without which the harm goes or clearly shrinks.
    pub causes: Vec<ProvedCause>,
    /// Sentences on the suspects that were neither proved nor ruled out.
    pub guesses: Vec<String>,
    /// The suspects that the recording pointed to, although the harm stays without them.
    pub ruled_out: Vec<String>,
    /// The faults and steps that came after the harm had begun. All runs of the proof were made without them.
    pub left_out: Vec<String>,
}

/// Something without which a harm goes or clearly shrinks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ProvedCause {
    /// The kind of thing that it is.
    pub kind: SuspectKind,
    /// A `key=value`, the number of a fault, step or workload, a record's id, or a Kafka bug.
    pub name: String,
    /// Its part in the harm.
    pub role: CauseRole,
    /// The time at which it first came into play, in ns of simulated time. Settings have none.
    pub at_ns: Option<u64>,
    /// The whole change that took the harm away, including the proof's `left_out`. If `role` is `enough`, it
    /// undoes all causes with that role.
    pub undone_by: RunEdit,
    /// A sentence with that change and the runs that were made.
    pub evidence: String,
}

/// The kinds of things that can be causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SuspectKind {
    /// An injected fault.
    Fault,
    /// An `[[admin]]` step.
    Step,
    /// A config, or a field of the scenario.
    Setting,
    /// The clients of a workload, or their behavior.
    Client,
    /// A single record.
    Record,
    /// A known bug or flaw of Apache Kafka.
    Kafka,
}

/// The part of a cause in a harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CauseRole {
    /// The harm goes without it. Several such causes did the harm only together.
    Needed,
    /// It is enough, but so is something else: the harm goes only without both.
    Enough,
    /// The harm is at most half as large without it, or a wait is at least a fifth shorter.
    Worsened,
    /// It acted after the harm had begun, and accounts for at least a fifth of its length.
    Prolonged,
}

/// A fix: a change that was tried and prevents a harm.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema), schemars(rename = "Cure"))]
pub struct Fix {
    /// A sentence with the change, its result and its cost.
    pub what: String,
    /// The change.
    pub edit: RunEdit,
    /// The number of runs in which it was tried. It worked in all of them.
    pub runs: u32,
    /// True if it buys availability with safety.
    pub trades_safety: bool,
    /// The command that tries it. The JSON form leaves it out, so that it does not depend on where files are.
    #[serde(skip)]
    pub command: Option<String>,
}

/// The work that went into the proofs and fixes of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ProofEffort {
    /// The number of times that the run was repeated.
    pub reruns: u32,
    /// The most reruns that were allowed.
    pub reruns_max: u32,
    /// The reason why the proof ended early; null if it did not.
    pub cut_short: Option<CutShort>,
}

/// The reasons for which a proof ends early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CutShort {
    /// The repetitions were used up.
    Limit,
    /// The user pressed Ctrl-C.
    Interrupted,
    /// The run is so large that it is only repeated on request.
    TooLarge,
    /// The run does not have the harm when it is repeated with its faults written out.
    NotRepeatable,
}

impl RunEdit {
    /// Describes a change of one setting.
    pub fn setting(key: &str, value: impl std::fmt::Display) -> RunEdit {
        RunEdit { set: vec![SettingEdit::new(key, value)], ..RunEdit::default() }
    }

    /// Returns both changes as one. If they set the same key, `other` wins.
    #[must_use]
    pub fn and(&self, other: &RunEdit) -> RunEdit {
        fn merged<T: Clone + PartialEq>(first: &[T], second: &[T]) -> Vec<T> {
            first.iter().filter(|it| !second.contains(it)).chain(second).cloned().collect()
        }

        let mut without_faults = merged(&self.without_faults, &other.without_faults);
        without_faults.stable_sort();
        RunEdit {
            set: merged(&self.set, &other.set),
            without_faults,
            fix_bugs: merged(&self.fix_bugs, &other.fix_bugs),
        }
    }

    /// Returns true if it sets this key, to whatever value.
    pub fn sets(&self, key: &str) -> bool {
        self.set.iter().any(|it| it.key == key)
    }

    /// Returns true if this change includes all of `other`.
    pub fn includes(&self, other: &RunEdit) -> bool {
        other.set.iter().all(|it| self.set.contains(it))
            && other.without_faults.iter().all(|it| self.without_faults.contains(it))
            && other.fix_bugs.iter().all(|it| self.fix_bugs.contains(it))
    }
}

impl SuspectKind {
    /// Returns true for something that happens at one time, unlike a property of the cluster or its load.
    pub fn is_event(self) -> bool {
        matches!(self, SuspectKind::Fault | SuspectKind::Step)
    }
}
