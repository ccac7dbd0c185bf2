//! The workload kinds a scenario file can use, and the trait they all implement.
//!
//! Producers have Kafka's defaults: `acks=all`, idempotence and `linger.ms=5` (0 in 3.9). `bank` needs a topic with at
//! least two partitions. A `lists` transaction reads all partitions, appends 1 to 4 records, and half of the time reads
//! again.
//!
//! Client `i` of `bank` or `lists` has the `transactional.id` `bank-i` or `lists-i`. A `client.id` is used as it is.
//! Two workloads with the same `transactional.id` keep fencing each other, and such a run never reports `late-init`.
//! That includes pipelines with the same `from`, `to`, `group` and `semantics`, which are instances of one application.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::Deserialize;
use trial_node::config::{Value, properties};
use trial_node::{Endpoint, Promise, Span, Time};
use trial_run_record::promise::Terms;
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};

use super::bank::BankEntry;
use super::callback::RebalanceCallback;
use super::clients::ClientSet;
use super::config::{Corpus, RateError, WorkloadConfig};
use super::consume::ConsumeEntry;
use super::disabled::DisabledWorkload;
use super::lists::ListsEntry;
use super::namespace::Namespace;
use super::pipeline::PipelineEntry;
use super::poison::Poison;
use super::probe::ProbeEntry;
use super::processing::ProcessingTime;
use super::produce::ProduceEntry;
use super::schedule::{RateChange, Schedule};
use super::share::ShareEntry;
use super::skipped::SkippedRecord;
use super::timing::Lifetime;
use super::value_size::ValueSize;

/// Defines the [`Workload`] enum from a list of kind names and entry types.
macro_rules! kinds {
    ($($name:literal => $kind:ident($entry:ident),)*) => {
        /// A set of clients that do the same job, which `kind` selects.
        ///
        /// Dereferences to its [`Kind`].
        #[derive(Clone, Debug, Deserialize)]
        #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema), schemars(tag = "kind"))]
        #[allow(missing_docs, reason = "a comment here would replace the entry's own in the JSON Schema")]
        pub enum Workload {
            $(
                #[serde(rename = $name)]
                $kind($entry),
            )*
        }

        impl Workload {
            /// Returns the kind's name. The workload's hosts are named `<name>-<n>`.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Workload::$kind(_) => $name,)*
                }
            }

            pub(super) fn client_set(&self) -> &ClientSet {
                match self {
                    $(Workload::$kind(entry) => &entry.clients,)*
                }
            }

            pub(super) fn client_set_mut(&mut self) -> &mut ClientSet {
                match self {
                    $(Workload::$kind(entry) => &mut entry.clients,)*
                }
            }
        }

        impl Deref for Workload {
            type Target = dyn Kind;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Workload::$kind(entry) => entry,)*
                }
            }
        }

        impl DerefMut for Workload {
            fn deref_mut(&mut self) -> &mut Self::Target {
                match self {
                    $(Workload::$kind(entry) => entry,)*
                }
            }
        }
    };
}

kinds! {
    "produce" => Produce(ProduceEntry),
    "consume" => Consume(ConsumeEntry),
    "pipeline" => Pipeline(PipelineEntry),
    "bank" => Bank(BankEntry),
    "lists" => Lists(ListsEntry),
    "share" => Share(ShareEntry),
    "probe" => Probe(ProbeEntry),
}

impl Workload {
    /// Returns the number of clients.
    pub fn clients(&self) -> u32 {
        self.client_set().count
    }

    /// Returns false if the clients are to do nothing.
    pub fn is_enabled(&self) -> bool {
        self.client_set().enabled
    }

    /// Returns the part of the run in which the clients exist.
    pub fn lifetime(&self) -> Lifetime {
        let ClientSet { start, stop, .. } = *self.client_set();
        Lifetime { start, stop }
    }

    /// Returns the brokers that the clients start with, unless they have all. A standby is in another cluster than
    /// the brokers that its workload names.
    pub fn bootstrap(&self) -> Option<&[String]> {
        self.client_set().bootstrap.as_deref().filter(|_| self.standby_hosts().is_none())
    }

    /// Returns the time for which the clients cache an address, if they have their own.
    pub fn dns_ttl(&self) -> Option<Span> {
        self.client_set().dns_ttl
    }

    /// Returns its own promise, if it has one.
    pub fn promise(&self) -> Option<Terms> {
        self.client_set().promise
    }

