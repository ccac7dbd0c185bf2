//! Runs benchmark stages on a cluster. Each stage starts its clients, warms up, measures and stops.
//!
//! One process and many parts both implement `StageRunner`, so they answer the same questions by the same rules.
//! `bench/real/src/split` connects the parts.

mod bystanders;
mod clients;
mod counted;
pub mod ending;
mod part;
mod queue;
mod stepwise;
pub mod warm_up;

use serde::{Deserialize, Serialize};
use trial_faults::ResolvedFault;
use trial_meter::{Excess, Guarded, LoadNames, LoadStatus, Meter};
use trial_node::{Endpoint, Span, Time};
use trial_reports::{BenchInterval, BenchRun, LoadResult, MachineUse, RunCost, RunState};
use trial_runner::Member;
use trial_workloads::{ClientView, ConsumerView, Pace, topic_name};
use trial_world::{Engine, FaultError, HostId, Resource, Usage, WorldError};

use crate::load::{Load, Properties};
use crate::memory::excess_answer;
use crate::question::Count;
use crate::queue::ContenderKind;
use crate::simulated::Site;
use crate::{cost, limits, steady};
use warm_up::{Assignment, JOIN_MAX, Join, WarmUp};

pub use clients::STOP_TIMEOUT;
pub use part::{LoadPart, PartState};

/// A stage without a single acknowledgement in this time has failed.
const SILENCE_MAX: Span = Span::from_secs(15);
/// A shorter measurement gets no stall of a simulated disk, which it would take for an overload.
const STALLED_MIN: Span = Span::from_secs(2);

/// The reason a benchmark cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// The engine failed.
    #[error(transparent)]
    Engine(#[from] WorldError),
    /// A client could not be stopped.
    #[error(transparent)]
    Stop(#[from] FaultError),
    /// The memory budget is spent, and the listener does not take that as an interruption.
    #[error(transparent)]
    OutOfMemory(#[from] trial_memory_budget::OutOfMemory),
    /// A client halted.
    #[error("{client}: {why}")]
    Halted {
        /// The client's host name.
        client: String,
        /// The reason.
        why: String,
    },
    /// A part of a split load cannot go on.
    #[error("part {}: {why}", .part + 1)]
    PartFailed {
        /// The part, counted from 0.
        part: usize,
        /// Its own error.
        why: String,
    },
    /// A part of a split load, counted from 0, has ended or fallen silent.
    #[error("part {} was stopped or lost, and the run could not be repeated; see its output", .0 + 1)]
    PartLost(usize),
    /// The cluster does not allow what the clients do.
    #[error(transparent)]
    Refused(#[from] trial_world::pushback::Refusal),
    /// A coordinator keeps failing to store a group's assignment.
    #[error(
        "a consumer group cannot form: its coordinator answers UNKNOWN_SERVER_ERROR, as Kafka does when a group's assignment exceeds message.max.bytes; use fewer topics or consumers, or raise message.max.bytes on the brokers"
    )]
    GroupNotStored,
    /// No record was acknowledged during warm-up.
    #[error(
        "nothing was acknowledged within {waited}{last_error}; check write permissions, min.insync.replicas and the brokers' disks"
    )]
    Silent {
        /// The time spent waiting.
        waited: Span,
        /// The last client error as a message suffix; empty if there was none.
        last_error: String,
    },
    /// Consumers alone found nothing.
    #[error(
        "no record was read within {waited}{last_error}; check that the topic has records, and that you may read it"
    )]
    NothingRead {
        /// The time spent waiting.
        waited: Span,
        /// The last client error as a message suffix; empty if there was none.
        last_error: String,
    },
    /// The parts of a split load share no count.
    #[error("a load in parts cannot count records; give it a --duration")]
    Uncountable,
    /// The workers of a comparison of queues never got going.
    #[error(
        "{} did not get records from every partition within {waited}{last_error}; check that the cluster has enough brokers for the replicas of its internal topics", .kind.in_words()
    )]
    Unformed {
        /// The kind of group.
        kind: ContenderKind,
        /// The time spent waiting.
        waited: Span,
        /// The last client error as a message suffix; empty if there was none.
        last_error: String,
    },
}

