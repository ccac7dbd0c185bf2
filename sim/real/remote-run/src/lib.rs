//! Runs a scenario's clients against a real cluster and applies the client-side checkers.
//!
//! ```text
//! Scenario -> GuestPlan: prefixed names, exec and client faults, client-side checkers
//!    -> RemoteCluster: creates the topics, and deletes topics and groups afterwards
//!    -> GuestRun: a Run without brokers on Driver<Member, Remote>: load, faults, drain, audit, verdict
//! ```
//!
//! Architecture invariant: a run only modifies topics, groups and subjects that start with its prefix, and topics
//! that the user named explicitly, with their subjects.
//!
//! The topics are created with `cleanup.policy=delete` and unlimited retention, because a deleted record
//! would count as lost. Topic defaults in `cluster.config`, such as `min.insync.replicas`, become topic
//! configs.
//!
//! Some refusals show only when a client meets them. The first ends the run with exit code 2, unless an
//! `exec` fault has struck or `expect.failed_min` names the error. Acknowledged records are still audited.
//!
//! If the scenario has skipped parts or client faults, but no `exec` fault, expected failures such as
//! `lost_min` are dropped. A healthy cluster need not show them.
//!
//! On Ctrl-C, a run heals its faults, checks the records so far, and cleans up. It reports what it could not delete. As
//! with any client, a new cluster creates its internal topics, and Kafka keeps a transactional ID until it expires.
//! `--seeds` and `--every-variant` are refused, since such a run cannot be repeated exactly.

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
mod shell;
mod space;

use std::time::Duration;

use bytes::Bytes;
use trial_node::{RunMark, Time};
use trial_registry_client::subject_of;
use trial_remote_cluster::{ClusterAdmin, ClusterError, Pushback, Refusal, RemoteCluster, prefix};
use trial_reports::GuestRecord;
use trial_scenarios::Scenario;
use trial_scenarios::corpus::CorpusError;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::Namespace;

use trial_runner::hosts;
use trial_runner::{Finished, Run, RunError, with_values};

use clients::ClientSettings;
use guest_run::GuestRun;
use injected::InjectedCommands;
use plan::GuestPlan;

/// The time for which the clean-up is retried. The cluster may still be recovering from a fault.
const CLEANUP_PATIENCE: Duration = Duration::from_secs(60);

/// Options for a run against a real cluster.
#[derive(Clone, Debug)]
pub struct GuestOptions {
    /// Scenario topics that already exist on the cluster. They are used as is and not deleted.
    pub existing: SortedSet<String>,
    /// A unique run id, used in resource names and in records.
    pub mark: RunMark,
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

    /// Receives a function to call, from any thread, if the process has to exit before the run has ended. It starts
    /// the `heal` commands of the active faults, and blocks the run for good so that it injects no more.
    fn on_sudden_exit(&mut self, heal: Box<dyn FnOnce() + Send>);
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
    /// The clients could not continue.
    #[error(transparent)]
    Run(#[from] RunError),
    /// The user aborted the run.
    #[error("interrupted before the run could be checked")]
    Interrupted,
    /// The run failed, and so did its cleanup.
    #[error("{error}\nleft behind on the cluster: {}", left.join("\n  "))]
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
    cluster: &mut RemoteCluster,
    options: &GuestOptions,
    listener: &mut dyn GuestProgress,
) -> Result<Finished, GuestError> {
    let outcome = set_up(scenario, cluster, options, listener).and_then(GuestRun::execute);

    listener.say("deleting topics and groups");
    let left: Vec<String> = cluster.clean_up(CLEANUP_PATIENCE).iter().map(ToString::to_string).collect();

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

/// Checks that the scenario fits the cluster, creates its topics and builds its clients.
fn set_up<'a>(
    scenario: Scenario,
    cluster: &mut RemoteCluster,
    options: &GuestOptions,
    listener: &'a mut dyn GuestProgress,
) -> Result<GuestRun<'a>, GuestError> {
    let bootstrap = cluster.address().servers();
    listener.say(&format!("{} at {bootstrap}", cluster.info().software));
    let namespace = Namespace { prefix: prefix(options.mark), existing: options.existing.clone() };
    let mut plan = GuestPlan::new(scenario, &namespace, cluster.info()).map_err(GuestError::Unfit)?;
    if plan.level.is_some() && cluster.address().registry.is_none() {
        let what = "the scenario has a [registry]; name the cluster's own with --registry URL, or with \
                    schema.registry.url in --command-config";
        return Err(GuestError::Unfit(what.to_owned()));
    }

    let needs = needs::of(&plan.scenario);
    for topic in &namespace.existing {
        check_retention(cluster.admin(), &plan, topic)?;
    }
    check_disk_space(cluster, &plan)?;
    cluster.admin().check_services(&needs)?;

    let common = ClientSettings {
        kafka: plan.scenario.behavior().kafka(),
        bootstrap: cluster.address().bootstrap.clone(),
        registry: cluster.address().registry_ports(),
        login: cluster.address().security.client_configs(),
        mark: options.mark,
        prefix: namespace.prefix.clone(),
    };
    let load = with_values(options.corpus.as_ref(), |values| common.load(&plan.scenario, values))?;
    let load = load.map_err(|misfit| GuestError::Unfit(misfit.what))?;

