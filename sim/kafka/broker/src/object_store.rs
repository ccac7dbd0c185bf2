//! The HTTP client for the object store of tiered storage. Each request has a connection to itself, and a
//! connection that has served one is kept for the next.

use bytes::Bytes;
use trial_node::{ConnId, Decision, Endpoint, Io, Now, Time};
use trial_sorted::SortedMap;
use trial_wire::api::latest_in;
use trial_wire::http::{HttpRequest, HttpResponse};
use trial_wire::message::request_api;
use trial_wire::{StrBytes, TopicName};

use crate::Broker;
use crate::channel::ChannelId;
use crate::replica::{Job, RequestFailure, TierOutput};

/// The port of the object store.
pub const OBJECT_STORE_PORT: u16 = 9000;

/// The connections to the store.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreClient {
    idle: Vec<ConnId>,
    calls: SortedMap<ConnId, Call>,
}

#[derive(Clone, Debug)]
struct Call {
    job: Job,
    /// The request, until its connection is up.
    unsent: Option<HttpRequest>,
    deadline: Time,
}

impl StoreClient {
    /// The time at which the next request times out, or [`Time::MAX`].
    #[inline]
    pub fn deadline(&self) -> Time {
        match self.calls.is_empty() {
            true => Time::MAX,
            false => self.calls.values().map(|call| call.deadline).fold(Time::MAX, Time::min),
        }
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.calls.contains_key(&conn) || self.idle.contains(&conn)
    }

    pub fn connected(&mut self, io: &mut Io<'_>, conn: ConnId) {
        if let Some(request) = self.calls.get_mut(&conn).and_then(|call| call.unsent.take()) {
            io.http_request(conn, request);
        }
    }
}

impl Broker {
    pub(crate) fn tier_output(&mut self, now: Now, io: &mut Io<'_>, output: TierOutput) {
        match output {
            TierOutput::CreateTopic => {
                let name = StrBytes::from_static_str(trial_coordinator::REMOTE_LOG_METADATA);
                self.auto_create_topic(now, TopicName(name));
            }
            TierOutput::ToBroker { to: (node, purpose), id, body } => match self.published.endpoint(node) {
                Some(endpoint) => {
                    let version = latest_in(self.effective.behavior.kafka(), request_api(&body));
                    let request = (id.0, version, *body);
                    let timeout = self.effective.request_timeout;
                    self.channels.send(now, io, ChannelId { node, purpose }, endpoint, request, timeout);
                }
                None => self.replicate(now, io, |replicas, ctx| {
                    replicas.handle_response(ctx, id, Err(RequestFailure::Disconnected));
                }),
            },
            TierOutput::ToStore { job, request } => {
                let (conn, unsent) = match self.store.idle.pop() {
                    Some(conn) => {
                        io.http_request(conn, request);
                        (conn, None)
                    }
                    None => {
                        let host = self.effective.object_store_host.clone();
                        (io.connect(Endpoint::new(host, OBJECT_STORE_PORT)), Some(request))
                    }
                };
                let deadline = now.mono + self.effective.object_store_timeout;
                self.store.calls.insert(conn, Call { job, unsent, deadline });
            }
        }
    }

    pub(crate) fn store_responded(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        conn: ConnId,
        response: HttpResponse,
    ) {
        if self.store.calls.contains_key(&conn) {
            self.store.idle.push(conn);
            self.end_call(now, io, conn, response.status.is_success().then_some(response.body));
        }
    }

    pub(crate) fn store_closed(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        self.store.idle.retain(|idle| *idle != conn);
        self.end_call(now, io, conn, None);
    }

    pub(crate) fn store_timeout(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some((&conn, _)) = self.store.calls.iter().find(|(_, call)| call.deadline <= now.mono) {
            let timeout = self.effective.object_store_timeout;
            io.decided(Decision::timed_out("rsm.config.request.timeout.ms", timeout, now.mono));
            // The idle connections are probably dead too, and each would cost another timeout.
            for conn in self.store.idle.drain(..).chain([conn]) {
                io.close(conn);
            }
            self.end_call(now, io, conn, None);
        }
    }

    fn end_call(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId, body: Option<Bytes>) {
        if let Some(Call { job, .. }) = self.store.calls.remove(&conn) {
            self.replicate(now, io, |replicas, ctx| replicas.handle_store_response(ctx, job, body));
        }
    }
}
