//! `trial confirm`: tries a simulated failure, and its first fix, on real brokers.
//!
//! It aims at the run's most serious failure. Each real run shifts the faults against the brokers' heartbeats. If the
//! failure took three runs to appear, the fix is tested three times. A fix may add brokers.
//!
//! Here and on the real clock, a fault waits until the real cluster is in the same state as the simulated one was, for
//! example until a broker is fenced or the ISR is full. It waits at most 15 s, and later steps are delayed as much.

use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail, ensure};
use clap::Args;
use serde_json::json;
use trial_commands::flags::brokers::BrokerArgs;
use trial_commands::flags::{PastRunArgs, ProofArgs};
use trial_commands::input::{self, recipe};
use trial_commands::out::{complain, say};
use trial_commands::past_run::PastRun;
use trial_commands::proof::Proving;
use trial_commands::rerun;
use trial_commands::results::repeat;
use trial_commands::results::report;
use trial_node::Span;
use trial_real_broker_run::{Chain, Experiment, Failure, Fitting, RealError};
use trial_reports::answer::WARNING;
use trial_reports::layout::Summary;
use trial_reports::printed::{Confirmation, TriedFix};
use trial_reports::{CauseRecord, Concern, Fix, Reservation, RunRecord};
use trial_runner::proof::edited;
use trial_runner::{Capture, Detail, Preloaded, PreparedRun, RunSpec};
use trial_sorted::SortedSet;
use trial_text::format::{counted, listed};
use trial_user_files::OutputFolder;

use crate::real;

/// `trial confirm`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial confirm                               the newest report
  trial confirm trial-report/mine-1           a red run, or the folder of a campaign's small case
  trial confirm mine.toml --seed 7 --tries 5  a scenario and seed

It needs Java 17 or later, and downloads Kafka once. --kafka also takes an exact release.
Exit codes: 0 confirmed, 1 not reproduced, 2 it cannot be tried, or bad input.")]
#[command(mut_arg("cluster", |flag| flag.hide(true)))]
pub struct ConfirmArgs {
    #[command(flatten)]
    past: PastRunArgs,
    /// The most runs on real brokers before giving up.
    #[arg(long, value_name = "N", default_value = "3", value_parser = clap::value_parser!(u16).range(1..))]
    tries: u16,
    /// Do not try a fix.
    #[arg(long)]
    no_fix: bool,
    /// The folder for the reports of the real runs. [default: trial-report/NAME-SEED-confirm]
    #[arg(long, value_name = "DIR")]
    report: Option<PathBuf>,
    /// Print one JSON object (schema trial.confirm/1) instead of the summary.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    brokers: BrokerArgs,
}

/// A run on real brokers.
struct Tried {
    record: RunRecord,
    page: PathBuf,
    /// The simulated failures that it has too.
    shared: Vec<Failure>,
    /// True if a fault has no effect in the simulator either.
    is_miss_simulated: bool,
}

/// Runs the command. Returns true if the failure is confirmed.
pub fn confirm(mut args: ConfirmArgs) -> Result<bool> {
    args.brokers.adopt_version(&mut args.past.options.0.changes.kafka)?;
    let past = PastRun::find(&args.past)?;
    ensure!(
        past.spec.session.is_none(),
        "a session cannot be tried, because its clients are gone; use `trial test --real`"
    );
    let simulated = rerun::run(&past.spec, Detail::Off)?.record;
    let name = &simulated.scenario;
    let spec = recipe::stored(&past.spec, &past.spec.scenario()?.pinned(simulated.drawn_scenario.as_deref()));

    let experiment = experiment(&args, &spec)?;
    let failures = failures_to_seek(&args, &simulated, &experiment)?;
    let default =
        || Path::new("trial-report").join(format!("{}-{}-confirm", input::folder_name(name), spec.seed));
    let folder = args.report.clone().unwrap_or_else(default);
    // Earlier tries cannot be repeated, so they stay if Java or Kafka is missing.
    real::chosen_launcher(&args.brokers, Some(&experiment.scenario), None)?;
    report::check_run(&folder.join("try-1"), &experiment.scenario, false)?;
    remove_earlier(&folder)?;

    let mut tries: Vec<Tried> = Vec::new();
    while tries.len() < usize::from(args.tries) && tries.last().is_none_or(|it| it.shared.is_empty()) {
        let number = tries.len() + 1;
        tries.push(attempt(&args, &experiment, &failures, number, &folder.join(format!("try-{number}")))?);
    }
    let undecided = Vec::from_iter(tries.extract_if(.., |it| it.record.inconclusive().is_some()));
    let Some(last) = tries.last() else {
        bail!("{name} cannot be tried: {}", undecided[0].record.inconclusive().unwrap_or_default());
    };
    let is_confirmed = !last.shared.is_empty();
    if !args.json {
        say!("{}", summary(last, tries.len(), &failures));
    }

    let mut fixed = None;
    if is_confirmed && !args.no_fix {
        fixed =
            try_fix(&args, &spec, &fixes(&past, &spec)?, &failures, tries.len() + undecided.len(), &folder)?;
    }
    if args.json {
        let fix = fixed.as_ref().map(|(fix, it)| TriedFix {
            what: &fix.what,
            edit: &fix.edit,
            holds: it.is_fixed(),
            run: &it.record,
        });
        let tries = Vec::from_iter(tries.iter().map(|it| &it.record));
        say!("{}", json!(Confirmation { schema: "trial.confirm/1", confirmed: is_confirmed, tries, fix }));
    }
    Ok(is_confirmed)
}

