//! The inputs that determine a run. A report keeps them, so that its run can be repeated later.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use trial_reports::{RunRecord, Verdict};
use trial_runner::{Detail, EngineChoice, Finished, Run, RunOptions};
use trial_scenarios::{RemovedFaults, Scenario};
use trial_server::session::{Ending, replay};

use super::args::Changes;
use crate::input;
use crate::out::complain;
use crate::session::{Served, SessionHeader};
use crate::worker::open_session;

/// The recipe's name in a report folder.
pub const FILE: &str = "recipe.json";

/// Everything that is needed to repeat a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Recipe {
    /// The scenario's text, after all changes and without secrets.
    scenario: String,
    variant: String,
    legacy: bool,
    removed_faults: RemovedFaults,
    /// The seed.
    pub seed: u64,
    /// True for the turmoil engine.
    pub turmoil: bool,
    /// The file with the record values.
    pub corpus: Option<PathBuf>,
    /// The file with the input of external clients.
    pub session: Option<PathBuf>,
}

impl Recipe {
    /// Describes a run in the simulator.
    pub fn new(scenario: &Scenario, seed: u64) -> Recipe {
        Recipe { seed, ..Recipe::default() }.with(scenario)
    }

    /// Describes what `trial run` does, if that can be repeated.
    pub fn of_run(run: &crate::args::Run, scenario: &Scenario) -> Option<Recipe> {
        (run.engine != crate::args::Engine::Tcp && !run.guest.is_real()).then(|| Recipe {
            turmoil: run.engine == crate::args::Engine::Turmoil,
            corpus: run.corpus.as_ref().and_then(|file| std::path::absolute(file).ok()),
            ..Recipe::new(scenario, run.seed)
        })
    }

    /// Describes a recorded session.
    pub fn of_session(file: &Path, header: &SessionHeader) -> Result<Recipe> {
        let scenario = header.scenario().with_context(|| file.display().to_string())?;
        Ok(Recipe { session: Some(std::path::absolute(file)?), ..Recipe::new(&scenario, header.seed) })
    }

    /// Describes the run of a record, given its scenario's text.
    pub fn of_record(record: &RunRecord, scenario: String) -> Recipe {
        let (variant, turmoil) = (record.variant.clone(), record.engine == "turmoil");
        Recipe { scenario, variant, seed: record.seed, turmoil, ..Recipe::default() }
    }

    /// Returns the same run with another scenario.
    pub fn with(&self, scenario: &Scenario) -> Recipe {
        Recipe {
            scenario: saved_text(scenario),
            variant: scenario.variant().to_string(),
            legacy: scenario.legacy,
            removed_faults: scenario.removed_faults.clone(),
            ..self.clone()
        }
    }

    /// Parses the scenario and selects its variant.
    pub fn scenario(&self) -> Result<Scenario> {
        let mut scenario = Scenario::recorded(FILE, &self.scenario, self.legacy)?;
        scenario.removed_faults = self.removed_faults.clone();
        let variant = scenario.all_variants().into_iter().find(|variant| variant.to_string() == self.variant);
        Ok(scenario.choose(variant.unwrap_or_default())?)
    }

    /// Applies `--set` and `--without-fault`. To lose a fault, a nemesis first runs to draw them all.
    pub fn changed(self, changes: &Changes) -> Result<Recipe> {
        if changes.is_empty() {
            return Ok(self);
        }
        Ok(self.with(&self.edited(self.scenario()?, changes)?))
    }

    /// Applies changes to the scenario of this run.
    fn edited(&self, mut scenario: Scenario, changes: &Changes) -> Result<Scenario> {
        if scenario.nemesis.is_some() && !changes.without_fault.is_empty() {
            scenario = scenario.pinned(self.run(Detail::Off)?.record.drawn_scenario.as_deref());
        }
        scenario.notes_on(&changes.set).iter().for_each(|note| complain!("note: --set: {note}"));
        let scenario = scenario.with_settings(&changes.set).context("--set")?;
        let scenario = scenario.without_faults(&changes.without_fault).context("--without-fault")?;
        if self.session.is_none() {
            all_matched(&scenario.removed_faults, scenario.faults.len())?;
        }
        Ok(scenario)
    }

