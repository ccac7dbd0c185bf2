//! Each test builds a correct run of a windowed count, damages one part of it and expects one property to fail.

use bytes::Bytes;
use trial_coordinator::group::record::{GroupRecord, OffsetCommit, OffsetCommitKey};
use trial_node::{Behavior, Endpoint, LeaderEpoch};
use trial_streams_operators::{
    Consumed, KGroupedStream, KStream, KTable, Produced, Record, StreamsBuilder, Windows, serdes,
};

use super::logs::Written;
use super::*;
use crate::InstanceConfig;
use crate::commit_metadata::CommitMetadata;
use crate::pull::ActiveAnswer;
use crate::task::{LocalTask, TaskStage, Tenure};

const TASK: TaskId = TaskId { sub_topology: 0, partition: 0 };
const EXACTLY_ONCE: &str = "exactly_once_v2";

struct Rig {
    audit: Audit,
    config: InstanceConfig,
    active: LocalTask,
    standby: LocalTask,
    tenures: u64,
    pulls: PullStats,
}

impl Rig {
    /// The input has two records in the first window, and a third that closes it.
    fn new(guarantee: &str) -> Rig {
        Rig::of(guarantee, |grouped| grouped.windowed_by(Windows::tumbling(10)).count().suppress())
    }

    fn of(guarantee: &str, count: fn(KGroupedStream<'_>) -> KTable<'_>) -> Rig {
        let builder = StreamsBuilder::new("app");
        count(input(&builder).group_by_key())
            .to_stream()
            .to("out", Produced::with(serdes::string(), serdes::long()));
        Rig::with(builder, &[("processing.guarantee", guarantee)], [1, 2, 11])
    }

    fn with(builder: StreamsBuilder, settings: &[(&str, &str)], times: [i64; 3]) -> Rig {
        let config = InstanceConfig {
            registry: Vec::new(),
            plan: builder.build().unwrap(),
            settings: crate::settings::tests::read(settings).unwrap(),
            name: "app-0".to_owned(),
            bootstrap: vec![Endpoint::new("broker-1", 9092)],
            behavior: Behavior::default(),
            audited: true,
        };
        let [active, standby] = [(); 2].map(|()| LocalTask::new(&config.plan, TASK, 0));
        let mut rig =
            Rig { audit: Audit::default(), config, active, standby, tenures: 0, pulls: PullStats::default() };
        rig.audit.watch(&rig.config.plan, &rig.config.settings);
        rig.note(Entry::Producer(ProducerId(1)));
        times.into_iter().for_each(|time| rig.append("in", Some("k".into()), Some("v".into()), time));
        rig
    }

    fn note(&mut self, entry: Entry) {
        self.audit.note(Time(self.tenures), 0, "app-0", entry);
    }

    fn log(&mut self, topic: &str) -> &mut Vec<Written> {
        &mut self.audit.logs.0.get_mut(topic).unwrap().entry(0).or_default().records
    }

    fn append(&mut self, topic: &str, key: Option<Bytes>, value: Option<Bytes>, timestamp: i64) {
        let record = PartitionRecord {
            offset: Offset(self.log(topic).len() as i64),
            timestamp,
            key,
            value,
            headers: Box::default(),
        };
        self.log(topic).push(Written { record, producer: ProducerId(1), committed: true });
    }

    /// Processes these offsets in a new tenure, and writes the results.
    fn process(mut self, offsets: &[usize]) -> Rig {
        self.tenures += 1;
        let (plan, tenure, mut emitted) = (self.config.plan.clone(), TenureId(self.tenures), Vec::new());
        let topic = plan.topic_id("in").unwrap();
        self.note(Entry::Started { tenure, task: TASK, cache_bytes: 0, restored: 0, took: Span::ZERO });
        for offset in offsets {
            let record = self.log("in")[*offset].record.clone();
            self.note(Entry::Step(tenure, Step::Input(topic, record.offset)));
            self.active.task.process(&record.source(topic, 0), &mut emitted).unwrap();
        }
        emitted
            .into_iter()
            .for_each(|it| self.append(&plan.topic(it.topic).name, it.key, it.value, it.timestamp));
        self.standby = self.active.clone();
        self
    }

    fn commit(mut self, offset: i64) -> Rig {
        let (tenure, progress) = (TenureId(self.tenures), self.active.task.progress());
        self.note(Entry::Step(tenure, Step::Flush));
        let metadata = &CommitMetadata { tenure, number: 1, changelogs: Vec::new(), progress }.to_string();
        let value = OffsetCommit {
            offset: Offset(offset),
            leader_epoch: LeaderEpoch::NONE,
            metadata,
            commit_timestamp_ms: 0,
            expire_timestamp_ms: None,
        };
        let key = OffsetCommitKey { group: "app", topic: "in", partition: 0 };
        let record = GroupRecord::Offset { key, value: Some(value) }.encode();
        self.append(CONSUMER_OFFSETS, Some(record.key), record.value, 0);
        self
    }

    fn outcome(mut self) -> Outcome {
        let (id, since, stage) = (TenureId(0), Time::ZERO, TaskStage::Running);
        self.active.tenure = Some(Tenure {
            id,
            since,
            stage,
            inputs: Vec::new(),
            restored: 0,
            commits: 0,
            uncommitted: false,
        });
        let instances = [self.active, self.standby].map(|local| {
            let mut instance = Instance::new(self.config.clone()).unwrap();
            instance.tasks.insert(TASK, local);
            instance
        });
        self.audit.finish(&Ending {
            instances: instances.iter().collect(),
            pulls: vec![&self.pulls],
            drained: true,
            partitions_fixed: true,
            may_be_removed: &|_, _| false,
        });
        self.audit.outcomes.remove(0)
    }

    fn violated(self) -> Vec<Property> {
        SortedSet::from_iter(self.outcome().violations.into_iter().map(|(property, _)| property))
            .into_iter()
            .collect()
    }
}

fn input(builder: &StreamsBuilder) -> KStream<'_> {
    builder.stream("in", Consumed::with(serdes::string(), serdes::string()))
}

