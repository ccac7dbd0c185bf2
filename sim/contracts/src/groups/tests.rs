use trial_broker::{CoordinatorEvent as Event, Token};
use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicMemberFacts, ClassicPhase, ClassicTimer, ConsumerFacts, ConsumerMemberFacts,
    CoordinatorFacts, GroupFacts, TimerFacts,
};
use trial_coordinator::{ClusterMetadata, CoordinatorCallId, Ticket};
use trial_metadata::BrokerConfig;
use trial_node::{ConnId, LeaderEpoch, NodeId, Now, Offset, Request, Response, Span, Time, TopicPartition};
use trial_wire::messages::{
    ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, HeartbeatRequest, HeartbeatResponse,
};
use trial_wire::{ErrorCode, RequestKind, StrBytes, TopicName, Uuid};

use super::answer::each_of;
use super::model::{Memory, Model, Surroundings, Waiting};
use super::requests::Requests;
use super::shard::compare;
use crate::Breaches;

const CONN: ConnId = ConnId(1);
const TOPIC_ID: Uuid = Uuid::from_u128(7);
const NOW: Time = Time(5_000_000_000);
const WROTE: Event = Event::Wrote(Ticket(1), Some(Offset(9)));

/// A cluster with two partitions of `orders`.
struct Orders;

impl ClusterMetadata for Orders {
    fn topic_id(&self, name: &TopicName) -> Option<Uuid> {
        (name.as_str() == "orders").then_some(TOPIC_ID)
    }

    fn topic_name(&self, _id: Uuid) -> Option<&TopicName> {
        None
    }

    fn partition_count(&self, name: &TopicName) -> Option<i32> {
        self.topic_id(name).map(|_| 2)
    }

    fn leader(&self, _tp: &TopicPartition) -> Option<(NodeId, LeaderEpoch)> {
        None
    }

    fn topic_names(&self, each: &mut dyn FnMut(&TopicName)) {
        each(&text("orders").into());
    }

    fn version(&self) -> Offset {
        Offset::ZERO
    }

    fn feature_level(&self, _feature: &str) -> i16 {
        1
    }
}

#[derive(Default)]
struct Bench {
    facts: CoordinatorFacts,
    observed: CoordinatorFacts,
    requests: Requests,
}

impl Bench {
    /// Starts with the group `g`, which a coordinator is observed to leave as it is.
    fn with(group: GroupFacts) -> Bench {
        let facts = CoordinatorFacts { groups: [(text("g"), group)].into(), ..CoordinatorFacts::default() };
        Bench { observed: facts.clone(), facts, ..Bench::default() }
    }

    fn request(&mut self, body: impl Into<RequestKind>) -> Event {
        let request =
            Request { correlation_id: 0, api_version: 1, client_id: text("c"), body: Box::new(body.into()) };
        let call = CoordinatorCallId(1);
        self.requests.arrived(CONN, &request);
        self.requests.reached((CONN, 0), 0, call);
        Event::Request {
            call,
            token: Token { conn: CONN, correlation_id: 0, api_version: 1 },
            is_committed: true,
        }
    }

    fn follow(&mut self, events: &[Event]) -> Breaches {
        let around = Surroundings {
            now: Now { mono: NOW, wall_ms: 0 },
            wall_clock_lead_ms: 0,
            config: &BrokerConfig::default(),
            metadata: &Orders,
            deleted_topics: &[],
            place: (0, 1),
            observed: Some(&self.observed),
        };
        let (mut waiting, mut memory) = (Waiting::default(), Memory::default());
        let mut model = Model::new(&mut self.facts, &mut waiting, &mut memory, around);
        model.follow(events, |_| self.requests.get((CONN, 0))).unwrap();

        let outcome = model.finish().unwrap();
        outcome.replies.into_iter().for_each(|reply| self.requests.expect(reply));
        outcome.breaches
    }
}

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

