//! Runs a group coordinator together with a share coordinator.

use proptest::prelude::*;
use trial_node::{Behavior, KafkaVersion, TopicIdPartition};
use trial_sorted::SortedSet;
use trial_wire::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use trial_wire::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use trial_wire::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use trial_wire::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use trial_wire::messages::{
    AlterShareGroupOffsetsRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest,
    DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest, GroupId, ListOffsetsResponse,
    ShareGroupHeartbeatRequest,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, TopicName, Uuid};

use super::assignor::{Subscriber, assign};
use crate::Coordinator;
use crate::group::consumer::Partitions;
use crate::group::{GroupConfig, GroupCoordinator};
use crate::share::tests::host::Host;
use crate::share::{ShareCoordinator, ShareCoordinatorConfig};

const HIGH_WATERMARK: i64 = 100;

struct Cluster {
    groups: Host<GroupCoordinator>,
    states: Host<ShareCoordinator>,
}

fn group_id() -> GroupId {
    GroupId("g".into())
}

fn jobs() -> TopicName {
    TopicName("jobs".into())
}

impl Cluster {
    fn new(kafka: KafkaVersion) -> Cluster {
        let config =
            GroupConfig { behavior: Behavior::default().with_kafka(kafka), ..GroupConfig::default() };
        Cluster { groups: Host::new(config), states: Host::new(ShareCoordinatorConfig::default()) }
    }

    /// A group whose only member, `a`, has both partitions in epoch 3.
    fn stable() -> Cluster {
        let mut cluster = Cluster::new(KafkaVersion::V4_4);
        assert_eq!(cluster.heartbeat("a", 0), Ok((2, Some(vec![]))));
        cluster.deliver();
        cluster.groups.pass(5);
        assert_eq!(cluster.heartbeat("a", 2), Ok((3, Some(vec![0, 1]))));
        cluster
    }

    fn empty() -> Cluster {
        let mut cluster = Cluster::stable();
        assert_eq!(cluster.heartbeat("a", -1), Ok((-1, None)));
        cluster
    }

    /// Returns the member's epoch, and its partitions if they are news.
    fn heartbeat(&mut self, member: &'static str, epoch: i32) -> Result<(i32, Option<Vec<i32>>), ErrorCode> {
        let request = ShareGroupHeartbeatRequest::default()
            .with_group_id(group_id())
            .with_member_id(member.into())
            .with_member_epoch(epoch)
            .with_subscribed_topic_names((epoch == 0).then(|| vec![jobs()]));
        let ResponseKind::ShareGroupHeartbeat(response) = self.groups.ask(request) else { panic!() };
        ErrorCode::try_from_code(response.error_code).map_or(Ok(()), Err)?;
        let topics = response.assignment.map(|assignment| assignment.topic_partitions);
        Ok((
            response.member_epoch,
            topics.map(|topics| topics.into_iter().flat_map(|it| it.partitions).collect()),
        ))
    }

    /// Answers the group coordinator's requests until it has none left.
    fn deliver(&mut self) {
        self.states.topic = self.groups.topic.clone();
        while let Some((id, request)) = self.groups.sent.pop() {
            let response = if let RequestKind::ListOffsets(_) = request {
                let listed = ListOffsetsPartitionResponse::default().with_offset(HIGH_WATERMARK);
                let topic = ListOffsetsTopicResponse::default().with_partitions(vec![listed]);
                ListOffsetsResponse::default().with_topics(vec![topic]).into()
            } else {
                self.states.ask(request)
            };
            self.groups.run(|coordinator, env| coordinator.share_state(env, id, Ok(response)));
        }
    }

    fn lose_requests(&mut self) {
        for (id, _) in std::mem::take(&mut self.groups.sent) {
            let error = ErrorCode::CoordinatorNotAvailable;
            self.groups.run(|coordinator, env| coordinator.share_state(env, id, Err(error)));
        }
    }

    fn ask(&mut self, request: impl Into<RequestKind>) -> ResponseKind {
        let call = self.groups.send(request);
        self.deliver();
        self.groups.answers.remove(&call).expect("all its calls have ended")
    }

