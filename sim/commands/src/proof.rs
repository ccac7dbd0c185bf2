//! Proves the causes of a run in worker processes, with progress, until it is done or the user presses Ctrl-C.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use signal_hook::consts::SIGINT;
use trial_campaign::proof::{ProofProgress, Prover};
use trial_campaign::{Job, Pool};
use trial_explain::{FixesWanted, ProofScope};
use trial_reports::{CutShort, ProofEffort, RunEdit, RunRecord};
use trial_runner::RunSpec;
use trial_runner::proof::{CHAINS_OF_RUN, RERUNS_MIN, affordable_reruns, edited};
use trial_runner::spec::ScenarioSource;
use trial_scenarios::Scenario;

use crate::flags::{EffortArgs, ProofArgs};
use crate::input::files;
use crate::input::session::SESSIONS;
use crate::out::complain;
use crate::out::status::Status;
use crate::results::{repeat, report};

/// The chains that are proved on request.
const CHAINS_ASKED: usize = 4;
/// A proof that ends within this time announces nothing, since its answer follows at once.
const QUIET: Duration = Duration::from_secs(1);

/// A run whose causes are to be proved.
pub struct Proving<'a> {
    /// The run as a recipe holds it.
    pub stored: &'a RunSpec,
    /// The run as a command names it. The commands of fixes add their flags to that.
    pub named: &'a RunSpec,
    /// The folder of its report, if it has one.
    pub folder: Option<&'a Path>,
    /// The flags that bound the proof.
    pub limit: ProofArgs,
    /// True to tell the verdict and each cause on standard error while the proof goes on.
    pub announces: bool,
}

impl Proving<'_> {
    /// Explains a red run whose report is on disk already, and then writes the report again. A proof can take minutes,
    /// and a job that is killed in them must not lose its results.
    pub fn add_to_report(&self, record: &mut RunRecord) -> Result<()> {
        self.explain_if_red(record);
        let folder = self.folder.filter(|_| record.why.is_some());
        folder.map_or(Ok(()), |folder| report::write_portable(record, self.named, folder).map(drop))
    }

    /// Adds the likely cause to the report of a run that passed with damage. That takes one more run, and no proof.
    pub fn add_guess_to_report(&self, record: &mut RunRecord) -> Result<()> {
        if record.caveat().is_none() || self.limit.no_reruns || affordable_reruns(record) == 0 {
            return Ok(());
        }
        crate::rerun::explain(self.stored, record);
        self.folder.map_or(Ok(()), |folder| report::write_portable(record, self.named, folder).map(drop))
    }

    /// Explains a red run and proves its causes. A failure to do so does not cost the verdict.
    pub fn explain_if_red(&self, record: &mut RunRecord) {
        // The repetition with a recording takes longer than the run did, and the proof can only begin after it.
        let is_slow = Duration::from_nanos(record.wall_ns) >= QUIET;
        let is_told = self.announces && is_slow && crate::rerun::needs_explanation(record);
        if is_told {
            complain!("{}", verdict(record));
        }

        crate::rerun::explain_if_red(self.stored, record);
        let affordable = affordable_reruns(record);
        let Some(why) = record.why.as_mut().filter(|_| !self.limit.no_reruns) else { return };
        if self.limit.reruns.is_none() && affordable < RERUNS_MIN {
            why.effort = Some(ProofEffort { reruns: 0, reruns_max: 0, cut_short: Some(CutShort::TooLarge) });
            return;
        }

        if let Err(error) = self.prove(record, (CHAINS_OF_RUN, FixesWanted::Several), is_told) {
            complain!("note: no cause was proved: {error:#}");
        }
    }

    /// Proves the chains that `record` has, however large the run is.
    pub fn answer(&self, record: &mut RunRecord, fixes: FixesWanted) -> Result<()> {
        if self.limit.no_reruns { Ok(()) } else { self.prove(record, (CHAINS_ASKED, fixes), false) }
    }

    fn prove(
        &self,
        record: &mut RunRecord,
        (chains, fixes): (usize, FixesWanted),
        is_verdict_told: bool,
    ) -> Result<()> {
        let reruns_max = self.limit.reruns.unwrap_or(affordable_reruns(record).max(RERUNS_MIN));
        let has_other_seeds = self.stored.session.is_none();
        let scope = ProofScope { reruns_max, chains, fixes, has_other_seeds, has_all_figures: true };
        let scenario = self.stored.scenario()?;

        // The corpus may have come from a pipe, so the workers read a copy.
        let corpus = files::corpus(self.stored)?.map(|text| files::corpus_copy(&text)).transpose()?;
        let mut job = Job {
            corpus_copy: corpus.as_ref().map(|it| it.path().to_owned()),
            ..Job::new(self.stored.clone())
        };
        if let Some(session) = &self.stored.session {
            job.excerpt.inputs = (SESSIONS.get().inputs)(session)?;
        }

        let mut pool = Pool::of_workers(self.limit.jobs, EffortArgs::HANG_AFTER)?;
        let mut status = Status::new();
        let began = Instant::now();
        let mut news = if is_verdict_told { Vec::new() } else { vec![verdict(record)] };
        let progress = &mut |step| {
            match step {
                ProofProgress::Made(made) => status.show(format!(
                    "proving causes: {made} of at most {reruns_max} runs; Ctrl-C shows what is proved so far"
                )),
                ProofProgress::Proved(clause) => news.push(format!("  found so far: {clause}")),
            }
            if self.announces && began.elapsed() >= QUIET {
                news.drain(..).for_each(|line| status.announce(&line));
            }
        };
        until_interrupted(|stop| {
            Prover { pool: &mut pool, stop, progress }.prove(&job, &scenario, scope, record)
        })??;

        self.add_commands(&scenario, record);
        Ok(())
    }

    /// Returns the command that repeats the run, unless that needs a copy of the scenario which cannot be saved.
    pub fn repeat_command(&self) -> Result<Option<String>> {
        let scenario = self.stored.scenario()?;
        // Without a change, a nemesis draws the same faults again.
        let spec = self.editable(&scenario, false);
        Ok(spec.map(|spec| repeat::command(&spec, &scenario.mask(), self.folder)))
    }

    fn add_commands(&self, scenario: &Scenario, record: &mut RunRecord) {
        let pinned = scenario.pinned(record.drawn_scenario.as_deref());
        let fixes = record.why.iter_mut().flat_map(|why| why.fixes.iter_mut().flatten());
        for fix in fixes {
            let spec = self.editable(&pinned, scenario.nemesis.is_some());
            let edit =
                if self.named.session.is_some() { for_replay(&fix.edit, scenario) } else { fix.edit.clone() };
            fix.command =
                spec.map(|spec| repeat::command(&with_fix(spec, &edit), &scenario.mask(), self.folder));
        }
    }

    /// Returns a spec whose command makes the run in which the fixes were tried. Random faults would answer a
    /// change, and a recipe is no scenario file, so those get a copy of the `pinned` scenario.
    fn editable(&self, pinned: &Scenario, is_random: bool) -> Option<RunSpec> {
        if self.named.session.is_some() || !(is_random || self.named.source.is_stored()) {
            return Some(self.named.clone());
        }

        let text = pinned.masked_text(&pinned.mask());
        let copy = repeat::keep_as(
            text.as_bytes(),
            self.folder.unwrap_or(Path::new("trial-report")),
            "scenario",
            "toml",
        )
        .ok()?;
        let source = ScenarioSource::File { path: copy.display().to_string(), text };
        Some(RunSpec { source, alerts: self.named.alerts.clone(), ..self.stored.clone() })
    }
}

