//! Finds the known faults that only one of two versions has.

use serde::Serialize;
use trial_node::{KafkaFault, KafkaVersion};
use trial_scenarios::Scenario;

use super::outcome::Outcome;

/// A known Kafka bug that only one of the versions has.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct FaultChange {
    /// The bug's name, as in `expect.allow`.
    pub name: &'static str,
    /// A one-sentence description.
    pub title: &'static str,
    /// The runs in which it struck, under the version that has it.
    pub runs: u64,
    /// The kind of group that the bug needs, if the scenario has none; otherwise null.
    pub needs_unused: Option<NewGroup>,
}

/// The kinds of group that an application meets only if it asks for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(super) enum NewGroup {
    /// A share group (KIP-932).
    ShareGroup,
    /// A streams group (KIP-1071).
    StreamsGroup,
}

impl NewGroup {
    pub const ALL: [NewGroup; 2] = [NewGroup::ShareGroup, NewGroup::StreamsGroup];

    pub fn in_words(self) -> &'static str {
        match self {
            NewGroup::ShareGroup => "share group",
            NewGroup::StreamsGroup => "streams group",
        }
    }

    fn needed_by(fault: KafkaFault) -> Option<NewGroup> {
        use KafkaFault::*;
        match fault {
            AbortedRecordsStall
            | LatestNotStored
            | ThrottledRecordsDropped
            | LatestReadsAll
            | FilledHoleStall => Some(NewGroup::ShareGroup),
            LostTaskAssignment | EndpointHidesStatus => Some(NewGroup::StreamsGroup),
            _ => None,
        }
    }

    fn is_in(self, scenario: &Scenario) -> bool {
        scenario.each_cluster().any(|cluster| match self {
            NewGroup::ShareGroup => {
                cluster.worker_groups().next().is_some() || !cluster.share_groups.is_empty()
            }
            NewGroup::StreamsGroup => {
                cluster.services.iter().any(|service| service.deployment.has_streams_group())
            }
        })
    }
}

/// Lists the faults that a new cluster can meet in the version of `scenario`, but not in `other`.
pub(super) fn only_in(scenario: &Scenario, other: KafkaVersion, outcome: &Outcome) -> Vec<FaultChange> {
    let kafka = scenario.behavior().kafka();
    let is_only_here =
        |fault: &&KafkaFault| fault.presence(kafka).can_strike() && !fault.presence(other).can_strike();
    let change = |fault: &KafkaFault| {
        let runs = outcome.runs_that_met(fault.name());
        FaultChange {
            name: fault.name(),
            title: fault.title(),
            runs,
            needs_unused: NewGroup::needed_by(*fault).filter(|group| runs == 0 && !group.is_in(scenario)),
        }
    };
    KafkaFault::ALL.iter().filter(is_only_here).map(change).collect()
}
