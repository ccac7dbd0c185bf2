//! Shows the clusters of a run that has several, and the traffic between regions.

use trial_text::format::{bytes, count, span};

use crate::layout::{Block, Column, Section, Summary, Table};
use crate::{ClusterRecord, RunRecord};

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
