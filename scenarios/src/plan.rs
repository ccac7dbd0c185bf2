//! Derives host names and client configs from a scenario.

use std::sync::Arc;

use trial_broker::BrokerConfig;
use trial_metadata::config::{MIN_SEGMENT_BYTES, MIN_SEGMENT_BYTES_CONFIG};
use trial_node::config::properties;
use trial_node::{Endpoint, Time};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_workloads::{ClientContext, Corpus, InvalidField, Workload, WorkloadConfig};

use crate::Scenario;

pub use trial_workloads::topic_name;

/// The name of the host shared by all external clients.
pub const OUTSIDE: &str = "outside";
/// The id of a cluster without a name.
pub const CLUSTER_ID: &str = "trial-cluster-000000001";

/// Returns the cluster's id.
pub fn cluster_id(scenario: &Scenario) -> String {
    scenario.cluster.id.clone().unwrap_or_else(|| scenario.cluster.own_name(CLUSTER_ID))
}

/// Returns the broker host names in order.
pub fn broker_names(scenario: &Scenario) -> Vec<String> {
    (0..scenario.cluster.nodes).map(|server| scenario.cluster.host_name(server)).collect()
}

/// Returns the brokers' static properties, with those that services need. If the scenario has smaller segments than Kafka accepts, they lower
/// the limit to the smallest.
pub fn broker_properties(scenario: &Scenario) -> SortedMap<String, String> {
    let topics = scenario.topics.iter().map(|topic| &topic.get_ref().config);
    let steps = scenario.admin.iter().map(|entry| entry.get_ref());
    let changes = steps.flat_map(|entry| entry.topic_config.values().chain([&entry.broker_config]));
    let configs =
        topics.chain(changes).chain([&scenario.cluster.config]).chain(scenario.node_configs()).flatten();
    let sizes = configs.filter(|(name, _)| name.ends_with("segment.bytes") && !name.starts_with("internal."));
    let smallest = sizes.filter_map(|(_, size)| size.text().trim().parse::<u32>().ok()).min();
    let lowered = smallest.filter(|size| *size < MIN_SEGMENT_BYTES);
    let mut all: SortedMap<_, _> = scenario.inventories().flat_map(|it| it.broker_configs.clone()).collect();
    all.extend(properties(&scenario.cluster.config));
    all.extend(lowered.map(|size| (MIN_SEGMENT_BYTES_CONFIG.to_owned(), size.to_string())));
    all
}

/// Returns the hosts that faults can target: brokers, dedicated controllers, workloads, services, then the
/// user's application.
pub fn host_names(scenario: &Scenario) -> Vec<String> {
    let cluster = &scenario.cluster;
    let mut names: Vec<String> = (0..cluster.servers()).map(|server| cluster.host_name(server)).collect();
    names.extend(workload_host_names(scenario));
    names.extend(scenario.service_hosts().map(|host| host.name.clone()));
    names.extend(scenario.app_hosts());
    names
}

/// Returns the host of each client of the workloads. Workloads of one kind share one row of numbers.
pub fn workload_host_names(scenario: &Scenario) -> Vec<String> {
    let mut names = Vec::new();
    let mut counts = SortedMap::new();
    for workload in scenario.workloads.iter().map(|w| w.get_ref()) {
        if let Some(hosts) = workload.standby_hosts() {
            names.extend_from_slice(hosts);
            continue;
        }

        let count = counts.entry(workload.name()).or_insert(0);
        let numbers = *count..*count + workload.clients();
        *count = numbers.end;
        names.extend(
            numbers.map(|number| scenario.cluster.own_name(&format!("{}-{number}", workload.name()))),
        );
    }
    names
}

/// Returns the brokers' client endpoints, in order.
pub fn bootstrap(scenario: &Scenario) -> Vec<Endpoint> {
    endpoints(scenario, BrokerConfig::client_port(&properties(&scenario.cluster.config)))
}

/// Returns every broker's endpoint on `port`.
pub fn endpoints(scenario: &Scenario, port: u16) -> Vec<Endpoint> {
    broker_names(scenario).into_iter().map(|name| Endpoint::new(StrBytes::from_string(name), port)).collect()
}

/// The run-wide numbers of a workload's first producer and first consumer.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClientNumbers {
    /// The first producer's number.
    pub producer: u32,
    /// The first consumer's number.
    pub consumer: u32,
}

impl ClientNumbers {
    /// Returns the numbers for the workload that follows `workload`.
    fn after(self, workload: &Workload) -> ClientNumbers {
        let count = |has: bool| if has { workload.clients() } else { 0 };
        ClientNumbers {
            producer: self.producer + count(workload.producer().is_some()),
            consumer: self.consumer + count(workload.consumer().is_some() || workload.worker().is_some()),
        }
    }

    /// Returns each workload's numbers, and the first unused ones.
    pub fn of(scenario: &Scenario) -> (Vec<ClientNumbers>, ClientNumbers) {
        let mut free = scenario.place.first_numbers;
        let numbers = scenario.workloads.iter().map(|workload| {
            let next = free.after(workload.get_ref());
            std::mem::replace(&mut free, next)
        });
        (numbers.collect(), free)
    }
}

/// Builds the config for client `client` of workload `index`.
///
/// # Errors
/// If a workload field is invalid, which cannot happen in a validated scenario.
pub fn client_workload(
    scenario: &Scenario,
    index: usize,
    client: u32,
    numbers: ClientNumbers,
    corpus: &Corpus,
) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
    let workload = scenario.workloads[index].get_ref();
    workload.client(&ClientContext {
        client,
        first_producer: numbers.producer,
        first_consumer: numbers.consumer,
        start_at: Time::ZERO + scenario.warmup,
        corpus,
        registry: scenario.registry_ports(),
        login: scenario.login(workload.user()),
        group_protocol: scenario.variant().group_protocol.map(|protocol| protocol.of_client(client)),
    })
}

/// Counts the scheduled records. Excludes transactions and pipelines, whose output is not known in advance.
pub fn scheduled_records(scenario: &Scenario) -> u64 {
    // A standby sends the records that its original has on its schedule.
    let workloads = scenario.workloads.iter().map(|w| w.get_ref());
    let workloads = workloads.filter(|w| !w.transacts() && w.standby_hosts().is_none());
    let scheduled: u64 =
        workloads.map(|workload| workload.scheduled(scenario.warmup, scenario.duration)).sum();
    scheduled - scenario.skipped_records()
}
