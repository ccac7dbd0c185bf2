//! Sends requests to share coordinators, and retries them (`PersisterStateManager` in Kafka).
//!
//! Each call is about one share partition. Calls that queue up behind a request to the same broker and API leave
//! together, as one request per group.

use std::collections::VecDeque;

use trial_coordinator::share_key;
use trial_node::view::CoordinatorKind;
use trial_node::{Deadlines, Io, NodeId, Now, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::message::request_api;
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::retries::{REQUEST_TIMEOUT, Retries, error_of};
use crate::Broker;
use crate::channel::{ChannelCompletion, ChannelId, ChannelPurpose};

/// The receiver of an answer, with its id for the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StateCaller {
    /// A share partition of this broker.
    Partition(u64),
    /// The group coordinator.
    Group(u64),
}

#[derive(Clone, Debug)]
struct Call {
    caller: StateCaller,
    group: StrBytes,
    tp: TopicIdPartition,
    body: RequestKind,
    /// The search for the coordinator has attempts of its own.
    lookups: Retries,
    sends: Retries,
}

/// The calls for one broker and API.
#[derive(Clone, Debug, Default)]
struct Lane {
    queued: Vec<u64>,
    requests_in_flight: usize,
}

/// A broker and an API key.
type LaneId = (NodeId, i16);

#[derive(Clone, Debug, Default)]
pub(super) struct Persister {
    calls: SortedMap<u64, Call>,
    /// The calls whose coordinator is to be looked up now.
    ready: VecDeque<u64>,
    backing_off: Deadlines<u64>,
    lanes: SortedMap<LaneId, Lane>,
    /// The calls of each request in flight, by its tag.
    in_flight: SortedMap<u64, (LaneId, Vec<u64>)>,
}

impl Persister {
    pub fn deadline(&self) -> Time {
        self.backing_off.next().unwrap_or(Time::MAX)
    }

    pub fn is_idle(&self) -> bool {
        self.ready.is_empty()
    }

    pub fn timeout(&mut self, now: Time) {
        self.ready.extend(std::iter::from_fn(|| self.backing_off.pop(now)));
    }
}

impl Broker {
    /// Sends a request of keys 83 to 87 about exactly one partition to its share coordinator. The caller gets one
    /// answer, never within this call: the last response, with only that partition, or the reason that none came.
    pub(crate) fn share_state_call(&mut self, caller: StateCaller, body: RequestKind) {
        let (group, tp) = subject(&body).expect("a call is about one share partition");
        let id = self.next_id();
        let call = Call { caller, group, tp, body, lookups: Retries::default(), sends: Retries::default() };
        self.shares.persister.calls.insert(id, call);
        self.shares.persister.ready.push_back(id);
    }

    /// Finds the coordinators of the calls that are ready, and sends what can be sent.
    pub(super) fn drive_persister(&mut self, now: Now, io: &mut Io<'_>) {
        let mut lanes = Vec::new();
        while let Some(id) = self.shares.persister.ready.pop_front() {
            let Call { group, tp, body, .. } = &self.shares.persister.calls[&id];
            let api = request_api(body) as i16;
            let key = share_key(group, tp.topic_id, tp.partition);

            let found = self.find_share_coordinator(now, &key);
            if found.is_err() {
                io.decided(self.too_few_brokers(now, CoordinatorKind::Share));
            }
            let persister = &mut self.shares.persister;
            let call = persister.calls.get_mut(&id).expect("a ready call is known");
            match found {
                Ok(node) => {
                    call.lookups = Retries::default();
                    persister.lanes.entry((node, api)).or_default().queued.push(id);
                    lanes.push((node, api));
                }
                Err(error) => match is_retriable(error).then(|| call.lookups.backoff(io.rng)).flatten() {
                    Some(backoff) => persister.backing_off.set(now.mono + backoff, id),
                    None => self.answer_call(now, io, id, Err(error)),
                },
            }
        }

        for lane in lanes {
            self.send_lane(now, io, lane);
        }
    }

    fn send_lane(&mut self, now: Now, io: &mut Io<'_>, lane_id @ (node, _): LaneId) {
        let Persister { lanes, calls, in_flight, ready, .. } = &mut self.shares.persister;
        let Some(lane) = lanes.get_mut(&lane_id).filter(|lane| lane.requests_in_flight == 0) else { return };
        let Some(endpoint) = self.published.endpoint(node) else {
            // The broker was unregistered while the calls waited.
            return ready.extend(lane.queued.drain(..));
        };

        let mut by_group: SortedMap<&StrBytes, Vec<u64>> = SortedMap::new();
        for id in lane.queued.drain(..) {
            by_group.entry(&calls[&id].group).or_default().push(id);
        }
        for ids in by_group.into_values() {
            let mut body = calls[&ids[0]].body.clone();
            for id in &ids[1..] {
                merge(&mut body, &calls[id].body);
            }

            self.last_id += 1;
            lane.requests_in_flight += 1;
            in_flight.insert(self.last_id, (lane_id, ids));
            let channel = ChannelId { node, purpose: ChannelPurpose::ShareState };
            let request = (self.last_id, version(request_api(&body)), body);
            self.channels.send(now, io, channel, endpoint, request, REQUEST_TIMEOUT);
        }
    }