fn correct(guarantee: &str) -> Rig {
    Rig::new(guarantee).process(&[0]).commit(1).process(&[1, 2]).commit(3)
}

#[test]
fn a_correct_run_passes() {
    let outcome = correct(EXACTLY_ONCE).outcome();
    assert_eq!((outcome.counts.processed, outcome.outputs, outcome.violations), (3, 1, vec![]));
}

#[test]
fn skipped_input_is_wrong_under_either_guarantee() {
    for guarantee in [EXACTLY_ONCE, "at_least_once"] {
        let violations = Rig::new(guarantee).process(&[0, 2]).commit(3).outcome().violations;
        assert_eq!(violations, [(Property::Result, "task 0_0 skipped in-0 offset 1".to_owned())]);
    }
}

#[test]
fn a_zombies_commit_is_found() {
    let outcome = Rig::new(EXACTLY_ONCE).process(&[0]).commit(1).process(&[0]).commit(1).outcome();
    assert_eq!(outcome.violations[0].1, "task 0_0 committed its work on in-0 offset 0 twice");
}

#[test]
fn doubled_state_is_wrong_only_under_exactly_once() {
    let doubled = |guarantee| Rig::new(guarantee).process(&[0]).process(&[0, 1, 2]).commit(3);
    assert_eq!(doubled(EXACTLY_ONCE).violated(), [Property::Result]);
    let outcome = doubled("at_least_once").outcome();
    let differences = Differences { missing: 1, surplus: 1, entries: 0 };
    assert_eq!((outcome.processed_again, outcome.differences, outcome.violations), (1, differences, vec![]));
}

#[test]
fn a_final_result_must_arrive_exactly_once() {
    let (mut twice, mut never) = (correct(EXACTLY_ONCE), correct("at_least_once"));
    let PartitionRecord { key, value, .. } = never.log("out").remove(0).record;
    twice.append("out", key, value, 0);
    assert_eq!(twice.violated(), [Property::Result, Property::FinalWindow]);
    assert_eq!(never.violated(), [Property::Result]);
}

#[test]
fn a_session_that_reopens_at_its_close_is_counted() {
    let builder = StreamsBuilder::new("app");
    let sessions = input(&builder).group_by_key().windowed_by(Windows::session(10)).count();
    let finals = sessions.suppress().to_stream();
    finals.to("out", Produced::with(serdes::string(), serdes::long()));
    let mut rig = Rig::with(builder, &[("processing.guarantee", EXACTLY_ONCE)], [0, 10, 0]);
    rig.log("in")[1].record.key = Some("other".into());
    let outcome = rig.process(&[0, 1, 2]).commit(3).outcome();
    assert_eq!((outcome.outputs, outcome.reopened_windows, outcome.violations), (2, 1, vec![]));
}

#[test]
fn a_stateless_task_may_lose_output_only_with_weak_acks() {
    let lossy = |acks| {
        let builder = StreamsBuilder::new("app");
        input(&builder).to("out", Produced::with(serdes::string(), serdes::string()));
        let settings = [("producer.acks", acks), ("producer.enable.idempotence", "false")];
        let mut rig = Rig::with(builder, &settings, [1, 2, 3]).process(&[0]).process(&[0, 1, 2]).commit(3);
        rig.log("out").truncate(2);
        rig.log("out").iter_mut().for_each(|written| written.producer = ProducerId::NONE);
        rig.outcome()
    };
    assert!(lossy("all").violations[0].1.ends_with("the log has 2 of v, but the input gives 3"));
    let Outcome { differences, violations, .. } = lossy("1");
    assert_eq!((differences, violations), (Differences { missing: 1, surplus: 0, entries: 0 }, vec![]));
}

