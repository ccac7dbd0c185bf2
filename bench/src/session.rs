//! Runs benchmark stages on a cluster. Each stage starts its clients, warms up, measures and stops.

use std::sync::Arc;

use trial_client::{ClientConfig, ClientView, DrainWorkload, Pace, Share, StreamWorkload, WorkloadConfig};
use trial_faults::{Fault, Hosts};
use trial_node::{Behavior, Endpoint, KafkaFault, RunMark, Span, Time};
use trial_reports::{BenchInterval, BenchRun, MachineUse, RunState};
use trial_runner::{Member, MemberConfig};
use trial_wire::{StrBytes, TopicName};
use trial_world::{Engine, FaultError, HostId, HostSpec, MachineProfile, Work, WorldError};

use crate::load::{Load, Properties};
use crate::meter::{LoadNames, LoadStatus, Meter};
use crate::steady;

/// Time allowed for a stage's clients to stop.
const STOP_TIMEOUT: Span = Span::from_secs(20);
/// A stage without a single acknowledgement in this time has failed.
const SILENCE_MAX: Span = Span::from_secs(15);

/// The reason a benchmark cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// The engine failed.
    #[error(transparent)]
    Engine(#[from] WorldError),
    /// A client could not be stopped.
    #[error(transparent)]
    Stop(#[from] FaultError),
    /// A client halted.
    #[error("{client}: {why}")]
    Halted {
        /// The client's host name.
        client: String,
        /// The reason.
        why: String,
    },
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
#[derive(Clone, Debug, Default)]
pub struct Stage {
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
}

/// Receives a benchmark's progress and can interrupt it.
pub trait ProgressListener {
    /// Called at the end of each interval.
    fn interval(&mut self, stage: &Stage, phase: Phase, latest: &[BenchInterval]);
    /// Returns true if the benchmark should stop.
    fn is_interrupted(&self) -> bool;
    /// Returns the CPU time used by this process, in ns; `None` if clients are simulated.
    fn cpu_ns(&self) -> Option<u64>;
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
enum End {
    After(Span),
    Read { most: Span },
}

struct Client {
    host: HostId,
    load: usize,
}

/// The benchmark's clients and the engine that connects them to the cluster.
pub struct Session<E> {
    /// Runs the clients, and also the brokers if they are simulated.
    pub engine: E,
    bootstrap: Vec<Endpoint>,
    loads: Vec<Load>,
    timing: Timing,
    meter: Meter,
    producers: Vec<Client>,
    consumers: Vec<Client>,
    /// Config overrides of the running consumers, if any are running.
    consuming: Option<Properties>,
    /// Next producer number, next consumer number, and number of hosts started.
    next: (u32, u32, u32),
    /// This process runs part `share.0` of `share.1` of every load.
    share: (u32, u32),
}

impl<E: Engine<Member>> Session<E> {
    /// Creates a session with no clients yet. `share` is `(0, 1)` unless several client machines share the
    /// load.
    pub fn new(
        engine: E,
        bootstrap: Vec<Endpoint>,
        loads: Vec<Load>,
        timing: Timing,
        share: (u32, u32),
    ) -> Session<E> {
        let measured = |load: &Load| LoadNames {
            name: load.name.clone(),
            topics: load.topics.iter().map(|topic| topic_name(&topic.name)).collect(),
            groups: load.groups.iter().map(|group| group.id.clone().unwrap_or_default()).collect(),
        };
        let meter = Meter::new(&loads.iter().map(measured).collect::<Vec<_>>());
        Session {
            engine,
            bootstrap,
            loads,
            timing,
            meter,
            producers: Vec::new(),
            consumers: Vec::new(),
            consuming: None,
            next: (0, 0, 0),
            share,
        }
    }

    /// Returns the loads being measured.
    pub fn loads(&self) -> &[Load] {
        &self.loads
    }

    /// Runs a stage: starts its clients, waits for a steady state, measures, and stops its producers.
    /// Consumers keep running into the next stage unless it changes their configs.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn run(
        &mut self,
        stage: &Stage,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.run_stage(stage, self.timing.warmup_max, End::After(self.timing.measured), progress)
    }

    /// Runs a stage for `length`, without warm-up.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn run_for(
        &mut self,
        stage: &Stage,
        length: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.run_stage(stage, Span::ZERO, End::After(length), progress)
    }

    /// Runs a stage without warm-up until consumers have nearly caught up or `most` has elapsed.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn run_until_read(
        &mut self,
        stage: &Stage,
        most: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        self.run_stage(stage, Span::ZERO, End::Read { most }, progress)
    }

    /// Returns true if the stage has had no acknowledgement yet, and fails once that has lasted too long.
    fn check_silence(&self, begun: Time, series: &[Vec<BenchInterval>]) -> Result<bool, SessionError> {
        let silent = series.iter().flatten().all(|interval| interval.acked_records == 0);
        if silent && self.engine.now().since(begun) >= SILENCE_MAX {
            let last_error = self.meter.client_errors().last();
            let last_error = last_error.map_or(String::new(), |what| format!(" (last client error: {what})"));
            return Err(SessionError::Silent { waited: SILENCE_MAX, last_error });
        }
        Ok(silent)
    }

    fn run_stage(
        &mut self,
        stage: &Stage,
        warmup_max: Span,
        end: End,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, SessionError> {
        let begun = self.engine.now();
        self.meter.begin_stage(begun);
        self.consume(stage)?;
        self.produce(stage);
        let mut series: Vec<Vec<BenchInterval>> = vec![Vec::new(); self.loads.len()];
        let mut steady = warmup_max == Span::ZERO;
        // Even the shortest warm-up lasts until the first acknowledgement.
        let mut silent = true;
        while !steady && (silent || self.engine.now().since(begun) < warmup_max) && !progress.is_interrupted()
        {
            self.interval(stage, Phase::WarmUp, &mut series, progress)?;
            let read = |load: &Load| stage.consumes && !load.groups.is_empty();
            steady =
                series.iter().zip(&self.loads).all(|(series, load)| steady::is_steady(series, read(load)));
            silent = self.check_silence(begun, &series)?;
        }
        let (from, first) = (self.engine.now(), series.first().map_or(0, Vec::len));
        let (cpu_before, work_before) = (progress.cpu_ns(), self.work());
        self.meter.begin();
        let latest = match end {
            End::After(length) => from + length,
            End::Read { most } => from + most,
        };
        while self.engine.now() < latest && !progress.is_interrupted() {
            let left = latest.since(self.engine.now());
            self.interval(stage, Phase::Measured { left }, &mut series, progress)?;
            self.check_silence(begun, &series)?;
            if matches!(end, End::Read { .. }) && series.iter().all(|load| has_caught_up(load)) {
                break;
            }
        }
        let measured = self.engine.now().since(from);
        let client_cpu_ns = progress.cpu_ns().zip(cpu_before).map(|(after, before)| after - before);
        let machines = self
            .work()
            .iter()
            .zip(&work_before)
            .map(|(after, before)| after.since(before, measured))
            .collect();
        let status = self.status(stage);
        let mut loads = self.meter.end(&status);
        let mut state = RunState::Sustained;
        for ((load, series), pace) in loads.iter_mut().zip(series).zip(&stage.paces) {
            let offered = offered(&part(pace, u64::from(self.share.1)), measured);
            let paced = *pace != Pace::Unlimited;
            state = worse(state, steady::judge(&series[first..], offered, paced, steady));
            load.series = series;
        }
        if progress.is_interrupted() {
            state = RunState::Interrupted;
        }
        self.stop_producers(stage)?;
        Ok(BenchRun {
            name: stage.name.clone(),
            state,
            warmup_ns: from.since(begun).0,
            measured_ns: measured.0,
            loads,
            client_cpu_ns,
            machines,
        })
    }

    /// Returns the resource usage of each simulated broker so far.
    fn work(&self) -> Vec<UsageSnapshot> {
        let hosts = (0..self.engine.host_count() as u32).map(HostId);
        let brokers = hosts.filter(|host| matches!(self.engine.node(*host), Some(Member::Broker(_))));
        let worked = |host| {
            let (work, profile) = self.engine.work(host)?;
            Some(UsageSnapshot { name: self.engine.name(host).to_owned(), work, profile })
        };
        brokers.filter_map(worked).collect()
    }

    /// Runs for one interval and records its figures.
    fn interval(
        &mut self,
        stage: &Stage,
        phase: Phase,
        series: &mut [Vec<BenchInterval>],
        progress: &mut dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let (from, cpu_before) = (self.engine.now(), progress.cpu_ns());
        self.engine.run_until(from + self.timing.interval, &mut self.meter)?;
        if let Some((host, why)) = self.meter.halted() {
            return Err(SessionError::Halted {
                client: self.engine.name(*host).to_owned(),
                why: why.clone(),
            });
        }
        let now = self.engine.now();
        let status = self.status(stage);
        let mut latest = self.meter.interval((from, now), &status);
        let used = progress.cpu_ns().zip(cpu_before).map(|(after, before)| after - before);
        for interval in &mut latest {
            interval.client_cpu_permille = used.map(|ns| ns * 1_000 / interval.length_ns.max(1));
        }
        progress.interval(stage, phase, &latest);
        series.iter_mut().zip(latest).for_each(|(series, interval)| series.push(interval));
        Ok(())
    }

    /// Returns each load's offered rate, backlog and lag.
    fn status(&self, stage: &Stage) -> Vec<LoadStatus> {
        let mut status: Vec<LoadStatus> = self
            .loads
            .iter()
            .zip(&stage.paces)
            .enumerate()
            .map(|(index, (load, pace))| LoadStatus {
                offered_per_1000_s: offered(&part(pace, u64::from(self.share.1)), Span::from_secs(1_000)),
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

    fn view(&self, host: HostId) -> ClientView {
        match self.engine.node(host) {
            Some(Member::Client(client)) => client.view(),
            _ => ClientView::default(),
        }
    }

    /// Starts a client process with a single workload.
    fn start(&mut self, kind: &str, workload: Arc<dyn WorkloadConfig>) -> HostId {
        self.next.2 += 1;
        let name = format!("trial-bench-{kind}-{}", self.next.2);
        let config = ClientConfig {
            // The cluster is under test, so a fault of Kafka's producer must not cost records.
            behavior: Behavior::default().mending([KafkaFault::FirstBatchOvertaken]),
            client_id: StrBytes::from_string(name.clone()),
            bootstrap: self.bootstrap.clone(),
            workloads: vec![workload],
            stop_at: None,
            mark: RunMark::default(),
        };
        let config = MemberConfig::Client(config);
        let spec = HostSpec { name, ports: Vec::new(), profile: MachineProfile::default(), config };
        let host = self.engine.add_host(spec);
        self.engine.start(host, &mut self.meter);
        host
    }

    fn produce(&mut self, stage: &Stage) {
        let start_at = self.engine.now();
        for index in 0..self.loads.len() {
            let load = self.loads[index].clone();
            let of = load.producers * load.topics.len() as u32;
            let pace = part(&stage.paces[index], u64::from(self.share.1));
            let first_number = self.next.0;
            for client in 0..of {
                let topic = &load.topics[(client % load.topics.len() as u32) as usize];
                let workload = Arc::new(StreamWorkload {
                    topic: topic_name(&topic.name),
                    share: Share { first_number, index: client, count: 1, of },
                    pace: pace.clone(),
                    start_at,
                    stop_at: None,
                    keys: load.keys,
                    corpus: load.values.clone(),
                    config: merged(&load.producer, &stage.producer),
                    transaction: load.transaction,
                    reuse: stage.reuse,
                });
                let host = self.start("producer", workload);
                self.producers.push(Client { host, load: index });
            }
            self.meter.producers(of, index);
            self.next.0 += of;
        }
    }

    fn consume(&mut self, stage: &Stage) -> Result<(), SessionError> {
        let wanted = stage.consumes.then(|| stage.consumer.clone());
        if self.consuming == wanted {
            return Ok(());
        }
        let stopping = std::mem::take(&mut self.consumers);
        self.stop(&stopping)?;
        self.consuming = wanted;
        if !stage.consumes {
            return Ok(());
        }
        for index in 0..self.loads.len() {
            let load = self.loads[index].clone();
            for (number, group) in load.groups.iter().enumerate() {
                for topic in &load.topics {
                    let (first_number, of) = (self.next.1, group.consumers * self.share.1);
                    self.meter.consumers(first_number, of, index, number);
                    for client in 0..group.consumers {
                        let workload = Arc::new(DrainWorkload {
                            topic: topic_name(&topic.name),
                            share: Share {
                                first_number,
                                index: self.share.0 * group.consumers + client,
                                count: 1,
                                of,
                            },
                            group: group.id.clone().map(StrBytes::from_string),
                            start_at: Time::ZERO,
                            stop_at: None,
                            decode: !stage.reuse,
                            config: merged(&group.config, &stage.consumer),
                        });
                        let host = self.start("consumer", workload);
                        self.consumers.push(Client { host, load: index });
                    }
                    self.next.1 += of;
                }
            }
        }
        Ok(())
    }

    /// Stops the stage's producers and lets the consumers catch up.
    fn stop_producers(&mut self, stage: &Stage) -> Result<(), SessionError> {
        let stopping = std::mem::take(&mut self.producers);
        self.stop(&stopping)?;
        let deadline = self.engine.now() + STOP_TIMEOUT;
        let unread =
            |session: &Self| session.status(stage).iter().any(|load| load.lags.iter().any(|lag| *lag > 0));
        while unread(self) && self.engine.now() < deadline {
            self.engine.run_until(self.engine.now() + Span::from_millis(50), &mut self.meter)?;
        }
        Ok(())
    }

    /// Shuts the clients down and waits for them to exit.
    fn stop(&mut self, clients: &[Client]) -> Result<(), SessionError> {
        if clients.is_empty() {
            return Ok(());
        }
        let hosts =
            Hosts::new(clients.iter().map(|client| self.engine.name(client.host).to_owned()).collect());
        // Applying only the first half of a restart acts as SIGTERM.
        self.engine.apply(&Fault::Restart(hosts.clone()), &mut self.meter)?;
        let deadline = self.engine.now() + STOP_TIMEOUT;
        while clients.iter().any(|client| self.engine.node(client.host).is_some())
            && self.engine.now() < deadline
        {
            self.engine.run_until(self.engine.now() + Span::from_millis(20), &mut self.meter)?;
        }
        // A client that is still draining its buffer would distort the next stage.
        self.engine.apply(&Fault::Kill(hosts), &mut self.meter)?;
        Ok(())
    }

    /// Stops all clients.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn end(&mut self) -> Result<(), SessionError> {
        let mut stopping = std::mem::take(&mut self.producers);
        stopping.append(&mut self.consumers);
        self.stop(&stopping)
    }
}

/// A snapshot of a machine's cumulative resource usage.
struct UsageSnapshot {
    name: String,
    work: Work,
    profile: MachineProfile,
}

impl UsageSnapshot {
    /// Returns the utilization since the snapshot `before`, taken `length` earlier.
    fn since(&self, before: &UsageSnapshot, length: Span) -> MachineUse {
        let share = |used: Span| used.0 * 1_000 / length.0.max(1);
        let sent = |now: u64, then: u64, per_s: u64| {
            let able = u128::from(per_s) * u128::from(length.0) / 1_000_000_000;
            (u128::from(now - then) * 1_000).checked_div(able).unwrap_or(0) as u64
        };
        let (work, then, profile) = (&self.work, &before.work, &self.profile);
        MachineUse {
            name: self.name.clone(),
            cpu_permille: share(work.cpu - then.cpu),
            disk_permille: share(work.disk - then.disk),
            network_in_permille: sent(work.bytes_in, then.bytes_in, profile.nic_in_bytes_per_s),
            network_out_permille: sent(work.bytes_out, then.bytes_out, profile.nic_out_bytes_per_s),
        }
    }
}

/// Returns true if consumers are reading the newest records.
fn has_caught_up(series: &[BenchInterval]) -> bool {
    series.last().is_some_and(|latest| latest.read_records > 0 && latest.lag <= latest.acked_records / 5)
}

/// Returns the number of records offered in `within`; `None` unless the rate is constant.
fn offered(pace: &Pace, within: Span) -> Option<u64> {
    let Pace::Steady(rate) = pace else { return None };
    Some((u128::from(within.0) * u128::from(rate.records) / u128::from(rate.per.0.max(1))) as u64)
}

/// Divides a pace's rate by `parts`.
fn part(pace: &Pace, parts: u64) -> Pace {
    let slower = |rate: trial_client::Rate| trial_client::Rate { per: rate.per.times(parts), ..rate };
    let stages = |stages: &[trial_client::Stage]| {
        let slower = |stage: &trial_client::Stage| trial_client::Stage {
            from: slower(stage.from),
            to: slower(stage.to),
            length: stage.length,
        };
        stages.iter().map(slower).collect()
    };
    match pace {
        Pace::Unlimited => Pace::Unlimited,
        Pace::Steady(rate) => Pace::Steady(slower(*rate)),
        Pace::Stages(all) => Pace::Stages(stages(all)),
        Pace::Cycle(all) => Pace::Cycle(stages(all)),
    }
}

fn worse(one: RunState, other: RunState) -> RunState {
    let rank = |state| match state {
        RunState::Sustained => 0,
        RunState::Unsteady => 1,
        RunState::Overloaded => 2,
        RunState::Interrupted => 3,
    };
    if rank(other) > rank(one) { other } else { one }
}

fn merged(base: &Properties, changed: &Properties) -> Properties {
    base.iter().chain(changed).map(|(key, value)| (key.clone(), value.clone())).collect()
}

fn topic_name(name: &str) -> TopicName {
    trial_client::topic_name(name)
}
