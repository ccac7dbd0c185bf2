//! A fabric of simulated sockets, built on turmoil.
//!
//! Real TCP retransmits, so data blocked by a partition arrives after it heals. We model this with turmoil's
//! `hold`; its `partition` would silently drop data on a live connection. A hold blocks both directions, so
//! for a one-way partition we deliver the open direction manually on each tick.
//!
//! Power loss crashes the host and holds all its links. Peers that sent it data get a reset once it is back
//! on.

use std::cell::RefCell;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use trial_faults::{Fault, Links as FaultLinks};
use trial_node::{Endpoint, Rng, Span, Time};
use trial_sorted::SortedMap;
use trial_world::{Latency, WorldConfig};
use turmoil::net::{TcpListener, TcpStream};
use turmoil::{Builder, Sim};

use super::fabric::{Fabric, ToDriver};
use super::kernel::{Call, Kernel, KernelEvent, Stack};
use super::links::Link;

const TICK: Duration = Duration::from_millis(1);
/// Limit on in-flight segments per direction, and on a listener's backlog. Connections held by a partition
/// all arrive at once, and turmoil panics above this limit.
///
/// Turmoil 0.7 misses a close queued behind this many unread segments, because it only checks again when more
/// data arrives. The node then sees a silent peer and times out.
const CAPACITY: usize = 1024;
/// Source ports. A refused or abandoned connection never releases its port.
const EPHEMERAL_PORTS: std::ops::RangeInclusive<u16> = 10_000..=65_535;

/// Runs hosts on simulated sockets.
pub struct Turmoil {
    sim: Sim<'static>,
    names: Vec<String>,
    addresses: Vec<IpAddr>,
    /// Startup state for each host's next boot.
    boots: Vec<Rc<RefCell<Option<Boot>>>>,
    /// Links that have been affected by faults.
    links: SortedMap<(u32, u32), Link>,
    /// The shortest latency of a link without faults.
    min_latency: Span,
    /// The most that such a link adds to `min_latency`.
    latency_spread: Span,
}

/// A kernel and its call channel, ready to start.
type Boot = (Kernel<TurmoilSockets>, UnboundedReceiver<Call>);

/// The sockets of the currently running turmoil host.
pub struct TurmoilSockets;

impl Stack for TurmoilSockets {
    type Listener = TcpListener;
    type Stream = TcpStream;
    const CARRIES_HTTP: bool = true;
    const SEGMENT: Option<usize> = Some(16 << 10);

    async fn listen(&self, port: u16) -> io::Result<TcpListener> {
        TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await
    }

    async fn accept(listener: &TcpListener) -> io::Result<TcpStream> {
        Ok(listener.accept().await?.0)
    }

    async fn connect(&self, to: &Endpoint) -> io::Result<TcpStream> {
        TcpStream::connect((to.host.as_str(), to.port)).await
    }
}

impl Turmoil {
    /// Creates an empty network with the link latency from `config`.
    pub fn new(config: &WorldConfig) -> Turmoil {
        let (min_latency, latency_spread) = match config.link.latency {
            Latency::Constant(span) => (span, Span::ZERO),
            Latency::Uniform { low, high } => (low, high - low),
            Latency::LongTail { median } => (median, median.times(4)),
        };

        let sim = Builder::new()
            .rng_seed(Rng::named(config.seed, "turmoil").next_u64())
            .tick_duration(TICK)
            // The run decides when it is over.
            .simulation_duration(Duration::MAX)
            .min_message_latency(duration(min_latency))
            .max_message_latency(duration(min_latency + latency_spread))
            .tcp_capacity(CAPACITY)
            .ephemeral_ports(EPHEMERAL_PORTS)
            .build();

        Turmoil {
            sim,
            names: Vec::new(),
            addresses: Vec::new(),
            boots: Vec::new(),
            links: SortedMap::new(),
            min_latency,
            latency_spread,
        }
    }

