//! Runs stages on several parts at once, and judges the sum of their figures.
//!
//! All parts start on one order, and report after each interval. The conductor adds each part's nth report to one
//! meter, so it decides as a single session would. It reads no clock: its time is the number of intervals. A slow
//! network therefore delays its decisions, but does not change the figures.

#[cfg(test)]
mod tests;

use trial_bench::load::{Load, Properties};
use trial_bench::question::{self, BenchAnswer, BenchQuestion};
use trial_bench::session::ending::{self, Readers};
use trial_bench::session::warm_up::{Assignment, JOIN_MAX, Join, WarmUp};
use trial_bench::session::{
    BenchStage, End, PartState, Phase, ProgressListener, STOP_TIMEOUT, SessionError, StageRunner, Timing,
    check_silence, judge, meter_of, offered,
};
use trial_meter::{LoadStatus, Meter};
use trial_node::{Span, Time};
use trial_reports::{BenchInterval, BenchRun, PartUse, RunState, Throttled};

use super::orders::{Order, PartReport};

/// The most times that one stage is repeated because a part was lost.
const REPEATS_MAX: u32 = 3;
/// The time between two looks at the consumers while no producer runs.
const LOOK_INTERVAL: Span = Span::from_millis(100);

/// A leader's way to its parts, which are counted from 0.
pub trait Parts {
    /// The number of parts.
    fn count(&self) -> usize;
    /// Sends an order to all parts.
    fn order(&mut self, order: &Order);
    /// Waits for a part's next report; `None` if the part is lost.
    fn report(&mut self, part: usize) -> Option<PartReport>;
    /// Waits until each lost part has a successor. Returns false if one does not come.
    fn replace_lost(&mut self, progress: &dyn ProgressListener) -> bool;
}

/// Leads the parts of a load. They stop on drop.
pub struct Conductor<'a> {
    parts: &'a mut dyn Parts,
    loads: &'a [Load],
    timing: Timing,
    meter: Meter,
    /// The latest state of each part.
    states: Vec<PartState>,
    /// Config overrides of the running consumers, if any are running.
    consuming: Option<Properties>,
    join: Join,
}

/// The figures of a stage that the meter does not keep.
#[derive(Default)]
struct Tally {
    elapsed: Span,
    series: Vec<Vec<BenchInterval>>,
    status: Vec<LoadStatus>,
    parts: Vec<PartUse>,
    cpu_ns: u64,
}

