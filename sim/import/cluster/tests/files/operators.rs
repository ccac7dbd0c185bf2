//! Resources for Strimzi and for Confluent for Kubernetes.

use expect_test::expect;

use crate::{assert_has, outline};

#[test]
fn strimzi_gives_what_its_operator_would() {
    let resources = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: { name: shop }
spec:
  kafka:
    rack: { topologyKey: site }
    config: { controller.quorum.append.linger.ms: 500, broker.session.timeout.ms: 12000, log.dirs: '/a,/b' }
    template: { pod: { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: site, operator: In, values: [north, south] }] }] } } } } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: { name: all }
spec: { replicas: 5, roles: [controller, broker] }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: { name: all }
spec: { replicas: 3, roles: [controller, broker], storage: { type: jbod, volumes: [{ type: ephemeral }] } }
";
    expect![[r#"
        # left out (earlier definitions of resources that are given twice): KafkaNodePool all
        # left out (Strimzi ignores them in spec.kafka.config): controller.quorum.append.linger.ms, log.dirs
        # KafkaNodePool all: the storage is ephemeral, so a pod that is replaced loses its data, but the scenario's disks survive and your cluster may fare worse; to lose one, add the fault file_lost with file = *
        [cluster] nodes = 3 racks = [north, south, north] supervisor = { restart_after = 10s, restart_after_max = 300s }
        [cluster.config] broker.session.timeout.ms = 12000
    "#]].assert_eq(&outline(&[("a.yaml", resources)], &[]));

    let own_pods = format!("{resources}\n")
        .replace("replicas: 3,", "replicas: 3, template: { pod: { priorityClassName: high } },");
    assert_has(&outline(&[("a.yaml", &own_pods)], &[]), &["!north", "zone-3"]);
}

#[test]
fn confluents_cluster_has_its_controllers_and_topics() {
    let resources = "
apiVersion: platform.confluent.io/v1beta1
kind: Kafka
metadata: { name: kafka }
spec:
  replicas: 4
  image: { application: 'confluentinc/cp-server:7.9.1' }
  rackAssignment: { availabilityZoneCount: 2 }
  configOverrides: { server: [num.partitions=2, num.partitions=6, ssl.key.password=hunter2] }
  dependencies: { kRaftController: { clusterRef: { name: quorum } } }
---
apiVersion: platform.confluent.io/v1beta1
kind: KRaftController
metadata: { name: other }
spec: { replicas: 1 }
---
apiVersion: platform.confluent.io/v1beta1
kind: KRaftController
metadata: { name: quorum }
spec: { replicas: 5, configOverrides: { server: [broker.session.timeout.ms=12000] } }
---
apiVersion: platform.confluent.io/v1beta1
kind: KafkaTopic
metadata: { name: carts }
spec: { name: Carts, replicas: 3, partitionCount: 4, configs: { cleanup.policy: compact } }
";
    expect![[r#"
        # left out (labelled for another cluster): KRaftController other
        # assumed Kafka's defaults beyond configOverrides.server; Confluent's operator adds settings of its own that may differ, such as min.insync.replicas, and `trial import --bootstrap` shows them
        # assumed an even spread over 2 zones (--zones) for 5 nodes of unknown rack
        # left out (security settings and secrets are never copied): ssl.key.password
        [cluster] kafka = 3.9 nodes = 4 controllers = 5 racks = [0, 1, 0, 1] controller_racks = [0, 1, 0, 1, 0] supervisor = { restart_after = 10s, restart_after_max = 300s }
        [cluster.config] broker.session.timeout.ms = 12000 num.partitions = 6
        [[topic]] name = Carts partitions = 4 replication_factor = 3 config = { cleanup.policy = compact }
    "#]].assert_eq(&outline(&[("a.yaml", resources)], &[]));

    let small = "apiVersion: platform.confluent.io/v1beta1\nkind: Kafka\nspec: { replicas: 2, dependencies: { zookeeper: {} } }";
    assert_has(
        &outline(&[("a.yaml", small)], &[]),
        &["offsets.topic.replication.factor = 1", "assumed a Zookeeper of 3"],
    );
}
