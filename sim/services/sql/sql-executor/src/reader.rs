//! Reads committed records without a group, and merges their partitions by time.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use trial_client::consumer::{Consumer, ConsumerEvent};
use trial_kit::wait::Offsets;
use trial_node::{ConnId, Input, Io, Now, Offset, Time, TopicPartition};
use trial_streams_operators::{Framing, Header};
use trial_streams_runtime::SchemaLink;
use trial_wire::ErrorCode;

use crate::{Access, LogEnd, TopicEnd};

/// A partition with more unread records than this is paused.
const BUFFERED_MAX: usize = 1_000;
/// Keys and values are cut from buffers of this size, so that many share an allocation.
const ARENA_BYTES: usize = 16 << 10;

/// A record that was read.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "the fields have Kafka's names")]
pub struct Fetched {
    pub tp: TopicPartition,
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Box<[Header]>,
}

/// A consumer that is part of a node, and hands out records in the order of their times.
#[derive(Clone, Debug)]
pub(crate) struct Reader {
    consumer: Consumer,
    /// In the order of the consumer's indexes.
    partitions: Vec<Partition>,
    /// True once reading ends at each partition's `end`.
    is_bounded: bool,
    arena: BytesMut,
    /// An error that no retry will cure.
    pub refusal: Option<ErrorCode>,
}

#[derive(Clone, Debug)]
struct Partition {
    tp: TopicPartition,
    /// The end of the log when the scan last asked.
    end: Offset,
    framing: Framing,
    unread: VecDeque<Fetched>,
    /// The records behind those, whose schemas may have to be looked up. Each has the time at which it was fetched.
    unresolved: VecDeque<(Time, Fetched)>,
    /// The event time of the first unread record.
    head_time: Option<i64>,
    is_paused: bool,
}

impl Reader {
    /// Starts on the partitions in `ends`: at their beginning, or at those offsets, as `starts` says for each topic.
    pub fn new(
        access: &Access,
        starts: &[TopicEnd],
        ends: &Offsets,
        framing_of: &dyn Fn(&str) -> Framing,
    ) -> Reader {
        let mut consumer =
            access.consumer().expect("the other clients have accepted the same login and addresses");
        let mut partitions = Vec::new();
        for (tp, &end) in ends {
            let topic = consumer.topic(&tp.topic);
            let index = consumer.assign(topic, tp.partition);
            if starts.iter().any(|start| start.topic == tp.topic.as_str() && start.end == LogEnd::Latest) {
                consumer.seek(index, end);
            }
            partitions.push(Partition {
                tp: tp.clone(),
                end,
                framing: framing_of(&tp.topic),
                unread: VecDeque::new(),
                unresolved: VecDeque::new(),
                head_time: None,
                is_paused: false,
            });
        }
        Reader { consumer, partitions, is_bounded: false, arena: BytesMut::new(), refusal: None }
    }

    /// Ignores all records from these offsets on.
    pub fn stop_at(&mut self, ends: &Offsets) {
        self.is_bounded = true;
        for Partition { tp, end, unread, unresolved, .. } in &mut self.partitions {
            *end = ends.get(tp).copied().unwrap_or(*end);
            unread.retain(|record| record.offset < end.0);
            unresolved.retain(|(_, record)| record.offset < end.0);
        }
    }

    /// Lets the records through whose schemas are settled, up to each partition's first that must wait.
    pub fn resolve(&mut self, registry: &mut SchemaLink) {
        for Partition { tp, framing, unread, unresolved, .. } in &mut self.partitions {
            while let Some((fetched_at, Fetched { key, value, headers, .. })) = unresolved.front()
                && registry.resolve(
                    &tp.topic,
                    framing.schema_ids(key.as_deref(), value.as_deref(), headers),
                    *fetched_at,
                )
            {
                unread.extend(unresolved.pop_front().map(|(_, record)| record));
            }
        }
    }

