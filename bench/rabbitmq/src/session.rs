//! Runs benchmark stages on RabbitMQ. Each stage warms up, measures and then stops its producers.

use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Duration;

use lapin::options::{BasicQosOptions, ConfirmSelectOptions, QueuePurgeOptions};
use lapin::types::ShortString;
use lapin::{Channel, Connection};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use trial_bench::load::Load;
use trial_bench::session::ending::{self, Readers};
use trial_bench::session::{BenchStage, Phase, ProgressListener, Timing, worse};
use trial_bench::steady;
use trial_node::{Span, Time};
use trial_reports::{BenchInterval, BenchRun, LoadResult, RunState};
use trial_workloads::Pace;

use super::address::Address;
use super::broker::connect;
use super::clients::{Consumer, Producer, Shared};
use super::error::RabbitError;
use super::schedule::{Clock, Schedule};
use super::topology::Topology;

/// Each client gets its own connection up to this limit; beyond it, clients share.
const CONNECTIONS_MAX: usize = 32;
/// Time allowed for producers to stop, and for consumers to read what is left.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// Give up if RabbitMQ blocks publishers for this long.
const BLOCKED_TIMEOUT: Span = Span::from_secs(5);

/// Clients connected to a broker on which the queues already exist.
pub struct RabbitSession<'a> {
    address: &'a Address,
    topology: &'a Topology,
    loads: &'a [Load],
    timing: Timing,
    clock: Clock,
    shared: Vec<Arc<Shared>>,
    producers: Vec<Vec<Producer>>,
    consumers: JoinSet<lapin::Result<()>>,
    /// Producer connections, which RabbitMQ blocks when it is low on memory or disk.
    producing: Vec<Connection>,
    /// Kept open for the consumers.
    _consuming: Vec<Connection>,
    /// Channel for administrative operations.
    channel: Channel,
}

/// The producers of a stage.
struct StageTasks {
    schedules: Vec<Arc<Schedule>>,
    producers: JoinSet<lapin::Result<()>>,
    /// Dropping these stops the schedules' timer threads.
    _time: Vec<Sender<()>>,
}

impl<'a> RabbitSession<'a> {
    /// Opens the client connections and starts the consumers.
    ///
    /// # Errors
    /// [`RabbitError`].
    pub async fn open(
        address: &'a Address,
        topology: &'a Topology,
        loads: &'a [Load],
        timing: Timing,
        connection: &Connection,
    ) -> Result<RabbitSession<'a>, RabbitError> {
        let of = |error| RabbitError::of(address, error);
        let clock = Clock::start();
        let shared =
            |load: &Load| Arc::new(Shared::new(clock, load.keys, load.values.clone(), load.groups.len()));
        let shared: Vec<Arc<Shared>> = loads.iter().map(shared).collect();

        let consuming = connections(address, "consumer", topology.consumers()).await?;
        let mut consumers = JoinSet::new();
        for queue in &topology.queues {
            let Some(reader) = queue.reader else { continue };
            let channel = consuming[reader.consumer % consuming.len()].create_channel().await.map_err(of)?;
            let prefetch = address.prefetch.value as u16;
            channel.basic_qos(prefetch, BasicQosOptions::default()).await.map_err(of)?;
            let consumer = Consumer {
                channel,
                queue: queue.name.as_str().into(),
                group: reader.group,
                acknowledge_after: usize::from(prefetch / 4).max(1),
            };
            consumers.spawn(consumer.run(shared[topology.exchanges[queue.exchange].load].clone()));
        }

        let count = |load: &Load| load.producers as usize * load.topics.len();
        let producing = connections(address, "producer", loads.iter().map(count).sum()).await?;
        let mut producers = Vec::new();
        let mut lines = producing.iter().cycle();
        for (index, load) in loads.iter().enumerate() {
            let exchanges: Vec<_> =
                topology.exchanges.iter().filter(|exchange| exchange.load == index).collect();
            let mut of_load = Vec::new();
            for producer in 0..count(load) {
                let exchange = exchanges[producer % exchanges.len()];
                let line = lines.next().expect("producers have at least one connection");
                let channel = line.create_channel().await.map_err(of)?;
                channel.confirm_select(ConfirmSelectOptions::default()).await.map_err(of)?;
                of_load.push(Producer {
                    channel,
                    exchange: exchange.name.as_str().into(),
                    partitions: (0..exchange.partitions).map(|n| ShortString::from(n.to_string())).collect(),
                    index: producer as u64,
                    unconfirmed_max: address.unconfirmed.value as usize,
                });
            }
            producers.push(of_load);
        }

