//! One instance of a registry.
//!
//! Reads are answered at once, from memory. Writes wait in one queue: the leader puts them into the topic one at
//! a time, and a follower forwards them to the leader.

mod election;
mod repairs;
#[cfg(test)]
mod tests;
mod writes;

use trial_client::network::NetworkConfig;
use trial_client::properties::Properties;
use trial_client::timeout;
use trial_kit::log::{LogConfig, TopicLog};
use trial_node::{
    Behavior, ConnId, Endpoint, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time,
};
use trial_schema_formats::Release;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_workloads::conn_of;

pub(crate) use self::election::{Election, Leader};
use self::repairs::Repairs;
use self::writes::{Writes, entry};
use crate::TOPIC;
use crate::api::{self, ApiError, Outcome, Registration};
use crate::record::Record;
use crate::settings::Level;
use crate::state::State;

/// The time that a stopping instance waits to leave its group.
const LEAVE_MAX: Span = Span::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct InstanceConfig {
    pub host: String,
    pub bootstrap: Vec<Endpoint>,
    /// The client properties with which it logs in.
    pub login: SortedMap<String, String>,
    pub behavior: Behavior,
    pub release: Release,
    pub cluster_id: String,
    pub level: Level,
    pub is_eligible: bool,
    /// `None` if the scenario declares the topic, so that the operator creates it.
    pub replication_factor: Option<i16>,
    pub store_timeout: Span,
    pub session_timeout: Span,
}

impl InstanceConfig {
    fn network(&self) -> Result<NetworkConfig, OpenError> {
        let mut network = NetworkConfig::read(&mut Properties::new(&self.login))?;
        network.behavior = self.behavior;
        Ok(network)
    }

    fn client_id(&self, client: &str) -> StrBytes {
        StrBytes::from_string(format!("{}-{client}", self.host))
    }
}

/// Something that an instance did, for the watcher.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// It told a client a schema's id.
    Acknowledged(Registration),
    /// It was asked to remove or replace a version.
    Released(Registration),
    /// It answered with a server error of its own.
    Failed,
    BecameLeader,
}

#[derive(Clone)]
pub(crate) struct Instance {
    pub host: String,
    /// Changes only by replaying the log.
    pub state: State,
    pub log: TopicLog,
    pub election: Election,
    /// The events of the last step.
    pub events: Vec<Event>,
    writes: Writes,
    repairs: Repairs,
    halt_at: Option<Time>,
}

impl Node for Instance {
    type Config = InstanceConfig;

    fn open(config: InstanceConfig, _: &mut Io<'_>, now: Now) -> Result<Instance, OpenError> {
        let log = LogConfig {
            creates_topic: config.replication_factor.is_some(),
            timeout: config.store_timeout,
            end_marker: Some(entry(&Record::Noop)),
            ..LogConfig::compacted(TOPIC, config.replication_factor.unwrap_or(-1))
        };
        Ok(Instance {
            state: State::new(config.level).following(config.release).in_cluster(&config.cluster_id),
            log: TopicLog::new(log, &config.host, &config.bootstrap, config.network()?)?,
            repairs: Repairs::default(),
            election: Election::new(&config)?,
            events: Vec::new(),
            writes: Writes::new(now.mono),
            halt_at: None,
            host: config.host,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.events.clear();
        let was_leader = self.is_leader();
        self.take(now, input, io);

        // As in Confluent's registry, an instance joins only once it has read the topic.
        if self.log.is_loaded() {
            self.election.poll(now, io);
        }
        if self.is_leader() && !was_leader {
            self.writes.is_in_doubt = true;
            self.events.push(Event::BecameLeader);
        }

        self.log.replay(now, io, &mut |record| {
            if let Some(record) = record.key.and_then(|key| Record::decode(key, record.value)) {
                self.repairs.replay(&mut self.state, record);
            }
        });
        self.advance_writes(now, io);
        self.log.poll(now, io);

        if self.halt_at.is_some_and(|at| at <= now.mono || self.election.member.has_left()) {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let election = self.election.member.poll_timeout().filter(|_| self.log.is_loaded());
        timeout::first([self.log.poll_timeout(), election, self.writes.poll_timeout(), self.halt_at])
    }
}

impl Instance {
    pub fn is_leader(&self) -> bool {
        matches!(self.election.leader, Leader::This)
    }

    fn take(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match (conn_of(&input), input) {
            (_, Input::Signal(Signal::Terminate)) => {
                self.halt_at.get_or_insert(now.mono + LEAVE_MAX);
                self.election.leave();
            }
            (_, Input::HttpRequest { conn, request }) => {
                let is_in_turn = self.log.is_loaded() && !self.writes.has_request_of(conn);
                match is_in_turn.then(|| api::answer(&self.state, &request)).flatten() {
                    Some(outcome) => self.respond(conn, outcome, io),
                    None if self.writes.is_full() && !self.writes.has_request_of(conn) => {
                        self.respond(conn, ApiError::Busy.into(), io);
                    }
                    None => self.writes.push(conn, *request),
                }
            }
            // A Kafka client has the wrong port.
            (_, Input::Request { conn, .. }) => io.close(conn),
            (Some(conn), input) if self.log.owns(conn) => self.log.handle(now, input, io),
            (Some(conn), input) if self.election.member.owns(conn) => {
                self.election.member.handle(now, input, io)
            }
            (Some(conn), input) if self.writes.is_forwarding_on(conn) => {
                self.follow_forwarding(now, input, io)
            }
            _ => {}
        }
    }

    fn respond(&mut self, conn: ConnId, outcome: Outcome, io: &mut Io<'_>) {
        self.events.extend(outcome.registered.map(Event::Acknowledged));
        self.events.extend(outcome.response.status.is_server_error().then_some(Event::Failed));
        io.http_respond(conn, outcome.response);
    }
}
