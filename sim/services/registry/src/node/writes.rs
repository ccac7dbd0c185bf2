//! The queue of requests that an instance cannot answer at once. It has one in progress, as under Confluent's lock.

use std::collections::VecDeque;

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
    /// `None` once the start is over.
    patient_until: Option<Time>,
}

#[derive(Clone, Debug)]
enum Stage {
    Idle,
    /// The store makes sure that it has read everything, before the first request is decided.
    CatchingUp,
    Writing(Box<Outcome>),
    /// The store undoes records that were dropped. No request waits for the result.
    Repairing,
    Forwarding {
        conn: ConnId,
        to: Endpoint,
        deadline: Time,
    },
}

impl Writes {
    pub fn new(now: Time) -> Writes {
        Writes { queue: VecDeque::new(), stage: Stage::Idle, patient_until: Some(now + START_TIMEOUT) }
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

    pub fn poll_timeout(&self) -> Option<Time> {
        match self.stage {
            Stage::Forwarding { deadline, .. } => Some(deadline),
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
            self.store.repairs.clear();
        }

        while self.advance_write(now, io) {}
    }

    /// Returns false if it has to wait.
    fn advance_write(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        match self.writes.stage {
            Stage::Idle => return self.begin(now, io),
            Stage::Forwarding { deadline, .. } if deadline > now.mono => return false,
            Stage::Forwarding { conn, .. } => {
                io.close(conn);
                self.fail_forwarding(io);
                return true;
            }
            Stage::CatchingUp | Stage::Writing(_) | Stage::Repairing => {}
        }

        let Some(written) = self.store.advance(now, io) else { return false };
        match (std::mem::replace(&mut self.writes.stage, Stage::Idle), written) {
            (Stage::Writing(outcome), Ok(())) => self.finish(*outcome, io),
            (Stage::Writing(_) | Stage::CatchingUp, Err(error)) => self.finish(error.into(), io),
            _ => {}
        }
        true
    }

    /// Starts on the first request. Returns false if there is none, or it has to wait.
    fn begin(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let repairs = self.store.repairs.take(&self.store.state);
        if !repairs.is_empty() {
            self.store.write(now, repairs);
            self.writes.stage = Stage::Repairing;
            return true;
        }

        let Some((_, request)) = self.writes.queue.front() else { return false };
        if self.store.is_loaded()
            && let Some(outcome) = api::answer(&self.store.state, request)
        {
            self.finish(outcome, io);
            return true;
        }

        match &self.election.leader {
            Leader::Unknown if self.writes.patient_until.is_some() => return false,
            Leader::Unknown => self.finish(ApiError::NoLeader.into(), io),
            Leader::Other(to) => {
                let conn = io.connect(to.clone());
                self.writes.stage =
                    Stage::Forwarding { conn, to: to.clone(), deadline: now.mono + FORWARD_TIMEOUT };
            }
            Leader::This if self.store.is_in_doubt() => {
                self.store.write(now, vec![Record::Noop]);
                self.writes.stage = Stage::CatchingUp;
            }
            Leader::This => {
                let mut outcome = api::decide(&self.store.state, request);
                self.note_released(&outcome.records);
                self.store.write(now, std::mem::take(&mut outcome.records));
                self.writes.stage = Stage::Writing(Box::new(outcome));
            }
        }
        true
    }

    fn note_released(&mut self, records: &[Record]) {
        for record in records {
            if let Record::Schema(key, new) = record
                && let Some(old) = self.store.state.version(key)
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

    /// Handles an input if it belongs to the connection to the leader.
    pub(super) fn follow_forwarding(&mut self, input: Input, io: &mut Io<'_>) {
        let Stage::Forwarding { conn: own, .. } = self.writes.stage else { return };
        match input {
            Input::Connected { conn } if conn == own => io.http_request(conn, self.writes.queue[0].1.clone()),
            Input::HttpResponse { conn, response } if conn == own => {
                io.close(conn);
                let client = self.next_in_queue();
                io.http_respond(client, *response);
            }
            Input::Closed { conn, .. } if conn == own => self.fail_forwarding(io),
            _ => {}
        }
    }

    fn fail_forwarding(&mut self, io: &mut Io<'_>) {
        if let Stage::Forwarding { to, .. } = &self.writes.stage {
            self.finish(ApiError::Forwarding(to.to_string()).into(), io);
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
