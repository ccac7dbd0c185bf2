//! The metrics that the JMX exporter finds in a broker or controller.
//!
//! They differ from a real exporter's in these ways:
//!
//! - Bytes and messages in do not count what coordinators write to internal topics. Errors are counted for the requests
//!   of producers and consumers, not for admin requests.
//! - `numgroupspreparingrebalance` includes the groups in `CompletingRebalance`, which Kafka counts separately.
//! - A meter's `OneMinuteRate`, `FiveMinuteRate` and `FifteenMinuteRate` are derived from its count at each scrape;
//!   Kafka updates them every 5 s. `trial serve` lacks them.

use trial_broker::{BROKER_PORT, Broker, CONTROLLER_PORT, Gauges, TLS_PORT};
use trial_node::view::{BrokerView, CoordinatorEntry};
use trial_node::{NodeId, Span, Time};
use trial_sorted::SortedMap;
use trial_world::{Model, ProcessModel, Resource, Usage, Work};

use super::counters::Counters;
use super::lag::group_entries;
use super::store::Label::{Number, Text};
use super::{Metric, Samples};

/// The time that a machine has worked since the start of the run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Busy {
    /// All cores together.
    pub cpu: Span,
    /// The average request handler. Zero without a model of threads.
    pub handlers: Span,
    /// The average network thread, likewise.
    pub network: Span,
}

impl Busy {
    pub fn new(work: Work, threads: Option<(Model, Usage)>) -> Busy {
        match threads {
            Some((Model { hardware, process: ProcessModel::Broker(process), .. }, usage)) => Busy {
                cpu: work.cpu.times(hardware.cores.into()),
                handlers: usage.total(Resource::RequestHandlers),
                network: Span(usage.total(Resource::NetworkThreads).0 / u64::from(process.network_threads)),
            },
            _ => Busy { cpu: work.cpu, ..Busy::default() },
        }
    }
}

/// The machine's work up to a moment.
#[derive(Clone, Copy, Debug, Default)]
struct Tick {
    at: Time,
    busy: Busy,
}

/// The state of one node's exporter.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeMetrics {
    pub counters: Counters,
    /// The number of times that the process has started.
    pub starts: u32,
    /// The machine's work before this process, as of the last tick before it.
    pub inherited: Busy,
    last_tick: Tick,
    network_busy: f64,
    /// The epochs of the KIP-848 groups at the last tick.
    group_epochs: SortedMap<String, i32>,
    consumer_rebalances: u64,
}

impl NodeMetrics {
    pub fn restart(&mut self, at: Time) {
        *self = NodeMetrics {
            counters: Counters::new(at),
            starts: self.starts + 1,
            inherited: self.last_tick.busy,
            last_tick: self.last_tick,
            ..NodeMetrics::default()
        };
    }

    /// Updates the metrics that come from comparing two moments. `counted_epochs` is shared by all nodes, so that a
    /// group's new coordinator does not count its earlier rebalances again.
    pub fn tick(
        &mut self,
        now: Time,
        busy: Busy,
        broker: Option<&Broker>,
        counted_epochs: &mut SortedMap<String, i32>,
    ) {
        let before = std::mem::replace(&mut self.last_tick, Tick { at: now, busy });
        self.network_busy = share(busy.network - before.busy.network, now.since(before.at));

        let known = std::mem::take(&mut self.group_epochs);
        let Some(broker) = broker else { return };
        group_entries(broker, &mut |entry| {
            if let CoordinatorEntry::Group { group, classic: false, epoch, .. } = entry {
                let counted = counted_epochs.entry(group.to_owned()).or_default();
                let before = known.get(group).copied().unwrap_or(*counted);
                self.consumer_rebalances += (epoch - before).max(0) as u64;
                *counted = epoch.max(*counted);
                self.group_epochs.insert(group.to_owned(), epoch);
            }
        });
    }

