//! Runs a scenario: setup, load, faults, drain, audit and verdict.
//!
//! The logic is in `AnyRun`, so it is compiled once, whatever the engine. A `Run<E>` dereferences to it.

mod absent_clients;
mod aimed;
mod audit;
mod branch;
mod destruction;
mod effects;
mod ending;
mod faults;
mod intervention;
mod loss;
mod outcomes;
mod recovery;
mod regions;
mod rerun;
mod roll;
mod samples;
mod setup;
mod supervisor;

use std::any::Any;
use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use bytes::Bytes;
use trial_explain::{Detail, RerunNeeds};
use trial_faults::{FaultPlan, Hosts, Moment, ResolvedFault};
use trial_impact::Traffic;
use trial_impact::coverage::Reached;
use trial_memory_budget::{OutOfMemory, TooLarge};
use trial_node::{ClientEvent, ConnId, Span, Time};
use trial_observer::{Member, Monitor, RunObserver};
use trial_run_record::{FaultSpan, GuestRecord, LinkTraffic, Reservation, RunRecord};
use trial_scenarios::Scenario;
use trial_scenarios::corpus::CorpusError;
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_world::{Abilities, ClusterId, Engine, HostId, RunEnd, Wire, World, WorldError};

use crate::hosts;
use crate::monitoring::MonitorSettings;
use crate::nemesis::Drawing;
use crate::real::RealRun;

pub use branch::{RunCopies, SharedStart};
pub use recovery::unfinished_at;
pub use setup::with_values;

/// Run settings that are not part of the scenario.
#[derive(Clone, Debug, Default)]
pub struct RunOptions {
    /// Seed for all randomness in the run.
    pub seed: u64,
    /// The format of messages between nodes.
    pub wire: Wire,
    /// Tracks the protocol states that the run reaches if true.
    pub coverage: bool,
    /// File name and text to take record values from. Defaults to the built-in text.
    pub corpus: Option<(String, Bytes)>,
    /// The inclusive range of events to record in full.
    pub events: Option<(u64, u64)>,
    /// The number of events after which the run is given up.
    pub events_max: Option<u64>,
    /// Set for a repetition in a proof, which may end early and leave judges out.
    pub rerun: Option<RerunNeeds>,
    /// True to shorten `settle` once a cause that the scenario allows has lost committed records. Such a cluster
    /// often never recovers. It applies only while allowed causes explain everything that is pending.
    pub gives_up_after_loss: bool,
    /// Enables metrics and alerts.
    pub monitoring: Option<Arc<dyn MonitorSettings>>,
    /// Keeps the client history if true.
    pub history: bool,
    /// Keeps every row of the services' results in the record, and not just the first few.
    pub all_rows: bool,
    /// The amount that the run records about itself.
    pub detail: Detail,
    /// The position of the cluster whose recording and history are kept.
    pub cluster: usize,
    /// Enables external clients. The value is the wall-clock start time in milliseconds since the Unix epoch,
    /// so the cluster's clock agrees with theirs.
    pub outside: Option<i64>,
    /// The real processes that take the place of the servers. Their clock overrides that of `outside`.
    pub real: Option<RealRun>,
}

/// A completed run.
#[derive(Debug, Default)]
pub struct Finished {
    /// The results.
    pub record: RunRecord,
    /// The protocol states that the run reached. Empty unless requested.
    pub reached: Reached,
    /// The `settle` with which the scenario gives this run, if [`RunOptions::gives_up_after_loss`] has shortened it.
    pub shortened_settle: Option<Span>,
    /// The metrics, with [`RunOptions::monitoring`]. `Samples::of_run` in `trial-monitoring` unpacks them.
    pub samples: Option<Box<dyn Any + Send>>,
    /// The requested events, one per line.
    pub recorded: Vec<String>,
    /// The recording, with [`Detail::Full`], unless the run was stopped.
    pub recording: Option<trial_explain::Recording>,
    /// The client history, including the audit. Empty unless requested, and if the run was stopped.
    pub history: Vec<(Time, ClientEvent)>,
    /// The consumers with `isolation.level=read_uncommitted`, by number.
    pub read_uncommitted: SortedSet<u32>,
}

