//! Tells one way of failing from another.

mod label;
#[cfg(test)]
mod tests;

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::{CauseKind, Property, Symptom};
use trial_reports::{Chain, Demand, NamedExpectation, RunRecord, ViolationRecord};
use trial_runner::RunError;
use trial_sorted::SortedSet;
use trial_world::WorldError;

use crate::job::{Breakdown, JobResult};

/// The longest part of a group's name, in characters.
const NAME_MAX: usize = 60;

/// A way in which a run fails, without the times, offsets and hosts that differ from run to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum RunFailure {
    /// A property does not hold.
    Violation {
        /// The property's name.
        property: String,
        /// The known cause, as `expect.allow` names it.
        cause: Option<String>,
        /// For `liveness` without a known cause, the kind of thing that did not recover.
        #[serde(default, serialize_with = "label::write_symptom", deserialize_with = "label::read_symptom")]
        #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
        symptom: Option<Symptom>,
    },
    /// This expectation is not met.
    ///
    /// Only its sentence is stored.
    Expectation(#[cfg_attr(feature = "schemars", schemars(with = "String"))] NamedExpectation),
    /// The run crashed, at this place or for this reason.
    Crash(#[serde(deserialize_with = "label::read_crash")] String),
    /// The run made no progress.
    Hang,
}

/// The simulator gave up on a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Abort {
    pub(crate) kind: AbortKind,
    pub(crate) message: String,
}

/// The reason for an [`Abort`], without what differs from run to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AbortKind {
    InvalidMessage { api: String },
    WrongEnd { sent: String },
    Sockets,
    Livelock,
    UnfitFault,
    UnreadableLog,
    UnreadableRecord,
}

impl Abort {
    /// Returns the abort that an error stands for, with `message` for people. Other errors concern the input or the
    /// memory budget.
    pub fn of(error: &RunError, message: String) -> Option<Abort> {
        let kind = match error {
            RunError::World { error, .. } => match error {
                WorldError::BadMessage { api, .. } => AbortKind::InvalidMessage { api: format!("{api:?}") },
                WorldError::BadHttp { .. } => AbortKind::InvalidMessage { api: "HTTP".to_owned() },
                WorldError::WrongEnd { what, .. } => AbortKind::WrongEnd { sent: (*what).to_owned() },
                WorldError::Sockets { .. } => AbortKind::Sockets,
                WorldError::Livelock { .. } => AbortKind::Livelock,
            },
            RunError::Fault { .. } => AbortKind::UnfitFault,
            RunError::Disk { .. } => AbortKind::UnreadableLog,
            _ => return None,
        };
        Some(Abort { kind, message })
    }
}

impl RunFailure {
    /// Lists the failures that make a run red, each with a line of evidence. The first is the one to look into:
    /// a violation without a known cause is never filed under one that has a cause.
    pub(crate) fn of(answer: &JobResult) -> Vec<(RunFailure, String)> {
        let breakdown = match answer {
            Ok(run) => return RunFailure::of_record(&run.record),
            Err(breakdown) => breakdown,
        };

        let failure = match breakdown {
            Breakdown::Undecided(..) => return Vec::new(),
            Breakdown::Hung(_) => RunFailure::Hang,
            Breakdown::Panicked { location, .. } => RunFailure::Crash(location.clone()),
            Breakdown::OutOfMemory(_) => RunFailure::Crash("out of memory".to_owned()),
            Breakdown::Refused(_) => RunFailure::Crash("refused".to_owned()),
            Breakdown::Aborted(abort) => RunFailure::Crash(label::of_abort(&abort.kind)),
            Breakdown::Died(status) => RunFailure::Crash(label::of_exit_status(status)),
        };
        vec![(failure, breakdown.to_string())]
    }

    fn of_record(record: &RunRecord) -> Vec<(RunFailure, String)> {
        let (explained, unexplained): (Vec<_>, Vec<_>) =
            record.violations.iter().filter(|v| !v.expected).partition(|v| v.cause.is_some());
        let unmet = record.expectations.iter().filter(|expectation| !expectation.met);
        let unmet = unmet.map(|e| (RunFailure::Expectation(e.named()), e.found.clone()));

        // On real brokers, no chain of causes will tell the rest.
        let told = |it| match RunFailure::of_violation(it) {
            (failure, _) if record.real.is_some() => (failure, it.evidence.join("; ")),
            short => short,
        };
        unexplained.into_iter().chain(explained).map(told).chain(unmet).collect()
    }

    fn of_violation(violation: &ViolationRecord) -> (RunFailure, String) {
        let ViolationRecord { property, cause, evidence, facts, .. } = violation;
        let symptom = facts.pending.as_ref().filter(|_| cause.is_none()).map(|pending| pending.symptom);
        let failure = RunFailure::Violation { property: property.clone(), cause: cause.clone(), symptom };
        (failure, evidence.first().cloned().unwrap_or_default())
    }

