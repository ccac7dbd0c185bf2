//! AddPartitionsToTxn (KIP-98): adds partitions to a producer's transaction.
//!
//! Versions 4 and later are sent by brokers. They batch several transactions and can verify a partition
//! instead of adding it (KIP-890).

use trial_node::view::CoordinatorKind;
use trial_wire::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use trial_wire::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use trial_wire::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, TopicName, refusal};

use super::Call;
use super::coordinated::{Part, answers, by_partition, serve_parts};
use crate::Broker;

/// The first version that batches transactions.
const BATCHED_VERSION: i16 = 4;

pub(super) fn serve(call: &mut Call<'_, '_>, request: AddPartitionsToTxnRequest) {
    let kind = CoordinatorKind::Transaction;
    let mut parts = Vec::new();
    if call.token.api_version < BATCHED_VERSION {
        let partition = call.broker.coordinator_partition(kind, &request.v3_and_below_transactional_id);
        parts.push(match refused(call.broker, &request.v3_and_below_topics, true) {
            Some(results) => Part::Done(
                AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(results).into(),
            ),
            None => Part::Ask(partition, request.into(), refuse),
        });
    } else {
        let mut fit = Vec::new();
        for transaction in request.transactions {
            match refused(call.broker, &transaction.topics, false) {
                Some(results) => parts.push(Part::Done(batched(vec![result(&transaction, results)]))),
                None => fit.push(transaction),
            }
        }

        let fit = by_partition(call.broker, kind, fit, |transaction| transaction.transactional_id.as_str());
        parts.extend(fit.into_iter().map(|(partition, transactions)| {
            let part = AddPartitionsToTxnRequest::default().with_transactions(transactions);
            Part::Ask(partition, part.into(), refuse)
        }));
    }

    serve_parts(call, kind, parts, merge);
}

/// Returns error results if a partition does not exist or a client names an internal topic, which no ACL
/// permits. The remaining partitions get OPERATION_NOT_ATTEMPTED.
fn refused(
    broker: &Broker,
    topics: &[AddPartitionsToTxnTopic],
    from_client: bool,
) -> Option<Vec<AddPartitionsToTxnTopicResult>> {
    let image = &broker.published.image;
    let error = |name: &TopicName, partition: i32| {
        let exists =
            || image.topic_named(name).is_some_and(|topic| topic.partitions.contains_key(&partition));
        if from_client && trial_coordinator::is_internal(name.as_str()) {
            Some(ErrorCode::TopicAuthorizationFailed)
        } else {
            (!exists()).then_some(ErrorCode::UnknownTopicOrPartition)
        }
    };
    let is_fine = |topic: &AddPartitionsToTxnTopic| {
        topic.partitions.iter().all(|partition| error(&topic.name, *partition).is_none())
    };
    (!topics.iter().all(is_fine)).then(|| {
        refusal::add_partitions(topics, |name, partition| {
            error(name, partition).unwrap_or(ErrorCode::OperationNotAttempted)
        })
    })
}

fn result(
    transaction: &AddPartitionsToTxnTransaction,
    results: Vec<AddPartitionsToTxnTopicResult>,
) -> AddPartitionsToTxnResult {
    AddPartitionsToTxnResult::default()
        .with_transactional_id(transaction.transactional_id.clone())
        .with_topic_results(results)
}

fn batched(results: Vec<AddPartitionsToTxnResult>) -> ResponseKind {
    AddPartitionsToTxnResponse::default().with_results_by_transaction(results).into()
}

pub(super) fn refuse(request: &RequestKind, version: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::AddPartitionsToTxn(request) = request else { unreachable!("wrong request type") };
    if version < BATCHED_VERSION {
        let results = refusal::add_partitions(&request.v3_and_below_topics, |_, _| error);
        return AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(results).into();
    }
    let refused = request.transactions.iter();
    batched(
        refused
            .map(|refused| result(refused, refusal::add_partitions(&refused.topics, |_, _| error)))
            .collect(),
    )
}

/// Concatenates the parts' transactions. Unbatched versions have a single part.
fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let mut parts = answers!(parts, AddPartitionsToTxn);
    let mut merged = parts.next().unwrap_or_default();
    merged.results_by_transaction.extend(parts.flat_map(|part| part.results_by_transaction));
    merged.into()
}
