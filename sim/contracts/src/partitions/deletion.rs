//! The rules for DeleteRecords (KIP-107).

use trial_node::{ConnId, Offset, Time, TopicIdPartition};
use trial_wire::ErrorCode;
use trial_wire::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use super::Call;
use super::admission::has_policy;
use super::replicas::Replica;
use super::scene::{Scene, spelled};
use crate::Breaches;

#[derive(Clone, Default)]
pub(super) struct Deletions(Vec<Pending>);

#[derive(Clone)]
struct Pending {
    call: Call,
    deadline: Time,
    is_new: bool,
    parts: Vec<(TopicIdPartition, Due)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    Error(ErrorCode),
    /// A live replica still starts before this offset.
    Wait(Offset),
    /// The live replicas have reached this offset, but the leader need not have noticed.
    WaitOrSuccess(Offset),
    Success(Offset),
    /// The replica is gone.
    AnyAnswer,
    Unknown,
}

impl Deletions {
    pub fn asked(&mut self, scene: &Scene<'_>, call: Call, request: &DeleteRecordsRequest) {
        let mut parts = Vec::new();
        for topic in &request.topics {
            for wanted in &topic.partitions {
                let partition = wanted.partition_index;
                let unknown = TopicIdPartition { topic_id: Default::default(), partition };
                let tp = scene.named(&topic.name, partition).unwrap_or(unknown);
                parts.push((tp, verdict(scene, tp, wanted.offset).map_or_else(Due::Error, Due::Wait)));
            }
        }
        self.0.push(Pending { call, deadline: scene.deadline_in(request.timeout_ms), is_new: true, parts });
    }

    /// Finds out what has become due in this step.
    pub fn advance(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        for pending in &mut self.0 {
            if pending.is_new && scene.directory_failed {
                pending.parts.iter_mut().for_each(|(_, due)| *due = Due::Unknown);
            } else if pending.is_new {
                pending.check_starts(scene, out);
            }
            if !scene.has_expired(pending.deadline) {
                for (tp, due) in &mut pending.parts {
                    *due = advanced(scene, *tp, *due, pending.is_new);
                }
            }
        }
    }

    pub fn answered(
        &mut self,
        scene: &Scene<'_>,
        call: Call,
        response: &DeleteRecordsResponse,
        out: &mut Breaches,
    ) {
        let Some(place) = self.0.iter().position(|pending| pending.call == call) else { return };
        let pending = self.0.remove(place);
        let answers = Vec::from_iter(response.topics.iter().flat_map(|topic| &topic.partitions));
        if answers.len() != pending.parts.len() {
            return out.push(format!(
                "answered DeleteRecords for {} partitions with {response:?}",
                pending.parts.len()
            ));
        }

        for ((tp, due), answer) in pending.parts.iter().zip(answers) {
            let error = ErrorCode::try_from_code(answer.error_code);
            let has_timed_out =
                scene.has_expired(pending.deadline) && error == Some(ErrorCode::RequestTimedOut);
            let has_reached = |offset: Offset| error.is_none() && answer.low_watermark >= offset.0;
            let is_right = match *due {
                Due::Error(due) => error == Some(due) && answer.low_watermark == -1,
                Due::Wait(_) => has_timed_out,
                Due::WaitOrSuccess(offset) => has_timed_out || has_reached(offset),
                Due::Success(offset) => has_reached(offset),
                Due::AnyAnswer | Due::Unknown => true,
            };
            if !is_right {
                out.push(format!(
                    "answered DeleteRecords for {} with {} and the low watermark {}; due: {due:?}",
                    scene.name(*tp),
                    spelled(answer.error_code),
                    answer.low_watermark
                ));
            }
        }
    }

    pub fn check_waiting(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        self.0.retain_mut(|pending| {
            pending.is_new = false;
            let waits =
                |(_, due): &(_, Due)| matches!(due, Due::Wait(_) | Due::WaitOrSuccess(_) | Due::Unknown);
            let may_wait = pending.parts.iter().any(waits) && !scene.has_expired(pending.deadline);
            if !may_wait {
                let parts = Vec::from_iter(pending.parts.iter().map(|(tp, due)| (scene.name(*tp), due)));
                out.push(format!(
                    "has not answered DeleteRecords with the deadline {}; due: {parts:?}",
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
    /// The leader's own log start moves at once, and only for a valid request.
    fn check_starts(&self, scene: &Scene<'_>, out: &mut Breaches) {
        for (tp, _) in &self.parts {
            let (Some(before), Some(now)) = (scene.replicas.before(*tp), scene.replicas.now(*tp)) else {
                continue;
            };
            let asked = self.parts.iter().filter_map(|part| match part {
                (other, Due::Wait(offset)) if other == tp => Some(*offset),
                _ => None,
            });
            let due = asked.fold(before.start, Offset::max);
            if now.start != due {
                out.push(format!(
                    "starts {} at {} after DeleteRecords; due: {due}",
                    scene.name(*tp),
                    now.start
                ));
            }
        }
    }
}

fn verdict(scene: &Scene<'_>, tp: TopicIdPartition, offset: i64) -> Result<Offset, ErrorCode> {
    if scene.is_internal(tp) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let deletes = scene.replicas.config(tp).is_some_and(|config| has_policy(config, "delete"));
    new_start(scene.hosted(tp)?, deletes, offset)
}

/// Returns the offset before which records go.
pub(super) fn new_start(replica: &Replica, deletes: bool, offset: i64) -> Result<Offset, ErrorCode> {
    match offset {
        _ if !replica.leads => Err(ErrorCode::NotLeaderOrFollower),
        _ if !deletes => Err(ErrorCode::PolicyViolation),
        -1 => Ok(replica.high_watermark),
        0.. if offset <= replica.high_watermark.0 => Ok(Offset(offset)),
        _ => Err(ErrorCode::OffsetOutOfRange),
    }
}

fn advanced(scene: &Scene<'_>, tp: TopicIdPartition, due: Due, is_new: bool) -> Due {
    let (Due::Wait(offset) | Due::WaitOrSuccess(offset)) = due else { return due };
    let (Some(before), Some(now)) = (scene.replicas.before(tp), scene.replicas.now(tp)) else {
        return Due::AnyAnswer;
    };
    let is_one_change = now.partition_epoch <= before.partition_epoch + 1;
    if !now.leads {
        let is_certain = is_one_change && due == Due::Wait(offset);
        return if is_certain { Due::Error(ErrorCode::NotLeaderOrFollower) } else { Due::AnyAnswer };
    }
    if !is_one_change {
        return Due::Unknown;
    }

    let is_live = |id| scene.image.broker(id).is_some_and(|broker| !broker.fenced);
    let is_reached = now.followers.iter().all(|it| it.start >= offset || !is_live(it.id));
    let has_news = is_new
        || now.followers.iter().any(|it| before.follower(it.id).is_some_and(|old| old.start < it.start));
    match is_reached {
        true if has_news => Due::Success(offset),
        true => Due::WaitOrSuccess(offset),
        false => due,
    }
}
