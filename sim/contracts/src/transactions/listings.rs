//! Judges DescribeTransactions, ListTransactions and DescribeProducers (KIP-664, KIP-994, KIP-1152).

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_coordinator::TRANSACTION_STATE;
use trial_node::view::BrokerView;
use trial_node::{Now, TopicPartition};
use trial_sorted::{Sort, SortedSet};
use trial_wire::messages::describe_producers_response::PartitionResponse;
use trial_wire::messages::describe_transactions_response::TransactionState as Described;
use trial_wire::messages::{ListTransactionsRequest, ListTransactionsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, TopicName};

use super::calls::route;
use super::ledger::Ledgers;
use super::lookup::{self, outcome};
use super::machine::IdState;
use crate::Breaches;

const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

pub(super) fn is_listing(request: &RequestKind) -> bool {
    use RequestKind::*;
    matches!(request, DescribeTransactions(_) | ListTransactions(_) | DescribeProducers(_))
}

/// Compares an answer with the state after its step, which a listing does not change.
pub(super) fn check(
    scene: (&Broker, Now),
    ledgers: &Ledgers,
    (request, response): (&RequestKind, &ResponseKind),
    out: &mut Breaches,
) {
    match (request, response) {
        (RequestKind::DescribeTransactions(request), ResponseKind::DescribeTransactions(response)) => {
            for id in &request.transactional_ids {
                let described = response.transaction_states.iter().find(|it| it.transactional_id == *id);
                out.extend(check_description(scene, ledgers, id, described));
            }
        }
        (RequestKind::ListTransactions(request), ResponseKind::ListTransactions(response)) => {
            out.extend(check_list(scene, ledgers, request, response));
        }
        (RequestKind::DescribeProducers(_), ResponseKind::DescribeProducers(response)) => {
            for topic in &response.topics {
                out.extend(
                    topic.partitions.iter().filter_map(|it| check_producers(scene.0, &topic.name, it)),
                );
            }
        }
        _ => {}
    }
}

fn check_description(
    scene: (&Broker, Now),
    ledgers: &Ledgers,
    id: &str,
    described: Option<&Described>,
) -> Option<String> {
    let due = route(scene.0, ledgers, id)?.and_then(|(_, ledger)| match id {
        "" => Err(ErrorCode::InvalidRequest),
        _ => ledger.facts(scene, id).committed.ok_or(ErrorCode::TransactionalIdNotFound),
    });
    let is_right = described.is_some_and(|described| {
        outcome(described.error_code) == due.err() && due.ok().is_none_or(|state| describes(described, state))
    });
    (!is_right).then(|| format!("DescribeTransactions of {id:.80} got {described:?}; due was {due:?}"))
}

pub(super) fn describes(described: &Described, state: &IdState) -> bool {
    let log = &state.log;
    let topics: SortedSet<_> = described.topics.iter().map(|it| &it.topic).collect();
    let partitions = described.topics.iter().flat_map(|it| {
        it.partitions.iter().map(|index| TopicPartition { topic: it.topic.clone(), partition: *index })
    });
    let partitions: SortedSet<_> = partitions.collect();

    // A prepared transaction drops each partition that has its marker.
    let has_partitions = if state.is_prepared() {
        partitions.is_subset(&log.partitions)
    } else {
        partitions == log.partitions
    };
    has_partitions
        && topics.len() == described.topics.len()
        && (described.producer_id.0, described.producer_epoch) == (log.producer_id.0, log.producer_epoch.0)
        && described.transaction_state.as_str() == STATES[log.state as usize]
        && (described.transaction_timeout_ms, described.transaction_start_time_ms)
            == (log.timeout_ms, log.start_ms)
}

