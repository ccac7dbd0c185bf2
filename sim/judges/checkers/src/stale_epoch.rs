//! Checks that brokers refuse requests from an earlier epoch.
//!
//! Accepting one does harm only at a rare moment, so the answer itself is judged. A request is compared with the
//! broker's own state when it arrives. Only those that must fail are remembered until their response.

use trial_node::view::{BrokerView, CoordinatorEntry};
use trial_node::{ConnId, NodeId, Request, Response, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::{AlterPartitionRequest, FetchRequest, VoteRequest};
use trial_wire::{RequestKind, ResponseKind, TopicName, Uuid};

use crate::model::{ClusterModel, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::StaleEpoch,
    about: "A broker refuses a request with an older leader, partition, broker, quorum or producer epoch than it \
            knows, or from an older generation of a group. A voter refuses a candidate whose log is behind its own.",
    source: "KIP-320; KIP-497; KIP-595; KIP-903; KIP-98",
};

const METADATA_TOPIC_ID: Uuid = Uuid::from_u128(1);

/// The part of a request that must be refused.
#[derive(Clone, Debug)]
enum Part {
    Whole,
    ById(TopicIdPartition),
    ByName(TopicPartition),
}

#[derive(Clone, Debug)]
struct Stale {
    part: Part,
    facts: String,
    /// The partition of the coordinator that knew better.
    coordinator: Option<TopicIdPartition>,
}

#[derive(Clone, Default)]
pub(crate) struct StaleEpochs {
    /// The requests that must fail, by broker, connection and correlation id.
    unanswered: SortedMap<(NodeId, ConnId, i32), Vec<Stale>>,
    /// The partitions whose coordinator a broker has loaded.
    coordinators: SortedMap<NodeId, Vec<TopicIdPartition>>,
}

/// Compares one request with the state of its broker.
struct Arrival<'a> {
    broker: &'a dyn BrokerView,
    coordinators: &'a [TopicIdPartition],
    found: Vec<Stale>,
}

impl StaleEpochs {
    #[inline]
    pub(crate) fn received(
        &mut self,
        broker: &dyn BrokerView,
        (model, quorum): (&ClusterModel, &QuorumModel),
        conn: ConnId,
        request: &Request,
    ) {
        if matches!(*request.body, RequestKind::Produce(_)) {
            return;
        }

        let node = broker.node_id();
        let coordinators = self.coordinators.get(&node).map_or(&[][..], Vec::as_slice);
        let mut arrival = Arrival { broker, coordinators, found: Vec::new() };
        arrival.examine(model, quorum, &request.body);
        if !arrival.found.is_empty() {
            self.unanswered.insert((node, conn, request.correlation_id), arrival.found);
        }
    }

    #[inline]
    pub(crate) fn responded(
        &mut self,
        at: Time,
        node: NodeId,
        conn: ConnId,
        response: &Response,
        out: &mut Findings,
    ) {
        let Some(stale) = self.unanswered.remove(&(node, conn, response.correlation_id)) else { return };
        for Stale { facts, .. } in stale.iter().filter(|stale| is_accepted(&response.body, &stale.part)) {
            out.of(INFO.property);
            out.report(at, vec![format!("node {node} accepted {facts}")]);
        }
    }

    pub(crate) fn coordinator_changed(&mut self, broker: &dyn BrokerView, tp: TopicIdPartition) {
        let loaded = self.coordinators.entry(broker.node_id()).or_default();
        loaded.retain(|other| *other != tp);
        if broker.coordinator(tp).is_some() {
            return loaded.push(tp);
        }

        // A request may wait behind another on its connection until the coordinator is gone. One that is loading
        // accepts every heartbeat, and the next may lack the records that were not committed.
        let of_broker = self.unanswered.iter_mut().filter(|((node, ..), _)| *node == broker.node_id());
        for (_, parts) in of_broker {
            parts.retain(|stale| stale.coordinator != Some(tp));
        }
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        self.unanswered.retain(|(broker, ..), _| *broker != node);
        self.coordinators.remove(&node);
    }
}