impl<'a> Conductor<'a> {
    /// Takes over parts that run `loads` as [`LoadPart::Dealt`](trial_bench::session::LoadPart::Dealt).
    pub fn new(parts: &'a mut dyn Parts, loads: &'a [Load], timing: Timing) -> Conductor<'a> {
        let states = (0..parts.count()).map(|_| PartState::default()).collect();
        Conductor { parts, loads, timing, meter: meter_of(loads), states, consuming: None, join: Join::Over }
    }

    /// Has the parts run the stages needed to answer `question`.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn ask(
        &mut self,
        question: &BenchQuestion,
        reuse: bool,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchAnswer, SessionError> {
        question::ask(self, question, reuse, progress)
    }

    /// Gives an order, and waits for all answers. It does so even after an error, since a late answer would be taken
    /// for that of the next order.
    fn carry_out(&mut self, order: &Order) -> Result<(), SessionError> {
        self.parts.order(order);
        let mut outcome = Ok(());
        for part in 0..self.parts.count() {
            outcome = outcome.and(self.await_answer(part));
        }
        outcome
    }

    /// Like [`Conductor::carry_out`], between measurements. A lost part is then left to the next stage.
    fn carry_out_idle(&mut self, order: &Order) -> Result<(), SessionError> {
        match self.carry_out(order) {
            Err(SessionError::PartLost(_)) => Ok(()),
            outcome => outcome,
        }
    }

    fn await_answer(&mut self, part: usize) -> Result<(), SessionError> {
        loop {
            if let PartReport::Done(state) = self.report(part)? {
                self.note_state(part, state);
                return Ok(());
            }
        }
    }

    fn report(&mut self, part: usize) -> Result<PartReport, SessionError> {
        match self.parts.report(part) {
            None => Err(SessionError::PartLost(part)),
            Some(PartReport::Failed(why)) => Err(SessionError::PartFailed { part, why }),
            Some(report) => Ok(report),
        }
    }

    fn note_state(&mut self, part: usize, state: PartState) {
        self.meter.absorb_offsets(&state.offsets);
        self.states[part] = state;
    }

    fn is_assigned(&self) -> bool {
        let mut all = Assignment::default();
        for state in &self.states {
            all.add(&state.assignment);
        }
        all.covers(self.loads)
    }

    fn has_read_all(&self) -> bool {
        self.consuming.is_none()
            || (0..self.loads.len()).flat_map(|load| self.meter.lags(load)).all(|lag| lag == 0)
    }

    fn wait_until(
        &mut self,
        is_done: fn(&Self) -> bool,
        most: Span,
        progress: &dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let mut waited = Span::ZERO;
        while !is_done(self) && waited < most && !progress.is_interrupted() {
            self.carry_out_idle(&Order::Wait(LOOK_INTERVAL))?;
            waited += LOOK_INTERVAL;
        }
        Ok(())
    }

    fn begin(&mut self, stage: &BenchStage) -> Result<(), SessionError> {
        let wanted = stage.consumes.then(|| stage.consumer.clone());
        if self.consuming != wanted {
            let joins = stage.consumes && self.loads.iter().any(|load| !load.groups.is_empty());
            self.join = if joins { Join::Assigning } else { Join::Over };
            self.consuming = wanted;
        }

        self.carry_out(&Order::Prepare(stage.clone()))?;
        self.parts.order(&Order::Start);
        self.meter.begin_stage(Time::ZERO);
        Ok(())
    }

    /// Starts the clients, warms up and measures.
    fn observe(
        &mut self,
        stage: &BenchStage,
        warmup_max: Span,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.begin(stage)?;
        let mut tally = Tally { series: vec![Vec::new(); self.loads.len()], ..Tally::default() };
        let mut warm_up = WarmUp::new(warmup_max, self.timing.interval);
        while !warm_up.is_over() && !progress.is_interrupted() {
            self.interval(stage, Phase::WarmUp, &mut tally, progress)?;
            warm_up.follow(tally.elapsed, &tally.series, self.loads, stage.consumes);
            self.join = warm_up.outlast(self.join, stage, &tally.series, &|| self.is_assigned());
        }

        let warmup = tally.elapsed;
        let mut measured = Span::ZERO;
        tally.parts.clear();
        tally.cpu_ns = 0;
        self.meter.begin();
        while !end.has_come(measured, &tally.series, &stage.paces)
            && !end.comes_early(&tally.series)
            && !progress.is_interrupted()
        {
            let left = end.left(measured);
            match self.interval(stage, Phase::Measured { left }, &mut tally, progress) {
                // The signal that interrupts the leader often ends the parts too.
                Err(SessionError::PartLost(_)) if progress.is_interrupted() => break,
                outcome => outcome?,
            }
            measured += self.timing.interval;
        }

        let mut loads = self.meter.end(&tally.status);
        let offered = (self.loads, &stage.paces[..], &stage.producer);
        let state = judge(&mut loads, tally.series, offered, (end, measured), warm_up.is_steady());
        Ok(BenchRun {
            state: if progress.is_interrupted() { RunState::Interrupted } else { state },
            warmup_ns: warmup.0,
            measured_ns: measured.0,
            loads,
            client_cpu_ns: Some(tally.cpu_ns),
            throttled: self.states.iter().filter_map(|state| state.throttled).reduce(Throttled::longest),
            parts: tally.parts,
            ..unmeasured(stage)
        })
    }

    /// Adds up the next interval of all parts. It counts nothing unless all have reported.
    fn interval(
        &mut self,
        stage: &BenchStage,
        phase: Phase,
        tally: &mut Tally,
        progress: &mut dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let mut ticks = Vec::new();
        for part in 0..self.parts.count() {
            let PartReport::Tick(tick) = self.report(part)? else { return Err(SessionError::PartLost(part)) };
            ticks.push(tick);
        }

        let cpu_ns: u64 = ticks.iter().map(|tick| tick.used.running_ns).sum();
        tally.cpu_ns += cpu_ns;
        tally.parts.resize(ticks.len(), PartUse::default());
        tally.status = vec![LoadStatus::default(); self.loads.len()];
        for (part, tick) in ticks.into_iter().enumerate() {
            let used = &mut tally.parts[part];
            used.busy_ns += tick.used.running_ns + tick.used.waiting_ns;
            used.backlog = 0;
            for (status, load) in tally.status.iter_mut().zip(&tick.loads) {
                status.backlog += load.backlog;
                used.backlog += load.backlog;
                used.acked_records += load.acked_records;
            }
            self.meter.absorb(&tick.loads);
            self.note_state(part, tick.state);
        }

        for (load, (status, pace)) in tally.status.iter_mut().zip(&stage.paces).enumerate() {
            status.offered_per_1000_s = offered(pace, Span::from_secs(1_000));
            // Unread records are not lag if the stage has no consumers.
            status.lags =
                if stage.consumes { self.meter.lags(load) } else { vec![0; self.loads[load].groups.len()] };
        }

        let from = Time::ZERO + tally.elapsed;
        tally.elapsed += self.timing.interval;
        let latest = self.meter.interval((from, from + self.timing.interval), &tally.status);
        progress.interval(stage, phase, &latest);
        for (series, interval) in tally.series.iter_mut().zip(latest) {
            let client_cpu_permille = Some(cpu_ns * 1_000 / interval.length_ns);
            series.push(BenchInterval { measured: phase != Phase::WarmUp, client_cpu_permille, ..interval });
        }
        check_silence(
            tally.elapsed,
            (self.loads, stage),
            &tally.series,
            self.states.iter().find_map(|state| state.last_error.as_deref()),
        )
    }

    /// Stops the producers, lets the consumers catch up, and completes the `run` with that.
    fn end_stage(
        &mut self,
        stage: &BenchStage,
        run: &mut BenchRun,
        progress: &dyn ProgressListener,
    ) -> Result<(), SessionError> {
        self.carry_out_idle(&Order::Stop)?;
        if stage.consumes {
            self.rest(ending::blind_patience(run), progress)?;
        }
        self.wait_until(Self::has_read_all, STOP_TIMEOUT, progress)?;

        // The records that a lost part has left unread are not the cluster's fault.
        let readers = match self.carry_out(&Order::Conclude) {
            Ok(()) if stage.consumes && !progress.is_interrupted() => Readers::Own,
            Ok(()) | Err(SessionError::PartLost(_)) => Readers::NotAwaited,
            Err(error) => return Err(error),
        };

        self.meter.begin();
        for state in &mut self.states {
            self.meter.absorb(&std::mem::take(&mut state.ending));
        }
        let status = |load| LoadStatus { lags: self.meter.lags(load), ..LoadStatus::default() };
        let status = Vec::from_iter((0..self.loads.len()).map(status));
        ending::complete(run, &self.meter.end(&status), readers);
        Ok(())
    }

    /// Prepares to repeat a stage. Returns false if a lost part has no successor.
    fn regroup(&mut self, stage: &BenchStage, progress: &dyn ProgressListener) -> Result<bool, SessionError> {
        self.carry_out_idle(&Order::Stop)?;
        if !self.parts.replace_lost(progress) {
            return Ok(false);
        }

        // The groups wait for the lost members until their sessions expire, which is not the cluster's fault.
        self.carry_out_idle(&Order::Prepare(stage.clone()))?;
        self.wait_until(|it| it.consuming.is_none() || it.is_assigned(), JOIN_MAX, progress)?;
        self.wait_until(Self::has_read_all, JOIN_MAX, progress)?;
        Ok(true)
    }
}

