//! The `[[admin]]` table: elections, reassignments, and changes to topics, configs, quotas and ACLs.
//!
//! To add an `[[admin]]` step, extend `AdminEntry` here, and `AdminCall` in `sim/kafka/client/src/admin/call.rs`.

mod acls;
mod check;
mod placement;
mod reset;
mod roll;
mod subjects;

use serde::Deserialize;
use trial_client::NewTopic;
use trial_client::admin::{AdminCall, AlterConfig, AlterQuota, ConfigTarget, ElectionType};
use trial_faults::{Fault, FaultAction, Leadership, parse_partition};
use trial_node::config::{Value, properties};
use trial_node::{NodeId, Offset, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::{nearest, quantity};
use trial_wire::{StrBytes, TopicName};
use trial_workloads::{Operation, ScheduledCall};

use crate::check::Mistake;
use crate::plan::{broker_names, topic_name};
use crate::tables::acl::AclEntry;
use crate::text::meant;
use crate::{Scenario, Topic};

pub use placement::assignments;
pub use reset::ResetEntry;
pub use roll::{RollEntry, RollWait};
pub(crate) use subjects::Subjects;

/// The client id that stands for the default quota, as in Kafka's tools.
const DEFAULT_CLIENT: &str = "<default>";

/// Admin operations to send at a given time through Kafka's admin API.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AdminEntry {
    /// Time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The broker to send the requests to. By default the admin client chooses. `delete_records` always goes to
    /// the leader.
    pub via: Option<String>,
    /// The time after which the operator gives up on an operation, which may still take effect. For a roll it
    /// limits each wait, and the default is `settle` instead. Defaults to `"60s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub timeout: Option<Span>,
    /// Topics to delete.
    #[serde(default)]
    pub delete_topics: Vec<String>,
    /// Topics to create, as their `[[topic]]` describes them. Unless a step deletes such a topic first, it does
    /// not exist until now.
    #[serde(default)]
    pub create_topics: Vec<String>,
    /// The new total number of partitions for each topic.
    #[serde(default)]
    pub add_partitions: SortedMap<String, u32>,
    /// Partitions to reassign (KIP-455) and their target brokers, preferred leader first.
    #[serde(default)]
    pub reassign: SortedMap<String, Vec<String>>,
    /// Partitions whose ongoing reassignment should be cancelled.
    #[serde(default)]
    pub cancel_reassignment: Vec<String>,
    /// Cluster-wide broker configs, by their Kafka names.
    #[serde(default)]
    pub broker_config: SortedMap<String, Value>,
    /// Configs for each topic, by their Kafka names.
    #[serde(default)]
    pub topic_config: SortedMap<String, SortedMap<String, Value>>,
    /// Per-second quotas for each client id, by their Kafka names. `<default>` applies to clients without
    /// their own quota, and 0 removes a quota.
    #[serde(default)]
    pub client_quota: SortedMap<String, SortedMap<String, u32>>,
    /// ACLs to create, each with the keys of an `[[acl]]`.
    #[serde(default)]
    pub add_acls: Vec<AclEntry>,
    /// ACLs to delete, each written as it was added, with some or all of its operations.
    #[serde(default)]
    pub remove_acls: Vec<AclEntry>,
    /// For each partition or topic, the offset before which records are deleted. -1 stands for the high watermark.
    #[serde(default)]
    pub delete_records: SortedMap<String, i64>,
    /// Partitions or topics that, where leaderless, should elect any live replica, even one that lacks records.
    #[serde(default)]
    pub elect_unclean: Vec<String>,
    /// A broker to unregister, as `kafka-cluster unregister` does.
    pub unregister_broker: Option<String>,
    /// Groups whose offsets to move, as `kafka-consumer-groups --reset-offsets` does.
    #[serde(default)]
    pub reset_offsets: Vec<ResetEntry>,
    /// Restarts brokers one after the other, as in `{ wait = "in-sync" }`.
    pub roll: Option<RollEntry>,
    /// With `false`, the step is left out, and the others keep their numbers. Defaults to `true`.
    pub enabled: Option<bool>,
}

impl AdminEntry {
    /// Lists the entry's operations in the order in which they run.
    fn operations(&self, subjects: &Subjects<'_>) -> Vec<Operation> {
        let resets = self.reset_offsets.iter().filter_map(|reset| reset.request(subjects, self.at).ok());
        self.calls(subjects)
            .into_iter()
            .map(Operation::Call)
            .chain(resets.map(Operation::ResetOffsets))
            .collect()
    }

