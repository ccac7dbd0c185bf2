//! Runs a scenario's clients against a real cluster and applies the client-side checkers.
//!
//! ```text
//! Scenario -> Plan: prefixed names, exec and client faults, client-side checkers
//!    -> ClusterResources: creates topics; deletes topics and groups on drop
//!    -> GuestRun: a Run without brokers on Driver<Member, Remote>: load, faults, drain, audit, verdict
//! ```
//!
//! Architecture invariant: a run only modifies topics and groups that start with its prefix, and topics that
//! the user named explicitly.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "real clusters need the wall clock and threads; simulated runs never use this crate"
)]

mod admin_task;
mod clients;
mod guest_run;
mod injected;
mod needs;
mod plan;
mod readers;
mod resources;
mod shell;
mod space;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use bytes::Bytes;
use trial_net::engine::Driver;
use trial_node::{Endpoint, RunMark, Time};
use trial_remote::{ClusterAdmin, ClusterError, Pushback, Refusal, Remote, Security};
use trial_reports::GuestRecord;
use trial_scenarios::Scenario;
use trial_scenarios::corpus::CorpusError;
use trial_workloads::Namespace;
use trial_world::WorldConfig;

use trial_runner::Member;
use trial_runner::hosts;
use trial_runner::{Finished, Run, RunError, with_values};

use admin_task::Address;
use clients::ClientSettings;
use guest_run::GuestRun;
use injected::InjectedCommands;
use plan::Plan;
use resources::ClusterResources;

/// Options for a run against a real cluster.
#[derive(Clone, Debug)]
pub struct GuestOptions {
    /// The bootstrap servers. Must not be empty.
    pub bootstrap: Vec<Endpoint>,
    /// TLS and SASL settings.
    pub security: Security,
    /// Scenario topics that already exist on the cluster. They are used as is and not deleted.
    pub existing: BTreeSet<String>,
    /// A unique run id, used in resource names and in records.
    pub mark: RunMark,
    /// The current wall-clock time in milliseconds since the Unix epoch.
    pub wall_ms: i64,
    /// Seed for the clients' randomness.
    pub seed: u64,
    /// File name and text to take record values from. Defaults to the built-in text.
    pub corpus: Option<(String, Bytes)>,
    /// Keeps the client history if true.
    pub history: bool,
}

/// Receives progress updates and reports user interrupts.
pub trait GuestProgress {
    /// Sets the status message.
    fn say(&mut self, what: &str);

    /// Reports the current time and the earliest planned end.
    fn progress(&mut self, now: Time, planned: Time);

    /// The number of interrupts so far. One ends the run early with a verdict; two abort it.
    fn interrupts(&self) -> u32;
}

