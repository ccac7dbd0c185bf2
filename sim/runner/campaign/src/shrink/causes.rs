//! Proves the causes of a case, so that a smaller one can be held to the same.

use std::sync::atomic::AtomicBool;

use trial_explain::{FixesWanted, ProofScope};
use trial_faults::FaultKind;
use trial_reports::{CauseRole, Explanation, SuspectKind};

use super::Case;
use super::undo::Undo;
use crate::proof::{Prover, RERUNS_MIN, affordable_reruns};
use crate::{CampaignError, Extent, Job, JobResult, Pool, RunFailure};

/// The proved causes of a failure, in terms that outlast the edits of shrinking.
#[derive(Default)]
pub(super) struct KeptCauses {
    /// Each of these changes must take the failure away.
    pub(super) undone_by: Vec<Undo>,
    /// A fault of each of these kinds must remain.
    faults: Vec<FaultKind>,
}

impl KeptCauses {
    /// `known` is the answer to the case's [`Case::job_to_prove`], if it has been run.
    pub(super) fn of(
        case: &Case,
        (failure, known): (&RunFailure, Option<&JobResult>),
        pool: &mut Pool,
    ) -> Result<KeptCauses, CampaignError> {
        let why = case.prove_run(failure, known, pool, FixesWanted::None)?;
        let proofs = why.iter().flat_map(|why| &why.chains).filter_map(|chain| chain.proof.as_ref());

        let mut kept = KeptCauses::default();
        for cause in proofs.flat_map(|proof| &proof.causes) {
            match (cause.kind, cause.role) {
                (SuspectKind::Fault, CauseRole::Needed) => {
                    let fault =
                        cause.name.parse::<usize>().ok().and_then(|number| case.faults.get(number - 1));
                    kept.faults.extend(fault.map(|entry| entry.fault.kind()));
                }
                (SuspectKind::Fault, _) => {}
                (_, CauseRole::Needed | CauseRole::Enough) => {
                    kept.undone_by.extend(Undo::of(&cause.undone_by, case))
                }
                _ => {}
            }
        }
        kept.undone_by.dedup();
        Ok(kept)
    }

    /// Returns true if `case` has the kinds of faults, or a nemesis that may draw them.
    pub(super) fn faults_remain_in(&self, case: &Case) -> bool {
        let remains = |kind: &FaultKind| case.faults.iter().any(|entry| entry.fault.kind() == *kind);
        case.file.contains_key("nemesis") || self.faults.iter().all(remains)
    }
}

impl Case {
    /// Runs the case, and returns it with the faults that its nemesis drew.
    pub(crate) fn written_out(&self, pool: &mut Pool) -> Result<Option<Case>, CampaignError> {
        let answer = pool.run(Job { explain: false, ..self.job() })?;
        Ok(answer.ok().map(|run| self.with_faults_of(&run.record).unwrap_or_else(|| self.clone())))
    }

    /// Runs the case, and proves the causes and fixes of one of its failures. The result has only that failure's chain.
    pub(crate) fn prove(
        &self,
        failure: &RunFailure,
        pool: &mut Pool,
    ) -> Result<Option<Explanation>, CampaignError> {
        self.prove_run(failure, None, pool, FixesWanted::Several)
    }

    /// Returns the job whose record a proof can take for the unchanged run.
    pub(super) fn job_to_prove(&self) -> Job {
        Job { extent: Extent::Figures, ..self.job() }
    }

    fn prove_run(
        &self,
        failure: &RunFailure,
        known: Option<&JobResult>,
        pool: &mut Pool,
        fixes: FixesWanted,
    ) -> Result<Option<Explanation>, CampaignError> {
        // Real brokers record no causes.
        if !failure.has_verdict() || self.real.is_some() {
            return Ok(None);
        }
        let answer = match known {
            Some(answer) => answer,
            None => &pool.run(self.job_to_prove())?,
        };
        let (Some(chain), Ok(run)) = (failure.chain(answer), answer) else { return Ok(None) };

        let mut record = run.record.clone();
        record.why.iter_mut().for_each(|why| why.chains = vec![chain.clone()]);
        let reruns_max = affordable_reruns(&record).max(RERUNS_MIN);
        let scope = ProofScope {
            reruns_max,
            chains: 1,
            fixes,
            has_other_seeds: self.session.is_none(),
            has_all_figures: true,
        };

        // Ctrl-C ends a campaign as a whole, and it can be continued.
        let mut prover = Prover { pool, stop: &AtomicBool::new(false), progress: &mut |_| () };
        prover.prove(&self.job(), &self.scenario()?, scope, &mut record)?;
        Ok(record.why)
    }
}
