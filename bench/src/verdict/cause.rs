//! Explains a run's throughput or latency, from nothing but what the run measured.

use trial_reports::layout::{capitalized, sentences};
use trial_reports::{
    BenchRecord, BenchRun, Histogram, LoadResult, Pauses, Reservation, ReservationKind, RunState, TargetKind,
};
use trial_text::format::precise_span;
use trial_world::Resource;

use super::NextBench;
use crate::limits::{self, Limit, SATURATED_PERMILLE};

const MS: u64 = 1_000_000;
/// From this p99 on, latency gets a reason and a remedy.
const SLOW_NS: u64 = 50 * MS;
/// A p99 of this many times the usual one is a spike.
const SPIKE_FACTOR: u64 = 4;
/// Pauses of one part in this many of a measurement can cost a run its rate.
const PAUSED_PART: u64 = 100;
/// From this share of a measurement on, pauses spoil any figure.
const MOSTLY_PAUSED: f64 = 0.25;
/// A leader that answers this many times as slowly as all others stands out.
const SLOW_LEADER_FACTOR: u64 = 3;
/// It must also be slower by this much, since shorter times are within the jitter of a busy machine.
const SLOW_LEADER_NS: u64 = 10 * MS;
/// A resource that is less busy is not worth naming.
const HALF_PERMILLE: u64 = 500;

/// A measured reason, and what follows from it.
pub(super) struct Cause {
    pub(super) why: String,
    pub(super) fix: Option<String>,
    pub(super) next: Option<NextBench>,
    /// The notes of the record that `why` repeats.
    pub(super) told: Vec<Reservation>,
}

impl Cause {
    pub(super) fn new(why: String, fix: Option<&str>) -> Cause {
        Cause { why, fix: fix.map(str::to_owned), next: None, told: Vec::new() }
    }

    /// Puts a sentence before the reason.
    pub(super) fn after(self, sentence: &str) -> Cause {
        Cause { why: format!("{sentence} {}", self.why), ..self }
    }

    fn then(self, flag: &'static str, value: String, purpose: &'static str) -> Cause {
        Cause { next: Some(NextBench { flag, value: Some(value), purpose }), ..self }
    }
}

/// Explains why a run fell behind, or else its latency.
pub(super) fn of(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    match run.state {
        RunState::Interrupted => return None,
        RunState::Failed => return Some(refusal(run)),
        RunState::Overloaded => return Some(unarrived(record, run).unwrap_or_else(|| limit(record, run))),
        RunState::Sustained | RunState::Unsteady => {}
    }
    let load = slowest(run)?;
    if tail(&load.produce) >= SLOW_NS {
        return Some(of_slowness(record, run));
    }
    if let Some(cause) = paused(record, run).or_else(|| late_reads(load)).or_else(|| saturated(record, run)) {
        return Some(cause);
    }

    let split = median_split(record, load);
    let why = match limits::ranked(run).first() {
        Some(busiest) if busiest.permille >= HALF_PERMILLE => {
            format!("The busiest resource is {}. {split}", in_use(busiest))
        }
        Some(busiest) => {
            format!("No resource is more than {} % busy. {split}", busiest.permille.div_ceil(10).max(1))
        }
        None => split,
    };
    Some(Cause::new(why, None))
}

/// Explains records that failed without an overload.
pub(super) fn refusal(run: &BenchRun) -> Cause {
    if run.loads.iter().any(|load| load.failed.contains_key("MESSAGE_TOO_LARGE")) {
        let why = "Some records or batches are larger than the topic or the producer allows.";
        let fix =
            "Send smaller ones, or raise the topic's max.message.bytes and the producer's max.request.size.";
        return Cause::new(why.to_owned(), Some(fix));
    }
    if run.loads.iter().any(|load| load.failed.contains_key(trial_reports::LoadResult::CLOSED_WITHOUT_ACKS)) {
        let why = "With acks=0, a broker refuses records by closing the connection. Trial counts only the last \
                   request on each, so more records may be lost.";
        return Cause::new(why.to_owned(), Some("Run with --acks 1 to see the broker's error."));
    }
    let why = "An overload does not explain that error. The latencies leave the failed records out.";
    Cause::new(
        why.to_owned(),
        Some("Look for the error in the brokers' logs, and check the topic's and the producer's configs."),
    )
}