    /// Prepares a kernel for the host's next boot.
    fn boot(&self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call> {
        let (calls, taken) = unbounded_channel();
        let kernel = Kernel { host, stack: TurmoilSockets, events: to_driver.events, ids: to_driver.ids };
        *self.boots[host as usize].borrow_mut() = Some((kernel, taken));
        calls
    }

    fn pair(&self, a: u32, b: u32) -> (&str, &str) {
        (&self.names[a as usize], &self.names[b as usize])
    }

    /// Delivers held messages in the open direction of one-way partitions.
    fn deliver_one_way(&mut self) {
        let open: Vec<(IpAddr, IpAddr)> = self
            .links
            .iter()
            .filter(|(_, link)| link.cut[0] != link.cut[1])
            .map(|((a, b), link)| {
                let a = self.addresses[*a as usize];
                let b = self.addresses[*b as usize];
                if link.cut[1] { (a, b) } else { (b, a) }
            })
            .collect();
        if open.is_empty() {
            return;
        }
        self.sim.links(|links| {
            for sent in links.flatten() {
                let (from, to) = sent.pair();
                if open.contains(&(from.ip(), to.ip())) {
                    sent.deliver();
                }
            }
        });
    }
}

impl Fabric for Turmoil {
    const NAME: &'static str = "turmoil";

    fn refuses(fault: &Fault<()>) -> Option<&'static str> {
        match fault {
            Fault::LinkDelay { on: FaultLinks::OutOf(_) | FaultLinks::Into(_), .. } => {
                Some("turmoil's links have one latency for both directions")
            }
            _ => None,
        }
    }

    fn now(&self) -> Time {
        Time(u64::try_from(self.sim.elapsed().as_nanos()).expect("no run lasts 584 years"))
    }

    fn add_host(&mut self, name: &str, to_driver: ToDriver) -> UnboundedSender<Call> {
        let slot: Rc<RefCell<Option<Boot>>> = Rc::default();
        self.boots.push(slot.clone());
        let calls = self.boot(self.names.len() as u32, to_driver);
        self.names.push(name.to_owned());
        self.sim.host(name, move || {
            let boot = slot.borrow_mut().take();
            async move {
                if let Some((kernel, calls)) = boot {
                    kernel.run(calls).await;
                }
                Ok(())
            }
        });
        self.addresses.push(self.sim.lookup(name));
        calls
    }

    fn switch_off(&mut self, host: u32) {
        let others = (0..self.names.len() as u32).filter(|other| *other != host).collect::<Vec<_>>();
        for &other in &others {
            let (off, on) = self.pair(host, other);
            // Hold inbound data for the next kernel, which will not know the connection. Drop outbound data,
            // including the close notifications caused by the crash.
            self.sim.hold(off, on);
            self.sim.partition_oneway(off, on);
        }
        self.sim.crash(self.names[host as usize].as_str());
        for other in others {
            let (off, on) = self.pair(host, other);
            self.sim.hold(off, on);
        }
    }

    fn switch_on(&mut self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call> {
        let calls = self.boot(host, to_driver);
        self.sim.bounce(self.names[host as usize].as_str());
        calls
    }

    fn set_link(&mut self, a: u32, b: u32, link: Link) {
        let before = self.links.insert((a, b), link).unwrap_or_default();
        let (host_a, host_b) = self.pair(a, b);
        match (before.is_cut(), link.is_cut()) {
            (false, true) => self.sim.hold(host_a, host_b),
            (true, false) => self.sim.release(host_a, host_b),
            _ => {}
        }

        if (before.delay, before.jitter) != (link.delay, link.jitter) {
            let low = self.min_latency + link.delay;
            let high = low + self.latency_spread + link.jitter;
            self.sim.set_link_latency(host_a, host_b, duration(low));
            self.sim.set_link_max_message_latency(host_a, host_b, duration(high));
        }
    }

    fn pass(
        &mut self,
        _until: Time,
        _events: &mut UnboundedReceiver<KernelEvent>,
    ) -> Result<Option<KernelEvent>, String> {
        self.deliver_one_way();
        self.sim.step().map_err(|error| error.to_string())?;
        Ok(None)
    }
}

fn duration(span: Span) -> Duration {
    Duration::from_nanos(span.0)
}
