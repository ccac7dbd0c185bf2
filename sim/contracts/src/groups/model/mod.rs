//! A model of one group coordinator, on plain facts.
//!
//! Kafka leaves two things open: new member ids and a balanced assignment. The model reads both from the coordinator's
//! state after the step, and checks the assignment instead of computing it.

mod admin;
mod assignment;
mod classic;
mod consumer;
mod embedded;
mod join;
mod loading;
mod migration;
mod mixed;
mod offsets;
mod reconcile;

use bytes::Bytes;
use regex::Regex;
use trial_broker::{CoordinatorEvent as Event, Token};
use trial_coordinator::group::inspect::{ClassicFacts, CoordinatorFacts, GroupFacts, TimerFacts};
use trial_coordinator::{ClusterMetadata, CoordinatorCallId, Ticket, partition_for};
use trial_metadata::BrokerConfig;
use trial_node::{Now, Offset, Request, Span};
use trial_sorted::SortedMap;
use trial_wire::messages::JoinGroupRequest;
use trial_wire::{ErrorCode, RequestKind, StrBytes, TopicName};

use super::answer::{Item, refusal};
use crate::Breaches;

/// The longest string that a record can hold.
const STRING_BYTES_MAX: usize = 32_767;

/// The facts around a coordinator during one step.
#[derive(Clone, Copy)]
pub(super) struct Surroundings<'a> {
    pub now: Now,
    pub wall_clock_lead_ms: i64,
    pub config: &'a BrokerConfig,
    pub metadata: &'a dyn ClusterMetadata,
    pub deleted_topics: &'a [TopicName],
    /// The coordinator's partition, and the number of partitions.
    pub place: (i32, i32),
    /// The coordinator's state after the step, unless it has resigned.
    pub observed: Option<&'a CoordinatorFacts>,
}

/// Knowledge that outlasts a coordinator.
#[derive(Clone, Default)]
pub(super) struct Memory {
    /// The generations that classic groups have written, as a load should find them.
    generations: SortedMap<StrBytes, Vec<ClassicFacts>>,
    /// Regexes in compiled form, or `None` for invalid ones.
    patterns: SortedMap<StrBytes, Option<Regex>>,
}

/// The work that waits for a coordinator's log.
#[derive(Clone, Default)]
pub(super) struct Waiting {
    writes: SortedMap<Ticket, Then>,
    reads: SortedMap<CoordinatorCallId, Vec<Item>>,
}

/// The sequel of a write.
#[derive(Clone, Default)]
enum Then {
    #[default]
    Nothing,
    Answer(CoordinatorCallId, Vec<Item>),
    Join(Caller, JoinGroupRequest),
    Assign {
        group: StrBytes,
        generation: i32,
        assignments: SortedMap<StrBytes, Bytes>,
    },
    Replace(join::Replacement),
}

#[derive(Clone)]
struct Caller {
    call: CoordinatorCallId,
    version: i16,
    client_id: StrBytes,
    /// True if an answer need not wait for earlier writes.
    is_committed: bool,
}

/// An answer that is due in this step.
pub(super) struct Reply {
    pub call: CoordinatorCallId,
    pub items: Vec<Item>,
    /// The log's error, which then takes the place of the answer.
    pub failure: Option<ErrorCode>,
}

#[derive(Default)]
pub(super) struct Outcome {
    pub replies: Vec<Reply>,
    pub breaches: Breaches,
    /// True if a request or a timer was served, which may depend on the cluster's metadata.
    pub has_decided: bool,
}

pub(super) struct Model<'a> {
    facts: &'a mut CoordinatorFacts,
    waiting: &'a mut Waiting,
    memory: &'a mut Memory,
    around: Surroundings<'a>,
    /// The coordinator's write for the current event, until the model has written too.
    write: Option<(Ticket, Option<Offset>)>,
    has_written: bool,
    decisions: usize,
    /// True once an id or an assignment was read from the observed state.
    has_observed: bool,
    outcome: Outcome,
}

impl Memory {
    /// Forgets the generations of groups that may have written unseen.
    pub fn forget(&mut self, facts: &CoordinatorFacts) {
        self.generations.retain(|group, _| !facts.groups.contains_key(group));
    }
}

impl Waiting {
    /// Drops the work that these events have begun or ended.
    pub fn forget(&mut self, events: &[Event]) {
        for event in events {
            match event {
                Event::Wrote(ticket, _) | Event::Completed(ticket, _) => drop(self.writes.remove(ticket)),
                Event::Request { call, .. } | Event::Released(call, _) => drop(self.reads.remove(call)),
                Event::Resigned => *self = Waiting::default(),
                _ => {}
            }
        }
    }
}

