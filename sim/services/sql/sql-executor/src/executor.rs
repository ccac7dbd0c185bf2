//! The clients and instances that all statements share. Statements give them work, and this does the I/O.

use std::task::Poll;

use trial_node::{ConnId, Input, Io, Node, Now, OpenError, Time};
use trial_sorted::SortedMap;
use trial_sql_compiler::{SchemaAnswer, SchemaRequest};
use trial_streams_operators::Plan;
use trial_streams_runtime::{Instance, SchemaLink};
use trial_workloads::{App, conn_of};

use crate::reader::Reader;
use crate::{Cluster, ExecutorConfig, Writer};

/// The owner of a scan, or of records that are being written. Each has at most one scan at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    /// The executor's own process.
    Process,
    /// The request on a connection.
    Request(ConnId),
}

/// The clients of a process that runs SQL. It is a node, or a part of one that sets `now` and then calls
/// [`Executor::offer`] and [`Executor::poll`].
#[derive(Clone)]
pub struct Executor {
    /// Its settings.
    pub config: ExecutorConfig,
    /// The time of the current step.
    pub now: Now,
    /// The admin client.
    pub cluster: Cluster,
    /// The producer.
    pub writer: Writer,
    /// The client of the schema registry.
    pub registry: SchemaLink,
    /// The persistent queries that run here, by id.
    pub instances: SortedMap<String, Instance>,
    pub(crate) readers: SortedMap<Caller, Reader>,
    /// The readers to close in the next step.
    retired: Vec<Reader>,
}

impl Executor {
    /// Creates the clients, without connecting.
    ///
    /// # Errors
    /// If the login is invalid.
    pub fn new(config: ExecutorConfig) -> Result<Executor, OpenError> {
        Ok(Executor {
            now: Now::default(),
            cluster: Cluster::new(&config)?,
            writer: Writer::new(&config)?,
            registry: SchemaLink::new(config.access.registry.clone()),
            instances: SortedMap::new(),
            readers: SortedMap::new(),
            retired: Vec::new(),
            config,
        })
    }

    /// Lists the instances of a plan, here and among `others`, which run in other processes.
    pub fn instances_of<'a>(&'a self, plan: &Plan, others: &[&'a Instance]) -> Vec<&'a Instance> {
        let all = others.iter().copied().chain(self.instances.values());
        all.filter(|instance| instance.plan().application_id() == plan.application_id()).collect()
    }

    /// Returns the schema registry's answer or, at the `deadline`, the reason why there is none.
    pub fn ask_registry(
        &mut self,
        request: &SchemaRequest,
        deadline: Time,
    ) -> Poll<Result<SchemaAnswer, String>> {
        if let Some(answer) = self.registry.take_answer(request) {
            return Poll::Ready(Ok(answer));
        }
        if self.now.mono < deadline {
            // Asked each time, since another caller may have taken the answer to the same question.
            self.registry.ask(request.clone());
            return Poll::Pending;
        }

        let why = self.registry.trouble().unwrap_or("the schema registry answered too late").to_owned();
        self.registry.cancel(request);
        Poll::Ready(Err(why))
    }

    /// Ends a caller's scan, and drops the results of its records.
    pub fn release(&mut self, caller: Caller) {
        self.writer.forget(caller);
        self.retired.extend(self.readers.remove(&caller));
    }

    /// Hands an input to the client that owns its connection, or else returns it.
    pub fn offer(&mut self, input: Input, io: &mut Io<'_>) -> Option<Input> {
        let now = self.now;
        let Some(conn) = conn_of(&input) else { return Some(input) };

        if let Some(instance) = self.instances.values_mut().find(|instance| instance.owns(conn)) {
            instance.step(now, Some(input), io);
        } else if let Some(reader) = self.readers.values_mut().find(|reader| reader.owns(conn)) {
            reader.step(now, Some(input), io);
        } else if let Some(producer) = self.writer.owner(conn) {
            producer.handle(now, input, io);
        } else if self.registry.owns(conn) {
            self.registry.step(now, Some(input), io);
        } else {
            return self.cluster.kafka.offer(now, input, io);
        }
        None
    }

    /// Does the work that is due. Returns true if a statement may be able to go on.
    pub fn poll(&mut self, io: &mut Io<'_>) -> bool {
        let now = self.now;
        let is_due = |at: Option<Time>| at.is_some_and(|at| at <= now.mono);
        let mut has_news = false;

        self.retired.drain(..).for_each(|reader| reader.close(io));
        for reader in self.readers.values_mut().filter(|reader| is_due(reader.poll_timeout())) {
            reader.step(now, None, io);
            has_news = true;
        }
        if is_due(self.registry.poll_timeout()) {
            self.registry.step(now, None, io);
            has_news = true;
        }
        self.readers.values_mut().for_each(|reader| reader.resolve(&mut self.registry));

        has_news |= self.writer.poll(now, io);
        has_news |= self.cluster.poll(now, io);
        for instance in self.instances.values_mut().filter(|instance| is_due(instance.poll_timeout())) {
            instance.step(now, None, io);
        }
        has_news
    }
}

impl Node for Executor {
    /// Its owner creates it, and so learns of an invalid login.
    type Config = Executor;

    fn open(executor: Executor, _: &mut Io<'_>, _: Now) -> Result<Executor, OpenError> {
        Ok(executor)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.now = now;
        // An instance that was dropped before it had stopped leaves its connections behind.
        if let Some(conn) = self.offer(input, io).as_ref().and_then(conn_of) {
            io.close(conn);
        }
        self.poll(io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        let own = [
            self.retired.first().map(|_| Time::ZERO),
            self.cluster.poll_timeout(),
            self.writer.poll_timeout(),
            self.registry.poll_timeout(),
        ];
        let instances = self.instances.values().filter(|it| !it.is_stopped()).map(App::poll_timeout);
        self.readers.values().map(Reader::poll_timeout).chain(instances).chain(own).flatten().min()
    }
}
