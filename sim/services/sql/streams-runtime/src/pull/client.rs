//! Repeats a pull query. It asks any instance first, and then those that hold the partitions still missing.

use trial_node::{ConnId, Endpoint, Input, Io, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_streams_operators::{Record, Value};

use super::PartitionAnswer;
use crate::QUERY_PORT;

/// The time that one instance has to answer.
const TIMEOUT: Span = Span::from_secs(1);

/// A pull query and its schedule.
#[derive(Clone, Debug)]
pub struct PullConfig {
    /// The hosts of the instances.
    pub servers: Vec<String>,
    /// The application that has the store.
    pub application: String,
    /// The store.
    pub store: String,
    /// The keys, or `None` for all.
    pub keys: Option<Vec<Value>>,
    /// The time of the first query.
    pub start_at: Time,
    /// The time from which no query starts.
    pub stop_at: Time,
    /// The time between queries. One that takes longer delays the next.
    pub every: Span,
}

/// The results of a repeated pull query.
#[derive(Clone, Debug, Default)]
pub struct PullStats {
    /// The queries that have ended.
    pub asked: u64,
    /// The queries that got all their partitions.
    pub answered: u64,
    /// The answers with rows from a standby or restoring task, which may be stale.
    pub from_standby: u64,
    /// The longest time without an answer, counted from the first.
    pub longest_gap: Span,
    /// The store's entries in the last answer.
    pub last_rows: Vec<Record>,
    /// The time of that answer, in milliseconds since the epoch.
    pub last_wall_ms: i64,
    /// The last answer for each partition that the audit can compare with the input.
    pub(crate) active_answers: SortedMap<i32, ActiveAnswer>,
}

/// The rows that an active task had at known positions in its inputs.
#[derive(Clone, Debug)]
pub(crate) struct ActiveAnswer {
    pub application: String,
    pub store: String,
    pub keys: Option<Vec<Value>>,
    /// See [`PartitionAnswer::positions`].
    pub positions: Vec<(usize, i64)>,
    pub rows: Vec<Record>,
}

#[derive(Clone, Debug)]
pub(crate) struct PullClient {
    config: PullConfig,
    pub stats: PullStats,
    next_at: Time,
    answered_at: Option<Time>,
    /// The request in flight and its deadline.
    request: Option<(ConnId, Time)>,
    tried: Vec<String>,
    /// The best answer so far for each partition; `None` until an instance has responded.
    partitions: Option<SortedMap<i32, PartitionAnswer>>,
}

impl PullClient {
    pub fn new(config: PullConfig) -> PullClient {
        PullClient {
            next_at: config.start_at,
            config,
            stats: PullStats::default(),
            answered_at: None,
            request: None,
            tried: Vec::new(),
            partitions: None,
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.request
            .map(|(_, deadline)| deadline)
            .or((self.next_at < self.config.stop_at).then_some(self.next_at))
    }

    pub fn handle(&mut self, now: Now, input: &Input, io: &mut Io<'_>) {
        let answered = self.stats.answered;
        self.advance(now.mono, input, io);
        if self.stats.answered > answered {
            self.stats.last_wall_ms = now.wall_ms;
        }
    }

    fn advance(&mut self, now: Time, input: &Input, io: &mut Io<'_>) {
        let is_due = self.poll_timeout().is_some_and(|at| at <= now);
        match (input, self.request) {
            (Input::Timeout, None) if is_due => self.next_at = now + self.config.every,
            (Input::Timeout, Some((own, _))) if is_due => io.close(own),
            (Input::Connected { conn }, Some((own, _))) if *conn == own => {
                return io.http_request(own, super::request(&self.config));
            }
            (Input::HttpResponse { conn, response }, Some((own, _))) if *conn == own => {
                io.close(own);
                super::answers(response).into_iter().for_each(|answers| self.merge(answers));
            }
            (Input::Closed { conn, .. }, Some((own, _))) if *conn == own => {}
            _ => return,
        }

        match self.next_host().cloned() {
            Some(host) => {
                self.request = Some((io.connect(Endpoint::new(host.clone(), QUERY_PORT)), now + TIMEOUT));
                self.tried.push(host);
            }
            None => self.finish(now),
        }
    }

    fn merge(&mut self, answers: Vec<PartitionAnswer>) {
        let partitions = self.partitions.get_or_insert_default();
        let rank =
            |answer: &PartitionAnswer| (answer.is_current, answer.rows.is_some(), answer.active.is_some());
        for answer in answers {
            if let (Some(positions), Some(rows)) = (answer.positions.clone(), answer.rows.clone()) {
                let PullConfig { application, store, keys, .. } = self.config.clone();
                let kept = ActiveAnswer { application, store, keys, positions, rows };
                self.stats.active_answers.insert(answer.partition, kept);
            }
            if partitions.get(&answer.partition).is_none_or(|known| rank(known) <= rank(&answer)) {
                partitions.insert(answer.partition, answer);
            }
        }
    }

    fn next_host(&self) -> Option<&String> {
        let known = || self.partitions.iter().flat_map(SortedMap::values);
        let active = known().filter(|it| !it.is_current).flat_map(|it| &it.active);
        let standbys = known().filter(|it| it.rows.is_none()).flat_map(|it| &it.standbys);
        let lacks_route =
            self.partitions.is_none() || known().any(|it| it.rows.is_none() && it.active.is_none());
        let (later, first) =
            self.config.servers.split_at(self.stats.asked as usize % self.config.servers.len());
        let any = first.iter().chain(later).filter(|_| lacks_route);
        active.chain(standbys).chain(any).find(|host| !self.tried.contains(host))
    }

    fn finish(&mut self, now: Time) {
        self.request = None;
        self.tried.clear();
        self.stats.asked += 1;
        self.stats.longest_gap = self.stats.longest_gap.max(now.since(self.answered_at.unwrap_or(now)));
        if let Some(partitions) =
            self.partitions.take().filter(|all| all.values().all(|it| it.rows.is_some()))
        {
            self.answered_at = Some(now);
            self.stats.answered += 1;
            self.stats.from_standby += u64::from(partitions.values().any(|it| !it.is_current));
            self.stats.last_rows = partitions.into_values().filter_map(|it| it.rows).flatten().collect();
        }
    }
}
