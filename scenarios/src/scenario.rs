//! The types that a scenario file deserializes into.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;
use trial_checkers::CauseKind;
use trial_client::Workload;
use trial_faults::{FaultEntry, FaultPlan};
use trial_node::config::Value;
use trial_node::{Behavior, KafkaFault, KnownBug, Span};
use trial_text::quantity;

use crate::machines::Machine;
use crate::nemesis::NemesisEntry;
use crate::operate::AdminEntry;
use crate::query::{ExpectedQuery, QueryEntry};
use crate::security::AclEntry;
use crate::variant::{Variant, Variants};

/// A cluster with its topics, workloads, faults and expected results.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The scenario's name: any line of text. Defaults to the name of the file.
    #[serde(default)]
    pub name: String,
    /// A one-sentence description.
    #[serde(default)]
    pub about: String,
    /// The simulated time at which producers stop, counted from the start of the run. The run then drains
    /// until the cluster has recovered and all records are read, or `settle` expires.
    #[serde(with = "quantity::span")]
    pub duration: Span,
    /// Time for the cluster to form and create topics before the load starts. Defaults to 5 s.
    #[serde(default = "five_seconds", with = "quantity::span")]
    pub warmup: Span,
    /// Time allowed for recovery after `duration` and the last fault. By default it is 3 minutes more than
    /// the longest client timeout, which counts as at least 305 s (a lost JoinGroup) and at most an hour.
    #[serde(default, with = "quantity::span::option")]
    pub settle: Option<Span>,
    /// The brokers.
    pub cluster: Cluster,
    /// CPU, disk and NIC costs of the brokers' machines. Zero by default.
    #[serde(default)]
    pub machine: Machine,
    /// The network between all hosts.
    #[serde(default)]
    pub network: Network,
    /// Topics to create before the load starts.
    #[serde(rename = "topic", default)]
    pub topics: Vec<Spanned<Topic>>,
    /// Initial ACLs. Requires an authorizer.
    #[serde(rename = "acl", default)]
    pub acls: Vec<Spanned<AclEntry>>,
    /// The client workloads.
    #[serde(rename = "workload", default)]
    pub workloads: Vec<Spanned<Workload>>,
    /// Stream programs in SQL.
    #[serde(rename = "query", default)]
    pub queries: Vec<Spanned<QueryEntry>>,
    /// The plans of the queries that were written in Rust.
    #[serde(skip)]
    pub(crate) plans: Vec<trial_streams::Plan>,
    /// Faults to inject.
    #[serde(rename = "fault", default)]
    pub faults: Vec<Spanned<FaultEntry>>,
    /// Random faults.
    pub nemesis: Option<NemesisEntry>,
    /// Scheduled admin operations.
    #[serde(default)]
    pub admin: Vec<Spanned<AdminEntry>>,
    /// Protocol variants the scenario can run in. By default there is only one.
    #[serde(default)]
    pub variants: Variants,
    /// The selected variant: the first of [`Scenario::variants`] until [`Scenario::choose`] changes it.
    #[serde(skip)]
    pub(crate) variant: Variant,
    /// Expected results. By default, all checkers must pass.
    #[serde(default)]
    pub expect: Expect,
    /// True when replaying a session that the first release recorded.
    #[serde(skip)]
    pub legacy: bool,
    /// The faults that `--without-fault` took out.
    #[serde(skip)]
    pub removed_faults: crate::RemovedFaults,
    /// The client properties that were accepted but have no effect.
    #[serde(skip)]
    pub(crate) ignored_properties: Vec<String>,
    /// Notes on the places that can be read in two ways.
    #[serde(skip)]
    pub(crate) doubts: Vec<String>,
    /// The file's text, rewritten if it uses other spellings than the documented ones.
    #[serde(skip)]
    pub(crate) source: String,
}

impl Scenario {
    /// Builds the fault plan.
    pub fn plan(&self) -> FaultPlan {
        FaultPlan { entries: self.faults.iter().map(|f| f.get_ref().clone()).collect() }
    }

