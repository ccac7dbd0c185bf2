//! Follows the traffic of a user's tests, and changes it where a duplicate is to be provoked.

use trial_node::{ConnId, Request, Response, Span, Time, TopicPartition};
use trial_text::format::counted;
use trial_wire::messages::{FetchRequest, FetchResponse, ListOffsetsResponse, ProduceRequest};
use trial_wire::{Batch, Batches, RequestKind, ResponseKind};

use super::clients::Clients;
use super::ending::Ending;
use super::findings::{Answers, Finding};
use super::redelivery::{Overdue, Redelivery};
use super::rewind::Rewinds;
use super::story::Story;
use super::writes::{Sender, Writes};
use super::{Reply, Strictness, TestCall};
use crate::names::TopicNames;
use crate::observer::Duplicate;

/// The longest that a Fetch waits, in ms. A consumer learns of its rewind only from a response, and KafkaJS waits for 5 s.
const FETCH_WAIT_MAX: i32 = 100;
const LOOK_INTERVAL: Span = Span::from_millis(10);
/// The most responses that one test loses. Some tests make a producer for each record, and each retry takes 100 ms or more.
const LOSSES_MAX: usize = 3;

/// The search for duplicates in the tests of one cluster.
pub(crate) struct TestWatch {
    names: TopicNames,
    traffic: Traffic,
    /// The number of tests that have begun and not ended.
    running: usize,
    /// True if the story has more than one test.
    has_overlap: bool,
    /// The responses that this test has lost, and those that all have.
    losses: usize,
    all_losses: u64,
    tests: u64,
    ending: Option<Ending>,
    answers: Answers,
}

/// The clients' traffic, and the rewinds and lost responses that are under way.
#[derive(Default)]
pub(super) struct Traffic {
    pub clients: Clients,
    pub story: Story,
    pub writes: Writes,
    pub rewinds: Rewinds,
    pub redelivery: Option<Redelivery>,
    pub overdue: Vec<Overdue>,
    /// The number of redeliveries so far.
    pub redelivered: u64,
}

impl TestWatch {
    pub fn new(strictness: Strictness) -> TestWatch {
        TestWatch {
            names: TopicNames::default(),
            traffic: Traffic::default(),
            running: 0,
            has_overlap: false,
            losses: 0,
            all_losses: 0,
            tests: 0,
            ending: None,
            answers: Answers::new(strictness),
        }
    }

    pub fn call(&mut self, now: Time, call: TestCall, reply: Reply) {
        match call {
            TestCall::Begin => self.begin(),
            TestCall::Producer { client_id, retries } => self.traffic.clients.set_retries(client_id, retries),
            TestCall::End(test) => {
                self.running = self.running.saturating_sub(1);
                if self.has_overlap || self.ending.is_some() {
                    let note = "tests that share a broker at the same time are not checked for duplicates.";
                    return self.answers.send(vec![Finding::Note(note.to_owned())], reply);
                }
                self.ending = Some(Ending::new(test, reply, now));
                return self.look(now);
            }
        }
        drop(reply.send(Ok("{}".to_owned())));
    }

    /// Says how much was tried, since silence would look like a clean result.
    pub fn summary(&self) -> Option<String> {
        let [tests, inputs, responses] =
            [(self.tests, "test"), (self.traffic.redelivered, "time"), (self.all_losses, "response")]
                .map(|(count, noun)| counted(count, noun));
        (self.tests > 0).then(|| {
            format!("In {tests}, Trial gave a consumer its input again {inputs}, and lost {responses}.")
        })
    }

    /// Returns the duplicates that it has found since the last call.
    pub fn take_duplicates(&mut self) -> Vec<Duplicate> {
        std::mem::take(&mut self.answers.duplicates)
    }

    /// Returns the time at which [`TestWatch::look`] is due, even if no client does anything.
    pub fn next_look(&self, now: Time) -> Option<Time> {
        self.ending.as_ref().map(|_| now + LOOK_INTERVAL)
    }

    /// Takes the end of a test a step further.
    pub fn look(&mut self, now: Time) {
        if let Some(ended) = self.ending.take_if(|it| !it.advance(now, &mut self.traffic, self.has_overlap)) {
            self.answers.send(ended.findings, ended.reply);
        }
    }

    pub fn request(&mut self, now: Time, conn: ConnId, request: &mut Request) {
        self.traffic.clients.learn(conn, request, &self.names);
        match &mut *request.body {
            RequestKind::TxnOffsetCommit(commit) => self.traffic.writes.sent_offsets(commit.producer_id.0),
            RequestKind::EndTxn(end) => {
                if !end.committed {
                    self.traffic.redelivery.iter_mut().for_each(|it| it.aborted(end.producer_id.0));
                }
                self.traffic.writes.ending_transaction(end);
            }
            RequestKind::Fetch(fetch) => self.fetch(conn, fetch),
            RequestKind::Produce(produce) => {
                let (correlation_id, client_id) = (request.correlation_id, request.client_id.as_str());
                let loses_response = self.loses_response(conn, client_id, produce);
                self.produce(&Sender { at: now, conn, correlation_id, client_id, loses_response }, produce);
            }
            _ => {}
        }
    }

