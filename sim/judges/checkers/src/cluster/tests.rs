//! Tests that each replica property accepts a healthy cluster and rejects a broken one.

use trial_node::view::{BatchView, MetadataView};
use trial_node::{
    KafkaFault, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Property, Time, TopicPartition,
    TraceEvent,
};

use crate::CauseKind;
use crate::testing::{FakeBroker, FakeReplica, TP, batch, evidence, only};

const ISR: [NodeId; 2] = [NodeId(1), NodeId(2)];

/// Sets up three committed records on leader 1 and follower 2.
fn replicated(checkers: &mut crate::Checkers) -> (FakeBroker, FakeBroker) {
    let mut one = FakeBroker::new(1);
    let mut two = FakeBroker::new(2);
    let log = vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)];
    one.step(checkers, |r| (r.leader, r.isr, r.batches) = (true, ISR.to_vec(), log.clone()));
    two.step(checkers, |r| r.batches = log);
    one.step(checkers, |r| r.high_watermark = 3);
    two.step(checkers, |r| r.high_watermark = 3);
    (one, two)
}

#[test]
fn detects_a_leader_without_a_committed_record() {
    let mut checkers = only(Property::LeaderCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.leader = false);
    two.step(&mut checkers, |r| (r.leader, r.epoch) = (true, 1));
    assert!(checkers.violations().is_empty());
    one.step(&mut checkers, |r| {
        r.batches.truncate(2);
        (r.truncations, r.leader, r.epoch) = (1, true, 2);
    });
    assert_eq!(
        evidence(&checkers),
        ["broker 1 leads orders-0 in epoch 2 with log end offset 2; records are committed up to offset 3"]
    );
}

#[test]
fn a_commit_just_before_a_directory_failure_counts() {
    let mut checkers = only(Property::LeaderCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    let more = [batch(3, 0, 13), batch(4, 0, 14)];
    two.step(&mut checkers, |r| r.batches.push(more[0]));
    one.lose(&mut checkers, |r| {
        r.batches.extend(more);
        r.high_watermark = 5;
    });
    two.step(&mut checkers, |r| (r.leader, r.epoch) = (true, 1));
    assert_eq!(
        evidence(&checkers),
        ["broker 2 leads orders-0 in epoch 1 with log end offset 4; records are committed up to offset 5"]
    );
    // The replica then goes offline and is reread in full when it returns.
    let log = [batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)].into_iter().chain(more);
    one.step(&mut checkers, |r| {
        r.batches = log.collect();
        (r.leader, r.epoch) = (true, 2);
    });
    assert_eq!(checkers.violations().len(), 1);
}

#[test]
fn detects_a_difference_below_the_high_watermark() {
    let mut checkers = only(Property::LogMatching);
    let (_, mut two) = replicated(&mut checkers);
    assert!(checkers.violations().is_empty());
    two.step(&mut checkers, |r| {
        r.batches[1] = batch(1, 0, 99);
        r.truncations = 1;
    });
    assert_eq!(evidence(&checkers), ["broker 2's replica of orders-0 differs below its high watermark 3"]);
}

/// Opens stored replicas in turn, each with its first offset and its batches' checksums. The last one leads.
fn passes_when_reopened(property: Property, logs: &[(i64, &[u32])]) -> bool {
    let mut checkers = only(property);
    checkers.begins_with_data();
    for (id, (start, crcs)) in (1..).zip(logs) {
        FakeBroker::new(id).step(&mut checkers, |r| {
            r.batches = (*start..).zip(*crcs).map(|(offset, crc)| batch(offset, 0, *crc)).collect();
            r.log_start_offset = *start;
            r.high_watermark = start + crcs.len() as i64;
            r.leader = id as usize == logs.len();
        });
    }
    checkers.violations().is_empty()
}