impl<'a> Model<'a> {
    pub fn new(
        facts: &'a mut CoordinatorFacts,
        waiting: &'a mut Waiting,
        memory: &'a mut Memory,
        around: Surroundings<'a>,
    ) -> Model<'a> {
        let outcome = Outcome::default();
        Model {
            facts,
            waiting,
            memory,
            around,
            write: None,
            has_written: false,
            decisions: 0,
            has_observed: false,
            outcome,
        }
    }

    /// Takes the events of a step. Returns `None` if it cannot know what one of them means.
    pub fn follow<'r>(
        &mut self,
        events: &[Event],
        request: impl Fn(Token) -> Option<&'r Request>,
    ) -> Option<()> {
        let count = |wanted: Event| events.iter().filter(|event| **event == wanted).count();
        if count(Event::MetadataChanged) > 1 || (count(Event::Activated) > 0 && events.len() > 1) {
            return None;
        }

        for (place, event) in
            events.iter().enumerate().filter(|(_, event)| !matches!(event, Event::Wrote(..)))
        {
            self.has_written = false;
            if let Some(Event::Wrote(ticket, end)) = events.get(place + 1) {
                self.write = Some((*ticket, *end));
            }

            match *event {
                Event::Request { call, token, is_committed } => {
                    let Request { api_version: version, client_id, body, .. } = request(token)?;
                    self.serve(
                        &Caller { call, version: *version, client_id: client_id.clone(), is_committed },
                        body,
                    );
                }
                Event::Completed(ticket, error) => {
                    let then = self.waiting.writes.remove(&ticket)?;
                    self.complete(then, error);
                }
                Event::Released(call, error) => self.release(call, error.is_some()),
                Event::Timeout => self.run_timers(),
                Event::MetadataChanged => self.drop_deleted_topics(),
                Event::Marker(marker) => self.end_transaction(marker),
                Event::Activated => self.load(self.around.observed?),
                Event::Resigned => self.resign(),
                Event::Wrote(..) | Event::MarkerRefused => {}
            }

            if self.write.take().is_some() {
                self.outcome.breaches.push("it wrote to its log, but nothing was to be written".to_owned());
            }
        }
        Some(())
    }

    /// Returns `None` if a later event may have changed what the model read from the observed state.
    pub fn finish(self) -> Option<Outcome> {
        let is_unsure = self.has_observed && (self.decisions > 1 || self.around.observed.is_none());
        (!is_unsure).then_some(Outcome { has_decided: self.decisions > 0, ..self.outcome })
    }

    fn serve(&mut self, caller: &Caller, body: &RequestKind) {
        self.decisions += 1;
        match body {
            RequestKind::JoinGroup(body) => self.join(caller, body),
            RequestKind::SyncGroup(body) => self.sync(caller, body),
            RequestKind::Heartbeat(body) => self.heartbeat(caller, body),
            RequestKind::LeaveGroup(body) => self.leave(caller, body),
            RequestKind::ConsumerGroupHeartbeat(body) => self.consumer_heartbeat(caller, body),
            RequestKind::OffsetCommit(body) => self.commit(caller, body),
            RequestKind::TxnOffsetCommit(body) => self.commit_in_transaction(caller, body),
            RequestKind::OffsetFetch(body) => self.fetch_offsets(caller, body),
            RequestKind::OffsetDelete(body) => self.delete_offsets(caller, body),
            RequestKind::DescribeGroups(body) => self.describe(caller, body),
            RequestKind::ConsumerGroupDescribe(body) => self.describe_consumers(caller, body),
            RequestKind::ListGroups(body) => self.list(caller, body),
            RequestKind::DeleteGroups(body) => self.delete_groups(caller, body),
            _ => unreachable!("only the requests of groups are followed"),
        }
    }

    fn complete(&mut self, then: Then, failure: Option<ErrorCode>) {
        match (then, failure) {
            (Then::Nothing, _) => {}
            (Then::Answer(call, items), _) => self.outcome.replies.push(Reply { call, items, failure }),
            (Then::Join(caller, _), Some(error)) => self.refuse(caller.call, client_error(error)),
            (Then::Join(caller, body), None) => {
                self.decisions += 1;
                self.join(&Caller { is_committed: false, ..caller }, &body);
            }
            (Then::Assign { group, generation, assignments }, _) => {
                self.in_classic(&group, |it| it.assigned(generation, assignments, failure));
            }
            (Then::Replace(replacement), _) => {
                self.in_classic(&replacement.group.clone(), |it| it.replaced(replacement, failure));
            }
        }
    }

    fn release(&mut self, call: CoordinatorCallId, has_failed: bool) {
        if let Some(items) = self.waiting.reads.remove(&call) {
            let failure = has_failed.then_some(ErrorCode::RequestTimedOut);
            self.outcome.replies.push(Reply { call, items, failure });
        }
    }

    /// Fires the timers that are due, up to the first that writes.
    fn run_timers(&mut self) {
        while !self.has_written
            && self.facts.timers.first().is_some_and(|(at, _)| *at <= self.around.now.mono)
        {
            self.decisions += 1;
            match self.facts.timers.remove(0).1 {
                TimerFacts::Classic(group, timer) => drop(self.in_classic(&group, |it| it.time_out(timer))),
                TimerFacts::Consumer(group, member, timer) => self.time_out_member(&group, &member, timer),
                TimerFacts::OffsetExpiry => self.expire(),
            }
        }
    }

    /// Nobody is left waiting.
    fn resign(&mut self) {
        let failure = Some(ErrorCode::NotCoordinator);
        for then in std::mem::take(&mut self.waiting.writes).into_values() {
            if matches!(then, Then::Answer(..) | Then::Join(..)) {
                self.complete(then, failure);
            }
        }
        for call in Vec::from_iter(self.waiting.reads.keys().copied()) {
            self.release(call, true);
        }
        for id in Vec::from_iter(self.facts.groups.keys().cloned()) {
            self.in_classic(&id, |it| it.refuse_all(ErrorCode::NotCoordinator));
        }
    }

    fn answer(&mut self, call: CoordinatorCallId, items: Vec<Item>) {
        self.outcome.replies.push(Reply { call, items, failure: None });
    }

    fn refuse(&mut self, call: CoordinatorCallId, error: ErrorCode) {
        self.answer(call, refusal(error));
    }

    /// Answers as soon as all that the answer may reveal is committed.
    fn read(&mut self, caller: &Caller, items: Vec<Item>) {
        if caller.is_committed {
            self.answer(caller.call, items);
        } else {
            self.waiting.reads.insert(caller.call, items);
        }
    }

    /// Writes. Returns the offset after the records, or `None` if the log refused them and nothing may change.
    fn write(&mut self, then: Then) -> Option<Offset> {
        self.has_written = true;
        let Some((ticket, end)) = self.write.take() else {
            self.outcome.breaches.push("it wrote nothing to its log, but a record was due".to_owned());
            return None;
        };
        self.waiting.writes.insert(ticket, then);
        end
    }

    fn set_timer(&mut self, timer: TimerFacts, after: Span) {
        self.cancel_timer(&timer);
        let at = self.around.now.mono + after;
        let place = self.facts.timers.partition_point(|(other, _)| *other <= at);
        self.facts.timers.insert(place, (at, timer));
    }

    fn cancel_timer(&mut self, timer: &TimerFacts) {
        self.facts.timers.retain(|(_, other)| other != timer);
    }

    /// Removes a group with its timers.
    fn remove_group(&mut self, id: &StrBytes) {
        let removed = self.facts.groups.remove(id);
        self.facts.timers.retain(|(_, timer)| match (timer, &removed) {
            (TimerFacts::Classic(group, _), Some(GroupFacts::Classic(_))) => group != id,
            (TimerFacts::Consumer(group, ..), Some(GroupFacts::Consumer(_))) => group != id,
            _ => true,
        });
    }

    fn observed_group(&mut self, id: &StrBytes) -> Option<&'a GroupFacts> {
        self.has_observed = true;
        self.around.observed?.groups.get(id)
    }

    /// Returns the member id that the coordinator has drawn. One that left no trace does not matter.
    fn drawn_id(&mut self, group: &StrBytes, is_known: impl Fn(&StrBytes) -> bool) -> StrBytes {
        let is_new = |id: &&StrBytes| !id.is_empty() && !is_known(id);
        let drawn = match self.observed_group(group) {
            Some(GroupFacts::Classic(it)) => {
                it.members.keys().chain(&it.unused_ids).chain(it.offered_ids.values()).find(is_new)
            }
            Some(GroupFacts::Consumer(it)) => it.members.keys().find(is_new),
            None => None,
        };
        drawn.cloned().unwrap_or(StrBytes::from_static_str("a new id"))
    }

    /// Returns true if a group belongs to this coordinator.
    fn owns(&self, group: &str) -> bool {
        let (partition, count) = self.around.place;
        partition_for(group, count) == partition
    }
}

/// Returns the error by which a client learns of its coordinator's failure to write.
pub(super) fn client_error(error: ErrorCode) -> ErrorCode {
    use ErrorCode::*;
    match error {
        UnknownTopicOrPartition | NotEnoughReplicas | NotEnoughReplicasAfterAppend | RequestTimedOut => {
            CoordinatorNotAvailable
        }
        NotLeaderOrFollower | KafkaStorageError => NotCoordinator,
        MessageTooLarge | RecordListTooLarge | InvalidFetchSize => UnknownServerError,
        other => other,
    }
}

/// Reads a timeout of a request. A negative one is over at once.
fn millis(ms: i32) -> Span {
    Span::from_millis(u64::try_from(ms).unwrap_or(0))
}

fn is_at_most(count: usize, limit: i32) -> bool {
    i32::try_from(count).is_ok_and(|count| count <= limit)
}

/// Fails with `error` unless the rule holds.
fn require(holds: bool, error: ErrorCode) -> Result<(), ErrorCode> {
    if holds { Ok(()) } else { Err(error) }
}
