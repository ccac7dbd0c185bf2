//! `trial run --seeds`: runs a range of seeds on all cores and prints the results in order.

use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::Result;
use tempfile::NamedTempFile;
use trial_campaign::command::absolute;
use trial_campaign::{Breakdown, Completed, Extent, Job, Pool};
use trial_reports::answer::NOT_TESTED;
use trial_reports::{CauseRecord, Reservation, Verdict};
use trial_runner::spec::{Changes, EngineKind, ScenarioSource};
use trial_runner::{PreparedRun, RunSpec};
use trial_text::format::{count, counted};

use super::RunArgs;
use super::junit::Suites;
use crate::flags::{ProofArgs, Range};
use crate::input::{duration, files, recipe};
use crate::out::status::Status;
use crate::out::{self, complain, say};
use crate::proof::Proving;
use crate::results::repeat;
use crate::results::shrunk::print_paragraph;
use crate::results::summary::print_failures;

/// Runs the seeds, and returns the verdict on them all.
pub fn run(
    args: &RunArgs,
    spec: &RunSpec,
    prepared: &PreparedRun,
    seeds: Range,
    suites: &mut Suites<'_>,
) -> Result<Verdict> {
    let scenario = &prepared.scenario;
    // The file must outlive the workers.
    let (template, _corpus_copy) = job(spec, prepared)?;
    // Runs in real time would disturb each other, and long ones need gigabytes each.
    let one_by_one =
        spec.engine == EngineKind::Tcp || duration::note_if_long(scenario, &spec.engine).is_some();
    let mut pool =
        Pool::of_workers(args.proof.jobs.or(one_by_one.then_some(NonZeroUsize::MIN)), Duration::MAX)?;

    let variants = if args.every_variant { scenario.all_variants() } else { vec![scenario.variant()] };
    let runs = variants.iter().flat_map(|variant| (seeds.first..=seeds.last).map(|seed| (*variant, seed)));
    let mut upcoming = runs.clone();
    let mut verdict = Verdict::Pass;

    for (variant, seed) in runs {
        while pool.has_room()
            && let Some((variant, seed)) = upcoming.next()
        {
            pool.submit(Job { spec: RunSpec { variant, seed, ..template.spec.clone() }, ..template.clone() });
        }

        let spec = RunSpec { variant, seed, ..spec.clone() };
        // Scripts pick the lines of results by " seed ", so this one avoids that word.
        let _status = Status::logged(&format!("{}: run {seed} of {}", scenario.name, seeds.last));
        suites.begin(scenario, spec.clone());
        let repeat = repeat::command(&spec, &scenario.mask(), args.report.as_deref());
        match pool.answer()? {
            Ok(mut completed) => {
                suites.end(&completed.record)?;
                print(&completed, args.json);

                if completed.record.verdict == Verdict::Fail && !args.json && spec.engine.is_repeatable() {
                    let stored = recipe::stored(&spec, &scenario.clone().choose(variant)?);
                    // With --keep-going, there may be a thousand more.
                    let limit = ProofArgs {
                        no_reruns: args.proof.no_reruns || verdict == Verdict::Fail,
                        ..args.proof
                    };
                    let is_last =
                        !args.keep_going || (seed == seeds.last && variants.last() == Some(&variant));
                    if !limit.no_reruns {
                        // The proof has workers of its own, and the job may be killed before it ends.
                        pool.suspend();
                        if is_last { suites.finish() } else { suites.flush() }?;
                    }

                    let proving = Proving {
                        stored: &stored,
                        named: &spec,
                        folder: args.report.as_deref(),
                        limit,
                        announces: !args.json,
                    };
                    proving.explain_if_red(&mut completed.record);
                }
                if completed.record.verdict == Verdict::Fail && !args.json {
                    print_failures(&completed.record);
                    say!("repeat: {repeat}");
                }
                if verdict == Verdict::Pass && !args.json {
                    completed.record.missing().iter().for_each(|gap| print_paragraph(NOT_TESTED, gap));
                }
                verdict = verdict.and(completed.record.verdict);
            }
            Err(error @ (Breakdown::Refused(_) | Breakdown::Aborted(_) | Breakdown::OutOfMemory(_))) => {
                return Err(error.into());
            }
            Err(crash) => {
                suites.abort(&crash.to_string())?;
                complain!("error: seed {seed}: {crash}\nrepeat: {repeat}");
                verdict = Verdict::Fail;
            }
        }

        // A red seed says more than an inconclusive one, so the search goes on after that.
        let has_no_reader = out::failure().is_some() && args.junit.is_none();
        if has_no_reader || (verdict == Verdict::Fail && !args.keep_going) {
            break;
        }
    }

    suites.finish()?;
    Ok(verdict)
}

/// Describes what all runs have in common. The corpus may have come from a pipe, so the workers read a copy.
fn job(spec: &RunSpec, prepared: &PreparedRun) -> Result<(Job, Option<NamedTempFile>)> {
    let corpus = prepared.options.corpus.as_ref();
    let copy = corpus.map(|(_, text)| files::corpus_copy(text)).transpose()?;

    // The workers get the changes already made, and no secrets.
    let spec = RunSpec {
        source: ScenarioSource::generated(prepared.scenario.current_text()),
        changes: Changes::default(),
        alerts: spec.alerts.located(&absolute),
        corpus: corpus.map(|(name, _)| name.into()),
        ..spec.clone()
    };
    let corpus_copy = copy.as_ref().map(|file| file.path().to_owned());
    Ok((Job { corpus_copy, extent: Extent::Whole, ..Job::new(spec) }, copy))
}

fn print(Completed { record, output }: &Completed, json: bool) {
    if json {
        return say!("{}", output.json);
    }

    let verb = |cause: &CauseRecord| if cause.violations > 0 { "matches" } else { "met" };
    let causes: String =
        record.causes.iter().map(|cause| format!(", {} {}", verb(cause), cause.name)).collect();
    let counts = record.record_counts().into_iter().filter(|figure| figure.is_harm && figure.count > 0);
    let harm: String = counts.map(|figure| format!(", {} {}", count(figure.count), figure.title())).collect();
    let is_expected = record.caveat().is_some_and(|caveat| caveat.tolerated.is_empty());
    let reserved = Reservation::in_words(&record.reservations).map_or(String::new(), |it| format!(", {it}"));
    let reproduced = String::from_iter(record.reproduction.as_ref().map(|it| format!(", {}", it.answer())));

    // Beside lost records, "0 violations" would read as a contradiction.
    let violations = match record.violation_total() {
        0 if !harm.is_empty() => String::new(),
        total => format!(", {}", counted(total, "violation")),
    };

    say!(
        "{:<20} seed {:<6} {} {} {} acknowledged{violations}{}{}{causes}{harm}{}{reserved}{reproduced}",
        record.scenario,
        record.seed,
        record.verdict.word(),
        record.trace_hash,
        counted(record.acked_records, "record"),
        if record.variant.is_empty() { "" } else { ", " },
        record.variant,
        if is_expected { ", as expected" } else { "" },
    );
}
