//! Draws Fetch requests, within sessions and without.

use trial_node::Rng;
use trial_wire::StrBytes;
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use trial_wire::messages::{BrokerId, FetchRequest, FetchResponse};

use super::super::walk::{Address, Ask, Turn};
use super::{Knowledge, Target, version};

const SESSION_VERSION: i16 = 7;
const TOPIC_ID_VERSION: i16 = 13;
const REPLICA_STATE_VERSION: i16 = 15;
/// The id of a follower that no partition has.
const STRANGER: i32 = 9_999;

/// A lane's fetch session.
#[derive(Clone, Default)]
pub(super) struct Reader {
    broker: Option<Address>,
    version: i16,
    isolation_level: i8,
    rack: &'static str,
    /// 0 without a session.
    id: i32,
    /// The epoch of the next request.
    epoch: i32,
}

impl Reader {
    /// Draws a request. It may break into the session of the `other` lane.
    pub fn ask(&mut self, turn: &mut Turn<'_>, known: &Knowledge, other: &Reader) -> Ask {
        let mut targets = Target::draw_some(turn);
        if other.id != 0 && turn.rng.chance(1, 30) {
            self.clone_from(other);
        }

        let is_full = self.id == 0 || turn.rng.chance(1, 8);
        let mut request = if is_full { self.full(turn, &targets[0]) } else { self.incremental(turn) };
        if turn.rng.chance(1, if is_full { 25 } else { 2 }) {
            targets.clear();
        }
        for target in &targets {
            request.topics.push(self.topic(target, self.partition(turn, known, target)));
        }

        let rng = &mut *turn.rng;
        request.isolation_level = self.isolation_level;
        request.rack_id = StrBytes::from_static_str(self.rack);
        request.max_wait_ms = *rng.pick(&[0, 1, 100, 300, 300, 700]);
        request.min_bytes = if rng.chance(1, 3) { size(rng, known) } else { *rng.pick(&[0, 1, 1, 1, 5_000]) };
        request.max_bytes = if rng.chance(1, 4) { size(rng, known) } else { 1 << 20 };

        let max_wait_ms = request.max_wait_ms;
        super::ask(self.broker.clone().unwrap_or(Address::Any), self.version, request, max_wait_ms)
    }

    pub fn answered(&mut self, response: &FetchResponse) {
        // A session outlives an error. If it is really gone, the next full fetch starts over.
        if response.error_code == 0 {
            (self.id, self.epoch) = (response.session_id, self.epoch + 1);
        }
    }

    /// Leaves the session, and may ask for a new one.
    fn full(&mut self, turn: &mut Turn<'_>, target: &Target) -> FetchRequest {
        let mut request = FetchRequest::default();
        // The old session is closed on its own broker, so that sessions do not pile up.
        if self.id != 0 {
            request.session_id = self.id;
        } else {
            self.broker = Some(target.address(turn));
            self.version = version(turn.rng, 4, 18);
        }

        let rng = &mut *turn.rng;
        (self.id, self.epoch) = (0, 0);
        self.isolation_level = rng.below(2) as i8;
        self.rack = if self.version >= 11 { *rng.pick::<&str>(&["", "", "a", "b", "c"]) } else { "" };
        if self.version >= SESSION_VERSION && rng.chance(1, 2) {
            request.session_epoch = 0;
        } else if rng.chance(1, 5) {
            self.pose_as_follower(turn, &mut request);
        }
        request
    }

    /// A leader must refuse both a broker that is no replica and an earlier life of one that is, so neither does harm.
    fn pose_as_follower(&self, turn: &mut Turn<'_>, request: &mut FetchRequest) {
        let nodes = Vec::from_iter(turn.metadata.nodes().keys().map(|node| node.0).chain([STRANGER]));
        if self.version >= REPLICA_STATE_VERSION {
            request.replica_state.replica_id = BrokerId(*turn.rng.pick(&nodes));
            request.replica_state.replica_epoch = 0;
        } else {
            request.replica_id = BrokerId(STRANGER);
        }
    }

    fn incremental(&mut self, turn: &mut Turn<'_>) -> FetchRequest {
        let mut request = FetchRequest::default().with_session_id(self.id).with_session_epoch(self.epoch);
        match turn.rng.below(40) {
            0 => request.session_epoch += 1,
            1 => request.session_epoch = (self.epoch - 1).max(1),
            2 => request.session_id ^= 1,
            3 => request.session_id = 0,
            4 => {
                self.version =
                    if self.version < TOPIC_ID_VERSION { TOPIC_ID_VERSION } else { TOPIC_ID_VERSION - 1 };
            }
            5..12 => {
                let target = Target::draw(turn);
                let FetchTopic { topic, topic_id, .. } = self.topic(&target, FetchPartition::default());
                let forgotten = ForgottenTopic::default().with_topic(topic).with_topic_id(topic_id);
                request.forgotten_topics_data.push(forgotten.with_partitions(vec![target.index]));
            }
            _ => {}
        }
        request
    }

    fn topic(&self, target: &Target, partition: FetchPartition) -> FetchTopic {
        let topic = FetchTopic::default().with_partitions(vec![partition]);
        match self.version {
            TOPIC_ID_VERSION.. => topic.with_topic_id(target.id),
            _ => topic.with_topic(target.name.clone()),
        }
    }

    fn partition(&self, turn: &mut Turn<'_>, known: &Knowledge, target: &Target) -> FetchPartition {
        let mut wanted = FetchPartition::default().with_partition(target.index);
        wanted.fetch_offset = known.offset(target.index, turn.rng);
        wanted.partition_max_bytes = if turn.rng.chance(1, 2) { size(turn.rng, known) } else { 1 << 20 };
        if self.version >= 9 {
            wanted.current_leader_epoch = target.claimed_epoch(turn);
        }
        if self.version >= 12 && turn.rng.chance(1, 3) {
            wanted.last_fetched_epoch =
                turn.rng.below(u64::from(target.leader_epoch(turn).unsigned_abs()) + 2) as i32;
        }
        wanted
    }
}

/// Draws a number of bytes, often just that of the last batches.
fn size(rng: &mut Rng, known: &Knowledge) -> i32 {
    let [last, before] = known.sizes;
    let any = rng.below(600) as usize;
    // A batch with one record of 1, 10 or 40 bytes is common.
    *rng.pick(&[0, 1, last, last, last + 1, before, last + before, 70, 79, 109, any, any]) as i32
}