/// Explains records that were never read by consumers which start at the end of the log.
pub(super) fn skipped(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    let starts_at_end =
        record.settings.iter().any(|it| it.name == "auto.offset.reset" && it.value == "latest");
    if !starts_at_end || run.loads.iter().all(|load| load.unread == 0) {
        return None;
    }
    let why = "With auto.offset.reset=latest, consumers skip the records from before they joined.";
    Some(Cause::new(why.to_owned(), Some("Use --consumer-config auto.offset.reset=earliest.")))
}

/// Explains records that were sent with `acks=0` and never read.
fn unarrived(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    let is_blind = |load: &LoadResult| load.unread > 0 && record.producer_config(load, "acks") == Some("0");
    let why = "With acks=0, nothing tells whether the brokers refused those records or the consumers were too slow.";
    run.loads
        .iter()
        .any(is_blind)
        .then(|| Cause::new(why.to_owned(), Some("Repeat this with --acks 1 to see which.")))
}

/// Names what limits a run's throughput, or says that this was not measured.
pub(super) fn limit(record: &BenchRecord, run: &BenchRun) -> Cause {
    let of_leader = || slow_leader(run).filter(|_| !are_consumers_behind(run));
    if let Some(cause) = saturated(record, run).or_else(|| paused(record, run)).or_else(of_leader) {
        return cause;
    }
    if let Some(cause) = run.probe.and_then(|probe| super::real_limit::of(run, probe)) {
        return cause;
    }
    let why = match (limits::ranked(run).first(), run.client_cpu_ns) {
        (Some(busiest), _) => format!("No resource was saturated; the busiest was {}.", in_use(busiest)),
        (None, Some(cpu_ns)) => format!(
            "Trial cannot tell what the limit was. The load generator used {:.2} cores, and the brokers' CPU, disks \
             and network were not measured.",
            cpu_ns as f64 / run.measured_ns.max(1) as f64
        ),
        (None, None) => "The limit was not measured.".to_owned(),
    };
    let change = match record.target.kind {
        _ if are_consumers_behind(run) => "more --consumers, with a partition for each",
        TargetKind::Rabbitmq => "more --producers",
        _ => "more --producers or a larger batch.size",
    };
    let fix = match record.target.kind {
        TargetKind::Simulated => format!("Try {change}."),
        _ => format!("Watch the brokers' machines during a run. If they are idle, try {change}."),
    };
    Cause::new(why, Some(&fix))
}

/// Names the quota, the resource or the load generator that was at its limit.
pub(super) fn saturated(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    if let Some(throttled) = run.throttled {
        let fix = "Raise the quota for these clients with kafka-configs.sh.";
        let told = record.notes.iter().filter(|note| note.kind == ReservationKind::Quota).cloned().collect();
        return Some(Cause { told, ..Cause::new(format!("The clients met {throttled}."), Some(fix)) });
    }
    if let Some(busiest) = limits::ranked(run).first().filter(|limit| limit.permille >= SATURATED_PERMILLE) {
        if matches!(busiest.resource, Resource::Connection | Resource::InFlight)
            && let Some(cause) = slow_answers(run)
        {
            return Some(cause);
        }
        let fix = sentences([limits::remedy(run, busiest.resource)]);
        return Some(Cause::new(format!("The bottleneck is {}.", in_use(busiest)), Some(&fix)));
    }
    load_generator(record, run)
}

/// Connections are also busy while they wait for slow brokers, and are then not to blame.
fn slow_answers(run: &BenchRun) -> Option<Cause> {
    let load = slowest(run)?;
    let answer_ns = load.produce.at_quantile(0.5).saturating_sub(load.waiting.at_quantile(0.5));
    if answer_ns < SLOW_NS {
        return None;
    }
    let why = format!(
        "The producers wait for the brokers, which take about {} to acknowledge a record once it is sent. What the \
         brokers wait for was not measured.",
        precise_span(answer_ns)
    );
    Some(Cause::new(why, Some("Try a larger batch.size, which needs fewer requests, or faster disks.")))
}

/// The note on the load generator is about one run of several, so this one must show the same.
fn load_generator(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    let applies = |note: &&Reservation| match note.kind {
        ReservationKind::BusyClient | ReservationKind::BusyPart => run.has_busy_generator(),
        ReservationKind::SlowPart => run.state == RunState::Overloaded,
        _ => false,
    };
    let note = record.notes.iter().find(applies)?;

    let fix = note.kind.advice().unwrap_or("Check the machines of the parts that fell behind.");
    Some(Cause { told: vec![note.clone()], ..Cause::new(capitalized(&note.what), Some(fix)) })
}

