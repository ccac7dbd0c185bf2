use trial_sorted::SortedSet;

use super::*;
use crate::prometheus::Metric;

/// Returns the series that an exporter makes of a metric's examples, without moving averages.
fn series(exporter: &Exporter, metric: Metric) -> String {
    let is_chosen = |it: &Attribute| it.metric == metric && !matches!(it.role, Role::Rate { .. });
    let Some(named) = Attribute::examples().filter(is_chosen).find_map(|it| exporter.name(&it)) else {
        return String::new();
    };
    let labels = named.labels.iter().map(|(name, value)| format!(" {name}={value}"));
    named.name.trim_start_matches("kafka_").to_owned() + &labels.collect::<String>()
}

fn of_file(text: &str, options: &str) -> Result<Exporter, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("my,own.yml");
    std::fs::write(&file, text).unwrap();
    let read = format!("{}{options}", file.display()).parse::<Exporter>();
    read.map_err(|error| error.to_string().replace(&file.display().to_string(), "FILE"))
}

/// The names are those of Kafka 4.4.0 under the JMX exporter 0.20.0 and 1.0.1, and Strimzi's reporter 0.4.0.
#[test]
fn presets_give_the_names_of_real_scrapes() {
    use Metric::{Groups, IsrShrinks, Leaders, Purgatory, RaftState, TimedRequests, TotalTime};
    for (exporter, metric, expected) in [
        ("strimzi", TimedRequests, "network_requestmetrics_totaltimems_count_total request=Produce"),
        ("strimzi,0.20", TimedRequests, "network_requestmetrics_totaltimems_count request=Produce"),
        ("strimzi", Groups, ""),
        ("strimzi", RaftState, "server_raftmetrics_current_state current_state=leader"),
        ("kafka-2_0_0.yml", RaftState, ""),
        ("kafka-2_0_0,mixed-case", IsrShrinks, "server_ReplicaManager_IsrShrinks_total"),
        ("kafka-kraft-3_0_0", RaftState, "server_raft_metrics_current_state state=leader"),
        ("kafka-kraft-3_0_0,0.x", RaftState, "server_raft_metrics_current_state_info state=leader"),
        ("Confluent", IsrShrinks, "server_replicamanager_isrshrinkspersec"),
        ("confluent", Purgatory, "server_delayedoperationpurgatory_purgatorysize delayedoperation=Produce"),
        ("no-rules", Leaders, "server_ReplicaManager_Value name=LeaderCount"),
        ("no-rules", TotalTime, "network_RequestMetrics_50thPercentile name=TotalTimeMs request=Produce"),
        ("strimzi-reporter", IsrShrinks, "server_replicamanager_isrshrinkspersec_total"),
        ("strimzi-reporter", TotalTime, "network_requestmetrics_totaltimems request=Produce quantile=0.5"),
    ] {
        assert_eq!(series(&exporter.parse().unwrap(), metric), expected, "{exporter}");
    }
}

#[test]
fn every_metric_of_kafka_has_an_mbean_that_explains_its_name() {
    let none = SortedSet::new();
    let others = ["kafka_broker", "kafka_topic_", "kafka_consumergroup_", "kafka_sharegroup_"];
    for &metric in Metric::ALL.iter().filter(|metric| metric.name().starts_with("kafka_")) {
        assert_eq!(
            is_of_jmx(metric),
            !others.iter().any(|start| metric.name().starts_with(start)),
            "{metric:?}"
        );
        if !Attribute::of(metric, &[]).is_empty() {
            assert!(Naming::metrics_called(metric.name()).contains(&metric), "{metric:?}");
            assert_eq!(Naming::meaning(metric.name(), &none), Some(metric));
        }
    }
}

