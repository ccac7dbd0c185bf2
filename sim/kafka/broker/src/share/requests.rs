//! Serves ShareFetch and ShareAcknowledge.
//!
//! A ShareFetch may carry acknowledgements. They are applied first, and the response waits both for their writes and
//! for the fetch.

use trial_node::{ConnId, Decision, Io, Now, Span, TopicIdPartition};
use trial_security::acl::AclOperation;
use trial_sorted::SortedMap;
use trial_wire::messages::{GroupId, ShareAcknowledgeRequest, ShareFetchRequest};
use trial_wire::{ApiKey, ErrorCode, StrBytes, TopicName};

use super::Timer;
use super::fetch::{Delivery, WaitingFetch};
use super::partition::{AcknowledgeError, Acknowledgement, RENEW};
use super::responses::refusal;
use super::sessions::{FINAL_EPOCH, INITIAL_EPOCH, SessionKey};
use crate::security::Access;
use crate::{Broker, Token};

/// The length of a UUID as text.
const MEMBER_ID_MAX: usize = 36;

/// The acknowledgements of a request, by partition.
type Acknowledgements = SortedMap<TopicIdPartition, Vec<Acknowledgement>>;

/// Takes the acknowledgements out of either request. Their types differ only in name.
macro_rules! take_acknowledgements {
    ($request:expr) => {{
        let mut all = Acknowledgements::new();
        for topic in std::mem::take(&mut $request.topics) {
            for partition in topic.partitions {
                let tp = TopicIdPartition { topic_id: topic.topic_id, partition: partition.partition_index };
                let batches = partition.acknowledgement_batches.into_iter().map(|batch| Acknowledgement {
                    first: batch.first_offset,
                    last: batch.last_offset,
                    types: batch.acknowledge_types,
                });
                all.insert(tp, batches.collect());
            }
        }
        all
    }};
}

/// A ShareFetch or ShareAcknowledge request in progress.
#[derive(Clone, Debug)]
pub(super) struct ShareRequest {
    pub token: Token,
    pub api: ApiKey,
    pub key: SessionKey,
    pub epoch: i32,
    /// The error for the whole request, if that is held back for a while.
    pub refusal: Option<ErrorCode>,
    pub acknowledged: SortedMap<TopicIdPartition, Result<(), AcknowledgeError>>,
    /// The number of partitions whose acknowledgements are being stored.
    writes: usize,
    pub fetched: SortedMap<TopicIdPartition, Result<Delivery, ErrorCode>>,
    pub waiting: Option<WaitingFetch>,
    /// True if the connection has ended. Kafka does not read from it before it has responded, so it notices only then.
    is_disconnected: bool,
}

impl ShareRequest {
    fn new(token: Token, api: ApiKey, key: SessionKey, epoch: i32) -> ShareRequest {
        ShareRequest {
            token,
            api,
            key,
            epoch,
            refusal: None,
            acknowledged: SortedMap::new(),
            writes: 0,
            fetched: SortedMap::new(),
            waiting: None,
            is_disconnected: false,
        }
    }
}

impl Broker {
    /// Serves a ShareFetch request whose group the client may read.
    pub(crate) fn share_fetch(&mut self, now: Now, io: &mut Io<'_>, token: Token, body: ShareFetchRequest) {
        match self.begin_share_fetch(now, io, token, body) {
            Ok(()) => self.maybe_answer_share_request(now, io, token.conn),
            Err(error) => self.connections.respond(io, token, refusal(ApiKey::ShareFetch, error)),
        }
    }

    /// Serves a ShareAcknowledge request whose group the client may read.
    pub(crate) fn share_acknowledge(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        token: Token,
        mut body: ShareAcknowledgeRequest,
    ) {
        let (api, epoch) = (ApiKey::ShareAcknowledge, body.share_session_epoch);
        let key = self.session_key(&body.group_id, &body.member_id);
        let key = match key.and_then(|key| self.shares.sessions.admit(&key, epoch).map(|_| key)) {
            Ok(key) => key,
            Err(error) => return self.connections.respond(io, token, refusal(api, error)),
        };

        let mut request = ShareRequest::new(token, api, key, epoch);
        self.acknowledge(now, io, &mut request, take_acknowledgements!(body), body.is_renew_ack);
        self.shares.requests.insert(token.conn, request);
        self.maybe_answer_share_request(now, io, token.conn);
    }

