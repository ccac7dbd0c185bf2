//! A cluster as its source describes it, before anything is adapted to the simulator.

use trial_import_inputs::first_few;
use trial_metadata::feature::features;
use trial_node::{Behavior, KafkaVersion};
use trial_scenarios::Supervisor;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use crate::clients::{Client, Clients};
use crate::connect::{Connector, Workers};
use crate::notes::{Gap, Notes};
use crate::origins::ServerFiles;
use crate::services::Instances;
use crate::wiring::{Security, Wiring};
use crate::{ImportError, ImportOptions};

/// The most brokers that a scenario can have.
pub const BROKERS_MAX: u32 = 99;
/// The brokers of a cluster that no file describes.
pub(crate) const BROKERS_ASSUMED: u32 = 3;
/// The features that change what a run does.
pub(crate) const FEATURES: [&str; 5] = [
    "eligible.leader.replicas.version",
    "group.version",
    "share.version",
    "streams.version",
    "transaction.version",
];

/// The internal topics, and the prefix of the broker configs that create them.
pub const INTERNAL_TOPICS: [(&str, &str); 3] = [
    ("__consumer_offsets", "offsets.topic"),
    ("__share_group_state", "share.coordinator.state.topic"),
    ("__transaction_state", "transaction.state.log"),
];

/// The result of reading any source.
#[derive(Clone, Debug, Default)]
pub(crate) struct Description {
    /// The source, to follow "Imported from".
    pub origin: String,
    pub nodes: Vec<Node>,
    /// True if the source may show only some of the brokers.
    pub is_partial: bool,
    /// True if the source shows no node, so that all are made up.
    pub is_assumed: bool,
    /// True if nodes keep the configs in which they differ, and a member reads all topics of its group.
    pub is_of_evidence: bool,
    /// True if the nodes get their racks at run time.
    pub has_zones: bool,
    /// True if a service runs the brokers, and may set configs that neither the source nor its manual shows.
    pub has_hidden_defaults: bool,
    /// The major and minor number of the oldest Kafka release among the nodes, if the source shows one.
    pub release: Option<(u32, u32)>,
    /// The feature levels that the source shows.
    pub features: SortedMap<&'static str, i16>,
    pub topics: Vec<Topic>,
    pub groups: Vec<Group>,
    /// The measured records per second, by topic.
    pub rates: SortedMap<String, u32>,
    /// The topics that an incident harmed. They are the first to get a load.
    pub struck: SortedSet<String>,
    /// Limits by client id, as `[[admin]]` takes them.
    pub quotas: SortedMap<String, Configs>,
    pub machine: Option<Machine>,
    /// The policy that starts a node again after it has exited.
    pub supervisor: Option<Supervisor>,
    /// The services that the source has beside the cluster. `None` asks the readers to leave them out.
    pub companions: Option<Companions>,
    /// Set for a Compose project that is to be served.
    pub wiring: Option<Wiring>,
    /// The parts that were left out although a pass depends on them.
    pub not_obeyed: SortedSet<String>,
    pub notes: Notes,
    /// The phrases for all that Trial had to make up. Each can follow "assumed".
    pub made_up: Vec<String>,
    /// The topics that no file creates, and that Trial gave enough replicas.
    pub made_up_topics: Vec<String>,
    /// The topics that ask for more replicas than there are brokers, with that number.
    pub oversized: Vec<(String, u32)>,
    /// The user's producers and consumers.
    pub clients: Clients,
    pub server_files: ServerFiles,
    /// If it has neither nodes nor topics: a file that might have them, in a format that is not read.
    pub obstacle: Option<ImportError>,
}

/// The other services of Kafka's family.
#[derive(Clone, Debug, Default)]
pub(crate) struct Companions {
    pub workers: Vec<Workers>,
    pub connectors: Vec<Connector>,
    pub registry: Vec<Instances>,
    pub rest: Vec<Instances>,
    pub ksql: Vec<Instances>,
}

/// The brokers' hardware.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    /// A type in the built-in catalog.
    pub kind: String,
    pub volume: &'static str,
    pub volume_gib: Option<u32>,
}

/// A broker, a controller, or both.
#[derive(Clone, Debug, Default)]
pub(crate) struct Node {
    /// The file, service or pool, for messages.
    pub name: String,
    pub id: Option<i32>,
    pub is_broker: bool,
    pub is_controller: bool,
    pub rack: Option<String>,
    pub config: Configs,
}

