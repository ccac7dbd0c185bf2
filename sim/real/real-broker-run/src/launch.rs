//! Starts the cluster of a scenario as real processes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_checkers::Insight;
use trial_faults::{Fault, Target};
use trial_metadata::StaticConfig;
use trial_metadata::config::MIN_SEGMENT_BYTES;
use trial_node::config::Value;
use trial_node::{KafkaVersion, Property, Span};
use trial_real_brokers::{
    Cluster, ClusterPlan, ClusterStatus, Kafka, Launcher, Placement, ProgramPlan, RealServers, ServerPlan,
    Trail,
};
use trial_run_record::{Reservation, ReservationKind};
use trial_runner::real::is_passed_on;
use trial_runner::{Gates, Layout, RealRun, hosts};
use trial_scenarios::{CheckerSelection, Scenario};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::Role;

use crate::failure::is_judged;
use crate::{Fitting, RealError, Unfit, fit, insight};

/// A server that is killed before this time has not joined a simulated cluster.
const BEFORE_JOINING: Span = Span::from_millis(500);
/// Kafka's `log.initial.task.delay.ms`.
const FIRST_CLEANUP_MS: u64 = 30_000;

/// Lets runs share a cluster, for as long as they pass and leave it as good as new.
#[derive(Default)]
pub struct Chain {
    cluster: Option<Arc<Mutex<Cluster>>>,
    /// The number of runs that the cluster of the last run had had before.
    pub earlier_runs: usize,
}

impl Chain {
    /// Counts the runs of the cluster that it keeps, if it keeps one.
    pub fn runs(&self) -> usize {
        self.cluster.as_ref().map_or(0, |_| self.earlier_runs + 1)
    }

    pub(crate) fn keep(&mut self, mut started: Started) {
        self.cluster = started.clusters.pop().filter(|_| started.clusters.is_empty());
    }

    fn cluster_for(
        &mut self,
        launcher: &Launcher,
        plan: ClusterPlan,
    ) -> Result<Arc<Mutex<Cluster>>, RealError> {
        let reused = self.cluster.take().filter(|it| it.lock().is_ok_and(|mut cluster| cluster.reuse(&plan)));
        self.earlier_runs = reused.as_ref().map_or(0, |_| self.earlier_runs + 1);
        reused.map_or_else(|| Ok(Arc::new(Mutex::new(Cluster::start(launcher.clone(), plan)?))), Ok)
    }
}

/// The clusters of a scenario at time zero.
pub struct Started {
    clusters: Vec<Arc<Mutex<Cluster>>>,
    /// The settings that it did not get.
    pub reservation: Option<Reservation>,
    /// The checkers that were switched off.
    pub not_judged: Vec<String>,
}

impl Started {
    /// Returns the option that puts a run on this cluster.
    pub fn for_run(&self, gates: Gates) -> RealRun {
        RealRun {
            servers: self.clusters.iter().map(|it| it.clone() as _).collect(),
            gates,
            repeats: self.status().is_seeded,
        }
    }

    /// The wall clock at time zero, in milliseconds since the Unix epoch.
    pub fn wall_start_ms(&self) -> i64 {
        locked(&self.clusters[0]).wall_start_ms()
    }

    /// Returns the facts about its processes so far.
    pub fn status(&self) -> ClusterStatus {
        let mut status = locked(&self.clusters[0]).status();
        self.clusters[1..].iter().for_each(|other| status.join(locked(other).status()));
        status
    }

    pub(crate) fn trail(&self, inputs: String, trace_hash: String) -> Result<Trail, RealError> {
        let mut trail = locked(&self.clusters[0]).trail(inputs, trace_hash)?;
        for other in &self.clusters[1..] {
            trail.join(locked(other).trail(String::new(), String::new())?);
        }
        Ok(trail)
    }
}

/// Starts the cluster for a try of `trial test`, whose faults wait for the application and need no rehearsal.
///
/// # Errors
/// [`RealError`].
pub fn start_for_application(
    launcher: &Launcher,
    scenario: &mut Scenario,
    seed: u64,
) -> Result<Started, RealError> {
    if scenario.nemesis.is_some() {
        return Err(Unfit(vec![
            "[nemesis] with an application: write its faults as [[fault]] tables".to_owned(),
        ])
        .into());
    }
    fit(
        scenario,
        Fitting { insight: insight(launcher.software.is_kafka(), launcher.has_real_clock), may_trim: false },
    )?;
    start(launcher, &mut Chain::default(), scenario, seed, &[])
}

