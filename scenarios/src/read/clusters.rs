//! Reads a file once for each of its clusters, each time without the entries of the others.

use trial_sorted::{Sort, SortedMap};
use trial_text::dashed;

use super::fields::spelled;
use super::findings::Findings;
use super::lenient::boolean;
use super::tree::{Content, Node};
use crate::Scenario;
use crate::clusters::own_lists;
use crate::services::{Services, Undeployed};
use crate::tables::region::{unknown_place, wrong_name};

/// The most clusters in a scenario.
const CLUSTERS_MAX: usize = 16;

/// A list whose entries each belong to one cluster.
#[derive(Clone, Copy)]
struct OwnList {
    key: &'static str,
    /// For a list under `[expect]`, the table of its service.
    expected_of: Option<&'static str>,
}

/// The clusters of a file, and the keys by which its entries name their places.
#[derive(Default)]
struct Layout {
    /// The tables of the clusters. Empty if there is just one, which then stays in the tree.
    clusters: Vec<Node>,
    names: Vec<String>,
    /// The cluster of each entry, by its offset.
    homes: SortedMap<usize, usize>,
    /// The keys `cluster` and `region`, by the offset of their entry. The entries' own types do not know them.
    lifted: Vec<(usize, Node)>,
}

/// Returns each cluster's scenario and services, and leaves `root` in the documented form.
pub(super) fn read_each(
    root: &mut Node,
    services: &Services,
    findings: &mut Findings,
) -> Option<Vec<(Scenario, Vec<Undeployed>)>> {
    let mut layout = Layout::of(root, findings)?;
    let tables = own_lists(services.manifests()).into_iter().map(|key| OwnList { key, expected_of: None });
    let expected = services.manifests().filter(|service| !service.in_every_cluster);
    let expected = expected.map(|service| OwnList { key: service.plural, expected_of: Some(service.table) });
    let lists = Vec::from_iter(tables.chain(expected));
    for list in &lists {
        layout.lift(root, *list, findings);
    }

    let mut parts =
        Vec::from_iter((0..layout.clusters.len().max(1)).map(|index| layout.part(root, index, &lists)));
    let read = Vec::from_iter(parts.iter_mut().map(|part| super::deserialize(part, services, findings)));
    let mut read: Vec<_> = read.into_iter().collect::<Option<_>>()?;

    *root = layout.join(parts, &lists);
    for (index, (scenario, _)) in read.iter_mut().enumerate() {
        layout.place(scenario, index);
    }
    share_out(&mut read);
    Some(read)
}

impl Layout {
    /// Finds the clusters. Returns `None` if entries cannot tell them apart.
    fn of(root: &mut Node, findings: &mut Findings) -> Option<Layout> {
        let Some(node) = child(root, "cluster") else { return Some(Layout::default()) };
        if let (Content::List(_), [only]) = (&node.content, node.children()) {
            node.content = only.content.clone();
        }
        let Content::List(clusters) = &mut node.content else {
            return Some(Layout { names: Vec::from_iter(name_of(node)), ..Layout::default() });
        };

        let before = findings.problems.len();
        if !(1..=CLUSTERS_MAX).contains(&clusters.len()) {
            let what = format!("{} clusters: must be from 1 to {CLUSTERS_MAX}", clusters.len());
            findings.problems.push((node.at, what));
            return None;
        }
        let mut names: Vec<String> = Vec::new();
        for cluster in clusters.iter_mut() {
            let name = name_of(cluster);
            let what = match &name {
                None => Some("each of several needs a name, as in name = \"A\"".to_owned()),
                Some(name) if names.iter().any(|other| dashed(other) == dashed(name)) => {
                    Some(format!("there is another cluster {name:?}"))
                }
                Some(name) => wrong_name(name),
            };
            findings.problems.extend(what.map(|what| (cluster.at, format!("cluster: {what}"))));
            names.extend(name);
        }
        (findings.problems.len() == before).then(|| Layout {
            clusters: clusters.clone(),
            names,
            ..Layout::default()
        })
    }

