//! Batches verification requests to transaction coordinators (`AddPartitionsToTxnManager` in Kafka).
//!
//! A leader checks with the coordinator before it appends a transaction's first record to a partition
//! (KIP-890).

mod inspect;

use trial_node::{NodeId, ProducerEpoch, ProducerId, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use trial_wire::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, TransactionalId};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use crate::replica::VerificationId;

/// The inter-broker version of AddPartitionsToTxn, which supports TRANSACTION_ABORTABLE.
const VERSION: i16 = 5;

/// The per-partition results of one verification.
pub(crate) type VerificationResult = (VerificationId, Vec<(TopicPartition, Result<(), ErrorCode>)>);

/// A request to verify partitions for one transaction.
#[derive(Clone, Debug)]
pub(crate) struct Verification {
    pub verification_id: VerificationId,
    pub transactional_id: StrBytes,
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    pub partitions: Vec<TopicPartition>,
    /// True to add the partitions to the transaction, false to only verify them.
    pub add: bool,
}

impl Verification {
    /// Fails every partition with `error`.
    pub fn all(self, error: ErrorCode) -> VerificationResult {
        (self.verification_id, self.partitions.into_iter().map(|tp| (tp, Err(error))).collect())
    }
}

/// The in-flight and queued verifications for one broker. At most one is queued per transactional id.
#[derive(Clone, Debug, Default)]
struct Queue {
    in_flight: Option<Vec<Verification>>,
    next: SortedMap<StrBytes, Verification>,
}

/// Batches verifications by broker, with at most one request in flight to each.
#[derive(Clone, Debug, Default)]
pub(crate) struct Verifier {
    queues: SortedMap<NodeId, Queue>,
}

impl Verifier {
    /// Queues a verification for broker `to`. If one is already queued for the same transactional id, fails
    /// the superseded one and returns its result.
    pub fn ask(&mut self, to: NodeId, verification: Verification) -> Option<VerificationResult> {
        let queue = self.queues.entry(to).or_default();
        let mut settled = None;
        if let Some(earlier) = queue.next.get(&verification.transactional_id) {
            if earlier.producer_epoch > verification.producer_epoch {
                return Some(verification.all(ErrorCode::InvalidProducerEpoch));
            }
            // If the epochs are equal, the client must have abandoned the earlier request.
            let error = match earlier.producer_epoch < verification.producer_epoch {
                true => ErrorCode::InvalidProducerEpoch,
                false => ErrorCode::NetworkException,
            };
            settled = queue.next.remove(&verification.transactional_id).map(|earlier| earlier.all(error));
        }
        queue.next.insert(verification.transactional_id.clone(), verification);
        settled
    }

    /// The next request to send to broker `to`, with its version, unless one is in flight.
    pub fn next_request(&mut self, to: NodeId) -> Option<(i16, RequestKind)> {
        let queue = self.queues.get_mut(&to)?;
        if queue.in_flight.is_some() || queue.next.is_empty() {
            return None;
        }
        let verifications: Vec<Verification> = std::mem::take(&mut queue.next).into_values().collect();
        let transactions = verifications.iter().map(|verification| {
            AddPartitionsToTxnTransaction::default()
                .with_transactional_id(TransactionalId(verification.transactional_id.clone()))
                .with_producer_id(verification.producer_id.0.into())
                .with_producer_epoch(verification.producer_epoch.0)
                .with_verify_only(!verification.add)
                .with_topics(by_topic(&verification.partitions))
        });
        let body = AddPartitionsToTxnRequest::default().with_transactions(transactions.collect()).into();
        queue.in_flight = Some(verifications);
        Some((VERSION, body))
    }

    /// Completes the in-flight request to broker `to`. `response` is `None` if the request failed.
    pub fn answered(&mut self, to: NodeId, response: Option<ResponseKind>) -> Vec<VerificationResult> {
        let verifications =
            self.queues.get_mut(&to).and_then(|queue| queue.in_flight.take()).unwrap_or_default();
        let all = |error: ErrorCode| {
            verifications.iter().cloned().map(|verification| verification.all(error)).collect()
        };
        let response = match response {
            Some(ResponseKind::AddPartitionsToTxn(response)) => response,
            Some(_) | None => return all(ErrorCode::NetworkException),
        };
        match ErrorCode::try_from_code(response.error_code) {
            Some(error) => all(error),
            None => verifications.into_iter().map(|verification| verdict(verification, &response)).collect(),
        }
    }
}

fn by_topic(partitions: &[TopicPartition]) -> Vec<AddPartitionsToTxnTopic> {
    let mut topics: Vec<AddPartitionsToTxnTopic> = Vec::new();
    for tp in partitions {
        match topics.iter_mut().find(|topic| topic.name == tp.topic) {
            Some(topic) => topic.partitions.push(tp.partition),
            None => topics.push(
                AddPartitionsToTxnTopic::default()
                    .with_name(tp.topic.clone())
                    .with_partitions(vec![tp.partition]),
            ),
        }
    }
    topics
}

