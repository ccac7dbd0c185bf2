//! The ways in which containers give brokers their configs, and applications their profiles.

use trial_import::ImportOptions;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use super::clients::{BOOT, CODE, PROPERTIES, changes, plain};
use super::{assert_has, import, import_named, outline};

const LISTENER: (&str, &str) =
    (CODE, "class A { @KafkaListener(topics = \"t\", groupId = \"g\") void on() {} }");
const CLIENT: (&str, &str) = (PROPERTIES, "spring.kafka.consumer.group-id=g");
const MOEENZ: &str = "image: moeenz/docker-kafka-kraft
    environment: { KAFKA_NUM_PARTITIONS: 7, KRAFT_CREATE_TOPICS: 't,u', KRAFT_PARTITIONS_PER_TOPIC: 2 }";

fn kafka(fields: &str) -> String {
    format!("services:\n  kafka:\n    {fields}\n")
}

/// Returns the changes that give a broker `num.partitions=5`. Its fields start in line 3.
fn advice(fields: &str) -> String {
    let files = [
        ("compose.yaml", &kafka(fields)[..]),
        ("conf/k.cfg", "node.id=1\nnum.partitions=2"),
        LISTENER,
        CLIENT,
    ];
    changes(&files, &[("cluster.config.num.partitions", "5")])
}

#[test]
fn a_change_has_the_form_that_the_broker_reads() {
    let direct = |rest: &str| {
        format!("image: strimzi/kafka\n    command: [sh, -c, 'kafka-server-start.sh /k.cfg {rest}")
    };
    let variable = "\n    environment: { KAFKA_NUM_PARTITIONS: 7, N: 4 }";
    let bitnami =
        "image: bitnami/kafka\n    volumes: ['./conf/k.cfg:/bitnami/kafka/config/server.properties']";
    for (fields, wanted) in [
        (direct("']") + variable, "compose.yaml:4: add --override num.partitions=5 to kafka-server-start;"),
        (
            direct("--override num.partitions=3']") + variable,
            "compose.yaml:4: change num.partitions from 3 to 5",
        ),
        (direct("--override num.partitions=$$N']") + variable, "compose.yaml:5: change N from 4 to 5"),
        (
            direct("']\n    volumes: ['./conf/k.cfg:/k.cfg']"),
            "conf/k.cfg:2: change num.partitions from 2 to 5",
        ),
        (format!("{bitnami}{variable}"), "conf/k.cfg:2: change num.partitions from 2 to 5"),
        (
            MOEENZ.to_owned(),
            "compose.yaml:3: set num.partitions=5 in a file mounted at /opt/kafka/config/kraft/",
        ),
        (
            "image: apache/kafka\n    environment: [KAFKA_CFG_NUM_PARTITIONS=7]".to_owned(),
            "compose.yaml:4: add KAFKA_NUM_PARTITIONS=5;",
        ),
        (
            "image: own/kafka".to_owned(),
            "compose.yaml:3: add KAFKA_NUM_PARTITIONS: 5, if the image reads such",
        ),
    ] {
        let advice = advice(&fields);
        assert!(advice.starts_with(wanted) && advice.lines().count() == 1, "{fields}\n{advice}");
    }
}

#[test]
fn an_image_that_reads_no_kafka_variables_has_its_own() {
    let compose = kafka(MOEENZ);
    let files = [("compose.yaml", &compose[..]), LISTENER, CLIENT];
    assert_has(&plain(&files), &["!num.partitions = 7", "name = u partitions = 2", "!start script"]);
    assert_has(&changes(&files, &[("cluster.nodes", "3")]), &["this image runs only one", "!add KAFKA_"]);
}

#[test]
fn an_unknown_image_leaves_a_warning() {
    let warnings = |image: &str| {
        let compose = kafka(&format!("image: {image}\n    environment: {{ KAFKA_NUM_PARTITIONS: 7 }}"));
        let files = [("compose.yaml", &compose[..]), LISTENER, CLIENT];
        assert_has(&outline(&files[..1], &[]), &["!start script", "!reads KAFKA_"]);
        let scenario = Scenario::from_toml("", &import(&files, &ImportOptions::default())).unwrap();
        format!("{:?}", scenario.reservations())
    };
    assert_has(&warnings("own/kafka:1"), &["own/kafka:1", "assumed that the image turns KAFKA_ variables"]);
    assert_has(&warnings("apache/kafka"), &["!KAFKA_ variables"]);
}

const PROFILES: (&str, &str) = (
    BOOT,
    "spring.profiles.active: local
---
spring: { profiles: local, kafka.producer.acks: 0 }
---
spring: { profiles: docker, kafka.producer.acks: 1 }",
);

