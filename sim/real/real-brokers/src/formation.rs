//! Lets a cluster form before time zero, so that the start of its JVMs is no part of the run.

use trial_node::{CloseReason, ConnId, Effect, Input, Message, NodeId, Span, Time};
use trial_wire::{ApiKey, RequestKind};
use trial_world::servers::{Network, RealServers, ServerError};

use crate::Cluster;
use crate::error::{BrokersError, Result};

/// The time that a cluster has to form.
const PATIENCE: Span = Span::from_secs(120);
/// Kafka's default.
const ELECTION_TIMEOUT_MS: u32 = 1000;

/// A network without time or faults. The two ends of a connection have the ids `2n` and `2n + 1`.
#[derive(Default)]
pub(crate) struct Direct {
    /// If set, only this voter's requests for votes arrive.
    pub favorite: Option<NodeId>,
    /// The server at each end.
    ends: Vec<NodeId>,
    arrivals: Vec<(NodeId, Input)>,
}

impl Network for Direct {
    fn connect(&mut self, from: NodeId, to: NodeId, port: u16) -> Option<ConnId> {
        let id = self.ends.len() as u64;
        self.ends.extend([from, to]);
        self.arrivals.push((to, Input::Accepted { conn: ConnId(id + 1), port }));
        Some(ConnId(id))
    }

    fn carry_out(&mut self, from: NodeId, effect: Effect) -> std::result::Result<(), ServerError> {
        let (Effect::Send { conn, .. } | Effect::Close { conn }) = effect else { return Ok(()) };
        let is_refused = self.favorite.is_some_and(|it| it != from) && asks_for_vote(&effect);
        if is_refused {
            self.arrivals.push((from, Input::Closed { conn, reason: CloseReason::PeerClosed }));
        }

        let conn = ConnId(conn.0 ^ 1);
        let input = match effect {
            Effect::Send { message: Message::Request(request), .. } if !is_refused => {
                Input::Request { conn, request }
            }
            Effect::Send { message: Message::Response(response), .. } => Input::Response { conn, response },
            _ => Input::Closed { conn, reason: CloseReason::PeerClosed },
        };
        self.arrivals.push((self.ends[conn.0 as usize], input));
        Ok(())
    }
}

fn asks_for_vote(effect: &Effect) -> bool {
    let Effect::Send { message: Message::Request(request), .. } = effect else { return false };
    matches!(&*request.body, RequestKind::Envelope(it) if it.request_data.starts_with(&(ApiKey::Vote as i16).to_be_bytes()))
}

impl Cluster {
    /// Starts the servers, and returns once each broker serves.
    pub(crate) fn form(&mut self) -> Result<()> {
        let early = Vec::from_iter(self.plan.servers.iter().filter(|it| !it.starts_late).map(|it| it.role));
        let voters = Vec::from_iter(early.iter().filter(|it| it.is_voter).map(|it| it.node));
        let favorite =
            self.plan.first_controller.filter(|it| self.launcher.software.is_kafka() && voters.contains(it));
        // Only a voter's format has everything that any other server needs.
        if let Some(first) = favorite.or(voters.first().copied()) {
            self.start_server(first)?;
        }

        let mut network = Direct { favorite, ..Direct::default() };
        let mut missing = early.first().map(|it| it.node);
        while let Some(node) = missing {
            let now = self.pass_time(Time::MAX)?;
            let is_ahead =
                self.head_start().map_or(!network.ends.is_empty(), |lead| now >= Time::ZERO + lead);
            if favorite.is_none() || voters.len() == 1 || is_ahead {
                early.iter().try_for_each(|server| self.start_server(server.node))?;
            }
            if now > Time::ZERO + PATIENCE {
                let server = &self.servers[&favorite.filter(|_| network.ends.is_empty()).unwrap_or(node)];
                let seconds = PATIENCE.as_millis() / 1000;
                return Err(BrokersError::NeverStarted {
                    host: server.host(),
                    seconds,
                    last_lines: server.output.last_lines(),
                });
            }

            if let Some(survey) = self.exchange(&mut network)? {
                if let Some(host) = self.surveyor.stray_host.take() {
                    return Err(BrokersError::WrongAddress(host));
                }
                let mut brokers = early.iter().filter(|it| it.is_broker).map(|it| it.node);
                missing = brokers.find(|it| !survey.serving.contains(it) || !survey.unfenced.contains(it));
            }
            self.deliver_all(&mut network)?;
        }

        self.idle(self.launcher.lead, &mut network)
    }

    /// Moves time zero to a later wall time, so that several clusters begin together.
    pub fn begin_at(&mut self, wall_start_ms: i64) -> Result<()> {
        let Ok(millis @ 1..) = u64::try_from(wall_start_ms - self.wall_start_ms()) else { return Ok(()) };
        self.change_network(false);
        self.idle(Span::from_millis(millis), &mut Direct::default())?;
        self.begin()
    }

    fn idle(&mut self, span: Span, network: &mut Direct) -> Result<()> {
        let end = self.pass_time(Time::ZERO)? + span;
        while self.pass_time(end)? < end {
            self.exchange(network)?;
            self.deliver_all(network)?;
        }
        Ok(())
    }

    /// A voter asks for votes one to two election timeouts after its start. With this lead the favorite asks first, and
    /// still does when the others listen. On the real clock, its first connection has to do as a sign.
    fn head_start(&self) -> Option<Span> {
        let written = self.plan.config.get("controller.quorum.election.timeout.ms");
        let timeout_ms = written.and_then(|it| it.trim().parse::<u32>().ok()).unwrap_or(ELECTION_TIMEOUT_MS);
        self.launcher.is_seeded().then(|| Span::from_millis(u64::from(timeout_ms) * 5 / 4))
    }

    pub(crate) fn deliver_all(&mut self, network: &mut Direct) -> Result<()> {
        network.arrivals.drain(..).try_for_each(|(node, input)| self.hand_over(node, input))
    }
}
