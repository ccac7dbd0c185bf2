//! The rules for Fetch as a whole: its session, and when it is answered.

mod answer;

use trial_node::{ConnId, Disk, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::{FetchRequest, FetchResponse};
use trial_wire::{ErrorCode, TopicName};

use super::Call;
use super::reads::{self, Outcome, Reader, TOPIC_ID_VERSION};
use super::replicas::Replica;
use super::scene::{Scene, spelled};
use super::sessions::{CacheDue, Session, Wanted, cache_due};
use super::throttle::Meter;
use crate::Breaches;

/// The topic of the quorum's fetches.
const METADATA_TOPIC_ID: u128 = 1;

#[derive(Clone, Default)]
pub(super) struct Fetches {
    /// The sessions without a fetch in progress. One whose course was not seen is left out.
    idle: SortedMap<i32, Session>,
    pending: Vec<Pending>,
    /// The cache that this step's full fetch must leave.
    cache: Option<CacheDue>,
    follower_fetch: Option<FollowerFetch>,
    throttle: Meter,
    /// Fetches whose connection has closed are answered unseen, at the latest by the timers at this time.
    unseen_until: Option<Time>,
}

#[derive(Clone)]
struct Pending {
    call: Call,
    reader: Reader,
    /// 0 for a full fetch.
    session_id: i32,
    /// `None` if the fetch is not judged.
    session: Option<Session>,
    /// The partitions of topics whose name is unknown.
    unknown: Vec<(TopicName, i32)>,
    refusal: Option<ErrorCode>,
    /// True if a full fetch gets a session. `None` if that is not known.
    gets_session: Option<bool>,
    min_bytes: usize,
    max_bytes: usize,
    max_wait: Span,
    deadline: Time,
    /// True if a quota may have lowered the limits.
    is_metered: bool,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// It is queued behind another request on its connection.
    Held,
    /// It began at an unknown point of a step.
    Released,
    Arriving,
    Waiting,
}

/// A follower's fetch, as its leader should take it.
#[derive(Clone)]
pub(super) struct FollowerFetch {
    pub follower: NodeId,
    pub broker_epoch: i64,
    /// The partitions that it may read. `None` if they are unknown.
    pub positions: Option<Vec<(TopicIdPartition, Wanted)>>,
}

impl Fetches {
    pub fn asked(
        &mut self,
        scene: &Scene<'_>,
        (call, at_once): (Call, bool),
        version: i16,
        request: &FetchRequest,
    ) {
        if request.topics.first().is_some_and(|topic| topic.topic_id.as_u128() == METADATA_TOPIC_ID) {
            return;
        }

        let mut pending = Pending::new(scene, call, version, request);
        if !at_once {
            pending.stage = Stage::Held;
        }
        if matches!(request.session_epoch, -1 | 0) {
            self.open(scene, request, &mut pending);
        } else {
            self.resume(scene, request, &mut pending);
        }

        if let Some(session) = &mut pending.session {
            session.replica = pending.reader.replica;
            pending.unknown = session.update(scene, request);
        }
        if at_once && pending.refusal.is_none() {
            self.follower_fetch = pending.as_follower_fetch(scene);
        }
        self.pending.push(pending);
    }

    fn open(&mut self, scene: &Scene<'_>, request: &FetchRequest, pending: &mut Pending) {
        pending.session =
            Some(Session { by_name: pending.reader.version < TOPIC_ID_VERSION, ..Session::default() });
        if pending.stage == Stage::Arriving && !self.has_held() {
            let slots = scene.config.max_incremental_fetch_session_cache_slots;
            let asker = (request, pending.reader.replica);
            let cache = cache_due(scene.broker.sessions().collect(), slots, asker, scene.now.mono);
            pending.gets_session = Some(cache.admits);
            self.cache = Some(cache);
        }
    }

    fn resume(&mut self, scene: &Scene<'_>, request: &FetchRequest, pending: &mut Pending) {
        let id = request.session_id;
        pending.session_id = id;
        // Two fetches at once leave the session's course unknown.
        for earlier in self.pending.iter_mut().filter(|earlier| id != 0 && earlier.session_id == id) {
            earlier.session = None;
        }
        let known = self.idle.remove(&id);
        if pending.stage == Stage::Held {
            return;
        }

        let by_name = pending.reader.version < TOPIC_ID_VERSION;
        pending.refusal = match &known {
            Some(it) if it.next_epoch != request.session_epoch => Some(ErrorCode::InvalidFetchSessionEpoch),
            Some(it) if it.by_name != by_name => Some(ErrorCode::FetchSessionTopicIdError),
            None if scene.broker.sessions().all(|it| it.id != id) => Some(ErrorCode::FetchSessionIdNotFound),
            _ => None,
        };
        match pending.refusal {
            Some(_) => self.idle.extend(known.map(|session| (id, session))),
            None => pending.session = known,
        }
    }

    /// Returns the fetch of a follower that arrived in this step.
    pub fn take_follower_fetch(&mut self) -> Option<FollowerFetch> {
        self.follower_fetch.take()
    }

    /// Returns true if a fetch may begin at any point of a step.
    pub fn has_held(&self) -> bool {
        self.pending.iter().any(|pending| pending.stage == Stage::Held)
    }

    /// Returns the last time at which a follower's session asked for the end of a replica, without having to name it.
    pub fn last_asked(&self, follower: NodeId, replica: &Replica) -> Option<Time> {
        let lasting = self.pending.iter().filter(|it| it.session_id != 0 || it.gets_session == Some(true));
        let sessions = self.idle.values().chain(lasting.filter_map(|pending| pending.session.as_ref()));
        let asks = |wanted: &Wanted| {
            wanted.has_counted
                && (wanted.leader_epoch, wanted.offset) == (replica.leader_epoch.0, replica.end)
        };
        let own = sessions.filter(|session| session.replica == Some(follower));
        own.filter(|session| session.partitions.get(&replica.tp).is_some_and(asks))
            .map(|it| it.last_used)
            .max()
    }

    pub fn advance(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        let Some(due) = self.cache.take() else { return };
        let ids = Vec::from_iter(scene.broker.sessions().map(|it| it.id));
        let is_kept = due.kept.iter().all(|id| ids.contains(id));
        if !is_kept || ids.len() > due.kept.len() + usize::from(due.admits) {
            out.push(format!("has the fetch sessions {ids:?} after a full fetch; due: {due:?}"));
        }
    }

    pub fn answered(
        &mut self,
        scene: &Scene<'_>,
        disk: &mut dyn Disk,
        (call, response): (Call, &FetchResponse),
        out: &mut Breaches,
    ) {
        let has_held = self.has_held();
        let may_end_others =
            has_held || self.pending.iter().any(|it| it.call != call && it.stage == Stage::Arriving);
        let Some(place) = self.pending.iter().position(|pending| pending.call == call) else { return };
        let mut pending = self.pending.remove(place);
        let is_judged = matches!(pending.stage, Stage::Arriving | Stage::Waiting);

        let error = ErrorCode::try_from_code(response.error_code);
        let was_ended = may_end_others
            && pending.stage == Stage::Waiting
            && error == Some(ErrorCode::InvalidFetchSessionEpoch);
        if is_judged
            && error != pending.refusal
            && !was_ended
            && (pending.session.is_some() || pending.refusal.is_some())
        {
            out.push(format!(
                "answered a fetch in session {} with {}; due: {:?}",
                pending.session_id,
                spelled(response.error_code),
                pending.refusal
            ));
        }

        if error.is_none() && is_judged && response.throttle_time_ms == 0 && !scene.directory_failed {
            let is_certain = self.unseen_until.is_none() && !scene.metadata_changed;
            let is_exceeded = is_certain.then(|| self.throttle.is_exceeded(scene.now.mono));
            pending.check_answer(
                (scene, disk),
                response,
                (self.throttle.is_on() || scene.metadata_changed, is_exceeded),
                out,
            );
        }
        self.count_throttled(scene, &pending.reader, response);

        if error.is_none()
            && response.session_id != 0
            && let Some(mut session) = pending.session.take()
        {
            answer::note_told(scene, &mut session, response);
            self.idle.insert(response.session_id, session);
        }
        if pending.session_id == 0 || has_held {
            self.forget_ended(scene);
        }
    }

    fn count_throttled(&mut self, scene: &Scene<'_>, reader: &Reader, response: &FetchResponse) {
        if self.throttle.is_on() && reader.replica.is_some() {
            for (tp, data) in answer::entries(scene, reader.version < TOPIC_ID_VERSION, response) {
                if tp.and_then(|tp| scene.broker.replica(tp)).is_some_and(|replica| replica.throttled().0) {
                    self.throttle.record(scene.now.mono, data.records.as_ref().map_or(0, |it| it.len()));
                }
            }
        }
    }

    fn forget_ended(&mut self, scene: &Scene<'_>) {
        self.idle.retain(|id, _| scene.broker.sessions().any(|it| it.id == *id));
    }

    pub fn check_waiting(&mut self, scene: &Scene<'_>, disk: &mut dyn Disk, out: &mut Breaches) {
        if self
            .pending
            .iter()
            .any(|it| it.stage == Stage::Held || (it.stage == Stage::Arriving && it.session_id == 0))
        {
            self.forget_ended(scene);
        }
        let is_throttling = self.throttle.is_on() || scene.metadata_changed;
        self.pending.retain_mut(|pending| {
            let reason = pending.reason_to_answer((scene, disk), is_throttling);
            out.extend(
                reason
                    .iter()
                    .map(|reason| format!("lets a fetch of {:?} wait, although {reason}", pending.reader)),
            );
            pending.end_step(scene);
            reason.is_none()
        });

        let status = scene.broker.leader_throttle();
        if self.throttle.is_on()
            && self.unseen_until.is_none()
            && !scene.metadata_changed
            && !scene.directory_failed
        {
            out.extend(self.throttle.difference(status.1, scene.now.mono));
        }
        self.throttle.adopt(status);
        self.unseen_until.take_if(|until| scene.has_expired(*until));
    }

    pub fn closed(&mut self, conn: ConnId, now: Time) {
        for pending in self.pending.extract_if(.., |pending| pending.call.0 == conn) {
            if pending.reader.replica.is_some() {
                self.unseen_until = self.unseen_until.max(Some(now + pending.max_wait));
            }
        }
    }
}

impl Pending {
    fn new(scene: &Scene<'_>, call: Call, version: i16, request: &FetchRequest) -> Pending {
        let state = &request.replica_state;
        let (id, broker_epoch) = if version >= 15 {
            (state.replica_id.0, state.replica_epoch)
        } else {
            (request.replica_id.0, -1)
        };
        let replica = (id >= 0).then_some(NodeId(id));
        let has_rack = replica.is_none()
            && version >= 11
            && !request.rack_id.is_empty()
            && scene.config.replica_selector_class.ends_with("RackAwareReplicaSelector");
        let rack = has_rack.then(|| request.rack_id.clone());

        let max_bytes = request.max_bytes.min(scene.config.fetch_max_bytes);
        let deadline = scene.deadline_in(request.max_wait_ms);
        Pending {
            call,
            reader: Reader {
                version,
                replica,
                broker_epoch,
                read_committed: request.isolation_level == 1,
                rack,
            },
            session_id: 0,
            session: None,
            unknown: Vec::new(),
            refusal: None,
            gets_session: None,
            min_bytes: request.min_bytes.min(max_bytes).try_into().unwrap_or(0),
            max_bytes: max_bytes.try_into().unwrap_or(0),
            max_wait: deadline.since(scene.now.mono),
            deadline,
            is_metered: replica.is_none() && !scene.image.quotas().is_empty(),
            stage: Stage::Arriving,
        }
    }

    fn as_follower_fetch(&mut self, scene: &Scene<'_>) -> Option<FollowerFetch> {
        let reader = &self.reader;
        let follower = reader.replica?;
        let positions = self.session.as_mut().map(|session| {
            for (tp, wanted) in &mut session.partitions {
                let replica = reader.admitted(scene, *tp, wanted);
                wanted.has_counted =
                    replica.is_ok_and(|it| reader.outcome(scene, it, wanted, true) == Outcome::Data);
            }
            session.partitions.iter().filter(|(_, it)| it.has_counted).map(|(tp, it)| (*tp, *it)).collect()
        });
        Some(FollowerFetch { follower, broker_epoch: reader.broker_epoch, positions })
    }

    fn end_step(&mut self, scene: &Scene<'_>) {
        match self.stage {
            Stage::Held if scene.broker.serving(self.call.0) == Some(self.call.1) => {
                self.stage = Stage::Released
            }
            Stage::Arriving => {
                self.stage = Stage::Waiting;
                self.session
                    .iter_mut()
                    .flat_map(|it| it.partitions.values_mut())
                    .for_each(|it| it.is_fresh = false);
            }
            _ => {}
        }
    }

    /// Returns a reason why the fetch may not wait beyond this step.
    fn reason_to_answer(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        is_throttling: bool,
    ) -> Option<String> {
        let arrives = self.stage == Stage::Arriving;
        match self.stage {
            Stage::Held | Stage::Released => return None,
            _ if scene.has_expired(self.deadline) => {
                return Some(format!("its time ran out at {}", self.deadline));
            }
            Stage::Arriving if self.refusal.is_some() => return Some(format!("{:?} is due", self.refusal)),
            Stage::Arriving if self.max_wait == Span(0) || self.min_bytes == 0 => {
                return Some("it does not ask to".to_owned());
            }
            _ => {}
        }

        let partitions = &self.session.as_ref()?.partitions;
        if arrives && (partitions.is_empty() || !self.unknown.is_empty()) {
            return Some("it has no partitions, or names an unknown topic".to_owned());
        }
        let has_news = |tp| {
            let [before, now] = [scene.replicas.before(tp), scene.replicas.now(tp)];
            let facts = |it: &Replica| (it.leads, it.leader_epoch, self.reader.bound(it));
            before.map(facts) != now.map(facts)
        };
        if !arrives && !scene.replicas.changed().any(|tp| partitions.contains_key(&tp) && has_news(tp)) {
            return None;
        }

        let mut bytes = 0;
        for (tp, wanted) in partitions {
            let replica = match self.reader.admitted(scene, *tp, wanted) {
                Ok(replica) => replica,
                Err(error) => return Some(format!("{error:?} is due for {}", scene.name(*tp))),
            };
            if wanted.is_fresh {
                let before = scene.replicas.before(*tp).unwrap_or(replica);
                let outcome = self.reader.outcome(scene, before, wanted, true);
                if outcome != Outcome::Data {
                    return Some(format!("{outcome:?} is due for {}", scene.name(*tp)));
                }
            }
            if !(is_throttling && self.is_throttled(scene, replica))
                && wanted.offset >= replica.start.max(Offset::ZERO)
            {
                bytes += reads::available((scene, disk), *tp, wanted, self.reader.bound(replica)).0;
            }
        }
        (bytes >= self.min_bytes)
            .then(|| format!("it asks for {} bytes and {bytes} are there", self.min_bytes))
    }

    /// Returns true if the leader's throttle applies to this fetch from a replica.
    fn is_throttled(&self, scene: &Scene<'_>, replica: &Replica) -> bool {
        self.reader.replica.is_some_and(|id| !replica.isr.contains(&id))
            && scene.broker.replica(replica.tp).is_some_and(|it| it.throttled().0)
    }
}
