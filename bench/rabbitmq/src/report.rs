//! Report content for a RabbitMQ benchmark: its settings, and caveats for comparing it with Kafka.

use trial_bench::load::Load;
use trial_bench::question::BenchAnswer;
use trial_reports::{BenchRun, BenchSetting, BenchTarget, TargetKind};
use trial_sorted::Sort;
use trial_workloads::Keys;

use super::address::Address;
use super::probe::RabbitSoftware;
use super::topology::{Topology, kafka_only_settings};

impl RabbitSoftware {
    /// Describes the broker at `address` as a benchmark's target.
    pub fn target(&self, address: &Address) -> BenchTarget {
        // RabbitMQ does not report its node count to clients.
        let name = format!("{self} at {address}");
        BenchTarget { kind: TargetKind::Rabbitmq, name, brokers: 0, profile: None, bands: None }
    }
}

/// Lists the effective settings, explicit ones first.
pub fn settings(address: &Address, loads: &[Load], topology: &Topology) -> Vec<BenchSetting> {
    let setting = |of: &str, name: &str, value: String, given: bool| BenchSetting {
        of: of.to_owned(),
        name: name.to_owned(),
        value,
        given,
    };
    let replicas = topology.queues.iter().map(|queue| queue.replicas).max().unwrap_or(0);
    let producers: usize = loads.iter().map(|load| load.producers as usize * load.topics.len()).sum();
    let mut settings = vec![
        setting("producer", "unconfirmed", address.unconfirmed.value.to_string(), address.unconfirmed.given),
        setting("consumer", "prefetch", address.prefetch.value.to_string(), address.prefetch.given),
        setting("queue", "queues", topology.queues.len().to_string(), true),
        setting("load", "producers", producers.to_string(), true),
        setting("load", "consumers", topology.consumers().to_string(), true),
        setting("queue", "x-queue-type", "quorum".to_owned(), false),
        setting("queue", "x-quorum-initial-group-size", replicas.to_string(), false),
        setting("producer", "publisher confirms", "each message".to_owned(), false),
        setting("consumer", "acknowledgements", "several messages at once".to_owned(), false),
    ];
    settings.stable_sort_by_key(|setting| !setting.given);
    settings
}

/// Returns a warning if the client used enough CPU to starve a broker on the same machine.
pub fn client_note(answer: &BenchAnswer, processors: u64) -> Option<String> {
    let share = |run: &BenchRun| {
        run.client_cpu_ns.map_or(0, |used| u128::from(used) * 10 / u128::from(run.measured_ns.max(1)))
    };
    let runs = match answer.best {
        Some(best) => &answer.runs[best..=best],
        None => &answer.runs[..],
    };
    let tenths = runs.iter().map(share).max()?;
    (tenths * 2 >= u128::from(processors) * 10).then(|| {
        let used = format!("{}.{}", tenths / 10, tenths % 10);
        format!("The client used {used} of this machine's {processors} CPUs and may be the bottleneck.")
    })
}

/// Explains how the load was mapped onto RabbitMQ and what is not comparable with Kafka.
pub fn notes(loads: &[Load]) -> Vec<String> {
    let turns = if loads.iter().all(|load| load.keys == Keys::None) {
        "producers write to a topic's queues round-robin"
    } else {
        "Kafka's key hash selects the queue"
    };
    let mut notes = vec![format!(
        "Each partition is a quorum queue, and each record an individually confirmed message; {turns}."
    )];
    let groups = loads.iter().map(|load| load.groups.len()).max().unwrap_or(0);
    if groups > 1 {
        notes.push(format!(
            "Each of the {groups} consumer groups has its own queues, fed by an exchange. RabbitMQ stores each message {groups} times (Kafka stores it once) and confirms it when all queues have it."
        ));
    }
    notes.push(
        "Unlike Kafka, RabbitMQ deletes acknowledged messages, so it has no replay, retention or offsets. It sends messages one by one, not in compressed batches. It preserves order only while a queue has one consumer and nothing is redelivered."
            .to_owned(),
    );
    let left = kafka_only_settings(loads);
    if !left.is_empty() {
        notes.push(format!("RabbitMQ has no equivalent for these settings: {}.", left.join(", ")));
    }
    notes
}

#[cfg(test)]
mod tests {
    use trial_reports::RunState;

    use super::*;

    #[test]
    fn a_client_that_takes_half_the_machine_is_mentioned() {
        let run = BenchRun {
            measured_ns: 10_000,
            client_cpu_ns: Some(13_000),
            ..BenchRun::empty(RunState::Sustained)
        };
        let answer =
            BenchAnswer { question: String::new(), answer: String::new(), runs: vec![run], best: Some(0) };
        let note = client_note(&answer, 2).unwrap();
        assert!(note.starts_with("The client used 1.3 of this machine's 2 CPUs"), "{note}");
        assert_eq!(client_note(&answer, 4), None);
    }
}
