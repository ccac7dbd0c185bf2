//! Keeps a topic's `assignments` valid when `--set` changes its replication factor or its partitions.

use toml::Table;

use super::set::entries;
use crate::tables::cluster::NODES_MAX;
use crate::{Scenario, Topic};

/// Fits the assignments that no setting has replaced. Each partition keeps its preferred leader. New replicas go
/// to the brokers that follow its last one, and new partitions repeat the rows that there are.
pub(super) fn fit(before: &Scenario, file: &mut Table) {
    let nodes = file.get("cluster").and_then(|cluster| count(cluster.as_table()?, "nodes"));
    let nodes = nodes.unwrap_or(before.cluster.nodes as usize).min(NODES_MAX as usize);
    let ids = (0..nodes as u32).map(|server| before.cluster.node_id(server));
    let brokers = Vec::from_iter(ids.map(|id| before.cluster.own_name(&format!("broker-{id}"))));

    for (entry, topic) in entries(file, "topic").zip(&before.topics) {
        let rows = &topic.get_ref().assignments;
        let is_kept = !rows.is_empty() && entry.get("assignments") == Some(&rows.clone().into());
        let size = count(entry, "partitions").zip(count(entry, "replication_factor"));
        let Some((partitions, factor)) = size.filter(|_| is_kept) else { continue };

        // More partitions are refused later, and need no rows.
        let rows = rows.iter().cycle().take(partitions.min(Topic::PARTITIONS_MAX as usize));
        let fitted = Vec::from_iter(rows.map(|replicas| resized(replicas, factor, &brokers)));
        entry.insert("assignments".to_owned(), fitted.into());
    }
}

fn resized(replicas: &[String], factor: usize, brokers: &[String]) -> Vec<String> {
    let last = brokers.iter().position(|broker| Some(broker) == replicas.last()).unwrap_or(0);
    let others = brokers[last..].iter().chain(&brokers[..last]).filter(|broker| !replicas.contains(broker));
    replicas.iter().chain(others).take(factor).cloned().collect()
}

fn count(table: &Table, key: &str) -> Option<usize> {
    table.get(key)?.as_integer()?.try_into().ok()
}