#[test]
fn reopened_replicas_may_start_at_different_offsets_but_must_agree() {
    for property in [Property::LogMatching, Property::LeaderCompleteness] {
        assert!(passes_when_reopened(property, &[(2, &[12]), (0, &[10, 11, 12])]));
        assert!(passes_when_reopened(property, &[(3, &[]), (0, &[10, 11, 12])]));
        assert!(passes_when_reopened(property, &[(0, &[10]), (2, &[12]), (0, &[10, 11, 12])]));

        assert!(!passes_when_reopened(property, &[(2, &[12]), (0, &[10, 11, 99])]));
        assert!(!passes_when_reopened(property, &[(0, &[10]), (2, &[12]), (0, &[99, 11, 12])]));
    }
    assert!(!passes_when_reopened(Property::LeaderCompleteness, &[(2, &[12]), (0, &[10])]));
    assert!(passes_when_reopened(Property::LogMatching, &[(2, &[12]), (1, &[11, 12]), (0, &[10, 11, 12])]));
    assert!(!passes_when_reopened(Property::LogMatching, &[(2, &[12]), (1, &[11, 12]), (0, &[10, 99, 12])]));
}

#[test]
fn detects_a_high_watermark_past_the_log_end() {
    let mut checkers = only(Property::LogMatching);
    let (mut one, mut two) = replicated(&mut checkers);
    two.step(&mut checkers, |r| r.high_watermark = 5);
    two.step(&mut checkers, |r| r.epoch = 0);
    let found = ["broker 2's replica of orders-0 has high watermark 5, but its log ends at 3"];
    assert_eq!(evidence(&checkers), found);
    // Batches appended at those offsets later are not a mismatch.
    let more = [batch(3, 0, 13), batch(4, 0, 14)];
    one.step(&mut checkers, |r| r.batches.extend(more));
    one.step(&mut checkers, |r| r.high_watermark = 5);
    two.step(&mut checkers, |r| r.batches.extend(more));
    assert_eq!(evidence(&checkers), found);
    // They also count as committed.
    one.step(&mut checkers, |r| (r.batches[4], r.truncations) = (batch(4, 0, 99), 1));
    assert_eq!(
        evidence(&checkers)[1..],
        ["broker 1's replica of orders-0 differs below its high watermark 5"]
    );
}

