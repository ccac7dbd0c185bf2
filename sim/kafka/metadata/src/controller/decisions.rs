//! Notes the settings that decide which brokers are fenced and which partitions get a leader.

use trial_node::{Decision, NodeId, Time, TopicPartition, TraceEvent};

use super::QuorumController;
use super::partition_change::Election;

const UNCLEAN: &str = "unclean.leader.election.enable";
/// The usual replication factor. More is not proposed.
const REPLICAS: usize = 3;

impl QuorumController {
    /// Returns the notes on settings since the last call.
    pub fn take_decisions(&mut self) -> impl Iterator<Item = Decision> {
        self.decisions.drain(..)
    }

    pub(super) fn note_expired_session(&mut self, now: Time) {
        let timeout = self.broker_config.broker_session_timeout;
        let two_heartbeats = self.broker_config.broker_heartbeat_interval.times(2);
        let both = Decision::timed_out("broker.session.timeout.ms", timeout, now);
        self.decisions.extend(both.map(|it| it.at_least(two_heartbeats.min(timeout))));
    }

    /// Notes the unclean elections among `events`, and what keeps partitions without a leader.
    pub(super) fn note_elections(&mut self, now: Time, events: &[TraceEvent], brokers_changed: bool) {
        let mut may_lack_leaders = brokers_changed;
        for event in events {
            let TraceEvent::LeaderElected { tp, leader, unclean, .. } = event else { continue };
            may_lack_leaders |= *leader == NodeId::NONE;
            if *unclean && self.rules_of(&tp.topic).election == Election::Unclean {
                self.decisions.push(Decision::allowed(UNCLEAN, true, now).of(tp.clone()));
            }
        }
        if may_lack_leaders {
            self.note_leaderless(now);
        }
    }

    fn note_leaderless(&mut self, now: Time) {
        let possible_replicas = self.image.brokers().len().min(REPLICAS);
        for topic in self.image.topics().values() {
            for (index, partition) in topic.partitions.iter().filter(|(_, it)| it.leader == NodeId::NONE) {
                let tp = TopicPartition { topic: topic.name.clone(), partition: *index };

                let has_candidate = partition.replicas.iter().any(|id| self.can_lead(partition, *id));
                if has_candidate && self.rules_of(&topic.name).election != Election::Unclean {
                    self.decisions.push(Decision::refused(UNCLEAN, false, now).of(tp.clone()));
                }

                if partition.replicas.len() < possible_replicas {
                    let setting = match topic.name.as_str() {
                        "__consumer_offsets" => "offsets.topic.replication.factor",
                        "__transaction_state" => "transaction.state.log.replication.factor",
                        "__share_group_state" => "share.coordinator.state.topic.replication.factor",
                        _ => "replication.factor",
                    };
                    let few = Decision::refused(setting, partition.replicas.len(), now);
                    self.decisions.push(few.instead(possible_replicas).of(tp));
                }
            }
        }
    }
}
