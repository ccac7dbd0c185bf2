//! Measures a number of records from the first moment to the last, as Kafka's own tools do.
//!
//! If the load has consumers, the last moment is that of their last read. Otherwise it is the last acknowledgement.

use trial_meter::Guarded;
use trial_node::{Span, Time};
use trial_reports::{BenchInterval, BenchRun, RunState};
use trial_runner::Member;
use trial_workloads::Pace;
use trial_world::Engine;

use super::{
    BenchSession, BenchStage, Phase, ProgressListener, STOP_TIMEOUT, SessionError, StageRunner, as_suffix,
    check_silence,
};
use crate::question::Count;

/// The count is looked at this often, which is the error of the measured time.
const STEP: Span = Span::from_millis(2);
/// A paced run keeps up if it ends at most this much after its schedule, and one part in [`LATE_PART`] more.
const LATE: Span = Span::from_millis(500);
const LATE_PART: u64 = 20;
/// The consumers of a run that was cut short keep up if they have read all but one part in this many.
const UNREAD_PART: u64 = 10;

/// The records that are done, those of them that consumers have yet to read, and the time at which either last changed.
#[derive(Clone, Copy)]
struct Done {
    records: u64,
    unread: u64,
    at: Time,
}

impl Done {
    fn has_all(self, count: Count) -> bool {
        count.records.is_some_and(|all| self.records >= all)
    }
}

impl<E: Engine<Member>> BenchSession<E> {
    pub(super) fn count(
        &mut self,
        stage: &BenchStage,
        count: Count,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        // A group's first join would count as the latency of its records.
        if !count.reads && stage.consumes && self.loads.iter().any(|load| !load.groups.is_empty()) {
            self.consume(stage)?;
            self.await_assignment(progress)?;
        }
        self.begin(stage)?;
        if let Some((world, most)) = self.engine.as_world().zip(count.most) {
            world.postpone_stalls();
            world.sample_stalls(most);
        }

        let begun = self.engine.now();
        self.meter.begin_stage(begun);
        let start = self.begin_measurement(progress);
        let mut series: Vec<Vec<BenchInterval>> = vec![Vec::new(); self.loads.len()];
        let mut done = Done { records: 0, unread: 0, at: begun };
        while !self.is_counted(count, begun, done) && !progress.is_interrupted() {
            let from = self.engine.now();
            let cpu_before = progress.cpu_ns();
            while self.engine.now() < from + self.timing.interval && !self.is_counted(count, begun, done) {
                done = self.step(stage, count, done)?;
            }
            self.check_clients(progress)?;

            let now = self.engine.now();
            let status = self.status(stage);
            let latest = self.meter.interval((from, now), &status);
            let left = time_left(count, now.since(begun), done.records);
            progress.close_interval(stage, Phase::Measured { left }, cpu_before, latest, &mut series);
            if !count.reads {
                check_silence(
                    now.since(begun),
                    (&self.loads, stage),
                    &series,
                    self.meter.client_errors().last(),
                )?;
            }
        }

        let mut run = self.end_measurement(stage, &start, progress);
        // The wait for records that never came is no part of the reading.
        if self.has_given_up(count, done) {
            run.measured_ns = done.at.since(begun).0;
        }

        let last_error = self.meter.client_errors().last();
        if progress.is_interrupted() {
            run.state = RunState::Interrupted;
        } else if count.reads && done.records == 0 {
            return Err(SessionError::NothingRead {
                waited: self.engine.now().since(begun),
                last_error: as_suffix(last_error),
            });
        } else if !count.reads && series.iter().flatten().all(|interval| interval.acked_records == 0) {
            return Err(self.silence(self.engine.now().since(begun)));
        } else if self.excess.ends_stage()
            || is_late(&stage.paces, Span(run.measured_ns), done.records)
            || done.unread > done.records / UNREAD_PART
        {
            run.state = RunState::Overloaded;
        }

        for (load, series) in run.loads.iter_mut().zip(series) {
            load.series = series;
        }
        self.end_stage(stage, &mut run, progress)?;
        Ok(run)
    }

    fn step(&mut self, stage: &BenchStage, count: Count, before: Done) -> Result<Done, SessionError> {
        let mut guarded = Guarded { meter: &mut self.meter, excess: &mut self.excess, is_warming_up: false };
        self.engine.run_until(self.engine.now() + STEP, &mut guarded)?;

        let records = if count.reads { self.meter.read_records() } else { self.meter.settled_records() };
        let unread = if stage.consumes { self.meter.unread_records() } else { 0 };
        let has_changed = (records, unread) != (before.records, before.unread);
        Ok(if has_changed { Done { records, unread, at: self.engine.now() } } else { before })
    }

    fn is_counted(&self, count: Count, begun: Time, done: Done) -> bool {
        let is_over = if done.has_all(count) {
            done.unread == 0
        } else {
            count.most.is_some_and(|most| self.engine.now().since(begun) >= most)
        };
        is_over || self.has_given_up(count, done) || self.excess.ends_stage()
    }

    /// Returns true if consumers have waited too long for their next record.
    fn has_given_up(&self, count: Count, done: Done) -> bool {
        let waited = self.engine.now().since(done.at);
        if count.reads { waited >= count.patience } else { done.has_all(count) && waited >= STOP_TIMEOUT }
    }
}

/// Estimates the time for the remaining records, from the pace so far.
fn time_left(count: Count, elapsed: Span, done: u64) -> Span {
    let remaining = count.records.unwrap_or(0).saturating_sub(done);
    let left_ns = (elapsed.0 as f64 * remaining as f64 / done.max(1) as f64) as u64;
    Span(count.most.map_or(left_ns, |most| left_ns.min(most.0.saturating_sub(elapsed.0))))
}

fn is_late(paces: &[Pace], measured: Span, done: u64) -> bool {
    let in_time = Span(measured.0.saturating_sub(LATE.0 + measured.0 / LATE_PART));
    matches!(paces, [Pace::Steady(rate)] if rate.records_in(in_time) > done)
}
