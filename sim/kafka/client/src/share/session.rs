//! Share sessions: one with each broker that leads an assigned partition, and one request at a time in each.

use trial_node::{Endpoint, Io, LeaderEpoch, NodeId, Now, Time, TopicIdPartition};
use trial_sorted::SortedSet;
use trial_wire::messages::share_acknowledge_request::{AcknowledgePartition, AcknowledgeTopic};
use trial_wire::messages::share_fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use trial_wire::messages::{
    GroupId, ShareAcknowledgeRequest, ShareFetchRequest, ShareFetchResponse, share_acknowledge_request,
    share_fetch_request,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind};

use super::acknowledgements::{Acknowledgements, CommitResult};
use super::acquired::Acquired;
use super::{AcquireMode, PendingRequest, ShareConsumer, State};
use crate::errors::is_invalid_metadata;
use crate::network::LeaderHint;
use crate::timeout;

/// The epoch that opens a session, and replaces any earlier one.
const OPEN: i32 = 0;
/// The epoch that closes a session, and releases its records.
const CLOSE: i32 = -1;

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the broker has in the session.
    partitions: SortedSet<TopicIdPartition>,
    unsent: Acknowledgements,
    /// The unsent acknowledgements are not to wait for a fetch.
    is_committed: bool,
    in_flight: Option<Purpose>,
    retry_at: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Fetch,
    Acknowledge,
    Close,
}

/// The acknowledgements of an unanswered request.
#[derive(Clone, Debug)]
pub(super) struct SessionRequest(Vec<CommitResult>);

impl Session {
    pub fn unsent_mut(&mut self) -> &mut Acknowledgements {
        &mut self.unsent
    }

    pub fn commit(&mut self) {
        self.is_committed = !self.unsent.is_empty();
    }

    fn reset(&mut self) {
        self.epoch = OPEN;
        self.partitions.clear();
    }
}

impl ShareConsumer {
    /// Sends the next request of each session that has one. Returns the end of the earliest backoff.
    pub(super) fn send_session_requests(&mut self, now: Now, io: &mut Io<'_>) -> Option<Time> {
        let leaders = self.leaders();
        if self.wants_records {
            leaders.iter().for_each(|(_, leader)| _ = self.sessions.entry(*leader).or_default());
        }

        let mut retry_at = None;
        for node in Vec::from_iter(self.sessions.keys().copied()) {
            self.fail_undeliverable(node);
            let session = &self.sessions[&node];
            if session.in_flight.is_some() {
                continue;
            }
            let purpose = self.next_purpose(node, &leaders);
            if purpose == Some(Purpose::Close) && session.epoch == OPEN {
                self.sessions.remove(&node);
            } else if purpose.is_some() && session.retry_at > now.mono {
                retry_at = timeout::first([retry_at, Some(session.retry_at)]);
            } else if let Some(purpose) = purpose {
                retry_at = timeout::first([retry_at, self.try_to_send(now, io, node, purpose, &leaders)]);
            }
        }
        retry_at
    }

    /// Lists the assigned partitions whose leaders are known, and asks for the others.
    fn leaders(&mut self) -> Vec<(TopicIdPartition, NodeId)> {
        let metadata = self.network.metadata();
        let leader = |id: &TopicIdPartition| {
            let (leader, _) = metadata.leader(metadata.slot_by_id(id.topic_id)?, id.partition)?;
            Some((*id, leader))
        };
        let leaders = Vec::from_iter(self.membership.assignment.iter().filter_map(leader));
        if leaders.len() < self.membership.assignment.len() {
            self.network.metadata_mut().request_update();
        }
        leaders
    }

