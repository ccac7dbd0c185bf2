//! The apparatus of one try: a recorded cluster, its ports, the application's processes and Trial's own clients.
//!
//! One thread drives all of them by calling [`Rig::tick`], usually through [`Rig::wait`].

mod access;
mod clients;
mod instances;
mod launch;
mod named_files;
mod offsets;
mod operator;
mod pace;
mod ports;
mod proxies;
mod reaction;
mod readiness;
mod reports;
mod requests;
mod schemas;
mod setup;
mod stalls;
mod tap;
mod traffic;
mod turns;
mod waits;
mod writes;

use std::hash::{BuildHasher, RandomState};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tempfile::TempDir;
use trial_node::{Span, Time};
use trial_process::{Exit, Service, SharedClock, WriteKind};
use trial_promises::Entry;
use trial_real_brokers::Guest;
use trial_reports::RunRecord;
use trial_reports::app::{OutputLine, TryEvent};
use trial_runner::{OutsideHost, Run};
use trial_scenarios::app_host;
use trial_serve::session::{SessionEntry, SessionOutcome};
use trial_serve::{BrokerListeners, ControlCommand, FaultId, ServedCluster, Server};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::{Engine, HostState};

pub(crate) use clients::{OwnClients, Reader};
pub(crate) use launch::shares_state;
pub use launch::{BOOTSTRAP_VARIABLES, with_brokers};
pub(crate) use pace::{Clock, Mark, Patience};
pub(crate) use reaction::Reaction;
pub use setup::DEFAULT_CLUSTER;
pub(crate) use setup::{ClusterSetup, partitions};
pub(crate) use traffic::Exchange;

use self::access::Access;
use self::instances::Instance;
use self::launch::Surroundings;
use self::pace::{Activity, Pace, Skipping, TICK};
use self::reports::Reports;
use self::requests::Requests;
use self::stalls::Stalls;
use self::tap::Tap;
use crate::baseline::Baseline;
use crate::chain::{Hazard, Step};
use crate::conduct::{Conduct, Offsets};
use crate::obstacle::{Halt, Obstacle};
use crate::plan::is_of_one_try;
use crate::transcript::Transcript;
use crate::{App, Schedule, TestPlan, reading, words};

/// The time that the cluster runs ahead after a request, so that its answer costs no real wait.
const LEAD_STEP: Span = Span::from_millis(1);
/// The most by which it is ever ahead.
const LEAD_MAX: Span = Span::from_millis(20);
/// The longest sleep, and the time between two looks at an application on the real clock.
const SLEEP_MAX: Duration = Duration::from_millis(20);

/// Behavior that the user should hear of once, but that ends no try.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Oddity {
    IgnoresSigterm,
    Floods,
    StartsSlowly,
    CleanupFails,
    NeedsRealTime,
}

/// The flags that end all tries of a sweep.
#[derive(Clone, Copy)]
pub(crate) struct Brakes<'a> {
    /// Set by the user.
    pub stop: &'a AtomicBool,
    /// Set by a try in which a wait of the application did not follow the skipped clock.
    pub has_left_clock: &'a AtomicBool,
    /// Set once the tries under way are not needed: after a failure with `--fail-fast`, or when a search has its answer.
    pub is_called_off: &'a AtomicBool,
}

impl Brakes<'_> {
    pub fn are_on(self) -> bool {
        [self.stop, self.has_left_clock, self.is_called_off].iter().any(|flag| flag.load(Ordering::Relaxed))
    }
}

/// A try's link to the sweep.
#[derive(Clone, Copy)]
pub(crate) struct Oversight<'a> {
    pub brakes: Brakes<'a>,
    pub notice: &'a (dyn Fn(Oddity, &[OutputLine]) + Sync),
}

/// An instance is at work again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Comeback {
    pub at_ns: u64,
    pub instance: u32,
    /// False if it was only frozen.
    pub is_start: bool,
}