    /// The behavior of the scenario's brokers and clients.
    pub fn behavior(&self) -> Behavior {
        let base = if self.legacy { Behavior::legacy() } else { Behavior::default() };
        base.mending(self.cluster.mend.iter().copied()).with_bug(self.cluster.bug)
    }
}

/// The brokers of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// The number of brokers, 1 to 99. Their hosts are named `broker-1` and up.
    pub nodes: u32,
    /// The number of controllers on machines of their own, up to 9. Their hosts are named `controller-1` and
    /// up. Defaults to 0.
    #[serde(default)]
    pub controllers: u32,
    /// The number of brokers, counted from `broker-1`, that are also controllers. By default all are, or none
    /// if `controllers` is set.
    pub combined: Option<u32>,
    /// Broker configs, by their Kafka names.
    #[serde(default)]
    pub config: BTreeMap<String, Value>,
    /// A broker's `server.properties`: its path from the scenario's folder, or its lines. Whatever Trial cannot
    /// use is left out with a note, and `config` overrides the rest.
    pub properties: Option<String>,
    /// Notes on the configs that have no effect.
    #[serde(skip)]
    pub(crate) notes: Vec<String>,
    /// SASL user names and passwords. Each user can use any mechanism in `sasl.enabled.mechanisms`.
    #[serde(default)]
    pub users: BTreeMap<String, String>,
    /// Each broker's `broker.rack`, in order. Unset by default.
    #[serde(default)]
    pub racks: Vec<String>,
    /// The rack of each of the `controllers`, in order. By default they take the brokers' racks in turn.
    #[serde(default)]
    pub controller_racks: Vec<String>,
    /// Initial feature levels, by their Kafka names.
    #[serde(default)]
    pub features: BTreeMap<String, i16>,
    /// Known faults of Apache Kafka to fix in brokers and clients, by name, or `"all"`.
    #[serde(default, deserialize_with = "crate::causes::fault_list")]
    pub mend: Vec<KafkaFault>,
    /// A fixed bug of Apache Kafka to put back. Needs a build with the feature `known-bugs`.
    #[serde(default, deserialize_with = "crate::causes::bug")]
    pub bug: Option<KnownBug>,
}

/// The network of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Network {
    /// One-way latency of every message. Defaults to 100 µs.
    #[serde(default = "hundred_micros", with = "quantity::span")]
    pub latency: Span,
    /// Maximum extra latency, uniformly distributed. Defaults to zero.
    #[serde(default, with = "quantity::span")]
    pub jitter: Span,
    /// Bandwidth of each link in bytes per second. Unlimited by default.
    #[serde(default, with = "quantity::bandwidth::option")]
    pub bandwidth: Option<u64>,
}

/// A topic of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topic {
    /// The topic name.
    pub name: String,
    /// The number of partitions, at least 1.
    pub partitions: u32,
    /// Replicas per partition, from 1 to the number of brokers.
    pub replication_factor: u32,
    /// Each partition's replicas by broker name, preferred leader first. By default the controller assigns
    /// them.
    #[serde(default)]
    pub assignments: Vec<Vec<String>>,
    /// Topic configs, by their Kafka names.
    #[serde(default)]
    pub config: BTreeMap<String, Value>,
}