    /// The start offset and lag of each partition.
    fn offsets(&mut self) -> Vec<(i64, i64)> {
        let group =
            DescribeShareGroupOffsetsRequestGroup::default().with_group_id(group_id()).with_topics(None);
        let response = self.ask(DescribeShareGroupOffsetsRequest::default().with_groups(vec![group]));
        let ResponseKind::DescribeShareGroupOffsets(response) = response else { panic!() };
        let partitions = response.groups[0].topics.iter().flat_map(|topic| &topic.partitions);
        partitions.map(|partition| (partition.start_offset, partition.lag)).collect()
    }

    fn alter(&mut self, start_offset: i64) -> i16 {
        let partition = AlterShareGroupOffsetsRequestPartition::default().with_start_offset(start_offset);
        let topic = AlterShareGroupOffsetsRequestTopic::default().with_topic_name(jobs());
        let request = AlterShareGroupOffsetsRequest::default().with_group_id(group_id());
        let response = self.ask(request.with_topics(vec![topic.with_partitions(vec![partition])]));
        let ResponseKind::AlterShareGroupOffsets(response) = response else { panic!() };
        response.error_code
    }
}

#[test]
fn partitions_are_initialized_once_and_assigned_only_then() {
    let mut cluster = Cluster::new(KafkaVersion::V4_4);
    cluster.heartbeat("a", 0).unwrap();
    for _ in 0..3 {
        cluster.groups.pass(20);
        assert_eq!(cluster.heartbeat("a", 2), Ok((2, None)));
    }
    assert_eq!(cluster.groups.sent.len(), 2);

    cluster.deliver();
    assert_eq!(cluster.heartbeat("a", 2), Ok((3, Some(vec![0, 1]))));
    cluster.groups.fail_over();
    assert_eq!(cluster.heartbeat("a", 3), Ok((3, None)));
    assert_eq!(cluster.groups.sent, []);
}

#[test]
fn a_failed_initialization_is_repeated_at_once_and_an_interrupted_one_later() {
    let mut cluster = Cluster::new(KafkaVersion::V4_4);
    cluster.heartbeat("a", 0).unwrap();
    cluster.lose_requests();
    cluster.heartbeat("a", 2).unwrap();
    assert_eq!(cluster.groups.sent.len(), 2);

    cluster.groups.fail_over();
    for (seconds, requests) in [(29, 0), (1, 2)] {
        cluster.groups.pass(seconds);
        cluster.heartbeat("a", 2).unwrap();
        assert_eq!(cluster.groups.sent.len(), requests);
    }

    // Kafka's fault `latest-reads-all`.
    cluster.deliver();
    assert_eq!(cluster.offsets(), [(0, HIGH_WATERMARK); 2]);
}

#[test]
fn an_added_partition_is_read_from_its_start_since_kafka_4_4() {
    for (kafka, start_offset) in [(KafkaVersion::V4_3, -1), (KafkaVersion::V4_4, 0)] {
        let mut cluster = Cluster::new(kafka);
        for partitions in [1, 2] {
            cluster.groups.topic.partitions = Some(partitions);
            cluster.heartbeat("a", 0).unwrap();
            cluster.deliver();
        }
        assert_eq!(Vec::from_iter(cluster.offsets().iter().map(|(start, _)| *start)), [-1, start_offset]);
    }
}

#[test]
fn a_new_member_waits_for_the_assignment_interval() {
    let mut cluster = Cluster::stable();
    assert_eq!(cluster.heartbeat("b", 0), Ok((3, Some(vec![]))));
    cluster.groups.pass(1);
    assert_eq!(cluster.heartbeat("b", 3), Ok((4, Some(vec![1]))));
    assert_eq!(cluster.heartbeat("a", 3), Ok((4, Some(vec![0]))));
}

#[test]
fn only_the_current_and_the_previous_epoch_pass() {
    let mut cluster = Cluster::stable();
    let errors = [1, 2, 3, 4].map(|epoch| cluster.heartbeat("a", epoch).err());
    let fenced = Some(ErrorCode::FencedMemberEpoch);
    assert_eq!(errors, [fenced, None, None, fenced]);
}