/// The things that happened to the processes in a try.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    pub events: Vec<TryEvent>,
    /// The moments at which an instance started or woke up.
    pub comebacks: Vec<Comeback>,
    /// The time at which Trial first gave up waiting for outputs, and restarted the application.
    pub rescue_ns: Option<u64>,
    pub output: Vec<OutputLine>,
    /// Its lines from the start on, if it takes turns.
    pub log: Vec<OutputLine>,
    /// Their size.
    pub log_bytes: usize,
    pub transcript: Transcript,
    pub starts: usize,
    /// The ends that nobody asked for, with their instances.
    pub exits: Vec<(u32, Exit)>,
    /// The reason that the process gave for the last of those.
    pub last_words: Option<String>,
    /// The requests that change something or bring records.
    pub requests: Vec<Exchange>,
    /// The instances that have come up, each with whether it follows the skipped clock.
    pub come_up: SortedMap<u32, bool>,
    /// The idle time until all instances were at work.
    pub start_took: Duration,
    /// The same in the time by which stalls are measured.
    pub start_waited: Span,
    /// True if it has fallen silent with input that it had fetched, but not committed. Only a run without faults looks.
    pub commits_late: bool,
    /// The longest time without progress after which the application went on, once it had all input.
    pub lull: Span,
    /// The topics in which it commits for ever, without an output.
    pub endless: SortedSet<String>,
    /// The topics that it fetches only once they have input.
    pub waiting_for_input: SortedSet<String>,
    /// The rows that `--result` last printed while the application ran.
    pub last_rows: Vec<Entry>,
    pub rows_changed_at: Time,
    pub reports: Reports,
    /// The writes of each application to anything but Kafka, by kind, if they are watched.
    pub writes: Vec<[u32; 3]>,
    /// The same after the first wave of a run without faults.
    pub first_writes: Vec<[u32; 3]>,
    /// The committed offsets when a fault first killed an instance.
    pub committed_at_kill: Option<Offsets>,
    /// True if a try needed one more instance, which did not come up.
    pub lacks_spare: bool,
    /// True if a process was seen with a TCP connection to anything but the cluster.
    pub has_other_peers: bool,
    /// The same, if Trial has seen such a connection in this try. Only the first run looks.
    pub has_foreign_peer: bool,
    /// The ports of all connections. Only the first run has them.
    pub peer_ports: SortedSet<u16>,
    /// True if one of those leads to the cluster or to a proxy.
    pub has_own_connection: bool,
    /// True for each kind of write whose service a proxy made fail.
    pub failed_services: [bool; 3],
    /// The longest real time in which a service behind a proxy was silent before it answered.
    pub longest_call: Duration,
    /// True if a call was open at the last look at a running process.
    pub has_open_call: bool,
    /// True if the clock has skipped while a service owed an answer, although no frozen instance could hold a lock.
    pub has_hurried_call: bool,
    /// The same for any length of time, under the scheduler. A lock of the application's own may have been the cause.
    pub has_overdue_call: bool,
    /// See [`stalls`].
    pub longest_stall: Span,
    /// The longest part of a stall for which Trial saw no reason.
    pub unexplained_stall: Span,
    /// The faults without an end that Trial had to heal, in words.
    pub healed: Vec<String>,
    /// One for each round of a chain that was played.
    pub reactions: Vec<Reaction>,
    /// The same rounds, without the steps whose request never came.
    pub played: Vec<Vec<Step>>,
    /// The reason for which `kill-at-risk` fired.
    pub hazard: Option<Hazard>,
    /// The process of each application that could take turns, or the reason why none can. Only the first run looks.
    pub services: SortedMap<usize, Result<Service, &'static str>>,
    /// The most CPU time that a process has taken. Only the first run looks.
    pub cpu_time: Duration,
    /// True if a process is a Go program. Only the first run looks.
    pub has_go: bool,
    /// The reason why a process does not follow the skipped clock.
    pub why_real_clock: Option<&'static str>,
    /// The number of looks at which an instance was computing, or that of its turns.
    pub busy_looks: u64,
    pub oddities: SortedSet<Oddity>,
}

impl Seen {
    /// Returns `None` until an instance is up.
    pub fn follows_clock(&self) -> Option<bool> {
        self.come_up.values().copied().min()
    }

