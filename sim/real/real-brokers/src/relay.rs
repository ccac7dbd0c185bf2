//! Joins each connection that a server has in the world to a socket of its process.
//!
//! Clients' messages are decoded, because judges and aimed faults read them. Those between servers cross the world as
//! bytes in an Envelope, so Trial's codec cannot change them. Only `placement` does.
//!
//! A cut link holds the brokers' messages, but still accepts connections.

use std::collections::VecDeque;

use bytes::Bytes;
use mio::Token;
use trial_node::{ConnId, Effect, Input, Message, NodeId, Request, Response};
use trial_sockets::edge;
use trial_sorted::SortedMap;
use trial_wire::frame::{decode_response_frame, encode_request_frame};
use trial_wire::message::request_api;
use trial_wire::messages::{EnvelopeRequest, EnvelopeResponse};
use trial_wire::{ApiKey, RequestKind, ResponseKind, api};
use trial_world::servers::Network;

use crate::error::{BrokersError, Result};
use crate::placement::{Placement, place};
use crate::ports::{CLIENT_PORT, Ports};
use crate::sockets::{SocketEvent, Sockets};
use crate::throttle::Throttle;

#[derive(Default)]
pub(crate) struct Relay {
    /// The server and the port of the world behind each listener, and behind each socket that has sent nothing yet.
    destinations: SortedMap<Token, (NodeId, u16)>,
    connections: SortedMap<Token, Relayed>,
    tokens: SortedMap<(NodeId, ConnId), Token>,
    pub placement: Placement,
    is_throttled: bool,
}

struct Relayed {
    node: NodeId,
    conn: ConnId,
    peer: Peer,
}

/// The other end of a server's connection.
enum Peer {
    /// A client, with the API and the version of each request that awaits its response.
    Client(VecDeque<(ApiKey, i16)>),
    /// A server that sends requests.
    Caller(Throttle),
    /// A server that answers them.
    Callee,
}

impl Relay {
    pub fn new(placement: Placement, is_throttled: bool) -> Relay {
        Relay { placement, is_throttled, ..Relay::default() }
    }

    pub fn add_listener(&mut self, token: Token, node: NodeId, port: u16) {
        self.destinations.insert(token, (node, port));
    }