/// Refuses a cluster whose processes would not fit into memory.
pub(crate) fn admit(scenario: &Scenario) -> Result<(), RealError> {
    let servers: u32 =
        scenario.each_cluster().map(|it| it.cluster.servers() + programs(it).len() as u32).sum();
    let subject = format!("a real cluster of {}", trial_text::format::counted(servers.into(), "server"));
    Ok(trial_memory_budget::admit(&subject, u64::from(servers) * Kafka::MEMORY, "use fewer nodes")?)
}

/// Starts the clusters, and changes the scenario to what a run on them needs.
pub(crate) fn start(
    launcher: &Launcher,
    chain: &mut Chain,
    scenario: &mut Scenario,
    seed: u64,
    layouts: &[Layout],
) -> Result<Started, RealError> {
    admit(scenario)?;
    if scenario.has_several_clusters() && launcher.upgrade.is_some() {
        return Err(Unfit(vec!["several [[cluster]] tables: an upgrade rolls only one".to_owned()]).into());
    }

    let mut parts = scenario.split();
    let mut withheld = SortedSet::new();
    let mut clusters = Vec::new();
    for (index, part) in parts.iter_mut().enumerate() {
        let plan = plan(launcher, part, layouts.get(index), &mut withheld)?;
        clusters.push(chain.cluster_for(launcher, ClusterPlan { index, seed, ..plan })?);
    }
    let reservation = (!withheld.is_empty()).then(|| {
        let names = Vec::from_iter(withheld).join(", ");
        ReservationKind::SettingIgnored.because(format!("the brokers did not get {names}"))
    });

    // A cluster may have fallen back on the real clock.
    let insight =
        insight(launcher.software.is_kafka(), clusters.iter().any(|it| !locked(it).status().is_seeded));
    let not_judged =
        Vec::from_iter(parts.iter_mut().map(|part| choose_checkers(part, insight))).swap_remove(0);
    *scenario = Scenario::reunited(parts);
    fit(scenario, Fitting { insight, may_trim: false })?;

    let latest = clusters.iter().map(|it| locked(it).wall_start_ms()).max().unwrap_or_default();
    clusters.iter().try_for_each(|it| locked(it).begin_at(latest))?;
    Ok(Started { clusters, reservation, not_judged })
}

/// Lists the programs that run in place of one cluster's services. [`fit`] refuses a service that has an error here.
pub(crate) fn programs(scenario: &Scenario) -> Vec<ProgramPlan> {
    let originals = scenario.services.iter().flat_map(|it| it.deployment.originals(scenario)).flatten();
    originals
        .map(|it| ProgramPlan {
            host: it.host,
            command: it.command,
            configs: it.configs,
            sources: it.sources,
            start: it.start,
        })
        .collect()
}

fn locked(cluster: &Mutex<Cluster>) -> MutexGuard<'_, Cluster> {
    cluster.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Describes one cluster. The configs that it does not get are added to `withheld`.
