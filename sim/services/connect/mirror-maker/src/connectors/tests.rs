//! The connectors and their tasks between two clusters, without a Connect worker.

use trial_client::admin::{AdminCall, AlterConfig, ConfigTarget};
use trial_connect_api::{Cluster, Environment, Machine};
use trial_node::{Input, Node, Offset, OpenError, Span, TopicPartition};
use trial_unit_test_rig::{BROKER as SOURCE, Rig};

use super::*;
use crate::OffsetSync;

const TARGET: &str = "target";
const MIRROR: &str = "mirror";

const CONFIG: &[(&str, &str)] = &[
    ("source.cluster.alias", "A"),
    ("target.cluster.alias", "B"),
    ("topics", "orders.*"),
    ("replication.factor", "1"),
    ("offset-syncs.topic.replication.factor", "1"),
    ("checkpoints.topic.replication.factor", "1"),
    ("heartbeats.topic.replication.factor", "1"),
    ("refresh.topics.interval.seconds", "1"),
    ("refresh.groups.interval.seconds", "1"),
    ("sync.topic.configs.interval.seconds", "1"),
    ("emit.checkpoints.interval.seconds", "1"),
    ("sync.group.offsets.interval.seconds", "1"),
    ("admin.default.api.timeout.ms", "2000"),
];

/// Long enough for each job to run, or to time out.
const TURN: Span = Span::from_secs(3);

#[derive(Clone)]
enum Part {
    /// A connector, with each set of task configs that it has given.
    Connector(Box<dyn Connector>, Vec<Vec<Properties>>),
    /// A task, whose records are dropped.
    Task(Box<dyn SourceTask>),
}

impl Node for Part {
    type Config = Part;

