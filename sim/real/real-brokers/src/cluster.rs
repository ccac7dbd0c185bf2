//! A running cluster of real servers.

use std::fs;
use std::time::Duration;

use trial_disk::DiskFault;
use trial_faults::Fault;
use trial_metadata::MetadataImage;
use trial_node::{Effect, Input, NodeId, Signal, Span, Time, TopicPartition};
use trial_process::{Launch, Process, TurnFolder};
use trial_sorted::SortedMap;
use trial_wire::Header;
use trial_world::Lifecycle;
use trial_world::servers::{Network, RealProgram, RealServers, ServerError, Survey};

use crate::clock::{Clock, Origin, RealClock, SeededClock};
use crate::error::{BrokersError, Result};
use crate::exceptions::Exception;
use crate::guest::Program;
use crate::plan::{ClusterPlan, Launcher, Software};
use crate::ports::Ports;
use crate::relay::Relay;
use crate::scratch::Scratch;
use crate::server::{Server, Site, run_command};
use crate::shadow::{BugDamage, Images, Shadow};
use crate::sockets::Sockets;
use crate::surveyor::{Awake, Surveyor};
use crate::trail::{Mark, Trail};

/// The time between two looks for exits and output, and between two refills of the throttles.
const WATCH_EVERY: Span = Span::from_millis(20);
/// The time in which fenced brokers and their clients come back.
const RECOVERY: Span = Span::from_secs(30);

/// The processes of a cluster. Dropping it kills them and removes their data.
pub struct Cluster {
    pub(crate) launcher: Launcher,
    pub(crate) plan: ClusterPlan,
    // Processes must end before their clock and their folder go, so the order of these fields matters.
    pub(crate) servers: SortedMap<NodeId, Server>,
    programs: Vec<Program>,
    pub(crate) surveyor: Surveyor,
    pub(crate) sockets: Sockets,
    images: Images,
    pub(crate) relay: Relay,
    clock: Clock,
    marks: Vec<Mark>,
    why_real_clock: Option<String>,
    watch_at: Time,
    has_formed: bool,
    /// The metadata at the first time zero. A fault whose traces could mislead a later run takes it away.
    pub(crate) pristine: Option<MetadataImage>,
    scratch: Scratch,
}

/// The facts about a cluster's life that no judge has seen.
#[derive(Clone, Debug, Default)]
pub struct ClusterStatus {
    /// True if the servers run under the seeded scheduler.
    pub is_seeded: bool,
    /// The reason why they do not, although they were meant to.
    pub why_real_clock: Option<String>,
    /// The reason why each of them starts a new JVM, although it takes turns.
    pub why_cold: Option<String>,
    /// True if a server has ever computed for seconds without rest while the clock ran.
    pub was_overloaded: bool,
    /// True if that was so recent that the cluster may still be recovering from it.
    pub is_overloaded: bool,
    /// The unexpected exceptions in the servers' output, each with its host.
    pub exceptions: Vec<(String, Exception)>,
    /// The damage from bugs that only real Kafka has.
    pub bug_damage: Vec<BugDamage>,
    /// The feature levels after an upgrade, or the controller's refusal. `None` if it did not come to that step.
    pub features: Option<std::result::Result<Vec<String>, String>>,
}

impl ClusterStatus {
    /// Adds the facts about another cluster of the same run, which takes turns too.
    pub fn join(&mut self, other: ClusterStatus) {
        self.exceptions.extend(other.exceptions);
        self.bug_damage.extend(other.bug_damage);
    }
}

impl Cluster {
    /// Starts the servers, and returns at time zero, when the cluster has formed.
    ///
    /// If they do not start under the seeded scheduler, they get a second chance on the real clock.
    pub fn start(launcher: Launcher, plan: ClusterPlan) -> Result<Cluster> {
        let why = match Cluster::start_once(launcher.clone(), plan.clone()) {
            Err(error) if launcher.is_seeded() && plan.programs.is_empty() => {
                error.blame_scheduler().ok_or(error)?
            }
            result => return result,
        };
        let cluster = Cluster::start_once(Launcher { has_real_clock: true, ..launcher }, plan)?;
        Ok(Cluster { why_real_clock: Some(why), ..cluster })
    }

