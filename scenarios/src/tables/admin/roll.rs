//! `roll` in `[[admin]]`: a restart of servers, one after the other.

use serde::Deserialize;
use trial_node::Span;
use trial_node::config::Value;
use trial_sorted::SortedMap;
use trial_text::quantity::{self, format_span};

use super::AdminEntry;
use crate::check::Mistake;
use crate::{Cluster, Scenario};

/// A run lasts until its rolls are over, so their times need a bound.
const TIME_MAX: Span = Span::from_secs(24 * 3_600);

/// A rolling restart. Each node gets SIGTERM, and starts again when it has stopped.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RollEntry {
    /// The brokers and controllers, in order. Defaults to all brokers, from the first.
    pub nodes: Option<Vec<String>>,
    /// The condition for going on to the next node: `"in-sync"`, `"ready"` or `"started"`. Defaults to `"in-sync"`.
    #[serde(default)]
    pub wait: RollWait,
    /// A further wait between two nodes.
    #[serde(default, with = "quantity::SpanText")]
    pub pause: Span,
    /// The time from a node's exit to its start.
    #[serde(default, with = "quantity::SpanText")]
    pub downtime: Span,
    /// The time after which SIGKILL follows SIGTERM. By default it never does.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub grace_period: Option<Span>,
    /// Broker configs that each node gets as it restarts, and keeps.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

/// The condition on which a roll goes on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum RollWait {
    /// The node is ready, and all replicas are in sync.
    #[default]
    InSync,
    /// A broker accepts clients, and a controller has caught up with the metadata.
    Ready,
    /// The node's process exists.
    #[serde(alias = "none")]
    Started,
}

impl RollEntry {
    /// Lists the hosts to restart.
    pub fn order(&self, cluster: &Cluster) -> Vec<String> {
        self.nodes
            .clone()
            .unwrap_or_else(|| (0..cluster.nodes).map(|server| cluster.host_name(server)).collect())
    }

    /// Names them for a sentence.
    pub fn subjects(&self) -> Vec<String> {
        self.nodes.clone().unwrap_or_else(|| vec!["the brokers".to_owned()])
    }

    pub(super) fn misfits(&self, step: &AdminEntry, scenario: &Scenario) -> Vec<Mistake> {
        let order = self.order(&scenario.cluster);
        let mut errors =
            Vec::from_iter(order.iter().filter_map(|name| scenario.cluster.unknown_server(name)));
        if order.is_empty() {
            errors
                .push(("nodes", "roll: nodes is empty; leave it out to roll all brokers".to_owned()).into());
        }
        if let Some((_, name)) = order.iter().enumerate().find(|(index, name)| order[..*index].contains(name))
        {
            errors
                .push(("nodes", format!("roll: {name} is listed twice; use a second step for that")).into());
        }

        let times = [
            ("pause", self.pause),
            ("downtime", self.downtime),
            ("grace_period", self.grace_period.unwrap_or_default()),
            ("timeout", step.timeout.unwrap_or_default()),
        ];
        for (key, time) in times.into_iter().filter(|(_, time)| *time > TIME_MAX) {
            errors.push((key, format!("roll: {key} = {}: must be at most 24h", format_span(time))).into());
        }
        errors.extend(scenario.wrong_for_one_node(&self.config).into_iter().map(Mistake::from));
        errors
    }
}

impl Scenario {
    /// Lists the rolls that are enabled, each with its step.
    pub fn rolls(&self) -> impl Iterator<Item = (&AdminEntry, &RollEntry)> {
        self.admin_steps().filter_map(|step| Some((step, step.roll.as_ref()?)))
    }
}
