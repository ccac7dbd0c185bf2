//! Aggregates client measurements into throughput and latency figures during a run.

mod partitions;
mod parts;
#[cfg(test)]
mod tests;
mod unanswered;

use std::collections::VecDeque;
use std::ops::ControlFlow;

use trial_node::{Effect, HaltReason, Input, Intended, Measure, Span, Time, TopicPartition};
use trial_observer::Member;
use trial_reports::{
    BenchInterval, GroupResult, Histogram, LoadResult, PackedHistogram, PartitionFigures, Throttled,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ErrorCode, ResponseKind, TopicName};
use trial_workloads::ConsumerView;
use trial_world::pushback::{Pushback, Throttles};
use trial_world::{Delivery, HostId, Lifecycle, Observer, Step};

use partitions::add_latencies;

pub use parts::PartitionOffsets;

/// Absolute resolution of latencies within a batch.
const FINEST_NS: u64 = 10_000;
/// Relative resolution (one part in this many), used when coarser than [`FINEST_NS`]. A batch can hold
/// thousands of records scheduled a few nanoseconds apart.
const FINEST_PART: u64 = 1_000;
/// The same if only totals are timed. Those runs are short, so their percentiles vary by more than this.
const TOTALS_FINEST_PART: u64 = 200;
/// A batch that was read but not acknowledged to our producers within this time came from another producer
/// and is forgotten.
const UNMATCHED_READ_TTL: Span = Span::from_secs(60);

/// The names that the meter needs to track a load.
#[derive(Clone, Debug)]
pub struct LoadNames {
    /// The name shown in reports.
    pub name: String,
    /// The load's topics.
    pub topics: Vec<TopicName>,
    /// Group ids; an empty id stands for consumers without a group.
    pub groups: Vec<String>,
}

/// The bytes that a stand-in lacks.
#[derive(Clone, Copy, Debug, Default)]
pub struct OmittedBytes {
    /// Of the real value.
    pub value: u64,
    /// Of the real record as it is sent.
    pub sent: u64,
}

/// Collects client measurements, separately for each load.
#[derive(Clone, Debug)]
pub struct Meter {
    loads: Vec<MeteredLoad>,
    /// Maps each topic to its load index and its index within that load.
    topics: SortedMap<TopicName, (usize, usize)>,
    /// Load and group index of each consumer, by consumer number.
    consumers: Vec<Option<(usize, usize)>>,
    /// Load index of each producer, by producer number.
    producers: Vec<usize>,
    stage_start: Time,
    unmatched_read_ttl: Span,
    owners: parts::Owners,
    measuring: bool,
    /// Recent client errors, newest last.
    client_errors: VecDeque<String>,
    /// The first client that halted, with the reason.
    halted: Option<(HostId, String)>,
    /// The consumers whose coordinator has failed to store their group.
    unstored_members: SortedSet<HostId>,
    /// True once that has happened to one of them twice. A single such error may have another cause, and pass.
    pub has_unstored_group: bool,
    unanswered: unanswered::LatestRequests,
    /// The refusals and throttles of this stage. Set only for a real cluster, since a simulated one has neither.
    pub pushback: Option<Pushback>,
}

#[derive(Clone, Debug)]
struct MeteredLoad {
    name: String,
    topics: Vec<TopicName>,
    groups: Vec<String>,
    /// Indexed by topic, then partition.
    partitions: Vec<Vec<Partition>>,
    /// Since the measurement began.
    total: Totals,
    /// Since the last interval ended.
    latest: Latest,
    /// The records that have failed since the stage began, by error.
    failed_in_stage: SortedMap<String, u64>,
    /// False if only the totals need latencies.
    times_intervals: bool,
    omitted: OmittedBytes,
}

#[derive(Clone, Debug, Default)]
struct Totals {
    acked_records: u64,
    acked_bytes: u64,
    batches: u64,
    batch_bytes: u64,
    failed: SortedMap<String, u64>,
    produce: Histogram,
    waiting: Histogram,
    groups: Vec<Group>,
}

