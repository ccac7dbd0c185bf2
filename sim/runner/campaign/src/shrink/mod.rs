//! Reduces a failing run for as long as it fails in the same way, and for the same proved causes.
//!
//! [`Shrinker::shrink`] finds the small case, and [`Shrunk::save`] writes it to a folder with its report.
//!
//! It removes faults, workloads, admin steps, topics and settings, first in large pieces and then one by one.
//! It reduces rates, clients, partitions and brokers (down to three), merges faults, cuts idle time and
//! rounds times. These stay:
//!
//! - **The failure:** the same property with the same cause, or the same unmet expectation. If that cause
//!   lost acknowledged records, the small case loses some too. `--violation NAME` picks another of the run's
//!   properties or causes.
//! - **The causes.** They are proved first. Each change of a setting, step, client or record that took the
//!   failure away must do so in the small case too, and a fault of each needed kind remains. The recording
//!   must also still point to the same settings.
//! - **What the cluster promises:** replication factors, `acks`, idempotence, `min.insync.replicas`,
//!   flushing, unclean elections, isolation and the like. Without them, the violation could occur for a
//!   reason that the original does not have.
//! - **The need for a fault.** A tiny run can miss `acked_min` all by itself. If the original passes without
//!   its faults, the small case must too. For `liveness`, a disk fault keeps the restart that follows it.
//!
//! A smaller cluster has other leaders and other timing, so other targets and seeds are tried too. A run that
//! crashes Trial keeps its `[nemesis]`, and one that hangs is saved as it is.
//!
//! In a recorded session, connections and requests are removed like everything else. One of Trial's producers
//! per topic is then tried in place of the clients, so that the scenario may fail without the session.

mod case;
mod causes;
mod cluster;
mod folder;
mod goal;
mod redraw;
mod schedule;
mod search;
mod undo;

use std::path::Path;

pub use case::{Case, CaseSize};
pub use folder::{Saved, case_files};
use goal::Goal;
use search::Search;

use crate::{Breakdown, CampaignError, JobResult, Pool, RunFailure};
use trial_scenarios::write::section;

/// The name of the scenario in a folder.
pub const SCENARIO: &str = "scenario.toml";
/// The name of the shrunk run's record in a folder.
pub(crate) const RECORD: &str = "record.json";
/// The name of the shrunk recording in a folder.
pub const SESSION: &str = "session.trial";

/// The simulated runs that a case of real brokers gets first. More would leave faults too narrow for Kafka's own timing.
const SIMULATED_RUNS: u32 = 100;

/// The means and limits for shrinking.
pub struct Shrinker<'a> {
    /// The workers, which must be idle.
    pub pool: &'a mut Pool,
    /// The most candidates to try for one case.
    pub runs_max: u32,
    /// Receives the size after each improvement.
    pub progress: &'a mut dyn FnMut(CaseSize),
}

/// A case that no edit makes smaller, or the best one when the runs were used up.
#[derive(Debug)]
pub struct Shrunk {
    case: Case,
    /// For a session: a scenario that fails in the same way with Trial's own clients.
    stand_in: Option<Case>,
    failure: RunFailure,
    before: CaseSize,
    pub(crate) after: CaseSize,
    runs: u32,
    exhausted: bool,
    /// True if the pool's deadline ended the search.
    is_hurried: bool,
}

impl Shrinker<'_> {
    /// Shrinks `case`. `violation` names the property or cause to keep; by default it is the first failure.
    /// In case the process is killed, `folder` gets the smallest scenario so far.
    ///
    /// # Errors
    /// [`CampaignError`], also if the case does not fail.
    pub fn shrink(
        &mut self,
        mut case: Case,
        violation: Option<&str>,
        folder: Option<&Path>,
    ) -> Result<Shrunk, CampaignError> {
        let answer = self.first_run(&mut case, violation)?;
        let goal = Goal::new(&answer, violation, &case)?;
        let failure = goal.failure().clone();
        // Every step would take as long as it takes to detect a hang, or to run a whole chain.
        let has_chain = case.real.as_ref().is_some_and(|real| !real.after.is_empty());
        let runs_max = if failure == RunFailure::Hang || has_chain { 0 } else { self.runs_max };
        let simulated = self.shrink_simulated(&case, &failure)?;

        let written_out = answer.as_ref().ok().and_then(|run| case.with_faults_of(&run.record));
        let mut search = Search::new(self.pool, case, goal, runs_max);
        if let Some(case) = written_out {
            search.switch_to(case)?;
        }

        let original = search.best.clone();
        if let Some(case) = simulated {
            search.switch_to(case)?;
        }

        let mut progress = |case: &Case| {
            if let Ok(size) = case.size() {
                (self.progress)(size);
            }
            if let Some(folder) = folder {
                folder::save_unfinished(case, folder);
            }
        };
        // The other half is for its proof, and for further cases.
        let deadline = search.pool.ration(0.5);
        let searched = search.keep_causes(&answer).and_then(|()| search.run(&mut progress));
        search.pool.deadline = deadline;
        let is_hurried = matches!(searched, Err(CampaignError::OutOfTime));
        if !is_hurried {
            searched?;
        }
        let case = search.best.clone();

        // A session is easier to read as a scenario, if Trial's own clients can make it fail.
        let mut stand_in = None;
        if let (Some(_), Ok(run)) = (&case.session, &answer) {
            let topics = &run.output.topics;
            if search.switch_to(case.with_stand_ins(topics))?
                || search.switch_to(original.with_stand_ins(topics))?
            {
                search.run(&mut progress)?;
                stand_in = Some(search.best);
            }
        }

        let before = original.size()?;
        let after = case.size()?;
        let runs = search.runs;
        Ok(Shrunk {
            case,
            stand_in,
            failure,
            before,
            after,
            runs,
            is_hurried,
            exhausted: runs >= self.runs_max,
        })
    }

    /// If the simulator has the failure of real brokers too, its small case saves most of their runs.
    fn shrink_simulated(&mut self, case: &Case, failure: &RunFailure) -> Result<Option<Case>, CampaignError> {
        let Some(real) = &case.real else { return Ok(None) };
        let mut shrinker = Shrinker { pool: self.pool, runs_max: SIMULATED_RUNS, progress: &mut |_| () };
        match shrinker.shrink(case.clone().on(None), Some(failure.property()), None) {
            Err(CampaignError::NothingToShrink(_) | CampaignError::NoSuchViolation { .. }) => Ok(None),
            shrunk => Ok(Some(shrunk?.case.on(Some(real.clone())))),
        }
    }

    /// Runs the case. If it expects or allows the violation to keep, it stops doing so.
    fn first_run(&mut self, case: &mut Case, violation: Option<&str>) -> Result<JobResult, CampaignError> {
        let answer = self.pool.run(case.job_to_prove())?;
        match &answer {
            Err(Breakdown::Refused(why) | Breakdown::OutOfMemory(why)) => {
                Err(CampaignError::Refused(why.clone()))
            }
            Err(Breakdown::Undecided(why, _)) => Err(CampaignError::Undecided(why.clone())),
            Ok(run) if !run.record.violations.is_empty() && Goal::new(&answer, violation, case).is_err() => {
                section(&mut case.file, "expect").retain(|key, _| key == "checkers");
                self.pool.run(case.job_to_prove())
            }
            _ => Ok(answer),
        }
    }
}
