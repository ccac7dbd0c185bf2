//! One part of a split load, and the messages between it and its leader.

use serde::{Deserialize, Serialize};
use trial_meter::PartitionOffsets;
use trial_node::Span;
use trial_remote_cluster::Remote;
use trial_reports::{LoadResult, Throttled};
use trial_runner::Member;
use trial_sockets::engine::Driver;
use trial_workloads::{Pace, PaceStep, Rate};
use trial_world::{Engine, Platform};

use super::warm_up::Assignment;
use super::{BenchSession, BenchStage, SessionError, Unattended};
use crate::load::Load;

/// The time between looks for an order while no producer runs. Parts start within about this time of each other.
const IDLE_STEP: Span = Span::from_millis(2);

/// The part of a load that one session runs. Indexes count from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields name one of several parts")]
pub enum LoadPart {
    /// All of it.
    Whole,
    /// A copy of every client, at a share of the rate. The parts know nothing of each other.
    Copied { index: u32, count: u32 },
    /// Some of the clients, which are dealt out in turn. Together, the parts are the load of one process.
    Dealt { index: u32, count: u32 },
}

impl LoadPart {
    /// The index of this copy of the clients, and the number of copies.
    pub(super) fn copy(self) -> (u32, u32) {
        if let LoadPart::Copied { index, count } = self { (index, count) } else { (0, 1) }
    }

    /// Returns true if this part runs a producer of the load that follows the `earlier` ones.
    pub(super) fn runs(self, earlier: &[Load], producer: u32) -> bool {
        let LoadPart::Dealt { index, count } = self else { return true };
        (earlier.iter().map(Load::all_producers).sum::<u32>() + producer) % count == index
    }

    /// The pace of one copy of the clients.
    pub(super) fn pace(self, whole: &Pace) -> Pace {
        let (_, copies) = self.copy();
        let slower = |rate: Rate| Rate { per: rate.per.times(copies.into()), ..rate };
        let step = |step: &PaceStep| PaceStep { from: slower(step.from), to: slower(step.to), ..*step };
        match whole {
            Pace::Unlimited => Pace::Unlimited,
            Pace::Steady(rate) => Pace::Steady(slower(*rate)),
            Pace::Stages(all) => Pace::Stages(all.iter().map(step).collect()),
            Pace::Cycle(all) => Pace::Cycle(all.iter().map(step).collect()),
        }
    }
}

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

/// The state of a part's clients.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PartState {
    pub(super) offsets: Vec<PartitionOffsets>,
    pub(super) assignment: Assignment,
    pub(super) throttled: Option<Throttled>,
    pub(super) last_error: Option<String>,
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
pub struct ThreadTime {
    /// The time for which it had one.
    pub running_ns: u64,
    /// The time for which it waited for one.
    pub waiting_ns: u64,
}

/// A part's way to its leader.
pub trait Leader {
    /// Takes the next order, without waiting. Once the leader is gone, that is [`Order::End`].
    fn take_order(&mut self) -> Option<Order>;
    /// Sends a report, without waiting.
    fn report(&mut self, report: PartReport);
    /// Returns the time that the calling thread has used since the last call.
    fn take_thread_time(&mut self) -> ThreadTime;
}

impl BenchSession<Driver<Member, Remote>> {
    /// Carries out orders until [`Order::End`], and leaves the answer to that one to the caller.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn follow(&mut self, leader: &mut dyn Leader) -> Result<(), SessionError> {
        self.meter.pushback = Some(Default::default());
        let followed = self.take_orders(leader);
        // A group can only be deleted once its members have left, so they stop after an error too.
        followed.and(self.end())
    }

    fn take_orders(&mut self, leader: &mut dyn Leader) -> Result<(), SessionError> {
        let mut stage = BenchStage::default();
        let mut pending = None;
        loop {
            let Some(order) = pending.take().or_else(|| leader.take_order()) else {
                self.wait(IDLE_STEP)?;
                continue;
            };

            match order {
                Order::Prepare(next) => {
                    stage = next;
                    self.consume(&stage)?;
                }
                Order::Start => {
                    pending = Some(self.produce_until_ordered(&stage, leader)?);
                    continue;
                }
                Order::Stop => {
                    let stopping = std::mem::take(&mut self.producers);
                    self.stop(&stopping)?;
                }
                Order::Wait(length) => self.wait(length)?,
                Order::End => return Ok(()),
            }
            leader.report(PartReport::Done(self.state()));
        }
    }

    fn produce_until_ordered(
        &mut self,
        stage: &BenchStage,
        leader: &mut dyn Leader,
    ) -> Result<Order, SessionError> {
        let mut tick_at = self.engine.now();
        self.meter.begin_stage(tick_at);
        self.produce(stage);
        leader.take_thread_time();

        loop {
            // A late tick must not delay the next, or the parts' intervals would drift apart.
            tick_at += self.timing.interval;
            self.meter.begin();
            self.engine.run_until(tick_at, &mut self.meter)?;
            self.check_clients(&Unattended)?;

            self.meter.forget_unmatched_reads(tick_at);
            let status = self.status(stage);
            let tick =
                Tick { loads: self.meter.end(&status), used: leader.take_thread_time(), state: self.state() };
            leader.report(PartReport::Tick(tick));
            if let Some(order) = leader.take_order() {
                return Ok(order);
            }
        }
    }

    fn state(&self) -> PartState {
        PartState {
            offsets: self.meter.offsets(),
            assignment: self.assignment(),
            throttled: self.meter.throttled(),
            last_error: self.meter.client_errors().last().map(str::to_owned),
        }
    }
}