fn verdict(verification: Verification, response: &AddPartitionsToTxnResponse) -> VerificationResult {
    let mut results = response.results_by_transaction.iter();
    let Some(result) = results.find(|result| *result.transactional_id == verification.transactional_id)
    else {
        return verification.all(ErrorCode::UnknownServerError);
    };
    let mut results = Vec::new();
    for topic in &result.topic_results {
        for partition in &topic.results_by_partition {
            let tp = TopicPartition { topic: topic.name.clone(), partition: partition.partition_index };
            results.push((
                tp,
                match ErrorCode::try_from_code(partition.partition_error_code) {
                    None => Ok(()),
                    // Producers expect INVALID_PRODUCER_EPOCH here.
                    Some(ErrorCode::ProducerFenced) => Err(ErrorCode::InvalidProducerEpoch),
                    Some(error) => Err(error),
                },
            ));
        }
    }
    (verification.verification_id, results)
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::add_partitions_to_txn_response::{
        AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
    };

    use super::*;

    const TO: NodeId = NodeId(2);

    fn tp(partition: i32) -> TopicPartition {
        TopicPartition::new("orders".to_owned(), partition)
    }

    fn verification(verification_id: u64, id: &str, epoch: i16, partitions: &[i32]) -> Verification {
        Verification {
            verification_id: VerificationId(verification_id),
            transactional_id: StrBytes::from(id.to_owned()),
            producer_id: ProducerId(9),
            producer_epoch: ProducerEpoch(epoch),
            partitions: partitions.iter().map(|partition| tp(*partition)).collect(),
            add: true,
        }
    }

    /// The transactional ids of the next request.
    fn next(verifier: &mut Verifier) -> Option<Vec<String>> {
        let (version, body) = verifier.next_request(TO)?;
        assert_eq!(version, 5);
        let RequestKind::AddPartitionsToTxn(request) = body else { panic!("{body:?}") };
        Some(
            request.transactions.iter().map(|transaction| transaction.transactional_id.to_string()).collect(),
        )
    }

    fn answer(results: &[(&str, i32, i16)]) -> Option<ResponseKind> {
        let results = results.iter().map(|(id, partition, error)| {
            let partition = AddPartitionsToTxnPartitionResult::default()
                .with_partition_index(*partition)
                .with_partition_error_code(*error);
            let topic = AddPartitionsToTxnTopicResult::default()
                .with_name(tp(0).topic)
                .with_results_by_partition(vec![partition]);
            AddPartitionsToTxnResult::default()
                .with_transactional_id(TransactionalId(StrBytes::from((*id).to_owned())))
                .with_topic_results(vec![topic])
        });
        Some(AddPartitionsToTxnResponse::default().with_results_by_transaction(results.collect()).into())
    }

    #[test]
    fn verifications_are_batched_while_a_request_is_in_flight() {
        let mut verifier = Verifier::default();
        assert_eq!(verifier.ask(TO, verification(1, "a", 0, &[0])), None);
        assert_eq!(next(&mut verifier), Some(vec!["a".to_owned()]));
        assert_eq!(verifier.ask(TO, verification(2, "b", 0, &[0])), None);
        assert_eq!(verifier.ask(TO, verification(3, "c", 0, &[1])), None);
        assert_eq!(next(&mut verifier), None);
        let verdicts = verifier.answered(TO, answer(&[("a", 0, 0)]));
        assert_eq!(verdicts, [(VerificationId(1), vec![(tp(0), Ok(()))])]);
        assert_eq!(next(&mut verifier), Some(vec!["b".to_owned(), "c".to_owned()]));
        let fenced = ErrorCode::ProducerFenced.code();
        let verdicts = verifier.answered(TO, answer(&[("c", 1, 0), ("b", 0, fenced)]));
        let invalid = (VerificationId(2), vec![(tp(0), Err(ErrorCode::InvalidProducerEpoch))]);
        assert_eq!(verdicts, [invalid, (VerificationId(3), vec![(tp(1), Ok(()))])]);
    }

    #[test]
    fn a_lost_request_is_an_error_for_each_of_its_partitions() {
        let mut verifier = Verifier::default();
        verifier.ask(TO, verification(1, "a", 0, &[0, 1]));
        assert!(next(&mut verifier).is_some());
        let error = Err(ErrorCode::NetworkException);
        let verdicts = verifier.answered(TO, None);
        assert_eq!(verdicts, [(VerificationId(1), vec![(tp(0), error), (tp(1), error)])]);
    }

    #[test]
    fn the_newer_epoch_wins_for_the_same_transactional_id() {
        let mut verifier = Verifier::default();
        verifier.ask(TO, verification(1, "a", 3, &[0]));
        let retried = (VerificationId(1), vec![(tp(0), Err(ErrorCode::NetworkException))]);
        assert_eq!(verifier.ask(TO, verification(2, "a", 3, &[0])), Some(retried));
        let fenced = |verification_id| {
            (VerificationId(verification_id), vec![(tp(0), Err(ErrorCode::InvalidProducerEpoch))])
        };
        assert_eq!(verifier.ask(TO, verification(3, "a", 2, &[0])), Some(fenced(3)));
        assert_eq!(verifier.ask(TO, verification(4, "a", 4, &[0])), Some(fenced(2)));
        assert_eq!(next(&mut verifier), Some(vec!["a".to_owned()]));
    }
}
