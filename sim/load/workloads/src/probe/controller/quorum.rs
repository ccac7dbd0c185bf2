//! Requests to one member of the quorum. None of them may change its epoch, vote or leader.

use trial_node::{Endpoint, NodeId, Rng};
use trial_wire::messages::{
    BeginQuorumEpochRequest, DescribeQuorumRequest, EndQuorumEpochRequest, FetchRequest,
    FetchSnapshotRequest, VoteRequest, begin_quorum_epoch_request as begin, describe_quorum_request,
    end_quorum_epoch_request as end, fetch_request, fetch_snapshot_request, vote_request,
};
use trial_wire::{RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use super::mirror::Mirror;
use super::{Address, STRANGER, Versioned, version};

const METADATA_TOPIC: &str = "__cluster_metadata";
const METADATA_TOPIC_ID: Uuid = Uuid::from_u128(1);
const REQUESTS_PER_VISIT: u32 = 6;

/// The end of a log or of a snapshot.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogEnd {
    pub offset: i64,
    pub epoch: i32,
}

/// Some requests to one node. They follow each other without a pause, and so share a connection. Otherwise the node
/// could have lost its disk since it told its epoch, and would believe anything.
#[derive(Clone, Debug)]
pub(super) struct Visit {
    node: NodeId,
    endpoint: Endpoint,
    voters: Vec<NodeId>,
    /// The node's epoch and leader, which the first request asks for.
    view: Option<(i32, i32)>,
    /// Its latest snapshot, and the size of that or 0.
    snapshot: (LogEnd, i64),
    sent: u32,
}

fn metadata_topic() -> TopicName {
    TopicName(StrBytes::from_static_str(METADATA_TOPIC))
}

impl Visit {
    pub fn new(node: NodeId, endpoint: Endpoint, voters: Vec<NodeId>) -> Visit {
        Visit { node, endpoint, voters, view: None, snapshot: Default::default(), sent: 0 }
    }

    pub fn address(&self) -> Address {
        Address::Controller(self.node, self.endpoint.clone())
    }

    /// Takes an answer. Returns false if the visit is over.
    pub fn goes_on(&mut self, answer: Option<&ResponseKind>) -> bool {
        match answer {
            Some(ResponseKind::Fetch(it)) => {
                for partition in it.responses.iter().flat_map(|topic| &topic.partitions) {
                    let id = &partition.snapshot_id;
                    self.view =
                        Some((partition.current_leader.leader_epoch, *partition.current_leader.leader_id));
                    if id.epoch >= 0 {
                        self.snapshot.0 = LogEnd { offset: id.end_offset, epoch: id.epoch };
                    }
                }
            }
            Some(ResponseKind::FetchSnapshot(it)) => {
                let sizes = it.topics.iter().flat_map(|topic| &topic.partitions).map(|it| it.size);
                self.snapshot.1 = sizes.fold(self.snapshot.1, i64::max);
            }
            Some(_) => {}
            None => return false,
        }
        self.sent < REQUESTS_PER_VISIT
    }

    pub fn request(&mut self, mirror: &Mirror, rng: &mut Rng) -> Versioned {
        self.sent += 1;
        let Some((epoch, leader)) = self.view else {
            return (18, fetch(18, -1, mirror.end.epoch, LogEnd::default()).with_max_bytes(1).into());
        };

        // A leader has more to say to a reader.
        let (version, mut request) = match rng.below(if leader == self.node.0 { 20 } else { 11 }) {
            0..4 => self.vote(epoch, leader, mirror.end, rng),
            4..6 => self.begin_epoch(epoch, leader, rng),
            6..8 => self.end_epoch(epoch, leader, rng),
            8 | 11 => (version(rng, 0, 2), describe(i32::from(rng.chance(1, 8)))),
            9 | 12..15 => self.read_snapshot(epoch, rng),
            _ => self.read_log(epoch, mirror.end, rng),
        };
        if rng.chance(1, 8) {
            misaddress(&mut request, rng);
        }
        (version, request)
    }

