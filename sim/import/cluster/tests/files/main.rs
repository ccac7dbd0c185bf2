//! Imports of files, one module for each format.

mod client_settings;
mod clients;
mod compose;
mod connect;
mod containers;
mod evidence;
mod frameworks;
mod helm;
mod log_forms;
mod mirror_readers;
mod mirrors;
mod observed;
mod operators;
mod served;
mod settings;
mod symptoms;
mod terraform;
mod unknown;

use expect_test::{expect, expect_file};
use trial_import::{FailingPart, ImportOptions, from_files};
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

/// Imports a folder with these files. Returns the scenario or the error, without the folder's path.
fn import(files: &[(&str, impl AsRef<[u8]>)], options: &ImportOptions) -> String {
    import_named(files, &[], options)
}

/// The same, but names some of the files in place of the folder.
fn import_named(files: &[(&str, impl AsRef<[u8]>)], named: &[&str], options: &ImportOptions) -> String {
    trial_parts::install();
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    for (name, contents) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.with_file_name("")).expect("the folder is writable");
        std::fs::write(path, contents).expect("the folder is writable");
    }

    let mut paths: Vec<_> = named.iter().map(|name| folder.path().join(name)).collect();
    paths.extend(named.is_empty().then(|| folder.path().to_owned()));
    let text = from_files(&paths, options).map_or_else(|error| error.to_string(), |imported| imported.toml);
    assert!(!text.contains("hunter2"), "a secret was copied:\n{text}");
    text.replace(&folder.path().display().to_string(), ".")
}

/// The notes, the cluster and the topics of an import without a load, with a line for each table.
fn outline(files: &[(&str, &str)], named: &[&str]) -> String {
    let text = import_named(files, named, &ImportOptions { no_load: true, ..ImportOptions::default() });
    let is_head = |line: &&str| {
        ["name = \"imported\"", "about", "duration", "topic = []"].iter().any(|key| line.starts_with(key))
    };
    let lines = text.lines().filter(|line| !line.is_empty() && !is_head(line));
    let lines =
        lines.map(|line| format!("{}{}", if line.starts_with(['#', '[']) { "\n" } else { " " }, line.trim()));
    lines.collect::<String>().trim().replace('"', "") + "\n"
}

/// Checks that `text` has all of `wanted`, except those that start with `!`.
#[track_caller]
fn assert_has(text: &str, wanted: &[&str]) {
    for part in wanted {
        let fits = part.strip_prefix('!').map_or(text.contains(part), |absent| !text.contains(absent));
        assert!(fits, "expected {part:?} in:\n{text}");
    }
}

const NO_MARK: &str = "has UTF-16 without a byte order mark; save it as UTF-8";

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn zone_failure() -> ImportOptions {
    ImportOptions { failure: Some(FailingPart::Zone(None)), ..ImportOptions::default() }
}

fn broker(id: u32, more: &str) -> String {
    format!(
        "process.roles=broker\nnode.id={id}\ncontroller.quorum.voters=7@a:1,8@b:1,9@c:1\nlisteners=SSL://:1\n\
         log.dirs=/mnt/one/kafka, D:\\\\two\nmin.insync.replicas : 2 \nlog.flush.interval.ms=5\n\
         log.retention.ms=${{env:KEEP}}\nssl.key.password=hunter2\nplugin.token=hunter2\nhunter2+AAA==\n{more}"
    )
}

#[test]
fn properties_give_one_node_each() {
    let files = [
        ("a.properties", broker(10, "broker.rack=east\nnum.partitions=9")),
        ("b.properties", broker(11, "broker.rack=we\"st\nnum.partitions=4")),
        ("c.properties", broker(12, "broker.rack=we\"st\nnum.partitions=4")),
        ("client.properties", "bootstrap.servers=a:1\ncompression.type=lz4".to_owned()),
    ];
    expect_file!["../golden/properties.toml"].assert_eq(&import(&files, &zone_failure()));
}