impl Arrival<'_> {
    fn examine(&mut self, model: &ClusterModel, quorum: &QuorumModel, request: &RequestKind) {
        match request {
            RequestKind::Fetch(fetch) => self.fetch(fetch),
            RequestKind::ListOffsets(list) => {
                for topic in &list.topics {
                    for p in &topic.partitions {
                        self.lookup(model, &topic.name, p.partition_index, p.current_leader_epoch);
                    }
                }
            }
            RequestKind::OffsetForLeaderEpoch(list) => {
                for topic in &list.topics {
                    for p in &topic.partitions {
                        self.lookup(model, &topic.topic, p.partition, p.current_leader_epoch);
                    }
                }
            }

            RequestKind::Vote(vote) => self.vote(quorum, vote),
            RequestKind::BeginQuorumEpoch(begin) => {
                for p in begin.topics.iter().flat_map(|topic| &topic.partitions) {
                    self.quorum_epoch(Part::Whole, "a BeginQuorumEpoch", p.leader_epoch);
                }
            }
            RequestKind::EndQuorumEpoch(end) => {
                for p in end.topics.iter().flat_map(|topic| &topic.partitions) {
                    self.quorum_epoch(Part::Whole, "an EndQuorumEpoch", p.leader_epoch);
                }
            }

            RequestKind::AlterPartition(alter) => self.alter_partition(alter),
            RequestKind::BrokerHeartbeat(beat) => {
                self.broker_epoch(Part::Whole, "a heartbeat", *beat.broker_id, beat.broker_epoch);
            }

            RequestKind::Heartbeat(it) => {
                self.member("a heartbeat", &it.group_id, &it.member_id, it.generation_id)
            }
            RequestKind::SyncGroup(it) => {
                self.member("a SyncGroup", &it.group_id, &it.member_id, it.generation_id)
            }
            RequestKind::OffsetCommit(it) => {
                self.committer(&it.group_id, &it.member_id, it.generation_id_or_member_epoch);
            }
            RequestKind::TxnOffsetCommit(it) => self.committer(&it.group_id, &it.member_id, it.generation_id),

            RequestKind::AddOffsetsToTxn(it) => {
                self.producer(
                    "an AddOffsetsToTxn",
                    &it.transactional_id,
                    *it.producer_id,
                    it.producer_epoch,
                    0,
                );
            }
            // Brokers fill in `transactions` instead, and their answers are not judged.
            RequestKind::AddPartitionsToTxn(it) if it.transactions.is_empty() => self.producer(
                "an AddPartitionsToTxn",
                &it.v3_and_below_transactional_id,
                *it.v3_and_below_producer_id,
                it.v3_and_below_producer_epoch,
                0,
            ),
            // Under transaction version 2, a retry has the epoch from before the transaction's end.
            RequestKind::EndTxn(it) => {
                self.producer("an EndTxn", &it.transactional_id, *it.producer_id, it.producer_epoch, 1);
            }
            _ => {}
        }
    }

    /// Notes a part whose epoch is older than the `known` one. A negative epoch asks for no check.
    fn compare(
        &mut self,
        part: Part,
        sent: impl Into<i64>,
        known: impl Into<i64>,
        what: impl FnOnce() -> String,
    ) {
        let sent = sent.into();
        let known = known.into();
        if (0..known).contains(&sent) {
            let facts = format!("{} {sent}, although it knew of {known}", what());
            self.found.push(Stale { part, facts, coordinator: None });
        }
    }

    fn fetch(&mut self, fetch: &FetchRequest) {
        let broker = self.broker;
        let mentions = |id: TopicIdPartition| {
            let topics = fetch.topics.iter().filter(|topic| topic.topic_id == id.topic_id);
            topics.flat_map(|topic| &topic.partitions).filter(|p| p.partition == id.partition).count()
        };

        for topic in &fetch.topics {
            for p in &topic.partitions {
                let id = TopicIdPartition { topic_id: topic.topic_id, partition: p.partition };
                if topic.topic_id == METADATA_TOPIC_ID {
                    self.quorum_epoch(Part::ById(id), "a fetch of metadata", p.current_leader_epoch);
                } else if let Some(replica) = broker.replica(id).filter(|it| {
                    // Of a partition that is named twice, only one entry counts.
                    p.current_leader_epoch < it.leader_epoch.0 && mentions(id) == 1
                }) {
                    let what = || {
                        format!("a fetch of {}-{} with leader epoch", replica.topic.as_str(), id.partition)
                    };
                    self.compare(Part::ById(id), p.current_leader_epoch, replica.leader_epoch.0, what);
                }
            }
        }
    }

    fn lookup(&mut self, model: &ClusterModel, topic: &TopicName, partition: i32, epoch: i32) {
        let tp = TopicPartition { topic: topic.clone(), partition };
        if let Some(replica) = model.id_of(&tp).and_then(|id| self.broker.replica(id)) {
            let what = || format!("a request for an offset of {tp} with leader epoch");
            self.compare(Part::ByName(tp.clone()), epoch, replica.leader_epoch.0, what);
        }
    }

    fn quorum_epoch(&mut self, part: Part, request: &str, epoch: i32) {
        self.compare(part, epoch, self.broker.quorum().epoch.0, || format!("{request} with quorum epoch"));
    }

    fn vote(&mut self, quorum: &QuorumModel, vote: &VoteRequest) {
        let own = self.broker.quorum();
        for p in vote.topics.iter().flat_map(|topic| &topic.partitions) {
            self.quorum_epoch(Part::Whole, "a candidate", p.replica_epoch);

            // A vote that was given stands, and so does the answer to a repeated request.
            let is_repeated = own.epoch.0 == p.replica_epoch && own.voted_for == Some(NodeId(*p.replica_id));
            if let Some(last) = quorum.last_batch(self.broker.node_id()).filter(|_| !is_repeated)
                && (p.last_offset_epoch, p.last_offset) < (last.leader_epoch.0, last.last_offset.0 + 1)
            {
                let facts = format!(
                    "a candidate whose log ends at offset {} in epoch {}, although its own ends at {} in epoch {}",
                    p.last_offset,
                    p.last_offset_epoch,
                    last.last_offset + 1,
                    last.leader_epoch
                );
                self.found.push(Stale { part: Part::Whole, facts, coordinator: None });
            }
        }
    }

    fn broker_epoch(&mut self, part: Part, request: &str, of: i32, epoch: i64) {
        if let Some(known) = self.broker.broker_epoch(NodeId(of)) {
            self.compare(part, epoch, known, || format!("{request} in which broker {of} has epoch"));
        }
    }

    fn alter_partition(&mut self, alter: &AlterPartitionRequest) {
        let mut asked = SortedMap::new();
        for topic in &alter.topics {
            let id = |partition| TopicIdPartition { topic_id: topic.topic_id, partition };
            asked.extend(topic.partitions.iter().map(|p| (id(p.partition_index), p)));
        }

        let broker = self.broker;
        for (id, p) in asked {
            broker.partition(id, &mut |known| {
                let part = || Part::ById(known.id);
                let what = format!("a change of the ISR of {}-{}", known.topic.as_str(), known.id.partition);

                self.compare(part(), p.leader_epoch, known.leader_epoch.0, || {
                    format!("{what} with leader epoch")
                });
                self.compare(part(), p.partition_epoch, known.partition_epoch, || {
                    format!("{what} with partition epoch")
                });
                self.broker_epoch(part(), &what, *alter.broker_id, alter.broker_epoch);
                for member in &p.new_isr_with_epochs {
                    self.broker_epoch(part(), &what, *member.broker_id, member.broker_epoch);
                }
            });
        }
    }

    /// Compares with a classic group's generation, or with the member's own epoch (KIP-848).
    fn member(&mut self, request: &str, group_id: &str, member_id: &str, sent: i32) {
        let known_in = |entry: CoordinatorEntry<'_>| match entry {
            CoordinatorEntry::Group { group, classic: true, epoch, .. } if group == group_id => Some(epoch),
            CoordinatorEntry::Owned { group, member, member_epoch, .. } => {
                ((group, member) == (group_id, member_id)).then_some(member_epoch)
            }
            _ => None,
        };
        self.coordinated(sent, known_in, || format!("{request} for group {group_id} from generation"));
    }

    /// Like [`Self::member`], but a commit may be as old as the member's oldest partition (KIP-1251).
    fn committer(&mut self, group_id: &str, member_id: &str, sent: i32) {
        let known_in = |entry: CoordinatorEntry<'_>| match entry {
            CoordinatorEntry::Group { group, classic: true, epoch, .. } if group == group_id => Some(epoch),
            CoordinatorEntry::Owned { group, member, member_epoch, assignment_epoch, .. } => {
                ((group, member) == (group_id, member_id)).then_some(member_epoch.min(assignment_epoch))
            }
            _ => None,
        };
        self.coordinated(sent, known_in, || format!("a commit for group {group_id} from generation"));
    }

    fn producer(&mut self, request: &str, id: &str, producer: i64, sent: i16, behind_max: i16) {
        let known_in = |entry: CoordinatorEntry<'_>| match entry {
            CoordinatorEntry::Transaction { transactional_id, producer_id, producer_epoch, .. }
                if (transactional_id, producer_id.0) == (id, producer)
                    && sent.saturating_add(behind_max) < producer_epoch.0 =>
            {
                Some(i32::from(producer_epoch.0))
            }
            _ => None,
        };
        self.coordinated(sent.into(), known_in, || format!("{request} of {id} with producer epoch"));
    }

    /// Compares with the lowest epoch that `known_in` finds among the entries of the loaded coordinators.
    fn coordinated(
        &mut self,
        sent: i32,
        known_in: impl Fn(CoordinatorEntry<'_>) -> Option<i32>,
        what: impl FnOnce() -> String,
    ) {
        let mut found = None;
        for &tp in self.coordinators {
            self.broker.coordinator_members(tp, &mut |entry| {
                let known = known_in(entry).map(|known| (tp, known));
                found = known.into_iter().chain(found).min_by_key(|(_, known)| *known);
            });
        }
        let Some((tp, known)) = found else { return };

        let before = self.found.len();
        self.compare(Part::Whole, sent, known, what);
        if let Some(stale) = self.found.get_mut(before) {
            stale.coordinator = Some(tp);
        }
    }
}

