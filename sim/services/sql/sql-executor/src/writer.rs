//! Produces the commands and the inserted rows of all statements.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{ConnId, Io, Now, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_sql_compiler::Insert;
use trial_wire::ErrorCode;
use trial_workloads::topic_name;

use crate::{Caller, ExecError, ExecutorConfig};

/// Names a record for [`Writer::outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(u64);

/// A producer that tells the outcome of each record.
#[derive(Clone, Debug)]
pub struct Writer {
    /// An unused producer to start from.
    fresh: Producer,
    /// It connects with the first record, so a session that only reads needs no right to write.
    current: Option<Producer>,
    /// Earlier producers that still have records.
    retired: Vec<Producer>,
    /// Producers to close in the next step, whatever they still have.
    abandoned: Vec<Producer>,
    /// By topic, so that a topic without metadata holds up no other.
    unsent: SortedMap<String, VecDeque<Unsent>>,
    awaited: SortedMap<Ticket, Awaited>,
    tickets: u64,
    patience: Span,
    /// Asks for a step at once.
    has_work: bool,
}

#[derive(Clone, Debug)]
struct Unsent {
    insert: Insert,
    ticket: Ticket,
    deadline: Time,
}

#[derive(Clone, Debug)]
struct Awaited {
    by: Caller,
    outcome: Poll<Result<(), ErrorCode>>,
}

impl Writer {
    pub(crate) fn new(config: &ExecutorConfig) -> Result<Writer, OpenError> {
        // A record is sent at once, has time for a second try, and fails within the executor's patience.
        let patience_ms = config.patience.as_millis();
        let mut producer = ProducerConfig::from_properties(&config.access.properties(&[
            ("linger.ms", "0"),
            ("request.timeout.ms", &(patience_ms / 2).to_string()),
            ("delivery.timeout.ms", &patience_ms.to_string()),
        ]))?;
        producer.network.behavior = config.behavior;

        Ok(Writer {
            fresh: Producer::new(producer, config.writer_id.clone().into(), config.access.bootstrap.clone())?,
            current: None,
            retired: Vec::new(),
            abandoned: Vec::new(),
            unsent: SortedMap::new(),
            awaited: SortedMap::new(),
            tickets: 0,
            patience: config.patience,
            has_work: false,
        })
    }

    /// Queues a record.
    pub fn send(&mut self, now: Now, by: Caller, insert: Insert) -> Ticket {
        self.has_work = true;
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.awaited.insert(ticket, Awaited { by, outcome: Poll::Pending });

        let queue = self.unsent.entry(insert.topic.clone()).or_default();
        queue.push_back(Unsent { insert, ticket, deadline: now.mono + self.patience });
        ticket
    }

    /// Takes the result of a record for `topic`, once it is known.
    pub fn outcome(&mut self, ticket: Ticket, topic: &str) -> Poll<Result<(), ExecError>> {
        let outcome = ready!(self.awaited.get(&ticket).map_or(Poll::Pending, |awaited| awaited.outcome));
        self.awaited.remove(&ticket);
        Poll::Ready(outcome.map_err(|code| ExecError::Refused {
            action: format!("write to `{topic}`"),
            code,
            message: code.is_retriable().then(|| "the record may still arrive".to_owned()),
        }))
    }

    /// Drops the results that a caller will not take.
    pub(crate) fn forget(&mut self, caller: Caller) {
        self.awaited.retain(|_, awaited| awaited.by != caller);
    }

    /// Goes on with a new producer. The old one would create a deleted topic again by asking for its metadata.
    pub fn renew(&mut self) {
        self.has_work = true;
        self.retired.extend(self.current.take());
    }

    /// Gives up on the records under way, so that none arrives long after its statement has failed.
    pub fn abandon(&mut self) {
        self.has_work = true;
        self.unsent.clear();
        self.awaited.clear();
        self.abandoned.extend(self.current.take());
    }

    pub(crate) fn owner(&mut self, conn: ConnId) -> Option<&mut Producer> {
        self.current.iter_mut().chain(&mut self.retired).find(|producer| producer.owns(conn))
    }

    /// Sends the records that are due. Returns true if there are new results.
    pub(crate) fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.has_work = false;
        let mut outcomes = self.hand_over(now, io);
        for producer in self.current.iter_mut().chain(&mut self.retired) {
            producer.poll(now, io);
            for report in producer.deliveries() {
                let outcome = report.outcome.map(drop).map_err(|failure| failure.error);
                outcomes.extend(report.tokens.iter().map(|token| (Ticket(token), outcome)));
            }
        }
        for mut done in
            self.retired.extract_if(.., |producer| producer.is_idle()).chain(self.abandoned.drain(..))
        {
            done.close(ErrorCode::RequestTimedOut, io);
        }

        for (ticket, outcome) in &outcomes {
            self.awaited.entry(*ticket).and_modify(|awaited| awaited.outcome = Poll::Ready(*outcome));
        }
        !outcomes.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Time> {
        if self.has_work {
            return Some(Time::ZERO);
        }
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
