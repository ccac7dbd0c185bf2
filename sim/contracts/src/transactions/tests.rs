use trial_log::{ProducerDescription, ProducerView};
use trial_node::view::TransactionState::*;
use trial_node::{Offset, ProducerEpoch, ProducerId, TopicPartition};
use trial_wire::ErrorCode::*;
use trial_wire::messages::ListTransactionsRequest;
use trial_wire::messages::write_txn_markers_request::WritableTxnMarker;

use super::format::encode;
use super::machine::{Asked, Due, Facts, IdState, LAST_EPOCH, NEW_ID, Producer, due, first_state};
use super::sequence::{self, Attempt, Marker, Verdict};
use super::{expiry, ledger, listings, write};

const OWN: Producer = Producer { id: 7, epoch: 3 };

fn facts(committed: &IdState) -> Facts<'_> {
    Facts {
        committed: Some(committed),
        is_changing: false,
        now_ms: 100,
        transaction_version: 2,
        timeout_max_ms: 1_000,
        has_last_epoch_fault: true,
    }
}

fn empty(Producer { id, epoch }: Producer) -> IdState {
    let mut state = first_state(500, 0);
    state.log.producer_id = ProducerId(id);
    state.log.producer_epoch = ProducerEpoch(epoch);
    state
}

fn after(state: &IdState, asked: &Asked) -> IdState {
    match due("id", asked, &facts(state)) {
        Due::Write(next) | Due::Fence(next) => next,
        other => panic!("{other:?}"),
    }
}

fn ongoing(producer: Producer) -> IdState {
    let partitions = vec![TopicPartition::new("t", 0)];
    after(&empty(producer), &Asked::Add { producer, partitions, may_bump: true })
}

fn end(producer: Producer, commit: bool) -> Asked {
    Asked::End { producer, commit, may_bump: true }
}

fn batch(first: i32, last: i32) -> Attempt {
    Attempt { epoch: 1, sequences: Some((first, last)), is_transactional: false }
}

#[test]
fn an_end_with_the_last_epoch_is_a_retry_and_an_abort_with_the_new_one_is_not() {
    let prepared = after(&ongoing(OWN), &end(OWN, false));
    assert_eq!(due("id", &end(OWN, false), &facts(&prepared)), Due::Refuse(ConcurrentTransactions));

    let aborted = prepared.completed(100);
    let next = aborted.producer();
    assert_eq!(due("id", &end(OWN, false), &facts(&aborted)), Due::Agree);
    assert_eq!(due("id", &end(OWN, true), &facts(&aborted)), Due::Refuse(InvalidTxnState));
    assert_eq!(due("id", &end(next, true), &facts(&aborted)), Due::Refuse(InvalidTxnState));
    assert_eq!(after(&aborted, &end(next, false)).producer().epoch, OWN.epoch + 2);
}

#[test]
fn init_bumps_the_epoch_once_and_replaces_an_exhausted_id() {
    let init = |producer| Asked::Init { producer, timeout_ms: 1_000 };
    let bumped = after(&empty(OWN), &init(Some(OWN)));
    assert_eq!(after(&bumped, &init(Some(OWN))).producer(), Producer { epoch: 4, ..OWN });

    let replaced = after(&empty(OWN), &init(None));
    assert_eq!(due("id", &init(Some(OWN)), &facts(&replaced)), Due::Refuse(ProducerFenced));
    assert_eq!(after(&empty(Producer { epoch: LAST_EPOCH, ..OWN }), &init(None)).log.producer_id, NEW_ID);
}

#[test]
fn a_record_must_say_what_was_due() {
    let state = ongoing(OWN);
    let written = encode(&state.log, true);
    let kafkas = trial_coordinator::transaction::record::encode("id", Some(&state.log), 2);
    assert_eq!(kafkas.value.unwrap(), written);

    let mut other = state.clone();
    other.log.start_ms += 1;
    assert!(ledger::as_written(&Some(state), Some(&written), true).is_some());
    assert!(ledger::as_written(&Some(other), Some(&written), true).is_none());
    assert!(ledger::as_written(&None, Some(&written), true).is_none());
}

#[test]
fn a_marker_needs_its_decision() {
    let mut prepared = ongoing(OWN);
    prepared.log.client_transaction_version = 0;
    let abort = WritableTxnMarker::default().with_producer_epoch(OWN.epoch);
    for (state, is_due) in [(Ongoing, false), (PrepareCommit, false), (PrepareAbort, true)] {
        prepared.log.state = state;
        assert_eq!(ledger::calls_for(&prepared, &abort), is_due, "{state:?}");
    }
}

#[test]
fn limits_in_time_are_exact() {
    let open = ongoing(OWN);
    assert_eq!([600, 601].map(|now| open.has_timed_out(now)), [false, true]);
    assert_eq!([49, 50].map(|now| empty(OWN).has_expired(now, 50)), [false, true]);

    let older = ListTransactionsRequest::default().with_duration_filter(0);
    assert_eq!(
        [100, 101].map(|now| listings::is_wanted(&older, "id", &open, now)),
        [Some(false), Some(true)]
    );
}

#[test]
fn a_producer_with_an_open_transaction_never_expires() {
    let idle = ProducerDescription {
        producer_id: ProducerId(7),
        producer_epoch: ProducerEpoch(0),
        last_sequence: 0,
        last_offset: Offset(0),
        last_timestamp: 0,
        coordinator_epoch: -1,
        current_txn_first_offset: None,
    };
    let open = ProducerDescription { current_txn_first_offset: Some(Offset(0)), ..idle };
    assert_eq!([idle, open].map(|it| expiry::has_expired(&it, 50, 50)), [true, false]);
}

#[test]
fn a_log_knows_exactly_the_last_five_batches() {
    let append = |known, n: i32| sequence::appended(&known, batch(n, n), Offset(n.into()));
    let known = (0..6).fold(ProducerView::default(), append);
    let out_of_order = Verdict::Refuse(OutOfOrderSequenceNumber);

    let verdicts =
        [batch(0, 0), batch(1, 1), batch(1, 2), batch(6, 7)].map(|it| sequence::judge(&known, it, true));
    assert_eq!(verdicts, [out_of_order, Verdict::Duplicate(Offset(1)), out_of_order, Verdict::Append]);

    let unverified = Attempt { is_transactional: true, ..batch(6, 6) };
    assert_eq!(sequence::judge(&known, unverified, true), Verdict::Refuse(InvalidTxnState));
}

#[test]
fn a_marker_of_an_older_epoch_or_coordinator_is_refused() {
    let known =
        sequence::marked(&ProducerView::default(), Marker { epoch: 1, coordinator_epoch: 1 }).unwrap();
    let refusal =
        |epoch, coordinator_epoch| sequence::marked(&known, Marker { epoch, coordinator_epoch }).err();
    assert_eq!(
        [refusal(0, 1), refusal(1, 0), refusal(1, 1)],
        [Some(InvalidProducerEpoch), Some(TransactionCoordinatorFenced), None]
    );
}

#[test]
fn an_answer_must_match_the_verdict() {
    let duplicate = write::Due::Judged(Verdict::Duplicate(Offset(4)));
    let fits = |answer, offset| write::fits_produce(duplicate, None, (answer, Offset(offset)));
    assert!(fits(None, 4) && fits(Some(RequestTimedOut), -1));
    assert!(!fits(None, 5) && !fits(Some(OutOfOrderSequenceNumber), -1));
}