    /// Handles the outcome of a request to a share coordinator.
    pub(crate) fn share_state_completed(&mut self, now: Now, io: &mut Io<'_>, completion: ChannelCompletion) {
        let Some((lane, ids)) = self.shares.persister.in_flight.remove(&completion.tag) else { return };
        self.shares.persister.lanes.entry(lane).and_modify(|lane| lane.requests_in_flight -= 1);

        // Calls about the same partition get their results in the order of the request.
        let mut answered: SortedMap<TopicIdPartition, usize> = SortedMap::new();
        for id in ids {
            let persister = &mut self.shares.persister;
            let call = persister.calls.get_mut(&id).expect("a call in flight is known");
            let nth = *answered.entry(call.tp).and_modify(|nth| *nth += 1).or_default();
            let (answer, error) =
                match completion.result.as_ref().map(|response| part(response, call.tp, nth)) {
                    Ok(Some((response, code))) => (Ok(response), ErrorCode::try_from_code(code)),
                    Ok(None) => (Err(ErrorCode::UnknownServerError), None),
                    Err(error) => (Err(error_of(*error)), Some(error_of(*error))),
                };

            let is_lost = completion.result.is_err();
            match (is_lost || error.is_some_and(is_retriable)).then(|| call.sends.backoff(io.rng)).flatten() {
                Some(backoff) => persister.backing_off.set(now.mono + backoff, id),
                None => self.answer_call(now, io, id, answer),
            }
        }
        self.send_lane(now, io, lane);
    }

    fn answer_call(&mut self, now: Now, io: &mut Io<'_>, id: u64, answer: Result<ResponseKind, ErrorCode>) {
        match self.shares.persister.calls.remove(&id).expect("a call is answered once").caller {
            StateCaller::Partition(id) => self.share_partition_answered(now, io, id, answer),
            StateCaller::Group(id) => self.share_state_answered(now, io, id, answer),
        }
    }
}

fn is_retriable(error: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(
        error,
        CoordinatorNotAvailable | CoordinatorLoadInProgress | NotCoordinator | UnknownTopicOrPartition
    )
}

/// Version 1 carries the count of finished records (KIP-1226).
fn version(api: ApiKey) -> i16 {
    matches!(api, ApiKey::WriteShareGroupState | ApiKey::ReadShareGroupStateSummary).into()
}

/// Defines what all five APIs have in common, although their types differ.
macro_rules! state_apis {
    ($($api:ident),*) => {
        /// The group and the first partition of a request.
        fn subject(request: &RequestKind) -> Option<(StrBytes, TopicIdPartition)> {
            match request {
                $(RequestKind::$api(request) => {
                    let topic = request.topics.first()?;
                    let partition = topic.partitions.first()?.partition;
                    Some((request.group_id.clone(), TopicIdPartition { topic_id: topic.topic_id, partition }))
                })*
                _ => None,
            }
        }

        /// Adds the partitions of another request for the same API and group.
        fn merge(request: &mut RequestKind, other: &RequestKind) {
            match (request, other) {
                $((RequestKind::$api(request), RequestKind::$api(other)) => {
                    for added in &other.topics {
                        match request.topics.iter_mut().find(|topic| topic.topic_id == added.topic_id) {
                            Some(topic) => topic.partitions.extend_from_slice(&added.partitions),
                            None => request.topics.push(added.clone()),
                        }
                    }
                })*
                _ => unreachable!("a lane has one API"),
            }
        }

        /// The part of a response that is the `nth` about `tp`, from 0, with its error code.
        fn part(response: &ResponseKind, tp: TopicIdPartition, nth: usize) -> Option<(ResponseKind, i16)> {
            fn blank<T: Default>(_: &T) -> T {
                T::default()
            }
            match response {
                $(ResponseKind::$api(response) => {
                    let mut topics = response.results.iter().filter(|topic| topic.topic_id == tp.topic_id);
                    topics.find_map(|topic| {
                        let result = topic.partitions.iter().filter(|result| result.partition == tp.partition).nth(nth)?;
                        let topic = blank(topic).with_topic_id(tp.topic_id).with_partitions(vec![result.clone()]);
                        Some((blank(response).with_results(vec![topic]).into(), result.error_code))
                    })
                })*
                _ => None,
            }
        }
    };
}

state_apis!(
    InitializeShareGroupState,
    ReadShareGroupState,
    WriteShareGroupState,
    DeleteShareGroupState,
    ReadShareGroupStateSummary
);
