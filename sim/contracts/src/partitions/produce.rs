//! The rules for Produce: what is appended, what is answered, and when.
//!
//! Requests with a transactional id wait for a verification, and are left to the rules for transactions.

use trial_node::{ConnId, Disk, Effect, KafkaFault, Offset, Time, TopicIdPartition};
use trial_sorted::Sort;
use trial_wire::messages::produce_request::PartitionProduceData;
use trial_wire::messages::produce_response::PartitionProduceResponse;
use trial_wire::messages::{ProduceRequest, ProduceResponse};
use trial_wire::{Batch, ErrorCode, Header};

use super::Call;
use super::admission::{self, Admission};
use super::replicas::Replica;
use super::scene::{Scene, spelled};
use crate::{Breaches, Step};

/// The first version whose errors name the current leader (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 10;
const TOPIC_ID_VERSION: i16 = 13;

#[derive(Clone, Default)]
pub(super) struct Produces(Vec<Pending>);

#[derive(Clone)]
struct Pending {
    call: Call,
    version: i16,
    acks: i16,
    deadline: Time,
    is_new: bool,
    /// In the order of the request.
    parts: Vec<Part>,
}

/// The records for one partition.
#[derive(Clone)]
struct Part {
    tp: TopicIdPartition,
    due: Due,
    /// The base offset and the LogAppendTime, once the records are in the log.
    receipt: Option<(i64, i64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Due {
    Refusal(Admission),
    Append(Header),
    /// The answer waits until the high watermark reaches this offset.
    Commit(Offset),
    Answer(Option<ErrorCode>),
    /// The wait is over, with an unknown result.
    AnyAnswer,
    Unknown,
}

impl Produces {
    pub fn asked(&mut self, scene: &Scene<'_>, call: Call, version: i16, request: &ProduceRequest) {
        if request.transactional_id.is_some() {
            return;
        }

        let all = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let mut headers = all.filter_map(|data| Batch::peek(data.records.as_ref()?).ok());
        let general = match request.acks {
            _ if headers.any(|it| it.is_transactional()) => {
                Some(ErrorCode::TransactionalIdAuthorizationFailed)
            }
            -1..=1 => None,
            _ => Some(ErrorCode::InvalidRequiredAcks),
        };

        let mut parts = Vec::new();
        for topic in &request.topic_data {
            let known = match version {
                TOPIC_ID_VERSION.. => scene.image.topic(topic.topic_id).ok_or(ErrorCode::UnknownTopicId),
                _ => scene.image.topic_named(&topic.name).ok_or(ErrorCode::UnknownTopicOrPartition),
            };
            for data in &topic.partition_data {
                let topic_id = known.map_or(topic.topic_id, |it| it.id);
                let tp = TopicIdPartition { topic_id, partition: data.index };
                let due = match general.or(known.err()) {
                    Some(error) => refusal([error]),
                    None => verdict(scene, tp, (version, request.acks), data),
                };
                parts.push(Part { tp, due, receipt: None });
            }
        }

        let deadline = scene.deadline_in(request.timeout_ms);
        self.0.push(Pending { call, version, acks: request.acks, deadline, is_new: true, parts });
    }

    /// Finds out what has become due in this step.
    pub fn advance(&mut self, scene: &Scene<'_>, step: &mut Step<'_>, out: &mut Breaches) {
        for pending in &mut self.0 {
            if pending.is_new {
                pending.check_appends(scene, step.disk, out);
            }
            if scene.has_expired(pending.deadline) {
                continue;
            }
            for part in pending.parts.iter_mut().filter(|part| scene.replicas.has_changed(part.tp)) {
                if let Due::Commit(required) = part.due {
                    part.due = commit(scene.replicas.before(part.tp), scene.replicas.now(part.tp), required);
                }
            }
        }

        if let Some(pending) = self.0.pop_if(|pending| pending.acks == 0) {
            pending.check_unanswered(scene, step.effects, out);
        }
    }

    pub fn answered(
        &mut self,
        scene: &Scene<'_>,
        call: Call,
        response: &ProduceResponse,
        out: &mut Breaches,
    ) {
        let Some(place) = self.0.iter().position(|pending| pending.call == call) else { return };
        let pending = self.0.remove(place);
        let answers = || response.responses.iter().flat_map(|topic| &topic.partition_responses);
        if !answers().map(|it| it.index).eq(pending.parts.iter().map(|part| part.tp.partition)) {
            return out.push(format!(
                "answered a Produce for {} partitions with {response:?}",
                pending.parts.len()
            ));
        }

        for (part, answer) in pending.parts.iter().zip(answers()) {
            if !part.accepts(answer, scene.has_expired(pending.deadline)) {
                out.push(format!(
                    "answered a Produce for {} with {}, base offset {} and {} record errors; due: {:?}, receipt {:?}",
                    scene.name(part.tp),
                    spelled(answer.error_code),
                    answer.base_offset,
                    answer.record_errors.len(),
                    part.due,
                    part.receipt
                ));
            }
        }
        if !scene.metadata_changed {
            pending.check_leader_hints(scene, response, out);
        }
    }

    pub fn check_waiting(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        self.0.retain_mut(|pending| {
            pending.is_new = false;
            let may_wait = pending.acks == -1
                && pending.parts.iter().any(|part| matches!(part.due, Due::Commit(_) | Due::Unknown))
                && !scene.has_expired(pending.deadline);
            if !may_wait {
                let parts = Vec::from_iter(pending.parts.iter().map(|part| (scene.name(part.tp), &part.due)));
                out.push(format!(
                    "has not answered a Produce with the deadline {}; due: {parts:?}",
                    pending.deadline
                ));
            }
            may_wait
        });
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.0.retain(|pending| pending.call.0 != conn);
    }
}

impl Pending {
    /// Checks that the accepted batches are in their logs, in order.
    fn check_appends(&mut self, scene: &Scene<'_>, disk: &mut dyn Disk, out: &mut Breaches) {
        let mut ends: Vec<(TopicIdPartition, Offset)> = Vec::new();
        let is_unknown = self.parts.iter().any(|part| part.due == Due::Unknown);
        for part in &mut self.parts {
            if is_unknown || scene.directory_failed || scene.damaged {
                part.due = Due::Unknown;
            }
            let Due::Append(due) = part.due else { continue };
            part.due = Due::Unknown;
            let (Some(before), Some(now)) = (scene.replicas.before(part.tp), scene.replicas.now(part.tp))
            else {
                continue;
            };

            let base = ends.iter().rfind(|(tp, _)| *tp == part.tp).map_or(before.end, |(_, end)| *end);
            let Some(stored) = scene.stored(disk, part.tp, (base, now.end), 0) else { continue };
            let stamps = scene.replicas.config(part.tp).is_some_and(admission::stamps);
            let due = Header { base_offset: base.0, partition_leader_epoch: now.leader_epoch.0, ..due };
            let found = stored.first().map(|batch| batch.header);
            if !found.is_some_and(|found| is_stored_as(&found, &due, stamps)) {
                // A batch with a producer id may be a duplicate, or out of sequence.
                if due.producer_id < 0 || found.is_some_and(|it| it.producer_id == due.producer_id) {
                    out.push(format!("appended {found:?} to {}; due: {due:?}", scene.name(part.tp)));
                }
                continue;
            }

            let end = Offset(due.next_offset());
            ends.push((part.tp, end));
            part.receipt = Some((base.0, if stamps { due.max_timestamp } else { -1 }));
            part.due = if self.acks == -1 { Due::Commit(end) } else { Due::Answer(None) };
        }

        let is_refused = |part: &Part| matches!(part.due, Due::Refusal(_));
        let has_grown =
            |tp| scene.replicas.before(tp).map(|it| it.end) != scene.replicas.now(tp).map(|it| it.end);
        if self.parts.iter().all(is_refused)
            && let Some(part) = self.parts.iter().find(|part| has_grown(part.tp))
        {
            out.push(format!("appended to {}; due: {:?}", scene.name(part.tp), part.due));
        }
    }

    /// With `acks=0`, closing the connection is the only way to report an error.
    fn check_unanswered(&self, scene: &Scene<'_>, effects: &[Effect], out: &mut Breaches) {
        let conn = self.call.0;
        let is_closed = effects.contains(&Effect::Close { conn });
        let has_failed = self.parts.iter().any(|part| matches!(part.due, Due::Refusal(_)));
        let is_known = self.parts.iter().all(|part| part.due != Due::Unknown);
        if effects.iter().any(|effect| matches!(effect, Effect::Send { conn: to, .. } if *to == conn)) {
            out.push("answered a Produce with acks=0".to_owned());
        } else if is_known && is_closed != has_failed {
            let parts = Vec::from_iter(self.parts.iter().map(|part| (scene.name(part.tp), &part.due)));
            let verb = if is_closed { "closed" } else { "kept" };
            out.push(format!("{verb} the connection of a Produce with acks=0; due: {parts:?}"));
        }
    }

    fn check_leader_hints(&self, scene: &Scene<'_>, response: &ProduceResponse, out: &mut Breaches) {
        let mut leaders = Vec::new();
        let answers = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        for (part, answer) in self.parts.iter().zip(answers) {
            let is_misdirected = answer.error_code == ErrorCode::NotLeaderOrFollower.code();
            let state = scene
                .image
                .partition(part.tp)
                .filter(|_| is_misdirected && self.version >= CURRENT_LEADER_VERSION);
            let due = state.map_or((-1, -1), |state| (state.leader.0, state.leader_epoch.0));
            let named = (answer.current_leader.leader_id.0, answer.current_leader.leader_epoch);
            if named != due {
                out.push(format!(
                    "told a producer the leader and epoch {named:?} of {}; due: {due:?}",
                    scene.name(part.tp)
                ));
            }
            leaders.extend(state.and_then(|state| scene.image.broker(state.leader)).map(|it| it.broker_id.0));
        }

        leaders.stable_sort();
        leaders.dedup();
        let mut named = Vec::from_iter(response.node_endpoints.iter().map(|node| node.node_id.0));
        named.stable_sort();
        if named != leaders {
            out.push(format!("told a producer the endpoints of {named:?}; due: {leaders:?}"));
        }
    }
}

impl Part {
    fn accepts(&self, answer: &PartitionProduceResponse, has_expired: bool) -> bool {
        let error = ErrorCode::try_from_code(answer.error_code);
        let has_receipt = self.receipt == Some((answer.base_offset, answer.log_append_time_ms));
        match &self.due {
            Due::Refusal(Admission { errors, invalid_records, .. }) => {
                let named = answer.record_errors.iter().map(|it| &it.batch_index);
                let names_records = errors.len() > 1 || named.eq(invalid_records);
                error.is_some_and(|error| errors.contains(&error))
                    && answer.base_offset == -1
                    && names_records
            }
            Due::Commit(_) => has_expired && error == Some(ErrorCode::RequestTimedOut),
            Due::Answer(due) => error == *due && has_receipt,
            Due::Append(_) | Due::AnyAnswer | Due::Unknown => true,
        }
    }
}

fn refusal(errors: impl IntoIterator<Item = ErrorCode>) -> Due {
    Due::Refusal(Admission { errors: errors.into_iter().collect(), ..Admission::default() })
}

fn verdict(
    scene: &Scene<'_>,
    tp: TopicIdPartition,
    (version, acks): (i16, i16),
    data: &PartitionProduceData,
) -> Due {
    let unable = match scene.hosted(tp) {
        _ if scene.is_internal(tp) => return refusal([ErrorCode::InvalidTopicException]),
        Err(error) => Some(error),
        Ok(replica) if !replica.leads => Some(ErrorCode::NotLeaderOrFollower),
        Ok(replica) if acks == -1 && replica.isr.len() < replica.min_isr() => {
            Some(ErrorCode::NotEnoughReplicas)
        }
        Ok(_) => None,
    };
    let batch = match admission::only_batch(data.records.as_ref()) {
        Ok(batch) => batch,
        Err(error) => return refusal(unable.into_iter().chain([error])),
    };
    let Some(config) = scene.replicas.config(tp) else { return Due::Unknown };

    // A broker in which this fault is fixed may go by the controller's clock.
    if !scene.config.behavior.has(KafkaFault::ClockBehind) && batch.header().max_timestamp > scene.now.wall_ms
    {
        return Due::Unknown;
    }
    let mut admission = admission::judge(&batch, version, config, scene.now.wall_ms);
    admission.errors.extend(unable);
    match admission.stored {
        Some(header) if admission.errors.is_empty() => Due::Append(header),
        _ => Due::Refusal(admission),
    }
}

fn is_stored_as(found: &Header, due: &Header, stamps: bool) -> bool {
    let is_same = *found == Header { crc: found.crc, attributes: found.attributes, ..*due };
    is_same
        && found.compression() == due.compression()
        && found.is_log_append_time() == stamps
        && (stamps || found.crc == due.crc)
}

/// Returns what is due to a producer that waits for `required`, after a step has changed the replica.
pub(super) fn commit(before: Option<&Replica>, now: Option<&Replica>, required: Offset) -> Due {
    let (Some(before), Some(now)) = (before, now) else { return Due::AnyAnswer };
    let has_enough = |it: &Replica| it.isr.len() + usize::from(it.joining().is_some()) >= it.min_isr();
    let is_committed = now.high_watermark >= required;
    match now.leads {
        false if is_committed => Due::AnyAnswer,
        false => Due::Answer(Some(ErrorCode::NotLeaderOrFollower)),
        // Another broker may have led in between.
        true if now.leader_epoch.0 > before.leader_epoch.0 + 1 => Due::Unknown,
        true if !is_committed => Due::Commit(required),
        true if !has_enough(before) || !has_enough(now) => Due::AnyAnswer,
        true => Due::Answer(None),
    }
}
