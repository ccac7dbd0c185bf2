//! The checks of real brokers.
//!
//! Those that take turns have views, and go through the usual checkers. Others show only their offsets during a run,
//! and their segment files at its end.

use std::ops::Range;

use trial_node::view::BrokerView;
use trial_node::{Effect, Input, Message, NodeId, Offset, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::{Header, RequestKind, TopicName, Uuid};

use crate::cause::Scope;
use crate::deletion::REQUEST;
use crate::model::PerSlot;
use crate::{Checkers, Property, is_client_side};

/// The most that a topic's settings ever allow to remove.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// True if it is compacted.
    pub compacts: bool,
    /// True if it has a `retention.bytes`.
    pub is_by_size: bool,
    /// Its shortest `retention.ms`.
    pub age: Span,
}

impl Retention {
    /// Returns true if a record can have expired by this time of the run.
    pub fn may_expire(self, at: Time) -> bool {
        self.is_by_size || at.since(Time::ZERO) >= self.age
    }
}

/// The files of a replica that is in sync.
pub struct StoredReplica {
    /// Its broker.
    pub node: NodeId,
    /// Its intact batches, in order.
    pub batches: Vec<Header>,
}

/// The part of real brokers that Trial can see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Insight {
    /// Their answers to clients.
    Answers,
    /// Also their segment files, at the end.
    Segments,
    /// Also their files and all their messages, after each turn.
    Steps,
}

impl Insight {
    /// Returns true if it is enough to check the property.
    pub fn judges(self, property: Property) -> bool {
        use Property::*;
        match property {
            UnwarrantedDeletion => true,
            LogMatching | IsrCompleteness => self >= Insight::Segments,
            AboveHighWatermark
            | LeaderCompleteness
            | ElrCompleteness
            | CommittedRegression
            | CommittedKept
            | BatchIdentity
            | ProducerSequence
            | OneLeader
            | IsrAdmission
            | FencedReplica
            | QuorumOneLeader
            | QuorumMonotonic
            | QuorumCommitted
            | QuorumOwnEpoch
            | QuorumDurable
            | QuorumPreVote
            | QuorumResignation
            | TransactionRegistered
            | TransactionMarker
            | ServedChecksum
            | ShareOneHolder
            | ShareRedelivery
            | ShareSkip
            | ShareOutcome => self == Insight::Steps,
            _ => is_client_side(property),
        }
    }
}

impl Checkers {
    /// Declares that the views are those of real brokers, whose high watermarks may be seen late.
    pub fn follow_real_steps(&mut self) {
        self.follows_real_steps = true;
        self.transactions.acted_on = Some(PerSlot::default());
    }

    /// Sees an input of a real broker, after the step that it led to.
    pub fn real_input(&mut self, at: Time, broker: &dyn BrokerView, input: &Input) {
        match input {
            Input::Request { conn, request } => {
                self.resignation.received(broker.node_id(), &request.body);
                self.request_arrived(broker, *conn, request);
                self.share_request(at, broker, *conn, request);
            }
            Input::Closed { conn, .. } => self.connection_closed(at, broker.node_id(), *conn),
            _ => {}
        }
    }

    /// Checks an effect of a real broker.
    pub fn real_effect(&mut self, at: Time, broker: &dyn BrokerView, effect: &Effect) {
        match effect {
            Effect::Send { conn, message: Message::Response(response) } => {
                self.responded(at, broker.node_id(), &response.body);
                self.response_sent(at, broker, *conn, response);
            }
            Effect::Send { message: Message::Request(request), .. } => {
                if let RequestKind::AlterPartition(proposal) = &*request.body {
                    self.isr_proposed(at, proposal);
                }
            }
            Effect::Close { conn } => self.connection_closed(at, broker.node_id(), *conn),
            Effect::Trace(event) => self.traced(at, broker.node_id(), event),
            _ => {}
        }
    }

    /// Sets the id and the partition count of each topic that exists.
    pub fn topics_are(&mut self, topics: &SortedMap<TopicName, (Uuid, i32)>) {
        self.history.learn_topics(topics);
    }

    /// Sets `offsets.retention.minutes`.
    pub fn expire_offsets_after(&mut self, retention: Option<Span>) {
        self.history.readers.offsets_retention = retention;
    }

    /// Takes note that a log starts at `offsets` and reaches at least to their end. Returns true if that excuses
    /// records without a proof: their keys, sizes and ages are not known.
    pub fn log_spans(
        &mut self,
        at: Time,
        tp: &TopicPartition,
        offsets: Range<Offset>,
        retention: Retention,
    ) -> bool {
        let (_, removable) = self.history.removable_by_name(tp);
        if retention.compacts && removable.keys_read < offsets.end {
            let from = std::mem::replace(&mut removable.keys_read, offsets.end);
            removable.superseded.extend((from.0..offsets.end.0).map(Offset));
        }
        let from = removable.below.max(removable.unwarranted_below);
        let to = offsets.start;
        if to <= from {
            return retention.compacts;
        }

        let may_expire = retention.may_expire(at);
        let setting = match removable.take_request_for(to) {
            true => REQUEST,
            false if may_expire => "retention",
            false => {
                removable.unwarranted_below = to;
                let evidence = vec![
                    format!("the log start offset of {tp} moved from {from} to {to}"),
                    "nobody asked for that, and no record is as old as retention.ms".to_owned(),
                ];
                self.findings.of(Property::UnwarrantedDeletion);
                self.findings.report_in(Scope::Replicas(tp), at, evidence);
                return retention.compacts;
            }
        };
        removable.below = to;
        removable.setting = setting.to_owned();
        retention.compacts || may_expire
    }