    fn start_once(launcher: Launcher, plan: ClusterPlan) -> Result<Cluster> {
        let scratch = Scratch::create()?;
        let clock = match launcher.is_seeded() {
            true => Clock::Seeded(SeededClock::new(scratch.path(), launcher.clock_shift)?),
            false => Clock::Real(RealClock::new()),
        };
        let lacks_scheduler =
            launcher.software.is_kafka() && !launcher.has_real_clock && !launcher.is_seeded();

        let mut cluster = Cluster {
            surveyor: Surveyor::new(launcher.software.is_kafka(), launcher.upgrade.is_some(), &plan.servers),
            relay: Relay::new(plan.placement.clone(), launcher.is_seeded()),
            launcher,
            plan,
            servers: SortedMap::new(),
            programs: Vec::new(),
            sockets: Sockets::new()?,
            clock,
            marks: Vec::new(),
            images: Images::default(),
            why_real_clock: lacks_scheduler.then(|| "Trial's scheduler needs Linux".to_owned()),
            watch_at: Time::ZERO,
            has_formed: false,
            pristine: None,
            scratch,
        };
        cluster.add_servers()?;
        cluster.form()?;
        cluster.add_programs()?;
        cluster.begin()?;
        cluster.pristine = cluster.image().cloned();
        Ok(cluster)
    }

    /// Gives each server its folder and its ports, and listens on the relays.
    fn add_servers(&mut self) -> Result<()> {
        let is_seeded = self.launcher.is_seeded();
        for (block, server) in (0..).zip(&self.plan.servers) {
            let node = server.role.node;
            let home = self.scratch.path().join(node.to_string());
            let ports = if is_seeded {
                self.sockets.add_folder(node, TurnFolder::open(&home)?);
                for (block, callee) in (0..).zip(&self.plan.servers) {
                    for (relay, port) in Ports::of_block(block).relays() {
                        self.relay.add_listener(self.sockets.listen_to(node, relay)?, callee.role.node, port);
                    }
                }
                Ports::of_block(block)
            } else {
                let (ports, listeners) = Ports::reserve()?;
                for (listener, port) in listeners {
                    self.relay.add_listener(self.sockets.listen(listener)?, node, port);
                }
                ports
            };

            let site = Site { plan: server.clone(), home, ports, is_seeded };
            self.servers.insert(node, Server::new(site, &self.plan, self.launcher.report.as_ref())?);
        }
        Ok(())
    }

    fn add_programs(&mut self) -> Result<()> {
        let (Software::Kafka(kafka), Some(server)) = (&self.launcher.software, self.servers.values().next())
        else {
            return Ok(());
        };
        if let Some(clock) = self.clock.seeded().filter(|_| !self.plan.programs.is_empty()) {
            kafka.provide_archive(clock, &self.launcher.keeper, &server.site)?;
        }
        for plan in &self.plan.programs {
            self.programs.push(Program::new(plan, &self.plan, (&self.launcher, kafka), &server.site)?);
        }
        Ok(())
    }

    /// Returns the facts so far.
    pub fn status(&self) -> ClusterStatus {
        let features = self
            .surveyor
            .upgrade_answer
            .clone()
            .map(|answer| answer.map(|()| self.surveyor.upgraded.clone()));
        let overloaded_at = self.clock.overloaded_at();
        let outputs =
            self.servers.values().map(|it| &it.output).chain(self.programs.iter().map(|it| &it.output));
        let exceptions = outputs.flat_map(|output| {
            output.exceptions.clone().all().into_iter().map(|it| (output.host.clone(), it))
        });

        ClusterStatus {
            is_seeded: self.launcher.is_seeded(),
            why_real_clock: self.why_real_clock.clone(),
            why_cold: match &self.launcher.software {
                Software::Kafka(kafka) => kafka.template.failure().map(str::to_owned),
                Software::Other(_) => None,
            },
            was_overloaded: overloaded_at.is_some(),
            is_overloaded: overloaded_at.is_some_and(|at| self.clock.now().since(at) < RECOVERY),
            features,
            exceptions: exceptions.collect(),
            bug_damage: self.shadows().flat_map(|it| it.bugs.damage.clone()).collect(),
        }
    }

    /// Returns the course of a seeded run that has ended.
    pub fn trail(&self, inputs: String, trace_hash: String) -> Result<Trail> {
        let segments = self.servers.values().map(|server| Ok((server.host(), server.disk.hash_segments()?)));
        Ok(Trail {
            inputs,
            trace_hash,
            tools: self.tools(),
            segments: segments.collect::<Result<_>>()?,
            marks: self.marks.clone(),
        })
    }

