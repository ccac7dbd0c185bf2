//! Notes who wrote and read what in one test, and finds the consumers that belong to the application.
//!
//! A test's own listener must never get a record again, since a later test would count it. So a consumer is taken for the
//! application's only if it is seen to answer the test's input with a write of its own. In doubt, it is left alone.

use std::ops::Range;

use trial_node::{ConnId, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{Record, TopicName};

use super::TestEnd;
use super::clients::{Clients, Consumer};

/// The most records of a test that are kept. A test with more is no test of single records.
pub(super) const RECORDS_MAX: usize = 10_000;

/// The writes and deliveries of one test.
#[derive(Default)]
pub(super) struct Story {
    pub writes: Vec<Write>,
    deliveries: Vec<Delivery>,
    /// The time of the last write or delivery.
    pub last_event: Time,
}

/// One record that a client has sent.
#[derive(Clone)]
pub(super) struct Write {
    pub at: Time,
    pub conn: ConnId,
    pub partition: TopicPartition,
    /// Unknown until the answer, and with `acks=0`.
    pub offset: Option<i64>,
    pub record: Record,
}

struct Delivery {
    at: Time,
    conn: ConnId,
    partition: TopicPartition,
    offsets: Range<i64>,
}

/// A consumer that may be the application's, with its work in the test.
pub(super) struct Worker {
    pub consumer: Consumer,
    /// The test's records that it got.
    pub input: SortedMap<TopicPartition, Input>,
    /// The writes that followed.
    pub outputs: Vec<Write>,
    /// The longest time from a delivery to one of those.
    pub latency: Span,
    /// The connections whose writes are never this consumer's.
    pub own_conns: SortedSet<ConnId>,
    /// The reason why it may be the test's after all.
    pub doubt: Option<&'static str>,
}

/// The records of one partition that a consumer got.
#[derive(Clone)]
pub(super) struct Input {
    pub conn: ConnId,
    pub offsets: Range<i64>,
}

/// The topics and connections of the test's own writes.
struct OwnWrites<'a> {
    topics: SortedSet<&'a TopicName>,
    conns: SortedSet<ConnId>,
}

impl Worker {
    pub fn input_count(&self) -> i64 {
        self.input.values().map(|it| it.offsets.end - it.offsets.start).sum()
    }

    fn shares_input(&self, other: &Worker) -> bool {
        self.input.keys().any(|partition| other.input.contains_key(partition))
    }
}

impl Write {
    pub fn place(&self) -> String {
        self.offset.map_or(self.partition.to_string(), |offset| format!("{}@{offset}", self.partition))
    }
}

impl Story {
    pub fn is_full(&self) -> bool {
        self.writes.len() >= RECORDS_MAX
    }

    /// Returns the index of the write, unless the story is full.
    pub fn wrote(&mut self, write: Write) -> Option<usize> {
        self.last_event = write.at;
        if self.is_full() {
            return None;
        }
        self.writes.push(write);
        Some(self.writes.len() - 1)
    }

    /// Notes a delivery, if the test has written to that partition. Older records are no input of this test.
    pub fn delivered(&mut self, at: Time, conn: ConnId, partition: TopicPartition, offsets: Range<i64>) {
        if !self.is_full() && self.writes.iter().any(|write| write.partition == partition) {
            self.last_event = at;
            // If an error handler seeks back, the time to an output counts from its first attempt.
            let is_known =
                |it: &Delivery| it.conn == conn && it.partition == partition && it.offsets.end >= offsets.end;
            if self.deliveries.iter().rev().any(is_known) {
                return;
            }
            self.deliveries.push(Delivery { at, conn, partition, offsets });
        }
    }

    /// Lists the consumers whose input was followed by writes that may be theirs.
    pub fn workers(&self, end: &TestEnd, clients: &Clients) -> Vec<Worker> {
        let own = self.own_writes(end, clients);
        let mut workers = Vec::from_iter(
            self.readers(clients).into_iter().filter_map(|reader| self.worker(reader, end, clients, &own)),
        );

        let is_named = |worker: &Worker| end.writers.contains(&worker.consumer.client_id);
        let any_is_named = workers.iter().any(is_named);
        let doubts = Vec::from_iter(workers.iter().map(|worker| {
            let rivals = workers.iter().filter(|it| it.doubt.is_none() && it.shares_input(worker)).count();
            match (is_named(worker), any_is_named) {
                (true, _) => None,
                (false, true) => Some("does not write on the thread that polls"),
                (false, false) => (rivals > 1).then_some(
                    "shares its input with another group, so Trial cannot tell which of them writes",
                ),
            }
        }));
        workers.iter_mut().zip(doubts).for_each(|(worker, doubt)| worker.doubt = worker.doubt.or(doubt));
        workers
    }

    fn own_writes(&self, end: &TestEnd, clients: &Clients) -> OwnWrites<'_> {
        // Nothing but the test can have caused a write before the first delivery.
        let first_delivery = self.deliveries.iter().find(|it| self.own_part(it).is_some()).map(|it| it.at);
        let is_own = |write: &&Write| {
            first_delivery.is_none_or(|at| write.at < at)
                || end.own_topics.iter().any(|topic| topic == write.partition.topic.as_str())
        };
        let topics = self.writes.iter().filter(is_own).map(|write| &write.partition.topic).collect();
        let mut conns = SortedSet::from_iter(self.writes.iter().filter(is_own).map(|write| write.conn));

