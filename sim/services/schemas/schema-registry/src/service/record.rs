//! The registry's part of a run's report.

use serde::{Deserialize, Serialize};
use trial_node::Time;
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Expectation, ExpectationId, Mishandling, Presentation, Subject, Work};
use trial_text::format::{count, counted};

use super::table::ExpectedRegistry;

/// The figures of a scenario's registry, and of the workloads that use it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct RegistryRecord {
    /// The number of versions that it acknowledged.
    pub registered: u64,
    /// The number of requests that it answered with a server error.
    pub failed: u64,
    /// The number of times that an instance became the leader.
    pub elections: u64,
    /// The number of records that workloads encoded with its schemas.
    pub encoded: u64,
    /// The number of records that workloads decoded.
    pub decoded: u64,
    /// The number of records that workloads could not decode.
    pub unreadable: u64,
    /// The number of records that workloads read without ever getting their schema.
    pub undecoded: u64,
    /// The first refusal of each of the workloads' schemas.
    pub refusals: Vec<Refusal>,
}

/// A schema that a producer could not register.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Refusal {
    /// The time, in ns of simulated time.
    pub at_ns: u64,
    /// The producer's host.
    pub host: String,
    /// The subject.
    pub subject: String,
    /// The schema's file, or else a description of it.
    pub schema: String,
    /// The registry's message.
    pub reason: String,
}

impl RegistryRecord {
    pub(super) fn judge(&self, expected: &ExpectedRegistry) -> impl Iterator<Item = Expectation> + use<> {
        let judge =
            |key: &str, bound: Option<u64>, found: u64, holds: fn(&u64, &u64) -> bool, claim: &str, noun| {
                bound.map(|bound| Expectation {
                    id: ExpectationId::key(&format!("registry.{key}")).bounded(bound),
                    what: format!("{claim} {}", counted(bound, noun)),
                    met: holds(&found, &bound),
                    found: counted(found, noun),
                    subject: Subject::Other,
                })
            };

        let refused = self.refusals.len() as u64;
        let all = [
            judge(
                "registered_min",
                expected.registered_min,
                self.registered,
                u64::ge,
                "the registry acknowledges at least",
                "version",
            ),
            judge(
                "failed_max",
                expected.failed_max,
                self.failed,
                u64::le,
                "the registry fails at most",
                "request",
            ),
            judge(
                "elections_min",
                expected.elections_min,
                self.elections,
                u64::ge,
                "the registry elects a leader at least",
                "time",
            ),
            judge(
                "refused_min",
                expected.refused_min,
                refused,
                u64::ge,
                "the registry refuses at least",
                "schema",
            ),
            judge(
                "refused_max",
                expected.refused_max,
                refused,
                u64::le,
                "the registry refuses at most",
                "schema",
            ),
            judge(
                "decoded_min",
                expected.decoded_min,
                self.decoded,
                u64::ge,
                "consumers decode at least",
                "record",
            ),
        ];
        all.into_iter().flatten()
    }

    /// Returns a clause on the instances, one on the records, and one for each refusal, as far as there are any.
    fn in_words(&self) -> Vec<String> {
        let RegistryRecord { registered, failed, elections, encoded, decoded, unreadable, undecoded, .. } =
            *self;
        let mut lines = Vec::new();

        // A real cluster's registry shows nothing of itself.
        if registered + failed + elections > 0 || encoded + decoded == 0 {
            let [versions, requests] = [counted(registered, "version"), counted(failed, "request")];
            lines.push(format!(
                "{versions} acknowledged, {requests} failed, {}",
                counted(elections, "election")
            ));
        }
        if encoded + decoded + unreadable + undecoded > 0 {
            let rest = if undecoded > 0 {
                format!(", {} without their schema", count(undecoded))
            } else {
                String::new()
            };
            let [decoded, unreadable] = [decoded, unreadable].map(count);
            lines.push(format!(
                "{} encoded, {decoded} decoded, {unreadable} unreadable{rest}",
                counted(encoded, "record")
            ));
        }

        lines.extend(self.refusals.iter().map(|Refusal { at_ns, host, subject, schema, reason }| {
            format!(
                "at {}, {host} could not register {schema} for {subject}: {reason}",
                Time(*at_ns).in_words()
            )
        }));
        lines
    }
}

impl Presentation for RegistryRecord {
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        vec![(self.unreadable, Mishandling::Failed, "unreadable")]
    }

    fn work(&self) -> Vec<Work> {
        let counts = [("registered", self.registered), ("encoded", self.encoded), ("decoded", self.decoded)];
        counts.into_iter().filter_map(|(part, count)| Work::active(part, count)).collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.each("registry", self.in_words());
    }

    fn sections(&self) -> Vec<Section> {
        vec![Section::new("registry", "Schema registry", vec![Block::list(self.in_words())])]
    }
}
