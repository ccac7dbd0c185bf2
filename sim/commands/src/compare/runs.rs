//! The part of `trial compare` that takes two runs and shows where they part.

use anyhow::{Result, bail, ensure};
use trial_campaign::command::shell_words;
use trial_explain::Parting;
use trial_reports::Side;
use trial_runner::spec::options::EDITS;
use trial_scenarios::secret::Mask;

use super::CompareArgs;
use crate::flags::{EditFlags, PastRunArgs, PastRunFlags};
use crate::input::{Kind, Named, recipe};
use crate::past_run::PastRun;

/// Returns true if the arguments name runs that have no report yet.
pub fn needs_running(args: &CompareArgs) -> bool {
    args.options.changes.has_edits() || !args.seed.is_empty() || args.reports.iter().any(is_runnable)
}

/// Returns true if the arguments are two reports whose runs can be repeated.
pub fn are_repeatable(args: &CompareArgs) -> bool {
    let has_recipe =
        |named: &Named| matches!(named.kind(), Kind::Report(folder) if folder.join(recipe::FILE).is_file());
    matches!(&args.reports[..], [a, b] if has_recipe(a) && has_recipe(b))
}

fn is_runnable(named: &Named) -> bool {
    match named.kind() {
        Kind::Session => true,
        // The results of a benchmark may be in any other file, and in a folder that is named like a scenario.
        Kind::File => named.path().extension().is_some_and(|ending| ending == "toml"),
        Kind::BuiltIn => !named.path().exists(),
        Kind::Report(_) | Kind::Folder | Kind::Deployment | Kind::Link | Kind::Unknown => false,
    }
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

    let load = |run: &Named, seed: Option<&u64>, edits: &EditFlags| {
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
