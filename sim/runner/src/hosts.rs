//! Builds the config of each broker and client in a scenario, and describes the load to the checkers.

use std::collections::BTreeMap;
use std::sync::Arc;

use trial_broker::{BrokerConfig, ProcessRoles};
use trial_checkers::{Load, Promise, Reader};
use trial_client::consumer::ResetPolicy;
use trial_node::{Endpoint, NodeId, RunMark, Time};
use trial_scenarios::Scenario;
use trial_scenarios::operate::{calls, new_topic};
use trial_scenarios::plan::{
    CLUSTER_ID, ClientNumbers, bootstrap, broker_properties, client_workload, endpoints, host_names,
    topic_name,
};
use trial_wire::{StrBytes, TopicName};
use trial_workloads::{
    ClientConfig, ConsumeWorkload, ConsumerRole, Corpus, OperateWorkload, Semantics, SetupWorkload, Share,
    ValueSize, WorkloadConfig,
};

use crate::member::MemberConfig;

/// A host's name and node config.
#[derive(Clone, Debug)]
pub struct HostPlan {
    /// The host's name.
    pub name: String,
    /// Its node's config.
    pub config: MemberConfig,
}

/// Endpoints of the trusted listener, used by the operator and the auditor.
fn trusted_bootstrap(scenario: &Scenario) -> Vec<Endpoint> {
    endpoints(scenario, trial_broker::BROKER_PORT)
}

fn node_id(server: u32) -> NodeId {
    NodeId(server as i32 + 1)
}

/// Builds the brokers, followed by the dedicated controllers.
pub(crate) fn brokers(scenario: &Scenario) -> Vec<HostPlan> {
    let cluster = &scenario.cluster;
    let host = |server| StrBytes::from_string(cluster.host_name(server));
    let voters: BTreeMap<_, _> = cluster.voters().map(|server| (node_id(server), host(server))).collect();
    let config = |server| BrokerConfig {
        behavior: scenario.behavior(),
        node_id: node_id(server),
        roles: match (server < cluster.nodes, voters.contains_key(&node_id(server))) {
            (true, true) => ProcessRoles::Combined,
            (true, false) => ProcessRoles::Broker { host: host(server) },
            (false, _) => ProcessRoles::Controller,
        },
        cluster_id: StrBytes::from_static_str(CLUSTER_ID),
        voters: voters.clone(),
        rack: cluster.rack(server).map(|rack| StrBytes::from_string(rack.clone())),
        properties: broker_properties(scenario),
        users: scenario.cluster.users.clone(),
        acls: scenario.all_acls(),
        features: features(scenario),
    };
    let plan =
        |server| HostPlan { name: cluster.host_name(server), config: MemberConfig::Broker(config(server)) };
    (0..cluster.servers()).map(plan).collect()
}

/// The initial feature levels set by the scenario and its variant.
fn features(scenario: &Scenario) -> BTreeMap<String, i16> {
    let mut features = scenario.cluster.features.clone();
    let transaction_version = scenario.variant().transaction_version;
    features.extend(transaction_version.map(|level| ("transaction.version".to_owned(), level)));
    features
}

/// Builds the clients: first the operator, which creates topics and sends admin requests, then the hosts of
/// queries, then the workload clients. `corpus` returns values of a given size.
pub(crate) fn clients(scenario: &Scenario, corpus: &mut dyn FnMut(ValueSize) -> Corpus) -> Vec<HostPlan> {
    let process = |name: String, bootstrap, workloads: Vec<Arc<dyn WorkloadConfig>>| {
        let config = ClientConfig {
            behavior: scenario.behavior(),
            client_id: StrBytes::from_string(name.clone()),
            bootstrap,
            workloads,
            stop_at: Some(Time::ZERO + scenario.duration),
            mark: RunMark::default(),
        };
        HostPlan { name, config: MemberConfig::Client(config) }
    };
    let mut operator: Vec<Arc<dyn WorkloadConfig>> = vec![Arc::new(setup(scenario))];
    let calls = calls(scenario);
    if !calls.is_empty() {
        operator.push(Arc::new(OperateWorkload { calls, config: BTreeMap::new() }));
    }
    let rows = Vec::from_iter(scenario.query_entries().flat_map(|query| query.program.rows.clone()));
    if !rows.is_empty() {
        operator.push(Arc::new(trial_query::InsertWorkload(rows)));
    }
    let mut hosts = vec![process("operator".to_owned(), trusted_bootstrap(scenario), operator)];
    let of_queries = scenario.query_entries().flat_map(|query| query.hosts(scenario));
    hosts.extend(of_queries.map(|(name, config)| HostPlan { name, config: MemberConfig::Query(config) }));
    let mut names = host_names(scenario).split_off(scenario.cluster.servers() as usize).into_iter();
    let (numbers, _) = ClientNumbers::of(scenario);
    for (index, workload) in scenario.workloads.iter().map(|w| w.get_ref()).enumerate() {
        let values = match workload.value_bytes() {
            Some(bytes) => corpus(bytes),
            None => Corpus::new(vec![bytes::Bytes::new()]),
        };
        for client in 0..workload.clients() {
            let told = client_workload(scenario, index, client, numbers[index], &values)
                .expect("workloads were validated");
            let name = names.next().expect("host_names names every client");
            hosts.push(process(name, bootstrap(scenario), vec![told]));
        }
    }
    hosts
}