impl Tried {
    /// A run in which a fault has missed shows nothing.
    fn is_fixed(&self) -> bool {
        self.shared.is_empty()
            && self.record.has_held()
            && self.gaps().next().is_none()
            && self.record.timeline.faults.iter().all(|it| !it.had_no_effect || self.is_miss_simulated)
    }

    /// Lists what the run could not judge, apart from missed faults. With a fix, it need not show what the failing run was to show.
    fn gaps(&self) -> impl Iterator<Item = &Reservation> {
        self.record
            .obstacles()
            .filter(|it| !matches!(it.concern, Some(Concern::Expected | Concern::Fault { .. })))
    }
}

fn remove_earlier(folder: &Path) -> Result<()> {
    for kind in ["try", "cure"] {
        for report in (1..).map(|number| folder.join(format!("{kind}-{number}"))).take_while(|it| it.is_dir())
        {
            OutputFolder::at(&report).discard(&["*", report::BROKERS])?;
        }
    }
    Ok(())
}

fn experiment(args: &ConfirmArgs, spec: &RunSpec) -> Result<Experiment> {
    let files = Preloaded { corpus: input::files::corpus(spec)?, exporter: None };
    let PreparedRun { scenario, options, .. } = PreparedRun::new(spec, files, Capture::default())?;
    let name = scenario.name.clone();
    let fitting = Fitting { may_trim: true, ..args.brokers.fitting() };
    let mut experiment = real::experiment(scenario, options, fitting).map_err(|error| match error {
        RealError::Unfit(trial_runner::real::Unfit(parts)) => {
            anyhow!("{name} cannot be tried, because it has:\n  {}", parts.join("\n  "))
        }
        other => other.into(),
    })?;
    experiment.waits_for_states = true;
    Ok(experiment)
}

/// Returns the gravest of the simulated run's failures that a real run could show. A lesser one would confirm too little.
fn failures_to_seek(
    args: &ConfirmArgs,
    simulated: &RunRecord,
    experiment: &Experiment,
) -> Result<Vec<Failure>> {
    let name = &simulated.scenario;
    let all = Failure::all(simulated);
    ensure!(
        !all.is_empty(),
        "{name} has no failure that real brokers could confirm; to compare the run, use `trial run --real`"
    );

    let mut failures = Vec::new();
    for failure in all.iter().filter(|it| it.is_visible(args.brokers.fitting().insight)) {
        failures.extend(experiment.checks(failure)?.then(|| failure.clone()));
    }
    ensure!(
        !failures.is_empty(),
        "{name} cannot be tried: a run on real brokers does not check for {}",
        in_words(&all)
    );
    failures.retain(|failure| {
        experiment.trimmed.is_empty() || experiment.simulated().any(|run| failure.is_in(run))
    });
    ensure!(
        !failures.is_empty(),
        "{name} cannot be tried, because it fails only with:\n  {}",
        experiment.trimmed.join("\n  ")
    );

    // Real Kafka has the faults that the run had fixed, and one of them could pass for its failure.
    let is_fixed = |cause: &&CauseRecord| {
        cause.kafka_fault.is_some() && simulated.fixed_bugs.iter().any(|it| *it == cause.name || it == "all")
    };
    if let Some(cause) =
        experiment.simulated().flat_map(|it| &it.causes).filter(|it| it.violations > 0).find(is_fixed)
    {
        bail!("{name} cannot be tried: it turns off the bug {}, which real Kafka has", cause.name);
    }
    Ok(failures.iter().filter(|it| it.is_akin(&failures[0])).cloned().collect())
}

fn attempt(
    args: &ConfirmArgs,
    experiment: &Experiment,
    failures: &[Failure],
    number: usize,
    folder: &Path,
) -> Result<Tried> {
    let mut launcher = real::chosen_launcher(&args.brokers, Some(&experiment.scenario), Some(folder))?;
    launcher.lead = lead(number);
    report::check_run(folder, &experiment.scenario, false)?;
    report::begin(folder)?;
    complain!("note: starting {}", folder.file_name().unwrap_or_default().display());
    let mut record = real::run(experiment, &launcher, &mut Chain::default())?.record;
    record.repeat = Some(repeat::this_command());

    let shared =
        failures.iter().filter(|it| it.is_in(&record) && record.inconclusive().is_none()).cloned().collect();
    let is_miss_simulated =
        experiment.simulated().flat_map(|it| &it.timeline.faults).any(|it| it.had_no_effect);
    Ok(Tried { is_miss_simulated, page: report::write(&record, folder)?, record, shared })
}

