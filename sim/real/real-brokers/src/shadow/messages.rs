//! Learns from a server's messages what its files do not tell.

use trial_coordinator::{CONSUMER_OFFSETS, partition_for};
use trial_metadata::MetadataImage;
use trial_node::{Effect, Input, LeaderEpoch, Message, NodeId, Offset, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::list_offsets::EARLIEST;
use trial_wire::messages::fetch_response::PartitionData;
use trial_wire::messages::{
    AlterPartitionResponse, DeleteRecordsResponse, FetchRequest, FetchResponse, ListOffsetsRequest,
    ListOffsetsResponse, OffsetCommitResponse, ProduceResponse, ShareFetchResponse, VoteRequest,
    VoteResponse, WriteTxnMarkersResponse,
};
use trial_wire::{Batch, RequestKind, ResponseKind, TopicName, Uuid};

use super::folders::METADATA;
use super::replica::Replica;
use super::tap::{Asked, Heard, LogEnds};
use super::{Shadow, Stage};

/// Returns the ends of the logs that a request adds markers or offsets to.
pub(super) fn log_ends(
    image: &MetadataImage,
    replicas: &SortedMap<TopicIdPartition, Replica>,
    request: &RequestKind,
) -> LogEnds {
    let with_end = |id| Some((id, replicas.get(&id)?.log.end()));
    match request {
        RequestKind::WriteTxnMarkers(request) => {
            let topics = request.markers.iter().flat_map(|marker| &marker.topics);
            let ids = topics.flat_map(|topic| {
                topic.partition_indexes.iter().map(|it| id_of(image, &topic.name, Uuid::nil(), *it))
            });
            ids.filter_map(with_end).collect()
        }
        RequestKind::OffsetCommit(request)
            if let Some(topic) = image.topic_named(&TopicName(CONSUMER_OFFSETS.into())) =>
        {
            let partition = partition_for(&request.group_id, topic.partitions.len() as i32);
            with_end(TopicIdPartition { topic_id: topic.id, partition }).into_iter().collect()
        }
        _ => LogEnds::new(),
    }
}

/// Older versions of a message have the topic's name, and newer ones its id.
fn id_of(image: &MetadataImage, name: &TopicName, id: Uuid, partition: i32) -> TopicIdPartition {
    let named = || image.topic_ids().get(name).copied().unwrap_or_default();
    TopicIdPartition { topic_id: if id.is_nil() { named() } else { id }, partition }
}

impl Shadow {
    pub(super) fn learn_from_input(&mut self, heard: &Heard<Input>) {
        match (&heard.what, &heard.asked) {
            (Input::Request { request, .. }, _) => {
                if let RequestKind::Fetch(fetch) = &*request.body {
                    self.fetch_arrived(fetch);
                }
            }
            (Input::Response { response, .. }, Some(asked)) => {
                match (&*asked.request.body, &*response.body) {
                    (RequestKind::Fetch(request), ResponseKind::Fetch(response)) => {
                        self.fetch_answered(request, response, follow_leader)
                    }
                    (_, ResponseKind::AlterPartition(response)) => self.isr_confirmed(response),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    pub(super) fn learn_from_effect(&mut self, heard: &Heard<Effect>) {
        let Effect::Send { message, .. } = &heard.what else { return };
        self.stage = self.stage.max(Stage::HasMetadataLog);
        match (message, &heard.asked) {
            (Message::Response(response), Some(asked)) => self.answered(asked, &response.body),
            (Message::Request(request), _) => match &*request.body {
                RequestKind::BrokerHeartbeat(heartbeat) if !heartbeat.want_fence => self.has_started(),
                RequestKind::WriteTxnMarkers(_) => self.stage = self.stage.max(Stage::HasAllLogs),
                _ => {}
            },
            _ => {}
        }
    }

    /// A broker asks to be unfenced once it has registered, caught up and loaded its logs.
    fn has_started(&mut self) {
        if std::mem::replace(&mut self.stage, Stage::Registered) < Stage::Registered {
            self.changed.extend(self.replicas.keys());
        }
    }

    fn answered(&mut self, asked: &Asked, response: &ResponseKind) {
        match (&*asked.request.body, response) {
            (RequestKind::Fetch(request), ResponseKind::Fetch(response)) => {
                self.fetch_answered(request, response, |replica, it| {
                    replica.reached(it.log_start_offset, it.high_watermark)
                })
            }
            (RequestKind::Produce(request), ResponseKind::Produce(response)) if request.acks == -1 => {
                self.acknowledged(response)
            }
            (RequestKind::ListOffsets(request), ResponseKind::ListOffsets(response)) => {
                self.offsets_listed(request, response)
            }
            (RequestKind::Vote(request), ResponseKind::Vote(response)) => self.voted(request, response),
            (_, ResponseKind::WriteTxnMarkers(response)) => self.markers_written(&asked.log_ends, response),
            (_, ResponseKind::OffsetCommit(response)) => self.offsets_committed(&asked.log_ends, response),
            (_, ResponseKind::DeleteRecords(response)) => self.records_deleted(response),
            (_, ResponseKind::ShareFetch(response)) => self.records_acquired(response),
            _ => {}
        }
    }

    fn fetch_arrived(&mut self, request: &FetchRequest) {
        // The id moved in version 15; the unused field is -1.
        let by @ NodeId(0..) = NodeId(request.replica_id.0.max(request.replica_state.replica_id.0)) else {
            return;
        };
        for topic in &request.topics {
            for it in &topic.partitions {
                let end = Offset(it.fetch_offset);
                if topic.topic_id == METADATA.topic_id && it.current_leader_epoch == it.last_fetched_epoch {
                    self.quorum.fetched(by, LeaderEpoch(it.last_fetched_epoch), end);
                } else if let Some(replica) = self.changing(&topic.topic, topic.topic_id, it.partition) {
                    replica.fetched.insert(by, end);
                }
            }
        }
    }

    fn fetch_answered(
        &mut self,
        request: &FetchRequest,
        response: &FetchResponse,
        learn: fn(&mut Replica, &PartitionData),
    ) {
        for topic in &response.responses {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                if let Some(replica) = self.changing(&topic.topic, topic.topic_id, it.partition_index) {
                    learn(replica, it);
                }

                let logs_agree = it.diverging_epoch.end_offset < 0 && it.snapshot_id.end_offset < 0;
                if topic.topic_id == METADATA.topic_id
                    && logs_agree
                    && let Some(asked) = request.topics.iter().flat_map(|topic| &topic.partitions).next()
                {
                    self.quorum.told(LeaderEpoch(asked.current_leader_epoch), Offset(it.high_watermark));
                }
            }
        }
    }

    fn isr_confirmed(&mut self, response: &AlterPartitionResponse) {
        for topic in &response.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                if let Some(replica) =
                    self.changing(&TopicName::default(), topic.topic_id, it.partition_index)
                {
                    replica.confirm_isr(it.partition_epoch, it.isr.iter().map(|id| NodeId(id.0)));
                }
            }
        }
    }

    fn acknowledged(&mut self, response: &ProduceResponse) {
        for topic in &response.responses {
            for it in topic.partition_responses.iter().filter(|it| it.error_code == 0) {
                if let Some(replica) = self.changing(&topic.name, topic.topic_id, it.index)
                    && let Some(batch) = replica.log.batch_at(Offset(it.base_offset))
                {
                    replica.acknowledged_in = Some(batch.leader_epoch);
                    replica.reached(0, batch.last_offset.0 + 1);
                }
            }
        }
    }

    /// The response names no offset. If a producer got several markers meanwhile, at least the first is committed.
    fn markers_written(&mut self, log_ends: &LogEnds, response: &WriteTxnMarkersResponse) {
        for (marker, topic) in
            response.markers.iter().flat_map(|it| it.topics.iter().map(move |topic| (it, topic)))
        {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let id = id_of(&self.image, &topic.name, Uuid::nil(), it.partition_index);
                let Some(replica) = self.changing(&topic.name, id.topic_id, id.partition) else { continue };
                let from = log_ends.get(&id).copied().unwrap_or_default();
                let first = replica
                    .log
                    .batches(from)
                    .find(|it| it.control && it.producer_id.0 == marker.producer_id.0);
                replica.reached(0, first.map_or(0, |it| it.last_offset.0 + 1));
            }
        }
    }

    /// At least the first batch since the request is committed.
    fn offsets_committed(&mut self, log_ends: &LogEnds, response: &OffsetCommitResponse) {
        let is_written =
            response.topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.error_code == 0);
        for (id, end) in log_ends.iter().filter(|_| is_written) {
            if let Some(replica) = self.changing(&TopicName::default(), id.topic_id, id.partition)
                && let Some(batch) = replica.log.batch_at(*end)
            {
                replica.reached(0, batch.last_offset.0 + 1);
            }
        }
    }

    fn offsets_listed(&mut self, request: &ListOffsetsRequest, response: &ListOffsetsResponse) {
        for topic in &response.topics {
            let asked =
                || request.topics.iter().filter(|it| it.name == topic.name).flat_map(|it| &it.partitions);
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let is_start = asked()
                    .any(|asked| asked.partition_index == it.partition_index && asked.timestamp == EARLIEST);
                if is_start && let Some(replica) = self.changing(&topic.name, Uuid::nil(), it.partition_index)
                {
                    replica.reached(it.offset, 0);
                }
            }
        }
    }

    fn records_deleted(&mut self, response: &DeleteRecordsResponse) {
        for topic in &response.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                if let Some(replica) = self.changing(&topic.name, Uuid::nil(), it.partition_index) {
                    replica.reached(it.low_watermark, 0);
                }
            }
        }
    }

    fn records_acquired(&mut self, response: &ShareFetchResponse) {
        for topic in &response.responses {
            for it in &topic.partitions {
                if let Some(last) = it.acquired_records.iter().map(|range| range.last_offset).max()
                    && let Some(replica) =
                        self.changing(&TopicName::default(), topic.topic_id, it.partition_index)
                {
                    replica.reached(0, last + 1);
                }
            }
        }
    }

    /// A vote counts whether or not it was stored.
    fn voted(&mut self, request: &VoteRequest, response: &VoteResponse) {
        let asked = request.topics.iter().flat_map(|topic| &topic.partitions);
        for (asked, answer) in asked.zip(response.topics.iter().flat_map(|topic| &topic.partitions)) {
            if answer.vote_granted && !asked.pre_vote && answer.leader_epoch == self.quorum.election.epoch.0 {
                self.quorum.election.voted_for = Some(NodeId(asked.replica_id.0));
            }
        }
    }

    /// Finds a replica, and has the judges look at it again.
    fn changing(&mut self, name: &TopicName, id: Uuid, partition: i32) -> Option<&mut Replica> {
        let id = id_of(&self.image, name, id, partition);
        self.replicas.get_mut(&id).inspect(|_| self.changed.push(id))
    }
}

/// A follower may discard a response, so its high watermark only counts if its first batch is in the log.
fn follow_leader(replica: &mut Replica, data: &PartitionData) {
    let Some(first) = data.records.as_ref().and_then(|records| Batch::peek(records).ok()) else { return };
    if replica.log.batch_at(Offset(first.base_offset)) == Some(trial_log::batch_view(&first)) {
        replica.reached(0, data.high_watermark.min(first.next_offset()));
    }
}
