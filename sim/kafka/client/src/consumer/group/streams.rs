//! The member side of streams groups (KIP-1071), where the coordinator assigns tasks.
//!
//! Epochs, timers and revocation are those of [`super::reconcile`]. This module translates between tasks and
//! the partitions that the consumer reads for them.

use trial_node::{Io, Now};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::streams_group_heartbeat_request::{Endpoint, TaskIds, TaskOffset, Topology};
use trial_wire::messages::streams_group_heartbeat_response::{self, EndpointToPartitions, Status};
use trial_wire::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};
use trial_wire::{ErrorCode, StrBytes};

use crate::consumer::Consumer;
use crate::network::TopicSlot;

use super::revocation::AfterRevocation;

/// The first version whose coordinators accept the offsets of tasks.
const TASK_OFFSETS_VERSION: i16 = 1;

/// The index of a subtopology, and a partition.
pub type StreamsTask = (usize, i32);

/// A member's tasks by role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamsTasks {
    /// The tasks that process records. The consumer owns their partitions.
    pub active: SortedSet<StreamsTask>,
    /// The tasks that only follow their changelogs.
    pub standby: SortedSet<StreamsTask>,
}

/// The application that a consumer joins a streams group for.
#[derive(Clone, Debug, Default)]
pub struct StreamsApplication {
    /// Its topics. The id of each subtopology is its index.
    pub topology: Topology,
    /// The topics that each subtopology reads, with their partition counts.
    pub inputs: Vec<Vec<(TopicSlot, i32)>>,
    /// The process. It stays the same as long as the state on disk does.
    pub process_id: StrBytes,
    /// `application.server`.
    pub endpoint: Option<Endpoint>,
}

/// A consumer's part in a streams group.
#[derive(Clone, Debug, Default)]
pub struct StreamsMember {
    /// The tasks as of the last [`ConsumerEvent::Assigned`](crate::consumer::ConsumerEvent::Assigned).
    pub tasks: StreamsTasks,
    /// The sum of the changelog offsets of each task with local state. The application keeps it up to date.
    pub offsets: SortedMap<StreamsTask, i64>,
    /// The partitions behind each member's endpoint, until the application takes them.
    pub endpoints: Option<Vec<EndpointToPartitions>>,
    /// The statuses of the last response.
    pub statuses: Vec<Status>,
    /// The coordinator's reason for refusing the last heartbeat, if it gave one.
    pub refusal: Option<StrBytes>,
    application: StreamsApplication,
    /// The last assignment, until the member starts on it.
    target: Option<StreamsTasks>,
    /// The assignment that takes effect when the revocation ends.
    next: StreamsTasks,
    endpoint_epoch: i32,
}

impl StreamsMember {
    /// Forgets the tasks when the membership ends.
    pub(super) fn reset(&mut self) {
        self.tasks = StreamsTasks::default();
        self.target = None;
        self.endpoint_epoch = 0;
    }

    pub(super) fn adopt(&mut self) {
        self.tasks = std::mem::take(&mut self.next);
    }

    /// Restates a heartbeat of KIP-848 for a streams group.
    pub(super) fn heartbeat(
        &self,
        plain: ConsumerGroupHeartbeatRequest,
        version: i16,
    ) -> StreamsGroupHeartbeatRequest {
        let mut body = StreamsGroupHeartbeatRequest::default()
            .with_group_id(plain.group_id)
            .with_member_id(plain.member_id)
            .with_member_epoch(plain.member_epoch)
            .with_instance_id(plain.instance_id)
            .with_endpoint_information_epoch(self.endpoint_epoch);
        if plain.member_epoch == 0 {
            body.rebalance_timeout_ms = plain.rebalance_timeout_ms;
            body.topology = Some(self.application.topology.clone());
            body.process_id = Some(self.application.process_id.clone());
            body.user_endpoint.clone_from(&self.application.endpoint);
            body.client_tags = Some(Vec::new());
        }
        if plain.topic_partitions.is_some() {
            body.active_tasks = Some(task_ids(&self.tasks.active));
            body.standby_tasks = Some(task_ids(&self.tasks.standby));
            body.warmup_tasks = Some(Vec::new());
            body.task_offsets =
                (version >= TASK_OFFSETS_VERSION).then(|| self.offsets.iter().map(task_offset).collect());
        }
        body
    }

