//! The `[expect]` table.

use serde::Deserialize;
use trial_client::errors;
use trial_node::{KafkaFault, Span, TraceEvent};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::{nearest, quantity};

use crate::check::Basis;
use crate::check::Problems;
use crate::text::meant;
use crate::{Allowances, Scenario};

/// The conditions a run must meet to pass.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Expect {
    /// `"all"`, or the names of the properties to check. Defaults to `"all"`.
    #[serde(default)]
    pub checkers: CheckerSelection,
    /// Properties this scenario is meant to violate. All of them must be violated, and no others.
    #[serde(default)]
    pub violations: Vec<String>,
    /// The things that a pass may have: `"lost-records"` for any loss that a setting permits, `"unread-records"` only
    /// for records that readers miss, a cause of violations (`"power-loss"`, `"unclean-election"`, `"disks-destroyed"`,
    /// `"damaged-file"`, the name of a known Kafka bug, or `"kafka-bugs"` for all of those bugs), or a kind of gap in the
    /// test, such as `"fault-missed"`.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub allow: Allowances,
    /// True to fail a run even if only a known bug of Kafka breaks its promise.
    #[serde(default)]
    pub fail_on_kafka_bugs: bool,
    /// Known Kafka bugs that must strike unless `cluster.fix_bugs` fixes them. Their violations do not fail the run.
    #[serde(default, deserialize_with = "crate::causes::fault_list")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub shows: Vec<KafkaFault>,
    /// Trace event kinds that must occur after the load starts.
    #[serde(default)]
    pub reached: Vec<String>,
    /// Alerts that must fire, by their names in the rules of `--alerts`.
    #[serde(default)]
    pub alerts: Vec<String>,
    /// The longest time from a fault until each of `alerts` fires.
    #[serde(default, with = "quantity::OptionalSpanText")]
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
    /// Expected results of share groups.
    #[serde(default)]
    pub share_groups: Vec<crate::ExpectedShareGroup>,
    /// The minimum number of acknowledged records.
    pub acked_min: Option<u64>,
    /// The minimum number of failed records, by Kafka error name.
    #[serde(default)]
    pub failed_min: SortedMap<String, u64>,
    /// The maximum number of records whose sends fail, with any error.
    pub failed_max: Option<u64>,
    /// The maximum number of acknowledged records that may be lost, regardless of `acks`.
    pub lost_max: Option<u64>,
    /// The maximum number of extra copies of records in the log.
    pub duplicated_max: Option<u64>,
    /// The maximum number of records that follow one which their producer sent later.
    pub out_of_order_max: Option<u64>,
    /// The maximum number of times that a group of consumers or a query reads a record it has read before.
    pub read_again_max: Option<u64>,
    /// The most that a group may be behind: records (`200`), a time (`"30s"`), or either by group, as in
    /// `{ billing = 200, "*" = "1m" }`.
    #[serde(default)]
    pub lag_max: crate::LagBounds,
    /// Groups that this scenario is meant to take beyond `lag_max`. Each of them must exceed it.
    #[serde(default)]
    pub falls_behind: Vec<String>,
    /// The most producer ids that any one broker may remember at a time, as `ProducerIdCount` counts them.
    pub producer_ids_max: Option<u64>,
    /// The longest allowed outage of a partition, a consumer group or the quorum.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub outage_max: Option<Span>,
    /// Like `outage_max`, but counts only the time in which producers waited for a partition.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub write_outage_max: Option<Span>,
    /// The most time that any one partition may spend without a working leader, over the whole run.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub leaderless_max: Option<Span>,
    /// Upper limit on p99 produce latency. A number without a unit is in simulated milliseconds.
    #[serde(default, deserialize_with = "milliseconds")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>", extend("type" = ["number", "string"])))]
    pub p99_ms_max: Option<Span>,
}

/// Expected results for one pipeline.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedPipeline {
    /// The pipeline's `group.id`.
    pub group: String,
    /// The minimum number of records written. The default also holds for pipelines not listed here, unless
    /// input expired before the pipeline read it. Defaults to `1`.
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
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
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

/// Reads a duration, or a number of milliseconds.
fn milliseconds<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    let text = String::deserialize(deserializer)?;
    let count = || Some(Span(quantity::parse_count(&text)?.saturating_mul(1_000_000)));
    quantity::parse_span(&text)
        .or_else(|error| quantity::parse_span(&format!("{text} ms")).ok().or_else(count).ok_or(error))
        .map(Some)
        .map_err(serde::de::Error::custom)
}

impl Scenario {
    pub(crate) fn check_expect(&self, problems: &mut Problems) {
        let expect = &self.expect;
        let known = self.known_services.property_names();
        let properties = || known.iter().copied();
        let named = match &expect.checkers {
            CheckerSelection::All => &[][..],
            CheckerSelection::Named(names) => names,
        };
        for name in named.iter().chain(&expect.violations) {
            if !properties().any(|p| p == name) {
                let what = format!("there is no checker {name:?}{}", meant(nearest(name, properties())));
                problems.add(&format!("\"{name}\""), what);
            } else if self.known_services.property_named(name).is_some_and(trial_checkers::needs_probe)
                && self.probes().next().is_none()
            {
                let what =
                    format!("{name} is checked only with a probe; add a [[workload]] with kind = \"probe\"");
                problems.add(&format!("\"{name}\""), what);
            }
        }

        let groups =
            SortedSet::from_iter(self.workloads.iter().filter_map(|w| Some(w.get_ref().pipeline()?.group)));
        for pipeline in &expect.pipelines {
            let group = &pipeline.group;
            if !groups.contains(group.as_str()) {
                let what = format!(
                    "no pipeline uses group {group:?}{}",
                    meant(nearest(group, groups.iter().copied()))
                );
                problems.add_based_on(Basis::Groups, "pipelines", what);
            }
        }

        for error in expect.failed_min.keys() {
            if !errors::names().any(|name| name == error) {
                let what =
                    format!("unknown client error {error:?}{}", meant(nearest(error, errors::names())));
                problems.add(error, what);
            }
        }

        for kind in &expect.reached {
            if !TraceEvent::KINDS.contains(&kind.as_str()) {
                let meant = match nearest(kind, TraceEvent::KINDS.iter().copied()) {
                    None => format!("; expected one of {}", TraceEvent::KINDS.join(", ")),
                    near => meant(near),
                };
                let what = format!("there is no event {kind:?}{meant}");
                problems.add(&format!("\"{kind}\""), what);
            }
        }
    }
}
