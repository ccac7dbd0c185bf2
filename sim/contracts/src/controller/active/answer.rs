//! Reduces the controller's responses to plain facts.

use trial_metadata::PartitionRegistration;
use trial_node::NodeId;
use trial_wire::messages::BrokerId;
use trial_wire::{ErrorCode, ResponseKind};

/// The answer to a request, unless it is refused as a whole.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Answer {
    Done,
    Registered {
        broker_epoch: i64,
    },
    Heartbeat {
        is_caught_up: bool,
        is_fenced: bool,
        should_shut_down: bool,
    },
    /// For each topic, the partitions by index.
    Partitions(Vec<Vec<(i32, Result<Detail, ErrorCode>)>>),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Detail {
    Done,
    Isr { leader: NodeId, leader_epoch: i32, partition_epoch: i32, isr: Vec<NodeId>, recovery_state: i8 },
    Moving { replicas: Vec<NodeId>, adding: Vec<NodeId>, removing: Vec<NodeId> },
}

impl Detail {
    pub fn isr(state: &PartitionRegistration) -> Detail {
        Detail::Isr {
            leader: state.leader,
            leader_epoch: state.leader_epoch.0,
            partition_epoch: state.partition_epoch,
            isr: state.isr.clone(),
            recovery_state: state.leader_recovery_state as i8,
        }
    }
}

pub(super) fn nodes(ids: &[BrokerId]) -> Vec<NodeId> {
    ids.iter().map(|id| NodeId(id.0)).collect()
}

fn unless<T>(code: i16, value: T) -> Result<T, ErrorCode> {
    ErrorCode::try_from_code(code).map_or(Ok(value), Err)
}

macro_rules! partitions {
    ($topics:expr, $partitions:ident, |$p:ident| $each:expr) => {
        Answer::Partitions(
            $topics.iter().map(|topic| topic.$partitions.iter().map(|$p| $each).collect()).collect(),
        )
    };
}

pub(super) fn read(response: &ResponseKind) -> Result<Answer, ErrorCode> {
    match response {
        ResponseKind::BrokerRegistration(it) => {
            unless(it.error_code, Answer::Registered { broker_epoch: it.broker_epoch })
        }
        ResponseKind::BrokerHeartbeat(it) => {
            let (is_caught_up, is_fenced) = (it.is_caught_up, it.is_fenced);
            unless(
                it.error_code,
                Answer::Heartbeat { is_caught_up, is_fenced, should_shut_down: it.should_shut_down },
            )
        }
        ResponseKind::UnregisterBroker(it) => unless(it.error_code, Answer::Done),
        ResponseKind::IncrementalAlterConfigs(it) => {
            unless(it.responses.first().map_or(0, |first| first.error_code), Answer::Done)
        }

        ResponseKind::AlterPartition(it) => {
            let answer = partitions!(it.topics, partitions, |p| {
                let detail = Detail::Isr {
                    leader: NodeId(*p.leader_id),
                    leader_epoch: p.leader_epoch,
                    partition_epoch: p.partition_epoch,
                    isr: nodes(&p.isr),
                    recovery_state: p.leader_recovery_state,
                };
                (p.partition_index, unless(p.error_code, detail))
            });
            unless(it.error_code, answer)
        }

        ResponseKind::ElectLeaders(it) => {
            let answer = partitions!(it.replica_election_results, partition_result, |p| {
                (p.partition_id, unless(p.error_code, Detail::Done))
            });
            unless(it.error_code, answer)
        }
        ResponseKind::AlterPartitionReassignments(it) => {
            let answer = partitions!(it.responses, partitions, |p| (
                p.partition_index,
                unless(p.error_code, Detail::Done)
            ));
            unless(it.error_code, answer)
        }

        ResponseKind::ListPartitionReassignments(it) => {
            let answer = partitions!(it.topics, partitions, |p| {
                let [replicas, adding, removing] =
                    [&p.replicas, &p.adding_replicas, &p.removing_replicas].map(|ids| nodes(ids));
                (p.partition_index, Ok(Detail::Moving { replicas, adding, removing }))
            });
            unless(it.error_code, answer)
        }
        _ => Ok(Answer::Done),
    }
}
