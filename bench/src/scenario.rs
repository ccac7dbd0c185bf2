//! Converts between benchmark loads and scenarios, to simulate a benchmark's cluster or rerun its load with
//! faults.

use toml::{Table, Value};
use trial_node::Span;
use trial_scenarios::corpus::{Contents, CorpusError};
use trial_scenarios::{Scenario, properties};
use trial_workloads::{Keys, Lifetime, Pace, ProduceEntry, Rate, Workload};

use crate::load::{Group, Load, Properties, Topic};

/// The brokers of a simulated cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// Number of brokers.
    pub nodes: u32,
    /// Broker configs.
    pub config: Properties,
    /// The number of controllers on machines of their own.
    pub controllers: u32,
    /// The number of brokers that are also controllers. By default all are, unless there are `controllers`.
    pub combined: Option<u32>,
}

impl Cluster {
    /// A cluster whose brokers are all controllers too.
    pub fn new(nodes: u32, config: Properties) -> Cluster {
        Cluster { nodes, config, controllers: 0, combined: None }
    }

    /// The keys of a scenario's `[cluster]` that count servers.
    pub fn servers(&self) -> Table {
        let dedicated = (self.controllers > 0).then_some(self.controllers);
        let counts = [("nodes", Some(self.nodes)), ("controllers", dedicated), ("combined", self.combined)];
        counts.into_iter().filter_map(|(key, count)| Some((key.to_owned(), count?.into()))).collect()
    }
}

/// Renders a scenario file for `cluster` and `loads`. `rates` gives each load's rate in records per 1,000
/// seconds; `None` omits its producers.
pub fn text(cluster: &Cluster, loads: &[Load], rates: &[Option<u64>]) -> String {
    let mut scenario = Table::new();
    let mut put = |key: &str, value: Value| drop(scenario.insert(key.to_owned(), value));
    put("name", text_value("bench"));
    put("about", text_value("The load of a benchmark."));
    put("duration", text_value("30s"));
    put("cluster", {
        let mut table = cluster.servers();
        table.insert("config".to_owned(), config(&cluster.config));
        Value::Table(table)
    });
    let topics = loads.iter().flat_map(|load| &load.topics).map(|topic| {
        table([
            ("name", text_value(&topic.name)),
            ("partitions", Value::Integer(topic.partitions.into())),
            ("replication_factor", Value::Integer(topic.replication_factor.into())),
            ("config", config(&topic.config)),
        ])
    });
    put("topic", Value::Array(topics.collect()));
    let workloads = loads.iter().zip(rates).flat_map(|(load, rate)| workloads(load, *rate));
    put("workload", Value::Array(workloads.collect()));
    toml::to_string(&scenario).expect("a table of tables is TOML")
}

fn workloads(load: &Load, rate: Option<u64>) -> Vec<Value> {
    let mut list = Vec::new();
    let mean = load.mean_value_bytes();
    for topic in &load.topics {
        if let Some(rate) = rate {
            let rate = rate.div_ceil(load.topics.len() as u64);
            let mut entry = vec![
                ("kind", text_value("produce")),
                ("topic", text_value(&topic.name)),
                ("clients", Value::Integer(load.producers.into())),
                ("rate", text_value(&format!("{rate}/1000s"))),
                ("value_bytes", Value::Integer(mean.clamp(1, 1_000_000) as i64)),
                ("config", config(&load.producer)),
            ];
            if let Keys::Uniform(keys) | Keys::Skewed { keys, .. } = load.keys {
                entry.push(("keys", Value::Integer(keys as i64)));
            }
            list.push(table(entry));
        }
        for group in &load.groups {
            let mut entry = vec![
                ("kind", text_value("consume")),
                ("topic", text_value(&topic.name)),
                ("clients", Value::Integer(group.consumers.into())),
                ("config", config(&group.config)),
            ];
            entry.extend(group.id.as_deref().map(|id| ("group", text_value(id))));
            list.push(table(entry));
        }
    }
    list
}

fn text_value(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn table<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    Value::Table(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

fn config(config: &Properties) -> Value {
    Value::Table(config.iter().map(|(key, value)| (key.clone(), text_value(value))).collect())
}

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
    #[error("a benchmark measures a steady load; remove start, stop and rate_changes, or use `trial run`")]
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
    let (mut loads, mut contents) = (Vec::new(), Vec::new());
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let mut written: Option<ProduceEntry> = None;
        let (mut producers, mut per_1000_s) = (0, 0u64);
        let mut groups = Vec::new();
        for workload in scenario.workloads.iter().map(|workload| workload.get_ref()) {
            if workload.lifetime() != Lifetime::default() || !workload.rate_changes().is_empty() {
                return Err(LoadError::Unsteady);
            }
            match workload {
                Workload::Produce(produce) if produce.topic == topic.name => {
                    let alike = |first: &ProduceEntry| {
                        (first.key_distribution(), first.value_bytes, &first.config)
                            == (produce.key_distribution(), produce.value_bytes, &produce.config)
                    };
                    if written.as_ref().is_some_and(|first| !alike(first)) {
                        return Err(LoadError::Mixed { topic: topic.name.clone() });
                    }
                    let rate: Rate = produce.rate.parse()?;
                    let records = u128::from(rate.records) * 1_000_000_000_000 / u128::from(rate.per.0);
                    per_1000_s += u64::try_from(records).unwrap_or(u64::MAX).max(1);
                    producers += produce.clients;
                    written.get_or_insert_with(|| produce.clone());
                }
                Workload::Consume(consume) if consume.topic == topic.name => groups.push(Group {
                    id: consume.group.clone(),
                    consumers: consume.clients,
                    config: properties(&consume.config),
                }),
                Workload::Produce(_) | Workload::Consume(_) => {}
                other => return Err(LoadError::Kind { kind: other.name() }),
            }
        }
        let Some(produce) = written else { continue };
        let of_topic = values(produce.value_bytes.mean())?;
        loads.push(Load {
            name: topic.name.clone(),
            topics: vec![Topic {
                name: topic.name.clone(),
                partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                config: properties(&topic.config),
            }],
            producers,
            pace: Pace::Steady(Rate { records: per_1000_s, per: Span::from_secs(1_000) }),
            keys: produce.key_distribution(),
            values: of_topic.corpus.clone(),
            producer: properties(&produce.config),
            transaction: None,
            groups,
        });
        contents.push(of_topic);
    }
    if loads.is_empty() { Err(LoadError::Idle) } else { Ok((loads, contents)) }
}
