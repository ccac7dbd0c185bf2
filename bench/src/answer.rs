//! Turns measured runs into the sentence that opens a report.

use trial_node::Span;
use trial_reports::words;
use trial_reports::{BenchInterval, BenchRun, Histogram, LoadResult, RunState, Windows};
use trial_text::format::precise_span;
use trial_workloads::Rate;

use crate::limits;
use crate::verdict::telling_pauses;

/// The words that an answer uses for its target.
#[derive(Clone, Copy, Debug)]
pub struct Terms {
    pub(crate) target: &'static str,
    items: &'static str,
    /// The event that ends produce latency.
    done: &'static str,
}

impl Terms {
    pub(crate) const KAFKA: Terms = Terms { target: "The cluster", items: "records", done: "acknowledged" };
    pub(crate) const NO_ACKS: Terms = Terms { done: "sent (acks=0)", ..Terms::KAFKA };
    /// The words for RabbitMQ.
    pub const RABBITMQ: Terms = Terms { target: "RabbitMQ", items: "messages", done: "confirmed" };
}

/// Describes the worst interval of a burst or ramp, which percentiles over the whole run would hide.
pub(crate) fn peak(run: &BenchRun) -> Option<String> {
    // Only flags describe bursts and ramps, and flags describe one load.
    let [load] = &run.loads[..] else { return None };
    let measured = || load.series.iter().filter(|interval| interval.measured);
    let median = |interval: &BenchInterval| interval.produce_p50_ns;
    let calm = measured().find_map(median)?;
    let worst = measured().max_by_key(|interval| median(interval))?;
    let per_s =
        |interval: &BenchInterval| interval.acked_records as f64 * 1e9 / interval.length_ns.max(1) as f64;
    Some(format!(
        "Throughput peaks at {} and the backlog at {} records; median latency starts at {} and is worst after {}, at {}.",
        words::rate(measured().map(per_s).fold(0.0, f64::max)),
        measured().map(|interval| interval.backlog).max()?,
        precise_span(calm),
        precise_span(worst.from_ns + worst.length_ns),
        precise_span(median(worst)?),
    ))
}

/// Returns true if the cluster kept up with the load, even without reaching a steady state.
pub(crate) fn was_reached(run: &BenchRun) -> bool {
    matches!(run.state, RunState::Sustained | RunState::Unsteady)
}

/// The rate at which a load's records were acknowledged.
pub(crate) fn acked_rate(run: &BenchRun, load: &LoadResult) -> Rate {
    let exact = Rate { records: load.acked_records, per: Span(run.measured_ns) };
    Rate::per_1000_s(exact.records_per_1000_s())
}

/// The sum of all loads' [`acked_rate`].
pub(crate) fn throughput(run: &BenchRun) -> Rate {
    Rate::per_1000_s(run.loads.iter().map(|load| acked_rate(run, load).records).sum())
}

/// Scales bytes of the measurement to 1,000 seconds.
pub(crate) fn bytes_per_1000_s(run: &BenchRun, bytes: u64) -> u64 {
    (u128::from(bytes) * 1_000_000_000_000 / u128::from(run.measured_ns.max(1))) as u64
}

pub(crate) fn rate_name(rate: Rate) -> String {
    words::rate(rate.records_per_s())
}

pub(crate) fn bytes_rate(per_s: u64) -> String {
    words::bytes_rate(per_s as f64)
}

/// Merges the produce latencies of all loads.
pub(crate) fn merged(run: &BenchRun) -> Histogram {
    let mut all = Histogram::default();
    for load in &run.loads {
        all.merge(&load.produce);
    }
    all
}

/// Describes the throughput and latency of a run, or why it was overloaded.
pub fn latencies(run: &BenchRun, terms: Terms) -> String {
    let acked = throughput(run);
    let has_damage = run.state == RunState::Failed || run.loads.iter().any(|load| load.unread > 0);
    match run.state {
        _ if has_damage => format!("The producers reached {}.", rate_name(acked)),
        RunState::Overloaded if telling_pauses(run).is_some() => {
            format!("The load generator was paused, so the run fell behind at {}.", rate_name(acked))
        }
        RunState::Overloaded => {
            let limit =
                limits::describe(run).map_or(String::new(), |limit| format!(" The limit is {limit}."));
            let offered: u64 = run.loads.iter().filter_map(|load| load.offered_per_1000_s).sum();
            let how = match offered > 0
                && acked.records_per_1000_s() >= offered / 100 * 99
                && limits::lives_on_credits(run)
            {
                true => "only on burst credits",
                false => "and the backlog grew",
            };
            format!("The load is too high: throughput reached {} {how}.{limit}", rate_name(acked))
        }
        _ => format!("At {}, {}.", rate_name(acked), latencies_of(run, terms)),
    }
}

/// "99 % of all records are acknowledged within ..., and read within ...".
pub(crate) fn latencies_of(run: &BenchRun, terms: Terms) -> String {
    let Terms { items, done, .. } = terms;
    let produce = Windows::of_produce(&run.loads);
    let (share, ppm) = if produce.spread(990_000).is_some() { ("99 %", 990_000) } else { ("half", 500_000) };
    let Some(acked) = produce.spread(ppm) else {
        return format!("too few {items} were {done} to give a latency");
    };
    let read = Windows::of_end_to_end(&run.loads).spread(ppm);
    let read = read.map_or(String::new(), |read| format!(" and read within {read}"));
    format!("{share} of all {items} are {done} within {acked}{read}")
}
