//! What carries hosts: kernels with sockets, links between them, and time.

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use trial_faults::Fault;
use trial_node::{Endpoint, Time};

use super::kernel::{Call, Event, SocketIds};
use super::links::Link;

/// What a kernel needs to reach the driver.
#[derive(Clone, Debug)]
pub struct ToDriver {
    /// Where it tells what has happened.
    pub events: UnboundedSender<Event>,
    /// Where it gets its sockets' numbers from.
    pub ids: SocketIds,
}

/// Carries hosts, which are numbered from 0 in the order in which they came.
pub trait Fabric {
    /// As [`trial_world::Engine::NAME`].
    const NAME: &'static str;
    /// Whether a run on it keeps a trace hash. Without one, neither messages nor notices are hashed, and there are no records
    /// of events.
    const HASHES: bool = true;
    /// Whether each input is given the time at which the node takes it, and not that at which the sockets had their turn.
    const TIMES_INPUTS: bool = false;

    /// Why it cannot do what a fault asks of the network or of power, if it cannot.
    fn refuses<T>(fault: &Fault<T>) -> Option<&'static str>;

    /// How much time has passed.
    fn now(&self) -> Time;

    /// Adds a host and switches it on.
    fn add_host(&mut self, name: &str, to_driver: ToDriver) -> UnboundedSender<Call>;

    /// Switches a host off: everything that its kernel knew is gone, and nobody is told if the fabric can help it. The caller
    /// cuts its links, as long as it is off.
    fn switch_off(&mut self, host: u32);

    /// Switches it on again.
    fn switch_on(&mut self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call>;

    /// Says what the link between two hosts is like from now on, `a` being the smaller.
    fn set_link(&mut self, a: u32, b: u32, link: Link);

    /// Lets kernels work and time pass: a little, not further than `until` if it can help it. Gives the first event, or leaves
    /// all to be taken from `events`.
    ///
    /// # Errors
    /// What is wrong, if nothing more can happen.
    fn pass(&mut self, until: Time, events: &mut UnboundedReceiver<Event>) -> Result<Option<Event>, String>;

    /// Advances the clock a little without running the kernels, if nothing is in flight. Called instead of
    /// [`Fabric::pass`] when no socket was used since the last pass. Returns false if a pass is needed anyway.
    fn idle(&mut self) -> bool {
        false
    }

    /// A peer has sent what is no message. If nothing else is said, the connection is closed.
    ///
    /// # Errors
    /// What is wrong, if peers are nodes of the same run: one of them has a bug.
    fn garbled(&mut self, peer: Option<&Endpoint>, what: String) -> Result<(), String> {
        Err(match peer {
            Some(peer) => format!("{peer}: {what}"),
            None => what,
        })
    }
}
