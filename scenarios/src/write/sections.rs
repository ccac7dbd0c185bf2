//! Typed constructors for the tables of a draft.

use toml::Table;
use trial_node::Span;
use trial_sorted::SortedMap;

use super::entry::{self, Entry, Item};
use crate::Supervisor;
use crate::server_properties::Configs;

/// One table of a [`super::Draft`].
#[derive(Clone, Debug)]
pub struct DraftSection {
    pub(super) name: String,
    /// True for an item of a list, which has double brackets.
    pub(super) repeats: bool,
    pub(super) entries: Vec<Entry>,
}

/// The servers of a cluster that code describes. The fields are those of [`crate::Cluster`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterSpec {
    /// The number of brokers.
    pub nodes: u32,
    /// The number of controllers on machines of their own.
    pub controllers: u32,
    /// The number of brokers that are also controllers. By default all are, unless there are `controllers`.
    pub combined: Option<u32>,
    /// The rack of each broker, if they have any.
    pub racks: Vec<String>,
    /// The rack of each of the `controllers`, if they have any.
    pub controller_racks: Vec<String>,
    /// The version of Kafka, unless the file is to name none.
    pub kafka: Option<trial_node::KafkaVersion>,
    /// The restart policy.
    pub supervisor: Option<Supervisor>,
    /// Feature levels.
    pub features: SortedMap<String, i16>,
    /// Broker configs.
    pub config: Configs,
    /// The settings of the store behind its tiered topics. They belong to a service, whose table the caller writes.
    pub object_store: SortedMap<String, String>,
}

/// The hosts that a fault strikes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultTarget {
    /// The active controller.
    Controller,
    /// The host of this name.
    Host(String),
    /// The leader of this partition, such as `orders-0`.
    LeaderOf(String),
    /// All servers in this rack.
    Rack(String),
    /// All hosts in this region.
    Region(String),
}

impl ClusterSpec {
    /// A cluster whose brokers are all controllers too.
    pub fn new(nodes: u32, config: Configs) -> ClusterSpec {
        ClusterSpec { nodes, config, ..ClusterSpec::default() }
    }

    /// The keys of `[cluster]` that count servers.
    pub fn servers(&self) -> Table {
        entry::table(&self.counts())
    }

    fn counts(&self) -> Vec<Entry> {
        let mut entries = vec![Entry::value("nodes", self.nodes)];
        if self.controllers > 0 {
            entries.push(Entry::value("controllers", self.controllers));
        }
        entries.extend(self.combined.map(|combined| Entry::value("combined", combined)));
        entries
    }
}

impl DraftSection {
    /// `[cluster]`.
    pub fn cluster(cluster: &ClusterSpec) -> DraftSection {
        let mut entries = Vec::from_iter(cluster.kafka.map(|kafka| Entry::value("kafka", kafka.name())));
        entries.extend(cluster.counts());
        for (key, racks) in [("racks", &cluster.racks), ("controller_racks", &cluster.controller_racks)] {
            if !racks.is_empty() {
                entries.push(Entry::new(key, Item::List(racks.clone())));
            }
        }

        if let Some(Supervisor { restart_after, restart_after_max, startup_probe, liveness_probe }) =
            cluster.supervisor
        {
            let mut delays = vec![Entry::span("restart_after", restart_after)];
            delays.extend(restart_after_max.map(|max| Entry::span("restart_after_max", max)));
            delays.extend(startup_probe.map(|limit| Entry::span("startup_probe", limit)));
            delays.extend(liveness_probe.map(|limit| Entry::span("liveness_probe", limit)));
            entries.push(Entry::value("supervisor", entry::table(&delays)));
        }

        let features = cluster.features.iter().map(|(name, level)| (name.clone(), level.to_string()));
        entries.extend(Entry::configs("features", features));
        if !cluster.config.is_empty() {
            entries.push(Entry::new("config", Item::ConfigLines(cluster.config.clone())));
        }
        DraftSection { name: "cluster".to_owned(), repeats: false, entries }
    }

    /// `[machine]`, for a machine type with a volume.
    pub fn machine(kind: &str, volume: &str, volume_gib: Option<u32>) -> DraftSection {
        let mut entries = vec![Entry::text("type", kind), Entry::text("volume", volume)];
        entries.extend(volume_gib.map(|gib| Entry::text("volume_size", &format!("{gib}GiB"))));
        DraftSection { name: "machine".to_owned(), repeats: false, entries }
    }

    /// A `[[topic]]`.
    pub fn topic(name: &str, partitions: u32, replication_factor: u32, config: &Configs) -> DraftSection {
        let mut entries = vec![
            Entry::text("name", name),
            Entry::value("partitions", partitions),
            Entry::value("replication_factor", replication_factor),
        ];
        entries.extend(Entry::configs("config", config.clone()));
        DraftSection::item("topic", entries)
    }

