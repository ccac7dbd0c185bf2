//! A log is a text with one character per offset. `x` and `y` are records in the transactions of two producers; `X`
//! commits the first and `Y` aborts the second. `?` cannot be read, and `_` was compacted away.
//! `|` marks the high watermark, which is otherwise at the end.

use trial_node::ProducerEpoch;
use trial_wire::TopicName;

use super::*;

fn record(offset: usize, letter: &u8) -> LogRecordView<'_> {
    LogRecordView {
        offset: Offset(offset as i64),
        timestamp: 0,
        leader_epoch: LeaderEpoch(0),
        producer_id: ProducerId(letter.to_ascii_lowercase().into()),
        producer_epoch: ProducerEpoch(0),
        transactional: b"xyXY".contains(letter),
        control: letter.is_ascii_uppercase(),
        key: Some(if *letter == b'X' { &[0, 0, 0, 1] } else { &[0, 0, 0, 0] }),
        value: Some(std::slice::from_ref(letter)),
        id: None,
    }
}

/// Shows one follower these leaders. Each has a topic id, an epoch, a log, and the events that it must cause.
#[track_caller]
fn check(leaders: &[(u128, i32, &str, &str)]) {
    let mut follower = Follower::default();
    for &(topic_id, epoch, text, expected) in leaders {
        let log = text.replace('|', "").into_bytes();
        let leader = ReplicaView {
            topic: &TopicName("orders".into()),
            leader: true,
            leader_epoch: LeaderEpoch(epoch),
            isr: &[],
            log_start_offset: Offset::ZERO,
            tiered: None,
            log_end_offset: Offset(log.len() as i64),
            high_watermark: Offset(text.find('|').unwrap_or(log.len()) as i64),
            last_stable_offset: Offset::ZERO,
            recovery_point: Offset::ZERO,
            truncations: 0,
            compacted: false,
        };
        let read: &mut ReadLog<'_> = &mut |from, each| {
            for (offset, letter) in log.iter().enumerate().skip(from.0 as usize) {
                match letter {
                    b'?' => return Err(DiskError::NotFound { path: "log".to_owned() }),
                    b'_' => {}
                    _ => each(record(offset, letter)),
                }
            }
            Ok(())
        };

        let mut events = Vec::new();
        let result =
            follower.follow(Uuid::from_u128(topic_id), &leader, read, &mut |event| events.push(word(event)));
        assert_eq!(events.join(" "), expected, "{text}");
        assert_eq!(result.is_err(), text.contains('?'), "{text}");
    }
}

fn word(event: LogEvent<'_>) -> String {
    match event {
        LogEvent::Record(record) => String::from_utf8_lossy(record.value.unwrap()).into_owned(),
        LogEvent::Decided { offset, is_commit: true } => format!("commit:{}", offset.0),
        LogEvent::Decided { offset, is_commit: false } => format!("abort:{}", offset.0),
        LogEvent::Truncated(offset) => format!("lost:{}", offset.0),
        LogEvent::Recreated => "recreated".to_owned(),
    }
}

#[test]
fn each_record_comes_once_when_the_high_watermark_passes_it() {
    check(&[(1, 0, "ab|c", "a b"), (1, 1, "a|bd", ""), (1, 1, "abd_e", "d e")]);
}

#[test]
fn a_marker_decides_only_its_producers_open_records() {
    check(&[
        (1, 0, "xyax|X", "x y a x"),
        (1, 0, "xyaxXY", "commit:0 commit:3 abort:1"),
        (1, 0, "xyaxXYX", ""),
    ]);
}

#[test]
fn a_deposed_leader_can_commit_records_but_cannot_lose_any() {
    check(&[(1, 1, "a|b", "a"), (1, 0, "ab", "b"), (1, 1, "abc", "c"), (1, 0, "ab", "")]);
}

#[test]
fn what_a_deposed_leader_commits_alone_is_lost() {
    check(&[(1, 0, "a", "a"), (1, 1, "a", ""), (1, 0, "ab", "b"), (1, 1, "ac", "lost:1 c")]);
}

#[test]
fn lost_records_do_not_come_back_from_their_old_leader() {
    check(&[(1, 0, "abc", "a b c"), (1, 1, "a", "lost:1"), (1, 0, "abc", ""), (1, 1, "ad", "d")]);
}

#[test]
fn a_marker_does_not_decide_the_record_that_replaced_a_lost_one() {
    check(&[(1, 0, "yy", "y y"), (1, 1, "y", "lost:1"), (1, 1, "yaY", "a abort:0")]);
}

#[test]
fn a_new_topic_starts_afresh_and_the_old_one_is_ignored() {
    check(&[(1, 5, "xa", "x a"), (2, 0, "bX", "recreated b"), (1, 5, "xac", ""), (2, 0, "bXd", "d")]);
}

#[test]
fn reading_goes_on_where_it_failed() {
    check(&[(1, 0, "a?c", "a"), (1, 1, "abc", "b c")]);
}
