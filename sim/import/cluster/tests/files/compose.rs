//! Compose files. The values are those that `docker compose config` gives.

use expect_test::expect;
use trial_import::ImportOptions;

use crate::{assert_has, import, outline};

const BASE: &str = "
services:
  kafka:
    image: apache/kafka:4.1.0
    environment: { KAFKA_NUM_PARTITIONS: 7, KAFKA_LOG_ROLL_HOURS: 3 }
";

#[test]
fn override_files_merge_by_composes_rules() {
    for (change, wanted) in [
        ("env_file: two.env", &["num.partitions = 7", "log.retention.hours = 14"][..]),
        ("environment: { KAFKA_NUM_PARTITIONS: !reset null }", &["!num.partitions", "log.roll.hours = 3"]),
        (
            "environment: !override { KAFKA_LOG_ROLL_HOURS: 0x10 }",
            &["!num.partitions", "log.roll.hours = 16"],
        ),
        ("environment: !reset { KAFKA_LOG_ROLL_HOURS: 4 }", &["!num.partitions", "!log.roll.hours"]),
        ("env_file: two.env\n    environment: [KAFKA_NUM_PARTITIONS]", &["!num.partitions"]),
        (
            "environment: ['KAFKA_NUM_PARTITIONS=${B}${UNSET}']",
            &["num.partitions = 5", "therefore empty: UNSET"],
        ),
        (
            "environment: { KAFKA_NUM_PARTITIONS: 1, KAFKA_NUM_PARTITIONS: 2 }",
            &["partitions = 2", "given twice"],
        ),
        ("scale: 2", &["nodes = 2"]),
    ] {
        let second = format!("services:\n  kafka:\n    {change}\n");
        let files = [
            ("compose.yaml", BASE),
            ("compose.override.yaml", &second),
            ("compose.other.yaml", "services: { kafka: { scale: 9 } }"),
            (".env", "A=5\nB=${A}\nPASSWORD=hunter2"),
            ("two.env", "KAFKA_NUM_PARTITIONS=2\nX=1\nKAFKA_LOG_RETENTION_HOURS: ${X}${Y:-4}"),
        ];
        assert_has(&outline(&files, &[]), wanted);
        assert_has(&outline(&files, &["compose.yaml"]), &["num.partitions = 7", "would apply it"]);
    }
}

#[test]
fn included_and_extended_files_have_their_own_folders() {
    let files = [
        ("compose.yaml", "include: [sub/kafka.yml]"),
        ("sub/.env", "N=2"),
        (
            "sub/kafka.yml",
            "services: { k: { extends: { file: base/b.yml, service: kafka }, scale: $N, env_file: e } }",
        ),
        ("sub/e", "KAFKA_NUM_PARTITIONS=2"),
        ("sub/base/b.yml", &format!("{BASE}    env_file: e")),
        ("sub/base/e", "KAFKA_LOG_RETENTION_HOURS=9"),
    ];
    assert_has(
        &outline(&files, &["compose.yaml"]),
        &["nodes = 2", "num.partitions = 7", "log.retention.hours = 9"],
    );
    assert_has(&outline(&[("compose.yaml", "include: [compose.yaml]")], &[]), &["goes in a circle"]);
    assert_has(&outline(&files[..1], &[]), &["not found): ./sub/kafka.yml"]);
}

#[test]
fn profiles_are_off_unless_named() {
    let text = format!("{BASE}  more: {{ extends: kafka, profiles: [big] }}");
    assert_has(&outline(&[("compose.yaml", &text)], &[]), &["nodes = 1", "more (big)"]);
    assert_has(&outline(&[("compose.yaml", &text), (".env", "COMPOSE_PROFILES=a,big")], &[]), &["nodes = 2"]);

    let with = |name: &str| {
        import(
            &[("compose.yaml", &text)],
            &ImportOptions { profiles: vec![name.to_owned()], ..ImportOptions::default() },
        )
    };
    assert_has(&with("big"), &["nodes = 2"]);
    assert_has(&with("bug"), &["found only big"]);
}

