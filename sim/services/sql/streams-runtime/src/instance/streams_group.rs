//! Takes part in a streams group (KIP-1071), whose coordinator creates the internal topics and assigns the tasks.
//!
//! A query joins one if it has `group.protocol=streams`. `trial sql --test` refuses that setting, because it always
//! runs Kafka 4.1. With `--bootstrap` and on the ksqlDB port, the version is not checked, so such a query makes no
//! progress on a cluster older than 4.2.

use trial_client::consumer::{StreamsApplication, StreamsTask};
use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_node::{Io, Now};
use trial_sorted::SortedSet;
use trial_streams_operators::{SubTopology, TopicId, TopicKind};
use trial_wire::messages::streams_group_heartbeat_request as wire;
use trial_wire::messages::streams_group_heartbeat_response::TopicPartition;
use trial_wire::{ErrorCode, StrBytes};
use trial_workloads::topic_name;

use super::rebalance::partitions_changed;
use super::{Instance, Interruption};
use crate::TaskId;
use crate::assignor::Placement;

/// The codes of statuses that a heartbeat's response can carry.
const INCORRECTLY_PARTITIONED_TOPICS: i8 = 2;
const MISSING_INTERNAL_TOPICS: i8 = 3;
const SHUTDOWN_APPLICATION: i8 = 4;
/// The port of ksqlDB. Pull queries need only the endpoint's host.
const ENDPOINT_PORT: u16 = 8088;

impl Instance {
    pub(super) fn streams_application(&self) -> StreamsApplication {
        let parts = self.config.plan.sub_topologies();
        let name = StrBytes::from_string(self.config.name.clone());
        let input = |topic: &TopicId| (TopicSlot(topic.0), self.counts.topics[topic.0] as i32);
        let subtopologies = parts.iter().enumerate().map(|(index, part)| self.subtopology(index, part));
        StreamsApplication {
            topology: wire::Topology::default().with_subtopologies(subtopologies.collect()),
            inputs: parts.iter().map(|part| part.sources.iter().map(input).collect()).collect(),
            endpoint: Some(wire::Endpoint::default().with_host(name.clone()).with_port(ENDPOINT_PORT)),
            process_id: name,
        }
    }

    fn subtopology(&self, index: usize, part: &SubTopology) -> wire::Subtopology {
        let plan = &self.config.plan;
        let name = |topic: &TopicId| topic_name(&plan.topic(*topic).name);
        let is_internal = |topic: &TopicId| plan.topic(*topic).kind != TopicKind::External;
        let (repartitioned, external): (Vec<TopicId>, Vec<TopicId>) =
            part.sources.iter().copied().partition(is_internal);
        let changelogs = part.stores.iter().map(|store| plan.store(*store).changelog);

        let groups = plan.copartition_groups().iter().filter_map(|group| {
            let indexes = |topics: &[TopicId]| {
                Vec::from_iter((0..).zip(topics).filter(|(_, it)| group.contains(it)).map(|(index, _)| index))
            };
            let group = wire::CopartitionGroup::default()
                .with_source_topics(indexes(&external))
                .with_repartition_source_topics(indexes(&repartitioned));
            (group.source_topics.len() + group.repartition_source_topics.len() > 1).then_some(group)
        });
        wire::Subtopology::default()
            .with_subtopology_id(index.to_string().into())
            .with_source_topics(external.iter().map(name).collect())
            .with_repartition_source_topics(
                repartitioned.iter().map(|topic| self.internal_topic(*topic)).collect(),
            )
            .with_repartition_sink_topics(
                part.sinks.iter().filter(|topic| is_internal(topic)).map(name).collect(),
            )
            .with_state_changelog_topics(changelogs.map(|topic| self.internal_topic(topic)).collect())
            .with_copartition_groups(groups.collect())
    }

    fn internal_topic(&self, topic: TopicId) -> wire::TopicInfo {
        let topic = self.config.plan.topic(topic);
        let settings = &self.config.settings;
        let mut configs = settings.topic.clone();
        for (name, value) in &topic.configs {
            configs.entry((*name).to_owned()).or_insert_with(|| value.clone());
        }
        let configs = configs
            .into_iter()
            .map(|(name, value)| wire::KeyValue::default().with_key(name.into()).with_value(value.into()));
        wire::TopicInfo::default()
            .with_name(topic_name(&topic.name))
            .with_replication_factor(settings.replication_factor.max(0))
            .with_topic_configs(configs.collect())
    }