const STRIMZI: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: { name: shop }
spec:
  kafka:
    version: 4.0.0
    rack: { topologyKey: site }
    listeners: [{ authentication: { secret: hunter2 } }]
    config: { default.replication.factor: 2, auto.create.topics.enable: 'false' }
---
---
kind: List
items:
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaNodePool
  spec:
    replicas: 2
    roles: [broker]
    template: { pod: { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: site, operator: In, values: [north] }] }] } } } } }
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaNodePool
  spec: { replicas: 3, roles: [controller, broker], storage: { volumes: [{ id: 0 }, { id: 1 }] } }
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata: { name: carts }
  spec: { topicName: Carts_v2, partitions: 4, config: { retention.ms: 6.048e+08, cleanup.policy: [compact, delete] } }
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata: { name: theirs, labels: { strimzi.io/cluster: other } }
";

#[test]
fn strimzi_pools_and_topics_belong_to_their_cluster() {
    let imported = import(&[("all.yaml", STRIMZI)], &ImportOptions::default());
    expect_file!["../golden/strimzi.toml"].assert_eq(&imported);
    let windows = format!("\u{feff}{}", STRIMZI.replace('\n', "\r\n"));
    let wide = utf16(&windows);
    assert_eq!(import(&[("all.yaml", wide)], &ImportOptions::default()), imported);
}

const COMPOSE: &str = "
x-common: &common
  KAFKA_BROKER_ID: 9
  KAFKA_ZOOKEEPER_CONNECT: zk:2181
  KAFKA_MIN_INSYNC_REPLICAS: ${ISR:-1}
  KAFKA_NUM_PARTITIONS: ${PARTITIONS:-5}
  KAFKA_SSL_KEY_PASSWORD: $SECRET
services:
  zk: { image: zookeeper }
  one:
    image: confluentinc/cp-kafka:7.4.0
    environment: { KAFKA_BROKER_ID: 1, <<: *common }
    env_file: more.env
  two:
    extends: one
    environment: [KAFKA_BROKER_ID=2, 'KAFKA_CREATE_TOPICS=a:2:2:compact,b:1:3']
  setup:
    image: confluentinc/cp-kafka:7.4.0
    command: sh -c 'kafka-topics --list && kafka-topics --create --topic=c --config retention.ms=9000000'
  mirror:
    image: bitnami/kafka:3.3
    deploy: { replicas: 4 }
    environment: [KAFKA_CFG_ZOOKEEPER_CONNECT=other:2181]
";

#[test]
fn compose_services_are_assembled_as_by_docker() {
    let files = [
        ("compose.yaml", COMPOSE),
        (".env", "ISR=2\nSECRET=hunter2"),
        ("more.env", "KAFKA_LOG_ROLL_HOURS=3"),
    ];
    expect_file!["../golden/compose.toml"].assert_eq(&import(&files, &ImportOptions::default()));
    let mirror =
        import(&files, &ImportOptions { cluster: Some("mirror".to_owned()), ..ImportOptions::default() });
    assert!(
        mirror.contains("nodes = 4") && mirror.contains("\"offsets.topic.replication.factor\" = 1"),
        "{mirror}"
    );
}

#[test]
fn many_topics_are_cut_but_the_odd_one_gets_a_load() {
    trial_parts::install();
    let topic = |n| {
        let spec =
            format!("{{ topicName: t{n}, partitions: 30, replicas: {} }}", if n == 299 { 1 } else { 3 });
        format!("---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nspec: {spec}\n")
    };
    let files = [("topics.yml", (0..300).map(topic).collect::<String>())];
    let scenario = |options| Scenario::from_toml("", &import(&files, &options)).unwrap();
    let all = scenario(ImportOptions::default());
    assert_eq!((all.topics.len(), all.workloads.len()), (66, 16));
    assert!(all.workloads.iter().any(|workload| workload.get_ref().topics() == ["t299"]));
    let some = scenario(ImportOptions {
        topics: vec!["*2*99".into(), "t7".into()],
        partitions_max: Some(10),
        ..ImportOptions::default()
    });
    assert_eq!(some.topics.iter().map(|topic| topic.get_ref().partitions).collect::<Vec<_>>(), [5, 5]);
}