/// The durations that apply to each stage.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Sampling interval.
    pub interval: Span,
    /// Maximum warm-up time.
    pub warmup_max: Span,
    /// Measurement time.
    pub measured: Span,
}

/// One combination of rates and configs, measured separately.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct BenchStage {
    /// The label that identifies the stage in reports.
    pub name: String,
    /// The send rate of each load.
    pub paces: Vec<Pace>,
    /// Producer config overrides.
    pub producer: Properties,
    /// Consumer config overrides.
    pub consumer: Properties,
    /// True if consumers run.
    pub consumes: bool,
    /// Allows producers to resend batches that are already encoded and compressed.
    pub reuse: bool,
    /// The time that a consumer which this stage starts spends on each record.
    pub processing_time: Span,
    /// The number of records after which each load's producers stop. With 0, none starts.
    #[serde(default)]
    pub records: Option<u64>,
}

/// Receives a benchmark's progress and can interrupt it.
pub trait ProgressListener {
    /// Called at the end of each interval.
    fn interval(&mut self, stage: &BenchStage, phase: Phase, latest: &[BenchInterval]);
    /// Takes a line about a benchmark that has no intervals.
    fn status(&self, _what: &str) {}
    /// Returns true if the benchmark should stop.
    fn is_interrupted(&self) -> bool;
    /// Returns the CPU time used by this process, in ns; `None` if clients are simulated.
    fn cpu_ns(&self) -> Option<u64>;
}

impl dyn ProgressListener + '_ {
    /// Gives each load's `latest` interval the clients' CPU time, reports them, and adds them to the `series`.
    pub fn close_interval(
        &mut self,
        stage: &BenchStage,
        phase: Phase,
        cpu_before: Option<u64>,
        mut latest: Vec<BenchInterval>,
        series: &mut [Vec<BenchInterval>],
    ) {
        let used = self.cpu_ns().zip(cpu_before).map(|(after, before)| after - before);
        for interval in &mut latest {
            interval.client_cpu_permille = used.map(|ns| ns * 1_000 / interval.length_ns.max(1));
        }

        self.interval(stage, phase, &latest);
        for (series, interval) in series.iter_mut().zip(latest) {
            series.push(interval);
        }
    }
}

/// Ignores progress and never interrupts.
#[derive(Clone, Copy, Debug)]
pub struct Unattended;

impl ProgressListener for Unattended {
    fn interval(&mut self, _stage: &BenchStage, _phase: Phase, _latest: &[BenchInterval]) {}

    fn is_interrupted(&self) -> bool {
        false
    }

    fn cpu_ns(&self) -> Option<u64> {
        None
    }
}

/// The current phase of a stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Waiting for a steady state.
    WarmUp,
    /// Measuring.
    Measured {
        /// Remaining measurement time.
        left: Span,
    },
}

/// The condition that ends a measurement.
#[derive(Clone, Copy, Debug)]
pub enum End {
    /// This time has passed.
    After(Span),
    /// This time has passed, and so has a pause that it would end in.
    AtLeast(Span),
    /// Consumers have nearly caught up, or `most` has passed.
    Read {
        /// The longest time to measure.
        most: Span,
    },
}

impl End {
    fn planned(self) -> Span {
        let (End::After(length) | End::AtLeast(length) | End::Read { most: length }) = self;
        length
    }

    /// Returns the planned time that remains.
    pub fn left(self, measured: Span) -> Span {
        Span(self.planned().0.saturating_sub(measured.0))
    }

    /// Returns true if the time is up.
    pub fn has_come(self, measured: Span, series: &[Vec<BenchInterval>], paces: &[Pace]) -> bool {
        let may_go_on = matches!(self, End::AtLeast(length) if measured < length + steady::OVERTIME_MAX);
        let is_paused = || series.iter().zip(paces).any(|(load, pace)| steady::ends_in_pause(load, pace));
        measured >= self.planned() && !(may_go_on && is_paused())
    }

    /// Returns true if the measurement is over before its time.
    pub fn comes_early(self, series: &[Vec<BenchInterval>]) -> bool {
        matches!(self, End::Read { .. }) && series.iter().all(|load| has_caught_up(load))
    }
}

