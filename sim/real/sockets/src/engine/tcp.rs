//! A fabric of real loopback sockets, running in real time.
//!
//! Nodes address each other by host name and fixed port. Each listener binds a free port on 127.0.0.1, and an
//! address book maps one to the other. Connections to unlisted endpoints are refused.

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::{LocalSet, yield_now};
use tokio::time::timeout;
use trial_faults::Fault;
use trial_node::{Endpoint, Time};
use trial_sorted::SortedMap;

use super::fabric::{Fabric, ToDriver};
use super::kernel::{Call, Kernel, KernelEvent, Stack};
use super::links::Link;

/// Runs hosts on loopback sockets.
pub struct Tcp {
    // Declared before the runtime, which must still exist when the tasks are dropped.
    tasks: LocalSet,
    runtime: Runtime,
    began: Instant,
    names: Vec<String>,
    /// Each host's kernel; `None` while powered off.
    kernels: Vec<Option<UnboundedSender<Call>>>,
    book: AddressBook,
}

/// Maps simulated endpoints to real listener addresses.
type AddressBook = Rc<RefCell<SortedMap<Endpoint, SocketAddr>>>;

/// The sockets of one host.
pub struct LoopbackSockets {
    host: String,
    book: AddressBook,
}

/// A listener that removes itself from the address book on drop.
pub struct LoopbackListener {
    listener: TcpListener,
    at: Endpoint,
    book: AddressBook,
}

impl Drop for LoopbackListener {
    fn drop(&mut self) {
        let mut book = self.book.borrow_mut();
        // A restarted process may already have replaced the entry.
        if book.get(&self.at).copied() == self.listener.local_addr().ok() {
            book.remove(&self.at);
        }
    }
}

impl Stack for LoopbackSockets {
    type Listener = LoopbackListener;
    type Stream = TcpStream;
    const CARRIES_HTTP: bool = true;

    async fn listen(&self, port: u16) -> io::Result<LoopbackListener> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let at = Endpoint::new(trial_wire::StrBytes::from_string(self.host.clone()), port);
        self.book.borrow_mut().insert(at.clone(), listener.local_addr()?);
        Ok(LoopbackListener { listener, at, book: self.book.clone() })
    }

    async fn accept(listener: &LoopbackListener) -> io::Result<TcpStream> {
        let (stream, _) = listener.listener.accept().await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    async fn connect(&self, to: &Endpoint) -> io::Result<TcpStream> {
        let address = self.book.borrow().get(to).copied();
        let stream = TcpStream::connect(address.ok_or(ErrorKind::ConnectionRefused)?).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }
}

impl Tcp {
    /// Creates a fabric with no hosts and starts its clock.
    ///
    /// # Errors
    /// The async runtime cannot be created.
    pub fn new() -> io::Result<Tcp> {
        Ok(Tcp {
            tasks: LocalSet::new(),
            runtime: Builder::new_current_thread().enable_all().build()?,
            began: Instant::now(),
            names: Vec::new(),
            kernels: Vec::new(),
            book: AddressBook::default(),
        })
    }

    fn start(&self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call> {
        let (calls, taken) = unbounded_channel();
        let stack = LoopbackSockets { host: self.names[host as usize].clone(), book: self.book.clone() };
        let kernel = Kernel { host, stack, events: to_driver.events, ids: to_driver.ids };
        self.tasks.spawn_local(kernel.run(taken));
        calls
    }
}

impl Fabric for Tcp {
    const NAME: &'static str = "tcp";

    fn refuses(fault: &Fault<()>) -> Option<&'static str> {
        match fault {
            Fault::Partition(_) | Fault::LinkDelay { .. } => {
                Some("loopback connections cannot be partitioned or delayed")
            }
            Fault::Kill(_)
            | Fault::PowerOff(_)
            | Fault::Restart(_)
            | Fault::Pause(_)
            | Fault::LinkBandwidth { .. }
            | Fault::Address(_)
            | Fault::SlowDisk { .. }
            | Fault::FsyncStall(_)
            | Fault::ClockSkew { .. }
            | Fault::TransferLeadership(_)
            | Fault::Disk { .. }
            | Fault::Request { .. }
            | Fault::Exec(_) => None,
        }
    }

    fn now(&self) -> Time {
        Time(u64::try_from(self.began.elapsed().as_nanos()).expect("no run lasts 584 years"))
    }

    fn add_host(&mut self, name: &str, to_driver: ToDriver) -> UnboundedSender<Call> {
        let host = self.names.len() as u32;
        self.names.push(name.to_owned());
        let calls = self.start(host, to_driver);
        self.kernels.push(Some(calls.clone()));
        calls
    }

    /// A loopback socket cannot go silent, so peers see it close, as after a kill.
    fn switch_off(&mut self, host: u32) {
        if let Some(calls) = self.kernels[host as usize].take() {
            // The kernel may already have exited.
            drop(calls.send(Call::Kill));
        }
    }

    fn switch_on(&mut self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call> {
        let calls = self.start(host, to_driver);
        self.kernels[host as usize] = Some(calls.clone());
        calls
    }

    fn set_link(&mut self, _a: u32, _b: u32, _link: Link) {
        // Link faults are rejected. Only power loss gets here, and it has already closed the sockets.
    }

    fn pass(
        &mut self,
        until: Time,
        events: &mut UnboundedReceiver<KernelEvent>,
    ) -> Result<Option<KernelEvent>, String> {
        let wait = Duration::from_nanos(until.since(self.now()).0);
        let next = self.tasks.run_until(async {
            // Poll the sockets even if events are already queued.
            yield_now().await;
            timeout(wait, events.recv()).await.ok().flatten()
        });
        Ok(self.runtime.block_on(next))
    }
}