    /// Checks that the replicas have the same batches at the `committed` offsets. If the logs `may_be_cleaned`, each at
    /// its own pace, batches may be missing or rewritten, and only their origins must agree.
    pub fn compare_replicas(
        &mut self,
        at: Time,
        tp: &TopicPartition,
        committed: Range<Offset>,
        may_be_cleaned: bool,
        replicas: &[StoredReplica],
    ) {
        let identity = |batch: &Header| {
            (batch.partition_leader_epoch, batch.producer_id, (!may_be_cleaned).then_some(batch.crc))
        };
        let mut first_seen = SortedMap::new();
        for StoredReplica { node, batches } in replicas {
            let batches = || {
                batches
                    .iter()
                    .filter(|it| it.next_offset() > committed.start.0 && it.base_offset < committed.end.0)
            };

            let difference = batches().find_map(|batch| {
                let (other, known) = *first_seen.entry(batch.base_offset).or_insert((*node, batch));
                (identity(known) != identity(batch)).then_some((other, known, batch))
            });
            if let Some((other, known, batch)) = difference {
                let holds = |node, it: &Header| {
                    format!(
                        "broker {node} has one of leader epoch {} with the checksum {:08x}",
                        it.partition_leader_epoch, it.crc
                    )
                };
                let place = format!(
                    "the segment files of {tp} have different batches at offset {}",
                    batch.base_offset
                );
                self.findings.of(Property::LogMatching);
                self.findings.report_in(
                    Scope::Replicas(tp),
                    at,
                    vec![place, holds(other, known), holds(*node, batch)],
                );
            }

            let end =
                batches().fold(
                    committed.start.0,
                    |end, it| if it.base_offset <= end { it.next_offset() } else { end },
                );
            // A corrupt batch looks like a gap here, and counts only once it is served.
            let has_lost_files =
                self.damaged_brokers.contains(node) && !self.corrupted_brokers.contains(node);
            if end < committed.end.0 && !may_be_cleaned && (!self.damaged || has_lost_files) {
                let evidence = format!(
                    "broker {node} is in the ISR of {tp}, but its files lack offset {end}; the high watermark is {}",
                    committed.end
                );
                self.findings.of(Property::IsrCompleteness);
                self.findings.report_in(Scope::Replicas(tp), at, vec![evidence]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEPT: Retention = Retention { compacts: false, is_by_size: false, age: Span::from_secs(60) };

    fn orders() -> TopicPartition {
        TopicPartition::new("orders".to_owned(), 0)
    }

    fn checkers() -> Checkers {
        Checkers::new(&[Property::UnwarrantedDeletion, Property::LogMatching, Property::IsrCompleteness])
    }

    /// Compares a replica of batches (offset, epoch, checksum) with a whole one of three.
    fn compared(batches: &[(i64, i32, u32)], may_be_cleaned: bool) -> Vec<Property> {
        let mut builder = trial_wire::BatchBuilder::new(trial_wire::Compression::None);
        builder.push(0, None, None, &[]);
        let one = *builder.build().header();
        let replica = |node, batches: &[(i64, i32, u32)]| StoredReplica {
            node: NodeId(node),
            batches: batches
                .iter()
                .map(|&(base_offset, partition_leader_epoch, crc)| Header {
                    base_offset,
                    partition_leader_epoch,
                    crc,
                    ..one
                })
                .collect(),
        };

        let mut checkers = checkers();
        let replicas = [replica(1, &[(0, 1, 7), (1, 1, 8), (2, 1, 9), (3, 1, 0)]), replica(2, batches)];
        checkers.compare_replicas(Time::ZERO, &orders(), Offset(0)..Offset(3), may_be_cleaned, &replicas);
        checkers.violations().iter().map(|it| it.property).collect()
    }

    #[test]
    fn replicas_must_agree_below_the_high_watermark() {
        assert_eq!(compared(&[(0, 1, 7), (1, 1, 8), (2, 1, 9), (3, 2, 5)], false), []);
        assert_eq!(compared(&[(0, 1, 7), (1, 1, 0), (2, 1, 9)], false), [Property::LogMatching]);
        assert_eq!(compared(&[(0, 1, 7), (2, 1, 9)], false), [Property::IsrCompleteness]);
        assert_eq!(compared(&[(1, 1, 0)], true), []);
        assert_eq!(compared(&[(1, 2, 8)], true), [Property::LogMatching]);
    }

    #[test]
    fn a_log_start_moves_only_on_request_or_by_retention() {
        let mut checkers = checkers();
        checkers.deletion_requested(&orders(), Some(Offset(5)));
        let mut moves = |second, to| {
            let is_trusted = checkers.log_spans(
                Time::ZERO + Span::from_secs(second),
                &orders(),
                Offset(to)..Offset(99),
                KEPT,
            );
            (is_trusted, checkers.may_be_removed(&orders(), Offset(to - 1)), checkers.violations().len())
        };

        assert_eq!(moves(1, 5), (false, true, 0));
        assert_eq!(moves(2, 8), (false, false, 1));
        assert_eq!(moves(3, 8), (false, false, 1));
        assert_eq!(moves(60, 20), (true, true, 1));
    }
}