#[derive(Clone, Debug, Default)]
struct Group {
    read_records: u64,
    batch_bytes: u64,
    end_to_end: Histogram,
}

#[derive(Clone, Debug, Default)]
struct Latest {
    acked_records: u64,
    acked_bytes: u64,
    batch_bytes: u64,
    read_records: u64,
    /// A histogram is made for its first latency, since that costs as much as thousands of them.
    produce: Option<Histogram>,
    end_to_end: Option<Histogram>,
}

/// Matches a partition's acknowledged batches with their reads, until every group has read them.
#[derive(Clone, Debug, Default)]
struct Partition {
    acked: SortedMap<i64, Vec<Intended>>,
    /// Batches read before the producer got the acknowledgement, with the group and time of each read.
    early: SortedMap<i64, Vec<(usize, Time)>>,
    /// Each group's position; initially the offset at which the load began.
    positions: Vec<i64>,
    /// The end of each group's latest read. Unlike a position, only its consumers move it.
    read: Vec<i64>,
    /// The offset of the first acknowledged record.
    start: Option<i64>,
    /// End offset of the acknowledged records.
    end: i64,
    leader: Option<i32>,
    /// Since the measurement began. The lag is filled in at its end.
    figures: PartitionFigures,
}

impl Meter {
    /// Creates a meter for `loads`.
    pub fn new(loads: &[LoadNames]) -> Meter {
        let mut topics = SortedMap::new();
        for (index, load) in loads.iter().enumerate() {
            topics.extend(load.topics.iter().cloned().zip((0..).map(|place| (index, place))));
        }
        let loads = loads.iter().map(|load| MeteredLoad {
            name: load.name.clone(),
            topics: load.topics.clone(),
            groups: load.groups.clone(),
            partitions: load.topics.iter().map(|_| Vec::new()).collect(),
            total: Totals::new(load.groups.len()),
            latest: Latest::default(),
            failed_in_stage: SortedMap::new(),
            times_intervals: true,
            omitted: OmittedBytes::default(),
        });
        Meter {
            loads: loads.collect(),
            topics,
            consumers: Vec::new(),
            producers: Vec::new(),
            stage_start: Time::ZERO,
            owners: SortedMap::new(),
            unmatched_read_ttl: UNMATCHED_READ_TTL,
            measuring: false,
            client_errors: VecDeque::new(),
            halted: None,
            unstored_members: SortedSet::new(),
            has_unstored_group: false,
            unanswered: unanswered::LatestRequests::default(),
            pushback: None,
        }
    }

    /// Registers the load and group of consumers that are about to start.
    pub fn consumers(&mut self, first: u32, count: u32, load: usize, group: usize) {
        let end = (first + count) as usize;
        let first = first as usize;
        if self.consumers.len() < end {
            self.consumers.resize(end, None);
        }
        self.consumers[first..end].fill(Some((load, group)));
    }

    /// Registers the load of the next `count` producers.
    pub fn producers(&mut self, count: u32, load: usize) {
        self.producers.resize(self.producers.len() + count as usize, load);
    }

    /// Begins a stage, discarding interval counts left over from the previous one.
    pub fn begin_stage(&mut self, now: Time) {
        self.stage_start = now;
        if let Some(pushback) = &mut self.pushback {
            pushback.throttles = Throttles::default();
        }
        for load in &mut self.loads {
            load.latest = Latest::default();
            load.failed_in_stage.clear();
        }
    }

    /// Returns each group's lag: the number of acknowledged records it has not read yet.
    pub fn lags(&self, load: usize) -> Vec<u64> {
        let load = &self.loads[load];
        let mut lags = vec![0; load.groups.len()];
        for partition in load.partitions.iter().flatten() {
            for (lag, position) in lags.iter_mut().zip(&partition.positions) {
                *lag += u64::try_from(partition.end - position).unwrap_or(0);
            }
        }
        lags
    }

    /// Begins a measurement and resets the totals.
    pub fn begin(&mut self) {
        self.measuring = true;
        for load in self.loads.iter_mut().filter(|load| !load.total.is_empty()) {
            load.total = Totals::new(load.groups.len());
            load.clear_partition_figures();
        }
    }