    pub fn scrape(&self, now: Time, busy: Busy, node: &Broker, is_broker: bool, out: &mut Samples) {
        let gauges = node.gauges();
        self.process(now, busy, out);
        self.counters.requests.scrape(out);
        quorum(node, gauges, out);
        if gauges.is_voter {
            self.controller(node, gauges, out);
        }
        if is_broker {
            self.broker(node, gauges, out);
            self.coordinator(node, out);
            self.counters.topics.scrape(node.image(), out);
            super::remote::scrape(node, out);
            super::share::scrape(node, out);
            replicas(node, out);
        }
    }

    fn process(&self, now: Time, busy: Busy, out: &mut Samples) {
        let counters = &self.counters;
        let stalled = counters.stalled_since.map_or(Span::ZERO, |since| now.since(since));
        let uptime = now.since(counters.started);
        let handling = stalled
            + if busy.handlers > Span::ZERO {
                busy.handlers - self.inherited.handlers
            } else {
                counters.busy - counters.busy_until.since(now)
            };

        out.put(
            &[],
            &[
                (Metric::StartTime, counters.started.0 as f64 / 1e9),
                (Metric::HandlersIdle, 1.0 - share(handling, uptime)),
                (Metric::HandlersIdleTime, (uptime - handling).0 as f64),
                (Metric::HandlersIdleTimeTotal, (uptime - handling).0 as f64),
                (Metric::NetworkIdle, 1.0 - self.network_busy),
                (Metric::NetworkIdleAlias, 1.0 - self.network_busy),
            ],
        );

        for (port, count) in counters.connections() {
            let listener = match port {
                BROKER_PORT => "PLAINTEXT",
                CONTROLLER_PORT => "CONTROLLER",
                TLS_PORT => "SSL",
                _ => "CLIENT",
            };
            out.put(
                &[("listener", Text(listener)), ("networkProcessor", Number(0))],
                &[(Metric::Connections, count.into())],
            );
        }
    }

    fn broker(&self, broker: &Broker, gauges: Gauges, out: &mut Samples) {
        let replication = gauges.replication;
        out.put(
            &[],
            &[
                (Metric::BrokerState, gauges.broker_state.into()),
                (Metric::IsrShrinks, self.counters.isr_shrinks as f64),
                (Metric::IsrExpands, self.counters.isr_expands as f64),
                (Metric::OfflineReplicas, replication.offline_replicas as f64),
                (Metric::ProducerIds, broker.producer_id_count() as f64),
                (Metric::OfflineLogDirs, broker.offline_log_dirs().len() as f64),
                (Metric::MetadataApplied, (broker.metadata().offset.0 - 1) as f64),
            ],
        );
        out.put(
            &[("clientId", Text("Replica"))],
            &[(Metric::FollowerLag, replication.follower_lag_max as f64)],
        );
        for (operation, size) in
            [("Produce", replication.delayed_produces), ("Fetch", replication.delayed_fetches)]
        {
            out.put(&[("delayedOperation", Text(operation))], &[(Metric::Purgatory, size as f64)]);
        }
    }

    fn coordinator(&self, broker: &Broker, out: &mut Samples) {
        let [mut rebalancing, mut empty, mut stable, mut offsets] = [0.0; 4];
        group_entries(broker, &mut |entry| match entry {
            CoordinatorEntry::Group { classic: true, rebalancing: true, .. } => rebalancing += 1.0,
            CoordinatorEntry::Group { classic: true, members: 0, .. } => empty += 1.0,
            CoordinatorEntry::Group { classic: true, .. } => stable += 1.0,
            CoordinatorEntry::Offset { .. } => offsets += 1.0,
            _ => {}
        });
        out.put(
            &[],
            &[
                (Metric::Groups, rebalancing + empty + stable),
                (Metric::GroupsRebalancing, rebalancing),
                (Metric::GroupsEmpty, empty),
                (Metric::GroupsStable, stable),
                (Metric::Offsets, offsets),
                (Metric::ClassicRebalances, self.counters.classic_rebalances as f64),
                (Metric::ConsumerRebalances, self.consumer_rebalances as f64),
            ],
        );
    }

