//! Tests that each broker-side transaction property accepts a healthy cluster and rejects a broken one.

use trial_coordinator::transaction::record::{TransactionLogValue, encode};
use trial_coordinator::transaction::{TransactionConfig, TransactionCoordinator};
use trial_coordinator::{Coordinator, LogRecord};
use trial_node::view::{AbortedTransactionView, BatchView, OpenTransactionView, TransactionState};
use trial_node::{
    ConnId, Effect, LeaderEpoch, Message, Offset, PolledRecord, ProducerEpoch, ProducerId, Property, Request,
    Response, Time, TopicIdPartition, TopicPartition,
};
use trial_sorted::SortedSet;
use trial_wire::messages::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, TransactionalId};
use trial_wire::{TopicName, Uuid};

use crate::testing::{FakeBroker, FakeReplica, NoDisk, batch, evidence, only};
use crate::{Checkers, Occasion};

const PRODUCER: ProducerId = ProducerId(7);

fn in_transaction(offset: i64, control: bool) -> BatchView {
    BatchView {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(0),
        transactional: true,
        control,
        ..batch(offset, 0, 1)
    }
}

fn open(first: i64) -> OpenTransactionView {
    let producer_id = PRODUCER;
    let producer_epoch = ProducerEpoch(0);
    OpenTransactionView { producer_id, producer_epoch, first_offset: Offset(first) }
}

fn nothing() -> Vec<&'static str> {
    Vec::new()
}

/// Sets up a plain record, a transactional record and an abort marker, all committed.
fn aborted(r: &mut FakeReplica) {
    r.leader = true;
    r.batches = vec![batch(0, 0, 1), in_transaction(1, false), in_transaction(2, true)];
    r.high_watermark = 3;
    r.aborted = vec![AbortedTransactionView {
        producer_id: PRODUCER,
        first_offset: Offset(1),
        last_offset: Offset(2),
    }];
}

#[test]
fn detects_a_wrong_stable_offset_or_index() {
    let check = |change: &dyn Fn(&mut FakeReplica)| {
        let mut checkers = only(Property::LastStableOffset);
        FakeBroker::new(1).step(&mut checkers, change);
        evidence(&checkers).join(" and ")
    };
    assert_eq!(check(&aborted), "");
    // The marker is there but not committed.
    let unreplicated = |r: &mut FakeReplica| {
        aborted(r);
        (r.high_watermark, r.last_stable_offset) = (2, Some(1));
    };
    assert_eq!(check(&unreplicated), "");
    let too_high = |r: &mut FakeReplica| {
        aborted(r);
        r.high_watermark = 2;
    };
    assert_eq!(check(&too_high), "broker 1 reports last stable offset 2 for orders-0, but its log implies 1");
    let unindexed = |r: &mut FakeReplica| {
        aborted(r);
        r.aborted.clear();
    };
    let what = "broker 1 reports 0 aborted transactions in orders-0 from offset 0, but its log has 1";
    assert_eq!(check(&unindexed), what);
    let committed = |r: &mut FakeReplica| {
        aborted(r);
        r.commits = vec![2];
        r.aborted.clear();
    };
    assert_eq!(check(&committed), "");
    let forgotten = |r: &mut FakeReplica| {
        aborted(r);
        r.batches.pop();
        r.aborted.clear();
        (r.high_watermark, r.last_stable_offset) = (2, Some(1));
    };
    assert_eq!(
        check(&forgotten),
        "broker 1 reports open transactions [] in orders-0, but its log has [7 from 1]"
    );
    let known = |r: &mut FakeReplica| {
        forgotten(r);
        r.open = vec![open(1)];
    };
    assert_eq!(check(&known), "");
}