    /// Counts the records of the measurement so far that were acknowledged or have failed.
    pub fn settled_records(&self) -> u64 {
        self.loads.iter().map(|load| load.total.acked_records + load.total.failed.values().sum::<u64>()).sum()
    }

    /// Counts the records of the measurement so far that the slowest group has read.
    pub fn read_records(&self) -> u64 {
        let groups = self.loads.iter().flat_map(|load| &load.total.groups);
        groups.map(|group| group.read_records).min().unwrap_or(0)
    }

    /// Counts the records of the measurement so far that some group has yet to read. Unlike a lag, it needs no offsets,
    /// so it also covers `acks=0`.
    pub fn unread_records(&self) -> u64 {
        let of_load = |load: &MeteredLoad| {
            let least_read = load.total.groups.iter().map(|group| group.read_records).min();
            least_read.map_or(0, |read| load.total.acked_records.saturating_sub(read))
        };
        self.loads.iter().map(of_load).sum()
    }

    /// Moves each group that has read nothing of a partition to where its consumer began. With `auto.offset.reset=latest`,
    /// the records from before its join would otherwise count as lag for ever.
    pub fn skip_to_start(&mut self, consumers: &[ConsumerView]) {
        for consumer in consumers {
            let Some(&Some((_, group))) = self.consumers.get(consumer.number as usize) else { continue };
            for assigned in &consumer.partitions {
                let Some(position) = assigned.position else { continue };
                let Some((load, topic)) = self.partition(&assigned.tp) else { continue };

                let partition = &mut load.partitions[topic][assigned.tp.partition as usize];
                if partition.read[group] == 0 && position.0 > partition.positions[group] {
                    partition.read[group] = position.0;
                    partition.positions[group] = position.0;
                }
            }
        }
    }

    /// Ends a measurement that has covered the clients' stop. A record that is still unread counts as read `now`, and
    /// the failures are those of the whole stage.
    pub fn end_stage(&mut self, now: Time, status: &[LoadStatus]) -> Vec<LoadResult> {
        for load in &mut self.loads {
            load.total.failed = std::mem::take(&mut load.failed_in_stage);
            for partition in load.partitions.iter().flatten() {
                for (group, position) in load.total.groups.iter_mut().zip(&partition.positions) {
                    for (_, intended) in partition.acked.iter().filter(|(offset, _)| *offset >= position) {
                        record(&mut group.end_to_end, now, intended, FINEST_PART);
                    }
                }
            }
        }
        self.end(status)
    }

    /// Ends the measurement and returns the result of each load.
    pub fn end(&mut self, status: &[LoadStatus]) -> Vec<LoadResult> {
        self.measuring = false;
        let result = |(load, status): (&mut MeteredLoad, &LoadStatus)| {
            let total = std::mem::replace(&mut load.total, Totals::new(load.groups.len()));
            let partitions = load.partition_results(status);
            load.clear_partition_figures();
            let groups = load.groups.iter().zip(total.groups).zip(&status.lags);

            LoadResult {
                name: load.name.clone(),
                offered_per_1000_s: status.offered_per_1000_s,
                acked_records: total.acked_records,
                acked_bytes: total.acked_bytes,
                batches: total.batches,
                batch_bytes: total.batch_bytes,
                failed: total.failed,
                backlog: status.backlog,
                unread: 0,
                produce: total.produce,
                waiting: total.waiting,
                groups: groups
                    .map(|((name, group), lag)| GroupResult {
                        name: name.clone(),
                        read_records: group.read_records,
                        batch_bytes: group.batch_bytes,
                        lag: *lag,
                        end_to_end: group.end_to_end,
                    })
                    .collect(),
                partitions,
                series: Vec::new(),
            }
        };

        self.loads.iter_mut().zip(status).map(result).collect()
    }

