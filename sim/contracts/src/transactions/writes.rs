//! Follows a producer's write through its verification, its append and its answer.

use trial_broker::replica::{TransactionsView, UnverifiedWrite};
use trial_broker::{Broker, Token};
use trial_log::ProducerView;
use trial_node::view::CoordinatorKind;
use trial_node::{ConnId, Effect, Now, Offset, ProducerId, Request, TopicPartition};
use trial_wire::messages::{AddPartitionsToTxnResponse, ProduceRequest};
use trial_wire::{Batch, ErrorCode, RequestKind, ResponseKind};

use super::lookup::{self, Fate, Home, Outcome, RequestId, in_words, outcome};
use super::sequence::{self, Verdict};
use super::write::{BY_TOPIC_ID, Due, Part, Write, fits_commit, fits_produce, passed_on};
use crate::Breaches;

/// The writes to one broker.
#[derive(Clone, Default)]
pub(super) struct Writes {
    /// Those that the present step deals with.
    handled: Vec<(Write, Course)>,
    /// The number of requests that waited for their turn before the step.
    held: usize,
    /// Those that have been decided, with the offset of each part that was appended.
    unanswered: Vec<(Write, Vec<Option<Offset>>)>,
}

/// What a step has to do with a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Course {
    /// Ask the coordinator.
    Ask,
    /// Ask the coordinator again in a while.
    AskLater,
    /// Append or refuse each part.
    Decide,
    /// Refuse some parts. The state afterwards is not known.
    Refuse,
}

impl Writes {
    pub fn arrive(&mut self, broker: &Broker, conn: ConnId, request: &Request) {
        let id = RequestId { conn, correlation_id: request.correlation_id };
        let (write, transactional_id, is_mixed) = match &*request.body {
            RequestKind::Produce(it) => (
                Write::of_produce(broker, id, request.api_version, it),
                it.transactional_id.as_ref(),
                is_mixed(it),
            ),
            RequestKind::TxnOffsetCommit(it) => {
                (Write::of_commit(broker, id, request.api_version, it), Some(&it.transactional_id), false)
            }
            _ => return,
        };
        let Some(mut write) = write.filter(|_| TransactionsView(broker).serves_at_once(conn)) else { return };
        self.held = TransactionsView(broker).held_requests();

        let verifies =
            broker.effective_config().transaction_partition_verification_enable || write.adds_partitions();
        let first = &mut write.parts[0];
        let course = match transactional_id.filter(|_| verifies) {
            Some(_) if is_mixed => {
                write
                    .parts
                    .iter_mut()
                    .for_each(|part| part.due = Due::Turned(ErrorCode::InvalidProducerIdMapping));
                Some(Course::Refuse)
            }
            Some(_) if write.acks.is_none() && sequence::is_fenced(&first.known, first.attempt.epoch) => {
                first.due = Due::Turned(ErrorCode::InvalidProducerEpoch);
                Some(Course::Decide)
            }
            Some(id) if write.parts.iter().any(|part| sequence::begins(&part.known, part.attempt)) => {
                self.queue(broker, &mut write, id)
            }
            _ => {
                write.judge(broker);
                Some(Course::Decide)
            }
        };
        self.handled.extend(course.map(|course| (write, course)));
    }

    /// Decides a write that needs its coordinator. Only the newest attempt of a transactional id stays in the queue.
    fn queue(&mut self, broker: &Broker, write: &mut Write, id: &str) -> Option<Course> {
        let view = TransactionsView(broker);
        let leader = match lookup::home(broker, CoordinatorKind::Transaction, id) {
            Home::Unknown => return None,
            Home::NoTopic => None,
            Home::At(tp) => view.image().partition(tp).map(|partition| partition.leader),
        };
        let begins = |part: &Part| sequence::begins(&part.known, part.attempt);
        let Some(leader) = leader.filter(|node| view.image().broker(*node).is_some_and(|it| !it.fenced))
        else {
            turn_away(write, begins, ErrorCode::CoordinatorNotAvailable);
            return Some(Course::Refuse);
        };

        let Some(earlier) = view.write_queued_for(leader, id) else { return Some(Course::Ask) };
        let epoch = write.parts.iter().find(|part| begins(part))?.attempt.epoch;
        if earlier.producer.1 > epoch {
            turn_away(write, begins, ErrorCode::InvalidProducerEpoch);
            return Some(Course::Refuse);
        }

        let mut replaced = Write::resumed(broker, &earlier)?;
        let error = if earlier.producer.1 < epoch {
            ErrorCode::InvalidProducerEpoch
        } else {
            ErrorCode::NetworkException
        };
        turn_away(&mut replaced, |part| earlier.guards.iter().any(|(tp, _)| *tp == part.tp), error);
        self.handled.push((replaced, Course::Refuse));
        None
    }