    /// Returns the user the clients authenticate as, from `[cluster.users]`.
    pub fn user(&self) -> Option<&str> {
        self.client_set().user.as_deref()
    }

    /// Builds the configuration for one client, which keeps to the workload's [`Lifetime`].
    ///
    /// # Errors
    /// If the rate cannot be parsed.
    pub fn client(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        if let Some(steering) = &self.client_set().steering {
            return steering.client(&self.steered_by(None), context);
        }

        let start_at = self.lifetime().load_start(context.start_at);
        let config = self.config(&ClientContext { start_at, ..context.clone() })?;
        Ok(if self.is_enabled() {
            self.lifetime().confine(config)
        } else {
            Arc::new(DisabledWorkload(config))
        })
    }

    /// Counts the records or transactions scheduled in a run with this `warmup` and `duration`. Returns 0 if the
    /// workload has no valid rate or is disabled. Includes the [skipped](Kind::skipped) records.
    pub fn scheduled(&self, warmup: Span, duration: Span) -> u64 {
        let Some(Ok(rate)) = self.rate().filter(|_| self.is_enabled()).map(str::parse) else { return 0 };
        let start_at = self.lifetime().load_start(Time::ZERO + warmup);
        let end = self.lifetime().stop.map_or(duration, |stop| stop.min(duration));
        let schedule = Schedule::new(start_at, rate, self.rate_changes(), (0, 1));
        schedule.count_before(Time::ZERO + end).min(self.count().unwrap_or(u64::MAX))
    }
}

/// A workload kind. Exposes the fields of its scenario entry to the rest of the run. The entry also has a
/// [`ClientSet`] named `clients`.
pub trait Kind: fmt::Debug {
    /// Returns the topics the workload reads or writes.
    fn topics(&self) -> Vec<&str>;

    /// Describes each client's producer, if it has one.
    fn producer(&self) -> Option<ProducerRole<'_>> {
        None
    }

    /// Describes each client's consumer, if it has one.
    fn consumer(&self) -> Option<ConsumerRole<'_>> {
        None
    }

    /// Describes each client's share consumer, if it has one.
    fn worker(&self) -> Option<WorkerRole<'_>> {
        None
    }

    /// Returns the time that a client spends on each record it reads.
    fn processing_time(&self) -> ProcessingTime {
        ProcessingTime::default()
    }

    /// Returns the time for which a client's rebalance listener blocks.
    fn rebalance_callback(&self) -> RebalanceCallback {
        RebalanceCallback::default()
    }

    /// Returns the records that a client's consumer cannot process.
    fn poison(&self) -> Option<&Poison> {
        None
    }

    /// Returns the unparsed [`super::Rate`]: transactions if [`Kind::transacts`], otherwise records. `None`
    /// for workloads that only react to other clients.
    fn rate(&self) -> Option<&str> {
        None
    }

    /// Returns the rates that follow [`Kind::rate`].
    fn rate_changes(&self) -> &[RateChange] {
        &[]
    }

    /// Returns the number of records after which the workload stops by itself.
    fn count(&self) -> Option<u64> {
        None
    }

    /// Returns the scheduled records that are not to be sent.
    fn skipped(&self) -> &[SkippedRecord] {
        &[]
    }

    /// Returns true if the workload schedules transactions. A run that commits none of them proves nothing.
    fn transacts(&self) -> bool {
        false
    }

    /// Returns the size in bytes of the values taken from the run's corpus.
    fn value_bytes(&self) -> Option<ValueSize> {
        None
    }

    /// Returns the topics and delivery guarantee, if the workload is a pipeline.
    fn pipeline(&self) -> Option<Pipeline<'_>> {
        None
    }

    /// Validates the fields specific to this kind.
    ///
    /// # Errors
    /// The first invalid field.
    fn check(&self) -> Result<(), InvalidField> {
        Ok(())
    }

    /// Checks that the topics suit the workload. `partitions` looks up a topic's partition count.
    ///
    /// # Errors
    /// The field that names an unsuitable topic.
    fn check_topics(&self, _partitions: &dyn Fn(&str) -> Option<u32>) -> Result<(), InvalidField> {
        Ok(())
    }

    /// Moves the workload's topics, group and transactional ids into `namespace`, for use on a shared
    /// cluster.
    fn move_to(&mut self, namespace: &Namespace);

    /// Builds the configuration for one client.
    ///
    /// # Errors
    /// If the rate cannot be parsed.
    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField>;
}

