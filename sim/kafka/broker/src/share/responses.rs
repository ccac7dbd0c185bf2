//! Builds the responses to ShareFetch and ShareAcknowledge.

use bytes::Bytes;
use trial_node::{Io, KafkaFault, NodeId, Now, TopicIdPartition, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::{
    BrokerId, ShareAcknowledgeResponse, ShareFetchResponse, share_acknowledge_response as acknowledge,
    share_fetch_response as fetch,
};
use trial_wire::{ApiKey, ErrorCode, ResponseKind, TopicName};

use super::fetch::Delivery;
use super::requests::ShareRequest;
use super::sessions::{FINAL_EPOCH, INITIAL_EPOCH, next_epoch};
use crate::Broker;

/// The response to a request that failed as a whole.
pub(crate) fn refusal(api: ApiKey, error: ErrorCode) -> ResponseKind {
    match api {
        ApiKey::ShareFetch => ShareFetchResponse::default().with_error_code(error.code()).into(),
        _ => ShareAcknowledgeResponse::default().with_error_code(error.code()).into(),
    }
}

/// Adds partitions, in the order of their ids, and the endpoints of `leaders` to either response.
macro_rules! fill {
    ($response:ident, $module:ident::$topic:ident, $partitions:expr, $leaders:expr, $published:expr) => {
        for (TopicIdPartition { topic_id, .. }, data) in $partitions {
            match $response.responses.last_mut().filter(|topic| topic.topic_id == topic_id) {
                Some(topic) => topic.partitions.push(data),
                None => {
                    let topic =
                        $module::$topic::default().with_topic_id(topic_id).with_partitions(vec![data]);
                    $response.responses.push(topic);
                }
            }
        }
        for (broker, endpoint) in
            $published.alive_brokers().filter(|(it, _)| $leaders.contains(&it.broker_id))
        {
            let endpoint = $module::NodeEndpoint::default()
                .with_node_id(BrokerId(broker.broker_id.0))
                .with_host(endpoint.host.clone())
                .with_port(endpoint.port.into())
                .with_rack(broker.rack.clone());
            $response.node_endpoints.push(endpoint);
        }
    };
}

impl Broker {
    pub(super) fn share_response(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        request: &mut ShareRequest,
    ) -> ResponseKind {
        if let Some(error) = request.refusal {
            return refusal(request.api, error);
        }
        let lock_ms = self.share_config(&request.key.group).record_lock_duration.as_millis();
        let lock_ms = i32::try_from(lock_ms).expect("validated to fit");
        match request.api {
            ApiKey::ShareFetch => {
                self.share_fetch_response(now, io, request).with_acquisition_lock_timeout_ms(lock_ms).into()
            }
            _ => self.share_acknowledge_response(request).with_acquisition_lock_timeout_ms(lock_ms).into(),
        }
    }

    fn share_acknowledge_response(&self, request: &ShareRequest) -> ShareAcknowledgeResponse {
        let mut leaders = SortedSet::new();
        let mut partitions = Vec::new();
        for (&tp, result) in &request.acknowledged {
            let mut data = acknowledge::PartitionData::default().with_partition_index(tp.partition);
            if let Err(error) = result {
                data.error_code = error.code.code();
                data.error_message = error.message.clone();
                (data.current_leader.leader_id, data.current_leader.leader_epoch) =
                    self.leader_hint(tp, error.code, &mut leaders);
            }
            partitions.push((tp, data));
        }

        let mut response = ShareAcknowledgeResponse::default();
        fill!(response, acknowledge::ShareAcknowledgeTopicResponse, partitions, leaders, self.published);
        response
    }

    fn share_fetch_response(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        request: &mut ShareRequest,
    ) -> ShareFetchResponse {
        let mut response = ShareFetchResponse::default();
        let bytes = request.fetched.values().flatten().map(|delivery| delivery.records.len()).sum();
        response.throttle_time_ms = self.throttle_share_fetch(now, io, request.token, bytes);
        if response.throttle_time_ms > 0 && self.config.behavior.has(KafkaFault::ThrottledRecordsDropped) {
            self.withhold_deliveries(io, request);
        }

        // Only the responses between a session's first and last are incremental.
        let is_incremental = ![INITIAL_EPOCH, FINAL_EPOCH].contains(&request.epoch);
        match self.shares.sessions.get_mut(&request.key).filter(|_| is_incremental) {
            Some(session) if session.epoch == next_epoch(request.epoch) => {
                request.fetched.retain(|tp, result| {
                    let has_records = result.as_ref().is_ok_and(|delivery| !delivery.records.is_empty());
                    session.mentions(*tp, has_records, result.is_err())
                })
            }
            Some(session) if session.conn == request.token.conn => {
                response.error_code = ErrorCode::InvalidShareSessionEpoch.code();
                request.fetched.clear();
            }
            Some(_) | None => {}
        }

        let mut leaders = SortedSet::new();
        let mut partitions = SortedMap::new();
        for (tp, result) in std::mem::take(&mut request.fetched) {
            let mut data = empty_partition(tp);
            match result {
                Ok(delivery) => deliver(&mut data, delivery),
                Err(error) => {
                    data.error_code = error.code();
                    (data.current_leader.leader_id, data.current_leader.leader_epoch) =
                        self.leader_hint(tp, error, &mut leaders);
                }
            }
            partitions.insert(tp, data);
        }
        for (&tp, result) in &request.acknowledged {
            let data = partitions.entry(tp).or_insert_with(|| empty_partition(tp));
            if let Err(error) = result {
                data.acknowledge_error_code = error.code.code();
                data.acknowledge_error_message = error.message.clone();
            }
        }

        fill!(response, fetch::ShareFetchableTopicResponse, partitions, leaders, self.published);
        response
    }

    /// Empties a throttled response, as for a consumer's fetch. But these records are acquired, and stay so.
    fn withhold_deliveries(&self, io: &mut Io<'_>, request: &mut ShareRequest) {
        for (tp, result) in std::mem::take(&mut request.fetched) {
            let Some(range) = result.ok().and_then(|delivery| delivery.acquired.first().copied()) else {
                continue;
            };
            let name = |topic: &TopicName| TopicPartition { topic: topic.clone(), partition: tp.partition };
            let tp = self.published.image.topic(tp.topic_id).map(|topic| name(&topic.name));
            let group = request.key.group.as_str();
            let what = format!(
                "a quota kept delivery {} of offset {} from {group}",
                range.delivery_count, range.first
            );
            io.trace(KafkaFault::ThrottledRecordsDropped.met(tp, what));
        }
    }

    /// Returns the leader and its epoch if `error` sends the client elsewhere (KIP-951), and otherwise zeros.
    fn leader_hint(
        &self,
        tp: TopicIdPartition,
        error: ErrorCode,
        leaders: &mut SortedSet<NodeId>,
    ) -> (i32, i32) {
        if !matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch) {
            return (0, 0);
        }
        let Some(partition) = self.published.image.partition(tp) else { return (-1, -1) };
        leaders.insert(partition.leader);
        (partition.leader.0, partition.leader_epoch.0)
    }
}

fn empty_partition(tp: TopicIdPartition) -> fetch::PartitionData {
    fetch::PartitionData::default().with_partition_index(tp.partition).with_records(Some(Bytes::new()))
}

fn deliver(data: &mut fetch::PartitionData, Delivery { records, acquired }: Delivery) {
    let acquired = acquired.iter().map(|range| {
        fetch::AcquiredRecords::default()
            .with_first_offset(range.first)
            .with_last_offset(range.last)
            .with_delivery_count(range.delivery_count)
    });
    data.acquired_records = acquired.collect();
    data.records = Some(records);
}