    fn open(part: Part, _: &mut Io<'_>, _: Now) -> Result<Part, OpenError> {
        Ok(part)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match self {
            Part::Connector(connector, given) => {
                connector.handle(now, input, io);
                given.extend(connector.task_configs(now).unwrap());
            }
            Part::Task(task) => {
                task.handle(now, input, io);
                task.take(now, io, &mut Vec::new()).unwrap();
            }
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        Machine::poll_timeout(match self {
            Part::Connector(connector, _) => &**connector as &dyn Machine,
            Part::Task(task) => &**task,
        })
    }
}

fn clusters() -> Rig {
    let mut rig = Rig::new();
    rig.add_cluster(TARGET, &[]);
    rig.on(SOURCE).create_topic("orders", 2, &[("retention.ms", "5000000"), ("min.insync.replicas", "1")]);
    rig.create_topic("other", 1, &[]);
    rig
}

/// Starts a connector or, with `task.index`, a task. Then it waits for a [`TURN`].
fn start(rig: &mut Rig, class: Class, given: &[(&str, &str)]) {
    let mut cluster = |name: &str, broker| Cluster {
        name: name.to_owned(),
        bootstrap: rig.on(broker).bootstrap(),
        login: Properties::new(),
    };
    let environment = Environment {
        cluster: cluster("B", TARGET),
        others: vec![cluster("A", SOURCE)],
        ..Default::default()
    };
    let context = Context { environment: Arc::new(environment), ..Context::default() };
    let config = Properties::from_iter(
        CONFIG.iter().chain(given).map(|(name, value)| (name.to_string(), value.to_string())),
    );

    let plugin = MirrorPlugin { class, start: Time::ZERO };
    let part = match config.contains_key("task.index") {
        true => Part::Task(plugin.source_task(&context, &config, &SourceOffsets::new()).unwrap()),
        false => Part::Connector(plugin.connector(&context, &config).unwrap(), Vec::new()),
    };
    rig.start::<Part>(MIRROR, &[], part);
    rig.advance(TURN);
}

/// Lists each assignment so far, with a bar between the tasks' shares.
fn assignments(rig: &Rig) -> Vec<String> {
    let Part::Connector(_, given) = rig.node(MIRROR) else { panic!("a task runs") };
    let share = |task: &Properties| task.values().next().cloned().unwrap_or("one task".to_owned());
    given.iter().map(|tasks| Vec::from_iter(tasks.iter().map(share)).join(" | ")).collect()
}

/// Lists the configs that are set on a topic of the target.
fn overrides(rig: &mut Rig, topic: &'static str) -> Vec<String> {
    const TOPIC_CONFIG: i8 = 1;
    let described = rig
        .on(TARGET)
        .ask(move |ask| ask.configs(vec![ConfigTarget::Topic(topic_name(topic))]).map_ok(<[_]>::to_vec));
    let own = described.unwrap().remove(0).configs.into_iter().filter(|it| it.config_source == TOPIC_CONFIG);
    own.map(|it| format!("{}={}", it.name.as_str(), it.value.unwrap().as_str())).collect()
}

fn change_source(rig: &mut Rig, call: AdminCall) {
    rig.on(SOURCE).ask(move |ask| ask.call(&call).map_ok(|_| ())).unwrap();
    rig.advance(TURN);
}

#[test]
fn copies_grow_with_their_topics_and_tasks_change_only_then() {
    let mut rig = clusters();
    start(&mut rig, Class::Source, &[("tasks.max", "2")]);
    assert_eq!(["A.orders", "A.other"].map(|topic| rig.on(TARGET).partition_count(topic)), [2, 0]);

    change_source(&mut rig, AdminCall::CreatePartitions(vec![(topic_name("orders"), 3)]));
    assert_eq!(rig.on(TARGET).partition_count("A.orders"), 3);
    assert_eq!(assignments(&rig), ["orders-0 | orders-1", "orders-0,orders-2 | orders-1"]);
}

#[test]
fn a_copy_follows_the_configs_that_are_not_excluded() {
    let mut rig = clusters();
    start(&mut rig, Class::Source, &[]);
    assert_eq!(overrides(&mut rig, "A.orders"), ["retention.ms=5000000"]);

    let changes = vec![
        AlterConfig { name: "retention.ms".into(), value: None },
        AlterConfig { name: "cleanup.policy".into(), value: Some("compact".into()) },
    ];
    change_source(
        &mut rig,
        AdminCall::AlterConfigs(vec![(ConfigTarget::Topic(topic_name("orders")), changes)]),
    );
    assert_eq!(overrides(&mut rig, "A.orders"), ["cleanup.policy=compact"]);
}

#[test]
fn a_connector_that_starts_without_its_target_gets_tasks_at_a_later_refresh() {
    let mut rig = clusters();
    rig.pause(TARGET);
    start(&mut rig, Class::Source, &[]);
    assert_eq!(assignments(&rig), [""]);

    rig.resume(TARGET);
    rig.advance(TURN);
    assert_eq!(assignments(&rig), ["", "orders-0,orders-1"]);
}

#[test]
fn an_own_topic_that_could_not_be_created_is_tried_again() {
    let mut rig = clusters();
    rig.pause(TARGET);
    start(&mut rig, Class::Heartbeat, &[]);
    assert_eq!(assignments(&rig), ["one task"]);

    rig.resume(TARGET);
    assert_eq!(rig.on(TARGET).partition_count("heartbeats"), 0);
    rig.advance(Span::from_secs(5));
    assert_eq!(overrides(&mut rig, "heartbeats"), ["cleanup.policy=compact"]);
}

#[test]
fn only_groups_that_read_copied_topics_get_checkpoints_and_an_outage_changes_nothing() {
    let mut rig = clusters();
    for (group, topic) in [("billing", "orders"), ("connect-sink", "orders"), ("stranger", "other")] {
        rig.commit(group, topic, 0);
    }
    start(&mut rig, Class::Checkpoint, &[]);
    rig.commit("audit", "orders", 0);
    rig.advance(TURN);

    rig.crash(SOURCE);
    rig.advance(TURN.times(2));
    assert_eq!(assignments(&rig), ["billing", "audit,billing"]);
}

#[test]
fn translated_offsets_are_committed_unless_the_group_is_further_on() {
    const SYNCS: &str = "mm2-offset-syncs.B.internal";
    let mut rig = clusters();
    let sync = OffsetSync {
        partition: TopicPartition::new("orders", 0),
        upstream: Offset(100),
        downstream: Offset(40),
    };
    rig.create_topic(SYNCS, 1, &[]);
    rig.produce_record(SYNCS, 0, Some(&sync.key()), Some(&sync.value()));
    rig.commit("behind", "orders", 100);
    rig.commit("ahead", "orders", 100);

    rig.on(TARGET).create_topic("A.checkpoints.internal", 1, &[]);
    rig.create_topic("A.orders", 2, &[]);
    rig.commit("behind", "A.orders", 10);
    rig.commit("ahead", "A.orders", 50);

    let config = [
        ("task.index", "0"),
        ("task.assigned.groups", "behind,ahead"),
        ("sync.group.offsets.enabled", "true"),
    ];
    start(&mut rig, Class::Checkpoint, &config);
    assert_eq!(
        ["behind", "ahead"].map(|group| rig.on(TARGET).committed(group, "A.orders")),
        [Some(40), Some(50)]
    );
}
