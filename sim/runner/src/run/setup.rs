//! Puts a scenario's hosts and observers on an engine.

use bytes::Bytes;
use trial_checkers::{Checkers, DeclaredLoad};
use trial_disk::Volumes;
use trial_explain::Recorder;
use trial_faults::{Fault, FaultPlan, Target};
use trial_impact::{Story, Traffic};
use trial_observer::{ClusterWatch, Member, RunObserver};
use trial_scenarios::corpus::{self, CorpusError};
use trial_scenarios::footprint::Footprint;
use trial_scenarios::{OUTSIDE, Scenario, log_dirs};
use trial_service_api::WatchOptions;
use trial_workloads::{Corpus, ValueSize};
use trial_world::{Abilities, ClusterId, Engine, HostTable, MachineProfile, Role, Wire, WorldConfig};

use super::{Run, RunError, RunOptions, regions};
use crate::hosts::{self, HostPlan};

impl<E: Engine<Member>> Run<E> {
    /// Sets up `scenario` on the engine returned by `make`, without starting it.
    ///
    /// # Errors
    /// [`RunError::Corpus`], [`RunError::Refused`], [`RunError::TooLarge`], [`RunError::NeedsOutside`].
    pub(crate) fn on(
        scenario: Scenario,
        options: RunOptions,
        make: impl FnOnce(WorldConfig) -> E,
    ) -> Result<Run<E>, RunError> {
        if scenario.nemesis.is_some() && options.outside.is_some() && scenario.app().is_none() {
            return Err(RunError::ServedNemesis);
        }
        let scenarios = scenario.varied(options.seed, E::abilities().models_costs).split();
        let config = world_config(&scenarios, &options);
        let wall_start_ms = config.wall_start_ms;
        let mut world = make(config);

        let plan = scenarios[0].plan();
        admit((&world, E::abilities()), &scenarios[0], &plan, &options)?;
        let watch = populate((&mut world, E::abilities()), scenarios, &options, wall_start_ms)?;
        Ok(Run {
            chosen: ClusterId(options.cluster as u32),
            events_max: options.events_max,
            rerun: options.rerun.clone(),
            gives_up_after_loss: options.gives_up_after_loss,
            ..Run::of(options.seed, plan, world, watch)
        })
    }

    /// Sets up a run in which only `clients` are Trial's, and the cluster is beyond the engine.
    pub fn of_clients(
        scenario: Scenario,
        config: &WorldConfig,
        plan: FaultPlan,
        mut world: E,
        clients: Vec<HostPlan>,
    ) -> Run<E> {
        let mut table = HostTable::default();
        for client in clients {
            table.add(client.row(ClusterId::FIRST));
            world.add_host(client.on(MachineProfile::default()));
        }

        let cluster =
            watch_cluster(ClusterId::FIRST, scenario, &table, config.wall_start_ms, &RunOptions::default());
        Run::of(config.seed, plan, world, RunObserver::new(table, vec![cluster]))
    }

    fn of(seed: u64, plan: FaultPlan, world: E, watch: RunObserver) -> Run<E> {
        Run {
            scenario: watch.first().scenario.clone(),
            seed,
            is_supervised: watch.clusters.iter().any(|it| it.supervision.is_some()),
            abilities: E::abilities(),
            world,
            watch,
            moments: plan.schedule().into(),
            begun: false,
            beyond_survive: None,
            events_max: None,
            rerun: None,
            gives_up_after_loss: false,
            shortened_settle: None,
            outside: Vec::new(),
            outside_conns: Default::default(),
            regions: Default::default(),
            links: Vec::new(),
            chosen: ClusterId::FIRST,
            planned: plan.entries.len(),
            manual: Default::default(),
            turns: Default::default(),
            interventions: Default::default(),
            rolls: Vec::new(),
            left_out: Vec::new(),
            asked_faults: None,
            aimed: Default::default(),
            drawing: None,
            plan,
            injected: FaultPlan::default(),
            spans: Vec::new(),
            active: Vec::new(),
            traffic: Traffic::default(),
            guest: None,
            real: None,
            demands_violations: true,
            stopped: None,
        }
    }
}

