//! Finds out when a worker has read one of its topics to the end.

use trial_client::admin::{Admin, AdminCall, CallId, OffsetCall};
use trial_client::consumer::Consumer;
use trial_client::network::TopicSlot;
use trial_node::{Now, Offset, Span, Time, TopicPartition};
use trial_wire::{ResponseKind, TopicName};

/// The time after which the ends are looked up again, since a log may have been truncated below them.
const ATTEMPT_MAX: Span = Span::from_secs(60);
/// The timestamp that stands for the end in ListOffsets.
const LATEST: i64 = -1;

/// The part of the worker's consumer that reads one topic. Reads that are asked for together share their lookups.
#[derive(Clone, Debug)]
pub(super) struct TopicReader {
    pub topic: TopicName,
    slot: TopicSlot,
    /// The consumer's index of each partition.
    pub indexes: Vec<usize>,
    /// The numbers of the last read that was asked for, and of the last that has finished.
    wanted: u64,
    pub finished: u64,
    attempt: Option<Attempt>,
}

#[derive(Clone, Debug)]
struct Attempt {
    number: u64,
    ends: Vec<End>,
    deadline: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Asked(CallId),
    Known(Offset),
}

impl TopicReader {
    pub fn new(topic: TopicName, consumer: &mut Consumer) -> TopicReader {
        let slot = consumer.topic(&topic);
        TopicReader { topic, slot, indexes: Vec::new(), wanted: 0, finished: 0, attempt: None }
    }

    /// Asks for a read of everything that is in the topic now, and returns its number.
    pub fn read_to_end(&mut self) -> u64 {
        self.wanted += 1;
        self.wanted
    }

    /// Takes the answer to one of its lookups. Returns false if the call is not its own.
    pub fn take_answer(&mut self, call: CallId, answer: Option<&ResponseKind>) -> bool {
        let mut ends = self.attempt.iter_mut().flat_map(|attempt| &mut attempt.ends);
        let Some(end) = ends.find(|end| **end == End::Asked(call)) else { return false };

        if let Some(ResponseKind::ListOffsets(listed)) = answer
            && let Some(partition) = listed.topics.first().and_then(|topic| topic.partitions.first())
            && partition.error_code == 0
        {
            *end = End::Known(Offset(partition.offset));
        }
        true
    }

    /// Finishes the read in progress if the consumer has got far enough.
    pub fn check(&mut self, consumer: &Consumer) {
        let is_reached = |(end, index): (&End, &usize)| matches!(end, End::Known(end) if consumer.position(*index).is_some_and(|position| position >= *end));
        if let Some(attempt) =
            self.attempt.take_if(|attempt| attempt.ends.iter().zip(&self.indexes).all(is_reached))
        {
            self.finished = attempt.number;
        }
    }

    /// Assigns new partitions, and starts the next read.
    pub fn poll(&mut self, now: Now, consumer: &mut Consumer, admin: &mut Admin) {
        let partitions = consumer.metadata().partition_count(self.slot).unwrap_or(0);
        for partition in self.indexes.len()..partitions {
            self.indexes.push(consumer.assign(self.slot, partition as i32));
        }

        self.attempt.take_if(|attempt| attempt.deadline <= now.mono);
        if self.attempt.is_none() && self.finished < self.wanted && !self.indexes.is_empty() {
            let ends = (0..self.indexes.len() as i32).map(|partition| {
                let partition = TopicPartition { topic: self.topic.clone(), partition };
                End::Asked(admin.call(now, AdminCall::Offsets(OffsetCall::List(partition, LATEST))))
            });
            let deadline = now.mono + ATTEMPT_MAX;
            self.attempt = Some(Attempt { number: self.wanted, ends: ends.collect(), deadline });
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.attempt.as_ref().map(|attempt| attempt.deadline)
    }
}
