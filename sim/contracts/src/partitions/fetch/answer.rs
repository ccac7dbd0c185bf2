//! The rules for the content of a Fetch response.

use trial_node::{Disk, TopicIdPartition};
use trial_sorted::Sort;
use trial_wire::ErrorCode;
use trial_wire::messages::FetchResponse;
use trial_wire::messages::fetch_response::PartitionData;

use super::{Pending, Stage};
use crate::Breaches;
use crate::partitions::reads::{self, Outcome, Room};
use crate::partitions::replicas::Replica;
use crate::partitions::scene::Scene;
use crate::partitions::sessions::{Session, Wanted};

/// The first version whose errors name the current leader (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 16;

/// The state of the leader's throttle: it may be on, and may be known to be exceeded.
type Throttling = (bool, Option<bool>);

impl Pending {
    pub(super) fn check_answer(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        response: &FetchResponse,
        throttling: Throttling,
        out: &mut Breaches,
    ) {
        let Some(session) = &self.session else { return };
        self.check_session(scene, session, response, out);
        // A deleted topic has no name by which to match its answers.
        let has_lost_topic = || session.partitions.keys().any(|tp| scene.image.topic(tp.topic_id).is_none());
        if session.by_name && (scene.metadata_changed || has_lost_topic()) {
            return;
        }

        let mut room = Room { bytes: self.max_bytes, is_first: true };
        let mut answered = Vec::with_capacity(session.partitions.len());
        let mut strangers = 0;
        let mut report = |tp, wanted: &Wanted, mistake: Option<String>| {
            let describe = |it| {
                format!(
                    "answered a fetch of {} with {it}; asked: {wanted:?} by {:?}",
                    scene.name(tp),
                    self.reader
                )
            };
            out.extend(mistake.map(describe));
        };

        for (tp, data) in entries(scene, session.by_name, response) {
            let Some((tp, wanted)) =
                tp.and_then(|tp| session.partitions.get_key_value(&tp)).filter(|it| !answered.contains(it.0))
            else {
                strangers += if data.error_code == ErrorCode::UnknownTopicOrPartition.code() {
                    1
                } else {
                    1 + self.unknown.len()
                };
                continue;
            };
            answered.push(*tp);
            let mistake = self.mistake_in_entry((scene, disk), (*tp, wanted, data), (room, throttling));
            report(*tp, wanted, mistake.or_else(|| self.mistake_in_news(session, wanted, data)));

            let bytes = data.records.as_ref().map_or(0, |records| records.len());
            room = Room { bytes: room.bytes.saturating_sub(bytes), is_first: room.is_first && bytes == 0 };
        }
        for (tp, wanted) in session.partitions.iter().filter(|(tp, _)| !answered.contains(tp)) {
            report(*tp, wanted, self.mistake_in_omission((scene, disk), (*tp, wanted), (room, throttling)));
        }

        if strangers != self.unknown.len() && !session.may_repeat {
            out.push(format!("answered a fetch of the unknown topics {:?} with {response:?}", self.unknown));
        }
        if !scene.metadata_changed {
            self.check_leader_hints(scene, session, response, out);
            self.check_patience((scene, disk), session, response, out);
        }
    }

    fn check_session(
        &self,
        scene: &Scene<'_>,
        session: &Session,
        response: &FetchResponse,
        out: &mut Breaches,
    ) {
        let id = response.session_id;
        let is_right = match self.session_id {
            0 => self.gets_session.is_none_or(|gets_one| gets_one == (id != 0)),
            asked => id == asked,
        };
        if !is_right {
            out.push(format!(
                "answered a fetch in session {} in session {id}; a new one is due: {:?}",
                self.session_id, self.gets_session
            ));
        }

        let size = session.partitions.len();
        if let Some(cached) = scene.broker.sessions().find(|it| it.id == id && it.size != size) {
            out.push(format!("keeps {} partitions in fetch session {id}; due: {size}", cached.size));
        }
    }