/// A topic. Without counts, the brokers' defaults apply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topic {
    /// Its name in Kafka.
    pub name: String,
    /// The number of partitions.
    pub partitions: Option<u32>,
    /// The replication factor.
    pub replicas: Option<u32>,
    /// The node ids of each partition's replicas, if they are known.
    pub assignments: Vec<Vec<i32>>,
    /// Its own configs.
    pub config: Configs,
}

/// A consumer group.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// The `group.id`.
    pub id: String,
    /// The number of members.
    pub members: u32,
    /// True for `group.protocol=consumer`.
    pub consumer_protocol: bool,
    /// The topics that it reads.
    pub topics: SortedSet<String>,
}

impl Description {
    /// Returns the place for users and ACLs, if the scenario is to have them.
    pub fn security(&mut self) -> Option<&mut Security> {
        self.wiring.as_mut()?.security.as_mut()
    }

    /// Notes the Kafka release of a node. In a mixed cluster, the oldest one counts.
    pub fn set_release(&mut self, release: (u32, u32)) {
        self.release = Some(self.release.map_or(release, |other| other.min(release)));
    }

    /// Sets the features to those of a cluster that was created with this release, and upgraded since.
    pub fn keep_features_of(&mut self, release: (u32, u32)) {
        let defaults = features(Behavior::default().with_kafka(KafkaVersion::nearest(release)));
        self.features
            .extend(defaults.filter(|def| FEATURES.contains(&def.name)).map(|def| (def.name, def.default)));
    }

    /// The version for the scenario.
    pub fn kafka(&self) -> Option<KafkaVersion> {
        self.release.map(KafkaVersion::nearest)
    }

    /// Adds a note if Trial lacks the release.
    pub fn note_release(&mut self) {
        let note = self.release_note();
        self.notes.harmless().extend(note);
    }

    fn release_note(&self) -> Option<String> {
        let (major, minor) = self.release?;
        let kafka = self.kafka()?;
        // A tag such as `4` stands for the newest release of its line.
        let is_met = kafka.numbers() == (major, minor) || (minor == u32::MAX && kafka.numbers().0 == major);
        let found = if minor == u32::MAX { major.to_string() } else { format!("{major}.{minor}") };
        (!is_met).then(|| {
            format!("found Kafka {found}; the scenario has {kafka}, the nearest version that Trial models")
        })
    }

    /// Lists the feature levels that differ from those of a new cluster of the scenario's version.
    pub fn own_features(&self) -> SortedMap<String, i16> {
        let defaults = features(Behavior::default().with_kafka(self.kafka().unwrap_or_default()));
        let own = defaults.filter_map(|def| {
            let level = (*self.features.get(def.name)?).min(def.max);
            (level != def.default).then(|| (def.name.to_owned(), level))
        });
        own.collect()
    }

    /// Notes something that Trial had to make up.
    pub fn assume(&mut self, gap: Gap, what: String) {
        if !self.made_up.contains(&what) {
            self.notes.add(gap, format!("assumed {what}"));
            self.made_up.push(what);
        }
    }

    /// Makes up a cluster for a repository's clients that holds their topics, and survives what it is asked to.
    pub fn assume_nodes_for_clients(&mut self, options: &ImportOptions) {
        let failing = options.failing_brokers.unwrap_or(1).clamp(1, BROKERS_MAX / 2);
        let declared = self.clients.topics.iter().filter_map(|it| it.replicas.as_ref()?.number());
        let needed =
            declared.chain(self.topics.iter().filter_map(|it| it.replicas)).fold(2 * failing + 1, u32::max);
        let brokers = options.brokers.unwrap_or(needed.min(BROKERS_MAX));
        let replicas = brokers.min(2 * failing + 1);
        let in_sync = replicas / 2 + 1 - u32::from(replicas == 2);

        let mut config = vec![("default.replication.factor", replicas), ("min.insync.replicas", in_sync)];
        config.extend([("offsets.topic.replication.factor", replicas), ("offsets.topic.num.partitions", 3)]);
        config.extend([
            ("transaction.state.log.replication.factor", replicas),
            ("transaction.state.log.min.isr", in_sync),
        ]);
        config.extend([("transaction.state.log.num.partitions", 3), ("num.partitions", 3)]);
        let node = |index| Node {
            name: "the cluster".to_owned(),
            is_broker: true,
            is_controller: index < replicas,
            rack: Some(format!("zone-{}", index % replicas + 1)),
            config: config.iter().map(|(name, value)| ((*name).to_owned(), value.to_string())).collect(),
            id: None,
        };

        self.nodes = (0..brokers).map(node).collect();
        self.is_partial = false;
        self.is_assumed = true;
        let why = if options.clients_only { "" } else { ", since no file describes a cluster" };
        let brokers = counted(brokers.into(), "broker");
        self.assume(Gap::Harmless, format!("{brokers} with min.insync.replicas={in_sync}{why}"));
    }

