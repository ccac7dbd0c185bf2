//! Tests that the controller's rules accept what is due and object to what is not.

use std::sync::Arc;

use trial_metadata::{
    BootstrapFeatures, ControllerConfig, LeaderRecoveryState, PartitionRegistration, StaticConfig,
};
use trial_wire::messages::{BrokerHeartbeatRequest, BrokerRegistrationRequest};
use trial_wire::{StrBytes, Uuid};

use super::partition::Rules;
use super::*;

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// A controller without features, at which broker 1 has registered with epoch 0.
fn controller() -> (QuorumController, BrokerRegistrationRequest) {
    let config = ControllerConfig {
        node_id: NodeId(0),
        cluster_id: StrBytes::new(),
        static_config: Arc::new(StaticConfig::parse([]).unwrap()),
        features: BootstrapFeatures::new([]).unwrap(),
    };
    let (mut controller, _) = QuorumController::activate(config, Time::ZERO, MetadataImage::default());
    let request = BrokerRegistrationRequest::default()
        .with_broker_id(1.into())
        .with_log_dirs(vec![Uuid::from_u128(100)]);
    let records = controller.register_broker(Time::ZERO, &request, Offset::ZERO).records;
    controller.replay(Time::ZERO, Offset::ZERO, &records);
    (controller, request)
}

#[test]
fn a_broker_that_has_caught_up_must_be_unfenced_and_then_owns_its_id() {
    let (mut controller, registration) = controller();
    let heartbeat = BrokerHeartbeatRequest::default().with_broker_id(1.into()).with_broker_epoch(0);
    let mut model = model_of(&controller, Offset(1), Time::ZERO);
    let due = model.heartbeat(&heartbeat);
    assert!(judge_decision(&model, &controller, None).is_some());

    let result = controller.broker_heartbeat(Time::ZERO, &heartbeat);
    controller.replay(Time::ZERO, Offset(1), &result.records);
    assert_eq!(judge_decision(&model, &controller, Some(Offset(2))), None);
    assert!(judge_decision(&model, &controller, Some(Offset(3))).is_some(), "a record too many");
    assert_eq!(answer::read(&result.response.into()), due);

    let rival = registration.with_incarnation_id(Uuid::from_u128(7));
    let register = |now| model_of(&controller, Offset(2), now).register(&rival);
    assert_eq!(register(Time::ZERO), Err(ErrorCode::DuplicateBrokerRegistration));
    assert_eq!(register(Time::ZERO + model.session_timeout), Ok(Answer::Registered { broker_epoch: 2 }));
}

#[test]
fn an_eligible_replica_leads_before_any_other() {
    let old = PartitionRegistration {
        replicas: nodes(&[1, 2, 3]),
        elr: nodes(&[3]),
        leader: NodeId::NONE,
        ..PartitionRegistration::default()
    };
    let elect = |election, available: &[i32]| {
        let rules = Rules {
            election,
            available: nodes(available),
            min_isr: Some(2),
            crashed: None,
            assumed_replicas: None,
            keeps_eligible: false,
        };
        rules.change(&old, old.clone()).map(|new| (new.isr, new.leader_epoch.0, new.leader_recovery_state))
    };

    assert_eq!(elect(Election::Unclean, &[2, 3]), Some((nodes(&[3]), 1, LeaderRecoveryState::Recovered)));
    assert_eq!(elect(Election::Unclean, &[2]), Some((nodes(&[2]), 1, LeaderRecoveryState::Recovering)));
    assert_eq!(elect(Election::Clean, &[2]), None);
}