        let channel = connection.create_channel().await.map_err(of)?;
        Ok(RabbitSession {
            address,
            topology,
            loads,
            timing,
            clock,
            shared,
            producers,
            consumers,
            producing,
            _consuming: consuming,
            channel,
        })
    }

    pub fn loads(&self) -> &[Load] {
        self.loads
    }

    /// Runs a stage: starts its producers, waits for a steady state, measures, and stops them.
    ///
    /// # Errors
    /// [`RabbitError`].
    pub async fn run(
        &mut self,
        stage: &BenchStage,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchRun, RabbitError> {
        let begun = self.clock.now();
        let mut work = self.produce(stage);
        let mut series: Vec<Vec<BenchInterval>> = vec![Vec::new(); self.loads.len()];
        let mut steady = self.timing.warmup_max == Span::ZERO;

        while !steady && self.clock.now().since(begun) < self.timing.warmup_max && !progress.is_interrupted()
        {
            self.interval(stage, begun, Phase::WarmUp, &mut work, &mut series, progress).await?;
            let is_steady = |(series, load): (&Vec<BenchInterval>, &Load)| {
                steady::is_steady(series, !load.groups.is_empty())
            };
            steady = series.iter().zip(self.loads).all(is_steady);
            if is_silent(&series) && self.clock.now().since(begun) >= BLOCKED_TIMEOUT && self.is_blocked() {
                return Err(RabbitError::Blocked);
            }
        }
        if !steady && is_silent(&series) && !progress.is_interrupted() {
            return Err(RabbitError::Unconfirmed { waited: self.timing.warmup_max });
        }

        let from = self.clock.now();
        let first = series.first().map_or(0, Vec::len);
        let cpu_before = progress.cpu_ns();
        for load in &self.shared {
            load.tally().begin();
        }
        let until = from + self.timing.measured;
        let end = |series: &[Vec<BenchInterval>]| {
            let is_paused =
                series.iter().zip(&stage.paces).any(|(load, pace)| steady::ends_in_pause(load, pace));
            if is_paused { until + steady::OVERTIME_MAX } else { until }
        };
        while self.clock.now() < end(&series) && !progress.is_interrupted() {
            let left = until.max(self.clock.now()).since(self.clock.now());
            self.interval(stage, begun, Phase::Measured { left }, &mut work, &mut series, progress).await?;
        }
        let measured = self.clock.now().since(from);
        let client_cpu_ns = progress.cpu_ns().zip(cpu_before).map(|(after, before)| after - before);

        let mut state = RunState::Sustained;
        let mut results = Vec::new();
        for (index, series) in series.into_iter().enumerate() {
            let mut result = self.end_measurement(index, work.schedules[index].intended());
            self.shared[index].tally().begin();
            result.offered_per_1000_s = offered(&stage.paces[index], Span::from_secs(1_000));
            let of_load = steady::judge(
                &series[first..],
                &result.groups,
                offered(&stage.paces[index], measured),
                stage.paces[index] != Pace::Unlimited,
                steady,
            );
            state = worse(state, of_load);
            result.series = series;
            results.push(result);
        }

        let ending = self.stop(work, progress).await?;
        let mut run = BenchRun {
            name: stage.name.clone(),
            warmup_ns: from.since(begun).0,
            measured_ns: measured.0,
            loads: results,
            client_cpu_ns,
            ..BenchRun::empty(state)
        };
        if progress.is_interrupted() {
            run.state = RunState::Interrupted;
        } else {
            ending::complete(&mut run, &ending, Readers::Own);
        }
        Ok(run)
    }

    fn end_measurement(&self, index: usize, intended: u64) -> LoadResult {
        let load = &self.loads[index];
        let groups = Vec::from_iter(load.groups.iter().map(|group| group.id.clone().unwrap_or_default()));
        self.shared[index].tally().end(&load.name, &groups, intended)
    }

    fn produce(&self, stage: &BenchStage) -> StageTasks {
        let mut work = StageTasks { schedules: Vec::new(), producers: JoinSet::new(), _time: Vec::new() };
        for ((shared, producers), pace) in self.shared.iter().zip(&self.producers).zip(&stage.paces) {
            shared.tally().begin_stage();
            let schedule = Arc::new(Schedule::new(self.clock, pace, producers.len() as u32));
            for producer in producers {
                work.producers.spawn(producer.clone().run(shared.clone(), schedule.clone()));
            }
            let (time, stopped) = std::sync::mpsc::channel();
            let passing = schedule.clone();
            // The task ends when `work` is dropped.
            drop(tokio::task::spawn_blocking(move || passing.run(&stopped)));
            work._time.push(time);
            work.schedules.push(schedule);
        }
        work
    }

    /// Waits for one interval and records its figures.
    async fn interval(
        &mut self,
        stage: &BenchStage,
        begun: Time,
        phase: Phase,
        work: &mut StageTasks,
        series: &mut [Vec<BenchInterval>],
        progress: &mut dyn ProgressListener,
    ) -> Result<(), RabbitError> {
        let from = self.clock.now();
        let cpu_before = progress.cpu_ns();
        sleep(Duration::from_nanos(self.timing.interval.0)).await;
        self.check(&mut work.producers)?;
        let since = |at: Time| Time(at.since(begun).0);
        let times = (since(from), since(self.clock.now()));
        let close = |(shared, schedule): (&Arc<Shared>, &Arc<Schedule>)| {
            shared.tally().interval(times, schedule.intended())
        };
        let latest = self.shared.iter().zip(&work.schedules).map(close).collect();
        progress.close_interval(stage, phase, cpu_before, latest, series);
        Ok(())
    }

    /// Fails if a client has exited early.
    fn check(&mut self, producers: &mut JoinSet<lapin::Result<()>>) -> Result<(), RabbitError> {
        let ended = producers.try_join_next().or_else(|| self.consumers.try_join_next());
        match ended {
            None => Ok(()),
            Some(Ok(Ok(()))) => Err(RabbitError::QueueGone),
            Some(Ok(Err(error))) => Err(RabbitError::of(self.address, error)),
            Some(Err(panic)) => std::panic::resume_unwind(panic.into_panic()),
        }
    }

    /// Returns true if RabbitMQ has blocked a producer connection.
    fn is_blocked(&self) -> bool {
        self.producing.iter().any(|connection| connection.status().blocked())
    }

    /// Stops the stage's producers, lets consumers catch up, and purges anything they do not read in time. Returns the
    /// figures of that time.
    async fn stop(
        &mut self,
        mut work: StageTasks,
        progress: &dyn ProgressListener,
    ) -> Result<Vec<LoadResult>, RabbitError> {
        for schedule in &work.schedules {
            schedule.stop();
        }
        let all = async { while work.producers.join_next().await.is_some() {} };
        let is_over = timeout(STOP_TIMEOUT, all).await.is_ok();
        if !is_over {
            work.producers.shutdown().await;
        }
        let deadline = self.clock.now() + Span(STOP_TIMEOUT.as_nanos() as u64);
        let unread =
            |session: &Self| session.shared.iter().any(|load| load.tally().lags().any(|lag| lag > 0));
        while unread(self) && self.clock.now() < deadline && !progress.is_interrupted() {
            sleep(Duration::from_millis(20)).await;
        }

        let ending = Vec::from_iter((0..self.loads.len()).map(|index| self.end_measurement(index, 0)));
        if unread(self) && !progress.is_interrupted() {
            self.purge().await?;
        }
        Ok(ending)
    }

    async fn purge(&self) -> Result<(), RabbitError> {
        for queue in &self.topology.queues {
            let Some(reader) = queue.reader else { continue };
            let purging = self.channel.queue_purge(queue.name.as_str().into(), QueuePurgeOptions::default());
            let purged = purging.await.map_err(|error| RabbitError::of(self.address, error))?;
            let load = self.topology.exchanges[queue.exchange].load;
            self.shared[load].tally().purged(reader.group, purged.into());
        }
        Ok(())
    }
}

/// Opens one connection per client, up to [`CONNECTIONS_MAX`].
pub(super) async fn connections(
    address: &Address,
    of: &str,
    clients: usize,
) -> Result<Vec<Connection>, RabbitError> {
    let mut connections = Vec::new();
    for n in 0..clients.min(CONNECTIONS_MAX) {
        connections.push(connect(address, &format!("trial-bench-{of}-{n}")).await?);
    }
    Ok(connections)
}

fn is_silent(series: &[Vec<BenchInterval>]) -> bool {
    series.iter().flatten().all(|interval| interval.acked_records == 0)
}

/// Returns the number of messages offered in `within`; `None` unless the rate is constant.
fn offered(pace: &Pace, within: Span) -> Option<u64> {
    let Pace::Steady(rate) = pace else { return None };
    Some((u128::from(within.0) * u128::from(rate.records) / u128::from(rate.per.0.max(1))) as u64)
}