    /// Takes the keys that name a place out of the entries of a list.
    fn lift(&mut self, root: &mut Node, list: OwnList, findings: &mut Findings) {
        // An expectation is usually about the only cluster that has the service.
        let of_service =
            list.expected_of.and_then(|table| entries(child(root, table)?).first().map(|it| it.at));
        let default = of_service.and_then(|at| self.homes.get(&at).copied()).unwrap_or(0);

        for entry in list.find(root).map_or(&mut [][..], entries) {
            if let Some(region) = (list.key == "workload").then(|| take(entry, "region")).flatten() {
                self.lifted.push((entry.at, region));
            }

            let is_flag = child(entry, "cluster").and_then(|key| boolean(&key.text()?)).is_some();
            let key = if list.key == "acl" && is_flag { None } else { take(entry, "cluster") };
            let Some(key) = key else {
                self.homes.insert(entry.at, default);
                continue;
            };

            let name = key.text().unwrap_or_else(|| key.to_value().to_string());
            let unknown = unknown_place("cluster", &name, &self.names);
            findings.problems.extend(unknown.map(|what| (key.at, format!("{}: {what}", list.key))));
            self.homes.insert(
                entry.at,
                self.names.iter().position(|it| it.eq_ignore_ascii_case(&name)).unwrap_or(0),
            );

            // An ACL that names no other resource is about its cluster.
            let has_resource =
                ["topic", "group", "transactional_id"].into_iter().any(|it| child(entry, it).is_some());
            if let (Content::Table(fields), "acl", false) = (&mut entry.content, list.key, has_resource) {
                fields.push(Node::new("cluster", key.at, Content::Scalar(true.into())));
            }
            self.lifted.push((entry.at, key));
        }
    }

    /// Returns the file as it would be with only one of its clusters.
    fn part(&self, root: &Node, index: usize, lists: &[OwnList]) -> Node {
        let mut part = root.clone();
        let (Some(cluster), Some(node)) = (self.clusters.get(index), child(&mut part, "cluster")) else {
            return part;
        };
        *node = Node { key: node.key.clone(), ..cluster.clone() };

        for list in lists {
            if let Some(node) = list.find(&mut part) {
                let own = entries(node).iter().filter(|entry| self.homes.get(&entry.at) == Some(&index));
                node.content = Content::List(own.cloned().collect());
            }
        }
        part
    }

    /// Puts the parts together again after they were read, with the keys that were lifted.
    fn join(&self, mut parts: Vec<Node>, lists: &[OwnList]) -> Node {
        let clusters = Vec::from_iter(parts.iter_mut().filter_map(|part| child(part, "cluster").cloned()));
        let mut root = parts.remove(0);
        if let Some(node) = child(&mut root, "cluster").filter(|_| !parts.is_empty()) {
            node.content = Content::List(clusters);
        }

        for list in lists {
            let Some(Node { content: Content::List(all), .. }) = list.find(&mut root) else { continue };
            for part in &mut parts {
                all.extend_from_slice(list.find(part).map_or(&[], |node| node.children()));
            }
            all.stable_sort_by_key(|entry| entry.at);

            for entry in all {
                let Content::Table(fields) = &mut entry.content else { continue };
                for (_, key) in self.lifted.iter().filter(|(at, _)| *at == entry.at) {
                    fields.retain(|field| field.key != key.key);
                    fields.push(key.clone());
                }
            }
        }
        root
    }

    /// Tells a scenario where its cluster and its workloads stand.
    fn place(&self, scenario: &mut Scenario, index: usize) {
        scenario.place.index = index;
        scenario.place.at = self.clusters.get(index).map_or(0, |cluster| cluster.at);
        for (index, workload) in scenario.workloads.iter().enumerate() {
            let region =
                self.lifted.iter().find(|(at, key)| *at == workload.span().start && key.key == "region");
            let region = region.map(|(_, key)| key.text().unwrap_or_else(|| key.to_value().to_string()));
            scenario.place.workload_regions.extend(region.map(|region| (index, region)));
        }

        let cluster = &mut scenario.cluster;
        if cluster.regions.is_empty() && !self.clusters.is_empty() {
            cluster.regions.extend(cluster.name.clone());
        }
        if cluster.regions.len() > 1 && cluster.racks.is_empty() {
            let brokers = cluster.nodes.min(crate::tables::cluster::NODES_MAX) as usize;
            cluster.racks = cluster.regions.iter().cycle().take(brokers).cloned().collect();
        }
    }
}

