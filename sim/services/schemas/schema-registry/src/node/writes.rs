//! The queue of requests that an instance cannot answer at once. It has one in progress, as under Confluent's lock.

use std::collections::VecDeque;
use std::task::Poll;

use trial_kit::http::Exchange;
use trial_kit::log::{Entry, Ticket};
use trial_node::{ConnId, Endpoint, Input, Io, Now, Span, Time};
use trial_wire::http::HttpRequest;

use super::{Event, Instance, Leader};
use crate::api::{self, ApiError, Outcome, Registration};
use crate::record::Record;

/// `leader.read.timeout.ms`.
const FORWARD_TIMEOUT: Span = Span::from_secs(60);
/// `kafkastore.init.timeout.ms`. Until then, requests wait for the start and the first election.
const START_TIMEOUT: Span = Span::from_secs(60);
/// The most requests that wait. One stays in the queue even if its client has left.
const WAITING_MAX: usize = 200;

#[derive(Clone, Debug)]
pub(super) struct Writes {
    /// The first is in progress.
    queue: VecDeque<(ConnId, HttpRequest)>,
    stage: Stage,
    /// True if the topic may have records that the state lacks, by an earlier leader or a failed write.
    pub is_in_doubt: bool,
    /// `None` once the start is over.
    patient_until: Option<Time>,
}

#[derive(Clone, Debug)]
enum Stage {
    Idle,
    /// The log makes sure that it has read everything, before the first request is decided.
    CatchingUp(Ticket),
    Writing(Ticket, Box<Outcome>),
    /// The log undoes records that were dropped. No request waits for the result.
    Repairing(Ticket),
    Forwarding {
        exchange: Box<Exchange>,
        to: Endpoint,
    },
}

impl Writes {
    pub fn new(now: Time) -> Writes {
        Writes {
            queue: VecDeque::new(),
            stage: Stage::Idle,
            is_in_doubt: true,
            patient_until: Some(now + START_TIMEOUT),
        }
    }

    pub fn push(&mut self, conn: ConnId, request: HttpRequest) {
        self.queue.push_back((conn, request));
    }

    pub fn is_full(&self) -> bool {
        self.queue.len() >= WAITING_MAX
    }

    /// Returns true if a response on `conn` would overtake an earlier one.
    pub fn has_request_of(&self, conn: ConnId) -> bool {
        self.queue.iter().any(|(waiting, _)| *waiting == conn)
    }

    pub fn is_forwarding_on(&self, conn: ConnId) -> bool {
        matches!(&self.stage, Stage::Forwarding { exchange, .. } if exchange.conn == conn)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        match &self.stage {
            Stage::Forwarding { exchange, .. } => Some(exchange.deadline),
            _ => self.patient_until,
        }
    }
}

impl Instance {
    /// Works off the queue as far as that takes no waiting.
    pub(super) fn advance_writes(&mut self, now: Now, io: &mut Io<'_>) {
        let has_started = self.election.has_elected;
        self.writes.patient_until.take_if(|until| has_started || *until <= now.mono);
        if !self.is_leader() {
            self.repairs.clear();
        }

        while self.advance_write(now, io) {}
    }

    /// Returns false if it has to wait.
    fn advance_write(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let ticket = match &self.writes.stage {
            Stage::Idle => return self.begin(now, io),
            Stage::Forwarding { .. } => {
                self.follow_forwarding(now, Input::Timeout, io);
                return matches!(self.writes.stage, Stage::Idle);
            }
            Stage::CatchingUp(ticket) | Stage::Writing(ticket, _) | Stage::Repairing(ticket) => *ticket,
        };
        let Poll::Ready(written) = self.log.outcome(ticket) else { return false };

        self.writes.is_in_doubt |= written.is_err();
        match (std::mem::replace(&mut self.writes.stage, Stage::Idle), written) {
            (Stage::CatchingUp(_), Ok(())) => self.writes.is_in_doubt = false,
            (Stage::Writing(_, outcome), Ok(())) => self.finish(*outcome, io),
            (Stage::Writing(..) | Stage::CatchingUp(_), Err(error)) => {
                self.finish(ApiError::from(error).into(), io)
            }
            _ => {}
        }
        true
    }

    /// Starts on the first request. Returns false if there is none, or it has to wait.
    fn begin(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let repairs = self.repairs.take(&self.state);
        if !repairs.is_empty() {
            self.writes.stage = Stage::Repairing(self.write(now, &repairs, io));
            return true;
        }

        let Some((_, request)) = self.writes.queue.front() else { return false };
        if self.log.is_loaded()
            && let Some(outcome) = api::answer(&self.state, request)
        {
            self.finish(outcome, io);
            return true;
        }

        match &self.election.leader {
            Leader::Unknown if self.writes.patient_until.is_some() => return false,
            Leader::Unknown => self.finish(ApiError::NoLeader.into(), io),
            Leader::Other(to) => {
                let exchange = Exchange::start(to.clone(), request.clone(), now.mono + FORWARD_TIMEOUT, io);
                self.writes.stage = Stage::Forwarding { exchange: Box::new(exchange), to: to.clone() };
            }
            Leader::This if self.writes.is_in_doubt => {
                self.writes.stage = Stage::CatchingUp(self.write(now, &[Record::Noop], io));
            }
            Leader::This => {
                let outcome = api::decide(&self.state, request);
                self.note_released(&outcome.records);
                self.writes.stage = Stage::Writing(self.write(now, &outcome.records, io), Box::new(outcome));
            }
        }
        true
    }

    fn write(&mut self, now: Now, records: &[Record], io: &mut Io<'_>) -> Ticket {
        let ticket = self.log.write(records.iter().map(entry).collect());
        self.log.advance(now, io);
        ticket
    }

    fn note_released(&mut self, records: &[Record]) {
        for record in records {
            if let Record::Schema(key, new) = record
                && let Some(old) = self.state.version(key)
                && new.as_ref().is_none_or(|new| new.id != old.id)
            {
                self.events.push(Event::Released(Registration {
                    key: key.clone(),
                    id: old.id,
                    guid: old.guid,
                }));
            }
        }
    }

    /// Takes an input of the connection to the leader, or a timeout.
    pub(super) fn follow_forwarding(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let Stage::Forwarding { exchange, to } = &mut self.writes.stage else { return };
        let Some(result) = exchange.handle(now.mono, input, io) else { return };
        match result.map_err(|_| ApiError::Forwarding(to.to_string())) {
            Ok(response) => io.http_respond(self.next_in_queue(), response),
            Err(error) => self.finish(error.into(), io),
        }
    }

    fn finish(&mut self, outcome: Outcome, io: &mut Io<'_>) {
        let client = self.next_in_queue();
        self.respond(client, outcome, io);
    }

    /// Ends the request in progress, and returns its connection.
    fn next_in_queue(&mut self) -> ConnId {
        self.writes.stage = Stage::Idle;
        self.writes.queue.pop_front().expect("a request is in progress").0
    }
}

pub(super) fn entry(record: &Record) -> Entry {
    let (key, value) = record.encode();
    Entry { key, value }
}
