//! Tries every kind of fault on every kind of host. It must be refused, act, or be marked as having had no effect.

use trial_faults::FaultKind;
use trial_node::{Span, Time};
use trial_reports::RunRecord;
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;
use trial_world::Engine;

use crate::small;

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

#[test]
fn a_fault_on_a_broker_is_marked_only_if_it_meets_nothing() {
    let outage = "{ at = '8s', power_off = 'broker-1', for = '2s' }";
    for (fault, is_idle) in [
        ("at = '7s', for = '2s', torn_write.on = 'broker-1'", false),
        ("at = '7s', for = '2s', torn_write.on = 'broker-2'", true),
        ("at = '7s', for = '2s', lost_fsync.on = 'broker-1'", false),
        ("at = '6s', for = '1s', lost_fsync.on = 'broker-1'", true),
        ("at = '7s', misdirected_write.on = 'broker-1'", false),
        ("at = '7s', disk_full = { on = 'broker-2', capacity = '1GB' }", true),
        ("at = '7s', for = '500ms', partition.between = ['produce-0', 'broker-3']", true),
        ("at = '7s', transfer_leadership.partition = 'orders-0'", true),
        ("at = '7s', transfer_leadership.quorum = 'controller'", false),
        ("at = '9s', for = '100ms', pause = 'broker-1'", true),
        ("at = '9s', for = '100ms', pause = 'broker-1', every = '3s', times = 2", false),
    ] {
        let record = small::run(&format!("fault = [{{ {fault} }}, {outage}]"), &[]);
        let faults = &record.timeline.faults;
        assert_eq!(faults.iter().filter(|span| span.had_no_effect).count(), usize::from(is_idle), "{fault}");

        let blamed = Vec::from_iter(record.outages.iter().flat_map(|outage| outage.faults.clone()));
        assert!(!blamed.is_empty() && blamed.iter().all(|index| !faults[*index].had_no_effect), "{fault}");
    }
}

#[test]
fn a_drawn_link_from_a_host_to_itself_says_that_it_has_no_effect() {
    let record = small::run("nemesis = { kinds = ['link_delay'], every = '1s' }", &["duration=120s"]);
    let is_loop =
        |what: &&String| (1..=3).any(|n| what.contains(&format!("between broker-{n} and broker-{n} ")));
    let loops = Vec::from_iter(record.timeline.faults.iter().map(|it| &it.what).filter(is_loop));

    assert!(!loops.is_empty() && loops.iter().all(|what| what.contains("no effect")), "{loops:?}");
}
