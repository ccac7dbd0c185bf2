//! The part of `trial compare` that takes two runs and shows where they part.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use trial_campaign::command::shell_words;
use trial_explain::Parting;
use trial_reports::Side;
use trial_runner::spec::options::EDITS;
use trial_scenarios::secret::Mask;

use super::CompareArgs;
use crate::flags::{EditFlags, PastRunArgs, PastRunFlags};
use crate::input::past_run::{PastRun, is_session, report_folder};
use crate::input::recipe;

/// Returns true if the arguments name runs that have no report yet.
pub fn needs_running(args: &CompareArgs) -> bool {
    args.options.changes.has_edits()
        || !args.seed.is_empty()
        || args.reports.iter().any(|path| is_runnable(path))
}

/// Returns true if the arguments are two reports whose runs can be repeated.
pub fn are_repeatable(args: &CompareArgs) -> bool {
    let has_recipe =
        |path: &Path| report_folder(path).is_some_and(|folder| folder.join(recipe::FILE).is_file());
    matches!(&args.reports[..], [a, b] if has_recipe(a) && has_recipe(b))
}

fn is_runnable(path: &Path) -> bool {
    let is_built_in = || trial_scenarios::catalog::FILES.iter().any(|(name, _)| path == Path::new(name));
    is_session(path) || path.extension().is_some_and(|it| it == "toml") || (!path.exists() && is_built_in())
}

/// Records both runs. Returns their figures and their first difference. Changes apply to the second run.
pub fn runs(args: &CompareArgs) -> Result<(Vec<Side>, Parting)> {
    let CompareArgs { reports, options, seed, .. } = args;
    ensure!(seed.len() <= 2, "--seed: give one seed for both runs, or one for each");
    let (first, second) = match &reports[..] {
        [first, second] => (first, second),
        [only] if options.changes.has_edits() || seed.len() == 2 => (only, only),
        _ => bail!("give two runs, or one with --set, --without-fault or two seeds"),
    };

    let load = |path: &Path, seed: Option<&u64>, edits: &EditFlags| {
        let run = path.display().to_string();
        let source = PastRunArgs {
            run: Some(run.clone()),
            seed: seed.copied(),
            options: PastRunFlags(edits.0.clone()),
            ..PastRunArgs::default()
        };
        let found = PastRun::find(&source)?;
        let name = format!(
            "{run}{}{}",
            seed.map(|it| format!(" --seed {it}")).unwrap_or_default(),
            shell_words(&found.named.flags(EDITS, &Mask::default()))
        );
        found.load().map(|(recording, record)| (name, recording, record))
    };
    let changed = load(second, seed.last(), options)?;
    let runs = [load(first, seed.first(), &EditFlags::default())?, changed];

    let parting = trial_explain::parting(
        runs.each_ref().map(|(name, recording, record)| (name.as_str(), recording, record)),
    );
    let sides = runs.map(|(name, _, record)| Side { name, records: vec![trial_reports::from_run(&record)] });
    Ok((sides.into(), parting))
}