fn check_list(
    (broker, now): (&Broker, Now),
    ledgers: &Ledgers,
    request: &ListTransactionsRequest,
    response: &ListTransactionsResponse,
) -> Option<String> {
    let mut led = Vec::new();
    broker.hosted(&mut |partition, replica| {
        led.extend((replica.leader && partition.topic.as_str() == TRANSACTION_STATE).then_some(partition.id));
    });
    let error = outcome(response.error_code);
    if led.iter().any(|tp| broker.coordinator(*tp).is_none()) {
        return error
            .is_none()
            .then(|| "ListTransactions succeeded while a coordinator was loading".to_owned());
    }
    if led.is_empty() || led.len() != ledgers.len() {
        return None;
    }

    let mut due = Vec::new();
    for ledger in ledgers.values() {
        for id in ledger.ids.keys() {
            let Some(state) = ledger.facts((broker, now), id).committed else { continue };
            if is_wanted(request, id, state, now.wall_ms)? {
                due.push((id.as_str(), state.producer().id, STATES[state.log.state as usize]));
            }
        }
    }
    let listed = response.transaction_states.iter();
    let mut listed: Vec<_> = listed
        .map(|it| (it.transactional_id.as_str(), it.producer_id.0, it.transaction_state.as_str()))
        .collect();
    listed.stable_sort();
    due.stable_sort();

    let unknown: Vec<_> =
        request.state_filters.iter().filter(|it| !STATES.contains(&it.as_str())).cloned().collect();
    matches_pattern(request, "")?;
    let is_right = error.is_none() && listed == due && response.unknown_state_filters == unknown;
    (!is_right).then(|| format!("{request:?} at {} ms got {response:?}; due was {due:?}", now.wall_ms))
}

/// Applies the filters. Returns `None` if the pattern is too hard.
pub(super) fn is_wanted(
    request: &ListTransactionsRequest,
    id: &str,
    state: &IdState,
    now_ms: i64,
) -> Option<bool> {
    let producers = &request.producer_id_filters;
    let states = &request.state_filters;
    Some(
        matches_pattern(request, id)?
            && (producers.is_empty() || producers.iter().any(|it| it.0 == state.producer().id))
            && (states.is_empty() || states.iter().any(|it| it.as_str() == STATES[state.log.state as usize]))
            && (request.duration_filter < 0 || now_ms - state.log.start_ms > request.duration_filter),
    )
}

/// Knows names, and names that are followed by `.*`.
fn matches_pattern(request: &ListTransactionsRequest, id: &str) -> Option<bool> {
    let pattern = request.transactional_id_pattern.as_deref().filter(|it| !it.is_empty()).unwrap_or(".*");
    let prefix = pattern.strip_suffix(".*");
    let is_plain = prefix.unwrap_or(pattern).chars().all(|it| it.is_ascii_alphanumeric() || it == '-');
    is_plain.then(|| prefix.map_or(id == pattern, |prefix| id.starts_with(prefix)))
}

fn check_producers(broker: &Broker, topic: &TopicName, answer: &PartitionResponse) -> Option<String> {
    let tp = lookup::partition_id(broker, topic, answer.partition_index);
    let is_legal = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    let mut due = Vec::new();
    let due_error = match tp {
        _ if topic.is_empty() || !topic.chars().all(is_legal) => Some(ErrorCode::InvalidTopicException),
        None if matches!(topic.as_str(), "." | "..") || topic.len() > 249 => {
            Some(ErrorCode::InvalidTopicException)
        }
        None => Some(ErrorCode::UnknownTopicOrPartition),
        Some(tp) => {
            TransactionsView(broker).log(tp)?.producers(&mut |it| {
                let open_since = it.current_txn_first_offset.map_or(-1, |offset| offset.0);
                due.push((it.producer_id.0, i32::from(it.producer_epoch.0), it.last_sequence, open_since));
            });
            None
        }
    };

    let active = answer.active_producers.iter();
    let active =
        active.map(|it| (it.producer_id.0, it.producer_epoch, it.last_sequence, it.current_txn_start_offset));
    due.retain(|(producer_id, ..)| *producer_id >= 0);
    let is_right = outcome(answer.error_code) == due_error && active.eq(due.iter().copied());
    (!is_right).then(|| {
        format!(
            "DescribeProducers of {} got {answer:?}; due was {} with {due:?}",
            topic.as_str(),
            lookup::in_words(due_error)
        )
    })
}
