//! Tracks the protocol states, transitions and trace events that a run reaches.
//!
//! To add a state, put it at the end of the list, because journals store its numbers.

use std::fmt;

use trial_node::view::{BrokerView, CoordinatorEntry, PartitionView, TransactionState};
use trial_node::{Effect, LeaderEpoch, NodeId, Offset, Time, TopicIdPartition, TraceEvent};
use trial_sorted::SortedMap;
use trial_world::{HostId, StepFacts};

/// Indexes into [`points`], each with the time at which a run first reached it.
pub type Reached = Vec<(usize, Time)>;

/// Something that a run can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    /// The state machine, or `event`.
    pub area: &'static str,
    /// The state before, if this is a transition.
    from: Option<&'static str>,
    to: &'static str,
}

/// A state machine: its states, each with the successors that count.
#[derive(Clone)]
struct Machine {
    name: &'static str,
    states: &'static [(&'static str, &'static [&'static str])],
}

const EVENT: &str = "event";
/// A passing state of a group or transaction: another coordinator has loaded it.
const MOVED: &str = "moved";

const QUORUM: Machine = Machine {
    name: "quorum",
    states: &[
        ("unattached", &["voted", "candidate", "follower", "down"]),
        ("voted", &["unattached", "candidate", "follower", "down"]),
        ("candidate", &["unattached", "voted", "follower", "leader", "down"]),
        ("follower", &["unattached", "voted", "candidate", "down"]),
        ("leader", &["resigned", "unattached", "voted", "follower", "down"]),
        ("resigned", &["unattached", "voted", "follower", "down"]),
        ("down", &["unattached", "voted", "candidate", "follower", "resigned"]),
    ],
};
const BROKER: Machine = Machine {
    name: "broker",
    states: &[
        ("starting", &["active", "down"]),
        ("active", &["fenced", "stopping", "down"]),
        ("fenced", &["active", "stopping", "down"]),
        ("stopping", &["fenced", "down"]),
        ("down", &["starting"]),
    ],
};
const PARTITION: Machine = Machine {
    name: "partition",
    states: &[
        ("in-sync", &["under-replicated", "leader-alone", "offline-with-elr"]),
        ("under-replicated", &["in-sync", "leader-alone", "offline-with-elr"]),
        ("leader-alone", &["in-sync", "under-replicated", "offline", "offline-with-elr"]),
        ("offline-with-elr", &["leader-alone", "offline"]),
        ("offline", &["leader-alone"]),
    ],
};
const CLASSIC_GROUP: Machine = Machine {
    name: "classic group",
    states: &[
        ("empty", &["rebalancing", MOVED]),
        ("rebalancing", &["empty", "stable", MOVED]),
        ("stable", &["empty", "rebalancing", MOVED]),
    ],
};
const CONSUMER_GROUP: Machine = Machine {
    name: "consumer group",
    states: &[
        ("empty", &["rebalancing", "stable", MOVED]),
        ("rebalancing", &["empty", "stable", MOVED]),
        ("stable", &["empty", "rebalancing", MOVED]),
    ],
};
const TRANSACTION: Machine = Machine {
    name: "transaction",
    states: &[
        ("empty", &["ongoing", "prepare-abort", MOVED]),
        ("ongoing", &["prepare-commit", "prepare-abort", MOVED]),
        ("prepare-commit", &["complete-commit", MOVED]),
        ("prepare-abort", &["complete-abort", MOVED]),
        ("complete-commit", &["empty", "ongoing", "prepare-abort", MOVED]),
        ("complete-abort", &["empty", "ongoing", "prepare-abort", MOVED]),
    ],
};

/// Lists everything that coverage counts, area by area.
pub fn points() -> Vec<Point> {
    let mut points = Vec::new();
    for Machine { name: area, states } in
        [QUORUM, BROKER, PARTITION, CLASSIC_GROUP, CONSUMER_GROUP, TRANSACTION]
    {
        for (state, successors) in states {
            points.push(Point { area, from: None, to: state });
            points.extend(successors.iter().map(|to| Point { area, from: Some(state), to }));
        }
    }
    points.extend(TraceEvent::KINDS.iter().map(|to| Point { area: EVENT, from: None, to }));
    points
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.from {
            Some(from) => write!(f, "{from} -> {}", self.to),
            None => f.write_str(self.to),
        }
    }
}

/// One instance of a state machine.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Instance {
    Host(HostId),
    Partition(TopicIdPartition),
    Named(String),
}