    fn mistake_in_entry(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        (tp, wanted, data): (TopicIdPartition, &Wanted, &PartitionData),
        (room, throttling): (Room, Throttling),
    ) -> Option<String> {
        let answer = Outcome::of(data);
        let now = match self.reader.admitted(scene, tp, wanted) {
            Err(error) if !scene.metadata_changed && answer != Outcome::Refused(error) => {
                return Some(format!("{answer:?}; due: {error:?}"));
            }
            admitted => admitted.ok()?,
        };
        let before = self.steady(scene, now)?;

        let due =
            [before, now].map(|it| self.reader.outcome(scene, it, wanted, self.stage == Stage::Arriving));
        // The end of the latest epoch is the log's, which may have moved more than once.
        let is_between = matches!((answer, due[0]), (Outcome::Diverged(..), Outcome::Diverged(..)))
            && before.end != now.end;
        if !due.contains(&answer) && !is_between {
            return Some(format!("{answer:?}; due: {:?}", due[1]));
        }
        if matches!(answer, Outcome::Refused(_)) {
            return None;
        }
        self.reader.mistake_in(
            (scene, disk),
            [before, now],
            (wanted, self.room_for(scene, now, wanted, (room, throttling))),
            data,
        )
    }

    /// An incremental response has only the partitions with news.
    fn mistake_in_news(&self, session: &Session, wanted: &Wanted, data: &PartitionData) -> Option<String> {
        let is_old = Outcome::of(data) == Outcome::Data
            && data.records.as_ref().is_none_or(|records| records.is_empty())
            && wanted.told == Some((data.high_watermark, data.log_start_offset));
        (is_old && !session.may_repeat).then(|| "nothing new".to_owned())
    }

    fn mistake_in_omission(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        (tp, wanted): (TopicIdPartition, &Wanted),
        (room, throttling): (Room, Throttling),
    ) -> Option<String> {
        let Some((high_watermark, start)) = wanted.told else {
            return Some("nothing, although the client does not know its offsets".to_owned());
        };
        let now = match self.reader.admitted(scene, tp, wanted) {
            Err(error) if !scene.metadata_changed => return Some(format!("nothing; due: {error:?}")),
            admitted => admitted.ok()?,
        };
        let before = self.steady(scene, now)?;

        let [low, high] = [before.high_watermark.0, now.high_watermark.0];
        if start != now.start.0 || !(low.min(high)..=low.max(high)).contains(&high_watermark) {
            return Some(format!("nothing; due: the high watermark {high} and the log start {}", now.start));
        }
        let outcome = self.reader.outcome(scene, before, wanted, true);
        if outcome != Outcome::Data {
            return wanted.is_fresh.then(|| format!("nothing; due: {outcome:?}"));
        }

        // Its turn is unknown, so it is given the least room that it can have had.
        let room = self.room_for(scene, now, wanted, (room, throttling))?;
        let bound = self.reader.bound(before).min(self.reader.bound(now));
        reads::mistake_in_records((scene, disk), tp, (wanted.offset, [bound; 2], room), &[])
    }