    /// Ends an interval and returns its figures for each load.
    pub fn interval(&mut self, (from, now): (Time, Time), status: &[LoadStatus]) -> Vec<BenchInterval> {
        self.forget_unmatched_reads(now);

        let measured = self.measuring;
        let close = |(load, status): (&mut MeteredLoad, &LoadStatus)| {
            let mut latest = std::mem::take(&mut load.latest);
            for histogram in [&mut latest.produce, &mut latest.end_to_end] {
                histogram.take_if(|it| it.count() == 0);
            }
            let at =
                |histogram: &Option<Histogram>, quantile| Some(histogram.as_ref()?.at_quantile(quantile));
            BenchInterval {
                from_ns: from.since(self.stage_start).0,
                length_ns: now.since(from).0,
                measured,
                acked_records: latest.acked_records,
                acked_bytes: latest.acked_bytes,
                read_records: latest.read_records,
                backlog: status.backlog,
                lag: status.lags.iter().sum(),
                produce_p50_ns: at(&latest.produce, 0.5),
                produce_p99_ns: at(&latest.produce, 0.99),
                end_to_end_p50_ns: at(&latest.end_to_end, 0.5),
                end_to_end_p99_ns: at(&latest.end_to_end, 0.99),
                client_cpu_permille: None,
                batch_bytes: latest.batch_bytes,
                produce: latest.produce.as_ref().map(PackedHistogram::from),
                end_to_end: latest.end_to_end.as_ref().map(PackedHistogram::from),
            }
        };

        self.loads.iter_mut().zip(status).map(close).collect()
    }

    /// Forgets the reads of batches that other producers must have written.
    pub fn forget_unmatched_reads(&mut self, now: Time) {
        let forgotten = Time(now.0.saturating_sub(self.unmatched_read_ttl.0));
        for partition in self.loads.iter_mut().flat_map(|load| &mut load.partitions).flatten() {
            partition.early.retain(|_, reads| reads.iter().any(|(_, at)| *at >= forgotten));
        }
    }

    /// Returns the delays that quotas have imposed in this stage, if any.
    pub fn throttled(&self) -> Option<Throttled> {
        let Throttles { produce, fetch } = self.pushback.as_ref()?.throttles;
        Some(Throttled { produce_ns: produce.0, fetch_ns: fetch.0 })
            .filter(|found| *found != Throttled::default())
    }

    /// Returns recent client errors, newest last.
    pub fn client_errors(&self) -> impl Iterator<Item = &str> {
        self.client_errors.iter().map(String::as_str)
    }

    /// Returns the first client that halted, with the reason.
    pub fn halted(&self) -> Option<&(HostId, String)> {
        self.halted.as_ref()
    }

    fn partition(&mut self, tp: &TopicPartition) -> Option<(&mut MeteredLoad, usize)> {
        let (load, topic) = *self.topics.get(&tp.topic)?;
        let load = &mut self.loads[load];
        load.partition(topic, usize::try_from(tp.partition).ok()?);
        Some((load, topic))
    }

    /// Counts the records of each load at their real size.
    pub fn count_in_full(&mut self, omitted: Vec<OmittedBytes>) {
        for (load, omitted) in self.loads.iter_mut().zip(omitted) {
            load.omitted = omitted;
        }
    }

    /// Leaves the latencies out of all further intervals.
    pub fn time_only_totals(&mut self) {
        self.loads.iter_mut().for_each(|load| load.times_intervals = false);
    }

    fn fail(&mut self, producer: u32, error: &str, records: u64) {
        let load = self.producers.get(producer as usize).copied();
        let Some(load) = load.and_then(|load| self.loads.get_mut(load)) else { return };

        *load.failed_in_stage.entry(error.to_owned()).or_default() += records;
        if self.measuring {
            *load.total.failed.entry(error.to_owned()).or_default() += records;
        }
    }