/// Says what is known before the proof.
fn verdict(record: &RunRecord) -> String {
    let first = record.why.iter().flat_map(|why| &why.chains).next();
    let harm = first.map_or(String::new(), |chain| format!(" {}.", chain.harm));
    format!(
        "{}: {} (seed {}).{harm} Trial is repeating the run to find the cause.",
        record.scenario,
        record.verdict.word(),
        record.seed
    )
}

/// Adds a fix to a command, in place of the `--set` flags that it overrides.
fn with_fix(mut spec: RunSpec, fix: &RunEdit) -> RunSpec {
    // Two spellings can name one setting, so only the resulting scenario tells whether a flag still matters.
    let outcome = |spec: &RunSpec| edited(spec, fix).scenario().ok().map(|scenario| scenario.file());

    for index in (0..spec.changes.set.len()).rev() {
        let mut shorter = spec.clone();
        shorter.changes.set.remove(index);
        if outcome(&shorter).is_some_and(|file| Some(file) == outcome(&spec)) {
            spec = shorter;
        }
    }
    edited(&spec, fix)
}

/// `trial replay` has no `--fix-bugs`.
fn for_replay(edit: &RunEdit, scenario: &Scenario) -> RunEdit {
    if edit.fix_bugs.is_empty() {
        return edit.clone();
    }
    let fixed = scenario
        .cluster
        .fix_bugs
        .iter()
        .map(|fault| fault.name())
        .chain(edit.fix_bugs.iter().map(String::as_str));
    let setting = RunEdit::setting("cluster.fix_bugs", format!("{:?}", Vec::from_iter(fixed)));
    RunEdit { fix_bugs: Vec::new(), ..edit.and(&setting) }
}

/// Lets the first Ctrl-C during `work` set a flag. A second one, or one afterwards, ends the process as usual.
fn until_interrupted<T>(work: impl FnOnce(&AtomicBool) -> T) -> Result<T> {
    let stop = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register_conditional_default(SIGINT, stop.clone())
        .and_then(|_| signal_hook::flag::register(SIGINT, stop.clone()))
        .context("cannot install the signal handler")?;

    let result = work(&stop);
    stop.store(true, Ordering::Relaxed);
    Ok(result)
}
