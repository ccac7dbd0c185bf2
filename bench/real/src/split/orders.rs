//! The messages between a part of a split load and its leader, and the loop in which the part obeys.

use serde::{Deserialize, Serialize};
use trial_bench::session::{BenchStage, PartState, SessionError, StageRunner};
use trial_node::Span;
use trial_reports::LoadResult;
use trial_world::Platform;

use crate::cluster::Session;

/// The time between looks for an order while no producer runs. Parts start within about this time of each other.
const IDLE_STEP: Span = Span::from_millis(2);

/// A leader's order. A part answers each but [`Order::Start`] with one [`PartReport::Done`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Order {
    /// Start the stage's consumers.
    Prepare(BenchStage),
    /// Start its producers, and send a [`PartReport::Tick`] after each interval.
    Start,
    /// Stop the producers.
    Stop,
    /// Only answer, after this time.
    Wait(Span),
    /// Report what has happened since [`Order::Stop`].
    Conclude,
    /// Stop all clients, for good.
    End,
}

/// A part's message to its leader.
#[derive(Debug, Serialize, Deserialize)]
pub enum PartReport {
    /// The order was carried out.
    Done(PartState),
    /// An interval has ended.
    Tick(Tick),
    /// The part has stopped its clients because of this error.
    Failed(String),
}

/// A part's figures of one interval.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Tick {
    pub(super) loads: Vec<LoadResult>,
    pub(super) used: ThreadTime,
    pub(super) state: PartState,
}

/// The time that a thread has needed a core, in ns.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct ThreadTime {
    /// The time for which it had one.
    pub running_ns: u64,
    /// The time for which it waited for one.
    pub waiting_ns: u64,
}

/// A part's way to its leader.
pub(super) trait Leader {
    /// Takes the next order, without waiting. Once the leader is gone, that is [`Order::End`].
    fn take_order(&mut self) -> Option<Order>;
    /// Sends a report, without waiting.
    fn report(&mut self, report: PartReport);
    /// Returns the time that the calling thread has used since the last call.
    fn take_thread_time(&mut self) -> ThreadTime;
}

/// Carries out orders until [`Order::End`], and leaves the answer to that one to the caller.
pub(super) fn follow(session: &mut Session, leader: &mut dyn Leader) -> Result<(), SessionError> {
    session.heed_pushback();
    let followed = take_orders(session, leader);
    // A group can only be deleted once its members have left, so they stop after an error too.
    followed.and(session.end())
}

fn take_orders(session: &mut Session, leader: &mut dyn Leader) -> Result<(), SessionError> {
    let mut stage = BenchStage::default();
    let mut pending = None;
    loop {
        let Some(order) = pending.take().or_else(|| leader.take_order()) else {
            session.wait(IDLE_STEP)?;
            continue;
        };

        match order {
            Order::Prepare(next) => {
                stage = next;
                session.consume(&stage)?;
            }
            Order::Start => {
                pending = Some(produce_until_ordered(session, &stage, leader)?);
                continue;
            }
            Order::Stop => session.halt_producers()?,
            Order::Wait(length) => session.wait(length)?,
            Order::Conclude => {
                let ending = session.ending(&stage);
                leader.report(PartReport::Done(PartState { ending, ..session.state() }));
                continue;
            }
            Order::End => return Ok(()),
        }
        leader.report(PartReport::Done(session.state()));
    }
}

fn produce_until_ordered(
    session: &mut Session,
    stage: &BenchStage,
    leader: &mut dyn Leader,
) -> Result<Order, SessionError> {
    let mut tick_at = session.engine.now();
    session.start_producers(stage);
    leader.take_thread_time();

    loop {
        // A late tick must not delay the next, or the parts' intervals would drift apart.
        tick_at += session.timing().interval;
        let loads = session.tick(stage, tick_at)?;

        let tick = Tick { loads, used: leader.take_thread_time(), state: session.state() };
        leader.report(PartReport::Tick(tick));
        if let Some(order) = leader.take_order() {
            return Ok(order);
        }
    }
}
