//! A result that has not shown what was asked is inconclusive, unless the user allows that.

use std::fs;

use trial_reports::{RunRecord, Verdict};
use trial_runner::ReadScenario;
use trial_scenarios::{Scenario, catalog, plan};
use trial_sorted::SortedMap;

use crate::harness::{Cluster, folder, text, trial_in};

const PLAIN: &str = r#"
warmup = "3s"
duration = "4s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "20/s" }]
"#;

#[test]
fn a_fault_that_never_struck_is_in_every_output() {
    let folder = folder("reservations-missed");
    let fault = "fault = [{ when = { before = 'EndTxn' }, kill = 'broker-1', for = '1s' }]";
    fs::write(folder.join("plain.toml"), PLAIN).unwrap();
    fs::write(folder.join("s.toml"), format!("{PLAIN}{fault}")).unwrap();
    let read = |file: &str| fs::read_to_string(folder.join(file)).unwrap();
    let trial = |line: &str, code| {
        let output = trial_in(&folder).args(line.split(' ')).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {}", text(&output.stderr));
        text(&output.stdout)
    };

    let summary = trial("run s.toml --junit j.xml --report r", 2);
    assert!(summary.starts_with("s: INCONCLUSIVE (seed 1)\n"), "{summary}");
    assert!(summary.contains("NOT TESTED") && summary.contains("--allow fault-missed"), "{summary}");
    assert_eq!(read("j.xml").matches(r#"type="inconclusive""#).count(), 1);
    let record: RunRecord = serde_json::from_str(&read("r/record.json")).unwrap();
    assert_eq!(record.verdict, Verdict::Inconclusive);
    assert!(read("r/report.html").contains("? inconclusive") && read("r/report.html").contains("NOT TESTED"));
    assert!(trial("why s.toml", 0).starts_with("Warning: "));

    assert_eq!(trial("run s.toml --junit j.xml --seeds 1-2", 2).matches("INCONCLUSIVE").count(), 2);
    assert_eq!(read("j.xml").matches("<error").count(), 2);

    for allowed in
        ["--allow fault-missed", "--allow Fault_Missed --strict", "--set expect.allow=fault-missed"]
    {
        let summary = trial(&format!("run s.toml --junit j.xml {allowed}"), 0);
        assert!(summary.starts_with("s: pass (seed 1), with warnings: fault-missed\n"), "{summary}");
        assert!(read("j.xml").contains("warning: ") && !read("j.xml").contains("<error"));
    }
    trial("run s.toml --allow not-judged,all", 2);
    assert!(trial("upgrade s.toml --from 4.0 --to 4.1 --seeds 1", 2).contains("NOT TESTED"));
    trial("run plain.toml --strict", 0);
    trial("run s.toml --no-reruns --set expect.acked_min=1000", 1);
}

#[test]
fn a_connector_that_an_import_left_out_makes_a_campaign_inconclusive() {
    let folder = folder("reservations-import");
    let connector = r#"{"name": "lake", "config": {"connector.class": "FileStreamSink", "topics": "t"}}"#;
    fs::write(folder.join("c.json"), connector).unwrap();
    fs::write(folder.join("b.properties"), "process.roles=broker,controller").unwrap();
    let trial = |line: &str| trial_in(&folder).args(line.split(' ')).output().unwrap();

    assert_eq!(trial("import c.json").status.code(), Some(2));
    let imported = text(&trial("import b.properties c.json").stdout);
    let left_out = imported.lines().find(|line| line.starts_with("unsupported")).unwrap();
    let nemesis = "nemesis = { kinds = ['clock_skew'], vary = [] }";
    fs::write(folder.join("s.toml"), format!("{}{left_out}\n{nemesis}", PLAIN.replace("4s", "20s"))).unwrap();

    let output = trial("campaign s.toml --seeds 1 --junit j.xml");
    assert!(text(&output.stdout).starts_with("s: INCONCLUSIVE (1 run, 0 failed)\n"), "{output:?}");
    assert!(output.status.code() == Some(2) && text(&output.stdout).contains("connector lake"));
    assert!(fs::read_to_string(folder.join("j.xml")).unwrap().contains("<error"));
}

#[test]
fn a_real_cluster_that_skips_a_fault_gives_no_plain_pass() {
    let folder = folder("reservations-skipped");
    let cluster = Cluster::serve(&folder, &[]);
    let fault = "fault = [{ at = '3500ms', power_off = 'broker-1', for = '100ms' }]";
    fs::write(folder.join("s.toml"), format!("{PLAIN}{fault}")).unwrap();

    let output =
        trial_in(&folder).args(["run", "s.toml", "--bootstrap", &cluster.bootstrap]).output().unwrap();
    let summary = text(&output.stdout);
    assert!(
        summary.starts_with("s: INCONCLUSIVE (seed 1)\n") && summary.contains("--allow fault-skipped"),
        "{summary}"
    );
    assert_eq!(output.status.code(), Some(2));
}

/// Groups the hosts that do work by their service, or as consumers.
fn working_hosts(scenario: &Scenario) -> SortedMap<&'static str, Vec<String>> {
    let mut kinds = SortedMap::<_, Vec<_>>::new();
    for cluster in scenario.each_cluster() {
        for service in &cluster.services {
            let hosts = service.inventory.hosts.iter().filter(|host| !host.name.contains("client"));
            kinds.entry(service.manifest.table).or_default().extend(hosts.map(|host| host.name.clone()));
        }

        let mut hosts = plan::workload_host_names(cluster).into_iter();
        for workload in cluster.workloads.iter().map(|it| it.get_ref()) {
            let own = Vec::from_iter(hosts.by_ref().take(workload.clients() as usize));
            if workload.is_enabled() && (workload.consumer().is_some() || workload.worker().is_some()) {
                kinds.entry("consumer").or_default().extend(own);
            }
        }
    }
    kinds.retain(|_, hosts| !hosts.is_empty());
    kinds
}

/// Shortens a load that has no schedule of its own.
fn load_end_ms(scenario: &Scenario) -> u64 {
    let is_even = scenario.workloads.iter().map(|it| it.get_ref()).all(|workload| {
        let lifetime = workload.lifetime();
        lifetime.start.is_none()
            && lifetime.stop.is_none()
            && workload.rate_changes().is_empty()
            && workload.processing_time().changes.is_empty()
    });
    match is_even && scenario.admin.is_empty() && scenario.services.is_empty() {
        true => scenario.warmup.as_millis() + 6_000,
        false => scenario.duration.as_millis(),
    }
}

#[test]
fn no_kind_of_host_can_be_missing_from_a_plain_pass() {
    power_off_each_kind_of_host(1);
}

#[test]
#[ignore = "slow; scripts/soak runs it"]
fn no_scenario_of_the_catalog_passes_plainly_without_one_kind_of_its_hosts() {
    power_off_each_kind_of_host(usize::MAX);
}

fn power_off_each_kind_of_host(scenarios_per_kind: usize) {
    trial_parts::install();
    let folder = folder(&format!("reservations-catalog-{scenarios_per_kind}"));
    let mut tried = Vec::new();
    let mut plain = Vec::new();

    for (name, file) in catalog::FILES {
        let scenario = Scenario::from_catalog(name).unwrap().unwrap();
        for (kind, hosts) in working_hosts(&scenario) {
            if tried.iter().filter(|it| **it == kind).count() == scenarios_per_kind {
                continue;
            }

            // Without the scenario's own faults and expectations, only this fault can spoil the pass.
            let mut table: toml::Table = file.parse().unwrap();
            table.retain(|key, _| !["expect", "nemesis"].contains(&key));
            let end = load_end_ms(&scenario);
            let at = (scenario.warmup.as_millis() + end) / 2;
            let changes = format!(
                "duration = '{end}ms'\nsettle = '2s'\nfault = [{{ at = '{at}ms', power_off = {hosts:?} }}]"
            );
            table.extend(changes.parse::<toml::Table>().unwrap());
            fs::write(folder.join("s.toml"), table.to_string()).unwrap();

            let output = trial_in(&folder).args(["run", "s.toml", "--json", "--no-reruns"]).output().unwrap();
            let record: RunRecord = serde_json::from_slice(&output.stdout)
                .unwrap_or_else(|_| panic!("{name} without {kind}: {}", text(&output.stderr)));

            // The short `settle` alone could make a run red, so the verdict has to name a host.
            let is_named =
                record.reservations.iter().any(|it| hosts.iter().any(|host| it.what.contains(host)));
            let must_fail = ["query", "rest", "connect"].contains(&kind);
            if !is_named || (must_fail && record.verdict == Verdict::Pass) {
                plain.push(format!("{name} without {kind}: {:?}", record.verdict));
            }
            tried.push(kind);
        }
    }

    assert_eq!(plain, [""; 0]);
    for kind in ["connect", "mirror", "registry", "rest", "query", "consumer", "object_store", "table"] {
        assert!(tried.contains(&kind), "the catalog has no {kind}");
    }
}
