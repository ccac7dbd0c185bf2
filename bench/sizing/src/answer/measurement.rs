//! Says if the goal for latency lies within the model's error, and writes the benchmark that decides it.
//!
//! A search whose choice misses the goal by that little says "Try". It exits with 0 if it also finds a dearer cluster
//! that meets the goal in simulation and keeps to `--budget`. That cluster is `measurement.fallback` in the JSON, and
//! need not be the cheapest. A given cluster exits with 1 whenever it misses the goal.
//!
//! The command to measure with has the peak with its headroom. The lines below it say which brokers to stop, and
//! whether the load has more clients or partitions than `trial bench` takes.

use trial_size_report::{ClusterHealth, GoalVerdict, Measurement, SizeRecord, SizingRun, dollars};
use trial_text::format::{count, listed};
use trial_wire::Compression;

use crate::arithmetic::candidate::Candidate;
use crate::error::Result;
use crate::question::SizeQuestion;
use crate::runs::exam::Miss;
use crate::runs::lab::Lab;
use crate::runs::search::{CandidateSearch, Quest};

/// Long enough for the collector's and the disks' stalls to come many times.
const DURATION: &str = "5m";

/// Long enough to stop brokers, and for their partitions to get new leaders.
const FAILURE_WARMUP: &str = "2m";

/// The most producers, consumers or groups that `trial bench` takes.
const CLIENTS_MAX: u64 = 1_000;

/// The most partitions that it takes.
const PARTITIONS_MAX: u64 = 10_000;

/// Returns `None` if real machines are expected to agree with the runs.
pub(crate) fn of(
    question: &SizeQuestion,
    chosen: &Candidate,
    miss: Option<&Miss>,
    record: &SizeRecord,
) -> Option<Measurement> {
    let goal = question.goal.p99?;
    let failed = || record.runs.iter().filter(|run| run.verdict != GoalVerdict::Holds);
    let is_missed = miss.is_some() || failed().next().is_some();
    let may_miss = |run: &SizingRun| {
        let worst = question.judged_p99(run).zip(run.band.as_ref()).map(|(p99, band)| p99 as f64 * band.high);
        worst.is_some_and(|worst| worst > goal.0 as f64)
    };

    let is_open = if is_missed {
        miss.is_none_or(|miss| miss.is_within_error(question))
            && failed().all(|run| question.is_within_error(run))
    } else {
        record.runs.iter().any(may_miss)
    };
    is_open.then(|| Measurement { is_missed, ..benchmark(question, chosen) })
}

/// Searches for a cluster that meets the goal in simulation. The exit code says if there is one within the budget, and the
/// nearest goal gets a budget that allows it.
pub(crate) fn add_fallback(lab: &Lab<'_>, record: &mut SizeRecord) -> Result<()> {
    let mut search = CandidateSearch::default();
    search.run(lab, Quest::SURE, &mut |_| {})?;
    if !search.has_passed() {
        search.try_strongest(lab)?;
        search.run_below_best(lab)?;
    }
    let (true, Some(sure)) = (search.has_passed(), &search.best) else { return Ok(()) };

    let sure = sure.describe(&lab.question);
    let budget = lab.question.goal.budget;
    let higher_budget = sure.usd_per_month.filter(|usd| budget.is_some_and(|budget| *usd > budget));
    match (&mut record.measurement, &mut record.nearest, higher_budget) {
        (Some(measurement), _, None) => measurement.fallback = Some(sure),
        (_, Some(nearest), Some(usd)) => {
            nearest.cluster += &format!(
                " {} meets that goal in simulation, for {} a month.",
                sure.name,
                dollars(usd.ceil())
            );
            nearest.usd_per_month = Some(nearest.usd_per_month.map_or(usd, |own| own.max(usd)));
            record.reason = Some(format!("the nearest: {}", nearest.cluster));
        }
        _ => {}
    }
    Ok(())
}

/// The command with its instructions. Only the configs that shape batches are named, since others may be secret.
pub(crate) fn benchmark(question: &SizeQuestion, chosen: &Candidate) -> Measurement {
    let demand = &question.demand;
    let producer = &chosen.tuning.producer;
    let traffic = chosen.traffic(question);
    let mut capped = Vec::new();
    let mut flag = |name: &str, wanted: f64, most: u64| {
        let wanted = (wanted.round() as u64).max(1);
        if wanted > most {
            capped.push(format!("{} of the {} {name}", count(most), count(wanted)));
        }
        format!("--{name} {}", wanted.min(most))
    };

    let mut flags = vec![
        format!("--rate {:.0}/s", question.target_rate().round().max(1.0)),
        format!("--size {}B", demand.record_bytes),
        flag("partitions", chosen.partitions.into(), PARTITIONS_MAX),
        format!("--replication-factor {}", demand.replication_factor),
        flag("producers", traffic.producers, CLIENTS_MAX),
    ];
    match demand.groups {
        0 => flags.push("--consumers 0".to_owned()),
        groups => flags.extend([
            flag("groups", groups.into(), CLIENTS_MAX),
            flag("consumers", traffic.consumers, CLIENTS_MAX),
        ]),
    }
    flags.extend(demand.has_keys().then(|| "--keys 1000000".to_owned()));
    flags.extend((producer.acks == 1).then(|| "--acks 1".to_owned()));
    let codec = chosen.tuning.codec();
    flags.extend((codec != Compression::None).then(|| format!("--codec {}", codec.name())));
    flags.push(format!("--producer-config linger.ms={}", producer.linger.as_millis()));
    flags.push(format!("--producer-config batch.size={}", producer.batch_size));
    flags.extend(demand.tls.then(|| "--command-config client.properties".to_owned()));

    let stopped = match question.goal.survive {
        ClusterHealth::Healthy => None,
        ClusterHealth::BrokerDown => Some("a broker"),
        ClusterHealth::ZoneDown => Some("the brokers of a zone"),
    };
    // The topic needs all brokers to be created, and the change of leaders is no part of the goal.
    flags.extend(stopped.map(|_| format!("--warmup {FAILURE_WARMUP}")));
    let failure = stopped.map(|them| format!("Then run it again, and stop {them} early in the warm-up."));
    let limits = (!capped.is_empty()).then(|| {
        format!(
            "The command has only {}, which is its limit, so your real load is harder.",
            listed(&capped, capped.len())
        )
    });
    let payload = demand.sample.is_some().then(|| {
        "Replace --size with --payload and your records, since made-up ones compress differently.".to_owned()
    });

    Measurement {
        command: format!("trial bench --bootstrap BROKER:9092 {} --duration {DURATION}", flags.join(" ")),
        notes: payload.into_iter().chain(failure).chain(limits).collect(),
        ..Measurement::default()
    }
}