/// Returns true if the response has no error for this part of its request.
fn is_accepted(response: &ResponseKind, part: &Part) -> bool {
    let has_id = |topic_id, partition| matches!(part, Part::ById(id) if *id == TopicIdPartition { topic_id, partition });
    let has_name = |topic: &TopicName, partition| matches!(part, Part::ByName(tp) if (&tp.topic, tp.partition) == (topic, partition));

    match response {
        ResponseKind::Fetch(it) => it.responses.iter().any(|topic| {
            topic.partitions.iter().any(|p| p.error_code == 0 && has_id(topic.topic_id, p.partition_index))
        }),
        ResponseKind::AlterPartition(it) => it.topics.iter().any(|topic| {
            topic.partitions.iter().any(|p| p.error_code == 0 && has_id(topic.topic_id, p.partition_index))
        }),
        ResponseKind::ListOffsets(it) => it.topics.iter().any(|topic| {
            topic.partitions.iter().any(|p| p.error_code == 0 && has_name(&topic.name, p.partition_index))
        }),
        ResponseKind::OffsetForLeaderEpoch(it) => it.topics.iter().any(|topic| {
            topic.partitions.iter().any(|p| p.error_code == 0 && has_name(&topic.topic, p.partition))
        }),

        ResponseKind::Vote(it) => {
            it.topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.vote_granted)
        }
        ResponseKind::BeginQuorumEpoch(it) => {
            it.topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ResponseKind::EndQuorumEpoch(it) => {
            it.topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ResponseKind::OffsetCommit(it) => {
            it.topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ResponseKind::TxnOffsetCommit(it) => {
            it.topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ResponseKind::AddPartitionsToTxn(it) => {
            let mut partitions =
                it.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
            partitions.any(|p| p.partition_error_code == 0)
        }

        ResponseKind::BrokerHeartbeat(it) => it.error_code == 0,
        ResponseKind::Heartbeat(it) => it.error_code == 0,
        ResponseKind::SyncGroup(it) => it.error_code == 0,
        ResponseKind::AddOffsetsToTxn(it) => it.error_code == 0,
        ResponseKind::EndTxn(it) => it.error_code == 0,
        _ => false,
    }
}
