//! Refuses a load that cannot fit into memory, and describes a stage whose requests piled up.

use trial_client::producer::ProducerConfig;
use trial_memory_budget::TooLarge;
use trial_meter::Excess;
use trial_node::Span;
use trial_reports::BenchRun;
use trial_scenarios::Scenario;
use trial_scenarios::footprint::{Flow, Footprint, sample_of};
use trial_workloads::{Keys, Pace, Rate};

use crate::answer::{rate_name, throughput};
use crate::load::Load;
use crate::miniature;
use crate::question::BenchQuestion;

/// Checks that the stage of `question` which needs most memory fits into the budget.
///
/// # Errors
/// [`TooLarge`].
pub(crate) fn admit(
    scenario: &Scenario,
    loads: &[Load],
    question: &BenchQuestion,
    measured: Span,
    miniature: bool,
) -> Result<(), TooLarge> {
    let (length, smaller_logs) = match question {
        BenchQuestion::Backlog { after } => {
            (*after, "shorten the backlog (--backlog 10s), lower --rate, add --miniature or use --bootstrap")
        }
        _ => (measured, "lower --rate, --duration or retention, add --miniature or use --bootstrap"),
    };

    let mut footprint = idle(scenario, loads);
    // The other questions change the rate or the configs from stage to stage.
    if matches!(question, BenchQuestion::Backlog { .. } | BenchQuestion::Latency) {
        footprint.logs = loads.iter().map(|load| log_bytes(scenario, load, length, miniature)).sum();
    }
    footprint.admit_or(smaller_logs)
}

/// Estimates the cluster and the clients before any record is sent.
pub(crate) fn idle(scenario: &Scenario, loads: &[Load]) -> Footprint {
    let mut footprint = Footprint::idle(scenario);
    let mut all_clients = 0;
    for load in loads {
        let consumers: u64 = load.groups.iter().map(|group| u64::from(group.consumers)).sum();
        let clients = u64::from(load.producers) + consumers;
        for topic in &load.topics {
            footprint.add_metadata(clients, topic.partitions.into());
            all_clients += clients;
        }
    }

    footprint.set_hosts(scenario.cluster.servers(), all_clients);
    footprint
}

/// Estimates the bytes that `load` leaves in its topics in `length`.
fn log_bytes(scenario: &Scenario, load: &Load, length: Span, miniature: bool) -> f64 {
    let topic = load.topics.first().map(|first| &first.name);
    let topic = scenario.topics.iter().map(|topic| topic.get_ref()).find(|it| Some(&it.name) == topic);
    let (Some(topic), Ok(producer)) = (topic, ProducerConfig::from_properties(&load.producer)) else {
        return 0.0;
    };

    let slowest = |stages: &[trial_workloads::PaceStep]| {
        stages.iter().flat_map(|stage| [stage.from, stage.to]).map(per_ns).fold(f64::INFINITY, f64::min)
    };
    let records_per_ns = match &load.pace {
        Pace::Unlimited => f64::INFINITY,
        Pace::Steady(rate) => per_ns(*rate),
        Pace::Stages(stages) | Pace::Cycle(stages) => slowest(stages),
    };

    // The topics of a load are alike and share the cluster, so they count as one with all their partitions.
    let topics = load.topics.len() as u32;
    let topic =
        trial_scenarios::Topic { partitions: topic.partitions.saturating_mul(topics), ..topic.clone() };
    let keyed = load.keys != Keys::None;
    let flow = Flow {
        topic: &topic,
        producer: &producer,
        producers: load.producers.saturating_mul(topics),
        records: records_per_ns * length.0 as f64,
        length,
        keys: load.keys,
        record_bytes: load.mean_value_bytes() as f64 + if keyed { 8.0 } else { 0.0 },
        header_bytes: 0.0,
        sample: &|| sample_of(&load.values, keyed),
    };
    let written = flow.written(scenario);

    let stand_ins = written.records * miniature::VALUE.len() as f64;
    if miniature { stand_ins.min(written.kept_bytes) } else { written.kept_bytes }
}

fn per_ns(rate: Rate) -> f64 {
    rate.records as f64 / rate.per.0.max(1) as f64
}

/// Describes a stage that the bound has ended.
pub(crate) fn excess_answer(excess: &Excess, run: &BenchRun) -> Option<String> {
    excess.ends_stage().then(|| {
            format!(
                "The load is too high: the producers sent {} with acks=0, and the run ended when {} were waiting for \
                 the brokers. Use --acks 1 to find the highest rate.",
                rate_name(throughput(run)),
                trial_text::format::bytes(excess.bytes)
            )
        })
}