/// An error that prevented a run from completing.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The alert rules could not be evaluated.
    #[error(transparent)]
    Alerts(Box<dyn std::error::Error + Send + Sync>),
    /// The corpus is unusable.
    #[error(transparent)]
    Corpus(#[from] CorpusError),
    /// The run would not fit into the memory budget.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// The run reached the memory budget.
    #[error(transparent)]
    OutOfMemory(#[from] OutOfMemory),
    /// The run went beyond [`RunOptions::events_max`].
    #[error("the run took more than {0} events")]
    TooLong(u64),
    /// A repetition has decided its question. [`Run::finish`] returns this part of a record as its result.
    #[error("the run has decided its question")]
    Decided(Box<RunRecord>),
    /// The engine does not support the scenario.
    #[error("engine {engine}: {what}")]
    Refused {
        /// The engine's name.
        engine: &'static str,
        /// The unsupported feature.
        what: String,
    },
    /// A node broke the simulator's rules.
    #[error("seed {seed}: {error}")]
    World {
        /// The seed.
        seed: u64,
        /// The underlying error.
        error: WorldError,
    },
    /// The real servers cannot go on.
    #[error("{0}")]
    Servers(trial_world::servers::ServerError),
    /// The scenario only works with `trial serve`.
    #[error(
        "scenario {scenario} has a fault on \"outside\", the external clients' host; run it with `trial serve`"
    )]
    NeedsOutside {
        /// The scenario's name.
        scenario: String,
    },
    /// The scenario would start a process, which needs the user's consent.
    #[error(
        "scenario {scenario} has an [[app]], which starts a program on this machine; read its commands, then use \
         `trial test`, or `trial run` or `trial campaign` with --allow-apps"
    )]
    NeedsApp {
        /// The scenario's name.
        scenario: String,
    },
    /// A served scenario has a nemesis, but no application.
    #[error(
        "[nemesis] only works with `trial run`; serve the scenario.toml from such a run's report instead"
    )]
    ServedNemesis,
    /// The fault plan does not fit the cluster.
    #[error("fault at {}: {what}", .at.in_words())]
    Fault {
        /// The time of the fault.
        at: Time,
        /// The problem.
        what: String,
    },
    /// The checkers could not read a log.
    #[error("seed {seed}: reading a log for the checkers: {error}")]
    Disk {
        /// The seed.
        seed: u64,
        /// The underlying error.
        error: trial_node::DiskError,
    },
}

/// Simulated time between progress updates.
const PROGRESS_STEP: Span = Span::from_secs(1);