#[test]
fn a_query_that_stops_early_is_behind() {
    let is_behind = |mut rig: Rig| {
        let may_be_removed = &|_: &TopicPartition, _| false;
        let (instances, pulls) = Default::default();
        rig.audit.finish(&Ending { instances, pulls, drained: true, partitions_fixed: true, may_be_removed });
        rig.audit.outcomes[0].is_behind
    };
    assert!(is_behind(Rig::new(EXACTLY_ONCE).process(&[0]).commit(1)));
    assert!(!is_behind(correct(EXACTLY_ONCE)));
}

#[test]
fn an_answer_must_equal_the_fold_at_its_position() {
    let violated = |position, count: Option<i64>| {
        let mut rig = Rig::of(EXACTLY_ONCE, |grouped| grouped.count()).process(&[0, 1, 2]).commit(3);
        let row = |count: i64| Record { key: "k".into(), value: count.into(), ..Record::default() };
        let answer = ActiveAnswer {
            application: "app".to_owned(),
            store: rig.config.plan.stores()[0].name.clone(),
            keys: None,
            positions: vec![(rig.config.plan.topic_id("in").unwrap().0, position)],
            rows: Vec::from_iter(count.map(row)),
        };
        rig.pulls.active_answers.insert(0, answer);
        rig.violated()
    };
    for (position, count) in [(0, None), (2, Some(2)), (3, Some(3))] {
        assert_eq!(violated(position, count), []);
    }
    for (position, count) in [(2, Some(3)), (3, Some(2)), (3, None)] {
        assert_eq!(violated(position, count), [Property::Result]);
    }
}

#[test]
fn a_standby_that_has_read_nothing_does_not_answer() {
    let Rig { mut config, standby, .. } = Rig::of(EXACTLY_ONCE, |grouped| grouped.count());
    config.settings.standby_reads = true;
    let store = config.plan.stores()[0].name.clone();
    let mut instance = Instance::new(config).unwrap();
    instance.counts.tasks = vec![1];
    instance.tasks.insert(TASK, standby);
    assert_eq!(Instance::lookup(&[&instance], &store, None), None);
    instance.tasks.get_mut(&TASK).unwrap().changelogs[0].position = Offset(1);
    assert_eq!(Instance::lookup(&[&instance], &store, None), Some(Vec::new()));
}

#[test]
fn an_active_store_must_equal_its_changelog() {
    let Rig { active, standby, .. } = Rig::new(EXACTLY_ONCE).process(&[0]);
    assert_eq!(Rig { active, standby, ..correct(EXACTLY_ONCE) }.violated(), [Property::Changelog]);
}

#[test]
fn a_standby_must_equal_the_active_store() {
    let standby = Rig::new(EXACTLY_ONCE).process(&[0]).standby;
    assert_eq!(Rig { standby, ..correct(EXACTLY_ONCE) }.violated(), [Property::Standby]);
}

#[test]
fn input_behind_the_last_commit_counts_as_skipped() {
    assert_eq!(Rig::new(EXACTLY_ONCE).process(&[0]).commit(1).violated(), [Property::Result]);
}

#[test]
fn updates_must_keep_their_order_and_partition() {
    let counted = || Rig::of(EXACTLY_ONCE, |grouped| grouped.count()).process(&[0, 1, 2]).commit(3);
    let (mut swapped, mut moved) = (counted(), counted());
    swapped.log("out").swap(1, 2);
    assert!(swapped.outcome().violations[0].1.contains("another order"));
    let partitions = moved.audit.logs.0.get_mut("out").unwrap();
    let log = partitions.remove(&0).unwrap();
    partitions.insert(1, log);
    assert!(moved.outcome().violations[0].1.contains("does not belong in partition 1"));
}

#[test]
fn at_least_once_may_only_change_the_keys_of_repeated_records() {
    let doubled =
        || Rig::of("at_least_once", |grouped| grouped.count()).process(&[0]).process(&[0, 1, 2]).commit(3);
    assert_eq!(doubled().violated(), []);
    let mut rig = doubled();
    rig.standby.task.restore(rig.standby.changelogs[0].store, b"other", Some(b"1"), 0);
    assert_eq!(rig.violated(), [Property::Standby]);
}
