//! Follows the records of some producers into a topic: what gets through, in what batches, and what is kept.

use crate::{Scenario, Topic, properties};
use bytes::Bytes;
use trial_client::producer::ProducerConfig;
use trial_metadata::MetadataImage;
use trial_metadata::config::{BrokerConfig, StaticConfig, TopicConfig, topic_value};
use trial_node::{NodeId, Span};
use trial_sorted::SortedMap;
use trial_wire::Compression;
use trial_wire::batch::{BatchBuilder, HEADER_LEN};
use trial_workloads::{Corpus, Keys, topic_name};

/// The most records in a sample.
pub(super) const SAMPLE_RECORDS: u64 = 256;
/// The bytes after which a sample is long enough.
pub(super) const SAMPLE_BYTES: usize = 256 << 10;
/// Below this volume compression is not worth measuring, and the logs count as empty.
const MEASURED_BYTES_MIN: f64 = 16e6;
/// The least that a batch adds to a record's key and value.
const FRAMING_BYTES: f64 = 7.0;
/// Records per second that a producer on a modelled machine can be relied on to send.
const MODELLED_PRODUCER_RATE: f64 = 250e3;

/// A record's key and value.
pub type SampleRecord = (Option<Bytes>, Option<Bytes>);

/// The records that some producers offer to one topic.
pub struct Flow<'a> {
    /// The topic.
    pub topic: &'a Topic,
    /// The producers' config.
    pub producer: &'a ProducerConfig,
    /// The number of producers.
    pub producers: u32,
    /// The number of records; infinite if the producers send as fast as they can.
    pub records: f64,
    /// The time in which they are offered.
    pub length: Span,
    /// The distribution of their keys.
    pub keys: Keys,
    /// The mean size of a key and a value together.
    pub record_bytes: f64,
    /// The size of a record's headers.
    pub header_bytes: f64,
    /// Makes typical records. It is only called if their compression matters.
    pub sample: &'a dyn Fn() -> Vec<SampleRecord>,
}

/// The result of a [`Flow`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Written {
    /// The records that reach the log.
    pub records: f64,
    /// The most batches in the log at one time.
    pub kept_batches: f64,
    /// The most bytes in the log at one time.
    pub kept_bytes: f64,
}

/// The effective configs of a topic and its brokers.
pub(super) struct Configs {
    pub topic: TopicConfig,
    broker: BrokerConfig,
}

impl Configs {
    pub fn of(scenario: &Scenario, topic: &Topic) -> Configs {
        let of_cluster = properties(&scenario.cluster.config);
        let given = of_cluster.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let given = StaticConfig::parse_for(scenario.behavior(), given).expect("the scenario was checked");

        let (image, node, name) = (MetadataImage::default(), NodeId(0), topic_name(&topic.name));
        let own: SortedMap<String, String> = properties(&topic.config);
        let topic = TopicConfig::from_values(|def| {
            let own = own.get(def.name).map(|value| value.trim()).filter(|value| def.validate(value).is_ok());
            own.or_else(|| topic_value(&given, &image, node, &name, def.name)).unwrap_or(def.default)
        });
        Configs { topic, broker: BrokerConfig::resolve(&given, &image, node) }
    }
}