/// A scenario run in progress. Most of its methods are those of [`AnyRun`], to which it dereferences.
pub struct Run<E: ?Sized = World<Member>> {
    /// The scenario, which describes the first cluster and the network. The judges have their own copy, so edit
    /// a scenario before a run is made of it.
    pub scenario: Scenario,
    pub(crate) seed: u64,
    pub(crate) abilities: Abilities,
    /// The observers.
    pub watch: RunObserver,
    /// The faults to inject.
    pub plan: FaultPlan,
    /// The region of each host that has one.
    regions: SortedMap<HostId, usize>,
    /// The traffic between regions, once the run has drained.
    pub(crate) links: Vec<LinkTraffic>,
    /// See [`RunOptions::cluster`].
    chosen: ClusterId,
    /// The number of plan entries from the scenario. Later entries were drawn, or injected by hand.
    pub(crate) planned: usize,
    /// The plan entries that were injected by hand.
    pub(crate) manual: SortedSet<usize>,
    /// The plan entries whose triggers have been armed.
    pub(crate) aimed: SortedMap<usize, aimed::Aimed>,
    /// The nemesis, until it has done its work.
    pub(crate) drawing: Option<Box<Drawing>>,
    /// The faults injected so far.
    pub injected: FaultPlan<Hosts>,
    /// The time that each of them lasted.
    pub spans: Vec<FaultSpan>,
    /// The origin and the effect of the spans that come from the plan, by their indexes in `spans`.
    turns: SortedMap<usize, effects::Turn>,
    /// The stops by rolls and probes, by their indexes in `spans`.
    interventions: SortedMap<usize, trial_faults::FaultEntry<Hosts>>,
    rolls: Vec<roll::Roll>,
    /// The hosts of external clients, if enabled: the shared one, then those of the application.
    pub(crate) outside: Vec<HostId>,
    /// The cluster of each of their open connections, unless it is the first.
    pub(crate) outside_conns: SortedMap<ConnId, ClusterId>,
    /// Upcoming injections and heals, in order.
    pub moments: VecDeque<Moment>,
    begun: bool,
    /// True if any cluster has a supervisor.
    is_supervised: bool,
    /// See [`RunRecord::beyond_survive_ns`].
    pub(crate) beyond_survive: Option<Time>,
    events_max: Option<u64>,
    pub(crate) rerun: Option<RerunNeeds>,
    gives_up_after_loss: bool,
    shortened_settle: Option<Span>,
    /// The faults that are not yet healed.
    pub active: Vec<Active>,
    /// Traffic from external clients.
    pub traffic: Traffic,
    /// Set when running against a real cluster, in which case no host is a broker.
    pub guest: Option<GuestRecord>,
    /// Set if the servers are real processes.
    pub(crate) real: Option<RealRun>,
    /// The parts of the scenario that were left out for a real cluster, as far as they can change the verdict.
    pub left_out: Vec<Reservation>,
    /// The number of the plan's entries that somebody asked for, if a nemesis drew the rest in an earlier run.
    pub asked_faults: Option<usize>,
    /// False if `expect.violations` need not occur, because their cause was skipped.
    pub demands_violations: bool,
    /// Set once the run has been cut short.
    pub stopped: Option<OutOfMemory>,
    /// The engine. It is the last field, so that it can be a trait object.
    pub world: E,
}

/// A run on any engine. Its methods are compiled once, and not for each engine in each crate that uses one.
pub type AnyRun = Run<dyn Engine<Member>>;

impl<E: Engine<Member> + 'static> Deref for Run<E> {
    type Target = AnyRun;

    fn deref(&self) -> &AnyRun {
        self
    }
}

impl<E: Engine<Member> + 'static> DerefMut for Run<E> {
    fn deref_mut(&mut self) -> &mut AnyRun {
        self
    }
}

/// A fault that has been injected and not yet healed.
#[derive(Clone)]
pub struct Active {
    /// The schedule entry that injected the fault.
    pub moment: Moment,
    /// The fault, with its hosts.
    pub fault: ResolvedFault,
    /// Index into [`Run::spans`].
    pub(crate) span: usize,
    /// Index into [`Run::injected`].
    injected: usize,
}

impl Run {
    /// Sets up `scenario` in the simulator without starting it.
    ///
    /// # Errors
    /// [`RunError::Corpus`], [`RunError::NeedsOutside`].
    pub fn new(scenario: Scenario, options: RunOptions) -> Result<Run, RunError> {
        let has_outside = options.outside.is_some();
        let real = options.real.clone();
        let mut run = Run::on(scenario, options, World::new)?;
        if let Some(real) = real {
            run.use_real_servers(real);
        }
        if has_outside {
            run.add_outside_hosts();
        }
        Ok(run)
    }

    /// Leaves it to the caller to stop when memory is spent, until [`Run::finish`]. A session must end between two
    /// instants, where its replay can end too.
    pub fn leave_memory_to_caller(&mut self) {
        self.watch.stops_at_budget = false;
    }

    /// The number of events so far and their trace hash.
    pub fn position(&self) -> (u64, u128) {
        (self.world.counters().events, self.world.hash())
    }

    /// Runs the rest of the scenario and judges it. `progress` receives the current time.
    ///
    /// # Errors
    /// [`RunError`].
    pub fn finish(self, progress: &mut dyn FnMut(Time)) -> Result<Finished, RunError> {
        self.run_to_end(progress)
    }
}

