//! Reduces the quorum's messages to plain facts.

use trial_node::{LeaderEpoch, NodeId, Offset, Request};
use trial_raft::{METADATA_TOPIC, METADATA_TOPIC_ID, OffsetAndEpoch};
use trial_wire::messages::{BrokerId, DescribeQuorumResponse, FetchRequest, FetchResponse};
use trial_wire::{Batches, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

/// A request to a member. `to` is the voter that it is meant for, or -1.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Ask {
    OtherCluster,
    /// It does not name exactly the metadata partition.
    OtherPartition,
    Vote {
        candidate: NodeId,
        epoch: LeaderEpoch,
        end: OffsetAndEpoch,
        pre_vote: bool,
        to: NodeId,
    },
    Begin {
        leader: NodeId,
        epoch: LeaderEpoch,
        to: NodeId,
    },
    End {
        leader: NodeId,
        epoch: LeaderEpoch,
        successors: Vec<NodeId>,
    },
    Fetch(Fetch),
    Snapshot {
        replica: NodeId,
        epoch: LeaderEpoch,
        id: OffsetAndEpoch,
        position: i64,
        max_bytes: i32,
    },
    Describe,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Fetch {
    pub replica: NodeId,
    pub epoch: LeaderEpoch,
    pub end: OffsetAndEpoch,
    /// The replica's, or `i64::MAX` if it does not tell (KIP-1166).
    pub high_watermark: i64,
    pub max_wait_ms: i32,
    pub max_bytes: i32,
}

/// A member's answer.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Reply {
    pub error: Option<ErrorCode>,
    /// The sender's epoch and leader. It is missing if the request is refused as a whole.
    pub view: Option<(LeaderEpoch, Option<NodeId>)>,
    /// The nodes whose addresses are included.
    pub endpoints: Vec<NodeId>,
    pub content: Content,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) enum Content {
    #[default]
    Nothing,
    Granted,
    Diverging(OffsetAndEpoch),
    Snapshot(OffsetAndEpoch),
    Records {
        batches: Vec<BatchSpan>,
        high_watermark: i64,
    },
    Chunk {
        id: OffsetAndEpoch,
        size: i64,
        position: i64,
        bytes: i64,
    },
    Quorum {
        high_watermark: i64,
        voters: Vec<Described>,
        observers: Vec<Described>,
    },
}

/// An intact batch.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct BatchSpan {
    pub start: Offset,
    pub end: OffsetAndEpoch,
    pub bytes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Described {
    pub id: NodeId,
    pub log_end: i64,
    pub fetched_ms: i64,
    pub caught_up_ms: i64,
}

/// Returns the one partition of a message's one topic, if it is the metadata partition.
macro_rules! metadata_partition {
    ($message:expr, $name:ident, $index:ident) => {
        match &$message.topics[..] {
            [topic] if topic.$name.as_str() == METADATA_TOPIC => match &topic.partitions[..] {
                [partition] if partition.$index == 0 => Some(partition),
                _ => None,
            },
            _ => None,
        }
    };
}

/// Reads a response that has the sender's view in its partition.
macro_rules! reply {
    ($response:expr, $partition:expr, |$p:ident| $view:expr, $content:expr) => {
        match $partition {
            Some($p) => Reply {
                error: ErrorCode::try_from_code($p.error_code),
                view: view($view.leader_epoch, $view.leader_id),
                endpoints: $response.node_endpoints.iter().map(|it| NodeId(*it.node_id)).collect(),
                content: $content,
            },
            None => Reply { error: ErrorCode::try_from_code($response.error_code), ..Reply::default() },
        }
    };
}

fn end(offset: i64, epoch: i32) -> OffsetAndEpoch {
    OffsetAndEpoch::new(Offset(offset), LeaderEpoch(epoch))
}

fn view(epoch: i32, leader: BrokerId) -> Option<(LeaderEpoch, Option<NodeId>)> {
    Some((LeaderEpoch(epoch), (*leader >= 0).then_some(NodeId(*leader))))
}

fn is_metadata(version: i16, name: &TopicName, id: Uuid) -> bool {
    if version < 13 { name.as_str() == METADATA_TOPIC } else { id == METADATA_TOPIC_ID }
}