    listener.say("creating topics");
    create_topics(cluster, &mut plan)?;
    prepare_subjects(cluster, &plan, &namespace)?;
    let audit_group = namespace.id("audit");
    let groups: Vec<String> = plan.groups.iter().map(|reader| reader.group.clone()).collect();
    cluster.add_temporary_groups(groups.clone());
    cluster.add_temporary_groups((!namespace.existing.is_empty()).then(|| audit_group.clone()));
    cluster.admin().check_topics(&needs)?;
    begin_at_the_end(cluster.admin(), &plan, &namespace, &audit_group)?;

    let environment = vec![("TRIAL_BOOTSTRAP", bootstrap), ("TRIAL_PREFIX", namespace.prefix.clone())];
    let commands = InjectedCommands::new(environment);
    listener.on_sudden_exit(commands.last_resort());

    let is_existing = |topic: &str| namespace.existing.contains(topic).then(|| audit_group.clone());
    Ok(GuestRun {
        auditor: common.auditor(&plan.scenario, is_existing),
        groups,
        run: clients_run(&plan, cluster, options, load)?,
        commands,
        address: cluster.known_address().clone(),
        listener,
        broken_off: false,
        failed_commands: Vec::new(),
        connection_errors: SortedMap::new(),
        throttled: None,
        has_acknowledged: false,
        refusal: None,
        unfinished: None,
    })
}

/// Refuses a run that could fill a broker's disk.
fn check_disk_space(cluster: &mut RemoteCluster, plan: &GuestPlan) -> Result<(), GuestError> {
    let Some(fullest) = cluster.free_space().fullest() else { return Ok(()) };
    let lacks = space::lacking(space::planned(&plan.scenario), cluster.brokers(), fullest);
    lacks.map_or(Ok(()), |lacks| Err(GuestError::Unfit(lacks)))
}

/// Creates the plan's topics, and makes it describe them as the cluster has allowed them.
fn create_topics(cluster: &mut RemoteCluster, plan: &mut GuestPlan) -> Result<(), GuestError> {
    let notes = cluster.create_temporary_topics(&mut plan.topics)?;
    if notes.is_empty() {
        return Ok(());
    }

    plan.adopt_topics(notes);
    plan.topics.iter().try_for_each(|topic| check_retention(cluster.admin(), plan, &topic.name))
}

/// Gives the subjects of the run's own topics the scenario's level of compatibility.
fn prepare_subjects(
    cluster: &mut RemoteCluster,
    plan: &GuestPlan,
    namespace: &Namespace,
) -> Result<(), ClusterError> {
    cluster.add_temporary_subjects(namespace.prefix.clone());
    let Some((registry, level)) = cluster.address().registry.as_ref().zip(plan.level) else { return Ok(()) };

    let mut subjects =
        plan.topics.iter().flat_map(|topic| [true, false].map(|is_key| subject_of(&topic.name, is_key)));
    subjects.try_for_each(|subject| registry.set_compatibility(&subject, level))
}

/// Refuses a topic that may drop records before they are checked.
fn check_retention(admin: &mut ClusterAdmin, plan: &GuestPlan, topic: &str) -> Result<(), GuestError> {
    let run = plan.scenario.duration + plan.scenario.settle().times(2);
    // Without permission to read the configs, trust the topic.
    let configs = admin.topic_configs(topic).unwrap_or_default();
    plan::retention_risk(topic, &configs, run).map_or(Ok(()), |risk| Err(GuestError::Unfit(risk)))
}

/// Commits the end offsets of existing topics, so the run's groups skip older records.
fn begin_at_the_end(
    admin: &mut ClusterAdmin,
    plan: &GuestPlan,
    namespace: &Namespace,
    audit_group: &str,
) -> Result<(), ClusterError> {
    for topic in &namespace.existing {
        let ends = admin.end_offsets(std::slice::from_ref(topic))?;
        let readers =
            plan.groups.iter().filter(|reader| reader.topic == *topic).map(|reader| reader.group.as_str());
        for group in readers.chain([audit_group]) {
            admin.commit_offsets(group, &ends)?;
        }
    }
    Ok(())
}

/// Builds the run and its clients without starting them.
fn clients_run(
    plan: &GuestPlan,
    cluster: &RemoteCluster,
    options: &GuestOptions,
    load: Vec<hosts::HostPlan>,
) -> Result<guest_run::ClientRun, GuestError> {
    let (world, config) = cluster.address().engine(options.seed)?;
    let mut run = Run::of_clients(plan.scenario.clone(), &config, plan.faults.clone(), world, load);
    run.watch.pushback = Some(Pushback::default());
    run.watch.first_mut().history = options.history.then(Vec::new);

    run.guest = Some(GuestRecord {
        bootstrap: cluster.address().servers(),
        cluster_id: cluster.info().cluster_id.clone(),
        software: cluster.info().software.to_string(),
        brokers: cluster.brokers(),
        prefix: prefix(options.mark),
        not_judged: plan.not_judged.clone(),
        skipped: plan.skipped.all.clone(),
        left_behind: Vec::new(),
    });
    run.left_out.clone_from(&plan.skipped.reservations);
    run.demands_violations = plan.demands_harm;
    Ok(run)
}