/// Returns the load generator's pauses, if they are long enough to explain the run's latency, or that it fell short.
pub(crate) fn telling_pauses(run: &BenchRun) -> Option<Pauses> {
    let pauses = run.pauses.filter(|pauses| pauses.total_ns >= run.measured_ns / PAUSED_PART)?;
    let paused_share = pauses.total_ns as f64 / run.measured_ns.max(1) as f64;
    if paused_share >= MOSTLY_PAUSED {
        return Some(pauses);
    }

    if run.state == RunState::Overloaded {
        let offered = run.offered_per_s()? * run.measured_ns as f64 / 1e9;
        let lag = |load: &LoadResult| load.groups.iter().map(|group| group.lag).max().unwrap_or(0);
        let done: f64 =
            run.loads.iter().map(|load| load.acked_records.saturating_sub(lag(load)) as f64).sum();
        // They explain no more than twice their share of the records.
        return (2.0 * paused_share >= 1.0 - done / offered).then_some(pauses);
    }

    // They delay few records, and so explain only a tail that is far from the median.
    let groups = run.loads.iter().flat_map(|load| &load.groups).map(|group| &group.end_to_end);
    let worst = run.loads.iter().map(|load| &load.produce).chain(groups).max_by_key(|it| tail(it))?;
    let tail_min_ns = SLOW_NS.max(SPIKE_FACTOR * worst.at_quantile(0.5));
    (tail_min_ns..=2 * pauses.longest_ns).contains(&tail(worst)).then_some(pauses)
}

pub(super) fn paused(record: &BenchRecord, run: &BenchRun) -> Option<Cause> {
    let why = telling_pauses(run)?.to_string();
    let told =
        record.notes.iter().filter(|note| note.kind == ReservationKind::PausedClient).cloned().collect();
    Some(Cause { told, ..Cause::new(why, ReservationKind::PausedClient.advice()) })
}

/// Names the one broker whose partitions answer much more slowly than those of the others.
fn slow_leader(run: &BenchRun) -> Option<Cause> {
    let leaders = slowest(run)?.leaders();
    let means = || leaders.iter().filter_map(|(id, figures)| Some((figures.answer.mean_ns()?, *id)));
    let (slow_ns, broker) = means().max()?;
    let (others_ns, _) = means().filter(|(_, id)| *id != broker).max()?;
    if slow_ns < (SLOW_LEADER_FACTOR * others_ns).max(others_ns + SLOW_LEADER_NS) {
        return None;
    }

    let [slow, others] = [slow_ns, others_ns].map(precise_span);
    let why = format!(
        "The partitions that broker {broker} leads are slow: a batch is acknowledged {slow} after it is sent on average, and \
         within {others} on any other broker."
    );
    Some(Cause::new(
        why,
        Some(&format!("Look at broker {broker}: its load, the network to it, and its followers.")),
    ))
}

/// Returns true if more records wait for consumers than for the brokers.
pub(super) fn are_consumers_behind(run: &BenchRun) -> bool {
    run.loads.iter().any(|load| load.groups.iter().any(|group| group.lag > load.backlog))
}

/// Explains a high p99 in a run that kept up.
pub(super) fn of_slowness(record: &BenchRecord, run: &BenchRun) -> Cause {
    let Some(load) = slowest(run) else { return limit(record, run) };
    let whole_ns = tail(&load.produce);
    let waited_ns = tail(&load.waiting);
    let waited = precise_span(waited_ns);
    let is_mostly_waiting = waited_ns >= whole_ns / 2;

    if let Some(linger_ms) = linger_ms(record, run, load)
        && is_mostly_waiting
        && waited_ns <= linger_ms.saturating_mul(MS * 3 / 2)
    {
        let why = format!(
            "Records wait up to {waited} in the producer for their batch to fill (linger.ms={linger_ms})."
        );
        let sweep = format!("linger.ms={},{linger_ms}", linger_ms / 10);
        let fix = "Lower linger.ms. Batches then get smaller, which costs CPU and compression.";
        return Cause::new(why, Some(fix)).then("--sweep", sweep, "see what a shorter wait changes");
    }
    if let Some(cause) = saturated(record, run).or_else(|| paused(record, run)) {
        return cause;
    }
    if let Some(cause) = spikes(run, load).or_else(|| slow_leader(run)) {
        return cause;
    }
    if is_mostly_waiting {
        let why = format!("The slowest records wait {waited} in the producer before they are sent.");
        return Cause::new(why, Some("Try more --producers or a larger batch.size."));
    }

    let why = format!(
        "The time passes in the network and the brokers: 99 % of the records leave the producer within {waited}."
    );
    if record.producer_config(load, "acks") != Some("all") {
        return Cause::new(why, Some("Check the round trip to the brokers, and their request latency."));
    }
    Cause::new(why, Some("Check the round trip to the brokers, and how long they wait for their followers."))
        .then("--sweep", "acks=1,all".to_owned(), "see how much of it is replication")
}