    pub fn response(&mut self, now: Time, conn: ConnId, response: &mut Response) {
        self.names.learn(&response.body);
        match &mut *response.body {
            ResponseKind::Produce(produce) => {
                let Traffic { writes, story, .. } = &mut self.traffic;
                writes.response((conn, response.correlation_id), produce, &self.names, story);
            }
            ResponseKind::Fetch(fetch) => self.fetched(now, conn, fetch),
            ResponseKind::ListOffsets(list) => self.listed(conn, list),
            _ => {}
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.traffic.clients.connection_mut(conn).is_closed = true;
        self.traffic.writes.closed(conn);
        self.traffic.rewinds.closed(conn);
    }

    fn begin(&mut self) {
        self.has_overlap = self.running > 0 || self.ending.is_some();
        self.running += 1;
        self.tests += 1;
        if !self.has_overlap {
            self.losses = 0;
            self.traffic.story = Story::default();
            self.traffic.writes.forget_story();
            self.traffic.clients.forget_closed();
        }
    }

    /// An idempotent producer keeps its responses. It would show no duplicate, and librdkafka would lose the record's offset.
    fn loses_response(&mut self, conn: ConnId, client_id: &str, produce: &ProduceRequest) -> bool {
        let mut batches =
            produce.topic_data.iter().flat_map(|it| &it.partition_data).filter_map(|it| it.records.as_ref());
        let is_idempotent =
            batches.any(|batch| Batch::peek(batch).is_ok_and(|header| header.producer_id >= 0));
        let may_repeat = produce.acks != 0 && !is_idempotent && self.traffic.clients.retries(client_id);

        let connection = self.traffic.clients.connection_mut(conn);
        let loses =
            may_repeat && !connection.has_lost_response && self.running == 1 && self.losses < LOSSES_MAX;
        connection.has_lost_response |= loses;
        self.losses += usize::from(loses);
        self.all_losses += u64::from(loses);
        loses
    }

    fn produce(&mut self, sender: &Sender<'_>, produce: &mut ProduceRequest) {
        let Traffic { clients, story, writes, redelivery, overdue, .. } = &mut self.traffic;
        // A write at the start of a later test may be an output that an earlier one did not wait for.
        if !clients.has_delivered {
            let topics = produce.topic_data.iter().map(|it| self.names.topic(&it.name, it.topic_id));
            clients.connection_mut(sender.conn).unprompted.extend(topics);
        }

        if let Some(redelivery) = redelivery {
            redelivery.has_transaction |= produce.transactional_id.as_ref().is_some_and(|id| !id.is_empty());
        }

        let mut is_repeat = |write: &_, producer_id| {
            overdue.iter_mut().any(|it| it.takes(write, producer_id))
                || redelivery.as_mut().is_some_and(|it| it.takes(write, producer_id))
        };
        writes.request(sender, produce, &mut is_repeat, &self.names, story);
    }

    fn fetch(&mut self, conn: ConnId, fetch: &mut FetchRequest) {
        // Without a session, every request and response has all partitions. A broker whose cache is full denies one too.
        if fetch.session_id == 0 {
            fetch.session_epoch = -1;
        }
        fetch.max_wait_ms = fetch.max_wait_ms.min(FETCH_WAIT_MAX);

        let positions = &mut self.traffic.clients.connection_mut(conn).positions;
        for topic in &fetch.topics {
            for wanted in &topic.partitions {
                let key = (conn, self.names.partition(&topic.topic, topic.topic_id, wanted.partition));
                self.traffic.rewinds.fetching(&key, wanted.fetch_offset);
                positions.insert(key.1, wanted.fetch_offset);
            }
        }
    }

    fn fetched(&mut self, now: Time, conn: ConnId, fetch: &mut FetchResponse) {
        let Traffic { clients, story, rewinds, redelivery, .. } = &mut self.traffic;
        for topic in &mut fetch.responses {
            for data in &mut topic.partitions {
                let key = (conn, self.names.partition(&topic.topic, topic.topic_id, data.partition_index));
                let mut batches = Batches::new(data.records.clone().unwrap_or_default());
                let headers =
                    std::iter::from_fn(|| batches.next_trusted()?.ok()).map(|batch| *batch.header());
                let end =
                    headers.filter(|header| !header.is_control()).map(|header| header.next_offset()).last();

                let start = clients.connection_mut(conn).positions.get(&key.1).copied();
                if rewinds.fetched(&key, data, end) {
                    redelivery.iter_mut().for_each(|it| it.delivered(now));
                } else if let (Some(start), Some(end), 0) = (start, end, data.error_code) {
                    clients.has_delivered = true;
                    if !redelivery.as_mut().is_some_and(|it| it.retried(now, conn)) {
                        story.delivered(now, conn, key.1, start..end);
                    }
                }
            }
        }
    }

    fn listed(&mut self, conn: ConnId, list: &mut ListOffsetsResponse) {
        let client_id = &self.traffic.clients.connection_mut(conn).client_id;
        for topic in &mut list.topics {
            for answer in &mut topic.partitions {
                let partition =
                    TopicPartition { topic: topic.name.clone(), partition: answer.partition_index };
                answer.offset =
                    self.traffic.rewinds.offset_for(client_id, &partition).unwrap_or(answer.offset);
            }
        }
    }
}
