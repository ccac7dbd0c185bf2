//! Turns a source's nodes into a scenario's `[cluster]`, filling the gaps with stated assumptions.

use trial_import_inputs::first_few;
use trial_metadata::config::ConfigScope;
use trial_scenarios::server_properties::{Configs, LeftOut};
use trial_sorted::{Sort, SortedSet};
use trial_text::format::counted;

use crate::description::{BROKERS_MAX, Description, Node, number};
use crate::notes::Gap;
use crate::topics::decides_durability;
use crate::{FailingPart, ImportError, ImportOptions};

/// The configs that need as many brokers as they say, with Kafka's defaults.
const REPLICA_COUNTS: [(&str, u32); 4] = [
    ("default.replication.factor", 1),
    ("offsets.topic.replication.factor", 3),
    ("transaction.state.log.min.isr", 2),
    ("transaction.state.log.replication.factor", 3),
];
/// Prefixes of the configs on which the controllers' value counts.
const OF_CONTROLLERS: [&str; 5] =
    ["auto.leader.", "broker.session.", "controller.", "leader.imbalance.", "unclean.leader."];

/// Parts of the names of the configs that `cluster.node_config` refuses.
const SAME_EVERYWHERE: [&str; 6] =
    [".num.partitions", "authorizer.", "broker.rack", "log.dirs", "remote.log.storage.system.", "sasl."];

/// The nodes in the scenario's order, and the configs that all of them get.
pub(crate) struct Layout {
    /// Those that are also controllers come first.
    pub brokers: Vec<Node>,
    /// The dedicated controllers.
    pub controllers: Vec<Node>,
    pub config: Configs,
    /// The configs for `cluster.node_config`. Only evidence has any.
    pub differing: Vec<String>,
    /// True if the scenario has the source's ids, and not 1, 2, 3 and so on.
    pub keeps_ids: bool,
}

impl Layout {
    pub fn new(
        cluster: &mut Description,
        options: &ImportOptions,
        left_out: &mut LeftOut,
    ) -> Result<Layout, ImportError> {
        let mut nodes = std::mem::take(&mut cluster.nodes);
        nodes.stable_sort_by_key(|node| (!node.is_controller, node.id.is_none(), node.id));
        let (config, differing) = shared_config(&nodes, cluster, left_out)?;
        let (brokers, controllers) = nodes.into_iter().partition(|node| node.is_broker);
        let mut layout = Layout { brokers, controllers, config, differing, keeps_ids: false };
        layout.count_brokers(cluster, options)?;
        layout.ensure_quorum(cluster);
        // A design is examined as it is. Real clients and an incident's load need a cluster that works.
        let is_examined =
            !(options.no_load || options.serve.is_some() || cluster.is_of_evidence || cluster.is_assumed);
        layout.fit_replica_counts(cluster, is_examined, left_out);
        layout.fill_racks(cluster, options);
        Ok(layout)
    }

    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.brokers.iter().chain(&self.controllers)
    }

    /// The replicas for a topic that Trial makes up.
    pub fn sound_replicas(&self) -> u32 {
        number(&self.config, "default.replication.factor").unwrap_or(0).max(3).min(self.brokers.len() as u32)
    }

    pub fn zones(&self) -> SortedSet<String> {
        self.nodes().filter_map(|node| node.rack.clone()).collect()
    }

    /// The scenario's name for the broker with this id in the source.
    pub fn host(&self, id: i32) -> Option<String> {
        self.brokers.iter().position(|node| node.id == Some(id)).map(|index| self.host_at(index))
    }

    /// The scenario's name for the broker at this place.
    pub fn host_at(&self, index: usize) -> String {
        format!("broker-{}", self.brokers[index].id.filter(|_| self.keeps_ids).unwrap_or(index as i32 + 1))
    }

    fn count_brokers(
        &mut self,
        cluster: &mut Description,
        options: &ImportOptions,
    ) -> Result<(), ImportError> {
        let known = self.brokers.len() as u32;
        let of_configs = REPLICA_COUNTS.map(|(name, default)| number(&self.config, name).unwrap_or(default));
        let of_clients = cluster.clients.topics.iter().filter_map(|topic| topic.replicas.as_ref()?.number());
        let of_topics = cluster.topics.iter().filter_map(|topic| topic.replicas).chain(of_clients);
        let needed = of_topics.chain(of_configs).fold(known, u32::max);
        let count = options.brokers.unwrap_or(if cluster.is_partial { needed } else { known });
        if !(1..=BROKERS_MAX).contains(&count) {
            let what = format!("has {count} brokers, but a scenario takes 1 to {BROKERS_MAX}; set --brokers");
            return Err(ImportError::new(&cluster.origin, what));
        }
        if options.brokers.is_none() && count > known {
            let count = counted(count.into(), "broker");
            cluster.assume(
                Gap::Harmless,
                format!("{count}, as the replication factors need; `trial import --brokers` sets the number"),
            );
        }
        if count != known {
            for topic in &mut cluster.topics {
                topic.assignments.clear();
            }
        }
        self.brokers.resize(count as usize, Node { is_broker: true, ..Node::default() });
        Ok(())
    }

    fn ensure_quorum(&mut self, cluster: &mut Description) {
        if !self.nodes().any(|node| node.is_controller) {
            for node in self.brokers.iter_mut().take(3) {
                node.is_controller = true;
            }
            let count = counted(self.brokers.len().min(3) as u64, "broker");
            cluster.assume(
                Gap::Harmless,
                format!("that the controllers run on {count}, since the source names none"),
            );
        }
    }

    fn fit_replica_counts(&mut self, cluster: &mut Description, is_examined: bool, left_out: &mut LeftOut) {
        let brokers = self.brokers.len() as u32;
        let mut unusable = Vec::new();
        let mut unknown = Vec::new();
        for (name, default) in REPLICA_COUNTS {
            let given = number(&self.config, name);
            let is_unknown = given.is_none() && cluster.has_hidden_defaults;
            if given.unwrap_or(default) > brokers && (is_unknown || !is_examined) {
                let names = if is_unknown { &mut unknown } else { &mut unusable };
                names.push(name.to_owned());
                self.config.insert(name.to_owned(), brokers.to_string());
            }
        }

        // Without that topic, no group of the real cluster gets a record.
        left_out.not_obeyed.extend(unusable.iter().filter(|name| name.starts_with("offsets.")).cloned());

        let reasons = [
            (unusable, "a real cluster of this size could not use the topics"),
            (unknown, "Kafka's defaults need more brokers; `trial import --bootstrap` shows your service's"),
        ];
        for (names, why) in reasons.iter().filter(|(names, _)| !names.is_empty()) {
            cluster.notes.harmless().push(format!("lowered to {brokers} ({why}): {}", first_few(names)));
        }
    }

    /// Gives every node a rack if any needs one, always choosing the emptiest.
    fn fill_racks(&mut self, cluster: &mut Description, options: &ImportOptions) {
        let mut zones = self.zones();
        let is_rack_aware = cluster.has_zones || !zones.is_empty();
        let is_asked = options.zones.is_some() || matches!(options.failure, Some(FailingPart::Zone(_)));
        let unknown = self.nodes().filter(|node| node.rack.is_none()).count();
        if unknown == 0 || !(is_rack_aware || is_asked) {
            return;
        }

        let all_known = self.brokers.iter().all(|node| node.rack.is_some());
        let wanted = options.zones.unwrap_or(if all_known { 1 } else { 3 }).max(1) as usize;
        let invented = (1..).map(|zone| format!("zone-{zone}")).filter(|zone| !zones.contains(zone));
        zones.extend(invented.take(wanted.saturating_sub(zones.len())).collect::<Vec<_>>());

        for nodes in [&mut self.brokers, &mut self.controllers] {
            while let Some(index) = nodes.iter().position(|node| node.rack.is_none()) {
                // Spreading the voters comes first.
                let population = |zone: &&String| {
                    let there = || nodes.iter().filter(|node| node.rack.as_ref() == Some(zone));
                    (
                        there().filter(|node| node.is_controller && nodes[index].is_controller).count(),
                        there().count(),
                    )
                };
                nodes[index].rack = zones.iter().min_by_key(population).cloned();
            }
        }

        let nodes = counted(unknown as u64, "node");
        let zones = counted(self.zones().len() as u64, "zone");
        let caveat =
            if is_rack_aware { "" } else { "; without broker.rack, your replicas may be spread worse" };
        cluster.assume(
            Gap::Harmless,
            format!("an even spread over {zones} (--zones) for {nodes} of unknown rack{caveat}"),
        );
    }
}