    pub(crate) fn begin(&mut self) -> Result<()> {
        let mut started = self.servers.values().filter(|server| server.process.is_some());
        if self.launcher.preloads() && !started.all(|server| server.disk.controls.is_obeyed()) {
            return Err(BrokersError::NotPreloaded(self.scratch.path().with_file_name("")));
        }
        self.change_network(true);
        Ok(())
    }

    /// Closes all connections, and makes the present time zero.
    pub(crate) fn change_network(&mut self, has_formed: bool) {
        self.relay.close_all(&mut self.sockets);
        self.servers.values_mut().flat_map(|server| &mut server.shadow).for_each(Shadow::reconnect);
        self.servers.values_mut().for_each(|server| server.end_starvation(Time::MAX));
        self.surveyor.restart();
        self.clock.restart();
        self.watch_at = Time::ZERO;
        self.has_formed = has_formed;
    }

    /// Does nothing if the server has a process.
    pub(crate) fn start_server(&mut self, node: NodeId) -> Result<()> {
        let sites = self.sites();
        let Some(server) = self.servers.get_mut(&node).filter(|it| it.process.is_none()) else {
            return Ok(());
        };

        let Launcher { software, upgrade, keeper, report, .. } = &self.launcher;
        let mut template = None;
        let mut launch = match software {
            Software::Other(other) => other.prepare(&sites, &server.site, keeper)?,
            Software::Kafka(first) => {
                let kafka = upgrade.as_ref().filter(|_| server.has_shut_down).unwrap_or(first);
                if let Some(clock) = self.clock.seeded() {
                    kafka.provide_template(keeper, &server.site);
                    template = kafka.template.get();
                    if template.is_none() {
                        kafka.provide_archive(clock, keeper, &server.site)?;
                    }
                }
                let origin = template.map_or(Origin::New(keeper), Origin::Fork);
                let format = |launch: &Launch| match self.clock.seeded() {
                    Some(clock) => clock.format(origin, launch, &server.site),
                    None => run_command(keeper, launch, "format", &server.site),
                };
                let launch = kafka.prepare(&self.plan, &sites, &server.site, &mut server.rng, &format)?;
                if let Some(report) = report {
                    let config = fs::read(server.site.home.join("server.properties"))?;
                    report.put(&format!("brokers/{}.properties", server.host()), &config)?;
                }
                launch
            }
        };
        if self.launcher.preloads() {
            server.disk.controls.attach(&mut launch);
        }
        server.start(keeper, template, &launch, &self.clock)
    }

    pub(crate) fn hand_over(&mut self, node: NodeId, input: Input) -> Result<()> {
        let Some(server) = self.servers.get_mut(&node) else { return Ok(()) };
        server.shadow.iter_mut().try_for_each(|shadow| shadow.input(&input))?;
        match &input {
            Input::Signal(Signal::Terminate) => return self.terminate(node),
            Input::Request { request, .. } => self.surveyor.overhear(&request.body),
            _ => {}
        }
        self.relay.deliver(&mut self.sockets, node, server.site.ports, input)
    }

    fn wake_stirred(&mut self) {
        while let Some(node) = self.sockets.stirred.pop() {
            if let Some(turns) = &mut self.server(node).turns {
                turns.wake_at = Duration::ZERO;
            }
        }
    }

    pub(crate) fn pass_time(&mut self, until: Time) -> Result<Time> {
        self.wake_stirred();
        match &mut self.clock {
            Clock::Real(clock) => self.sockets.wait(clock.proceed(until, &mut self.servers))?,
            Clock::Seeded(_) if self.sockets.has_events() => {}
            Clock::Seeded(clock) => clock.proceed(until.min(self.watch_at), &self.servers),
        }
        Ok(self.clock.now())
    }

