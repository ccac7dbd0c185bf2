//! Produces the commands and the inserted rows of all requests.

use std::collections::VecDeque;

use trial_client::producer::{Producer, ProducerRecord, SendError};
use trial_node::{ConnId, Input, Io, Now, Time};
use trial_sorted::SortedMap;
use trial_sql::Insert;
use trial_wire::ErrorCode;
use trial_workloads::topic_name;

use crate::PATIENCE;
use crate::api::ApiError;

/// Names a record for [`Writer::outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket(u64);

#[derive(Clone, Debug)]
pub(crate) struct Writer {
    /// An unused producer to start from.
    fresh: Producer,
    /// It connects with the first record.
    current: Option<Producer>,
    /// Earlier producers that still have records.
    retired: Vec<Producer>,
    /// By topic, so that a topic without metadata holds up no other.
    unsent: SortedMap<String, VecDeque<Unsent>>,
    awaited: SortedMap<Ticket, Awaited>,
    tickets: u64,
}

#[derive(Clone, Debug)]
struct Unsent {
    insert: Insert,
    ticket: Ticket,
    deadline: Time,
}

#[derive(Clone, Debug)]
struct Awaited {
    by: ConnId,
    outcome: Option<Result<(), ErrorCode>>,
}

impl Writer {
    pub fn new(fresh: Producer) -> Writer {
        let (current, retired, unsent, awaited) = Default::default();
        Writer { fresh, current, retired, unsent, awaited, tickets: 0 }
    }

    pub fn send(&mut self, now: Now, by: ConnId, insert: Insert) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.awaited.insert(ticket, Awaited { by, outcome: None });

        let queue = self.unsent.entry(insert.topic.clone()).or_default();
        queue.push_back(Unsent { insert, ticket, deadline: now.mono + PATIENCE });
        ticket
    }

    /// Takes the result of a record for `topic`, once it is known.
    pub fn outcome(&mut self, ticket: Ticket, topic: &str) -> Option<Result<(), ApiError>> {
        let outcome = self.awaited.get(&ticket)?.outcome?;
        self.awaited.remove(&ticket);
        Some(outcome.map_err(|code| ApiError::Refused {
            action: format!("write to `{topic}`"),
            code,
            message: code.is_retriable().then(|| "the record may still arrive".to_owned()),
        }))
    }

    /// Drops the results that a connection will not take.
    pub fn forget(&mut self, conn: ConnId) {
        self.awaited.retain(|_, awaited| awaited.by != conn);
    }

    /// Goes on with a new producer. The old one would create a deleted topic again by asking for its metadata.
    pub fn renew(&mut self) {
        self.retired.extend(self.current.take());
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.current.iter().chain(&self.retired).any(|producer| producer.owns(conn))
    }

    pub fn handle(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) {
        if let Some(producer) = self.current.iter_mut().chain(&mut self.retired).find(|it| it.owns(conn)) {
            producer.handle(now, input, io);
        }
    }

    /// Sends the records that are due. Returns true if there are new results.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let mut outcomes = self.hand_over(now, io);
        for producer in self.current.iter_mut().chain(&mut self.retired) {
            producer.poll(now, io);
            for report in producer.deliveries() {
                let outcome = report.outcome.map(drop).map_err(|failure| failure.error);
                outcomes.extend(report.tokens.iter().map(|token| (Ticket(token), outcome)));
            }
        }
        for mut idle in self.retired.extract_if(.., |producer| producer.is_idle()) {
            idle.close(ErrorCode::RequestTimedOut, io);
        }

        for (ticket, outcome) in &outcomes {
            self.awaited.entry(*ticket).and_modify(|awaited| awaited.outcome = Some(*outcome));
        }
        !outcomes.is_empty()
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let deadlines = self.unsent.values().filter_map(|queue| Some(queue.front()?.deadline));
        self.current.iter().chain(&self.retired).filter_map(Producer::poll_timeout).chain(deadlines).min()
    }

    /// Gives the producer the records that it can take, and returns those that have failed.
    fn hand_over(&mut self, now: Now, io: &mut Io<'_>) -> Vec<(Ticket, Result<(), ErrorCode>)> {
        let mut failed = Vec::new();
        for (name, queue) in &mut self.unsent {
            let producer = self.current.get_or_insert_with(|| self.fresh.clone());
            let topic = producer.topic(&topic_name(name));
            while let Some(Unsent { insert, ticket, deadline }) = queue.front() {
                let record = ProducerRecord {
                    timestamp: insert.timestamp.unwrap_or(now.wall_ms),
                    key: insert.key.as_deref(),
                    value: insert.value.as_deref(),
                    partition: None,
                    headers: &[],
                    token: ticket.0,
                };
                match producer.send(now, io, topic, &record) {
                    Ok(()) => {}
                    Err(SendError::Failed(code)) => failed.push((*ticket, Err(code))),
                    Err(_) if *deadline <= now.mono => {
                        failed.push((*ticket, Err(ErrorCode::RequestTimedOut)))
                    }
                    Err(SendError::NoMetadata | SendError::BufferFull) => break,
                }
                queue.pop_front();
            }
        }
        self.unsent.retain(|_, queue| !queue.is_empty());
        failed
    }
}
