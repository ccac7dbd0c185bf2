//! Checks the answers to ListOffsets and OffsetForLeaderEpoch against the log.
//!
//! A consumer starts or resumes where these say, and its checkers accept that position.

use std::ops::RangeInclusive;

use trial_node::view::{BrokerView, ReplicaView};
use trial_node::{
    ConnId, LeaderEpoch, NodeId, Offset, Request, Response, Time, TopicIdPartition, TopicPartition,
};
use trial_sorted::SortedMap;
use trial_wire::{RequestKind, ResponseKind, TopicName};

use crate::cause::Scope;
use crate::model::{Batches, ClusterModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::OffsetLookup,
    about: "Only a leader tells consumers an offset, and it matches the log: the start, the end of what they may \
            read, the first record since a time, or the end of a leader epoch. A new leader reports no end below \
            an earlier leader's high watermark.",
    source: "KIP-79; KIP-101; KIP-207",
};

const CONSUMER: i32 = -1;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;

#[derive(Clone, Copy)]
enum Question {
    Offset { timestamp: i64, read_committed: bool },
    EndOfEpoch(LeaderEpoch),
}

/// A question with the replica's state at its arrival. The answer may reflect any state since.
#[derive(Clone)]
struct Lookup {
    tp: TopicPartition,
    id: TopicIdPartition,
    question: Question,
    role: (bool, LeaderEpoch),
    earliest_offset: Offset,
    log_start_offset: Offset,
    readable_end: Offset,
    committed_end: Offset,
    was_compacted: bool,
}

/// The unanswered lookups, by broker, connection and correlation id.
#[derive(Clone, Default)]
pub(crate) struct Lookups(SortedMap<(NodeId, ConnId, i32), Vec<Lookup>>);

impl Lookups {
    #[inline]
    pub(crate) fn received(
        &mut self,
        broker: &dyn BrokerView,
        model: &ClusterModel,
        conn: ConnId,
        request: &Request,
    ) {
        let mut note = |topic: &TopicName, partition, question| {
            let lookup =
                Lookup::new(broker, model, TopicPartition { topic: topic.clone(), partition }, question);
            self.0.entry((broker.node_id(), conn, request.correlation_id)).or_default().extend(lookup);
        };

        match &*request.body {
            // Version 0 lists segments, and promises less.
            RequestKind::ListOffsets(list) if list.replica_id.0 == CONSUMER && request.api_version > 0 => {
                let read_committed = list.isolation_level == 1;
                for topic in &list.topics {
                    for p in &topic.partitions {
                        note(
                            &topic.name,
                            p.partition_index,
                            Question::Offset { timestamp: p.timestamp, read_committed },
                        );
                    }
                }
            }
            RequestKind::OffsetForLeaderEpoch(list) => {
                for topic in &list.topics {
                    for p in &topic.partitions {
                        note(&topic.topic, p.partition, Question::EndOfEpoch(LeaderEpoch(p.leader_epoch)));
                    }
                }
            }
            _ => {}
        }
    }

    #[inline]
    pub(crate) fn responded(
        &mut self,
        at: Time,
        (broker, model): (&dyn BrokerView, &ClusterModel),
        (conn, response): (ConnId, &Response),
        out: &mut Findings,
    ) {
        let node = broker.node_id();
        let Some(lookups) = self.0.remove(&(node, conn, response.correlation_id)) else { return };
        for lookup in lookups {
            if let Some(answer) = answer_for(&response.body, &lookup.tp)
                && let Some(replica) =
                    broker.replica(lookup.id).filter(|it| (it.leader, it.leader_epoch) == lookup.role)
                && let Some(batches) = lookup.batches(model, node, replica)
                && let Some(mistake) = lookup.mistake(answer, replica, batches)
            {
                out.of(INFO.property);
                let what = format!("broker {node} answered with offset {answer} of {} {mistake}", lookup.tp);
                out.report_in(Scope::Replicas(&lookup.tp), at, vec![what]);
            }
        }
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        self.0.retain(|(broker, ..), _| *broker != node);
    }
}

impl Lookup {
    fn new(
        broker: &dyn BrokerView,
        model: &ClusterModel,
        tp: TopicPartition,
        question: Question,
    ) -> Option<Lookup> {
        let id = model.id_of(&tp)?;
        let replica = broker.replica(id)?;
        let committed =
            model.intact(model.slot(id)?).map(|(_, committed)| committed.end_as_of(replica.leader_epoch));
        Some(Lookup {
            tp,
            id,
            question,
            role: (replica.leader, replica.leader_epoch),
            earliest_offset: replica.earliest_offset(),
            log_start_offset: replica.log_start_offset,
            readable_end: question.readable_end(replica),
            committed_end: committed.unwrap_or_default(),
            was_compacted: model.was_compacted(model.slot(id)?),
        })
    }

