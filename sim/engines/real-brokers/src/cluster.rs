//! A running cluster of real servers.

use std::fs;

use trial_faults::Fault;
use trial_node::{Effect, Input, NodeId, Signal, Span, Time, TopicPartition};
use trial_process::Process;
use trial_sockets::servers::{Network, RealServers, ServerError, Survey};
use trial_sorted::SortedMap;
use trial_wire::Header;
use trial_world::Lifecycle;

use crate::error::{BrokersError, Result};
use crate::kafka::quorum_state;
use crate::pace::Pace;
use crate::plan::{ClusterPlan, Launcher, Software};
use crate::ports::Ports;
use crate::relay::Relay;
use crate::scratch::Scratch;
use crate::server::{Server, Site};
use crate::sockets::Sockets;
use crate::surveyor::{Awake, Surveyor};

/// The time between two looks for exits and output.
const WATCH_EVERY: Span = Span::from_millis(20);
/// The time in which fenced brokers and their clients come back.
const RECOVERY: Span = Span::from_secs(30);

/// The processes of a cluster. Dropping it kills them and removes their data.
pub struct Cluster {
    pub(crate) launcher: Launcher,
    pub(crate) plan: ClusterPlan,
    // Processes must end before their clock and their folder go, so the order of these fields matters.
    pub(crate) servers: SortedMap<NodeId, Server>,
    pub(crate) surveyor: Surveyor,
    sockets: Sockets,
    relay: Relay,
    pace: Pace,
    watch_at: Time,
    has_formed: bool,
    scratch: Scratch,
}

/// The facts about a cluster's life that no judge has seen.
#[derive(Clone, Debug, Default)]
pub struct ClusterStatus {
    /// True if a server has ever computed for seconds without rest while the clock ran.
    pub was_overloaded: bool,
    /// True if that was so recent that the cluster may still be recovering from it.
    pub is_overloaded: bool,
    /// The feature levels after an upgrade, or the controller's refusal. `None` if it did not come to that step.
    pub features: Option<std::result::Result<Vec<String>, String>>,
}

impl Cluster {
    /// Starts the servers, and returns at time zero, when the cluster has formed.
    pub fn start(launcher: Launcher, plan: ClusterPlan) -> Result<Cluster> {
        let scratch = Scratch::create()?;

        let mut sockets = Sockets::new()?;
        let mut relay = Relay::default();
        let mut servers = SortedMap::new();
        for server in &plan.servers {
            let node = server.role.node;
            let (ports, listeners) = Ports::reserve()?;
            for (listener, port) in listeners {
                relay.add_listener(sockets.listen(listener)?, node, port);
            }
            let site = Site { plan: server.clone(), home: scratch.path().join(node.to_string()), ports };
            servers.insert(node, Server::new(site, plan.seed, launcher.report.as_ref())?);
        }

        let mut cluster = Cluster {
            pace: Pace::new(scratch.path(), launcher.holds_clock())?,
            surveyor: Surveyor::new(launcher.software.is_kafka(), &plan.servers),
            launcher,
            plan,
            servers,
            sockets,
            relay,
            watch_at: Time::ZERO,
            has_formed: false,
            scratch,
        };
        cluster.form()?;
        cluster.begin()?;
        Ok(cluster)
    }

    /// Returns the facts so far.
    pub fn status(&self) -> ClusterStatus {
        let features = self
            .surveyor
            .upgrade_answer
            .clone()
            .map(|answer| answer.map(|()| self.surveyor.upgraded.clone()));
        let is_overloaded = self.pace.overloaded_at.is_some_and(|at| self.pace.now().since(at) < RECOVERY);
        ClusterStatus { was_overloaded: self.pace.overloaded_at.is_some(), is_overloaded, features }
    }

    fn begin(&mut self) -> Result<()> {
        let mut started = self.servers.values().filter(|server| server.process.is_some());
        if self.launcher.preloads() && !started.all(|server| server.disk.controls.is_obeyed()) {
            return Err(BrokersError::NotPreloaded(self.scratch.path().with_file_name("")));
        }
        self.relay.close_all(&mut self.sockets);
        self.surveyor.restart();
        self.pace.restart();
        self.watch_at = Time::ZERO;
        self.has_formed = true;
        Ok(())
    }

    /// Does nothing if the server has a process.
    pub(crate) fn start_server(&mut self, node: NodeId) -> Result<()> {
        let server = &self.servers[&node];
        if server.process.is_some() {
            return Ok(());
        }

        let Launcher { software, upgrade, keeper, report, .. } = &self.launcher;
        let mut launch = match software {
            Software::Other(other) => other.prepare(&self.sites(), &server.site, keeper)?,
            Software::Kafka(first) => {
                let kafka = upgrade.as_ref().filter(|_| server.has_shut_down).unwrap_or(first);
                let launch = kafka.prepare(&self.plan, &self.sites(), &server.site, keeper)?;
                if let Some(report) = report {
                    let config = fs::read(server.site.home.join("server.properties"))?;
                    report.put(&format!("brokers/{}.properties", server.host()), &config)?;
                }
                launch
            }
        };
        if self.launcher.preloads() {
            server.disk.controls.attach(&self.pace.clock, &mut launch);
        }
        let keeper = keeper.clone();
        self.server(node).start(&keeper, &launch)
    }