    fn measure(&mut self, at: Time, measure: &Measure) {
        let measuring = self.measuring;
        match measure {
            Measure::Acked { tp, base_offset, intended, sent, payload, size, .. } => {
                let Some((load, topic)) = self.partition(tp) else { return };
                let finest_part = load.finest_part();
                let records = count(intended);
                let payload = payload + records * load.omitted.value;
                let size = u64::from(*size) + records * load.omitted.sent;

                load.latest.acked_records += records;
                load.latest.acked_bytes += payload;
                load.latest.batch_bytes += size;
                if load.times_intervals {
                    record(load.latest.produce.get_or_insert_default(), at, intended, finest_part);
                }
                if measuring {
                    let total = &mut load.total;
                    total.acked_records += records;
                    total.acked_bytes += payload;
                    total.batches += 1;
                    total.batch_bytes += size;
                    record(&mut total.produce, at, intended, finest_part);
                    record(&mut total.waiting, *sent, intended, finest_part);

                    let figures = &mut load.partitions[topic][tp.partition as usize].figures;
                    let batch = Intended { records: records as u32, first: *sent, last: *sent };
                    add_latencies(&mut figures.produce, at, intended);
                    add_latencies(&mut figures.answer, at, &[batch]);
                }

                if base_offset.0 < 0 || load.groups.is_empty() {
                    return;
                }
                let partition = &mut load.partitions[topic][tp.partition as usize];
                if partition.end == 0 && partition.acked.is_empty() && partition.early.is_empty() {
                    // Records that predate the load do not count as lag.
                    for position in &mut partition.positions {
                        *position = (*position).max(base_offset.0);
                    }
                }

                partition.start.get_or_insert(base_offset.0);
                partition.end = partition.end.max(base_offset.0 + records as i64);
                let early = partition.early.remove(&base_offset.0).unwrap_or_default();
                if partition.positions.iter().any(|position| *position <= base_offset.0) {
                    partition.acked.insert(base_offset.0, intended.clone());
                }
                for (group, read_at) in early {
                    load.read(group, (topic, tp), read_at, intended, measuring);
                }
            }
            Measure::Failed { producer, intended, error, .. } => self.fail(*producer, error, count(intended)),
            Measure::Read { consumer, tp, base_offset, records, size } => {
                let Some((_, group)) = self.consumers.get(*consumer as usize).copied().flatten() else {
                    return;
                };
                let Some((load, topic)) = self.partition(tp) else { return };

                load.latest.read_records += u64::from(*records);
                if measuring {
                    let total = &mut load.total.groups[group];
                    total.read_records += u64::from(*records);
                    total.batch_bytes += u64::from(*size) + u64::from(*records) * load.omitted.sent;
                }

                let partition = &mut load.partitions[topic][tp.partition as usize];
                partition.positions[group] = base_offset.0 + i64::from(*records);
                partition.read[group] = partition.positions[group];
                let intended = partition.acked.get(&base_offset.0).cloned();
                partition.forget_read_batches(group);
                match intended {
                    Some(intended) => load.read(group, (topic, tp), at, &intended, measuring),
                    None => partition.early.entry(base_offset.0).or_default().push((group, at)),
                }
            }
        }
    }
}

impl Partition {
    /// Forgets the batches that all groups have read. `group` has read last.
    fn forget_read_batches(&mut self, group: usize) {
        // Groups mostly read in turn, so the search for one that is behind ends at the next.
        let (earlier, later) = self.positions.split_at(group);
        while let Some(oldest) = self.acked.first_entry()
            && later.iter().chain(earlier).all(|position| oldest.key() < position)
        {
            oldest.remove();
        }
    }
}

impl Totals {
    fn new(groups: usize) -> Totals {
        Totals { groups: (0..groups).map(|_| Group::default()).collect(), ..Totals::default() }
    }

    /// Empty totals are kept, because new histograms cost more than a short measurement.
    fn is_empty(&self) -> bool {
        self.batches == 0 && self.failed.is_empty() && self.groups.iter().all(|group| group.read_records == 0)
    }
}

impl MeteredLoad {
    fn finest_part(&self) -> u64 {
        if self.times_intervals { FINEST_PART } else { TOTALS_FINEST_PART }
    }

    /// Returns a partition, which is tracked from then on.
    fn partition(&mut self, topic: usize, index: usize) -> &mut Partition {
        let partitions = &mut self.partitions[topic];
        if partitions.len() <= index {
            let zeros = vec![0; self.groups.len()];
            partitions.resize(
                index + 1,
                Partition { positions: zeros.clone(), read: zeros, ..Partition::default() },
            );
        }
        &mut partitions[index]
    }