/// Describes a tail that comes from a few intervals.
fn spikes(run: &BenchRun, load: &LoadResult) -> Option<Cause> {
    let measured = load.series.iter().filter(|at| at.measured);
    let each = Vec::from_iter(measured.filter_map(|at| at.produce_p99_ns));
    let usual_max_ns = tail(&load.produce) / SPIKE_FACTOR;
    let (slow, usual): (Vec<u64>, Vec<u64>) = each.iter().partition(|ns| **ns > usual_max_ns);
    if slow.is_empty() || slow.len() > usual.len() {
        return None;
    }

    let why = format!(
        "Latency spiked in {} of {} intervals, and p99 was at most {} in the others. What stalled was not measured.",
        slow.len(),
        each.len(),
        precise_span(*usual.iter().max()?)
    );
    let fix = "Measure for longer. Spikes that recur come from the brokers' disks, or on a real cluster also from garbage collection.";
    Some(Cause { next: Some(longer(run, "see whether the spikes recur")), ..Cause::new(why, Some(fix)) })
}

/// Proposes a run that is four times as long.
pub(super) fn longer(run: &BenchRun, purpose: &'static str) -> NextBench {
    let seconds = run.measured_ns.div_ceil(1_000 * MS) * 4;
    NextBench { flag: "--duration", value: Some(format!("{seconds}s")), purpose }
}

/// Describes consumers that get records long after their acknowledgement.
fn late_reads(load: &LoadResult) -> Option<Cause> {
    let read_ns = load.groups.iter().map(|group| tail(&group.end_to_end)).max()?;
    if read_ns < SLOW_NS.max(2 * tail(&load.produce)) {
        return None;
    }
    let why = "Records are acknowledged quickly, but consumers get the slowest ones much later.";
    let fix = "Check what holds fetches back: fetch.min.bytes with fetch.max.wait.ms, or open transactions under \
               read_committed.";
    Some(Cause::new(why.to_owned(), Some(fix)))
}

/// Says how much of the median latency passes in the producer.
fn median_split(record: &BenchRecord, load: &LoadResult) -> String {
    let linger = record.producer_config(load, "linger.ms").map(|ms| format!(" (linger.ms={ms})"));
    let rest = match record.producer_config(load, "acks") {
        Some("0") => "; with acks=0, the time in the brokers is not measured",
        _ => ", and spends the rest in the network and the brokers",
    };
    format!(
        "The median record waits {} in the producer{}{rest}.",
        precise_span(load.waiting.at_quantile(0.5)),
        linger.unwrap_or_default()
    )
}

fn linger_ms(record: &BenchRecord, run: &BenchRun, load: &LoadResult) -> Option<u64> {
    run.varied
        .get("linger.ms")
        .map(String::as_str)
        .or(record.producer_config(load, "linger.ms"))?
        .parse()
        .ok()
}

/// Formats a resource with its use: `the brokers' CPU (99 % busy on broker-1)`.
fn in_use(Limit { resource, host, permille }: &Limit) -> String {
    let percent = permille.div_ceil(10).min(100);
    format!("{} ({percent} % busy on {host})", resource.describe())
}

fn slowest(run: &BenchRun) -> Option<&LoadResult> {
    run.loads.iter().filter(|load| load.produce.count() > 0).max_by_key(|load| tail(&load.produce))
}

fn tail(latencies: &Histogram) -> u64 {
    latencies.at_quantile(0.99)
}
