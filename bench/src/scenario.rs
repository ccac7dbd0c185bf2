//! Reads the loads of a scenario's workloads.

use trial_scenarios::corpus::{Contents, CorpusError};
use trial_scenarios::{Scenario, properties};
use trial_workloads::{Lifetime, Pace, ProduceEntry, Rate, Workload};

use crate::load::{BenchTopic, Group, Load};

/// A scenario whose load cannot be measured.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A workload is neither `produce` nor `consume`.
    #[error(
        "only produce and consume workloads can be benchmarked, not {kind}; run the scenario with `trial run`"
    )]
    Kind {
        /// The workload's kind.
        kind: &'static str,
    },
    /// Workloads with different settings write to one topic, so their results cannot be separated.
    #[error("two produce workloads write to {topic} with different settings; give each its own topic")]
    Mixed {
        /// The topic.
        topic: String,
    },
    /// The load changes during the run.
    #[error(
        "a benchmark measures a steady load; remove start, stop, rate_changes and processing_time_changes, or use `trial run`"
    )]
    Unsteady,
    /// The scenario has no produce workload.
    #[error("no produce workload: there is nothing to measure")]
    Idle,
    /// Clients have to log in.
    #[error(
        "simulated benchmarks do not support authentication; remove the users and the authorizer from the scenario"
    )]
    Secured,
    /// A rate is invalid.
    #[error(transparent)]
    Rate(#[from] trial_workloads::RateError),
    /// Record values could not be generated.
    #[error(transparent)]
    Corpus(#[from] CorpusError),
}

/// Returns a load and its record contents for each topic that the scenario writes to. `values` generates
/// values of a given size in bytes.
///
/// # Errors
/// [`LoadError`].
pub fn loads(
    scenario: &Scenario,
    values: impl Fn(u32) -> Result<Contents, CorpusError>,
) -> Result<(Vec<Load>, Vec<Contents>), LoadError> {
    if scenario.is_secured() {
        return Err(LoadError::Secured);
    }

    let mut loads = Vec::new();
    let mut contents = Vec::new();
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let TopicClients { written, producers, rates, groups } = TopicClients::of(scenario, &topic.name)?;
        let Some(produce) = written else { continue };

        let of_topic = values(produce.value_bytes.mean())?;
        let total = rates.iter().map(|rate| rate.records_per_1000_s().max(1)).fold(0, u64::saturating_add);
        loads.push(Load {
            name: topic.name.clone(),
            topics: vec![BenchTopic {
                name: topic.name.clone(),
                partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                config: properties(&topic.config),
            }],
            producers,
            pace: Pace::Steady(Rate::per_1000_s(total)),
            keys: produce.key_distribution(),
            values: of_topic.corpus.clone(),
            producer: properties(&produce.config),
            transaction: None,
            headers: Vec::new(),
            stands_for: None,
            groups,
        });
        contents.push(of_topic);
    }
    if loads.is_empty() { Err(LoadError::Idle) } else { Ok((loads, contents)) }
}

/// The workloads of one topic.
#[derive(Default)]
struct TopicClients<'a> {
    /// The first produce workload. The others differ from it only in their clients and rates.
    written: Option<&'a ProduceEntry>,
    producers: u32,
    rates: Vec<Rate>,
    groups: Vec<Group>,
}

impl<'a> TopicClients<'a> {
    fn of(scenario: &'a Scenario, topic: &str) -> Result<TopicClients<'a>, LoadError> {
        let mut clients = TopicClients::default();
        for workload in scenario.enabled_workloads() {
            let is_steady =
                workload.rate_changes().is_empty() && workload.processing_time().changes.is_empty();
            if workload.lifetime() != Lifetime::default() || !is_steady {
                return Err(LoadError::Unsteady);
            }

            match workload {
                Workload::Produce(produce) if produce.topic == topic => {
                    if !is_alike(clients.written.get_or_insert(produce), produce) {
                        return Err(LoadError::Mixed { topic: topic.to_owned() });
                    }
                    clients.rates.push(produce.rate.parse()?);
                    clients.producers += workload.clients();
                }
                Workload::Consume(consume) if consume.topic == topic => clients.groups.push(Group {
                    id: consume.group.clone(),
                    consumers: workload.clients(),
                    config: properties(&consume.config),
                    processing_time: consume.processing_time,
                }),
                Workload::Produce(_) | Workload::Consume(_) => {}
                other => return Err(LoadError::Kind { kind: other.name() }),
            }
        }
        Ok(clients)
    }
}

fn is_alike(one: &ProduceEntry, other: &ProduceEntry) -> bool {
    one.key_distribution() == other.key_distribution()
        && one.value_bytes == other.value_bytes
        && one.config == other.config
}