#[test]
fn an_aborted_transaction_stays_indexed_until_its_last_record_is_deleted() {
    let unindexed_from = |start| {
        let mut checkers = only(Property::LastStableOffset);
        let mut broker = FakeBroker::new(1);
        broker.step(&mut checkers, |r| {
            r.batches = vec![in_transaction(0, false), in_transaction(1, false)];
            (r.high_watermark, r.last_stable_offset, r.open) = (2, Some(0), vec![open(0)]);
        });
        broker.step(&mut checkers, |r| (r.log_start_offset, r.last_stable_offset) = (start, Some(start)));
        broker.step(&mut checkers, |r| {
            r.batches.push(in_transaction(2, true));
            (r.high_watermark, r.last_stable_offset, r.open) = (3, None, Vec::new());
        });
        let found = checkers.violations().iter().filter(|v| v.property == Property::LastStableOffset);
        found.map(|v| v.evidence[1..].join("; ")).collect::<Vec<_>>()
    };
    assert_eq!(
        unindexed_from(1),
        ["only in the index: none; only in the log: producer 7 from offset 1 to 2"]
    );
    assert_eq!(unindexed_from(2), nothing());
}

#[test]
fn a_compacted_index_is_verified_only_once() {
    let mut checkers = only(Property::LastStableOffset);
    let mut broker = FakeBroker::new(1);
    broker.step(&mut checkers, aborted);
    let transaction = |r: &mut FakeReplica, first: i64, commit: bool| {
        r.batches.extend([in_transaction(first, false), in_transaction(first + 1, true)]);
        r.commits.extend(commit.then_some(first + 1));
        r.high_watermark = first + 2;
    };
    let read = broker.whole_reads.get();
    broker.step(&mut checkers, |r| {
        r.compacted = true;
        r.batches.remove(1);
        r.aborted.clear();
        transaction(r, 3, true);
    });
    assert_eq!(broker.whole_reads.get(), read + 1);
    for first in [5, 7] {
        broker.step(&mut checkers, |r| transaction(r, first, true));
    }
    assert_eq!((broker.whole_reads.get(), evidence(&checkers)), (read + 1, nothing()));
    broker.step(&mut checkers, |r| transaction(r, 9, false));
    let what = "broker 1 reports 0 aborted transactions in orders-0 from offset 9, but its log has 1";
    assert_eq!(evidence(&checkers), [what]);
}

#[test]
fn a_truncated_transaction_is_forgotten() {
    let mut checkers = only(Property::LastStableOffset);
    let mut broker = FakeBroker::new(1);
    broker.step(&mut checkers, aborted);
    broker.step(&mut checkers, |r| {
        r.batches.truncate(2);
        r.truncations += 1;
        r.aborted.clear();
        r.open = vec![open(1)];
        (r.high_watermark, r.last_stable_offset) = (2, Some(1));
    });
    assert_eq!(evidence(&checkers), nothing());
}

fn log_value(state: TransactionState, partitions: SortedSet<TopicPartition>) -> TransactionLogValue {
    TransactionLogValue {
        producer_id: PRODUCER,
        previous_producer_id: ProducerId::NONE,
        next_producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch(0),
        timeout_ms: 60_000,
        state,
        partitions,
        last_update_ms: 5,
        start_ms: 5,
        client_transaction_version: 2,
    }
}

/// Makes the coordinator log a new state for [`PRODUCER`]'s transaction.
fn coordinator(
    checkers: &mut Checkers,
    broker: &mut FakeBroker,
    state: TransactionState,
    partitions: &[&str],
) {
    let partitions = partitions.iter().map(|topic| TopicPartition::new((*topic).to_owned(), 0));
    let value = log_value(state, partitions.collect());
    let record = encode("billing-0", Some(&value), 2);
    broker.step(checkers, |r| {
        r.leader = true;
        let offset = r.batches.len() as i64;
        r.batches.push(batch(offset, 0, 1));
        r.contents.insert(offset, (record.key.clone(), record.value.clone().expect("not a tombstone")));
        r.high_watermark = offset + 1;
    });
}

/// Two brokers: one leads `__transaction_state`, the other `orders`.
fn cluster() -> (FakeBroker, FakeBroker) {
    let topic = TopicName("__transaction_state".into());
    let tp = TopicIdPartition { topic_id: Uuid::from_u128(8), partition: 0 };
    let mut coordinator = FakeBroker::new(1);
    // The coordinator's metadata must list the other broker's partition.
    coordinator.replicas.insert(coordinator.tp, FakeReplica { leader: true, ..FakeReplica::default() });
    (coordinator.topic, coordinator.tp) = (topic, tp);
    (coordinator, FakeBroker::new(2))
}

