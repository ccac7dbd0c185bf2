//! `trial shrink`: reduces a failing scenario or session and prints the result.

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use trial_campaign::Excerpt;
use trial_campaign::shrink::{Case, SCENARIO, SESSION, Saved, Shrinker};
use trial_scenarios::{Scenario, Variant};
use trial_server::session::{MAGIC, list_inputs};
use trial_text::format::counted;

use crate::args::Shrink;
use crate::campaign::Status;
use crate::out::say;
use crate::{input, run, worker};

/// Shrinks the run and writes its folder.
pub fn shrink(args: &Shrink) -> Result<bool> {
    let (scenario, seed, session) = load(args)?;
    let mut scenario = scenario.without_secrets()?;
    args.choices.causes.apply(&mut scenario)?;
    let name = input::report_name(&args.scenario, &scenario.name);
    let folder =
        args.report.clone().unwrap_or_else(|| PathBuf::from(format!("trial-report/{name}-shrunk-{seed}")));
    let original = Path::new(&args.scenario).canonicalize().ok();
    ensure!(
        original.is_none()
            || [SCENARIO, SESSION].iter().all(|name| folder.join(name).canonicalize().ok() != original),
        "the result would overwrite {}; choose another folder with --report",
        args.scenario
    );
    // Only check the folder for now: the run may not fail.
    input::report_folder(&folder)?.iter().try_for_each(std::fs::remove_dir).ok();
    let mut pool = worker::pool(args.effort.jobs, args.effort.hang_after)?;
    let mut status = Status::new();
    let progress = &mut |size| status.show(format!("shrinking: {size}"));
    let mut shrinker = Shrinker { pool: &mut pool, runs_max: args.effort.shrink_runs, progress };
    let shrunk = shrinker.shrink(
        Case::new(&scenario, seed, session).with_alerts(&args.choices.alerts.arguments()),
        args.violation.as_deref(),
        Some(&folder),
    )?;
    let saved = shrunk.save(&mut pool, &folder)?;
    drop(status);
    if args.json {
        say!("{}", serde_json::to_string(&saved)?);
    } else {
        say!("{}\n{}: {}", saved.scenario, scenario.name, saved.failure);
        print(&saved, &folder);
    }
    Ok(true)
}

/// Returns the scenario, the seed, and the inputs if the argument is a session.
fn load(args: &Shrink) -> Result<(Scenario, u64, Option<Excerpt>)> {
    let (file, variant) = (Path::new(&args.scenario), run::wanted(args.choices.variant));
    if !is_session(file) {
        let scenario = input::scenario(&args.scenario)?;
        let scenario = if args.nemesis { scenario.under_nemesis() } else { scenario };
        return Ok((scenario.choose(variant)?, args.seed.unwrap_or(1), None));
    }
    ensure!(
        args.seed.is_none()
            && !args.nemesis
            && args.choices.alerts.files.is_empty()
            && variant == Variant::default(),
        "a session has its own seed, faults and variant, and no alerts; remove those flags"
    );
    let (session, header) = worker::open_session(file)?;
    let excerpt = Excerpt { file: file.to_owned(), inputs: list_inputs(session), record_to: None };
    Ok((header.scenario()?, header.seed, Some(excerpt)))
}

fn is_session(file: &Path) -> bool {
    let mut start = [0; MAGIC.len()];
    file.is_file()
        && std::fs::File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == *MAGIC
}

/// Prints the reasons, the size and the command of a shrunk case.
pub fn print(saved: &Saved, folder: &Path) {
    for (index, sentence) in saved.why.iter().enumerate() {
        say!("  {:<14}{sentence}", if index == 0 { "why" } else { "" });
    }
    let limit = if saved.exhausted { "; a higher --shrink-runs may get further" } else { "" };
    say!("  shrunk from   {}", saved.before);
    say!("  to            {} (in {}{limit})", saved.after, counted(saved.runs.into(), "run"));
    say!("  folder        {}", folder.display());
    say!("  repeat        {}", saved.repeat);
    match &saved.repeat_without_session {
        Some(command) => say!("  or            {command}"),
        None if saved.before.inputs > 0 => {
            say!("                the scenario alone does not fail; it needs the recorded requests")
        }
        None => {}
    }
}
