//! The facts behind a record's sentences, for code to act on. The JSON form of a record leaves them out.

use serde::{Deserialize, Serialize};
use trial_node::{CauseKind, Pending, Property};
use trial_sorted::SortedMap;
use trial_text::format::precise_span;

use crate::{Concern, ExpectationId, GroupFigures, RunRecord, ViolationRecord, Work};

/// The figure that an expectation puts a bound on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// At least so many records are acknowledged.
    Acked,
    /// At most so many sends fail.
    Failed,
    /// At most so many acknowledged records are lost.
    Lost,
    /// At most so many records expire or are skipped while a reader is at work on their partition.
    Missed,
    /// At most so many records are written twice.
    Duplicated,
    /// At most so many records are out of order.
    OutOfOrder,
    /// At most so many records are read again.
    ReadAgain,
    /// The p99 of the produce latency.
    ProduceLatency,
    /// The length of the longest outage.
    LongestOutage,
    /// The longest time for which producers wait for one partition.
    WriteOutage,
    /// The time that a partition spends without a leader.
    Leaderless,
    /// At most so many inputs of a pipeline have no output.
    PipelineLost {
        /// The pipeline's consumer group.
        group: String,
    },
    /// At most so many inputs of a pipeline have several outputs.
    PipelineDuplicated {
        /// The pipeline's consumer group.
        group: String,
    },
    /// The lag of a group.
    Lag {
        /// [`crate::GroupLag::group`].
        group: String,
    },
    /// A figure of a service.
    Service {
        /// The parts of the service that it is about, as in [`crate::Mishandled::by`].
        parts: Vec<String>,
        /// The ways of mishandling records that can account for it, likeliest first.
        ways: Vec<crate::Mishandling>,
    },
    /// A part of a promise whose stage names its own suspects.
    Promise,
    /// The same, once these settings have let a stage break it.
    Breach {
        /// The stage and its damage, in a clause.
        deed: String,
        /// The settings, as `name=value`.
        settings: Vec<String>,
    },
    /// A harm that the scenario demands, such as a violation.
    Harm,
    /// Something that cannot be traced to single events.
    #[default]
    Other,
    /// A reader without a promise misses at most so many deletions in a compacted topic.
    MissedDeletions {
        /// The reader and its loss, in a clause.
        deed: String,
        /// The settings that may be to blame.
        weaknesses: Vec<crate::promise::Weakness>,
    },
}

impl Subject {
    /// Names the figure and spells its bound, if the figure is a time.
    pub fn time_bound(&self, max_ns: u64) -> Option<TimeBound> {
        let (figure, limit) = match self {
            Subject::LongestOutage => ("the longest outage", precise_span(max_ns)),
            Subject::WriteOutage => ("the longest wait of producers", precise_span(max_ns)),
            Subject::Leaderless => ("a partition's time without a leader", precise_span(max_ns)),
            Subject::ProduceLatency => ("produce p99", format!("{} ms", max_ns as f64 / 1e6)),
            _ => return None,
        };
        Some(TimeBound { figure, limit })
    }
}

/// A bound on a time, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeBound {
    /// The time that is bounded, such as `the longest outage`.
    pub figure: &'static str,
    /// Its highest value, with the unit.
    pub limit: String,
}

/// Campaigns group their failures by these words, so the spelling stays.
impl std::fmt::Display for TimeBound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} is at most {}", self.figure, self.limit)
    }
}

/// The meaning of a violation. It has a copy of what its property declares, because the reader of a record need not
/// know the service that the property belongs to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViolationFacts {
    /// [`Property::harm`].
    pub harm: String,
    /// [`Property::rank`].
    pub rank: usize,
    /// For `liveness`, the thing that did not recover.
    pub pending: Option<Pending>,
    /// The topic, if it concerns one.
    #[serde(default)]
    pub topic: Option<String>,
    /// The `group.id`, if it concerns one.
    #[serde(default)]
    pub group: Option<String>,
}

impl ViolationFacts {
    /// Gathers the facts of a violation of `property`.
    pub fn new(property: Property, pending: Option<Pending>) -> ViolationFacts {
        ViolationFacts {
            harm: property.harm().to_owned(),
            rank: property.rank(),
            pending,
            topic: None,
            group: None,
        }
    }
}

impl ViolationRecord {
    /// Returns the property, unless it is a service's.
    pub fn kafka_property(&self) -> Option<Property> {
        Property::named(&self.property)
    }