    /// Counts the exits with an error.
    pub fn crashes(&self) -> usize {
        self.exits.iter().filter(|(_, exit)| *exit != Exit::Code(0)).count()
    }
}

/// See the [module](self).
pub(crate) struct Rig<'a> {
    pub plan: &'a TestPlan,
    /// `None` in the first run.
    pub baseline: Option<&'a Baseline>,
    /// The application at which the try is aimed.
    pub target: usize,
    pub clients: OwnClients,
    pub requests: Requests,
    /// The last offsets of the tables.
    pub table_ends: Offsets,
    pub seen: Seen,
    /// Looks at the processes at every tick, even on the real clock.
    pub is_watching_closely: bool,
    /// Watches the writes of new processes, which costs a system call for each.
    pub watches_writes: bool,
    /// Lets the threads of new processes stall in their own code, which makes that slower.
    pub stalls_in_own_code: bool,
    oversight: Oversight<'a>,
    stalls: Stalls,
    stall_limit: Option<Span>,
    has_faults: bool,
    is_throttled: bool,
    /// True while threads are made to stall for longer than computing would take.
    has_stalls: bool,
    /// See [`Try::is_repetition`](crate::tries::Try::is_repetition).
    is_repetition: bool,
    /// The last time at which the application had work. Only one that takes turns needs it.
    worked_at: Time,
    /// The number of its open transactions in databases at the last step.
    transactions: usize,
    /// The kinds of service that refuse connections.
    down: Vec<WriteKind>,
    /// The value of `{try}`.
    name: String,
    /// The ports of the cluster and of the proxies.
    ports: Vec<u16>,
    /// Those of the instances. Trial sees a process there at work, so a call needs no slower clock.
    app_ports: Vec<u16>,
    cluster: Tap,
    real: Option<trial_real_broker_run::Started>,
    server: Server,
    // Processes must end before their clock and their folder go, so the order of these fields matters.
    instances: Vec<Instance>,
    pace: Pace,
    /// The folder that the application may use.
    dir: PathBuf,
    scratch: TempDir,
}

impl<'a> Rig<'a> {
    /// Starts a cluster and the proxies. The recording goes to `session`, or is thrown away.
    pub fn new(
        plan: &'a TestPlan,
        setup: ClusterSetup<'a>,
        session: Option<&Path>,
        oversight: Oversight<'a>,
    ) -> Result<Rig<'a>, Obstacle> {
        let no_folder =
            |error| Obstacle::new(format!("cannot use a temporary folder: {error}; check TMPDIR"));
        let scratch = tempfile::Builder::new().prefix("trial-").tempdir().map_err(no_folder)?;
        let folder = |name: &str| {
            let folder = scratch.path().join(name);
            std::fs::create_dir(&folder).map(|()| folder).map_err(no_folder)
        };

        let unkept = scratch.path().join("session.trial");
        let (recorded, wall_start_ms, real) = setup::cluster(
            plan,
            setup,
            session.unwrap_or(&unkept),
            wall_clock_ms() + setup.clock_shift.as_millis().cast_signed(),
        )?;
        let mut cluster = Tap::new(recorded, plan, setup.target);
        let mut clients = OwnClients::new(cluster.run(), plan, wall_start_ms, setup.compression);
        setup::register_schemas(plan, &mut clients, &mut cluster)?;
        let table_ends = setup::load_tables(plan, setup.input, &mut clients, &mut cluster)?;

