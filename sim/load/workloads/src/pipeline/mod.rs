//! The pipeline workload: copies records from one topic to another under a chosen delivery guarantee.

mod exactly_once;
mod plain;

use std::sync::Arc;

use serde::Deserialize;
use trial_client::consumer::ConsumerConfig;
use trial_client::producer::ProducerConfig;
use trial_client::properties::invalid;
use trial_node::config::Value;
use trial_node::{Content, Io, Now, Offset, OpenError, Promise, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_text::quantity;
use trial_wire::{RecordRef, StrBytes, TopicName};

use super::app::App;
use super::callback::RebalanceCallback;
use super::clients::ClientSet;
use super::config::{
    ClientConfig, HostedClients, Share, WorkloadConfig, consumer_config, number, transactional,
};
use super::counter::DurableCounter;
use super::kind::{ClientContext, ConsumerRole, InvalidField, Kind, Pipeline, ProducerRole, topic_name, yes};
use super::namespace::Namespace;
use super::processing::{ProcessingTime, ProcessingTimeChange};
use super::source::{PollLoop, Source};
use super::writer::{OutputRecord, Writer};

use exactly_once::ExactlyOnce;
use plain::Plain;

/// Clients that read one topic as a consumer group and write to another. Their hosts are `pipeline-0`,
/// `pipeline-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PipelineEntry {
    /// The topic to read.
    pub from: String,
    /// The topic to write.
    pub to: String,
    /// The `group.id`. Client `i` uses the `transactional.id` `<group>-<i>`, or `<transactional.id>-<i>` if
    /// the producer config sets one.
    pub group: String,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The delivery guarantee. Defaults to `"exactly-once"`.
    #[serde(default)]
    pub semantics: Promise,
    /// The length of a transaction, or the time between offset commits.
    #[serde(default = "hundred_millis", with = "quantity::SpanText")]
    pub commit_interval: Span,
    /// The time spent on each record, during which the client neither polls nor commits.
    #[serde(default, with = "quantity::SpanText")]
    pub processing_time: Span,
    /// Later times per record, as in `[{ at = "30s", processing_time = "240ms" }]`.
    #[serde(default)]
    pub processing_time_changes: Vec<ProcessingTimeChange>,
    /// Subscribes with a rebalance listener that finishes work in progress.
    #[serde(default = "yes")]
    pub rebalance_listener: bool,
    /// The time for which that listener blocks, as in `{ revoked = "40s" }`.
    pub rebalance_callback: Option<RebalanceCallback>,
    /// Kafka consumer configs.
    #[serde(default)]
    pub consumer: SortedMap<String, Value>,
    /// Kafka producer configs.
    #[serde(default)]
    pub producer: SortedMap<String, Value>,
}

fn hundred_millis() -> Span {
    Span::from_millis(100)
}

impl Kind for PipelineEntry {
    fn topics(&self) -> Vec<&str> {
        vec![&self.from, &self.to]
    }

    fn producer(&self) -> Option<ProducerRole<'_>> {
        let transactional_id = (self.semantics == Promise::ExactlyOnce).then_some(self.group.as_str());
        Some(ProducerRole { config: &self.producer, transactional_id })
    }

    fn processing_time(&self) -> ProcessingTime {
        ProcessingTime { initial: self.processing_time, changes: self.processing_time_changes.clone() }
    }

    fn rebalance_callback(&self) -> RebalanceCallback {
        self.rebalance_callback.unwrap_or_default()
    }

    fn consumer(&self) -> Option<ConsumerRole<'_>> {
        let read_committed = self.semantics == Promise::ExactlyOnce;
        Some(ConsumerRole {
            config: &self.consumer,
            group: Some(&self.group),
            assigns: false,
            read_committed,
        })
    }

    fn pipeline(&self) -> Option<Pipeline<'_>> {
        Some(Pipeline { group: &self.group, from: &self.from, to: &self.to, semantics: self.semantics })
    }

    fn check(&self) -> Result<(), InvalidField> {
        self.rebalance_callback().check(self.rebalance_listener)?;
        let needle = "enable.auto.commit";
        if self.consumer.get(needle).is_some_and(|enabled| enabled.text() != "false") {
            let what = format!("{needle}: a pipeline commits its own offsets; set `commit_interval` instead");
            return Err(InvalidField { needle, what });
        }
        let interval = "auto.commit.interval.ms";
        if self.consumer.contains_key(interval) && !self.consumer.contains_key(needle) {
            let what =
                format!("{interval}: a pipeline commits its own offsets; set `commit_interval` instead");
            return Err(InvalidField { needle: interval, what });
        }
        Ok(())
    }

    fn check_topics(&self, _partitions: &dyn Fn(&str) -> Option<u32>) -> Result<(), InvalidField> {
        if self.from == self.to {
            let what =
                format!("a pipeline from {0} to {0} would loop forever; use two different topics", self.from);
            return Err(InvalidField { needle: "to =", what });
        }
        Ok(())
    }

    fn move_to(&mut self, namespace: &Namespace) {
        namespace.move_topic(&mut self.from);
        namespace.move_topic(&mut self.to);
        if self.semantics == Promise::ExactlyOnce {
            namespace.move_transactional_id(&mut self.producer, &self.group);
        }
        self.group = namespace.id(&self.group);
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        Ok(Arc::new(PipelineWorkload {
            from: topic_name(&self.from),
            to: topic_name(&self.to),
            group: StrBytes::from_string(self.group.clone()),
            semantics: self.semantics,
            commit_interval: self.commit_interval,
            poll_loop: PollLoop {
                assigns: false,
                rebalance_listener: self.rebalance_listener,
                processing_time: self.processing_time(),
                callback: self.rebalance_callback(),
                poison: None,
            },
            share: Share::one(context.first_producer, context.client, self.clients.count),
            first_consumer: context.first_consumer,
            consumer: context.member_properties(&self.consumer),
            producer: context.properties(&self.producer),
        }))
    }
}