    /// Returns the cause, if it is known.
    pub fn cause_kind(&self) -> Option<CauseKind> {
        CauseKind::named(self.cause.as_deref()?)
    }

    /// Returns true if something did not recover in time.
    pub fn is_about_recovery(&self) -> bool {
        self.kafka_property().is_some_and(Property::is_about_recovery)
    }
}

impl GroupFigures {
    /// Returns the name that the group with this `group.id` has in a record and in its outages.
    pub fn name_of(id: &str) -> String {
        format!("group {id}")
    }
}

/// A record's typed facts. They travel beside its JSON to another process of the same build.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TypedFacts {
    violations: Vec<ViolationFacts>,
    expectations: Vec<(ExpectationId, Subject)>,
    expectations_between_clusters: Vec<ExpectationId>,
    expectations_of_accounts: Vec<Option<ExpectationId>>,
    expectations_of_chains: Vec<Vec<ExpectationId>>,
    #[serde(default)]
    breaches: Vec<(ExpectationId, String)>,
    #[serde(default)]
    beyond_survive_ns: Option<u64>,
    slowest_writes_ns: SortedMap<String, u64>,
    #[serde(default)]
    acked_by_topic: SortedMap<String, u64>,
    #[serde(default)]
    failed_by_topic: SortedMap<String, u64>,
    #[serde(default)]
    work: SortedMap<String, Vec<Work>>,
    #[serde(default)]
    concerns: Vec<Option<Concern>>,
    #[serde(default)]
    clusters: Vec<TypedFacts>,
}

impl RunRecord {
    /// Copies the facts that the JSON form leaves out.
    pub fn typed_facts(&self) -> TypedFacts {
        let chains = self.why.iter().flat_map(|why| &why.chains);
        TypedFacts {
            violations: self.violations.iter().map(|violation| violation.facts.clone()).collect(),
            slowest_writes_ns: self.slowest_writes_ns.clone(),
            breaches: self.breaches.clone(),
            concerns: self.reservations.iter().map(|reservation| reservation.concern.clone()).collect(),
            beyond_survive_ns: self.beyond_survive_ns,
            acked_by_topic: self.acked_by_topic.clone(),
            failed_by_topic: self.failed_by_topic.clone(),
            work: self.services.0.iter().map(|service| (service.key.clone(), service.work.clone())).collect(),
            clusters: self.clusters.iter().map(|cluster| cluster.record.typed_facts()).collect(),
            expectations: self.expectations.iter().map(|it| (it.id.clone(), it.subject.clone())).collect(),
            expectations_between_clusters: self.expectations_between_clusters.clone(),
            expectations_of_accounts: self.accounts.iter().map(|it| it.expectation.clone()).collect(),
            expectations_of_chains: chains.map(|it| it.expectations.clone()).collect(),
        }
    }

    /// Gives a record that was read from JSON its facts back.
    #[must_use]
    pub fn with_typed_facts(mut self, typed: &TypedFacts) -> RunRecord {
        for (violation, facts) in self.violations.iter_mut().zip(&typed.violations) {
            violation.facts.clone_from(facts);
        }
        for (reservation, concern) in self.reservations.iter_mut().zip(&typed.concerns) {
            reservation.concern.clone_from(concern);
        }

        for (expectation, (id, subject)) in self.expectations.iter_mut().zip(&typed.expectations) {
            expectation.id.clone_from(id);
            expectation.subject.clone_from(subject);
        }
        self.expectations_between_clusters.clone_from(&typed.expectations_between_clusters);
        for (account, id) in self.accounts.iter_mut().zip(&typed.expectations_of_accounts) {
            account.expectation.clone_from(id);
        }
        let chains = self.why.iter_mut().flat_map(|why| &mut why.chains);
        for (chain, ids) in chains.zip(&typed.expectations_of_chains) {
            chain.expectations.clone_from(ids);
        }

        self.breaches.clone_from(&typed.breaches);
        self.slowest_writes_ns.clone_from(&typed.slowest_writes_ns);
        self.acked_by_topic.clone_from(&typed.acked_by_topic);
        self.failed_by_topic.clone_from(&typed.failed_by_topic);
        self.beyond_survive_ns = typed.beyond_survive_ns;
        for service in &mut self.services.0 {
            service.work = typed.work.get(&service.key).cloned().unwrap_or_default();
        }
        for (cluster, typed) in self.clusters.iter_mut().zip(&typed.clusters) {
            cluster.record = std::mem::take(&mut cluster.record).with_typed_facts(typed);
        }
        self
    }
}
