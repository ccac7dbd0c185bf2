//! A fabric that connects Trial's clients to an external cluster, in real time.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use trial_faults::Fault;
use trial_node::{Endpoint, Time};
use trial_sockets::engine::outbound::{Dialer, Dialing, Outbound};
use trial_sockets::stream::Stream;

use crate::channel::Channel;
use crate::connect::connect;
use crate::error::{ConnectError, ConnectFailure, classify_tls_error};
use crate::login::relay::hand_over;
use crate::registry::RemoteRegistry;
use crate::security::Security;
use trial_sockets::engine::fabric::{Fabric, ToDriver};
use trial_sockets::engine::kernel::{Call, KernelEvent};
use trial_sockets::engine::links::Link;

/// Connect timeout, including TLS (Kafka's `socket.connection.setup.timeout.ms`).
const SETUP_MAX: Duration = Duration::from_secs(10);
/// Number of recent errors to keep.
const ERRORS_MAX: usize = 100;

/// Runs client hosts against a real cluster over TCP or TLS, in real time. Hosts cannot listen.
///
/// Such runs are not reproducible, so nothing is hashed. A `Remote` is single-threaded; create one per core
/// to use several.
pub struct Remote {
    outbound: Outbound,
    began: Instant,
    security: Security,
    registry: Option<RemoteRegistry>,
    errors: Errors,
    /// Each host's kernel; `None` while powered off.
    kernels: Vec<Option<UnboundedSender<Call>>>,
}

/// Recent connection errors, oldest first.
type Errors = Rc<RefCell<VecDeque<ConnectError>>>;

fn note(errors: &Errors, to: Endpoint, cause: ConnectFailure) {
    let mut errors = errors.borrow_mut();
    if errors.len() >= ERRORS_MAX {
        errors.pop_front();
    }
    errors.push_back(ConnectError { to, cause });
}

/// The sockets of one host.
pub struct RemoteSockets {
    security: Security,
    registry: Option<RemoteRegistry>,
    errors: Errors,
}

impl RemoteSockets {
    async fn open(&self, to: &Endpoint) -> Result<Stream, ConnectFailure> {
        if let Some(registry) = self.registry.as_ref().filter(|_| self.is_http_peer(to)) {
            return Ok(registry.relay());
        }
        if !self.security.fabric_logs_in() {
            return connect(to, self.security.tls.as_ref(), SETUP_MAX).await;
        }

        let channel = Channel::open(to, &self.security).await?;
        let errors = self.errors.clone();
        let to = to.clone();
        hand_over(channel, move |cause| note(&errors, to, cause))
    }
}

impl Dialer for RemoteSockets {
    fn dial<'a>(&'a self, to: &'a Endpoint) -> Dialing<'a> {
        Box::pin(async move {
            self.open(to).await.map_err(|cause| {
                let kind = match cause {
                    ConnectFailure::TimedOut(_) => ErrorKind::TimedOut,
                    _ => ErrorKind::ConnectionRefused,
                };
                note(&self.errors, to.clone(), cause);
                kind.into()
            })
        })
    }

    /// In TLS 1.3, a rejected client certificate only shows up on the first read.
    fn lost(&self, to: &Endpoint, error: &io::Error) {
        let Some(tls) = &self.security.tls else { return };
        if let Some(cause) = classify_tls_error(error, tls.has_certificate()) {
            note(&self.errors, to.clone(), cause);
        }
    }

    fn is_http_peer(&self, to: &Endpoint) -> bool {
        *to == RemoteRegistry::stand_in()
    }
}

impl Remote {
    /// Creates a fabric with no hosts and starts its clock. All connections use `security`.
    ///
    /// # Errors
    /// The async runtime or timer cannot be created.
    pub fn new(security: &Security) -> io::Result<Remote> {
        Ok(Remote {
            outbound: Outbound::new()?,
            began: Instant::now(),
            security: security.clone(),
            registry: None,
            errors: Errors::default(),
            kernels: Vec::new(),
        })
    }

    /// Carries connections to [`RemoteRegistry::stand_in`] to this registry.
    #[must_use]
    pub fn with_registry(self, registry: Option<RemoteRegistry>) -> Remote {
        Remote { registry, ..self }
    }

    /// Returns and clears the recent connection errors, up to the latest 100.
    pub fn take_errors(&self) -> Vec<ConnectError> {
        self.errors.take().into()
    }

    fn start(&self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call> {
        let dialer = RemoteSockets {
            security: self.security.clone(),
            registry: self.registry.clone(),
            errors: self.errors.clone(),
        };
        self.outbound.start(host, Box::new(dialer), to_driver)
    }
}

impl Fabric for Remote {
    const NAME: &'static str = "remote";
    const HASHES: bool = false;
    const TIMES_INPUTS: bool = true;

    fn refuses(fault: &Fault<()>) -> Option<&'static str> {
        match fault {
            Fault::Partition(_) | Fault::LinkDelay { .. } => {
                Some("Trial cannot partition or delay the network to a real cluster")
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

    #[inline]
    fn now(&self) -> Time {
        Time(u64::try_from(self.began.elapsed().as_nanos()).expect("no run lasts 584 years"))
    }

    fn add_host(&mut self, _name: &str, to_driver: ToDriver) -> UnboundedSender<Call> {
        let calls = self.start(self.kernels.len() as u32, to_driver);
        self.kernels.push(Some(calls.clone()));
        calls
    }

    /// The cluster sees the host's connections close, as after a kill.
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
        // Clients do not talk to each other, and we do not control their links to the cluster.
    }

    #[inline]
    fn pass(
        &mut self,
        until: Time,
        events: &mut UnboundedReceiver<KernelEvent>,
    ) -> Result<Option<KernelEvent>, String> {
        self.outbound.pass(self.now(), until, events).map_err(|error| format!("timer failed: {error}"))
    }

    fn garbled(&mut self, peer: Option<&Endpoint>, what: String) -> Result<(), String> {
        let peer = peer.ok_or("unexpected inbound connection on a client host")?;
        note(&self.errors, peer.clone(), ConnectFailure::NotKafka(what));
        Ok(())
    }
}
