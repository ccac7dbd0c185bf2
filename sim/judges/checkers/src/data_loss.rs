//! Explains why a new leader lacks committed records: an unclean election, a power failure or destroyed files.

use std::ops::Range;

use trial_node::view::BrokerView;
use trial_node::{LeaderEpoch, NodeId, Offset, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use crate::CauseKind;
use crate::cause::Causes;
use crate::model::{Change, PerSlot, QuorumChange, QuorumModel, Replicas};

/// Brokers that lose power within this time of each other count as failing together.
const TOGETHER: Span = Span::from_secs(60);

#[derive(Clone, Default)]
pub(crate) struct DataLoss {
    /// The time of each broker's last power failure.
    pub(crate) power_cuts: SortedMap<NodeId, Time>,
    /// The partitions that lost committed records although only one of their brokers lost power.
    pub(crate) lost_to_one_cut: SortedSet<TopicPartition>,
    /// The time of each replica's latest unclean election that it has not acted on yet, with the epoch.
    unclean: SortedMap<(TopicPartition, NodeId), (LeaderEpoch, Time)>,
    /// The end of what is committed in each partition that has lost records before.
    since_loss: PerSlot<Option<Prefix>>,
    /// Each partition's latest leader that began without records which it had fetched before a power failure.
    shortened: PerSlot<Option<Shortened>>,
}

/// A leader that a power failure has left without the end of its log.
#[derive(Clone, Debug)]
struct Shortened {
    node: NodeId,
    epoch: LeaderEpoch,
    /// The offsets that it lost, as far as they were not committed by its election.
    lost: Range<Offset>,
}

/// The committed part of the log that a partition has had since its last loss.
#[derive(Clone, Copy, Debug)]
struct Prefix {
    /// The newest epoch that has had a leader.
    epoch: LeaderEpoch,
    end: Offset,
}

/// The state of a new leader's log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Election {
    /// It lacks records that were committed at some time.
    pub(crate) lacks_records: bool,
    /// Some of those were still there before this election.
    pub(crate) loses_records: bool,
}

impl DataLoss {
    pub(crate) fn unclean_election(
        &mut self,
        at: Time,
        tp: &TopicPartition,
        leader: NodeId,
        epoch: LeaderEpoch,
    ) {
        self.unclean.insert((tp.clone(), leader), (epoch, at));
    }

    /// Follows the high watermark of a partition that has lost records.
    pub(crate) fn follow(&mut self, change: &Change<'_>) {
        let head = &change.now.head;
        let prefix = self.since_loss.of(change.slot).as_mut();
        if let Some(prefix) = prefix.filter(|prefix| head.leader && head.leader_epoch >= prefix.epoch) {
            prefix.epoch = head.leader_epoch;
            prefix.end = prefix.end.max(head.high_watermark.min(head.log_end_offset));
        }
    }

