//! Records the settings that decided a branch or a wait.

use trial_node::{Decision, DecisionEffect, DecisionPace, Time};
use trial_sorted::SortedMap;

use super::Recorder;
use crate::{Decided, Fact, HostIndex, PartitionIndex};

/// The pace of each kind of note.
pub(super) type Paces =
    SortedMap<(HostIndex, &'static str, DecisionEffect, Option<PartitionIndex>), DecisionPace>;

impl Recorder {
    pub(super) fn decided(&mut self, at: Time, host: HostIndex, decision: &Decision) {
        let Decision { setting, value, other, effect, ref partition, since } = *decision;
        let partition = partition.as_ref().and_then(|tp| self.find_partition(&tp.topic, tp.partition));
        if !self.paces.entry((host, setting, effect, partition)).or_default().is_due(at) {
            return;
        }

        let decided = Decided {
            setting: setting.to_owned(),
            value: value.to_string(),
            other: other.to_string(),
            effect,
            since,
        };
        self.push(at, host, Fact::Decided(partition, Box::new(decided)));
    }
}
