//! The apparatus of one try: a recorded cluster, its ports, the application's processes and Trial's own clients.
//!
//! One thread drives all of them by calling [`Rig::tick`], usually through [`Rig::wait`].

mod clients;
mod instances;
mod launch;
mod pace;
mod schemas;
mod setup;
mod tap;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tempfile::TempDir;
use trial_delivery::Entry;
use trial_node::{Span, Time};
use trial_process::{Exit, SharedClock};
use trial_reports::RunRecord;
use trial_reports::app::{OutputLine, TryEvent};
use trial_runner::{OutsideHost, Run};
use trial_scenarios::app_host;
use trial_server::session::{SessionEntry, SessionOutcome};
use trial_server::{BrokerListeners, ControlCommand, FaultId, ServedCluster, Server};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::{Engine, HostState};

pub(crate) use clients::{OwnClients, Reader};
pub(crate) use launch::shares_state;
pub(crate) use pace::{Mark, Patience};
pub use setup::DEFAULT_CLUSTER;
pub(crate) use setup::{ClusterSetup, partitions};

use self::instances::Instance;
use self::launch::Surroundings;
use self::pace::{Activity, Pace, TICK};
use self::tap::Tap;
use crate::TestPlan;
use crate::conduct::Conduct;
use crate::obstacle::{Halt, Obstacle};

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
}

/// The flags that end all tries of a sweep.
#[derive(Clone, Copy)]
pub(crate) struct Brakes<'a> {
    /// Set by the user.
    pub stop: &'a AtomicBool,
    /// Set by a try in which a wait of the application did not follow the skipped clock.
    pub has_left_clock: &'a AtomicBool,
}

impl Brakes<'_> {
    pub fn are_on(self) -> bool {
        self.stop.load(Ordering::Relaxed) || self.has_left_clock.load(Ordering::Relaxed)
    }
}

/// A try's link to the sweep.
#[derive(Clone, Copy)]
pub(crate) struct Oversight<'a> {
    pub brakes: Brakes<'a>,
    pub notice: &'a (dyn Fn(Oddity, &[OutputLine]) + Sync),
}

/// The things that happened to the processes in a try.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    pub events: Vec<TryEvent>,
    pub output: Vec<OutputLine>,
    pub starts: usize,
    /// The ends that nobody asked for, with their instances.
    pub exits: Vec<(u32, Exit)>,
    /// The instances that have sent a request.
    pub connected: SortedSet<u32>,
    /// Known once an instance has sent a request.
    pub follows_clock: Option<bool>,
    /// The ids that an application without input has reported, each with the start that did so last.
    pub acknowledged: SortedMap<String, usize>,
    /// True if it reported an id again after another start, so that each start may write the same ids.
    pub repeats_ids: bool,
    /// The committed offsets when a fault first killed an instance.
    pub committed_at_kill: Option<SortedMap<i32, i64>>,
    /// True if a try needed one more instance, which did not come up.
    pub lacks_spare: bool,
    /// True if a process was seen with a TCP connection to anything but the cluster.
    pub has_other_peers: bool,
    /// The number of looks at which an instance was computing.
    pub busy_looks: u64,
    pub oddities: SortedSet<Oddity>,
}

impl Seen {
    /// Counts the exits with an error.
    pub fn crashes(&self) -> usize {
        self.exits.iter().filter(|(_, exit)| *exit != Exit::Code(0)).count()
    }
}

/// See the [module](self).
pub(crate) struct Rig<'a> {
    pub plan: &'a TestPlan,
    pub clients: OwnClients,
    pub seen: Seen,
    /// Looks at the processes at every tick, even on the real clock.
    pub is_watching_closely: bool,
    /// Looks for connections to anything but the cluster, which is too slow for every try.
    pub seeks_peers: bool,
    oversight: Oversight<'a>,
    /// The cluster's ports.
    ports: Vec<u16>,
    cluster: Tap,
    real: Option<trial_confirm::Started>,
    server: Server,
    // Processes must end before their clock and their folder go, so the order of these fields matters.
    instances: Vec<Instance>,
    pace: Pace,
    /// The folder that the application may use.
    dir: PathBuf,
    _scratch: TempDir,
}