    /// Fails the acknowledgements whose session is gone. Its records have been released.
    fn fail_undeliverable(&mut self, node: NodeId) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        if session.epoch == OPEN && session.in_flight.is_none() {
            session.is_committed = false;
            let error = Some(ErrorCode::NetworkException);
            self.results.extend(session.unsent.take().into_iter().map(|it| CommitResult { error, ..it }));
        }
    }

    fn next_purpose(&self, node: NodeId, leaders: &[(TopicIdPartition, NodeId)]) -> Option<Purpose> {
        let session = &self.sessions[&node];
        let leads = leaders.iter().any(|(_, leader)| *leader == node);
        let holds_records =
            || self.buffer.iter().any(|it| it.node == node) || self.taken.values().any(|it| *it == node);

        if self.state != State::Open || (!leads && !holds_records()) {
            Some(Purpose::Close)
        } else if session.is_committed {
            Some(Purpose::Acknowledge)
        } else if self.wants_records && leads && self.has_turn(node, leaders) {
            Some(Purpose::Fetch)
        } else {
            (self.wants_records && !session.unsent.is_empty()).then_some(Purpose::Acknowledge)
        }
    }

    fn has_turn(&self, node: NodeId, leaders: &[(TopicIdPartition, NodeId)]) -> bool {
        self.config.acquire_mode == AcquireMode::BatchOptimized
            || (leaders[self.turn % leaders.len()].1 == node
                && self.sessions.values().all(|session| session.in_flight != Some(Purpose::Fetch)))
    }

    /// Sends a request if the broker is ready. If it is unreachable, returns when to look again.
    fn try_to_send(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        node: NodeId,
        purpose: Purpose,
        leaders: &[(TopicIdPartition, NodeId)],
    ) -> Option<Time> {
        let is_ready = self.network.ready(now, io, node);
        let session = self.sessions.get_mut(&node)?;
        if !is_ready {
            if self.network.is_preparing(node) || self.network.is_connected(node) {
                return None;
            }
            // A session ends with its connection.
            session.reset();
            session.retry_at = now.mono + self.config.network.retry.wait(0, io.rng);
            self.turn += usize::from(purpose == Purpose::Fetch);
            self.network.metadata_mut().request_update();
            return Some(session.retry_at);
        }

        let commits = session.unsent.take();
        session.is_committed = false;
        session.in_flight = Some(purpose);
        let epoch = if purpose == Purpose::Close { CLOSE } else { session.epoch };
        let message = if purpose == Purpose::Fetch {
            let led = leaders.iter().filter(|(_, leader)| *leader == node).map(|(id, _)| *id).collect();
            let before = std::mem::replace(&mut session.partitions, led);
            self.turn += 1;
            (ApiKey::ShareFetch, RequestKind::ShareFetch(self.fetch_request(node, &before, &commits)))
        } else {
            (
                ApiKey::ShareAcknowledge,
                RequestKind::ShareAcknowledge(self.acknowledge_request(epoch, &commits)),
            )
        };
        self.send(now, io, node, message, PendingRequest::Session(SessionRequest(commits)));
        None
    }

    /// Builds a fetch that names only the changes since the session had the partitions `before`.
    fn fetch_request(
        &self,
        node: NodeId,
        before: &SortedSet<TopicIdPartition>,
        commits: &[CommitResult],
    ) -> ShareFetchRequest {
        let session = &self.sessions[&node];
        let acknowledged = SortedSet::from_iter(commits.iter().map(|commit| commit.partition));
        let named = &(&session.partitions - before) | &acknowledged;
        // Naming a partition adds it to the session, unless it is forgotten too.
        let forgotten = &(before | &acknowledged) - &session.partitions;

        let partition = |id: &TopicIdPartition| {
            let runs =
                commits.iter().filter(|commit| commit.partition == *id).flat_map(|commit| &commit.runs);
            let batches = runs.map(|(first, last, kind)| {
                share_fetch_request::AcknowledgementBatch::default()
                    .with_first_offset(first.0)
                    .with_last_offset(last.0)
                    .with_acknowledge_types(vec![*kind as i8])
            });
            FetchPartition::default()
                .with_partition_index(id.partition)
                .with_acknowledgement_batches(batches.collect())
        };
        let named = Vec::from_iter(named);
        let topics = named.chunk_by(|a, b| a.topic_id == b.topic_id).map(|ids| {
            FetchTopic::default()
                .with_topic_id(ids[0].topic_id)
                .with_partitions(ids.iter().map(partition).collect())
        });
        let forgotten = Vec::from_iter(forgotten);
        let forgotten = forgotten.chunk_by(|a, b| a.topic_id == b.topic_id).map(|ids| {
            let partitions = ids.iter().map(|id| id.partition).collect();
            ForgottenTopic::default().with_topic_id(ids[0].topic_id).with_partitions(partitions)
        });

        let max_records = self.config.max_poll_records as i32;
        ShareFetchRequest::default()
            .with_group_id(Some(GroupId(self.config.group_id.clone())))
            .with_member_id(Some(self.membership.member_id.clone()))
            .with_share_session_epoch(session.epoch)
            .with_max_wait_ms(self.config.fetch_max_wait.as_millis() as i32)
            .with_min_bytes(self.config.fetch_min_bytes)
            .with_max_bytes(self.config.fetch_max_bytes)
            .with_max_records(max_records)
            .with_batch_size(max_records)
            .with_share_acquire_mode(self.config.acquire_mode as i8)
            .with_topics(topics.collect())
            .with_forgotten_topics_data(forgotten.collect())
    }

    fn acknowledge_request(&self, epoch: i32, commits: &[CommitResult]) -> ShareAcknowledgeRequest {
        let partition = |commit: &CommitResult| {
            let batches = commit.runs.iter().map(|(first, last, kind)| {
                share_acknowledge_request::AcknowledgementBatch::default()
                    .with_first_offset(first.0)
                    .with_last_offset(last.0)
                    .with_acknowledge_types(vec![*kind as i8])
            });
            AcknowledgePartition::default()
                .with_partition_index(commit.partition.partition)
                .with_acknowledgement_batches(batches.collect())
        };
        let topics = commits.chunk_by(|a, b| a.partition.topic_id == b.partition.topic_id).map(|commits| {
            AcknowledgeTopic::default()
                .with_topic_id(commits[0].partition.topic_id)
                .with_partitions(commits.iter().map(partition).collect())
        });

        ShareAcknowledgeRequest::default()
            .with_group_id(Some(GroupId(self.config.group_id.clone())))
            .with_member_id(Some(self.membership.member_id.clone()))
            .with_share_session_epoch(epoch)
            .with_is_renew_ack(commits.iter().any(CommitResult::renews))
            .with_topics(topics.collect())
    }

    /// Handles the response to a ShareFetch or a ShareAcknowledge, or its absence.
    pub(super) fn handle_session_response(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        node: NodeId,
        SessionRequest(mut commits): SessionRequest,
        response: Option<ResponseKind>,
    ) {
        let error = match &response {
            Some(ResponseKind::ShareFetch(response)) => ErrorCode::try_from_code(response.error_code),
            Some(ResponseKind::ShareAcknowledge(response)) => ErrorCode::try_from_code(response.error_code),
            _ => Some(ErrorCode::NetworkException),
        };

        // A partition that the response leaves out is not confirmed.
        commits.iter_mut().for_each(|commit| commit.error = error.or(Some(ErrorCode::InvalidRecordState)));
        let mut settle = |topic_id, partition, code| {
            let id = TopicIdPartition { topic_id, partition };
            if let Some(commit) = commits.iter_mut().find(|commit| commit.partition == id) {
                commit.error = ErrorCode::try_from_code(code);
            }
        };
        let mut setback = error;
        match response.filter(|_| error.is_none()) {
            Some(ResponseKind::ShareFetch(response)) => {
                for topic in &response.responses {
                    for it in &topic.partitions {
                        settle(topic.topic_id, it.partition_index, it.acknowledge_error_code);
                    }
                }
                setback = self.handle_records(node, response);
            }
            Some(ResponseKind::ShareAcknowledge(response)) => {
                for topic in &response.responses {
                    topic
                        .partitions
                        .iter()
                        .for_each(|it| settle(topic.topic_id, it.partition_index, it.error_code));
                }
            }
            _ => {}
        }
        self.results.extend(commits);
        self.advance_session(now, io, node, error, setback);
    }

    /// Moves a session past a request that ended with `error`. A `setback` makes it pause.
    fn advance_session(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        node: NodeId,
        error: Option<ErrorCode>,
        setback: Option<ErrorCode>,
    ) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        if session.in_flight.take() == Some(Purpose::Close) || error.is_some() {
            session.reset();
        } else {
            session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        }

        let Some(setback) = setback else { return };
        // Java asks again at once. The pause keeps an outage from costing a request per round trip.
        session.retry_at = now.mono + self.config.network.retry.wait(0, io.rng);
        self.network.note_error(now, setback);
        if matches!(setback, ErrorCode::GroupAuthorizationFailed | ErrorCode::TopicAuthorizationFailed) {
            self.state = State::Failed(setback);
        }
    }

    /// Buffers the acquired records, and follows changes of leaders. Returns the error of a partition, unless the
    /// response has brought records or a new leader.
    fn handle_records(&mut self, node: NodeId, response: ShareFetchResponse) -> Option<ErrorCode> {
        let mut setback = None;
        let mut has_records = false;
        for topic in response.responses {
            for data in topic.partitions {
                let id = TopicIdPartition { topic_id: topic.topic_id, partition: data.partition_index };
                let Some(error) = ErrorCode::try_from_code(data.error_code) else {
                    if !data.acquired_records.is_empty() && self.state == State::Open {
                        has_records = true;
                        let records = data.records.unwrap_or_default();
                        self.buffer.push_back(Acquired::new(node, id, records, data.acquired_records));
                    }
                    continue;
                };

                let leader = data.current_leader.leader_id;
                let endpoint = response.node_endpoints.iter().find(|it| it.node_id.0 == leader);
                let hint = LeaderHint {
                    leader: NodeId(leader),
                    leader_epoch: LeaderEpoch(data.current_leader.leader_epoch),
                    endpoint: endpoint
                        .and_then(|it| Some(Endpoint::new(it.host.clone(), it.port.try_into().ok()?))),
                };
                let metadata = self.network.metadata_mut();
                let slot = metadata.slot_by_id(id.topic_id);
                let names_leader =
                    matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
                if !(names_leader
                    && slot.is_some_and(|slot| metadata.update_leader(slot, id.partition, hint)))
                {
                    setback = Some(error);
                    if is_invalid_metadata(error) {
                        metadata.request_update();
                    }
                }
            }
        }

        self.wants_records &= !has_records;
        setback.filter(|_| !has_records)
    }
}