/// Appends a batch that is committed at once.
fn append(checkers: &mut Checkers, broker: &mut FakeBroker, new: BatchView, commits: bool) {
    broker.step(checkers, |r| {
        r.leader = true;
        r.high_watermark = new.base_offset.0 + 1;
        r.batches.push(new);
        if commits {
            r.commits.push(new.base_offset.0);
        }
    });
}

#[test]
fn detects_an_unregistered_transaction() {
    let (mut one, mut two) = cluster();
    let mut checkers = only(Property::TransactionRegistered);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
    append(&mut checkers, &mut two, in_transaction(0, false), false);
    assert_eq!(evidence(&checkers), nothing());

    let (mut one, mut two) = cluster();
    let mut checkers = only(Property::TransactionRegistered);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["invoices"]);
    append(&mut checkers, &mut two, in_transaction(0, false), false);
    let what = "producer 7 epoch 0 began a transaction in orders-0 at offset 0, but it is not registered with the coordinator";
    assert_eq!(evidence(&checkers), [what]);

    // The registered transaction has a different epoch.
    let (mut one, mut two) = cluster();
    let mut checkers = only(Property::TransactionRegistered);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
    let stranger = BatchView { producer_epoch: ProducerEpoch(1), ..in_transaction(0, false) };
    append(&mut checkers, &mut two, stranger, false);
    let what = "producer 7 epoch 1 began a transaction in orders-0 at offset 0, but it is not registered with the coordinator";
    assert_eq!(evidence(&checkers), [what]);
}

#[test]
fn a_deleted_partition_needs_no_marker() {
    let (mut one, mut two) = cluster();
    let mut checkers = only(Property::TransactionMarker);
    append(&mut checkers, &mut two, in_transaction(0, false), false);
    coordinator(&mut checkers, &mut one, TransactionState::PrepareCommit, &["orders"]);
    one.replicas.remove(&two.tp);
    coordinator(&mut checkers, &mut one, TransactionState::CompleteCommit, &[]);
    assert_eq!(evidence(&checkers), nothing());
}

#[test]
fn detects_a_marker_without_a_decision() {
    let check = |decision: TransactionState, commits: bool, complete: bool| {
        let (mut one, mut two) = cluster();
        let mut checkers = only(Property::TransactionMarker);
        coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
        append(&mut checkers, &mut two, in_transaction(0, false), false);
        coordinator(&mut checkers, &mut one, decision, &["orders"]);
        if !complete {
            append(&mut checkers, &mut two, in_transaction(1, true), commits);
        }
        coordinator(&mut checkers, &mut one, TransactionState::CompleteCommit, &[]);
        evidence(&checkers).join(" and ")
    };
    assert_eq!(check(TransactionState::PrepareCommit, true, false), "");
    assert_eq!(check(TransactionState::PrepareAbort, false, false), "");
    let ends = |kind| {
        format!(
            "orders-0 offset 1: the transaction of producer 7 (epoch 0, first offset 0) ends with an \
             unexpected {kind} marker of epoch 0"
        )
    };
    assert_eq!(check(TransactionState::PrepareAbort, true, false), ends("commit"));
    assert_eq!(check(TransactionState::Ongoing, false, false), ends("abort"));
    let what = "the coordinator of producer 7 marked its transaction complete";
    assert_eq!(check(TransactionState::PrepareCommit, true, true), what);
}