/// An invalid field in a workload entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidField {
    /// Text to search for in the entry to locate the error; empty if the field is absent.
    pub needle: &'static str,
    /// A message that describes the problem and the fix.
    pub what: String,
}

impl From<RateError> for InvalidField {
    fn from(error: RateError) -> InvalidField {
        InvalidField { needle: "rate", what: error.to_string() }
    }
}

/// The producer settings shared by a workload's clients.
#[derive(Clone, Copy, Debug)]
pub struct ProducerRole<'a> {
    /// Kafka producer configs.
    pub config: &'a SortedMap<String, Value>,
    /// The default `transactional.id` prefix, if the producer is transactional. Each client appends
    /// `-<client>`.
    pub transactional_id: Option<&'a str>,
}

impl ProducerRole<'_> {
    /// Returns the effective `transactional.id`, without the `-<client>` suffix.
    pub fn transactional_id_prefix(&self) -> Option<String> {
        let default = self.transactional_id?;
        Some(self.config.get("transactional.id").map_or(default.to_owned(), Value::text))
    }
}

/// The consumer settings shared by a workload's clients.
#[derive(Clone, Copy, Debug)]
pub struct ConsumerRole<'a> {
    /// Kafka consumer configs.
    pub config: &'a SortedMap<String, Value>,
    /// The consumer group, if any.
    pub group: Option<&'a str>,
    /// True if the clients assign partitions to themselves. A `group` then only stores their offsets.
    pub assigns: bool,
    /// True if `isolation.level` defaults to `read_committed`.
    pub read_committed: bool,
}

impl ConsumerRole<'_> {
    /// Returns the `group.instance.id` of static members, before each client's number is appended.
    pub fn instance_id(&self) -> Option<String> {
        if self.assigns {
            return None;
        }
        self.config.get("group.instance.id").map(Value::text)
    }

    /// Returns true if the effective isolation level is `read_committed`.
    pub fn reads_committed(&self) -> bool {
        let level = self.config.get("isolation.level");
        level.map_or(self.read_committed, |level| level.text() == "read_committed")
    }
}

/// The share consumer settings of a workload's clients.
#[derive(Clone, Copy, Debug)]
pub struct WorkerRole<'a> {
    /// Kafka share consumer configs.
    pub config: &'a SortedMap<String, Value>,
    /// The share group.
    pub group: &'a str,
}

/// A workload that writes one output record per input record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pipeline<'a> {
    /// `group.id`.
    pub group: &'a str,
    /// The input topic.
    pub from: &'a str,
    /// The output topic.
    pub to: &'a str,
    /// The delivery guarantee.
    pub semantics: Promise,
}

/// The scenario-level settings needed to configure one client.
#[derive(Clone, Debug)]
pub struct ClientContext<'a> {
    /// The client's index in the workload, from 0.
    pub client: u32,
    /// The run-wide number of the workload's first producer.
    pub first_producer: u32,
    /// The run-wide number of the workload's first consumer.
    pub first_consumer: u32,
    /// The time at which load starts.
    pub start_at: Time,
    /// Record values, each [`Kind::value_bytes`] long.
    pub corpus: &'a Corpus,
    /// The client's authentication configs.
    pub login: SortedMap<String, String>,
    /// The instances of the schema registry, if there is one.
    pub registry: Vec<Endpoint>,
    /// The default `group.protocol`.
    pub group_protocol: Option<&'static str>,
}

impl ClientContext<'_> {
    /// Returns the properties for a producer or a standalone consumer.
    pub fn properties(&self, config: &SortedMap<String, Value>) -> SortedMap<String, String> {
        let mut properties_of_client = self.login.clone();
        properties_of_client.extend(properties(config));
        properties_of_client
    }

    /// Returns the properties for a consumer group member.
    pub fn member_properties(&self, config: &SortedMap<String, Value>) -> SortedMap<String, String> {
        let mut properties = self.properties(config);
        if let Some(protocol) = self.group_protocol {
            properties.entry("group.protocol".to_owned()).or_insert_with(|| protocol.to_owned());
        }
        properties
    }
}

/// The serde default for `rebalance_listener` fields.
pub(super) fn yes() -> bool {
    true
}

/// Converts a string to a wire topic name.
pub fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}