        let run = cluster.run();
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let mut server = Server::bind(any_port, BrokerListeners::of(run)).map_err(Obstacle::new)?;
        let mut instances = Vec::new();
        let mut ports = Vec::new();
        for (number, host) in (0..).zip(run.scenario.app_hosts()) {
            let from = OutsideHost::App(number);
            let (access, guest) = if let Schedule::On(scouted) = &plan.schedule {
                // A varied run has other random numbers, so that none in an output passes for a result.
                let seed = setup.seed ^ setup.clock_shift.0;
                let (home, hosts) = (folder(&format!("turns-{number}"))?, run.destinations());
                let guest = Guest::new(&host, &home, &hosts, seed, turns::patience(scouted.cpu_time));
                (Access::by_name(&run.scenario, &hosts), Some(guest.map_err(Obstacle::new)?))
            } else {
                (Access::open(&mut server, from, &run.scenario, &plan.ports, scratch.path())?, None)
            };
            ports.extend(&access.ports);

            let tmp = folder(&host)?;
            instances.push(Instance {
                number,
                access,
                proxies: Vec::new(),
                port: ports::choose(plan, &plan.apps[cluster.apps[number as usize]], number)?,
                tmp,
                is_wanted: false,
                running: None,
                guest,
                start: 0,
                restart_at: None,
            });
        }
        server.accept(&cluster);

