//! Membership of a classic group with a protocol of the service's own.

use trial_client::network::{Completion, Holdup, NetworkClient, Outgoing};
use trial_client::timeout;
use trial_node::{ConnId, Endpoint, Input, Io, NodeId, Now, Span, Time};
use trial_wire::message::request_api;
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use trial_wire::messages::{
    FindCoordinatorRequest, FindCoordinatorResponse, GroupId, HeartbeatRequest, JoinGroupRequest,
    JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

/// The time after which a request other than a heartbeat is sent again. A live coordinator lets a new JoinGroup
/// replace the old.
const REQUEST_TIMEOUT: Span = Span::from_secs(30);
const RETRY: Span = Span::from_millis(100);

/// The settings of a [`GroupMember`].
#[derive(Clone, Debug)]
pub struct MemberConfig {
    /// The group's id.
    pub group: StrBytes,
    /// The kind of group, such as `connect`.
    pub protocol_type: StrBytes,
    /// The one protocol that the member offers.
    pub protocol: StrBytes,
    /// The time after which the coordinator removes a silent member.
    pub session_timeout: Span,
    /// The time that the coordinator waits for members to join again.
    pub rebalance_timeout: Span,
    /// The pause between heartbeats.
    pub heartbeat_interval: Span,
    /// The time after which an unanswered heartbeat means that the coordinator is gone.
    pub heartbeat_timeout: Span,
}

/// The content of a group's messages, which the coordinator does not read.
pub trait MemberProtocol {
    /// Returns the metadata with which the member joins.
    fn metadata(&self) -> Vec<u8>;
    /// Returns the assignment of each of `joined.members`, in their order. Only the group's leader is asked.
    fn assign(&mut self, now: Now, joined: &JoinGroupResponse) -> Vec<Vec<u8>>;
    /// Takes the member's own assignment.
    fn adopt(&mut self, now: Now, generation: i32, member_id: &str, assignment: &[u8]);
}

/// One member of a group. It has at most one request in flight.
///
/// Pass connection inputs to [`GroupMember::handle`], and call [`GroupMember::poll`] in every step.
#[derive(Clone, Debug)]
pub struct GroupMember {
    config: MemberConfig,
    network: NetworkClient<()>,
    completions: Vec<Completion<()>>,
    coordinator: Option<NodeId>,
    unreachable_since: Option<Time>,
    member_id: StrBytes,
    generation: i32,
    next: Next,
    is_held: bool,
    /// The time of the next request; `None` while one is in flight.
    send_at: Option<Time>,
    wake_at: Option<Time>,
}

#[derive(Clone, Debug)]
enum Next {
    Join,
    Sync(Vec<SyncGroupRequestAssignment>),
    Heartbeat,
    Leave,
    Nothing,
}

impl GroupMember {
    /// Creates a member that joins at its first poll.
    pub fn new(config: MemberConfig, network: NetworkClient<()>) -> GroupMember {
        GroupMember {
            config,
            network,
            completions: Vec::new(),
            coordinator: None,
            unreachable_since: None,
            member_id: StrBytes::default(),
            generation: -1,
            next: Next::Join,
            is_held: false,
            send_at: Some(Time::ZERO),
            wake_at: Some(Time::ZERO),
        }
    }

    /// Returns true if it has its assignment, and knows of no reason to join again.
    pub fn is_assigned(&self) -> bool {
        matches!(self.next, Next::Heartbeat)
    }

    /// Returns true if it also has a coordinator.
    pub fn is_stable(&self) -> bool {
        self.is_assigned() && self.coordinator.is_some()
    }

    /// Returns true once [`GroupMember::leave`] has finished.
    pub fn has_left(&self) -> bool {
        matches!(self.next, Next::Nothing)
    }

    /// Returns the time at which it lost its coordinator, unless it has had a connection to one since.
    pub fn unreachable_since(&self) -> Option<Time> {
        self.unreachable_since
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        self.network.holdup()
    }

    /// Joins again, unless it is joining or leaving already.
    pub fn rejoin(&mut self) {
        if self.is_assigned() {
            self.next = Next::Join;
            self.hurry();
        }
    }

    /// Puts off the next join for as long as `is_held` is true. Heartbeats keep the session alive meanwhile.
    pub fn hold(&mut self, is_held: bool) {
        if std::mem::replace(&mut self.is_held, is_held) && !is_held && matches!(self.next, Next::Join) {
            self.hurry();
        }
    }

    /// Leaves the group, so that the others need not wait for the session to expire.
    pub fn leave(&mut self) {
        self.next = if self.member_id.is_empty() { Next::Nothing } else { Next::Leave };
        self.hurry();
    }

    /// Returns true if `conn` belongs to this member.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.network.owns(conn)
    }

    /// Handles an input on one of its connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.network.handle(now, input, io, &mut self.completions);
    }

    /// Processes responses and timeouts, and sends the request that is due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>, protocol: &mut dyn MemberProtocol) {
        self.network.poll(now, io, &mut self.completions);
        for Completion { outcome, .. } in std::mem::take(&mut self.completions) {
            let pause = match outcome {
                Ok(response) => self.complete(now, *response, protocol),
                Err(_) => self.lose_coordinator(now),
            };
            self.send_at = Some(now.mono + pause);
        }

        if self.send_at.is_some_and(|at| at <= now.mono) {
            self.send(now, io, protocol);
        }
        // If it is still due, a connection is being set up, and an input follows.
        self.wake_at = timeout::first([self.network.deadline(), self.send_at.filter(|at| *at > now.mono)]);
    }

    /// Returns the time at which [`GroupMember::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.wake_at
    }

    fn hurry(&mut self) {
        self.send_at = self.send_at.map(|_| Time::ZERO);
        self.wake_at = self.send_at.or(self.wake_at);
    }

    fn send(&mut self, now: Now, io: &mut Io<'_>, protocol: &dyn MemberProtocol) {
        let Some(body) = self.request(protocol) else { return };
        let api = request_api(&body);
        let node = self.coordinator.or_else(|| self.network.least_loaded(now, io));
        let ready = node.filter(|node| self.network.ready(now, io, *node));

        if let Some(node) = ready
            && let Some(api_version) = self.network.version(node, api)
        {
            let timeout = if self.is_assigned() { self.config.heartbeat_timeout } else { REQUEST_TIMEOUT };
            let request = Outgoing { api, api_version, body: Box::new(body), context: (), timeout };
            self.network.send(now, io, node, request);
            self.send_at = None;
            self.unreachable_since.take_if(|_| self.coordinator.is_some());
        } else if node.is_some_and(|node| self.network.is_connected(node)) {
            self.send_at = Some(now.mono + RETRY);
        } else if !node.is_some_and(|node| self.network.is_preparing(node)) {
            self.send_at = Some(now.mono + self.lose_coordinator(now));
        }
    }

    fn request(&self, protocol: &dyn MemberProtocol) -> Option<RequestKind> {
        let config = &self.config;
        let group = GroupId(config.group.clone());
        let member_id = self.member_id.clone();
        Some(match &self.next {
            Next::Nothing => return None,
            _ if self.coordinator.is_none() => {
                FindCoordinatorRequest::default().with_coordinator_keys(vec![group.0]).into()
            }
            Next::Join if !self.is_held => {
                let offer = JoinGroupRequestProtocol::default()
                    .with_name(config.protocol.clone())
                    .with_metadata(protocol.metadata().into());
                JoinGroupRequest::default()
                    .with_group_id(group)
                    .with_member_id(member_id)
                    .with_session_timeout_ms(config.session_timeout.as_millis() as i32)
                    .with_rebalance_timeout_ms(config.rebalance_timeout.as_millis() as i32)
                    .with_protocol_type(config.protocol_type.clone())
                    .with_protocols(vec![offer])
                    .into()
            }
            Next::Join if member_id.is_empty() => return None,
            Next::Sync(assignments) => SyncGroupRequest::default()
                .with_group_id(group)
                .with_member_id(member_id)
                .with_generation_id(self.generation)
                .with_protocol_type(Some(config.protocol_type.clone()))
                .with_protocol_name(Some(config.protocol.clone()))
                .with_assignments(assignments.clone())
                .into(),
            Next::Heartbeat | Next::Join => HeartbeatRequest::default()
                .with_group_id(group)
                .with_member_id(member_id)
                .with_generation_id(self.generation)
                .into(),
            Next::Leave => {
                let member = MemberIdentity::default().with_member_id(member_id);
                LeaveGroupRequest::default().with_group_id(group).with_members(vec![member]).into()
            }
        })
    }

    /// Handles a response, and returns the pause before the next request.
    fn complete(&mut self, now: Now, response: ResponseKind, protocol: &mut dyn MemberProtocol) -> Span {
        let interval = self.config.heartbeat_interval;
        match (response, &self.next) {
            (ResponseKind::FindCoordinator(found), _) => return self.found_coordinator(now, found),
            (ResponseKind::LeaveGroup(_), _) => self.next = Next::Nothing,
            (_, Next::Leave | Next::Nothing) => {}
            (ResponseKind::JoinGroup(joined), _) => return self.joined(now, joined, protocol),
            (ResponseKind::SyncGroup(synced), _) if synced.error_code == 0 => {
                protocol.adopt(now, self.generation, &self.member_id, &synced.assignment);
                self.next = Next::Heartbeat;
                return interval;
            }
            (ResponseKind::SyncGroup(synced), _) => {
                self.next = Next::Join;
                return self.refused(now, synced.error_code);
            }
            (ResponseKind::Heartbeat(beat), _) => {
                let pause =
                    if beat.error_code == 0 { Span::ZERO } else { self.refused(now, beat.error_code) };
                let is_waiting = self.is_assigned() || self.is_held;
                return if pause == Span::ZERO && is_waiting { interval } else { pause };
            }
            _ => unreachable!("the network client rejects mismatched responses"),
        }
        Span::ZERO
    }

    fn found_coordinator(&mut self, now: Now, mut response: FindCoordinatorResponse) -> Span {
        let Some(found) = response.coordinators.pop() else { return RETRY };
        match u16::try_from(found.port) {
            Ok(port) if found.error_code == 0 => {
                let endpoint = Endpoint { host: found.host, port };
                self.coordinator = Some(self.network.connect_dedicated(NodeId(found.node_id.0), endpoint));
                Span::ZERO
            }
            _ => self.refused(now, found.error_code),
        }
    }

    fn joined(&mut self, now: Now, response: JoinGroupResponse, protocol: &mut dyn MemberProtocol) -> Span {
        if response.error_code == ErrorCode::MemberIdRequired.code() {
            self.member_id = response.member_id;
        } else if response.error_code == 0 {
            let shares =
                if response.members.is_empty() { Vec::new() } else { protocol.assign(now, &response) };
            let assignments = response.members.into_iter().zip(shares).map(|(member, share)| {
                SyncGroupRequestAssignment::default()
                    .with_member_id(member.member_id)
                    .with_assignment(share.into())
            });
            self.next = Next::Sync(assignments.collect());
            self.member_id = response.member_id;
            self.generation = response.generation_id;
        } else {
            return self.refused(now, response.error_code);
        }
        Span::ZERO
    }

    fn refused(&mut self, now: Now, code: i16) -> Span {
        let Some(error) = ErrorCode::try_from_code(code) else { return RETRY };
        self.network.note_error(now, error);
        match error {
            ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration => {}
            ErrorCode::UnknownMemberId => self.member_id = StrBytes::default(),
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable => {
                return self.lose_coordinator(now);
            }
            _ => return RETRY,
        }
        self.next = Next::Join;
        Span::ZERO
    }

    fn lose_coordinator(&mut self, now: Now) -> Span {
        self.coordinator = None;
        self.unreachable_since.get_or_insert(now.mono);
        if matches!(self.next, Next::Sync(_)) {
            self.next = Next::Join;
        }
        RETRY
    }
}
