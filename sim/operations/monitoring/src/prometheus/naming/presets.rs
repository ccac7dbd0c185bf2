//! The names that the usual exporters and rule sets give to an attribute.
//!
//! These are the presets, each with its name for `IsrShrinksPerSec`:
//!
//! - `strimzi`: The JMX exporter with the rules of Strimzi's examples; `kafka_server_replicamanager_isrshrinks_total`.
//! - `kafka-2_0_0`, `kafka-kraft-3_0_0`: The JMX exporter with its example of that name; the same name.
//! - `confluent`: The JMX exporter with the rules of Confluent's jmx-monitoring-stacks;
//!   `kafka_server_replicamanager_isrshrinkspersec`.
//! - `no-rules`: The JMX exporter's own format; `kafka_server_ReplicaManager_Count{name="IsrShrinksPerSec"}`.
//! - `strimzi-reporter`: Strimzi's metrics reporter, with every metric allowed;
//!   `kafka_server_replicamanager_isrshrinkspersec_total`.
//!
//! Options follow after commas. `kafka-2_0_0,0.20,mixed-case` stands for version 0.20 of the JMX exporter without
//! `lowercaseOutputName`.

use super::beans::{Attribute, Role};
use super::{Generation, Named, connect};
use crate::prometheus::Metric;

/// A way to name attributes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RuleSet {
    /// The JMX exporter with the rules of Strimzi's examples.
    Strimzi,
    /// The JMX exporter with its example `kafka-2_0_0.yml`.
    Kafka2,
    /// The JMX exporter with its example `kafka-kraft-3_0_0.yml`.
    Kraft,
    /// The JMX exporter with the rules of Confluent's jmx-monitoring-stacks.
    Confluent,
    /// The JMX exporter's own format, in which the MBean's name is a label.
    NoRules,
    /// Strimzi's metrics reporter.
    Reporter,
    /// Many self-made rules: the attribute ends the name.
    Suffixed,
    /// Like [`RuleSet::Suffixed`], with `total` in the names of MBeans that have no further properties.
    SuffixedTotals,
}

impl RuleSet {
    /// Returns the name in the case of the MBean, or `None` if the attribute is not exported.
    pub fn name(self, attribute: &Attribute, generation: Generation) -> Option<Named> {
        let is_of_worker = connect::is_of_worker(attribute.metric);
        let named = match self {
            RuleSet::Strimzi if is_of_worker => Some(connect::strimzi(attribute)),
            RuleSet::Kafka2 | RuleSet::Kraft if is_of_worker => connect::example(attribute),
            RuleSet::Confluent if is_of_worker => connect::confluent(attribute),
            RuleSet::Strimzi => strimzi(attribute),
            RuleSet::Kafka2 => example(attribute),
            RuleSet::Kraft => kraft(attribute),
            RuleSet::Confluent => confluent(attribute),
            RuleSet::NoRules => (attribute.role != Role::Text).then(|| without_rule(attribute)),
            RuleSet::Reporter => return reporter(attribute),
            RuleSet::Suffixed => suffixed(attribute, ""),
            RuleSet::SuffixedTotals => suffixed(attribute, "total").filter(|_| attribute.tags.is_empty()),
        };
        named.map(|named| generation.finish(named))
    }
}

/// Joins the domain, the type and `words`, and makes labels of the tags.
pub(super) fn joined(attribute: &Attribute, words: &[&str]) -> Named {
    let name = [&[attribute.domain, attribute.kind], words].concat().join("_");
    let mut named = Named::new(&name, attribute.tags.iter().map(|(name, value)| (*name, value.as_str())));
    if attribute.role == Role::Percentile {
        named.labels.push(("quantile".to_owned(), attribute.detail.clone()));
    }
    named
}

pub(super) fn counter(named: Named) -> Named {
    Named { is_counter: true, ..named }
}

pub(super) fn with_text(mut named: Named, label: &str, attribute: &Attribute) -> Named {
    named.labels.push((label.to_owned(), attribute.detail.clone()));
    named
}

pub(super) fn without_rule(attribute: &Attribute) -> Named {
    let name = [attribute.domain, attribute.kind, &attribute.name].join("_");
    Named::new(&name, attribute.properties().skip(1))
}

