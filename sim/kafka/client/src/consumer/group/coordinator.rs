//! Finds the group coordinator with FindCoordinator (KIP-98), and looks it up again when it moves.

use trial_node::{Endpoint, Io, NodeId, Now, Time};
use trial_wire::messages::{FindCoordinatorRequest, FindCoordinatorResponse};
use trial_wire::{ApiKey, ErrorCode, RequestKind};

use crate::consumer::{Consumer, PendingRequest};
use crate::network::Outgoing;

use super::GroupRequest;

/// The FindCoordinator key type for groups.
const GROUP: i8 = 0;

/// The state of group coordinator discovery.
#[derive(Clone, Debug, Default)]
pub(super) struct Coordinator {
    /// The id of the dedicated coordinator connection; `None` until the coordinator is found.
    node: Option<NodeId>,
    /// FindCoordinator is in flight.
    finding: bool,
    /// The earliest time for the next lookup.
    retry_at: Time,
    failures: u32,
}

impl Coordinator {
    /// Marks the coordinator unknown after it has moved or become unreachable.
    pub fn forget(&mut self) {
        self.node = None;
    }

    /// Returns the time of the next lookup, if one is needed.
    pub fn deadline(&self) -> Option<Time> {
        (self.node.is_none() && !self.finding).then_some(self.retry_at)
    }
}

/// Returns true if `error` means the coordinator has moved or is unavailable.
pub(super) fn is_coordinator_gone(error: ErrorCode) -> bool {
    matches!(error, ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable)
}

impl Consumer {
    /// Returns the coordinator connection and its version of `api` if a request can be sent now. Otherwise
    /// starts the lookup or connects.
    pub(super) fn coordinator(&mut self, now: Now, io: &mut Io<'_>, api: ApiKey) -> Option<(NodeId, i16)> {
        let Some(node) = self.group_mut().coordinator.node else {
            self.find_coordinator(now, io);
            return None;
        };
        if self.network.ready(now, io, node) {
            return Some((node, self.network.version(node, api)?));
        }
        if !self.network.is_preparing(node) && !self.network.is_connected(node) {
            // The coordinator is unreachable and may have moved.
            self.lose_coordinator(now, io);
        }
        None
    }

    /// Looks up the coordinator ahead of time if it is unknown.
    pub(super) fn keep_coordinator(&mut self, now: Now, io: &mut Io<'_>) {
        if self.group_mut().coordinator.node.is_none() {
            self.find_coordinator(now, io);
        }
    }

    /// Forgets an unreachable coordinator and schedules a lookup after a backoff.
    pub(super) fn lose_coordinator(&mut self, now: Now, io: &mut Io<'_>) {
        let wait = self.config.network.retry.wait(0, io.rng);
        let coordinator = &mut self.group_mut().coordinator;
        coordinator.node = None;
        coordinator.retry_at = coordinator.retry_at.max(now.mono + wait);
    }

    fn find_coordinator(&mut self, now: Now, io: &mut Io<'_>) {
        let coordinator = &self.group_mut().coordinator;
        if coordinator.finding || coordinator.retry_at > now.mono {
            return;
        }
        let Some(node) = self.network.least_loaded(now, io) else { return self.not_found(now, io) };
        if !self.network.ready(now, io, node) {
            return;
        }
        let Some(api_version) = self.network.version(node, ApiKey::FindCoordinator) else {
            return self.not_found(now, io);
        };
        let timeout = self.config.network.request_timeout;
        let group = self.group_mut();
        group.coordinator.finding = true;
        let key = group.config.group_id.clone();
        let body = FindCoordinatorRequest::default().with_coordinator_keys(vec![key]).with_key_type(GROUP);
        let request = Outgoing {
            api: ApiKey::FindCoordinator,
            api_version,
            body: Box::new(RequestKind::FindCoordinator(body)),
            context: PendingRequest::Group(GroupRequest::Coordinator),
            timeout,
        };
        self.network.send(now, io, node, request);
    }

    fn not_found(&mut self, now: Now, io: &mut Io<'_>) {
        let retry = self.config.network.retry;
        let coordinator = &mut self.group_mut().coordinator;
        coordinator.finding = false;
        coordinator.retry_at = now.mono + retry.wait(coordinator.failures, io.rng);
        coordinator.failures += 1;
    }

    /// Handles a FindCoordinator response, or `None` if the request failed.
    pub(super) fn handle_find_coordinator(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        response: Option<FindCoordinatorResponse>,
    ) {
        let Some(response) = response.and_then(|mut response| response.coordinators.pop()) else {
            return self.not_found(now, io);
        };
        match ErrorCode::try_from_code(response.error_code) {
            None => {}
            Some(error @ (ErrorCode::GroupAuthorizationFailed | ErrorCode::InvalidGroupId)) => {
                self.group_mut().coordinator.finding = false;
                return self.fail_group(error);
            }
            Some(_) => return self.not_found(now, io),
        }
        let Ok(port) = u16::try_from(response.port) else { return self.not_found(now, io) };
        let endpoint = Endpoint { host: response.host, port };
        let node = self.network.connect_dedicated(NodeId(response.node_id.0), endpoint);
        let coordinator = &mut self.group_mut().coordinator;
        *coordinator = Coordinator { node: Some(node), ..Coordinator::default() };
    }
}