#[test]
fn detects_an_isr_member_missing_committed_records() {
    let mut checkers = only(Property::IsrCompleteness);
    let (mut one, _) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    assert!(checkers.violations().is_empty());
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert_eq!(
        evidence(&checkers),
        ["broker 1 leads orders-0 in epoch 0 and moved its high watermark from 3 to 4"]
    );

    let mut checkers = only(Property::IsrCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    checkers.broker_down(NodeId(2), true);
    two.step(&mut checkers, |r| {
        r.batches.truncate(1);
        r.high_watermark = 0;
    });
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert!(checkers.violations().is_empty(), "it had told the leader that it has offset 3");
    one.step(&mut checkers, |r| r.batches.push(batch(4, 0, 14)));
    one.step(&mut checkers, |r| r.high_watermark = 5);
    assert_eq!(
        evidence(&checkers),
        ["broker 1 leads orders-0 in epoch 0 and moved its high watermark from 4 to 5"],
        "the replica never had offset 4"
    );

    let mut checkers = only(Property::IsrCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.step(&mut checkers, |r| r.overstated_by = 1);
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert_eq!(checkers.violations().len(), 1, "only the log files count");

    let mut checkers = only(Property::IsrCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.remove(&mut checkers);
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert!(checkers.violations().is_empty(), "it had offset 3 until the topic was deleted");
}

#[test]
fn logs_are_compared_until_one_of_them_may_have_been_compacted() {
    for may_be in [false, true] {
        let mut checkers = only(Property::LogMatching);
        let (mut one, mut two) = replicated(&mut checkers);
        one.step(&mut checkers, |r| r.compacted = may_be);
        // Other replicas may have fetched the compacted log before it was truncated.
        one.step(&mut checkers, |r| r.compacted = false);
        one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
        one.step(&mut checkers, |r| r.high_watermark = 4);
        two.step(&mut checkers, |r| r.batches.push(batch(3, 0, 99)));
        two.step(&mut checkers, |r| r.high_watermark = 4);
        assert_eq!(checkers.violations().is_empty(), may_be);
    }
}

#[test]
fn unconfirmed_isr_members_count() {
    let mut checkers = only(Property::IsrCompleteness);
    let (mut one, _) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.isr = vec![NodeId(1)]);
    // The controller has added broker 2 to the ISR. The controller's own broker learns of it first.
    let mut three = FakeBroker::new(3);
    three.replicas.insert(TP, FakeReplica { leader: true, isr: ISR.to_vec(), ..FakeReplica::default() });
    three.quorum_step(&mut checkers, |n| n.metadata = MetadataView { offset: Offset(9), digest: 1 });
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert_eq!(
        checkers.violations()[0].evidence[1],
        "broker 2 is in the ISR (confirmed [1], decided [1, 2]) and its log ends at 3"
    );
}

#[test]
fn detects_an_elr_member_missing_committed_records() {
    let mut checkers = only(Property::ElrCompleteness);
    let (mut one, _) = replicated(&mut checkers);
    let mut three = FakeBroker::new(3);
    let elr = vec![NodeId(2)];
    three.replicas.insert(TP, FakeReplica { leader: true, elr, ..FakeReplica::default() });
    three.quorum_step(&mut checkers, |n| n.metadata = MetadataView { offset: Offset(9), digest: 1 });
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    assert!(checkers.violations().is_empty());
    one.step(&mut checkers, |r| r.high_watermark = 4);
    assert_eq!(checkers.violations()[0].evidence[1], "broker 2 is eligible to lead and its log ends at 3");
}

#[test]
fn detects_a_leader_losing_committed_offsets() {
    let mut checkers = only(Property::CommittedRegression);
    let (mut one, _) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.high_watermark = 2);
    one.step(&mut checkers, |r| {
        r.batches.truncate(2);
        r.truncations = 1;
    });
    assert_eq!(
        evidence(&checkers),
        [
            "broker 1 leads orders-0 in epoch 0 and its high watermark went from 3 back to 2",
            "broker 1 leads orders-0 in epoch 0 with log end offset 2, below the true high watermark 3",
        ]
    );
}

#[test]
fn detects_two_batches_of_one_epoch_at_one_offset() {
    let mut checkers = only(Property::BatchIdentity);
    let (mut one, mut two) = replicated(&mut checkers);
    one.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.step(&mut checkers, |r| r.batches.push(batch(3, 1, 14)));
    assert!(checkers.violations().is_empty(), "another epoch may write the offset again");
    two.step(&mut checkers, |r| {
        r.batches[3] = batch(3, 0, 15);
        r.truncations = 1;
    });
    assert_eq!(checkers.violations().len(), 1);
}

#[test]
fn detects_gaps_and_repetitions_in_a_producers_sequence() {
    let of = |offset, epoch, sequence| BatchView {
        producer_id: ProducerId(5),
        producer_epoch: ProducerEpoch(epoch),
        base_sequence: sequence,
        last_sequence: sequence,
        ..batch(offset, 0, sequence as u32)
    };
    for (next, ok) in [(of(1, 0, 8), true), (of(1, 0, 9), false), (of(1, 0, 7), false), (of(1, 1, 0), true)] {
        let mut checkers = only(Property::ProducerSequence);
        let mut one = FakeBroker::new(1);
        one.step(&mut checkers, |r| r.batches = vec![of(0, 0, 7)]);
        one.step(&mut checkers, |r| r.batches.push(next));
        assert_eq!(checkers.violations().is_empty(), ok, "{next:?}");
    }
    let mut checkers = only(Property::ProducerSequence);
    let mut one = FakeBroker::new(1);
    one.step(&mut checkers, |r| r.batches = vec![of(0, 0, 7), of(1, 0, 8)]);
    one.step(&mut checkers, |r| {
        r.batches[1] = BatchView { crc: 77, ..of(1, 0, 8) };
        r.truncations = 1;
    });
    assert!(checkers.violations().is_empty(), "truncated sequences may be rewritten");

    let mut checkers = only(Property::ProducerSequence);
    let mut one = FakeBroker::new(1);
    let marker = BatchView { control: true, ..of(1, 0, -1) };
    one.step(&mut checkers, |r| r.batches = vec![of(0, 0, 7), marker, of(2, 0, 8)]);
    one.step(&mut checkers, |r| {
        r.batches[2] = BatchView { crc: 77, ..of(2, 0, 8) };
        r.truncations = 1;
    });
    assert!(checkers.violations().is_empty(), "a transaction's marker takes no sequence number");

    one.step(&mut checkers, |r| {
        (r.batches, r.high_watermark) = ([&r.batches[..], &[batch(3, 0, 1)]].concat(), 4)
    });
    one.step(&mut checkers, |r| r.log_start_offset = 3);
    one.step(&mut checkers, |r| r.batches.push(of(4, 0, 20)));
    assert!(checkers.violations().is_empty(), "a producer whose records expired may be forgotten");
}

#[test]
fn detects_two_leaders_in_one_epoch() {
    let mut checkers = only(Property::OneLeader);
    let (_, mut two) = replicated(&mut checkers);
    assert!(checkers.violations().is_empty());
    two.step(&mut checkers, |r| r.leader = true);
    assert_eq!(evidence(&checkers), ["brokers 1 and 2 both lead orders-0 in epoch 0"]);
}

#[test]
fn a_superseded_leader_needs_only_what_was_committed_before_it() {
    for (kept, violations) in [(3, 0), (2, 1)] {
        let mut checkers = only(Property::LeaderCompleteness);
        let (mut one, mut two) = replicated(&mut checkers);
        one.step(&mut checkers, |r| {
            r.batches.push(batch(3, 2, 13));
            (r.epoch, r.high_watermark) = (2, 4);
        });
        two.step(&mut checkers, |r| {
            r.batches.truncate(kept);
            (r.truncations, r.leader, r.epoch) = (1, true, 1);
        });
        assert_eq!(checkers.violations().len(), violations);
    }
}

/// KAFKA-7128: a new leader's high watermark lags, and a follower that has only reached it joins the ISR.
#[test]
fn detects_a_replica_that_joins_the_isr_too_early() {
    let judged = |records| {
        let mut checkers = only(Property::IsrAdmission);
        let (_, mut two) = replicated(&mut checkers);
        FakeBroker::new(3).step(&mut checkers, |r| r.batches = two.replicas[&TP].batches[..records].to_vec());
        for (version, isr) in [(1, vec![NodeId(2)]), (2, vec![NodeId(2), NodeId(3)])] {
            two.step(&mut checkers, |r| (r.leader, r.epoch, r.high_watermark, r.isr) = (true, 1, 2, isr));
            two.quorum_step(&mut checkers, |n| {
                n.metadata = MetadataView { offset: Offset(version), digest: version as u128 }
            });
        }
        evidence(&checkers).join("; ")
    };
    assert_eq!(judged(3), "");
    assert_eq!(
        judged(2),
        "broker 3 joined the ISR of orders-0 in epoch 1; its log ends at 2, and records are committed up to offset 3"
    );
}

/// Lets broker 2 lead without the last committed record, after `before`, and returns the violation's cause.
fn cause_of_loss(
    isr: &[NodeId],
    before: impl FnOnce(&mut crate::Checkers, &mut FakeBroker),
) -> Option<CauseKind> {
    let mut checkers = only(Property::LeaderCompleteness);
    let (_, mut two) = replicated(&mut checkers);
    before(&mut checkers, &mut two);
    two.step(&mut checkers, |r| {
        r.batches.truncate(2);
        (r.leader, r.epoch, r.high_watermark, r.isr) = (true, 1, 2, isr.to_vec());
    });
    checkers.violations()[0].cause
}

#[test]
fn a_power_failure_explains_only_unflushed_records_of_the_last_in_sync_replica() {
    let cause = |isr, flushed, lost_power| {
        cause_of_loss(isr, |checkers, two| {
            two.step(checkers, |r| r.recovery_point = flushed);
            checkers.broker_down(NodeId(2), lost_power);
        })
    };
    assert_eq!(cause(&ISR[1..], 2, true), Some(CauseKind::PowerLoss));
    assert_eq!(cause(&ISR[1..], 3, true), None, "the record was flushed");
    assert_eq!(cause(&ISR[1..], 2, false), None, "a kill keeps the page cache");
    assert_eq!(cause(&ISR, 2, true), None, "broker 1 should have led");
}

#[test]
fn a_power_failure_explains_what_a_deposed_leader_commits_afterwards() {
    let cause = |lost_power| {
        let mut checkers = only(Property::LogMatching);
        let (mut one, mut two) = replicated(&mut checkers);
        for broker in [&mut one, &mut two] {
            broker.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
        }

        checkers.broker_down(NodeId(2), lost_power);
        two.step(&mut checkers, |r| {
            r.batches.truncate(3);
            (r.leader, r.epoch, r.high_watermark, r.isr) = (true, 1, 3, vec![NodeId(2)]);
        });
        one.step(&mut checkers, |r| r.high_watermark = 4);
        two.step(&mut checkers, |r| {
            r.batches.push(batch(3, 1, 14));
            r.high_watermark = 4;
        });
        checkers.violations()[0].cause
    };
    assert_eq!((cause(true), cause(false)), (Some(CauseKind::PowerLoss), None));
}

#[test]
fn destroyed_files_explain_only_records_without_another_copy() {
    let cause = |destroyed: &[NodeId]| {
        cause_of_loss(&ISR[1..], |checkers, _| {
            for node in ISR {
                checkers.broker_down(node, true);
            }
            for node in destroyed {
                checkers.log_destroyed(*node, &TopicPartition::new("orders", 0));
            }
        })
    };
    assert_eq!(cause(&ISR), Some(CauseKind::DisksDestroyed));
    assert_eq!(cause(&ISR[1..]), None, "broker 1 has the record, and no flush would have helped broker 2");
    assert_eq!(cause(&ISR[..1]), Some(CauseKind::PowerLoss), "a flush on broker 2 would have saved it");
}

#[test]
fn a_cause_does_not_explain_the_next_loss() {
    let mut checkers = only(Property::LeaderCompleteness);
    let (mut one, mut two) = replicated(&mut checkers);
    let lead = |checkers: &mut crate::Checkers, broker: &mut FakeBroker, epoch: i32, records: usize| {
        broker.now = Time(epoch as u64);
        broker.step(checkers, |r| {
            r.batches.truncate(records);
            (r.leader, r.epoch, r.high_watermark, r.isr) = (true, epoch, records as _, ISR[1..].to_vec());
        });
    };

    checkers.broker_down(NodeId(2), true);
    lead(&mut checkers, &mut two, 1, 2);
    lead(&mut checkers, &mut two, 2, 2);
    lead(&mut checkers, &mut one, 3, 1);

    let causes = Vec::from_iter(checkers.violations().iter().map(|violation| violation.cause));
    assert_eq!(causes, [Some(CauseKind::PowerLoss), Some(CauseKind::PowerLoss), None]);
}

#[test]
fn a_cause_explains_only_violations_of_its_kind_in_its_partition() {
    let tp = |partition| TopicPartition::new("orders", partition);
    let cause = |event: TraceEvent| {
        cause_of_loss(&ISR[1..], |checkers, _| checkers.traced(Time(0), NodeId(1), &event))
    };
    let unclean =
        |tp| TraceEvent::LeaderElected { tp, leader: NodeId(2), leader_epoch: LeaderEpoch(1), unclean: true };
    assert_eq!(cause(unclean(tp(0))), Some(CauseKind::UncleanElection));
    assert_eq!(cause(unclean(tp(1))), None);
    let fault = KafkaFault::EmptyReplicaElected;
    assert_eq!(cause(fault.met(Some(tp(0)), "")), Some(CauseKind::Kafka(fault)));
    assert_eq!(cause(fault.met(Some(tp(1)), "")), None);
    assert_eq!(cause(KafkaFault::RestartDuplicates.met(Some(tp(0)), "")), None);
}

#[test]
fn a_service_reports_a_property_that_the_checkers_do_not_know() {
    const SCHEMA_IDS: Property = Property::Service(&trial_node::ServiceProperty {
        name: "schema-ids",
        harm: "two schemas got one id",
        rank: 0,
        caused_like: Property::Duplicate,
    });
    let causes = |selected| {
        let mut checkers = only(selected);
        let tp = trial_node::TopicPartition::new("_schemas", 0);
        checkers.traced(Time(0), NodeId(1), &KafkaFault::SixthBatch.met(Some(tp.clone()), ""));
        checkers.service_violated(
            Time(1),
            SCHEMA_IDS,
            &[crate::Part::Partition(tp)],
            vec!["id 4 is taken".to_owned()],
        );
        Vec::from_iter(checkers.violations().iter().map(|violation| violation.cause))
    };

    assert_eq!(causes(SCHEMA_IDS), [Some(CauseKind::Kafka(KafkaFault::SixthBatch))]);
    assert_eq!(causes(Property::Duplicate), []);
}

#[test]
fn every_property_of_kafka_has_one_checker() {
    for property in Property::of_kafka() {
        assert_eq!(
            crate::PROPERTIES.iter().filter(|info| info.property == property).count(),
            1,
            "{property}"
        );
    }
}

#[test]
fn a_replica_that_comes_back_empty_has_no_earlier_sequences() {
    let mut checkers = only(Property::ProducerSequence);
    let sequenced = |n: i32| BatchView {
        producer_id: ProducerId(1),
        producer_epoch: ProducerEpoch(0),
        base_sequence: n,
        last_sequence: n,
        ..batch(n.into(), 0, 1)
    };
    let mut one = FakeBroker::new(1);
    one.step(&mut checkers, |r| r.batches = vec![sequenced(0), sequenced(1)]);
    one.remove(&mut checkers);
    one.step(&mut checkers, |_| ());
    one.step(&mut checkers, |r| r.batches = vec![sequenced(0)]);
    assert_eq!(evidence(&checkers), [""; 0]);
}

#[test]
fn a_stranded_broker_explains_neither_a_dead_quorum_nor_anything_after_its_restart() {
    let is_explained = |restarts: bool, pending: Vec<crate::Stall>| {
        let mut checkers = only(Property::Liveness);
        checkers.traced(Time(0), NodeId(3), &KafkaFault::UnregisteredAlive.met(None, ""));
        checkers.broker_down(NodeId(if restarts { 3 } else { 2 }), false);
        checkers.finish(Time(9), &pending);
        checkers.violations()[0].cause.is_some()
    };
    let behind =
        || vec![crate::Pending::new(trial_node::Symptom::ConsumerBehind, "consumer 0 is behind").into()];
    assert!(is_explained(false, behind()));
    assert!(!is_explained(true, behind()));
    assert!(!is_explained(false, crate::pending(&crate::ClusterState::default())));
}

#[test]
fn detects_an_in_sync_follower_that_truncates_committed_records() {
    let mut checkers = only(Property::CommittedKept);
    let (mut one, mut two) = replicated(&mut checkers);
    one.quorum_step(&mut checkers, |n| n.metadata = MetadataView { offset: Offset(1), digest: 1 });
    two.step(&mut checkers, |r| r.batches.push(batch(3, 0, 13)));
    two.step(&mut checkers, |r| r.batches.truncate(3));
    assert!(checkers.violations().is_empty());
    two.step(&mut checkers, |r| r.batches.truncate(2));
    assert_eq!(evidence(&checkers), ["broker 2 cut orders-0 from offset 3 to 2 while it was in the ISR"]);
}

#[test]
fn a_restart_may_only_lose_what_a_power_failure_took() {
    for (lost_power, left, violations) in [(true, 2, 0), (true, 1, 1), (false, 2, 1)] {
        let mut checkers = only(Property::CommittedKept);
        let (_, mut two) = replicated(&mut checkers);
        two.step(&mut checkers, |r| r.recovery_point = 2);
        checkers.broker_down(NodeId(2), lost_power);
        two.step(&mut checkers, |r| r.batches.truncate(left));
        assert_eq!(checkers.violations().len(), violations, "{lost_power} {left}");
    }
}

#[test]
fn detects_a_fenced_broker_in_the_isr() {
    let mut checkers = only(Property::FencedReplica);
    let (mut one, _) = replicated(&mut checkers);
    for (version, fenced) in [(1_u8, 3), (2, 2)] {
        one.fenced = vec![NodeId(fenced)];
        let metadata = MetadataView { offset: Offset(version.into()), digest: version.into() };
        one.quorum_step(&mut checkers, |n| n.metadata = metadata);
    }
    assert_eq!(evidence(&checkers), ["broker 2 is fenced, but in the ISR of orders-0, which broker 1 leads"]);
}

#[test]
fn detects_a_proposal_to_add_a_follower_that_is_behind() {
    use trial_wire::messages::alter_partition_request::{
        AlterPartitionRequest, BrokerState, PartitionData, TopicData,
    };

    let mut checkers = only(Property::IsrAdmission);
    let (mut one, _) = replicated(&mut checkers);
    one.step(&mut checkers, |r| (r.epoch, r.isr) = (1, vec![NodeId(1)]));
    one.quorum_step(&mut checkers, |n| n.metadata = MetadataView { offset: Offset(1), digest: 1 });
    let members = [1, 2, 3].map(|id| BrokerState::default().with_broker_id(id.into()));
    let partition = PartitionData::default().with_leader_epoch(1).with_new_isr_with_epochs(members.into());
    let topic = TopicData::default().with_topic_id(TP.topic_id).with_partitions(vec![partition]);
    checkers.isr_proposed(Time(1), &AlterPartitionRequest::default().with_topics(vec![topic]));
    assert!(matches!(evidence(&checkers)[..], [line] if line.starts_with("broker 3 was proposed")));
}

#[test]
fn detects_a_change_of_a_batch_that_was_swapped_out() {
    for property in [Property::LogMatching, Property::BatchIdentity, Property::LeaderCompleteness] {
        let mut checkers = only(property);
        let mut broker = FakeBroker::new(1);
        let swap = broker.swap();
        broker.step(&mut checkers, |r| {
            r.batches = (0..3_000).map(|offset| batch(offset, 0, 1)).collect();
            (r.leader, r.high_watermark) = (true, 3_000);
        });
        assert!(swap.metadata().unwrap().len() > 100_000);

        broker.step(&mut checkers, |r| (r.truncations, r.epoch) = (1, 1));
        assert_eq!(evidence(&checkers), [""; 0]);
        broker.step(&mut checkers, |r| (r.batches[7].crc, r.truncations, r.epoch) = (2, 2, 2));
        assert_eq!(evidence(&checkers).len(), 1, "{property:?}");
        assert!(
            checkers.violations()[0].evidence.concat().contains("offset 7 of leader epoch 0 (crc 0x00000001")
        );
    }
}