    fn session_key(
        &self,
        group: &Option<GroupId>,
        member: &Option<StrBytes>,
    ) -> Result<SessionKey, ErrorCode> {
        if self.share_version() == 0 {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let member = member.as_ref().filter(|member| (1..=MEMBER_ID_MAX).contains(&member.chars().count()));
        let (group, member) = group.as_ref().zip(member).ok_or(ErrorCode::InvalidRequest)?;
        Ok(SessionKey { group: group.0.clone(), member: member.clone() })
    }

    fn begin_share_fetch(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        token: Token,
        mut body: ShareFetchRequest,
    ) -> Result<(), ErrorCode> {
        let key = self.session_key(&body.group_id, &body.member_id)?;
        let epoch = body.share_session_epoch;
        let mut partitions = body.topics.iter().flat_map(|topic| &topic.partitions);
        let acknowledges = partitions.any(|partition| !partition.acknowledgement_batches.is_empty());
        let asks_for_records = [body.max_bytes, body.min_bytes, body.max_records, body.max_wait_ms] != [0; 4];
        if (body.is_renew_ack && asks_for_records) || (epoch == INITIAL_EPOCH && acknowledges) {
            return Err(ErrorCode::InvalidRequest);
        }

        let mut request = ShareRequest::new(token, ApiKey::ShareFetch, key, epoch);
        let deadline = now.mono + Span::from_millis(u64::try_from(body.max_wait_ms).unwrap_or(0));
        let partitions = match self.update_share_session(token.conn, &request.key, &body) {
            Ok(partitions) => partitions,
            // The answer waits, so that the client does not ask again at once.
            Err(error @ ErrorCode::ShareSessionLimitReached) => {
                let most = self.effective.group_share_max_share_sessions;
                io.decided([Decision::refused("group.share.max.share.sessions", most, now.mono)]);
                request.refusal = Some(error);
                self.shares.timers.set(deadline, Timer::Fetch(token.conn));
                self.shares.requests.insert(token.conn, request);
                return Ok(());
            }
            Err(error) => return Err(error),
        };

        if acknowledges {
            self.acknowledge(now, io, &mut request, take_acknowledgements!(body), body.is_renew_ack);
        }
        let access = self.access(token.conn);
        let mut wanted = Vec::new();
        for (tp, topic) in partitions.into_iter().filter(|_| !body.is_renew_ack) {
            match self.check_share_partition(access.as_ref(), tp, topic.as_ref()) {
                Ok(()) => wanted.extend(topic.map(|topic| (tp, topic))),
                Err(error) => drop(request.fetched.insert(tp, Err(error))),
            }
        }

        self.begin_waiting(&mut request, &body, wanted, (now.mono, deadline));
        self.shares.requests.insert(token.conn, request);
        self.retry_share_fetch(now, io, token.conn);
        Ok(())
    }

    /// Opens or updates the session of a fetch, and returns the partitions to read.
    fn update_share_session(
        &mut self,
        conn: ConnId,
        key: &SessionKey,
        body: &ShareFetchRequest,
    ) -> Result<Vec<(TopicIdPartition, Option<TopicName>)>, ErrorCode> {
        let added = body.topics.iter().flat_map(|topic| {
            let indexes = topic.partitions.iter().map(|partition| partition.partition_index);
            indexes.map(|partition| TopicIdPartition { topic_id: topic.topic_id, partition })
        });
        let forgotten = body.forgotten_topics_data.iter().flat_map(|topic| {
            topic.partitions.iter().map(|&partition| TopicIdPartition { topic_id: topic.topic_id, partition })
        });

        let sessions = &mut self.shares.sessions;
        let (session, forgotten) = match body.share_session_epoch {
            FINAL_EPOCH => return sessions.admit(key, FINAL_EPOCH).map(|_| Vec::new()),
            INITIAL_EPOCH => {
                let sessions_max =
                    usize::try_from(self.effective.group_share_max_share_sessions).unwrap_or(0);
                let session = sessions.open(key, conn, sessions_max)?;
                self.connections.report_end(conn);
                (session, Vec::new())
            }
            epoch => (sessions.admit(key, epoch)?, forgotten.collect()),
        };
        session.update(&self.published.image, &Vec::from_iter(added), &forgotten);
        Ok(session.partitions().into_iter().map(|(tp, topic)| (tp, topic.cloned())).collect())
    }

    /// Checks that a partition exists, and that the client may read it.
    fn check_share_partition(
        &self,
        access: Option<&Access>,
        tp: TopicIdPartition,
        topic: Option<&TopicName>,
    ) -> Result<(), ErrorCode> {
        let topic = topic.ok_or(ErrorCode::UnknownTopicId)?;
        if access.is_some_and(|access| !access.topic(AclOperation::Read, topic)) {
            return Err(ErrorCode::TopicAuthorizationFailed);
        }
        self.published.image.partition(tp).map(drop).ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    fn acknowledge(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        request: &mut ShareRequest,
        all: Acknowledgements,
        is_renewal: bool,
    ) {
        let access = self.access(request.token.conn);
        let type_max = if is_renewal { RENEW } else { RENEW - 1 };
        for (tp, acknowledgements) in all {
            let topic = self.published.image.topic(tp.topic_id).map(|topic| &topic.name);
            let checked = match topic.is_some() && !Acknowledgement::are_valid(&acknowledgements, type_max) {
                true => Err(ErrorCode::InvalidRequest),
                false => self.check_share_partition(access.as_ref(), tp, topic),
            };

            let result = match checked {
                Ok(()) if acknowledgements.is_empty() => Ok(()),
                Ok(()) => self.acknowledge_partition(now, io, request, tp, &acknowledgements),
                Err(error) => Err(error.into()),
            };
            request.acknowledged.insert(tp, result);
        }
    }

    fn acknowledge_partition(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        request: &mut ShareRequest,
        tp: TopicIdPartition,
        acknowledgements: &[Acknowledgement],
    ) -> Result<(), AcknowledgeError> {
        // A broker that has lost the leadership says this too, and not NOT_LEADER_OR_FOLLOWER.
        let unknown = "This server does not host this topic-partition.";
        let id = self.shares.current_id(tp, &request.key.group);
        let id = id.ok_or(AcknowledgeError::new(ErrorCode::UnknownTopicOrPartition, unknown))?;
        let partition = self.shares.active(id).ok_or_else(AcknowledgeError::not_in_flight)?;

        let applied = partition.acknowledge(now.mono, &request.key.member, acknowledgements);
        self.shares.woken.push_back(id);
        self.share_partition_changed(now, io, id);
        if let Some(states) = applied? {
            request.writes += 1;
            self.write_share_state(id, states, Some(request.token.conn));
        }

        for (first, last, kind) in acknowledgements.iter().flat_map(Acknowledgement::stretches) {
            let count = &mut self.shares.acknowledged[kind as usize];
            *count = count.saturating_add(last.abs_diff(first)).saturating_add(1);
        }
        Ok(())
    }

    /// Takes the outcome of the write for one partition's acknowledgements.
    pub(super) fn acknowledgements_written(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        conn: ConnId,
        tp: TopicIdPartition,
        result: Result<(), ErrorCode>,
    ) {
        let request = self.shares.requests.get_mut(&conn).expect("a request waits for its writes");
        request.writes -= 1;
        request.acknowledged.insert(tp, result.map_err(AcknowledgeError::from));
        self.maybe_answer_share_request(now, io, conn);
    }

    /// Answers the request on `conn`, unless it still waits.
    pub(super) fn maybe_answer_share_request(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        let is_done = |it: &ShareRequest| it.writes == 0 && it.waiting.is_none() && it.refusal.is_none();
        if self.shares.requests.get(&conn).is_some_and(is_done) {
            self.answer_share_request(now, io, conn);
        }
    }

    pub(super) fn answer_share_request(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        let Some(mut request) = self.shares.requests.remove(&conn) else { return };
        let response = self.share_response(now, io, &mut request);
        self.connections.respond(io, request.token, response);

        if request.epoch == FINAL_EPOCH {
            self.close_share_session(now, io, &request.key);
        }
        if request.is_disconnected {
            self.share_connection_ended(now, io, conn);
        }
    }

    /// Ends a session, and releases the member's records in the partitions that it still had.
    fn close_share_session(&mut self, now: Now, io: &mut Io<'_>, key: &SessionKey) {
        let Some(session) = self.shares.sessions.remove(key) else { return };
        for (tp, _) in session.partitions() {
            let Some(id) = self.shares.current_id(tp, &key.group) else { continue };
            if let Some(partition) = self.shares.active(id) {
                partition.release(&key.member);
                self.shares.woken.push_back(id);
                self.share_partition_changed(now, io, id);
            }
        }
    }

    /// Closes the session of a connection that has ended. Only here does Kafka drop the share partitions of a group
    /// that has no sessions left.
    pub(super) fn share_connection_ended(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        if let Some(request) = self.shares.requests.get_mut(&conn) {
            request.is_disconnected = true;
            return;
        }
        let Some(opened) = self.shares.sessions.disconnected(conn) else { return };
        if !opened.is_stale {
            self.shares.evictions += 1;
            self.close_share_session(now, io, &opened.key);
        }

        let group = &opened.key.group;
        if !self.shares.sessions.has_group(group) {
            self.shares.forget_group(group);
        }
    }
}
