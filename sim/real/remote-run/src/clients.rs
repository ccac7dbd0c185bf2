//! Builds the client configs for a run against a real cluster.

use std::sync::Arc;

use trial_node::{Behavior, Endpoint, KafkaFault, RunMark, Time};
use trial_scenarios::Scenario;
use trial_scenarios::plan::{ClientNumbers, host_names};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_workloads::{
    ClientConfig, ClientContext, ConsumeWorkload, Corpus, InvalidField, Share, ValueSize, WorkloadConfig,
    topic_name,
};

use trial_runner::hosts::HostPlan;
use trial_world::Role;

/// Settings shared by all clients in the run.
#[derive(Clone)]
pub(crate) struct ClientSettings {
    /// The version of Kafka whose clients they follow.
    pub kafka: trial_node::KafkaVersion,
    pub bootstrap: Vec<Endpoint>,
    /// Empty if the scenario has no schema registry.
    pub registry: Vec<Endpoint>,
    /// Authentication configs.
    pub login: SortedMap<String, String>,
    pub mark: RunMark,
    /// The `client.id` prefix.
    pub prefix: String,
}

impl ClientSettings {
    fn process(
        &self,
        name: String,
        index: usize,
        workload: Arc<dyn WorkloadConfig>,
        stop_at: Option<Time>,
    ) -> HostPlan {
        let config = ClientConfig {
            // The cluster is under test, so a fault of Kafka's producer must not cost records.
            behavior: Behavior::default().with_kafka(self.kafka).fixing([KafkaFault::FirstBatchOvertaken]),
            client_id: StrBytes::from_string(format!("{}{name}", self.prefix)),
            bootstrap: self.bootstrap.clone(),
            workloads: vec![workload],
            stop_at,
            mark: self.mark,
        };
        HostPlan::client(name, Role::Workload(index), config)
    }

    /// Builds the workload clients. `corpus` returns values of a given size.
    ///
    /// # Errors
    /// If a workload field is invalid, which cannot happen in a validated scenario.
    pub fn load(
        &self,
        scenario: &Scenario,
        corpus: &mut dyn FnMut(ValueSize) -> Corpus,
    ) -> Result<Vec<HostPlan>, InvalidField> {
        let mut names = host_names(scenario).into_iter();
        let mut hosts = Vec::new();
        for (index, (workload, numbers)) in
            scenario.workloads.iter().zip(ClientNumbers::of(scenario).0).enumerate()
        {
            let workload = workload.get_ref();
            let values = match workload.value_bytes() {
                Some(bytes) => corpus(bytes),
                None => Corpus::new(vec![bytes::Bytes::new()]),
            };

            for client in 0..workload.clients() {
                let told = workload.client(&ClientContext {
                    client,
                    first_producer: numbers.producer,
                    first_consumer: numbers.consumer,
                    start_at: Time::ZERO + scenario.warmup,
                    corpus: &values,
                    registry: self.registry.clone(),
                    login: self.login.clone(),
                    group_protocol: scenario.variant().group_protocol.map(|p| p.of_client(client)),
                })?;
                let name = names.next().expect("host_names names every client");
                hosts.push(self.process(name, index, told, Some(Time::ZERO + scenario.duration)));
            }
        }
        Ok(hosts)
    }

    /// Builds the auditor, which rereads each topic with a separate consumer at the end. Also returns its
    /// first consumer number. If `group` names a group for a topic, the auditor starts at that group's
    /// offsets to skip pre-existing records.
    pub fn auditor(&self, scenario: &Scenario, group: impl Fn(&str) -> Option<String>) -> (HostPlan, u32) {
        let first = ClientNumbers::of(scenario).1.consumer;
        let mut config = self.login.clone();
        config.extend(
            [
                ("auto.offset.reset", "earliest"),
                ("enable.auto.commit", "false"),
                // Aborted records should stay invisible and do not count as lost.
                ("isolation.level", "read_committed"),
            ]
            .map(|(name, value)| (name.to_owned(), value.to_owned())),
        );

        let topics = scenario.topics.iter().map(|topic| topic.get_ref().name.as_str());
        let workloads = topics.zip(first..).map(|(topic, number)| -> Arc<dyn WorkloadConfig> {
            Arc::new(ConsumeWorkload {
                more_topics: Vec::new(),
                schemas: None,
                poll_loop: Default::default(),
                topic: topic_name(topic),
                share: Share::whole(number, 1),
                group: group(topic).map(StrBytes::from_string),
                config: config.clone(),
            })
        });

        let config = ClientConfig {
            behavior: Behavior::default(),
            client_id: StrBytes::from_string(format!("{}auditor", self.prefix)),
            bootstrap: self.bootstrap.clone(),
            workloads: workloads.collect(),
            stop_at: None,
            mark: self.mark,
        };
        (HostPlan::client("auditor".to_owned(), Role::Auditor, config), first)
    }
}
