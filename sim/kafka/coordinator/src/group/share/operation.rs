//! Runs work that needs other brokers: one call for each partition, and a last step when all have ended.

use trial_node::{TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::list_offsets::LATEST;
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::{
    BrokerId, DeleteShareGroupStateRequest, InitializeShareGroupStateRequest, ListOffsetsRequest,
    ReadShareGroupStateSummaryRequest, delete_share_group_state_request as delete,
    initialize_share_group_state_request as initialize, read_share_group_state_summary_request as summary,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::{admin, find, lag};
use crate::group::context::{AfterAppend, GroupContext, Outbox};
use crate::group::coordinator::Groups;
use crate::group::offsets::Offsets;
use crate::group::refusal::{append_error, refuse};
use crate::share::messages::first_error;
use crate::{ClusterMetadata, CoordinatorCallId, CoordinatorOutput, CoordinatorRecord, SendId};

/// The version of ListOffsets, and its timestamp for the high watermark.
const LIST_OFFSETS_VERSION: i16 = 7;

/// A client's request, and the calls that it causes.
#[derive(Clone, Debug)]
pub(in crate::group) struct Operation {
    purpose: Purpose,
    client: CoordinatorCallId,
    /// The response as far as it is known; `None` once it has been sent.
    response: Option<ResponseKind>,
    calls: Vec<Call>,
    /// The number of calls that have not ended.
    open: usize,
}

/// Selects an operation's last step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A heartbeat, whose response does not wait for the calls.
    Initialize,
    AlterOffsets,
    DeleteOffsets,
    DeleteGroups,
    /// The two halves of DescribeShareGroupOffsets.
    StartOffsets,
    Lag,
}

/// A request about one share partition.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub group: StrBytes,
    pub tp: TopicIdPartition,
    ask: Ask,
    /// An error until the response has arrived.
    pub result: Result<ResponseKind, ErrorCode>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Ask {
    Initialize {
        state_epoch: i32,
        start_offset: i64,
    },
    Delete,
    Summary,
    /// Goes to the partition's leader.
    HighWatermark,
}

/// The operations that wait for responses.
#[derive(Clone, Debug, Default)]
pub(in crate::group) struct Operations {
    /// By the id of their first call. The ids of the other calls follow on.
    running: SortedMap<SendId, Operation>,
    sent: u64,
}

impl Operation {
    pub(super) fn new(
        purpose: Purpose,
        client: CoordinatorCallId,
        response: impl Into<ResponseKind>,
        calls: Vec<Call>,
    ) -> Operation {
        Operation { purpose, client, response: Some(response.into()), open: calls.len(), calls }
    }

    /// Starts the operation once `records` are committed. Without calls, that only sends the response.
    pub(super) fn after(self, ctx: &mut GroupContext<'_, '_>, records: Vec<CoordinatorRecord>) {
        match self.response {
            Some(body) if self.calls.is_empty() && records.is_empty() => {
                ctx.out.respond_once_committed(self.client, body);
            }
            Some(body) if self.calls.is_empty() => {
                ctx.out.append(records, AfterAppend::Respond { call: self.client, body });
            }
            _ if records.is_empty() => self.start(ctx),
            _ => ctx.out.append(records, AfterAppend::Share(self)),
        }
    }

    /// Continues after the append of [`Operation::after`].
    pub(in crate::group) fn appended(self, ctx: &mut GroupContext<'_, '_>, failure: Option<ErrorCode>) {
        match failure {
            Some(error) => self.fail(ctx.out, error),
            None => self.start(ctx),
        }
    }

    /// Refuses the client's request, unless it has been answered.
    pub(in crate::group) fn fail(self, out: &mut Outbox, error: ErrorCode) {
        if let Some(body) = self.response {
            out.respond(self.client, refuse(&body, append_error(&body, error)));
        }
    }

    fn start(mut self, ctx: &mut GroupContext<'_, '_>) {
        if let Some(body) = self.response.take_if(|_| self.purpose == Purpose::Initialize) {
            ctx.out.respond(self.client, body);
        }

        let first = ctx.out.share.sent;
        ctx.out.share.sent += self.calls.len() as u64;
        for (id, call) in (first..).zip(&self.calls) {
            ctx.out.push(call.output(SendId(id), ctx.env.metadata));
        }
        ctx.out.share.running.insert(SendId(first), self);
    }

    fn finish(self, groups: &Groups, offsets: &Offsets, ctx: &mut GroupContext<'_, '_>) {
        let Operation { purpose, client, response, calls, .. } = self;
        let group = find(groups, &calls[0].group).ok().flatten();

        // A failed reset leaves its partitions initializing, as in Kafka.
        let succeeded = || calls.iter().all(|call| call.error().is_none());
        if let Some(group) = group
            && (purpose == Purpose::Initialize || (purpose == Purpose::AlterOffsets && succeeded()))
        {
            group.finish_initializing(ctx, &calls);
        }

        match response {
            None => {}
            Some(ResponseKind::AlterShareGroupOffsets(body)) => {
                ctx.out.respond(client, admin::altered(body, &calls))
            }
            Some(ResponseKind::DeleteShareGroupOffsets(body)) => {
                admin::offsets_deleted(group, ctx, client, body, &calls);
            }
            Some(ResponseKind::DeleteGroups(body)) => {
                admin::states_deleted(groups, offsets, ctx, client, body, &calls)
            }
            Some(ResponseKind::DescribeShareGroupOffsets(body)) if purpose == Purpose::StartOffsets => {
                lag::summarized(ctx, client, body, &calls);
            }
            Some(ResponseKind::DescribeShareGroupOffsets(body)) => {
                ctx.out.respond(client, lag::measured(body, &calls))
            }
            Some(_) => unreachable!("no other response waits for calls"),
        }
    }
}

impl Operations {
    /// Returns true if a call to initialize this share partition has not ended.
    pub(super) fn is_initializing(&self, group: &StrBytes, tp: TopicIdPartition) -> bool {
        let mut calls = self.running.values().flat_map(|operation| &operation.calls);
        calls.any(|call| matches!(call.ask, Ask::Initialize { .. }) && call.tp == tp && call.group == *group)
    }

    /// Gives up all operations.
    pub(in crate::group) fn take_all(&mut self) -> impl Iterator<Item = Operation> + use<> {
        std::mem::take(&mut self.running).into_values()
    }
}

/// Notes the end of a call, and finishes its operation if it was the last.
pub(in crate::group) fn answered(
    groups: &Groups,
    offsets: &Offsets,
    ctx: &mut GroupContext<'_, '_>,
    id: SendId,
    result: Result<ResponseKind, ErrorCode>,
) {
    let running = &mut ctx.out.share.running;
    let (&first, operation) = running.range_mut(..=id).next_back().expect("a call belongs to an operation");
    operation.calls[(id.0 - first.0) as usize].result = result;
    operation.open -= 1;
    if operation.open == 0
        && let Some(operation) = running.remove(&first)
    {
        operation.finish(groups, offsets, ctx);
    }
}

impl Call {
    pub fn new(group: &StrBytes, tp: TopicIdPartition, ask: Ask) -> Call {
        Call { group: group.clone(), tp, ask, result: Err(ErrorCode::UnknownServerError) }
    }

    /// The error of a call to a share coordinator.
    pub fn error(&self) -> Option<ErrorCode> {
        self.result.as_ref().map_or_else(|error| Some(*error), first_error)
    }

    fn output(&self, id: SendId, metadata: &dyn ClusterMetadata) -> CoordinatorOutput {
        let group = self.group.clone();
        let TopicIdPartition { topic_id, partition } = self.tp;
        let body: RequestKind = match self.ask {
            Ask::Initialize { state_epoch, start_offset } => {
                let asked = initialize::PartitionData::default()
                    .with_partition(partition)
                    .with_state_epoch(state_epoch)
                    .with_start_offset(start_offset);
                let topic = initialize::InitializeStateData::default().with_topic_id(topic_id);
                let topics = vec![topic.with_partitions(vec![asked])];
                InitializeShareGroupStateRequest::default().with_group_id(group).with_topics(topics).into()
            }
            Ask::Delete => {
                let asked = delete::PartitionData::default().with_partition(partition);
                let topic = delete::DeleteStateData::default().with_topic_id(topic_id);
                let topics = vec![topic.with_partitions(vec![asked])];
                DeleteShareGroupStateRequest::default().with_group_id(group).with_topics(topics).into()
            }
            Ask::Summary => {
                let asked = summary::PartitionData::default().with_partition(partition);
                let topic = summary::ReadStateSummaryData::default().with_topic_id(topic_id);
                let topics = vec![topic.with_partitions(vec![asked])];
                ReadShareGroupStateSummaryRequest::default().with_group_id(group).with_topics(topics).into()
            }
            Ask::HighWatermark => return list_offsets(id, self.tp, metadata),
        };
        CoordinatorOutput::ShareState { id, body }
    }
}

/// Asks for the high watermark. Without a leader the request goes nowhere, and fails.
fn list_offsets(id: SendId, tp: TopicIdPartition, metadata: &dyn ClusterMetadata) -> CoordinatorOutput {
    let topic = metadata.topic_name(tp.topic_id).cloned().unwrap_or_default();
    let leader = metadata.leader(&TopicPartition { topic: topic.clone(), partition: tp.partition });
    let to = leader.map_or(trial_node::NodeId::NONE, |(leader, _)| leader);

    let asked = ListOffsetsPartition::default().with_partition_index(tp.partition).with_timestamp(LATEST);
    let topics = vec![ListOffsetsTopic::default().with_name(topic).with_partitions(vec![asked])];
    let body = ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(topics).into();
    CoordinatorOutput::Send { id, to, version: LIST_OFFSETS_VERSION, body }
}
