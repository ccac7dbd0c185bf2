//! The driver owns the nodes, feeds them socket events and timeouts, and applies their effects.

use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use trial_disk::SimDisk;
use trial_faults::{Commands, Fault};
use trial_node::{CloseReason, Effect, Node, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_world::{
    Abilities, Checkpoint, Counters, Engine, EventRecord, HashedKind, HostControl, HostId, HostSpec,
    Observer, RunEnd, TraceHash, WorldConfig, WorldError,
};

use super::fabric::{Fabric, ToDriver};
use super::frames::Frames;
use super::host::{Host, Waiting};
use super::kernel::{KernelEvent, SocketId, SocketIds};
use super::links::LinkTable;

/// Interval between page cache write-backs (Linux `dirty_expire_centisecs`). Each flushes the data that was
/// already dirty at the previous one.
const WRITE_BACK_EVERY: Span = Span::from_secs(30);

/// An engine that runs nodes on a [`Fabric`]'s sockets.
pub struct Driver<N: Node, F> {
    pub(super) config: WorldConfig,
    pub(super) fabric: F,
    pub(super) to_driver: ToDriver,
    events: UnboundedReceiver<KernelEvent>,
    pub(super) now: Time,
    pub(super) hosts: Vec<Host<N>>,
    names: SortedMap<String, u32>,
    pub(super) links: LinkTable,
    pub(super) trace: TraceHash,
    pub(super) counters: Counters,
    /// The current step's effects and encoded messages. Empty between steps.
    pub(super) effects: Vec<Effect>,
    pub(super) frames: Frames,
    /// The fatal error for `run_until` to return.
    pub(super) failed: Option<WorldError>,
    /// The observer asked to stop.
    pub(super) stopped: bool,
    /// Steps taken at the current instant, to detect livelock.
    pub(super) steps_now: u64,
}

impl<N: Node, F: Fabric> Driver<N, F> {
    /// Creates a driver with no hosts, at the fabric's current time. Uses only the seed, wall clock start and
    /// checkpoint interval from `config`.
    pub fn new(config: &WorldConfig, fabric: F) -> Driver<N, F> {
        let (sender, events) = unbounded_channel();
        Driver {
            now: fabric.now(),
            trace: TraceHash::new(config.seed, config.checkpoint_every),
            config: config.clone(),
            fabric,
            to_driver: ToDriver { events: sender, ids: SocketIds::default() },
            events,
            hosts: Vec::new(),
            names: SortedMap::new(),
            links: LinkTable::default(),
            counters: Counters::default(),
            effects: Vec::new(),
            frames: Frames::default(),
            failed: None,
            stopped: false,
            steps_now: 0,
        }
    }

    /// The underlying fabric.
    pub fn fabric(&self) -> &F {
        &self.fabric
    }

    /// A host's node, to give it work between two runs. Its timeout is read again afterwards.
    pub fn node_mut(&mut self, host: HostId) -> Option<&mut N> {
        self.hosts[host.0 as usize].node.as_mut()
    }

    /// Queues a kernel event for its host.
    fn take_in(&mut self, event: KernelEvent) {
        let (host, waiting) = match event {
            KernelEvent::Accepted { host, process, port, socket } => {
                (host, Waiting::Accepted { process, port, socket })
            }
            KernelEvent::Connected { host, socket } => (host, Waiting::Connected { socket }),
            KernelEvent::Frame { host, socket, frame } => (host, Waiting::Frame { socket, frame }),
            KernelEvent::Closed { host, socket, reason } => (host, Waiting::Closed { socket, reason }),
            KernelEvent::Garbled { host, socket, what } => return self.garbled(host, socket, what),
            KernelEvent::Broken { host, what } => return self.fail(host, what),
        };
        let h = &mut self.hosts[host as usize];
        // Events for a dead process are dropped, which also closes any socket it had just accepted.
        if h.core.has_process() {
            h.waiting.push_back(waiting);
        }
    }

    /// Handles undecodable data from a peer. Depending on the fabric, this resets the connection or fails the
    /// run.
    pub(super) fn garbled(&mut self, host: u32, socket: SocketId, what: String) {
        let h = &mut self.hosts[host as usize];
        // Ignore connections that the node has already closed.
        let Some(end) = h.ends.name(socket).and_then(|conn| h.ends.get_mut(conn)) else { return };
        match self.fabric.garbled(end.to.as_ref(), what) {
            // Jump the queue, so that later frames are discarded.
            Ok(()) => h.waiting.push_front(Waiting::Closed { socket, reason: CloseReason::Reset }),
            Err(what) => self.fail(host, what),
        }
    }

    /// Hashes or counts an event that has no body.
    pub(super) fn event(&mut self, host: u32, kind: HashedKind, a: u64, b: u64) {
        if F::HASHES {
            self.trace.event(self.now, host, kind, a, b);
        } else {
            self.counters.events += 1;
        }
    }

    /// Fails the run with an unexpected socket error.
    pub(super) fn fail(&mut self, host: u32, what: String) {
        let host = self.hosts[host as usize].core.name.clone();
        self.failed.get_or_insert(WorldError::Sockets { at: self.now, host, what });
    }

    /// Delivers pending inputs to all nodes.
    fn step_all(&mut self, observer: &mut dyn Observer<N>) {
        for host in 0..self.hosts.len() as u32 {
            let h = &self.hosts[host as usize];
            if h.core.restarts && !h.core.has_process() {
                self.start(HostId(host), observer);
            }
            let h = &mut self.hosts[host as usize];
            if h.write_back_at <= self.now {
                h.core.disk.write_back();
                h.write_back_at = self.now + WRITE_BACK_EVERY;
            }
            self.wake(host, observer);
        }
    }

    /// The earliest timeout of any running node.
    fn next_timeout(&self) -> Option<Time> {
        let running = self.hosts.iter().filter(|host| host.is_ready());
        running.filter_map(|host| host.node.as_ref()?.poll_timeout()).min()
    }
}

impl<N: Node, F: Fabric> Engine<N> for Driver<N, F> {
    fn abilities() -> Abilities {
        Abilities { name: F::NAME, models_costs: false, aims: false }
    }

    fn refuses(&self, fault: &Fault<()>) -> Option<&'static str> {
        match fault {
            Fault::SlowDisk { .. } | Fault::FsyncStall(_) => Some("it does not model disk latency"),
            Fault::LinkBandwidth { .. } => Some("it does not model bandwidth"),
            Fault::Address(_) => Some("it does not model names and addresses; use the engine world"),
            Fault::Request { .. } => Some("it cannot target a request"),
            Fault::Exec(_) => Some(Commands::REFUSED),
            Fault::Kill(_)
            | Fault::PowerOff(_)
            | Fault::Restart(_)
            | Fault::Pause(_)
            | Fault::Partition(_)
            | Fault::LinkDelay { .. }
            | Fault::ClockSkew { .. }
            | Fault::TransferLeadership(_)
            | Fault::Disk { .. } => F::refuses(fault),
        }
    }

    fn add_host(&mut self, spec: HostSpec<N::Config>) -> HostId {
        let id = self.hosts.len() as u32;
        let taken = self.names.insert(spec.name.clone(), id);
        assert!(taken.is_none(), "two hosts called {}", spec.name);
        let kernel = self.fabric.add_host(&spec.name, self.to_driver.clone());
        self.links.add_host();
        self.hosts.push(Host::new(&self.config, spec, kernel));
        HostId(id)
    }

    #[inline(never)]
    fn run_until(&mut self, until: Time, observer: &mut dyn Observer<N>) -> Result<RunEnd, WorldError> {
        self.stopped = false;
        loop {
            self.steps_now = 0;
            self.step_all(observer);
            if let Some(error) = &self.failed {
                return Err(error.clone());
            }
            if self.stopped {
                return Ok(RunEnd::Stopped);
            }
            if self.now >= until {
                return Ok(RunEnd::Reached);
            }
            let next = self.next_timeout().map_or(until, |at| at.min(until));
            match self.fabric.pass(next, &mut self.events) {
                Ok(Some(event)) => self.take_in(event),
                Ok(None) => {}
                Err(what) => {
                    self.failed = Some(WorldError::Sockets { at: self.now, host: F::NAME.to_owned(), what });
                }
            }
            self.now = self.fabric.now();
            while let Ok(event) = self.events.try_recv() {
                self.take_in(event);
            }
        }
    }

    fn clocks(&self, host: HostId) -> Now {
        self.hosts[host.0 as usize].core.clock.now(self.now)
    }

    fn host_count(&self) -> usize {
        self.hosts.len()
    }

    fn find(&self, name: &str) -> Option<HostId> {
        self.names.get(name).copied().map(HostId)
    }

    fn name(&self, host: HostId) -> &str {
        &self.hosts[host.0 as usize].core.name
    }

    fn node(&self, host: HostId) -> Option<&N> {
        self.hosts[host.0 as usize].node.as_ref()
    }

    fn node_and_disk(&mut self, host: HostId) -> (Option<&N>, &mut SimDisk) {
        let host = &mut self.hosts[host.0 as usize];
        (host.node.as_ref(), &mut host.core.disk)
    }

    fn counters(&self) -> Counters {
        if F::HASHES {
            return Counters { events: self.trace.events(), ..self.counters };
        }
        self.counters
    }

    fn hash(&self) -> u128 {
        self.trace.hash()
    }

    fn checkpoints(&self) -> &[Checkpoint] {
        self.trace.checkpoints()
    }

    fn record_events(&mut self, first: u64, last: u64) {
        self.trace.record_events(first, last);
    }

    fn recorded(&self) -> &[EventRecord] {
        self.trace.recorded()
    }
}
