//! Serves an application that takes turns, between two of its turns.
//!
//! A call is forwarded and answered while the application's clock stands still. So its next turn finds the whole answer, however
//! slow the server was, and the run repeats if the server gives the same answers. A call that waits for a lock cannot be answered
//! like that. After some real time it is *overdue*, and the caller goes on without its answer.

use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixListener;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::Address;
use crate::link::Link;
use crate::state::Shared;

/// The longest wait without a look at the caller's wish to stop.
const SLICE: Duration = Duration::from_millis(50);

/// A request with its answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The text of the statement, or the first line of an HTTP request.
    pub statement: String,
    /// The request as the application sent it.
    pub request: Vec<u8>,
    /// The answer, without what names the server's own objects or time.
    pub answer: Vec<u8>,
}

/// The real time for which a step waits for the server.
#[derive(Clone, Copy, Debug)]
pub struct Waits {
    /// For a new call.
    pub fresh: Duration,
    /// For a new call while another connection is in a transaction, and so may hold a lock.
    pub contended: Duration,
    /// For a call that is overdue.
    pub overdue: Duration,
}

/// The connections of one instance to one proxy. They share its counts and its faults.
pub struct Stepper {
    listener: UnixListener,
    address: Address,
    port: u16,
    shared: Arc<Shared>,
    links: Vec<SteppedLink>,
    calls: Vec<Call>,
}

struct SteppedLink {
    link: Link,
    overdue_since: Option<Instant>,
}

impl Stepper {
    pub(crate) fn new(listener: UnixListener, address: Address, port: u16, shared: Arc<Shared>) -> Stepper {
        Stepper { listener, address, port, shared, links: Vec::new(), calls: Vec::new() }
    }

    /// Forwards what the application has sent, and waits for the answers. Returns true if its sockets have changed.
    pub fn step(&mut self, waits: Waits, is_abandoned: &dyn Fn() -> bool) -> bool {
        if !self.has_work() {
            return false;
        }

        let mut has_changed = self.accept();
        let mut index = 0;
        while index < self.links.len() {
            let others = self.transactions() - usize::from(self.links[index].link.is_in_transaction());
            let stepped = &mut self.links[index];
            let patience = match stepped.overdue_since {
                Some(_) => waits.overdue,
                None if others > 0 => waits.contended,
                None => waits.fresh,
            };

            let moved = stepped.link.application.moved;
            let is_open = stepped.settle(&self.shared, patience, is_abandoned);
            has_changed |= !is_open || stepped.link.application.moved != moved;
            if !is_open || !stepped.link.awaits_server() {
                self.calls.extend(stepped.link.calls.iter_mut().flat_map(std::mem::take));
            }

            if is_open {
                index += 1;
            } else {
                self.shared.lock().open.remove(&self.links.remove(index).link.id);
            }
        }
        has_changed
    }

    /// Takes the calls that have ended.
    pub fn take_calls(&mut self) -> Vec<Call> {
        std::mem::take(&mut self.calls)
    }

    /// Counts the connections that are in a transaction.
    pub fn transactions(&self) -> usize {
        self.links.iter().filter(|stepped| stepped.link.is_in_transaction()).count()
    }

    /// Returns the longest real time for which a call has been overdue.
    pub fn overdue(&self) -> Option<Duration> {
        self.links.iter().filter_map(|stepped| Some(stepped.overdue_since?.elapsed())).max()
    }

    /// Most steps find nothing, and one call of the kernel tells that.
    fn has_work(&self) -> bool {
        let mut sources = vec![PollFd::new(&self.listener, PollFlags::IN)];
        sources.extend(self.links.iter().flat_map(|stepped| stepped.link.interests()));

        self.links.iter().any(|stepped| stepped.link.is_holding() || stepped.overdue_since.is_some())
            || poll(&mut sources, Some(&Timespec::default())) != Ok(0)
    }

    /// Returns true if a connection has come.
    fn accept(&mut self) -> bool {
        let mut has_come = false;
        while let Ok((socket, _)) = self.listener.accept() {
            has_come = true;
            let application = Arc::new(TcpStream::from(OwnedFd::from(socket)));
            let Some(id) = self.shared.lock().admit(&application) else { continue };

            if let Some(mut link) = Link::open(id, application, (&self.address, self.port), &self.shared) {
                link.calls = Some(Vec::new());
                self.links.push(SteppedLink { link, overdue_since: None });
            } else {
                self.shared.lock().open.remove(&id);
            }
        }
        has_come
    }
}

impl SteppedLink {
    /// Returns false when the connection is over.
    fn settle(&mut self, shared: &Shared, patience: Duration, is_abandoned: &dyn Fn() -> bool) -> bool {
        let began = Instant::now();
        while self.link.turn(shared) {
            if !self.link.awaits_server() {
                self.overdue_since = None;
                return true;
            }

            let left = patience.saturating_sub(began.elapsed());
            if left.is_zero() || is_abandoned() {
                self.overdue_since.get_or_insert_with(Instant::now);
                return true;
            }

            let mut sources = Vec::from_iter(self.link.server.interest(true));
            // The next turn of the link shows any error.
            poll(&mut sources, Timespec::try_from(left.min(SLICE)).ok().as_ref()).ok();
        }
        false
    }
}
