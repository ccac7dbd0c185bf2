//! Tests for eligible leader replicas (KIP-966).

use trial_node::{KafkaFault, NodeId};
use trial_wire::Uuid;
use trial_wire::messages::UpdateFeaturesRequest;
use trial_wire::messages::update_features_request::FeatureUpdateKey;

use super::super::testing::{TestCluster, nodes, topic_name};
use crate::record::{ConfigResource, MetadataRecord};

/// Creates a partition on brokers 0 to 2 with `min.insync.replicas=2`.
fn cluster() -> (TestCluster, Uuid) {
    let mut cluster = TestCluster::with_features(4, &[], &[("eligible.leader.replicas.version", 1)]);
    let id = cluster.create_assigned("a", &[&[0, 1, 2]], &[("min.insync.replicas", "2")]);
    (cluster, id)
}

/// ISR, eligible replicas, last known leader.
fn lists(cluster: &TestCluster, topic_id: Uuid) -> [Vec<NodeId>; 3] {
    let partition = cluster.partition(topic_id, 0);
    [partition.isr.clone(), partition.elr.clone(), partition.last_known_elr.clone()]
}

fn listed(isr: &[i32], elr: &[i32], last_known: &[i32]) -> [Vec<NodeId>; 3] {
    [nodes(isr), nodes(elr), nodes(last_known)]
}

#[test]
fn replica_leaving_an_undersized_isr_stays_eligible() {
    let (mut cluster, id) = cluster();
    cluster.fence(2);
    assert_eq!(lists(&cluster, id), listed(&[0, 1], &[], &[]), "two go on committing without it");
    cluster.fence(1);
    assert_eq!(lists(&cluster, id), listed(&[0], &[1], &[]));
    cluster.fence(0);
    assert_eq!(lists(&cluster, id), listed(&[], &[0, 1], &[0]));
    assert_eq!(cluster.state(id).0, -1);
    // Only a replica in the ISR or ELR can lead.
    cluster.start_broker(2);
    assert_eq!(cluster.state(id).0, -1);
    cluster.heartbeat(1, false, false);
    assert_eq!(lists(&cluster, id), listed(&[1], &[0], &[]));
    assert_eq!(cluster.state(id).0, 1);
    // The ELR is cleared once the ISR reaches the minimum again.
    assert_eq!(cluster.alter_isr(1, id, &[1, 2]), 0);
    assert_eq!(lists(&cluster, id), listed(&[1, 2], &[], &[]));
}

#[test]
fn unclean_shutdown_removes_eligibility() {
    let (mut cluster, id) = cluster();
    for broker in [2, 1, 0] {
        cluster.fence(broker);
    }
    assert_eq!(lists(&cluster, id), listed(&[], &[0, 1], &[0]));
    // Broker 0 reports a clean shutdown; broker 1 does not.
    cluster.register_after(0, 900, cluster.broker_epoch(0));
    assert_eq!(lists(&cluster, id), listed(&[], &[0, 1], &[0]));
    cluster.register(1, 901);
    assert_eq!(lists(&cluster, id), listed(&[], &[0], &[0]));
    cluster.heartbeat(1, false, false);
    assert_eq!(cluster.state(id).0, -1);
    cluster.register(0, 902);
    assert_eq!(lists(&cluster, id), listed(&[], &[], &[0]));
    // No replica is known to be complete, so the last leader is the best choice.
    cluster.heartbeat(0, false, false);
    assert_eq!(lists(&cluster, id), listed(&[0], &[], &[]));
    assert_eq!(cluster.partition(id, 0).leader_recovery_state as i8, 1);
}

#[test]
fn changing_min_isr_clears_the_elr() {
    let (mut cluster, id) = cluster();
    cluster.fence(2);
    cluster.fence(1);
    assert_eq!(lists(&cluster, id), listed(&[0], &[1], &[]));
    let topic = ConfigResource::Topic(topic_name("a"));
    cluster.alter_config(&topic, 0, "min.insync.replicas", Some("1"));
    assert_eq!(cluster.last.0[1], MetadataRecord::ClearElr { topic: Some(topic_name("a")) });
    assert_eq!(lists(&cluster, id), listed(&[0], &[], &[]));
}

#[test]
fn min_isr_must_be_cluster_wide() {
    let cluster = TestCluster::with_features(
        1,
        &[("min.insync.replicas", "2")],
        &[("eligible.leader.replicas.version", 1)],
    );
    let default = cluster.image.config(&ConfigResource::BrokerDefault).unwrap();
    assert_eq!(default.get("min.insync.replicas".as_bytes()).map(|value| value.as_str()), Some("2"));
    let mut cluster = cluster;
    let set = |cluster: &mut TestCluster, resource, value| {
        let operation = i8::from(Option::is_none(&value));
        cluster.alter_config(&resource, operation, "min.insync.replicas", value).responses[0].error_code
    };
    let invalid = trial_wire::ErrorCode::InvalidConfig.code();
    assert_eq!(set(&mut cluster, ConfigResource::Broker(NodeId(0)), Some("1")), invalid);
    assert_eq!(set(&mut cluster, ConfigResource::BrokerDefault, None), invalid);
    assert_eq!(set(&mut cluster, ConfigResource::BrokerDefault, Some("1")), 0);
    assert_eq!(cluster.last.0[1], MetadataRecord::ClearElr { topic: None });
}

#[test]
fn enabling_elr_makes_min_isr_cluster_wide() {
    let mut cluster = TestCluster::of(1, &[("min.insync.replicas", "2")]);
    let broker = ConfigResource::Broker(NodeId(0));
    cluster.alter_config(&broker, 0, "min.insync.replicas", Some("1"));
    let update = FeatureUpdateKey::default()
        .with_feature("eligible.leader.replicas.version".into())
        .with_max_version_level(1)
        .with_upgrade_type(1);
    let request = UpdateFeaturesRequest::default().with_feature_updates(vec![update]);
    let result = cluster.controller.update_features(&request, 2);
    assert_eq!(cluster.carry_out(result).error_code, 0);
    assert_eq!(cluster.image.config(&broker), None);
    let default = cluster.image.config(&ConfigResource::BrokerDefault).unwrap();
    assert_eq!(default.values().map(|value| value.as_str()).collect::<Vec<_>>(), ["2"]);
}

#[test]
fn fixed_a_leaderless_partition_keeps_its_candidates_until_one_leads() {
    let (mut cluster, id) = cluster();
    cluster.fix(KafkaFault::ElrCleared);
    for broker in [2, 1, 0] {
        cluster.fence(broker);
    }
    cluster.alter_config(&ConfigResource::Topic(topic_name("a")), 0, "min.insync.replicas", Some("1"));
    assert_eq!((lists(&cluster, id), cluster.met()), (listed(&[], &[0, 1], &[0]), vec![]));
    cluster.heartbeat(1, false, false);
    assert_eq!(lists(&cluster, id), listed(&[1], &[], &[]));
}

#[test]
fn a_leader_that_shrinks_its_isr_under_an_outdated_minimum_is_reported() {
    for informed in [false, true] {
        let (mut cluster, id) = cluster();
        cluster.alter_config(&ConfigResource::Topic(topic_name("a")), 0, "min.insync.replicas", Some("3"));
        if informed {
            cluster.heartbeat(0, false, false);
        }
        assert_eq!(cluster.alter_isr(0, id, &[0, 1]), 0);
        assert_eq!(cluster.met() == [KafkaFault::MinIsrRaised], !informed);
    }
}
