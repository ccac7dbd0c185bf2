//! Follows deliveries and acknowledgements, and checks each delivery against the locks and confirmations.

use trial_node::{ConnId, LeaderEpoch, Offset, Request, Span, Time, TopicIdPartition};
use trial_wire::messages::share_fetch_response::AcquiredRecords;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, Uuid};

use super::group::{Group, Members, SessionId, reads_committed};
use super::ledger::{Confirmation, Ending, Lock, Record};
use super::{Scene, ShareGroups, committed_end};
use crate::Property;
use crate::cause::Scope;
use crate::violation::Findings;

/// The epochs that open and close a session.
const OPEN: i32 = 0;
const CLOSE: i32 = -1;
/// The acknowledge type that keeps a lock.
const RENEW: i8 = 4;

/// An unanswered ShareFetch or ShareAcknowledge.
#[derive(Clone, Debug)]
pub(super) struct SessionRequest {
    pub group: StrBytes,
    /// The end of a fetch's wait for records, which goes on if its connection closes. `None` for any other request.
    pub waits_until: Option<Time>,
    /// The group's partitions that the broker did not lead when it arrived.
    pub not_led: Vec<TopicIdPartition>,
    reads_committed: bool,
    /// The group's lost fetches when it arrived.
    lost_fetches: u32,
    member: StrBytes,
    session: SessionId,
    closes: bool,
    arrived: Time,
    runs: Vec<Run>,
}

/// Consecutive offsets with the same acknowledge type.
#[derive(Clone, Copy, Debug)]
struct Run {
    arrived: Time,
    id: TopicIdPartition,
    /// The broker's epoch when they arrived.
    leader_epoch: LeaderEpoch,
    first: Offset,
    last: Offset,
    kind: i8,
}

impl Run {
    fn ending(&self) -> Option<Ending> {
        match self.kind {
            0 => Some(Ending::Gap),
            1 => Some(Ending::Accept),
            3 => Some(Ending::Reject),
            _ => None,
        }
    }
}

/// Splits an acknowledgement batch, which has one type for all its offsets or one for each.
fn add_runs(
    runs: &mut Vec<Run>,
    scene: Scene<'_>,
    id: TopicIdPartition,
    (first, last): (i64, i64),
    kinds: &[i8],
) {
    let leader_epoch = scene.broker.replica(id).map_or(LeaderEpoch::NONE, |replica| replica.leader_epoch);
    let mut next = first;
    for same in kinds.chunk_by(|a, b| a == b) {
        let end = if kinds.len() == 1 { last } else { next.saturating_add(same.len() as i64 - 1).min(last) };
        runs.push(Run {
            arrived: scene.at,
            id,
            leader_epoch,
            first: Offset(next),
            last: Offset(end),
            kind: same[0],
        });
        next = end.saturating_add(1);
    }
}

/// Returns true if acknowledgements that end with this error have had no effect.
fn is_refusal(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::InvalidRecordState
            | ErrorCode::InvalidRequest
            | ErrorCode::ShareSessionNotFound
            | ErrorCode::InvalidShareSessionEpoch
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::TopicAuthorizationFailed
    )
}

impl ShareGroups {
    pub(super) fn session_request(
        &mut self,
        scene: Scene<'_>,
        conn: ConnId,
        request: &Request,
    ) -> Option<SessionRequest> {
        let mut runs = Vec::new();
        // The two requests have the same fields, in types of their own.
        macro_rules! read {
            ($request:expr) => {{
                for topic in &$request.topics {
                    for partition in &topic.partitions {
                        let id = TopicIdPartition {
                            topic_id: topic.topic_id,
                            partition: partition.partition_index,
                        };
                        for it in &partition.acknowledgement_batches {
                            add_runs(
                                &mut runs,
                                scene,
                                id,
                                (it.first_offset, it.last_offset),
                                &it.acknowledge_types,
                            );
                        }
                    }
                }
                (&$request.group_id.as_ref()?.0, $request.member_id.as_ref()?, $request.share_session_epoch)
            }};
        }
        let ((id, member, epoch), wait_ms) = match &*request.body {
            RequestKind::ShareFetch(fetch) => (read!(fetch), Some(fetch.max_wait_ms.max(0).unsigned_abs())),
            RequestKind::ShareAcknowledge(acknowledge) => (read!(acknowledge), None),
            _ => return None,
        };

        let Scene { at, broker, .. } = scene;
        let group = self.group(id, broker);
        let opens = wait_ms.is_some() && epoch == OPEN;
        let session = group.members.enter(at, (member, &request.client_id), (broker.node_id(), conn), opens);
        let acknowledged =
            runs.iter().filter(|run| run.kind != RENEW).map(|run| group.ask(session, run)).sum();
        if acknowledged > 0 {
            group.members.acknowledged(at, session, acknowledged);
        }
        if epoch == CLOSE {
            group.members.close(at, member, broker.node_id());
        }

        let is_led = |id: &TopicIdPartition| broker.replica(*id).is_some_and(|replica| replica.leader);
        Some(SessionRequest {
            group: id.clone(),
            waits_until: wait_ms.map(|ms| at + Span::from_millis(ms.into())),
            not_led: group.ledgers.keys().copied().filter(|id| !is_led(id)).collect(),
            reads_committed: group.settings.reads_committed && reads_committed(id, broker),
            lost_fetches: group.lost_fetches,
            member: member.clone(),
            session,
            closes: epoch == CLOSE,
            arrived: at,
            runs,
        })
    }

