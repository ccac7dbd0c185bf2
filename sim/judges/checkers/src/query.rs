//! The properties of stream processing. Checking them takes the query's plan, so `trial_query::audit` does it.

use trial_node::{Offset, Time, TopicPartition};

use crate::{Checkers, PropertyInfo};

/// The results equal the plan folded over the input.
pub const RESULT: PropertyInfo = PropertyInfo {
    name: "query-result",
    about: "A query skips no input. With exactly-once, its committed output, final tables and last answers to \
            pull queries equal its plan folded over the committed input, in the order in which each task read \
            it. With at-least-once, this holds for each task until it has to process records again, and with \
            acks=all a task without stores never loses output.",
    source: "KIP-129; KIP-447",
};

/// Active stores equal their changelogs.
pub const CHANGELOG: PropertyInfo = PropertyInfo {
    name: "store-changelog",
    about: "Once a query has caught up, each active store equals one rebuilt from its committed changelog.",
    source: "Kafka Streams documentation, Fault Tolerance",
};

/// Standby stores equal active ones.
pub const STANDBY: PropertyInfo = PropertyInfo {
    name: "standby-store",
    about: "Once a query has caught up, each standby store equals the active one.",
    source: "Kafka Streams documentation, num.standby.replicas",
};

/// A window has no second final result.
pub const FINAL_WINDOW: PropertyInfo = PropertyInfo {
    name: "final-window",
    about: "With exactly-once, no window gets a second final result for a key. Kafka itself can reopen a \
            session or sliding window, so a plan with those may repeat what its fold repeats; a note reports that.",
    source: "KIP-328",
};

/// Returns the property whose known causes also explain violations of `name`.
pub(crate) fn caused_like(name: &str) -> &str {
    let is_ours = [RESULT, CHANGELOG, STANDBY, FINAL_WINDOW].iter().any(|property| property.name == name);
    if is_ours { crate::client::exactly_once::INFO.name } else { name }
}

impl Checkers {
    /// Records a violation of one of this module's properties.
    pub fn query_violated(&mut self, at: Time, property: PropertyInfo, evidence: Vec<String>) {
        self.findings.of(property.name);
        self.findings.report(at, evidence);
    }

    /// Returns true if retention, compaction or a request may have removed the record.
    pub fn may_be_removed(&self, tp: &TopicPartition, offset: Offset) -> bool {
        self.history.partitions().any(|(_, name, known)| name == tp && known.removable.has(offset))
    }
}
