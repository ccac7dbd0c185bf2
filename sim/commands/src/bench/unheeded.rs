//! Finds the flags of a benchmark that have no effect, so that none is ignored in silence.

use trial_bench::plan::BenchPlan;
use trial_bench::question::BenchQuestion;
use trial_metadata::config::ConfigScope;
use trial_reports::{Reservation, ReservationKind};
use trial_scenarios::machines::is_inert;
use trial_sorted::SortedMap;
use trial_workloads::Pace;

use super::args::{BROKERS, Bench};
use super::grid::variant;
use super::request::producer_properties;

/// Returns one sentence for each flag or config that the plan does not follow. Values may be secret, so they
/// are left out.
pub fn notes(bench: &Bench, plan: &BenchPlan) -> Vec<String> {
    let of_flags =
        producer_properties(bench.acks.as_deref(), bench.codec.as_deref(), &[]).unwrap_or_default();
    let producer: Vec<_> = of_flags.into_iter().chain(bench.producer_config.iter().cloned()).collect();
    let mut notes = Vec::new();
    for (flag, given) in [
        ("--producer-config", &producer),
        ("--consumer-config", &bench.consumer_config),
        ("--topic-config", &bench.topic_config),
        ("--broker-config", &bench.broker_config),
        ("--machine-config", &bench.hardware.machine_config),
    ] {
        notes.extend(repeated(flag, given));
    }

    for (swept, _) in &bench.sweep {
        if producer.iter().chain(&bench.consumer_config).any(|(name, _)| name == swept) {
            notes.push(format!("{swept} is given twice; the values of --sweep count"));
        }
    }

    for (flag, name) in inert_configs(bench) {
        notes.push(format!("{flag} {name} has no effect on Trial's brokers"));
    }

    let unused = unused_flags(bench, plan).into_iter().filter(|(_, applies, _)| *applies);
    notes.extend(unused.map(|(flag, _, reason)| format!("{flag} has no effect: {reason}")));
    notes
}

/// Finds the configs that one setting of a sweep varies, although they cannot change its run.
pub(super) fn swept_in_vain(bench: &Bench, plan: &BenchPlan) -> Vec<Reservation> {
    let variant = variant(bench);
    let is_swept = |name: &str| variant.varied.keys().any(|varied| varied.rsplit(':').next() == Some(name));
    let mut sentences = Vec::new();
    for (_, name) in inert_configs(bench).into_iter().filter(|(_, name)| is_swept(name)) {
        sentences.push(format!("The sweep varies {name}, which has no effect on Trial's brokers"));
    }
    if plan.loads.iter().all(|load| load.groups.is_empty()) {
        let names = variant.consumer.keys();
        sentences.extend(names.map(|name| format!("The sweep varies {name}, but the load has no consumers")));
    }
    sentences.into_iter().map(|what| ReservationKind::SettingIgnored.because(what)).collect()
}

/// Lists the given configs that Trial's brokers accept but do not follow, each with its flag.
fn inert_configs(bench: &Bench) -> Vec<(&'static str, &str)> {
    let mut inert = Vec::new();
    for (flag, scope, given) in [
        ("--broker-config", ConfigScope::Broker, &bench.broker_config),
        ("--topic-config", ConfigScope::Topic, &bench.topic_config),
    ] {
        for (name, _) in given {
            if !bench.is_real() && is_inert(scope, name, bench.kafka.unwrap_or_default(), !bench.serve) {
                inert.push((flag, name.as_str()));
            }
        }
    }
    inert
}

/// Returns a note for each name that `given` has with different values.
pub fn repeated(flag: &str, given: &[(String, String)]) -> Vec<String> {
    let last: SortedMap<_, _> = given.iter().map(|(name, value)| (name, value)).collect();
    let differs =
        |name: &String, last: &String| given.iter().any(|(other, value)| other == name && value != last);
    let names = last.into_iter().filter(|(name, last)| differs(name, last));
    names.map(|(name, _)| format!("{name} is given twice; the last {flag} counts")).collect()
}

/// Lists flags, each with true if it is given in vain, and with the reason.
fn unused_flags(bench: &Bench, plan: &BenchPlan) -> [(&'static str, bool, &'static str); 8] {
    let reads = plan.loads.iter().flat_map(|load| &load.groups).any(|group| group.consumers > 0);
    let swept = bench.sweep.iter().map(|(name, _)| name);
    let names_group =
        bench.consumer_config.iter().map(|(name, _)| name).chain(swept).any(|name| name == "group.id");
    let is_backlog = matches!(plan.question, BenchQuestion::Backlog { .. });
    let varies = plan.question == BenchQuestion::Latency
        && plan.loads.iter().any(|load| matches!(load.pace, Pace::Stages(_) | Pace::Cycle(_)));
    let has_own_length = is_backlog || (varies && bench.burst.is_some());
    let other_brokers = bench.is_real() || plan.cluster.nodes != bench.brokers;

    [
        ("--consumer-config", !reads && !bench.consumer_config.is_empty(), "the load has no consumers"),
        ("--groups", !reads && bench.groups.is_some(), "the load has no consumers"),
        ("group.id", names_group, "a benchmark names its own groups"),
        ("--duration", has_own_length && bench.duration.is_some(), "a burst or a backlog takes its own time"),
        (
            "--warmup",
            (is_backlog || varies || matches!(plan.question, BenchQuestion::Count(_)))
                && bench.warmup.is_some(),
            "this load is measured from its start",
        ),
        ("--brokers", other_brokers && bench.brokers != BROKERS, "the cluster or the scenario has its own"),
        (
            "--machine",
            (bench.serve || bench.is_real()) && bench.hardware.machine.is_some(),
            "no machine is simulated",
        ),
        (
            "--seed",
            (bench.serve || bench.is_real()) && bench.seed != 1 && !bench.jobs.queue,
            "only a simulated cluster has a seed",
        ),
    ]
}
