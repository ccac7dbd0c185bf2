//! Resets a group's offsets, as `kafka-consumer-groups --reset-offsets --execute` does (KIP-122).

use trial_node::{Now, Offset, Span, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::offset_fetch_request::OffsetFetchRequestGroup;
use trial_wire::messages::{
    BrokerId, FindCoordinatorRequest, GroupId, ListOffsetsRequest, OffsetCommitRequest, OffsetFetchRequest,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::call::Destination;
use super::{Admin, AdminCall, CallError, CallId};
use crate::errors;

/// A request to move a group's committed offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetReset {
    /// The group, which must have no members.
    pub group: StrBytes,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
    /// The new offsets.
    pub target: ResetTarget,
}

/// The new offset in each partition. One outside the log becomes the nearer end of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetTarget {
    /// `--to-offset`, which also covers `--to-earliest` and `--to-latest`.
    Offset(Offset),
    /// `--shift-by`.
    ShiftBy(i64),
    /// `--by-duration`: the first record that is at most this old.
    ByDuration(Span),
}

/// One of the calls that a reset takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OffsetCall {
    /// ListOffsets, for a timestamp.
    List(TopicPartition, i64),
    /// FindCoordinator, for a group.
    FindCoordinator(StrBytes),
    /// OffsetFetch, for all of a group's partitions.
    Fetch(StrBytes),
    /// OffsetCommit, from outside the group.
    Commit(StrBytes, Vec<(TopicPartition, Offset)>),
}

impl OffsetCall {
    pub(super) fn api(&self) -> ApiKey {
        match self {
            OffsetCall::List(..) => ApiKey::ListOffsets,
            OffsetCall::FindCoordinator(_) => ApiKey::FindCoordinator,
            OffsetCall::Fetch(_) => ApiKey::OffsetFetch,
            OffsetCall::Commit(..) => ApiKey::OffsetCommit,
        }
    }

    pub(super) fn destination(&self) -> Destination<'_> {
        match self {
            OffsetCall::List(tp, _) => Destination::LeaderOf(tp),
            OffsetCall::FindCoordinator(_) => Destination::AnyBroker,
            OffsetCall::Fetch(group) | OffsetCall::Commit(group, _) => Destination::CoordinatorOf(group),
        }
    }

    pub(super) fn request(&self) -> RequestKind {
        match self.clone() {
            OffsetCall::List(tp, timestamp) => {
                let partition = ListOffsetsPartition::default()
                    .with_partition_index(tp.partition)
                    .with_timestamp(timestamp);
                let topic = ListOffsetsTopic::default().with_name(tp.topic).with_partitions(vec![partition]);
                ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![topic]).into()
            }
            OffsetCall::FindCoordinator(group) => {
                FindCoordinatorRequest::default().with_coordinator_keys(vec![group]).into()
            }
            OffsetCall::Fetch(group) => {
                let group =
                    OffsetFetchRequestGroup::default().with_group_id(GroupId(group)).with_topics(None);
                OffsetFetchRequest::default().with_groups(vec![group]).into()
            }
            OffsetCall::Commit(group, offsets) => {
                let partition = |(tp, offset): &(TopicPartition, Offset)| {
                    OffsetCommitRequestPartition::default()
                        .with_partition_index(tp.partition)
                        .with_committed_offset(offset.0)
                };
                let topics = offsets.chunk_by(|(a, _), (b, _)| a.topic == b.topic).map(|offsets| {
                    OffsetCommitRequestTopic::default()
                        .with_name(offsets[0].0.topic.clone())
                        .with_partitions(offsets.iter().map(partition).collect())
                });
                OffsetCommitRequest::default()
                    .with_group_id(GroupId(group))
                    .with_topics(topics.collect())
                    .into()
            }
        }
    }
}

/// Returns the first error in the response to an [`OffsetCall`].
pub(super) fn error(response: &ResponseKind) -> Option<ErrorCode> {
    ErrorCode::try_from_code(match response {
        ResponseKind::ListOffsets(r) => r.topics.first()?.partitions.first()?.error_code,
        ResponseKind::FindCoordinator(r) => r.coordinators.first()?.error_code,
        ResponseKind::OffsetFetch(r) => r.groups.first()?.error_code,
        ResponseKind::OffsetCommit(r) => {
            r.topics.iter().flat_map(|t| &t.partitions).find(|p| p.error_code != 0)?.error_code
        }
        _ => return None,
    })
}

