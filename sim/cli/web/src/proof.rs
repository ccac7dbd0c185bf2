//! Carries out the repetitions of a proof one after another, since a page has no processes.

use trial_explain::{FixesWanted, ProofScope, Repeater, Repetition};
use trial_reports::RunRecord;
use trial_runner::proof::{CHAINS_OF_RUN, RERUNS_MIN, affordable_reruns, edited, events_per_rerun};
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::Scenario;

use crate::run::check_memory;
use crate::{Refusal, host};

/// Proves the chains in `record`, which `spec` made. `pinned` is its scenario without a nemesis.
pub(crate) fn prove(spec: &RunSpec, pinned: &Scenario, record: &mut RunRecord) -> Result<(), Refusal> {
    let reruns_max = affordable_reruns(record).max(RERUNS_MIN);
    let scope = ProofScope {
        reruns_max,
        chains: CHAINS_OF_RUN,
        fixes: FixesWanted::Several,
        has_other_seeds: true,
        has_all_figures: true,
    };

    let template = spec.stored(&spec.source.file_name(), pinned);
    let mut repeater = InTurn { template, made: 0, reruns_max, events_max: events_per_rerun(record) };
    trial_explain::prove(record, pinned, scope, &mut repeater);
    check_memory()
}

struct InTurn {
    template: RunSpec,
    made: u32,
    reruns_max: u32,
    events_max: u64,
}

impl InTurn {
    fn run(&self, Repetition { seed, edit, needs, .. }: &Repetition) -> Option<RunRecord> {
        let spec = RunSpec { seed: *seed, ..edited(&self.template, edit) };
        let mut prepared = PreparedRun::new(&spec, Preloaded::default(), Capture::default()).ok()?;
        prepared.options.events_max = Some(self.events_max);
        prepared.options.rerun = Some(needs.clone());
        Some(prepared.run(&mut |_, _| trial_memory_budget::poll()).ok()?.record)
    }
}

impl Repeater for InTurn {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let mut records = Vec::new();
        for run in runs {
            records.push(self.run(run));
            // Part of a run would look like one without the harm.
            check_memory().ok()?;

            self.made += 1;
            host::progress(self.made.into(), self.reruns_max.into());
        }
        Some(records)
    }
}
