//! The `[[observed]]` table.

use serde::Deserialize;
use trial_faults::parse_partition;
use trial_node::Span;
use trial_run_record::{MetadataChange, TimedChange};
use trial_sorted::Sort;
use trial_text::quantity;

use crate::Scenario;
use crate::admin::wrong_replicas;
use crate::check::{Basis, KnownNames, Mistake, Problems};

const NO_LEADER: &str = "none";

/// A change that a real cluster went through. The run compares itself with it.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ObservedEntry {
    /// Time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The broker that the controller fenced.
    pub fenced: Option<String>,
    /// The broker that the controller unfenced.
    pub unfenced: Option<String>,
    /// The partition that got a new `leader` or `isr`, such as `orders-0`.
    pub partition: Option<String>,
    /// Its new leader, or `"none"` if it went offline.
    pub leader: Option<String>,
    /// Its new ISR, in any order.
    pub isr: Option<Vec<String>>,
    /// The new leader of the quorum.
    pub controller: Option<String>,
}

impl ObservedEntry {
    fn changes(&self) -> Vec<MetadataChange> {
        let mut changes = Vec::from_iter(self.controller.clone().map(MetadataChange::Controller));
        changes.extend(self.fenced.clone().map(MetadataChange::Fenced));
        changes.extend(self.unfenced.clone().map(MetadataChange::Unfenced));

        let Some(partition) = self.partition.clone() else { return changes };
        if let Some(leader) = &self.leader {
            let broker = (leader != NO_LEADER).then(|| leader.clone());
            changes.push(MetadataChange::Leader { partition: partition.clone(), broker });
        }
        if let Some(mut brokers) = self.isr.clone() {
            brokers.stable_sort();
            changes.push(MetadataChange::Isr { partition, brokers });
        }
        changes
    }

    fn missing_key(&self) -> Option<Mistake> {
        let what = match (&self.partition, self.leader.is_some() || self.isr.is_some()) {
            (None, true) => "leader and isr need a partition, as in partition = \"orders-0\"",
            (Some(_), false) => "a partition needs its new leader or isr",
            _ if self.changes().is_empty() => {
                "say what happened, with fenced, unfenced, controller or partition"
            }
            _ => return None,
        };
        Some(Mistake::based_on(Basis::OwnEntry, "at", what.to_owned()))
    }

    fn wrong_names(&self, names: &KnownNames, voters: &[String]) -> Vec<Mistake> {
        let brokers = &names.hosts[..names.brokers as usize];
        let leader = self.leader.clone().filter(|leader| leader != NO_LEADER);
        let isr = self.isr.as_deref().unwrap_or_default();
        let lists = [self.fenced.as_slice(), self.unfenced.as_slice(), leader.as_slice(), isr];
        let lists = lists.into_iter().filter(|list| !list.is_empty());
        let mut wrong = Vec::from_iter(lists.filter_map(|list| wrong_replicas(brokers, list)));

        wrong.extend(self.partition.as_ref().and_then(|name| match parse_partition(name) {
            Ok(tp) => names.unknown_partition(&tp),
            Err(what) => Some((name, what).into()),
        }));
        if let Some(host) = self.controller.as_ref().filter(|host| !voters.contains(host)) {
            wrong.push(
                (host, format!("{host:?} is not a controller; the quorum has {}", voters.join(", "))).into(),
            );
        }
        wrong
    }
}

impl Scenario {
    /// Lists the changes of all `[[observed]]` entries, by time.
    pub fn observed_changes(&self) -> Vec<TimedChange> {
        let mut changes = Vec::new();
        for entry in self.observed.iter().map(|entry| entry.get_ref()) {
            changes
                .extend(entry.changes().into_iter().map(|change| TimedChange { at_ns: entry.at.0, change }));
        }
        changes.stable_sort_by_key(|change| change.at_ns);
        changes
    }

    pub(crate) fn check_observed(&self, problems: &mut Problems) {
        if self.observed.is_empty() {
            return;
        }
        let names = self.names();
        let voters = Vec::from_iter(self.cluster.voters().map(|server| self.cluster.host_name(server)));
        problems.of_each(&self.observed, |_, entry, problems| {
            problems.extend_about("observed: ", entry.missing_key());
            problems.extend_about("observed: ", entry.wrong_names(&names, &voters));
        });
    }

    pub(crate) fn observed_note(&self) -> Option<String> {
        (self.nemesis.is_some() && !self.observed.is_empty())
            .then(|| "a run with random faults is not compared with [[observed]]".to_owned())
    }
}