impl<'a> Rig<'a> {
    /// Starts a cluster and runs `--reset`. The recording goes to `session`, or is thrown away.
    pub fn new(
        plan: &'a TestPlan,
        setup: ClusterSetup<'_>,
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
        let mut cluster = Tap::new(recorded, Conduct::new(plan.input_topic.clone()));
        let reader = Reader::new(cluster.run(), plan.sink.topics().to_vec(), plan.id.clone());
        let topic = plan.input_topic.as_deref().unwrap_or_default();
        let mut clients = OwnClients::new(cluster.run(), topic, reader, wall_start_ms);
        setup::register_schemas(plan, &mut clients, &mut cluster)?;

        let run = cluster.run();
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let mut server = Server::bind(any_port, BrokerListeners::of(run)).map_err(Obstacle::new)?;
        let mut instances = Vec::new();
        let mut ports = Vec::new();
        for (number, host) in (0..).zip(run.scenario.app_hosts()) {
            let addresses = server.bind_for(OutsideHost::App(number)).map_err(Obstacle::new)?;
            let bootstrap = Vec::from_iter(addresses.iter().map(SocketAddr::to_string)).join(",");
            ports.extend(addresses.iter().map(SocketAddr::port));

            let mut services = Vec::new();
            for service in run.scenario.known_services.with_ports() {
                let bound = server.bind_service(
                    OutsideHost::App(number),
                    any_port,
                    run.scenario.ports_of(service.name),
                );
                let bound = bound.map_err(Obstacle::new)?;
                ports.extend(bound.iter().map(SocketAddr::port));
                services.extend((!bound.is_empty()).then(|| (service, server.urls(&bound))));
            }

            let tmp = folder(&host)?;
            instances.push(Instance {
                number,
                bootstrap,
                services,
                tmp,
                is_wanted: false,
                running: None,
                start: 0,
                restart_at: None,
            });
        }
        server.accept(&cluster);

        let shared =
            if plan.speed > 1 { SharedClock::create(&folder("clock")?).map_err(no_folder)? } else { None };
        let mut rig = Rig {
            plan,
            clients,
            seen: Seen::default(),
            is_watching_closely: false,
            seeks_peers: false,
            oversight,
            ports,
            pace: Pace::new(shared, plan.speed, cluster.now()),
            cluster,
            real,
            server,
            instances,
            dir: folder("dir")?,
            _scratch: scratch,
        };
        rig.pace.shift_application(setup.clock_shift);
        rig.surroundings(0).reset()?;
        Ok(rig)
    }

    pub fn run(&self) -> &Run {
        self.cluster.run()
    }

    /// Returns the signs that the application needs a newer version of Kafka.
    pub fn version_hints(&self) -> Vec<String> {
        self.cluster.cluster.cluster().last_hints()
    }

    /// Returns true if real brokers cannot keep up.
    pub fn is_overloaded(&self) -> bool {
        self.real.as_ref().is_some_and(|real| real.status().is_overloaded)
    }

    pub fn conduct(&self) -> &Conduct {
        &self.cluster.conduct
    }

    pub fn now(&self) -> Time {
        self.cluster.now()
    }

    pub fn mark(&self) -> Mark {
        Mark { at: self.now(), fair: self.pace.fair }
    }

    /// Returns true if time can be skipped while the application runs.
    pub fn is_fast(&self) -> bool {
        self.seen.follows_clock == Some(true)
    }

    pub fn is_over(&self, patience: Patience, since: Mark) -> bool {
        let simulated = if self.is_fast() { patience.fast } else { patience.slow };
        self.now().since(since.at) >= simulated && self.pace.fair - since.fair >= patience.fair
    }

