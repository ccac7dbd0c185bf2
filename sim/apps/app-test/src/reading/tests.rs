use super::*;
use crate::timeline::Fact::{self, *};
use crate::timeline::{ALL, State, names, partition, records};

#[test]
fn the_slowest_reader_must_reach_the_end() {
    let rows: &[(&[Fact], bool, bool)] = &[
        (&[], false, false),
        (&[AtEnd], true, true),
        (&[AtEnd, Fed(false)], false, false),
        (&[Fetched(3), Committed(3)], false, true),
        (&[Fetched(4), Committed(2)], true, false),
        (&[InShareGroup, Fetched(4), Committed(3)], true, false),
        (&[InShareGroup, Fetched(4), Committed(3), NextApp], true, false),
        (&[InShareGroup, AtEnd], true, true),
        (&[AtEnd, NextApp, Fetched(2), Committed(2)], false, false),
        (&[Fetched(2), Committed(2), NextApp, AtEnd], false, false),
        (&[AtEnd, NextApp, Holds("link")], true, true),
    ];
    for &(facts, fetched, committed) in rows {
        let state = State::new(facts);
        let reading = state.reading();
        assert_eq!(
            (reading.has_fetched_all(), reading.has_committed_all()),
            (fetched, committed),
            "{facts:?}"
        );
    }
}

#[test]
fn every_partition_counts() {
    let state = State::new(&[AtEnd]);
    let two = Offsets::from([(partition("in"), 3), (("in".to_owned(), 1), 0)]);
    let reading = Reading { last_fed: &two, ..state.reading() };

    assert!(!reading.has_fetched_all());
    assert!(!reading.has_committed_all());
    assert!(!is_committed(&reading.committed(), &Place { topic: "in".to_owned(), partition: 1, offset: 0 }));
}

#[test]
fn the_committed_offsets_are_those_of_streams() {
    let state = State::new(&[Committed(2), Finishes("retry")]);
    assert_eq!(state.reading().committed(), Offsets::from([(partition("in"), 2)]));
}

#[test]
fn a_backlog_lasts_until_its_last_record_is_done() {
    let rows: &[(&[Fact], &[&str])] = &[
        (&[AtEnd, Holds("retry")], &["retry"]),
        (&[Holds("retry"), Finishes("retry")], &[]),
        (&[Holds("retry"), Finishes("retry"), Holds("retry")], &["retry"]),
        (&[AtEnd, NextApp, Holds("link"), Finishes("link")], &[]),
        (&[InShareGroup, Holds("link")], &["link"]),
        // Without commits, a fetch must do.
        (&[Holds("link")], &[]),
        (&[Holds("link"), NextApp, Holds("link")], &["link"]),
        (&[Committed(0), Holds("in")], &[]),
        (&[AtEnd, Holds("retry"), Holds("link"), NeverFinishes("retry")], &["link"]),
        (&[AtEnd, Holds("retry"), KnownEndless("retry")], &[]),
    ];
    for &(facts, topics) in rows {
        assert_eq!(State::new(facts).reading().backlog(), names(topics), "{facts:?}");
    }
}

#[test]
fn a_topic_of_its_group_is_a_source_once_it_is_fetched() {
    let state = State::new(&[]);
    let mut conduct = Conduct::default();
    conduct.groups.extend(["retry", "other"].map(|topic| (topic.to_owned(), "group".to_owned())));
    conduct.positions.extend([(partition("retry"), 0), (partition("table"), 0)]);

    assert_eq!(Vec::from_iter(inner_sources(&state.plan, &conduct, &names(&[]))), ["retry"]);
}

#[test]
fn inputs_are_unsettled_from_the_committed_offset_on() {
    let rows: &[(&[Fact], &[&str])] = &[
        (&[Committed(2)], &["2", "3"]),
        (&[Committed(3), NextApp], &["3"]),
        (&[AtEnd], &[]),
        (&[Finishes("retry")], &["0", "1", "2", "3"]),
        (&[Fetched(1)], &[]),
    ];
    for &(facts, ids) in rows {
        assert_eq!(State::new(facts).reading().unsettled(&records("in", ALL)), names(ids), "{facts:?}");
    }
}

#[test]
fn a_topic_is_unfed_if_it_is_absent_or_read_in_vain() {
    let mut conduct = Conduct::default();
    conduct.named_topics = names(&["", "absent", "empty", "in", "out"]);
    conduct.positions.extend([(partition("empty"), 0), (partition("in"), 0)]);
    let mut log_ends = Offsets::from(["empty", "in", "out"].map(|topic| (partition(topic), 0)));
    log_ends.insert(("in".to_owned(), 1), 1);

    assert_eq!(unfed(&[conduct], &log_ends), names(&["absent", "empty"]));
}

#[test]
fn an_application_that_has_yet_to_commit_is_the_slowest() {
    let has_committed_all = |usually: &[Fact], groups: [&str; 2]| {
        let in_groups = |second: &[Fact]| {
            let mut state = State::new(&[&[AtEnd, NextApp], second].concat());
            for (conduct, group) in state.findings.conducts.iter_mut().zip(groups) {
                conduct.groups.insert("in".to_owned(), group.to_owned());
            }
            state
        };
        let [usual, stuck] = [usually, &[Fetched(0)]].map(in_groups);
        Reading { usual: &usual.findings.conducts, ..stuck.reading() }.has_committed_all()
    };

    assert!(!has_committed_all(&[AtEnd], ["a", "b"]));
    assert!(has_committed_all(&[AtEnd], ["a", "a"]), "the other member did the work");
    assert!(has_committed_all(&[Fetched(4)], ["a", "b"]), "it keeps its offsets elsewhere");
    assert!(has_committed_all(&[Fetched(4), Finishes("other")], ["a", "b"]), "it commits only another topic");
}
