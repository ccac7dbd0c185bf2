//! Runs the settings of a sweep one by one, each as a benchmark of its own, and joins their records.
//!
//! After each run, `bench.json` is written with a mark of the command. The same command finds it, and goes on from there.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tempfile::NamedTempFile;
use trial_bench::plan::{BenchPlan, ValueStyle};
use trial_bench::question::{BenchAnswer, BenchQuestion};
use trial_bench::trade_off::Goal;
use trial_bench::verdict::is_stopped;
use trial_reports::{
    BENCH_FILES, BenchRecord, BenchRun, BenchSetting, Reservation, ReservationKind, RunState, Verdict,
    bench_json,
};
use trial_text::format::counted;
use trial_workloads::{Pace, Rate};

use super::args::Bench;
use super::grid::{Grid, Setting, variant};
use super::record::name_no_winner;
use super::request;
use crate::input::files;
use crate::out::complain;
use crate::results::report;
use crate::version;

/// The default rate of a simulated `--codecs`.
const CODECS_PER_S: u64 = 5_000;
/// The name of the setting that marks the record of an unfinished sweep.
const UNFINISHED: &str = "unfinished sweep";

/// Runs the sweep, and reports on it.
pub(super) fn run(bench: &Bench) -> Result<Verdict> {
    let (with_payload, _copy) = with_payload_read(bench)?;
    let grid = Grid::of(&with_rate_for_codecs(with_payload))?;
    let mut plan = check(&grid)?;
    ensure!(
        !matches!(plan.question, BenchQuestion::Backlog { .. }),
        "--repeat cannot be used with a workload that has a backlog; run the command several times"
    );
    let seeks_throughput = plan.loads.iter().any(|load| load.pace == Pace::Unlimited)
        || matches!(plan.question, BenchQuestion::HighestRate { .. });
    let goal = Goal { p99: bench.p99, seeks_throughput };

    let mark = BenchSetting {
        of: "load".to_owned(),
        name: UNFINISHED.to_owned(),
        value: fingerprint(bench),
        given: false,
    };
    let (folder, mut all) = match unfinished(bench, &mark) {
        Some((folder, record)) => (Some(folder), Some(record)),
        None => (super::report_folder(bench), None),
    };
    if bench.codecs {
        plan.note_formats();
    }
    let bench = &Bench { report: folder.clone(), ..bench.clone() };
    super::preflight(bench, &plan)?;

    let order = grid.order();
    let made = all.as_ref().map_or(0, |record| record.runs.len());
    if let (Some(folder), 1..) = (&folder, made) {
        let runs = counted(order.len() as u64, "run");
        complain!("note: continuing after {made} of {runs}; to start over, delete {}", folder.display());
    }

    for (number, (repetition, setting)) in order.iter().enumerate().skip(made) {
        let place = format!("{} of {}", number + 1, order.len());
        let record = measure(&grid.settings[*setting], *repetition, place)?;
        let so_far = joined(all.take(), record);
        let joined = all.insert(so_far);
        if let Some(folder) = &folder {
            let marked = marked(joined.clone(), &mark, order.len());
            report::replace(
                folder,
                &super::REPORT_FILES[1..],
                &[(BENCH_FILES[0].to_owned(), bench_json(&marked))],
            )?;
        }
        if super::progress::is_interrupted() || is_stopped(joined) {
            break;
        }
    }

    plan.question = grid.question(goal);
    let mut record = concluded(bench, &plan, all.context("the sweep has no runs")?, goal);
    if is_stopped(&record) {
        record.settings.push(mark);
    }
    super::finish(bench, &record, Some(&plan))
}

/// Makes the record that stays behind if the sweep is killed.
fn marked(mut record: BenchRecord, mark: &BenchSetting, planned: usize) -> BenchRecord {
    name_no_winner(&mut record, planned);
    record.tell([ReservationKind::Interrupted.because("The sweep has not ended".to_owned())]);
    record.verdict = Some(Verdict::Inconclusive);
    record.settings.push(mark.clone());
    record
}

