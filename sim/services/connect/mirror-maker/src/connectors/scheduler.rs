//! Runs periodic jobs that consist of admin calls, one job at a time.
//!
//! A job is a procedure of [`trial_kit::wait`]. One that fails waits for its next turn, as in Kafka.

use std::task::{Poll, ready};

use trial_client::admin::NewTopic;
use trial_client::timeout;
use trial_connect_api::{ConnectError, Connector, Machine, Properties};
use trial_kit::wait::{Ask, Calls, Kafka, compacted_topic};
use trial_node::{ConnId, Input, Io, Now, Span, Time};

use super::Clients;
use crate::Side;

const CREATION_BACKOFF: Span = Span::from_secs(5);

/// The timer of a job that repeats at a fixed rate.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Every {
    interval: Option<Span>,
    pub next: Option<Time>,
}

impl Every {
    /// Is first due at `first`, and never without an interval.
    pub fn from(first: Time, interval: Option<Span>) -> Every {
        Every { interval, next: interval.map(|_| first) }
    }

    /// Is first due one interval after `now`.
    pub fn after(now: Time, interval: Option<Span>) -> Every {
        Every { interval, next: interval.map(|interval| now + interval) }
    }

    /// Returns true once for all the times that have come.
    pub fn fires(&mut self, now: Time) -> bool {
        let (Some(next), Some(interval)) = (self.next.filter(|next| *next <= now), self.interval) else {
            return false;
        };
        self.next = Some(next + interval.times(now.since(next).0 / interval.0 + 1));
        true
    }
}

/// Admin clients for a flow's clusters, with the calls of the current job.
#[derive(Clone, Debug)]
pub(super) struct Admins(Vec<SideAdmin>);

#[derive(Clone, Debug)]
struct SideAdmin {
    side: Side,
    kafka: Kafka,
    calls: Calls,
}

impl Admins {
    pub fn new(clients: &Clients<'_>, sides: &[Side], role: &str) -> Result<Admins, ConnectError> {
        let mut admins = Vec::new();
        for &side in sides {
            let kafka = Kafka::new(clients.admin(side, &format!("{role}-{}-admin", side.name()))?);
            admins.push(SideAdmin { side, kafka, calls: Calls::default() });
        }
        Ok(Admins(admins))
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.0.iter().any(|admin| admin.kafka.owns(conn))
    }

    /// Takes an input of its own connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.0.iter_mut().try_fold(input, |input, admin| admin.kafka.offer(now, input, io));
    }

    pub fn on(&mut self, now: Now, side: Side) -> Ask<'_> {
        let admin = self.0.iter_mut().find(|admin| admin.side == side).expect("jobs name their sides");
        admin.kafka.resume(now, &mut admin.calls)
    }

    /// Sends the calls. Returns true if none is open, so that the job can go on or the next one can begin.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        for admin in &mut self.0 {
            admin.kafka.poll(now, io);
        }
        self.is_idle()
    }

    /// Forgets the calls of the last job.
    pub fn clear(&mut self) {
        for admin in &mut self.0 {
            admin.kafka.forget(&mut admin.calls);
        }
    }

    /// Returns when to poll it next, given the time of the next job. That job waits for the open calls.
    pub fn poll_timeout(&self, next_job: Option<Time>) -> Option<Time> {
        let clients = self.0.iter().filter_map(|admin| admin.kafka.poll_timeout()).min();
        timeout::first([clients, next_job.filter(|_| self.is_idle())])
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        for admin in &mut self.0 {
            admin.kafka.close(io);
        }
    }

    fn is_idle(&self) -> bool {
        !self.0.iter().any(|admin| admin.calls.are_open(&admin.kafka))
    }
}

/// One run of a job of `J`.
pub(super) type Job<J> = fn(&mut J, Now, &mut Admins) -> Poll<()>;

/// The work of a connector.
pub(super) trait Jobs: Clone + Send + Sync + 'static {
    /// Returns a job that is due.
    fn next_job(&mut self, now: Time) -> Option<Job<Self>>;

    /// Returns when the next job is due.
    fn due(&self) -> Option<Time>;

    /// Returns the tasks' configs if they have changed.
    fn task_configs(&mut self) -> Option<Vec<Properties>>;
}

/// One of MirrorMaker's own topics, which its connector creates before it starts its jobs.
#[derive(Clone, Debug)]
pub(super) struct OwnTopic {
    side: Side,
    topic: NewTopic,
    /// The time of the next attempt; `None` once the topic exists.
    due: Option<Time>,
}

impl OwnTopic {
    pub fn new(side: Side, name: &str, replication_factor: i16) -> OwnTopic {
        OwnTopic { side, topic: compacted_topic(name, replication_factor), due: Some(Time::ZERO) }
    }

    fn create(&mut self, now: Now, admins: &mut Admins) -> Poll<()> {
        let created = ready!(admins.on(now, self.side).ensure_topics(std::slice::from_ref(&self.topic)));
        self.due = created.is_err().then_some(now.mono + CREATION_BACKOFF);
        Poll::Ready(())
    }
}

/// A connector that does its work on a schedule.
#[derive(Clone)]
pub(super) struct Scheduled<J> {
    start: Time,
    admins: Admins,
    own_topic: Option<OwnTopic>,
    jobs: J,
    running: Option<Job<J>>,
}

impl<J: Jobs> Scheduled<J> {
    pub fn boxed(start: Time, admins: Admins, own_topic: Option<OwnTopic>, jobs: J) -> Box<dyn Connector> {
        Box::new(Scheduled { start, admins, own_topic, jobs, running: None })
    }
}

impl<J: Jobs> Machine for Scheduled<J> {
    fn owns(&self, conn: ConnId) -> bool {
        self.admins.owns(conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        if now.mono < self.start {
            return;
        }

        self.admins.handle(now, input, io);
        while self.admins.poll(now, io) {
            if self.running.is_none() {
                let missing =
                    self.own_topic.as_mut().filter(|own| own.due.is_some_and(|due| due <= now.mono));
                if missing.is_some_and(|own| own.create(now, &mut self.admins).is_pending()) {
                    continue;
                }
                self.admins.clear();
                self.running = self.jobs.next_job(now.mono);
            }

            let Some(job) = self.running else { break };
            if job(&mut self.jobs, now, &mut self.admins).is_ready() {
                self.running = None;
            }
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let next_job = timeout::first([self.jobs.due(), self.own_topic.as_ref().and_then(|own| own.due)]);
        self.admins.poll_timeout(next_job).map(|at| at.max(self.start))
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.admins.close(io);
    }
}

impl<J: Jobs> Connector for Scheduled<J> {
    fn task_configs(&mut self, _: Now) -> Result<Option<Vec<Properties>>, ConnectError> {
        Ok(self.jobs.task_configs())
    }
}

/// Builds the config of each task from its share of the work.
pub(super) fn task_configs(name: &str, shares: impl Iterator<Item = Vec<String>>) -> Vec<Properties> {
    let config = |(index, share): (usize, Vec<String>)| {
        Properties::from([(name.to_owned(), share.join(",")), ("task.index".to_owned(), index.to_string())])
    };
    shares.enumerate().map(config).collect()
}
