//! Tests of streams groups through the coordinator's interface. The differential test compares single answers
//! with Kafka's; these cover time, failover and random histories.

use trial_node::{Behavior, KafkaFault, KafkaVersion, Rng, Span};
use trial_sorted::SortedSet;
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, TopicInfo, Topology};
use trial_wire::messages::{
    OffsetCommitRequest, StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest as Request,
    streams_group_heartbeat_response,
};
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use super::StreamsConfig;
use crate::group::GroupConfig;
use crate::group::consumer::tests::driver::{Driver, GROUP, text};

const INPUT: &str = "orders";
const CHANGELOG: &str = "billing-totals-changelog";

fn driver(behavior: Behavior, streams: StreamsConfig, tasks: i32) -> Driver {
    Driver::new(
        GroupConfig { behavior, streams, ..GroupConfig::default() },
        &[(INPUT, tasks), (CHANGELOG, tasks)],
    )
}

fn newest() -> Behavior {
    Behavior::default().with_kafka(KafkaVersion::V4_4)
}

fn prompt(standby_replicas: usize) -> StreamsConfig {
    StreamsConfig { initial_rebalance_delay: Span::ZERO, standby_replicas, ..StreamsConfig::default() }
}

/// A stream thread that acts on each assignment at once.
#[derive(Clone, Debug, Default)]
struct Thread {
    id: String,
    process: String,
    epoch: i32,
    active: Vec<i32>,
    standby: Vec<i32>,
}

impl Thread {
    fn new(id: &str) -> Thread {
        Thread { id: id.to_owned(), process: id.to_owned(), ..Thread::default() }
    }

    fn request(&self) -> Request {
        let list = |partitions: &[i32]| {
            let ids = TaskIds::default().with_subtopology_id(text("0")).with_partitions(partitions.to_vec());
            Some(Vec::from_iter((!partitions.is_empty()).then_some(ids)))
        };
        let part = Subtopology::default()
            .with_subtopology_id(text("0"))
            .with_source_topics(vec![TopicName(text(INPUT))])
            .with_state_changelog_topics(vec![TopicInfo::default().with_name(TopicName(text(CHANGELOG)))]);
        Request::default()
            .with_group_id(text(GROUP).into())
            .with_member_id(text(&self.id))
            .with_member_epoch(self.epoch)
            .with_process_id(Some(text(&self.process)))
            .with_rebalance_timeout_ms(20_000)
            .with_topology((self.epoch == 0).then(|| Topology::default().with_subtopologies(vec![part])))
            .with_active_tasks(list(&self.active))
            .with_standby_tasks(list(&self.standby))
            .with_warmup_tasks(list(&[]))
    }

    /// Returns the codes of the statuses. After an error, the next heartbeat joins.
    fn beat(&mut self, driver: &mut Driver) -> Result<Vec<i8>, ErrorCode> {
        let ResponseKind::StreamsGroupHeartbeat(response) = driver.ask(1, self.request()) else { panic!() };
        if let Some(error) = ErrorCode::try_from_code(response.error_code) {
            *self = Thread { process: self.process.clone(), ..Thread::new(&self.id) };
            return Err(error);
        }

        let flat = |lists: Vec<streams_group_heartbeat_response::TaskIds>| {
            lists.into_iter().flat_map(|it| it.partitions).collect()
        };
        self.epoch = response.member_epoch;
        if let (Some(active), Some(standby)) = (response.active_tasks, response.standby_tasks) {
            (self.active, self.standby) = (flat(active), flat(standby));
        }
        Ok(response.status.iter().flatten().map(|status| status.status_code).collect())
    }

    fn commit(&self, driver: &mut Driver, partition: i32, epoch: i32) -> Option<ErrorCode> {
        let topic = OffsetCommitRequestTopic::default()
            .with_name(TopicName(text(INPUT)))
            .with_partitions(vec![OffsetCommitRequestPartition::default().with_partition_index(partition)]);
        let request = OffsetCommitRequest::default()
            .with_group_id(text(GROUP).into())
            .with_member_id(text(&self.id))
            .with_generation_id_or_member_epoch(epoch)
            .with_topics(vec![topic]);
        let ResponseKind::OffsetCommit(response) = driver.ask(9, request) else { panic!() };
        ErrorCode::try_from_code(response.topics[0].partitions[0].error_code)
    }
}

fn state(driver: &mut Driver) -> String {
    let request = StreamsGroupDescribeRequest::default().with_group_ids(vec![text(GROUP).into()]);
    let ResponseKind::StreamsGroupDescribe(response) = driver.ask(1, request) else { panic!() };
    response.groups[0].group_state.to_string()
}

fn settle(driver: &mut Driver, threads: &mut [Thread]) {
    for _ in 0..6 {
        for thread in &mut *threads {
            // A thread that was removed joins in the next round.
            thread.beat(driver).unwrap_or_default();
        }
    }
}

#[test]
fn the_first_assignment_waits_for_more_members() {
    let driver = &mut driver(newest(), StreamsConfig::default(), 2);
    let mut threads = [Thread::new("a"), Thread::new("b")];
    for thread in &mut threads {
        assert_eq!(thread.beat(driver), Ok(vec![5]));
    }
    assert_eq!(state(driver), "Assigning");

    driver.pass(Span::from_secs(3));
    assert_eq!(state(driver), "Reconciling");
    settle(driver, &mut threads);
    assert_eq!(threads.map(|thread| thread.active), [[0], [1]]);
}

