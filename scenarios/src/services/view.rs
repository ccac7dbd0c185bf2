//! Shows a scenario to its services.

use std::sync::Arc;

use trial_metadata::config::ConfigScope;
use trial_node::config::Value;
use trial_node::{Behavior, Endpoint, KafkaVersion, Span};
use trial_service_api::{Deployment, ScenarioTopic, ScenarioView, UserSchema};
use trial_sorted::SortedMap;
use trial_workloads::Workload;
use trial_world::WorldConfig;

use crate::tables::cluster::wrong_configs;
use crate::{Scenario, plan};

impl ScenarioView for Scenario {
    fn source(&self) -> &str {
        &self.source
    }

    fn warmup(&self) -> Span {
        self.warmup
    }

    fn duration(&self) -> Span {
        self.duration
    }

    fn wall_start_ms(&self) -> i64 {
        WorldConfig::new(0).wall_start_ms
    }

    fn behavior(&self) -> Behavior {
        Scenario::behavior(self)
    }

    fn version_fix(&self, since: KafkaVersion) -> String {
        Scenario::version_fix(self, since)
    }

    fn has_promise(&self) -> bool {
        self.has_promise
    }

    fn has_workloads(&self) -> bool {
        !self.workloads.is_empty()
    }

    fn enabled_workloads(&self) -> Vec<&Workload> {
        Scenario::enabled_workloads(self).collect()
    }

    fn group_ids(&self) -> Vec<String> {
        self.groups().map(str::to_owned).collect()
    }

    fn first_schema(&self, subject: &str) -> Option<UserSchema> {
        let (topic, part) = subject.rsplit_once('-')?;
        self.workloads.iter().find_map(|workload| match (workload.get_ref(), part) {
            (Workload::Produce(entry), "key") if entry.topic == topic => entry.first_schemas().key,
            (Workload::Produce(entry), "value") if entry.topic == topic => entry.first_schemas().value,
            _ => None,
        })
    }

    fn cluster_name(&self) -> Option<&str> {
        self.cluster.name.as_deref()
    }

    fn own_name(&self, name: &str) -> String {
        self.cluster.own_name(name)
    }

    fn cluster_id(&self) -> String {
        crate::plan::cluster_id(self)
    }

    fn clusters(&self) -> Vec<String> {
        self.each_cluster().filter_map(|it| it.cluster.name.clone()).collect()
    }

    fn cluster(&self, name: &str) -> Option<&dyn ScenarioView> {
        Some(self.each_cluster().find(|it| it.cluster.is_called(name))?)
    }

    fn deployments(&self, table: &str) -> Vec<(String, Arc<dyn Deployment>)> {
        let deployments = self.each_cluster().filter_map(|it| {
            let service = it.service(table)?;
            Some((it.cluster.name.clone().unwrap_or_default(), service.deployment.clone()))
        });
        deployments.collect()
    }

    fn broker_count(&self) -> u32 {
        self.cluster.nodes
    }

    fn bootstrap(&self) -> Vec<Endpoint> {
        match self.cluster.trust_services {
            true => plan::endpoints(self, trial_broker::BROKER_PORT),
            false => plan::bootstrap(self),
        }
    }

    fn broker_config(&self, name: &str) -> Option<String> {
        self.cluster.config.get(name).map(Value::text)
    }

    fn broker_limit(&self, name: &str) -> u64 {
        self.limit(name)
    }

    fn schema_registry(&self) -> Vec<Endpoint> {
        self.registry_ports()
    }

    fn topics(&self) -> Vec<ScenarioTopic> {
        let topics = self.topics.iter().map(|topic| topic.get_ref());
        let topics = topics.map(|topic| ScenarioTopic {
            name: topic.name.clone(),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            config: topic.config.clone(),
        });
        topics.collect()
    }

    fn wrong_topic_configs(&self, configs: &SortedMap<String, Value>) -> SortedMap<String, String> {
        wrong_configs(Scenario::behavior(self), ConfigScope::Topic, configs)
    }

    fn login(&self, user: Option<&str>) -> SortedMap<String, String> {
        Scenario::login(self, user.filter(|_| !self.cluster.trust_services))
    }

    fn wrong_login(&self, user: Option<&str>, logs_in: bool) -> Option<(&'static str, String)> {
        Scenario::wrong_login(self, user, logs_in || self.cluster.trust_services)
    }

    fn hosted_workloads(&self) -> Vec<(&Workload, Vec<String>)> {
        let known = self.hosts_are_known().then(|| plan::workload_host_names(self));
        let mut names = known.unwrap_or_default().into_iter();
        let workloads = self.workloads.iter().map(|workload| workload.get_ref());
        workloads.map(|it| (it, names.by_ref().take(it.clients() as usize).collect())).collect()
    }

    fn host_names(&self) -> Option<Vec<String>> {
        self.hosts_are_known().then(|| plan::host_names(self))
    }
}
