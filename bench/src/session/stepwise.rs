//! Drives a simulated session step by step, with faults in between.

use trial_faults::ResolvedFault;
use trial_node::Span;
use trial_reports::BenchRun;
use trial_runner::Member;
use trial_world::{Engine, Ignore, World};

use super::{BenchSession, BenchStage, ProgressListener, SessionError};

impl BenchSession<World<Member>> {
    /// Starts a stage's clients. Producers that are still running are killed.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn start_stage(&mut self, stage: &BenchStage) -> Result<(), SessionError> {
        self.begin(stage)
    }

    /// Measures the stage that was started last, for `length` and in steps of `interval`. Its clients keep
    /// running. The intervals have no latencies, which would cost a fifth of the time.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn measure(
        &mut self,
        stage: &BenchStage,
        length: Span,
        interval: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.timing.interval = interval;
        self.meter.time_only_totals();
        self.measure_for(stage, length, progress)
    }

    /// Lets time pass without counting anything.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn skip(&mut self, length: Span) -> Result<(), SessionError> {
        self.engine.run_until(self.engine.now() + length, &mut Ignore)?;
        Ok(())
    }

    /// Injects a fault.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn inject(&mut self, fault: &ResolvedFault) -> Result<(), SessionError> {
        self.apply(fault)
    }

    /// Heals a fault.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn heal(&mut self, fault: &ResolvedFault) -> Result<(), SessionError> {
        Ok(self.engine.heal(fault, &mut self.meter)?)
    }
}