impl<E: Engine<Member> + 'static> Run<E> {
    /// Runs to completion, periodically calling `progress` with the simulated time. The caller fills in the
    /// record's `wall_ns` and `commit`.
    ///
    /// # Errors
    /// [`RunError`] if the run cannot complete. Neither a violation nor reaching the memory budget is an error.
    pub(crate) fn run_to_end(mut self, progress: &mut dyn FnMut(Time)) -> Result<Finished, RunError> {
        let outcome = self.pass_faults(progress).and_then(|()| self.drain_and_check(progress));
        self.ended(outcome)
    }
}

impl AnyRun {
    /// Makes the result of a run that has been checked, or that has stopped with an error.
    fn ended(&mut self, outcome: Result<Option<Box<dyn Monitor>>, RunError>) -> Result<Finished, RunError> {
        match outcome {
            Ok(monitor) => self.finished(monitor),
            Err(RunError::OutOfMemory(_)) => self.finished(None),
            Err(RunError::Decided(record)) => Ok(Finished { record: *record, ..Finished::default() }),
            Err(error) => Err(error),
        }
    }

    /// Lets the run go on without external clients. Later calls change nothing.
    fn go_on_alone(&mut self) -> Result<(), RunError> {
        self.watch.stops_at_budget = true;
        self.watch.clusters.iter_mut().for_each(|cluster| cluster.outside.end());
        self.check_memory()?;
        self.begin();
        Ok(())
    }

    /// Runs the load until the last fault has healed.
    fn pass_faults(&mut self, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        self.go_on_alone()?;
        self.run_nemesis(Time::MAX, progress)?;
        while let Some(moment) = self.moments.front().copied() {
            if self.is_before(moment.at) {
                self.stride(moment.at, progress)?;
            } else {
                self.moments.pop_front();
                self.pass(moment, progress)?;
            }
        }
        Ok(())
    }

    /// The earliest simulated time at which the run can end.
    pub fn planned(&self) -> Time {
        let load_ends = self.watch.clusters.iter().map(|cluster| Time::ZERO + cluster.scenario.duration);
        load_ends.fold(self.last_heal(), Time::max)
    }

    /// Runs the drain and the audit, and makes the checks at the end. Returns the metrics, if any.
    fn drain_and_check(
        &mut self,
        progress: &mut dyn FnMut(Time),
    ) -> Result<Option<Box<dyn Monitor>>, RunError> {
        let pending = self.drain(progress)?;
        // The audit's reads are no part of the incident.
        let monitor = self.last_scrape();
        self.links = self.link_traffic();
        for (cluster, pending) in self.watch.cluster_ids().zip(&pending) {
            self.check_services(cluster, pending.is_empty() && self.cluster(cluster).lost_at().is_none());
        }
        for (cluster, pending) in self.watch.cluster_ids().zip(pending) {
            self.audit_and_finish(cluster, pending, progress)?;
        }

        if self.watch.first_mut().full_recorder().is_some() {
            // The recorder drops events for which there is no room.
            self.watch.keep_traces();
            self.check_memory()?;
        }
        Ok(monitor)
    }

