//! Stands in for the clients of a workload with `enabled = false`.
//!
//! A run normally fails if it writes nothing. That does not apply once a record or a workload that writes is left out.
//! Bounds that you set still do.

use std::sync::Arc;

use trial_node::{ConnId, Input, Io, Now, OpenError, Time};

use super::app::App;
use super::config::{ClientConfig, WorkloadConfig};
use super::view::ClientView;

/// A workload that is validated as usual, but never runs.
pub(super) struct DisabledWorkload(pub Arc<dyn WorkloadConfig>);

impl WorkloadConfig for DisabledWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.0.check()
    }

    fn open(
        &self,
        _process: &ClientConfig,
        _client: (u32, u32),
        _from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(IdleApp))
    }
}

#[derive(Clone)]
struct IdleApp;

impl App for IdleApp {
    fn owns(&self, _conn: ConnId) -> bool {
        false
    }

    fn poll_timeout(&self) -> Option<Time> {
        None
    }

    fn step(&mut self, _now: Now, _input: Option<Input>, _io: &mut Io<'_>) {}

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn stop(&mut self, _now: Now) {}

    fn is_stopped(&self) -> bool {
        true
    }

    fn show(&self, _view: &mut ClientView) {}
}