/// Returns the line of `application.yml` at which `acks` is to be changed.
fn line_of_acks(files: &[(&str, &str)]) -> String {
    let advice = changes(&[&[PROFILES], files].concat(), &[("acks", "all")]);
    advice.split(':').nth(1).unwrap_or_default().to_owned()
}

#[test]
fn a_service_chooses_the_profile_of_the_module_that_it_runs() {
    let variable = "environment: { SPRING_PROFILES_ACTIVE: docker }";
    for fields in [
        &format!("build: {{ context: ., dockerfile: shop/Dockerfile }}, {variable}")[..],
        &format!("image: 'org/shop:1', {variable}"),
        &format!("build: {{ context: ., args: [MODULE=shop] }}, {variable}"),
        "build: shop, environment: ['SPRING_PROFILES_ACTIVE=${SPRING_PROFILES_ACTIVE:-docker}']",
        "build: shop, environment: { JAVA_OPTS: '-Xmx1g -Dspring.profiles.active=docker' }",
        "build: shop, command: [java, -jar, a.jar, --spring.profiles.active=docker]",
        "build: shop, command: 'sh -c \"java -Dspring.profiles.active=$$P\"', environment: [P=docker]",
        "build: shop, env_file: app.env",
        "build: shop, extends: base",
    ] {
        let compose = format!("services:\n  app: {{ {fields} }}\n  base: {{ image: b, {variable} }}");
        let files = [("compose.yaml", &compose[..]), ("app.env", "SPRING_PROFILES_ACTIVE=docker")];
        assert_eq!(line_of_acks(&files), "5", "{fields}");
    }
}

#[test]
fn a_dockerfile_chooses_it_unless_the_service_does() {
    for (dockerfile, fields, line) in [
        ("ENV A=1 \\\n  SPRING_PROFILES_ACTIVE=docker", "", "5"),
        ("ENV SPRING_PROFILES_ACTIVE docker\nFROM other", "", "3"),
        ("ENV SPRING_PROFILES_ACTIVE docker", "environment: [SPRING_PROFILES_ACTIVE=local]", "3"),
        ("ARG P=docker\nENV SPRING_PROFILES_ACTIVE=$P", "", "5"),
        (
            "ENTRYPOINT [\"java\",\"-Dspring.profiles.active=docker\"]",
            "environment: [SPRING_PROFILES_ACTIVE=local]",
            "5",
        ),
        ("CMD java -jar a.jar --spring.profiles.active=docker", "command: java -jar a.jar", "3"),
    ] {
        let compose = format!("services:\n  app: {{ build: shop, {fields} }}");
        assert_eq!(
            line_of_acks(&[("compose.yaml", &compose), ("shop/Dockerfile", dockerfile)]),
            line,
            "{dockerfile}"
        );
    }
}

#[test]
fn the_profile_comes_from_the_project_that_is_taken() {
    let service = |name: &str, profile: &str| {
        format!("services:\n  {name}: {{ image: a, environment: [SPRING_PROFILES_ACTIVE={profile}] }}")
    };
    let (local, docker) = (&service("shop", "local")[..], &service("shop", "docker")[..]);
    assert_eq!(line_of_acks(&[("a/compose.yaml", local), ("compose.yaml", docker)]), "5");
    assert_eq!(line_of_acks(&[("compose.yaml", local), ("compose.override.yaml", docker)]), "5");

    let files = [PROFILES, ("compose.yaml", local), ("b/compose.yaml", docker)];
    let named = import_named(&files, &["", "b/compose.yaml"], &ImportOptions::default());
    assert_has(&named, &["took the profile docker from ./b/compose.yaml, and not local"]);

    let stray = plain(&[PROFILES, ("compose.yaml", &service("other", "docker"))]);
    assert_has(&stray, &["acks = 0", "starts other with the profile docker"]);
}

#[test]
fn quarkus_takes_its_profile_from_its_container_too() {
    let settings = "mp.messaging.outgoing.t.connector=smallrye-kafka\n%eu.mp.messaging.outgoing.t.acks=0";
    let compose =
        "services:\n  app:\n    build: { context: ., dockerfile: shop/src/main/docker/Dockerfile.jvm }";
    let dockerfile =
        ("shop/src/main/docker/Dockerfile.jvm", "ENV JAVA_OPTS_APPEND=\"-Da=b -Dquarkus.profile=eu\"");
    assert_has(&plain(&[(PROPERTIES, settings), ("compose.yaml", compose), dockerfile]), &["acks = 0"]);
}