    /// Examines a replica that has just become the leader. `replicas` are all of its partition.
    pub(crate) fn new_leader(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        (change, replicas): (&Change<'_>, &Replicas),
        causes: &mut Causes,
    ) -> Election {
        let Change { name: tp, broker: node, now, committed, .. } = change;
        let epoch = now.head.leader_epoch;
        let has = now.head.log_end_offset;
        let ever_committed = committed.end_as_of(epoch);
        let unclean = self.unclean.remove(&((*tp).clone(), *node)).filter(|(elected, _)| *elected <= epoch);

        // Logs that agree on a batch agree on all earlier ones, so comparing the last one is enough.
        let last = (ever_committed + -1).max(now.head.log_start_offset);
        let differs = !change.compacted && committed.difference(&now.batches, last, ever_committed).is_some();
        let lacks_records = has < ever_committed || differs;

        // A leader that learns of its election late takes nothing from its successors.
        let since_loss = self.since_loss.of(change.slot);
        let needs =
            since_loss.map_or(ever_committed, |prefix| if epoch < prefix.epoch { has } else { prefix.end });
        let loses_records = has < needs || (differs && !change.diverged);
        if loses_records {
            *since_loss = Some(Prefix { epoch, end: now.head.high_watermark.min(has) });
        }

        let was_destroyed = now.head.before_destruction.is_some();
        let kept = if was_destroyed { replicas.undestroyed_end().min(needs).max(has) } else { needs };
        let is_all_destroyed = has < needs && kept == has;

        // With unclean elections enabled, a former leader that is cut off may go on committing.
        let config = |name| broker.config(Some(&tp.topic), name).unwrap_or_default();
        let enabled =
            unclean.is_some() && config("unclean.leader.election.enable").eq_ignore_ascii_case("true");
        if let Some((_, elected_at)) = unclean.filter(|_| (enabled || loses_records) && !is_all_destroyed) {
            let permit = match enabled {
                true => "unclean.leader.election.enable=true allows that",
                false => {
                    "unclean.leader.election.enable is off, so an operator forced it or it was the last known leader"
                }
            };
            let what = format!(
                "broker {node} was elected to lead {tp} from outside the ISR. Its log ends at offset {has}, and \
                 records were committed up to {needs}; {permit}"
            );
            causes.add(elected_at, CauseKind::UncleanElection, Some(tp), what);
        }

        // A power failure is no excuse if flushed records or whole files are gone, or if another in-sync replica
        // could lead.
        let lost_unflushed = now.head.before_power_loss.is_some_and(|had| unclean.is_none() || had >= needs)
            && has >= now.head.flushed_before_power_loss
            && !was_destroyed;
        if lost_unflushed && now.isr.len() <= 1 {
            if has < needs {
                causes.add(at, CauseKind::PowerLoss, Some(tp), unflushed(broker, *node, tp, has..needs));
                if self.lost_power_alone(*node, replicas) {
                    self.lost_to_one_cut.insert((*tp).clone());
                }
            }
            let lost = has.max(needs)..now.head.before_power_loss.unwrap_or(has);
            *self.shortened.of(change.slot) = Some(Shortened { node: *node, epoch, lost });
        }

        // The election lost what a replica still had, and the destruction lost the rest.
        if loses_records && !is_all_destroyed {
            causes.lost(at, tp, has..kept);
        }
        if kept < needs {
            let what = format!(
                "offsets {kept} to {} of {tp} have no copy left: its files were destroyed on {}",
                needs + -1,
                nodes("broker", replicas.destroyed())
            );
            causes.add(at, CauseKind::DisksDestroyed, Some(tp), what);
            causes.lost(at, tp, kept..needs);
        }
        Election { lacks_records, loses_records }
    }

    fn lost_power_alone(&self, node: NodeId, replicas: &Replicas) -> bool {
        let own = self.power_cuts.get(&node).copied();
        replicas.holders().filter(|other| *other != node).all(|other| {
            let has_caught_up = replicas.get(other).is_some_and(|it| it.head.before_power_loss.is_none());
            has_caught_up && self.power_cuts.get(&other).is_none_or(|at| Some(*at + TOGETHER) < own)
        })
    }

    /// Returns true if a deposed leader has just committed records that its successor lost in a power failure. A fetch
    /// from before that failure can reach it long after, if it was paused or cut off.
    pub(crate) fn commits_late(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        change: &Change<'_>,
        causes: &mut Causes,
    ) -> bool {
        let Some(claimed) = change.claimed() else { return false };
        let Some(Shortened { node, epoch, lost }) = self.shortened.of(change.slot) else { return false };
        if change.now.head.leader_epoch >= *epoch || claimed <= lost.start || claimed > lost.end {
            return false;
        }

        let (tp, offsets) = (change.name, lost.start..claimed);
        causes.add(at, CauseKind::PowerLoss, Some(tp), unflushed(broker, *node, tp, offsets.clone()));
        causes.lost(at, tp, offsets);
        self.since_loss.of(change.slot).get_or_insert(Prefix { epoch: *epoch, end: lost.start });
        true
    }
}

/// Describes the committed `offsets` that a power failure took from the leader `node`.
fn unflushed(broker: &dyn BrokerView, node: NodeId, tp: &TopicPartition, offsets: Range<Offset>) -> String {
    let interval = match broker.config(Some(&tp.topic), "flush.messages").unwrap_or_default().parse::<i64>() {
        Ok(messages) if messages < i64::MAX => format!("is {messages}"),
        _ => "is not set".to_owned(),
    };
    format!(
        "broker {node} leads {tp} as its last in-sync replica, but offsets {} to {} were not flushed when it lost \
         power; log.flush.interval.messages (flush.messages for a topic) {interval}",
        offsets.start,
        offsets.end + -1
    )
}

/// Examines a new leader of the quorum. With static voters, KRaft counts the vote of a node that has lost its disk
/// like any other, so such a node can help elect a leader that lacks what it once acknowledged (KIP-853).
pub(crate) fn new_quorum_leader(
    at: Time,
    model: &QuorumModel,
    change: &QuorumChange<'_>,
    causes: &mut Causes,
) {
    let now = change.now.view;
    let Some(forgotten_epoch) = model.forgetful_voters().map(|(_, had)| had.epoch).max() else { return };

    // Once epochs repeat, they no longer tell what was committed before this election.
    let committed = change.committed;
    let needs = if now.epoch <= forgotten_epoch { committed.end } else { committed.end_as_of(now.epoch) };
    let difference = committed.difference(&change.now.batches, now.log_start_offset, needs);
    let Some((_, Some(missing))) = difference else { return };

    let had_it = model.forgetful_voters().filter(|(_, had)| had.log_end_offset > missing.base_offset);
    let mut voters = had_it.map(|(voter, _)| voter).peekable();
    if voters.peek().is_some() {
        let what = format!(
            "node {} leads the quorum without the committed metadata from offset {} on, because the metadata log \
             was destroyed on {}; a voter with an empty disk still votes",
            change.node,
            missing.base_offset,
            nodes("node", voters)
        );
        causes.add(at, CauseKind::DisksDestroyed, None, what);
    }
}

/// Names nodes in the order of their ids, as in "brokers 1, 2 and 3".
fn nodes(noun: &str, ids: impl Iterator<Item = NodeId>) -> String {
    let ids = Vec::from_iter(SortedSet::from_iter(ids).iter().map(NodeId::to_string));
    match ids.split_last() {
        Some((last, others @ [_, ..])) => format!("{noun}s {} and {last}", others.join(", ")),
        _ => format!("{noun} {}", ids.concat()),
    }
}
