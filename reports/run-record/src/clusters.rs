//! The clusters of a run that has several, and the traffic between regions.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;
use trial_text::format::{bytes, listed, moment};

use crate::RunRecord;

/// One of several clusters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ClusterRecord {
    /// Its name.
    pub name: String,
    /// The regions of its servers.
    pub regions: Vec<String>,
    /// The time from which faults kept all of its servers down for good, in ns of simulated time. It was then
    /// neither drained nor audited. Null unless it was lost for good.
    pub lost_at_ns: Option<u64>,
    /// Its own results. The fault plan, the checkpoints and the explanation are only in the record of the whole run.
    pub record: RunRecord,
}

/// The traffic from one region to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LinkTraffic {
    /// The senders' region.
    pub from: String,
    /// The receivers' region.
    pub to: String,
    /// The bytes of all requests and responses, retransmissions included.
    pub bytes: u64,
    /// Those bytes by the cluster of the sending host, if there are several clusters.
    #[serde(default, skip_serializing_if = "SortedMap::is_empty")]
    pub bytes_by_cluster: SortedMap<String, u64>,
}

impl ClusterRecord {
    /// Gives the verdict and the place: `pass (region east); lost at 60 s`.
    pub fn in_words(&self) -> String {
        let mut words = self.record.verdict.word().to_owned();
        match &self.regions[..] {
            [] => {}
            // A cluster that names no region has one of its own name.
            [region] if *region == self.name => {}
            [region] => words += &format!(" (region {region})"),
            regions => words += &format!(" (regions {})", listed(regions, usize::MAX)),
        }
        words.extend(
            self.lost_at_ns.map(|at| format!("; lost at {}, and not judged from then on", moment(at))),
        );
        words
    }
}

impl LinkTraffic {
    /// Lists each cluster's share, unless one has it all.
    pub fn shares(&self) -> Option<String> {
        let shares =
            self.bytes_by_cluster.iter().map(|(name, sent)| format!("{} from cluster {name}", bytes(*sent)));
        (self.bytes_by_cluster.len() > 1).then(|| Vec::from_iter(shares).join(", "))
    }
}

impl RunRecord {
    /// Counts the violations that are about this cluster alone.
    pub fn own_violations(&self) -> u64 {
        let own = self.violation_counts.iter().filter(|it| !self.between_clusters.contains(&it.property));
        own.map(|it| it.count).sum()
    }

    /// Lists this record and that of each cluster.
    pub fn with_clusters(&self) -> impl Iterator<Item = &RunRecord> {
        [self].into_iter().chain(self.clusters.iter().map(|cluster| &cluster.record))
    }
}