fn example(attribute: &Attribute) -> Option<Named> {
    let bean = attribute.bean;
    Some(match (attribute.role, bean.strip_suffix("PerSec")) {
        (Role::Gauge | Role::Percentile, _) => joined(attribute, &[bean]),
        (Role::Events, Some(stem)) => counter(joined(attribute, &[stem, "total"])),
        (Role::Events | Role::Samples, _) => counter(joined(attribute, &[bean, "count"])),
        (Role::MeanRate, _) => joined(attribute, &[bean.strip_suffix("Percent")?, "percent"]),
        (Role::Rate { .. } | Role::Number | Role::Text, _) => return None,
    })
}

fn kraft(attribute: &Attribute) -> Option<Named> {
    match attribute.role {
        Role::Text => Some(with_text(joined(attribute, &[&attribute.name, "info"]), "state", attribute)),
        Role::Number => {
            // Its pattern takes the further properties for a part of the type.
            let tags = attribute.tags.iter().flat_map(|(name, value)| [*name, value.as_str()]);
            let words: Vec<&str> = tags.chain([attribute.name.as_str()]).collect();
            Some(Named { labels: Vec::new(), ..joined(attribute, &words) })
        }
        _ => example(attribute),
    }
}

fn strimzi(attribute: &Attribute) -> Option<Named> {
    let under = |kind| joined(&Attribute { kind, ..attribute.clone() }, &[&attribute.name]);
    match (attribute.role, attribute.kind, attribute.bean.strip_suffix("Percent")) {
        (_, "GroupMetadataManager", _) => None,
        (Role::Gauge, _, Some(stem)) => Some(joined(attribute, &[stem, "percent"])),
        (Role::Text, ..) => Some(with_text(under("raftmetrics"), "current_state", attribute)),
        (_, "raft-metrics", _) => Some(under("raftmetrics")),
        (_, "broker-metadata-metrics", _) => Some(under("brokermetadatametrics")),
        (_, "socket-server-metrics", _) => Some(under(attribute.kind)),
        _ => example(attribute),
    }
}

fn confluent(attribute: &Attribute) -> Option<Named> {
    use Metric::{BytesIn, BytesOut, Connections, Fetches, HandlersIdleTime, MessagesIn, Produces, Requests};
    let bean = attribute.bean;
    let name = attribute.name.as_str();
    let has_tags = !attribute.tags.is_empty();
    let mut named = match (attribute.role, attribute.metric) {
        (Role::Gauge | Role::Events | Role::Samples | Role::Percentile, _) => joined(attribute, &[bean]),
        (Role::Rate { minutes: 1 }, HandlersIdleTime) => joined(attribute, &[bean, name]),
        (Role::Rate { .. }, MessagesIn | BytesIn | BytesOut | Produces | Fetches) if has_tags => {
            joined(attribute, &[bean, name])
        }
        (Role::Rate { .. }, MessagesIn | BytesIn | BytesOut) => joined(attribute, &[bean, name, "alltopics"]),
        (Role::Rate { .. }, Requests) => {
            let mut named = joined(attribute, &[bean, name]);
            named.labels.retain(|(label, _)| label == "request");
            named
        }
        (_, Connections) => joined(&Attribute { kind: "socketservermetrics", ..attribute.clone() }, &[name]),
        (Role::Number, _) if attribute.kind == "raft-metrics" => joined(attribute, &[name]),
        _ => return None,
    };
    for (label, _) in &mut named.labels {
        *label = label.replace("networkProcessor", "network_processor").to_lowercase();
    }
    Some(named)
}

fn reporter(attribute: &Attribute) -> Option<Named> {
    let bean = attribute.bean;
    let name = attribute.name.as_str();
    Some(match attribute.role {
        Role::Gauge => joined(attribute, &[bean]),
        Role::Percentile => {
            let detail = attribute.detail.trim_end_matches('0').to_owned();
            joined(&Attribute { detail, ..attribute.clone() }, &[bean])
        }
        Role::Events => counter(joined(attribute, &[bean, "total"])),
        Role::Samples => joined(attribute, &[bean, "count"]),
        Role::Number => joined(attribute, &[name]),
        Role::Text => with_text(joined(attribute, &[name, "info"]), &name.replace('-', "_"), attribute),
        Role::MeanRate | Role::Rate { .. } => return None,
    })
}

fn suffixed(attribute: &Attribute, before: &str) -> Option<Named> {
    let mut named = joined(attribute, &[before, attribute.bean, &attribute.name]);
    named.labels.retain(|(label, _)| label != "quantile");
    (!attribute.bean.is_empty()).then_some(named)
}
