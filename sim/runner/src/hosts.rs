//! Plans the hosts of a scenario, and describes the load to the checkers.

use std::sync::Arc;

use trial_broker::{BrokerConfig, ProcessRoles};
use trial_checkers::{DeclaredLoad, DeclaredReader};
use trial_client::consumer::ResetPolicy;
use trial_node::{Endpoint, RunMark, Time};
use trial_observer::MemberConfig;
use trial_scenarios::Scenario;
use trial_scenarios::admin::{calls, new_topic};
use trial_scenarios::plan::{
    ClientNumbers, broker_properties, client_workload, cluster_id, endpoints, topic_name, workload_host_names,
};
use trial_service_api::Process;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName};
use trial_workloads::{
    ClientConfig, ConsumeWorkload, ConsumerRole, Corpus, OperateWorkload, SetupWorkload, Share, ValueSize,
    WorkloadConfig,
};
use trial_world::{ClusterId, HostRow, HostSpec, MachineProfile, Role, ServerRole};

/// A host that is yet to be put on an engine.
#[derive(Clone)]
pub struct HostPlan {
    /// The host's name.
    pub name: String,
    /// Its job.
    pub role: Role,
    /// The ports on which its node listens.
    pub ports: Vec<u16>,
    /// Its node's config.
    pub config: MemberConfig,
}

impl HostPlan {
    /// Plans a host for a client, which listens on no port.
    pub fn client(name: String, role: Role, config: ClientConfig) -> HostPlan {
        HostPlan { name, role, ports: Vec::new(), config: MemberConfig::Client(config) }
    }

    pub(crate) fn row(&self, cluster: ClusterId) -> HostRow {
        HostRow { name: self.name.clone(), cluster, role: self.role }
    }

    pub(crate) fn on(self, profile: MachineProfile) -> HostSpec<MemberConfig> {
        HostSpec { name: self.name, ports: self.ports, profile, config: self.config }
    }
}

/// Plans all hosts that a run starts with. `corpus` returns values of a given size.
///
/// Their order decides their ids, and so is part of every trace hash.
pub(crate) fn of(scenario: &Scenario, corpus: &mut dyn FnMut(ValueSize) -> Corpus) -> Vec<HostPlan> {
    [servers(scenario), vec![operator(scenario)], of_services(scenario), of_workloads(scenario, corpus)]
        .concat()
}

/// Plans the brokers, followed by the dedicated controllers.
pub fn servers(scenario: &Scenario) -> Vec<HostPlan> {
    let cluster = &scenario.cluster;
    let host = |server| StrBytes::from_string(cluster.host_name(server));
    let voters: SortedMap<_, _> =
        cluster.voters().map(|server| (cluster.node_id(server), host(server))).collect();
    let properties = broker_properties(scenario);
    let metadata_pool = trial_broker::MetadataPool::default();

    let plan = |index| {
        let node = cluster.node_id(index);
        let server =
            ServerRole { node, is_broker: index < cluster.nodes, is_voter: voters.contains_key(&node) };
        let mut properties = properties.clone();
        properties.extend(
            cluster
                .node_config
                .get(&cluster.host_name(index))
                .into_iter()
                .flat_map(trial_scenarios::properties),
        );
        let config = BrokerConfig {
            behavior: scenario.behavior(),
            node_id: node,
            roles: match server {
                ServerRole { is_broker: false, .. } => ProcessRoles::Controller,
                ServerRole { is_voter: false, .. } => ProcessRoles::Broker { host: host(index) },
                ServerRole { .. } => ProcessRoles::Combined,
            },
            cluster_id: StrBytes::from_string(cluster_id(scenario)),
            voters: voters.clone(),
            rack: cluster.rack(index).map(|rack| StrBytes::from_string(rack.clone())),
            properties: properties.clone(),
            users: cluster.users.clone(),
            acls: scenario.all_acls(),
            features: features(scenario),
            log_times: scenario.log_times(&properties),
            metadata_pool: metadata_pool.clone(),
        };

        HostPlan {
            name: cluster.host_name(index),
            role: Role::Server(server),
            ports: BrokerConfig::ports(&properties),
            config: MemberConfig::Broker(Box::new(config)),
        }
    };
    (0..cluster.servers()).map(plan).collect()
}