impl StageRunner for Conductor<'_> {
    fn loads(&self) -> &[Load] {
        self.loads
    }

    fn timing(&self) -> Timing {
        self.timing
    }

    fn run_stage(
        &mut self,
        stage: &BenchStage,
        warmup_max: Span,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        // A second try at building or reading a backlog would meet one of another size.
        let mut repeats =
            if stage.consumes && matches!(end, End::After(_) | End::AtLeast(_)) { REPEATS_MAX } else { 0 };
        let mut run = loop {
            match self.observe(stage, warmup_max, end, progress) {
                Err(SessionError::PartLost(_)) if repeats > 0 && self.regroup(stage, progress)? => {
                    repeats -= 1
                }
                Err(SessionError::PartLost(_)) if progress.is_interrupted() => break unmeasured(stage),
                outcome => break outcome?,
            }
        };

        if !progress.is_interrupted() {
            self.end_stage(stage, &mut run, progress)?;
        }
        if progress.is_interrupted() {
            run.state = RunState::Interrupted;
        }
        Ok(run)
    }

    fn rest(&mut self, length: Span, progress: &dyn ProgressListener) -> Result<(), SessionError> {
        self.wait_until(|_| false, length, progress)
    }

    fn await_assignment(&mut self, progress: &dyn ProgressListener) -> Result<(), SessionError> {
        self.wait_until(Self::is_assigned, JOIN_MAX, progress)
    }
}

impl Drop for Conductor<'_> {
    /// Waits for the parts, because a group can only be deleted once its members have left.
    fn drop(&mut self) {
        self.carry_out(&Order::End).ok();
    }
}

/// A run that was interrupted before it had any figures.
fn unmeasured(stage: &BenchStage) -> BenchRun {
    BenchRun { name: stage.name.clone(), ..BenchRun::empty(RunState::Interrupted) }
}