    /// Notes the local state for the next heartbeat that lists tasks.
    pub(super) fn report_offsets(&mut self, now: Now, io: &mut Io<'_>) {
        let Some(member) = self.consumer.streams_mut() else { return };
        self.directory.clean(now.mono, io, self.config.settings.cleanup_delay, &self.tasks);
        let open = self.tasks.values().map(|local| (local.id, local.offset_sum()));
        let sums = self.directory.offset_sums().chain(open);
        member.offsets = sums.map(|(task, sum)| ((task.sub_topology, task.partition), sum)).collect();
    }

    /// Returns the tasks of the last assignment, if the group is a streams group.
    pub(super) fn assigned_tasks(&self) -> Option<Result<Placement, Interruption>> {
        let assigned = &self.consumer.streams()?.tasks;
        let ids = |tasks: &SortedSet<StreamsTask>| -> SortedSet<TaskId> {
            tasks.iter().map(|&(sub_topology, partition)| TaskId { sub_topology, partition }).collect()
        };
        let own = Placement {
            active: ids(&assigned.active),
            standby: ids(&assigned.standby),
            ..Placement::default()
        };

        let known = SortedSet::from_iter(self.all_tasks());
        Some(if own.active.is_subset(&known) && own.standby.is_subset(&known) {
            Ok(own)
        } else {
            Err(partitions_changed())
        })
    }

    /// Acts on the statuses and endpoints of the last heartbeat.
    pub(super) fn follow_streams_group(&mut self) -> Result<(), Interruption> {
        let Some(member) = self.consumer.streams_mut() else { return Ok(()) };
        let is_fatal = |code| matches!(code, INCORRECTLY_PARTITIONED_TOPICS | SHUTDOWN_APPLICATION);
        if let Some(status) = member.statuses.iter().find(|status| is_fatal(status.status_code)) {
            return Err(Interruption::Fatal(status.status_detail.to_string()));
        }

        if let Some(endpoints) = member.endpoints.take() {
            let placements = endpoints.iter().map(|member| Placement {
                name: member.user_endpoint.host.to_string(),
                active: self.readers(&member.active_partitions),
                standby: self.readers(&member.standby_partitions),
                rejoin_after: None,
            });
            self.placements = placements.collect();
        }
        Ok(())
    }

    /// Returns the tasks that read some partitions.
    fn readers(&self, inputs: &[TopicPartition]) -> SortedSet<TaskId> {
        let plan = &self.config.plan;
        let mut tasks = SortedSet::new();
        for TopicPartition { topic, partitions, .. } in inputs {
            let reads =
                |part: &SubTopology| plan.topic_id(topic).is_some_and(|id| part.sources.contains(&id));
            let Some(sub_topology) = plan.sub_topologies().iter().position(reads) else { continue };
            tasks.extend(partitions.iter().map(|&partition| TaskId { sub_topology, partition }));
        }
        tasks
    }

    /// Returns the broker's reason if it cannot create the internal topics.
    pub(super) fn creation_problem(&self) -> Option<String> {
        let mut statuses = self.consumer.streams()?.statuses.iter();
        let missing = statuses.find(|status| status.status_code == MISSING_INTERNAL_TOPICS)?;
        let (_, reason) = missing.status_detail.split_once("; ")?;
        Some(reason.to_owned())
    }

    /// Interprets the error that ended the membership. Joining again cannot cure a refused join.
    pub(super) fn group_failed(&self, error: ErrorCode) -> Interruption {
        let was_member = self.consumer.group_metadata().is_some_and(|group| group.generation > 0);
        match self.consumer.streams().and_then(|member| member.refusal.as_ref()) {
            Some(why) if !was_member => Interruption::Fatal(format!("{}: {why}", errors::name(error))),
            _ => Interruption::Refused(None, error),
        }
    }
}
