//! Lets a service decide when a workload's clients run.

use std::fmt;
use std::sync::Arc;

use super::config::WorkloadConfig;
use super::kind::{ClientContext, InvalidField, Workload};

/// Starts and stops a workload's clients in the middle of a run, as a failover does.
pub trait Steering: fmt::Debug + Send + Sync {
    /// Builds the configuration for one client of `workload`, which has no steering of its own.
    ///
    /// # Errors
    /// Those of [`Workload::client`].
    fn client(
        &self,
        workload: &Workload,
        context: &ClientContext<'_>,
    ) -> Result<Arc<dyn WorkloadConfig>, InvalidField>;

    /// Names the clients' hosts if they stand by for those of another cluster.
    fn standby_hosts(&self) -> Option<&[String]>;

    /// Returns true if the clients end up in another cluster.
    fn moves_away(&self) -> bool;
}

impl Workload {
    /// Returns a copy with another steering.
    #[must_use]
    pub fn steered_by(&self, steering: Option<Arc<dyn Steering>>) -> Workload {
        let mut copy = self.clone();
        copy.client_set_mut().steering = steering;
        copy
    }

    /// Returns true if a service may stop its clients before the end of the run.
    pub fn is_steered(&self) -> bool {
        self.client_set().steering.is_some()
    }

    /// See [`Steering::moves_away`].
    pub fn moves_away(&self) -> bool {
        self.client_set().steering.as_ref().is_some_and(|it| it.moves_away())
    }

    /// See [`Steering::standby_hosts`].
    pub fn standby_hosts(&self) -> Option<&[String]> {
        self.client_set().steering.as_ref()?.standby_hosts()
    }
}