#[test]
fn a_marker_is_compared_with_a_decision_that_was_swapped_out() {
    let (mut one, mut two) = cluster();
    let swap = one.swap();
    let mut checkers = only(Property::TransactionMarker);
    one.step(&mut checkers, |r| {
        for epoch in 0..1_000 {
            let topic = if epoch == 1 { "invoices" } else { "orders" };
            let value = log_value(TransactionState::PrepareCommit, [TopicPartition::new(topic, 0)].into());
            let value = TransactionLogValue { producer_epoch: ProducerEpoch(epoch), ..value };
            let record = encode("billing-0", Some(&value), 2);
            r.batches.push(batch(epoch.into(), 0, 1));
            r.contents.insert(epoch.into(), (record.key, record.value.unwrap()));
        }
        (r.leader, r.high_watermark) = (true, 1_000);
    });
    assert!(swap.metadata().unwrap().len() > 0);

    for (epoch, commits) in [(0, true), (1, true), (2, false)] {
        let offset = 2 * i64::from(epoch);
        append(&mut checkers, &mut two, in_transaction(offset, false), false);
        let marker = BatchView { producer_epoch: ProducerEpoch(epoch), ..in_transaction(offset + 1, true) };
        append(&mut checkers, &mut two, marker, commits);
    }
    assert_eq!(
        Vec::from_iter(checkers.violations().iter().map(|it| it.evidence[1].as_str())),
        [
            "the partition is not registered with the transaction's coordinator",
            "its coordinator has decided to commit"
        ]
    );
}

#[test]
fn only_transactions_from_this_run_are_checked() {
    for name in [Property::TransactionRegistered, Property::TransactionMarker] {
        let mut checkers = only(name);
        checkers.begins_with_data();
        let mut two = FakeBroker::new(2);
        // The old transaction appears in the log before it is committed. A new, unregistered one follows.
        two.step(&mut checkers, |r| {
            aborted(r);
            r.high_watermark = 0;
        });
        two.step(&mut checkers, |r| r.high_watermark = 3);
        assert_eq!(evidence(&checkers), nothing());
        let of_now = |offset, control| {
            let mut batch = in_transaction(offset, control);
            batch.leader_epoch.0 += 1;
            batch
        };
        append(&mut checkers, &mut two, of_now(3, false), false);
        append(&mut checkers, &mut two, of_now(4, true), false);
        assert_eq!(evidence(&checkers).len(), 1, "{name}");
    }
}

#[test]
fn inherited_offsets_are_checked_once_overwritten() {
    let mut checkers = only(Property::TransactionRegistered);
    checkers.begins_with_data();
    let mut two = FakeBroker::new(2);
    two.step(&mut checkers, |r| {
        r.batches = vec![batch(0, 0, 1), batch(1, 0, 1)];
        r.high_watermark = 1;
    });
    two.step(&mut checkers, |r| {
        r.batches[1] = BatchView { leader_epoch: LeaderEpoch(1), crc: 2, ..in_transaction(1, false) };
        r.truncations += 1;
        r.high_watermark = 2;
    });
    let what = "producer 7 epoch 0 began a transaction in orders-0 at offset 1, but it is not registered with the coordinator";
    assert_eq!(evidence(&checkers), [what]);
}

#[test]
fn inherited_decisions_apply_before_they_are_recommitted() {
    let check = |commits: bool| {
        let (mut one, mut two) = cluster();
        // Data from the previous session, which this run's checkers never saw.
        let mut unseen = only(Property::TransactionMarker);
        coordinator(&mut unseen, &mut one, TransactionState::Ongoing, &["orders"]);
        coordinator(&mut unseen, &mut one, TransactionState::PrepareCommit, &["orders"]);
        append(&mut unseen, &mut two, in_transaction(0, false), false);

        let mut checkers = only(Property::TransactionMarker);
        checkers.begins_with_data();
        one.step(&mut checkers, |r| r.high_watermark = 0);
        one.step(&mut checkers, |r| r.high_watermark = 1);
        two.step(&mut checkers, |_| ());
        append(&mut checkers, &mut two, in_transaction(1, true), commits);
        coordinator(&mut checkers, &mut one, TransactionState::CompleteCommit, &[]);
        evidence(&checkers).len()
    };
    assert_eq!((check(true), check(false)), (0, 1));
}

#[test]
fn a_marker_that_an_administrator_asked_for_needs_no_decision() {
    let (mut one, mut two) = cluster();
    let mut checkers = only(Property::TransactionMarker);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
    append(&mut checkers, &mut two, in_transaction(0, false), false);
    let orders = TopicPartition::new("orders", 0);
    checkers.marker_requested((PRODUCER, ProducerEpoch(0)), false, orders);
    append(&mut checkers, &mut two, in_transaction(1, true), false);
    assert_eq!(evidence(&checkers), nothing());
}