    /// Returns the batches that the answer must fit. Of remote records, only the committed prefix knows.
    fn batches<'a>(
        &self,
        model: &'a ClusterModel,
        node: NodeId,
        replica: ReplicaView<'_>,
    ) -> Option<&'a Batches> {
        let earliest = self.earliest_offset;
        if earliest == replica.log_start_offset
            || replica.tiered.is_none()
            || matches!(self.question, Question::Offset { timestamp: ..0, .. })
        {
            return model.batches_of(self.id, node);
        }
        let (_, committed) = model.intact(model.slot(self.id)?)?;
        let has_earliest = committed.batches.range(earliest, earliest + 1).next().is_some();
        (has_earliest && committed.is_known_from(earliest)).then_some(&committed.batches)
    }

    fn mistake(&self, answer: Offset, replica: ReplicaView<'_>, batches: &Batches) -> Option<String> {
        let unless_in = |range: RangeInclusive<Offset>, what: &str| {
            (!range.contains(&answer)).then(|| format!("for {what}, which is at {}", range.start()))
        };

        match self.question {
            _ if !replica.leader => Some("without being its leader".to_owned()),
            Question::Offset { timestamp: EARLIEST, .. } => {
                unless_in(self.earliest_offset..=replica.earliest_offset(), "the start of the log")
            }
            Question::Offset { timestamp: EARLIEST_LOCAL, .. } => {
                unless_in(self.log_start_offset..=replica.log_start_offset, "the start of the local log")
            }
            Question::Offset { timestamp: LATEST, read_committed } => {
                let least = if read_committed {
                    self.readable_end
                } else {
                    self.readable_end.max(self.committed_end)
                };
                unless_in(least..=self.question.readable_end(replica), "the end of the readable records")
            }

            // The model does not follow compaction, and knows a batch's timestamps only as a whole.
            Question::Offset { timestamp: ..0, .. } => None,
            _ if self.was_compacted || replica.compacted => None,
            _ if replica.earliest_offset() != self.earliest_offset => None,
            Question::Offset { timestamp, .. } => {
                let first = batches.from(self.earliest_offset).find(|batch| batch.max_timestamp >= timestamp);
                match first {
                    None => (answer >= Offset::ZERO)
                        .then(|| format!("for timestamp {timestamp}, which no record has reached")),
                    Some(first) if first.base_offset < self.earliest_offset => None,
                    Some(first) if answer < Offset::ZERO && first.last_offset >= self.readable_end => None,
                    Some(first) => {
                        unless_in(first.base_offset..=first.last_offset, &format!("timestamp {timestamp}"))
                    }
                }
            }

            Question::EndOfEpoch(_) if answer < Offset::ZERO => None,
            Question::EndOfEpoch(epoch) => {
                // The log may have grown since an answer about the current epoch.
                let mut known = batches.from(self.earliest_offset).filter(|_| epoch < replica.leader_epoch);
                let wrong =
                    known.find(|batch| (batch.leader_epoch <= epoch) != (batch.last_offset < answer))?;
                Some(format!(
                    "for the end of epoch {epoch}, but offset {} is of epoch {}",
                    wrong.last_offset, wrong.leader_epoch
                ))
            }
        }
    }
}

impl Question {
    fn readable_end(self, replica: ReplicaView<'_>) -> Offset {
        match self {
            Question::Offset { read_committed: true, .. } => replica.last_stable_offset,
            _ => replica.high_watermark,
        }
    }
}

/// Returns the offset in a response, unless it has an error for the partition.
fn answer_for(response: &ResponseKind, tp: &TopicPartition) -> Option<Offset> {
    match response {
        ResponseKind::ListOffsets(list) => {
            let mut partitions =
                list.topics.iter().filter(|it| it.name == tp.topic).flat_map(|it| &it.partitions);
            partitions
                .find(|p| p.partition_index == tp.partition && p.error_code == 0)
                .map(|p| Offset(p.offset))
        }
        ResponseKind::OffsetForLeaderEpoch(list) => {
            let mut partitions =
                list.topics.iter().filter(|it| it.topic == tp.topic).flat_map(|it| &it.partitions);
            partitions
                .find(|p| p.partition == tp.partition && p.error_code == 0)
                .map(|p| Offset(p.end_offset))
        }
        _ => None,
    }
}
