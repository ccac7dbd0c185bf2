//! Lets a cluster form before time zero, so that the start of its JVMs is no part of the run.

use trial_node::{CloseReason, ConnId, Effect, Input, Message, NodeId, Span, Time};
use trial_sockets::servers::{Network, ServerError};

use crate::Cluster;
use crate::error::{BrokersError, Result};

/// The time that a cluster has to form.
const PATIENCE: Span = Span::from_secs(120);

/// A network without time or faults. The two ends of a connection have the ids `2n` and `2n + 1`.
#[derive(Default)]
struct Direct {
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

    fn carry_out(&mut self, _from: NodeId, effect: Effect) -> std::result::Result<(), ServerError> {
        let (Effect::Send { conn, .. } | Effect::Close { conn }) = effect else { return Ok(()) };
        let conn = ConnId(conn.0 ^ 1);
        let input = match effect {
            Effect::Send { message: Message::Request(request), .. } => Input::Request { conn, request },
            Effect::Send { message: Message::Response(response), .. } => Input::Response { conn, response },
            _ => Input::Closed { conn, reason: CloseReason::PeerClosed },
        };
        self.arrivals.push((self.ends[conn.0 as usize], input));
        Ok(())
    }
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

        let mut network = Direct::default();
        let mut missing = early.first().map(|it| it.node);
        while let Some(node) = missing {
            // The favorite is already asking for votes when the others start.
            if favorite.is_none() || voters.len() == 1 || !network.ends.is_empty() {
                early.iter().try_for_each(|server| self.start_server(server.node))?;
            }
            if self.pass_time(Time::MAX)? > Time::ZERO + PATIENCE {
                let server = &self.servers[&favorite.filter(|_| network.ends.is_empty()).unwrap_or(node)];
                let seconds = PATIENCE.as_millis() / 1000;
                return Err(BrokersError::NeverStarted {
                    host: server.host(),
                    seconds,
                    last_lines: server.last_lines(),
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

        let zero = self.pass_time(Time::ZERO)? + self.launcher.lead;
        while self.pass_time(zero)? < zero {
            self.exchange(&mut network)?;
            self.deliver_all(&mut network)?;
        }
        Ok(())
    }

    fn deliver_all(&mut self, network: &mut Direct) -> Result<()> {
        network.arrivals.drain(..).try_for_each(|(node, input)| self.hand_over(node, input))
    }
}