    /// Says what went wrong, as a clause without the names of checks.
    pub fn in_words(&self) -> String {
        match self {
            RunFailure::Violation { property, .. } => match Property::named(property) {
                Some(known) => known.harm().to_owned(),
                None => format!("a service failed the check {property}"),
            },
            RunFailure::Expectation(_) if self.is_unaccepted_loss() => {
                "acknowledged records were lost".to_owned()
            }
            RunFailure::Expectation(unmet) => trial_promises::breach_in_words(&unmet.id)
                .unwrap_or_else(|| format!("the expectation \"{}\" was not met", unmet.what)),
            RunFailure::Crash(what) => format!("the simulation crashed ({what})"),
            RunFailure::Hang => "the simulation hung".to_owned(),
        }
    }

    /// Returns true if records were lost where no promise applies.
    pub(crate) fn is_unaccepted_loss(&self) -> bool {
        matches!(self, RunFailure::Expectation(unmet) if *unmet.id.demand() == Demand::NoLoss)
    }

    /// Returns true if this is a violation of the property.
    pub(crate) fn violates(&self, wanted: Property) -> bool {
        matches!(self, RunFailure::Violation { property, .. } if property == wanted.name())
    }

    /// The name of the violated property, or else of the kind of failure.
    pub(crate) fn property(&self) -> &str {
        match self {
            RunFailure::Violation { property, .. } => property,
            RunFailure::Expectation(_) => "expectation",
            RunFailure::Crash(_) => "crash",
            RunFailure::Hang => "hang",
        }
    }

    /// Returns true if a run can fail this way just because it is too small or too short.
    pub(crate) fn may_be_trivial(&self) -> bool {
        matches!(self, RunFailure::Expectation(_)) || self.is_liveness()
    }

    /// Returns true if the cluster did not recover.
    pub(crate) fn is_liveness(&self) -> bool {
        self.violates(Property::Liveness)
    }

    /// Returns true if the run came to a verdict, and so has a report.
    pub(crate) fn has_verdict(&self) -> bool {
        !matches!(self, RunFailure::Crash(_) | RunFailure::Hang)
    }

    /// Names the failure's group, which is its cause if that is known. The name is safe for a folder.
    pub(crate) fn group(&self) -> String {
        let text = match self {
            RunFailure::Violation { cause: Some(cause), .. } => cause.clone(),
            RunFailure::Violation { property, symptom, .. } => {
                let label = symptom.map(label::of_symptom).unwrap_or_default();
                format!("{property} {label}").to_ascii_lowercase()
            }
            _ => self.to_string().to_ascii_lowercase(),
        };
        slug(&text)
    }

    /// Finds the chain of causes for this failure.
    pub(crate) fn chain<'a>(&self, answer: &'a JobResult) -> Option<&'a Chain> {
        answer.as_ref().ok()?.record.why.as_ref()?.chains.iter().find(|chain| self.is_explained_by(chain))
    }

    pub(crate) fn is_explained_by(&self, chain: &Chain) -> bool {
        match self {
            RunFailure::Violation { property, .. } => chain.explains.contains(property),
            RunFailure::Expectation(unmet) => unmet.is_explained_by(chain),
            RunFailure::Crash(_) | RunFailure::Hang => false,
        }
    }

    /// Lists the settings that set this failure apart from others of its kind: a power failure that loses records
    /// with any settings must not hide one that needs `min.insync.replicas=1`.
    pub(crate) fn settings(&self, answer: &JobResult) -> SortedSet<String> {
        let chain = self.chain(answer).filter(|_| self.depends_on_settings());
        let mut settings = SortedSet::from_iter(chain.iter().flat_map(|chain| &chain.settings).cloned());

        // Where the chain ends early, the stage that broke a promise may still know its weakness.
        if let (RunFailure::Expectation(_), Ok(run), true) = (self, answer, settings.is_empty()) {
            settings
                .extend(run.record.promise.iter().flat_map(|it| &it.weaknesses).map(|it| it.setting.clone()));
        }
        settings
    }

    /// Returns false for a bug in Kafka or in Trial, which is the same with any settings.
    pub(crate) fn depends_on_settings(&self) -> bool {
        match self {
            RunFailure::Violation { cause: Some(cause), .. } => {
                CauseKind::named(cause).is_some_and(CauseKind::depends_on_settings)
            }
            other => matches!(other, RunFailure::Expectation(_)),
        }
    }

    /// Names the group of the runs that fail in this way because of these settings.
    pub(crate) fn group_with(&self, settings: &SortedSet<String>) -> String {
        match Vec::from_iter(settings.iter().map(String::as_str)).join(" ") {
            settings if settings.is_empty() => self.group(),
            settings => format!("{}-with-{}", self.group(), slug(&settings)),
        }
    }
}

impl fmt::Display for RunFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunFailure::Violation { property, cause: Some(cause), .. } => {
                write!(f, "violated: {property}, matching {cause}")
            }
            RunFailure::Violation { property, symptom: Some(symptom), .. } => {
                write!(f, "violated: {property} ({})", label::of_symptom(*symptom))
            }
            RunFailure::Violation { property, .. } => write!(f, "violated: {property}"),
            RunFailure::Expectation(unmet) => write!(f, "not met: {}", unmet.what),
            RunFailure::Crash(what) => write!(f, "crash: {what}"),
            RunFailure::Hang => f.write_str("hang"),
        }
    }
}

fn slug(text: &str) -> String {
    let words: Vec<&str> =
        text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|w| !w.is_empty()).collect();
    words.join("-").chars().take(NAME_MAX).collect()
}