    /// Sees a coordinator's answer just before the leader does.
    pub fn verified(
        &mut self,
        (broker, now): (&Broker, Now),
        conn: ConnId,
        response: &AddPartitionsToTxnResponse,
    ) {
        let asked = TransactionsView(broker).writes_asked_on(conn);
        self.held = TransactionsView(broker).held_requests();
        let writes = asked.iter().filter_map(|waiting| resume((broker, now), waiting, response));
        self.handled.extend(writes);

        // Which of two writes of one producer comes first is not known.
        let ids: Vec<ProducerId> = self.handled.iter().flat_map(|(write, _)| producers(write)).collect();
        let is_shared = |id: &ProducerId| ids.iter().filter(|other| *other == id).count() > 1;
        if ids.iter().any(is_shared) || self.handled.len() < asked.len() {
            self.handled.clear();
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.unanswered.retain(|(write, _)| write.id.conn != conn);
    }

    pub fn after(&mut self, broker: &Broker, effects: &[Effect], out: &mut Breaches) {
        // A request that got its turn in this step has changed the state too.
        if !self.handled.is_empty() && TransactionsView(broker).held_requests() != self.held {
            self.handled.clear();
        }
        for (write, course) in self.handled.drain(..) {
            if write.parts.iter().all(|part| lookup::led(broker, part.tp).is_some()) {
                let offsets = check_course(broker, &write, course, out);
                let is_answered = write.acks != Some(0) && matches!(course, Course::Decide | Course::Refuse);
                self.unanswered.extend(is_answered.then_some((write, offsets)));
            }
        }

        self.unanswered.retain(|(write, offsets)| match write.id.fate(effects) {
            Fate::Waits => true,
            Fate::Closed => false,
            Fate::Answered(response) => {
                let parts = write.parts.iter().zip(offsets);
                out.extend(
                    parts.filter_map(|(part, offset)| check_answer(write.version, (part, *offset), response)),
                );
                false
            }
        });
    }
}

fn producers(write: &Write) -> Vec<ProducerId> {
    let mut ids: Vec<_> = write.parts.iter().map(|part| part.producer_id).collect();
    ids.dedup();
    ids
}

/// Returns true if transactional batches of several producers or epochs share the request.
fn is_mixed(request: &ProduceRequest) -> bool {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let headers = partitions.filter_map(|data| Batch::peek(data.records.as_deref()?).ok());
    let mut producers = headers
        .filter(|it| it.is_transactional() && it.producer_id >= 0)
        .map(|it| (it.producer_id, it.producer_epoch));
    producers.next().is_some_and(|first| producers.any(|other| other != first))
}

fn turn_away(write: &mut Write, is_concerned: impl Fn(&Part) -> bool, error: ErrorCode) {
    let error = passed_on(error, write.acks.is_some(), write.version);
    write.parts.iter_mut().filter(|part| is_concerned(part)).for_each(|part| part.due = Due::Turned(error));
}

fn resume(
    (broker, now): (&Broker, Now),
    waiting: &UnverifiedWrite<'_>,
    response: &AddPartitionsToTxnResponse,
) -> Option<(Write, Course)> {
    let mut write = Write::resumed(broker, waiting).filter(|_| response.error_code == 0)?;
    let mut results = response.results_by_transaction.iter();
    let topics =
        &results.find(|result| result.transactional_id.0 == *waiting.transactional_id)?.topic_results;
    let answers: Vec<(TopicPartition, Outcome)> = topics
        .iter()
        .flat_map(|topic| {
            topic.results_by_partition.iter().map(|it| {
                (
                    TopicPartition { topic: topic.name.clone(), partition: it.partition_index },
                    outcome(it.partition_error_code),
                )
            })
        })
        .collect();

    let is_busy = answers.iter().any(|(_, answer)| *answer == Some(ErrorCode::ConcurrentTransactions));
    if is_busy && write.adds_partitions() && waiting.produce.is_some_and(|(_, until)| now.mono < until) {
        return Some((write, Course::AskLater));
    }

    let is_produce = write.acks.is_some();
    for part in &mut write.parts {
        let Some((_, guard)) = waiting.guards.iter().find(|(tp, _)| *tp == part.tp) else { continue };
        match answers.iter().find(|(name, _)| *name == part.name)?.1 {
            Some(error) => part.due = Due::Turned(passed_on(error, is_produce, write.version)),
            None => part.known = sequence::confirmed(&part.known, part.attempt.epoch, *guard),
        }
    }
    write.judge(broker);

    // A group coordinator that is loading refuses the commit, whatever the verdict.
    let is_served =
        is_produce || trial_node::view::BrokerView::coordinator(broker, write.parts[0].tp).is_some();
    is_served.then_some((write, Course::Decide))
}

/// Checks the state after a step. Returns the offset of each part that was appended.
fn check_course(broker: &Broker, write: &Write, course: Course, out: &mut Breaches) -> Vec<Option<Offset>> {
    let view = TransactionsView(broker);
    let RequestId { conn, correlation_id } = write.id;
    let is_verifying = view.is_verifying(Token { conn, correlation_id, api_version: write.version });
    if is_verifying != matches!(course, Course::Ask | Course::AskLater) {
        let what =
            if is_verifying { "waits for its coordinator" } else { "does not wait for its coordinator" };
        out.push(format!("{} {what}; due was {course:?}", write.parts[0].in_words()));
    }

    let check = |part: &Part| {
        let after = view.log(part.tp)?.producer_view(part.producer_id);
        let offset = appended_at(part, &after);
        if !is_right_state(part, (course, write.adds_partitions()), &after) {
            out.push(format!("{} left {after:?}; due was {course:?}, {:?}", part.in_words(), part.due));
        }
        offset
    };
    write.parts.iter().map(check).collect()
}

fn appended_at(part: &Part, after: &ProducerView) -> Option<Offset> {
    let last = after.written.as_ref()?.batches.last()?;
    Some(last.first_offset).filter(|offset| *offset >= part.log_end)
}

fn is_right_state(part: &Part, (course, bumps_epoch): (Course, bool), after: &ProducerView) -> bool {
    let Part { known, attempt, .. } = part;
    match (course, part.due, appended_at(part, after)) {
        (Course::Ask, ..) if sequence::begins(known, *attempt) => after
            .verification
            .is_some_and(|it| *after == sequence::asking(known, *attempt, bumps_epoch, it.guard)),
        (Course::Refuse, Due::Turned(_), offset) => offset.is_none(),
        (Course::Refuse, ..) | (Course::Decide, Due::Unknown, _) => true,
        (Course::Decide, Due::Judged(Verdict::Append), Some(_)) if attempt.sequences.is_none() => {
            sequence::is_open(after, attempt.epoch) && after.verification.is_none()
        }
        (Course::Decide, Due::Judged(Verdict::Append), Some(offset)) => {
            *after == sequence::appended(known, *attempt, offset)
        }
        _ => after == known,
    }
}

fn check_answer(
    version: i16,
    (part, appended): (&Part, Option<Offset>),
    response: &ResponseKind,
) -> Option<String> {
    let (answer, offset, fits) = match response {
        ResponseKind::Produce(response) => {
            let topics = response.responses.iter().filter(|topic| match version {
                BY_TOPIC_ID.. => topic.topic_id == part.tp.topic_id,
                _ => topic.name == part.name.topic,
            });
            let Some(found) =
                topics.flat_map(|it| &it.partition_responses).find(|it| it.index == part.tp.partition)
            else {
                return Some(format!("{} is missing from its answer", part.in_words()));
            };
            let answer = (outcome(found.error_code), Offset(found.base_offset));
            (answer.0, found.base_offset, fits_produce(part.due, appended, answer))
        }
        ResponseKind::TxnOffsetCommit(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let mut answers = partitions.map(|it| outcome(it.error_code));
            let answer = answers.find(|answer| *answer != Some(ErrorCode::UnknownTopicOrPartition))?;
            (answer, -1, fits_commit(part.due, answer))
        }
        _ => return None,
    };
    (!fits).then(|| {
        format!(
            "{} got {} with offset {offset} in version {version}; due was {:?}",
            part.in_words(),
            in_words(answer),
            part.due
        )
    })
}