    pub(crate) fn exchange(&mut self, network: &mut dyn Network) -> Result<Option<Survey>> {
        if let Clock::Seeded(clock) = &mut self.clock
            && clock.give_turns(&mut self.servers)?
        {
            self.sockets.wait(Duration::ZERO)?;
            self.end_turns(network)?;
        }
        for (token, event) in self.sockets.take_events() {
            match self.surveyor.broker_at(token) {
                Some(node) => self.surveyor.handle(&mut self.sockets, node, event),
                None => {
                    if let Some((node, effect)) =
                        self.relay.handle(&mut self.sockets, token, event, network)?
                    {
                        self.carry_out(node, effect, network)?;
                    }
                }
            }
        }

        let now = self.clock.now();
        if now < self.watch_at {
            return Ok(None);
        }
        self.watch_at = now + WATCH_EVERY;
        self.watch(network)?;
        self.relay.refill_throttles(&mut self.sockets);
        if self.surveyor.is_due(now) {
            self.begin_round(now)?;
        }
        Ok(self.surveyor.end_round(now, |node| self.servers[&node].is_awake()))
    }

    fn end_turns(&mut self, network: &mut dyn Network) -> Result<()> {
        for server in self.servers.values_mut().filter(|server| server.is_awake()) {
            if let Some(shadow) = &mut server.shadow {
                shadow.bugs.now = self.clock.now();
                shadow.bugs.is_disk_full = server.disk.is_full();
                shadow.turn_ended(&server.disk.take_events()?, &mut self.images, network)?;
            }
        }
        Ok(())
    }

    fn carry_out(&mut self, node: NodeId, effect: Effect, network: &mut dyn Network) -> Result<()> {
        if let Some(Server { shadow: Some(shadow), process: Some(_), .. }) = self.servers.get_mut(&node) {
            shadow.bugs.now = self.clock.now();
            shadow.effect(&effect, &mut self.images, network)?;
        }
        network.carry_out(node, effect).map_err(BrokersError::Network)
    }

    fn watch(&mut self, network: &mut dyn Network) -> Result<()> {
        let now = self.run_time();
        for (node, server) in &mut self.servers {
            server.end_starvation(now);
            let Some(exit) = server.take_exit(now)? else { continue };
            let reason = server.halt_reason(exit)?;
            if !self.has_formed {
                return Err(BrokersError::Exited {
                    host: server.host(),
                    exit,
                    last_lines: server.output.last_lines(),
                });
            }
            self.surveyor.forget(&mut self.sockets, *node);
            network.carry_out(*node, Effect::Halt(reason)).map_err(BrokersError::Network)?;
        }
        Ok(())
    }

    fn begin_round(&mut self, now: Time) -> Result<()> {
        let run_time = self.run_time();
        self.servers.values_mut().try_for_each(|server| server.disk.tend(run_time))?;
        if self.launcher.is_seeded() {
            let schedule =
                |server: &Server| (server.host(), server.turns.as_ref().map_or(0, |it| it.schedule));
            let of_programs = self.programs.iter().map(|it| (it.output.host.clone(), it.schedule()));
            let schedules = self.servers.values().map(schedule).chain(of_programs).collect();
            self.marks.push(Mark { at_ns: run_time.0, schedules });
        }

        let awake = self.servers.iter().filter(|(_, server)| server.is_awake()).map(
            |(node, server @ Server { site, .. })| Awake {
                node: *node,
                client_port: site.plan.role.is_broker.then_some(site.ports.client),
                quorum: server.quorum_state(&self.plan),
                signs: server.shadow.as_ref().map(Shadow::signs),
            },
        );
        self.surveyor.begin_round(now, &mut self.sockets, &Vec::from_iter(awake))?;

        // The request may time out, and repeating it does no harm.
        if self.launcher.upgrade.is_some()
            && self.surveyor.upgrade_answer != Some(Ok(()))
            && self.has_rolled()
        {
            self.surveyor.upgrade_features(&mut self.sockets);
        }
        Ok(())
    }

    /// Returns true if every server is back from a shutdown, and all replicas are in sync.
    fn has_rolled(&self) -> bool {
        let Survey { serving, partitions, .. } = &self.surveyor.survey;
        let is_back = |(node, server): (&NodeId, &Server)| {
            server.has_shut_down
                && server.is_awake()
                && (serving.contains(node) || !server.site.plan.role.is_broker)
        };
        self.servers.iter().all(is_back) && partitions.values().all(|it| it.isr.len() == it.replicas.len())
    }

    fn terminate(&mut self, node: NodeId) -> Result<()> {
        let command = match &self.launcher.software {
            Software::Other(other) => other.stop_command(&self.sites(), &self.servers[&node].site),
            Software::Kafka(_) => None,
        };
        let stopper =
            command.map(|launch| Process::start(&self.launcher.keeper, &launch, None)).transpose()?;

        let server = self.server(node);
        server.is_terminating = true;
        server.stopper = stopper;
        if server.stopper.is_none() {
            server.terminate();
        }
        Ok(())
    }

