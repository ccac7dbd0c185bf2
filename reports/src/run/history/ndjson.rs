//! Exports the history as newline-delimited JSON, one event per line, in order.
//!
//! Producers and consumers are numbered separately, from 0, across the whole run. A `pipeline` or `lists` client has
//! one of each. The last consumers, one per topic, belong to the auditor, which reads everything at the end. A record
//! is identified by its producer and its sequence, a per-producer counter.
//!
//! ### JSON lines: `FILE.ndjson`
//!
//! Each line is an object with `event` and `at_ns`. As in the run record, fields are only ever added, and times are
//! simulated ns. Partitions are strings like `orders-0`. An unknown offset is `null`.
//!
//! When a process stops, its pending operations get no closing event. A transaction that it had not asked to commit
//! must never commit. Everything else is in doubt.

use serde_json::json;
use trial_node::TopicPartition;
use trial_node::{ClientEvent, Content, GroupEvent, Offset, Time, TransactionEvent, TransactionOutcome};

use super::line::{Event, HistoryLine, Polled, Source, Transfer};

/// Renders the history as one JSON object per line. `docs/schemas/history.json` describes the fields.
pub fn history_ndjson(history: &[(Time, ClientEvent)]) -> String {
    let mut text = String::new();
    for (at, event) in history {
        // A `Value` sorts its keys, and released files have them in that order.
        text += &json!(HistoryLine { at_ns: at.0, event: of_client(event) }).to_string();
        text.push('\n');
    }
    text
}

fn of_client(event: &ClientEvent) -> Event<'_> {
    match *event {
        ClientEvent::SendInvoked { id, ref topic, intended, bytes, idempotent, acks, ref content } => {
            Event::SendInvoked {
                producer: id.producer,
                sequence: id.sequence,
                topic: topic.as_str(),
                intended_ns: intended.0,
                bytes,
                idempotent,
                acks,
                copy_of: match content {
                    Content::Copy { source, offset } => {
                        Some(Source { partition: source.to_string(), offset: offset.0 })
                    }
                    _ => None,
                },
                transfer: match *content {
                    Content::Transfer { account, amount } => Some(Transfer { account, amount }),
                    _ => None,
                },
                append: *content == Content::Append,
            }
        }
        ClientEvent::SendAcked { producer, ref sequences, ref tp, base_offset } => Event::SendAcked {
            producer,
            sequences,
            partition: tp.to_string(),
            base_offset: known(base_offset),
        },
        ClientEvent::SendFailed { producer, ref sequences, ref tp, error, ambiguous } => Event::SendFailed {
            producer,
            sequences,
            partition: tp.as_ref().map(ToString::to_string),
            error,
            ambiguous,
        },
        ClientEvent::Polled { consumer, ref tp, ref records } => {
            let records = records.iter().map(|record| match record.id {
                Some(id) => Polled::Known(record.offset.0, id.producer, id.sequence),
                None => Polled::Foreign([record.offset.0]),
            });
            Event::Polled { consumer, partition: tp.to_string(), records: records.collect() }
        }
        ClientEvent::PositionReset { consumer, ref tp, from, to } => {
            Event::PositionReset { consumer, partition: tp.to_string(), from: known(from), to: to.0 }
        }
        ClientEvent::ClientStarted { consumers, first, count } => {
            Event::ClientStarted { kind: if consumers { "consumers" } else { "producers" }, first, count }
        }
        ClientEvent::Transaction(ref event) => of_transaction(event),
        ClientEvent::Group(ref event) => of_group(event),
    }
}

fn of_transaction(event: &TransactionEvent) -> Event<'_> {
    match *event {
        TransactionEvent::Begun { id, consumer } => {
            Event::TransactionBegun { producer: id.producer, transaction: id.number, consumer }
        }
        TransactionEvent::Ending { id, commit } => {
            Event::TransactionEnding { producer: id.producer, transaction: id.number, commit }
        }
        TransactionEvent::Ended { id, outcome } => {
            let (outcome, error) = match outcome {
                TransactionOutcome::Committed => ("committed", None),
                TransactionOutcome::Aborted => ("aborted", None),
                TransactionOutcome::Unknown { error } => ("unknown", Some(error)),
            };
            Event::TransactionEnded { producer: id.producer, transaction: id.number, outcome, error }
        }
    }
}

fn of_group(event: &GroupEvent) -> Event<'_> {
    let names = |partitions: &[TopicPartition]| partitions.iter().map(TopicPartition::to_string).collect();

    match *event {
        GroupEvent::Assigned { consumer, ref group, epoch, ref partitions } => Event::PartitionsAssigned {
            consumer,
            group: group.as_str(),
            epoch,
            partitions: names(partitions),
        },
        GroupEvent::Revoked { consumer, ref partitions } => {
            Event::PartitionsRevoked { consumer, partitions: names(partitions) }
        }
        GroupEvent::Lost { consumer, ref partitions } => {
            Event::PartitionsLost { consumer, partitions: names(partitions) }
        }
        GroupEvent::CommitInvoked { consumer, ref group, epoch, commit, transaction, ref offsets } => {
            Event::CommitInvoked {
                consumer,
                group: group.as_str(),
                epoch,
                commit,
                transaction: transaction.map(|id| (id.producer, id.number)),
                offsets: offsets.iter().map(|(tp, offset)| (tp.to_string(), offset.0)).collect(),
            }
        }
        GroupEvent::CommitAcked { consumer, commit } => Event::CommitAcked { consumer, commit },
        GroupEvent::CommitFailed { consumer, commit, error, ambiguous } => {
            Event::CommitFailed { consumer, commit, error, ambiguous }
        }
    }
}

/// Maps an unknown offset to `null`.
fn known(offset: Offset) -> Option<i64> {
    (offset != Offset::UNKNOWN).then_some(offset.0)
}
