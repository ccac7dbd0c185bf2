//! The rules for a follower's fetchers: what they ask for, and when they pause.

use trial_broker::replica::inspect::{FetchPhase, FetcherStatus};
use trial_metadata::ConfigResource;
use trial_node::{ConnId, Effect, KafkaFault, Message, NodeId, Offset, TopicIdPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::{FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};
use trial_world::StepInput;

use super::admission::has_policy;
use super::following::{self, Due, LogDue};
use super::replicas::Replica;
use super::scene::Scene;
use super::throttle::Meter;
use crate::{Breaches, Step};

#[derive(Clone, Default)]
pub(super) struct Fetchers {
    links: SortedMap<NodeId, Link>,
    /// The partitions that are not being fetched.
    resting: SortedMap<TopicIdPartition, FetchPhase>,
    /// The leader that answered in this step.
    answered_by: Option<NodeId>,
    /// The consequences of its answer.
    due: Vec<(TopicIdPartition, Due)>,
    /// True for each partition that had reached the high watermark at its last answer in this epoch.
    is_level: SortedMap<TopicIdPartition, bool>,
    throttle: Meter,
}

/// The exchange with one leader.
#[derive(Clone, Default)]
struct Link {
    status: Option<FetcherStatus>,
    /// The content of the leader's session, as the requests have built it.
    told: SortedMap<TopicIdPartition, Position>,
    /// The session id and epoch of the last fetch.
    sent: (i32, i32),
    /// Those of the next one, if they are known.
    next: Option<(i32, i32)>,
    /// The partition, the leader epoch and the timestamp in the last ListOffsets.
    lookup: Option<(TopicIdPartition, i32, i64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Position {
    leader_epoch: i32,
    offset: Offset,
    last_fetched_epoch: i32,
}

impl Position {
    fn of(scene: &Scene<'_>, replica: &Replica) -> Position {
        let last = scene.log(replica.tp).and_then(|log| log.latest_epoch());
        Position {
            leader_epoch: replica.leader_epoch.0,
            offset: replica.end,
            last_fetched_epoch: last.map_or(-1, |it| it.0),
        }
    }
}

impl Fetchers {
    pub fn hears(&mut self, scene: &Scene<'_>, conn: ConnId, response: &ResponseKind) {
        let Some((leader, Some(id))) = scene.broker.fetcher_on(conn) else { return };
        if self.links.get(&leader).and_then(|link| link.status?.in_flight) != Some(id) {
            return;
        }

        self.answered_by = Some(leader);
        match response {
            ResponseKind::Fetch(response) => self.hears_fetch(scene, leader, response),
            ResponseKind::ListOffsets(response) => {
                self.due.extend(self.after_lookup(scene, leader, response))
            }
            _ => {}
        }
    }

    fn hears_fetch(&mut self, scene: &Scene<'_>, leader: NodeId, response: &FetchResponse) {
        let Some(link) = self.links.get_mut(&leader) else { return };
        link.next = Some(match (ErrorCode::try_from_code(response.error_code), response.session_id) {
            (Some(ErrorCode::FetchSessionIdNotFound), _) | (None, 0) => (0, 0),
            (Some(_), _) => (link.sent.0, 0),
            (None, id) => (id, link.sent.1.checked_add(1).unwrap_or(1)),
        });

        let retry_at = scene.now.mono + scene.config.replica_fetch_backoff;
        for topic in &response.responses {
            for data in &topic.partitions {
                let tp = TopicIdPartition { topic_id: topic.topic_id, partition: data.partition_index };
                let Some(replica) = scene.replicas.now(tp).filter(|it| it.leader == leader) else { continue };
                if link.told.get(&tp) != Some(&Position::of(scene, replica)) || self.resting.contains_key(&tp)
                {
                    continue;
                }

                let epoch = data.diverging_epoch.epoch;
                let own_end =
                    (epoch >= 0).then(|| scene.end_of_epoch(replica, epoch)).flatten().map(|(_, end)| end);
                let starts_over = !scene.config.behavior.has(KafkaFault::DivergenceDeleted)
                    && data.log_start_offset == replica.end.0
                    && replica.high_watermark < replica.end
                    && (0..replica.leader_epoch.0).contains(&Position::of(scene, replica).last_fetched_epoch);
                let start = if starts_over { replica.end } else { replica.start };
                let mut due = following::after_fetch(replica, start, data, own_end, retry_at);
                let bytes = data.records.as_ref().map_or(0, |records| records.len());
                // A response may be corrupt, or too large for a segment.
                if bytes > 0 && (scene.damaged || bytes > 1 << 20) {
                    due = Due { phase: None, log: LogDue::Unknown };
                    self.is_level.remove(&tp);
                }
                if let (Some(FetchPhase::Fetching), LogDue::Exactly { end, .. }) = (due.phase, due.log) {
                    self.is_level.insert(tp, end.0 >= data.high_watermark);
                }
                if self.throttle.is_on() && is_throttled(scene, tp) {
                    self.throttle.record(scene.now.mono, bytes);
                }
                self.due.push((tp, due));
            }
        }
    }

    fn after_lookup(
        &self,
        scene: &Scene<'_>,
        leader: NodeId,
        response: &ListOffsetsResponse,
    ) -> Option<(TopicIdPartition, Due)> {
        let (tp, epoch, timestamp) = self.links.get(&leader)?.lookup?;
        let is_current = self.resting.get(&tp) == Some(&FetchPhase::OutOfRange(timestamp));
        let replica = scene.replicas.now(tp).filter(|it| is_current && it.leader_epoch.0 == epoch)?;
        let answer = response.topics.first()?.partitions.first()?;
        let offset = (answer.error_code == 0 && answer.offset >= 0).then_some(Offset(answer.offset));
        Some((
            tp,
            following::after_lookup(
                replica,
                timestamp,
                offset,
                scene.now.mono + scene.config.replica_fetch_backoff,
            ),
        ))
    }

    pub fn stepped(&mut self, scene: &Scene<'_>, step: &Step<'_>, out: &mut Breaches) {
        for (before, now) in scene.replicas.changes() {
            if !before.is_some_and(|before| before.has_role_of(now)) {
                self.resting.remove(&now.tp);
                self.is_level.insert(now.tp, false);
            }
        }

        let status = scene.broker.follower_throttle();
        if self.throttle.is_on() && !scene.metadata_changed && !scene.directory_failed {
            out.extend(self.throttle.difference(status.1, scene.now.mono));
        }
        self.throttle.adopt(status);

        if !scene.directory_failed {
            self.check_logs(scene, out);
        }
        self.check_phases(scene, out);
        self.check_links(scene, out);
        for effect in step.effects {
            if let Effect::Send { conn, message: Message::Request(request) } = effect
                && let Some((leader, _)) = scene.broker.fetcher_on(*conn)
            {
                // Otherwise the request may be older than the state.
                let is_current = !matches!(step.input, StepInput::Connected(_))
                    && !scene.metadata_changed
                    && !scene.directory_failed;
                match &*request.body {
                    RequestKind::Fetch(fetch) => self.sent_fetch(scene, (leader, is_current), fetch, out),
                    RequestKind::ListOffsets(list) => {
                        self.sent_lookup(scene, (leader, is_current), list, out)
                    }
                    _ => {}
                }
            }
        }
        self.due.clear();
        self.answered_by = None;
    }

    /// A follower's log changes as its leader says, and otherwise only by retention.
    fn check_logs(&self, scene: &Scene<'_>, out: &mut Breaches) {
        for (tp, due) in &self.due {
            let (Some(before), Some(now)) = (scene.replicas.before(*tp), scene.replicas.now(*tp)) else {
                continue;
            };
            let is_right = match due.log {
                LogDue::Exactly { .. } => due.log == LogDue::unchanged(now),
                LogDue::TruncatedTo(to) if to >= before.end => now.end == before.end,
                LogDue::TruncatedTo(to) if !may_have_gaps(scene, before) => now.end == to,
                LogDue::TruncatedTo(to) | LogDue::TruncatedNear(to) => now.end <= to,
                LogDue::Unknown => true,
            };
            if !is_right {
                out.push(format!(
                    "has {:?} in {} after its leader's answer; due: {:?}",
                    now.status,
                    scene.name(*tp),
                    due.log
                ));
            }
        }

        for (before, now) in
            scene.replicas.changes().filter(|(_, now)| self.due.iter().all(|(tp, _)| *tp != now.tp))
        {
            if before.is_some_and(|it| !it.leads && it.has_role_of(now) && it.end != now.end) {
                out.push(format!(
                    "moved the end of {} to {} without a current answer of its leader",
                    scene.name(now.tp),
                    now.end
                ));
            }
        }
    }

    fn check_phases(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        let earlier = std::mem::take(&mut self.resting);
        for fetcher in scene.broker.fetchers().filter(|it| it.active != it.partitions) {
            self.resting.extend(
                scene.broker.fetched_from(fetcher.leader).filter(|(_, it)| *it != FetchPhase::Fetching),
            );
        }
        if scene.directory_failed || scene.metadata_changed {
            return;
        }

        let retry_at = scene.now.mono + scene.config.replica_fetch_backoff;
        for tp in earlier.keys().chain(self.resting.keys()).chain(self.due.iter().map(|(tp, _)| tp)) {
            let answered = self.due.iter().find(|(other, _)| other == tp).map(|(_, due)| due.phase);
            let due = answered.unwrap_or(Some(match earlier.get(tp) {
                Some(FetchPhase::Delayed(until)) if scene.has_expired(*until) => FetchPhase::Fetching,
                phase => phase.copied().unwrap_or(FetchPhase::Fetching),
            }));
            let phase = self.resting.get(tp).copied().unwrap_or(FetchPhase::Fetching);
            let is_held_back = due == Some(FetchPhase::Fetching)
                && phase == FetchPhase::Delayed(retry_at)
                && self.is_over_quota(scene, *tp)
                && self.is_level.get(tp) != Some(&true);
            if due.is_some_and(|due| due != phase) && !is_held_back {
                out.push(format!(
                    "has {} in the phase {phase:?} of its fetcher; due: {due:?}",
                    scene.name(*tp)
                ));
            }
        }
    }

    fn is_over_quota(&self, scene: &Scene<'_>, tp: TopicIdPartition) -> bool {
        self.throttle.is_exceeded(scene.now.mono) && is_throttled(scene, tp)
    }

    /// A fetcher with work has one request under way, or backs off after a failure.
    fn check_links(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        let is_plain = !scene.metadata_changed && !scene.directory_failed;
        if !is_plain {
            for (leader, link) in &mut self.links {
                link.status.take_if(|_| scene.broker.fetchers().all(|it| it.leader != *leader));
                link.next = None;
            }
        }

        for now in scene.broker.fetchers() {
            let link = self.links.entry(now.leader).or_default();
            let before = link.status.replace(now).filter(|_| is_plain);
            let has_failed = self.answered_by != Some(now.leader)
                && before.is_some_and(|it| it.in_flight.is_some() && it.in_flight != now.in_flight);
            if has_failed {
                link.next = link.next.map(|(id, _)| (id, 0));
            }

            let due_backoff = match before.map(|it| it.backing_off) {
                _ if has_failed => Some(scene.now.mono + scene.config.replica_fetch_backoff),
                // The timer of an earlier backoff may end this one.
                Some(until) if scene.timers_ran => {
                    now.backing_off.and(until).filter(|it| !scene.has_expired(*it))
                }
                Some(until) => until,
                None => now.backing_off,
            };
            let has_lookup = || {
                scene.broker.fetched_from(now.leader).any(|(_, it)| matches!(it, FetchPhase::OutOfRange(_)))
            };
            let is_stalled =
                now.in_flight.is_none() && now.backing_off.is_none() && (now.active > 0 || has_lookup());
            if now.backing_off != due_backoff
                || is_stalled
                || (now.in_flight.is_some() && now.backing_off.is_some())
            {
                out.push(format!("went from {before:?} to {now:?}; due: a request if there is work, or the backoff {due_backoff:?}"));
            }
        }
    }

    fn sent_fetch(
        &mut self,
        scene: &Scene<'_>,
        (leader, is_current): (NodeId, bool),
        request: &FetchRequest,
        out: &mut Breaches,
    ) {
        let link = self.links.entry(leader).or_default();
        let needless = link.note(request);
        let session = link.next.replace(link.sent);
        if !is_current {
            return;
        }
        if session.is_some_and(|due| due != link.sent) {
            out.push(format!(
                "fetches from broker {leader} in the session and epoch {:?}; due: {session:?}",
                link.sent
            ));
        }
        if request.replica_state.replica_epoch != scene.broker.broker_epoch() || needless > 0 {
            out.push(format!("sent a fetch with a wrong broker epoch, or {needless} entries that change nothing: {request:?}"));
        }

        let link = &self.links[&leader];
        let fetched = || {
            scene.replicas.all().iter().filter(|it| it.leader == leader && !self.resting.contains_key(&it.tp))
        };
        let due = || fetched().map(|replica| (replica.tp, Position::of(scene, replica)));
        if link.told.is_empty() || due().ne(link.told.iter().map(|(tp, position)| (*tp, *position))) {
            out.push(format!("asks broker {leader} for {:?}; due: {:?}", link.told, Vec::from_iter(due())));
        }
        if let Some(replica) =
            fetched().find(|it| self.is_over_quota(scene, it.tp) && self.is_level.get(&it.tp) == Some(&false))
        {
            out.push(format!(
                "fetches {}, which is behind, above its throttled rate",
                scene.name(replica.tp)
            ));
        }
    }

    fn sent_lookup(
        &mut self,
        scene: &Scene<'_>,
        (leader, is_current): (NodeId, bool),
        request: &ListOffsetsRequest,
        out: &mut Breaches,
    ) {
        let lookup = request.topics.first().and_then(|topic| {
            let wanted = topic.partitions.first()?;
            Some((
                scene.named(&topic.name, wanted.partition_index)?,
                wanted.current_leader_epoch,
                wanted.timestamp,
            ))
        });
        self.links.entry(leader).or_default().lookup = lookup;
        let is_due = |(tp, _, timestamp)| self.resting.get(&tp) == Some(&FetchPhase::OutOfRange(timestamp));
        if is_current && !lookup.is_some_and(is_due) {
            out.push(format!("asks broker {leader} for an offset that it does not need: {request:?}"));
        }
    }
}

impl Link {
    /// Applies a request to the leader's session. Returns the number of partitions that it forgets in vain.
    fn note(&mut self, request: &FetchRequest) -> usize {
        self.sent = (request.session_id, request.session_epoch);
        if request.session_epoch == 0 {
            self.told.clear();
        }
        for topic in &request.topics {
            for asked in &topic.partitions {
                let position = Position {
                    leader_epoch: asked.current_leader_epoch,
                    offset: Offset(asked.fetch_offset),
                    last_fetched_epoch: asked.last_fetched_epoch,
                };
                self.told.insert(
                    TopicIdPartition { topic_id: topic.topic_id, partition: asked.partition },
                    position,
                );
            }
        }

        let mut needless = 0;
        for topic in &request.forgotten_topics_data {
            for partition in &topic.partitions {
                let tp = TopicIdPartition { topic_id: topic.topic_id, partition: *partition };
                needless += usize::from(self.told.remove(&tp).is_none());
            }
        }
        needless
    }
}

/// Returns true if the topic is compacted or may have been, or if its batches may have been damaged.
fn may_have_gaps(scene: &Scene<'_>, replica: &Replica) -> bool {
    let topic = scene.image.topic(replica.tp.topic_id).map(|topic| ConfigResource::Topic(topic.name.clone()));
    let overrides = topic.and_then(|topic| scene.image.config(&topic));
    scene.damaged
        || overrides.is_some_and(|it| it.contains_key("cleanup.policy".as_bytes()))
        || scene.replicas.config(replica.tp).is_none_or(|config| has_policy(config, "compact"))
}

fn is_throttled(scene: &Scene<'_>, tp: TopicIdPartition) -> bool {
    scene.broker.replica(tp).is_some_and(|replica| replica.throttled().1)
}

/// Each follower is in the fetcher for its leader, and there are no others.
pub(super) fn check_members(scene: &Scene<'_>, out: &mut Breaches) {
    let following = scene.replicas.all().iter().filter(|it| !it.leads && it.leader != NodeId::NONE);
    let mut due = Vec::from_iter(following.map(|replica| (replica.leader, replica.tp)));
    due.stable_sort();

    let mut members = Vec::with_capacity(due.len());
    for fetcher in scene.broker.fetchers() {
        members.extend(scene.broker.fetched_from(fetcher.leader).map(|(tp, _)| (fetcher.leader, tp)));
        let active =
            scene.broker.fetched_from(fetcher.leader).filter(|(_, it)| *it == FetchPhase::Fetching).count();
        if fetcher.partitions == 0 || fetcher.active != active {
            out.push(format!("keeps {fetcher:?}, which fetches {active} partitions"));
        }
    }
    if members != due {
        out.push(format!("follows the leaders and partitions {members:?}; due: {due:?}"));
    }
}