    /// Returns the replica before this step, if the step did no more than append to it and commit.
    fn steady<'a>(&self, scene: &Scene<'a>, now: &Replica) -> Option<&'a Replica> {
        let follows_metadata = self.reader.rack.is_some() || self.reader.replica.is_some();
        let has_new_epochs =
            |before: &Replica| !now.leads && before.end != now.end && self.asks_about_epochs();
        scene.replicas.before(now.tp).filter(|before| {
            before.has_role_of(now)
                && before.start == now.start
                && before.end <= now.end
                && !has_new_epochs(before)
                && !(follows_metadata && scene.metadata_changed)
        })
    }

    fn asks_about_epochs(&self) -> bool {
        self.session.iter().flat_map(|it| it.partitions.values()).any(|wanted| wanted.last_fetched_epoch >= 0)
    }

    /// Returns the room for a partition's records, if it is known.
    fn room_for(
        &self,
        scene: &Scene<'_>,
        replica: &Replica,
        wanted: &Wanted,
        (left, (may_throttle, is_exceeded)): (Room, Throttling),
    ) -> Option<Room> {
        if may_throttle && self.is_throttled(scene, replica) && is_exceeded? {
            return Some(Room { bytes: 0, is_first: false });
        }
        (!self.is_metered).then_some(Room { bytes: left.bytes.min(wanted.max_bytes), ..left })
    }

    /// A fetch waits for its minimum, unless a partition has something urgent.
    fn check_patience(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        session: &Session,
        response: &FetchResponse,
        out: &mut Breaches,
    ) {
        let all = || response.responses.iter().flat_map(|topic| &topic.partitions);
        let served: usize = all().filter_map(|data| data.records.as_ref()).map(|records| records.len()).sum();
        let is_urgent = session.partitions.is_empty() || all().any(|data| Outcome::of(data) != Outcome::Data);
        if served >= self.min_bytes || is_urgent || self.deadline <= scene.now.mono || self.is_metered {
            return;
        }

        let mut most = 0_usize;
        for (tp, wanted) in &session.partitions {
            let Some(replica) = scene.replicas.now(*tp) else { return };
            most = most
                .saturating_add(reads::available((scene, disk), *tp, wanted, self.reader.bound(replica)).1);
        }
        if most < self.min_bytes {
            out.push(format!(
                "answered a fetch for {} bytes when at most {most} were there; it is to wait until {}",
                self.min_bytes, self.deadline
            ));
        }
    }

    fn check_leader_hints(
        &self,
        scene: &Scene<'_>,
        session: &Session,
        response: &FetchResponse,
        out: &mut Breaches,
    ) {
        let mut leaders = Vec::new();
        for (tp, data) in entries(scene, session.by_name, response) {
            let error = ErrorCode::try_from_code(data.error_code);
            let is_misdirected =
                matches!(error, Some(ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch));
            let tp = tp.filter(|_| is_misdirected && self.reader.version >= CURRENT_LEADER_VERSION);
            let state = tp.and_then(|tp| scene.image.partition(tp));
            let due = state.map_or((-1, -1), |state| (state.leader.0, state.leader_epoch.0));
            let named = (data.current_leader.leader_id.0, data.current_leader.leader_epoch);
            if named != due {
                out.push(format!(
                    "told {:?} the leader and epoch {named:?} with {error:?}; due: {due:?}",
                    self.reader
                ));
            }
            // Followers know the endpoints.
            let leader = state
                .and_then(|state| scene.image.broker(state.leader))
                .filter(|_| self.reader.replica.is_none());
            leaders.extend(leader.map(|it| it.broker_id.0));
        }

        leaders.stable_sort();
        leaders.dedup();
        let mut named = Vec::from_iter(response.node_endpoints.iter().map(|node| node.node_id.0));
        named.stable_sort();
        if named != leaders {
            out.push(format!("told {:?} the endpoints of {named:?}; due: {leaders:?}", self.reader));
        }
    }
}

/// The answers in a response, each with its partition if the topic is known.
pub(super) fn entries<'a>(
    scene: &Scene<'_>,
    by_name: bool,
    response: &'a FetchResponse,
) -> impl Iterator<Item = (Option<TopicIdPartition>, &'a PartitionData)> {
    response.responses.iter().flat_map(move |topic| {
        let id =
            if by_name { scene.image.topic_ids().get(&topic.topic).copied() } else { Some(topic.topic_id) };
        let tp = move |partition| id.map(|topic_id| TopicIdPartition { topic_id, partition });
        topic.partitions.iter().map(move |data| (tp(data.partition_index), data))
    })
}

/// Notes what the client has learned from a response.
pub(super) fn note_told(scene: &Scene<'_>, session: &mut Session, response: &FetchResponse) {
    session.may_repeat |= response.throttle_time_ms > 0;
    session.partitions.values_mut().for_each(|wanted| wanted.is_fresh = false);
    for (tp, data) in entries(scene, session.by_name, response) {
        if let Some(wanted) = tp.and_then(|tp| session.partitions.get_mut(&tp)) {
            wanted.told = (data.error_code == 0).then_some((data.high_watermark, data.log_start_offset));
            wanted.is_fresh = Outcome::of(data) != Outcome::Data;
        }
    }
}