    /// Converts the entry to admin client calls.
    fn calls(&self, subjects: &Subjects<'_>) -> Vec<AdminCall> {
        let brokers = &broker_names(subjects.scenario);
        let mut calls = self.topic_calls(subjects);

        let moves = self.reassign.iter().map(|(name, target)| (name, Some(node_ids(brokers, target))));
        let cancelled = self.cancel_reassignment.iter().map(|name| (name, None));
        let partitions: Vec<_> = moves
            .chain(cancelled)
            .filter_map(|(name, target)| Some((parse_partition(name).ok()?, target)))
            .collect();
        if !partitions.is_empty() {
            calls.push(AdminCall::Reassign(partitions));
        }

        let mut resources = Vec::new();
        if !self.broker_config.is_empty() {
            resources.push((ConfigTarget::Broker(StrBytes::new()), changes(&self.broker_config)));
        }
        resources.extend(self.topic_config.iter().map(|(topic, config)| {
            (ConfigTarget::Topic(TopicName(StrBytes::from_string(topic.clone()))), changes(config))
        }));
        if !resources.is_empty() {
            calls.push(AdminCall::AlterConfigs(resources));
        }

        let quotas = self.client_quota.iter().flat_map(|(client_id, quotas)| {
            quotas.iter().map(move |(key, value)| AlterQuota {
                client_id: (client_id != DEFAULT_CLIENT).then(|| StrBytes::from_string(client_id.clone())),
                key: StrBytes::from_string(key.clone()),
                value: (*value > 0).then_some(*value),
            })
        });
        let quotas: Vec<_> = quotas.collect();
        if !quotas.is_empty() {
            calls.push(AdminCall::AlterQuotas(quotas));
        }

        calls.extend(self.acl_calls());
        calls.extend(self.delete_records.iter().flat_map(|(name, before)| {
            subjects
                .partitions_at(name, self.at)
                .into_iter()
                .map(|tp| AdminCall::DeleteRecords(tp, Offset(*before)))
        }));
        if !self.elect_unclean.is_empty() {
            let partitions = self.elect_unclean.iter().flat_map(|name| subjects.partitions_at(name, self.at));
            calls.push(AdminCall::ElectLeaders(ElectionType::Unclean, Some(partitions.collect())));
        }
        calls.extend(
            node_ids(brokers, self.unregister_broker.as_slice()).into_iter().map(AdminCall::UnregisterBroker),
        );
        calls
    }

    /// Returns the calls that delete, create and grow topics, in that order.
    fn topic_calls(&self, subjects: &Subjects<'_>) -> Vec<AdminCall> {
        let mut calls = Vec::new();
        if !self.delete_topics.is_empty() {
            calls.push(AdminCall::DeleteTopics(
                self.delete_topics.iter().map(|name| topic_name(name)).collect(),
            ));
        }
        if !self.create_topics.is_empty() {
            let topics = self.create_topics.iter().filter_map(|name| subjects.declared.get(name.as_str()));
            calls.push(AdminCall::CreateTopics(
                topics.map(|topic| new_topic(subjects.scenario, topic)).collect(),
            ));
        }
        if !self.add_partitions.is_empty() {
            let totals = self.add_partitions.iter().map(|(name, total)| (topic_name(name), *total as i32));
            calls.push(AdminCall::CreatePartitions(totals.collect()));
        }
        calls
    }
}

impl Scenario {
    /// Returns the `[[admin]]` steps that are enabled.
    pub fn admin_steps(&self) -> impl Iterator<Item = &AdminEntry> {
        self.admin.iter().map(|step| step.get_ref()).filter(|step| step.enabled != Some(false))
    }