/// Follows the state machines of one run.
#[derive(Clone, Default)]
pub struct Coverage {
    now: Time,
    states: SortedMap<(&'static str, Instance), &'static str>,
    reached: SortedMap<Point, Time>,
    metadata_offset: Offset,
    /// The newest leader epoch of each coordinator.
    coordinators: SortedMap<TopicIdPartition, LeaderEpoch>,
    /// The last epoch in which each voter led the quorum.
    led: SortedMap<HostId, LeaderEpoch>,
}

impl Coverage {
    /// Follows a step. `broker` is the node that took it, if it is a broker or controller.
    pub fn step(&mut self, step: &StepFacts<'_>, broker: Option<&dyn BrokerView>) {
        self.now = step.at;
        let mut traced = false;
        for effect in step.effects {
            if let Effect::Trace(event) = effect {
                self.trace(step.host, event);
                traced = true;
            }
        }

        let Some(broker) = broker else { return };
        if broker.quorum_changed() {
            self.quorum(step.host, broker);
        }
        // A replica traces each change of its role or ISR, so other steps need no look at the partitions.
        if traced && broker.metadata().offset > self.metadata_offset {
            self.metadata_offset = broker.metadata().offset;
            broker
                .partitions(&mut |p| self.enter(&PARTITION, Instance::Partition(p.id), partition_state(&p)));
        }
        for tp in broker.changed_coordinators() {
            self.coordinator(broker, *tp);
        }
    }

    /// Notes the end of a broker's process.
    pub fn broker_down(&mut self, at: Time, host: HostId) {
        self.now = at;
        self.enter(&QUORUM, Instance::Host(host), "down");
        self.enter(&BROKER, Instance::Host(host), "down");
    }

    /// Returns the points that were reached.
    pub fn finish(&self) -> Reached {
        let points = points().into_iter().enumerate();
        points.filter_map(|(index, point)| Some((index, *self.reached.get(&point)?))).collect()
    }

    fn trace(&mut self, host: HostId, event: &TraceEvent) {
        self.reach(EVENT, None, event.kind());
        let state = match event {
            TraceEvent::BrokerStarted => "starting",
            TraceEvent::BrokerUnfenced => "active",
            TraceEvent::BrokerFenced => "fenced",
            TraceEvent::ShutdownStarted => "stopping",
            _ => return,
        };
        self.enter(&BROKER, Instance::Host(host), state);
    }

    fn quorum(&mut self, host: HostId, broker: &dyn BrokerView) {
        let quorum = broker.quorum();
        self.led.extend(quorum.is_leader.then_some((host, quorum.epoch)));
        let state = match (quorum.leader, quorum.voted_for) {
            _ if quorum.is_leader => "leader",
            _ if self.led.get(&host) == Some(&quorum.epoch) => "resigned",
            (Some(_), _) => "follower",
            (None, Some(candidate)) if candidate == broker.node_id() => "candidate",
            (None, Some(_)) => "voted",
            (None, None) => "unattached",
        };
        self.enter(&QUORUM, Instance::Host(host), state);
    }

    fn coordinator(&mut self, broker: &dyn BrokerView, tp: TopicIdPartition) {
        let Some(view) = broker.coordinator(tp) else { return };
        let newest = self.coordinators.entry(tp).or_insert(view.leader_epoch);
        if view.leader_epoch < *newest {
            return;
        }
        let moved = std::mem::replace(newest, view.leader_epoch) < view.leader_epoch;
        broker.coordinator_entries(tp, &mut |entry| {
            let Some((machine, name, state)) = entry_state(entry) else { return };
            let instance = Instance::Named(name.to_owned());
            if moved {
                let before = self.states.remove(&(machine.name, instance.clone()));
                self.reach(machine.name, before, MOVED);
            }
            self.enter(machine, instance, state);
        });
    }

    fn enter(&mut self, machine: &Machine, instance: Instance, state: &'static str) {
        let before = self.states.insert((machine.name, instance), state);
        if before != Some(state) {
            self.reach(machine.name, None, state);
            self.reach(machine.name, before, state);
        }
    }

    fn reach(&mut self, area: &'static str, from: Option<&'static str>, to: &'static str) {
        self.reached.entry(Point { area, from, to }).or_insert(self.now);
    }
}

fn partition_state(partition: &PartitionView<'_>) -> &'static str {
    match (partition.leader, partition.isr.len()) {
        (NodeId::NONE, _) if partition.elr.is_empty() => "offline",
        (NodeId::NONE, _) => "offline-with-elr",
        (_, in_sync) if in_sync == partition.replicas.len() => "in-sync",
        (_, 1) => "leader-alone",
        _ => "under-replicated",
    }
}

/// Returns the machine, name and state of a group or transactional id.
fn entry_state(entry: CoordinatorEntry<'_>) -> Option<(&'static Machine, &str, &'static str)> {
    match entry {
        CoordinatorEntry::Group { group, classic, members, rebalancing, .. } => {
            let state = match (rebalancing, members) {
                (true, _) => "rebalancing",
                (false, 0) => "empty",
                (false, _) => "stable",
            };
            Some((if classic { &CLASSIC_GROUP } else { &CONSUMER_GROUP }, group, state))
        }
        CoordinatorEntry::Transaction { transactional_id, state, .. } => {
            let state = match state {
                TransactionState::Empty => "empty",
                TransactionState::Ongoing => "ongoing",
                TransactionState::PrepareCommit => "prepare-commit",
                TransactionState::PrepareAbort => "prepare-abort",
                TransactionState::CompleteCommit => "complete-commit",
                TransactionState::CompleteAbort => "complete-abort",
                // These are never written to the log.
                TransactionState::Dead | TransactionState::PrepareEpochFence => return None,
            };
            Some((&TRANSACTION, transactional_id, state))
        }
        _ => None,
    }
}