    pub(crate) fn hand_over(&mut self, node: NodeId, input: Input) -> Result<()> {
        let Some(server) = self.servers.get(&node) else { return Ok(()) };
        match &input {
            Input::Signal(Signal::Terminate) => return self.terminate(node),
            Input::Request { request, .. } => self.surveyor.overhear(&request.body),
            _ => {}
        }
        self.relay.deliver(&mut self.sockets, node, server.site.ports, input)
    }

    pub(crate) fn pass_time(&mut self, until: Time) -> Result<Time> {
        self.sockets.wait(self.pace.proceed(until, &mut self.servers)?)?;
        Ok(self.pace.now())
    }

    pub(crate) fn exchange(&mut self, network: &mut dyn Network) -> Result<Option<Survey>> {
        for (token, event) in self.sockets.take_events() {
            match self.surveyor.broker_at(token) {
                Some(node) => self.surveyor.handle(&mut self.sockets, node, event),
                None => self.relay.handle(&mut self.sockets, token, event, network)?,
            }
        }

        let now = self.pace.now();
        if now < self.watch_at {
            return Ok(None);
        }
        self.watch_at = now + WATCH_EVERY;
        self.watch(network)?;
        if self.surveyor.is_due(now) {
            self.begin_round(now)?;
        }
        Ok(self.surveyor.end_round(now, |node| self.servers[&node].is_awake()))
    }

    fn watch(&mut self, network: &mut dyn Network) -> Result<()> {
        let now = self.run_time();
        for (node, server) in &mut self.servers {
            let Some(exit) = server.take_exit(now)? else { continue };
            let reason = server.halt_reason(exit)?;
            if !self.has_formed {
                return Err(BrokersError::Exited {
                    host: server.host(),
                    exit,
                    last_lines: server.last_lines(),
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

        let awake =
            self.servers.iter().filter(|(_, server)| server.is_awake()).map(|(node, Server { site, .. })| {
                Awake {
                    node: *node,
                    client_port: site.plan.role.is_broker.then_some(site.ports.client),
                    quorum: quorum_state(&self.plan, site).unwrap_or_default(),
                }
            });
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
        if let (None, Some(process)) = (&server.stopper, &mut server.process) {
            process.terminate();
        }
        Ok(())
    }

    fn run_time(&self) -> Time {
        if self.has_formed { self.pace.now() } else { Time::ZERO }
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
        self.pace.wall_start_ms()
    }

    fn follow(&mut self, node: NodeId, event: &Lifecycle) -> Answer<()> {
        let now = self.run_time();
        self.server(node).log(now, &format!("TRIAL {event}"))?;
        match event {
            Lifecycle::Started => self.start_server(node)?,
            Lifecycle::Paused | Lifecycle::Resumed => {
                self.server(node).set_paused(*event == Lifecycle::Paused)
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
                .log(now, &format!("TRIAL {bytes} bytes of segments were not yet on the device"))?;
        }
        Ok(())
    }

    fn deliver(&mut self, node: NodeId, input: Input) -> Answer<()> {
        Ok(self.hand_over(node, input)?)
    }

    fn wait(&mut self, until: Time) -> Answer<Time> {
        Ok(self.pass_time(until)?)
    }

    fn collect(&mut self, network: &mut dyn Network) -> Answer<Option<Survey>> {
        Ok(self.exchange(network)?)
    }

    fn inject(&mut self, node: NodeId, fault: &Fault<()>) -> Answer<bool> {
        Ok(self.server(node).disk.inject(fault)?)
    }

    fn has_acted(&self, node: NodeId, fault: &Fault<()>) -> bool {
        self.servers[&node].disk.has_acted(fault)
    }

    fn heal(&mut self, node: NodeId, fault: &Fault<()>) -> Answer<()> {
        Ok(self.server(node).disk.heal(fault)?)
    }

    fn set_skew(&mut self, node: NodeId, millis: i64) -> Answer<()> {
        Ok(self.server(node).disk.controls.set_skew(millis.saturating_mul(1_000_000))?)
    }

    fn has_segments(&self) -> bool {
        self.launcher.software.is_kafka()
    }

    fn batches(&mut self, node: NodeId, tp: &TopicPartition) -> Answer<Vec<Header>> {
        // Retention and compaction would change the files meanwhile, and the run is over.
        let server = self.server(node);
        if server.is_awake() {
            server.set_paused(true);
        }
        Ok(server.disk.batches(tp)?)
    }
}
