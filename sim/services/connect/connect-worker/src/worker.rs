//! A worker's process.

#[cfg(test)]
mod tests;

use trial_client::timeout;
use trial_node::{HaltReason, Input, Io, Node, Now, OpenError, Signal, Time};

use crate::api::Api;
use crate::task::Task;
use crate::{Herder, WorkerConfig};

/// A worker in distributed mode.
#[derive(Clone)]
pub struct Worker {
    /// Runs its share of the connectors and tasks.
    pub herder: Herder,
    api: Api,
}

impl Node for Worker {
    type Config = WorkerConfig;

    fn open(config: WorkerConfig, _: &mut Io<'_>, _: Now) -> Result<Worker, OpenError> {
        Ok(Worker { herder: Herder::new(config)?, api: Api::default() })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.herder.begin_step();
        match input {
            Input::Signal(Signal::Terminate) => self.herder.shut_down(),
            // A Kafka client has the wrong port.
            Input::Request { conn, .. } => io.close(conn),
            input => {
                if let Some(input) = self.api.offer(now, input, &mut self.herder, io) {
                    self.herder.handle(now, input, io);
                }
            }
        }
        self.herder.poll(now, io);
        self.api.poll(now, &mut self.herder, io);

        if self.herder.has_shut_down() {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.herder.poll_timeout(), self.api.poll_timeout()])
    }
}

impl Worker {
    /// Lists its tasks, also those that have failed or are stopping.
    pub fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.herder.tasks()
    }
}
