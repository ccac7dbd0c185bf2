//! The listener, and the controls of a proxy.

use std::io;
use std::net::{Ipv4Addr, Shutdown, TcpListener};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};

use crate::state::Shared;
use crate::trouble::Cause;
use crate::{Address, Stepper, Trap, Trouble, link};

const FALLBACK_TIME: Duration = Duration::from_secs(2);

/// A proxy for one instance of an application. Dropping it closes its connections and ends its threads.
pub struct Proxy {
    address: Address,
    port: u16,
    shared: Arc<Shared>,
    stop: UnixStream,
    acceptor: Option<JoinHandle<()>>,
}

impl Proxy {
    /// Listens on a free port of 127.0.0.1. It connects to the server only when the application connects.
    pub fn open(address: &Address) -> io::Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let port = listener.local_addr()?.port();

        let shared = Arc::<Shared>::default();
        let (stop, stopped) = UnixStream::pair()?;
        let acceptor = thread::Builder::new().name("proxy".into()).spawn({
            let address = address.clone();
            let shared = shared.clone();
            move || accept(&listener, &stopped, (&address, port), &shared)
        })?;
        Ok(Proxy { address: address.clone(), port, shared, stop, acceptor: Some(acceptor) })
    }

    /// The port for the application.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Also serves the connections to `listener`, which must never block, but only when the caller says so.
    pub fn stepper(&self, listener: UnixListener) -> Stepper {
        Stepper::new(listener, self.address.clone(), self.port, self.shared.clone())
    }

    /// Counts the connections so far, with those that came while it was down.
    pub fn connections(&self) -> u32 {
        self.shared.lock().connections
    }

    /// Counts the commits that the application has sent, whether or not they succeeded.
    pub fn commits(&self) -> u32 {
        self.shared.lock().commits
    }

    /// Counts the requests so far that [`Aim::Statement`](crate::Aim::Statement) can strike.
    pub fn statements(&self) -> u32 {
        self.shared.lock().statements
    }

    /// Tells if the application has sent or prepared a statement that compares with the database's time, computes from
    /// it or fetches it. A stamp that is only stored, as in `SET sent_at = now()`, does not count.
    pub fn reads_clock(&self) -> bool {
        self.shared.lock().reads_clock
    }

    /// Sets a trap, which strikes once. It releases an earlier trap.
    pub fn arm(&self, trap: Trap) {
        let mut state = self.shared.lock();
        state.trap = Some(trap);
        state.trapped = None;
        state.has_struck = false;
    }

    /// Tells if the latest trap has struck. A release does not change the answer.
    pub fn has_struck(&self) -> bool {
        self.shared.lock().has_struck
    }

    /// Ends a hold, and disarms the trap. After a kill, wait for the exit first: the proxy knows of a death only by the closed socket.
    pub fn release(&self) {
        let mut state = self.shared.lock();
        state.trap = None;
        state.trapped = None;
    }

    /// Starts or ends an outage, which cuts the open connections and closes new ones at once.
    pub fn set_down(&self, is_down: bool) {
        let mut state = self.shared.lock();
        if is_down {
            state.go_down();
        } else {
            state.is_down = false;
        }
    }

    /// Counts the connections that outages have cut or refused.
    pub fn refused(&self) -> u32 {
        self.shared.lock().refused
    }

    /// Tells if the application waits for the real server on a connection that is not held.
    pub fn is_waiting(&self) -> bool {
        self.shared.lock().is_waiting()
    }

    /// A counter that grows with each forwarded chunk.
    pub fn traffic(&self) -> u64 {
        self.shared.lock().traffic
    }

    /// The latest problem of the setup.
    ///
    /// Once any connection has worked, only an unreachable server is reported.
    ///
    /// A client that insists on TLS just hangs up. So does pgx, which then comes back without TLS. To tell them apart,
    /// this call blocks for at most two seconds after the first such hang-up.
    pub fn trouble(&self) -> Option<Trouble> {
        loop {
            let state = self.shared.lock();
            if let Some(cause) = &state.cause {
                return Some(Trouble::new(&self.address, cause.clone()));
            }
            if state.missed_tls_at.filter(|_| !state.accepts_plain)?.elapsed() > FALLBACK_TIME {
                return Some(Trouble::new(&self.address, Cause::ApplicationDemandsTls));
            }

            drop(state);
            thread::sleep(Duration::from_millis(1));
        }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.set_down(true);
        if let (Ok(()), Some(acceptor)) = (self.stop.shutdown(Shutdown::Both), self.acceptor.take()) {
            drop(acceptor.join());
        }
    }
}

fn accept(listener: &TcpListener, stopped: &UnixStream, route: (&Address, u16), shared: &Shared) {
    thread::scope(|scope| {
        loop {
            let mut sources = [PollFd::new(stopped, PollFlags::IN), PollFd::new(listener, PollFlags::IN)];
            if poll(&mut sources, None).is_ok() && !sources[0].revents().is_empty() {
                return;
            }
            let Ok((application, _)) = listener.accept() else {
                // Without a free file descriptor, the listener stays readable.
                thread::sleep(Duration::from_millis(5));
                continue;
            };

            let application = Arc::new(application);
            let Some(id) = shared.lock().admit(&application) else { continue };
            let serve = move || {
                link::serve(id, application, route, shared);
                shared.lock().open.remove(&id);
            };
            if thread::Builder::new().name("proxy-link".into()).spawn_scoped(scope, serve).is_err() {
                shared.lock().open.remove(&id);
            }
        }
    });
}
