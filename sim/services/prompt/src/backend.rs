//! The engines that a session's node runs on.

mod real;
mod simulated;

use trial_node::{Now, Time};
use trial_query::Instance;
use trial_remote::{Needs, NewTopic};

use crate::Error;
use crate::console::Console;

pub(crate) use real::Real;
pub(crate) use simulated::Simulated;

/// A cluster with the session's node attached.
pub(crate) trait Cluster {
    fn now(&self) -> Now;

    fn console(&self) -> &Console;

    fn console_mut(&mut self) -> &mut Console;

    /// Runs until the node has taken a step, or until `until`.
    fn step(&mut self, until: Time) -> Result<(), Error>;

    fn is_simulated(&self) -> bool {
        false
    }

    /// Returns true if only the session and the queries still write.
    fn is_load_over(&self) -> bool {
        false
    }

    /// Lists the running instances of an application.
    fn instances(&self, application: &str) -> Vec<&Instance> {
        Vec::from_iter(self.console().instances.get(application))
    }

    /// Fails if the cluster lacks a service or an ACL that a statement needs. Clients would only stall.
    fn check(&mut self, _needs: &Needs) -> Result<(), Error> {
        Ok(())
    }

    /// Creates a topic with the cluster's defaults for the settings that it refuses, and returns a note on
    /// each. Returns `None` if the cluster has no such policy.
    fn create_as_allowed(&mut self, _topic: &trial_sql::NewTopic) -> Result<Option<Vec<String>>, Error> {
        Ok(None)
    }

    /// Creates a query's internal topics in the same way, and marks them and its group for [`Cluster::clean_up`].
    /// Without such a policy the query's instance creates them.
    fn prepare_application(&mut self, _group: &str, _topics: &mut [NewTopic]) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }

    /// Deletes whatever is left of the session's groups and internal topics.
    fn clean_up(&mut self) -> Result<(), Error> {
        Ok(())
    }

    /// Deletes groups that would outlive the session.
    fn delete_groups(&mut self, _groups: &[String]) -> Result<(), Error> {
        Ok(())
    }
}
