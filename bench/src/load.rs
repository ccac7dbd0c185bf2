//! Describes a benchmark load: topics, producers and consumer groups.

use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_sorted::SortedMap;
use trial_workloads::{Corpus, Keys, Pace};

/// Few records compress better than this.
const GENEROUS_RATIO: f64 = 10.0;

/// Client configs, keyed by their Kafka names.
pub type Properties = SortedMap<String, String>;

/// Topics that share producer and consumer settings and are reported together.
#[derive(Clone, Debug)]
pub struct Load {
    /// The name shown in reports.
    pub name: String,
    /// The topics to write and read.
    pub topics: Vec<BenchTopic>,
    /// Producers per topic.
    pub producers: u32,
    /// Combined send rate of all producers.
    pub pace: Pace,
    /// Key distribution.
    pub keys: Keys,
    /// Source of record values.
    pub values: Corpus,
    /// The names and values of each record's headers.
    pub headers: Vec<(String, String)>,
    /// Producer configs.
    pub producer: Properties,
    /// Duration of each transaction; `None` if producers are not transactional.
    pub transaction: Option<Span>,
    /// The consumer groups.
    pub groups: Vec<Group>,
    /// The topics that a miniature of this load stands for. Their figures replace those of `values`.
    pub stands_for: Option<RealTopics>,
}

/// Like topics, which a miniature runs as one with fewer clients and partitions.
#[derive(Clone, Copy, Debug)]
pub struct RealTopics {
    /// The size of a value.
    pub value_bytes: u64,
    /// The size of a record in a log, with its share of a batch's header.
    pub stored_bytes: u64,
    /// The batches per record; 0 if the load has all producers.
    pub batches: f64,
    /// The same for Produce requests.
    pub requests: f64,
    /// The same for the fetches of one group.
    pub fetches: f64,
    /// The records that travel as one, from 1 to 256. The two sizes and the load's pace are those of such bundles.
    pub bundle: u16,
    /// The replicas of all their partitions.
    pub replicas: f64,
}

impl Load {
    /// The producers of all its topics.
    pub fn all_producers(&self) -> u32 {
        self.producers * self.topics.len() as u32
    }

    /// The time for which its producers hold back a batch, if its configs or the `changed` ones name one.
    pub fn linger(&self, changed: &Properties) -> Option<Span> {
        let ms: u32 = changed.get("linger.ms").or(self.producer.get("linger.ms"))?.trim().parse().ok()?;
        Some(Span::from_millis(ms.into()))
    }

    /// Estimates the longest time for which a batch stays open at a steady rate: `linger.ms`, unless it is full before.
    pub fn batching_time(&self) -> Span {
        let (Pace::Steady(rate), Ok(config)) = (&self.pace, ProducerConfig::from_properties(&self.producer))
        else {
            return Span::ZERO;
        };
        let is_plain = self.producer.get("compression.type").is_none_or(|codec| codec == "none");
        let room = config.batch_size as f64 * if is_plain { 1.0 } else { GENEROUS_RATIO };

        let open_each = |topic: &BenchTopic| if self.keys == Keys::None { 1 } else { topic.partitions };
        let open = f64::from(self.producers) * self.topics.iter().map(open_each).map(f64::from).sum::<f64>();
        let records = open * room / self.mean_value_bytes().max(1) as f64;
        config.linger.min(Span((records * rate.per.0 as f64 / rate.records as f64) as u64))
    }

    /// The mean size of a value.
    pub fn mean_value_bytes(&self) -> u64 {
        self.stands_for.map_or_else(|| self.values.mean_bytes(), |real| real.value_bytes)
    }
}

/// A topic of a load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BenchTopic {
    /// Topic name.
    pub name: String,
    /// Number of partitions.
    pub partitions: u32,
    /// Replicas per partition.
    pub replication_factor: u32,
    /// Topic configs.
    pub config: Properties,
}

/// Consumers that read all topics of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// `group.id`; if `None`, each consumer gets a fixed assignment.
    pub id: Option<String>,
    /// Consumers per topic.
    pub consumers: u32,
    /// Consumer configs.
    pub config: Properties,
    /// The time that a consumer spends on each record.
    pub processing_time: Span,
}

impl Group {
    /// Returns true if it follows KIP-848, and not the classic protocol.
    pub fn has_consumer_protocol(&self) -> bool {
        self.config.get("group.protocol").is_some_and(|name| name.eq_ignore_ascii_case("consumer"))
    }
}
