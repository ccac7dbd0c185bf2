//! Follows the requests on a node's controller listener. A connection serves one at a time, and the rest wait.

use trial_broker::CONTROLLER_PORT;
use trial_node::{ConnId, Effect, Input, Message, Request, Response};
use trial_sorted::SortedMap;
use trial_wire::ResponseKind;

#[derive(Clone, Default)]
pub(super) struct Calls {
    /// The number of unanswered requests on each connection.
    open: SortedMap<ConnId, usize>,
}

impl Calls {
    /// Notes an input. Returns false if it cannot concern the quorum or the controller.
    pub fn arrive(&mut self, input: &Input) -> bool {
        match input {
            Input::Accepted { conn, port: CONTROLLER_PORT } => {
                self.open.insert(*conn, 0);
                false
            }
            Input::Closed { conn, .. } => {
                self.open.remove(conn);
                true
            }
            Input::Request { conn, .. } => self.open.get_mut(conn).map(|open| *open += 1).is_some(),
            // Most responses are those of replica fetches.
            Input::Response { response, .. } => match &*response.body {
                ResponseKind::Fetch(fetch) => {
                    fetch.responses.first().is_none_or(|it| it.topic_id == trial_raft::METADATA_TOPIC_ID)
                        && (fetch.error_code != 0 || !fetch.responses.is_empty())
                }
                _ => true,
            },
            Input::Timeout | Input::Signal(_) => true,
            _ => false,
        }
    }

    /// Returns the request that has just arrived, unless it has to wait for an earlier one.
    pub fn served<'a>(&self, input: &'a Input) -> Option<(ConnId, &'a Request)> {
        let Input::Request { conn, request } = input else { return None };
        (self.open.get(conn) == Some(&1)).then_some((*conn, request))
    }

    /// Notes a step's answers. Returns true if one let a waiting request in, so that the step had several inputs.
    pub fn finish(&mut self, effects: &[Effect]) -> bool {
        let mut served_queued = false;
        for effect in effects {
            match effect {
                Effect::Send { conn, message: Message::Response(_) } => {
                    if let Some(open) = self.open.get_mut(conn) {
                        *open = open.saturating_sub(1);
                        served_queued |= *open > 0;
                    }
                }
                Effect::Close { conn } => {
                    self.open.remove(conn);
                }
                _ => {}
            }
        }
        served_queued
    }

    pub fn is_waiting(&self, conn: ConnId) -> bool {
        self.open.get(&conn).is_some_and(|open| *open > 0)
    }

    /// The number of connections with an unanswered request.
    pub fn waiting(&self) -> usize {
        self.open.values().filter(|open| **open > 0).count()
    }
}

/// Returns a step's first response on a connection.
pub(super) fn response_on(effects: &[Effect], wanted: ConnId) -> Option<&Response> {
    effects.iter().find_map(|effect| match effect {
        Effect::Send { conn, message: Message::Response(response) } if *conn == wanted => Some(response),
        _ => None,
    })
}