        let may_skip = plan.speed > 1 && !plan.takes_turns();
        let shared = if may_skip { SharedClock::create(&folder("clock")?).map_err(no_folder)? } else { None };
        let mut rig = Rig {
            plan,
            clients,
            baseline: setup.baseline,
            target: setup.target,
            requests: Requests::default(),
            table_ends,
            seen: Seen {
                has_other_peers: (shares_state(plan) && plan.outside.is_empty())
                    || setup.baseline.is_some_and(|it| it.has_other_peers),
                writes: vec![[0; 3]; plan.apps.len()],
                ..Seen::default()
            },
            app_ports: instances.iter().map(|instance| instance.port).collect(),
            is_watching_closely: false,
            watches_writes: setup.baseline.is_none(),
            // The varied run shows that this alone changes no result.
            stalls_in_own_code: plan.takes_turns() && setup.clock_shift > Span::ZERO,
            oversight,
            ports,
            stalls: Stalls::new(setup.baseline.map(|it| it.fates(plan, setup.input)).unwrap_or_default()),
            stall_limit: setup.stall_limit,
            has_faults: setup.has_faults,
            is_throttled: false,
            has_stalls: false,
            is_repetition: setup.is_repetition,
            worked_at: cluster.now(),
            transactions: 0,
            down: Vec::new(),
            name: format!("trial_{:012x}", RandomState::new().hash_one(scratch.path()) >> 16),
            pace: Pace::new(shared, plan.speed, cluster.now()),
            cluster,
            real,
            server,
            instances,
            dir: folder("dir")?,
            scratch,
        };
        rig.pace.shift_application(setup.clock_shift);
        rig.seen.transcript.ignore(rig.name.clone());
        rig.seen.transcript.ignore(rig.scratch.path().display().to_string());
        // A varied run has them too, so that no duration or name of a thread in an output passes for a result.
        if setup.has_faults || setup.clock_shift > Span::ZERO {
            rig.stall_threads(turns::USUAL_STALL);
        }
        rig.open_proxies()?;
        Ok(rig)
    }

    /// Runs `--reset`, then `work`, and then `--cleanup`, however the work ends.
    pub fn with_fixtures<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T, Halt>) -> Result<T, Halt> {
        let reset = self.surroundings(0).reset();
        // A reset may have failed because the database exists. Only one with the try's name is surely not the user's.
        let may_clean =
            self.plan.cleanup.as_ref().is_some_and(|command| reset.is_ok() || is_of_one_try(command));
        let result = reset.map_err(Halt::Blocked).and_then(|()| work(self));
        if !may_clean {
            return result;
        }

        // A database cannot be dropped while it has connections.
        for instance in &mut self.instances {
            instance.running.iter_mut().for_each(|running| running.process.kill());
            instance.proxies.iter().for_each(|it| it.proxy.set_down(true));
        }
        if let Err(obstacle) = self.surroundings(0).clean_up()
            && self.seen.starts > 0
        {
            (self.oversight.notice)(Oddity::CleanupFails, &obstacle.output);
        }
        result
    }

    /// Begins to note what the application does in the next round of a chain.
    pub fn begin_reaction(&mut self) {
        self.cluster.reactions.push(Reaction::default());
    }

    pub fn run(&self) -> &Run {
        self.cluster.run()
    }

    /// Returns the signs that the application needs another version of Kafka.
    pub fn version_hints(&self) -> Vec<String> {
        let hints = self.cluster.cluster.cluster().last_hints();
        let has_wrong_topic =
            |(app, conduct): (&App, &Conduct)| app.reads.iter().any(|it| conduct.wants_only_others(it));
        let has_other_cause = self.lack_of_brokers().is_some()
            || self.plan.apps.iter().zip(self.conducts()).any(has_wrong_topic);
        if has_other_cause { Vec::new() } else { hints }
    }

    /// Says why no group can have a coordinator, if that is so.
    pub fn lack_of_brokers(&self) -> Option<String> {
        let (replicas, nodes) =
            (self.run().broker_config().offsets_topic_replication_factor, self.run().scenario.cluster.nodes);
        (i64::from(replicas) > i64::from(nodes)).then(|| format!("offsets.topic.replication.factor is {replicas}, but nodes is {nodes}; lower it, and for transactions also the settings transaction.state.log.*"))
    }

    /// Returns true if real brokers cannot keep up.
    pub fn is_overloaded(&self) -> bool {
        self.real.as_ref().is_some_and(|real| real.status().is_overloaded)
    }

    /// By application.
    pub fn conducts(&self) -> &[Conduct] {
        &self.cluster.conducts
    }

    pub fn forget_writes(&mut self) {
        self.cluster.conducts.iter_mut().for_each(Conduct::forget_writes);
    }

    pub fn app_of(&self, instance: u32) -> &'a App {
        &self.plan.apps[self.cluster.apps[instance as usize]]
    }

    /// Names an instance for people.
    pub fn who(&self, instance: u32) -> String {
        words::who(self.plan, self.cluster.apps[instance as usize], instance)
    }

    /// Returns true if all input so far is written or answered.
    pub fn is_fed(&self) -> bool {
        self.clients.feeder.is_idle() && self.requests.is_idle()
    }

    pub fn now(&self) -> Time {
        self.cluster.now()
    }

    pub fn mark(&self) -> Mark {
        Mark { at: self.now(), fair: self.pace.fair }
    }

    /// See [`Pace::waited`].
    pub fn waited(&self) -> Span {
        self.pace.waited
    }

    /// Returns true if time can be skipped while the application runs.
    pub fn is_fast(&self) -> bool {
        self.seen.follows_clock() == Some(true)
    }

    pub fn clock(&self) -> Clock {
        Clock { mark: self.mark(), is_fast: self.is_fast() }
    }

    pub fn is_over(&self, patience: Patience, since: Mark) -> bool {
        self.clock().is_over(patience, since)
    }

    /// Returns true if Trial has read all output and all inner sources, and no transaction is open there.
    pub fn is_output_read(&mut self) -> bool {
        let given_up = reading::given_up(&self.seen, self.baseline);
        let inner =
            self.conducts().iter().flat_map(|conduct| reading::inner_sources(self.plan, conduct, &given_up));
        self.clients.reader.followed = inner.cloned().collect();
        self.clients.reader.is_at_end(self.cluster.run())
    }

    /// Starts [`OwnClients::watcher`], and returns true once it has caught up, or false if it does not.
    pub fn start_watcher(&mut self) -> Result<bool, Halt> {
        let topics = self.plan.sink.topics.iter().chain(self.plan.streams());
        self.clients.watcher = Some(Reader::new(self.run(), self.plan, topics));

        let has_caught_up =
            |rig: &mut Self| rig.clients.watcher.as_mut().is_some_and(|it| it.is_at_end(rig.cluster.run()));
        self.wait(Patience::of(5, 5, 0), has_caught_up)
    }

    /// Runs `--result`.
    pub fn rows(&self) -> Result<Vec<Entry>, Obstacle> {
        let serving = self.plan.apps.iter().position(|app| app.listens && !app.is_mock);
        self.surroundings(self.plan.instances_of(serving.unwrap_or(0)).start).rows()
    }

    pub fn event(&mut self, what: String) {
        self.seen.events.push(TryEvent { at_ns: self.now().0, what });
    }

    /// Injects a fault as the control API would, so that the recording has it.
    pub fn inject(&mut self, fault: &serde_json::Value) -> Result<FaultId, Halt> {
        let answer = self.command(&ControlCommand::Fault(fault.to_string()))?;
        let id =
            serde_json::from_str::<serde_json::Value>(&answer).ok().and_then(|answer| answer["id"].as_u64());
        Ok(FaultId(id.expect("a fault has an id")))
    }

    /// Heals all faults, and disarms those that wait for a request.
    pub fn heal_all(&mut self) -> Result<(), Halt> {
        self.command(&ControlCommand::HealAll).map(drop)
    }

    /// Heals a fault that is active or armed.
    pub fn heal(&mut self, fault: FaultId) -> Result<(), Halt> {
        self.command(&ControlCommand::Heal(fault)).map(drop)
    }

    /// Goes on until `is_done` or the patience is over. Returns true in the first case.
    pub fn wait(
        &mut self,
        patience: Patience,
        mut is_done: impl FnMut(&mut Self) -> bool,
    ) -> Result<bool, Halt> {
        let since = self.mark();
        while !is_done(self) {
            if self.is_over(patience, since) {
                return Ok(false);
            }
            self.tick()?;
        }
        Ok(true)
    }

    /// Lets simulated time pass.
    pub fn pass(&mut self, span: Span) -> Result<(), Halt> {
        self.wait(Patience::exactly(span), |_| false).map(drop)
    }

    /// Lets a little time pass, for all parts.
    pub fn tick(&mut self) -> Result<(), Halt> {
        if self.oversight.brakes.are_on() {
            return Err(Halt::Stopped);
        }

        let is_absent = self.look()?;
        self.step_requests();
        self.measure_stalls();
        if self.stall_limit.is_some_and(|limit| self.seen.longest_stall > limit) {
            return Err(Halt::Stalled);
        }

        if self.plan.takes_turns() {
            return self.tick_in_turns();
        }

        // A scenario's faults have fixed times, so its clock waits for the first request, however late that is.
        if self.seen.starts > 0 && self.seen.follows_clock().is_none() && self.plan.real.is_none() {
            self.pace.hold_at(self.now());
        }
        self.advance(self.pace.now())?;

        let wait = if is_absent {
            Duration::ZERO
        } else if self.seen.follows_clock() == Some(false)
            && !self.is_watching_closely
            && self.plan.real.is_none()
        {
            let next_event = self.cluster.next_event().map_or(Span::ZERO, |at| at.since(self.pace.now()));
            Duration::from_nanos(next_event.0).clamp(TICK, SLEEP_MAX)
        } else {
            TICK
        };
        self.exchange(wait).map(drop)
    }

    /// Ends the processes and the recording. Returns the cluster's own results, and what was seen.
    pub fn close(mut self) -> Result<(RunRecord, Seen), Halt> {
        for instance in 0..self.instances.len() as u32 {
            self.discard(instance)?;
        }
        self.server.close(&mut self.cluster);
        self.command(&ControlCommand::CancelManualFaults)?;

        self.seen.requests = self.cluster.traffic.requests;
        self.seen.reactions = self.cluster.reactions;
        let (served, journal) = self.cluster.cluster.end();
        let record = served.run.finish(&mut |_| ()).map_err(Halt::because)?.record;
        // A replay would lack the real brokers.
        if self.plan.real.is_none() {
            // `close` reports any write error.
            let _written = journal.put(vec![SessionEntry::Outcome(SessionOutcome::of(&record))]);
        }
        journal.close().map_err(|error| Halt::because(format!("cannot write the recording: {error}")))?;
        Ok((record, self.seen))
    }

    /// Looks after the processes if that is due, and skips what time it can. Returns true if none runs.
    fn look(&mut self) -> Result<bool, Halt> {
        if self.plan.takes_turns() {
            return self.supervise().map(|()| false);
        }

        let is_absent = (0..self.instances.len() as u32).all(|instance| !self.is_awake(instance));
        let interval = if self.is_fast() || self.is_watching_closely { TICK } else { SLEEP_MAX };
        if !is_absent && self.pace.since_look() < interval {
            return Ok(false);
        }

        self.supervise()?;
        let of_proxies = self.look_at_proxies()?;
        let (activity, skipping) = self.activity();
        self.seen.busy_looks += u64::from(matches!(activity, Activity::Busy(_)));
        if self.plan.real.is_some() && activity == Activity::Absent {
            // Real brokers cannot skip the time until the application is back.
            self.pace.look(Activity::Idle, Skipping::None);
            return Ok(false);
        }
        self.pace.look(activity, skipping.min(of_proxies));
        Ok(activity == Activity::Absent)
    }

    /// Waits up to `wait` for requests, and lets the cluster begin on them. Returns true if anything came.
    fn exchange(&mut self, wait: Duration) -> Result<bool, Halt> {
        self.cluster.senders.clear();
        if !self.server.receive(&mut self.cluster, wait) {
            return Ok(false);
        }

        for index in 0..self.cluster.senders.len() {
            self.note_request(self.cluster.senders[index]);
        }
        self.advance(self.lead()).map(|()| true)
    }

    fn lead(&self) -> Time {
        if self.plan.takes_turns() {
            return self.now();
        }
        (self.now() + LEAD_STEP).min(self.pace.now() + LEAD_MAX)
    }

    /// Runs the cluster, and a little further whenever Trial's own clients have sent something.
    fn advance(&mut self, mut until: Time) -> Result<(), Halt> {
        loop {
            self.cluster.run_until(until.max(self.now())).map_err(Halt::because)?;
            // A killed process must not learn that its connections have closed.
            self.follow_orders()?;
            match self.plan.takes_turns() {
                true => self.deliver_to_guests()?,
                false => self.server.deliver(&mut self.cluster),
            }
            if self.cluster.take_work() {
                self.pace.worked();
                self.worked_at = self.now();
            }

            until = self.lead();
            if !self.clients.step(&mut self.cluster) || until <= self.now() {
                return Ok(());
            }
        }
    }

    fn follow_orders(&mut self) -> Result<(), Halt> {
        let orders = self.cluster.cluster.cluster_mut().run.take_app_orders();
        orders.into_iter().try_for_each(|order| self.follow(order))
    }

    fn command(&mut self, command: &ControlCommand) -> Result<String, Halt> {
        // A replay first runs all that is due at the instant of each input.
        self.cluster.run_until(self.now()).map_err(Halt::because)?;
        let answer = self.cluster.execute(command).map_err(Halt::because)?;
        self.cluster.run_until(self.now()).map_err(Halt::because)?;

        self.follow_orders()?;
        Ok(answer)
    }

    fn host_state(&self, instance: u32) -> HostState {
        let world = &self.run().world;
        world.state(world.find(&app_host(instance)).expect("each instance has a host"))
    }

    fn is_host_up(&self, instance: u32) -> bool {
        matches!(self.host_state(instance), HostState::Running | HostState::Paused)
    }

    fn is_awake(&self, instance: u32) -> bool {
        self.is_running(instance) && self.host_state(instance) == HostState::Running
    }

    pub fn notice(&mut self, oddity: Oddity) {
        if self.seen.oddities.insert(oddity) {
            (self.oversight.notice)(oddity, &self.seen.output);
        }
    }

    fn surroundings(&self, instance: u32) -> Surroundings<'_> {
        Surroundings {
            plan: self.plan,
            app: self.app_of(instance),
            port: self.instances[instance as usize].port,
            ports: (0..self.plan.apps.len())
                .map(|app| self.app_ports[self.plan.instances_of(app).start as usize])
                .collect(),
            dir: &self.dir,
            access: &self.instances[instance as usize].access,
            proxies: &self.instances[instance as usize].proxies,
            name: &self.name,
            is_proxied: false,
        }
    }
}

/// Reads the real clock, in milliseconds since the Unix epoch.
pub(crate) fn wall_clock_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
}
