//! One part of a split load, and the steps in which its leader drives it.

use serde::{Deserialize, Serialize};
use trial_meter::PartitionOffsets;
use trial_node::Time;
use trial_reports::{LoadResult, Throttled};
use trial_runner::Member;
use trial_workloads::{Pace, PaceStep, Rate};
use trial_world::Engine;

use super::warm_up::Assignment;
use super::{BenchSession, BenchStage, SessionError, Unattended};
use crate::load::Load;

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

/// The state of a part's clients.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PartState {
    /// The offsets that it has written and read.
    pub offsets: Vec<PartitionOffsets>,
    /// The partitions of its consumers.
    pub assignment: Assignment,
    /// The delays that quotas have caused.
    pub throttled: Option<Throttled>,
    /// The latest error of a client.
    pub last_error: Option<String>,
    /// The result of [`BenchSession::ending`], if the leader has asked for it.
    #[serde(default)]
    pub ending: Vec<LoadResult>,
}

impl<E: Engine<Member>> BenchSession<E> {
    /// Starts a stage's producers.
    pub fn start_producers(&mut self, stage: &BenchStage) {
        self.meter.begin_stage(self.engine.now());
        self.produce(stage);
    }

    /// Stops the producers, without waiting for the consumers to read their records.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn halt_producers(&mut self) -> Result<(), SessionError> {
        self.meter.begin();
        self.stop_producers()
    }

    /// Returns the figures of each load since its producers were told to stop, with the failures of the whole stage.
    pub fn ending(&mut self, stage: &BenchStage) -> Vec<LoadResult> {
        let status = self.status(stage);
        self.meter.end_stage(self.engine.now(), &status)
    }

    /// Measures the running stage until `end`, and returns the figures of each load.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn tick(&mut self, stage: &BenchStage, end: Time) -> Result<Vec<LoadResult>, SessionError> {
        self.meter.begin();
        self.engine.run_until(end, &mut self.meter)?;
        self.check_clients(&Unattended)?;

        self.meter.forget_unmatched_reads(end);
        let status = self.status(stage);
        Ok(self.meter.end(&status))
    }

    /// Returns the state of the clients.
    pub fn state(&self) -> PartState {
        PartState {
            offsets: self.meter.offsets(),
            assignment: self.assignment(),
            throttled: self.meter.throttled(),
            last_error: self.meter.client_errors().last().map(str::to_owned),
            ending: Vec::new(),
        }
    }
}