fn world_config(scenarios: &[Scenario], options: &RunOptions) -> WorldConfig {
    let network = &scenarios[0].network;

    let mut config = WorldConfig::new(options.seed);
    // Contracts and the probe read fields that the old versions in its requests would not carry as bytes.
    config.wire = if scenarios.iter().any(Scenario::has_probe) { Wire::Typed } else { options.wire };
    config.link = regions::profile(network.latency, network.jitter, network.bandwidth);
    config.regions = regions::map(&scenarios[0]);
    let of_servers = options.real.as_ref().map(|real| real.servers(ClusterId::FIRST).wall_start_ms());
    config.wall_start_ms = of_servers.or(options.outside).unwrap_or(config.wall_start_ms);
    config
}

/// Adds the hosts of all clusters to the engine, and returns their judges.
fn populate(
    (engine, abilities): (&mut dyn Engine<Member>, Abilities),
    scenarios: Vec<Scenario>,
    options: &RunOptions,
    wall_start_ms: i64,
) -> Result<RunObserver, RunError> {
    if let Some((first, last)) = options.events {
        engine.record_events(first, last);
    }

    let ids = (0..).map(ClusterId);
    let mut table = HostTable::default();
    for (cluster, scenario) in ids.clone().zip(&scenarios) {
        add_hosts((&mut *engine, abilities), &mut table, cluster, scenario, options)?;
    }

    let clusters =
        ids.zip(scenarios).map(|(id, scenario)| watch_cluster(id, scenario, &table, wall_start_ms, options));
    let mut clusters = Vec::from_iter(clusters);
    for watch in &mut clusters {
        add_optional_judges(watch, &table, options, wall_start_ms);
    }
    Ok(RunObserver::new(table, clusters))
}

/// Refuses a scenario that does not fit the memory budget, the engine or the options.
fn admit(
    (engine, abilities): (&dyn Engine<Member>, Abilities),
    scenario: &Scenario,
    plan: &FaultPlan,
    options: &RunOptions,
) -> Result<(), RunError> {
    // External clients may leave long before the scenario's load is over.
    match options.outside {
        None => Footprint::of(scenario, options.corpus.as_ref()).admit()?,
        Some(_) => Footprint::idle(scenario).admit()?,
    }

    if let Some(what) = refusal((engine, abilities), scenario, plan) {
        return Err(RunError::Refused { engine: abilities.name, what });
    }
    if options.outside.is_none() && scenario.app().is_some() {
        return Err(RunError::NeedsApp { scenario: scenario.name.clone() });
    }
    if options.outside.is_none() && plan.entries.iter().any(|entry| names(&entry.fault, OUTSIDE)) {
        return Err(RunError::NeedsOutside { scenario: scenario.name.clone() });
    }
    Ok(())
}

fn add_hosts(
    (engine, abilities): (&mut dyn Engine<Member>, Abilities),
    table: &mut HostTable,
    cluster: ClusterId,
    scenario: &Scenario,
    options: &RunOptions,
) -> Result<(), RunError> {
    let plans = with_values(options.corpus.as_ref(), |values| hosts::of(scenario, values))?;
    let profiles = crate::profiles::of(scenario, &plans);
    for (plan, profile) in plans.into_iter().zip(profiles) {
        trial_memory_budget::spent().map_or(Ok(()), Err)?;
        if engine.find(&plan.name).is_some() {
            let what = format!(
                "two hosts are called {}; give each cluster and service a name of its own",
                plan.name
            );
            return Err(RunError::Refused { engine: abilities.name, what });
        }

        let host = table.add(plan.row(cluster));
        engine.add_host(plan.on(profile));
        if let Some(bytes) = scenario.machine.disk_size
            && table[host].server().is_some_and(|server| server.is_broker)
        {
            let volumes = Volumes::new(bytes, log_dirs(&scenario.cluster.config));
            engine.core(host).disk.volumes = Some(Box::new(volumes));
        }

        let own_ttl = match table[host].role {
            Role::Workload(index) => scenario.workloads[index].get_ref().dns_ttl(),
            _ => None,
        };
        let resolver = &mut engine.core(host).resolver;
        resolver.ttl = own_ttl.or(scenario.network.dns_ttl);
        resolver.is_spared = table[host].role == Role::Operator;
    }
    Ok(())
}

