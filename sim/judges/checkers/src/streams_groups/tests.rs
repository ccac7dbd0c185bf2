//! Plays a coordinator's side of a streams group to the checkers, through the calls that a run makes.

use trial_node::{Effect, Message};
use trial_wire::messages::*;

use super::*;
use crate::testing::{FakeBroker, NoDisk};
use crate::{Checkers, Occasion};

const GROUP: &str = "sales";

/// A group whose one subtopology reads `orders`. Member `a` has got task 0_0 in epoch 1, and `b` has no task.
struct Stage {
    checkers: Checkers,
    broker: FakeBroker,
}

impl Stage {
    fn new() -> Stage {
        let mut checkers = Checkers::new(&[Property::OneOwner, Property::StaleCommit, Property::GroupRules]);
        let mut broker = FakeBroker::new(1);
        broker.step(&mut checkers, |replica| replica.leader = true);

        let mut stage = Stage { checkers, broker };
        stage.heartbeat("a", None, 1, Some(&[0]));
        stage.heartbeat("b", None, 1, Some(&[]));
        stage
    }

    fn exchange(&mut self, request: impl Into<RequestKind>, response: impl Into<ResponseKind>) {
        let (conn, correlation_id, api_version) = (ConnId(1), 1, 1);
        let body = Box::new(request.into());
        let request = Request { correlation_id, api_version, client_id: StrBytes::new(), body };
        self.checkers.request_arrived(&self.broker, conn, &request);

        let response = Response { correlation_id, api_version, body: Box::new(response.into()) };
        let effects = [Effect::Send { conn, message: Message::Response(response) }];
        self.checkers.broker_acted(self.broker.now, (&self.broker, &mut NoDisk), Occasion::Other, &effects);
    }

    fn remove(&mut self, member: &str) {
        self.broker.streams_members.retain(|(_, other, _)| *other != member);
    }

    /// A member lists the tasks that it is `running`, and is told its `epoch` and the tasks `assigned` to it.
    fn heartbeat(
        &mut self,
        member: &'static str,
        running: Option<&[i32]>,
        epoch: i32,
        assigned: Option<&[i32]>,
    ) {
        use streams_group_heartbeat_request::{Subtopology, TaskIds, Topology};
        let known = self.broker.streams_members.iter().find(|(_, other, _)| *other == member);
        let subtopology = Subtopology::default()
            .with_subtopology_id("0".into())
            .with_source_topics(vec![self.broker.topic.clone()]);
        let listed = |tasks: &[i32]| {
            vec![TaskIds::default().with_subtopology_id("0".into()).with_partitions(tasks.into())]
        };
        let request = StreamsGroupHeartbeatRequest::default()
            .with_group_id(GroupId(GROUP.into()))
            .with_member_id(member.into())
            .with_member_epoch(known.map_or(0, |(.., epoch)| *epoch))
            .with_topology(known.is_none().then(|| Topology::default().with_subtopologies(vec![subtopology])))
            .with_active_tasks(running.map(listed));

        self.remove(member);
        self.broker.streams_members.push((GROUP, member, epoch));
        let told = |tasks: &[i32]| {
            let list = streams_group_heartbeat_response::TaskIds::default();
            vec![list.with_subtopology_id("0".into()).with_partitions(tasks.into())]
        };
        let response = StreamsGroupHeartbeatResponse::default().with_member_epoch(epoch);
        self.exchange(request, response.with_active_tasks(assigned.map(told)));
    }

    /// A member commits the offset of task 0_0.
    fn commit(&mut self, member: &'static str, epoch: i32, error: Option<ErrorCode>) {
        use offset_commit_request::*;
        use offset_commit_response::*;
        let topic = OffsetCommitRequestTopic::default()
            .with_name(self.broker.topic.clone())
            .with_partitions(vec![OffsetCommitRequestPartition::default()]);
        let request = OffsetCommitRequest::default()
            .with_group_id(GroupId(GROUP.into()))
            .with_member_id(member.into())
            .with_generation_id_or_member_epoch(epoch)
            .with_topics(vec![topic]);

        let result =
            OffsetCommitResponsePartition::default().with_error_code(error.map_or(0, |it| it.code()));
        let topic = OffsetCommitResponseTopic::default().with_partitions(vec![result]);
        self.exchange(request, OffsetCommitResponse::default().with_topics(vec![topic]));
    }

    /// Moves task 0_0 from `a` to `b`, by the rules.
    fn hand_over(&mut self) {
        self.heartbeat("a", Some(&[0]), 1, Some(&[]));
        self.heartbeat("a", Some(&[]), 2, None);
        self.heartbeat("b", None, 2, Some(&[0]));
    }

    fn broken(&self) -> Vec<Property> {
        self.checkers.violations().iter().map(|violation| violation.property).collect()
    }
}

#[test]
fn a_task_moves_only_after_its_owner_has_given_it_up_or_was_removed() {
    let mut given_up = Stage::new();
    given_up.hand_over();
    assert_eq!(given_up.broken(), []);

    let mut removed = Stage::new();
    removed.remove("a");
    removed.heartbeat("b", None, 2, Some(&[0]));
    assert_eq!(removed.broken(), []);

    let mut only_told = Stage::new();
    only_told.heartbeat("a", Some(&[0]), 1, Some(&[]));
    only_told.heartbeat("b", None, 2, Some(&[0]));
    assert_eq!(only_told.broken(), [Property::OneOwner]);
}

#[test]
fn a_commit_with_an_old_epoch_must_fail_once_the_task_has_moved() {
    let mut stage = Stage::new();
    stage.hand_over();
    stage.commit("a", 1, Some(ErrorCode::StaleMemberEpoch));
    stage.commit("b", 2, None);
    assert_eq!(stage.broken(), []);

    stage.commit("a", 1, None);
    assert_eq!(stage.broken(), [Property::StaleCommit]);
}

#[test]
fn a_commit_with_an_old_epoch_must_pass_if_the_member_has_had_the_task_since() {
    let mut stage = Stage::new();
    stage.hand_over();
    stage.heartbeat("b", Some(&[0]), 3, None);
    stage.commit("b", 2, None);
    stage.commit("b", 1, Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(stage.broken(), []);

    stage.commit("b", 2, Some(ErrorCode::StaleMemberEpoch));
    assert_eq!(stage.broken(), [Property::GroupRules]);
}