/// Gives a simulated comparison of codecs a rate, since thirteen saturated clusters take minutes.
fn with_rate_for_codecs(mut bench: Bench) -> Bench {
    let has_load =
        bench.rate.is_some() || bench.ramp.is_some() || bench.records.is_some() || !bench.files.is_empty();
    if bench.codecs && bench.is_simulated() && !(has_load || bench.sweeps_rate() || bench.max) {
        complain!(
            "note: comparing at {CODECS_PER_S} records/s; give your own --rate, because it decides the size of batches"
        );
        bench.rate = Some(Rate::per_second(CODECS_PER_S));
    }
    bench
}

/// Reads the payload once for all settings. If each has to read it, a pipe is copied to the file that is returned.
fn with_payload_read(bench: &Bench) -> Result<(Bench, Option<NamedTempFile>)> {
    let varies =
        |(name, _): &(String, _)| ["size", "record-size", "payload"].contains(&name.trim_start_matches('-'));
    let mut bench = bench.clone();
    if bench.payload.is_some() && bench.files.is_empty() && !bench.sweep.iter().any(varies) {
        bench.values = ValueStyle::Read(request::request(&bench).contents()?);
        return Ok((bench, None));
    }

    let copy = bench.payload.as_deref().map(spooled).transpose()?.flatten();
    if let Some(copy) = &copy {
        bench.payload = Some(copy.path().to_owned());
    }
    Ok((bench, copy))
}

/// Copies a payload from a pipe to a temporary file. Any other path gives `None`.
fn spooled(path: &Path) -> Result<Option<NamedTempFile>> {
    if !path.metadata().is_ok_and(|it| !it.is_file() && !it.is_dir()) {
        return Ok(None);
    }

    // Reading keeps the pipe's bytes as they were, which a binary payload needs.
    files::long_text(path).with_context(|| format!("--payload {}: cannot be read", path.display()))?;
    files::piped(path).map(|bytes| files::corpus_copy(&bytes)).transpose()
}

/// Plans every setting, so that a bad one fails before any has run. Returns the first plan.
fn check(grid: &Grid) -> Result<BenchPlan> {
    let plan = |setting: &Bench| {
        super::check_flags(setting)?;
        let plan = request::plan(setting)?;
        super::split::check(setting, &plan)?;
        if setting.is_simulated() {
            super::simulation::check(setting, &plan)?;
        }
        Ok(plan)
    };
    let first = plan(&grid.settings[0])?;
    for setting in &grid.settings[1..] {
        let planned: Result<BenchPlan> = plan(setting);
        planned.with_context(|| format!("with {}", variant(setting).name))?;
    }
    Ok(first)
}

/// Measures one setting. The record has only the run that stands for it.
fn measure(setting: &Bench, repetition: u32, place: String) -> Result<BenchRecord> {
    let variant = variant(setting);
    let setting = Bench {
        seed: setting.seed.wrapping_add(repetition.into()),
        setting: Some(Setting { variant: variant.clone(), place }),
        ..setting.clone()
    };
    let mut plan = request::plan(&setting)?;
    let mut record = super::measure(&setting, &mut plan)?.context("a follower runs no sweep of its own")?;

    // A search without a result ends at its lowest rate, which then was too high.
    let kept = record
        .best
        .or(record.runs.len().checked_sub(1))
        .context("interrupted before anything was measured")?;
    let run = record.runs.swap_remove(kept);
    let state = match run.state {
        _ if record.runs.iter().any(|run| run.state == RunState::Interrupted) => RunState::Interrupted,
        RunState::Sustained | RunState::Unsteady if record.best.is_none() => RunState::Overloaded,
        state => state,
    };
    if let Some(bands) = &mut record.target.bands {
        bands.runs = Vec::from_iter(bands.runs.get(kept).cloned());
    }

    let is_varied = |name: &str| {
        variant.varied.keys().any(|varied| varied.rsplit(':').next() == Some(&name.replace(' ', "-")))
    };
    record.settings.retain(|setting| !is_varied(&setting.name));
    record.notes.retain(|note| !depends_on_choice(note));
    if ["brokers", "machine"].iter().any(|flag| variant.varied.contains_key(*flag)) {
        "several clusters".clone_into(&mut record.target.name);
        record.target.profile = None;
    }

    let run = BenchRun { name: variant.name, varied: variant.varied, state, ..run };
    Ok(BenchRecord { runs: vec![run], best: None, ..record })
}

