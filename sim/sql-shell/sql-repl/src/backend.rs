//! The interface between a session and the engine that runs its node.

use std::any::Any;

use trial_node::{KafkaVersion, Now, Time};
use trial_streams_runtime::Instance;

use crate::{Executor, NewTopic, PromptError};

/// A cluster with the session's node attached. A method fails if the cluster or its engine does.
pub trait Backend: Any {
    /// The node's clocks.
    fn now(&self) -> Now;

    /// The node.
    fn executor(&self) -> &Executor;

    /// The node, for giving it work between steps.
    fn executor_mut(&mut self) -> &mut Executor;

    /// Runs until the node has taken a step, or until `until`.
    fn step(&mut self, until: Time) -> Result<(), PromptError>;

    /// Fails with [`PromptError::OutOfMemory`] once the memory budget is spent.
    fn check_memory(&self) -> Result<(), PromptError>;

    /// Returns true if time passes only in [`Backend::step`].
    fn is_simulated(&self) -> bool {
        false
    }

    /// The cluster's version of Kafka, if it is known.
    fn kafka(&self) -> Option<KafkaVersion> {
        None
    }

    /// Returns true if only the session and the queries still write.
    fn is_load_over(&self) -> bool {
        false
    }

    /// Returns false if no record can name a schema, because there is no registry or it has never been used.
    fn has_schemas(&self) -> bool {
        !self.executor().config.access.registry.is_empty()
    }

    /// Returns the node, and the instances of a scenario's queries, which run in other nodes.
    fn executor_and_others(&mut self) -> (&mut Executor, Vec<&Instance>) {
        (self.executor_mut(), Vec::new())
    }

    /// Fails if the cluster lacks a service or an ACL that a statement needs. Clients would only stall.
    fn check(&mut self, _uses: &Uses) -> Result<(), PromptError> {
        Ok(())
    }

    /// Creates a topic with the cluster's defaults for the settings that it refuses, and returns a note on
    /// each. Returns `None` if the cluster has no such policy.
    fn create_as_allowed(&mut self, _topic: &NewTopic) -> Result<Option<Vec<String>>, PromptError> {
        Ok(None)
    }

    /// Creates a query's internal topics in the same way, and marks them and its group for [`Backend::clean_up`].
    /// Without such a policy the query's instance creates them.
    fn prepare_application(
        &mut self,
        _group: &str,
        _topics: &[NewTopic],
    ) -> Result<Vec<String>, PromptError> {
        Ok(Vec::new())
    }

    /// Deletes whatever is left of the session's groups and internal topics.
    fn clean_up(&mut self) -> Result<(), PromptError> {
        Ok(())
    }

    /// Deletes groups that would outlive the session.
    fn delete_groups(&mut self, _groups: &[String]) -> Result<(), PromptError> {
        Ok(())
    }
}

/// The parts of a cluster that a statement uses.
#[derive(Clone, Debug, Default)]
pub struct Uses {
    /// The topics that it reads.
    pub read: Vec<String>,
    /// The groups that it joins.
    pub groups: Vec<String>,
    /// Its transactional ids.
    pub transactional_ids: Vec<String>,
}