    /// Makes up a cluster with the usual settings for production. `name` stands for it in the note.
    pub fn assume_nodes(&mut self, name: &str, brokers: u32) {
        let replicas = brokers.min(3);
        let in_sync = replicas.min(2);
        let config = [("default.replication.factor", replicas), ("min.insync.replicas", in_sync)];
        let config = Configs::from(config.map(|(name, value)| (name.to_owned(), value.to_string())));

        let node = |index| Node {
            name: name.to_owned(),
            is_broker: true,
            is_controller: index < 3,
            config: config.clone(),
            ..Node::default()
        };
        self.nodes = (0..brokers).map(node).collect();
        self.is_partial = false;
        self.is_assumed = true;
        self.assume(
            Gap::Harmless,
            format!(
                "that {name} has {}, {} and min.insync.replicas={in_sync}; to change that, import its Kafka \
             resource or server.properties too",
                counted(brokers.into(), "broker"),
                counted(replicas.into(), "replica")
            ),
        );
    }

    /// Puts controllers in the place of a ZooKeeper ensemble.
    pub fn replace_zookeeper(&mut self, servers: usize) {
        self.nodes.extend(vec![Node { is_controller: true, ..Node::default() }; servers]);
        self.set_release(KafkaVersion::V3_9.numbers());
        self.notes.harmless().push(format!(
            "replaced ZooKeeper with {}: Trial always runs KRaft, whose failover times differ",
            counted(servers as u64, "dedicated controller")
        ));
    }

    /// Warns that the nodes named by `owner` keep their data only as long as their pods.
    pub fn warn_of_ephemeral_storage(&mut self, owner: &str) {
        self.notes.harmless().push(format!("{owner}: the storage is ephemeral, so a pod that is replaced loses its data, but the scenario's disks \
             survive and your cluster may fare worse; to lose one, add the fault file_lost with file = \"*\""
        ));
    }

    /// Notes that `names` are missing from the scenario, if there are any.
    pub fn leave_out(&mut self, gap: Gap, why: &str, names: &[String]) {
        if !names.is_empty() {
            self.notes.add(gap, format!("left out ({why}): {}", first_few(names)));
        }
    }

    /// Notes that settings are missing from the scenario, if there are any.
    pub fn leave_out_settings(&mut self, gap: Gap, why: &str, names: &[String]) {
        if let Some(note) = settings_note(why, names) {
            self.notes.add(gap, note);
        }
    }

    /// Drops the user's clients. That is harmless if they are only a tool's files, and put no record at risk.
    pub fn drop_clients(&mut self, gap: Gap, why: &str) {
        let clients = std::mem::take(&mut self.clients);
        if !clients.is_empty() {
            let can_decide = clients.has_application || clients.all.iter().any(Client::has_risky_setting);
            self.notes.add(gap.only_if(can_decide), format!("left out {}: {why}", clients.in_words()));
        }
    }

    /// Picks one of the clusters that a source names.
    pub fn choose(&mut self, names: &[String], options: &ImportOptions) -> Result<usize, ImportError> {
        let Some(wanted) = &options.cluster else {
            let gap = Gap::Files.only_if(options.working_folder.is_some());
            self.leave_out(
                gap,
                "other clusters; choose one with --cluster",
                names.get(1..).unwrap_or_default(),
            );
            return Ok(0);
        };
        let unknown =
            || ImportError::new(format!("--cluster {wanted}"), format!("found only {}", first_few(names)));
        names.iter().position(|name| name == wanted).ok_or_else(unknown)
    }
}

/// Reads the major and minor number at the start of a version.
pub fn release(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next().flatten().unwrap_or(u32::MAX)))
}

pub(crate) fn number(config: &Configs, name: &str) -> Option<u32> {
    config.get(name)?.trim().parse().ok()
}

/// Returns a note on settings that are left out. It names them all, since any may be the one that matters.
pub(crate) fn settings_note(why: &str, names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("left out ({why}): {}", names.join(", ")))
}