    /// Adds each partition's replicas to a topic.
    #[must_use]
    pub fn assigned(mut self, replicas: Vec<Vec<String>>) -> DraftSection {
        self.entries.push(Entry::new("assignments", Item::Rows(replicas)));
        self
    }

    /// A `[[workload]]` of one producer, whose records have this many distinct `keys`.
    pub fn producer(topic: &str, records_per_s: u32, keys: u32) -> DraftSection {
        let entries = vec![
            Entry::text("kind", "produce"),
            Entry::text("topic", topic),
            Entry::text("rate", &format!("{records_per_s}/s")),
            Entry::value("keys", keys),
        ];
        DraftSection::item("workload", entries)
    }

    /// A `[[workload]]` of consumers. Their configs are written in the order given.
    pub fn consumers(
        topic: &str,
        group: Option<&str>,
        clients: u32,
        config: impl IntoIterator<Item = (String, String)>,
    ) -> DraftSection {
        let mut entries = vec![Entry::text("kind", "consume"), Entry::text("topic", topic)];
        entries.extend(group.map(|group| Entry::text("group", group)));
        entries.push(Entry::value("clients", clients));
        entries.extend(Entry::configs("config", config));
        DraftSection::item("workload", entries)
    }

    /// A `[[fault]]` that cuts the power of `target`.
    pub fn power_off(at: Span, target: FaultTarget, lasts: Span) -> DraftSection {
        let mut fault = DraftSection::loss(at, target);
        fault.entries.push(Entry::span("for", lasts));
        fault
    }

    /// A `[[fault]]` that cuts the power of `target` for good.
    pub fn loss(at: Span, target: FaultTarget) -> DraftSection {
        let target = match target {
            FaultTarget::Controller => Item::Text("controller".to_owned()),
            FaultTarget::Host(name) => Item::Text(name),
            FaultTarget::LeaderOf(partition) => Item::Role("leader_of", partition),
            FaultTarget::Rack(rack) => Item::Role("rack", rack),
            FaultTarget::Region(region) => Item::Role("region", region),
        };
        DraftSection::item("fault", vec![Entry::span("at", at), Entry::new("power_off", target)])
    }

    /// An `[[admin]]` step that sets quotas, by client id.
    pub fn client_quotas(at: Span, quotas: SortedMap<String, Configs>) -> DraftSection {
        DraftSection::item(
            "admin",
            vec![Entry::span("at", at), Entry::new("client_quota", Item::ConfigsByName(quotas))],
        )
    }

    /// Ends the table's first line with a comment.
    #[must_use]
    pub fn commented(mut self, comment: &str) -> DraftSection {
        if let Some(first) = self.entries.first_mut() {
            first.comment = Some(comment.replace(char::is_control, " "));
        }
        self
    }

    /// Makes `[cluster]` one of several. It lies in a region of the same name.
    #[must_use]
    pub fn named(mut self, name: &str) -> DraftSection {
        self.entries.insert(0, Entry::text("name", name));
        DraftSection { repeats: true, ..self }
    }

    /// Gives an entry to one of several clusters.
    #[must_use]
    pub fn in_cluster(mut self, name: &str) -> DraftSection {
        self.entries.insert(0, Entry::text("cluster", name));
        self
    }

    /// A `[[link]]` between two regions.
    pub fn link(between: [&str; 2], latency: Span) -> DraftSection {
        let between = Entry::new("between", Item::List(between.map(str::to_owned).into()));
        DraftSection::item("link", vec![between, Entry::span("latency", latency)])
    }

    /// Adds a `config` below a header of its own, unless it is empty. No key may follow.
    #[must_use]
    pub fn with_config(mut self, config: &Configs) -> DraftSection {
        self.entries
            .extend((!config.is_empty()).then(|| Entry::new("config", Item::ConfigLines(config.clone()))));
        self
    }

    /// Adds keys. They go before the configs, which have a header of their own.
    pub fn extend(&mut self, entries: Vec<Entry>) {
        let at = self.entries.iter().position(|entry| entry.key == "config").unwrap_or(self.entries.len());
        self.entries.splice(at..at, entries);
    }

    /// Any table that a file has once.
    pub fn single(name: &str, entries: Vec<Entry>) -> DraftSection {
        DraftSection { name: name.to_owned(), repeats: false, entries }
    }

    /// An item of any list.
    pub fn item(list: &str, entries: Vec<Entry>) -> DraftSection {
        DraftSection { name: list.to_owned(), repeats: true, entries }
    }
}
