//! A fault on the host of a service acts, or is marked as having no effect.

use trial_faults::FaultKind;
use trial_node::{Span, Time};
use trial_reports::RunRecord;
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;
use trial_world::Engine;

const CLUSTER: &str = r#"nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0, "remote.log.manager.task.interval.ms" = 200 }"#;
const LOAD: &str = r#"
duration = "10s"
settle = "1s"
machine.fsync = "1ms"
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
records = { format = "json", fields = [{ name = "n", range = [1, 3] }] }
[[topic]]
name = "orders"
partitions = 1
replication_factor = 1
"#;
const DATABASE: &str = r#"
[[table]]
name = "orders"
key = "id"
inserts = "5/s"
[connect]
workers = 1
config = { "offset.storage.partitions" = 1, "status.storage.partitions" = 1 }
[[connector]]
name = "source"
[connector.config]
"connector.class" = "io.confluent.connect.jdbc.JdbcSourceConnector"
"connection.url" = "jdbc:postgresql://database/shop"
"mode" = "incrementing"
"incrementing.column.name" = "id"
"poll.interval.ms" = 300
"topic.prefix" = "db-"
"#;
const QUERY: &str = r#"
[[query]]
name = "count"
instances = 1
sql = """CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
CREATE TABLE t AS SELECT n, COUNT(*) AS c FROM s GROUP BY n;"""
"#;
const MIRROR: &str = r#"
[[mirror]]
from = "A"
to = "B"
config = { topics = "orders", "replication.factor" = 1, "offset.storage.partitions" = 1, "status.storage.partitions" = 1 }
"#;

fn file(rest: &str) -> String {
    format!("cluster = {{ {CLUSTER} }}{LOAD}{rest}")
}

fn with_fault(file: &str, fault: &str) -> Result<Scenario, String> {
    trial_parts::install();
    Scenario::from_toml("s.toml", &format!("{file}\n[[fault]]\nat = '7s'\n{fault}"))
        .map_err(|error| error.to_string())
}

fn is_marked(record: &RunRecord) -> bool {
    record.timeline.faults[0].had_no_effect
}

/// Lists the inputs and effects of all nodes while the fault lasts. Unlike the trace hash, this leaves out the fault.
fn steps(run: &mut Run) -> Vec<(Time, String)> {
    run.world.record_events(0, u64::MAX);
    run.run_until(Time::ZERO + Span::from_secs(9)).unwrap();
    let of_hosts = run
        .world
        .recorded()
        .iter()
        .filter(|event| !event.host.is_empty() && !event.what.starts_with("Signal"));
    let steps = of_hosts.map(|event| (event.at, event.what.clone())).collect();
    run.world.record_events(0, 0);
    steps
}

/// Holds the mark of each kind of fault against a run without it, and names the disk faults that have acted.
fn try_all_faults(file: &str, host: &str) -> String {
    let scenario = with_fault(file, &format!("kill = '{host}'")).unwrap();
    let warm = || {
        let mut run = Run::new(scenario.clone(), RunOptions::default()).unwrap();
        run.moments.clear();
        run.run_until(Time::ZERO + Span::from_millis(6_999)).unwrap();
        run
    };
    let undisturbed = steps(&mut warm());

    let mut of_disk = Vec::new();
    // Faults of addresses need a new or an idle connection, and have tests of their own.
    let kinds = FaultKind::ALL.into_iter().filter(|kind| !kind.is_of_addresses());
    for kind in kinds.filter(|kind| !kind.needs_trigger() && *kind != FaultKind::Exec) {
        let value = match kind {
            FaultKind::TransferLeadership => "{ quorum = T }".to_owned(),
            FaultKind::BitRot | FaultKind::FileLost | FaultKind::MisdirectedWrite => {
                kind.example().to_owned()
            }
            FaultKind::DiskFull => "{ on = T }\nfor = '1500ms'".to_owned(),
            _ => format!("{}\nfor = '1500ms'", kind.example()),
        };
        let fault = format!("{} = {}", kind.name(), value.replace('T', &format!("'{host}'")));
        let needs_disk = kind.harms_disks() || matches!(kind, FaultKind::SlowDisk | FaultKind::FsyncStall);
        let plan = match with_fault(file, &fault) {
            Err(error) if needs_disk && error.contains("have disks") => continue,
            scenario => scenario.unwrap().plan(),
        };

        let mut run = warm();
        run.moments = plan.schedule().into();
        run.plan = plan;
        let has_acted = steps(&mut run) != undisturbed;
        let is_marked = is_marked(&run.finish(&mut |_| ()).unwrap().record);

        match kind {
            // A process can have a wrong clock without showing it.
            FaultKind::ClockSkew if !has_acted => assert_eq!(is_marked, host == "object-store", "{fault}"),
            _ => assert_ne!(has_acted, is_marked, "{fault}"),
        }
        let must_act = !needs_disk && !matches!(kind, FaultKind::ClockSkew | FaultKind::TransferLeadership);
        assert!(has_acted || !must_act, "{fault}");
        of_disk.extend((has_acted && needs_disk).then_some(kind.name()));
    }
    of_disk.join(" ")
}

#[test]
fn a_database_feels_the_faults_of_its_disk_on_any_machine() {
    for machine in [r#"fsync = "1ms""#, r#"type = "m6i.2xlarge""#] {
        let file = file(DATABASE).replace(r#"fsync = "1ms""#, machine);
        assert_eq!(try_all_faults(&file, "database"), "slow_disk fsync_stall disk_error disk_full");
    }
}

#[test]
fn every_fault_on_another_host_acts_or_is_marked() {
    let proxy = "[rest]\nclients = 1\ntopic = 'orders'";
    let mirrored =
        format!("cluster = [{{ name = 'A', {CLUSTER} }}, {{ name = 'B', {CLUSTER} }}]{LOAD}{MIRROR}");
    for (host, file) in [
        ("produce-0", file("")),
        ("consume-0", file("[[workload]]\nkind = 'consume'\ntopic = 'orders'")),
        ("object-store", file("config = { 'remote.storage.enable' = true, 'segment.ms' = 300 }")),
        ("connect-0", file(DATABASE)),
        ("registry-0", file("[registry]")),
        ("rest-0", file(proxy)),
        ("rest-client-0", file(proxy)),
        ("ksql-0", file("[ksql]")),
        ("count-0", file(QUERY)),
        ("b-mirror-a-0", mirrored),
    ] {
        assert_eq!(try_all_faults(&file, host), "", "{host}");
    }
}

#[test]
fn a_slow_disk_delays_the_checkpoints_of_a_query() {
    let faults = "slow_disk = { on = 'count-0', factor = 10 }\n[[fault]]\nat = '9s'\nrestart = 'count-0'";
    let run = Run::new(with_fault(&file(QUERY), faults).unwrap(), RunOptions::default()).unwrap();
    assert!(!is_marked(&run.finish(&mut |_| ()).unwrap().record));
}
