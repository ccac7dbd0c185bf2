//! Counts the messages that match each armed trigger.

use std::collections::VecDeque;

use trial_faults::{Point, RequestFault, Trigger, error_in};
use trial_node::Request;
use trial_sorted::SortedMap;
use trial_wire::message::request_api;
use trial_wire::messages::MetadataResponse;
use trial_wire::{ApiKey, StrBytes, TopicName, Uuid};

use super::read;
use crate::world::HostId;

/// A trigger to arm.
#[derive(Clone, Debug)]
pub struct Aim {
    /// The request to wait for.
    pub when: Trigger,
    /// The hosts whose requests count, if not all do.
    pub hosts: Option<Vec<HostId>>,
    /// The fault of the message itself, which the engine carries out.
    pub fault: Option<RequestFault>,
    /// True if that fault also hits every later match, until the trigger is disarmed.
    pub persists: bool,
}

/// A trigger that has just fired for the first time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Firing {
    /// The id under which it was armed.
    pub id: usize,
    /// The client's host, which is held until it is released.
    pub host: HostId,
}

/// All triggers of a world.
#[derive(Clone, Debug, Default)]
pub(crate) struct Triggers {
    armed: SortedMap<usize, Armed>,
    hits: SortedMap<usize, u64>,
    pub(crate) firings: VecDeque<Firing>,
    /// The distinct kinds of request that each host has sent, until somebody takes them.
    pub(crate) sent: Vec<(HostId, ApiKey)>,
    /// A client learns a topic's id from a Metadata response, so the taps see every id before it is used.
    topics: SortedMap<Uuid, TopicName>,
}

#[derive(Clone, Debug)]
struct Armed {
    aim: Aim,
    matches: u32,
}

/// The facts about a request that its response does not repeat.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) api: ApiKey,
    version: i16,
    pub(super) correlation_id: i32,
    /// The `acks` of a Produce.
    pub(super) acks: Option<i16>,
    client_id: StrBytes,
    groups: Vec<StrBytes>,
}

/// A fault that a message must suffer.
#[derive(Clone, Debug)]
pub(super) struct Hit {
    pub(super) id: usize,
    pub(super) fault: RequestFault,
    pub(super) topic: Option<String>,
}

/// The result of showing a message to the triggers.
#[derive(Clone, Debug, Default)]
pub(super) struct Verdict {
    pub(super) hit: Option<Hit>,
    /// True if a trigger fired, so the host must be held.
    pub(super) holds: bool,
}

/// Selects the topics of a message, which names them or gives their ids.
#[derive(Clone, Copy)]
pub(super) struct TopicFilter<'a> {
    wanted: Option<&'a str>,
    names: &'a SortedMap<Uuid, TopicName>,
}

impl TopicFilter<'_> {
    pub(super) fn is_open(self) -> bool {
        self.wanted.is_none()
    }

    pub(super) fn admits(self, name: &str, id: Uuid) -> bool {
        let name = self.names.get(&id).map_or(name, |known| known.as_str());
        self.wanted.is_none_or(|wanted| wanted == name)
    }
}

impl Call {
    pub(super) fn of(request: &Request) -> Call {
        Call {
            api: request_api(&request.body),
            version: request.api_version,
            correlation_id: request.correlation_id,
            acks: read::acks(&request.body),
            client_id: request.client_id.clone(),
            groups: read::groups(&request.body),
        }
    }

    pub(super) fn expects_response(&self) -> bool {
        self.acks != Some(0)
    }

    fn matches(&self, when: &Trigger, host: &str) -> bool {
        when.api == self.api
            && when.client.as_deref().is_none_or(|client| client == host || client == self.client_id.as_str())
            && when.group.as_deref().is_none_or(|group| self.groups.iter().any(|it| it.as_str() == group))
    }

    /// Returns the fault as this request would suffer it in Kafka, if it could.
    fn suffers(&self, mut fault: RequestFault, point: Point) -> Option<RequestFault> {
        use trial_wire::ErrorCode::NotEnoughReplicas;
        let is_possible = match fault {
            RequestFault::DropRequest | RequestFault::CloseConnection => true,
            RequestFault::DropResponse | RequestFault::DelayResponse(_) => self.expects_response(),
            // Only with acks=all does a leader count its replicas or wait for them.
            RequestFault::AnswerError(error) if error == NotEnoughReplicas || point == Point::After => {
                self.acks.is_none_or(|acks| acks < 0)
            }
            RequestFault::AnswerError(_) => true,
        };

        if let RequestFault::AnswerError(error) = &mut fault {
            *error = error_in(self.api, self.version, *error)?;
        }
        is_possible.then_some(fault)
    }
}

impl Triggers {
    pub(crate) fn arm(&mut self, id: usize, aim: Aim) {
        self.armed.insert(id, Armed { aim, matches: 0 });
    }

    pub(super) fn disarm(&mut self, id: usize) {
        self.armed.remove(&id);
    }

    pub(crate) fn hits(&self, id: usize) -> u64 {
        self.hits.get(&id).copied().unwrap_or(0)
    }

    pub(super) fn learn_topics(&mut self, metadata: &MetadataResponse) {
        for topic in metadata.topics.iter().filter(|topic| !topic.topic_id.is_nil()) {
            if let Some(name) = topic.name.as_ref().filter(|name| !name.is_empty()) {
                self.topics.entry(topic.topic_id).or_insert_with(|| name.clone());
            }
        }
    }

    pub(super) fn filter<'a>(&'a self, wanted: Option<&'a str>) -> TopicFilter<'a> {
        TopicFilter { wanted, names: &self.topics }
    }

    /// Shows a message to every trigger. `counts` judges its body, given a trigger's topic and fault.
    pub(super) fn examine(
        &mut self,
        (host, name): (HostId, &str),
        point: Point,
        call: &Call,
        counts: &dyn Fn(TopicFilter<'_>, Option<RequestFault>) -> bool,
    ) -> Verdict {
        if point == Point::Before && !self.sent.contains(&(host, call.api)) {
            self.sent.push((host, call.api));
        }

        let mut verdict = Verdict::default();
        self.armed.retain(|id, Armed { aim, matches }| {
            let Aim { when, hosts, fault, persists } = aim;
            let topics = TopicFilter { wanted: when.topic.as_deref(), names: &self.topics };
            let suffered = fault.and_then(|fault| call.suffers(fault, point));
            // A message suffers one fault at most. The other waits for the next.
            let is_possible = fault.is_none() || (verdict.hit.is_none() && suffered.is_some());
            let is_watched = hosts.as_ref().is_none_or(|hosts| hosts.contains(&host));
            if !(when.point == point
                && is_watched
                && call.matches(when, name)
                && is_possible
                && counts(topics, *fault))
            {
                return true;
            }

            *matches = matches.saturating_add(1);
            if *matches < when.nth {
                return true;
            }

            let hits = self.hits.entry(*id).or_default();
            *hits += 1;
            if *hits == 1 {
                self.firings.push_back(Firing { id: *id, host });
                verdict.holds = true;
            }
            if let Some(fault) = suffered {
                verdict.hit = Some(Hit { id: *id, fault, topic: when.topic.clone() });
            }
            *persists
        });
        verdict
    }
}