    fn controller(&self, node: &Broker, gauges: Gauges, out: &mut Samples) {
        let image = node.image();
        let [mut partitions, mut offline, mut imbalanced] = [0u32; 3];
        for partition in image.topics().values().flat_map(|topic| topic.partitions.values()) {
            partitions += 1;
            offline += u32::from(partition.leader == NodeId::NONE);
            imbalanced += u32::from(partition.replicas.first() != Some(&partition.leader));
        }
        let fenced = image.brokers().values().filter(|broker| broker.fenced).count();
        out.put(
            &[],
            &[
                (Metric::ActiveController, gauges.is_active_controller.into()),
                (Metric::OfflinePartitions, offline.into()),
                (Metric::Imbalance, imbalanced.into()),
                (Metric::ActiveBrokers, (image.brokers().len() - fenced) as f64),
                (Metric::FencedBrokers, fenced as f64),
                (Metric::GlobalTopics, image.topics().len() as f64),
                (Metric::GlobalPartitions, partitions.into()),
                (Metric::UncleanElections, self.counters.unclean_elections as f64),
            ],
        );
    }
}

fn share(part: Span, whole: Span) -> f64 {
    (part.0 as f64 / whole.0.max(1) as f64).min(1.0)
}

fn quorum(node: &Broker, gauges: Gauges, out: &mut Samples) {
    let quorum = node.quorum();
    let state = match quorum.leader {
        _ if quorum.is_leader => "leader",
        Some(_) if gauges.is_voter => "follower",
        Some(_) => "observer",
        None if quorum.voted_for == Some(node.node_id()) => "candidate",
        None => "unattached",
    };
    out.put(&[("current_state", Text(state))], &[(Metric::RaftState, 1.0)]);
    out.put(
        &[],
        &[
            (Metric::RaftLeader, quorum.leader.unwrap_or(NodeId::NONE).0.into()),
            (Metric::RaftVote, quorum.voted_for.unwrap_or(NodeId::NONE).0.into()),
            (Metric::RaftEpoch, quorum.epoch.0.into()),
            (Metric::RaftHighWatermark, quorum.high_watermark.map_or(-1.0, |offset| offset.0 as f64)),
            (Metric::RaftLogEnd, quorum.log_end_offset.0 as f64),
        ],
    );
}

/// Scrapes each replica, then the broker's totals. Only a partition's leader reports on its ISR.
fn replicas(broker: &Broker, out: &mut Samples) {
    use Metric::{AtMinIsr, Leaders, Reassigning, Replicas, UnderMinIsr, UnderReplicated};
    let mut totals =
        [Replicas, Leaders, UnderReplicated, UnderMinIsr, AtMinIsr, Reassigning].map(|metric| (metric, 0.0));

    for replica in broker.replica_gauges() {
        let log = replica.log;
        let leads = replica.isr.is_some();
        let (isr, min_isr) = replica.isr.unwrap_or_default();
        let led = replica.isr.and_then(|_| broker.image().partition(replica.id));
        // Replicas that a reassignment is adding are not missed (KIP-352).
        let factor = led.map_or(0, |led| led.replicas.len() - led.adding_replicas.len());
        let under_replicated = isr < factor;
        let under_min = isr < min_isr;
        let at_min = leads && isr == min_isr;

        let counts =
            [true, leads, under_replicated, under_min, at_min, led.is_some_and(|led| led.is_reassigning())];
        for ((_, total), counts) in totals.iter_mut().zip(counts) {
            *total += f64::from(counts);
        }

        out.put(
            &[("topic", Text(replica.topic.as_str())), ("partition", Number(replica.id.partition))],
            &[
                (Metric::LogSize, log.size() as f64),
                (Metric::LogStart, log.earliest_offset().0 as f64),
                (Metric::LogEnd, log.log_end_offset().0 as f64),
                (Metric::LogSegments, log.segment_count() as f64),
                (Metric::StableOffsetLag, (log.high_watermark() - log.last_stable_offset()) as f64),
                (Metric::ReplicaCount, factor as f64),
                (Metric::ReplicaIsr, isr as f64),
                (Metric::ReplicaUnderReplicated, under_replicated.into()),
                (Metric::ReplicaUnderMinIsr, under_min.into()),
                (Metric::ReplicaAtMinIsr, at_min.into()),
            ],
        );
    }

    out.put(&[], &totals);
}
