//! Starts a simulated cluster for a benchmark.

use trial_memory_budget::{OutOfMemory, TooLarge};
use trial_node::Span;
use trial_runner::{Member, cluster};
use trial_scenarios::machines::Fleet;
use trial_scenarios::write::{ClusterSpec, Draft, DraftSection, Entry};
use trial_scenarios::{Scenario, ScenarioError};
use trial_text::format::count;
use trial_world::{Credits, Hardware, Latency, MachineProfile, World, WorldConfig, WorldError};

use crate::load::{BenchTopic, Group, Load, Properties};
use crate::memory;
use crate::miniature::Miniature;
use crate::question::BenchQuestion;
use crate::session::{BenchSession, LoadPart, Timing};

/// A cluster that cannot be simulated.
#[derive(Debug, thiserror::Error)]
pub enum SimulatedError {
    /// The cluster description is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The load would not fit into the memory budget.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// The cluster alone reached the memory budget.
    #[error(transparent)]
    OutOfMemory(#[from] OutOfMemory),
    /// A node has a bug.
    #[error(transparent)]
    World(#[from] WorldError),
    /// Some partitions never got a leader.
    #[error(
        "the cluster did not form: not every partition has a leader; are there enough brokers for its replicas?"
    )]
    NotFormed,
    /// A classic group has too many members for the one record that holds them all.
    #[error(
        "a group of {} consumers cannot form: Kafka stores them in one record, which would exceed message.max.bytes; lower --topics or --consumers, which counts per topic, or raise --broker-config message.max.bytes", count(*.0)
    )]
    GroupTooLarge(u64),
}

/// The least that a member adds to its classic group's record: a UUID, two timeouts, a subscription and an assignment.
const MEMBER_BYTES_MIN: u64 = 80;
/// Kafka's default `message.max.bytes`.
const MESSAGE_BYTES_MAX: u64 = 1_048_588;

/// Simulated logs live in memory, so enforce retention right away rather than minutes later.
const EAGER_RETENTION: [(&str, &str); 2] =
    [("log.retention.check.interval.ms", "200"), ("log.segment.delete.delay.ms", "0")];

/// Uploads of tiered topics follow as closely, which also spreads them over a short measurement.
pub(crate) const EAGER_UPLOADS: (&str, &str) = ("remote.log.manager.task.interval.ms", "200");
pub(crate) const SHORT_SEGMENT_BYTES: u64 = 4 << 20;
/// The configs that ask for more than one replica of the internal topics.
const INTERNAL_REPLICAS: [&str; 3] = [
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
];

/// The one-way latency within a zone.
const LINK: Latency = Latency::LongTail { median: Span::from_micros(65) };

/// A follower that learns of a topic before its leader does backs off for a second. Load waits for that.
const SETTLE: Span = Span::from_millis(1_600);

/// A cluster to simulate.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of brokers and their configs.
    pub cluster: ClusterSpec,
    /// The number of zones, 1 to 9. Brokers and clients take turns in `zone-1` and up.
    pub zones: u32,
    /// The extra one-way latency between zones.
    pub zone_latency: Span,
    /// Each broker's machine.
    pub brokers: Hardware,
    /// Each client's machine.
    pub clients: Hardware,
    /// True if all connections cost what TLS costs.
    pub tls: bool,
    /// Carry values as sizes only, which is much faster. No stage may then change a codec.
    pub miniature: bool,
}

impl Setup {
    /// A cluster in one zone, without TLS.
    pub fn new(cluster: ClusterSpec, brokers: Hardware) -> Setup {
        let clients = Fleet::default_clients(brokers);
        let zone_latency = Fleet::ZONE_LATENCY;
        Setup { cluster, zones: 1, zone_latency, brokers, clients, tls: false, miniature: false }
    }

    /// A cluster in one zone, on the machines of `fleet`.
    pub fn on(cluster: ClusterSpec, fleet: &Fleet) -> Setup {
        let Fleet { brokers, clients, tls, zone_latency, .. } = *fleet;
        Setup { zone_latency, clients, tls, ..Setup::new(cluster, brokers) }
    }
}

