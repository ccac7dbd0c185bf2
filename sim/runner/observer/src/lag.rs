//! Turns the ends of logs and the positions of groups into samples of lag.

use std::cmp::Reverse;

use trial_broker::Broker;
use trial_client::consumer::ResetPolicy;
use trial_node::view::BrokerView;
use trial_node::{Offset, Span, Time, TopicPartition};
use trial_run_record::{GroupLag, LagBound, LagSample};
use trial_service_api::{GroupProgress, LogEnds};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::TopicName;
use trial_workloads::{ClientNode, ConsumerView};

/// The bound of a group that is sampled only for a promise.
pub const UNBOUNDED: LagBound = LagBound::WaitNs(u64::MAX);

/// A group at one time.
#[derive(Default)]
pub struct Reading {
    /// Its name in reports.
    pub name: String,
    /// Its topics and positions.
    pub progress: GroupProgress,
    /// The records that a share group has finished out of order.
    pub done_ahead: SortedMap<TopicPartition, u64>,
    /// The place at which it starts to read.
    pub reset: Option<ResetPolicy>,
}

impl Reading {
    /// Joins the readings that belong to one group.
    pub fn merged(parts: Vec<Reading>) -> Vec<Reading> {
        let mut groups: Vec<Reading> = Vec::new();
        for part in parts {
            match groups.iter_mut().find(|it| it.progress.group == part.progress.group) {
                Some(Reading { progress, .. }) => {
                    progress.topics.extend(part.progress.topics);
                    progress.positions.extend(part.progress.positions);
                }
                None => groups.push(part),
            }
        }
        for Reading { progress, .. } in &mut groups {
            progress.topics = SortedSet::from_iter(progress.topics.drain(..)).into_iter().collect();
        }
        groups
    }
}

/// Lists the next offset that the application has to process in each partition.
pub fn positions(client: &ClientNode) -> Vec<(TopicPartition, Offset)> {
    client.view().consumers.iter().flat_map(positions_of).collect()
}

fn positions_of(consumer: &ConsumerView) -> Vec<(TopicPartition, Offset)> {
    let mut positions =
        SortedMap::from_iter(consumer.partitions.iter().filter_map(|it| Some((it.tp.clone(), it.position?))));
    for (tp, offset) in consumer.unprocessed.iter().rev() {
        positions.insert(tp.clone(), *offset);
    }
    positions.into_iter().collect()
}

/// Adds the ends of the partitions that a broker leads.
pub fn add_log_ends(broker: &Broker, ends: &mut SortedMap<TopicPartition, LogEnds>) {
    broker.led(&|_| true, &mut |p, replica| {
        let tp = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
        ends.insert(
            tp,
            LogEnds {
                log_start_offset: replica.earliest_offset(),
                last_stable_offset: replica.last_stable_offset,
                high_watermark: replica.high_watermark,
                log_end_offset: replica.log_end_offset,
            },
        );
    });
}

/// The lag of one cluster's groups.
#[derive(Clone, Default)]
pub struct LagSamples {
    /// The time of the latest sample.
    pub taken_at: Time,
    /// A partition without a leader stays as it was.
    logs: SortedMap<TopicPartition, Log>,
    groups: SortedMap<String, Group>,
}

#[derive(Clone, Default)]
struct Log {
    start: Offset,
    end: Offset,
    growth: Vec<Growth>,
}

/// The offsets that a log got between two samples.
#[derive(Clone)]
struct Growth {
    period: std::ops::Range<Time>,
    offsets: std::ops::Range<Offset>,
}

#[derive(Clone)]
struct Group {
    record: GroupLag,
    peak: u64,
    /// They outlast the members, so lag grows while a partition has none.
    positions: SortedMap<TopicPartition, Offset>,
}

impl LagSamples {
    /// Lists the groups that have a bound.
    pub fn records(&self) -> impl Iterator<Item = &GroupLag> {
        self.groups.values().map(|group| &group.record).filter(|lag| lag.bound != UNBOUNDED)
    }

