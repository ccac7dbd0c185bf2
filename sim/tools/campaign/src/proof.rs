//! Carries out the repetitions of a proof on a pool.

use std::sync::atomic::AtomicBool;

use trial_explain::{ProofScope, Repeater, Repetition};
use trial_reports::{RunEdit, RunRecord};
use trial_runner::spec::Changes;
use trial_runner::{ProofForks, RunSpec};
use trial_scenarios::Scenario;

use crate::{CampaignError, Job, Pool};

/// The most repetitions for one run, unless the user asks for more.
pub const RERUNS_MAX: u32 = 400;
/// The fewest repetitions with which a proof gets anywhere.
pub const RERUNS_MIN: u32 = 60;
/// The events that all repetitions of a run may add up to. Unlike a time, this is the same on every machine.
const EVENTS_MAX: u64 = 60_000_000;

/// The means for proving causes.
pub struct Prover<'a> {
    /// The workers, which must be idle.
    pub pool: &'a mut Pool,
    /// Ends the proof with what it has so far, once it is set.
    pub stop: &'a AtomicBool,
    /// Receives the number of repetitions after each.
    pub progress: &'a mut dyn FnMut(u32),
}

/// Returns the number of repetitions that a run of this size gets by default. It can be below [`RERUNS_MIN`].
pub fn affordable_reruns(record: &RunRecord) -> u32 {
    (EVENTS_MAX / record.events.max(1)).min(RERUNS_MAX.into()) as u32
}

impl Prover<'_> {
    /// Proves the chains in `record`, which `job` made. Its spec must have no changes, and `scenario` is the spec's.
    ///
    /// # Errors
    /// [`CampaignError::Spawn`].
    pub fn prove(
        &mut self,
        job: &Job,
        scenario: &Scenario,
        scope: ProofScope,
        record: &mut RunRecord,
    ) -> Result<(), CampaignError> {
        // A nemesis would answer each change with other faults.
        let scenario = scenario.pinned(record.drawn_scenario.as_deref());
        let spec = job.spec.stored(&job.spec.source.file_name(), &scenario);
        let template = Job { spec, explain: false, detailed: true, ..job.clone() };

        let mut workers =
            Workers { prover: self, template, forks: ProofForks::default(), made: 0, failure: None };
        trial_explain::prove(record, &scenario, scope, &mut workers);
        workers.failure.map_or(Ok(()), Err)
    }
}

/// Returns `spec` with one more change.
///
/// # Panics
/// If the edit has a malformed setting, which no proof proposes.
pub fn edited(spec: &RunSpec, edit: &RunEdit) -> RunSpec {
    let mut spec = spec.clone();
    let Changes { set, without_faults, mend, .. } = &mut spec.changes;
    set.extend(
        edit.set
            .iter()
            .map(|text| text.parse::<trial_scenarios::Setting>().expect("a proof writes KEY=VALUE")),
    );
    without_faults.extend(&edit.without_faults);
    mend.extend(edit.mend.iter().cloned());
    spec
}

struct Workers<'a, 'p> {
    prover: &'a mut Prover<'p>,
    template: Job,
    forks: ProofForks,
    made: u32,
    failure: Option<CampaignError>,
}

impl Repeater for Workers<'_, '_> {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let Prover { pool, stop, progress } = &mut *self.prover;
        for run @ Repetition { seed, edit } in runs {
            let spec = RunSpec { seed: *seed, ..edited(&self.template.spec, edit) };
            let job = Job { spec, ..self.template.clone() }.in_family((seed, &edit.set, &edit.mend));
            pool.submit(Job { forks: self.forks.next(run), ..job });
        }

        let mut records = Vec::new();
        for _ in runs {
            let Some(answer) = pool.answer_unless(stop).unwrap_or_else(|error| {
                self.failure = Some(error);
                None
            }) else {
                pool.cancel();
                return None;
            };

            records.push(answer.ok().map(|run| run.record));
            self.made += 1;
            progress(self.made);
        }
        Some(records)
    }
}
