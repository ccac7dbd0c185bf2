//! Carries out a [`RunSpec`] on the engine that it names.
//!
//! The socket engines encode every message, split it into segments and decode it. They ignore machine costs, and a hop
//! takes a tick or two. So the engines agree on what was acknowledged, read and stored, but not on timing. They must
//! reach the same verdict, which `scripts/check/engines` checks across the catalog. The socket engines ignore
//! `p99_ms_max`.
//!
//! Both socket engines support the faults of processes and clocks, `transfer_leadership`, and disk faults other than
//! `slow_disk` and `fsync_stall`. Neither supports those two, the faults of addresses, a fault with `when`,
//! `link_bandwidth`, `[machine]` or `network.bandwidth`.
//!
//! - On `turmoil`, a `power_off` makes the host go silent, as on `world`. On `tcp`, the disk behaves as on `world`, but
//!   peers see their connections close.
//! - Only `turmoil` has `partition` and `link_delay`. In a one-way partition, the open direction keeps flowing without
//!   TCP acknowledgements. A delay must be symmetric.
//! - `turmoil` takes `network.latency` and `network.jitter` in whole milliseconds, at least one. `tcp` ignores them.

use std::sync::Arc;

use bytes::Bytes;
use trial_node::Time;
use trial_observer::CONTRACTS;
use trial_run_record::Verdict;
use trial_scenarios::Scenario;
use trial_slot::Slot;
use trial_world::{Engine, WorldConfig};

use crate::monitoring::{LoadedExporter, MONITORING};
use crate::spec::{EngineKind, RunSpec, SpecError};
use crate::{Detail, Finished, Member, Run, RunCopies, RunError, RunOptions, SharedStart};

