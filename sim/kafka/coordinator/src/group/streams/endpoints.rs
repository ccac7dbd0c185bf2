//! Tells members which partitions are behind which endpoint, so that they can route interactive queries.

use trial_wire::messages::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};

use super::Member;
use crate::ClusterMetadata;
use crate::group::record::{TaskId, Topology, by_subtopology};

/// Returns one entry for each member that has an endpoint.
pub(super) fn partitions_by_endpoint<'m>(
    members: impl Iterator<Item = &'m Member>,
    topology: &Topology,
    metadata: &dyn ClusterMetadata,
) -> Vec<EndpointToPartitions> {
    let entries = members.filter_map(|member| {
        let (host, port) = member.metadata.endpoint.clone()?;
        let assigned = &member.assignment.assigned;
        Some(
            EndpointToPartitions::default()
                .with_user_endpoint(Endpoint::default().with_host(host).with_port(port))
                .with_active_partitions(inputs(assigned.active.keys(), topology, metadata))
                .with_standby_partitions(inputs(assigned.standby.iter(), topology, metadata)),
        )
    });
    entries.collect()
}

fn inputs<'t>(
    tasks: impl Iterator<Item = &'t TaskId>,
    topology: &Topology,
    metadata: &dyn ClusterMetadata,
) -> Vec<TopicPartition> {
    let mut inputs = Vec::new();
    for (id, partitions) in by_subtopology(tasks) {
        for topic in topology.subtopologies.get(&id).into_iter().flat_map(|part| part.inputs()) {
            // The inputs of a subtopology may differ in width.
            let count = metadata.partition_count(topic).unwrap_or(0);
            let existing = Vec::from_iter(partitions.iter().copied().filter(|partition| *partition < count));
            if !existing.is_empty() {
                inputs.push(TopicPartition::default().with_topic(topic.clone()).with_partitions(existing));
            }
        }
    }
    inputs
}