    fn some_voter(&self, rng: &mut Rng) -> i32 {
        rng.pick(&self.voters).0
    }

    /// The voter that a request is meant for. Version 0 names none.
    fn receiver(&self, version: i16, rng: &mut Rng) -> i32 {
        if version == 0 { -1 } else { *rng.pick(&[self.node.0, self.node.0, -1, STRANGER]) }
    }

    fn vote(&self, own_epoch: i32, leader: i32, known: LogEnd, rng: &mut Rng) -> Versioned {
        // A real vote could be granted as long as the epoch has no leader.
        let pre_vote = leader < 0 || rng.chance(1, 2);
        let version = if pre_vote { 2 } else { version(rng, 0, 2) };
        let mut candidate = self.some_voter(rng);
        let mut epoch = own_epoch;
        let mut last = LogEnd {
            offset: (known.offset + rng.pick(&[-1, 0, 0, 1])).max(0),
            epoch: known.epoch.min(epoch - i32::from(!pre_vote)),
        };

        match rng.below(12) {
            0 => epoch -= 1,
            1 => epoch = i32::MAX,
            2 => candidate = STRANGER,
            3 => last.offset = -1,
            4 => last.epoch = -1,
            5 => last.epoch = epoch + i32::from(pre_vote),
            6 => last = LogEnd::default(),
            _ => {}
        }

        let partition = vote_request::PartitionData::default()
            .with_replica_id(candidate.into())
            .with_replica_epoch(epoch)
            .with_last_offset(last.offset)
            .with_last_offset_epoch(last.epoch)
            .with_pre_vote(pre_vote);
        let topic = vote_request::TopicData::default().with_topic_name(metadata_topic());
        let request = VoteRequest::default().with_voter_id(self.receiver(version, rng).into());
        (version, request.with_topics(vec![topic.with_partitions(vec![partition])]).into())
    }

    /// Draws a leader and an epoch that the node must refuse.
    fn false_claim(&self, epoch: i32, leader: i32, rng: &mut Rng) -> (i32, i32) {
        let voter = self.some_voter(rng);
        match rng.below(5) {
            0 => (voter, i32::MAX),
            1 => (STRANGER, epoch + 1),
            2 => (self.node.0, epoch + 1),
            3 if leader >= 0 && voter != leader => (voter, epoch),
            _ => (voter, epoch - 1),
        }
    }

    fn begin_epoch(&self, epoch: i32, leader: i32, rng: &mut Rng) -> Versioned {
        let version = version(rng, 0, 1);
        let is_true = leader >= 0 && rng.chance(1, 3);
        let (leader, epoch) = if is_true { (leader, epoch) } else { self.false_claim(epoch, leader, rng) };

        let partition =
            begin::PartitionData::default().with_leader_id(leader.into()).with_leader_epoch(epoch);
        let topic = begin::TopicData::default().with_topic_name(metadata_topic());
        let request = BeginQuorumEpochRequest::default().with_voter_id(self.receiver(version, rng).into());
        (version, request.with_topics(vec![topic.with_partitions(vec![partition])]).into())
    }

    fn end_epoch(&self, epoch: i32, leader: i32, rng: &mut Rng) -> Versioned {
        let (leader, epoch) = self.false_claim(epoch, leader, rng);
        let partition = end::PartitionData::default().with_leader_id(leader.into()).with_leader_epoch(epoch);
        let topic = end::TopicData::default().with_topic_name(metadata_topic());
        let request =
            EndQuorumEpochRequest::default().with_topics(vec![topic.with_partitions(vec![partition])]);
        (version(rng, 0, 1), request.into())
    }