/// The machines that a session's clients run on.
#[derive(Clone, Debug)]
pub(crate) struct Site {
    fleet: Fleet,
    zones: u32,
    /// True if consumers may read from a replica in their own zone.
    reads_nearby: bool,
    /// That of all loads together.
    miniature: Option<Miniature>,
    /// One for each load, or none.
    pub miniatures: Vec<Miniature>,
}

impl Site {
    /// Returns true if the machines have bursts, but a run must not rely on them.
    pub fn has_spent_credits(&self) -> bool {
        let is_spent = |of: Hardware| of.credits == Credits::Spent && of.network.has_credits();
        is_spent(self.fleet.brokers) || is_spent(self.fleet.clients)
    }

    /// Returns the cores of each broker.
    pub fn broker_cores(&self) -> u64 {
        self.fleet.brokers.cores.into()
    }

    /// Adapts the config of the producer with this number, and returns its machine.
    pub fn producer(&self, load: usize, number: u32, config: &mut Properties) -> MachineProfile {
        if let Some(miniature) = self.miniatures.get(load) {
            miniature.shrink_producer(config);
        }

        let mut zone = number % self.zones;
        if config.get("partitioner.rack.aware").is_some_and(|on| on == "true") {
            // A rack that names none of the zones here, such as a scenario's, is replaced.
            let given = config.get("client.rack");
            zone = (0..self.zones).find(|zone| given == Some(&rack(*zone))).unwrap_or(zone);
            config.insert("client.rack".to_owned(), rack(zone));
        }
        self.fleet.client(config, zone)
    }

    /// Adapts the config of the consumer with this number, and returns its machine.
    pub fn consumer(&self, load: usize, number: u32, config: &mut Properties) -> MachineProfile {
        if let Some(miniature) = self.miniatures.get(load) {
            miniature.shrink_consumer(config);
        }
        if self.reads_nearby {
            config.entry("client.rack".to_owned()).or_insert_with(|| rack(number % self.zones));
        }
        self.fleet.client(config, number % self.zones)
    }
}

/// Topic configs for records that live in memory and are read only once.
pub fn short_retention() -> Properties {
    [("retention.bytes", 16u64 << 20), ("segment.bytes", SHORT_SEGMENT_BYTES)]
        .map(|(name, bytes)| (name.to_owned(), bytes.to_string()))
        .into()
}

/// Starts the cluster and creates the topics of `loads`. Returns a session without clients.
///
/// # Errors
/// [`SimulatedError`].
pub fn form(
    setup: &Setup,
    loads: &[Load],
    timing: Timing,
    seed: u64,
) -> Result<BenchSession<World<Member>>, SimulatedError> {
    let site = site(setup, loads);
    let scenario = describe(setup.cluster.clone(), loads, &site)?;
    memory::idle(&scenario, loads).admit()?;

    let mut config = WorldConfig::new(seed);
    config.link.latency = LINK;
    let unformed = || trial_memory_budget::spent().map_or(SimulatedError::NotFormed, SimulatedError::from);
    let world = cluster::formed(&scenario, config)?.ok_or_else(unformed)?;
    let mut session =
        BenchSession::new(world, cluster::bootstrap(&scenario), loads.to_vec(), timing, LoadPart::Whole);
    session.wait(SETTLE)?;
    Ok(session.at(site))
}

/// Checks the configs of the cluster and of its topics, without starting it.
///
/// # Errors
/// [`ScenarioError`].
pub fn check_configs(setup: &Setup, loads: &[Load]) -> Result<(), ScenarioError> {
    describe(setup.cluster.clone(), loads, &site(setup, loads)).map(drop)
}

/// Checks that answering `question` can fit into the memory budget, and that the groups can form.
///
/// # Errors
/// [`SimulatedError`].
pub fn admit(
    setup: &Setup,
    loads: &[Load],
    question: &BenchQuestion,
    timing: Timing,
) -> Result<(), SimulatedError> {
    let site = site(setup, loads);
    let scenario = describe(setup.cluster.clone(), loads, &site)?;
    memory::admit(&scenario, loads, question, timing.measured, site.miniature.is_some())?;
    admit_groups(&setup.cluster, loads)
}