/// An error that prevented a verdict.
#[derive(Debug, thiserror::Error)]
pub enum GuestError {
    /// The cluster cannot be used.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The cluster does not allow what the clients do.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The corpus is unusable.
    #[error(transparent)]
    Corpus(#[from] CorpusError),
    /// The scenario does not fit the cluster.
    #[error("{0}")]
    Unfit(String),
    /// Socket setup failed.
    #[error("cannot set up sockets: {0}")]
    Io(#[from] io::Error),
    /// The clients could not continue.
    #[error(transparent)]
    Run(#[from] RunError),
    /// The user aborted the run.
    #[error("interrupted before the run could be checked")]
    Interrupted,
    /// The run failed, and so did its cleanup.
    #[error("{error}\nleft behind on the cluster: {}", left.join("; "))]
    LeftBehind {
        /// The original error.
        error: Box<GuestError>,
        /// The resources that could not be deleted, with reasons.
        left: Vec<String>,
    },
}

/// Runs a scenario's clients against a real cluster and applies the client-side checkers. `exec` faults are
/// run verbatim in a shell. The caller fills in the record's `wall_ns` and `commit`.
///
/// # Errors
/// See [`GuestError`]. An invariant violation is not an error.
pub fn run_on_cluster(
    scenario: Scenario,
    options: GuestOptions,
    listener: &mut dyn GuestProgress,
) -> Result<Finished, GuestError> {
    let mut admin = ClusterAdmin::connect(&options.bootstrap, &options.security)?;
    let look = admin.info().clone();
    let bootstrap = options.bootstrap.iter().map(written).collect::<Vec<_>>().join(",");
    listener.say(&format!("{} at {bootstrap}", look.software));
    let namespace = Namespace { prefix: prefix(options.mark), existing: options.existing.clone() };
    let mut plan = Plan::new(scenario, &namespace, &look).map_err(GuestError::Unfit)?;
    let needs = needs::of(&plan.scenario);

    for topic in &namespace.existing {
        check_retention(&mut admin, &plan, topic)?;
    }
    // Without permission to describe log directories, skip the disk space check.
    let dirs = admin.log_dirs().unwrap_or_default();
    if let Some(lacks) = space::lacking(space::planned(&plan.scenario), &look, &dirs) {
        return Err(GuestError::Unfit(lacks));
    }
    admin.check_services(&needs)?;

    let common = ClientSettings {
        bootstrap: options.bootstrap.clone(),
        login: options.security.client_configs(),
        mark: options.mark,
        prefix: namespace.prefix.clone(),
    };
    let load = with_values(options.corpus.as_ref(), |values| common.load(&plan.scenario, values))?;
    let load = load.map_err(|misfit| GuestError::Unfit(misfit.what))?;

    // Add the discovered brokers in case the bootstrap servers go down.
    let mut known = options.bootstrap.clone();
    known.extend(look.brokers.iter().map(|broker| broker.endpoint.clone()));
    let address = Address { bootstrap: known, security: options.security.clone() };
    let audit_group = namespace.id("audit");
    let mut groups: Vec<String> = plan.groups.iter().map(|(group, _)| group.clone()).collect();
    groups.extend((!namespace.existing.is_empty()).then(|| audit_group.clone()));
    let mut resources = ClusterResources::new(address.clone());

    let outcome = (|| {
        listener.say("creating topics");
        let notes = resources.create(&mut admin, &mut plan.topics, groups)?;
        if !notes.is_empty() {
            plan.adopt_topics(notes);
            plan.topics.iter().try_for_each(|topic| check_retention(&mut admin, &plan, &topic.name))?;
        }
        admin.check_topics(&needs)?;
        begin_at_the_end(&mut admin, &plan, &namespace, &audit_group)?;
        let guest = GuestRecord {
            bootstrap: bootstrap.clone(),
            cluster_id: look.cluster_id.clone(),
            software: look.software.to_string(),
            brokers: look.brokers.len() as u32,
            prefix: namespace.prefix.clone(),
            not_judged: plan.not_judged.clone(),
            skipped: plan.skipped.clone(),
            left_behind: Vec::new(),
        };
        let is_existing = |topic: &str| namespace.existing.contains(topic).then(|| audit_group.clone());
        let environment =
            vec![("TRIAL_BOOTSTRAP", bootstrap.clone()), ("TRIAL_PREFIX", namespace.prefix.clone())];
        let guest_run = GuestRun {
            auditor: common.auditor(&plan.scenario, is_existing),
            groups: plan.groups.iter().map(|(group, _)| group.clone()).collect(),
            run: clients_run(&plan, &options, load, guest)?,
            commands: InjectedCommands::new(environment),
            address,
            listener: &mut *listener,
            broken_off: false,
            failed_commands: Vec::new(),
            connection_errors: BTreeMap::new(),
            throttled: None,
            unfinished: None,
        };
        guest_run.execute()
    })();
    listener.say("deleting topics and groups");
    let left = resources.leave();
    match outcome {
        Ok(mut finished) => {
            if let Some(guest) = &mut finished.record.guest {
                guest.left_behind = left;
            }
            Ok(finished)
        }
        Err(error) if left.is_empty() => Err(error),
        Err(error) => Err(GuestError::LeftBehind { error: Box::new(error), left }),
    }
}

/// Refuses a topic that may drop records before they are checked.
fn check_retention(admin: &mut ClusterAdmin, plan: &Plan, topic: &str) -> Result<(), GuestError> {
    let run = plan.scenario.duration + plan.scenario.settle().times(2);
    // Without permission to read the configs, trust the topic.
    let configs = admin.topic_configs(topic).unwrap_or_default();
    plan::retention_risk(topic, &configs, run).map_or(Ok(()), |risk| Err(GuestError::Unfit(risk)))
}

/// Commits the end offsets of existing topics, so the run's groups skip older records.
fn begin_at_the_end(
    admin: &mut ClusterAdmin,
    plan: &Plan,
    namespace: &Namespace,
    audit_group: &str,
) -> Result<(), ClusterError> {
    for topic in &namespace.existing {
        let ends = admin.end_offsets(std::slice::from_ref(topic))?;
        let readers = plan.groups.iter().filter(|(_, of)| of == topic).map(|(group, _)| group.as_str());
        for group in readers.chain([audit_group]) {
            admin.commit_offsets(group, &ends)?;
        }
    }
    Ok(())
}

/// Builds the run and its clients without starting them.
fn clients_run(
    plan: &Plan,
    options: &GuestOptions,
    load: Vec<hosts::HostPlan>,
    guest: GuestRecord,
) -> Result<guest_run::ClientRun, GuestError> {
    let mut config = WorldConfig::new(options.seed);
    config.wall_start_ms = options.wall_ms;
    let world: Driver<Member, Remote> = Driver::new(&config, Remote::new(&options.security)?);

    let mut run = Run::of_clients(plan.scenario.clone(), &config, plan.faults.clone(), world, load);
    run.watch.pushback = Some(Pushback::default());
    run.watch.first_mut().history = options.history.then(Vec::new);
    run.guest = Some(guest);
    run.demands_violations = plan.demands_harm;
    Ok(run)
}

fn written(at: &Endpoint) -> String {
    let host = at.host.as_str();
    if host.contains(':') { format!("[{host}]:{}", at.port) } else { format!("{host}:{}", at.port) }
}

/// Returns the prefix for a run's topics, groups and transactional ids.
pub fn prefix(mark: RunMark) -> String {
    const DIGITS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
    let digits = (0..8).map(|place| char::from(DIGITS[(mark.0 >> (place * 5)) as usize % 32]));
    format!("trial-{}-", digits.collect::<String>())
}