const CONFIG: &str = r#"
lowercaseOutputLabelNames: true
whitelistObjectNames: ["kafka.serv?r:*", "kafka.network:type=Request*,*"]
excludeObjectNames: ["kafka.server:type=ReplicaManager,name=PartitionCount"]
excludeObjectNameAttributes: { "kafka.server:type=raft-metrics": [current-vote] }
rules:
- { pattern: 'name=(\w+)PerSec\>\<\>Count', name: "my-$10", type: COUNTER }
- { pattern: 'Purgatory.*(delayedOperation)=(?<what>\w+)', name: waits, labels: { $1: "${what}", none: "" } }
- { pattern: 'current-state: (\w+)', name: role, value: 1, labels: { is: $1 } }
- { pattern: 'name=TotalTimeMs.*50th.*: (\d+)', name: median_seconds, value: $1, valueFactor: 0.001 }
- { pattern: ".*", attrNameSnakeCase: true }
"#;

#[test]
fn a_config_is_applied_as_the_jmx_exporter_applies_it() {
    let config_map = format!(
        "kind: ConfigMap\ndata:\n  zookeeper.yml: 'rules: []'\n  k.yml: |{}",
        CONFIG.replace('\n', "\n    ")
    );
    for text in [CONFIG, &config_map] {
        let exporter = of_file(text, "").unwrap();
        for (metric, expected) in [
            (Metric::IsrShrinks, "my_IsrShrinks0_total"),
            (Metric::Purgatory, "waits delayedoperation=Produce"),
            (Metric::RaftState, "role is=leader"),
            (
                Metric::HandlersIdle,
                "server_KafkaRequestHandlerPool_mean_rate name=RequestHandlerAvgIdlePercent",
            ),
            (Metric::Replicas, ""),
            (Metric::RaftVote, ""),
            (Metric::LogSize, ""),
        ] {
            assert_eq!(series(&exporter, metric), expected);
        }
        let median = Attribute::examples().find(|it| it.metric == Metric::TotalTime).unwrap();
        assert_eq!(exporter.name(&median).unwrap().value, Value::Times(0.001));
    }
    assert_eq!(series(&of_file(CONFIG, ",0.17.2").unwrap(), Metric::IsrShrinks), "my_IsrShrinks0");
}

#[test]
fn strimzis_resource_gives_the_reporters_allow_list() {
    let exports = |values: &str| {
        let text =
            format!("spec: {{ kafka: {{ metricsConfig: {{ type: strimziMetricsReporter, {values} }} }} }}");
        let exporter = of_file(&text, "").unwrap();
        [Metric::IsrShrinks, Metric::LogEnd].map(|metric| !series(&exporter, metric).is_empty())
    };
    assert_eq!(exports(""), [true, false]);
    assert_eq!(exports("values: { allowList: [kafka_log.*] }"), [false, true]);
    assert_eq!(exports("values: { allowList: [.*isrshrinkspersec] }"), [true, false]);
}

#[test]
fn a_campaign_without_an_exporter_keeps_its_digest() {
    let text = "Monitoring { interval: None, kubernetes: None, labels: {}, rules: None, export: false }";
    assert_eq!(format!("{:?}", crate::prometheus::Monitoring::default()), text);
}

#[test]
fn mistakes_get_their_cause() {
    for (text, message) in [
        ("strimzy", "did you mean strimzi?"),
        ("jmx", "choose one of strimzi, "),
        ("strimzi,2", "\"2\" does not apply"),
    ] {
        let error = text.parse::<Exporter>().unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    for (text, message) in [
        ("groups: []", "FILE: expected a config of the JMX exporter"),
        ("rules:\n- pattern: a\n- pattern: '(a'", "FILE:3: Trial cannot use this pattern: a `(` has no `)`"),
        ("data:\n  a: |\n    rules:\n    - name: b", "FILE:4: a: a rule with labels needs a name"),
        ("includeObjectNames: [kafka]", "FILE:1: \"kafka\" is not an object name"),
    ] {
        let error = of_file(text, "").unwrap_err();
        assert!(error.starts_with(message), "{error}");
    }
}
