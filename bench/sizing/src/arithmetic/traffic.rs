//! Works out the batches, requests, fetches and connections that clients bring to the brokers.
//!
//! Connections may keep a quarter of the heap, at an estimated 8 kB each or 56 kB with TLS. More producers make smaller
//! batches: a record that is alone in its batch takes 61 more bytes and a request of its own. Batches that were
//! measured stay as they are, unless the user gives both `--producers` and `linger.ms`.

use trial_wire::Compression;

use crate::arithmetic::packing::{Packing, Records};
use crate::arithmetic::placement::{Fullest, Placement};
use crate::question::topic::{Topic, clients};

/// A producer that does not linger still gathers records while its requests are under way.
pub(crate) const OPEN_S_MIN: f64 = 0.001;

/// The shortest time between two fetches of a consumer from one broker.
const FETCH_CYCLE_S: f64 = 0.001;

/// Kafka's defaults for `fetch.max.wait.ms` and `heartbeat.interval.ms`.
pub(crate) const FETCH_WAIT_S: f64 = 0.5;
const HEARTBEAT_S: f64 = 3.0;

/// If only batches were measured, a producer is taken to send this many requests a second.
const MEASURED_REQUESTS_EACH: f64 = 50.0;

/// The settings that decide what clients send.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Clients {
    pub packing: Packing,
    /// Those that are up.
    pub brokers: u32,
    pub rate: f64,
    pub producer_factor: u32,
    pub consumer_factor: u32,
    /// The time after which records are uploaded, with tiered storage.
    pub local_s: Option<f64>,
}

/// The sums over some topics. Flows are per second.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Traffic {
    pub records: f64,
    pub value_bytes: f64,
    pub stored_bytes: f64,
    /// By followers.
    pub copied_bytes: f64,
    /// By groups and uploads.
    pub read_bytes: f64,
    /// The part of `value_bytes` that goes through `codec`.
    pub compressed_bytes: f64,
    pub codec: Compression,
    pub has_keys: bool,
    pub batches: f64,
    pub requests: f64,
    /// The fetches of all groups that bring records.
    pub fetches: f64,
    /// The batches in them.
    pub read_batches: f64,
    /// The empty fetches and the heartbeats of consumers whose number is given.
    pub idle_requests: f64,
    pub producers: f64,
    /// The members of one group.
    pub consumers: f64,
    pub connections: f64,
    /// For each record, the time for which its batch is open.
    pub waits_s: f64,
    /// The squares of what each partition has of `moved_bytes`.
    pub squares: f64,
    /// Written, replicated and read.
    pub moved_bytes: f64,
}

/// The traffic of all topics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Totals {
    pub all: Traffic,
    /// The share of it that the busiest leader gets.
    pub led_share: f64,
    /// The share of the busiest partition, which no reassignment can divide.
    pub hottest_share: f64,
}

/// The rate of fetches on a connection that gets new records this often. It waits for them or for its own cycle, and a
/// little longer if the two are alike.
pub(crate) fn fetch_rate(arrivals_per_s: f64, cycle_s: f64) -> f64 {
    arrivals_per_s / (1.0 + (arrivals_per_s * cycle_s).powi(2)).sqrt()
}

impl Clients {
    pub fn sum(&self, topics: &[Topic], each: &[Records]) -> Totals {
        let leaders = Placement { brokers: self.brokers, zones: 1, lost: 0 };
        let mut led = Fullest::among(self.brokers);
        let mut all = Traffic::default();
        let mut hottest = 0.0;
        for (topic, records) in topics.iter().zip(each).filter(|(topic, _)| topic.share > 0.0) {
            let one = self.of_topic(topic, records);
            led.add(one.moved_bytes, leaders.of_topic(topic, self.packing.partitions, 1));
            all = all.plus(&one);
            hottest = f64::max(hottest, one.moved_bytes * topic.busiest_share(self.packing.partitions));
        }
        Totals { all, led_share: led.total() / all.moved_bytes, hottest_share: hottest / all.moved_bytes }
    }

    pub fn of_topic(&self, topic: &Topic, sizes: &Records) -> Traffic {
        let written = self.written(topic, sizes);
        let partitions = f64::from(topic.used_partitions(self.packing.partitions));
        let leaders = partitions.min(self.brokers.into());
        let is_uploaded = self.local_s.is_some_and(|local_s| topic.is_tiered_after(local_s));
        let reads = topic.groups + f64::from(u8::from(is_uploaded));

        let members = topic
            .consumers
            .unwrap_or_else(|| clients(written.records, topic.record_bytes, self.packing.zones));
        let consumers = (f64::from(members) * f64::from(self.consumer_factor)).min(partitions);
        let links = partitions.min(consumers * leaders);
        let fetches_each =
            fetch_rate((written.batches / links).min(written.requests / leaders), FETCH_CYCLE_S);
        let idle = links * (FETCH_WAIT_S.recip() - fetches_each).max(0.0) + consumers / HEARTBEAT_S;

        let moved_bytes = written.stored_bytes * (f64::from(topic.replicas) + topic.groups);
        Traffic {
            copied_bytes: written.stored_bytes * f64::from(topic.replicas - 1),
            read_bytes: written.stored_bytes * reads,
            fetches: reads * links * fetches_each,
            read_batches: reads * written.batches,
            idle_requests: if topic.consumers.is_some() { topic.groups * idle } else { 0.0 },
            consumers,
            connections: written.producers * leaders + topic.groups * (links + consumers),
            squares: moved_bytes * moved_bytes / partitions,
            moved_bytes,
            ..written
        }
    }