/// Reads a request, or returns `None` if the member does not get it.
pub(super) fn ask(request: &Request, own_cluster: &StrBytes) -> Option<Ask> {
    let version = request.api_version;
    let (cluster, ask) = match &*request.body {
        RequestKind::Vote(it) => {
            let ask = metadata_partition!(it, topic_name, partition_index).map(|p| Ask::Vote {
                candidate: NodeId(*p.replica_id),
                epoch: LeaderEpoch(p.replica_epoch),
                end: end(p.last_offset, p.last_offset_epoch),
                pre_vote: p.pre_vote,
                to: NodeId(*it.voter_id),
            });
            (&it.cluster_id, ask)
        }
        RequestKind::BeginQuorumEpoch(it) => {
            let ask = metadata_partition!(it, topic_name, partition_index).map(|p| Ask::Begin {
                leader: NodeId(*p.leader_id),
                epoch: LeaderEpoch(p.leader_epoch),
                to: NodeId(*it.voter_id),
            });
            (&it.cluster_id, ask)
        }
        RequestKind::EndQuorumEpoch(it) => {
            let ask = metadata_partition!(it, topic_name, partition_index).map(|p| Ask::End {
                leader: NodeId(*p.leader_id),
                epoch: LeaderEpoch(p.leader_epoch),
                successors: match version {
                    0 => p.preferred_successors.iter().copied().map(NodeId).collect(),
                    _ => p.preferred_candidates.iter().map(|it| NodeId(*it.candidate_id)).collect(),
                },
            });
            (&it.cluster_id, ask)
        }
        RequestKind::Fetch(it) => (&it.cluster_id, fetch(version, it).map(Ask::Fetch)),
        RequestKind::FetchSnapshot(it) => {
            let ask = metadata_partition!(it, name, partition).map(|p| Ask::Snapshot {
                replica: NodeId(*it.replica_id),
                epoch: LeaderEpoch(p.current_leader_epoch),
                id: end(p.snapshot_id.end_offset, p.snapshot_id.epoch),
                position: p.position,
                max_bytes: it.max_bytes,
            });
            (&it.cluster_id, ask)
        }
        RequestKind::DescribeQuorum(it) => {
            return metadata_partition!(it, topic_name, partition_index).map(|_| Ask::Describe);
        }
        _ => return None,
    };

    let is_foreign = cluster.as_ref().is_some_and(|id| id != own_cluster);
    Some(if is_foreign { Ask::OtherCluster } else { ask.unwrap_or(Ask::OtherPartition) })
}

fn fetch(version: i16, request: &FetchRequest) -> Option<Fetch> {
    let [topic] = &request.topics[..] else { return None };
    let [partition] = &topic.partitions[..] else { return None };
    (is_metadata(version, &topic.topic, topic.topic_id) && partition.partition == 0).then(|| Fetch {
        replica: NodeId(if version < 15 { *request.replica_id } else { *request.replica_state.replica_id }),
        epoch: LeaderEpoch(partition.current_leader_epoch),
        end: end(partition.fetch_offset, partition.last_fetched_epoch),
        high_watermark: if version < 18 { i64::MAX } else { partition.high_watermark },
        max_wait_ms: request.max_wait_ms,
        max_bytes: request.max_bytes.min(partition.partition_max_bytes),
    })
}

pub(super) fn reply(version: i16, response: &ResponseKind) -> Reply {
    match response {
        ResponseKind::Vote(it) => {
            let partition = metadata_partition!(it, topic_name, partition_index);
            reply!(it, partition, |p| p, if p.vote_granted { Content::Granted } else { Content::Nothing })
        }
        ResponseKind::BeginQuorumEpoch(it) => {
            reply!(it, metadata_partition!(it, topic_name, partition_index), |p| p, Content::Nothing)
        }
        ResponseKind::EndQuorumEpoch(it) => {
            reply!(it, metadata_partition!(it, topic_name, partition_index), |p| p, Content::Nothing)
        }
        ResponseKind::Fetch(it) => fetched(version, it),
        ResponseKind::FetchSnapshot(it) => reply!(
            it,
            metadata_partition!(it, name, index),
            |p| p.current_leader,
            match p.error_code {
                0 => Content::Chunk {
                    id: end(p.snapshot_id.end_offset, p.snapshot_id.epoch),
                    size: p.size,
                    position: p.position,
                    bytes: p.unaligned_records.len() as i64,
                },
                _ => Content::Nothing,
            }
        ),
        ResponseKind::DescribeQuorum(it) => described(it),
        _ => Reply::default(),
    }
}

fn fetched(version: i16, response: &FetchResponse) -> Reply {
    let topic = response.responses.first().filter(|it| is_metadata(version, &it.topic, it.topic_id));
    reply!(response, topic.and_then(|topic| topic.partitions.first()), |p| p.current_leader, {
        let batches = Batches::new(p.records.clone().unwrap_or_default()).map_while(Result::ok);
        let batches = batches.map(|batch| *batch.header()).map(|header| BatchSpan {
            start: Offset(header.base_offset),
            end: end(header.next_offset(), header.partition_leader_epoch),
            bytes: header.size,
        });

        if p.error_code != 0 {
            Content::Nothing
        } else if p.diverging_epoch.epoch >= 0 {
            Content::Diverging(end(p.diverging_epoch.end_offset, p.diverging_epoch.epoch))
        } else if p.snapshot_id.epoch >= 0 {
            Content::Snapshot(end(p.snapshot_id.end_offset, p.snapshot_id.epoch))
        } else {
            Content::Records { batches: batches.collect(), high_watermark: p.high_watermark }
        }
    })
}

fn described(response: &DescribeQuorumResponse) -> Reply {
    let Some(p) = metadata_partition!(response, topic_name, partition_index) else { return Reply::default() };
    let endpoints = response.nodes.iter().map(|it| NodeId(*it.node_id)).collect();
    if p.error_code != 0 {
        return Reply { error: ErrorCode::try_from_code(p.error_code), endpoints, ..Reply::default() };
    }

    let [voters, observers] = [&p.current_voters, &p.observers].map(|replicas| {
        Vec::from_iter(replicas.iter().map(|it| Described {
            id: NodeId(*it.replica_id),
            log_end: it.log_end_offset,
            fetched_ms: it.last_fetch_timestamp,
            caught_up_ms: it.last_caught_up_timestamp,
        }))
    });
    let content = Content::Quorum { high_watermark: p.high_watermark, voters, observers };
    Reply { error: None, view: view(p.leader_epoch, p.leader_id), endpoints, content }
}
