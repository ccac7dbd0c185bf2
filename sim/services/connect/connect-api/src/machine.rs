//! Connectors and tasks as state machines.

use std::any::Any;
use std::task::Poll;

use dyn_clone::DynClone;
use trial_node::{ConnId, Input, Io, Now, Offset, Time, TopicPartition};
use trial_sorted::SortedMap;

use crate::{Acknowledged, ConnectError, Properties, SinkRecord, SourceRecord};

/// Takes an MBean's type, its tags, an attribute and its value.
pub type MetricSink<'a> = dyn FnMut(&'static str, &[(&'static str, &str)], &'static str, f64) + 'a;

/// A part of a worker that may have connections and timers. One that has neither needs no method.
///
/// A step starts with [`Machine::handle`], goes on with the calls of the machine's own trait, and ends with
/// [`Machine::poll`]. A watcher can downcast it through [`Any`].
pub trait Machine: Any + DynClone + Send + Sync {
    /// Returns true for its own connections.
    fn owns(&self, _conn: ConnId) -> bool {
        false
    }

    /// Takes an input of its own connections, or [`Input::Timeout`] once [`Machine::poll_timeout`] has passed.
    fn handle(&mut self, _now: Now, _input: Input, _io: &mut Io<'_>) {}

    /// Sends the requests that are due.
    fn poll(&mut self, _now: Now, _io: &mut Io<'_>) {}

    /// Returns when it next needs a step. `handle` and `poll` alone must move this time on, since a paused task gets
    /// no other call.
    fn poll_timeout(&self) -> Option<Time> {
        None
    }

    /// Reports the metrics that it has beyond those of all connectors and tasks.
    fn metrics(&self, _now: Now, _out: &mut MetricSink<'_>) {}

    /// Closes its connections. No step follows.
    fn stop(&mut self, _now: Now, _io: &mut Io<'_>) {}
}

/// The one instance of a connector, which divides the work among tasks.
pub trait Connector: Machine {
    /// Returns the tasks' configs once they are known, and again whenever they change. It is called in each step.
    ///
    /// A task also sees the connector's config, so these need only hold what differs.
    ///
    /// # Errors
    /// Any error fails the connector.
    fn task_configs(&mut self, now: Now) -> Result<Option<Vec<Properties>>, ConnectError>;
}

/// A connector whose tasks follow from its config alone.
#[derive(Clone)]
pub struct FixedTasks(Option<Vec<Properties>>);

impl FixedTasks {
    /// Takes one config per task.
    pub fn boxed(configs: Vec<Properties>) -> Box<dyn Connector> {
        Box::new(FixedTasks(Some(configs)))
    }
}

impl Machine for FixedTasks {}

impl Connector for FixedTasks {
    fn task_configs(&mut self, _now: Now) -> Result<Option<Vec<Properties>>, ConnectError> {
        Ok(self.0.take())
    }
}

/// A task that reads another system.
pub trait SourceTask: Machine {
    /// Appends the next batch of records to `records`, which is empty: Java's `poll`.
    ///
    /// It is called in each step until it gives none, but not while the task is paused or earlier records are held up.
    ///
    /// # Errors
    /// A retriable error is ignored, and any other fails the task.
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError>;

    /// Returns when [`SourceTask::take`] has work that no input announces, such as the next query.
    fn next_take(&self) -> Option<Time> {
        None
    }

    /// Hears that a record is acknowledged or dropped. Under exactly-once, that is after its transaction.
    fn commit_record(&mut self, _now: Now, _record: &Acknowledged, _io: &mut Io<'_>) {}

    /// Hears that offsets are committed. They cover the acknowledged records before the first that is not.
    fn commit(&mut self, _now: Now, _committed: &crate::SourceOffsets, _io: &mut Io<'_>) {}

    /// Says goodbye to the other system, after the last commit of a task that stops or has failed. It is called in
    /// each step until it returns true, or the task's time is up.
    fn finish(&mut self, _now: Now, _io: &mut Io<'_>) -> bool {
        true
    }
}

/// The next offset to read in each partition.
pub type SinkOffsets = SortedMap<TopicPartition, Offset>;

/// The outcome of a `put`, with the records that the task gave up on.
pub type PutResult = Result<Vec<Errant>, ConnectError>;

/// A record that a sink reports instead of writing it (KIP-610). It needs [`crate::Context::reports_errant_records`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Errant {
    /// Its index in the batch.
    pub index: usize,
    /// The reason.
    pub error: ConnectError,
}

/// A task that writes to another system. While a `put` runs, only [`SinkTask::put_result`] and the methods of
/// [`Machine`] are called.
pub trait SinkTask: Machine {
    /// Goes on with its start. It is called in each step until it is ready, and no record comes before that.
    fn start(&mut self, _now: Now, _io: &mut Io<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    /// Hears of partitions that it was assigned.
    fn open(&mut self, _partitions: &[TopicPartition]) {}

    /// Hears of partitions that were revoked or lost.
    fn close(&mut self, _partitions: &[TopicPartition]) {}

    /// Starts to write a batch, which is never empty.
    fn put(&mut self, now: Now, records: &[SinkRecord], io: &mut Io<'_>);

    /// Returns the outcome of the `put` that runs. It is called after `put` and in each later step until it is ready.
    ///
    /// After a retriable error the batch is put again. Any other error fails the task.
    fn put_result(&mut self) -> Poll<PutResult>;

    /// Returns the offsets to commit, given those after the last record that was put.
    fn pre_commit(&mut self, _now: Now, current: SinkOffsets) -> SinkOffsets {
        current
    }
}

dyn_clone::clone_trait_object!(Connector);
dyn_clone::clone_trait_object!(SourceTask);
dyn_clone::clone_trait_object!(SinkTask);