/// Returns true for a note that is made anew once all runs are there.
fn depends_on_choice(note: &Reservation) -> bool {
    matches!(
        note.kind,
        ReservationKind::Unsteady | ReservationKind::ModelError | ReservationKind::ZoneTraffic
    )
}

fn joined(all: Option<BenchRecord>, next: BenchRecord) -> BenchRecord {
    let Some(mut all) = all else { return next };
    all.runs.extend(next.runs);
    if let Some((all, next)) = all.target.bands.as_mut().zip(next.target.bands) {
        all.runs.extend(next.runs);
    }
    all.tell(next.notes);
    all.tell(next.reservations);
    all
}

/// Picks the setting to recommend, and adds the notes that depend on it.
fn concluded(bench: &Bench, plan: &BenchPlan, all: BenchRecord, goal: Goal) -> BenchRecord {
    let BenchRecord { mut target, mut notes, mut reservations, runs, settings, started, .. } = all;
    let (mut answer, _) = BenchAnswer::of_sweep(runs, goal);
    if !answer.is_complete(&plan.question) {
        answer.best = None;
    }
    if let Some(bands) = &mut target.bands {
        if let Some(best) = answer.best.and_then(|best| bands.runs.get(best)) {
            (bands.p50, bands.p99) = (best.p50.factors, best.p99.factors);
        }
        notes.extend(super::simulation::zone_note(&answer));
    }

    // The runs show whether the sweep as a whole was interrupted.
    reservations.retain(|reservation| !is_interruption(reservation));
    reservations.extend(notes);
    BenchRecord { settings, started, ..super::record(bench, plan, target, answer, reservations) }
}

fn is_interruption(reservation: &Reservation) -> bool {
    reservation.kind == ReservationKind::Interrupted
}

/// Finds the record that the same command has left unfinished, without the run that was cut short.
fn unfinished(bench: &Bench, mark: &BenchSetting) -> Option<(PathBuf, BenchRecord)> {
    let folders = match &bench.report {
        Some(folder) => vec![folder.clone()],
        None if bench.json => Vec::new(),
        None => super::usual_folders("bench").take_while(|folder| folder.exists()).collect(),
    };
    let read = |folder: &Path| {
        let text = std::fs::read_to_string(folder.join(BENCH_FILES[0])).ok()?;
        serde_json::from_str::<BenchRecord>(Some(&text).filter(|text| text.contains(&mark.value))?).ok()
    };
    let (folder, mut record) =
        folders.into_iter().rev().find_map(|folder| Some((folder.clone(), read(&folder)?)))?;

    record.settings.retain(|setting| setting != mark);
    record.reservations.retain(|reservation| !is_interruption(reservation));
    record.runs.retain(|run| run.state != RunState::Interrupted);
    if let Some(bands) = &mut record.target.bands {
        bands.runs.truncate(record.runs.len());
    }
    record.notes.retain(|note| !depends_on_choice(note));
    Some((folder, record))
}

/// Identifies the command, the build and the state of the files that it reads. Secrets have no part in it.
fn fingerprint(bench: &Bench) -> String {
    let mut hasher = DefaultHasher::new();
    version::COMMIT.hash(&mut hasher);
    for word in std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()) {
        if !["--details", "--verbose", "--json"].contains(&word.as_str()) {
            crate::out::masked(&word).hash(&mut hasher);
        }
    }

    let files = bench
        .files
        .iter()
        .chain(&bench.payload)
        .chain(&bench.hardware.machines)
        .chain(&bench.remote.command_config);
    for file in files.filter_map(|path| path.metadata().ok()) {
        (file.len(), file.modified().ok()).hash(&mut hasher);
    }
    format!("{:016x}", hasher.finish())
}
