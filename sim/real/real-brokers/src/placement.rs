//! Puts the internal topics where the simulator had them, so that a fault on a named broker hits the same coordinators.
//!
//! A broker asks the controller for such a topic when it first needs it. Trial adds the replicas to that request, so the
//! topic's time and configs stay Kafka's own.

use bytes::{Bytes, BytesMut};
use trial_node::NodeId;
use trial_sorted::SortedMap;
use trial_wire::frame::{decode_request_frame, encode_request_frame};
use trial_wire::messages::BrokerId;
use trial_wire::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use trial_wire::{ApiKey, RequestKind, TopicName};

/// The replicas of each partition of some topics.
pub type Placement = SortedMap<TopicName, Vec<Vec<NodeId>>>;

/// Returns the changed frame, if it creates such a topic. Clients' requests come in envelopes, and so stay as they are.
pub(crate) fn place(placement: &Placement, frame: &Bytes) -> Option<Bytes> {
    if !frame.starts_with(&(ApiKey::CreateTopics as i16).to_be_bytes()) {
        return None;
    }
    let (header, mut request) = decode_request_frame(frame.clone()).ok()?;
    let RequestKind::CreateTopics(creation) = &mut request else { return None };
    for topic in &mut creation.topics {
        assign(topic, placement.get(&topic.name)?)?;
    }

    let mut out = BytesMut::new();
    encode_request_frame(header.correlation_id, header.version, &header.client_id?, &request, &mut out)
        .ok()?;
    Some(out.freeze().slice(size_of::<u32>()..))
}

/// Returns `None` if the simulated topic has another size.
fn assign(topic: &mut CreatableTopic, partitions: &[Vec<NodeId>]) -> Option<()> {
    if partitions.len() != topic.num_partitions as usize
        || partitions.iter().any(|replicas| replicas.len() != topic.replication_factor as usize)
    {
        return None;
    }

    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.assignments.extend((0..).zip(partitions).map(|(index, replicas)| {
        CreatableReplicaAssignment::default()
            .with_partition_index(index)
            .with_broker_ids(replicas.iter().map(|node| BrokerId(node.0)).collect())
    }));
    Some(())
}
