//! Values for Bitnami's chart. The expected results were read from the chart's templates.

use expect_test::expect;

use crate::{assert_has, outline};

#[test]
fn later_values_files_override_earlier_ones() {
    let base = "
controller: { replicaCount: 3, controllerOnly: true, persistence: { enabled: false } }
broker: { replicaCount: 2, overrideConfiguration: { num.partitions: 6 } }
overrideConfiguration: { num.partitions: 2, log.roll.hours: 5, log.retention.hours: 9 }
sasl: { client: { passwords: [hunter2] } }
numPartitions: 8
provisioning:
  enabled: true
  replicationFactor: 3
  topics: [{ name: replaced }]
  postScript: kafka-configs.sh --alter --topic orders --add-config min.insync.replicas=2
";
    let production = "
broker: { replicaCount: 4 }
overrideConfiguration: { log.roll.hours: null, min.insync.replicas: 2 }
provisioning: { topics: [{ name: orders, partitions: 3, config: { retention.ms: 7000000 } }] }
";
    let files = [("values.yaml", base), ("values-kafka.yaml", production)];
    expect![[r#"
        # assumed Bitnami's kafka chart, version 32, and its defaults
        # left out (that version of the chart ignores them): numPartitions
        # controller.persistence.enabled is false: the storage is ephemeral, so a pod that is replaced loses its data, but the scenario's disks survive and your cluster may fare worse; to lose one, add the fault file_lost with file = *
        [cluster] kafka = 4.0 nodes = 4 controllers = 3 supervisor = { restart_after = 10s, restart_after_max = 300s }
        [cluster.config] log.retention.hours = 9 min.insync.replicas = 2 num.partitions = 6
        [[topic]] name = orders partitions = 3 replication_factor = 3 config = { min.insync.replicas = 2, retention.ms = 7000000 }
    "#]].assert_eq(&outline(&files, &["values.yaml", "values-kafka.yaml"]));
    assert_has(&outline(&files, &[]), &["several values files"]);
}

#[test]
fn each_layout_has_its_own_keys_and_defaults() {
    for (values, wanted) in [
        (
            "replicaCount: 3\nzookeeper: { replicaCount: 3 }\nlogRetentionBytes: _5000000\n\
             extraEnvVars: [{ name: KAFKA_CFG_MIN_INSYNC_REPLICAS, value: '2' }]",
            &[
                "nodes = 3 controllers = 3",
                "bytes = 5000000",
                "replicas = 2",
                "offsets.topic.replication.factor = 1",
            ][..],
        ),
        ("replicaCount: 2\nkraft: { enabled: true }", &["nodes = 2 supervisor", "kafka = 3.9", "!ZooKeeper"]),
        (
            "extraConfig: \"num.partitions=2\\nlog.roll.hours=5\"\ncontroller: { extraConfig: num.partitions=6 }\n\
             extraEnvVars: [{ name: KAFKA_CFG_MIN_INSYNC_REPLICAS, value: '2' }]",
            &[
                "nodes = 3",
                "partitions = 6",
                "hours = 5",
                "!replicas = 2",
                "extraEnvVars): min.insync.replicas",
            ],
        ),
        ("replicaCount: 2\nlogRetentionHours: 24\nmetrics: {}\nstray: 1", &["hours = 24", "them): stray"]),
        ("config: num.partitions=2\nextraConfig: num.partitions=6", &["partitions = 2", "replaces them"]),
        (
            "kraft: { enabled: false }\ncontroller: { replicaCount: 0 }\nbroker: { replicaCount: 2 }\nzookeeper: { enabled: true }",
            &["nodes = 2 controllers = 1", "replaced ZooKeeper"],
        ),
        ("web: { port: 80 }\nkafka: { controller: { replicaCount: 1 } }", &["nodes = 1"]),
        ("kafka: { enabled: false, kraft: { enabled: true } }", &["switched off"]),
        ("provisioning: { topics: [{ name: idle }] }", &["![[topic]]", "provisioning.enabled): idle"]),
        ("controller: { replicaCount: three }", &["a.yaml:1: replicaCount: expected a whole number"]),
        (
            "kind: HelmRelease\nspec: { chart: { spec: { chart: kafka, version: 22.1.x, sourceRef: { name: bitnami } } } }",
            &["version 22", "nodes = 1 supervisor", "kafka = 3.9"],
        ),
    ] {
        assert_has(&outline(&[("a.yaml", values)], &["a.yaml"]), wanted);
    }
}