/// Makes one run on the socket engine that it names, with [`PreparedRun::run_on`].
pub type RunOnSockets = fn(PreparedRun, &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError>;

/// The turmoil and TCP engines.
pub static SOCKET_ENGINES: Slot<RunOnSockets> = Slot::new("the socket engines");

type RunOnce<'a> = &'a mut dyn FnMut(PreparedRun, &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError>;

const HAS_SOCKETS: bool = cfg!(not(target_family = "wasm"));

/// The results to keep besides the record. None of them changes the run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Capture {
    /// The amount that the run records about itself.
    pub detail: Detail,
    /// Tracks the protocol states that the run reaches if true.
    pub coverage: bool,
    /// Keeps the client history if true.
    pub history: bool,
    /// Keeps every sample of the metrics if true.
    pub metrics: bool,
    /// Keeps every row of a service's results, and not just the first few, if true.
    pub all_rows: bool,
    /// The inclusive range of events to record in full.
    pub events: Option<(u64, u64)>,
}

/// The files of a spec that the caller has read. They may be pipes, which give their contents only once.
#[derive(Clone, Debug, Default)]
pub struct Preloaded {
    /// The text of [`RunSpec::corpus`]. It is required if the spec names one.
    pub corpus: Option<Bytes>,
    /// The parsed form of [`AlertSpec::exporter`](crate::spec::AlertSpec::exporter). Without it, the exporter is read.
    pub exporter: Option<Arc<dyn LoadedExporter>>,
}

/// A spec whose scenario is parsed and whose files are read and checked.
#[derive(Clone, Debug)]
pub struct PreparedRun {
    /// The scenario after all changes.
    pub scenario: Scenario,
    /// The engine.
    pub engine: EngineKind,
    /// The rest of the spec, and what to capture.
    pub options: RunOptions,
}

impl PreparedRun {
    /// Prepares a spec. Only alert rules and an exporter's config are read from files.
    ///
    /// # Errors
    /// [`SpecError`].
    ///
    /// # Panics
    /// If the spec names a corpus that `files` lacks.
    pub fn new(spec: &RunSpec, files: Preloaded, capture: Capture) -> Result<PreparedRun, SpecError> {
        PreparedRun::of(spec, spec.scenario()?, files, capture)
    }

    /// Like [`PreparedRun::new`], for a caller who has the spec's `scenario`.
    ///
    /// # Errors
    /// [`SpecError`].
    pub fn of(
        spec: &RunSpec,
        scenario: Scenario,
        files: Preloaded,
        capture: Capture,
    ) -> Result<PreparedRun, SpecError> {
        let Capture { detail, coverage, history, metrics, all_rows, events } = capture;
        if history && scenario.has_several_clusters() {
            // Topics and offsets repeat between clusters, so whoever checks one history would find false anomalies.
            return Err(SpecError::SeveralClusters("--history"));
        }
        let corpus = spec
            .corpus
            .as_ref()
            .map(|file| (file.display().to_string(), files.corpus.expect("the caller reads the corpus")));

        // A stored run is repeated without its rules, even if its scenario expects alerts.
        let skips_alerts = spec.source.is_stored() && spec.alerts.rules.is_empty();
        let monitoring = if metrics || (!skips_alerts && spec.alerts.has_effect(&scenario.expect)) {
            (MONITORING.get().load)(&spec.alerts, &scenario, files.exporter, metrics)?
        } else {
            None
        };

        // A program that lacks a part must find out before the run begins.
        if HAS_SOCKETS && matches!(spec.engine, EngineKind::Turmoil | EngineKind::Tcp) {
            SOCKET_ENGINES.get();
        }
        if scenario.each_cluster().any(Scenario::has_probe) {
            CONTRACTS.get();
        }

        let options = RunOptions {
            seed: spec.seed,
            wire: spec.wire,
            coverage,
            corpus,
            events,
            monitoring,
            history,
            all_rows,
            detail,
            events_max: None,
            rerun: None,
            gives_up_after_loss: false,
            cluster: 0,
            outside: None,
            real: None,
        };
        Ok(PreparedRun { scenario, engine: spec.engine.clone(), options })
    }

    /// Runs the scenario to its end. `progress` receives the current time and the planned end.
    ///
    /// # Errors
    /// [`RunError`]. A real cluster is refused, because the runner reaches none.
    pub fn run(self, progress: &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError> {
        self.run_with(&mut PreparedRun::run_once, progress)
    }

    /// Like [`PreparedRun::run`], but it skips the start that one of the `copies` has, and adds copies of its own.
    ///
    /// # Errors
    /// [`RunError`].
    pub fn run_from(
        self,
        (copies, start): (&mut RunCopies, SharedStart<'_>),
        progress: &mut dyn FnMut(Time, Time),
    ) -> Result<Finished, RunError> {
        if self.engine != EngineKind::World {
            return self.run(progress);
        }

        let mut branch = |prepared: PreparedRun, progress: &mut dyn FnMut(Time, Time)| {
            let run = Run::new(prepared.scenario, prepared.options)?;
            let planned = run.planned();
            copies.finish(run, start, &mut |now| progress(now, planned))
        };
        self.run_with(&mut branch, progress)
    }

    /// Makes the run, and then the ones that test its excuses.
    fn run_with(self, run: RunOnce<'_>, progress: &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError> {
        let Scenario { has_promise, expect, .. } = &self.scenario;
        let again = (*has_promise || !expect.allow.causes.is_empty()).then(|| self.clone());
        let mut finished = run(self, progress)?;

        if let Some(again) = again {
            if finished.record.has_held() {
                again.check_excuses(&mut finished.record, progress);
            } else if finished.record.verdict == Verdict::Fail {
                again.excuse_kafka_bugs(&mut finished.record, progress);
            }
        }
        Ok(finished)
    }

    pub(crate) fn run_once(self, progress: &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError> {
        let refused = |what: &str| RunError::Refused { engine: self.engine.name(), what: what.to_owned() };

        match self.engine {
            EngineKind::World => finish(Run::new(self.scenario, self.options)?, progress),
            EngineKind::Turmoil | EngineKind::Tcp if HAS_SOCKETS => SOCKET_ENGINES.get()(self, progress),
            EngineKind::Turmoil | EngineKind::Tcp => Err(refused("a browser has no sockets")),
            EngineKind::Real(_) => Err(refused("only `trial run` reaches a real cluster")),
        }
    }

    /// Makes one run on the engine that `make` returns. This is for [`SOCKET_ENGINES`]; others call [`PreparedRun::run`].
    ///
    /// # Errors
    /// [`RunError`].
    pub fn run_on<E: Engine<Member> + 'static>(
        self,
        make: impl FnOnce(WorldConfig) -> E,
        progress: &mut dyn FnMut(Time, Time),
    ) -> Result<Finished, RunError> {
        finish(Run::on(self.scenario, self.options, make)?, progress)
    }

    /// Sets up the run in the simulated world, for external clients that the caller drives. The cluster's clock
    /// starts at `wall_start_ms` since the Unix epoch.
    ///
    /// # Errors
    /// [`RunError`].
    pub fn open_to_clients(self, wall_start_ms: i64) -> Result<Run, RunError> {
        Run::new(self.scenario, RunOptions { outside: Some(wall_start_ms), ..self.options })
    }
}

fn finish(
    run: Run<impl Engine<Member> + 'static>,
    progress: &mut dyn FnMut(Time, Time),
) -> Result<Finished, RunError> {
    let planned = run.planned();
    run.run_to_end(&mut |now| progress(now, planned))
}
