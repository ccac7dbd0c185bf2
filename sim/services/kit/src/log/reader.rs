//! Replays topics from their start, and finds out when they have been read to the end.

use std::task::Poll;

use trial_client::consumer::{Consumer, ConsumerEvent};
use trial_client::network::{Holdup, TopicSlot};
use trial_node::{ConnId, Input, Io, Now, Offset, Span, Time, TopicPartition};
use trial_wire::list_offsets::LATEST;
use trial_wire::{RecordRef, TopicName};

use crate::wait::{Calls, Kafka, Offsets};

/// The time after which the ends are looked up again, since the lookup may have failed, or a log may have been
/// truncated below its end.
const ATTEMPT_MAX: Span = Span::from_secs(60);

/// One consumer for the topics of a service. Methods name a topic by its place in the list given to `new`.
///
/// A step calls `handle`, `replay` and `poll`. A service that reads to the end also calls `take_ends` before
/// `replay`, and `look_up_ends` before `poll`.
#[derive(Clone, Debug)]
pub struct LogReader {
    consumer: Consumer,
    topics: Vec<Topic>,
    partitions: Partitions,
    is_refused: bool,
}

/// The partitions of a topic that are read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Partitions {
    /// Only partition 0, for state that needs one order of all records.
    First,
    /// All, including those that are added later.
    All,
}

/// Names a read to the end of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadId {
    topic: usize,
    number: u64,
}

#[derive(Clone, Debug)]
struct Topic {
    name: TopicName,
    slot: TopicSlot,
    /// The consumer's index of each partition.
    indexes: Vec<usize>,
    /// The numbers of the last read that was asked for, and of the last that has finished.
    wanted: u64,
    finished: u64,
    attempt: Option<Attempt>,
    /// The end of partition 0 in the first fetch.
    first_end: Option<Offset>,
    truncated_to: Option<Offset>,
}

/// One lookup of a topic's ends. It serves all reads that were asked for before it began.
#[derive(Clone, Debug)]
struct Attempt {
    number: u64,
    ends: Ends,
    deadline: Time,
}

#[derive(Clone, Debug)]
enum Ends {
    Asked(Calls),
    Known(Offsets),
}

impl LogReader {
    /// Prepares to read `topics` with a consumer that has no partitions yet.
    pub fn new(mut consumer: Consumer, topics: &[TopicName], partitions: Partitions) -> LogReader {
        let topics = topics.iter().map(|name| Topic {
            name: name.clone(),
            slot: consumer.topic(name),
            indexes: Vec::new(),
            wanted: 0,
            finished: 0,
            attempt: None,
            first_end: None,
            truncated_to: None,
        });
        let mut reader = LogReader { topics: topics.collect(), consumer, partitions, is_refused: false };
        reader.assign_new_partitions();
        reader
    }

    /// Returns the name of a topic.
    pub fn name(&self, topic: usize) -> &TopicName {
        &self.topics[topic].name
    }

    /// Returns the offset of the next record to replay in a topic's partition 0.
    pub fn position(&self, topic: usize) -> Option<Offset> {
        self.consumer.position(*self.topics[topic].indexes.first()?)
    }

    /// Returns true once each partition 0 is replayed to the end that its first fetch reported. Unlike
    /// [`LogReader::read_to_end`], this takes no admin client.
    pub fn has_read_backlog(&self) -> bool {
        let mut topics = self.topics.iter().enumerate();
        topics.all(|(place, topic)| topic.first_end.is_some() && self.position(place) >= topic.first_end)
    }