/// Runs stages, with clients of its own or with those of several parts.
pub trait StageRunner {
    /// Returns the loads being measured.
    fn loads(&self) -> &[Load];

    /// Returns the durations of a stage.
    fn timing(&self) -> Timing;

    /// Starts a stage's clients, waits for a steady state, measures, stops its producers and lets the consumers finish.
    /// They keep running into the next stage unless it changes their configs.
    fn run_stage(
        &mut self,
        stage: &BenchStage,
        warmup_max: Span,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError>;

    /// Measures a stage from its start until `count` is reached.
    fn run_counted(
        &mut self,
        _stage: &BenchStage,
        _count: Count,
        _progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        Err(SessionError::Uncountable)
    }

    /// Waits, without load, until every partition has its reader.
    fn await_assignment(&mut self, progress: &dyn ProgressListener) -> Result<(), SessionError>;

    /// Lets time pass without load.
    fn rest(&mut self, length: Span, progress: &dyn ProgressListener) -> Result<(), SessionError>;

    /// Counts the records that consumers could read only from a simulated object store.
    fn remote_records(&self) -> u64 {
        0
    }

    /// Describes a simulated run that piled-up requests have cut short.
    fn excess_answer(&self, _run: &BenchRun) -> Option<String> {
        None
    }

    /// Runs a stage with the usual warm-up and length.
    fn run(
        &mut self,
        stage: &BenchStage,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.run_stage(stage, self.timing().warmup_max, End::AtLeast(self.timing().measured), progress)
    }
}

#[derive(Clone, Copy)]
struct Client {
    host: HostId,
    load: usize,
}

/// The benchmark's clients and the engine that connects them to the cluster.
#[derive(Clone)]
pub struct BenchSession<E> {
    /// Runs the clients, and also the brokers if they are simulated.
    pub engine: E,
    bootstrap: Vec<Endpoint>,
    loads: Vec<Load>,
    pub(crate) timing: Timing,
    pub(crate) meter: Meter,
    pub(crate) excess: Excess,
    producers: Vec<Client>,
    consumers: Vec<Client>,
    /// Config overrides of the running consumers, if any are running.
    consuming: Option<Properties>,
    join: Join,
    next_producer: u32,
    next_consumer: u32,
    hosts_started: u32,
    part: LoadPart,
    /// The clients' machines, if they are simulated.
    site: Option<Site>,
}

impl<E: Engine<Member>> BenchSession<E> {
    /// Creates a session with no clients yet.
    pub fn new(
        engine: E,
        bootstrap: Vec<Endpoint>,
        loads: Vec<Load>,
        timing: Timing,
        part: LoadPart,
    ) -> BenchSession<E> {
        let mut meter = meter_of(&loads);
        if part != LoadPart::Whole {
            meter.expect_other_parts();
        }

        BenchSession {
            engine,
            bootstrap,
            loads,
            timing,
            meter,
            excess: Excess::new(E::abilities().models_costs),
            producers: Vec::new(),
            consumers: Vec::new(),
            consuming: None,
            join: Join::Over,
            next_producer: 0,
            next_consumer: 0,
            hosts_started: 0,
            part,
            site: None,
        }
    }

    /// Puts the clients on simulated machines.
    pub(crate) fn at(mut self, site: Site) -> BenchSession<E> {
        self.meter.count_in_full(site.miniatures.iter().map(|it| it.omitted_bytes()).collect());
        BenchSession { site: Some(site), ..self }
    }

    /// Makes the session count the delays that quotas cause, and fail if the cluster refuses a client.
    pub fn heed_pushback(&mut self) {
        self.meter.pushback = Some(Default::default());
    }

    /// Lets time pass without measuring.
    ///
    /// # Errors
    /// The engine failed.
    pub fn wait(&mut self, length: Span) -> Result<(), WorldError> {
        self.engine.run_until(self.engine.now() + length, &mut self.meter).map(drop)
    }

