//! The things that may have caused a harm, each with the changes that take it away.
//!
//! Faults, the operator's steps, the behavior of clients, bursts, single records and Kafka's known bugs are always
//! tried. So are the settings that the file sets or that took effect, and features that are half set up. The others are
//! tried only in these cases:
//!
//! - Retention and the size of the disks: a disk reached `disk_size`, or `disk_full` has a `capacity`.
//! - Internal topics with too few replicas: a partition lost its leader.
//! - The placement in zones: a whole zone failed, or several brokers crashed or were cut off at once.
//! - The bandwidth of network cards, disks and links: the load is at least a tenth of it.
//! - The costs of a `[machine]`: a broker was busy, or no other setting explains the harm. They never explain a loss.
//! - The replication throttle: it is lowered if a reassignment kept clients from working, and raised if it held a
//!   replica back.
//! - A workload's `stop` and a consumer's `start`: a group waited for its members. `stop` is also tried if no other
//!   setting explains the harm.
//! - A timer that takes a peer for dead and never ran out: no other setting explains the first problem, and no record
//!   was lost.
//! - The rate of a steady load: the symptom is a delay, on machines with a `type`, `cores` or `iops`.
//! - A table that came later than the stream that is joined with it: a query missed an expectation.
//!
//! A timeout that expired is listed after all other causes, and raising it comes last among the fixes. A safeguard that
//! keeps the records only by turning clients away for good is named as probable, and not as proved.

use trial_node::Time;
use trial_run_record::layout::capitalized;
use trial_run_record::{RunEdit, SuspectKind};
use trial_scenarios::{Scenario, Setting};

use crate::describe::when;

/// Something to test.
#[derive(Clone, Debug)]
pub(super) struct Suspect {
    pub(super) kind: SuspectKind,
    /// [`trial_run_record::ProvedCause::name`].
    pub(super) name: String,
    pub(super) aspect: Aspect,
    /// A noun phrase, such as `fault 2` or `acks=1`.
    pub(super) title: String,
    /// A clause that tells what it did.
    pub(super) clause: String,
    /// For a fault or a step, the same without its number.
    pub(super) deed: Option<String>,
    pub(super) at_ns: Option<u64>,
    pub(super) standing: Standing,
    /// True for one of Kafka's defaults that kept something waiting, and that the chain does not name.
    pub(super) is_mere_default: bool,
    /// The ways to take it away, the mildest first.
    pub(super) changes: Vec<Change>,
}

/// The reason to suspect something, strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Standing {
    /// The chain of events leads to it.
    Linked,
    /// It came before the harm, or decided something.
    Noted,
    /// It is part of the setup. It is named only if no setting stands higher.
    Present,
    /// A part of the run reads it, and that is all. It is tried only if nothing in the setup stands higher.
    Read,
    /// It is a broker's timer, and the harm is no wait. Outlasting one fault with such a timer hides the harm
    /// without removing its source, so it is named last.
    Incidental,
    /// It is no fault of the setup, but a change to it may help.
    Remedy,
}

/// A change to a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Change {
    pub(super) edit: RunEdit,
    pub(super) phrases: Vec<Phrase>,
    /// The clause on the suspect if this change proves it, where that says more than the suspect's own.
    pub(super) clause: Option<String>,
    /// Clauses on the costs that no run shows.
    pub(super) prices: Vec<&'static str>,
    pub(super) trades_safety: bool,
    /// True if it only raises a timeout or buys capacity. That outlasts the trouble without removing it, so the search goes on.
    pub(super) is_palliative: bool,
    /// True if it ends a trouble of its own, so that the fix of another may need it too.
    pub(super) is_repair: bool,
}

/// The words for one part of a change.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Phrase {
    Set(String),
    With(String),
    Without(String),
}

/// The part of a suspect's conduct that is suspected, where one name stands for several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aspect {
    Whole,
    Poison,
    /// The rebalance callback with this key.
    Callback(&'static str),
    LateTable,
    /// One of the two settings that a full poll has to fit. Together they are one mistake.
    Poll,
}

impl Suspect {
    /// Describes a suspect that has no time.
    pub(super) fn new(
        kind: SuspectKind,
        name: impl ToString,
        clause: String,
        standing: Standing,
        changes: Vec<Change>,
    ) -> Suspect {
        let name = name.to_string();
        Suspect {
            kind,
            title: name.clone(),
            name,
            aspect: Aspect::Whole,
            clause,
            deed: None,
            at_ns: None,
            standing,
            is_mere_default: false,
            changes,
        }
    }

    /// Describes a part of the setup.
    pub(super) fn setting(
        name: impl ToString,
        clause: String,
        standing: Standing,
        changes: Vec<Change>,
    ) -> Suspect {
        Suspect::new(SuspectKind::Setting, name, clause, standing, changes)
    }

