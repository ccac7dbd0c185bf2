//! Puts a benchmark's answer into a record, with its notes, its reservations and its verdict.

use trial_bench::plan::BenchPlan;
use trial_bench::question::{BenchAnswer, BenchQuestion};
use trial_bench::settings;
use trial_bench::verdict::{Asked, decide, gaps, is_stopped, model_note};
use trial_reports::{BENCH_SCHEMA, BenchRecord, BenchTarget, Reservation, ReservationKind, RunState};
use trial_text::format::counted;

use super::{Bench, unheeded};
use crate::version;

const UNSTEADY: &str = "The results never stabilized and may differ on another run.";

/// Makes the record. `remarks` are those of the target, and their kinds say whether they bear on the verdict.
pub fn record(
    bench: &Bench,
    plan: &BenchPlan,
    target: BenchTarget,
    answer: BenchAnswer,
    remarks: Vec<Reservation>,
) -> BenchRecord {
    let mut record = BenchRecord {
        schema: BENCH_SCHEMA.to_owned(),
        commit: version::COMMIT.to_owned(),
        build: Some(version::PROFILE.to_owned()),
        started: None,
        target,
        question: answer.question.clone(),
        verdict: None,
        reservations: Vec::new(),
        answer: answer.answer.clone(),
        notes: Vec::new(),
        settings: settings::of(&plan.loads, &plan.cluster.config, bench.lone_share()),
        runs: Vec::new(),
        best: answer.best,
        tied: Vec::new(),
        damage: Vec::new(),
    };
    record.tell(interruption(bench, plan, &answer));
    if answer.best.is_some_and(|best| answer.runs[best].state == RunState::Unsteady) {
        record.tell([ReservationKind::Unsteady.because(UNSTEADY.to_owned())]);
    }
    let urgent_notes = record.notes.len();
    record.tell(remarks);
    record.tell(of_plan(bench, plan, &answer));
    record.runs = answer.runs;

    let asked = Asked::of(plan);
    if !is_stopped(&record) {
        let gaps = gaps(&record, &asked);
        // A comparison of codecs is about the clients' CPU. A sweep blames the load generator only for a pause.
        let may_be_busy = bench.codecs && !matches!(plan.question, BenchQuestion::Sweep { .. });
        record.tell(
            gaps.into_iter().filter(|gap| !(may_be_busy && gap.kind == ReservationKind::LoadGenerator)),
        );
    }

    if let BenchQuestion::Sweep { goal, variants } = &plan.question {
        if is_stopped(&record) {
            name_no_winner(&mut record, variants.len());
        } else {
            record.tied = BenchAnswer::of_sweep(record.runs.clone(), *goal).1;
        }
    }
    if plan.compares_codecs() && plan.contents.iter().all(|contents| contents.made_up) {
        record.answer += " The records are made up, so yours will compress differently.";
    }

    if let Some(note) = model_note(&record, &asked) {
        record.notes.insert(urgent_notes, note);
    }

    record.lead_with_damage();
    decide(&mut record, Some(&asked), &bench.tolerance());
    record
}

/// Marks sentences as facts about how the figures were measured, which cannot change the verdict.
pub fn measurement_notes(notes: impl IntoIterator<Item = String>) -> Vec<Reservation> {
    notes.into_iter().map(|note| ReservationKind::Measurement.because(note)).collect()
}

fn interruption(bench: &Bench, plan: &BenchPlan, answer: &BenchAnswer) -> Option<Reservation> {
    if answer.is_complete(&plan.question) {
        return None;
    }

    let is_sweep = matches!(plan.question, BenchQuestion::Sweep { .. });
    let can_continue = is_sweep && bench.report.is_some() && !bench.is_on_several_machines();
    let what = match trial_memory_budget::spent() {
        Some(reason) => format!("The results are partial: {reason}"),
        None if can_continue => "The sweep was interrupted. Run the same command to continue".to_owned(),
        None => {
            "The benchmark was interrupted, so the results are partial. Run it again, to its end".to_owned()
        }
    };
    Some(ReservationKind::Interrupted.because(what))
}

fn of_plan(bench: &Bench, plan: &BenchPlan, answer: &BenchAnswer) -> Vec<Reservation> {
    let mut notes = measurement_notes(plan.wishes.shortfall(answer));
    for contents in &plan.contents {
        let made_up =
            if contents.made_up { "; compression of your own data will differ (--payload)" } else { "" };
        notes.push(
            ReservationKind::RecordContents.because(format!("The records are {}{made_up}.", contents.about)),
        );
    }
    [notes, plan.notes.clone(), unheeded::swept_in_vain(bench, plan)].concat()
}

/// A setting that has not run yet could beat all that have.
pub(super) fn name_no_winner(record: &mut BenchRecord, planned: usize) {
    let made = record.runs.iter().filter(|run| run.state != RunState::Interrupted).count();
    let planned = counted(planned as u64, "run");
    record.answer = format!("The sweep was stopped after {made} of {planned}, so it has no result yet.");
    record.best = None;
}
