//! The changes to the config topic that a worker needs of its own accord. The leader makes them, and they are asked
//! for again until they show in the topic.

use std::collections::VecDeque;

use trial_node::{Io, Now, Span, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::operations::{Operation, Origin};
use super::{Herder, LeaderCall, Request, Ticket};
use crate::store::Job;
use crate::{DeclaredConnector, WorkerConfig};

const BACKOFF: Span = Span::from_millis(250);
const BACKOFF_MAX: Span = Span::from_secs(60);
/// The most errands that are all asked for again after a rebalance. That gets past a lost call at once. But each
/// stored change brings a rebalance, so many errands would queue up behind their own copies without end.
const REPEATED_MAX: usize = 8;

/// A change that a worker needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Errand {
    SessionKey,
    Declare(String),
    StoreTasks(String),
    Fence(String),
}

#[derive(Clone, Debug, Default)]
struct Attempts {
    count: u32,
    /// The attempt in progress.
    ticket: Option<Ticket>,
    next_at: Time,
    error: Option<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Errands {
    /// The declared connectors that have not been seen in the config topic.
    undeclared: Vec<DeclaredConnector>,
    open: SortedMap<Errand, Attempts>,
    last_ticket: Ticket,
    calls: VecDeque<LeaderCall>,
    /// The URL of the leader that has the attempts in progress.
    leader: String,
}

impl Errands {
    pub fn new(config: &WorkerConfig) -> Errands {
        Errands {
            undeclared: config.declared.clone(),
            open: SortedMap::new(),
            last_ticket: 0,
            calls: VecDeque::new(),
            leader: String::new(),
        }
    }

    pub fn forget_declared(&mut self, name: &str) {
        self.undeclared.retain(|declared| declared.name != name);
    }

    /// Stops waiting for answers and backoffs after a rebalance. If the leader is the same and many errands are open,
    /// it still waits for the answers.
    pub fn start_over(&mut self, leader: &str) {
        if self.leader == leader && self.open.len() > REPEATED_MAX {
            self.open.retain(|_, attempts| attempts.ticket.is_some());
        } else {
            self.open.clear();
            leader.clone_into(&mut self.leader);
        }
    }
}

impl Herder {
    /// Returns the next request that has to be sent to the leader.
    pub fn take_call(&mut self) -> Option<LeaderCall> {
        self.errands.calls.pop_front()
    }

    /// Takes the leader's answer to a call, or the reason why there is none.
    pub fn answer_call(&mut self, now: Now, ticket: Ticket, result: Result<(), String>) {
        self.wake();
        let mut open = self.errands.open.iter_mut();
        let Some((errand, attempts)) = open.find(|(_, attempts)| attempts.ticket == Some(ticket)) else {
            return;
        };

        // Another instance of the connector may store other configs, and the two must not take turns for ever.
        if let (Errand::StoreTasks(name), Ok(())) = (errand, &result)
            && let Some(slot) = self.connectors.get_mut(&Job::Connector(name.clone()))
        {
            slot.unstored.take_if(|configs| slot.submitted.as_ref() == Some(configs));
        }
        attempts.ticket = None;
        attempts.next_at = now.mono + BACKOFF.times(2u64.saturating_pow(attempts.count)).min(BACKOFF_MAX);
        attempts.count += 1;
        attempts.error = result.err();
    }

    /// Describes one change that it still needs, with the last error.
    pub(crate) fn open_errand(&self) -> Option<(String, Option<&str>)> {
        let (errand, attempts) = self.errands.open.first_key_value()?;
        let what = match errand {
            Errand::SessionKey => "store a session key".to_owned(),
            Errand::Declare(name) => format!("create the connector {name}"),
            Errand::StoreTasks(name) => format!("store the task configs of {name}"),
            Errand::Fence(name) => format!("fence the earlier tasks of {name}"),
        };
        Some((what, attempts.error.as_deref()))
    }

    /// Lists the declared connectors that it has not seen in the config topic.
    pub(crate) fn undeclared(&self) -> &[DeclaredConnector] {
        &self.errands.undeclared
    }

    pub(super) fn run_errands(&mut self, now: Now, io: &mut Io<'_>) {
        let stored = &self.stores.configs.connectors;
        self.errands.undeclared.retain(|declared| !stored.contains_key(&declared.name));
        if !self.is_settled() {
            return;
        }

        let needed = self.needed_errands(now);
        let is_needed = SortedSet::from_iter(&needed);
        self.errands.open.retain(|errand, _| is_needed.contains(errand));
        for errand in needed {
            let Attempts { ticket, next_at, .. } = *self.errands.open.entry(errand.clone()).or_default();
            if ticket.is_none() && self.has_come(next_at, now) {
                self.errands.last_ticket += 1;
                let ticket = self.errands.last_ticket;
                self.errands.open.entry(errand.clone()).or_default().ticket = Some(ticket);
                self.attempt(errand, ticket, now, io);
            }
        }
    }

    fn needed_errands(&mut self, now: Now) -> Vec<Errand> {
        let mut needed = Vec::new();
        if self.is_leader() {
            needed.extend(self.configs().session_key.is_none().then_some(Errand::SessionKey));
            let undeclared = self.errands.undeclared.iter();
            let due = undeclared.clone().filter(|declared| declared.at <= now.mono);
            needed.extend(due.map(|declared| Errand::Declare(declared.name.clone())));
            self.wake_by(undeclared.map(|declared| declared.at).filter(|at| *at > now.mono).min());
        }

        let with_configs = self.connectors.iter().filter(|(_, slot)| slot.unstored.is_some());
        needed.extend(with_configs.map(|(job, _)| Errand::StoreTasks(job.connector().to_owned())));
        let unfenced = self
            .membership
            .jobs()
            .filter(|job| matches!(job, Job::Task(_)) && self.awaits_fencing(job.connector()));
        needed.extend(unfenced.map(|job| Errand::Fence(job.connector().to_owned())));
        needed
    }

    fn attempt(&mut self, errand: Errand, ticket: Ticket, now: Now, io: &mut Io<'_>) {
        let request = match errand {
            Errand::SessionKey => {
                let mut key = vec![0; 32];
                io.rng.fill(&mut key);
                Request::PutSessionKey(key)
            }
            Errand::Declare(name) => {
                let Some(declared) = self.undeclared().iter().find(|declared| declared.name == name) else {
                    return;
                };
                let (config, initial_state) = (declared.config.clone(), declared.initial_state);
                Request::Put { name, config, initial_state, allow_replace: false }
            }
            Errand::StoreTasks(name) => {
                let Some(slot) = self.connectors.get_mut(&Job::Connector(name.clone())) else { return };
                slot.submitted.clone_from(&slot.unstored);
                Request::PutTaskConfigs(name, slot.submitted.clone().unwrap_or_default())
            }
            Errand::Fence(name) => Request::Fence(name),
        };

        let url = self.leader_url().unwrap_or_default().to_owned();
        let (connector, task_configs) = match request {
            request if self.is_leader() => {
                return self.operations.push_back(Operation::new(Origin::Errand(ticket), request));
            }
            Request::PutTaskConfigs(name, configs) if self.config.calls_leader => (name, Some(configs)),
            Request::Fence(name) if self.config.calls_leader => (name, None),
            _ => {
                let why = "it cannot call its leader without dedicated.mode.enable.internal.rest=true";
                return self.answer_call(now, ticket, Err(why.to_owned()));
            }
        };
        self.errands.calls.push_back(LeaderCall { ticket, url, connector, task_configs });
    }
}
