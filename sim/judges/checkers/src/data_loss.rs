//! Explains why a new leader lacks committed records: an unclean election or a power failure.

use std::collections::BTreeMap;

use trial_node::view::BrokerView;
use trial_node::{LeaderEpoch, NodeId, Time, TopicPartition};

use crate::CauseKind;
use crate::cause::Causes;
use crate::model::{Change, first_difference};

#[derive(Default)]
pub(crate) struct DataLoss {
    /// The time of each replica's latest unclean election that it has not acted on yet, with the epoch.
    unclean: BTreeMap<(TopicPartition, NodeId), (LeaderEpoch, Time)>,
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

    /// Examines a replica that has just become the leader. Returns true if it lacks committed records.
    pub(crate) fn new_leader(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        change: &Change<'_>,
        causes: &mut Causes,
    ) -> bool {
        let Change { name: tp, broker: node, now, committed, .. } = change;
        let has = now.head.log_end_offset;
        let needs = committed.end_as_of(now.head.leader_epoch);
        let unclean =
            self.unclean.remove(&((*tp).clone(), *node)).filter(|(epoch, _)| *epoch <= now.head.leader_epoch);

        // Logs that agree on a batch agree on all earlier ones, so comparing the last one is enough.
        let last = (needs + -1).max(now.head.log_start_offset);
        let differs =
            !change.compacted && first_difference(&now.batches, &committed.batches, last, needs).is_some();
        let config = |name| broker.config(Some(&tp.topic), name).unwrap_or_default();
        let lacks = has < needs || differs;

        // With unclean elections enabled, a former leader that is cut off may go on committing.
        let enabled =
            unclean.is_some() && config("unclean.leader.election.enable").eq_ignore_ascii_case("true");
        if let Some((_, elected_at)) = unclean.filter(|_| enabled || (lacks && !change.diverged)) {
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

        // A power failure is no excuse if flushed records are gone, or if another in-sync replica could lead.
        let lost_unflushed = now.head.before_power_loss.is_some_and(|had| unclean.is_none() || had >= needs)
            && has >= now.head.flushed_before_power_loss;
        if has < needs && lost_unflushed && now.isr.len() <= 1 {
            let interval = match config("flush.messages").parse::<i64>() {
                Ok(messages) if messages < i64::MAX => format!("is {messages}"),
                _ => "is not set".to_owned(),
            };
            let what = format!(
                "broker {node} leads {tp} as its last in-sync replica, but offsets {has} to {} were not flushed when \
                 it lost power; log.flush.interval.messages (flush.messages for a topic) {interval}",
                needs + -1
            );
            causes.add(at, CauseKind::PowerLoss, Some(tp), what);
        }

        lacks
    }
}
