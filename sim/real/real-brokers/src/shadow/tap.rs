//! Decodes a copy of a server's traffic, and pairs each response with its request.

use trial_node::{ConnId, Effect, Input, Message, NodeId, Offset, Request, Response, TopicIdPartition};
use trial_sockets::edge;
use trial_sorted::SortedMap;
use trial_wire::frame::{decode_request_frame, decode_response_frame};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, RequestKind, ResponseKind};

use crate::error::{BrokersError, Result};

/// The requests between servers that anybody reads. Others may be ones that Trial does not know.
const DECODED: [ApiKey; 13] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::FetchSnapshot,
    ApiKey::Vote,
    ApiKey::BeginQuorumEpoch,
    ApiKey::EndQuorumEpoch,
    ApiKey::BrokerHeartbeat,
    ApiKey::AlterPartition,
    ApiKey::WriteTxnMarkers,
    ApiKey::InitializeShareGroupState,
    ApiKey::ReadShareGroupState,
    ApiKey::WriteShareGroupState,
    ApiKey::DeleteShareGroupState,
];

pub(super) type LogEnds = SortedMap<TopicIdPartition, Offset>;

pub(super) struct Tap {
    node: NodeId,
    /// By connection and correlation id.
    unanswered: SortedMap<(ConnId, i32), Asked>,
}

pub(super) struct Asked {
    pub request: Request,
    /// For markers and offsets, the ends of their logs when they arrived.
    pub log_ends: LogEnds,
}

/// An input or an effect whose message is decoded.
pub(super) struct Heard<T> {
    pub what: T,
    /// Set for a response.
    pub asked: Option<Asked>,
}

impl Tap {
    pub fn new(node: NodeId) -> Tap {
        Tap { node, unanswered: SortedMap::new() }
    }

    pub fn input(
        &mut self,
        input: &Input,
        log_ends: impl Fn(&RequestKind) -> LogEnds,
    ) -> Result<Option<Heard<Input>>> {
        Ok(match *input {
            Input::Request { conn, ref request } => self
                .request(conn, request, log_ends)?
                .map(|request| Heard { what: Input::Request { conn, request }, asked: None }),
            Input::Response { conn, ref response } => {
                self.response(conn, response)?.map(|(asked, response)| Heard {
                    what: Input::Response { conn, response },
                    asked: Some(asked),
                })
            }
            Input::Closed { conn, .. } => Some(self.closed(conn, input.clone())),
            _ => None,
        })
    }

    pub fn effect(&mut self, effect: &Effect) -> Result<Option<Heard<Effect>>> {
        let sent = |conn, message, asked| Heard { what: Effect::Send { conn, message }, asked };
        Ok(match *effect {
            Effect::Send { conn, message: Message::Request(ref request) } => self
                .request(conn, request, |_| LogEnds::new())?
                .map(|it| sent(conn, Message::Request(it), None)),
            Effect::Send { conn, message: Message::Response(ref response) } => self
                .response(conn, response)?
                .map(|(asked, it)| sent(conn, Message::Response(it), Some(asked))),
            Effect::Close { conn } => Some(self.closed(conn, effect.clone())),
            _ => None,
        })
    }

    fn request(
        &mut self,
        conn: ConnId,
        request: &Request,
        log_ends: impl Fn(&RequestKind) -> LogEnds,
    ) -> Result<Option<Request>> {
        let request = match &*request.body {
            RequestKind::Envelope(envelope) => {
                let frame = &envelope.request_data;
                let Some(api) =
                    DECODED.into_iter().find(|api| frame.starts_with(&(*api as i16).to_be_bytes()))
                else {
                    return Ok(None);
                };
                let (header, body) =
                    decode_request_frame(frame.clone()).map_err(|it| self.unreadable(api, &it))?;
                Request {
                    correlation_id: header.correlation_id,
                    api_version: header.version,
                    client_id: header.client_id.unwrap_or_default(),
                    body: Box::new(body),
                }
            }
            _ => request.clone(),
        };

        if edge::is_answered(&request) {
            let asked = Asked { log_ends: log_ends(&request.body), request: request.clone() };
            self.unanswered.insert((conn, request.correlation_id), asked);
        }
        Ok(Some(request))
    }

    fn response(&mut self, conn: ConnId, response: &Response) -> Result<Option<(Asked, Response)>> {
        let ResponseKind::Envelope(envelope) = &*response.body else {
            return Ok(self
                .unanswered
                .remove(&(conn, response.correlation_id))
                .map(|it| (it, response.clone())));
        };
        let frame = envelope.response_data.clone().unwrap_or_default();
        let Some(asked) =
            frame.first_chunk().and_then(|id| self.unanswered.remove(&(conn, i32::from_be_bytes(*id))))
        else {
            return Ok(None);
        };

        let (api, api_version) = (request_api(&asked.request.body), asked.request.api_version);
        let (correlation_id, body) =
            decode_response_frame(api, api_version, frame).map_err(|it| self.unreadable(api, &it))?;
        Ok(Some((asked, Response { correlation_id, api_version, body: Box::new(body) })))
    }

    fn closed<T>(&mut self, conn: ConnId, what: T) -> Heard<T> {
        self.unanswered.retain(|(other, _), _| *other != conn);
        Heard { what, asked: None }
    }

    fn unreadable(&self, api: ApiKey, error: &dyn std::error::Error) -> BrokersError {
        BrokersError::Unreadable(format!("{api:?} at node {}: {error}", self.node))
    }
}