    /// Returns the topics that exist before the load starts: all but those whose first step creates them.
    pub fn initial_topics(&self) -> impl Iterator<Item = &Topic> {
        let first = |names: fn(&AdminEntry) -> &[String]| {
            let mut times = SortedMap::new();
            for step in self.admin.iter().map(|step| step.get_ref()) {
                for name in names(step) {
                    let first = times.entry(name).or_insert(step.at);
                    *first = step.at.min(*first);
                }
            }
            times
        };
        let deleted = first(|step| &step.delete_topics);
        let created = first(|step| &step.create_topics);
        let awaited = SortedSet::from_iter(self.admin_steps().flat_map(|step| &step.create_topics));

        self.topics.iter().map(|topic| topic.get_ref()).filter(move |Topic { name, .. }| {
            // Disabled steps count here, so that leaving out a deletion does not delay the topic.
            let is_deleted_first = deleted.contains_key(name) && deleted.get(name) <= created.get(name);
            is_deleted_first || !awaited.contains(name)
        })
    }

    /// Returns the time of the first entry that adds partitions to each topic, and the highest total of all such entries.
    pub(crate) fn growing_topics(&self) -> SortedMap<&str, (Span, u32)> {
        let mut topics = SortedMap::new();
        for step in self.admin.iter().map(|step| step.get_ref()) {
            for (name, total) in &step.add_partitions {
                let (_, most) = topics.entry(name.as_str()).or_insert((step.at, *total));
                *most = *total.max(most);
            }
        }
        topics
    }
}

/// Describes a scenario's topic to the admin client.
pub fn new_topic(scenario: &Scenario, topic: &Topic) -> NewTopic {
    let brokers = broker_names(scenario);
    NewTopic {
        name: topic_name(&topic.name),
        partitions: topic.partitions as i32,
        replication_factor: topic.replication_factor as i16,
        assignments: topic.assignments.iter().map(|replicas| node_ids(&brokers, replicas)).collect(),
        configs: properties(&topic.config),
    }
}

/// Maps broker names to node ids, with which they end.
pub fn node_ids(brokers: &[String], names: &[String]) -> Vec<NodeId> {
    let known = names.iter().filter(|name| brokers.contains(name));
    known.filter_map(|name| name.rsplit('-').next()?.parse().ok().map(NodeId)).collect()
}

/// Validates a replica list.
pub(crate) fn wrong_replicas(brokers: &[String], names: &[String]) -> Option<Mistake> {
    for (i, name) in names.iter().enumerate() {
        if !brokers.contains(name) {
            let near = nearest(name, brokers.iter().map(String::as_str));
            return Some((name.clone(), format!("there is no broker {name:?}{}", meant(near))).into());
        }
        if names[..i].contains(name) {
            return Some((name.clone(), format!("broker {name:?} is listed twice")).into());
        }
    }
    names.is_empty().then(|| ("[]".to_owned(), "a partition needs at least one replica".to_owned()).into())
}

fn changes(config: &SortedMap<String, Value>) -> Vec<AlterConfig> {
    let change = |(name, value): (String, String)| AlterConfig {
        name: StrBytes::from_string(name),
        value: Some(StrBytes::from_string(value)),
    };
    properties(config).into_iter().map(change).collect()
}

/// Returns the operator's admin calls and their times: the `[[admin]]` entries plus the fault plan's
/// preferred leader elections. Simultaneous elections share one call.
pub fn calls(scenario: &Scenario) -> Vec<ScheduledCall> {
    let plan = scenario.plan();
    let mut elections: SortedMap<Time, Vec<TopicPartition>> = SortedMap::new();
    for moment in plan.schedule().into_iter().filter(|moment| moment.what == FaultAction::Inject) {
        let entry = &plan.entries[moment.entry];
        if let Fault::TransferLeadership(Leadership::Partition(tp)) = &entry.fault
            && scenario.is_cluster_of(entry)
        {
            elections.entry(moment.at).or_default().push(tp.clone());
        }
    }
    let mut calls: Vec<ScheduledCall> = elections
        .into_iter()
        .map(|(at, partitions)| ScheduledCall {
            at,
            call: Operation::Call(AdminCall::ElectLeaders(ElectionType::Preferred, Some(partitions))),
            via: None,
            timeout: None,
        })
        .collect();

    let brokers = broker_names(scenario);
    let subjects = Subjects::of(scenario);
    for entry in scenario.admin_steps() {
        let at = Time::ZERO + entry.at;
        let timeout = entry.timeout;
        let via = node_ids(&brokers, entry.via.as_slice()).pop();
        calls.extend(entry.operations(&subjects).into_iter().map(|call| ScheduledCall {
            at,
            call,
            via,
            timeout,
        }));
    }
    calls
}

#[cfg(test)]
mod tests;
