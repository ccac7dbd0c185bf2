//! A walk through the requests to the metadata quorum and the controller.
//!
//! The walk follows the metadata log as an observer, so it knows every epoch, and can be wrong in exactly one respect.
//! It moves the leaders and replicas of its own topic. Whatever it sends in the name of a node must change nothing.

mod admin;
mod brokers;
mod mirror;
mod quorum;

use trial_metadata::{LeaderRecoveryState, TopicImage};
use trial_node::{Endpoint, NodeId, Rng, Span};
use trial_sorted::SortedMap;
use trial_wire::messages::DescribeClusterRequest;
use trial_wire::{RequestKind, ResponseKind, StrBytes};

use super::walk::{Address, Ask, Move, Turn, Walk};
use admin::Cleanup;
use mirror::Mirror;
use quorum::Visit;

const MIRROR_LANE: usize = 0;
const ADMIN_LANE: usize = 1;
const QUORUM_LANE: usize = 2;

const TIMEOUT: Span = Span::from_secs(1);
/// An id that no node has.
const STRANGER: i32 = 900;

/// A request with its version.
type Versioned = (i16, RequestKind);

#[derive(Clone, Default)]
pub(super) struct ControllerWalk {
    /// The voters' controller listeners, once a DescribeQuorum has told them.
    voters: SortedMap<NodeId, Endpoint>,
    cluster_id: Option<StrBytes>,
    mirror: Mirror,
    visit: Option<Visit>,
    cleanup: Cleanup,
    /// The lanes that wait before their next request.
    must_pause: [bool; 3],
    /// True if the mirror has just read on.
    has_news: bool,
}

fn ask(to: Address, (version, body): Versioned) -> Move {
    Move::Ask(Ask { to, version, body: Box::new(body), timeout: TIMEOUT })
}

fn version(rng: &mut Rng, lowest: u64, highest: u64) -> i16 {
    rng.between(lowest, highest) as i16
}

impl Walk for ControllerWalk {
    fn lanes(&self) -> usize {
        self.must_pause.len()
    }

    fn next(&mut self, turn: &mut Turn<'_>) -> Move {
        if std::mem::take(&mut self.must_pause[turn.lane]) {
            let longest = if turn.lane == QUORUM_LANE { 1_000 } else { 300 };
            return Move::Wait(Span::from_millis(turn.rng.between(20, longest)));
        }

        let next = match turn.lane {
            ADMIN_LANE if turn.ending => {
                return self.cleanup.next(turn.topic).map_or(Move::Done, |it| ask(Address::Any, it));
            }
            _ if turn.ending => return Move::Done,
            MIRROR_LANE => self.follow(turn),
            ADMIN_LANE => self.administer(turn),
            _ => self.visit(turn),
        };
        next.unwrap_or(Move::Wait(Span::from_millis(200)))
    }

    fn answered(&mut self, turn: &mut Turn<'_>, answer: Option<&ResponseKind>) {
        self.must_pause[turn.lane] = match (turn.lane, answer) {
            (MIRROR_LANE, Some(ResponseKind::DescribeQuorum(described))) => {
                for node in &described.nodes {
                    let endpoint = node.listeners.first().map(|it| Endpoint::new(it.host.clone(), it.port));
                    self.voters.extend(endpoint.map(|endpoint| (NodeId(*node.node_id), endpoint)));
                }
                self.voters.is_empty()
            }
            (MIRROR_LANE, Some(ResponseKind::DescribeCluster(cluster))) => {
                self.cluster_id = (cluster.error_code == 0).then(|| cluster.cluster_id.clone());
                self.cluster_id.is_none()
            }
            (MIRROR_LANE, Some(ResponseKind::AlterPartition(_))) => false,
            (MIRROR_LANE, _) => {
                self.has_news = self.mirror.read(answer);
                !self.has_news
            }
            (ADMIN_LANE, _) => {
                self.cleanup.answered(answer);
                true
            }
            _ => {
                self.visit.take_if(|visit| !visit.goes_on(answer));
                self.visit.is_none()
            }
        };
    }
}

impl ControllerWalk {
    fn voter(&self, node: NodeId) -> Option<Address> {
        Some(Address::Controller(node, self.voters.get(&node)?.clone()))
    }

    fn own_topic(&self, turn: &Turn<'_>) -> Option<&TopicImage> {
        self.mirror.image.topic_named(&turn.topic.name)
    }

    fn follow(&mut self, turn: &mut Turn<'_>) -> Option<Move> {
        if self.cluster_id.is_none() {
            return Some(ask(Address::Any, (0, DescribeClusterRequest::default().into())));
        }
        if self.voters.is_empty() {
            return Some(ask(Address::Any, (2, quorum::describe(0))));
        }
        let voters = Vec::from_iter(self.voters.keys().copied());
        let to = self.voter(self.mirror.leader.unwrap_or_else(|| *turn.rng.pick(&voters)))?;

        // A leader ends its recovery as soon as it hears of it, so only a reader of uncommitted records is in time.
        if std::mem::take(&mut self.has_news)
            && let Some(topic) = self.own_topic(turn)
            && let Some((index, _)) = topic
                .partitions
                .iter()
                .find(|(_, it)| it.leader_recovery_state == LeaderRecoveryState::Recovering)
            && let Some(request) = brokers::alter_partition(&self.mirror.image, topic, *index, turn.rng)
        {
            return Some(ask(to, request));
        }
        Some(ask(to, self.mirror.request(turn.rng)))
    }

    fn administer(&self, turn: &mut Turn<'_>) -> Option<Move> {
        let to = self.voter(self.mirror.leader?)?;
        let image = &self.mirror.image;
        let topic = self.own_topic(turn)?;
        let rng = &mut *turn.rng;
        let index = rng.below(topic.partitions.len() as u64) as i32;

        let request = match rng.below(20) {
            0..6 => admin::reassign(image, topic, index, rng),
            6 => admin::list_reassignments(topic, rng),
            7..10 => admin::elect(topic, index, rng),
            10..12 => admin::alter_config(image, topic, rng),
            12..16 => brokers::alter_partition(image, topic, index, rng)?,
            16..19 => brokers::register(image, self.cluster_id.clone()?, rng),
            _ => brokers::impostor(image, rng),
        };
        Some(ask(to, request))
    }

    fn visit(&mut self, turn: &mut Turn<'_>) -> Option<Move> {
        let port = self.voters.values().next()?.port;
        if self.visit.is_none() {
            // Brokers that do not vote have the listener too.
            let brokers = turn.metadata.nodes().iter().filter(|(id, _)| id.0 >= 0);
            let brokers = brokers.map(|(id, it)| (*id, Endpoint::new(it.host.clone(), port)));
            let mut nodes = Vec::from_iter(brokers.chain(self.voters.clone()));
            let leader = self.mirror.leader.and_then(|id| Some((id, self.voters.get(&id)?.clone())));
            nodes.extend(leader.iter().cycle().take(4).cloned());

            let (node, endpoint) = turn.rng.pick(&nodes).clone();
            self.visit = Some(Visit::new(node, endpoint, self.voters.keys().copied().collect()));
        }

        let visit = self.visit.as_mut()?;
        Some(ask(visit.address(), visit.request(&self.mirror, turn.rng)))
    }
}
