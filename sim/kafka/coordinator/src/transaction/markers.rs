//! Sends commit or abort markers to every partition of a prepared transaction (KIP-98).

use bytes::Bytes;
use trial_node::view::TransactionState;
use trial_node::{KafkaFault, KnownBug, NodeId, ProducerId, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use trial_wire::messages::write_txn_markers_response::WritableTxnMarkerResult;
use trial_wire::messages::{ProducerId as WireProducerId, WriteTxnMarkersRequest};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, api};

use super::TransactionCoordinator;
use super::answer::Caller;
use super::state;
use crate::{CoordinatorContext, CoordinatorOutput, SendId};

/// The first version of WriteTxnMarkers with the transaction version (KIP-1228).
const WITH_TRANSACTION_VERSION: i16 = 2;

/// Carries the transaction version in version 1, so that a leader can tell a late marker. Other implementations
/// ignore it.
const TRANSACTION_VERSION_TAG: i32 = 1_228;

/// Returns a marker's transaction version: 2 if its epoch is higher than that of all the transaction's
/// records (KIP-890), otherwise 0.
pub fn marker_transaction_version(marker: &WritableTxnMarker) -> i8 {
    match marker.unknown_tagged_fields.get(TRANSACTION_VERSION_TAG).map(|field| &field[..]) {
        Some([version]) => version.cast_signed(),
        _ => marker.transaction_version,
    }
}

/// Queued and in-flight markers. Each broker has at most one request in flight; new markers wait for the
/// next.
#[derive(Clone, Debug, Default)]
pub(super) struct Markers {
    /// Markers to send as soon as the partition's leader is not busy.
    ready: SortedSet<(StrBytes, TopicPartition)>,
    /// Markers to retry after the backoff or a metadata change.
    delayed: SortedSet<(StrBytes, TopicPartition)>,
    sent: SortedMap<SendId, InFlightMarkers>,
    /// Brokers with a request in flight.
    busy: SortedSet<NodeId>,
    /// The transactional ids whose markers were given up, for observers.
    refused: SortedMap<StrBytes, (TopicPartition, ErrorCode)>,
}

#[derive(Clone, Debug)]
struct InFlightMarkers {
    to: NodeId,
    markers: Vec<SentMarker>,
}

#[derive(Clone, Debug)]
struct SentMarker {
    id: StrBytes,
    producer_id: ProducerId,
    partitions: Vec<TopicPartition>,
}

impl Markers {
    /// Makes all delayed markers ready to send.
    pub fn retry_all(&mut self) {
        self.ready.append(&mut self.delayed);
    }

    /// Drops the queued markers of a transactional id.
    fn cancel(&mut self, id: &StrBytes) {
        self.ready.retain(|(other, _)| other != id);
        self.delayed.retain(|(other, _)| other != id);
    }
}

/// The result of WriteTxnMarkers for one partition.
enum MarkerResult {
    /// The marker was written or is not needed.
    Marked,
    Retry,
    /// An error for which Kafka's coordinator has no remedy.
    Unexpected(ErrorCode),
    /// Another coordinator has taken over and will write the markers. Kafka assumes that even if this one is current, and
    /// has lost the end of its log. The transaction then stays prepared for good.
    Replaced(ErrorCode),
}

fn outcome(code: Option<i16>) -> MarkerResult {
    // Retry partitions that are missing from the response or failed with a transient error.
    let Some(code) = code else { return MarkerResult::Retry };
    match ErrorCode::try_from_code(code) {
        None if code == 0 => MarkerResult::Marked,
        Some(ErrorCode::UnsupportedForMessageFormat | ErrorCode::UnsupportedVersion) => MarkerResult::Marked,
        Some(error @ (ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced)) => {
            MarkerResult::Replaced(error)
        }
        None
        | Some(
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::NotEnoughReplicasAfterAppend
            | ErrorCode::RequestTimedOut
            | ErrorCode::KafkaStorageError,
        ) => MarkerResult::Retry,
        Some(error) => MarkerResult::Unexpected(error),
    }
}

impl TransactionCoordinator {
    /// The partition and the error that made the coordinator give up a transaction's markers.
    pub fn refused_marker(&self, transactional_id: &str) -> Option<&(TopicPartition, ErrorCode)> {
        self.markers.refused.get(transactional_id.as_bytes())
    }

    /// Queues a transaction's markers once its prepare record has committed.
    pub(super) fn start_markers(&mut self, env: &mut CoordinatorContext<'_>, id: &StrBytes) {
        let entry = self.entry(id);
        let known = entry.logged.as_ref().expect("transaction is prepared");
        entry.unmarked = known.log.partitions.clone();
        let markers: Vec<_> = entry.unmarked.iter().map(|tp| (id.clone(), tp.clone())).collect();
        self.markers.ready.extend(markers);
        self.complete_if_marked(env, id);
    }

    /// Completes a prepared transaction if all its markers have been written.
    pub(super) fn complete_if_marked(&mut self, env: &mut CoordinatorContext<'_>, id: &StrBytes) {
        let entry = self.entry(id);
        if entry.pending.is_some() || !entry.unmarked.is_empty() {
            return;
        }
        let Some(known) = entry.logged.as_ref().filter(|known| state::is_prepared(known.log.state)) else {
            return;
        };
        let next = known.completed(env.now.wall_ms);
        self.append(env, id, Some(next), Caller::Nobody);
    }