/// Endpoints of the trusted listener, used by the operator and the auditor.
fn trusted_bootstrap(scenario: &Scenario) -> Vec<Endpoint> {
    endpoints(scenario, trial_broker::BROKER_PORT)
}

/// The initial feature levels set by the scenario and its variant.
pub fn features(scenario: &Scenario) -> SortedMap<String, i16> {
    let mut features = scenario.cluster.features.clone();
    let transaction_version = scenario.variant().transaction_version;
    features.extend(transaction_version.map(|level| ("transaction.version".to_owned(), level)));
    features
}

/// Plans the client that creates the topics and sends admin requests.
pub(crate) fn operator(scenario: &Scenario) -> HostPlan {
    let mut workloads: Vec<Arc<dyn WorkloadConfig>> = vec![Arc::new(setup(scenario))];
    let calls = calls(scenario);
    if !calls.is_empty() {
        workloads.push(Arc::new(OperateWorkload { calls, config: SortedMap::new() }));
    }
    workloads.extend(scenario.services.iter().filter_map(|service| service.deployment.operator_workload()));

    let name = scenario.cluster.own_name("operator");
    let config = client_config(scenario, &name, trusted_bootstrap(scenario), workloads);
    HostPlan::client(name, Role::Operator, config)
}

pub(crate) fn of_services(scenario: &Scenario) -> Vec<HostPlan> {
    let mut hosts = Vec::new();
    for (index, service) in scenario.services.iter().enumerate() {
        for Process { host, ports, config } in service.deployment.processes(scenario) {
            hosts.push(HostPlan {
                name: host,
                role: Role::Service(index),
                ports,
                config: MemberConfig::Service(config),
            });
        }
    }
    hosts
}

/// Lists the brokers' endpoints for clients, and all ports of the services.
pub fn endpoints_for_services(scenario: &Scenario) -> Vec<Endpoint> {
    let ports =
        |plan: HostPlan| plan.ports.into_iter().map(move |port| Endpoint::new(plan.name.clone(), port));
    trusted_bootstrap(scenario).into_iter().chain(of_services(scenario).into_iter().flat_map(ports)).collect()
}

fn of_workloads(scenario: &Scenario, corpus: &mut dyn FnMut(ValueSize) -> Corpus) -> Vec<HostPlan> {
    let mut names = workload_host_names(scenario).into_iter();
    let (numbers, _) = ClientNumbers::of(scenario);

    let mut hosts = Vec::new();
    for (index, workload) in scenario.workloads.iter().map(|w| w.get_ref()).enumerate() {
        let values = match workload.value_bytes() {
            Some(bytes) => corpus(bytes),
            None => Corpus::new(vec![bytes::Bytes::new()]),
        };
        for client in 0..workload.clients() {
            let told = client_workload(scenario, index, client, numbers[index], &values)
                .expect("workloads were validated");
            let name = names.next().expect("every client has a name");
            let config = client_config(scenario, &name, scenario.bootstrap_of(workload), vec![told]);
            hosts.push(HostPlan::client(name, Role::Workload(index), config));
        }
    }
    hosts
}

fn client_config(
    scenario: &Scenario,
    name: &str,
    bootstrap: Vec<Endpoint>,
    workloads: Vec<Arc<dyn WorkloadConfig>>,
) -> ClientConfig {
    ClientConfig {
        behavior: scenario.behavior(),
        client_id: StrBytes::from_string(name.to_owned()),
        bootstrap,
        workloads,
        stop_at: Some(Time::ZERO + scenario.duration),
        mark: RunMark::default(),
    }
}