#[test]
fn each_image_reads_its_own_prefix() {
    let variables = "KAFKA_CFG_LOG_ROLL_HOURS=3, KAFKA_MIN_INSYNC_REPLICAS=2, KAFKA_NUM_PARTITIONS=7";
    for (image, wanted) in [
        (
            "apache/kafka",
            ["!log.roll.hours =", "min.insync.replicas = 2", "apply): KAFKA_CFG_LOG_ROLL_HOURS"],
        ),
        (
            "mirror/cp-kafka",
            ["!log.roll.hours =", "min.insync.replicas = 2", "apply): KAFKA_CFG_LOG_ROLL_HOURS"],
        ),
        (
            "bitnamilegacy/kafka",
            ["log.roll.hours = 3", "!min.insync.replicas", "apply): KAFKA_MIN_INSYNC_REPLICAS"],
        ),
        ("mine/kafka", ["log.roll.hours = 3", "min.insync.replicas = 2", "reads both"]),
    ] {
        let imported = outline(
            &[("c.yml", &format!("services: {{ k: {{ image: {image}, environment: [{variables}] }} }}"))],
            &[],
        );
        assert_has(&imported, &wanted);
        assert_has(&imported, &["num.partitions = 7"]);
    }
}

#[test]
fn an_image_gives_the_version_or_a_note() {
    for (image, wanted) in [
        ("wurstmeister/kafka:2.13-2.8.1", ["found Kafka 2.8;", "kafka = 3.9", "!assumed Kafka"]),
        ("wurstmeister/kafka:1.1.0", ["found Kafka 1.1;", "kafka = 3.9", "!assumed Kafka"]),
        ("apache/kafka:latest", ["!found Kafka", "!kafka =", "assumed Kafka 4.1"]),
        ("apache/kafka:4.2.0", ["!found Kafka", "kafka = 4.2", "!assumed Kafka"]),
    ] {
        let compose = format!("services: {{ k: {{ image: '{image}', environment: [KAFKA_NODE_ID=1] }} }}");
        assert_has(&outline(&[("c.yml", &compose)], &[]), &wanted);
    }
}

#[test]
fn mounted_properties_count_where_the_image_reads_them() {
    let top = "configs: { p: { content: \"log.retention.hours=${H:-9}\\nssl.key.password=hunter2\" } }";
    for (more, wanted) in [
        (
            "configs: [{ source: p, target: /mnt/shared/config/server.properties }]",
            ["hours = 9", "partitions = 7"],
        ),
        ("volumes: ['./own:/mnt/shared/config:ro']", ["hours = 8", "partitions = 7"]),
        (
            "configs: [{ source: p, target: /etc/server.properties }]",
            ["!retention.hours", "does not read it"],
        ),
        (
            "configs: [p]\n    command: kafka-server-start.sh /p --override num.partitions=4",
            ["hours = 9", "partitions = 4"],
        ),
        (
            "command: sh -c 'export KAFKA_NUM_PARTITIONS=5; exec /etc/kafka/docker/run'",
            ["roll.hours = 3", "partitions = 5"],
        ),
        (
            "command: sh -c 'echo a=hunter2 >> /k.properties; /etc/kafka/docker/run'",
            ["makes to): k.properties", "= 7"],
        ),
    ] {
        let files = [
            ("compose.yaml", &*format!("{BASE}    {more}\n{top}")),
            ("own/server.properties", "log.retention.hours=8"),
        ];
        assert_has(&outline(&files, &["compose.yaml"]), &wanted);
    }
}