    fn run_time(&self) -> Time {
        if self.has_formed { self.clock.now() } else { Time::ZERO }
    }

    fn sites(&self) -> Vec<Site> {
        self.servers.values().map(|server| server.site.clone()).collect()
    }

    fn server(&mut self, node: NodeId) -> &mut Server {
        self.servers.get_mut(&node).expect("the run and the plan have the same servers")
    }
}

type Answer<T> = std::result::Result<T, ServerError>;

impl RealServers for Cluster {
    fn wall_start_ms(&self) -> i64 {
        self.clock.wall_start_ms()
    }

    fn follow(&mut self, node: NodeId, event: &Lifecycle) -> Answer<()> {
        let now = self.run_time();
        self.server(node).output.log(now, &format!("TRIAL {event}"))?;
        match event {
            Lifecycle::Started => self.start_server(node)?,
            Lifecycle::Paused => self.server(node).set_paused(true),
            Lifecycle::Resumed => {
                self.server(node).set_paused(false);
                self.server(node).begin_starvation(now);
            }
            Lifecycle::Killed | Lifecycle::PoweredOff => {
                self.server(node).kill(now)?;
                self.surveyor.forget(&mut self.sockets, node);
            }
            Lifecycle::Halted(_) | Lifecycle::OpenFailed(_) => {}
        }
        if *event == Lifecycle::PoweredOff {
            let bytes = self.server(node).disk.lose_power()?;
            self.server(node)
                .output
                .log(now, &format!("TRIAL {bytes} bytes of segments were not yet on the device"))?;
        }
        Ok(())
    }

    fn deliver(&mut self, node: NodeId, input: Input) -> Answer<()> {
        Ok(self.hand_over(node, input)?)
    }

    fn next_turn(&mut self, until: Time) -> Time {
        self.wake_stirred();
        let until = if self.sockets.has_events() { Time::ZERO } else { until.min(self.watch_at) };
        self.clock.seeded().map_or(until, |clock| clock.next_turn(until, &self.servers))
    }

    fn program(&mut self, host: &str) -> Option<&mut dyn RealProgram> {
        Some(self.programs.iter_mut().find(|it| it.output.host == host)?)
    }

    fn wait(&mut self, until: Time) -> Answer<Time> {
        Ok(self.pass_time(until)?)
    }

    fn collect(&mut self, network: &mut dyn Network) -> Answer<Option<Survey>> {
        Ok(self.exchange(network)?)
    }

    fn inject(&mut self, node: NodeId, fault: &Fault<()>) -> Answer<bool> {
        if let Fault::Disk {
            what: DiskFault::BitRot { .. } | DiskFault::FileLost { .. } | DiskFault::LostFsync,
            ..
        } = fault
        {
            self.pristine = None;
        }

        let server = self.server(node);
        let has_struck = server.disk.inject(fault)?;
        server.shadow.iter_mut().for_each(Shadow::files_lost);
        Ok(has_struck)
    }

    fn paths(&self, node: NodeId) -> Vec<String> {
        self.servers[&node].disk.paths()
    }

    fn has_acted(&self, node: NodeId, fault: &Fault<()>) -> bool {
        self.servers[&node].disk.has_acted(fault)
    }

    fn heal(&mut self, node: NodeId, fault: &Fault<()>) -> Answer<()> {
        Ok(self.server(node).disk.heal(fault)?)
    }

    fn set_skew(&mut self, node: NodeId, millis: i64) -> Answer<()> {
        // Kafka has timers on the wall clock.
        self.pristine.take_if(|_| millis != 0);

        let server = self.server(node);
        let skew_ns = millis.saturating_mul(1_000_000);
        if std::mem::replace(&mut server.skew_ns, skew_ns) != skew_ns {
            server.disk.controls.set_skew(skew_ns)?;
        }
        Ok(())
    }

    fn has_segments(&self) -> bool {
        self.launcher.software.is_kafka()
    }

    fn batches(&mut self, node: NodeId, tp: &TopicPartition) -> Answer<Vec<Header>> {
        // Retention and compaction would change the files meanwhile, and the run is over.
        let server = self.server(node);
        if server.is_awake() && server.turns.is_none() {
            server.set_paused(true);
        }
        Ok(server.disk.batches(tp)?)
    }
}
