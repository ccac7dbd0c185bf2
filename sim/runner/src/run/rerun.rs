//! Ends a proof's repetition as soon as its question is decided.

use trial_explain::RerunQuestion;
use trial_node::{Span, Time};
use trial_run_record::{FaultSpan, RunRecord};
use trial_world::ClusterId;

use super::{AnyRun, RunError};

/// The least time between two looks at a run. Later it is this part of the run so far, since a look costs more then.
const PAUSE_MIN: Span = Span::from_secs(2);
const PAUSE_PART: u64 = 8;
/// A run that goes on for longer than this after its planned end is slow to recover.
const RECOVERY_USUAL: Span = Span::from_secs(10);

impl AnyRun {
    /// Returns [`RunError::Decided`] if a look is due and has the answer.
    pub(super) fn ask_question(&mut self) -> Result<(), RunError> {
        let now = self.world.now();
        let is_due = |question: &RerunQuestion| question.ask_at_ns <= now.0;
        if !self.rerun.as_ref().and_then(|it| it.question.as_ref()).is_some_and(is_due) {
            return Ok(());
        }

        let is_late_at = self.planned() + RECOVERY_USUAL;
        let Some(question) = self.rerun.as_mut().and_then(|it| it.question.as_mut()) else { return Ok(()) };
        let next = now.0 + (now.0 / PAUSE_PART).max(PAUSE_MIN.0);
        question.ask_at_ns = if now.0 < question.ask_until_ns { next } else { next.max(is_late_at.0) };

        let question = question.clone();
        let record = self.record_so_far(now);
        if question.is_decided_by(&record) { Err(RunError::Decided(Box::new(record))) } else { Ok(()) }
    }

    /// Returns the figures that can only grow, without using up any judge.
    fn record_so_far(&self, now: Time) -> RunRecord {
        let watch = self.watch.first();
        let spans = self.spans.iter().map(|span| FaultSpan { to_ns: span.to_ns.min(now.0), ..span.clone() });
        let mut record = RunRecord {
            seed: self.seed,
            stopped: Some("its question was decided".to_owned()),
            simulated_ns: now.0,
            events: self.world.counters().events,
            failed_records: watch.load.failed.values().sum(),
            violations: crate::record::violations(watch),
            timeline: watch.timeline.clone().finish(now, spans.collect()),
            ..RunRecord::default()
        };

        watch.impact.clone().finish(&mut record, &self.faults_with_effect(), &watch.load, &watch.checkers);
        self.cluster(ClusterId::FIRST).judge_lag(&mut record);
        record.decide();
        record
    }
}