    /// Returns the key of a setting, whose name may also have its value.
    pub(super) fn key(&self) -> &str {
        self.name.split_once('=').map_or(&self.name, |(key, _)| key)
    }

    /// Returns true if both stand for the same thing, whatever their changes.
    pub(super) fn is_same(&self, other: &Suspect) -> bool {
        (self.kind, &self.name, self.aspect) == (other.kind, &other.name, other.aspect)
    }

    /// Tells what it did, for a reader who has no table of faults.
    pub(super) fn plain_clause(&self) -> &String {
        self.deed.as_ref().unwrap_or(&self.clause)
    }

    /// Names it for the same reader.
    pub(super) fn plain_title(&self) -> String {
        match self.at_ns.map(|ns| when(Time(ns))) {
            Some(at) if self.kind == SuspectKind::Fault => format!("the fault at {at}"),
            Some(at) if self.kind == SuspectKind::Step => format!("the admin step at {at}"),
            _ => self.title.clone(),
        }
    }
}

impl Change {
    /// Describes a change by its values, as in `acks=all for produce-0`.
    pub(super) fn set(edit: RunEdit, values: String) -> Change {
        Change { edit, phrases: vec![Phrase::Set(values)], ..Change::default() }
    }

    /// Describes a change by what the run gets, as in `3 brokers`.
    pub(super) fn with(edit: RunEdit, what: String) -> Change {
        Change { edit, phrases: vec![Phrase::With(what)], ..Change::default() }
    }

    /// Describes a change by what the run loses, as in `fault 2`.
    pub(super) fn without(edit: RunEdit, what: String) -> Change {
        Change { edit, phrases: vec![Phrase::Without(what)], ..Change::default() }
    }

    /// Describes a change of one key.
    pub(super) fn setting(key: &str, value: impl std::fmt::Display) -> Change {
        Change::set(RunEdit::setting(key, &value), format!("{key}={value}"))
    }

    #[must_use]
    pub(super) fn costing(mut self, price: &'static str) -> Change {
        self.prices.push(price);
        self
    }

    /// Returns these changes as one.
    pub(super) fn all<'c>(changes: impl IntoIterator<Item = &'c Change>) -> Change {
        let mut all = Change::default();
        for change in changes {
            if all.edit.includes(&change.edit) {
                continue;
            }
            all.edit = all.edit.and(&change.edit);
            all.phrases.extend(change.phrases.iter().cloned());
            all.prices.extend(&change.prices);
            all.trades_safety |= change.trades_safety;
        }
        all
    }

    /// Describes it as the start of a sentence.
    pub(super) fn in_words(&self) -> String {
        capitalized(&self.phrase())
    }

    /// Describes it as an order: `Set acks=all`, or `Run with 3 brokers`.
    pub(super) fn as_order(&self) -> String {
        let values = self.phrases.iter().map(|phrase| match phrase {
            Phrase::Set(values) => Some(values.clone()),
            Phrase::With(_) | Phrase::Without(_) => None,
        });
        match values.collect::<Option<Vec<String>>>() {
            Some(values) => format!("Set {}", crate::list(values)),
            None => format!("Run {}", self.phrase()),
        }
    }

    /// Describes it within a sentence.
    pub(super) fn phrase(&self) -> String {
        // `with a and with b` reads better as `with a and b`.
        let mut previous = "";
        crate::list(self.phrases.iter().map(|phrase| {
            let (word, what) = match phrase {
                Phrase::Set(what) | Phrase::With(what) => ("with", what),
                Phrase::Without(what) => ("without", what),
            };
            if std::mem::replace(&mut previous, word) == word {
                what.clone()
            } else {
                format!("{word} {what}")
            }
        }))
    }
}

/// Returns the file that the settings of `edit` lead to, unless they are invalid or change nothing.
pub(super) fn edited_file(scenario: &Scenario, edit: &RunEdit) -> Option<toml::Table> {
    let settings: Vec<Setting> = edit.set.iter().map(|it| it.try_into().ok()).collect::<Option<_>>()?;
    let file = scenario.with_settings(&settings).ok()?.file();
    (file != scenario.file()).then_some(file)
}

/// Drops the changes that the scenario refuses or that another suspect has already, and then suspects without any.
pub(super) fn keep_usable(scenario: &Scenario, suspects: &mut Vec<Suspect>) {
    let mut files = Vec::new();
    for suspect in suspects.iter_mut() {
        suspect.changes.retain(|change| {
            if change.edit.set.is_empty() {
                return true;
            }
            let file = edited_file(scenario, &change.edit).filter(|file| !files.contains(file));
            file.map(|file| files.push(file)).is_some()
        });
    }
    suspects.retain(|suspect| !suspect.changes.is_empty());
}