    /// Takes what is special to streams groups out of a response, and returns the rest.
    fn receive(&mut self, response: StreamsGroupHeartbeatResponse) -> ConsumerGroupHeartbeatResponse {
        self.refusal = response.error_message;
        if ErrorCode::try_from_code(response.error_code).is_none() {
            self.statuses = response.status.unwrap_or_default();
            self.endpoint_epoch = response.endpoint_information_epoch;
            self.endpoints = response.partitions_by_user_endpoint.or(self.endpoints.take());
        }
        if let (Some(active), Some(standby)) = (response.active_tasks, response.standby_tasks) {
            self.target = Some(StreamsTasks { active: tasks(&active), standby: tasks(&standby) });
        }
        ConsumerGroupHeartbeatResponse::default()
            .with_error_code(response.error_code)
            .with_member_epoch(response.member_epoch)
            .with_heartbeat_interval_ms(response.heartbeat_interval_ms)
    }

    fn partitions(&self, tasks: &SortedSet<StreamsTask>) -> SortedSet<(TopicSlot, i32)> {
        let of_task = |&(subtopology, partition): &StreamsTask| {
            let inputs = self.application.inputs.get(subtopology).into_iter().flatten();
            inputs
                .filter(move |(_, count)| (0..*count).contains(&partition))
                .map(move |(topic, _)| (*topic, partition))
        };
        tasks.iter().flat_map(of_task).collect()
    }
}

impl Consumer {
    /// Returns the consumer's part in its group, if that is a streams group.
    pub fn streams(&self) -> Option<&StreamsMember> {
        self.group.as_ref()?.streams.as_deref()
    }

    /// Like [`Consumer::streams`], for changes.
    pub fn streams_mut(&mut self) -> Option<&mut StreamsMember> {
        self.group.as_mut()?.streams.as_deref_mut()
    }

    /// Sets the application for which [`Consumer::subscribe`] joins a streams group. Without
    /// [`GroupProtocol::Streams`](super::GroupProtocol::Streams), this does nothing.
    pub fn set_streams_application(&mut self, application: StreamsApplication) {
        if let Some(member) = self.streams_mut() {
            member.application = application;
        }
    }

    /// Starts on the last assignment. Returns true if there was one.
    pub(super) fn reconcile_tasks(&mut self, now: Now) -> bool {
        let Some(member) = self.streams_mut() else { return false };
        let Some(target) = member.target.take() else { return false };
        let wanted = member.partitions(&target.active);
        member.next = target;

        let owned = self.owned_partitions();
        let revoked = owned.difference(&wanted).map(|tp| self.indexes[tp]).collect();
        let added = wanted.difference(&owned).copied().collect();
        self.begin_revocation(now, revoked, true, AfterRevocation::Adopt(added));
        true
    }

    pub(super) fn handle_streams_heartbeat(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        number: u64,
        response: StreamsGroupHeartbeatResponse,
    ) {
        if self.reconciler().awaits(number) {
            let plain = self.streams_mut().map(|member| member.receive(response));
            self.handle_consumer_heartbeat(now, io, number, plain);
        }
    }
}

fn task_ids(tasks: &SortedSet<StreamsTask>) -> Vec<TaskIds> {
    let tasks = Vec::from_iter(tasks.iter().copied());
    let lists = tasks.chunk_by(|(one, _), (other, _)| one == other).map(|tasks| {
        let (subtopology, _) = tasks[0];
        TaskIds::default()
            .with_subtopology_id(subtopology.to_string().into())
            .with_partitions(tasks.iter().map(|(_, partition)| *partition).collect())
    });
    lists.collect()
}

fn task_offset(((subtopology, partition), offset): (&StreamsTask, &i64)) -> TaskOffset {
    TaskOffset::default()
        .with_subtopology_id(subtopology.to_string().into())
        .with_partition(*partition)
        .with_offset(*offset)
}

fn tasks(lists: &[streams_group_heartbeat_response::TaskIds]) -> SortedSet<StreamsTask> {
    let lists = lists.iter().filter_map(|list| Some((list.subtopology_id.parse().ok()?, &list.partitions)));
    lists
        .flat_map(|(subtopology, partitions)| {
            partitions.iter().map(move |partition| (subtopology, *partition))
        })
        .collect()
}
