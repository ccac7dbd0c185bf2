//! The rules that came with Kafka 4.2 and 4.3.

use trial_node::{Behavior, KafkaVersion};
use trial_wire::messages::OffsetCommitRequest;
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use super::driver::{Driver, GROUP, alive, join, owning, text, told};
use super::error;
use crate::group::GroupConfig;

fn driver(kafka: KafkaVersion) -> Driver {
    let config = GroupConfig { behavior: Behavior::default().with_kafka(kafka), ..GroupConfig::default() };
    let mut driver = Driver::new(config, &[("orders", 4)]);
    driver.wall_ms = 10_000;
    driver
}

fn commit(driver: &mut Driver, member: &str, epoch: i32, partitions: &[i32]) -> Option<ErrorCode> {
    let partitions =
        partitions.iter().map(|&it| OffsetCommitRequestPartition::default().with_partition_index(it));
    let topic = OffsetCommitRequestTopic::default()
        .with_name(TopicName(text("orders")))
        .with_partitions(partitions.collect());
    let request = OffsetCommitRequest::default()
        .with_group_id(text(GROUP).into())
        .with_member_id(text(member))
        .with_generation_id_or_member_epoch(epoch)
        .with_topics(vec![topic]);
    match driver.ask(9, request) {
        ResponseKind::OffsetCommit(response) => {
            ErrorCode::try_from_code(response.topics[0].partitions[0].error_code)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_target_assignment_waits_for_its_interval_also_after_a_failover() {
    let mut driver = driver(KafkaVersion::V4_3);
    assert_eq!(told(&driver.beat(join("a"))), (2, Some(vec![0, 1, 2, 3])));
    assert_eq!(told(&driver.beat(join("b"))), (2, Some(vec![])));

    driver.fail_over();
    driver.wall_ms += 999;
    assert_eq!(told(&driver.beat(alive("a", 2))), (2, None));
    driver.wall_ms += 1;
    assert_eq!(told(&driver.beat(alive("a", 2))), (2, Some(vec![0, 1])));
}

#[test]
fn the_first_member_of_an_emptied_group_does_not_wait() {
    let mut driver = driver(KafkaVersion::V4_3);
    driver.beat(join("a"));
    driver.beat(alive("a", -1));
    assert_eq!(told(&driver.beat(join("b"))), (4, Some(vec![0, 1, 2, 3])));
}

#[test]
fn a_dropped_topic_is_revoked_within_the_interval() {
    let mut driver = driver(KafkaVersion::V4_3);
    driver.beat(join("a"));
    assert_eq!(
        told(&driver.beat(alive("a", 2).with_subscribed_topic_names(Some(Vec::new())))),
        (2, Some(vec![]))
    );
    assert_eq!(driver.owners().len(), 4);
    assert_eq!(told(&driver.beat(owning("a", 2, &[]))), (2, None));
    assert_eq!(driver.owners(), []);
}

#[test]
fn an_old_epoch_commits_only_for_partitions_that_were_held_since() {
    let stale = Some(ErrorCode::StaleMemberEpoch);
    for (kafka, for_kept) in [(KafkaVersion::V4_2, stale), (KafkaVersion::V4_3, None)] {
        let mut driver = driver(kafka);
        let first = driver.beat(join("a")).member_epoch;
        driver.wall_ms += 1_000;
        driver.set_topic("orders", Some(5));
        assert_eq!(told(&driver.beat(alive("a", first))), (first + 1, Some(vec![0, 1, 2, 3, 4])));

        driver.fail_over();
        assert_eq!(commit(&mut driver, "a", first, &[0, 3]), for_kept);
        assert_eq!(commit(&mut driver, "a", first, &[0, 4]), stale);
        assert_eq!(commit(&mut driver, "a", first - 1, &[0]), stale);
        assert_eq!(commit(&mut driver, "a", first + 2, &[0]), stale);
    }
}

#[test]
fn a_known_member_may_join_again() {
    for (kafka, answer) in
        [(KafkaVersion::V4_1, Some(ErrorCode::FencedMemberEpoch)), (KafkaVersion::V4_2, None)]
    {
        let mut driver = driver(kafka);
        driver.beat(join("a"));
        driver.set_topic("orders", Some(5));
        driver.beat(alive("a", 1));
        assert_eq!(error(&mut driver, join("a")), answer);
    }
}