    fn wait_until(
        &mut self,
        is_done: fn(&Self) -> bool,
        most: Span,
        progress: &dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let deadline = self.engine.now() + most;
        while !is_done(self) && self.engine.now() < deadline && !progress.is_interrupted() {
            self.wait(self.timing.interval)?;
        }
        Ok(())
    }

    /// Returns the loads being measured.
    pub fn loads(&self) -> &[Load] {
        &self.loads
    }

    /// Measures the stage that [`BenchSession::begin`] started, for `length`. Its clients keep running.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn measure_for(
        &mut self,
        stage: &BenchStage,
        length: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.observe(stage, None, End::After(length), progress)
    }

    fn apply(&mut self, fault: &ResolvedFault) -> Result<(), SessionError> {
        Ok(self.engine.apply(fault, &mut self.meter)?)
    }

    /// The error for a stage that has `waited` in vain for an acknowledgement.
    pub fn silence(&self, waited: Span) -> SessionError {
        silence(waited, self.meter.client_errors().last())
    }

    /// Measures the running clients. A whole stage has a `warmup_max`, and gets its fair share of simulated stalls.
    /// A slice of one has neither.
    fn observe(
        &mut self,
        stage: &BenchStage,
        warmup_max: Option<Span>,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        let begun = self.engine.now();
        self.meter.begin_stage(begun);
        let mut start = self.begin_measurement(progress);
        let mut series: Vec<Vec<BenchInterval>> = vec![Vec::new(); self.loads.len()];
        let mut warm_up = WarmUp::new(warmup_max.unwrap_or(Span::ZERO), self.timing.interval);
        if let (Some(world), Some(_)) = (self.engine.as_world(), warmup_max) {
            world.postpone_stalls();
        }
        while !warm_up.is_over() && !progress.is_interrupted() {
            self.interval(stage, Phase::WarmUp, &mut series, progress)?;
            let elapsed = self.engine.now().since(begun);
            check_silence(elapsed, (&self.loads, stage), &series, self.meter.client_errors().last())?;

            // With more consumers than partitions, a part may have nothing to read.
            let reads = stage.consumes && (self.part == LoadPart::Whole || !self.assignment().is_idle());
            warm_up.follow(elapsed, &series, &self.loads, reads);
            if self.excess.ends_warm_up() {
                break;
            }
            self.join = warm_up.outlast(self.join, stage, &series, &|| self.is_assigned());
        }

        // After a warm-up that piled-up requests have cut short, the producers are still catching up with their
        // schedule. That moment alone would show a higher rate than was offered, so the whole stage is measured.
        if !self.excess.ends_warm_up() {
            for interval in series.iter_mut().flatten() {
                interval.measured = false;
            }
            start = self.begin_measurement(progress);
        }
        if let (Some(world), Some(_)) = (self.engine.as_world(), warmup_max)
            && end.planned() >= STALLED_MIN
        {
            world.sample_stalls(end.planned());
        }

        let from = start.from;
        let paces = Vec::from_iter(stage.paces.iter().map(|pace| self.part.pace(pace)));
        while !end.has_come(self.engine.now().since(from), &series, &paces)
            && !self.excess.ends_stage()
            && !progress.is_interrupted()
        {
            let left = end.left(self.engine.now().since(from));
            self.interval(stage, Phase::Measured { left }, &mut series, progress)?;
            check_silence(
                self.engine.now().since(begun),
                (&self.loads, stage),
                &series,
                self.meter.client_errors().last(),
            )?;
            if end.comes_early(&series) {
                break;
            }
        }

        let measured = self.engine.now().since(from);
        let mut run = self.end_measurement(stage, &start, progress);
        run.warmup_ns = from.since(begun).0;
        let offered = (&self.loads[..], &paces[..], &stage.producer);
        run.state = judge(&mut run.loads, series, offered, (end, measured), warm_up.is_steady());
        if self.excess.ends_stage() {
            run.state = RunState::Overloaded;
        }
        if progress.is_interrupted() {
            run.state = RunState::Interrupted;
        }

        // Credits that were gathered during the warm-up can hide an overload for longer than the measurement.
        let is_constant = stage.paces.iter().all(|pace| matches!(pace, Pace::Steady(_)));
        if is_constant
            && self.site.as_ref().is_some_and(Site::has_spent_credits)
            && limits::lives_on_credits(&run)
        {
            run.state = worse(run.state, RunState::Overloaded);
        }
        Ok(run)
    }

