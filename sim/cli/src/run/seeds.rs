//! `trial run --seeds`: runs a range of seeds on all cores and prints the results in order.

use std::io::Write;
use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::{Context, Result};
use tempfile::NamedTempFile;
use trial_campaign::{Breakdown, Completed, Job, JobEngine};
use trial_reports::{CauseRecord, Verdict};
use trial_runner::RunOptions;
use trial_scenarios::Scenario;

use crate::args::{Engine, Run, Seeds, Wire};
use crate::explain::recipe::Recipe;
use crate::junit::Suites;
use crate::out::{complain, say};
use crate::repeat::command;
use crate::summary::print_failures;

/// Runs the seeds. Returns true if all passed.
pub fn run(
    run: &Run,
    scenario: &Scenario,
    options: &RunOptions,
    seeds: Seeds,
    suites: &mut Suites<'_>,
) -> Result<bool> {
    let (template, _corpus) = job(run, scenario, options)?;
    // Runs in real time would disturb each other, and long ones need gigabytes each.
    let one_by_one = run.engine == Engine::Tcp || crate::run::long(scenario, run.engine).is_some();
    let mut pool = crate::worker::pool(run.jobs.or(one_by_one.then_some(NonZeroUsize::MIN)), Duration::MAX)?;
    let variants = if run.every_variant { scenario.all_variants() } else { vec![scenario.variant()] };
    let runs = variants.iter().flat_map(|variant| (seeds.first..=seeds.last).map(|seed| (*variant, seed)));
    let (mut upcoming, mut all_passed) = (runs.clone(), true);
    for (variant, seed) in runs {
        while pool.has_room()
            && let Some((variant, seed)) = upcoming.next()
        {
            pool.submit(Job { variant, seed, ..template.clone() });
        }
        suites.begin(scenario, variant, seed);
        let repeat = command(run, &scenario.mask(), variant, seed);
        match pool.answer()? {
            Ok(mut completed) => {
                if completed.record.verdict == Verdict::Fail
                    && !run.json
                    && let Some(mut recipe) = Recipe::of_run(run, &scenario.clone().choose(variant)?)
                {
                    recipe.seed = seed;
                    recipe.explain_if_red(&mut completed.record);
                }
                suites.end(&completed.record)?;
                print(&completed, &repeat, run.json);
                all_passed &= completed.record.verdict == Verdict::Pass;
            }
            Err(error @ (Breakdown::Refused(_) | Breakdown::Aborted(_) | Breakdown::OutOfMemory(_))) => {
                return Err(error.into());
            }
            Err(crash) => {
                suites.abort(&crash.to_string())?;
                complain!("error: seed {seed}: {crash}\nrepeat: {repeat}");
                all_passed = false;
            }
        }
        let has_no_reader = crate::out::failure().is_some() && run.junit.is_none();
        if has_no_reader || (!all_passed && !run.keep_going) {
            break;
        }
    }
    Ok(all_passed)
}

/// Describes what all runs have in common. The corpus may have come from a pipe, so the workers read a copy.
fn job(run: &Run, scenario: &Scenario, options: &RunOptions) -> Result<(Job, Option<NamedTempFile>)> {
    let copy = |text: &[u8]| NamedTempFile::new().and_then(|mut file| file.write_all(text).map(|()| file));
    let corpus = options.corpus.as_ref().map(|(_, text)| copy(text)).transpose();
    let corpus = corpus.context("--corpus: cannot write a temporary copy; check TMPDIR")?;
    let job = Job {
        scenario: scenario.file().to_string(),
        legacy: scenario.legacy,
        engine: match (run.engine, run.wire) {
            (Engine::World, Wire::Typed) => JobEngine::World,
            (Engine::World, Wire::Bytes) => JobEngine::WorldBytes,
            (Engine::Turmoil, _) => JobEngine::Turmoil,
            (Engine::Tcp, _) => JobEngine::Tcp,
        },
        corpus: options
            .corpus
            .as_ref()
            .zip(corpus.as_ref())
            .map(|((name, _), copy)| (name.clone(), copy.path().into())),
        detailed: true,
        alerts: run.alerts.arguments(),
        ..Job::default()
    };
    Ok((job, corpus))
}

fn print(Completed { record, output }: &Completed, repeat: &str, json: bool) {
    if json {
        return say!("{}", output.json);
    }
    let verb = |cause: &CauseRecord| if cause.violations > 0 { "caused by" } else { "met" };
    let causes: String =
        record.causes.iter().map(|cause| format!(", {} {}", verb(cause), cause.name)).collect();
    let counts = [
        (record.lost_records, "lost"),
        (record.duplicated_records, "duplicated"),
        (record.out_of_order_records, "out of order"),
    ];
    let harm: String = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, how)| format!(", {count} {how}"))
        .collect();
    say!(
        "{:<20} seed {:<6} {} {} {} records acknowledged, {} violations{}{}{causes}{harm}",
        record.scenario,
        record.seed,
        record.verdict_in_words(),
        record.trace_hash,
        record.acked_records,
        record.violations.len(),
        if record.variant.is_empty() { "" } else { ", " },
        record.variant,
    );
    if record.verdict == Verdict::Fail {
        print_failures(record);
        say!("repeat: {repeat}");
    }
}