fn plan(
    launcher: &Launcher,
    scenario: &mut Scenario,
    layout: Option<&Layout>,
    withheld: &mut SortedSet<String>,
) -> Result<ClusterPlan, RealError> {
    let is_kafka = launcher.software.is_kafka();
    if is_kafka {
        allow_small_segments(scenario);
    }

    let (mut config, others): (SortedMap<_, _>, SortedMap<_, _>) =
        trial_scenarios::properties(&scenario.cluster.config)
            .into_iter()
            .partition(|(name, _)| is_kafka && is_passed_on(name));
    withheld.extend(others.into_keys());
    // A short interval is meant for a broker that has been up for a while.
    let interval = config.get("log.retention.check.interval.ms").and_then(|it| it.parse::<u64>().ok());
    config.extend(
        interval.map(|it| ("log.initial.task.delay.ms".to_owned(), it.min(FIRST_CLEANUP_MS).to_string())),
    );

    let mut features = hosts::features(scenario);
    // Kafka 3.9 has no such feature, and behaves as version 1 does.
    features.retain(|name, _| scenario.behavior().kafka() > KafkaVersion::V3_9 || name == "metadata.version");

    let own = trial_scenarios::plan::broker_properties(scenario);
    let static_config =
        StaticConfig::parse_for(scenario.behavior(), own.iter().map(|(name, value)| (&**name, &**value)))
            .map_err(|error| RealError::Setup(error.to_string()))?;

    let first_controller = layout.and_then(|it| it.controller);
    let mut placement = Placement::new();
    for (tp, replicas) in layout.iter().flat_map(|it| &it.placement) {
        placement.entry(tp.topic.clone()).or_default().push(replicas.clone());
    }

    Ok(ClusterPlan {
        servers: servers(scenario),
        config,
        static_config,
        features,
        first_controller,
        placement,
        programs: programs(scenario),
        endpoints: scenario.each_cluster().flat_map(hosts::endpoints_for_services).collect(),
        ..ClusterPlan::default()
    })
}

/// Switches off the checkers that need more insight, and returns their names.
fn choose_checkers(scenario: &mut Scenario, insight: Insight) -> Vec<String> {
    // Before 4.0, a broker that registers with a new controller is fenced for a moment, and keeps its roles (KAFKA-18106).
    let applies =
        |property| property != Property::FencedReplica || scenario.behavior().kafka() > KafkaVersion::V3_9;
    let (judged, not_judged): (Vec<_>, Vec<_>) = scenario
        .checked_properties()
        .into_iter()
        .partition(|property| is_judged(*property, insight) && applies(*property));
    scenario.expect.checkers = CheckerSelection::Named(judged.iter().map(ToString::to_string).collect());
    not_judged.iter().map(ToString::to_string).collect()
}

fn servers(scenario: &Scenario) -> Vec<ServerPlan> {
    let mut late = Vec::new();
    for entry in scenario.plan().entries.iter().filter(|it| it.at < BEFORE_JOINING && it.when.is_none()) {
        if let Fault::Kill(on) | Fault::PowerOff(on) = &entry.fault {
            let is_own = scenario.cluster_index(entry.cluster.as_deref())
                == scenario.cluster_index(scenario.cluster.name.as_deref());
            on.for_each(&mut |target| {
                late.extend((is_own || matches!(target, Target::Host(_))).then(|| target.clone()))
            });
        }
    }

    let mut servers = Vec::new();
    for (index, host) in (0..).zip(hosts::servers(scenario)) {
        let Role::Server(role) = host.role else { continue };
        let starts_late =
            late.contains(&Target::Host(host.name.clone())) || late.contains(&Target::Broker(index));
        servers.push(ServerPlan {
            host: host.name,
            role,
            rack: scenario.cluster.rack(index).cloned(),
            starts_late,
        });
    }

    let early_voters = servers.iter().filter(|it| it.role.is_voter && !it.starts_late).count();
    if early_voters <= scenario.cluster.voters().count() / 2 {
        servers.iter_mut().for_each(|server| server.starts_late = false);
    }
    servers
}

/// Since 4.1, Kafka takes a segment size below 1 MiB only under another name.
fn allow_small_segments(scenario: &mut Scenario) {
    if scenario.behavior().kafka() < KafkaVersion::V4_1 {
        return;
    }
    let take_small = |config: &mut SortedMap<String, Value>, name: &str| {
        let size = config.get(name)?.text().trim().parse::<u32>().ok()?;
        if size < MIN_SEGMENT_BYTES { config.remove(name) } else { None }
    };

    let default = take_small(&mut scenario.cluster.config, "log.segment.bytes");
    for topic in &mut scenario.topics {
        if let Some(size) = &default {
            topic.get_mut().config.entry("segment.bytes".to_owned()).or_insert(size.clone());
        }
    }
    let changes = scenario.admin.iter_mut().flat_map(|step| step.get_mut().topic_config.values_mut());
    for config in scenario.topics.iter_mut().map(|topic| &mut topic.get_mut().config).chain(changes) {
        let small = take_small(config, "segment.bytes");
        config.extend(small.map(|size| ("internal.segment.bytes".to_owned(), size)));
    }
}
