//! Random faults stay within what a design must survive, and use that room.

use trial_sorted::SortedSet;

use crate::small::run_file;

const DESIGN: &str = r#"
promise = "at-least-once"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "2/s" }]
nemesis = { kinds = ["pause"], every = "2s", lasts_max = "1s" }
"#;

/// Lists the hosts that random faults paused.
fn paused(rest: &str) -> SortedSet<String> {
    let faults = run_file(&format!("{DESIGN}{rest}")).timeline.faults;
    faults.into_iter().filter(|it| it.what.starts_with("pause")).flat_map(|it| it.hosts).collect()
}

#[test]
fn random_faults_spare_the_servers_of_a_cluster_that_is_rolled() {
    assert_eq!(
        paused("duration = '15s'\nadmin = [{ at = '6s', roll = {} }]"),
        ["produce-0".to_owned()].into()
    );
}

#[test]
fn a_written_fault_at_the_end_does_not_protect_the_other_brokers_until_then() {
    let hosts = paused("duration = '24s'\nfault = [{ at = '23900ms', kill = 'broker-1', for = '1s' }]");
    assert!(hosts.contains("broker-2") || hosts.contains("broker-3"), "{hosts:?}");
}
