//! The clusters of a run that has several, and the traffic between regions: the data, its text and its HTML.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;
use trial_text::format::{bytes, count, listed, moment, span};

use crate::layout::{Block, Column, Section, Summary, Table};
use crate::{Presentation, RunRecord};

/// One of several clusters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClusterRecord {
    /// Its name.
    pub name: String,
    /// The regions of its servers.
    pub regions: Vec<String>,
    /// The time from which faults kept all of its servers down for good, in ns of simulated time. It was then
    /// neither drained nor audited.
    pub lost_at_ns: Option<u64>,
    /// Its own results. The fault plan, the checkpoints and the explanation are only in the record of the whole run.
    pub record: RunRecord,
}

/// The traffic from one region to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTraffic {
    /// The senders' region.
    pub from: String,
    /// The receivers' region.
    pub to: String,
    /// The bytes of all requests and responses, retransmissions included.
    pub bytes: u64,
    /// The same by the cluster of the sending host, if there are several.
    #[serde(default, skip_serializing_if = "SortedMap::is_empty")]
    pub bytes_by_cluster: SortedMap<String, u64>,
}

impl ClusterRecord {
    /// Gives the verdict and the place: `pass (region east); lost at 60 s`.
    pub(crate) fn in_words(&self) -> String {
        let mut words = self.record.verdict_in_words().to_owned();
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
    fn shares(&self) -> Option<String> {
        let shares =
            self.bytes_by_cluster.iter().map(|(name, sent)| format!("{} from cluster {name}", bytes(*sent)));
        (self.bytes_by_cluster.len() > 1).then(|| Vec::from_iter(shares).join(", "))
    }
}

impl RunRecord {
    /// Counts the violations that are about this cluster alone.
    fn own_violations(&self) -> u64 {
        let own = self.violation_counts.iter().filter(|it| !self.between_clusters.contains(&it.property));
        own.map(|it| it.count).sum()
    }

    /// Lists the presentations of the services of all clusters, each with the record of its cluster.
    pub(crate) fn all_presentations(&self) -> impl Iterator<Item = (&dyn Presentation, &RunRecord)> {
        let records = [self].into_iter().chain(self.clusters.iter().map(|cluster| &cluster.record));
        records.flat_map(|record| record.services.presentations().map(move |service| (service, record)))
    }
}

/// Adds a line for each direction between regions.
pub(crate) fn summarize_links(out: &mut Summary, record: &RunRecord) {
    for link in &record.links {
        let shares = link.shares().map_or(String::new(), |shares| format!(" ({shares})"));
        out.line("link", format!("{} to {}: {}{shares}", link.from, link.to, bytes(link.bytes)));
    }
}

/// Renders the clusters side by side, and the links.
pub(crate) fn section(record: &RunRecord) -> Section {
    let mut blocks = Vec::new();
    if !record.clusters.is_empty() {
        blocks.push(cluster_table(&record.clusters));
    }

    if !record.links.is_empty() {
        let columns = [Column::names("link"), Column::figures("sent"), Column::words("of which")];
        let mut table = Table::numbers(columns);
        for link in &record.links {
            let shares = link.shares().unwrap_or_default();
            table.push([format!("{} → {}", link.from, link.to), bytes(link.bytes), shares]);
        }
        blocks.push(Block::Table(table));
    }
    Section::new("clusters", if record.clusters.is_empty() { "Regions" } else { "Clusters" }, blocks)
}

fn cluster_table(clusters: &[ClusterRecord]) -> Block {
    let figures =
        ["acknowledged", "read", "violations", "produce p99", "longest outage"].map(Column::figures);
    let mut table =
        Table::numbers([Column::names("cluster"), Column::words("verdict")].into_iter().chain(figures));
    for cluster in clusters {
        let record = &cluster.record;
        let produce = &record.latency_ns.produce;
        let p99 = (produce.count > 0).then_some(produce.p99);
        let outage = record.longest_outage().map(|outage| outage.length_ns(record.simulated_ns));

        let counts = [record.acked_records, record.read_records, record.own_violations()].map(count);
        let times = [p99, outage].map(|ns| ns.map_or("–".to_owned(), span));
        table.push([cluster.name.clone(), cluster.in_words()].into_iter().chain(counts).chain(times));
    }
    Block::Table(table)
}