    fn finished(&mut self, monitor: Option<Box<dyn Monitor>>) -> Result<Finished, RunError> {
        self.mark_faults_without_effect();

        // The recorder must hear of the last violations before it is taken out.
        self.watch.keep_traces();
        let events = self.world.recorded().iter();
        let recorded =
            events.map(|e| format!("{} {} {} {:032x} {}", e.event, e.at, e.host, e.hash, e.what)).collect();

        // Part of a history would look like lost writes to whoever checks it.
        let is_whole = self.stopped.is_none();
        let chosen = self.chosen;
        let history = self.watch.of_mut(chosen).history.take().filter(|_| is_whole).unwrap_or_default();
        let read_uncommitted = hosts::load(&self.watch.of(chosen).scenario).read_uncommitted;
        let coverages = self.watch.clusters.iter().filter_map(|cluster| cluster.coverage.as_ref());
        let mut reached = Reached::from_iter(coverages.flat_map(|coverage| coverage.finish()));
        reached.stable_sort();
        reached.dedup_by_key(|(state, _)| *state);

        let recorders =
            Vec::from_iter(self.watch.clusters.iter_mut().map(|it| it.recorder.take().filter(|_| is_whole)));
        let mut records = self.judged_records()?;
        let mut recording = None;
        for ((cluster, record), recorder) in self.watch.cluster_ids().zip(&mut records).zip(recorders) {
            if let Some(monitor) = monitor.as_ref().filter(|_| !self.scenario.has_several_clusters()) {
                monitor.judge(&self.scenario.expect, record).map_err(RunError::Alerts)?;
            }
            let own = recorder.and_then(|recorder| recorder.finish(record));
            recording = if cluster == chosen { own } else { recording };
        }

        let mut record = self.whole_record(records);
        if let Some(monitor) = monitor.as_ref().filter(|_| self.scenario.has_several_clusters()) {
            monitor.judge(&self.scenario.expect, &mut record).map_err(RunError::Alerts)?;
        }
        let samples = monitor.map(Monitor::into_samples);
        let shortened_settle = self.shortened_settle;
        Ok(Finished {
            record,
            samples,
            reached,
            shortened_settle,
            recorded,
            recording,
            history,
            read_uncommitted,
        })
    }

    /// Starts every host. Later calls do nothing.
    pub fn begin(&mut self) {
        if !std::mem::replace(&mut self.begun, true) {
            self.place_hosts();
            if self.may_aim() {
                self.tap_clients();
            }
            for host in 0..self.world.host_count() as u32 {
                self.world.start(HostId(host), &mut self.watch);
            }
            self.plan_rolls();
            self.start_nemesis();
        }
    }

    /// Runs the engine up to `until`.
    pub fn advance(&mut self, until: Time, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        while self.is_before(until) {
            self.stride(until, progress)?;
        }
        Ok(())
    }

    fn is_before(&self, until: Time) -> bool {
        self.world.now() < until && self.watch.cued.is_none()
    }

    /// Runs the engine toward `until`, for at most the time between two progress updates.
    fn stride(&mut self, until: Time, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        let next = (self.world.now() + PROGRESS_STEP).min(until).min(self.next_scrape());
        self.advance_once(next, progress)?;
        self.ask_question()?;
        let exceeded = self.events_max.filter(|most| self.world.counters().events > *most);
        exceeded.map_or(Ok(()), |most| Err(RunError::TooLong(most)))
    }

    /// Runs the engine through the instant `until`, or an earlier one at which an aimed fault heals or a
    /// restart may be due. A cue ends it at once.
    pub(crate) fn advance_once(
        &mut self,
        until: Time,
        progress: &mut dyn FnMut(Time),
    ) -> Result<(), RunError> {
        loop {
            let stops = [self.next_aimed_heal(), self.restart_horizon(), self.next_gate(), self.next_roll()];
            let next = stops.into_iter().flatten().fold(until, Time::min);
            if self.run_engine(next)? == RunEnd::Reached {
                self.try_gate();
                self.sample();
                self.sample_stuck_clients();
                progress(next);
                self.scrape_if_due();
                if self.is_supervised {
                    self.probe_servers();
                    self.restart_due();
                }
                self.roll_on()?;
                return self.heal_aimed();
            }

            if let Some(error) = self.watch.disk_error.take() {
                return Err(RunError::Disk { seed: self.seed, error });
            }
            self.serve_firings();
            if self.watch.cued.is_some() {
                return Ok(());
            }
            if self.watch.stops_at_budget {
                self.check_memory()?;
            }
        }
    }

    /// Marks the run as stopped if the memory budget is spent.
    fn check_memory(&mut self) -> Result<(), RunError> {
        self.stopped = trial_memory_budget::spent();
        self.stopped.map_or(Ok(()), |reason| Err(reason.into()))
    }
}
