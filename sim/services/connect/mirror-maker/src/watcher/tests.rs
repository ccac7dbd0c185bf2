//! Feeds a ledger logs that no working mirror writes.

use trial_node::{Offset, Span, Time, TopicPartition};

use super::flow::SeenCheckpoint;
use super::ledger::{Ledger, Seen};
use super::verdict::first_skipping;
use crate::Checkpoint;

/// A capital letter is the tombstone of the small one.
fn seen(offset: usize, letter: char, is_transactional: bool) -> Seen {
    let (key, is_tombstone) = (letter.to_ascii_lowercase() as u64, letter.is_ascii_uppercase());
    Seen { offset: Offset(offset as i64), content: letter as u64, key, is_tombstone, is_transactional }
}

/// Builds the ledger of two logs with a letter for each record.
fn ledger(source: &str, target: &str) -> Ledger {
    let mut ledger = Ledger::new(false);
    source
        .chars()
        .enumerate()
        .for_each(|(offset, it)| ledger.source_record(Time::ZERO, seen(offset, it, false)));
    target
        .chars()
        .enumerate()
        .for_each(|(offset, it)| ledger.target_record(Time(7), seen(offset, it, false)));
    ledger
}

/// Returns the missing indexes, the duplicates, the overtaken index and the lag.
fn outcome(ledger: &Ledger) -> (Vec<usize>, u64, Option<usize>, u64) {
    (
        ledger.missing(false).collect(),
        ledger.duplicates,
        ledger.first_overtaken.map(|it| it.index),
        ledger.lag(),
    )
}

#[test]
fn gaps_repeats_and_swaps_are_told_apart() {
    assert_eq!(outcome(&ledger("abcde", "abc")), (vec![], 0, None, 2));
    assert_eq!(outcome(&ledger("abcde", "abe")), (vec![2, 3], 0, None, 0));
    assert_eq!(outcome(&ledger("abcde", "abcbcde")), (vec![], 2, None, 0));
    assert_eq!(outcome(&ledger("abcde", "abdce")), (vec![], 0, Some(2), 0));
}

#[test]
fn records_of_others_and_equal_originals_make_no_trouble() {
    assert_eq!(outcome(&ledger("abc", "xaybzc")), (vec![], 0, None, 0));
    assert_eq!(outcome(&ledger("ababc", "ababc")), (vec![], 0, None, 0));
    assert_eq!(outcome(&ledger("ababc", "abababc")), (vec![], 2, None, 0));
}

#[test]
fn an_aborted_record_counts_only_if_its_copy_is_committed() {
    let run = |reads_committed, commits_copy| {
        let mut ledger = Ledger::new(reads_committed);
        ledger.source_record(Time::ZERO, seen(0, 'a', true));
        ledger.source_decided(Offset(0), false);
        ledger.target_record(Time::ZERO, seen(0, 'a', true));
        ledger.target_decided(Time::ZERO, Offset(0), commits_copy);
        (ledger.revealed().count(), ledger.lag())
    };
    assert_eq!([run(false, true), run(false, false), run(true, false)], [(1, 0), (0, 1), (0, 0)]);
}

#[test]
fn a_deleted_record_is_missing_once_the_mirror_is_done_unless_it_went_before_the_start() {
    let mut ledger = ledger("abcd", "");
    ledger.source_starts_at(Time(1), Offset(1), true);
    ledger.source_starts_at(Time(2), Offset(3), false);
    assert_eq!(ledger.missing(false).count(), 0);
    assert_eq!((Vec::from_iter(ledger.missing(true)), ledger.waiting().count()), (vec![1, 2], 1));
}

#[test]
fn compaction_excuses_all_but_the_latest_value_of_a_key() {
    let missing = |source, target| {
        let mut ledger = ledger(source, target);
        ledger.is_compacted = true;
        Vec::from_iter(ledger.missing(false))
    };

    assert_eq!(missing("abaz", "az"), [1]);
    assert_eq!(missing("abBz", "az"), [0; 0]);
    assert_eq!(missing("aAaz", "z"), [2]);
}

#[test]
fn a_copy_that_the_target_loses_is_missing() {
    let mut ledger = ledger("abc", "abac");
    ledger.target_lost(Time(9), Offset(1));
    assert_eq!(Vec::from_iter(ledger.missing(false)), [1, 2]);
}

#[test]
fn an_offset_is_judged_by_the_last_copies() {
    let ledger = ledger("abcd", "abcdbc");
    // From `b` on, it is `d` that lies first: a translated offset above 3 skips it.
    assert_eq!(ledger.earliest_copies()[1], Some((Offset(3), Offset(3))));
    assert_eq!(ledger.read_again(Offset(3), Offset(1)), 2);
}

#[test]
fn a_checkpoint_that_is_one_too_high_skips_a_record() {
    let skipped = |downstream| {
        let checkpoint = Checkpoint {
            group: "billing".to_owned(),
            partition: TopicPartition::new("A.orders".to_owned(), 0),
            upstream: Offset(2),
            downstream: Offset(downstream),
            metadata: String::new(),
        };
        let seen = [SeenCheckpoint { at: Time::ZERO, checkpoint, pair: 0, read_again: 0 }];
        first_skipping(&ledger("abcd", "xabcd"), seen.iter())
            .map(|(_, (copy, original))| (copy.0, original.0))
    };
    assert_eq!([2, 3, 4].map(skipped), [None, None, Some((3, 2))]);
}

#[test]
fn the_delay_is_that_of_the_oldest_record() {
    let mut ledger = ledger("ab", "a");
    assert_eq!(ledger.take_delay(Time(5)), Span(7));
    assert_eq!(ledger.take_delay(Time(6)), Span(6));
}
