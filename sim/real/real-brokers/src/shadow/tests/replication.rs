use trial_node::{CauseKind, ClientEvent};

use super::*;

fn elect(stage: &mut Stage, node: i32, leader_recovery_state: Option<LeaderRecoveryState>) {
    stage.change(
        &[node],
        PartitionChange { leader: Some(NodeId(node)), leader_recovery_state, ..Default::default() },
    );
}

#[test]
fn a_leader_acknowledges_without_a_member_of_the_isr() {
    fires(Property::IsrCompleteness, |stage, is_wrong| {
        if !is_wrong {
            // The controller's answer is enough, before the metadata has it.
            let state = alter_partition_response::PartitionData::default()
                .with_partition_epoch(1)
                .with_isr(vec![BrokerId(1), BrokerId(2)]);
            let topic = alter_partition_response::TopicData::default()
                .with_topic_id(ORDERS.topic_id)
                .with_partitions(vec![state]);
            ALL.into_iter().for_each(|node| stage.store_election(node, 2, 2));
            let shrunk = PartitionChange { id: ORDERS, isr: Some(nodes(&[1, 2])), ..Default::default() };
            stage.append_metadata(&[2, 3], 2, &MetadataRecord::PartitionChange(shrunk));
            stage.sync_metadata(&[2, 3]);
            stage.fetch((3, 2), METADATA, -1);
            stage.call(
                (1, 2),
                3,
                AlterPartitionRequest::default(),
                AlterPartitionResponse::default().with_topics(vec![topic]),
            );
        }
        stage.produce(&[1, 2]);
    });
}

#[test]
fn a_leader_commits_without_an_eligible_replica() {
    fires(Property::ElrCompleteness, |stage, is_wrong| {
        stage.change(&[1], PartitionChange { elr: Some(nodes(&[2])), ..Default::default() });
        stage.append(&[1], ORDERS, &batch(0, 0, b"a").build());
        stage.fetch((3, 1), ORDERS, is_wrong.into());
    });
}

#[test]
fn a_replica_without_a_committed_record_is_elected() {
    for property in [Property::LeaderCompleteness, Property::CommittedRegression] {
        fires(property, |stage, is_wrong| {
            stage.set_isr(&[1, 2]);
            stage.produce(&[1, 2]);
            elect(stage, if is_wrong { 3 } else { 2 }, None);
        });
    }
}

#[test]
fn an_unclean_election_is_named_as_the_cause() {
    let mut stage = Stage::new();
    stage.set_isr(&[1]);
    stage.produce(&[1]);
    elect(&mut stage, 3, Some(LeaderRecoveryState::Recovering));
    assert_eq!(stage.violations()[0].cause, Some(CauseKind::UncleanElection));
}

#[test]
fn a_replica_without_a_committed_record_joins_the_isr() {
    fires(Property::IsrAdmission, |stage, is_wrong| {
        stage.set_isr(&[1]);
        stage.produce(&[1, 2]);
        stage.set_isr(&[1, if is_wrong { 3 } else { 2 }]);
    });
}

#[test]
fn a_member_of_the_isr_truncates_a_committed_record() {
    fires(Property::CommittedKept, |stage, is_wrong| {
        stage.append(&ALL, ORDERS, &batch(0, 0, b"a").build());
        stage.fetch((3, 1), ORDERS, is_wrong.into());
        stage.drop_last_batch(2, ORDERS);
    });
}

#[test]
fn a_follower_stores_other_bytes() {
    fires(Property::BatchIdentity, |stage, is_wrong| {
        stage.append(&[1], ORDERS, &batch(0, 0, &[0]).build());
        stage.append(&[2], ORDERS, &batch(0, 0, &[is_wrong.into()]).build());
    });
}

#[test]
fn a_leader_skips_a_sequence() {
    fires(Property::ProducerSequence, |stage, is_wrong| {
        stage.append(&[1], ORDERS, &batch(0, 0, b"a").producer(9, 0, 0).build());
        stage.append(&[1], ORDERS, &batch(1, 0, b"a").producer(9, 0, 1 + i32::from(is_wrong)).build());
    });
}

#[test]
fn a_follower_acknowledges_a_write() {
    fires(Property::OneLeader, |stage, is_wrong| {
        stage.append(&ALL, ORDERS, &batch(0, 0, b"a").build());
        stage.acknowledge(if is_wrong { 2 } else { 1 }, 0);
    });
}

#[test]
fn a_fenced_broker_stays_in_the_isr() {
    fires(Property::FencedReplica, |stage, is_wrong| {
        stage.set_isr(&[1, if is_wrong { 3 } else { 2 }]);
        stage.decide(&MetadataRecord::RemoveTopic { topic_id: STATE.topic_id });
        stage.decide(&MetadataRecord::RegisterBroker(BrokerRegistration {
            broker_id: NodeId(3),
            fenced: true,
            broker_epoch: 0,
            incarnation_id: Uuid::nil(),
            end_points: Vec::new(),
            features: Vec::new(),
            rack: None,
            in_controlled_shutdown: false,
            log_dirs: Vec::new(),
        }));
    });
}

#[test]
fn a_consumer_gets_a_record_above_the_high_watermark() {
    fires(Property::AboveHighWatermark, |stage, is_wrong| {
        stage.append(&ALL, ORDERS, &batch(0, 0, b"a").build());
        stage.fetch((2, 1), ORDERS, (!is_wrong).into());
        let polled = ClientEvent::Polled {
            consumer: 0,
            tp: TopicPartition::new("orders".to_owned(), 0),
            records: vec![trial_node::PolledRecord { offset: Offset(0), id: None }],
        };
        stage.judges.checkers.client_event(stage.judges.now, &polled);
    });
}

#[test]
fn a_leader_that_lost_power_counts_only_once_it_has_registered() {
    fires(Property::LeaderCompleteness, |stage, is_wrong| {
        stage.produce(&ALL);
        stage.judges.checkers.broker_down(NodeId(1), true);
        stage.shadows.get_mut(&1).unwrap().restart().unwrap();
        stage.drop_last_batch(1, ORDERS);
        stage.fetch((1, 2), METADATA, i64::MAX);
        stage.append(&[1], STATE, &batch(0, 0, b"a").build());
        assert_eq!(stage.shadows[&1].bugs.damage[0].topic.as_deref(), Some(name(STATE).as_str()));
        stage.send(
            1,
            Message::Request(request(1, BrokerHeartbeatRequest::default().with_want_fence(!is_wrong))),
        );
    });
}