/// Refuses a group that is surely too large. A session would notice too, but only after minutes of joining.
fn admit_groups(cluster: &ClusterSpec, loads: &[Load]) -> Result<(), SimulatedError> {
    let given = cluster.config.get("message.max.bytes");
    let Ok(bytes_max) = given.map_or(Ok(MESSAGE_BYTES_MAX), |bytes| bytes.parse()) else { return Ok(()) };

    for load in loads {
        for group in load.groups.iter().filter(|group| group.id.is_some() && !group.has_consumer_protocol()) {
            let members = u64::from(group.consumers) * load.topics.len() as u64;
            if members * MEMBER_BYTES_MIN > bytes_max {
                return Err(SimulatedError::GroupTooLarge(members));
            }
        }
    }
    Ok(())
}

fn site(setup: &Setup, loads: &[Load]) -> Site {
    let Setup { brokers, clients, tls, zone_latency, .. } = *setup;
    let miniatures: Option<Vec<_>> = loads.iter().filter(|_| setup.miniature).map(Miniature::of).collect();
    let miniatures = miniatures.unwrap_or_default();
    let miniature = Miniature::of_all(&miniatures, loads);
    let stand_in = miniature.map(|miniature| miniature.stand_in(loads));
    Site {
        fleet: Fleet { name: String::new(), brokers, clients, tls, zone_latency, stand_in },
        zones: setup.zones.max(1),
        reads_nearby: setup.cluster.config.contains_key("replica.selector.class"),
        miniature,
        miniatures,
    }
}

fn describe(mut cluster: ClusterSpec, loads: &[Load], site: &Site) -> Result<Scenario, ScenarioError> {
    for (name, value) in EAGER_RETENTION.into_iter().chain([EAGER_UPLOADS]) {
        cluster.config.entry(name.to_owned()).or_insert_with(|| value.to_owned());
    }
    // With Kafka's default of three replicas, no group or transaction would find a coordinator.
    if cluster.nodes < 3 {
        for name in INTERNAL_REPLICAS {
            cluster.config.entry(name.to_owned()).or_insert_with(|| cluster.nodes.to_string());
        }
    }
    if let Some(miniature) = &site.miniature {
        miniature.shrink_broker(&mut cluster.config);
        if cluster.config.get("remote.log.storage.system.enable").is_some_and(|on| on == "true") {
            miniature.shrink_store(&mut cluster.object_store);
        }
    }

    let mut scenario =
        trial_runner::built_in::services().read_draft("the benchmark's cluster", &draft(&cluster, loads))?;
    scenario.machine.fleet = Some(site.fleet.clone());
    if site.zones > 1 {
        scenario.cluster.racks = (0..cluster.nodes).map(|broker| rack(broker % site.zones)).collect();
    }
    Ok(scenario)
}

/// Drafts the cluster and its topics. A session starts the clients itself, but the consumers are listed so that
/// their configs are checked against the brokers' limits.
fn draft(cluster: &ClusterSpec, loads: &[Load]) -> Draft {
    let mut draft = Draft::new("bench", "The load of a benchmark.", Span::from_secs(30));
    draft.sections.push(DraftSection::cluster(cluster));
    let store = Vec::from_iter(cluster.object_store.iter().map(|(key, text)| Entry::text(key, text)));
    draft.sections.extend((!store.is_empty()).then(|| DraftSection::single("object_store", store)));
    for load in loads {
        for BenchTopic { name, partitions, replication_factor, config } in &load.topics {
            draft.sections.push(DraftSection::topic(name, *partitions, *replication_factor, config));
            for Group { id, consumers, config, .. } in &load.groups {
                draft.sections.push(DraftSection::consumers(name, id.as_deref(), *consumers, config.clone()));
            }
        }
    }
    draft
}

fn rack(zone: u32) -> String {
    format!("zone-{}", zone + 1)
}