    /// Lists the periods in which a record waited for a group: (from, to), in ns.
    pub fn waits(&self, group: &str) -> impl Iterator<Item = (u64, u64)> {
        let samples = self.groups.get(group).into_iter().flat_map(|group| &group.record.samples);
        samples.map(|sample| (sample.at_ns.saturating_sub(sample.wait_ns), sample.at_ns))
    }

    /// Begins a sample.
    pub fn see_logs(
        &mut self,
        now: Time,
        ends: SortedMap<TopicPartition, LogEnds>,
        is_deleted: &dyn Fn(&TopicName) -> bool,
    ) {
        for (tp, LogEnds { log_start_offset, high_watermark, .. }) in ends {
            let log = self.logs.entry(tp).or_default();
            // An election can take offsets back.
            while log.growth.pop_if(|it| it.offsets.start >= high_watermark).is_some() {}
            if high_watermark > log.end {
                log.growth.push(Growth { period: self.taken_at..now, offsets: log.end..high_watermark });
            } else if let Some(last) = log.growth.last_mut() {
                last.offsets.end = high_watermark;
            }
            log.start = log_start_offset;
            log.end = high_watermark;
        }
        self.logs.retain(|tp, _| !is_deleted(&tp.topic));
        self.taken_at = now;
    }

    /// Adds a group to the sample.
    pub fn see_group(&mut self, reading: Reading, blank: GroupLag) {
        let Reading { progress, done_ahead, reset, .. } = reading;
        let now = self.taken_at;
        let group = self.groups.entry(progress.group).or_insert(Group {
            record: blank,
            peak: 0,
            positions: SortedMap::new(),
        });

        // A member that has lost a partition may still be at work on it. The one that is further counts.
        let mut positions = progress.positions;
        positions.stable_sort_by_key(|(_, position)| *position);
        for (tp, position) in positions {
            group.positions.insert(tp, position);
        }
        group.positions.retain(|tp, _| self.logs.contains_key(tp));

        let mut sample = LagSample { at_ns: now.0, ..LagSample::default() };
        let mut partitions = Vec::new();
        for (tp, log) in
            self.logs.iter().filter(|(tp, _)| progress.topics.iter().any(|topic| topic == tp.topic.as_str()))
        {
            let position =
                *group.positions.entry(tp.clone()).or_insert_with(|| log.first_to_read(reset, now));
            let behind = u64::try_from(log.end - position).unwrap_or(0);
            let records = behind.saturating_sub(done_ahead.get(tp).copied().unwrap_or(0));

            sample.records += records;
            sample.wait_ns = sample.wait_ns.max(log.written_at(position).map_or(0, |at| now.since(at).0));
            sample.written += u64::try_from(log.end.0).unwrap_or(0);
            partitions.push((tp.to_string(), records));
        }

        let figure = group.record.bound.figure(&sample);
        if figure > group.peak || group.peak == 0 {
            partitions.stable_sort_by_key(|(_, records)| Reverse(*records));
            group.peak = figure;
            group.record.partitions = partitions;
        }
        group.record.topics = progress.topics;
        group.record.samples.push(sample);
    }
}

impl Log {
    /// Returns the offset at which a group would start `now`.
    fn first_to_read(&self, reset: Option<ResetPolicy>, now: Time) -> Offset {
        match reset {
            Some(ResetPolicy::Latest) => self.end,
            Some(ResetPolicy::ByDuration(age)) => {
                let recent = self.growth.iter().find(|it| now.since(it.period.start) <= age);
                recent.map_or(self.end, |it| it.offsets.start.max(self.start))
            }
            Some(ResetPolicy::Earliest | ResetPolicy::None) | None => self.start,
        }
    }

    /// Takes the records between two samples to be evenly spaced, with the last at the later sample.
    fn written_at(&self, offset: Offset) -> Option<Time> {
        let Growth { period, offsets } =
            self.growth.get(self.growth.partition_point(|it| it.offsets.end <= offset))?;
        let share = (offset - offsets.start + 1) as f64 / (offsets.end - offsets.start) as f64;
        Some(period.start + Span((period.end.since(period.start).0 as f64 * share) as u64))
    }
}
