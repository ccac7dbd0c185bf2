//! A walk through the requests about groups and their offsets.
//!
//! The walk is a series of scenes. Each has one group and a cast of members that mostly behave, so that the group gets
//! through rebalances, migrations and restarts. In between they lie about who they are, fall silent or leave. One lane is
//! an operator and a transactional producer.

mod classic;
mod consumer;
mod limits;
mod offsets;
mod operator;
mod scene;

use trial_node::{Rng, Span};
use trial_sorted::SortedMap;
use trial_wire::{RequestKind, ResponseKind, StrBytes};

use super::walk::{Address, Ask, Move, Turn, Walk};
use operator::Operator;
use scene::{Scene, Ticket};

const LANES: usize = 4;
const OPERATOR_LANE: usize = 0;
/// Longer than the shortest commit timeouts, so that their errors arrive.
const PATIENCE: Span = Span::from_millis(2_500);

#[derive(Clone, Default)]
pub(super) struct GroupWalk {
    scene: Option<Scene>,
    operator: Operator,
    /// The member for which each lane has asked.
    asking: SortedMap<usize, Ticket>,
    /// The lanes that have paused since their last request.
    rested: [bool; LANES],
}

impl Walk for GroupWalk {
    fn lanes(&self) -> usize {
        LANES
    }

    fn next(&mut self, turn: &mut Turn<'_>) -> Move {
        if turn.ending {
            let last = (turn.lane == OPERATOR_LANE).then(|| self.operator.finish(turn)).flatten();
            return last.map_or(Move::Done, Move::Ask);
        }

        let scene = match &mut self.scene {
            Some(scene) if turn.now.mono < scene.ends => scene,
            over => {
                let next = Scene::draw(turn, over.as_ref());
                over.insert(next)
            }
        };
        let pause = Move::Wait(Span::from_millis(turn.rng.between(1, scene.pause_ms_max)));
        if !std::mem::replace(&mut self.rested[turn.lane], true) {
            return pause;
        }

        let ask = if turn.lane == OPERATOR_LANE {
            self.operator.next(turn, scene)
        } else {
            let Some((ticket, ask)) = scene.next(turn) else { return pause };
            self.asking.insert(turn.lane, ticket);
            ask
        };
        self.rested[turn.lane] = false;
        Move::Ask(ask)
    }

    fn answered(&mut self, turn: &mut Turn<'_>, answer: Option<&ResponseKind>) {
        if turn.lane == OPERATOR_LANE {
            self.operator.answered(answer);
        } else if let Some((scene, ticket)) = self.scene.as_mut().zip(self.asking.remove(&turn.lane)) {
            scene.answered(turn, ticket, answer);
        }
    }
}

/// Addresses a request to a group's coordinator.
fn ask(group: &StrBytes, version: i16, body: impl Into<RequestKind>) -> Ask {
    Ask {
        to: Address::GroupCoordinator(group.clone()),
        version,
        body: Box::new(body.into()),
        timeout: PATIENCE,
    }
}

/// Draws a version. The newest is the most likely.
fn version(rng: &mut Rng, oldest: i16, newest: i16) -> i16 {
    if rng.chance(1, 3) { newest } else { number(rng, oldest.into(), newest.into()) as i16 }
}

fn number(rng: &mut Rng, low: i32, high: i32) -> i32 {
    low + rng.below((high - low + 1) as u64) as i32
}

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

fn any_text(rng: &mut Rng, texts: &[&'static str]) -> StrBytes {
    text(rng.pick::<&'static str>(texts))
}