/// A shrunk fault is just long enough, so it matters where between two heartbeats it begins. The second try has about the
/// simulator's phase, and the golden ratio spreads the later ones over the 2 s.
fn lead(try_number: usize) -> Span {
    Span::from_millis(try_number.checked_sub(2).map_or(0, |later| (1_700 + 1_236 * later as u64) % 2_000))
}

fn summary(last: &Tried, tries: usize, sought: &[Failure]) -> Summary {
    let Tried { record, page, shared, .. } = last;
    let real = record.real.clone().unwrap_or_default();
    let answer = match (shared.is_empty(), tries) {
        (false, _) => format!("CONFIRMED on {}, in try {tries}", real.software),
        (true, 1) => format!("not reproduced in 1 try on {}", real.software),
        (true, _) => format!("not reproduced in {tries} tries on {}", real.software),
    };

    let mut out = Summary::default();
    out.unlabelled(format!("{}: {answer}", record.scenario));
    real.compare(&mut out);
    out.each("both have", (!shared.is_empty()).then(|| in_words(shared)));
    out.each("not seen", shared.is_empty().then(|| in_words(sought)));
    out.each("note", record.remarks.iter());
    let failing = real.simulated.iter().filter(|it| !it.failures.is_empty()).count();
    if shared.is_empty() && failing < real.simulated.len() {
        out.line(
            "hint",
            format!(
                "it also needs luck in the simulator, where {failing} of {} seeds fail; raise --tries",
                real.simulated.len()
            ),
        );
    }
    out.each(WARNING, record.reservations.iter().map(|it| &it.what));
    out.line("report", page.display());
    out
}

/// Takes the fixes from the report, or else searches for them.
fn fixes(past: &PastRun, spec: &RunSpec) -> Result<Vec<Fix>> {
    let saved = past
        .original
        .as_ref()
        .and_then(|file| serde_json::from_slice::<RunRecord>(&std::fs::read(file).ok()?).ok());
    if let Some(fixes) = saved.and_then(|record| record.why?.fixes) {
        return Ok(fixes);
    }
    let mut record = rerun::run(spec, Detail::Off)?.record;
    Proving { stored: spec, named: &past.named, folder: None, limit: ProofArgs::default(), announces: false }
        .explain_if_red(&mut record);
    Ok(record.why.and_then(|why| why.fixes).unwrap_or_default())
}

/// Tries the first fix in as many `runs` as the failure has needed.
fn try_fix(
    args: &ConfirmArgs,
    spec: &RunSpec,
    fixes: &[Fix],
    failures: &[Failure],
    runs: usize,
    folder: &Path,
) -> Result<Option<(Fix, Tried)>> {
    let mut out = Summary::default();
    let mut fixed = None;
    match fixes.iter().find(|fix| fix.edit.fix_bugs.is_empty()) {
        None if fixes.is_empty() => out.line("fix", "the simulator has none to try"),
        None => out.line("fix", "it needs a change to Kafka's code, and cannot be tried"),
        Some(fix) => {
            let experiment = experiment(args, &edited(spec, &fix.edit))?;
            let run =
                |number| attempt(args, &experiment, failures, number, &folder.join(format!("cure-{number}")));
            let tried = (2..=runs)
                .try_fold(run(1)?, |last, number| if last.is_fixed() { run(number) } else { Ok(last) })?;

            out.line("fix", format!("In the simulator: {}", fix.what));
            out.more(match tried.record.inconclusive() {
                Some(why) => format!("undecided: {why}"),
                None if tried.is_fixed() => {
                    format!("CONFIRMED: with it, {} passed", counted(runs as u64, "real run"))
                }
                None if let Some(gap) = tried.gaps().next() => format!("undecided: {}", gap.what),
                None if Failure::all(&tried.record).is_empty() => {
                    "undecided: a fault had no effect in the real run".to_owned()
                }
                None => format!(
                    "NOT CONFIRMED: with it, the real run has {}",
                    in_words(&Failure::all(&tried.record))
                ),
            });
            out.each(WARNING, tried.record.reservations.iter().map(|it| &it.what));
            out.line("report", tried.page.display());
            fixed = Some((fix.clone(), tried));
        }
    }

    if !args.json {
        say!("\n{out}");
    }
    Ok(fixed)
}

fn in_words(failures: &[Failure]) -> String {
    listed(&Vec::from_iter(SortedSet::from_iter(failures.iter().map(Failure::to_string))), 4)
}