    /// Resets the totals, and notes the counters that cannot be reset.
    fn begin_measurement(&mut self, progress: &dyn ProgressListener) -> MeasurementStart {
        self.meter.begin();
        MeasurementStart {
            from: self.engine.now(),
            cpu_before: progress.cpu_ns(),
            brokers: self.usage(|member| matches!(member, Member::Broker(_))),
            clients: self.usage(|member| matches!(member, Member::Client(_))),
        }
    }

    /// Returns the totals since `start`, as a sustained run without a series.
    fn end_measurement(
        &mut self,
        stage: &BenchStage,
        start: &MeasurementStart,
        progress: &dyn ProgressListener,
    ) -> BenchRun {
        let measured = self.engine.now().since(start.from);
        let client_cpu_ns = progress.cpu_ns().zip(start.cpu_before).map(|(after, before)| after - before);
        let status = self.status(stage);
        let mut run = BenchRun {
            name: stage.name.clone(),
            measured_ns: measured.0,
            loads: self.meter.end(&status),
            client_cpu_ns,
            throttled: self.meter.throttled(),
            machines: self.utilization(&start.brokers, measured),
            clients: self.utilization(&start.clients, measured),
            ..BenchRun::empty(RunState::Sustained)
        };

        let threads = [Resource::ProducerThread, Resource::SenderThread, Resource::ConsumerThread];
        run.cost = self.site.as_ref().map(Site::broker_cores).map(|cores| RunCost {
            clients_cpu_ns: threads.iter().map(|thread| self.busy_ns(&start.clients, *thread)).sum(),
            brokers_cpu_ns: self.busy_ns(&start.brokers, Resource::Cores) * cores,
            stored_bytes: cost::stored_bytes(&run, &self.loads),
            broker_cores: start.brokers.len() as u64 * cores,
        });
        run
    }

    /// Adds up the time for which a resource of these hosts was busy since their usage was noted.
    fn busy_ns(&self, before: &[(HostId, Usage)], resource: Resource) -> u64 {
        let since = |(host, before): &(HostId, Usage)| {
            Some(self.engine.usage(*host)?.total(resource).0.saturating_sub(before.total(resource).0))
        };
        before.iter().filter_map(since).sum()
    }

    /// Returns the usage so far of each simulated machine that runs a `wanted` node.
    fn usage(&self, wanted: fn(&Member) -> bool) -> Vec<(HostId, Usage)> {
        let hosts = (0..self.engine.host_count() as u32).map(HostId);
        let hosts = hosts.filter(|host| self.engine.node(*host).is_some_and(wanted));
        hosts.filter_map(|host| Some((host, self.engine.usage(host)?))).collect()
    }

    fn utilization(&self, before: &[(HostId, Usage)], length: Span) -> Vec<MachineUse> {
        let since = |(host, before): &(HostId, Usage)| {
            Some(limits::utilization(self.engine.name(*host), before, &self.engine.usage(*host)?, length))
        };
        before.iter().filter_map(since).collect()
    }

    /// Runs for one interval and records its figures.
    fn interval(
        &mut self,
        stage: &BenchStage,
        phase: Phase,
        series: &mut [Vec<BenchInterval>],
        progress: &mut dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let from = self.engine.now();
        let cpu_before = progress.cpu_ns();
        let is_warming_up = phase == Phase::WarmUp;
        let mut guarded = Guarded { meter: &mut self.meter, excess: &mut self.excess, is_warming_up };
        self.engine.run_until(from + self.timing.interval, &mut guarded)?;
        self.check_clients(progress)?;

        let now = self.engine.now();
        let status = self.status(stage);
        let latest = self.meter.interval((from, now), &status);
        progress.close_interval(stage, phase, cpu_before, latest, series);
        Ok(())
    }

