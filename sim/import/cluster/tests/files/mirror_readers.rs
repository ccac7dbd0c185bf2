//! Each setting reaches the same connectors and clients as in MirrorMaker, whose own classes wrote the cases.

use std::any::Any;

use trial_connect_api::{Cluster, Environment, with_prefix};
use trial_import::ImportOptions;
use trial_mirror_maker::{Flow, MirrorDeployment, Side, client_properties};
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_scenarios::server_properties::Configs;

use super::import;

const CASES: &str = include_str!("../golden/mirror-readers.tsv");

/// A setting with the place where it stands, or with the part that reads it.
struct Entry<'a> {
    owner: &'a str,
    name: &'a str,
    value: &'a str,
}

fn entries(text: &str) -> Vec<Entry<'_>> {
    let parts = text.split_whitespace().map(|entry| Vec::from_iter(entry.splitn(3, [':', '='])));
    parts.map(|parts| Entry { owner: parts[0], name: parts[1], value: parts[2] }).collect()
}

fn files(format: &str, given: &[Entry<'_>]) -> Vec<(&'static str, String)> {
    let at = |place: &'static str| given.iter().filter(move |entry| entry.owner == place);
    let lines = |place, prefix: &str| {
        String::from_iter(at(place).map(|it| format!("{prefix}{}={}\n", it.name, it.value)))
    };
    let config = |place| {
        format!(
            "config: {{ {} }}",
            String::from_iter(at(place).map(|it| format!("{}: '{}', ", it.name, it.value)))
        )
    };
    let connector = |class: &str, place| {
        format!(
            "connector.class=Mirror{class}Connector\nsource.cluster.alias=A\ntarget.cluster.alias=B\n{}",
            lines(place, "")
        )
    };

    match format {
        "properties" => {
            let all = [lines("top", ""), lines("A", "A."), lines("B", "B."), lines("flow", "A->B.")].concat();
            vec![(
                "mm2.properties",
                format!("clusters=A,B\nA.bootstrap.servers=a:1\nA->B.enabled=true\n{all}"),
            )]
        }
        "connect" => vec![
            (
                "worker.properties",
                format!("key.converter=ByteArrayConverter\noffset.storage.topic=o\n{}", lines("worker", "")),
            ),
            ("source.properties", connector("Source", "source")),
            ("checkpoint.properties", connector("Checkpoint", "checkpoint")),
            ("heartbeat.properties", connector("Heartbeat", "heartbeat")),
        ],
        _ => {
            let [a, b, source, checkpoint, heartbeat] =
                ["A", "B", "source", "checkpoint", "heartbeat"].map(config);
            let resource = format!(
                "apiVersion: kafka.strimzi.io/v1\nkind: KafkaMirrorMaker2\nspec: {{ target: {{ alias: B, {b} }}, \
                 mirrors: [{{ source: {{ alias: A, {a} }}, sourceConnector: {{ {source} }}, \
                 checkpointConnector: {{ {checkpoint} }}, heartbeatConnector: {{ {heartbeat} }} }}] }}"
            );
            vec![("mirror.yaml", resource)]
        }
    }
}

/// Returns the value that a part of the mirror gets. A client tells its `request.timeout.ms`.
fn value(flow: &Flow, Entry { owner, name, .. }: &Entry<'_>) -> Option<String> {
    let [source, heartbeat, checkpoint] = flow.connectors().map(|connector| connector.config);
    let (environment, cluster) = (Environment::default(), Cluster::default());
    let producer = |given: Configs| environment.producer_config(&cluster, &given).unwrap().network;
    let other = |side, kind| {
        environment.consumer_config(&cluster, &client_properties(&source, side, kind)).unwrap().network
    };

    let network = match *owner {
        "source" => return source.get(*name).cloned(),
        "heartbeat" => return heartbeat.get(*name).cloned(),
        "checkpoint" => return checkpoint.get(*name).cloned(),
        "worker" => return flow.worker_config.get(*name).cloned(),
        "consumer" => other(Side::Source, "consumer"),
        "source-admin" => other(Side::Source, "admin"),
        "target-admin" => other(Side::Target, "admin"),
        "syncs" => producer(client_properties(&source, flow.settings.offset_syncs_on?, "producer")),
        "copies" => {
            let of_worker = with_prefix(&flow.worker_config, "producer.");
            producer(of_worker.into_iter().chain(with_prefix(&source, "producer.override.")).collect())
        }
        unknown => panic!("there is no reader {unknown}"),
    };
    Some(network.request_timeout.as_millis()).filter(|ms| *ms != 30_000).map(|ms| ms.to_string())
}

#[test]
fn settings_reach_the_same_parts_as_in_mirror_maker() {
    check(|settings| settings > 1);
}

#[test]
#[ignore = "slow; scripts/soak runs it"]
fn each_prefix_alone_reaches_the_same_clients_as_in_mirror_maker() {
    check(|settings| settings == 1);
}

/// Checks the cases that `is_wanted` picks by the number of their settings.
fn check(is_wanted: fn(usize) -> bool) {
    trial_parts::install();
    let mut wrong = Vec::new();
    for (line, case) in (1..).zip(CASES.lines()).filter(|(_, case)| !case.starts_with('#')) {
        let [format, given, expected] = Vec::from_iter(case.split('\t'))[..] else { panic!("{case}") };
        let given = entries(given);
        if !is_wanted(given.len()) {
            continue;
        }

        let imported =
            import(&files(format, &given), &ImportOptions { no_load: true, ..ImportOptions::default() });
        let scenario =
            Scenario::to_serve("", &imported).unwrap_or_else(|_| panic!("line {line}: {imported}"));

        let services = scenario.each_cluster().flat_map(|cluster| &cluster.services);
        let mirrors =
            services.filter_map(|it| (&*it.deployment as &dyn Any).downcast_ref::<MirrorDeployment>());
        let flow = mirrors.flat_map(MirrorDeployment::flows).next().unwrap();
        for entry @ Entry { owner, name, value: theirs } in entries(expected) {
            let ours = value(flow, &entry).unwrap_or_default();
            wrong.extend(
                (ours != theirs).then(|| format!("line {line}: {owner} gets {name}={ours}, not {theirs:?}")),
            );
        }

        let dropped =
            given.iter().filter(|entry| !imported.contains(entry.name.rsplit("producer.").next().unwrap()));
        let is_one_place = given.iter().all(|entry| entry.owner == given[0].owner);
        wrong.extend(
            dropped
                .filter(|_| is_one_place)
                .map(|it| format!("line {line}: {} is dropped in silence", it.name)),
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