    /// Stops waiting for records behind open transactions, and returns a partition that has some.
    pub fn skip_open_transactions(&mut self) -> Option<TopicPartition> {
        let mut held_up = None;
        for (index, partition) in self.partitions.iter_mut().enumerate() {
            if let Some(stable) = self.consumer.end_offset(index).filter(|stable| *stable < partition.end) {
                partition.end = stable;
                held_up = Some(partition.tp.clone());
            }
        }
        held_up
    }

    /// Returns true if every record known to exist has been taken.
    pub fn is_drained(&self) -> bool {
        self.partitions.iter().all(|partition| partition.unread.is_empty()) && !self.awaits_records()
    }

    /// Takes the earliest record. It waits for partitions that are behind, so the order of fetches does not matter.
    pub fn take(&mut self, time_of: &dyn Fn(&Fetched) -> i64) -> Option<Fetched> {
        if self.awaits_records() {
            return None;
        }
        let heads = self.partitions.iter_mut().filter_map(|partition| {
            let head = partition.unread.front()?;
            Some((*partition.head_time.get_or_insert_with(|| time_of(head)), partition))
        });
        let (_, earliest) = heads.min_by_key(|(time, _)| *time)?;
        earliest.head_time = None;
        earliest.unread.pop_front()
    }

    /// Returns true if a paused partition has room again, so that the next step should not wait.
    fn can_resume(&self) -> bool {
        (0..self.partitions.len()).any(|index| self.partitions[index].is_paused && !self.has_enough(index))
    }

    /// Closes its connections.
    pub fn close(mut self, io: &mut Io<'_>) {
        self.consumer.disconnect(io);
    }

    /// Tells whether a connection is one of its own.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
    }

    /// Returns the time by which [`Reader::step`] must be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        if self.can_resume() { Some(Time::ZERO) } else { self.consumer.poll_timeout() }
    }

    /// Handles an input of one of its connections, or else its timers.
    pub fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        match input {
            Some(input) => self.consumer.handle(now, input, io),
            None => self.consumer.wake(now, io),
        }
        while self.buffer(now) > 0 {}
        for event in self.consumer.events() {
            if let ConsumerEvent::Refused { error, .. } = event {
                self.refusal = Some(error);
            }
        }

        for index in 0..self.partitions.len() {
            let pauses = self.has_enough(index);
            match (std::mem::replace(&mut self.partitions[index].is_paused, pauses), pauses) {
                (false, true) => self.consumer.pause(index),
                (true, false) => self.consumer.resume(index),
                _ => {}
            }
        }
        self.consumer.poll(now, io);
    }

    fn buffer(&mut self, now: Now) -> usize {
        let mut copy = |bytes: &[u8]| {
            if self.arena.capacity() < bytes.len() {
                self.arena.reserve(ARENA_BYTES);
            }
            self.arena.extend_from_slice(bytes);
            self.arena.split().freeze()
        };
        self.consumer.take(now, &mut |index, record| {
            let Partition { tp, end, framing, unread, unresolved, .. } = &mut self.partitions[index];
            if !self.is_bounded || record.offset < end.0 {
                let key = record.key.map(&mut copy);
                let value = record.value.map(&mut copy);
                let fetched = Fetched {
                    tp: tp.clone(),
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key,
                    value,
                    headers: framing.keep(record.headers),
                };
                if framing.key || framing.value {
                    unresolved.push_back((now.mono, fetched));
                } else {
                    unread.push_back(fetched);
                }
            }
        })
    }

    fn has_enough(&self, index: usize) -> bool {
        let Partition { unread, unresolved, .. } = &self.partitions[index];
        unread.len() + unresolved.len() > BUFFERED_MAX || (self.is_bounded && !self.is_behind(index))
    }

    fn awaits_records(&self) -> bool {
        self.partitions.iter().enumerate().any(|(index, Partition { unread, unresolved, .. })| {
            unread.is_empty() && (!unresolved.is_empty() || self.is_behind(index))
        })
    }

    fn is_behind(&self, index: usize) -> bool {
        let latest = self.consumer.end_offset(index).filter(|_| !self.is_bounded);
        self.consumer.position(index) < latest.max(Some(self.partitions[index].end))
    }
}