impl OwnList {
    fn find(self, root: &mut Node) -> Option<&mut Node> {
        child(if self.expected_of.is_some() { child(root, "expect")? } else { root }, self.key)
    }
}

/// Gives all clusters the fixes and the bug that any has, and each pipeline's expectations to its own.
fn share_out(read: &mut [(Scenario, Vec<Undeployed>)]) {
    if read.len() < 2 {
        return;
    }
    let mut fix_bugs = Vec::from_iter(read.iter().flat_map(|(it, _)| it.cluster.fix_bugs.clone()));
    fix_bugs.stable_sort();
    fix_bugs.dedup();
    let bug = read.iter().find_map(|(it, _)| it.cluster.bug);
    let groups = |it: &Scenario| {
        Vec::from_iter(it.workloads.iter().filter_map(|it| Some(it.get_ref().pipeline()?.group.to_owned())))
    };
    let all_groups = Vec::from_iter(read.iter().flat_map(|(it, _)| groups(it)));
    let worker_groups = |it: &Scenario| Vec::from_iter(it.worker_groups().map(str::to_owned));
    let all_worker_groups = Vec::from_iter(read.iter().flat_map(|(it, _)| worker_groups(it)));

    for (index, (scenario, _)) in read.iter_mut().enumerate() {
        scenario.cluster.fix_bugs.clone_from(&fix_bugs);
        scenario.cluster.bug = bug;
        // The first cluster keeps those of unknown groups, and reports them.
        let own = groups(scenario);
        scenario
            .expect
            .pipelines
            .retain(|it| own.contains(&it.group) || index == 0 && !all_groups.contains(&it.group));
        let own = worker_groups(scenario);
        let is_kept =
            |group: &String| own.contains(group) || index == 0 && !all_worker_groups.contains(group);
        scenario.expect.share_groups.retain(|it| is_kept(&it.group));
    }
}

/// Gives every cluster of the file this version of Kafka.
pub(super) fn set_kafka(root: &mut Node, kafka: trial_node::KafkaVersion) {
    let clusters = match child(root, "cluster") {
        Some(Node { content: Content::List(clusters), .. }) => clusters.as_mut_slice(),
        Some(cluster) => std::slice::from_mut(cluster),
        None => &mut [],
    };
    for cluster in clusters {
        take(cluster, "kafka");
        if let Content::Table(fields) = &mut cluster.content {
            fields.push(Node::of_text("kafka", cluster.at, kafka.name()));
        }
    }
}

fn name_of(cluster: &mut Node) -> Option<String> {
    child(cluster, "name")?.text()
}

/// Finds an entry of a table in any spelling.
pub(super) fn child<'a>(table: &'a mut Node, key: &'static str) -> Option<&'a mut Node> {
    let Content::Table(fields) = &mut table.content else { return None };
    fields.iter_mut().find(|field| spelled(&field.key, &[key]).is_some())
}

/// Removes an entry of a table, and returns it with the documented key.
fn take(table: &mut Node, key: &'static str) -> Option<Node> {
    let Content::Table(fields) = &mut table.content else { return None };
    let index = fields.iter().position(|field| spelled(&field.key, &[key]).is_some())?;
    Some(Node { key: key.to_owned(), ..fields.remove(index) })
}

/// Returns the items of a list, or the one table that stands for it.
fn entries(list: &mut Node) -> &mut [Node] {
    match list.content {
        Content::List(ref mut items) => items,
        _ => std::slice::from_mut(list),
    }
}