    /// The producers' part of a topic's traffic.
    fn written(&self, topic: &Topic, sizes: &Records) -> Traffic {
        let packing = &self.packing;
        let records = self.rate * topic.share;
        let partitions = topic.used_partitions(packing.partitions);
        let linger_s = packing.open_s.max(OPEN_S_MIN);
        let mut producers =
            f64::from(packing.producers(topic, sizes, self.rate)) * f64::from(self.producer_factor);

        // Keys open a batch for each partition, and a request takes those of one broker. Records come evenly, as
        // in a run; at random times they would make somewhat fewer batches.
        let arriving = |open: u32| records / producers / f64::from(if topic.is_keyed { open } else { 1 });
        let sent = |open: u32, most: f64| records / (1.0 + arriving(open) * linger_s).floor().min(most);
        let open_s = ((sizes.per_full_batch - 1.0) / arriving(partitions)).min(linger_s);
        let leaders = partitions.min(self.brokers);
        let batches_max = if topic.is_keyed { f64::from(partitions / leaders).sqrt() } else { 1.0 };
        let (batches, requests) = match topic.batch_records {
            Some(each) => (records / each, records / each / packing.batches_per_request),
            None => {
                (sent(partitions, sizes.per_full_batch), sent(leaders, sizes.per_full_batch * batches_max))
            }
        };
        if topic.batch_records.is_some() && topic.producers.is_none() {
            producers = producers.max(requests / MEASURED_REQUESTS_EACH);
        }

        let value_bytes = records * topic.record_bytes as f64;
        let codec = packing.codec_of(topic);
        Traffic {
            records,
            value_bytes,
            stored_bytes: records * packing.bytes_in_batch_of(topic, records / batches),
            compressed_bytes: if codec == Compression::None { 0.0 } else { value_bytes },
            codec,
            has_keys: topic.is_keyed,
            batches,
            requests,
            producers,
            waits_s: records * open_s,
            ..Traffic::default()
        }
    }
}

impl Traffic {
    pub fn plus(self, other: &Traffic) -> Traffic {
        Traffic {
            codec: self.codec.max(other.codec),
            has_keys: self.has_keys || other.has_keys,
            ..self.combined(other, |ours, theirs| ours + theirs)
        }
    }

    pub fn times(self, share: f64) -> Traffic {
        self.combined(&self, |sum, _| sum * share)
    }

    fn combined(self, other: &Traffic, both: impl Fn(f64, f64) -> f64) -> Traffic {
        Traffic {
            records: both(self.records, other.records),
            value_bytes: both(self.value_bytes, other.value_bytes),
            stored_bytes: both(self.stored_bytes, other.stored_bytes),
            copied_bytes: both(self.copied_bytes, other.copied_bytes),
            read_bytes: both(self.read_bytes, other.read_bytes),
            compressed_bytes: both(self.compressed_bytes, other.compressed_bytes),
            batches: both(self.batches, other.batches),
            requests: both(self.requests, other.requests),
            fetches: both(self.fetches, other.fetches),
            read_batches: both(self.read_batches, other.read_batches),
            idle_requests: both(self.idle_requests, other.idle_requests),
            producers: both(self.producers, other.producers),
            consumers: both(self.consumers, other.consumers),
            connections: both(self.connections, other.connections),
            waits_s: both(self.waits_s, other.waits_s),
            squares: both(self.squares, other.squares),
            moved_bytes: both(self.moved_bytes, other.moved_bytes),
            ..self
        }
    }

    /// The number of partitions, each as busy as that of the mean byte. Quiet ones do not relieve a hot one.
    pub fn partitions(&self) -> u32 {
        ((self.moved_bytes * self.moved_bytes / self.squares).round() as u32).max(1)
    }

    pub fn groups(&self) -> f64 {
        self.read_bytes / self.stored_bytes
    }

    pub fn followers(&self) -> f64 {
        self.copied_bytes / self.stored_bytes
    }

    pub fn record_bytes(&self) -> u64 {
        (self.value_bytes / self.records).round() as u64
    }

    /// The time for which the batch of the mean record is open.
    pub fn open_s(&self) -> f64 {
        self.waits_s / self.records
    }
}