/// The reason why a reset failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResetError {
    /// A call got no answer.
    #[error(transparent)]
    Call(#[from] CallError),
    /// A broker answered with an error.
    #[error("{}", errors::name(*.0))]
    Refused(ErrorCode),
    /// The group has members.
    #[error(
        "group {0} still has members; stop its consumers first, or wait until their sessions have expired"
    )]
    GroupIsActive(String),
    /// The group has committed nothing for this partition.
    #[error("the group has no offset to shift in {0}")]
    NoOffset(TopicPartition),
}

/// A reset in progress. It looks up the logs' offsets and the group's, and then commits the new ones.
#[derive(Clone, Debug)]
pub struct Resetter {
    reset: OffsetReset,
    /// The partition and timestamp of each unanswered ListOffsets.
    lookups: SortedMap<CallId, (TopicPartition, i64)>,
    found: SortedMap<TopicPartition, KnownOffsets>,
}

#[derive(Clone, Copy, Debug, Default)]
struct KnownOffsets {
    earliest: i64,
    latest: i64,
    by_time: Option<i64>,
    committed: Option<i64>,
}

impl Resetter {
    /// Sends the look-ups.
    pub fn start(now: Now, reset: OffsetReset, admin: &mut Admin) -> Resetter {
        let mut timestamps = vec![EARLIEST, LATEST];
        if let ResetTarget::ByDuration(age) = reset.target {
            timestamps.push((now.wall_ms - age.as_millis() as i64).max(0));
        }
        let mut lookups = SortedMap::new();
        for tp in &reset.partitions {
            for &timestamp in &timestamps {
                let id = admin.call(now, AdminCall::Offsets(OffsetCall::List(tp.clone(), timestamp)));
                lookups.insert(id, (tp.clone(), timestamp));
            }
        }
        admin.call(now, AdminCall::Offsets(OffsetCall::Fetch(reset.group.clone())));
        Resetter { reset, lookups, found: SortedMap::new() }
    }

    /// Takes the admin client's answers, and commits after the last. Returns true once the offsets have moved.
    pub fn advance(&mut self, now: Now, admin: &mut Admin) -> Result<bool, ResetError> {
        for (id, answer) in admin.answers() {
            let response = answer?;
            match error(&response) {
                Some(ErrorCode::UnknownMemberId) => {
                    return Err(ResetError::GroupIsActive(self.reset.group.to_string()));
                }
                Some(error) => return Err(ResetError::Refused(error)),
                None if matches!(response, ResponseKind::OffsetCommit(_)) => return Ok(true),
                None => self.learn(id, &response),
            }
        }
        if admin.calls.is_empty() {
            let offsets = self.reset.partitions.iter().map(|tp| Ok((tp.clone(), self.target(tp)?)));
            let offsets = offsets.collect::<Result<_, ResetError>>()?;
            admin.call(now, AdminCall::Offsets(OffsetCall::Commit(self.reset.group.clone(), offsets)));
        }
        Ok(false)
    }

    fn learn(&mut self, id: CallId, response: &ResponseKind) {
        match (response, self.lookups.remove(&id)) {
            (ResponseKind::ListOffsets(response), Some((tp, timestamp))) => {
                let known = self.found.entry(tp).or_default();
                for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
                    match timestamp {
                        EARLIEST => known.earliest = partition.offset,
                        LATEST => known.latest = partition.offset,
                        _ => known.by_time = (partition.offset >= 0).then_some(partition.offset),
                    }
                }
            }
            (ResponseKind::OffsetFetch(response), _) => {
                for topic in response.groups.iter().flat_map(|group| &group.topics) {
                    for p in topic.partitions.iter().filter(|p| p.committed_offset >= 0) {
                        let tp = TopicPartition { topic: topic.name.clone(), partition: p.partition_index };
                        self.found.entry(tp).or_default().committed = Some(p.committed_offset);
                    }
                }
            }
            _ => {}
        }
    }

    fn target(&self, tp: &TopicPartition) -> Result<Offset, ResetError> {
        let known = self.found[tp];
        let wanted = match self.reset.target {
            ResetTarget::Offset(offset) => offset.0,
            ResetTarget::ShiftBy(by) => {
                known.committed.ok_or_else(|| ResetError::NoOffset(tp.clone()))?.saturating_add(by)
            }
            ResetTarget::ByDuration(_) => known.by_time.unwrap_or(known.latest),
        };
        Ok(Offset(wanted.min(known.latest).max(known.earliest)))
    }
}