    fn read(
        &mut self,
        group: usize,
        (topic, tp): (usize, &TopicPartition),
        at: Time,
        intended: &[Intended],
        measuring: bool,
    ) {
        let finest_part = self.finest_part();
        if self.times_intervals {
            record(self.latest.end_to_end.get_or_insert_default(), at, intended, finest_part);
        }
        if measuring {
            record(&mut self.total.groups[group].end_to_end, at, intended, finest_part);
            add_latencies(
                &mut self.partitions[topic][tp.partition as usize].figures.end_to_end,
                at,
                intended,
            );
        }
    }
}

/// A load's progress against its schedule, which individual batches do not show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadStatus {
    /// The offered rate, in records per 1,000 seconds; `None` if unthrottled.
    pub offered_per_1000_s: Option<u64>,
    /// Records that are due but not yet acknowledged.
    pub backlog: u64,
    /// Each group's lag, in records.
    pub lags: Vec<u64>,
}

fn count(intended: &[Intended]) -> u64 {
    intended.iter().map(|run| u64::from(run.records)).sum()
}

/// Records each record's latency from its intended send time to `at`, in bulk where latencies barely differ.
fn record(histogram: &mut Histogram, at: Time, intended: &[Intended], finest_part: u64) {
    for run in intended {
        let longest = at.since(run.first).0;
        let shortest = at.since(run.last).0;
        let finest = FINEST_NS.max(longest / finest_part);
        let steps = (longest - shortest) / finest + 1;
        if steps >= u64::from(run.records) {
            for n in 0..run.records {
                histogram.record(at.since(run.nth(n)).0);
            }
            continue;
        }
        // Split the batch into equal parts and use the latency of each part's middle record.
        let steps = steps as u32;
        let records = run.records;
        for step in 0..steps {
            let share = |step: u32| (u64::from(records) * u64::from(step) / u64::from(steps)) as u32;
            let from = share(step);
            let to = share(step + 1);
            histogram.record_n(at.since(run.nth((from + to - 1) / 2)).0, u64::from(to - from));
        }
    }
}

/// Recognizes a coordinator's answer when a group's records are too large. Kafka has no error of its own for that.
fn is_unstored_group(input: &Input) -> bool {
    let Input::Response { response, .. } = input else { return false };
    let code = match &*response.body {
        ResponseKind::SyncGroup(it) => it.error_code,
        ResponseKind::ConsumerGroupHeartbeat(it) => it.error_code,
        _ => return false,
    };
    code == ErrorCode::UnknownServerError.code()
}

impl Observer<Member> for Meter {
    fn step(&mut self, step: Step<'_, Member>) -> ControlFlow<()> {
        self.unanswered.step(step.at, step.host, step.effects);
        for effect in step.effects {
            match effect {
                Effect::Measure(measure) => self.measure(step.done, measure),
                Effect::Trace(event) => {
                    let Some(what) = event.client_error() else { continue };
                    if self.client_errors.len() == 5 {
                        self.client_errors.pop_front();
                    }
                    self.client_errors.push_back(what);
                }
                _ => {}
            }
        }
        ControlFlow::Continue(())
    }

    fn deliver(&mut self, delivery: Delivery<'_, Member>) {
        self.note_leaders(delivery.input);
        if is_unstored_group(delivery.input) && !self.unstored_members.insert(delivery.host) {
            self.has_unstored_group = true;
        }
        if let Some(lost) = self.unanswered.lost_with(delivery.at, delivery.host, delivery.input) {
            self.fail(lost.producer, LoadResult::CLOSED_WITHOUT_ACKS, lost.records);
        }
        if let Some(pushback) = &mut self.pushback {
            pushback.note(delivery.input);
        }
    }

    fn lifecycle(&mut self, _at: Time, host: HostId, event: &Lifecycle) {
        let why = match event {
            Lifecycle::Halted(HaltReason::Fatal(why)) => why.clone(),
            Lifecycle::OpenFailed(error) => error.to_string(),
            _ => return,
        };
        self.halted.get_or_insert((host, why));
    }
}
