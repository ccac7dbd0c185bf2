//! Measures a simulated cluster.

use anyhow::Result;
use trial_bench::plan::BenchPlan;
use trial_bench::question::BenchAnswer;
use trial_bench::session::Timing;
use trial_bench::simulated::{self, Setup};
use trial_bench::{band, settings};
use trial_node::Span;
use trial_reports::{BenchRecord, BenchTarget, Reservation, ReservationKind, TargetKind, words};
use trial_scenarios::Machine;

use super::{Bench, TerminalProgress, machine, record, timing};

/// The sampling interval and default measurement time.
const SIMULATED: (Span, Span) = (Span::from_millis(250), Span::from_secs(5));
/// The default measurement time and warm-up of each of `--codecs`. Sizes and CPU times settle long before latencies do.
const CODEC_TIME: Span = Span::from_secs(1);

/// The simulated machines, as they were described and as they are.
struct Machines {
    table: Machine,
    name: String,
    failed_check: Option<Reservation>,
    setup: Setup,
}

/// Checks the machines and the configs of brokers and topics, without starting any.
pub(super) fn check(bench: &Bench, plan: &BenchPlan) -> Result<()> {
    let setup = Setup { miniature: false, ..machines(bench, plan)?.setup };
    Ok(simulated::check_configs(&setup, &plan.loads)?)
}

pub(super) fn simulate(bench: &Bench, plan: &BenchPlan) -> Result<BenchRecord> {
    let Machines { table, name, failed_check, setup } = machines(bench, plan)?;
    let timing = times(bench, plan);
    simulated::admit(&setup, &plan.loads, &plan.question, timing)?;

    let mut progress = TerminalProgress::of(bench, false)?;
    progress.say("starting the cluster");
    let mut session = simulated::form(&setup, &plan.loads, timing, bench.seed)?;
    let answer = plan.answer(|question| session.ask(question, !bench.no_reuse, &mut progress))?;
    progress.done();

    let bands = band::bands(&answer, &plan.loads, &setup);
    let mut notes = Vec::new();
    let target = BenchTarget {
        kind: TargetKind::Simulated,
        name: format!("a simulated cluster of {} x {name}", plan.cluster.nodes),
        brokers: plan.cluster.nodes,
        profile: Some(name),
        bands: Some(bands),
    };
    if setup.miniature && !bench.miniature {
        let what = "Values were simulated as sizes only, as with --miniature; --no-reuse moves their bytes.";
        notes.push(ReservationKind::SizesOnly.because(what.to_owned()));
    }
    notes.extend(zone_note(&answer));
    notes.extend(failed_check);
    let mut record = record(bench, plan, target, answer, notes);
    record.settings.extend(settings::of_machines(&table, setup.zones));
    Ok(record)
}

fn machines(bench: &Bench, plan: &BenchPlan) -> Result<Machines> {
    let (mut table, racks) = plan.machine.clone().unwrap_or_default();
    let fleet = bench.hardware.apply(&mut table)?;
    let failed_check = machine::failed_check(&table, &fleet)?;

    let mut cluster = plan.cluster.clone();
    if bench.codecs {
        cluster.config.entry("group.initial.rebalance.delay.ms".to_owned()).or_insert_with(|| "0".to_owned());
    }
    let zones = bench.zones.unwrap_or(racks.clamp(1, 9));
    let needs_bytes = bench.no_reuse || !bench.headers.is_empty();
    let miniature = bench.miniature || ((bench.codecs || plan.counts_only_bytes()) && !needs_bytes);
    let setup = Setup { zones, miniature, ..Setup::on(cluster, &fleet) };
    Ok(Machines { table, name: fleet.name, failed_check, setup })
}

fn times(bench: &Bench, plan: &BenchPlan) -> Timing {
    if !bench.codecs || bench.max {
        return timing(bench, plan, SIMULATED);
    }
    Timing {
        warmup_max: bench.warmup.unwrap_or(CODEC_TIME),
        ..timing(bench, plan, (SIMULATED.0, CODEC_TIME))
    }
}

pub(super) fn zone_note(answer: &BenchAnswer) -> Option<Reservation> {
    let run = &answer.runs[answer.best?];
    let bytes: u64 = run.machines.iter().chain(&run.clients).map(|host| host.cross_zone_bytes).sum();
    let rate = words::bytes_rate(bytes as f64 * 1e9 / run.measured_ns.max(1) as f64);
    (bytes > 0).then(|| ReservationKind::ZoneTraffic.because(format!("Traffic between zones is {rate}.")))
}