impl Flow<'_> {
    /// Estimates what the flow leaves in the cluster of `scenario`.
    pub fn written(&self, scenario: &Scenario) -> Written {
        let configs = Configs::of(scenario, self.topic);
        let seconds = seconds(self.length);
        if self.records == 0.0 || seconds == 0.0 {
            return Written::default();
        }

        let (sent_bytes, stored_bytes) = self.compressed(&configs.topic);
        if self.record_bytes > self.producer.max_request_size.min(self.producer.buffer_memory) as f64
            || stored_bytes > configs.topic.max_message_bytes as f64
        {
            return Written::default();
        }

        let per_s = (self.records / seconds).min(self.capacity(scenario, sent_bytes));
        let per_batch = self.records_per_batch(per_s, sent_bytes);
        let batch_bytes = HEADER_LEN as f64 + per_batch * stored_bytes;
        let bytes_per_s = per_s / per_batch * batch_bytes;
        let kept_bytes = bytes_per_s * seconds.min(self.retained_seconds(&configs, bytes_per_s));
        Written { records: per_s * seconds, kept_batches: kept_bytes / batch_bytes, kept_bytes }
    }

    /// The number of partitions that get records.
    fn partitions(&self) -> f64 {
        let keys = match self.keys {
            Keys::Uniform(keys) | Keys::Digits { keys, .. } | Keys::Skewed { keys, .. } => keys,
            _ => u64::MAX,
        };
        keys.min(self.topic.partitions.into()) as f64
    }

    /// Returns the size of a record as it is sent, and as it is stored.
    fn compressed(&self, topic: &TopicConfig) -> (f64, f64) {
        let sent = self.producer.compression;
        let size = |codec: trial_wire::CodecLevel| match codec.codec {
            Compression::None => self.record_bytes + self.header_bytes + FRAMING_BYTES,
            _ if self.records * self.record_bytes < MEASURED_BYTES_MIN => 1.0,
            _ => self.record_bytes * ratio(&(self.sample)(), codec),
        };

        let sent_bytes = size(sent).max(1.0);
        let stored = match topic.compression_type.as_str() {
            "uncompressed" => Some(Compression::None),
            name => Compression::from_name(name),
        };
        match stored.filter(|codec| *codec != sent.codec) {
            Some(codec) => (sent_bytes, size(codec.into())),
            None => (sent_bytes, sent_bytes),
        }
    }

    fn records_per_batch(&self, per_s: f64, sent_bytes: f64) -> f64 {
        // Records without keys stick to one partition until its batch is full.
        let open = f64::from(self.producers) * if self.keys == Keys::None { 1.0 } else { self.partitions() };
        let lingering = 1.0 + per_s / open * seconds(self.producer.linger.max(Span::from_millis(1)));
        lingering.min(self.full_batch(sent_bytes))
    }

    /// The number of records in a full batch.
    fn full_batch(&self, sent_bytes: f64) -> f64 {
        (self.producer.batch_size as f64 / sent_bytes).floor().max(1.0)
    }

    /// The records per second that the network and the machines let through.
    fn capacity(&self, scenario: &Scenario, sent_bytes: f64) -> f64 {
        let (machine, network) = (&scenario.machine, &scenario.network);
        let (producers, replicas) = (f64::from(self.producers), f64::from(self.topic.replication_factor));
        let leaders = self.partitions().min(scenario.cluster.nodes.into());
        let writers = (self.partitions() * replicas).min(scenario.cluster.nodes.into());

        let (nic, disk) = match &machine.fleet {
            Some(fleet) => (Some(fleet.brokers.network.per_s), Some(fleet.brokers.disk.bytes.per_s)),
            None => (machine.nic, machine.disk),
        };
        let of_broker = [nic, disk, machine.page_cache].map(|limit| (limit, writers / replicas));
        let of_links = (network.bandwidth, leaders * producers.min(1.0 + leaders / replicas));
        let limits = of_broker.into_iter().chain([of_links]);
        let limits =
            limits.filter_map(|(limit, count)| Some(limit.filter(|limit| *limit > 0)? as f64 * count));
        let of_bytes = limits.fold(f64::INFINITY, f64::min) / sent_bytes;

        // A request holds one batch of each partition, and with acks=all it waits for the followers' two fetches.
        let hop =
            network.latency + Span(network.jitter.0 / 2) + machine.cpu_per_message.unwrap_or(Span::ZERO);
        let hops = if self.producer.acks == -1 && replicas > 1.0 { 4.0 } else { 2.0 };
        let in_flight = producers * leaders * self.producer.network.max_in_flight as f64;
        let of_requests = match self.producer.acks {
            0 => f64::INFINITY,
            _ => in_flight * self.full_batch(sent_bytes) / (hops * seconds(hop)),
        };

        let of_cpu = machine.fleet.as_ref().map_or(f64::INFINITY, |_| producers * MODELLED_PRODUCER_RATE);
        of_bytes.min(of_requests).min(of_cpu)
    }

    /// The time for which bytes pile up before retention or compaction frees any.
    fn retained_seconds(&self, configs: &Configs, bytes_per_s: f64) -> f64 {
        let Configs { topic, broker } = configs;
        let of_ms = |ms: i64| if ms < 0 { f64::INFINITY } else { ms as f64 / 1e3 };
        let to_fill =
            |bytes: f64| if bytes < 0.0 { f64::INFINITY } else { bytes * self.partitions() / bytes_per_s };

        // Neither touches the segment that is being written.
        let segment_bytes = Some(topic.internal_segment_bytes).filter(|bytes| *bytes > 0);
        let to_roll =
            to_fill(segment_bytes.unwrap_or(topic.segment_bytes).into()).min(of_ms(topic.segment_ms));
        let to_expire = to_fill(topic.retention_bytes as f64).min(of_ms(topic.retention_ms));

        let deleted = to_expire.max(seconds(broker.log_retention_check_interval));
        let compacted =
            if broker.log_cleaner_enable { seconds(broker.log_cleaner_backoff) } else { f64::INFINITY };
        let policies =
            topic.cleanup_policy.iter().map(|policy| if policy == "compact" { compacted } else { deleted });
        policies.fold(f64::INFINITY, f64::min).max(to_roll)
    }
}

/// The largest record that both the producer and the topic accept, if it is not compressed.
pub(super) fn record_bytes_max(producer: &ProducerConfig, topic: &TopicConfig) -> f64 {
    (producer.max_request_size.min(producer.buffer_memory) as f64).min(topic.max_message_bytes as f64)
}

/// Takes a sample from the start of `values`, which a run sends first.
pub fn sample_of(values: &Corpus, keyed: bool) -> Vec<SampleRecord> {
    let key = |number: u64| keyed.then(|| Bytes::copy_from_slice(&number.to_be_bytes()));
    (0..SAMPLE_RECORDS).map(|number| (key(number), Some(values.value(number).clone()))).collect()
}

fn bytes_of((key, value): &SampleRecord) -> usize {
    key.iter().chain(value).map(Bytes::len).sum()
}

pub(super) fn mean_bytes(sample: &[SampleRecord]) -> f64 {
    sample.iter().map(bytes_of).sum::<usize>() as f64 / sample.len().max(1) as f64
}

/// Compresses the sample as one large batch, which is the best case, and returns the part that remains.
fn ratio(sample: &[SampleRecord], codec: trial_wire::CodecLevel) -> f64 {
    let mut batch = BatchBuilder::new(codec);
    let mut plain = 0;
    for record in sample {
        if plain < SAMPLE_BYTES {
            batch.push(0, record.0.as_deref(), record.1.as_deref(), &[]);
            plain += bytes_of(record);
        }
    }

    if plain == 0 { 0.0 } else { (batch.take().bytes().len() - HEADER_LEN) as f64 / plain as f64 }
}

fn seconds(span: Span) -> f64 {
    span.0 as f64 / 1e9
}
