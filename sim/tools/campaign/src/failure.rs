//! Tells one way of failing from another.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::kafka_fault::CAUSES_OF_LOSS;
use trial_reports::{Chain, RunRecord, ViolationRecord};

use crate::job::{Answer, Breakdown};

/// The property with so many ways to fail that its evidence must tell them apart.
const LIVENESS: &str = "liveness";
/// The number of words that identify a message.
const GIST_WORDS: usize = 6;
/// The longest part of a group's name, in characters.
const NAME_MAX: usize = 60;

/// A way in which a run fails, without the times, offsets and hosts that differ from run to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Failure {
    /// A property does not hold.
    Violation {
        /// The property's name.
        property: String,
        /// The known cause, as `expect.allow` names it.
        cause: Option<String>,
        /// For `liveness` without a known cause, the gist of what did not recover.
        symptom: Option<String>,
    },
    /// This expectation is not met.
    Expectation(String),
    /// The run came to no verdict, at this place or for this reason.
    Crash(String),
    /// The run made no progress.
    Hang,
}

impl Failure {
    /// Lists the failures that make a run red, each with a line of evidence. The first is the one to look into:
    /// a violation without a known cause is never filed under one that has a cause.
    pub(crate) fn of(answer: &Answer) -> Vec<(Failure, String)> {
        let breakdown = match answer {
            Ok(run) => return Failure::of_record(&run.record),
            Err(breakdown) => breakdown,
        };
        let failure = match breakdown {
            Breakdown::Hung(_) => Failure::Hang,
            Breakdown::Panicked { location, .. } => Failure::Crash(location.clone()),
            Breakdown::OutOfMemory(_) => Failure::Crash("out of memory".to_owned()),
            Breakdown::Refused(why) | Breakdown::Aborted(why) | Breakdown::Died(why) => {
                Failure::Crash(gist(why))
            }
        };
        vec![(failure, breakdown.to_string())]
    }

    fn of_record(record: &RunRecord) -> Vec<(Failure, String)> {
        let (explained, unexplained): (Vec<_>, Vec<_>) =
            record.violations.iter().filter(|v| !v.expected).partition(|v| v.cause.is_some());
        let unmet = record.expectations.iter().filter(|expectation| !expectation.met);
        let unmet = unmet.map(|e| (Failure::Expectation(e.what.clone()), e.found.clone()));
        unexplained.into_iter().chain(explained).map(Failure::of_violation).chain(unmet).collect()
    }

    fn of_violation(violation: &ViolationRecord) -> (Failure, String) {
        let ViolationRecord { property, cause, evidence, .. } = violation;
        let symptom =
            evidence.first().filter(|_| property == LIVENESS && cause.is_none()).map(|line| gist(line));
        let failure = Failure::Violation { property: property.clone(), cause: cause.clone(), symptom };
        (failure, evidence.first().cloned().unwrap_or_default())
    }

    /// The name of the violated property, or else of the kind of failure.
    pub(crate) fn property(&self) -> &str {
        match self {
            Failure::Violation { property, .. } => property,
            Failure::Expectation(_) => "expectation",
            Failure::Crash(_) => "crash",
            Failure::Hang => "hang",
        }
    }

    /// Returns true if a run can fail this way just because it is too small or too short.
    pub(crate) fn may_be_trivial(&self) -> bool {
        matches!(self, Failure::Expectation(_)) || self.is_liveness()
    }

    /// Returns true if the cluster did not recover.
    pub(crate) fn is_liveness(&self) -> bool {
        self.property() == LIVENESS
    }

    /// Returns true if the run came to a verdict, and so has a report.
    pub(crate) fn has_verdict(&self) -> bool {
        !matches!(self, Failure::Crash(_) | Failure::Hang)
    }

    /// Names the failure's group, which is its cause if that is known. The name is safe for a folder.
    pub(crate) fn group(&self) -> String {
        let text = match self {
            Failure::Violation { cause: Some(cause), .. } => cause.clone(),
            _ => self.to_string().to_ascii_lowercase(),
        };
        slug(&text)
    }

    /// Finds the chain of causes for this failure.
    pub(crate) fn chain<'a>(&self, answer: &'a Answer) -> Option<&'a Chain> {
        let (Failure::Violation { property: name, .. } | Failure::Expectation(name)) = self else {
            return None;
        };
        answer.as_ref().ok()?.record.why.as_ref()?.chains.iter().find(|chain| chain.explains.contains(name))
    }

    /// Lists the settings that set this failure apart from others of its kind: a power failure that loses records
    /// with any settings must not hide one that needs `min.insync.replicas=1`.
    pub(crate) fn settings(&self, answer: &Answer) -> BTreeSet<String> {
        self.chain(answer)
            .filter(|_| self.depends_on_settings())
            .iter()
            .flat_map(|chain| &chain.settings)
            .cloned()
            .collect()
    }

    /// Returns false for a bug in Kafka or in Trial, which is the same with any settings.
    pub(crate) fn depends_on_settings(&self) -> bool {
        match self {
            Failure::Violation { cause: Some(cause), .. } => CAUSES_OF_LOSS.contains(&cause.as_str()),
            other => matches!(other, Failure::Expectation(_)),
        }
    }

    /// Names the group of the runs that fail in this way because of these settings.
    pub(crate) fn group_with(&self, settings: &BTreeSet<String>) -> String {
        match Vec::from_iter(settings.iter().map(String::as_str)).join(" ") {
            settings if settings.is_empty() => self.group(),
            settings => format!("{}-with-{}", self.group(), slug(&settings)),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violation { property, cause: Some(cause), .. } => {
                write!(f, "{property}, caused by {cause}")
            }
            Failure::Violation { property, symptom: Some(symptom), .. } => {
                write!(f, "{property} ({symptom})")
            }
            Failure::Violation { property, .. } => f.write_str(property),
            Failure::Expectation(what) => write!(f, "not met: {what}"),
            Failure::Crash(what) => write!(f, "crash: {what}"),
            Failure::Hang => f.write_str("hang"),
        }
    }
}

fn slug(text: &str) -> String {
    let words: Vec<&str> =
        text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|w| !w.is_empty()).collect();
    words.join("-").chars().take(NAME_MAX).collect()
}

/// Returns the first words of a message, without those that have digits, such as hosts and partitions.
fn gist(message: &str) -> String {
    let words = message.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    words.take(GIST_WORDS).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(breakdown: Breakdown) -> String {
        Failure::of(&Err(breakdown))[0].0.group()
    }

    #[test]
    fn groups_ignore_what_differs_between_runs() {
        let spinning = |text: &str| group(Breakdown::Aborted(text.to_owned()));
        assert_eq!(spinning("seed 3: broker-1 spins at 5s"), spinning("seed 14: broker-2 spins at 7.5s"));
        assert_ne!(spinning("seed 3: broker-1 spins"), spinning("seed 3: broker-1 sent nonsense"));
        let panic = Breakdown::Panicked { location: "../src/log.rs:7:1".into(), message: "offset 5".into() };
        assert_eq!(group(panic), "crash-src-log-rs-7-1");
    }
}