/// Creates the judges that every run has. `wall_start_ms` is the run's wall clock at its start.
fn watch_cluster(
    id: ClusterId,
    scenario: Scenario,
    table: &HostTable,
    wall_start_ms: i64,
    options: &RunOptions,
) -> ClusterWatch {
    let mut checkers = Checkers::new(&scenario.selected_properties());
    checkers.describe(DeclaredLoad {
        wall_start_ms,
        has_services: !scenario.services.is_empty(),
        may_compact_later: scenario
            .admin_steps()
            .any(|it| !it.topic_config.is_empty() || !it.broker_config.is_empty()),
        ..hosts::load(&scenario)
    });
    if scenario.has_promise {
        checkers.follow_reads();
    }
    if scenario.can_have_share_groups() {
        checkers.follow_share_groups(crate::share_groups::has_dead_letter_queues(&scenario));
    }
    let mut deployments = scenario.services.iter().map(|service| &service.deployment);
    if deployments.any(|it| it.writes_for_outside_clients()) {
        // Mirrored records and dead letters carry the ids of their originals.
        checkers.admit_outside_clients(scenario.enabled_workloads().any(|it| it.producer().is_some()));
    }

    ClusterWatch::new(id, scenario, table, checkers, WatchOptions { all_rows: options.all_rows })
}

fn add_optional_judges(
    watch: &mut ClusterWatch,
    table: &HostTable,
    options: &RunOptions,
    wall_start_ms: i64,
) {
    watch.recorder = Recorder::new(options.detail, &watch.scenario, table, watch.id);
    watch.history = (options.history && watch.id.0 as usize == options.cluster).then(Vec::new);
    watch.coverage = options.coverage.then(Box::default);

    if let Some(settings) = &options.monitoring {
        watch.monitor = Some(settings.monitor(watch, table, wall_start_ms));
        watch.story = options.outside.map(|_| Story::default());
    }
}

/// Calls `make` with a source of record values, taken from `corpus` or else the built-in text.
pub fn with_values<T>(
    corpus: Option<&(String, Bytes)>,
    make: impl FnOnce(&mut dyn FnMut(ValueSize) -> Corpus) -> T,
) -> Result<T, CorpusError> {
    let mut wrong = None;
    let made = make(&mut |value_bytes| match corpus {
        None => corpus::generate_sized(value_bytes),
        Some((file, text)) => corpus::records(file, text, value_bytes.mean()).unwrap_or_else(|error| {
            wrong.get_or_insert(error);
            Corpus::new(vec![Bytes::new()])
        }),
    });
    wrong.map_or(Ok(made), Err)
}

/// Returns the reason the engine cannot run the scenario, if any.
fn refusal(
    (engine, abilities): (&dyn Engine<Member>, Abilities),
    scenario: &Scenario,
    plan: &FaultPlan,
) -> Option<String> {
    if !abilities.models_costs && !scenario.machine.is_free() {
        return Some("machine costs are not supported; remove [machine]".to_owned());
    }
    if !abilities.models_costs && scenario.network.bandwidth.is_some() {
        return Some("bandwidth limits are not supported; remove bandwidth from [network]".to_owned());
    }
    if !abilities.models_costs && !scenario.links.is_empty() {
        return Some(
            "links between regions are not supported; remove [[link]], or use the engine world".to_owned(),
        );
    }
    plan.entries.iter().find_map(|entry| {
        if entry.when.is_some() && !abilities.aims {
            return Some(format!(
                "{entry}: only the engine world can target a request; use it, or replace when with at"
            ));
        }
        let why = engine.refuses(&entry.fault.untargeted())?;
        Some(format!("fault at {}, {}: {why}", entry.at.in_words(), entry.fault.in_words()))
    })
}

/// Returns true if the fault targets `host` by name.
fn names(fault: &Fault, host: &str) -> bool {
    let mut found = false;
    fault.for_each_target(&mut |target| found |= matches!(target, Target::Host(name) if name == host));
    found
}
