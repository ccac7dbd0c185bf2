//! Carries out the repetitions of a proof on a pool.

use std::sync::atomic::AtomicBool;

use trial_explain::{ProofScope, Repeater, Repetition};
use trial_reports::RunRecord;
use trial_runner::RunSpec;
use trial_runner::proof::events_per_rerun;
pub(crate) use trial_runner::proof::{RERUNS_MIN, affordable_reruns, edited};
use trial_scenarios::Scenario;

use crate::{CampaignError, Extent, Job, Pool};

/// The means for proving causes.
pub struct Prover<'a> {
    /// The workers, which must be idle.
    pub pool: &'a mut Pool,
    /// Ends the proof with what it has so far, once it is set.
    pub stop: &'a AtomicBool,
    /// Hears how far the proof is.
    pub progress: &'a mut dyn FnMut(ProofProgress),
}

/// A step of a proof.
pub enum ProofProgress {
    /// This many repetitions have been made.
    Made(u32),
    /// The cause in this clause has been proved.
    Proved(String),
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
        let events_max = Some(events_per_rerun(record));
        let template = Job { spec, events_max, explain: false, extent: Extent::Figures, ..job.clone() };

        let mut workers = Workers { prover: self, template, made: 0, failure: None };
        trial_explain::prove(record, &scenario, scope, &mut workers);
        workers.failure.map_or(Ok(()), Err)
    }
}

struct Workers<'a, 'p> {
    prover: &'a mut Prover<'p>,
    template: Job,
    made: u32,
    failure: Option<CampaignError>,
}

impl Repeater for Workers<'_, '_> {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let Prover { pool, stop, progress } = &mut *self.prover;
        for Repetition { seed, edit, needs, forks } in runs {
            let spec = RunSpec { seed: *seed, ..edited(&self.template.spec, edit) };
            pool.submit(Job {
                spec,
                rerun: Some(needs.clone()),
                forks: Some(forks.clone()),
                ..self.template.clone()
            });
        }

        let mut records = Vec::new();
        for Repetition { seed, edit, .. } in runs {
            let Some(answer) = pool.answer_unless(stop).unwrap_or_else(|error| {
                self.failure = Some(error);
                None
            }) else {
                pool.cancel();
                return None;
            };

            let events = answer.as_ref().map_or(0, |run| run.record.events);
            tracing::debug!("rerun with seed {seed} took {events} events: {}", serde_json::json!(edit));
            records.push(answer.ok().map(|run| run.record));
            self.made += 1;
            progress(ProofProgress::Made(self.made));
        }
        Some(records)
    }

    fn proved(&mut self, clause: String) {
        (self.prover.progress)(ProofProgress::Proved(clause));
    }
}