#[test]
fn init_scripts_are_read_as_the_shell_and_the_tools_do() {
    let compose = "
services:
  a: { image: apache/kafka, environment: [KAFKA_NODE_ID=1] }
  b: { image: apache/kafka, environment: [KAFKA_NODE_ID=2] }
  init:
    image: apache/kafka
    volumes: [./scripts:/scripts]
    environment: { SIZE: 4 }
    command: [bash, -c, 'kafka-topics.sh --create --topic unset --partitions ${PARTS}; /scripts/topics.sh']
";
    let script = r#"
# kafka-topics.sh --create --topic old --partitions 50
T="/opt/kafka/bin/kafka-topics.sh --bootstrap-server a:9092"
$T --create --topic placed --replica-assignment 1:2,2:1,1:2
for name in x y; do
  $T --create --topic "log.$name" \
     --partition=$SIZE --replication-factor 2 --config 'retention.ms=5000000'
done
$T --create --topic log.x --partitions 9
$T --delete --topic log.y
$T --alter --topic log.x --partitions 6
$T --create --topic "$(cat /name)"
$(which tool) --create --topic hidden
$T --list | grep -q late || $T --create --topic late --partitions $LATER
kafka-configs.sh --alter --entity-type topics --entity-name log.x --delete-config retention.ms \
  --add-config 'min.insync.replicas=2,cleanup.policy=[compact,delete]'
kafka-configs.sh --alter --entity-type brokers --entity-default --add-config log.retention.ms=7000000
kafka-configs.sh --alter --user ann --add-config 'SCRAM-SHA-256=[password=hunter2]'
"#;
    expect![[r#"
        # left out (services other than brokers and controllers): init
        # assumed Kafka 4.1, since the brokers' image shows no version; set kafka under [cluster] to yours
        # init: topic unset: --partitions has no value, so the default applies
        # init: left out a kafka-topics --create, since --topic is filled in at run time
        # init: topic late: --partitions needs LATER, which is not set, so the default applies
        # init: left out kafka-configs for users, quotas and the like
        # init: a part of its script could not be followed, so topics or configs may be missing
        # init: assumed that the commands under a condition run, for late
        # not set in the shell or in .env, and therefore empty: PARTS
        # assumed that the controllers run on 2 brokers, since the source names none
        # lowered to 2 (a real cluster of this size could not use the topics): offsets.topic.replication.factor and transaction.state.log.replication.factor
        # left out (later definitions of topics that are given twice): log.x unsupported = [offsets.topic.replication.factor]
        [cluster] nodes = 2
        [cluster.config] log.retention.ms = 7000000 offsets.topic.replication.factor = 2 transaction.state.log.replication.factor = 2
        [[topic]] name = unset partitions = 1 replication_factor = 1
        [[topic]] name = placed partitions = 3 replication_factor = 2 assignments = [ [broker-1, broker-2], [broker-2, broker-1], [broker-1, broker-2], ]
        [[topic]] name = log.x partitions = 6 replication_factor = 2 config = { cleanup.policy = compact,delete, min.insync.replicas = 2 }
        [[topic]] name = late partitions = 1 replication_factor = 1
    "#]].assert_eq(&outline(&[("compose.yaml", compose), ("scripts/topics.sh", script)], &[]));
}

#[test]
fn restart_policies_become_a_supervisor() {
    let imported = |first: &str, second: &str| {
        let service = |id, policy| {
            format!(
                "  k{id}:\n    image: apache/kafka:4.1.0\n    {policy}\n    environment: {{ KAFKA_NODE_ID: {id}, \
                 KAFKA_PROCESS_ROLES: 'broker,controller', KAFKA_CONTROLLER_QUORUM_VOTERS: '1@k1:1,2@k2:1' }}\n"
            )
        };
        outline(&[("compose.yaml", &format!("services:\n{}{}", service(1, first), service(2, second)))], &[])
    };

    let docker = "supervisor = { restart_after = 100ms, restart_after_max = 60s }";
    assert_has(&imported("restart: always", "restart: on-failure:3"), &[docker]);
    let delayed = "deploy: { restart_policy: { delay: 5s } }";
    assert_has(&imported(delayed, delayed), &["supervisor = { restart_after = 5s }"]);
    assert_has(&imported("restart: always", "restart: 'no'"), &["!supervisor =", "there is none for k2"]);
    assert_has(&imported("", ""), &["!supervisor"]);
}

#[test]
fn variables_come_from_the_working_folder_and_then_from_the_projects() {
    let compose = BASE.replace('7', "$A").replace('3', "$B")
        + "  init: { image: apache/kafka, command: kafka-topics --create --topic $COMPOSE_PROJECT_NAME }";
    let files = [
        (".env", "COMPOSE_FILE=.My.Shop/k.yml\nA=2"),
        (".My.Shop/.env", "A=3\nB=4$A"),
        (".My.Shop/k.yml", &compose),
        ("ci", "COMPOSE_FILE=.My.Shop/k.yml\nA=8\nB=9"),
    ];
    assert_has(&outline(&files, &[]), &["num.partitions = 2", "hours = 42", "name = myshop"]);
    assert_has(&outline(&files, &[".My.Shop/k.yml"]), &["num.partitions = 3", "hours = 43"]);

    let variables = [("COMPOSE_ENV_FILES".to_owned(), "ci".to_owned())].into();
    assert_has(
        &import(&files, &ImportOptions { variables, ..ImportOptions::default() }),
        &["partitions\" = 8"],
    );
}

#[test]
fn required_variables_raw_files_and_resets_in_lists_are_composes() {
    for (change, wanted) in [
        ("labels: ['a=${NONE:?hunter2}']", "compose.override.yaml:3: NONE needs a value"),
        ("env_file: [{ path: raw, format: raw }]", "log.retention.hours = 5"),
        ("environment: [!reset KAFKA_NUM_PARTITIONS]", "num.partitions = 7"),
    ] {
        let second = format!("services:\n  kafka:\n    {change}\n");
        let files = [
            ("compose.yaml", BASE),
            ("compose.override.yaml", &second),
            ("raw", "A='\nKAFKA_LOG_RETENTION_HOURS=5"),
        ];
        assert_has(&outline(&files, &[]), &[wanted]);
    }
}

#[test]
fn a_broker_that_would_not_start_gets_a_note() {
    for (image, variable, wanted) in [
        (
            "confluentinc/cp-kafka",
            "KAFKA_ZOOKEEPER_CONNECT=z:1",
            "would not start: cp-kafka:latest has Kafka 4",
        ),
        ("bitnami/kafka:4.0", "KAFKA_CFG_ZOOKEEPER_CONNECT=z:1", "cannot use ZooKeeper"),
        ("confluentinc/cp-kafka:7.9.0", "KAFKA_ZOOKEEPER_CONNECT=z:1", "!would not start"),
        ("confluentinc/cp-server:8.1.0", "KAFKA_PROCESS_ROLES=broker", "needs CLUSTER_ID"),
        ("confluentinc/confluent-local:8.1.0", "A=1", "!would not start"),
        ("confluentinc/confluent-local:8.1.0", "A=1", "group.initial.rebalance.delay.ms = 0"),
    ] {
        let compose = format!("services: {{ k: {{ image: '{image}', environment: ['{variable}'] }} }}");
        assert_has(&outline(&[("c.yml", &compose)], &[]), &[wanted]);
    }
}

#[test]
fn a_broker_that_starts_from_kafkas_own_file_has_its_single_replicas() {
    let file = "
services:
  kafka:
    image: strimzi/kafka:0.11.3-kafka-2.1.0
    command: [sh, -c, 'bin/kafka-server-start.sh config/server.properties --override log.roll.hours=3']
    environment: { KAFKA_NUM_PARTITIONS: 7 }
";
    let wanted = [
        "offsets.topic.replication.factor = 1",
        "log.roll.hours = 3",
        "ignores its variables",
        "!num.partitions = 7",
    ];
    assert_has(&outline(&[("compose.yaml", file)], &[]), &wanted);
}
