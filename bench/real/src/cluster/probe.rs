//! Times the network and the brokers beside a load that is at its limit, so that the verdict can name that limit.
//!
//! A run that keeps up is left alone. Otherwise a thread sends each broker a trivial request now and then, and opens a
//! TCP connection to it, which only the broker's kernel answers.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the cluster and the clock are real")]

use std::net::{TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use trial_bench::question::BenchAnswer;
use trial_bench::session::{BenchStage, Phase, ProgressListener};
use trial_remote_cluster::{BrokerInfo, ClusterAddress, ClusterAdmin};
use trial_reports::{BenchInterval, LimitProbe, Pauses, RunState, median};
use trial_sorted::SortedMap;
use trial_workloads::Pace;

use super::pauses::PauseWatch;
use crate::split::waiting_ns;

/// The pause between rounds. It is prime, so that it does not beat with a periodic stall.
const PAUSE: Duration = Duration::from_millis(37);
/// One round in this many opens connections, since brokers may limit their rate.
const CONNECT_EVERY: u32 = 6;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The requests to an idle broker, of which the quickest counts.
const IDLE_REQUESTS: u32 = 5;
/// A paced load is behind if its backlog is more than one part in this many of an interval's records.
const BEHIND_PART: u64 = 5;

/// The times of one broker in one stage, in ns.
#[derive(Default)]
struct Samples {
    requests: Vec<u64>,
    connects: Vec<u64>,
}

/// Passes progress on, and tells the thread which stage is at its limit.
struct Watcher<'a> {
    progress: &'a mut dyn ProgressListener,
    limited: &'a Mutex<Option<String>>,
    /// This thread's wait for a core up to the last interval.
    waited_ns: u64,
    /// That wait within each stage's measurement.
    starved_ns: SortedMap<String, u64>,
    pause_watch: &'a PauseWatch,
    /// The pauses within each stage's measurement.
    pauses: SortedMap<String, Pauses>,
}

/// Runs `work`, and adds a [`LimitProbe`] to each of its runs that fell behind or had no rate. Also adds their [`Pauses`].
///
/// # Errors
/// Those of `work`. A probe that fails is only left out.
pub fn probed<E>(
    address: &ClusterAddress,
    progress: &mut dyn ProgressListener,
    work: impl FnOnce(&mut dyn ProgressListener) -> Result<BenchAnswer, E>,
) -> Result<BenchAnswer, E> {
    let limited = Mutex::new(None);
    let is_over = AtomicBool::new(false);
    let waited_ns = waiting_ns().unwrap_or(0);
    let pause_watch = PauseWatch::new();
    let mut watcher = Watcher {
        progress,
        limited: &limited,
        waited_ns,
        starved_ns: SortedMap::new(),
        pause_watch: &pause_watch,
        pauses: SortedMap::new(),
    };

    let (answer, probes) = std::thread::scope(|scope| {
        let prober = std::thread::Builder::new().spawn_scoped(scope, || sample(address, &limited, &is_over));
        scope.spawn(|| pause_watch.watch_until(&is_over));
        // The scope waits for the threads, also if `work` panics.
        let end = SetOnDrop(&is_over);
        let answer = work(&mut watcher);
        drop(end);
        (answer, prober.ok().and_then(|thread| thread.join().ok()).flatten().unwrap_or_default())
    });

    let mut answer = answer?;
    for run in &mut answer.runs {
        run.pauses = watcher.pauses.get(&run.name).copied();
    }
    for run in answer
        .runs
        .iter_mut()
        .filter(|run| run.state == RunState::Overloaded || run.offered_per_s().is_none())
    {
        let starved_permille =
            watcher.starved_ns.get(&run.name).map_or(0, |ns| ns * 1_000 / run.measured_ns.max(1));
        run.probe = probes
            .get(&run.name)
            .map(|probe| LimitProbe { starved_permille: starved_permille.min(1_000), ..*probe });
    }
    Ok(answer)
}

struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Probes while a stage is `limited`, and returns the slowest broker's times for each such stage.
fn sample(
    address: &ClusterAddress,
    limited: &Mutex<Option<String>>,
    is_over: &AtomicBool,
) -> Option<SortedMap<String, LimitProbe>> {
    let mut admin = None;
    let mut samples = SortedMap::<(String, i32), Samples>::new();
    let mut round = 0_u32;
    while !is_over.load(Ordering::Relaxed) {
        std::thread::sleep(PAUSE);
        let Some(stage) = lock(limited).clone() else { continue };
        let admin = match &mut admin {
            Some(admin) => admin,
            None => admin.insert(ClusterAdmin::connect(&address.bootstrap, &address.security).ok()?),
        };

        for broker in admin.info().brokers.clone() {
            let request = timed(|| admin.ping(broker.id).ok());
            let connect = round.is_multiple_of(CONNECT_EVERY).then(|| handshake(&broker)).flatten();
            let of_broker = samples.entry((stage.clone(), broker.id)).or_default();
            of_broker.requests.extend(request);
            of_broker.connects.extend(connect);
        }
        round += 1;
    }

    let mut admin = admin?;
    let mut idle = SortedMap::new();
    let mut probes = SortedMap::<String, LimitProbe>::new();
    for ((stage, broker), Samples { requests, connects }) in samples {
        let quickest = || (0..IDLE_REQUESTS).map_while(|_| timed(|| admin.ping(broker).ok())).min();
        let idle_ns = *idle.entry(broker).or_insert_with(quickest);
        let (Some(idle_ns), Some(connect_ns)) = (idle_ns, median(connects, u64::cmp)) else {
            continue;
        };

        let request_ns = mean_wait(&requests);
        if probes.get(&stage).is_none_or(|slowest| slowest.request_ns < request_ns) {
            probes.insert(stage, LimitProbe { idle_ns, request_ns, connect_ns, starved_permille: 0 });
        }
    }
    Some(probes)
}

/// Returns the mean time of a request at a random moment. A slow one also stands for those that it kept from being sent.
fn mean_wait(requests: &[u64]) -> u64 {
    let pause_ns = PAUSE.as_nanos() as f64;
    let waited: f64 = requests.iter().map(|ns| *ns as f64 * (pause_ns + *ns as f64 / 2.0)).sum();
    let elapsed: f64 = requests.iter().map(|ns| pause_ns + *ns as f64).sum();
    (waited / elapsed.max(1.0)) as u64
}

fn handshake(broker: &BrokerInfo) -> Option<u64> {
    // A name can have addresses at which nobody listens.
    let mut addresses = (broker.endpoint.host.as_str(), broker.endpoint.port).to_socket_addrs().ok()?;
    addresses.find_map(|address| timed(|| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).ok()))
}

fn timed<T>(work: impl FnOnce() -> Option<T>) -> Option<u64> {
    let began = Instant::now();
    work().map(|_| began.elapsed().as_nanos() as u64)
}

fn lock(limited: &Mutex<Option<String>>) -> MutexGuard<'_, Option<String>> {
    limited.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ProgressListener for Watcher<'_> {
    fn interval(&mut self, stage: &BenchStage, phase: Phase, latest: &[BenchInterval]) {
        self.progress.interval(stage, phase, latest);

        let waited_ns = waiting_ns().unwrap_or(self.waited_ns);
        let before_ns = std::mem::replace(&mut self.waited_ns, waited_ns);
        let pauses = self.pause_watch.take();
        let Phase::Measured { left } = phase else {
            *lock(self.limited) = None;
            return;
        };
        *self.starved_ns.entry(stage.name.clone()).or_default() += waited_ns.saturating_sub(before_ns);
        if let Some(pauses) = pauses {
            let all = self.pauses.entry(stage.name.clone()).or_default();
            *all = all.and(pauses);
        }

        let is_limited = |(at, pace): (&BenchInterval, &Pace)| {
            at.backlog > 0 && (*pace == Pace::Unlimited || at.backlog > at.acked_records / BEHIND_PART)
        };
        let goes_on = latest.iter().all(|at| left.0 > at.length_ns * 3 / 2);
        *lock(self.limited) =
            (goes_on && latest.iter().zip(&stage.paces).any(is_limited)).then(|| stage.name.clone());
    }

    fn status(&self, what: &str) {
        self.progress.status(what);
    }

    fn is_interrupted(&self) -> bool {
        self.progress.is_interrupted()
    }

    fn cpu_ns(&self) -> Option<u64> {
        self.progress.cpu_ns()
    }
}
