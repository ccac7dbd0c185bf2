//! The rules for the metadata quorum and the controller.
//!
//! Both are judged one step at a time. The state before the step and the input give the state and the answer that are
//! due, and those are compared with what the node has done.

mod active;
mod calls;
mod quorum;

use std::fmt::Debug;

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{Effect, Input, NodeId};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

use crate::{Breaches, Contract, Moment, Step};
use active::ControllerWatch;
use calls::Calls;
use quorum::QuorumWatch;

#[derive(Clone, Default)]
pub(crate) struct ControllerRules {
    nodes: SortedMap<NodeId, Watched>,
    /// False if the input in hand cannot concern the quorum or the controller.
    is_relevant: bool,
}

#[derive(Clone, Default)]
struct Watched {
    calls: Calls,
    quorum: QuorumWatch,
    controller: ControllerWatch,
}

impl Contract for ControllerRules {
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input) {
        let node = self.nodes.entry(broker.node_id()).or_default();
        self.is_relevant = node.calls.arrive(input);
        if self.is_relevant {
            let served = node.calls.served(input);
            node.quorum.before(broker, input, served);
            node.controller.before(moment.now, broker, input, served);
        }
    }

    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches) {
        if step.moment.is_some() && !self.is_relevant {
            return;
        }
        // A node that halts may have stopped anywhere in the step.
        if matches!(step.effects.last(), Some(Effect::Halt(_))) {
            return;
        }

        let id = step.broker.node_id();
        let node = self.nodes.entry(id).or_default();
        let served_queued = node.calls.finish(step.effects);

        let mut breaches = Breaches::new();
        node.quorum.after(step, served_queued, &node.calls, &mut breaches);
        node.controller.after(step, served_queued, &node.calls, &mut breaches);
        out.extend(breaches.into_iter().map(|breach| format!("node {id} {breach}")));
    }

    fn down(&mut self, node: NodeId, _lost_power: bool) {
        self.nodes.remove(&node);
    }
}

fn require(holds: bool, otherwise: ErrorCode) -> Result<(), ErrorCode> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Describes a difference between what a node did and what was due.
fn differs<T: Debug + PartialEq + ?Sized>(what: &str, actual: &T, due: &T) -> Option<String> {
    (actual != due).then(|| format!("{what} is {actual:?}, but {due:?} was due"))
}
