//! Keeps a benchmark within memory: refuses a load that cannot fit, and ends a stage whose requests pile up.

use std::ops::ControlFlow;

use trial_client::producer::ProducerConfig;
use trial_memory::TooLarge;
use trial_node::{Effect, Input, Message, Span, Time};
use trial_reports::BenchRun;
use trial_runner::Member;
use trial_scenarios::Scenario;
use trial_scenarios::footprint::{Flow, Footprint, sample_of};
use trial_wire::RequestKind;
use trial_workloads::{Keys, Pace, Rate};
use trial_world::{Delivery, HostId, Lifecycle, Observer, Step};

use crate::answer::{rate_name, throughput};
use crate::load::Load;
use crate::meter::Meter;
use crate::miniature;
use crate::question::BenchQuestion;

/// The range of the bound on unread requests, which is otherwise a quarter of the memory budget. Its lower end is a
/// producer's `buffer.memory`, at which Kafka's producer would block.
const EXCESS_BYTES: (u64, u64) = (32 << 20, 512 << 20);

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

/// The batches that were sent with `acks=0` and that no broker has read yet. Nothing holds such producers back, so
/// whatever the cluster cannot take stays in memory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Excess {
    bytes: u64,
    bound: u64,
    /// True if the brokers are simulated. A real one's reads cannot be seen, so only the budget bounds the excess.
    is_visible: bool,
}

impl Excess {
    pub fn new(is_visible: bool) -> Excess {
        let part = trial_memory::budget().map_or(u64::MAX, |budget| budget.bytes / 4);
        Excess { bytes: 0, bound: part.clamp(EXCESS_BYTES.0, EXCESS_BYTES.1), is_visible }
    }

    /// Returns true if a warm-up must end, which leaves the other half of the bound for a measurement.
    pub fn ends_warm_up(&self) -> bool {
        self.bytes > self.bound / 2
    }

    /// Returns true if the stage is overloaded and must end.
    pub fn ends_stage(&self) -> bool {
        self.bytes > self.bound
    }

    /// Describes a stage that the bound has ended.
    pub fn answer(&self, run: &BenchRun) -> Option<String> {
        self.ends_stage().then(|| {
            format!(
                "The load is too high: the producers sent {} with acks=0, and the run ended when {} were waiting for \
                 the brokers. Use --acks 1 to find the highest rate.",
                rate_name(throughput(run)),
                trial_text::format::bytes(self.bytes)
            )
        })
    }

    /// Starts a stage. Requests on connections that have been closed since will never be read.
    pub fn reset(&mut self) {
        self.bytes = 0;
    }
}

fn unacknowledged_bytes(request: &RequestKind) -> u64 {
    let RequestKind::Produce(produce) = request else { return 0 };
    if produce.acks != 0 {
        return 0;
    }

    let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.filter_map(|partition| partition.records.as_ref()).map(|records| records.len() as u64).sum()
}

/// A meter that stops the engine when memory runs short.
pub(crate) struct Guarded<'a> {
    pub meter: &'a mut Meter,
    pub excess: &'a mut Excess,
    pub is_warming_up: bool,
}

impl Observer<Member> for Guarded<'_> {
    fn step(&mut self, step: Step<'_, Member>) -> ControlFlow<()> {
        for effect in step.effects.iter().filter(|_| self.excess.is_visible) {
            if let Effect::Send { message: Message::Request(request), .. } = effect {
                self.excess.bytes += unacknowledged_bytes(&request.body);
            }
        }
        self.meter.step(step)?;

        let is_over = if self.is_warming_up { self.excess.ends_warm_up() } else { self.excess.ends_stage() };
        if is_over || trial_memory::is_spent() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn deliver(&mut self, delivery: Delivery<'_, Member>) {
        if let Input::Request { request, .. } = delivery.input {
            self.excess.bytes = self.excess.bytes.saturating_sub(unacknowledged_bytes(&request.body));
        }
        self.meter.deliver(delivery);
    }

    fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        self.meter.lifecycle(at, host, event);
    }
}