#[test]
fn unusable_input_gets_one_message() {
    let aliases = (1..200).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1));
    let cases = [
        vec![("a.yml", String::new())],
        vec![("a.yml", "kind: {{ .Values.kind }}".to_owned())],
        vec![("a.yml", format!("a0: &a0 x\n{}", aliases.collect::<String>()))],
        vec![("a.yml", STRIMZI.replace("replicas: 3", "replicas: many"))],
        vec![("a.yml", STRIMZI.replace("KafkaNodePool", "KafkaUser"))],
        vec![("a.yml", STRIMZI.to_owned()), ("b.yml", STRIMZI.to_owned())],
        vec![("a.yml", COMPOSE.replace("extends: one", "extends: two"))],
        vec![("a.yml", COMPOSE.to_owned()), ("b.yml", COMPOSE.to_owned())],
        vec![("a.properties", broker(1, "")), ("b.properties", broker(1, ""))],
        vec![("a.properties", broker(1, "num.partitions=six\ndelete.topic.enable=maybe"))],
        vec![("a.properties", broker(1, "replica.lag.time.max.ms=1"))],
    ];
    expect![[r#"
        .: found no Kafka cluster; expected a broker's server.properties, a docker-compose file with a Kafka service, resources for Strimzi or Confluent for Kubernetes, values for Bitnami's chart, Terraform files for Amazon MSK, an application with Kafka clients, mm2.properties, a connector's config, servers' logs, the metadata log, or the output of kafka-topics or kafka-consumer-groups with --describe
        ./a.yml:1: invalid YAML (field names must be plain text); if this is a template, import the output of `helm template`
        ./a.yml:101: invalid YAML (nested more than 100 levels deep)
        ./a.yml:24: replicas: expected a whole number from 0 to 99
        ./a.yml:2: Kafka shop has no brokers; add the files with its KafkaNodePool resources
        ./b.yml:2: Kafka shop is also defined at ./a.yml:2; import one of them
        ./a.yml:15: `extends` goes in a circle; remove one
        .: holds several compose files; name one of ./a.yml and ./b.yml
        ./b.properties: node id 1 is also that of ./a.properties; import each node of one cluster once
        ./a.properties: config delete.topic.enable: invalid value "maybe": must be true or false; config num.partitions: invalid value "six": must be a 32-bit number of at least 1
        the cluster cannot run as described: cluster.config: config replica.fetch.wait.max.ms: 500 must not exceed replica.lag.time.max.ms (1); change one of them"#]].assert_eq(&cases.map(|files| import(&files, &ImportOptions::default())).join("\n"));
}

#[test]
fn formats_that_are_not_read_are_named() {
    let pods = "spec: { template: { spec: { containers: [{ image: 'apache/kafka:4.1.0' }] } } }";
    for (text, wanted) in [
        ("Resources: { K: { Type: 'AWS::MSK::Cluster', Name: !Ref N } }", "is a CloudFormation template"),
        ("apiVersion: v1\n{{- if .Values.on }}\nkind: Pod\n{{- end }}", "is a Helm template"),
        (&format!("apiVersion: apps/v1\nkind: StatefulSet\n{pods}"), "is a plain StatefulSet"),
        ("cp-kafka: { enabled: true, image: confluentinc/cp-server, brokers: 3 }", "cp-helm-charts"),
        (
            "apiVersion: kafka.banzaicloud.io/v1beta1\nkind: KafkaCluster",
            "KafkaCluster of kafka.banzaicloud.io",
        ),
        ("{ \"resource\": { \"aws_msk_cluster\": {} } }", "Terraform's JSON"),
        ("controller: { replicaCount: 2, ingressClass: nginx }", "found no Kafka cluster"),
    ] {
        assert_has(&outline(&[("a.yaml", text)], &["a.yaml"]), &[wanted]);
    }
}