/// Reads a topic as a consumer group and copies each record's key and value to another topic. Each client has
/// one consumer and one producer.
#[derive(Clone, Debug)]
pub struct PipelineWorkload {
    /// The topic to read. It may be created later.
    pub from: TopicName,
    /// The topic to write.
    pub to: TopicName,
    /// `group.id`.
    pub group: StrBytes,
    /// The delivery guarantee.
    pub semantics: Promise,
    /// The length of a transaction, or the time between offset commits. At least 1 ms.
    pub commit_interval: Span,
    /// The clients that this process hosts, numbered as producers.
    pub share: Share,
    /// The way each client uses its consumer.
    pub poll_loop: PollLoop,
    /// The run-wide number of client 0's consumer.
    pub first_consumer: u32,
    /// Kafka consumer configs. `enable.auto.commit` is always off. `auto.offset.reset` defaults to
    /// `earliest`; for exactly-once, `isolation.level` defaults to `read_committed`. `-<client>` is appended
    /// to any `group.instance.id`.
    pub consumer: SortedMap<String, String>,
    /// Kafka producer configs. For exactly-once, client `i` appends `-<i>` to the `transactional.id`, which
    /// defaults to the group name.
    pub producer: SortedMap<String, String>,
}

impl WorkloadConfig for PipelineWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.consumer_config(0)?;
        self.producer_config(0).map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients { first_consumer: Some(self.first_consumer), ..HostedClients::producers(self.share) }
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        _from: Time,
        io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(match self.semantics {
            Promise::ExactlyOnce => Box::new(ExactlyOnce::new(process, self, client, io)?),
            Promise::AtLeastOnce | Promise::AtMostOnce => Box::new(Plain::new(process, self, client, io)?),
        })
    }
}

impl PipelineWorkload {
    fn source(&self, process: &ClientConfig, index: u32) -> Result<Source, OpenError> {
        let config = self.consumer_config(index)?;
        Source::new(process, config, self.poll_loop.clone(), self.first_consumer + index, &self.from)
    }

    pub(super) fn consumer_config(&self, index: u32) -> Result<ConsumerConfig, OpenError> {
        self.share.check()?;
        if self.commit_interval < Span::from_millis(1) {
            return Err(invalid("commit_interval", "must be at least 1 ms".to_owned()));
        }
        let mut config = self.consumer.clone();
        config.insert("group.id".to_owned(), self.group.to_string());
        config.insert("enable.auto.commit".to_owned(), "false".to_owned());
        number(&mut config, "group.instance.id", index);
        if self.semantics == Promise::ExactlyOnce {
            config.entry("isolation.level".to_owned()).or_insert("read_committed".to_owned());
        }
        consumer_config(config)
    }

    pub(super) fn producer_config(&self, index: u32) -> Result<ProducerConfig, OpenError> {
        if self.semantics == Promise::ExactlyOnce {
            return transactional(&self.producer, &self.group, index);
        }
        if self.producer.contains_key("transactional.id") {
            let what =
                "only exactly-once pipelines use transactions; remove it or change `semantics`".to_owned();
            return Err(invalid("transactional.id", what));
        }
        ProducerConfig::from_properties(&self.producer)
    }
}

/// Reading pauses while this many output records are outstanding.
const MAX_OUTSTANDING: u64 = 1_000;

/// The half-open range of offsets read but not yet committed, by partition index.
#[derive(Clone, Debug, Default)]
struct UncommittedOffsets(SortedMap<usize, (Offset, Offset)>);

impl UncommittedOffsets {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn add(&mut self, index: usize, offset: i64) {
        let (_, next) = self.0.entry(index).or_insert((Offset(offset), Offset::UNKNOWN));
        *next = Offset(offset + 1);
    }

    /// Forgets partitions that the consumer has lost.
    fn lose(&mut self, indexes: &[usize]) {
        self.0.retain(|index, _| !indexes.contains(index));
    }

    /// The offsets to commit.
    fn offsets(&self) -> Vec<(usize, Offset)> {
        self.0.iter().map(|(index, (_, next))| (*index, *next)).collect()
    }

    /// Seeks back to reread everything uncommitted.
    fn rewind(&mut self, source: &mut Source, io: &mut Io<'_>) {
        for (index, (first, _)) in std::mem::take(&mut self.0) {
            source.seek(io, index, first);
        }
    }
}

/// Writes a copy of the record's key and value.
fn copy(
    writer: &mut Writer,
    numbers: &mut DurableCounter,
    now: Now,
    io: &mut Io<'_>,
    source: &TopicPartition,
    record: &RecordRef<'_>,
) {
    let output = OutputRecord {
        sequence: numbers.next(io),
        intended: now.mono,
        partition: None,
        key: record.key,
        value: record.value,
    };
    let content = Content::Copy { source: source.clone(), offset: Offset(record.offset) };
    writer.send(now, io, output, content);
}