    /// Carries out the run.
    pub fn run(&self, detail: Detail) -> Result<Finished> {
        let began = std::time::Instant::now();
        let corpus = self.corpus.as_deref().map(input::corpus).transpose()?;
        let options = RunOptions { seed: self.seed, corpus, detail, ..RunOptions::default() };
        let engine = if self.turmoil { EngineChoice::Turmoil } else { EngineChoice::World };
        let finished = match &self.session {
            Some(file) => self.replay(file, options)?,
            None => trial_runner::run_scenario(engine, self.scenario()?, options, &mut |_, _| ())?,
        };
        let mut finished = crate::memory::whole(finished)?;
        finished.record.wall_ns = u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX);
        finished.record.commit = env!("TRIAL_COMMIT").to_owned();
        Ok(finished)
    }

    fn replay(&self, file: &Path, options: RunOptions) -> Result<Finished> {
        let ((mut session, header), name) = (open_session(file)?, file.display());
        let options = RunOptions { outside: Some(header.wall_start_ms), ..options };
        let mut cluster = Served(Run::new(self.scenario()?, options)?);
        let brokers = cluster.0.bootstrap();
        let replayed = replay(&mut session, &mut cluster, &brokers).with_context(|| name.to_string())?;
        if !matches!(replayed.ending, Ending::Whole(_)) {
            crate::serve::call_off(&mut cluster)?;
        }
        let (removed, kept) = cluster.0.removed_faults();
        all_matched(removed, kept)?;
        let (_, at_end) = cluster.0.position();
        let finished = crate::memory::whole(cluster.0.finish(&mut |_| ())?)?;
        let is_as_recorded = self.removed_faults == RemovedFaults::default()
            && (self.seed, &self.scenario) == (header.seed, &saved_text(&header.scenario()?));
        match replayed.ending {
            _ if !is_as_recorded => {}
            Ending::Whole(outcome) if outcome.hash == at_end => {}
            Ending::Whole(outcome) if format!("{:032x}", outcome.hash) == finished.record.trace_hash => {}
            Ending::Whole(_) => complain!("note: {name}: this build does not repeat the session exactly"),
            _ => complain!("note: {name}: only the first {} inputs can be read", replayed.inputs),
        }
        Ok(finished)
    }

    /// If the run was red, repeats it with recording on and adds the explanation to its record.
    pub fn explain_if_red(&self, record: &mut RunRecord) {
        if record.verdict == Verdict::Pass || record.stopped.is_some() {
            return;
        }
        match self.run(Detail::Full).map(|again| again.record) {
            Ok(again) if again.trace_hash != record.trace_hash => {
                complain!("note: no explanation: the run differs when repeated")
            }
            // The repeat has no alert rules. If it passes, only an alert failed, which no chain explains.
            Ok(again) if again.verdict == Verdict::Pass => {}
            Ok(again) => (record.why, record.frames) = (again.why, again.frames),
            Err(error) => complain!("note: no explanation: {error:#}"),
        }
    }
}

/// Applies the `--set` and `--without-fault` of `trial run`.
pub fn changed(run: &crate::args::Run, scenario: Scenario) -> Result<Scenario> {
    if run.changes.is_empty() {
        return Ok(scenario);
    }
    ensure!(
        scenario.nemesis.is_none() || run.seeds.is_none() || run.changes.without_fault.is_empty(),
        "--without-fault: each seed draws its own faults; use --seed instead of --seeds"
    );
    let recipe = Recipe::of_run(run, &scenario).unwrap_or_else(|| Recipe::new(&scenario, run.seed));
    let mut changed = recipe.edited(scenario.clone(), &run.changes)?;
    if run.guest.is_real() {
        changed.variants = scenario.variants.clone();
        changed = changed.choose(scenario.variant())?;
    }
    Ok(changed)
}

/// Explains a red run, and puts its recipe into its report folder. A run that cannot be repeated has none.
pub fn attach(recipe: Option<&Recipe>, record: &mut RunRecord, folder: Option<&Path>) -> Result<()> {
    if let Some(recipe) = recipe.filter(|_| record.why.is_none()) {
        recipe.explain_if_red(record);
    }
    match (recipe, folder.map(|folder| folder.join(FILE))) {
        (Some(recipe), Some(file)) => input::write("--report", &file, &serde_json::to_string_pretty(recipe)?),
        (None, Some(stale)) if stale.exists() => Ok(std::fs::remove_file(stale)?),
        _ => Ok(()),
    }
}

fn saved_text(scenario: &Scenario) -> String {
    scenario.masked_text(&scenario.mask())
}

fn all_matched(removed: &RemovedFaults, kept: usize) -> Result<()> {
    let (Some(number), last) = (removed.unmatched(), removed.number(kept) - 1) else { return Ok(()) };
    ensure!(last > 0, "--without-fault {number}: the run has no faults");
    bail!("--without-fault {number}: there is no such fault; give a number from 1 to {last}")
}