#[test]
fn tasks_run_only_while_the_topics_fit() {
    let driver = &mut driver(newest(), prompt(0), 1);
    let mut thread = Thread::new("a");
    let mut after = |topic, partitions| {
        driver.set_topic(topic, partitions);
        (thread.beat(driver).unwrap(), thread.active.len())
    };

    assert_eq!(after(CHANGELOG, None), (vec![3], 0));
    assert_eq!(after(CHANGELOG, Some(1)), (vec![], 1));
    assert_eq!(after(INPUT, Some(2)), (vec![2], 0));
    // As in Kafka, the heartbeat that gives a task up cannot also get it back.
    assert_eq!(after(CHANGELOG, Some(2)), (vec![], 1));
    assert_eq!(after(CHANGELOG, Some(2)), (vec![], 2));
    assert_eq!(after(INPUT, None), (vec![1], 0));
}

#[test]
fn a_standby_takes_over_when_a_session_ends_after_a_failover() {
    let driver = &mut driver(newest(), prompt(1), 3);
    let mut threads = ["a", "b", "c"].map(Thread::new);
    settle(driver, &mut threads);
    let orphan = threads[0].active[0];
    let heir = threads.iter().position(|thread| thread.standby.contains(&orphan)).unwrap();

    driver.fail_over();
    for _ in 0..2 {
        driver.pass(Span::from_secs(25));
        settle(driver, &mut threads[1..]);
    }
    assert!(threads[heir].active.contains(&orphan), "{threads:?}");
    assert_eq!(threads[0].beat(driver), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn a_member_that_keeps_a_revoked_task_is_removed() {
    let driver = &mut driver(newest(), prompt(0), 2);
    let [mut slow, mut other] = ["a", "b"].map(Thread::new);
    slow.beat(driver).unwrap();
    other.beat(driver).unwrap();
    slow.clone().beat(driver).unwrap();

    driver.pass(Span::from_secs(19));
    other.beat(driver).unwrap();
    assert!(other.active.is_empty());
    driver.pass(Span::from_secs(1));
    other.beat(driver).unwrap();
    assert_eq!(other.active, [0, 1]);
}

#[test]
fn an_old_epoch_commits_only_for_tasks_that_the_member_has_had_since() {
    let driver = &mut driver(newest(), prompt(0), 2);
    let mut threads = ["a", "b"].map(Thread::new);
    threads[0].beat(driver).unwrap();
    let old = threads[0].epoch;
    settle(driver, &mut threads);
    driver.fail_over();

    let stale = Some(ErrorCode::StaleMemberEpoch);
    assert_eq!([0, 1].map(|partition| threads[0].commit(driver, partition, old)), [None, stale]);
    assert_eq!(threads[1].commit(driver, 1, old), stale);
}

#[test]
fn a_lost_assignment_is_repeated_only_if_the_fault_is_fixed() {
    for (behavior, tasks) in [(newest(), 0), (newest().fixing([KafkaFault::LostTaskAssignment]), 2)] {
        let driver = &mut driver(behavior, StreamsConfig::default(), 2);
        let mut thread = Thread::new("a");
        thread.beat(driver).unwrap();
        driver.pass(Span::from_secs(3));

        thread.clone().beat(driver).unwrap();
        thread.beat(driver).unwrap();
        assert_eq!((thread.active.len(), state(driver).as_str()), (tasks, "Stable"));
    }
}

#[test]
fn no_task_has_two_owners_and_every_history_settles() {
    for seed in 0..60 {
        let rng = &mut Rng::named(seed, "streams groups");
        let kafka = [KafkaVersion::V4_2, KafkaVersion::V4_4][seed as usize % 2];
        let behavior = Behavior::default().with_kafka(kafka).fixing([KafkaFault::LostTaskAssignment]);
        let driver = &mut driver(behavior, prompt(1), 6);
        let mut threads = Vec::new();

        for step in 0..80 {
            let some = rng.below(threads.len().max(1) as u64) as usize;
            match rng.below(12) {
                roll if roll == 0 || threads.is_empty() => {
                    threads
                        .push(Thread { process: rng.below(3).to_string(), ..Thread::new(&step.to_string()) });
                }
                1 => drop(driver.ask(1, Thread { epoch: -1, ..threads.remove(some) }.request())),
                2 => driver.fail_over(),
                // The response is lost.
                3 => drop(threads[some].clone().beat(driver)),
                _ => drop(threads[some].beat(driver)),
            }
            let active = Vec::from_iter(threads.iter().flat_map(|thread| &thread.active));
            assert_eq!(active.len(), SortedSet::from_iter(&active).len(), "seed {seed}: {threads:?}");
            let held = threads
                .iter()
                .flat_map(|it| it.active.iter().chain(&it.standby).map(move |task| (&it.process, task)));
            assert_eq!(held.clone().count(), SortedSet::from_iter(held).len(), "seed {seed}: {threads:?}");
        }

        settle(driver, &mut threads);
        let processes = SortedSet::from_iter(threads.iter().map(|thread| &thread.process)).len();
        let active: usize = threads.iter().map(|thread| thread.active.len()).sum();
        let standby: usize = threads.iter().map(|thread| thread.standby.len()).sum();
        assert_eq!(active + standby, 6 * processes.min(2), "seed {seed}: {threads:?}");
    }
}
