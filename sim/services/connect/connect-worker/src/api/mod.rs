//! A worker's REST API, and its calls to other workers.
//!
//! A handler answers at once, or hands a request to the herder and names the handler for its reply. If the herder
//! says that another worker is in charge, the HTTP request goes there as it came.
//!
//! The API differs from Kafka's in these ways:
//!
//! - Only Trial's workers can call `POST .../tasks` and `PUT .../fence`.
//! - There are no plugin versions to choose from.
//! - Only connectors have config definitions. The definitions have no documentation, and are all in one group.
//! - Trial drops a setting whose value is `null`. Kafka stores it.
//! - A name can have at most 1,000 bytes. If more than 1,000 requests are waiting, a worker answers 503.

mod call;
mod connectors;
mod error;
mod offsets;
mod peers;
mod plugins;
mod routes;
mod status;

use std::collections::VecDeque;

use trial_kit::http::Exchange;
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_wire::http::{HttpRequest, HttpResponse, Method};
use trial_workloads::conn_of;

use self::call::{Action, Call, Outcome, Sequel};
use self::error::ApiError;
use self::peers::LeaderCalls;
use crate::{Herder, HerderError, Reply, Ticket};

/// The release of Kafka whose API this is. It is also the version of every plugin.
const VERSION: &str = "4.1.1";
const TIMEOUT: Span = Span::from_secs(90);
const HEALTH_TIMEOUT: Span = Span::from_secs(10);
/// The most requests that wait. One goes on even if its client has left.
const WAITING_MAX: usize = 1_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Api {
    /// In the order of their arrival.
    waiting: VecDeque<Waiting>,
    last_ticket: Ticket,
    leader_calls: LeaderCalls,
}

/// A request that has no response yet.
#[derive(Clone, Debug)]
struct Waiting {
    conn: ConnId,
    ticket: Ticket,
    call: Call,
    deadline: Time,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Queued,
    Submitted(Sequel),
    Forwarded(Exchange),
}

impl Api {
    /// Takes an input if it is for the API, and otherwise returns it.
    pub fn offer(&mut self, now: Now, input: Input, herder: &mut Herder, io: &mut Io<'_>) -> Option<Input> {
        if let Input::HttpRequest { conn, request } = input {
            self.admit(conn, *request, now, io);
            return None;
        }

        let conn = conn_of(&input);
        let is_own =
            |it: &Waiting| matches!(&it.stage, Stage::Forwarded(exchange) if Some(exchange.conn) == conn);
        let Some(index) = self.waiting.iter().position(is_own) else {
            return self.leader_calls.offer(now, input, herder, io);
        };
        if let Stage::Forwarded(exchange) = &mut self.waiting[index].stage
            && let Some(result) = exchange.handle(now.mono, input, io)
        {
            self.respond(index, result.unwrap_or_else(|error| ApiError::Forwarding(error).into()), io);
        }
        None
    }

    /// Takes the herder's replies and calls, and begins the requests whose turn has come.
    pub fn poll(&mut self, now: Now, herder: &mut Herder, io: &mut Io<'_>) {
        self.leader_calls.poll(now, herder, io);
        while let Some((ticket, reply)) = herder.take_reply() {
            self.take_reply(ticket, reply, herder, io);
        }
        while let Some(index) = self.waiting.iter().position(|it| it.deadline <= now.mono) {
            self.give_up(index, herder, io);
        }
        while let Some(index) = (0..self.waiting.len()).find(|index| self.may_begin(*index)) {
            let outcome = routes::begin(&mut self.waiting[index].call, herder);
            self.act(index, outcome, herder, io);
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.waiting.iter().map(|it| it.deadline).chain(self.leader_calls.poll_timeout()).min()
    }

    fn admit(&mut self, conn: ConnId, request: HttpRequest, now: Now, io: &mut Io<'_>) {
        let earlier = self.waiting.iter().rfind(|it| it.conn == conn);
        if self.waiting.len() >= WAITING_MAX {
            // A response must not overtake an earlier one.
            return if earlier.is_some() {
                io.close(conn)
            } else {
                io.http_respond(conn, ApiError::Busy.into())
            };
        }

        let call = Call::new(request);
        let deadline = now.mono + if call.is_health_check() { HEALTH_TIMEOUT } else { TIMEOUT };
        let deadline = earlier.map_or(deadline, |earlier| deadline.max(earlier.deadline));
        self.last_ticket += 1;
        self.waiting.push_back(Waiting {
            conn,
            ticket: self.last_ticket,
            call,
            deadline,
            stage: Stage::Queued,
        });
    }

    fn may_begin(&self, index: usize) -> bool {
        let own = &self.waiting[index];
        // A patch reads a config and then writes it, so no other change may come in between.
        let holds_up = |earlier: &Waiting| {
            let is_patching =
                earlier.call.method() == Method::PATCH && matches!(earlier.stage, Stage::Submitted(_));
            earlier.conn == own.conn || (is_patching && own.call.method() != Method::GET)
        };
        matches!(own.stage, Stage::Queued) && !self.waiting.iter().take(index).any(holds_up)
    }

    fn take_reply(
        &mut self,
        ticket: Ticket,
        reply: Result<Reply, HerderError>,
        herder: &mut Herder,
        io: &mut Io<'_>,
    ) {
        let Some(index) = self.waiting.iter().position(|it| it.ticket == ticket) else { return };
        let Waiting { call, stage: Stage::Submitted(sequel), .. } = &self.waiting[index] else { return };
        let outcome = match reply {
            Ok(reply) => sequel(call, herder, reply),
            Err(HerderError::Forward { url }) => Ok(Action::Forward(url)),
            Err(HerderError::NotFound(what)) => Err(ApiError::NotFound(what)),
            Err(HerderError::Conflict(what)) => Err(ApiError::Conflict(what)),
            Err(HerderError::BadRequest(what)) => Err(ApiError::BadRequest(what)),
            Err(HerderError::Internal(what)) => Err(ApiError::Internal(what)),
        };
        self.act(index, outcome, herder, io);
    }

    fn act(&mut self, index: usize, outcome: Outcome, herder: &mut Herder, io: &mut Io<'_>) {
        let waiting = &mut self.waiting[index];
        match outcome {
            Ok(Action::Respond(response)) => self.respond(index, response, io),
            Ok(Action::Submit(request, sequel)) => {
                herder.submit(waiting.ticket, request);
                waiting.stage = Stage::Submitted(sequel);
            }
            Ok(Action::Forward(url)) => match peers::forward(&waiting.call, &url, waiting.deadline, io) {
                Ok(exchange) => waiting.stage = Stage::Forwarded(exchange),
                Err(error) => self.respond(index, error.into(), io),
            },
            Err(error) => self.respond(index, error.into(), io),
        }
    }

    fn give_up(&mut self, index: usize, herder: &mut Herder, io: &mut Io<'_>) {
        let Waiting { ticket, call, stage, .. } = &self.waiting[index];
        match stage {
            Stage::Queued => {}
            Stage::Submitted(_) => herder.cancel(*ticket),
            Stage::Forwarded(exchange) => io.close(exchange.conn),
        }
        let response =
            if call.is_health_check() { status::unhealthy(herder) } else { ApiError::TimedOut.into() };
        self.respond(index, response, io);
    }

    fn respond(&mut self, index: usize, response: HttpResponse, io: &mut Io<'_>) {
        if let Some(Waiting { conn, .. }) = self.waiting.remove(index) {
            io.http_respond(conn, response);
        }
    }
}
