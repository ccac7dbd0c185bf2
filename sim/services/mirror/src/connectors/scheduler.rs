//! Runs periodic jobs that consist of admin calls, one job at a time.

use trial_client::admin::{Admin, AdminCall, CallId, NewTopic, RawCall, Recipient};
use trial_client::timeout;
use trial_connector::{ConnectError, Connector, Machine, Properties};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, RequestKind, ResponseKind};
use trial_workloads::conn_of;

use super::{Clients, topic_name};
use crate::Side;

const CREATION_BACKOFF: Span = Span::from_secs(5);

/// Calls that are sent together.
pub(super) type Calls = Vec<(Side, AdminCall)>;

/// The responses to [`Calls`], in their order. A call that timed out has none.
pub(super) type Answers = Vec<Option<ResponseKind>>;

pub(super) fn raw(to: Recipient, request: impl Into<RequestKind>) -> AdminCall {
    AdminCall::Raw(Box::new(RawCall { to, request: request.into() }))
}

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

/// Admin clients for a flow's clusters, which wait for one round of calls at a time.
#[derive(Clone, Debug)]
pub(super) struct Rounds {
    admins: Vec<(Side, Admin)>,
    awaited: SortedMap<(usize, CallId), usize>,
    answers: Answers,
}

impl Rounds {
    pub fn new(clients: &Clients<'_>, sides: &[Side], role: &str) -> Result<Rounds, ConnectError> {
        let admin =
            |side: &Side| Ok((*side, clients.admin(*side, &format!("{role}-{}-admin", side.name()))?));
        let admins = sides.iter().map(admin).collect::<Result<_, ConnectError>>()?;
        Ok(Rounds { admins, awaited: SortedMap::new(), answers: Vec::new() })
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.admins.iter().any(|(_, admin)| admin.owns(conn))
    }

    /// Takes an input of its own connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let owner =
            conn_of(&input).and_then(|conn| self.admins.iter_mut().find(|(_, admin)| admin.owns(conn)));
        if let Some((_, admin)) = owner {
            admin.handle(now, input, io);
        }
    }

    /// Whenever no call is open, gives `next` the last answers and sends the calls that it returns.
    pub fn drive(&mut self, now: Now, io: &mut Io<'_>, mut next: impl FnMut(Answers) -> Option<Calls>) {
        loop {
            for (index, (_, admin)) in self.admins.iter_mut().enumerate() {
                admin.poll(now, io);
                for (id, answer) in admin.answers() {
                    if let Some(place) = self.awaited.remove(&(index, id)) {
                        self.answers[place] = answer.ok();
                    }
                }
            }
            if !self.awaited.is_empty() {
                return;
            }

            let Some(calls) = next(std::mem::take(&mut self.answers)) else { return };
            self.answers = vec![None; calls.len()];
            for (place, (side, call)) in calls.into_iter().enumerate() {
                let index =
                    self.admins.iter().position(|(own, _)| *own == side).expect("jobs name their sides");
                self.awaited.insert((index, self.admins[index].1.call(now, call)), place);
            }
        }
    }

    /// Returns when to drive it next, given the time of the next job. That job waits for the open calls.
    pub fn poll_timeout(&self, next_job: Option<Time>) -> Option<Time> {
        let clients = self.admins.iter().filter_map(|(_, admin)| admin.poll_timeout()).min();
        timeout::first([clients, next_job.filter(|_| self.awaited.is_empty())])
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        for (_, admin) in &mut self.admins {
            admin.close(io);
        }
    }
}

/// The work of a connector.
pub(super) trait Jobs: Clone + Send + Sync + 'static {
    /// Takes the answers to its last calls, and returns the next ones, or `None` while no job is due.
    fn next_calls(&mut self, now: Time, answers: Answers) -> Option<Calls>;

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
    is_asked: bool,
}

impl OwnTopic {
    pub fn new(side: Side, name: String, replication_factor: i16) -> OwnTopic {
        let configs = SortedMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        let topic = NewTopic {
            name: topic_name(name),
            partitions: 1,
            replication_factor,
            assignments: Vec::new(),
            configs,
        };
        OwnTopic { side, topic, due: Some(Time::ZERO), is_asked: false }
    }

    fn answered(&mut self, now: Time, answers: &Answers) {
        // Without the right to create it, MirrorMaker assumes that somebody else has.
        let settled =
            [ErrorCode::TopicAlreadyExists, ErrorCode::TopicAuthorizationFailed].map(|it| it.code());
        let is_settled = matches!(&answers[..], [Some(ResponseKind::CreateTopics(response))]
            if response.topics.iter().all(|topic| topic.error_code == 0 || settled.contains(&topic.error_code)));
        self.due = (!is_settled).then_some(now + CREATION_BACKOFF);
        self.is_asked = false;
    }
}

/// A connector that does its work on a schedule.
#[derive(Clone)]
pub(super) struct Scheduled<J> {
    start: Time,
    rounds: Rounds,
    own_topic: Option<OwnTopic>,
    jobs: J,
    is_in_job: bool,
}

impl<J: Jobs> Scheduled<J> {
    pub fn boxed(start: Time, rounds: Rounds, own_topic: Option<OwnTopic>, jobs: J) -> Box<dyn Connector> {
        Box::new(Scheduled { start, rounds, own_topic, jobs, is_in_job: false })
    }
}

impl<J: Jobs> Machine for Scheduled<J> {
    fn owns(&self, conn: ConnId) -> bool {
        self.rounds.owns(conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        if now.mono < self.start {
            return;
        }

        self.rounds.handle(now, input, io);
        self.rounds.drive(now, io, |mut answers| {
            if let Some(own) = self.own_topic.as_mut().filter(|own| own.is_asked) {
                own.answered(now.mono, &std::mem::take(&mut answers));
            }
            let is_due = |own: &&mut OwnTopic| own.due.is_some_and(|due| due <= now.mono);
            if let Some(own) = self.own_topic.as_mut().filter(is_due).filter(|_| !self.is_in_job) {
                own.is_asked = true;
                return Some(vec![(own.side, AdminCall::CreateTopics(vec![own.topic.clone()]))]);
            }

            let calls = self.jobs.next_calls(now.mono, answers);
            self.is_in_job = calls.is_some();
            calls
        });
    }

    fn poll_timeout(&self) -> Option<Time> {
        let next_job = timeout::first([self.jobs.due(), self.own_topic.as_ref().and_then(|own| own.due)]);
        self.rounds.poll_timeout(next_job).map(|at| at.max(self.start))
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.rounds.close(io);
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