/// A group in generation 3 with the member `m`.
fn stable() -> GroupFacts {
    GroupFacts::Classic(ClassicFacts {
        phase: ClassicPhase::Stable,
        generation: 3,
        leader: Some(text("m")),
        members: [(text("m"), ClassicMemberFacts::default())].into(),
        ..ClassicFacts::default()
    })
}

fn heartbeat(generation: i32) -> HeartbeatRequest {
    HeartbeatRequest::default()
        .with_group_id(text("g").into())
        .with_member_id(text("m"))
        .with_generation_id(generation)
}

#[test]
fn a_heartbeat_must_be_accepted_in_its_generation_and_in_no_other() {
    let illegal = ErrorCode::IllegalGeneration.code();
    for (generation, code, is_right) in [(3, 0, true), (3, illegal, false), (2, 0, false), (2, illegal, true)]
    {
        let mut bench = Bench::with(stable());
        let request = bench.request(heartbeat(generation));
        let mut breaches = bench.follow(&[request]);

        let body = Box::new(HeartbeatResponse::default().with_error_code(code).into());
        bench.requests.answered(CONN, &Response { correlation_id: 0, api_version: 1, body }, &mut breaches);
        assert_eq!(breaches.is_empty(), is_right, "{generation}, {code}: {breaches:?}");
    }
}

#[test]
fn an_answer_that_is_due_must_come() {
    let mut bench = Bench::with(stable());
    let request = bench.request(heartbeat(3));
    let mut breaches = bench.follow(&[request]);
    bench.requests.overdue(&mut breaches);
    assert_eq!(breaches.len(), 1);
}

#[test]
fn a_session_ends_at_its_deadline_and_not_before() {
    for (deadline, may_stay) in [(NOW, false), (NOW + Span::from_nanos(1), true)] {
        let mut bench = Bench::with(stable());
        bench.facts.timers.push((deadline, TimerFacts::Classic(text("g"), ClassicTimer::Session(text("m")))));
        bench.observed = bench.facts.clone();

        bench.follow(&[Event::Timeout]);
        assert_eq!(compare(&bench.observed, &bench.facts, false).is_none(), may_stay);
    }
}

#[test]
fn only_an_empty_group_is_deleted() {
    let empty = GroupFacts::Classic(ClassicFacts::default());
    for (group, writes, is_right) in [(&empty, true, true), (&empty, false, false), (&stable(), true, false)]
    {
        let mut bench = Bench::with(group.clone());
        let request = bench.request(DeleteGroupsRequest::default().with_groups_names(vec![text("g").into()]));
        let breaches = bench.follow(&[request, WROTE][..=usize::from(writes)]);
        assert_eq!(breaches.is_empty(), is_right, "{breaches:?}");
    }
}

#[test]
fn a_target_assignment_must_be_complete_and_balanced() {
    let group = |targets: &[(&'static str, &[i32])]| {
        let member =
            ConsumerMemberFacts { topics: [text("orders").into()].into(), ..ConsumerMemberFacts::default() };
        GroupFacts::Consumer(ConsumerFacts {
            members: [(text("a"), member)].into(),
            targets: targets
                .iter()
                .map(|(id, indexes)| (text(id), each_of(TOPIC_ID, indexes).collect()))
                .collect(),
            ..ConsumerFacts::default()
        })
    };
    let cases: [(&[i32], &[i32], bool); 4] =
        [(&[0], &[1], true), (&[0, 1], &[], false), (&[0], &[], false), (&[0, 1], &[1], false)];

    for (a, b, is_right) in cases {
        let mut bench = Bench::with(group(&[("a", &[0, 1])]));
        bench.observed.groups.insert(text("g"), group(&[("a", a), ("b", b)]));
        let join = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(text("g").into())
            .with_member_id(text("b"))
            .with_rebalance_timeout_ms(1_000)
            .with_subscribed_topic_names(Some(vec![text("orders").into()]))
            .with_topic_partitions(Some(Vec::new()));

        let request = bench.request(join);
        let breaches = bench.follow(&[request, WROTE]);
        assert_eq!(breaches.is_empty(), is_right, "{a:?}, {b:?}: {breaches:?}");
    }
}