    pub(super) fn session_response(
        &mut self,
        scene: Scene<'_>,
        request: &SessionRequest,
        response: &ResponseKind,
        out: &mut Findings,
    ) {
        let Some(group) = self.groups.get_mut(&request.group) else { return };
        let node = scene.broker.node_id();
        if request.closes {
            // The broker releases the member's records last, including any that it has acquired since.
            group.members.close(scene.at, &request.member, node);
        }

        let id = |topic_id: Uuid, partition| TopicIdPartition { topic_id, partition };
        let (error_code, lock_ms, codes) = match response {
            ResponseKind::ShareFetch(it) => {
                let all = it
                    .responses
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, p)));
                let codes = all.map(|(topic, p)| (id(topic, p.partition_index), p.acknowledge_error_code));
                (it.error_code, it.acquisition_lock_timeout_ms, Vec::from_iter(codes))
            }
            ResponseKind::ShareAcknowledge(it) => {
                let all = it
                    .responses
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, p)));
                let codes = all.map(|(topic, p)| (id(topic, p.partition_index), p.error_code));
                (it.error_code, it.acquisition_lock_timeout_ms, Vec::from_iter(codes))
            }
            _ => return,
        };
        // A lock starts at some time between the request and its response.
        let until = request.arrived + Span::from_millis(lock_ms.max(0).unsigned_abs().into());

        for run in &request.runs {
            let own = codes.iter().find(|(id, _)| *id == run.id).map(|(_, code)| *code);
            if let Some(code) = Some(error_code).filter(|code| *code != 0).or(own) {
                group.answer(scene.at, request.session, run, ErrorCode::try_from_code(code), until);
            }
        }

        let ResponseKind::ShareFetch(fetch) = response else { return };
        for topic in &fetch.responses {
            for data in topic.partitions.iter().filter(|data| !data.acquired_records.is_empty()) {
                let id = id(topic.topic_id, data.partition_index);
                // A response can wait for the acknowledgements of its request, and outlive the locks that it brings.
                let reloaded_at = group.ledgers.get(&id).and_then(|it| it.reloaded_at);
                let is_current = until > scene.at
                    && group.members.session(request.session).is_open
                    && (request.runs.is_empty() || reloaded_at.is_none_or(|at| at < request.arrived))
                    && self.epoch_changed_at.get(&(node, id)).is_none_or(|at| *at < request.arrived);
                let replica = scene.broker.replica(id).filter(|replica| replica.leader && is_current);
                let lock =
                    replica.map(|it| Lock { session: request.session, leader_epoch: it.leader_epoch, until });
                for range in &data.acquired_records {
                    group.deliver(scene, request, (id, range), lock, out);
                }
            }
        }
    }
}

impl Group {
    /// Notes acknowledgements as they arrive, and returns their number. The member's locks may end from now on.
    fn ask(&mut self, session: SessionId, run: &Run) -> u64 {
        let Some(ledger) = self.ledgers.get_mut(&run.id) else { return 0 };
        let mut count = 0;
        for (_, record) in ledger.known(run.first, run.last) {
            count += 1;
            record.given_up = record.lock.take_if(|lock| lock.session == session);
            if let Some(ending) = run.ending() {
                record.asked[ending as usize] = record.asked[ending as usize].saturating_add(1);
            }
        }
        count
    }

    /// Notes the broker's answer to acknowledgements. A renewal makes locks last `until` then.
    fn answer(&mut self, at: Time, session: SessionId, run: &Run, error: Option<ErrorCode>, until: Time) {
        let Some(ledger) = self.ledgers.get_mut(&run.id) else { return };
        for (_, record) in ledger.known(run.first, run.last) {
            self.refused += u64::from(error == Some(ErrorCode::InvalidRecordState));
            // One record that the member does not hold makes the broker refuse all, and their locks go on.
            if matches!(error, Some(ErrorCode::InvalidRecordState | ErrorCode::InvalidRequest)) {
                record.lock = record.lock.or(record.given_up.take_if(|lock| lock.session == session));
            }

            match (run.ending(), error, &mut record.lock) {
                (Some(ending), None, _) => {
                    record.confirmed.get_or_insert(Confirmation {
                        asked_at: run.arrived,
                        ending,
                        session,
                        leader_epoch: run.leader_epoch,
                        at,
                    });
                }
                (Some(ending), Some(error), _) if is_refusal(error) => {
                    record.asked[ending as usize] = record.asked[ending as usize].saturating_sub(1);
                }
                (None, None, Some(lock)) if run.kind == RENEW && lock.session == session => {
                    lock.until = until
                }
                _ => {}
            }
        }
    }

