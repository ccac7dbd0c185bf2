//! Pins the text that released hashes were made from.

use bytes::BytesMut;
use trial_node::ClientEvent;
use trial_wire::{ApiKey, ErrorCode};
use xxhash_rust::xxh3::xxh3_64;

use super::*;
use crate::trace::put_history;

const ID: TransactionId = TransactionId { producer: 1, number: 2 };

fn hashed(event: &ClientEvent) -> BytesMut {
    let mut out = BytesMut::new();
    put_history(&mut out, event);
    out
}

#[test]
fn transaction_events_keep_their_bytes() {
    use TransactionEvent::{Begun, Ended, Ending};
    use TransactionOutcome::{Aborted, Committed, Unknown};

    for (event, text) in [
        (
            Begun { id: ID, consumer: None },
            "Begun { id: TransactionId { producer: 1, number: 2 }, consumer: None }",
        ),
        (
            Begun { id: ID, consumer: Some(3) },
            "Begun { id: TransactionId { producer: 1, number: 2 }, consumer: Some(3) }",
        ),
        (
            Ending { id: ID, commit: true },
            "Ending { id: TransactionId { producer: 1, number: 2 }, commit: true }",
        ),
        (
            Ended { id: ID, outcome: Committed },
            "Ended { id: TransactionId { producer: 1, number: 2 }, outcome: Committed }",
        ),
        (
            Ended { id: ID, outcome: Aborted },
            "Ended { id: TransactionId { producer: 1, number: 2 }, outcome: Aborted }",
        ),
        (
            Ended { id: ID, outcome: Unknown { error: "E" } },
            r#"Ended { id: TransactionId { producer: 1, number: 2 }, outcome: Unknown { error: "E" } }"#,
        ),
    ] {
        assert_eq!(hashed(&ClientEvent::Transaction(event)), format!("\x07{text}"));
    }
}

#[test]
fn group_events_keep_their_bytes() {
    use GroupEvent::{Assigned, CommitAcked, CommitFailed, CommitInvoked, Lost, Revoked};
    let tp = |partition| TopicPartition::new("t", partition);
    let commit = |transaction, offsets| CommitInvoked {
        consumer: 1,
        group: "g".into(),
        epoch: 2,
        commit: 3,
        transaction,
        offsets,
    };

    for (event, text) in [
        (
            Assigned { consumer: 1, group: "g".into(), epoch: -1, partitions: vec![tp(0), tp(4)] },
            "Assigned { consumer: 1, group: \"g\", epoch: -1, partitions: [\
             TopicPartition { topic: \"t\", partition: 0 }, TopicPartition { topic: \"t\", partition: 4 }] }",
        ),
        (
            Revoked { consumer: 1, partitions: vec![tp(0)] },
            r#"Revoked { consumer: 1, partitions: [TopicPartition { topic: "t", partition: 0 }] }"#,
        ),
        (Lost { consumer: 1, partitions: vec![] }, "Lost { consumer: 1, partitions: [] }"),
        (
            commit(None, vec![]),
            r#"CommitInvoked { consumer: 1, group: "g", epoch: 2, commit: 3, transaction: None, offsets: [] }"#,
        ),
        (
            commit(Some(ID), vec![(tp(4), Offset(5))]),
            "CommitInvoked { consumer: 1, group: \"g\", epoch: 2, commit: 3, \
             transaction: Some(TransactionId { producer: 1, number: 2 }), \
             offsets: [(TopicPartition { topic: \"t\", partition: 4 }, Offset(5))] }",
        ),
        (CommitAcked { consumer: 1, commit: 2 }, "CommitAcked { consumer: 1, commit: 2 }"),
        (
            CommitFailed { consumer: 1, commit: 2, error: "E", ambiguous: false },
            r#"CommitFailed { consumer: 1, commit: 2, error: "E", ambiguous: false }"#,
        ),
    ] {
        assert_eq!(hashed(&ClientEvent::Group(event)), format!("\x08{text}"));
    }
}

#[test]
fn strings_keep_their_escapes() {
    let text = Text("a '\"\\\0\t\n\r\x1b\x7fé日\u{301}\u{a0}").to_string();
    assert_eq!(text, r#""a '\"\\\0\t\n\r\u{1b}\u{7f}é日\u{301}\u{a0}""#);
}

/// These names are in the text of faults and trace events. Macros make them from the names of the variants.
#[test]
fn apis_and_errors_keep_their_names() {
    assert_eq!(ApiKey::EndTxn.name(), "EndTxn");
    assert_eq!(ErrorCode::NotCoordinator.name(), "NotCoordinator");
    assert_eq!(ErrorCode::Unknown(999).name(), "Unknown(999)");

    let apis = String::from_iter(ApiKey::iter().map(|api| api.name()));
    let errors = String::from_iter((-1..256).filter_map(ErrorCode::try_from_code).map(|error| error.name()));
    let digests = [apis, errors].map(|names| xxh3_64(names.as_bytes()));
    assert_eq!(
        digests,
        [3_252_096_591_776_787_496, 5_645_444_198_136_911_606],
        "renew these for a new API or error, but not for a renamed one"
    );
}
