//! Puts a scenario's hosts and observers on an engine.

use bytes::Bytes;
use trial_checkers::{Checkers, Load};
use trial_faults::{Fault, FaultPlan, Target};
use trial_node::{Span, Time};
use trial_scenarios::corpus::{self, CorpusError};
use trial_scenarios::{OUTSIDE, Scenario};
use trial_workloads::{Corpus, ValueSize};
use trial_world::{Engine, HostSpec, Latency, LinkProfile, WorldConfig};

use super::{Run, RunError, RunOptions};
use crate::figures::Figures;
use crate::footprint::Footprint;
use crate::hosts::{self, HostPlan};
use crate::live::Story;
use crate::member::Member;
use crate::observe::RunObserver;
use crate::prometheus::Monitor;
use crate::recorder::Recorder;
use crate::traffic::Traffic;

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
        if scenario.nemesis.is_some() && options.outside.is_some() {
            return Err(RunError::ServedNemesis);
        }
        let scenario = scenario.varied(options.seed, E::MODELS_COSTS);
        // External clients may leave long before the scenario's load is over.
        match options.outside {
            None => Footprint::of(&scenario, options.corpus.as_ref()).admit()?,
            Some(_) => Footprint::idle(&scenario).admit()?,
        }

        let mut config = WorldConfig::new(options.seed);
        config.wire = options.wire;
        config.link = link(&scenario);
        config.wall_start_ms = options.outside.unwrap_or(config.wall_start_ms);
        let wall_start_ms = config.wall_start_ms;
        let mut world = make(config);
        if let Some((first, last)) = options.events {
            world.record_events(first, last);
        }
        let plan = scenario.plan();
        if let Some(what) = refusal(&world, &scenario, &plan) {
            return Err(RunError::Refused { engine: E::NAME, what });
        }
        if options.outside.is_none() && plan.entries.iter().any(|entry| names(&entry.fault, OUTSIDE)) {
            return Err(RunError::NeedsOutside { scenario: scenario.name });
        }

        let mut hosts = hosts::brokers(&scenario);
        hosts.extend(with_values(options.corpus.as_ref(), |values| hosts::clients(&scenario, values))?);
        let names = hosts.iter().map(|h| h.name.clone()).collect();
        let recorder = Recorder::new(options.detail, &scenario, &hosts);
        let profiles = crate::profiles::of(&scenario, &hosts);
        for (HostPlan { name, config }, profile) in hosts.into_iter().zip(profiles) {
            trial_memory::spent().map_or(Ok(()), Err)?;
            let ports = config.ports();
            world.add_host(HostSpec { name, ports, profile, config });
        }
        let mut checkers = Checkers::new(&scenario.expect.checkers.properties());
        let load = Load { wall_start_ms, ..hosts::load(&scenario) };
        checkers.describe(load);
        let mut watch =
            RunObserver::new(checkers, names, scenario.cluster.servers(), Time::ZERO + scenario.warmup);
        watch.queries = crate::queries::audit(&scenario);
        watch.recorder = recorder;
        watch.coverage = options.coverage.then(Box::default);
        watch.query_figures.all_rows = options.all_rows;
        watch.history = options.history.then(Vec::new);
        if let Some(settings) = options.monitoring {
            watch.monitor = Some(Monitor::new(
                settings,
                &scenario,
                &watch.hosts[..watch.brokers as usize],
                wall_start_ms,
            ));
            watch.story = options.outside.map(|_| Story::default());
        }
        Ok(Run::of(scenario, options.seed, plan, world, watch))
    }

    /// Creates a run from an engine that already has its hosts.
    pub fn of(scenario: Scenario, seed: u64, plan: FaultPlan, world: E, mut watch: RunObserver) -> Run<E> {
        watch.figures = Figures::new(&scenario, &watch.hosts);
        Run {
            scenario,
            seed,
            world,
            watch,
            moments: plan.schedule().into(),
            begun: false,
            outside: None,
            planned: plan.entries.len(),
            plan,
            injected: FaultPlan::default(),
            spans: Vec::new(),
            active: Vec::new(),
            traffic: Traffic::default(),
            guest: None,
            demands_violations: true,
            stopped: None,
        }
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
fn refusal<E: Engine<Member>>(engine: &E, scenario: &Scenario, plan: &FaultPlan) -> Option<String> {
    if !E::MODELS_COSTS && !scenario.machine.is_free() {
        return Some("machine costs are not supported; remove [machine]".to_owned());
    }
    if !E::MODELS_COSTS && scenario.network.bandwidth.is_some() {
        return Some("bandwidth limits are not supported; remove bandwidth from [network]".to_owned());
    }
    plan.entries.iter().find_map(|entry| {
        let why = engine.refuses(&entry.fault)?;
        Some(format!("fault at {}, {}: {why}", entry.at, entry.fault))
    })
}

/// Returns true if the fault targets `host` by name.
fn names(fault: &Fault, host: &str) -> bool {
    let mut found = false;
    fault.for_each_target(&mut |target| found |= matches!(target, Target::Host(name) if name == host));
    found
}

fn link(scenario: &Scenario) -> LinkProfile {
    let network = &scenario.network;
    let latency = if network.jitter == Span::ZERO {
        Latency::Constant(network.latency)
    } else {
        Latency::Uniform { low: network.latency, high: network.latency + network.jitter }
    };
    LinkProfile { latency, bytes_per_s: network.bandwidth.unwrap_or(0) }
}
