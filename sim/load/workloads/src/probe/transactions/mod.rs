//! A walk through the requests about producers and transactions.
//!
//! All lanes wake at the same moments and act for the same producer, so that its requests overtake each other.

mod idempotent;
mod listings;
mod partitions;
mod transactional;
mod unusual;

use trial_node::{Rng, Span, Time};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::walk::{Address, Ask, Move, Turn, Walk};
use idempotent::Idempotent;
use partitions::Sent;
use transactional::Transactional;

const LANES: usize = 3;
/// The lane that starts and stops producers.
const FIRST_LANE: usize = 0;
/// The number of producers with a transactional id.
const TRANSACTIONAL: usize = 3;
/// The time between bursts.
const PERIOD: Span = Span::from_millis(600);
/// After this many bursts the walk slows down, so that a long run costs little more.
const QUICK_BURSTS: u32 = 40;
const TIMEOUT: Span = Span::from_millis(1200);

/// A producer id and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Producer {
    id: i64,
    epoch: i16,
}

#[derive(Clone, Default)]
pub(super) struct TransactionWalk {
    transactional: Vec<Transactional>,
    idempotent: Idempotent,
    bursts: u32,
    next_burst: Time,
    /// The producer of this burst. Past the transactional ones it is the idempotent one.
    focus: usize,
    /// True if all lanes of this burst aim at one verification.
    is_racing: bool,
    lanes: [LaneState; LANES],
}

#[derive(Clone, Debug, Default)]
struct LaneState {
    /// The number of requests left in this burst.
    left: u64,
    has_paused: bool,
    /// True if the last answer was CONCURRENT_TRANSACTIONS.
    was_busy: bool,
    /// The producer that waits for the answer.
    asked: Option<(usize, Purpose)>,
}

/// What a producer needs to know to read an answer.
#[derive(Clone, Debug)]
enum Purpose {
    /// It teaches nothing.
    Ignore,
    /// A request to the coordinator, with the producer that it named.
    Call(Option<Producer>),
    Write(Vec<Sent>),
    /// DescribeProducers of one partition.
    CatchUp(i32),
}

impl Walk for TransactionWalk {
    fn lanes(&self) -> usize {
        LANES
    }

    fn next(&mut self, turn: &mut Turn<'_>) -> Move {
        if turn.ending {
            return self.finish(turn);
        }
        if self.next_burst <= turn.now.mono {
            self.begin_burst(turn);
        }

        let lane = &mut self.lanes[turn.lane];
        if lane.left == 0 {
            return Move::Wait(self.next_burst.since(turn.now.mono));
        }
        if std::mem::take(&mut lane.was_busy) {
            return Move::Wait(Span::from_millis(turn.rng.between(1, 60)));
        }
        // Pauses of all sizes make the lanes meet at different stages of a request, whatever the latency.
        lane.has_paused = !lane.has_paused && turn.rng.chance(1, 2);
        if lane.has_paused {
            return Move::Wait(Span::from_nanos(100_000 << turn.rng.below(10)));
        }
        lane.left -= 1;

        let (ask, purpose) = self.choose(turn);
        self.lanes[turn.lane].asked = Some((self.focus, purpose));
        Move::Ask(ask)
    }

    fn answered(&mut self, turn: &mut Turn<'_>, answer: Option<&ResponseKind>) {
        let (Some((who, purpose)), Some(answer)) = (self.lanes[turn.lane].asked.take(), answer) else {
            return;
        };
        match self.transactional.get_mut(who) {
            Some(producer) => {
                let error = producer.answered(&purpose, answer);
                self.lanes[turn.lane].was_busy = error == Some(ErrorCode::ConcurrentTransactions);
            }
            None if who == TRANSACTIONAL => self.idempotent.answered(&purpose, answer),
            None => {}
        }
    }
}

impl TransactionWalk {
    fn begin_burst(&mut self, turn: &mut Turn<'_>) {
        while self.transactional.len() < TRANSACTIONAL {
            self.transactional.push(Transactional::new(self.transactional.len(), turn));
        }
        if let Some(last) = self.transactional.get_mut(self.focus) {
            last.maybe_fall_silent(turn);
        }

        let is_awake = |who: &usize| self.transactional.get(*who).is_none_or(|it| it.is_awake(turn.now.mono));
        let awake: Vec<usize> = (0..=TRANSACTIONAL).filter(is_awake).collect();
        self.focus = *turn.rng.pick(&awake);
        self.bursts += 1;
        self.next_burst = turn.now.mono + PERIOD.times(if self.bursts > QUICK_BURSTS { 10 } else { 1 });

        self.is_racing = turn.rng.chance(1, 6);
        let lanes = if self.is_racing { LANES as u64 } else { *turn.rng.pick(&[1, 1, 2, 3]) };
        for (number, lane) in (0..).zip(&mut self.lanes) {
            lane.left = if number < lanes { turn.rng.between(4, 4 + 12 / lanes) } else { 0 };
        }
    }

    fn choose(&mut self, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        if let Some(producer) = self.transactional.get_mut(self.focus).filter(|_| self.is_racing) {
            return producer.race(turn);
        }
        match turn.rng.below(100) {
            0..5 => (listings::draw(&self.transactional, turn), Purpose::Ignore),
            5..8 => (unusual::batched(&self.transactional, turn), Purpose::Ignore),
            8..14 if turn.lane == FIRST_LANE => (unusual::init_at_limits(turn), Purpose::Ignore),
            _ => match self.transactional.get_mut(self.focus) {
                Some(producer) => producer.draw(turn),
                None => self.idempotent.draw(turn),
            },
        }
    }

    /// Tries once to abort each producer's transaction. What that misses times out.
    fn finish(&mut self, turn: &mut Turn<'_>) -> Move {
        let last = (turn.lane == FIRST_LANE).then(|| self.transactional.pop()).flatten();
        last.map_or(Move::Done, |producer| Move::Ask(producer.init(None, turn).0))
    }
}

fn ask(to: Address, version: i16, body: impl Into<RequestKind>) -> Ask {
    Ask { to, version, body: Box::new(body.into()), timeout: TIMEOUT }
}

/// Draws a version up to `latest`, and that one half of the time.
fn version(rng: &mut Rng, lowest: i16, latest: i16) -> i16 {
    if rng.chance(1, 2) { latest } else { rng.between(lowest as u64, latest as u64) as i16 }
}

/// Sends one request in twenty to whichever broker is at hand.
fn mostly(to: Address, rng: &mut Rng) -> Address {
    if rng.chance(1, 20) { Address::Any } else { to }
}
