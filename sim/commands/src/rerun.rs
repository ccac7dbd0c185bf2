//! Repeats a run in this process: to explain it, to look into it, or to learn which faults it draws.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};
use trial_reports::{RunRecord, Verdict};
use trial_runner::spec::{Changes, EngineKind};
use trial_runner::{Capture, Detail, Finished, Preloaded, PreparedRun, RunSpec};

use crate::input::session::SESSIONS;
use crate::input::{files, recipe};
use crate::out::complain;
use crate::out::status::Status;
use crate::version::BUILD;

/// Carries out a run to its end, with the inputs of its session if it has one.
pub fn run(spec: &RunSpec, detail: Detail) -> Result<Finished> {
    run_recording(spec, detail, 0)
}

/// Like [`run`], and keeps the recording of the cluster at this position.
pub fn run_recording(spec: &RunSpec, detail: Detail, cluster: usize) -> Result<Finished> {
    let began = Instant::now();
    let files = Preloaded { corpus: files::corpus(spec)?, exporter: None };
    let mut prepared = PreparedRun::new(spec, files, Capture { detail, ..Capture::default() })?;
    prepared.options.cluster = cluster;

    let status = Status::logged(&format!("repeating the run of {}", prepared.scenario.name));
    let mut finished = match &spec.session {
        Some(file) => (SESSIONS.get().replay)(spec, file, prepared)?,
        None => crate::memory::whole(prepared.run(&mut |now, planned| status.advance(now, planned))?)?,
    };
    BUILD.stamp(&mut finished.record, began.elapsed());
    Ok(finished)
}

/// If the run of `spec` was red, repeats it with recording on and adds the explanation to its record.
pub fn explain_if_red(spec: &RunSpec, record: &mut RunRecord) {
    if needs_explanation(record) {
        explain(spec, record);
    }
}

/// Returns true if a run went red for a reason that a recording can show.
pub fn needs_explanation(record: &RunRecord) -> bool {
    record.verdict == Verdict::Fail && record.stopped.is_none() && !record.lacks_only_expected_harm()
}

/// Repeats a run with a recording, and takes over its explanation.
pub fn explain(spec: &RunSpec, record: &mut RunRecord) {
    match run(spec, Detail::Full).map(|again| again.record) {
        Ok(again) if again.trace_hash != record.trace_hash => {
            complain!("note: no explanation: the run differs when repeated")
        }
        // The repeat has no alert rules. If it passes, only an alert failed, which no chain explains.
        Ok(again) if again.verdict != record.verdict => {}
        Ok(again) => {
            record.why = again.why;
            record.frames = again.frames;
            for (cluster, again) in record.clusters.iter_mut().zip(again.clusters) {
                cluster.record.frames = again.record.frames;
            }
        }
        Err(error) => complain!("note: no explanation: {error:#}"),
    }
}

/// Makes a spec's `--set` and `--without-fault` ready to apply, and prints notes on them. To lose a fault, a nemesis
/// first runs to draw them all.
pub fn prepare_edits(spec: &mut RunSpec) -> Result<()> {
    if !spec.changes.has_edits() {
        return Ok(());
    }

    let mut scenario = spec.unedited_scenario()?;
    if scenario.nemesis.is_some() && !spec.changes.without_faults.is_empty() {
        let mut drawing = recipe::stored(spec, &scenario);
        if !drawing.engine.is_repeatable() {
            drawing = RunSpec { engine: EngineKind::World, corpus: None, ..drawing };
        }
        spec.changes.drawn = run(&drawing, Detail::Off)?.record.drawn_scenario;
        scenario = spec.unedited_scenario()?;
    }

    for note in scenario.notes_on(&spec.changes.set) {
        complain!("note: --set: {note}");
    }
    Ok(())
}

/// Returns a stored spec with `changes` made to its scenario.
pub fn changed(spec: RunSpec, changes: Changes) -> Result<RunSpec> {
    if changes == Changes::default() {
        return Ok(spec);
    }
    let mut spec = RunSpec { changes, ..spec };
    prepare_edits(&mut spec)?;
    Ok(recipe::stored(&spec, &spec.scenario()?))
}

/// Describes a recorded session as a recipe would.
pub fn of_session(file: &Path, recorded: &RunSpec) -> Result<RunSpec> {
    let scenario = recorded.scenario().with_context(|| file.display().to_string())?;
    Ok(recipe::stored(&RunSpec { session: Some(file.to_owned()), ..recorded.clone() }, &scenario))
}