    /// Notes and checks a delivery. Without a `lock`, it is out of date as it leaves, and proves nothing.
    fn deliver(
        &mut self,
        scene: Scene<'_>,
        request: &SessionRequest,
        (id, range): (TopicIdPartition, &AcquiredRecords),
        lock: Option<Lock>,
        out: &mut Findings,
    ) {
        let Some((name, _)) = scene.model.slot(id).map(|slot| scene.model.committed(slot)) else { return };
        let (first, last) = (Offset(range.first_offset), Offset(range.last_offset));
        let end = committed_end(scene.model, id);
        let ledger = self.ledgers.entry(id).or_default();
        let first_delivered = ledger.first_delivered.map_or(first, |known| known.min(first));
        ledger.first_delivered = Some(first_delivered);
        ledger.waits.delivered(scene.at, ledger.stored_start.max(first_delivered), last.min(end) + 1);

        let mut count = 0;
        let is_uncommitted =
            last >= end && scene.model.slot(id).and_then(|it| scene.model.intact(it)).is_some();
        let mut offence = is_uncommitted.then(|| {
            let what = format!("records are committed only below offset {end}");
            (first.max(end), (Property::ReadBeforeCommit, what))
        });
        let lost_fetches = self.lost_fetches - ledger.lost_elsewhere;
        // While the response waited, other fetches may have acquired its records again.
        let lost_earlier = lost_fetches.saturating_sub(self.lost_fetches - request.lost_fetches);
        for (offset, record) in ledger.cover(first, last, end) {
            count += 1;
            if record.deliveries > 0 && self.first_redelivery.is_none() {
                let why = why_free(scene.at, record, &self.members);
                self.first_redelivery =
                    Some((scene.at, format!("offset {offset} of {name} was delivered again, because {why}")));
            }
            record.delivered_at = scene.at;
            record.was_read_as_committed |= request.reads_committed;
            let unseen = i64::from(range.delivery_count) - 1 - i64::from(record.attempts);
            let unseen = unseen.clamp(0, (lost_fetches - record.lost_fetches).into());
            record.attempts = record.attempts.saturating_add(1).saturating_add(unseen as i16);
            record.deliveries = record.deliveries.saturating_add(1);
            record.lost_fetches = lost_earlier.max(record.lost_fetches + unseen as u32);

            let Some(lock) = lock else { continue };
            if record.confirmed.is_some_and(|it| it.leader_epoch > lock.leader_epoch) {
                self.by_deposed_leaders += 1;
            } else if offence.is_none() {
                offence = objection(scene.at, record, lock, &self.members).map(|found| (offset, found));
            }
            if record.lock.is_none_or(|held| held.leader_epoch <= lock.leader_epoch) {
                record.lock = Some(lock);
                record.last_count = range.delivery_count;
            }
        }
        self.members.delivered(scene.at, request.session, count);

        if let Some((offset, (property, before))) = offence {
            let delivered = format!(
                "broker {} delivered offset {offset} of {name} to {} in share group {}, with delivery count {}",
                scene.broker.node_id(),
                self.members.session(request.session).client_id.as_str(),
                request.group.as_str(),
                range.delivery_count
            );
            out.of(property);
            out.about(name, Some(offset)).report_in(Scope::Clients(name), scene.at, vec![delivered, before]);
        }
    }
}

/// Returns the property that forbids a new `lock` on a record, and the earlier fact that it contradicts.
fn objection(at: Time, record: &Record, lock: Lock, members: &Members) -> Option<(Property, String)> {
    if let Some(Confirmation { ending, session, at, .. }) = record.confirmed {
        let session = members.session(session);
        let verb = match ending {
            Ending::Accept => "accepted",
            Ending::Reject => "rejected",
            Ending::Gap => return None,
        };
        let (client, broker) = (session.client_id.as_str(), session.broker);
        return Some((
            Property::ShareRedelivery,
            format!("{client} had {verb} it, which broker {broker} confirmed at {}", at.in_words()),
        ));
    }

    // Locks are not stored, so a new leader knows none.
    let held = record.lock.filter(|held| held.leader_epoch == lock.leader_epoch && held.until > at)?;
    let holder = members.session(held.session);
    (holder.is_open && held.session != lock.session).then(|| {
        let what =
            format!("{} holds its lock until {} or later", holder.client_id.as_str(), held.until.in_words());
        (Property::ShareOneHolder, what)
    })
}

/// Says how the last delivery of a record has ended, as a clause.
fn why_free(at: Time, record: &Record, members: &Members) -> String {
    let Some(lock) = record.lock else {
        let is_release = record.asked == [0; 3];
        return if is_release { "its worker had released it" } else { "its acknowledgement had not held" }
            .to_owned();
    };

    let holder = members.session(lock.session);
    let client = holder.client_id.as_str();
    if !holder.is_open {
        format!("{client} had lost its session with broker {}", holder.broker)
    } else if lock.until <= at {
        format!("{client} had held it since {}, and its lock had expired", record.delivered_at.in_words())
    } else {
        "the partition had a new leader, which knows no locks".to_owned()
    }
}