    /// Fails if memory has run out, the cluster has refused a client, or one has halted.
    fn check_clients(&self, progress: &dyn ProgressListener) -> Result<(), SessionError> {
        if let Some(spent) = trial_memory_budget::spent().filter(|_| !progress.is_interrupted()) {
            return Err(spent.into());
        }
        if let Some(refusal) = self.meter.pushback.as_ref().and_then(|pushback| pushback.refusal) {
            return Err(refusal.into());
        }
        if self.meter.has_unstored_group && !self.is_assigned() {
            return Err(SessionError::GroupNotStored);
        }
        if let Some((host, why)) = self.meter.halted() {
            return Err(SessionError::Halted {
                client: self.engine.name(*host).to_owned(),
                why: why.clone(),
            });
        }
        Ok(())
    }

    /// Returns each load's offered rate, backlog and lag.
    fn status(&mut self, stage: &BenchStage) -> Vec<LoadStatus> {
        if stage.consumes && self.part != LoadPart::Whole {
            self.meter.leave_to_other_parts(&self.consumer_views());
        }

        let mut status: Vec<LoadStatus> = self
            .loads
            .iter()
            .zip(&stage.paces)
            .enumerate()
            .map(|(index, (load, pace))| LoadStatus {
                offered_per_1000_s: offered(&self.part.pace(pace), Span::from_secs(1_000)),
                backlog: 0,
                // Unread records are not lag if the stage has no consumers.
                lags: if stage.consumes { self.meter.lags(index) } else { vec![0; load.groups.len()] },
            })
            .collect();
        for client in &self.producers {
            let view = self.view(client.host);
            let waiting = view.producers.iter().map(|producer| producer.outstanding + producer.behind);
            status[client.load].backlog += waiting.sum::<u64>();
        }
        status
    }

    fn is_assigned(&self) -> bool {
        // The other parts of a split load own partitions too.
        self.assignment().covers(if self.part == LoadPart::Whole { &self.loads } else { &[] })
    }

    fn assignment(&self) -> Assignment {
        Assignment::of(&self.consumer_views())
    }

    fn consumer_views(&self) -> Vec<ConsumerView> {
        self.consumers.iter().flat_map(|client| self.view(client.host).consumers).collect()
    }

    fn view(&self, host: HostId) -> ClientView {
        match self.engine.node(host) {
            Some(Member::Client(client)) => client.view(),
            _ => ClientView::default(),
        }
    }
}

impl<E: Engine<Member>> StageRunner for BenchSession<E> {
    fn loads(&self) -> &[Load] {
        &self.loads
    }

    fn timing(&self) -> Timing {
        self.timing
    }

    fn run_stage(
        &mut self,
        stage: &BenchStage,
        warmup_max: Span,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.begin(stage)?;
        let mut run = self.observe(stage, Some(warmup_max), end, progress)?;
        self.end_stage(stage, &mut run, progress)?;
        Ok(run)
    }

    fn run_counted(
        &mut self,
        stage: &BenchStage,
        count: Count,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.count(stage, count, progress)
    }

    fn await_assignment(&mut self, progress: &dyn ProgressListener) -> Result<(), SessionError> {
        self.wait_until(|it| it.meter.has_unstored_group || it.is_assigned(), JOIN_MAX, progress)?;
        self.check_clients(progress)
    }

    fn rest(&mut self, length: Span, progress: &dyn ProgressListener) -> Result<(), SessionError> {
        self.wait_until(|_| false, length, progress)
    }

    fn remote_records(&self) -> u64 {
        self.tiered_records()
    }

    fn excess_answer(&self, run: &BenchRun) -> Option<String> {
        excess_answer(&self.excess, run)
    }
}

/// The moment at which a measurement began, and the counters at that time.
struct MeasurementStart {
    from: Time,
    cpu_before: Option<u64>,
    brokers: Vec<(HostId, Usage)>,
    clients: Vec<(HostId, Usage)>,
}

/// Creates a meter that knows the topics and groups of `loads`.
pub fn meter_of(loads: &[Load]) -> Meter {
    let names = |load: &Load| LoadNames {
        name: load.name.clone(),
        topics: load.topics.iter().map(|topic| topic_name(&topic.name)).collect(),
        groups: load.groups.iter().map(|group| group.id.clone().unwrap_or_default()).collect(),
    };
    Meter::new(&Vec::from_iter(loads.iter().map(names)))
}