    /// Sends the ready markers to leaders that are not busy.
    pub(super) fn send_markers(&mut self, env: &mut CoordinatorContext<'_>) {
        let mut by_broker: SortedMap<NodeId, Vec<SentMarker>> = SortedMap::new();
        for (id, tp) in std::mem::take(&mut self.markers.ready) {
            let is_deleted =
                env.metadata.partition_count(&tp.topic).is_none_or(|count| tp.partition >= count);
            if is_deleted {
                self.entry(&id).unmarked.remove(&tp);
                self.complete_if_marked(env, &id);
                continue;
            }

            let Some((leader, _)) = env.metadata.leader(&tp) else {
                self.markers.delayed.insert((id, tp));
                self.timers.retry(env.now.mono);
                continue;
            };
            if self.markers.busy.contains(&leader) {
                self.markers.ready.insert((id, tp));
                continue;
            }

            let markers = by_broker.entry(leader).or_default();
            match markers.last_mut() {
                Some(marker) if marker.id == id => marker.partitions.push(tp),
                _ => {
                    let known = self.ids[&id].logged.as_ref().expect("transaction is prepared");
                    let producer_id = known.log.producer_id;
                    markers.push(SentMarker { id, producer_id, partitions: vec![tp] });
                }
            }
        }

        for (to, markers) in by_broker {
            let id = SendId(self.next_number());
            let version = api::latest_in(self.config.behavior.kafka(), ApiKey::WriteTxnMarkers);
            let wire = markers.iter().map(|marker| self.wire_marker(marker, version)).collect();
            let body = RequestKind::WriteTxnMarkers(WriteTxnMarkersRequest::default().with_markers(wire));
            self.markers.sent.insert(id, InFlightMarkers { to, markers });
            self.markers.busy.insert(to);
            self.outputs.push_back(CoordinatorOutput::Send { id, to, version, body });
        }
    }

    fn wire_marker(&self, marker: &SentMarker, version: i16) -> WritableTxnMarker {
        let known = self.ids[&marker.id].logged.as_ref().expect("transaction is prepared");
        let mut topics: Vec<WritableTxnMarkerTopic> = Vec::new();
        for tp in &marker.partitions {
            match topics.last_mut() {
                Some(topic) if topic.name == tp.topic => topic.partition_indexes.push(tp.partition),
                _ => topics.push(
                    WritableTxnMarkerTopic::default()
                        .with_name(tp.topic.clone())
                        .with_partition_indexes(vec![tp.partition]),
                ),
            }
        }
        let mut wire = WritableTxnMarker::default()
            .with_producer_id(WireProducerId(known.log.producer_id.0))
            .with_producer_epoch(known.log.producer_epoch.0)
            .with_transaction_result(known.log.state == TransactionState::PrepareCommit)
            .with_coordinator_epoch(self.coordinator_epoch.0)
            .with_topics(topics);
        if known.bumps_epoch() && version >= WITH_TRANSACTION_VERSION {
            wire.transaction_version = 2;
        } else if known.bumps_epoch() {
            wire.unknown_tagged_fields.insert(TRANSACTION_VERSION_TAG, Bytes::from_static(&[2]));
        }
        wire
    }

    /// Handles the result of a WriteTxnMarkers request.
    pub(super) fn handle_markers_response(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        id: SendId,
        response: Option<ResponseKind>,
    ) {
        let InFlightMarkers { to, markers } =
            self.markers.sent.remove(&id).expect("a request is answered once");
        self.markers.busy.remove(&to);

        let results = match response {
            Some(ResponseKind::WriteTxnMarkers(response)) => response.markers,
            _ => Vec::new(),
        };

        for SentMarker { id, producer_id, partitions } in markers {
            let mut retry = Vec::new();
            let mut refusal = None;
            for tp in partitions {
                let code = error_code(&results, producer_id, &tp);
                match outcome(code) {
                    _ if self.config.behavior.has_bug(KnownBug::MarkerNotRetried)
                        && code == Some(ErrorCode::KafkaStorageError.code()) =>
                    {
                        return;
                    }
                    MarkerResult::Marked => {
                        self.entry(&id).unmarked.remove(&tp);
                    }
                    MarkerResult::Unexpected(error)
                        if self.config.behavior.has(KafkaFault::MarkerDropped) =>
                    {
                        let what = format!(
                            "the marker of {id} for {tp} failed with {}, and the coordinator dropped \
                             it along with the rest of the response",
                            error.name()
                        );
                        return self
                            .outputs
                            .push_back(CoordinatorOutput::Trace(KafkaFault::MarkerDropped.met(None, what)));
                    }
                    MarkerResult::Retry | MarkerResult::Unexpected(_) => retry.push((id.clone(), tp)),
                    MarkerResult::Replaced(error) => refusal = Some((tp, error)),
                }
            }

            if let Some(refusal) = refusal {
                self.markers.cancel(&id);
                self.markers.refused.insert(id, refusal);
            } else if retry.is_empty() {
                self.complete_if_marked(env, &id);
            } else {
                self.markers.delayed.extend(retry);
                self.timers.retry(env.now.mono);
            }
        }
    }
}

fn error_code(
    results: &[WritableTxnMarkerResult],
    producer_id: ProducerId,
    tp: &TopicPartition,
) -> Option<i16> {
    let result = results.iter().find(|result| result.producer_id.0 == producer_id.0)?;
    let topic = result.topics.iter().find(|topic| topic.name == tp.topic)?;
    topic.partitions.iter().find(|p| p.partition_index == tp.partition).map(|p| p.error_code)
}
