//! Follows the logs of one flow's two clusters.

use std::sync::Arc;

use trial_kit::follow::{Follower, Leader, LogEvent};
use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{Disk, Offset, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::ledger::{Ledger, Seen};
use crate::record::LagSeries;
use crate::{Checkpoint, Flow, Side};

#[derive(Clone, Debug)]
pub(super) struct FlowWatch {
    pub flow: Arc<Flow>,
    /// The part that each partition of the source and of the target plays, once it is known.
    roles: [SortedMap<TopicIdPartition, Role>; 2],
    pub pairs: Vec<Pair>,
    /// The indexes of the pairs, by the names of their copies.
    by_copy: SortedMap<TopicPartition, usize>,
    checkpoints_follower: Follower,
    pub checkpoints: Vec<SeenCheckpoint>,
    /// The last translated offset of each group in each pair.
    translated: SortedMap<(String, usize), Offset>,
    pub lag: LagSeries,
    /// The records that wait for their copies: now, and at most since the last sample.
    waiting: u64,
    recent_waiting_max: u64,
}

#[derive(Clone, Copy, Debug)]
enum Role {
    Unrelated,
    InPair(usize),
    Checkpoints,
}

/// A partition of the source and its copy.
#[derive(Clone, Debug)]
pub(super) struct Pair {
    pub source: TopicPartition,
    pub copy: TopicPartition,
    followers: [Follower; 2],
    pub ledger: Ledger,
    /// Its part of [`FlowWatch::waiting`].
    waiting: u64,
}

#[derive(Clone, Debug)]
pub(super) struct SeenCheckpoint {
    pub at: Time,
    pub checkpoint: Checkpoint,
    pub pair: usize,
    /// The records that its group would have read again, had it moved just before or after this was written.
    pub read_again: u64,
}

impl FlowWatch {
    pub fn new(flow: Arc<Flow>) -> FlowWatch {
        FlowWatch {
            flow,
            roles: Default::default(),
            pairs: Vec::new(),
            by_copy: SortedMap::new(),
            checkpoints_follower: Follower::default(),
            checkpoints: Vec::new(),
            translated: SortedMap::new(),
            lag: LagSeries::default(),
            waiting: 0,
            recent_waiting_max: 0,
        }
    }

    pub fn broker_stepped(&mut self, at: Time, side: Side, broker: &dyn BrokerView, disk: &mut dyn Disk) {
        for &id in broker.changed_replicas() {
            let known = self.roles[side as usize].get(&id).copied();
            if matches!(known, Some(Role::Unrelated)) {
                continue;
            }

            let Some(leader) = Leader::of(broker, id) else { continue };
            match known.unwrap_or_else(|| self.cast(side, id, &leader.replica.topic.0)) {
                Role::Unrelated => {}
                Role::Checkpoints => self.read_checkpoints(at, &leader, disk),
                Role::InPair(index) => {
                    let pair = &mut self.pairs[index];
                    match side {
                        Side::Source => pair.read_source(at, &self.flow, &leader, disk),
                        Side::Target => pair.read_copy(at, &self.flow, &leader, disk),
                    }

                    self.waiting -= std::mem::replace(&mut pair.waiting, pair.ledger.lag());
                    self.waiting += pair.waiting;
                    self.recent_waiting_max = self.recent_waiting_max.max(self.waiting);
                }
            }
        }
    }

    pub fn sample(&mut self, now: Time) {
        let records = std::mem::replace(&mut self.recent_waiting_max, self.waiting);
        let delay = self.pairs.iter_mut().map(|pair| pair.ledger.take_delay(now)).max().unwrap_or_default();
        self.lag.add(now, records, delay);
    }

    /// Finds the role of a partition that is new to it.
    fn cast(&mut self, side: Side, id: TopicIdPartition, topic: &str) -> Role {
        let settings = &self.flow.settings;
        let original = if side == Side::Source { Some(topic) } else { settings.source_topic(topic) };
        let role = match original.filter(|original| self.flow.is_judged(original)) {
            // Its name is also that of a copy of `checkpoints.internal`.
            _ if side == Side::Target && topic == settings.checkpoints_topic() && id.partition == 0 => {
                Role::Checkpoints
            }
            Some(original) => Role::InPair(self.pair(TopicPartition::new(original.to_owned(), id.partition))),
            None => Role::Unrelated,
        };
        self.roles[side as usize].insert(id, role);
        role
    }

    fn pair(&mut self, source: TopicPartition) -> usize {
        let copy = TopicPartition::new(self.flow.settings.remote_topic(&source.topic), source.partition);
        *self.by_copy.entry(copy.clone()).or_insert_with(|| {
            let ledger = Ledger::new(self.flow.reads_committed);
            self.pairs.push(Pair { source, copy, followers: Default::default(), ledger, waiting: 0 });
            self.pairs.len() - 1
        })
    }

    fn read_checkpoints(&mut self, at: Time, leader: &Leader<'_>, disk: &mut dyn Disk) {
        self.checkpoints_follower.read(leader, disk, &mut |event| {
            let LogEvent::Record(record) = event else { return };
            let content = record.key.zip(record.value);
            if let Some(checkpoint) = content.and_then(|(key, value)| Checkpoint::decode(key, value))
                && let Some(&pair) = self.by_copy.get(&checkpoint.partition)
            {
                let replaced =
                    self.translated.insert((checkpoint.group.clone(), pair), checkpoint.downstream);
                let downstream = replaced.map_or(checkpoint.downstream, |it| it.min(checkpoint.downstream));
                let read_again = self.pairs[pair].ledger.read_again(checkpoint.upstream, downstream);
                self.checkpoints.push(SeenCheckpoint { at, checkpoint, pair, read_again });
            }
        });
    }
}

impl Pair {
    fn read_source(&mut self, at: Time, flow: &Flow, leader: &Leader<'_>, disk: &mut dyn Disk) {
        let Pair { followers: [follower, _], ledger, .. } = self;
        if follower.ignores(leader) {
            return;
        }

        follower.read(leader, disk, &mut |event| match event {
            LogEvent::Record(record) => ledger.source_record(at, seen(record, flow)),
            LogEvent::Decided { offset, is_commit } => ledger.source_decided(offset, is_commit),
            LogEvent::Recreated => ledger.source_lost(Offset::ZERO),
            LogEvent::Truncated(offset) => {
                ledger.source_lost(offset);
                ledger.is_source_truncated = true;
            }
        });
        ledger.source_starts_at(at, leader.replica.earliest_offset(), at < flow.start);
        ledger.is_compacted |= leader.replica.compacted;
    }

    fn read_copy(&mut self, at: Time, flow: &Flow, leader: &Leader<'_>, disk: &mut dyn Disk) {
        let Pair { followers: [_, follower], ledger, .. } = self;
        follower.read(leader, disk, &mut |event| match event {
            LogEvent::Record(record) if record.transactional != flow.is_exactly_once => {}
            LogEvent::Record(record) => ledger.target_record(at, seen(record, flow)),
            LogEvent::Decided { offset, is_commit } => ledger.target_decided(at, offset, is_commit),
            LogEvent::Recreated => ledger.has_reused_offsets = true,
            LogEvent::Truncated(offset) => ledger.target_lost(at, offset),
        });
    }
}

fn seen(record: &LogRecordView<'_>, flow: &Flow) -> Seen {
    let identity = match record.id {
        Some(id) => xxh3_64_with_seed(&id.sequence.to_le_bytes(), id.producer.into()),
        None if flow.keeps_timestamps => record.timestamp as u64,
        None => 0,
    };
    let hash = |seed: u64, part: Option<&[u8]>| {
        part.map_or(seed.rotate_left(1) ^ 1, |it| xxh3_64_with_seed(it, seed))
    };
    Seen {
        offset: record.offset,
        content: [record.key, record.value].into_iter().fold(identity, hash),
        key: hash(0, record.key),
        is_tombstone: record.value.is_none(),
        is_transactional: record.transactional,
    }
}
