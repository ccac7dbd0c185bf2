//! Checks the faults of names and addresses: their harm, their reasons, their causes and their fixes.

use trial_reports::{ReasonKind, RunRecord, Verdict};

use crate::harness::{folder, text, trial_in};

/// Two brokers, and a producer for `t-0`, which broker-1 leads. Each story continues the producer's table.
const CLUSTER: &str = r#"warmup = "3s"
duration = "25s"
settle = "15s"
topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]] }]
[cluster]
nodes = 2
controllers = 1
config = { "min.insync.replicas" = 1, "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 }
[[workload]]
kind = "produce"
topic = "t"
"#;
const DNS: &str = r#"rate = "5/s"
start = "8s"
[[fault]]
at = "6s"
dns_failure = { of = "broker-1", from = "all_clients" }
for = "10s"
"#;
const LISTENER: &str = r#"rate = "5/s"
start = "8s"
[[fault]]
at = "6s"
wrong_listener = { of = "all_brokers", from = "all_clients" }
for = "10s"
"#;
const IDLE: &str = r#"rate = "6/min"
config = { "request.timeout.ms" = 5000 }
[[fault]]
at = "0s"
idle_timeout = { on = { around = "all_clients" }, after = "4s" }
"#;
const BOOTSTRAP: &str = r#"rate = "5/s"
start = "10s"
bootstrap = ["broker-2"]
config = { "max.block.ms" = 5000 }
[[fault]]
at = "5s"
kill = "broker-2"
[expect]
acked_min = 10
"#;
/// The producer starts while broker-2 is away, and so knows only broker-1.
const REPLACED: &str = r#"rate = "5/s"
start = "8s"
config = { "metadata.recovery.strategy" = "none" }
[[fault]]
at = "4s"
kill = "broker-2"
for = "6s"
[[fault]]
at = "16s"
kill = "broker-1"
"#;

struct Story(std::path::PathBuf);

impl Story {
    fn new(name: &str, rest: &str) -> Story {
        let folder = folder(&format!("addresses-{name}"));
        std::fs::write(folder.join("s.toml"), format!("{CLUSTER}{rest}")).unwrap();
        Story(folder)
    }

    fn trial(&self, line: &str) -> std::process::Output {
        trial_in(&self.0).args(line.split_whitespace()).output().unwrap()
    }

    fn run(&self, arguments: &str) -> RunRecord {
        let output = self.trial(&format!("run {arguments} --seed 1 --json --no-reruns"));
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    }

    #[track_caller]
    fn proves(&self, arguments: &str, cause: &str) {
        let output = self.trial(&format!("why {arguments} --seed 1 --report ."));
        let record: RunRecord =
            serde_json::from_slice(&std::fs::read(self.0.join("record.json")).unwrap()).unwrap();
        let proof = record.why.unwrap().chains.remove(0).proof;
        assert!(
            proof.is_some_and(|it| it.causes.iter().any(|it| it.name == cause)),
            "{}",
            text(&output.stdout)
        );
    }
}

fn has_reason(record: &RunRecord, kind: ReasonKind) -> bool {
    record.outages.iter().flat_map(|outage| &outage.reasons).any(|reason| reason.kind == kind)
}

fn had_no_effect(record: &RunRecord) -> bool {
    record.outages.is_empty() && record.timeline.faults[0].what.contains("no effect")
}

#[test]
fn a_dns_failure_spares_open_connections() {
    let story = Story::new("dns", DNS);
    assert!(has_reason(&story.run("s.toml"), ReasonKind::UnresolvedName));
    assert!(had_no_effect(&story.run("s.toml --set workload.1.start=4s")));
}

#[test]
fn a_stale_address_lasts_as_long_as_the_cache() {
    let story = Story::new("stale", "");
    assert!(has_reason(&story.run("stale-address"), ReasonKind::StaleAddress));
    story.proves("stale-address", "dns_ttl=forever");
    assert!(story.run("stale-address --set workload.2.dns_ttl=30s").violations.is_empty());
}

#[test]
fn a_wrong_listener_misleads_only_after_the_bootstrap() {
    let story = Story::new("listener", LISTENER);
    let with = |key: &str| story.run(&format!("s.toml --set fault.1.wrong_listener.{key}"));
    for key in ["silent=false", "silent=true", "leads_to=broker-2", "from=broker-2"] {
        let record = with(key);
        assert!(has_reason(&record, ReasonKind::WrongListener), "{key}");
        assert_eq!(record.verdict, Verdict::Pass, "{key}");
    }
    assert!(with("leads_to=broker-1").outages.is_empty());

    for host in ["produce-0", "controller-1", "all_clients"] {
        let output = story.trial(&format!("run s.toml --set fault.1.wrong_listener.leads_to={host}"));
        assert!(text(&output.stderr).contains("leads_to takes only brokers"), "{output:?}");
    }
}

#[test]
fn an_idle_connection_is_lost_unless_the_client_closes_it_first() {
    let story = Story::new("idle", IDLE);
    assert!(has_reason(&story.run("s.toml"), ReasonKind::IdleTimeout));
    story.proves("s.toml", "connections.max.idle.ms=540000");
    assert!(had_no_effect(&story.run("s.toml --set connections.max.idle.ms=3000")));

    let reset = story.run("s.toml --set fault.1.idle_timeout.reset=true");
    assert!(!had_no_effect(&reset) && reset.latency_ns.produce.p99 < 1_000_000_000);
}

#[test]
fn a_client_needs_one_broker_of_its_bootstrap_list() {
    let story = Story::new("bootstrap", BOOTSTRAP);
    assert!(story.run("s.toml").remarks.iter().any(|it| it.ends_with("which had only broker-2")));
    story.proves("s.toml", "bootstrap=broker-2");
    assert_eq!(story.run("s.toml --set workload.1.bootstrap=broker-1").verdict, Verdict::Pass);
}

#[test]
fn a_bootstrap_list_is_not_blamed_while_no_other_broker_serves() {
    let story = Story::new("no-other", BOOTSTRAP);
    assert!(!story.run("s.toml").address_problems.is_empty());
    for list in ["broker-2", "['broker-1','broker-2']"] {
        let record =
            story.run(&format!("s.toml --set fault.1.kill=all_brokers --set workload.1.bootstrap={list}"));
        assert!(record.acked_records == 0 && record.address_problems.is_empty(), "{list}");
    }
}

#[test]
fn a_consumer_that_reaches_no_broker_is_stuck_beside_one_that_reads() {
    let readers = "rate = '5/s'\n[[workload]]\nkind = 'consume'\ntopic = 't'\n[[workload]]\nkind = 'consume'\ntopic = 't'\n\
                   start = '10s'\nbootstrap = ['broker-2']\n[[fault]]\nat = '5s'\nkill = 'broker-2'\n";
    let story = Story::new("reader", readers);
    let stuck = story.run("s.toml");
    assert!(stuck.violations.iter().any(|it| it.property == "liveness"));
    assert!(has_reason(&stuck, ReasonKind::NoBootstrap) && stuck.has_ongoing_outage());

    let stopped = story.run("s.toml --set workload.3.stop=20s");
    assert!(stopped.verdict == Verdict::Pass && !stopped.has_ongoing_outage());
}

#[test]
fn only_a_rebootstrap_finds_brokers_that_a_client_never_knew() {
    let story = Story::new("replaced", REPLACED);
    story.proves("s.toml", "metadata.recovery.strategy=none");
    assert_eq!(story.run("s.toml --set metadata.recovery.strategy=rebootstrap").verdict, Verdict::Pass);
}

#[test]
fn refusals_name_the_fix() {
    let story = Story::new("refusals", IDLE);
    for (arguments, fix) in [
        ("--engine turmoil", "use the engine world"),
        ("--set workload.1.bootstrap=kafka", "choose from broker-1 and broker-2"),
        ("--set network.dns_ttl=never", "\"forever\""),
        ("--set fault.1.idle_timeout.after=0s", "above zero"),
    ] {
        let output = story.trial(&format!("run s.toml {arguments}"));
        assert!(output.status.code() == Some(2) && text(&output.stderr).contains(fix), "{output:?}");
    }
}