        // A test that closes its producer after each record opens a new one for the next.
        let closed_id =
            |conn: ConnId| Some(clients.connection(conn)).filter(|it| it.is_closed).map(|it| &it.client_id);
        let helpers = SortedSet::from_iter(conns.iter().filter_map(|conn| closed_id(*conn)));
        let writers = self.writes.iter().map(|write| write.conn);
        conns.extend(writers.filter(|conn| closed_id(*conn).is_some_and(|id| helpers.contains(id))));
        OwnWrites { topics, conns }
    }

    /// Lists the consumers that got records of this test. One consumer has a connection to each broker.
    fn readers(&self, clients: &Clients) -> Vec<(Consumer, SortedMap<TopicPartition, Input>)> {
        let mut readers: Vec<(Consumer, SortedMap<_, _>)> = Vec::new();
        for conn in SortedSet::from_iter(self.deliveries.iter().map(|it| it.conn)) {
            let input = self.input_of(conn);
            let consumer = clients.consumer(conn, &Vec::from_iter(input.keys().map(|it| &it.topic)));
            let is_new = |known: &SortedMap<_, _>| !input.keys().any(|it| known.contains_key(it));
            let has_group = !consumer.groups.is_empty();
            match readers.iter_mut().find(|(own, known)| has_group && *own == consumer && is_new(known)) {
                Some((_, known)) => known.extend(input),
                None => readers.push((consumer, input)),
            }
        }
        readers
    }

    fn worker(
        &self,
        (consumer, input): (Consumer, SortedMap<TopicPartition, Input>),
        end: &TestEnd,
        clients: &Clients,
        own: &OwnWrites<'_>,
    ) -> Option<Worker> {
        let topics = SortedSet::from_iter(input.keys().map(|it| &it.topic));
        let is_among = |names: &[String], topic: &TopicName| names.iter().any(|name| name == topic.as_str());
        let is_writer = end.writers.contains(&consumer.client_id);
        let may_be_output = |Write { conn, partition: TopicPartition { topic, .. }, .. }: &Write| {
            let is_of_another = match is_writer {
                true => !is_among(&end.writer_topics, topic),
                false => {
                    clients.connection(*conn).unprompted.contains(topic)
                        || own.topics.contains(topic) && own.conns.contains(conn)
                }
            };
            !is_of_another && !is_among(&end.own_topics, topic) && !topics.contains(topic)
        };
        let (mut outputs, latency) = self.writes_after(&input, &may_be_output);
        if outputs.is_empty() {
            return None;
        }

        // A test shares its producer with the application only where the adapter sees the threads.
        let own_conns = if is_writer { SortedSet::new() } else { own.conns.clone() };
        outputs.retain(|it| {
            is_writer || !own.topics.contains(&it.partition.topic) && !own_conns.contains(&it.conn)
        });

        let doubts = [
            (topics.iter().any(|it| is_among(&end.polled_topics, it)), "may be polled only by the test"),
            (
                !is_writer && !topics.is_subset(&own.topics),
                "reads what the application writes, and may be the test's own",
            ),
            (
                outputs.is_empty(),
                "may be the test's own: the records after its input came from a producer or for a topic of the test",
            ),
        ];
        let doubt = doubts.into_iter().find(|(applies, _)| *applies).map(|(_, why)| why);
        Some(Worker { consumer, input, outputs, latency, own_conns, doubt })
    }

    /// Returns the offsets of a delivery that this test has written.
    fn own_part(&self, delivery: &Delivery) -> Option<Range<i64>> {
        let first = self.writes.iter().find(|write| write.partition == delivery.partition)?;
        let start = delivery.offsets.start.max(first.offset.unwrap_or(0));
        (start < delivery.offsets.end).then_some(start..delivery.offsets.end)
    }

    fn input_of(&self, conn: ConnId) -> SortedMap<TopicPartition, Input> {
        let mut input = SortedMap::new();
        for delivery in self.deliveries.iter().filter(|it| it.conn == conn) {
            let Some(own) = self.own_part(delivery) else { continue };
            let known =
                input.entry(delivery.partition.clone()).or_insert(Input { conn, offsets: own.clone() });
            known.offsets = known.offsets.start.min(own.start)..known.offsets.end.max(own.end);
        }
        input
    }

    /// Finds the outputs that followed a delivery of this input, and the longest time that one took.
    fn writes_after(
        &self,
        input: &SortedMap<TopicPartition, Input>,
        is_output: &dyn Fn(&Write) -> bool,
    ) -> (Vec<Write>, Span) {
        let is_input = |it: &&Delivery| input.get(&it.partition).is_some_and(|own| own.conn == it.conn);
        let own = self.deliveries.iter().filter(is_input).filter(|it| self.own_part(it).is_some());
        let times = Vec::from_iter(own.map(|it| it.at));

        let mut outputs = Vec::new();
        let mut latency = Span::ZERO;
        for write in self.writes.iter().filter(|write| is_output(write)) {
            let Some(cause) = times[..times.partition_point(|at| *at <= write.at)].last() else { continue };
            outputs.push(write.clone());
            latency = latency.max(write.at.since(*cause));
        }
        (outputs, latency)
    }
}