/// Merges the nodes' configs. Where they differ, the value of most nodes wins, and then that of the first.
/// Also returns the names for [`Layout::differing`].
fn shared_config(
    nodes: &[Node],
    cluster: &mut Description,
    left_out: &mut LeftOut,
) -> Result<(Configs, Vec<String>), ImportError> {
    let notes = &mut cluster.notes;
    let mut usable = Vec::new();
    for node in nodes.iter().filter(|node| !node.name.is_empty()) {
        let sorted = left_out.sort(ConfigScope::Broker, node.config.clone());
        let mut config = sorted.map_err(|what| ImportError::new(&node.name, what))?;
        // A single log directory is the whole simulated disk.
        config.retain(|name, value| name != "log.dirs" || value.contains(','));
        usable.push((node, config));
    }

    let mut shared = Configs::new();
    let mut differing = Vec::new();
    for name in usable.iter().flat_map(|(_, config)| config.keys()).collect::<SortedSet<_>>() {
        let any_decides = usable.iter().any(|(node, _)| decides(node, name));
        let deciding = usable.iter().filter(|(node, _)| decides(node, name) || !any_decides);
        let values: Vec<Option<&String>> = deciding.map(|(_, config)| config.get(name)).collect();
        let votes = |value: &Option<&String>| values.iter().filter(|other| *other == value).count();
        let winner = values.iter().copied().rev().max_by_key(votes).flatten();

        let may_differ = cluster.is_of_evidence
            && name != "log.dir"
            && !SAME_EVERYWHERE.iter().any(|part| name.contains(part));
        if may_differ && any_decides && votes(&winner) < values.len() {
            differing.push(name.clone());
        } else if winner.is_none() || votes(&winner) < values.len() {
            let value = winner.map_or("the default", String::as_str);
            notes.add(
                Gap::Setting.only_if(decides_durability(name)),
                format!("{name} differs between the nodes; all get {value}"),
            );
        }
        let overrules = |(node, config): &(&Node, Configs)| !node.is_broker && config.get(name) != winner;
        if name == "min.insync.replicas" && usable.iter().any(overrules) {
            notes.harmless().push(format!("took {name} from the brokers, but the controllers differ; a cluster created with Kafka 4.1 or later uses theirs"
            ));
        }

        shared.extend(winner.map(|value| (name.clone(), value.clone())));
    }
    Ok((shared, differing))
}

/// Tells whether a node has the role that acts on a config.
pub(crate) fn decides(node: &Node, name: &str) -> bool {
    if OF_CONTROLLERS.iter().any(|prefix| name.starts_with(prefix)) {
        node.is_controller
    } else {
        node.is_broker
    }
}
