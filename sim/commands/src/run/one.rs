//! `trial run` with one seed: runs it in this process, and writes its report.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Result;
use trial_campaign::command::absolute;
use trial_faults::Fault;
use trial_reports::{RunRecord, Verdict};
use trial_runner::real::{Fitting, fit, insight};
use trial_runner::spec::EngineKind;
use trial_runner::{Detail, Finished, PreparedRun, RunSpec};
use trial_scenarios::Scenario;

use super::junit::Suites;
use super::outputs::Outputs;
use super::{RunArgs, parts};
use crate::input::recipe;
use crate::out::say;
use crate::out::status::Status;
use crate::proof::Proving;
use crate::results::repeat;
use crate::results::report;
use crate::results::summary::{mention_details, print_summary};
use crate::version::BUILD;

/// Runs the seed.
pub fn run(
    args: &RunArgs,
    spec: &RunSpec,
    mut prepared: PreparedRun,
    suites: &mut Suites<'_>,
) -> Result<Verdict> {
    let link = args.link.prepare(spec)?;
    let scenario = prepared.scenario.clone();
    let prints_summary = !args.json && args.events.is_none();
    let folder =
        args.report.clone().or_else(|| prints_summary.then(|| default_folder(args, spec, &scenario)));
    let folder = folder.as_deref();
    let is_repeatable = spec.engine.is_repeatable() && !args.real.is_wanted;
    let outputs = Outputs::check(args, folder, &scenario, is_repeatable)?;

    suites.begin(&scenario, spec.clone());
    prepared.options.detail = if folder.is_some() { Detail::Samples } else { Detail::Off };
    let mut finished = execute(args, prepared, &outputs)?;
    outputs.begin()?;

    if scenario.plan().entries.iter().any(|entry| matches!(entry.fault, Fault::Exec(_))) {
        finished.record = without_secrets(&finished.record)?;
    }
    let stored = is_repeatable.then(|| recipe::stored(spec, &scenario));
    report::attach(stored.as_ref(), folder)?;

    // This may save a copy of a piped input, so it is called only if the command is shown.
    let repeat = |copies| repeat_command(args, spec, &scenario, folder, copies);
    finished.record.repeat = folder.is_some().then(|| repeat(folder));

    let can_be_confirmed = stored.is_some()
        && finished.record.verdict == Verdict::Fail
        && fit(&mut scenario.clone(), Fitting { insight: insight(true, false), may_trim: true }).is_ok();
    finished.record.confirm = folder.filter(|_| can_be_confirmed).map(repeat::confirm_command);

    let exported = match outputs.metrics {
        Some(file) => parts::METRICS_FILE.get()(args, &mut finished, file)?,
        None => None,
    };
    if let Some(history) = &outputs.history {
        history.write(&finished)?;
    }
    let Finished { mut record, recorded: events, .. } = finished;
    let html = match folder {
        Some(folder) if is_repeatable => Some(report::write_portable(&record, spec, folder)?),
        Some(folder) => Some(report::write(&record, folder)?),
        None => None,
    };

    // The proof may be killed, so the verdict is saved first.
    suites.end(&record)?;
    suites.finish()?;
    if let Some(stored) = &stored {
        let proving = Proving { stored, named: spec, folder, limit: args.proof, announces: prints_summary };
        proving.add_to_report(&mut record)?;
        if prints_summary {
            proving.add_guess_to_report(&mut record)?;
        }
    }

    for line in events.iter().filter(|_| args.events.is_some()) {
        say!("{line}");
    }
    if args.json {
        report::print_json(&record)?;
    } else if prints_summary {
        print_summary(&record, html);
        if let Some(exported) = exported {
            say!("  metrics       {exported}");
        }
        say!("  repeat        {}", repeat(args.report.as_deref()));
        if let Some(command) = &record.confirm {
            say!("  on real Kafka {command}");
        }
        mention_details();
    }

    if !args.real.is_wanted {
        args.link.note_if_other_run(spec, &record);
    }
    if let Some(link) = link {
        link.print(&record, prints_summary)?;
    }
    Ok(record.verdict)
}

/// Returns the command that repeats the run, whose report is in `folder`. Piped inputs are saved in `copies`.
fn repeat_command(
    args: &RunArgs,
    spec: &RunSpec,
    scenario: &Scenario,
    folder: Option<&Path>,
    copies: Option<&Path>,
) -> String {
    let mut spec = spec.clone();
    let mut words = Vec::new();
    if args.real.is_wanted {
        spec.changes.kafka.take_if(|_| args.real.brokers.has_version());
        words = args.real.brokers.words();
        words.extend(args.chain.words());
        // The next run compares itself with the trail in this folder.
        if let Some(folder) = folder.filter(|_| args.real.brokers.are_seeded()) {
            words.extend(["--report".to_owned(), absolute(folder).display().to_string()]);
        }
    }
    repeat::extended(repeat::command(&spec, &scenario.mask(), copies), &words)
}

/// Runs to the end, with a progress bar on a terminal.
fn execute(args: &RunArgs, prepared: PreparedRun, outputs: &Outputs<'_>) -> Result<Finished> {
    if args.real.is_wanted {
        return parts::REAL_BROKERS.get()(args, prepared, outputs);
    }
    if prepared.engine.is_real() {
        return (parts::REMOTE_CLUSTER.get().execute)(args, prepared, outputs);
    }

    let began = Instant::now();
    let status = Status::unless(args.json);
    status.say(&prepared.scenario.name);

    let mut finished = prepared.run(&mut |now, planned| {
        // An error comes up again after the run.
        outputs.begin().ok();
        status.advance(now, planned);
    })?;
    BUILD.stamp(&mut finished.record, began.elapsed());
    Ok(finished)
}

/// Returns the default report folder, which is unique per scenario or file, seed, version, variant and engine.
fn default_folder(args: &RunArgs, spec: &RunSpec, scenario: &Scenario) -> PathBuf {
    let mut name = format!("{}-{}", args.scenario.report_name(&scenario.name), spec.seed);
    name.extend(spec.changes.kafka.map(|kafka| format!("-kafka{kafka}")));
    if spec.variant != scenario.all_variants()[0] {
        name.extend(spec.variant.group_protocol.map(|protocol| format!("-{}", protocol.name())));
        name.extend(spec.variant.transaction_version.map(|version| format!("-tv{version}")));
    }
    if spec.engine != EngineKind::World {
        name += &format!("-{}", spec.engine.name());
    }
    name += args.real.suffix();
    if spec.changes.has_edits() {
        name += "-changed";
    }
    PathBuf::from("trial-report").join(name)
}

/// Masks every text of a record. Shell commands and their output show up in many of its parts.
fn without_secrets(record: &RunRecord) -> Result<RunRecord> {
    fn mask(value: &mut serde_json::Value) {
        match value {
            serde_json::Value::String(text) => *text = crate::out::masked(text),
            serde_json::Value::Array(items) => items.iter_mut().for_each(mask),
            serde_json::Value::Object(fields) => fields.values_mut().for_each(mask),
            _ => {}
        }
    }

    let mut value = serde_json::to_value(record)?;
    mask(&mut value);

    // The JSON form leaves the concerns out.
    let mut masked: RunRecord = serde_json::from_value(value)?;
    for (copy, original) in masked.reservations.iter_mut().zip(&record.reservations) {
        copy.concern.clone_from(&original.concern);
    }
    Ok(masked)
}