    /// Returns true once a broker has refused to serve one of the topics.
    pub fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        self.consumer.holdup()
    }

    /// Asks for a read of everything that is in a topic now.
    pub fn read_to_end(&mut self, topic: usize) -> ReadId {
        self.topics[topic].wanted += 1;
        ReadId { topic, number: self.topics[topic].wanted }
    }

    /// Returns true once a read has finished.
    pub fn has_read(&self, read: ReadId) -> bool {
        self.topics[read.topic].finished >= read.number
    }

    /// Starts a topic's partition 0 over if it has lost records below `needed` since the last call. Returns true
    /// if so. Without this call, reading goes on at the new end of the log.
    pub fn rewind_if_truncated(&mut self, topic: usize, needed: Offset) -> bool {
        let topic = &mut self.topics[topic];
        let has_lost = topic.truncated_to.take().is_some_and(|end| end < needed);
        if has_lost {
            self.consumer.seek_to_beginning(topic.indexes[0]);
        }
        has_lost
    }

    /// Returns true if `conn` belongs to this reader.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
    }

    /// Takes an input of its own connections, or [`Input::Timeout`].
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::Timeout => self.consumer.wake(now, io),
            _ => self.consumer.handle(now, input, io),
        }

        for event in self.consumer.events() {
            self.is_refused |= matches!(event, ConsumerEvent::Refused { .. });
            if let ConsumerEvent::PositionReset { index, from, to } = event
                && to < from
                && let Some(topic) = self.topics.iter_mut().find(|it| it.indexes.first() == Some(&index))
            {
                topic.truncated_to = Some(to);
            }
        }
    }

    /// Passes each fetched record to `each`, with its topic, and finishes the reads that have reached their end.
    pub fn replay(&mut self, now: Now, each: &mut dyn FnMut(usize, &RecordRef<'_>)) {
        let LogReader { consumer, topics, is_refused, .. } = self;
        let mut pass_on = |index: usize, record: &RecordRef<'_>| {
            if let Some(topic) = topics.iter().position(|it| it.indexes.contains(&index)) {
                each(topic, record);
            }
        };
        while consumer.take(now, &mut pass_on) > 0 {}

        let is_reached = |(end, index): (&Offset, &usize)| consumer.position(*index) >= Some(*end);
        for topic in topics {
            *is_refused |= consumer.metadata().topic(topic.slot).error.is_some_and(|it| !it.is_retriable());
            topic.first_end = topic.first_end.or_else(|| consumer.end_offset(*topic.indexes.first()?));
            if let Some(Attempt { number, ends: Ends::Known(ends), .. }) = &topic.attempt
                && ends.values().zip(&topic.indexes).all(is_reached)
            {
                topic.finished = *number;
                topic.attempt = None;
            }
        }
    }

    /// Asks for the ends that new reads wait for.
    pub fn look_up_ends(&mut self, now: Now, kafka: &mut Kafka) {
        self.assign_new_partitions();
        for topic in &mut self.topics {
            topic.attempt.take_if(|attempt| attempt.deadline <= now.mono);
            if topic.attempt.is_none() && topic.finished < topic.wanted && !topic.indexes.is_empty() {
                let ends = Ends::Asked(Calls::default());
                topic.attempt =
                    Some(Attempt { number: topic.wanted, ends, deadline: now.mono + ATTEMPT_MAX });
            }
        }
        self.take_ends(now, kafka);
    }

    /// Goes on with the lookups that have begun.
    pub fn take_ends(&mut self, now: Now, kafka: &mut Kafka) {
        for Topic { name, indexes, attempt, .. } in &mut self.topics {
            let partitions =
                (0..indexes.len() as i32).map(|partition| TopicPartition { topic: name.clone(), partition });
            if let Some(attempt) = attempt
                && let Ends::Asked(calls) = &mut attempt.ends
                && !calls.are_open(kafka)
                && let Poll::Ready(Ok(ends)) =
                    kafka.ask(now, calls).offsets(partitions.map(|it| (it, LATEST)))
            {
                attempt.ends = Ends::Known(ends);
            }
        }
    }

    /// Sends the fetches that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.assign_new_partitions();
        self.consumer.poll(now, io);
    }

    /// Returns the time at which it next needs a step.
    pub fn poll_timeout(&self) -> Option<Time> {
        let attempts = self.topics.iter().flat_map(|topic| &topic.attempt);
        attempts.map(|attempt| attempt.deadline).chain(self.consumer.poll_timeout()).min()
    }

    /// Closes the connections.
    pub fn close(&mut self, now: Now, io: &mut Io<'_>) {
        self.consumer.close(now);
        self.consumer.poll(now, io);
    }

    fn assign_new_partitions(&mut self) {
        for topic in &mut self.topics {
            let count = match self.partitions {
                Partitions::First => 1,
                Partitions::All => self.consumer.metadata().partition_count(topic.slot).unwrap_or(0),
            };
            for partition in topic.indexes.len()..count {
                let index = self.consumer.assign(topic.slot, partition as i32);
                self.consumer.seek_to_beginning(index);
                topic.indexes.push(index);
            }
        }
    }
}