#[test]
fn detects_a_coordinator_that_lost_state() {
    let mut one = cluster().0;
    one.transactions = Some(TransactionCoordinator::new(TransactionConfig::default()));
    let mut checkers = only(Property::CoordinatorReplay);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
    let what = "the Transaction coordinator of partition 0 on broker 1 does not match its log up to offset 1";
    assert_eq!(evidence(&checkers), [what]);

    let mut one = cluster().0;
    let value = log_value(TransactionState::Ongoing, SortedSet::from([TopicPartition::new("orders", 0)]));
    let record = encode("billing-0", Some(&value), 2);
    let mut knows = TransactionCoordinator::new(TransactionConfig::default());
    let key = &record.key[..];
    let value = record.value.as_deref();
    knows.replay(LogRecord { offset: Offset(0), transaction: None, key, value }).unwrap();
    one.transactions = Some(knows);
    let mut checkers = only(Property::CoordinatorReplay);
    coordinator(&mut checkers, &mut one, TransactionState::Ongoing, &["orders"]);
    assert_eq!(evidence(&checkers), nothing());
}

#[test]
fn detects_a_read_above_the_high_watermark() {
    let read = |offset| trial_node::ClientEvent::Polled {
        consumer: 3,
        tp: TopicPartition::new("orders", 0),
        records: vec![PolledRecord { offset: Offset(offset), id: None }],
    };
    let mut checkers = only(Property::AboveHighWatermark);
    FakeBroker::new(1).step(&mut checkers, aborted);
    checkers.client_event(Time(2), &read(2));
    assert_eq!(evidence(&checkers), nothing());
    checkers.client_event(Time(2), &read(3));
    assert_eq!(
        evidence(&checkers),
        ["consumer 3 read orders-0 offset 3; the highest high watermark so far is 3"]
    );

    let mut checkers = only(Property::AboveHighWatermark);
    let mut one = FakeBroker::new(1);
    one.step(&mut checkers, |r| {
        aborted(r);
        r.high_watermark = 1;
    });
    one.lose(&mut checkers, |r| r.high_watermark = 3);
    checkers.client_event(Time(2), &read(2));
    assert_eq!(evidence(&checkers), nothing(), "it was committed, and served, before the directory failed");
}

#[test]
fn a_stale_request_is_not_held_against_the_next_coordinator() {
    for (is_loaded_again, violations) in [(false, 1), (true, 0)] {
        let bumped = TransactionLogValue {
            producer_epoch: ProducerEpoch(1),
            ..log_value(TransactionState::Empty, SortedSet::new())
        };
        let record = encode("billing-0", Some(&bumped), 2);
        let mut knows = TransactionCoordinator::new(TransactionConfig::default());
        let value = record.value.as_deref();
        knows.replay(LogRecord { offset: Offset(0), transaction: None, key: &record.key, value }).unwrap();

        let mut checkers = only(Property::StaleEpoch);
        let mut broker = FakeBroker::new(1);
        broker.transactions = Some(knows);
        broker.step(&mut checkers, |_| ());

        let asked = AddOffsetsToTxnRequest::default()
            .with_transactional_id(TransactionalId("billing-0".into()))
            .with_producer_id(PRODUCER.0.into());
        let body = Box::new(asked.into());
        let request = Request { correlation_id: 1, api_version: 0, client_id: "c".into(), body };
        checkers.request_arrived(&broker, ConnId(1), &request);
        broker.transactions.take_if(|_| is_loaded_again);
        broker.step(&mut checkers, |_| ());

        let body = Box::new(AddOffsetsToTxnResponse::default().into());
        let message = Message::Response(Response { correlation_id: 1, api_version: 0, body });
        let sent = [Effect::Send { conn: ConnId(1), message }];
        checkers.broker_acted(Time(1), (&broker, &mut NoDisk), Occasion::Other, &sent);
        assert_eq!(checkers.violations().len(), violations);
    }
}