/// Builds the client that rereads `topics` at the end. Also returns its first consumer number.
pub(crate) fn auditor(scenario: &Scenario, topics: &[TopicName]) -> (HostPlan, u32) {
    let first = ClientNumbers::of(scenario).1.consumer;
    let workloads = topics.iter().zip(first..).map(|(topic, number)| -> Arc<dyn WorkloadConfig> {
        Arc::new(ConsumeWorkload {
            more_topics: Vec::new(),
            schemas: None,
            poll_loop: Default::default(),
            topic: topic.clone(),
            share: Share::whole(number, 1),
            group: None,
            config: SortedMap::from([
                ("auto.offset.reset".to_owned(), "earliest".to_owned()),
                // Aborted records should stay invisible and do not count as lost.
                ("isolation.level".to_owned(), "read_committed".to_owned()),
                // The audit reads whole logs. Small fetches fit in the CPU cache and reuse warm memory.
                ("max.partition.fetch.bytes".to_owned(), "65536".to_owned()),
            ]),
        })
    });

    let name = scenario.cluster.own_name("auditor");
    let config = client_config(scenario, &name, trusted_bootstrap(scenario), workloads.collect());
    (HostPlan::client(name, Role::Auditor, ClientConfig { stop_at: None, ..config }), first)
}

fn setup(scenario: &Scenario) -> SetupWorkload {
    let topics = scenario.initial_topics().map(|topic| new_topic(scenario, topic));
    SetupWorkload {
        brokers: scenario.cluster.nodes,
        topics: topics.collect(),
        group_configs: scenario.share_group_configs(),
        first_calls: crate::warm_up::first_calls(scenario),
        config: SortedMap::new(),
    }
}

/// Adds a workload's consumers to their group, or each as a reader of its own. `places` has each group's index.
fn add_readers<'a>(
    readers: &mut Vec<DeclaredReader>,
    places: &mut SortedMap<&'a str, usize>,
    role: &ConsumerRole<'a>,
    consumers: std::ops::Range<u32>,
) {
    let policy = role.config.get("auto.offset.reset").and_then(|reset| ResetPolicy::parse(&reset.text()));
    let resets_to_latest = policy == Some(ResetPolicy::Latest);
    let resets_by_duration = matches!(policy, Some(ResetPolicy::ByDuration(_)));
    let stores_early = role.config.get("enable.auto.offset.store").is_some_and(|it| it.text() == "true");
    for consumer in consumers {
        let place = role.group.map(|group| *places.entry(group).or_insert(readers.len()));
        match place.and_then(|place| readers.get_mut(place)) {
            Some(group) => {
                group.consumers.push(consumer);
                group.resets_to_latest |= resets_to_latest;
                group.resets_by_duration |= resets_by_duration;
                group.stores_early |= stores_early;
            }
            None => readers.push(DeclaredReader {
                group: role.group.map(str::to_owned),
                consumers: vec![consumer],
                resets_to_latest,
                resets_by_duration,
                stores_early,
            }),
        }
    }
}

/// Describes the load to the checkers.
pub fn load(scenario: &Scenario) -> DeclaredLoad {
    let (numbers, _) = ClientNumbers::of(scenario);
    let observers =
        (0..scenario.cluster.nodes).filter(|broker| scenario.cluster.voters().all(|voter| voter != *broker));
    let mut load = DeclaredLoad {
        quorum_observers: observers.map(|server| scenario.cluster.node_id(server)).collect(),
        shuffled: scenario.shuffled_topics().map(topic_name).collect(),
        ..DeclaredLoad::default()
    };

    let mut pipelines = SortedSet::new();
    let mut places = SortedMap::new();
    for (workload, numbers) in scenario.workloads.iter().map(|w| w.get_ref()).zip(numbers) {
        if !workload.is_enabled() {
            continue;
        }
        if let Some(pipeline) = workload.pipeline()
            && pipelines.insert(pipeline.group)
        {
            load.pipelines.push(trial_checkers::DeclaredPipeline {
                group: pipeline.group.to_owned(),
                from: topic_name(pipeline.from),
                to: topic_name(pipeline.to),
                promise: pipeline.semantics,
            });
        }
        if let Some(role) = workload.consumer() {
            let consumers = numbers.consumer..numbers.consumer + workload.clients();
            add_readers(&mut load.readers, &mut places, &role, consumers.clone());
            if let Some(id) = role.instance_id() {
                let ids = (0..workload.clients()).map(|client| format!("{id}-{client}"));
                load.instance_ids.extend(consumers.clone().zip(ids));
            }
            let may_leave = workload.lifetime().stop.is_some() || workload.is_steered();
            load.leaving.extend(consumers.clone().filter(|_| may_leave));
            load.read_uncommitted.extend(consumers.filter(|_| !role.reads_committed()));
        }
    }
    load
}
