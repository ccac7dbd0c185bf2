//! Interface between the driver and the network it runs on: sockets, links and time.

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use trial_faults::Fault;
use trial_node::{Endpoint, Time};

use super::kernel::{Call, KernelEvent, SocketIds};
use super::links::Link;

/// A kernel's handle to the driver.
#[derive(Clone, Debug)]
pub struct ToDriver {
    /// Channel for socket events.
    pub events: UnboundedSender<KernelEvent>,
    /// Shared socket id allocator.
    pub ids: SocketIds,
}

/// Provides sockets, links and time for a set of hosts, numbered from 0 in the order they were added.
pub trait Fabric {
    /// See [`trial_world::Abilities::name`].
    const NAME: &'static str;
    /// If false, the run keeps no trace hash and records no events.
    const HASHES: bool = true;
    /// If true, the clock is read for each input, instead of once per socket poll.
    const TIMES_INPUTS: bool = false;

    /// Returns the reason if this fabric cannot inject a network or power fault.
    fn refuses(fault: &Fault<()>) -> Option<&'static str>;

    /// Time since the start of the run.
    fn now(&self) -> Time;

    /// Adds a host and powers it on.
    fn add_host(&mut self, name: &str, to_driver: ToDriver) -> UnboundedSender<Call>;

    /// Powers a host off and drops its kernel state, without notifying peers if possible. The caller keeps
    /// its links cut while it is off.
    fn switch_off(&mut self, host: u32);

    /// Powers a host back on.
    fn switch_on(&mut self, host: u32, to_driver: ToDriver) -> UnboundedSender<Call>;

    /// Updates the link between two hosts. Requires `a < b`.
    fn set_link(&mut self, a: u32, b: u32, link: Link);

    /// Polls the kernels and advances time a little, if possible not past `until`. May return the first
    /// event; all others stay in `events`.
    ///
    /// # Errors
    /// The fabric has failed and the run cannot continue.
    fn pass(
        &mut self,
        until: Time,
        events: &mut UnboundedReceiver<KernelEvent>,
    ) -> Result<Option<KernelEvent>, String>;

    /// Reports undecodable data from a peer. On `Ok`, the driver closes the connection.
    ///
    /// # Errors
    /// By default peers are nodes of the same run, so bad data is a bug and fails the run.
    fn garbled(&mut self, peer: Option<&Endpoint>, what: String) -> Result<(), String> {
        Err(match peer {
            Some(peer) => format!("{peer}: {what}"),
            None => what,
        })
    }
}
