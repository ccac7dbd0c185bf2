//! Fits a machine's latency to the paced probes.
//!
//! [`shorten`] takes out of the model what the measurements rule out, and [`delays`] adds what it then lacks.
//! The clients are those of `trial bench`, so that a simulated benchmark agrees with a real one.

use trial_bench::session::{BenchSession, BenchStage, Unattended};
use trial_bench::simulated::{self, Setup};
use trial_node::Span;
use trial_runner::Member;
use trial_world::{DelayPoint, Delays, Engine, Hardware, HostId, StallKind, World};

use super::{CostProbe, FitError, Latencies, PacedProbe, TIMING, paced};

/// The first producers of a cluster wait about 200 ms for their ids.
const WARM_UP: Span = Span::from_millis(500);
/// Without rare stalls, this is long enough for a simulated probe.
const SHORT: Span = Span::from_secs(1);
/// The model's median may reach this percentage of the measured one.
const P50_PERCENT_MAX: u64 = 115;
/// Pauses may push this share of the records beyond the measured p99.
const PAUSED_MAX: f64 = 0.005;
const PAUSE_PERCENT_MIN: u32 = 10;

/// Lowers the CPU time and the pauses of `hardware` until they allow the latencies of the `small` records.
///
/// The cpu probe counts a thread's wait for a core as CPU time, so it can overstate that.
pub(super) fn shorten(
    assumed: &Setup,
    mut hardware: Hardware,
    small: &[Latencies],
) -> Result<Hardware, FitError> {
    // A network that is faster than assumed must not pass for a fast processor.
    let least_cpu = assumed.brokers.cpu_percent;
    for (rate, real) in usable(small) {
        loop {
            let (model, paused) = without_stalls(assumed, hardware, PacedProbe::SMALL, rate, real)?;
            let is_slow = model.p50.0 * 100 > real.p50.0 * P50_PERCENT_MAX;
            if is_slow && hardware.cpu_percent > least_cpu {
                hardware.cpu_percent = (hardware.cpu_percent * 4 / 5).max(least_cpu);
            } else if paused > PAUSED_MAX && hardware.pause_percent > Some(PAUSE_PERCENT_MIN) {
                hardware.pause_percent = hardware.pause_percent.map(|percent| percent * 4 / 5);
            } else {
                break;
            }
        }
    }
    Ok(hardware)
}

/// The latency that the cluster had on top of the model's.
pub(super) fn delays(
    assumed: &Setup,
    hardware: Hardware,
    small: &[Latencies],
    large: Latencies,
) -> Result<Delays, FitError> {
    let excess_us =
        |real: u64, model: u64| u32::try_from(real.saturating_sub(model) / 1_000).unwrap_or(u32::MAX);
    let tail = |of: Latencies| of.p99.0.saturating_sub(of.p50.0);

    let mut delays = Delays::default();
    for (point, (rate, real)) in delays.points.iter_mut().zip(usable(small)) {
        let (model, _) = without_stalls(assumed, hardware, PacedProbe::SMALL, rate, real)?;
        *point = DelayPoint {
            per_s: rate / leaders(assumed),
            usual_us: excess_us(real.p50.0, model.p50.0),
            tail_us: excess_us(tail(real), tail(model)),
        };
    }

    if large.kept_up {
        let probe = PacedProbe::LARGE;
        let (model, _) =
            without_stalls(assumed, Hardware { delays, ..hardware }, probe, probe.rates[0], large)?;
        delays.ns_per_kib =
            ((large.p50.0 as f64 - model.p50.0 as f64) / f64::from(probe.value_bytes >> 10)) as i32;
    }
    Ok(delays)
}

/// Simulates a probe at `rate` for `length`.
pub(super) fn predict(
    assumed: &Setup,
    brokers: Hardware,
    probe: PacedProbe,
    rate: u32,
    length: Span,
) -> Result<Latencies, FitError> {
    let (mut session, stage) = start(assumed, brokers, probe, rate)?;
    Ok(paced::observe(&mut session, &stage, length, &mut Unattended)?)
}

/// The rates that the cluster kept up with, and their latencies.
fn usable(small: &[Latencies]) -> impl Iterator<Item = (u32, Latencies)> {
    PacedProbe::SMALL.rates.iter().copied().zip(small.iter().copied()).filter(|(_, real)| real.kept_up)
}

/// The number of brokers that get a probe's requests.
fn leaders(assumed: &Setup) -> u32 {
    assumed.cluster.nodes.min(PacedProbe::PARTITIONS)
}

/// Simulates a probe without rare stalls. Also returns the share of records that pauses would have held up for
/// longer than the `real` p99.
fn without_stalls(
    assumed: &Setup,
    brokers: Hardware,
    probe: PacedProbe,
    rate: u32,
    real: Latencies,
) -> Result<(Latencies, f64), FitError> {
    let (mut session, stage) = start(assumed, brokers, probe, rate)?;
    session.engine.suspend_stalls();
    let model = paced::observe(&mut session, &stage, real.measured.min(SHORT), &mut Unattended)?;

    let hosts = (0..).map(HostId).take(session.engine.host_count());
    let stalls = hosts.flat_map(|host| session.engine.typical_stalls(host, 0));
    let pauses = stalls.filter(|stall| stall.kind == StallKind::Collection);
    let paused: f64 =
        pauses.map(|pause| pause.length.0.saturating_sub(real.p99.0) as f64 / pause.every.0 as f64).sum();
    // A record waits only for the brokers that hold its replicas.
    let nodes = leaders(assumed);
    Ok((model, paused * f64::from(CostProbe::Check.replicas(nodes)) / f64::from(nodes)))
}

fn start(
    assumed: &Setup,
    brokers: Hardware,
    probe: PacedProbe,
    rate: u32,
) -> Result<(BenchSession<World<Member>>, BenchStage), FitError> {
    let mut setup = Setup { brokers, miniature: true, ..assumed.clone() };
    setup.cluster.nodes = leaders(assumed);
    let mut session = simulated::form(&setup, &[probe.load("probe", setup.cluster.nodes)], TIMING, 1)?;
    let stage = paced::start(&mut session, rate, WARM_UP, &mut Unattended)?;
    Ok((session, stage))
}