    /// Returns true if Trial has read all output, and no transaction is open there.
    pub fn is_output_read(&mut self) -> bool {
        self.clients.reader.is_at_end(self.cluster.run())
    }

    /// Runs `--result`.
    pub fn rows(&self) -> Result<Vec<Entry>, Obstacle> {
        self.surroundings(0).rows()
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
        // A scenario's faults have fixed times, so its clock waits for the first request, however late that is.
        if self.seen.follows_clock.is_none() && self.plan.real.is_none() {
            self.pace.hold_at(self.now());
        }
        self.advance(self.pace.now())?;

        let wait = if is_absent {
            Duration::ZERO
        } else if self.seen.follows_clock == Some(false)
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

        let (served, journal) = self.cluster.cluster.end();
        let record = served.run.finish(&mut |_| ()).map_err(Halt::because)?.record;
        // Real brokers give no trace hash.
        if self.plan.real.is_none() {
            // `close` reports any write error.
            let _written = journal.put(vec![SessionEntry::Outcome(SessionOutcome::of(&record))]);
        }
        journal.close().map_err(|error| Halt::because(format!("cannot write the recording: {error}")))?;
        Ok((record, self.seen))
    }

    /// Looks after the processes if that is due, and skips what time it can. Returns true if none runs.
    fn look(&mut self) -> Result<bool, Halt> {
        let is_absent = (0..self.instances.len() as u32).all(|instance| !self.is_awake(instance));
        let interval = if self.is_fast() || self.is_watching_closely { TICK } else { SLEEP_MAX };
        if !is_absent && self.pace.since_look() < interval {
            return Ok(false);
        }

        self.supervise()?;
        let (activity, may_skip) = self.activity();
        self.seen.busy_looks += u64::from(matches!(activity, Activity::Busy(_)));
        if self.seen.has_other_peers {
            self.pace.slow_down();
        }
        if self.plan.real.is_some() && activity == Activity::Absent {
            // Real brokers cannot skip the time until the application is back.
            self.pace.look(Activity::Idle, false);
            return Ok(false);
        }
        self.pace.look(activity, may_skip);
        Ok(activity == Activity::Absent)
    }

    /// Waits up to `wait` for requests, and lets the cluster begin on them. Returns true if anything came.
    fn exchange(&mut self, wait: Duration) -> Result<bool, Halt> {
        self.cluster.senders.clear();
        if !self.server.receive(&mut self.cluster, wait) {
            return Ok(false);
        }

        for index in 0..self.cluster.senders.len() {
            self.heard_from(self.cluster.senders[index]);
        }
        self.advance(self.lead()).map(|()| true)
    }

    fn lead(&self) -> Time {
        (self.now() + LEAD_STEP).min(self.pace.now() + LEAD_MAX)
    }

    /// Runs the cluster, and a little further whenever Trial's own clients have sent something.
    fn advance(&mut self, mut until: Time) -> Result<(), Halt> {
        loop {
            self.cluster.run_until(until.max(self.now())).map_err(Halt::because)?;
            // A killed process must not learn that its connections have closed.
            self.follow_orders()?;
            self.server.deliver(&mut self.cluster);
            if std::mem::take(&mut self.cluster.has_worked) {
                self.pace.worked();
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

    fn notice(&mut self, oddity: Oddity) {
        if self.seen.oddities.insert(oddity) {
            (self.oversight.notice)(oddity, &self.seen.output);
        }
    }

    fn surroundings(&self, instance: u32) -> Surroundings<'_> {
        Surroundings {
            plan: self.plan,
            dir: &self.dir,
            bootstrap: &self.instances[instance as usize].bootstrap,
            services: &self.instances[instance as usize].services,
        }
    }
}

/// Reads the real clock, in milliseconds since the Unix epoch.
pub(crate) fn wall_clock_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
}
