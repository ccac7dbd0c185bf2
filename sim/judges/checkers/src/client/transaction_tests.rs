//! Tests that each transaction and group property accepts a valid history and rejects a broken one.

use trial_node::view::CoordinatorEntry;
use trial_node::{
    ClientEvent, Content, GroupEvent, Offset, PolledRecord, Promise, Property, RecordId, Time,
    TopicPartition, TransactionEvent, TransactionId, TransactionOutcome,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;

use crate::testing::{evidence, only};
use crate::{Checkers, DeclaredLoad, DeclaredPipeline};

const AUDITOR: u32 = 90;

fn tp(partition: i32) -> TopicPartition {
    TopicPartition::new("lists", partition)
}

fn sent(producer: u32, sequence: u64, content: Content) -> ClientEvent {
    ClientEvent::SendInvoked {
        id: RecordId { producer, sequence },
        topic: TopicName("lists".into()),
        intended: Time(0),
        bytes: 10,
        idempotent: true,
        acks: -1,
        content,
    }
}

fn acked(producer: u32, sequence: u64, partition: i32, offset: i64) -> ClientEvent {
    ClientEvent::SendAcked {
        producer,
        sequences: vec![sequence],
        tp: tp(partition),
        base_offset: Offset(offset),
    }
}

fn polled(consumer: u32, partition: i32, offset: i64, producer: u32, sequence: u64) -> ClientEvent {
    let id = Some(RecordId { producer, sequence });
    ClientEvent::Polled {
        consumer,
        tp: tp(partition),
        records: vec![PolledRecord { offset: Offset(offset), id }],
    }
}

fn begun(producer: u32, number: u64, consumer: Option<u32>) -> ClientEvent {
    ClientEvent::Transaction(TransactionEvent::Begun { id: TransactionId { producer, number }, consumer })
}

fn ending(producer: u32, number: u64, commit: bool) -> ClientEvent {
    ClientEvent::Transaction(TransactionEvent::Ending { id: TransactionId { producer, number }, commit })
}

fn ended(producer: u32, number: u64, outcome: TransactionOutcome) -> ClientEvent {
    ClientEvent::Transaction(TransactionEvent::Ended { id: TransactionId { producer, number }, outcome })
}

/// A transaction of producer 0 that has written to two partitions and is about to end.
fn transaction(commit: bool) -> Vec<ClientEvent> {
    vec![
        begun(0, 0, None),
        sent(0, 0, Content::Transfer { account: 1, amount: 5 }),
        sent(0, 1, Content::Transfer { account: 2, amount: -5 }),
        acked(0, 0, 0, 0),
        acked(0, 1, 1, 0),
        ending(0, 0, commit),
    ]
}

const UNKNOWN: TransactionOutcome = TransactionOutcome::Unknown { error: "REQUEST_TIMED_OUT" };

/// Checks a history, followed by an audit, against one property.
fn check(
    property: Property,
    load: DeclaredLoad,
    history: &[ClientEvent],
    audit: &[ClientEvent],
    committed: i64,
) -> Checkers {
    let mut checkers = only(property);
    checkers.describe(load);
    for event in history {
        checkers.client_event(Time(1), event);
    }
    checkers.audit(AUDITOR);
    for event in audit {
        checkers.client_event(Time(2), event);
    }
    for partition in [0, 1] {
        checkers.audited(tp(partition));
    }
    checkers.audited(TopicPartition::new("orders", 0));
    let group = ("billing".to_owned(), TopicPartition::new("orders", 0));
    checkers.committed_offsets(SortedMap::from([(group, Offset(committed))]));
    checkers.finish(Time(3), &[]);
    checkers
}

fn holds(property: Property, history: &[ClientEvent], audit: &[ClientEvent]) {
    assert_eq!(evidence(&check(property, DeclaredLoad::default(), history, audit, 0)), Vec::<&str>::new());
}

fn fires(property: Property, history: &[ClientEvent], audit: &[ClientEvent], what: &str) {
    assert_eq!(evidence(&check(property, DeclaredLoad::default(), history, audit, 0)), [what]);
}

fn with(history: Vec<ClientEvent>, more: &[ClientEvent]) -> Vec<ClientEvent> {
    [history, more.to_vec()].concat()
}

#[test]
fn detects_an_aborted_read() {
    let seen = polled(3, 0, 0, 0, 0);
    let committed = ended(0, 0, TransactionOutcome::Committed);
    let aborted = ended(0, 0, TransactionOutcome::Aborted);
    holds(Property::AbortedRead, &with(transaction(true), &[seen.clone(), committed]), &[]);
    holds(Property::AbortedRead, &with(transaction(true), &[seen.clone(), ended(0, 0, UNKNOWN)]), &[]);
    let broken = with(transaction(false), &[aborted, seen]);
    let what = "consumer 3 read lists-0 offset 0: record 0 of producer 0, whose transaction 0 was aborted";
    fires(Property::AbortedRead, &broken, &[], what);
    let load = DeclaredLoad { read_uncommitted: SortedSet::from([3]), ..DeclaredLoad::default() };
    assert_eq!(evidence(&check(Property::AbortedRead, load, &broken, &[], 0)), Vec::<&str>::new());
    // Crashing before the commit request also aborts the transaction.
    let died = ClientEvent::ClientStarted { consumers: false, first: 0, count: 1 };
    let broken = with(transaction(false), &[died, polled(3, 0, 0, 0, 0)]);
    fires(Property::AbortedRead, &broken, &[], what);
}

#[test]
fn detects_a_read_before_the_commit() {
    let seen = polled(3, 1, 0, 0, 1);
    holds(Property::ReadBeforeCommit, &with(transaction(true), std::slice::from_ref(&seen)), &[]);
    let what = "consumer 3 read lists-1 offset 0: record 1 of producer 0, whose transaction 0 is open";
    fires(Property::ReadBeforeCommit, &with(transaction(false), &[seen]), &[], what);
}

#[test]
fn detects_a_torn_transaction() {
    let both = [polled(AUDITOR, 0, 0, 0, 0), polled(AUDITOR, 1, 0, 0, 1)];
    let unknown = with(transaction(true), &[ended(0, 0, UNKNOWN)]);
    holds(Property::TornTransaction, &unknown, &both);
    holds(Property::TornTransaction, &unknown, &[]);
    let what = "transaction 0 of producer 0: 1 of its records can be read, 1 cannot";
    fires(Property::TornTransaction, &unknown, &both[..1], what);
}

#[test]
fn uncommitted_records_may_be_missing_or_skipped() {
    let aborted = with(
        transaction(false),
        &[ended(0, 0, TransactionOutcome::Aborted), sent(1, 0, Content::Plain), acked(1, 0, 0, 2)],
    );
    let start =
        ClientEvent::PositionReset { consumer: 3, tp: tp(0), from: Offset::UNKNOWN, to: Offset::ZERO };
    let history = with(vec![start], &with(aborted, &[polled(3, 0, 2, 1, 0)]));
    for property in [Property::LostWrite, Property::UnseenAfterHeal, Property::ConsumerSkip] {
        holds(property, &history, &[polled(AUDITOR, 0, 2, 1, 0)]);
    }
    let committed = with(transaction(true), &[ended(0, 0, TransactionOutcome::Committed)]);
    let what = |n, p| {
        format!("record {n} of producer 0 was acknowledged at lists-{p} offset 0 but is missing from the log")
    };
    assert_eq!(
        evidence(&check(Property::LostWrite, DeclaredLoad::default(), &committed, &[], 0)),
        [what(0, 0), what(1, 1)]
    );
}

#[test]
fn detects_a_cycle_of_reads() {
    // Each transaction reads the other's write.
    let both = |second_reads: bool| {
        let mut history = vec![
            begun(0, 0, Some(3)),
            begun(1, 0, Some(4)),
            sent(0, 0, Content::Append),
            sent(1, 0, Content::Append),
        ];
        history.push(polled(4, 0, 0, 0, 0));
        if second_reads {
            history.push(polled(3, 1, 0, 1, 0));
        }
        for producer in [0, 1] {
            history.extend([ending(producer, 0, true), ended(producer, 0, TransactionOutcome::Committed)]);
        }
        history
    };
    holds(Property::WriteReadCycle, &both(false), &[]);
    fires(Property::WriteReadCycle, &both(true), &[], "a cycle of 2 transactions");
}

#[test]
fn detects_unbalanced_transfers() {
    let committed = with(transaction(true), &[ended(0, 0, TransactionOutcome::Committed)]);
    let both = [polled(AUDITOR, 0, 0, 0, 0), polled(AUDITOR, 1, 0, 0, 1)];
    holds(Property::Conservation, &committed, &both);
    let what = "the 1 debits and credits in lists sum to 5, expected 0";
    fires(Property::Conservation, &committed, &both[..1], what);
    // A duplicated record also changes the balance.
    let twice = [both[0].clone(), both[1].clone(), polled(AUDITOR, 1, 1, 0, 1)];
    let what = "the 3 debits and credits in lists sum to -5, expected 0";
    fires(Property::Conservation, &committed, &twice, what);
    // A topic that was not audited is not judged.
    let mut checkers = only(Property::Conservation);
    committed.iter().for_each(|event| checkers.client_event(Time(1), event));
    checkers.finish(Time(3), &[]);
    let what = "lists could not be read to the end, so its balance cannot be checked";
    assert_eq!(checkers.unjudged(), [what]);
    assert_eq!(checkers.violations(), []);
}

/// Checks a pipeline from `orders` to `lists` that read orders 0 and 1 and wrote order `i` `written[i]`
/// times.
fn pipeline(promise: Promise, written: [u64; 2], committed: i64) -> Vec<String> {
    let source = TopicPartition::new("orders", 0);
    let mut history = vec![];
    let mut audit = vec![];
    let mut output = 0;
    for (offset, times) in written.into_iter().enumerate() {
        let offset = offset as i64;
        history.push(sent(7, offset as u64, Content::Plain));
        let id = Some(RecordId { producer: 7, sequence: offset as u64 });
        audit.push(ClientEvent::Polled {
            consumer: AUDITOR,
            tp: source.clone(),
            records: vec![PolledRecord { offset: Offset(offset), id }],
        });

        for _ in 0..times {
            history.push(sent(8, output, Content::Copy { source: source.clone(), offset: Offset(offset) }));
            audit.push(polled(AUDITOR, 0, output as i64, 8, output));
            output += 1;
        }
    }

    let pipeline = DeclaredPipeline {
        group: "billing".to_owned(),
        from: TopicName("orders".into()),
        to: TopicName("lists".into()),
        promise,
    };
    let load = DeclaredLoad { pipelines: vec![pipeline], ..DeclaredLoad::default() };
    let checkers = check(Property::ExactlyOnce, load, &history, &audit, committed);

    let counts = &checkers.pipelines()[0];
    assert_eq!((counts.inputs, counts.outputs), (2, written.iter().sum()));
    evidence(&checkers).into_iter().map(str::to_owned).collect()
}

#[test]
fn detects_a_pipeline_that_breaks_its_promise() {
    let none = Vec::<String>::new();
    let says = |what: &str| vec![format!("orders-0 offset {what} in lists")];
    assert_eq!(pipeline(Promise::ExactlyOnce, [1, 1], 2), none);
    assert_eq!(pipeline(Promise::ExactlyOnce, [1, 0], 1), none);
    assert_eq!(pipeline(Promise::ExactlyOnce, [1, 0], 2), says("1 has no committed output"));
    assert_eq!(pipeline(Promise::ExactlyOnce, [2, 1], 2), says("0 has 2 committed outputs"));
    assert_eq!(pipeline(Promise::ExactlyOnce, [1, 1], 1), says("1 is uncommitted but already has output"));
    assert_eq!(pipeline(Promise::AtLeastOnce, [2, 1], 1), none);
    assert_eq!(pipeline(Promise::AtLeastOnce, [0, 1], 1), says("0 has no committed output"));
    assert_eq!(pipeline(Promise::AtMostOnce, [0, 1], 2), none);
    assert_eq!(pipeline(Promise::AtMostOnce, [2, 1], 2), says("0 has 2 committed outputs"));
}

#[test]
fn duplicated_records_count_twice() {
    let source = TopicPartition::new("orders", 0);
    let order = |offset| ClientEvent::Polled {
        consumer: AUDITOR,
        tp: source.clone(),
        records: vec![PolledRecord {
            offset: Offset(offset),
            id: Some(RecordId { producer: 7, sequence: 0 }),
        }],
    };
    let copy = |sequence, offset| {
        sent(8, sequence, Content::Copy { source: source.clone(), offset: Offset(offset) })
    };
    let pipeline = DeclaredPipeline {
        group: "billing".to_owned(),
        from: TopicName("orders".into()),
        to: TopicName("lists".into()),
        promise: Promise::ExactlyOnce,
    };
    let check = |audit: &[ClientEvent]| {
        let load = DeclaredLoad { pipelines: vec![pipeline.clone()], ..DeclaredLoad::default() };
        let history = [sent(7, 0, Content::Plain), copy(0, 0), copy(1, 1)];
        let checkers = check(Property::ExactlyOnce, load, &history, audit, 2);
        evidence(&checkers).into_iter().map(str::to_owned).collect::<Vec<_>>()
    };

    // A non-idempotent producer wrote its record twice. Each copy is a separate input.
    let outputs = [polled(AUDITOR, 0, 0, 8, 0), polled(AUDITOR, 0, 1, 8, 1)];
    assert_eq!(check(&with(vec![order(0), order(1)], &outputs)), Vec::<String>::new());

    // One output was appended twice by the broker.
    let twice = with(vec![order(0), order(1)], &with(outputs.to_vec(), &[polled(AUDITOR, 0, 2, 8, 1)]));
    assert_eq!(check(&twice), ["orders-0 offset 1 has 2 committed outputs in lists"]);
    assert_eq!(
        check(&with(vec![order(0)], &outputs)),
        ["orders-0 offset 1 holds no record but has output in lists"]
    );
}

#[test]
fn an_unaudited_pipeline_fails() {
    let pipeline = DeclaredPipeline {
        group: "billing".to_owned(),
        from: TopicName("orders".into()),
        to: TopicName("lists".into()),
        promise: Promise::ExactlyOnce,
    };
    let mut checkers = only(Property::ExactlyOnce);
    checkers.describe(DeclaredLoad { pipelines: vec![pipeline], ..DeclaredLoad::default() });
    checkers.client_event(Time(1), &acked(8, 0, 0, 0));
    checkers.finish(Time(3), &[]);
    let what = "lists could not be read to the end, so the output of group billing cannot be checked";
    assert_eq!(checkers.unjudged(), [what]);
    assert_eq!(checkers.violations(), []);
}

fn assigned(consumer: u32, epoch: i32) -> ClientEvent {
    let group = "billing".into();
    ClientEvent::Group(GroupEvent::Assigned { consumer, group, epoch, partitions: vec![tp(0)] })
}

fn revoked(consumer: u32) -> ClientEvent {
    ClientEvent::Group(GroupEvent::Revoked { consumer, partitions: vec![tp(0)] })
}

#[test]
fn detects_two_owners_in_one_epoch() {
    holds(Property::OneOwner, &[assigned(0, 1), revoked(0), assigned(1, 1)], &[]);
    holds(Property::OneOwner, &[assigned(0, 1), assigned(1, 2)], &[]);
    let what =
        "lists-0 was assigned to consumer 1 in epoch 1 of group billing; consumer 0 has it in the same epoch";
    fires(Property::OneOwner, &[assigned(0, 1), assigned(1, 1)], &[], what);
    // A member keeps its partitions in an epoch that assigns it no new ones.
    let kept = ClientEvent::Group(GroupEvent::Assigned {
        consumer: 0,
        group: "billing".into(),
        epoch: 2,
        partitions: vec![],
    });
    let in_epoch_2 =
        "lists-0 was assigned to consumer 1 in epoch 2 of group billing; consumer 0 has it in the same epoch";
    fires(Property::OneOwner, &[assigned(0, 1), kept, assigned(1, 2)], &[], in_epoch_2);
    // So does a member that commits in that epoch.
    fires(Property::OneOwner, &[assigned(0, 1), commit(2), assigned(1, 2)], &[], in_epoch_2);
    holds(Property::OneOwner, &[assigned(0, 1), commit(2), revoked(0), commit(2), assigned(1, 2)], &[]);
}

fn commit(epoch: i32) -> ClientEvent {
    ClientEvent::Group(GroupEvent::CommitInvoked {
        consumer: 0,
        group: "billing".into(),
        epoch,
        commit: 5,
        transaction: None,
        offsets: vec![(tp(0), Offset(4))],
    })
}

#[test]
fn detects_a_commit_from_an_earlier_generation() {
    let invoked = commit(1);
    let acked = ClientEvent::Group(GroupEvent::CommitAcked { consumer: 0, commit: 5 });
    let failed = ClientEvent::Group(GroupEvent::CommitFailed {
        consumer: 0,
        commit: 5,
        error: "ILLEGAL_GENERATION",
        ambiguous: false,
    });
    // The commit was sent before the partition was reassigned.
    holds(Property::StaleCommit, &[assigned(0, 1), invoked.clone(), assigned(1, 2), acked.clone()], &[]);
    holds(Property::StaleCommit, &[assigned(0, 1), assigned(1, 2), invoked.clone(), failed], &[]);
    let what = "a stale offset commit for lists-0 by consumer 0 with epoch 1 was accepted";
    fires(Property::StaleCommit, &[assigned(0, 1), assigned(1, 2), invoked, acked.clone()], &[], what);
    // Omitting the generation does not excuse a stale commit.
    let what = "a stale offset commit for lists-0 by consumer 0 with epoch -1 was accepted";
    fires(Property::StaleCommit, &[assigned(0, 1), assigned(1, 2), commit(-1), acked], &[], what);
}

#[test]
fn detects_a_group_resuming_at_the_wrong_offset() {
    let begins = |offset| ClientEvent::PositionReset {
        consumer: 1,
        tp: tp(0),
        from: Offset::UNKNOWN,
        to: Offset(offset),
    };
    let acked = ClientEvent::Group(GroupEvent::CommitAcked { consumer: 0, commit: 5 });
    let in_doubt = ClientEvent::Group(GroupEvent::CommitFailed {
        consumer: 0,
        commit: 5,
        error: "REQUEST_TIMED_OUT",
        ambiguous: true,
    });
    // Consumer 0 reads offsets 0 to 5 and commits offset 4. The partition then moves to consumer 1.
    let passes = |end: &ClientEvent, to| {
        let read = (0..6).map(|offset| polled(0, 0, offset, 7, offset as u64));
        let mut history = vec![assigned(0, 1)];
        history.extend(read);
        history.extend([commit(1), end.clone(), revoked(0), assigned(1, 2), begins(to)]);
        history
    };

    holds(Property::GroupPosition, &passes(&acked, 4), &[]);
    holds(Property::GroupPosition, &passes(&in_doubt, 0), &[]);
    // Another commit with an unknown outcome may have taken effect.
    holds(Property::GroupPosition, &passes(&acked, 5), &[]);
    let goes_on = |offset| format!("consumer 1 resumed at lists-0 offset {offset} for group billing");
    fires(Property::GroupPosition, &passes(&acked, 3), &[], &goes_on(3));
    fires(Property::GroupPosition, &passes(&acked, 7), &[], &goes_on(7));

    // A commit may pass a marker at offset 3, but not a record.
    let mut past_three = passes(&acked, 4);
    past_three.drain(4..7);
    holds(Property::GroupPosition, &past_three, &[]);
    let producer = 7;
    let sequences = vec![3];
    past_three.push(ClientEvent::SendAcked { producer, sequences, tp: tp(0), base_offset: Offset(3) });
    fires(
        Property::GroupPosition,
        &past_three,
        &[],
        "group billing resumed at lists-0 offset 4, past the unread record at 3",
    );

    // Retention moved a consumer to offset 7, which it may then commit.
    let reset = ClientEvent::PositionReset { consumer: 0, tp: tp(0), from: Offset(0), to: Offset(7) };
    holds(Property::GroupPosition, &with(vec![assigned(0, 1), reset.clone()], &passes(&acked, 7)), &[]);
    fires(
        Property::GroupPosition,
        &with(vec![assigned(0, 1), reset.clone()], &passes(&acked, 8)),
        &[],
        &goes_on(8),
    );
    let other =
        GroupEvent::Assigned { consumer: 0, group: "other".into(), epoch: 1, partitions: vec![tp(0)] };
    fires(
        Property::GroupPosition,
        &with(vec![ClientEvent::Group(other), reset], &passes(&acked, 7)),
        &[],
        &goes_on(7),
    );

    // The consumer crashed before it learned the outcome.
    let died = ClientEvent::ClientStarted { consumers: true, first: 0, count: 1 };
    holds(Property::GroupPosition, &passes(&died, 0), &[]);
}

#[test]
fn a_group_that_starts_again_may_reuse_an_epoch() {
    holds(Property::OneOwner, &[assigned(0, 1), assigned(1, 2), revoked(1), assigned(1, 1)], &[]);
    holds(Property::OneOwner, &[assigned(1, 2), assigned(0, 3), assigned(1, 1), assigned(1, 3)], &[]);
    // A zombie's late claim from an older epoch excuses nothing.
    let what =
        "lists-0 was assigned to consumer 1 in epoch 2 of group billing; consumer 0 has it in the same epoch";
    fires(Property::OneOwner, &[assigned(0, 2), assigned(2, 1), assigned(1, 2)], &[], what);
}

#[test]
fn a_transactional_producer_keeps_its_order_across_restarts() {
    let restart = ClientEvent::ClientStarted { consumers: false, first: 0, count: 1 };
    let history = [
        begun(0, 0, None),
        sent(0, 0, Content::Plain),
        restart,
        begun(0, 1, None),
        sent(0, 1, Content::Plain),
        polled(0, 0, 0, 0, 1),
        polled(0, 0, 1, 0, 0),
    ];
    fires(
        Property::ProducerOrder,
        &history,
        &[],
        "consumer 0 read record 0 of producer 0 at lists-0 offset 1, after its record 1",
    );
}

#[test]
fn a_processed_input_may_be_compacted_away_unless_it_was_aborted() {
    for (outcome, compacted, violations) in [
        (TransactionOutcome::Committed, true, 0),
        (TransactionOutcome::Committed, false, 1),
        (TransactionOutcome::Aborted, true, 1),
    ] {
        let lists = TopicName("lists".into());
        let pipeline = DeclaredPipeline {
            group: "billing".to_owned(),
            from: lists.clone(),
            to: lists,
            promise: Promise::AtMostOnce,
        };
        let mut checkers = only(Property::ExactlyOnce);
        checkers.describe(DeclaredLoad { pipelines: vec![pipeline], ..DeclaredLoad::default() });

        let output = sent(8, 0, Content::Copy { source: tp(0), offset: Offset(0) });
        for event in [
            begun(7, 0, None),
            sent(7, 0, Content::Plain),
            ended(7, 0, outcome),
            polled(0, 0, 0, 7, 0),
            output,
        ] {
            checkers.client_event(Time(1), &event);
        }

        let (_, removable) = checkers.history.removable_for(&tp(0), Default::default()).unwrap();
        removable.superseded.extend(compacted.then_some(Offset(0)));

        checkers.audit(AUDITOR);
        checkers.client_event(Time(2), &polled(AUDITOR, 1, 0, 8, 0));
        [0, 1].into_iter().for_each(|partition| checkers.audited(tp(partition)));
        checkers.finish(Time(3), &[]);
        assert_eq!(checkers.violations().len(), violations, "{:?}", evidence(&checkers));
    }
}

#[test]
fn an_assignment_that_arrives_late_does_not_make_the_true_owner_stale() {
    let acked = ClientEvent::Group(GroupEvent::CommitAcked { consumer: 0, commit: 5 });
    holds(Property::StaleCommit, &[assigned(0, 5), assigned(1, 3), commit(5), acked], &[]);
}

#[test]
fn a_late_assignment_from_a_replaced_group_does_not_make_the_true_owner_stale() {
    let acked = ClientEvent::Group(GroupEvent::CommitAcked { consumer: 0, commit: 5 });
    for (is_replaced, violations) in [(true, 0), (false, 1)] {
        let mut checkers = only(Property::StaleCommit);
        for (classic, epoch) in [(false, 3), (is_replaced, 1)] {
            let group =
                CoordinatorEntry::Group { group: "billing", classic, epoch, members: 1, rebalancing: false };
            checkers.history.group_epochs.observe(Time(1), group);
        }
        for event in [assigned(1, 2), assigned(0, 1), assigned(1, 1), commit(1), acked.clone()] {
            checkers.client_event(Time(1), &event);
        }
        assert_eq!(checkers.violations().len(), violations);
    }
}