    fn read_log(&self, epoch: i32, known: LogEnd, rng: &mut Rng) -> Versioned {
        let version = version(rng, 12, 18);
        let near = *rng.pick(&[known, known, known, self.snapshot.0, LogEnd::default()]);
        let end = LogEnd {
            offset: near.offset + rng.pick(&[-9, -1, 0, 0, 0, 1, 99]),
            epoch: near.epoch + rng.pick(&[-1, 0, 0, 0, 0, 1]),
        };
        let replica = *rng.pick(&[-1, -1, STRANGER + 1, STRANGER + 1, STRANGER + 1, self.node.0]);

        let mut request = fetch(version, replica, epoch + rng.pick(&[-1, 0, 0, 0, 0, 0, 1]), end)
            .with_max_wait_ms(*rng.pick(&[-1, 0, 0, 1, 40, 40, 200]))
            .with_max_bytes(*rng.pick(&[0, 1, 300, 4_000]));
        if version >= 18 {
            request.topics[0].partitions[0].high_watermark = known.offset + rng.pick(&[-1, 0, 1]);
        }
        (version, request.into())
    }

    fn read_snapshot(&self, epoch: i32, rng: &mut Rng) -> Versioned {
        let (mut id, size) = self.snapshot;
        id.offset += i64::from(rng.chance(1, 8));
        let position = *rng.pick(&[-1, 0, 0, size - 1, size, size + 1]);
        let epoch = epoch + rng.pick(&[-1, 0, 0, 0, 0, 0, 1]);
        (version(rng, 0, 1), fetch_snapshot(epoch, id, position, *rng.pick(&[0, 1, 500])).into())
    }
}

/// Addresses a request to another cluster, or to more than the metadata partition.
fn misaddress(request: &mut RequestKind, rng: &mut Rng) {
    macro_rules! spoil {
        ($request:expr, $index:ident) => {
            match rng.below(4) {
                0 => $request.topics.clear(),
                1 => $request.topics[0].partitions[0].$index = 1,
                _ => $request.cluster_id = Some(StrBytes::from_static_str("another")),
            }
        };
    }

    match request {
        RequestKind::Vote(it) => spoil!(it, partition_index),
        RequestKind::BeginQuorumEpoch(it) => spoil!(it, partition_index),
        RequestKind::EndQuorumEpoch(it) => spoil!(it, partition_index),
        RequestKind::Fetch(it) => spoil!(it, partition),
        RequestKind::FetchSnapshot(it) => spoil!(it, partition),
        _ => {}
    }
}

pub(super) fn fetch(version: i16, replica: i32, epoch: i32, end: LogEnd) -> FetchRequest {
    let partition = fetch_request::FetchPartition::default()
        .with_current_leader_epoch(epoch)
        .with_fetch_offset(end.offset)
        .with_last_fetched_epoch(end.epoch)
        .with_partition_max_bytes(i32::MAX);
    let topic = fetch_request::FetchTopic::default().with_partitions(vec![partition]);
    let topic = match version {
        ..13 => topic.with_topic(metadata_topic()),
        _ => topic.with_topic_id(METADATA_TOPIC_ID),
    };

    let mut request = FetchRequest::default().with_topics(vec![topic]);
    match version {
        ..15 => request.replica_id = replica.into(),
        _ => request.replica_state.replica_id = replica.into(),
    }
    request
}

pub(super) fn fetch_snapshot(epoch: i32, id: LogEnd, position: i64, max_bytes: i32) -> FetchSnapshotRequest {
    let id = fetch_snapshot_request::SnapshotId::default().with_end_offset(id.offset).with_epoch(id.epoch);
    let partition = fetch_snapshot_request::PartitionSnapshot::default()
        .with_current_leader_epoch(epoch)
        .with_snapshot_id(id)
        .with_position(position);
    let topic = fetch_snapshot_request::TopicSnapshot::default().with_name(metadata_topic());
    FetchSnapshotRequest::default()
        .with_replica_id(STRANGER.into())
        .with_max_bytes(max_bytes)
        .with_topics(vec![topic.with_partitions(vec![partition])])
}

pub(super) fn describe(index: i32) -> RequestKind {
    let partition = describe_quorum_request::PartitionData::default().with_partition_index(index);
    let topic = describe_quorum_request::TopicData::default().with_topic_name(metadata_topic());
    DescribeQuorumRequest::default().with_topics(vec![topic.with_partitions(vec![partition])]).into()
}
