//! Judges the answers to InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_node::view::{BrokerView, CoordinatorKind};
use trial_node::{ConnId, Effect, Now, Request, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::ledger::{Ledger, Ledgers};
use super::lookup::{self, Appended, Fate, Home, Outcome, RequestId, outcome};
use super::machine::{self, Asked, Due, NEW_ID, Producer};
use crate::Breaches;

/// The first version of AddPartitionsToTxn that is for brokers.
const BATCHED: i16 = 4;

/// The unanswered requests of one broker.
#[derive(Clone, Default)]
pub(super) struct Calls(Vec<Call>);

/// The transactional id to which each producer id of the cluster was given, if any.
pub(super) type Issued = SortedMap<i64, Option<StrBytes>>;

#[derive(Clone)]
struct Call {
    id: RequestId,
    version: i16,
    stage: Stage,
    parts: Vec<Part>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The present step serves it.
    Arriving,
    /// It waits behind another request, so the state that it will meet is unknown.
    Held,
    Served,
}

/// The share of one transactional id in a request.
#[derive(Clone)]
struct Part {
    id: Option<StrBytes>,
    asked: Asked,
    /// `None` if it cannot be known.
    promise: Option<Promise>,
}

#[derive(Clone)]
struct Promise {
    answer: Answer,
    /// The record that must be committed first.
    after: Option<Appended>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Answer {
    /// One for each partition, or one for all.
    outcomes: Vec<Outcome>,
    producer: Option<Producer>,
}

impl Calls {
    pub fn arrive(&mut self, scene: (&Broker, Now), ledgers: &Ledgers, conn: ConnId, request: &Request) {
        let mut parts = parts(scene.0, request);
        if parts.is_empty() {
            return;
        }

        let version = request.api_version;
        let is_first = |(place, part): (usize, &Part)| parts[..place].iter().all(|other| other.id != part.id);
        let is_at_once = TransactionsView(scene.0).serves_at_once(conn);
        let stage =
            if is_at_once && parts.iter().enumerate().all(is_first) { Stage::Arriving } else { Stage::Held };
        for part in parts.iter_mut().filter(|_| stage == Stage::Arriving) {
            part.promise = part.promise(scene, ledgers, &request.body, version);
        }
        let id = RequestId { conn, correlation_id: request.correlation_id };
        self.0.insert(0, Call { id, version, stage, parts });
    }

    /// Lists what the present step may serve, the request that it brought first.
    pub fn unserved(&self) -> Vec<(&StrBytes, &Asked)> {
        let parts = self.0.iter().filter(|call| call.stage != Stage::Served).flat_map(|call| &call.parts);
        parts.filter_map(|part| Some((part.id.as_ref()?, &part.asked))).collect()
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.0.retain(|call| call.id.conn != conn);
    }

    pub fn after(
        &mut self,
        broker: &Broker,
        effects: &[Effect],
        (ledgers, issued): (&Ledgers, &mut Issued),
        out: &mut Breaches,
    ) {
        self.0.retain_mut(|call| {
            let fate = call.id.fate(effects);
            if matches!(fate, Fate::Closed) {
                return false;
            }
            if call.stage == Stage::Arriving {
                call.stage = Stage::Served;
                for part in &mut call.parts {
                    part.find_record(broker, ledgers, out);
                }
            }

            if let Fate::Answered(response) = fate {
                for part in &call.parts {
                    let answer = part.answer_in(response, call.version);
                    part.check(broker, answer.as_ref(), out);
                    part.check_issued(answer.and_then(|answer| answer.producer), issued, out);
                }
                return false;
            }

            let is_overdue = call.parts.iter().all(|part| part.is_ready(broker));
            if is_overdue {
                out.push(format!(
                    "{} got no answer, though it has nothing to wait for",
                    call.parts[0].in_words()
                ));
            }
            !is_overdue
        });
    }
}

impl Part {
    fn promise(
        &self,
        (broker, now): (&Broker, Now),
        ledgers: &Ledgers,
        body: &RequestKind,
        version: i16,
    ) -> Option<Promise> {
        let at_once = |answer| Some(Promise { answer, after: None });
        if let Some(outcomes) = self.malformed(broker, body, version) {
            return at_once(Answer { outcomes, producer: None });
        }
        let id = self.id.as_ref()?;
        let (tp, ledger) = match route(broker, ledgers, id)? {
            Ok((_, ledger)) if !ledger.coordinator(broker).is_serving() => {
                return at_once(self.same(Some(ErrorCode::CoordinatorLoadInProgress), None));
            }
            Ok(found) => found,
            Err(error) => return at_once(self.same(Some(error), None)),
        };

        let facts = ledger.facts((broker, now), id);
        let once_written = |answer| {
            let record = Appended { tp, leader_epoch: ledger.leader_epoch, offset: ledger.read_to };
            Some(Promise { answer, after: Some(record) })
        };
        // Older clients do not know PRODUCER_FENCED (KIP-588).
        let knows_fenced = version >= if matches!(self.asked, Asked::Init { .. }) { 4 } else { 2 };
        match (machine::due(id, &self.asked, &facts), &self.asked) {
            (Due::Refuse(ErrorCode::ProducerFenced), _) if !knows_fenced => {
                at_once(self.same(Some(ErrorCode::InvalidProducerEpoch), None))
            }
            (Due::Refuse(error), _) => at_once(self.same(Some(error), None)),
            (Due::Agree, Asked::Verify { partitions, .. }) => {
                let joined = &facts.committed?.log.partitions;
                let verdict = |tp| (!joined.contains(tp)).then_some(ErrorCode::TransactionAbortable);
                at_once(Answer { outcomes: partitions.iter().map(verdict).collect(), producer: None })
            }
            (Due::Agree, _) => at_once(self.same(None, Some(facts.committed?.successor()))),
            (Due::Write(next), _) => once_written(self.same(None, Some(next.successor()))),
            (Due::Fence(_), _) => once_written(self.same(Some(ErrorCode::ConcurrentTransactions), None)),
        }
    }

    /// Returns the errors for a request that any broker refuses.
    fn malformed(&self, broker: &Broker, body: &RequestKind, version: i16) -> Option<Vec<Outcome>> {
        match (&self.asked, body) {
            (Asked::Init { producer: Some(producer), .. }, _) => {
                (producer.id == -1 || producer.epoch == -1).then(|| vec![Some(ErrorCode::InvalidRequest)])
            }
            (
                Asked::Add { partitions, .. } | Asked::Verify { partitions, .. },
                RequestKind::AddPartitionsToTxn(_),
            ) => {
                let error = |tp: &TopicPartition| {
                    if version < BATCHED && trial_coordinator::is_internal(tp.topic.as_str()) {
                        return Some(ErrorCode::TopicAuthorizationFailed);
                    }
                    let found = lookup::partition_id(broker, &tp.topic, tp.partition);
                    found.is_none().then_some(ErrorCode::UnknownTopicOrPartition)
                };
                let all = partitions.iter().map(|tp| error(tp).or(Some(ErrorCode::OperationNotAttempted)));
                partitions.iter().any(|tp| error(tp).is_some()).then(|| all.collect())
            }
            _ => None,
        }
    }

    /// Builds an answer that is the same for all partitions. Only some requests are told the producer.
    fn same(&self, outcome: Outcome, producer: Option<Producer>) -> Answer {
        let (count, is_told) = match &self.asked {
            Asked::Add { partitions, .. } | Asked::Verify { partitions, .. } => (partitions.len(), false),
            Asked::Init { .. } => (1, true),
            Asked::End { may_bump, .. } => (1, *may_bump),
        };
        Answer { outcomes: vec![outcome; count], producer: producer.filter(|_| is_told) }
    }

    /// Checks that the step which served the request has written the record that was due.
    fn find_record(&mut self, broker: &Broker, ledgers: &Ledgers, out: &mut Breaches) {
        let (Some(id), Some(Promise { answer, after: Some(record) })) = (&self.id, &mut self.promise) else {
            return;
        };
        let Some(ledger) = ledgers.get(&record.tp) else {
            self.promise = None;
            return;
        };

        let needs_id = answer.producer.is_some_and(|producer| producer.id == NEW_ID.0);
        let tracked = ledger.ids.get(id.as_str());
        if let Some(tracked) = tracked.filter(|it| it.written_at.is_some_and(|at| at >= record.offset)) {
            if needs_id {
                answer.producer = tracked.logged.as_ref().map(|state| state.successor());
            }
            return;
        }

        let is_exhausted = tracked
            .and_then(|it| it.logged.as_ref())
            .is_some_and(|it| it.producer().epoch >= machine::LAST_EPOCH);
        self.promise = if needs_id || is_exhausted {
            // The broker may be waiting for a block of ids.
            None
        } else if TransactionsView(broker).is_writable(record.tp) {
            out.push(format!("{} was to be accepted, but the coordinator wrote nothing", self.in_words()));
            None
        } else {
            Some(Promise { answer: self.same(Some(ErrorCode::CoordinatorNotAvailable), None), after: None })
        };
    }

    fn is_ready(&self, broker: &Broker) -> bool {
        let Some(promise) = &self.promise else { return false };
        promise.after.is_none_or(|record| {
            let is_changing = |it: &trial_coordinator::transaction::TransactionCoordinator| {
                self.id.as_ref().is_some_and(|id| it.is_changing(id))
            };
            !TransactionsView(broker).coordinator(record.tp).is_some_and(is_changing)
        })
    }

    fn answer_in(&self, response: &ResponseKind, version: i16) -> Option<Answer> {
        let single = |code, producer: Option<Producer>| {
            Some(Answer { outcomes: vec![outcome(code)], producer: producer.filter(|_| code == 0) })
        };
        match response {
            ResponseKind::InitProducerId(it) => {
                single(it.error_code, Some(Producer { id: it.producer_id.0, epoch: it.producer_epoch }))
            }
            ResponseKind::EndTxn(it) => {
                let producer = Producer { id: it.producer_id.0, epoch: it.producer_epoch };
                single(it.error_code, (version >= 5).then_some(producer))
            }
            ResponseKind::AddOffsetsToTxn(it) => single(it.error_code, None),
            ResponseKind::AddPartitionsToTxn(it) => {
                let mut results = it.results_by_transaction.iter();
                let topics = match version {
                    ..BATCHED => &it.results_by_topic_v3_and_below,
                    _ => {
                        &results
                            .find(|result| Some(&result.transactional_id.0) == self.id.as_ref())?
                            .topic_results
                    }
                };
                let partitions = topics.iter().flat_map(|topic| &topic.results_by_partition);
                Some(Answer {
                    outcomes: partitions.map(|it| outcome(it.partition_error_code)).collect(),
                    producer: None,
                })
            }
            _ => None,
        }
    }

    fn check(&self, broker: &Broker, answer: Option<&Answer>, out: &mut Breaches) {
        let Some(Promise { answer: due, after }) = &self.promise else { return };
        let is = |error| answer == Some(&self.same(Some(error), None));
        let is_right = match after.map(|record| record.is_committed(broker)) {
            None => answer == Some(due),
            Some(Some(is_committed)) => {
                (answer == Some(due) && is_committed) || is(ErrorCode::CoordinatorNotAvailable)
            }
            Some(None) => {
                answer == Some(due) || is(ErrorCode::CoordinatorNotAvailable) || is(ErrorCode::NotCoordinator)
            }
        };
        if !is_right {
            let when =
                after.map_or(String::new(), |record| format!(" once offset {} is committed", record.offset));
            out.push(format!("{} got {answer:?}; due was {due:?}{when}", self.in_words()));
        }
    }

    fn check_issued(&self, given: Option<Producer>, issued: &mut Issued, out: &mut Breaches) {
        let Some(given) = given.filter(|_| matches!(self.asked, Asked::Init { .. })) else { return };
        let earlier = issued.insert(given.id, self.id.clone());
        let is_right = match &self.id {
            Some(_) => earlier.is_none_or(|owner| owner == self.id),
            None => earlier.is_none() && given.epoch == 0,
        };
        if !is_right || given.id < 0 {
            out.push(format!("{} got {given:?}; due was an id of its own", self.in_words()));
        }
    }

    fn in_words(&self) -> String {
        let id = self.id.as_ref().map_or("a producer without a transactional id", |id| id.as_str());
        format!("{:?} of {id:.80}", self.asked)
    }
}

/// Finds the ledger of a transactional id, or the error for a broker that does not serve it. `None` if neither is known.
pub(super) fn route<'a>(
    broker: &Broker,
    ledgers: &'a Ledgers,
    id: &str,
) -> Option<Result<(trial_node::TopicIdPartition, &'a Ledger), ErrorCode>> {
    match lookup::home(broker, CoordinatorKind::Transaction, id) {
        Home::Unknown => None,
        Home::At(tp) if broker.coordinator(tp).is_some() => ledgers.get(&tp).map(|ledger| Ok((tp, ledger))),
        Home::At(tp) if lookup::led(broker, tp).is_some() => Some(Err(ErrorCode::CoordinatorLoadInProgress)),
        Home::At(_) | Home::NoTopic => Some(Err(ErrorCode::NotCoordinator)),
    }
}

fn parts(broker: &Broker, request: &Request) -> Vec<Part> {
    let part = |id: &StrBytes, asked| Part { id: Some(id.clone()), asked, promise: None };
    match &*request.body {
        RequestKind::InitProducerId(it) => {
            let producer = Producer { id: it.producer_id.0, epoch: it.producer_epoch };
            let producer = Some(producer).filter(|it| it.id != -1 || it.epoch != -1);
            let asked = Asked::Init { producer, timeout_ms: it.transaction_timeout_ms };
            vec![Part { id: it.transactional_id.clone().map(|id| id.0), asked, promise: None }]
        }
        RequestKind::EndTxn(it) => {
            let producer = Producer { id: it.producer_id.0, epoch: it.producer_epoch };
            let may_bump = request.api_version >= 5;
            vec![part(&it.transactional_id, Asked::End { producer, commit: it.committed, may_bump })]
        }

        RequestKind::AddOffsetsToTxn(it) => {
            let producer = Producer { id: it.producer_id.0, epoch: it.producer_epoch };
            let topic = lookup::internal_topic(CoordinatorKind::Group);
            let existing =
                TransactionsView(broker).image().topic_named(&topic).map(|it| it.partitions.len() as i32);
            let count = existing.unwrap_or(broker.effective_config().offsets_topic_num_partitions);
            let partitions = vec![TopicPartition { topic, partition: lookup::place(&it.group_id, count) }];
            vec![part(&it.transactional_id, Asked::Add { producer, partitions, may_bump: false })]
        }

        RequestKind::AddPartitionsToTxn(it) if request.api_version < BATCHED => {
            let producer =
                Producer { id: it.v3_and_below_producer_id.0, epoch: it.v3_and_below_producer_epoch };
            let partitions = flattened(&it.v3_and_below_topics);
            vec![part(
                &it.v3_and_below_transactional_id,
                Asked::Add { producer, partitions, may_bump: false },
            )]
        }
        RequestKind::AddPartitionsToTxn(it) => {
            let parts = it.transactions.iter().map(|it| {
                let producer = Producer { id: it.producer_id.0, epoch: it.producer_epoch };
                let partitions = flattened(&it.topics);
                let asked = match it.verify_only {
                    true => Asked::Verify { producer, partitions },
                    false => Asked::Add { producer, partitions, may_bump: true },
                };
                part(&it.transactional_id, asked)
            });
            parts.collect()
        }
        _ => Vec::new(),
    }
}

fn flattened(topics: &[AddPartitionsToTxnTopic]) -> Vec<TopicPartition> {
    let named =
        |topic: &AddPartitionsToTxnTopic, partition| TopicPartition { topic: topic.name.clone(), partition };
    topics.iter().flat_map(|topic| topic.partitions.iter().map(move |index| named(topic, *index))).collect()
}
