//! The choices of a user, and the load and question that they describe.

use std::path::PathBuf;

use trial_node::Span;
use trial_scenarios::corpus::{self, Contents, SizeMix};
use trial_workloads::{Keys, Pace, PaceStep, Rate};

use super::{BenchPlanError, ValueStyle, values};
use crate::load::{BenchTopic, Group, Load, Properties};
use crate::question::{BenchQuestion, Count};
use crate::simulated::short_retention;

/// The default value size.
const VALUE_BYTES: u32 = 1_024;
/// The largest value size.
pub const VALUE_BYTES_MAX: u32 = 1_000_000;
/// The default partitions of a topic.
pub(super) const PARTITIONS: u32 = 12;
/// The default producers of a topic, and consumers of a group.
pub(super) const CLIENTS: u32 = 4;
const BURST_EVERY: Span = Span::from_secs(10);
const BURST_LASTS: Span = Span::from_secs(1);

/// The choices that a plan is made from. Most fields have the names of their flags.
#[derive(Clone, Debug, Default)]
pub struct BenchRequest {
    /// True if the target is somebody's own cluster.
    pub is_real: bool,
    /// The number of simulated or served brokers.
    pub brokers: u32,
    /// The parts among which the clients are dealt out. By default, each gets at least one producer.
    pub parts: u32,
    /// Their configs.
    pub broker_config: Properties,
    /// The version of Kafka for Trial's own brokers, in place of the scenario's or the default.
    pub kafka: Option<trial_node::KafkaVersion>,
    /// The total rate of all producers.
    pub rate: Option<Rate>,
    /// The first and last rate of a linear change.
    pub ramp: Option<(Rate, Rate)>,
    /// The rate during bursts.
    pub burst: Option<Rate>,
    /// The sizes of the values.
    pub size: Option<SizeMix>,
    /// A file or folder with values.
    pub payload: Option<PathBuf>,
    /// The percentage of random bytes in generated values.
    pub random: Option<u8>,
    /// The keys, if the records have any.
    pub keys: Option<Keys>,
    /// The number of topics.
    pub topics: Option<u32>,
    /// Partitions per topic.
    pub partitions: Option<u32>,
    /// Producers per topic.
    pub producers: Option<u32>,
    /// Consumers per group and topic.
    pub consumers: Option<u32>,
    /// The number of consumer groups.
    pub groups: Option<u32>,
    /// The length of a transaction.
    pub transactions: Option<Span>,
    /// True to search for the highest rate.
    pub max: bool,
    /// The latency that this rate must keep.
    pub p99: Option<Span>,
    /// A sweep that one session has to run, as a whole question.
    pub sweep: Option<BenchQuestion>,
    /// True for one setting of a sweep that varies something. Without a rate, it is one unthrottled run.
    pub is_swept: bool,
    /// The number of records to send or read.
    pub count: Option<Count>,
    /// True if the topic exists, so that consumers alone need no producer to fill it.
    pub has_topic: bool,
    /// The source of the values.
    pub values: ValueStyle,
    /// The time for which a backlog builds up.
    pub backlog: Option<Span>,
    /// The measurement time of each run.
    pub duration: Option<Span>,
}

/// Settings that apply however the load was described.
#[derive(Clone, Debug, Default)]
pub struct LoadOverrides {
    /// Replicas per partition.
    pub replication_factor: Option<u32>,
    /// The names and values of each record's headers.
    pub headers: Vec<(String, String)>,
    /// Topic configs.
    pub topic: Properties,
    /// Producer configs.
    pub producer: Properties,
    /// Consumer configs.
    pub consumer: Properties,
}

/// Returns true if a benchmark can send all these sizes.
pub fn is_in_limits(sizes: &SizeMix) -> bool {
    let extent = sizes.extent();
    extent.min >= 1 && extent.max <= VALUE_BYTES_MAX
}

impl BenchRequest {
    /// The cluster that the flags describe.
    pub(super) fn cluster(&self) -> trial_scenarios::write::ClusterSpec {
        let cluster = trial_scenarios::write::ClusterSpec::new(self.brokers, self.broker_config.clone());
        trial_scenarios::write::ClusterSpec { kafka: self.kafka, ..cluster }
    }

    /// Reads or generates the record payloads.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn contents(&self) -> Result<Contents, BenchPlanError> {
        if self.size.as_ref().is_some_and(|mix| !is_in_limits(mix)) {
            return Err(BenchPlanError::Size);
        }
        let is_made_up = self.payload.is_none() && matches!(self.values, ValueStyle::Usual);
        if let Some(mix) = self.size.as_ref().filter(|mix| is_made_up && mix.only_size().is_none()) {
            return Ok(self.random.map_or_else(|| mix.of_text(), |percent| mix.of_random(percent)));
        }