#[test]
fn a_silent_member_is_removed_but_its_group_never_expires() {
    let mut cluster = Cluster::stable();
    cluster.groups.fail_over();
    cluster.groups.pass(45);
    assert_eq!(cluster.heartbeat("a", 3), Err(ErrorCode::UnknownMemberId));
    cluster.groups.pass(3_600);
    assert_eq!(cluster.offsets(), [(-1, -1); 2]);
}

#[test]
fn the_lag_leaves_out_finished_records() {
    let mut cluster = Cluster::stable();
    assert_eq!(cluster.states.write((2, 0), 10, (20, 24, 2, 1)), None);
    assert_eq!(cluster.offsets(), [(10, 85), (-1, -1)]);
}

#[test]
fn offsets_change_only_in_an_empty_group() {
    assert_eq!(Cluster::stable().alter(40), ErrorCode::NonEmptyGroup.code());

    let mut cluster = Cluster::empty();
    assert_eq!(cluster.alter(40), 0);
    assert_eq!(cluster.offsets(), [(40, 60), (-1, -1)]);

    let topic = DeleteShareGroupOffsetsRequestTopic::default().with_topic_name(jobs());
    cluster.ask(DeleteShareGroupOffsetsRequest::default().with_group_id(group_id()).with_topics(vec![topic]));
    assert_eq!((cluster.offsets(), cluster.states.entries()), (vec![], vec![]));
}

#[test]
fn a_group_is_deleted_only_after_its_state() {
    let mut cluster = Cluster::empty();
    let delete = DeleteGroupsRequest::default().with_groups_names(vec![group_id()]);
    let call = cluster.groups.send(delete.clone());
    cluster.lose_requests();
    let Some(ResponseKind::DeleteGroups(response)) = cluster.groups.answers.remove(&call) else { panic!() };
    assert_eq!(response.results[0].error_code, ErrorCode::CoordinatorNotAvailable.code());

    let interrupted = cluster.groups.send(delete.clone());
    cluster.groups.fail_over();
    assert!(cluster.groups.answers.contains_key(&interrupted));

    cluster.ask(delete);
    assert_eq!((cluster.groups.entries(), cluster.states.entries()), (vec![], vec![]));
}

#[test]
fn a_deleted_topic_is_taken_from_the_members() {
    let mut cluster = Cluster::stable();
    cluster.groups.topic.partitions = None;
    cluster.groups.run(|coordinator, env| coordinator.metadata_changed(env));
    assert_eq!(cluster.heartbeat("a", 3), Ok((3, Some(vec![]))));
    assert_eq!(cluster.groups.entries().len(), 1);
}

#[test]
fn a_consumer_cannot_take_over_an_empty_share_group() {
    let join = ConsumerGroupHeartbeatRequest::default().with_group_id(group_id());
    let ResponseKind::ConsumerGroupHeartbeat(response) = Cluster::empty().ask(join) else { panic!() };
    assert_eq!(response.error_code, ErrorCode::GroupIdNotFound.code());
}

proptest! {
    /// Each step changes the number of members, the number of partitions, and who reads the second topic.
    #[test]
    fn every_member_and_every_partition_is_assigned(
        steps in prop::collection::vec((1..9usize, 1..7i32, any::<bool>()), 1..8),
    ) {
        let topics = [1, 2].map(Uuid::from_u128);
        let mut before: Vec<Partitions> = Vec::new();
        for (count, partitions, all_read_both) in steps {
            let of_topic = |topic_id| (0..partitions).map(move |partition| TopicIdPartition { topic_id, partition });
            let assignable: Partitions = topics.into_iter().flat_map(of_topic).collect();
            let subscription = |member| SortedSet::from_iter(topics.into_iter().take(if all_read_both || member == 0 { 2 } else { 1 }));
            let assign_after = |before: &[Partitions]| {
                let members = (0..count).map(|member| Subscriber { topics: subscription(member), before: before.get(member) });
                assign(&members.collect::<Vec<_>>(), &assignable)
            };

            let assigned = assign_after(&before);
            prop_assert_eq!(&assigned.iter().flatten().copied().collect::<Partitions>(), &assignable);
            for (member, share) in assigned.iter().enumerate() {
                prop_assert!(!share.is_empty() && share.iter().all(|tp| subscription(member).contains(&tp.topic_id)));
            }
            prop_assert_eq!(&assign_after(&assigned), &assigned);
            before = assigned;
        }
    }
}
