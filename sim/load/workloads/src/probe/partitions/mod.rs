//! A walk through the requests about a topic's partitions.
//!
//! One lane writes, two fetch, and one searches and shortens the logs and changes the topic's configs.

mod fetch;
mod manage;
mod produce;

use trial_node::{Rng, Span};
use trial_wire::{RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use super::walk::{Address, Ask, Move, Turn, Walk};

const LANES: usize = 4;
const WRITER: usize = 0;
const MANAGER: usize = 1;
/// The time to wait for an answer beyond the request's own timeout.
const PATIENCE_MS: u64 = 400;

#[derive(Clone, Default)]
pub(super) struct PartitionWalk {
    known: Knowledge,
    readers: [fetch::Reader; 2],
    /// True for the lanes that pause before their next request.
    pauses: [bool; LANES],
}

/// The facts that help to hit boundaries. They may be out of date.
#[derive(Clone, Debug, Default)]
struct Knowledge {
    /// The log start offset and the high watermark of the first partitions.
    ranges: [(i64, i64); 4],
    /// The sizes of the last batches, in bytes.
    sizes: [usize; 2],
    /// The last size limit that was set, in bytes.
    size_limit: Option<usize>,
}

/// A partition as a request names it.
#[derive(Clone, Debug)]
struct Target {
    name: TopicName,
    id: Uuid,
    index: i32,
}

impl Walk for PartitionWalk {
    fn lanes(&self) -> usize {
        LANES
    }

    fn next(&mut self, turn: &mut Turn<'_>) -> Move {
        if turn.ending {
            return Move::Done;
        }
        let pauses = &mut self.pauses[turn.lane];
        *pauses = !*pauses;
        if *pauses {
            return Move::Wait(Span::from_millis(turn.rng.below(300)));
        }

        Move::Ask(match turn.lane {
            WRITER => produce::ask(turn, &mut self.known),
            MANAGER => manage::ask(turn, &mut self.known),
            lane => {
                let other = self.readers[1 - lane % 2].clone();
                self.readers[lane % 2].ask(turn, &self.known, &other)
            }
        })
    }

    fn answered(&mut self, turn: &mut Turn<'_>, answer: Option<&ResponseKind>) {
        match answer {
            Some(ResponseKind::Produce(response)) => {
                let answers = response.responses.iter().flat_map(|topic| &topic.partition_responses);
                for it in answers.filter(|it| it.error_code == 0) {
                    self.known.learn(it.index, (it.log_start_offset, it.base_offset + 1));
                }
            }
            Some(ResponseKind::Fetch(response)) => {
                let answers = response.responses.iter().flat_map(|topic| &topic.partitions);
                for it in answers.filter(|it| it.error_code == 0) {
                    self.known.learn(it.partition_index, (it.log_start_offset, it.high_watermark));
                }
                self.readers[turn.lane % 2].answered(response);
            }
            _ => {}
        }
    }
}

impl Knowledge {
    fn learn(&mut self, index: i32, range: (i64, i64)) {
        if let Some(known) = usize::try_from(index).ok().and_then(|index| self.ranges.get_mut(index)) {
            *known = range;
        }
    }

    fn range(&self, index: i32) -> (i64, i64) {
        usize::try_from(index).ok().and_then(|index| self.ranges.get(index).copied()).unwrap_or_default()
    }

    /// Draws an offset in a log, at one of its ends, or just outside.
    fn offset(&self, index: i32, rng: &mut Rng) -> i64 {
        let (start, end) = self.range(index);
        let within = start + rng.below(end.abs_diff(start) + 1).cast_signed();
        *rng.pick(&[
            start - 1,
            start,
            start,
            within,
            within,
            within,
            end - 1,
            end,
            end,
            end,
            end + 1,
            end + 50,
        ])
    }
}

impl Target {
    /// Draws a partition of the walk's topic, or rarely one that does not exist.
    fn draw(turn: &mut Turn<'_>) -> Target {
        let count = turn.topic.partitions.len() as u64;
        let own =
            Target { name: turn.topic.name.clone(), id: turn.topic.id, index: turn.rng.below(count) as i32 };
        match turn.rng.below(40) {
            0 => Target { index: count as i32, ..own },
            1 => Target { name: topic_name("no-such-topic"), id: Uuid::from_u128(u128::MAX), ..own },
            _ => own,
        }
    }

    /// Draws the partitions of a request. The same one may come twice.
    fn draw_some(turn: &mut Turn<'_>) -> Vec<Target> {
        let count = *turn.rng.pick(&[1, 1, 1, 2, 2, 3]);
        (0..count).map(|_| Target::draw(turn)).collect()
    }

    /// Draws the leader, or sometimes any broker.
    fn address(&self, turn: &mut Turn<'_>) -> Address {
        let nodes = Vec::from_iter(turn.metadata.nodes().keys().copied());
        let leader = turn.topic.partitions.get(self.index as usize).map(|partition| partition.leader);
        match leader.filter(|leader| nodes.contains(leader)) {
            Some(leader) if turn.rng.chance(5, 6) => Address::Broker(leader),
            _ if nodes.is_empty() => Address::Any,
            _ => Address::Broker(*turn.rng.pick(&nodes)),
        }
    }

    fn leader_epoch(&self, turn: &Turn<'_>) -> i32 {
        turn.topic.partitions.get(self.index as usize).map_or(0, |partition| partition.leader_epoch.0)
    }

    /// Draws the value of a `current_leader_epoch` field.
    fn claimed_epoch(&self, turn: &mut Turn<'_>) -> i32 {
        let epoch = self.leader_epoch(turn);
        match turn.rng.below(16) {
            0 => epoch + 1,
            1 => (epoch - 1).max(0),
            2 => 0,
            3..10 => -1,
            _ => epoch,
        }
    }
}

fn topic_name(name: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(name))
}

fn version(rng: &mut Rng, oldest: u64, newest: u64) -> i16 {
    rng.between(oldest, newest) as i16
}

fn ask(to: Address, version: i16, body: impl Into<RequestKind>, timeout_ms: i32) -> Ask {
    let timeout = Span::from_millis(u64::try_from(timeout_ms).unwrap_or(0) + PATIENCE_MS);
    Ask { to, version, body: Box::new(body.into()), timeout }
}
