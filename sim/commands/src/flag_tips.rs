//! Answers a flag that a command lacks with the way to do that thing.
//!
//! clap offers the most similar flag, which usually means something else. That stays only for a slip in typing.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Flags that people guess, each with what `--set` takes for it.
const SETTINGS: [(&str, &str); 13] = [
    ("duration time length for", "duration=10s"),
    ("warmup", "warmup=10s"),
    ("brokers nodes", "cluster.nodes=5"),
    ("machine", "machine.type=m6i.large"),
    ("latency", "network.latency=5ms"),
    ("partitions", "topic.NAME.partitions=12"),
    ("replication-factor replicas", "topic.NAME.replication_factor=3"),
    ("retention", "retention.ms=60000"),
    ("rate throughput", "workload.1.rate=500/s"),
    ("size record-size", "workload.1.size=1KiB"),
    ("producers consumers clients", "workload.1.clients=4"),
    ("codec compression", "compression.type=lz4"),
    ("config broker-config topic-config producer-config consumer-config", "NAME=VALUE"),
];

/// The other ways: commands, flags that they lack, and what to do.
const WAYS: [(&str, &str, &str); 13] = [
    ("serve", "duration time", "to end the session after a time, use '--exit-after 10m'"),
    ("serve", "nodes", "to choose the number of brokers, use '--brokers 1'"),
    ("serve", "partitions", "to give a topic its partitions, use '--topic orders:6'"),
    (
        "serve",
        "host bootstrap bootstrap-server",
        "to choose the brokers' address, use '--listen 127.0.0.1:9092'",
    ),
    (
        "serve",
        "fault fail",
        "name a scenario that has the fault, or inject it by hand with '--control 127.0.0.1:9021'",
    ),
    (
        "run campaign",
        "fault fail",
        "write a [[fault]] into the scenario; 'trial list leader-crash' shows one",
    ),
    ("run campaign", "output out", "to choose the folder for the results, use '--report DIR'"),
    ("campaign", "seed runs", "to choose the runs, use '--seeds 100' or '--seeds 7-7'"),
    (
        "test",
        "set brokers nodes config",
        "describe the cluster in a scenario, and name it: 'trial test cluster.toml ...'",
    ),
    ("test", "duration time", "to go on for a time, use '--for 10m'"),
    (
        "bench size",
        "set config",
        "use '--broker-config', '--topic-config', '--producer-config' or '--consumer-config'",
    ),
    ("bench size", "nodes", "to choose the number of brokers, use '--brokers 5'"),
    ("bench", "time for", "to choose how long to measure, use '--duration 30s'"),
];

/// Replaces clap's tips for a flag that `command` lacks.
pub fn with_way(mut error: clap::Error, command: &Command) -> clap::Error {
    let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidArg) else { return error };
    if error.kind() != ErrorKind::UnknownArgument || !word.starts_with('-') {
        return error;
    }

    let flag = word.trim_start_matches('-');
    let similar = error.get(ContextKind::SuggestedArg).map(ToString::to_string);
    let tip = match way(command, flag) {
        Some(way) => way,
        None if similar.as_ref().is_some_and(|similar| is_slip(flag, similar.trim_start_matches('-'))) => {
            return error;
        }
        // The flag may be one of the user's application, which clap's own tip covers.
        None if similar.is_none() && command.get_name() == "test" => return error,
        None => format!("'trial {} --help' lists its flags", command.get_name()),
    };

    // The usage line shows the similar flag too.
    error.remove(ContextKind::Usage);
    error.remove(ContextKind::SuggestedArg);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    error
}

fn way(command: &Command, flag: &str) -> Option<String> {
    let has = |words: &str, wanted: &str| words.split(' ').any(|word| word == wanted);
    let own = WAYS.iter().find(|(commands, flags, _)| has(commands, command.get_name()) && has(flags, flag));
    if let Some((_, _, way)) = own {
        return Some((*way).to_owned());
    }

    if command.get_arguments().all(|flag| flag.get_long() != Some("set")) {
        return None;
    }
    if flag == "acks" || flag.contains('.') {
        return Some(format!("to change a config in a scenario, use '--set {flag}=VALUE'"));
    }
    let (_, setting) = SETTINGS.iter().find(|(flags, _)| has(flags, flag))?;
    Some(format!("to change that in a scenario, use '--set {setting}'"))
}

/// Returns true if `written` is `flag` with one typing error, or a part of it.
fn is_slip(written: &str, flag: &str) -> bool {
    strsim::osa_distance(&written.to_lowercase(), flag) <= 1 || flag.split('-').any(|part| part == written)
}
