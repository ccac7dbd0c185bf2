//! Runs the kernels of hosts that only connect, in real time.
//!
//! A [`Dialer`] is a trait object, so that its logins are not optimized along with the code that runs per message.

use std::future::pending;
use std::io::{self, ErrorKind};
use std::ops::Deref;
use std::pin::{Pin, pin};
use std::task::{Context, Waker};
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::select;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::{LocalSet, yield_now};
use trial_node::{Endpoint, Time};

use super::alarm::Alarm;
use super::fabric::ToDriver;
use super::kernel::{Call, Kernel, KernelEvent, Stack};
use crate::stream::Stream;

/// A connection that is being opened.
pub type Dialing<'a> = Pin<Box<dyn Future<Output = io::Result<Stream>> + 'a>>;

/// Opens the connections of one host.
pub trait Dialer {
    /// Connects and logs in.
    fn dial<'a>(&'a self, to: &'a Endpoint) -> Dialing<'a>;

    /// See [`Stack::lost`].
    fn lost(&self, to: &Endpoint, error: &io::Error);

    /// See [`Stack::is_http_peer`].
    fn is_http_peer(&self, to: &Endpoint) -> bool;
}

impl Stack for Box<dyn Dialer> {
    type Listener = ();
    type Stream = Stream;

    async fn listen(&self, _port: u16) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    async fn accept(_listener: &()) -> io::Result<Stream> {
        pending().await
    }

    async fn connect(&self, to: &Endpoint) -> io::Result<Stream> {
        self.dial(to).await
    }

    fn lost(&self, to: &Endpoint, error: &io::Error) {
        Dialer::lost(&**self, to, error);
    }

    fn is_http_peer(&self, to: &Endpoint) -> bool {
        Dialer::is_http_peer(&**self, to)
    }
}

/// The kernels of such hosts, on one thread.
pub struct Outbound {
    // Both are declared before the runtime, which must still exist when they are dropped.
    tasks: LocalSet,
    alarm: Alarm,
    runtime: Reactor,
}

impl Outbound {
    /// Creates the runtime and its timer.
    pub fn new() -> io::Result<Outbound> {
        let runtime = Reactor::new()?;
        let alarm = {
            let _inside = runtime.enter();
            Alarm::new()?
        };
        Ok(Outbound { tasks: LocalSet::new(), alarm, runtime })
    }

    /// Starts the kernel of a host.
    pub fn start(&self, host: u32, dialer: Box<dyn Dialer>, to_driver: ToDriver) -> UnboundedSender<Call> {
        let (calls, taken) = unbounded_channel();
        let kernel = Kernel { host, stack: dialer, events: to_driver.events, ids: to_driver.ids };
        self.tasks.spawn_local(kernel.run(taken));
        calls
    }

    /// Lets the kernels work until one has an event, or at most up to `until`. Only the timer can fail.
    pub fn pass(
        &mut self,
        now: Time,
        until: Time,
        events: &mut UnboundedReceiver<KernelEvent>,
    ) -> io::Result<Option<KernelEvent>> {
        let wait = Duration::from_nanos(until.since(now).0);
        if wait.is_zero() {
            // Poll the sockets even if a node's timeout is already due.
            self.runtime.block_on(self.tasks.run_until(yield_now()));
            self.forget_waker();
            return Ok(None);
        }

        // The tasks go first. Otherwise the runtime would ask the system for news before it delivers their event.
        let next = self.runtime.block_on(async {
            select! {
                biased;
                never = self.tasks.run_until(pending()) => never,
                event = events.recv() => Ok(event),
                rung = self.alarm.ring(until, wait) => rung.map(|()| None),
            }
        });
        self.forget_waker();
        next
    }

    /// Saves two system calls per request: a send would wake the runtime, although each pass runs the tasks anyway.
    fn forget_waker(&self) {
        let polled = pin!(self.tasks.run_until(async {})).poll(&mut Context::from_waker(Waker::noop()));
        debug_assert!(polled.is_ready(), "no task may run outside the runtime");
    }
}

/// A single-threaded Tokio runtime that does not wait for pending DNS lookups when dropped.
pub struct Reactor(Option<Runtime>);

impl Reactor {
    /// Creates it.
    pub fn new() -> io::Result<Reactor> {
        Builder::new_current_thread().enable_all().build().map(|runtime| Reactor(Some(runtime)))
    }
}

impl Deref for Reactor {
    type Target = Runtime;

    fn deref(&self) -> &Runtime {
        self.0.as_ref().expect("only taken on drop")
    }
}

impl Drop for Reactor {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