    /// Passes what has reached a host on to its process.
    pub fn deliver(&mut self, sockets: &mut Sockets, node: NodeId, ports: Ports, input: Input) -> Result<()> {
        match input {
            Input::Accepted { conn, port } => {
                let peer = if port == CLIENT_PORT {
                    Peer::Client(VecDeque::new())
                } else {
                    Peer::Caller(Throttle::default())
                };
                self.join(sockets.connect(node, ports.behind(port))?, Relayed { node, conn, peer });
            }
            Input::Request { conn, request } => self.send_request(sockets, (node, conn), &request),
            Input::Response { conn, response } => {
                if let (Some(token), ResponseKind::Envelope(envelope)) =
                    (self.tokens.get(&(node, conn)), *response.body)
                {
                    sockets.send_frame(*token, &envelope.response_data.unwrap_or_default());
                }
            }
            Input::Closed { conn, .. } => {
                if let Some(token) = self.tokens.remove(&(node, conn)) {
                    if let Some(Relayed { peer: Peer::Caller(throttle), .. }) =
                        self.connections.remove(&token)
                    {
                        for frame in throttle.waiting {
                            sockets.send_frame(token, &frame);
                        }
                    }
                    sockets.close(token);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns what a process has done, as an effect for the network.
    pub fn handle(
        &mut self,
        sockets: &mut Sockets,
        token: Token,
        event: SocketEvent,
        network: &mut dyn Network,
    ) -> Result<Option<(NodeId, Effect)>> {
        Ok(Some(match event {
            SocketEvent::Accepted(accepted) => {
                self.destinations.insert(accepted, self.destinations[&token]);
                return Ok(None);
            }
            SocketEvent::Frame(frame) => {
                if let Some((to, port)) = self.destinations.remove(&token) {
                    let node = sender(&frame)?;
                    match network.connect(node, to, port) {
                        Some(conn) => self.join(token, Relayed { node, conn, peer: Peer::Callee }),
                        None => sockets.close(token),
                    }
                }
                let Some(relayed) = self.connections.get_mut(&token) else { return Ok(None) };
                let message = relayed.message(frame, &self.placement)?;
                (relayed.node, Effect::Send { conn: relayed.conn, message })
            }
            SocketEvent::Closed | SocketEvent::Http(_) => {
                self.destinations.remove(&token);
                let Some(Relayed { node, conn, .. }) = self.connections.remove(&token) else {
                    return Ok(None);
                };
                self.tokens.remove(&(node, conn));
                (node, Effect::Close { conn })
            }
        }))
    }

    /// Passes on the requests that have waited for this call.
    pub fn refill_throttles(&mut self, sockets: &mut Sockets) {
        for (token, relayed) in &mut self.connections {
            let Peer::Caller(throttle) = &mut relayed.peer else { continue };
            throttle.refill();
            while let Some(frame) = throttle.release() {
                sockets.send_frame(*token, &frame);
            }
        }
    }

    /// Closes all connections, before the servers move to another network.
    pub fn close_all(&mut self, sockets: &mut Sockets) {
        self.tokens.clear();
        for token in std::mem::take(&mut self.connections).into_keys() {
            sockets.close(token);
        }
    }

    fn join(&mut self, token: Token, relayed: Relayed) {
        self.tokens.insert((relayed.node, relayed.conn), token);
        self.connections.insert(token, relayed);
    }

    fn send_request(&mut self, sockets: &mut Sockets, end: (NodeId, ConnId), request: &Request) {
        let Some(&token) = self.tokens.get(&end) else { return };
        match (self.connections.get_mut(&token).map(|relayed| &mut relayed.peer), &*request.body) {
            (Some(Peer::Client(awaited)), body) => {
                let Request { correlation_id, api_version, client_id, .. } = request;
                match sockets.send(token, |out| {
                    encode_request_frame(*correlation_id, *api_version, client_id, body, out)
                }) {
                    Some(Err(_)) => sockets.close(token),
                    _ => awaited
                        .extend(edge::is_answered(request).then_some((request_api(body), *api_version))),
                }
            }
            (Some(Peer::Caller(throttle)), RequestKind::Envelope(envelope)) if self.is_throttled => {
                throttle.waiting.push_back(envelope.request_data.clone());
                if let Some(frame) = throttle.release() {
                    sockets.send_frame(token, &frame);
                }
            }
            (_, RequestKind::Envelope(envelope)) => sockets.send_frame(token, &envelope.request_data),
            _ => sockets.close(token),
        }
    }
}

impl Relayed {
    fn message(&mut self, frame: Bytes, placement: &Placement) -> Result<Message> {
        let garbled = |what: String| BrokersError::Garbled { node: self.node, what };
        Ok(match &mut self.peer {
            Peer::Callee => {
                let frame = place(placement, &frame).unwrap_or(frame);
                let body = Box::new(EnvelopeRequest::default().with_request_data(frame).into());
                Message::Request(Request {
                    correlation_id: 0,
                    api_version: 0,
                    client_id: Default::default(),
                    body,
                })
            }
            Peer::Caller(_) => {
                let body = Box::new(EnvelopeResponse::default().with_response_data(Some(frame)).into());
                Message::Response(Response { correlation_id: 0, api_version: 0, body })
            }
            Peer::Client(awaited) => {
                let (api, version) =
                    awaited.pop_front().ok_or_else(|| garbled("no request awaits one".to_owned()))?;
                Message::Response(response(api, version, frame).map_err(garbled)?)
            }
        })
    }
}

/// Decodes a response for a client. An application must not be offered versions that Trial could not carry.
pub(crate) fn response(
    api: ApiKey,
    mut api_version: i16,
    frame: Bytes,
) -> std::result::Result<Response, String> {
    let (correlation_id, mut body) =
        decode_response_frame(api, api_version, frame).map_err(|error| error.to_string())?;
    if let ResponseKind::ApiVersions(offer) = &mut body {
        offer.api_keys.retain_mut(|offered| {
            let known = api::APIS.iter().find(|known| known.key as i16 == offered.api_key);
            known.inspect(|known| offered.max_version = offered.max_version.min(known.versions.max)).is_some()
        });
        // A broker refuses an unknown version in version 0 (KIP-511).
        if offer.error_code == trial_wire::ErrorCode::UnsupportedVersion.code() {
            api_version = 0;
        }
    }
    Ok(Response { correlation_id, api_version, body: Box::new(body) })
}

/// Tells from a request which server sent it. All connect from 127.0.0.1, but the first number in each `client.id`,
/// as in `raft-client-2` or `broker-2-fetcher-0`, is the node's id.
pub(crate) fn sender(frame: &[u8]) -> Result<NodeId> {
    let length = frame.get(8..).and_then(<[u8]>::first_chunk).map_or(0, |length| u16::from_be_bytes(*length));
    let client_id = String::from_utf8_lossy(frame.get(10..10 + usize::from(length)).unwrap_or_default());
    let id = client_id.split(|it: char| !it.is_ascii_digit()).find_map(|digits| digits.parse().ok());
    id.map(NodeId).ok_or_else(|| BrokersError::UnknownSender(client_id.into_owned()))
}
