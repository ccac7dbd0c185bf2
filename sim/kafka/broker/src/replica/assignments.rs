//! Reports a replica's log directory to the controller when it differs from the metadata (KIP-858). One
//! request is in flight at a time.
//!
//! This happens when a broker with several directories places a new replica, or after a directory was
//! replaced with an empty one.

use trial_node::{Span, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use trial_wire::messages::{ApiKey, AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, BrokerId};
use trial_wire::{RequestKind, ResponseKind, Uuid, api};

use super::metadata::PartitionState;
use super::timers::Timer;
use super::{ReplicaContext, ReplicaManager, ReplicaOutput, RequestFailure, RequestPurpose};

/// The maximum number of replicas per request (`MAX_ASSIGNMENTS_PER_REQUEST` in Kafka).
const MAX_ASSIGNMENTS: usize = 2_250;
/// The backoff starts at twice this value and doubles up to [`MAX_BACKOFF`], with 2% jitter either way
/// (`STANDARD_BACKOFF` in Kafka).
const FIRST_BACKOFF: Span = Span::from_millis(100);
const MAX_BACKOFF: Span = Span::from_secs(10);

/// Directory assignments to report to the controller.
#[derive(Clone, Debug, Default)]
pub(super) struct Assignments {
    /// Queued assignments. Skipped if the metadata matches by the time they are sent.
    pub waiting: SortedMap<TopicIdPartition, Uuid>,
    pub in_flight: SortedMap<TopicIdPartition, Uuid>,
    /// Rejected assignments. They are retried after the backoff and do not block the others.
    pub refused: SortedMap<TopicIdPartition, Uuid>,
    /// True if the last request failed entirely, so all assignments back off.
    pub failed: bool,
    backing_off: bool,
    /// Backoffs since the last successful assignment.
    failures: u32,
}

impl Assignments {
    /// Ends the backoff and requeues rejected assignments.
    pub fn backed_off(&mut self) {
        self.backing_off = false;
        self.failed = false;
        for (tp, id) in std::mem::take(&mut self.refused) {
            self.waiting.entry(tp).or_insert(id);
        }
    }
}

impl ReplicaManager {
    /// Queues an assignment if the replica's directory `id` differs from the one in `state`. The directory
    /// may have failed.
    pub(super) fn note_directory(&mut self, tp: TopicIdPartition, state: &PartitionState<'_>, id: Uuid) {
        self.assignments.refused.remove(&tp);
        if self.assigned_directory(state) != id {
            self.assignments.waiting.insert(tp, id);
        }
    }

    /// Sends the queued assignments that are still needed.
    pub(super) fn send_assignments(&mut self, ctx: &ReplicaContext<'_>) {
        let queue = &self.assignments;
        if queue.waiting.is_empty() || !queue.in_flight.is_empty() || queue.failed {
            return;
        }

        let mut directories: SortedMap<Uuid, Vec<TopicData>> = SortedMap::new();
        while let Some((tp, id)) = self.assignments.waiting.pop_first() {
            let state = ctx.metadata.partition(tp);
            let news = |state: PartitionState<'_>| {
                self.is_replica(state.replicas) && self.assigned_directory(&state) != id
            };
            if !state.is_some_and(news) {
                continue;
            }

            self.assignments.in_flight.insert(tp, id);
            let partition = PartitionData::default().with_partition_index(tp.partition);
            let topics = directories.entry(id).or_default();
            match topics.last_mut().filter(|topic| topic.topic_id == tp.topic_id) {
                Some(topic) => topic.partitions.push(partition),
                None => topics
                    .push(TopicData::default().with_topic_id(tp.topic_id).with_partitions(vec![partition])),
            }
            if self.assignments.in_flight.len() == MAX_ASSIGNMENTS {
                break;
            }
        }

        if self.assignments.in_flight.is_empty() {
            return;
        }

        let directories = directories
            .into_iter()
            .map(|(id, topics)| DirectoryData::default().with_id(id).with_topics(topics));
        let request = AssignReplicasToDirsRequest::default()
            .with_broker_id(BrokerId(self.node_id.0))
            .with_broker_epoch(self.broker_epoch)
            .with_directories(directories.collect());
        let id = self.send(RequestPurpose::AssignReplicasToDirs);
        self.after.outputs.push_back(ReplicaOutput::ToController {
            id,
            version: api::latest(ApiKey::AssignReplicasToDirs),
            body: Box::new(RequestKind::AssignReplicasToDirs(request)),
        });
    }

    /// Handles the response. Failed assignments are retried for as long as they apply.
    pub(super) fn handle_assignments_response(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        result: Result<Box<ResponseKind>, RequestFailure>,
    ) {
        let queue = &mut self.assignments;
        let mut left = std::mem::take(&mut queue.in_flight);
        match result.as_deref() {
            Ok(ResponseKind::AssignReplicasToDirs(response)) if response.error_code == 0 => {
                for tp in assigned(response) {
                    if left.remove(&tp).is_some() {
                        queue.failures = 0;
                    }
                }
                queue.refused.extend(&left);
            }
            _ => {
                queue.failed = true;
                for (tp, id) in &left {
                    queue.waiting.entry(*tp).or_insert(*id);
                }
            }
        }

        if left.is_empty() || std::mem::replace(&mut queue.backing_off, true) {
            return;
        }

        queue.failures += 1;
        let wait = FIRST_BACKOFF.times(1 << queue.failures.min(20)).0.min(MAX_BACKOFF.0);
        let wait = ctx.rng.between(wait - wait / 50, wait + wait / 50).min(MAX_BACKOFF.0);
        self.timers.set(ctx.now.mono + Span(wait), Timer::AssignReplicasToDirs);
    }
}

/// The replicas whose assignment the controller accepted.
fn assigned(response: &AssignReplicasToDirsResponse) -> impl Iterator<Item = TopicIdPartition> {
    let topics = response.directories.iter().flat_map(|directory| &directory.topics);
    topics.flat_map(|topic| {
        let done = topic.partitions.iter().filter(|partition| partition.error_code == 0);
        done.map(|partition| TopicIdPartition {
            topic_id: topic.topic_id,
            partition: partition.partition_index,
        })
    })
}
