//! The interface between a client process and the workload clients it runs.

use std::any::Any;

use dyn_clone::DynClone;
use trial_node::{ConnId, Input, Io, Now, Span, Time};

use super::view::ClientView;

/// A running workload client. Its process passes it connection inputs and timeouts.
pub trait App: DynClone + Send + Sync {
    /// Returns true if `conn` belongs to this client.
    fn owns(&self, conn: ConnId) -> bool;

    /// Returns the time by which [`App::step`] must next be called.
    fn poll_timeout(&self) -> Option<Time>;

    /// Handles `input`, if any, and runs all work that is due.
    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>);

    /// Returns true if the client has finished. A client that processes other clients' records is finished
    /// when it is idle and the process's `stop_at` has passed (`after_stop`).
    fn is_done(&self, after_stop: bool) -> bool;

    /// Starts a graceful shutdown (SIGTERM).
    fn stop(&mut self, now: Now);

    /// Returns true once the shutdown begun by [`App::stop`] is complete.
    fn is_stopped(&self) -> bool;

    /// Moves the end of its load and its scheduled calls to a later time.
    fn postpone(&mut self, _by: Span) {}

    /// Ends its load at `end` at the latest.
    fn end_load_by(&mut self, _end: Time) {}

    /// Adds the state of the client's producer and consumer to `view`.
    fn show(&self, view: &mut ClientView);

    /// Returns its dealings with schemas, if it uses a registry.
    fn schema_log(&self) -> Option<&dyn Any> {
        None
    }
}

dyn_clone::clone_trait_object!(App);