/// Builds the client that rereads `topics` at the end. Also returns its first consumer number.
pub(crate) fn auditor(scenario: &Scenario, topics: &[TopicName]) -> (HostPlan, u32) {
    let first = ClientNumbers::of(scenario).1.consumer;
    let workloads = topics.iter().zip(first..).map(|(topic, number)| -> Arc<dyn WorkloadConfig> {
        Arc::new(ConsumeWorkload {
            poll_loop: Default::default(),
            topic: topic.clone(),
            share: Share::whole(number, 1),
            group: None,
            config: BTreeMap::from([
                ("auto.offset.reset".to_owned(), "earliest".to_owned()),
                // Aborted records should stay invisible and do not count as lost.
                ("isolation.level".to_owned(), "read_committed".to_owned()),
                // The audit reads whole logs. Small fetches fit in the CPU cache and reuse warm memory.
                ("max.partition.fetch.bytes".to_owned(), "65536".to_owned()),
            ]),
        })
    });
    let name = "auditor".to_owned();
    let config = ClientConfig {
        behavior: scenario.behavior(),
        client_id: StrBytes::from_static_str("auditor"),
        bootstrap: trusted_bootstrap(scenario),
        workloads: workloads.collect(),
        stop_at: None,
        mark: RunMark::default(),
    };
    (HostPlan { name, config: MemberConfig::Client(config) }, first)
}

fn setup(scenario: &Scenario) -> SetupWorkload {
    let topics = scenario.initial_topics().map(|topic| new_topic(scenario, topic));
    SetupWorkload { brokers: scenario.cluster.nodes, topics: topics.collect(), config: BTreeMap::new() }
}

/// Adds a workload's consumers to their group, or each as a reader of its own.
fn add_readers(readers: &mut Vec<Reader>, role: &ConsumerRole<'_>, consumers: std::ops::Range<u32>) {
    let policy = role.config.get("auto.offset.reset").and_then(|reset| ResetPolicy::parse(&reset.text()));
    let resets_to_latest = policy == Some(ResetPolicy::Latest);
    let resets_by_duration = matches!(policy, Some(ResetPolicy::ByDuration(_)));
    for consumer in consumers {
        match readers.iter_mut().find(|reader| role.group.is_some() && reader.group.as_deref() == role.group)
        {
            Some(group) => {
                group.consumers.push(consumer);
                group.resets_to_latest |= resets_to_latest;
                group.resets_by_duration |= resets_by_duration;
            }
            None => readers.push(Reader {
                group: role.group.map(str::to_owned),
                consumers: vec![consumer],
                resets_to_latest,
                resets_by_duration,
            }),
        }
    }
}

/// Describes the load to the checkers.
pub fn load(scenario: &Scenario) -> Load {
    let (numbers, _) = ClientNumbers::of(scenario);
    let observers =
        (0..scenario.cluster.nodes).filter(|broker| scenario.cluster.voters().all(|voter| voter != *broker));
    let mut load = Load { quorum_observers: observers.map(node_id).collect(), ..Load::default() };
    for (workload, numbers) in scenario.workloads.iter().map(|w| w.get_ref()).zip(numbers) {
        if let Some(pipeline) = workload.pipeline()
            && load.pipelines.iter().all(|known| known.group != pipeline.group)
        {
            load.pipelines.push(trial_checkers::Pipeline {
                group: pipeline.group.to_owned(),
                from: topic_name(pipeline.from),
                to: topic_name(pipeline.to),
                promise: match pipeline.semantics {
                    Semantics::ExactlyOnce => Promise::ExactlyOnce,
                    Semantics::AtLeastOnce => Promise::AtLeastOnce,
                    Semantics::AtMostOnce => Promise::AtMostOnce,
                },
            });
        }
        if let Some(role) = workload.consumer() {
            let consumers = numbers.consumer..numbers.consumer + workload.clients();
            add_readers(&mut load.readers, &role, consumers.clone());
            load.leaving.extend(consumers.clone().filter(|_| workload.lifetime().stop.is_some()));
            load.read_uncommitted.extend(consumers.filter(|_| !role.reads_committed()));
        }
    }
    load
}