/// The conditions a run must meet to pass.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expect {
    /// `"all"`, or the names of the properties to check.
    #[serde(default)]
    pub checkers: CheckerSelection,
    /// Properties this scenario is meant to violate. All of them must be violated, and no others.
    #[serde(default)]
    pub violations: Vec<String>,
    /// Causes whose violations do not fail the run: `"power-loss"`, `"unclean-election"`, the name of a known
    /// fault of Kafka, or `"kafka-faults"` for all of those faults.
    #[serde(default, deserialize_with = "crate::causes::cause_list")]
    pub allow: Vec<CauseKind>,
    /// Known faults of Kafka that must strike unless they are mended. Their violations do not fail the run.
    #[serde(default, deserialize_with = "crate::causes::fault_list")]
    pub shows: Vec<KafkaFault>,
    /// Trace event kinds that must occur after the load starts.
    #[serde(default)]
    pub reached: Vec<String>,
    /// Alerts that must fire, by their names in the rules of `--alerts`.
    #[serde(default)]
    pub alerts: Vec<String>,
    /// The longest time from a fault until each of `alerts` fires.
    #[serde(default, with = "quantity::span::option")]
    pub alerts_within: Option<Span>,
    /// Alerts that must not fire.
    #[serde(default)]
    pub alerts_silent: Vec<String>,
    /// The built-in exporter whose names the alert rules and metrics have, such as `"strimzi"`. `--exporter` wins.
    #[serde(default)]
    pub exporter: Option<String>,
    /// Expected pipeline results, by group.
    #[serde(default)]
    pub pipelines: Vec<ExpectedPipeline>,
    /// Expected query results, by name.
    #[serde(default)]
    pub queries: Vec<ExpectedQuery>,
    /// The minimum number of acknowledged records.
    pub acked_min: Option<u64>,
    /// The minimum number of failed records, by Kafka error name.
    #[serde(default)]
    pub failed_min: BTreeMap<String, u64>,
    /// The maximum number of acknowledged records that may be lost, regardless of `acks`.
    pub lost_max: Option<u64>,
    /// The maximum number of extra copies of records in the log.
    pub duplicated_max: Option<u64>,
    /// The maximum number of records that follow one which their producer sent later.
    pub out_of_order_max: Option<u64>,
    /// The maximum number of times that a group reads a record it has read before.
    pub read_again_max: Option<u64>,
    /// The longest allowed outage of a partition, a consumer group or the quorum.
    #[serde(default, with = "quantity::span::option")]
    pub outage_max: Option<Span>,
    /// Like `outage_max`, but counts only the time in which producers waited for a partition.
    #[serde(default, with = "quantity::span::option")]
    pub write_outage_max: Option<Span>,
    /// The most time that any one partition may spend without a working leader, over the whole run.
    #[serde(default, with = "quantity::span::option")]
    pub leaderless_max: Option<Span>,
    /// Upper limit on p99 produce latency. A number without a unit is in simulated milliseconds.
    #[serde(default, deserialize_with = "milliseconds")]
    pub p99_ms_max: Option<Span>,
}

/// Expected results for one pipeline.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedPipeline {
    /// The pipeline's `group.id`.
    pub group: String,
    /// The minimum number of records written. Defaults to 1, including for pipelines not listed here,
    /// unless input expired before the pipeline read it.
    pub outputs_min: Option<u64>,
    /// The minimum number of records lost.
    pub lost_min: Option<u64>,
    /// The minimum number of records written more than once.
    pub duplicated_min: Option<u64>,
    /// The maximum number of records lost.
    pub lost_max: Option<u64>,
    /// The maximum number of records written more than once.
    pub duplicated_max: Option<u64>,
}

/// The checkers to run.
#[derive(Clone, Debug, Default)]
pub enum CheckerSelection {
    /// Every checker.
    #[default]
    All,
    /// Only the named checkers.
    Named(Vec<String>),
}

impl<'de> Deserialize<'de> for CheckerSelection {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "checkers: either \"all\" or a list of names")]
        enum Form {
            Word(String),
            Names(Vec<String>),
        }
        match Form::deserialize(deserializer)? {
            Form::Word(word) if word == "all" => Ok(CheckerSelection::All),
            Form::Word(word) => Err(serde::de::Error::custom(format!(
                "checkers: {word:?} is neither \"all\" nor a list of names, as in [\"lost-write\"]"
            ))),
            Form::Names(names) => Ok(CheckerSelection::Named(names)),
        }
    }
}

impl Default for Network {
    fn default() -> Self {
        Network { latency: hundred_micros(), jitter: Span::ZERO, bandwidth: None }
    }
}

/// Reads a duration, or a number of milliseconds.
fn milliseconds<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    let text = String::deserialize(deserializer)?;
    let count = || Some(Span(quantity::parse_count(&text)?.saturating_mul(1_000_000)));
    quantity::parse_span(&text)
        .or_else(|error| quantity::parse_span(&format!("{text} ms")).ok().or_else(count).ok_or(error))
        .map(Some)
        .map_err(serde::de::Error::custom)
}

fn five_seconds() -> Span {
    Span::from_secs(5)
}

fn hundred_micros() -> Span {
    Span::from_micros(100)
}