        let size = self.only_size()?;
        Ok(match (&self.payload, self.random, &self.values) {
            (_, _, ValueStyle::Read(contents)) => contents.clone(),
            (Some(path), _, ValueStyle::Delimited(delimiter)) => values::delimited(path, delimiter)?,
            (Some(path), ..) => corpus::read(path, size).map_err(BenchPlanError::Payload)?,
            (None, Some(percent), _) => corpus::random(size.unwrap_or(VALUE_BYTES), percent, None),
            (None, None, ValueStyle::Letters(seed)) => values::letters(size.unwrap_or(VALUE_BYTES), *seed),
            (None, None, ValueStyle::Counter) => values::counter(),
            (None, None, _) => Contents::built_in(size.unwrap_or(VALUE_BYTES)),
        })
    }

    /// Returns the size of all values, for a source that cannot follow a distribution.
    pub(super) fn only_size(&self) -> Result<Option<u32>, BenchPlanError> {
        self.size.as_ref().map(|mix| mix.only_size().ok_or(BenchPlanError::SeveralSizes)).transpose()
    }

    pub(super) fn topic_config(&self) -> Properties {
        // Retention must not delete a backlog before it is read.
        let is_read_later = self.backlog.is_some() || self.reads_alone();
        if self.is_real || is_read_later { Properties::new() } else { short_retention() }
    }

    fn reads_alone(&self) -> bool {
        self.count.is_some_and(|count| count.reads)
    }

    /// Builds a load from the flags.
    pub(super) fn load(&self, contents: &Contents) -> Load {
        const NAME: &str = "bench";
        let numbered = |count: u32, n: u32| if count == 1 { NAME.to_owned() } else { format!("{NAME}-{n}") };

        let topics = self.topics.unwrap_or(1);
        let clients = CLIENTS.max(self.parts.div_ceil(topics));
        let topics = (0..topics).map(|n| BenchTopic {
            name: numbered(topics, n),
            partitions: self.partitions.unwrap_or(clients * (PARTITIONS / CLIENTS)),
            // Lowered after connecting if a real cluster has fewer brokers.
            replication_factor: 3.min(self.brokers),
            config: self.topic_config(),
        });

        let groups = self.groups.unwrap_or(1);
        let consumers = self.consumers.unwrap_or(clients);
        let group = |n: u32| match self.reads_alone() {
            // Without a group, no offset is committed, and nothing stays on the cluster.
            true => Group {
                id: None,
                consumers,
                config: [("auto.offset.reset".into(), "earliest".into())].into(),
                ..Group::default()
            },
            false => Group { id: Some(numbered(groups, n)), consumers, ..Group::default() },
        };
        let fills = self.reads_alone() && !self.has_topic;

        Load {
            name: NAME.to_owned(),
            topics: topics.collect(),
            producers: if fills { clients } else { self.producers.unwrap_or(clients) },
            pace: self.pace(),
            keys: self.keys.unwrap_or(Keys::None),
            values: contents.corpus.clone(),
            producer: Properties::new(),
            transaction: self.transactions,
            headers: Vec::new(),
            stands_for: None,
            groups: if consumers == 0 { Vec::new() } else { (0..groups).map(group).collect() },
        }
    }

    /// Picks the measurement from the flags, falling back to `described` and then to the highest rate.
    pub(super) fn question(&self, described: Option<BenchQuestion>) -> BenchQuestion {
        if let Some(sweep) = &self.sweep {
            return sweep.clone();
        }
        match (self.count, self.backlog) {
            (Some(count), _) => BenchQuestion::Count(count),
            (None, Some(after)) => BenchQuestion::Backlog { after },
            _ if self.max || self.p99.is_some() => BenchQuestion::HighestRate { p99: self.p99 },
            _ if self.rate.is_some() || self.ramp.is_some() => BenchQuestion::Latency,
            _ if self.is_swept => BenchQuestion::Latency,
            _ => described.unwrap_or(BenchQuestion::HighestRate { p99: None }),
        }
    }

    fn pace(&self) -> Pace {
        match (self.rate, self.burst, self.ramp) {
            (Some(rate), Some(peak), _) => {
                let calm = PaceStep::steady(rate, BURST_EVERY - BURST_LASTS);
                Pace::Cycle(vec![calm, PaceStep::steady(peak, BURST_LASTS)])
            }
            (Some(rate), None, _) => Pace::Steady(rate),
            (None, _, Some((from, to))) => {
                let length = self.duration.unwrap_or(Span::from_secs(30));
                Pace::Stages(vec![PaceStep { from, to, length }])
            }
            (None, _, None) => Pace::Unlimited,
        }
    }
}