fn is_silent(series: &[Vec<BenchInterval>]) -> bool {
    series.iter().flatten().all(|interval| interval.acked_records == 0)
}

/// Fails once a stage has gone without any acknowledgement for too long.
///
/// # Errors
/// [`SessionError::Silent`].
pub fn check_silence(
    elapsed: Span,
    (loads, stage): (&[Load], &BenchStage),
    series: &[Vec<BenchInterval>],
    last_error: Option<&str>,
) -> Result<(), SessionError> {
    if elapsed < SILENCE_MAX || !is_silent(series) {
        return Ok(());
    }

    // Nothing has been sent while the first batches linger.
    let linger = loads.iter().filter_map(|load| load.linger(&stage.producer)).max().unwrap_or(Span::ZERO);
    let patience = SILENCE_MAX.max(linger.times(2));
    if elapsed >= patience {
        return Err(silence(patience, last_error));
    }
    Ok(())
}

fn silence(waited: Span, last_error: Option<&str>) -> SessionError {
    SessionError::Silent { waited, last_error: as_suffix(last_error) }
}

fn as_suffix(last_error: Option<&str>) -> String {
    last_error.map_or(String::new(), |what| format!(" (last client error: {what})"))
}

/// Gives each load its series, and returns the state of the worst. `producer` has the configs that the stage changes.
pub fn judge(
    loads: &mut [LoadResult],
    series: Vec<Vec<BenchInterval>>,
    (given, paces, producer): (&[Load], &[Pace], &Properties),
    (end, measured): (End, Span),
    is_steady: bool,
) -> RunState {
    let mut state = RunState::Sustained;
    for ((load, series), (given, pace)) in loads.iter_mut().zip(series).zip(given.iter().zip(paces)) {
        let first = series.partition_point(|interval| !interval.measured);
        let paced = *pace != Pace::Unlimited;
        let offered = offered(pace, measured);
        let do_producers_keep_up = load.failed.is_empty()
            && offered.zip(given.linger(producer)).is_some_and(|(offered, linger)| {
                steady::has_usual_backlog(&series[first..], offered, linger)
            });

        let own = match steady::judge(&series[first..], &load.groups, offered, paced, is_steady) {
            RunState::Overloaded
                if matches!(end, End::Read { .. }) && lacks_only_the_newest(&series[first..], offered) =>
            {
                RunState::Unsteady
            }
            // Only the consumers are left to judge.
            RunState::Overloaded if do_producers_keep_up => {
                steady::judge(&series[first..], &load.groups, None, false, is_steady)
            }
            own => own,
        };
        state = worse(state, own);
        load.series = series;
    }
    state
}

/// Returns true if consumers are reading the newest records.
fn has_caught_up(series: &[BenchInterval]) -> bool {
    series.last().is_some_and(|latest| latest.read_records > 0 && latest.lag <= latest.acked_records / 5)
}

/// Returns true if producers are as near their schedule as consumers must be to the end of the log. A catch-up can be so
/// short that the records in flight look like an overload.
fn lacks_only_the_newest(series: &[BenchInterval], offered: Option<u64>) -> bool {
    let acked: u64 = series.iter().map(|it| it.acked_records).sum();
    has_caught_up(series)
        && series
            .last()
            .zip(offered)
            .is_some_and(|(latest, offered)| offered <= acked + latest.acked_records / 5)
}

/// Returns the number of records offered in `within`; `None` unless the rate is constant.
pub fn offered(pace: &Pace, within: Span) -> Option<u64> {
    let Pace::Steady(rate) = pace else { return None };
    Some(rate.records_in(within))
}

/// Returns the state that says more against a run.
pub fn worse(one: RunState, other: RunState) -> RunState {
    let rank = |state| match state {
        RunState::Sustained => 0,
        RunState::Unsteady => 1,
        RunState::Overloaded => 2,
        RunState::Failed => 3,
        RunState::Interrupted => 4,
    };
    if rank(other) > rank(one) { other } else { one }
}
