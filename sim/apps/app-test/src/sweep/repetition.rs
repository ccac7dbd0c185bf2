//! Makes the leading failure a thing to keep: shows that it repeats, and looks for the fewest inputs that cause it.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use trial_reports::app::{Repetition, TryRecord};

use super::Sweep;
use super::deeper::{NO_LIMIT, symptom};
use crate::baseline::Baseline;
use crate::rig::Brakes;
use crate::transcript::Transcript;
use crate::tries::{self, Script, Try};
use crate::{Input, InputSource, Progress, TestPlan, verdict};

/// The numbers of inputs that are tried in turn. Each needs runs without faults of its own, so there are only a few.
const FEWER_RECORDS: [usize; 4] = [2, 4, 12, 40];

/// A try that has failed in turns.
pub(super) struct Failure {
    pub it: Try,
    pub trace_hash: String,
    pub transcript: Transcript,
}

impl Sweep<'_> {
    /// Makes the leading failure again, in another environment. On real brokers, that would take another minute.
    pub(super) fn repeat_failure(&mut self, baseline: &Baseline) -> Option<Repetition> {
        if self.plan.real.is_some() {
            return None;
        }
        let failed = self.records[verdict::leading(&self.records)?].clone();
        let is_it = |failure: &Failure| {
            Some(&failure.trace_hash) == failed.trace_hash.as_ref() && failure.it.name == failed.name
        };
        let index = self.failures.iter().position(is_it)?;
        let Failure { it, transcript, .. } = self.failures.swap_remove(index);

        (self.progress)(Progress::Repeating);
        let again = [Try { is_repetition: true, ..it.clone() }];
        let (_, again) =
            self.first_that(&again, baseline, 1, Instant::now() + NO_LIMIT, &mut |_, _, _| true)?;
        let again = again.ok();

        let has_failed = again.as_ref().is_some_and(|again| symptom(&again.record) == symptom(&failed));
        let is_exact =
            has_failed && again.as_ref().is_some_and(|again| again.record.trace_hash == failed.trace_hash);
        let different_answer = again
            .and_then(|again| Some(transcript.first_different_answer(&again.seen.transcript)?.to_owned()));

        // Whoever names a test case has had it shrunk before.
        let selection = &self.plan.selection;
        let may_shrink = is_exact && (selection.only.is_empty() || selection.search_for.is_some());
        let fewest_records = if may_shrink { self.fewest_records(&it, &failed) } else { None };
        Some(Repetition { is_exact, has_failed, different_answer, fewest_records, smallest: None })
    }

    fn fewest_records(&mut self, it: &Try, failed: &TryRecord) -> Option<usize> {
        for records in FEWER_RECORDS {
            let mut plan = TestPlan { sessions: None, jobs: Some(NonZeroUsize::MIN), ..self.plan.clone() };
            for input in plan.inputs.iter_mut().filter(|input| !input.is_table()) {
                match &mut input.source {
                    InputSource::Generated(count) if *count > records => *count = records,
                    _ => return None,
                }
            }
            if plan.inputs.iter().all(Input::is_table) {
                return None;
            }

            (self.progress)(Progress::ShrinkingInput { records });
            if fails_alike(&plan, self.brakes.stop, it, failed) {
                return Some(records);
            }
        }
        None
    }
}

/// Makes a try as a test with another plan would.
fn fails_alike(plan: &TestPlan, stop: &AtomicBool, it: &Try, failed: &TryRecord) -> bool {
    let [has_left_clock, is_called_off] = &[false; 2].map(AtomicBool::new);
    let silence = &mut |_: Progress<'_>| ();
    let Ok(mut sweep) = Sweep::new(plan, Brakes { stop, has_left_clock, is_called_off }, silence) else {
        return false;
    };

    let calm = Script::Calm { is_varied: false }.with_seed(plan.selection.seed);
    let Ok(first) = sweep.alone(&calm, None) else { return false };
    let Ok((baseline, _)) = sweep.learn_from(first) else { return false };

    // The name of a default try must still mean the same with so few inputs.
    let is_offered = tries::is_spelled_out(&it.name)
        || tries::all(plan, &baseline)
            .iter()
            .any(|other| (&other.name, &other.script) == (&it.name, &it.script));
    is_offered
        && sweep.alone(it, Some(&baseline)).is_ok_and(|again| symptom(&again.record) == symptom(failed))
}
