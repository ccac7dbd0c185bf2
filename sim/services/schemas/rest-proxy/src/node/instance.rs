//! A consumer instance. It polls only while a client reads, so it also rebalances and commits only then.

use std::collections::VecDeque;

use trial_client::admin::AdminCall;
use trial_client::consumer::{Consumer, ConsumerConfig, ConsumerEvent};
use trial_client::errors;
use trial_java::WholePattern;
use trial_kit::wait::{Committed, GroupOffsets, commit_call};
use trial_node::{Now, Offset, Span, Time, TopicPartition};
use trial_schema_formats::{KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};
use trial_sorted::{Sort, SortedMap};
use trial_wire::{StrBytes, TopicName};

use crate::http::{ApiError, Format};

/// The choices of the client that created an instance.
#[derive(Clone, Debug)]
pub(crate) struct InstanceOptions {
    pub format: Format,
    pub config: ConsumerConfig,
    /// `consumer.request.timeout.ms`: the longest that a read waits.
    pub read_timeout: Span,
    /// `fetch.min.bytes`: a read that has more than this does not wait.
    pub min_bytes: u64,
}

/// The way in which an instance gets its partitions.
#[derive(Clone, Debug)]
pub(crate) enum Interest {
    None,
    Topics,
    Pattern { pattern: WholePattern, match_at: Time },
    Assignment,
}

/// A record that the consumer has passed, and no response has held yet.
#[derive(Clone, Debug)]
pub(crate) struct Polled {
    pub partition: TopicPartition,
    pub offset: i64,
    /// The key and the value.
    pub parts: [Option<Vec<u8>>; 2],
    /// The headers that name their schemas.
    pub schema_headers: [Option<Vec<u8>>; 2],
}

#[derive(Clone, Debug)]
pub(crate) struct Instance {
    pub options: InstanceOptions,
    /// Tells it from earlier instances with its name.
    pub number: u64,
    pub interest: Interest,
    /// The topics to which it subscribes.
    pub topics: Vec<TopicName>,
    pub buffer: VecDeque<Polled>,
    /// The time from which it counts as idle.
    pub used_until: Time,
    /// Counts its consumer's inputs and timeouts.
    pub steps: u64,
    pub(super) consumer: Consumer,
    pub(super) needs_poll: bool,
    /// Fails every read, until a seek or a new assignment.
    failure: Option<ApiError>,
    /// Fails the next read.
    refusal: Option<ApiError>,
    auto_commit_at: Time,
}

impl Instance {
    pub(super) fn new(now: Now, options: InstanceOptions, number: u64, consumer: Consumer) -> Instance {
        Instance {
            options,
            number,
            interest: Interest::None,
            topics: Vec::new(),
            buffer: VecDeque::new(),
            used_until: now.mono,
            steps: 0,
            consumer,
            needs_poll: true,
            failure: None,
            refusal: None,
            auto_commit_at: now.mono,
        }
    }

    /// Replaces the subscription. The consumer cannot subscribe to nothing, so then it stays in its group.
    pub fn subscribe(&mut self, mut topics: Vec<TopicName>) {
        topics.stable_sort();
        topics.dedup();
        if topics != self.topics && !topics.is_empty() {
            self.consumer.subscribe(&topics);
        }
        self.topics = topics;
    }

    /// Adds a partition by hand. Without a position, it starts by `auto.offset.reset`.
    pub fn assign(&mut self, partition: &TopicPartition, position: Option<Offset>) {
        self.interest = Interest::Assignment;
        let topic = self.consumer.topic(&partition.topic);
        let index = self.consumer.assign(topic, partition.partition);
        if let Some(position) = position {
            self.consumer.seek(index, position);
        }
    }

    /// Returns its partitions, each with the consumer's index of it.
    pub fn assignment(&self) -> SortedMap<TopicPartition, usize> {
        self.consumer.owned().map(|index| (self.partition(index), index)).collect()
    }

    /// Returns the offset after the last polled record of each partition.
    pub fn positions(&self) -> SortedMap<TopicPartition, Offset> {
        let position = |index| Some((self.partition(index), self.consumer.position(index)?));
        self.consumer.owned().filter_map(position).collect()
    }

    /// Moves the partition that has this index in [`Instance::assignment`].
    pub fn seek(&mut self, index: usize, offset: Offset) {
        let partition = self.partition(index);
        self.buffer.retain(|record| record.partition != partition);
        self.consumer.seek(index, offset);
        self.failure = None;
    }

    /// Polls once, and adds the records to the buffer.
    pub fn poll(&mut self, now: Now) -> Result<(), ApiError> {
        let mut taken = Vec::new();
        self.consumer.take(now, &mut |index, record| {
            let header = |name: &str| record.headers.find(name.as_bytes()).flatten().map(<[u8]>::to_vec);
            let parts = [record.key, record.value].map(|part| part.map(<[u8]>::to_vec));
            taken.push((index, record.offset, parts, [KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER].map(header)));
        });
        for (index, offset, parts, schema_headers) in taken {
            self.buffer.push_back(Polled { partition: self.partition(index), offset, parts, schema_headers });
        }

        self.follow_events(now);
        self.refusal.take().or_else(|| self.failure.clone()).map_or(Ok(()), Err)
    }

    /// Builds the commit of these offsets and their metadata, in the name of the consumer.
    pub fn commit(&self, offsets: &GroupOffsets) -> AdminCall {
        let member = self.consumer.group_metadata().expect("every instance has a group");
        commit_call(&member.group_id, Some((member.member_id, member.generation)), offsets)
    }

    /// Builds the commit of all positions, if it has any.
    pub fn commit_positions(&self) -> Option<AdminCall> {
        let plain = |offset| Committed { offset, metadata: StrBytes::new() };
        let positions = self.positions().into_iter().map(|(partition, offset)| (partition, plain(offset)));
        Some(SortedMap::from_iter(positions)).filter(|it| !it.is_empty()).map(|it| self.commit(&it))
    }

    /// Returns the automatic commit that is due `at` this time. The consumer itself commits only as a member.
    pub fn auto_commit(&mut self, at: Time) -> Option<AdminCall> {
        let group = self.options.config.group.as_ref().filter(|group| group.auto_commit)?;
        if !matches!(self.interest, Interest::Assignment) || at < self.auto_commit_at {
            return None;
        }
        self.auto_commit_at = Time(at.0.saturating_add(group.auto_commit_interval.0));
        self.commit_positions()
    }

    pub(super) fn follow_events(&mut self, now: Now) {
        for event in Vec::from_iter(self.consumer.events()) {
            match event {
                ConsumerEvent::Revoking { .. } => self.consumer.revoked(now),
                ConsumerEvent::Assigned { .. } => self.failure = None,
                ConsumerEvent::Refused { error, .. } => self.refusal = Some(ApiError::kafka(error)),
                ConsumerEvent::GroupFailed { error } => {
                    let message =
                        format!("The consumer has left its group for good: {}", errors::name(error));
                    self.failure = Some(ApiError::Kafka { error, message });
                }
                ConsumerEvent::NoPosition { index } => {
                    let what = format!(
                        "{} has no valid offset, and auto.offset.reset is none",
                        self.partition(index)
                    );
                    self.failure = Some(ApiError::Client(what));
                }
                _ => {}
            }
        }
    }

    fn partition(&self, index: usize) -> TopicPartition {
        let (topic, partition) = self.consumer.partition(index);
        TopicPartition { topic: self.consumer.metadata().topic(topic).name.clone(), partition }
    }
}
