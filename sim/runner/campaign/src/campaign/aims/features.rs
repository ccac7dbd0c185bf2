//! Brings about tiering and compaction. With the values of production, a short run never rolls a segment.
//!
//! If a `[[topic]]` is tiered or compacted, some runs roll segments every 2 s, and upload or clean them at once. Their
//! scenario files show those settings. If no run gets as far as an upload or a compaction, the campaign is
//! inconclusive.

use serde::{Deserialize, Serialize};
use toml::Table;
use trial_faults::Fault;
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::write::{section, tables_mut};

use super::clients::{Clients, reads};
use super::copies::Copies;
use super::{Aim, AimedAt, REBOOT};

/// A setting as a topic's config, if topics have it, and as a broker's, with the value that hastens it.
type Hastened = (Option<&'static str>, &'static str, &'static str);

const ROLLING: [Hastened; 1] = [(Some("segment.ms"), "log.roll.ms", "2000")];
const TIERING: [Hastened; 3] = [
    (Some("local.retention.ms"), "log.local.retention.ms", "1000"),
    (None, "remote.log.manager.task.interval.ms", "1000"),
    (None, "log.retention.check.interval.ms", "1000"),
];
const COMPACTION: [Hastened; 2] = [
    (Some("min.cleanable.dirty.ratio"), "log.cleaner.min.cleanable.ratio", "0.01"),
    (None, "log.cleaner.backoff.ms", "1000"),
];
const NO_LAG: [Hastened; 1] = [(Some("min.compaction.lag.ms"), "log.cleaner.min.compaction.lag.ms", "0")];

/// Work of brokers that a design asks for, but that is rare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    Tiering,
    Compaction,
}

/// The rare work that one run hastens. Segments always roll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Haste {
    tiering: bool,
    compaction: bool,
    /// True if even the youngest records are compacted. That takes away a guard against duplicates, so it is only for runs
    /// in which no producer retries.
    lacks_lag: bool,
}

impl Feature {
    /// Lists those that the declared topics use.
    pub fn of(scenario: &Scenario) -> Vec<Feature> {
        let is_used = |feature: &Feature| {
            scenario
                .each_cluster()
                .any(|it| it.topics.iter().any(|topic| feature.is_on(it, &topic.get_ref().name)))
        };
        [Feature::Tiering, Feature::Compaction].into_iter().filter(is_used).collect()
    }

    pub fn name(self) -> &'static str {
        match self {
            Feature::Tiering => "tiering",
            Feature::Compaction => "compaction",
        }
    }

    /// The kind of trace event that shows it.
    pub fn event(self) -> &'static str {
        match self {
            Feature::Tiering => "segment-uploaded",
            Feature::Compaction => "log-compacted",
        }
    }

    pub(super) fn is_on(self, cluster: &Scenario, topic: &str) -> bool {
        let (name, word) = match self {
            Feature::Tiering => ("remote.storage.enable", "true"),
            Feature::Compaction => ("cleanup.policy", "compact"),
        };
        cluster.topic_values(topic, name).iter().any(|value| value.to_lowercase().contains(word))
    }
}

impl Haste {
    /// The time in which segments are rolled, uploaded and deleted, or compacted.
    pub const LEAD: Span = Span::from_secs(15);
    /// Compacts all that can be.
    pub const COMPACTING: Haste = Haste { tiering: false, compaction: true, lacks_lag: true };

    pub fn phrase(self) -> &'static str {
        match (self.tiering, self.compaction) {
            (true, true) => "with segments tiered and compacted",
            (true, false) => "with segments tiered",
            (false, _) => "with segments compacted",
        }
    }

    /// Writes the settings into each cluster of `file`, and takes out those of topics that would override them.
    pub fn apply(self, file: &mut Table) {
        let groups: [(bool, &[Hastened]); 4] = [
            (true, &ROLLING),
            (self.tiering, &TIERING),
            (self.compaction, &COMPACTION),
            (self.lacks_lag, &NO_LAG),
        ];
        let settings =
            groups.into_iter().filter(|(is_wanted, _)| *is_wanted).flat_map(|(_, settings)| settings);

        for (of_topics, of_brokers, value) in settings {
            for cluster in tables_mut(file, "cluster") {
                section(cluster, "config").insert((*of_brokers).to_owned(), (*value).into());
            }
            for config in tables_mut(file, "topic").flat_map(|topic| tables_mut(topic, "config")) {
                config.retain(|name, _| Some(name) != *of_topics);
            }
        }
    }
}

/// Lets readers and replicas start from segments that were tiered or compacted.
pub(super) fn aims(clients: &Clients<'_>, copies: &Copies<'_>) -> Vec<Option<Aim>> {
    let features = Feature::of(clients.scenario);
    if features.is_empty() {
        return Vec::new();
    }
    let haste = Haste {
        tiering: features.contains(&Feature::Tiering),
        compaction: features.contains(&Feature::Compaction),
        lacks_lag: false,
    };

    let away = (Haste::LEAD + REBOOT).min(clients.scenario.longest_outage());
    let kills = clients.strike(&reads, usize::MAX, None, &Fault::Kill, Some(away));
    let name = format!("all readers down, {}", haste.phrase());
    let late = Aim::new(name.clone(), AimedAt::Backlog, kills, away);
    // A design without readers has the feature all the same.
    let late = late.unwrap_or(Aim { name, until: clients.from + away, ..Aim::default() });

    let late = Aim { haste: Some(Haste { lacks_lag: haste.compaction, ..haste }), ..late };
    [vec![Some(late)], copies.without_disks(Some(haste))].concat()
}
