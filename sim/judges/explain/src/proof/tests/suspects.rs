//! The whole list of suspects for a scenario, a run and a chain.

use trial_run_record::promise::Weakness;
use trial_run_record::{
    AddressProblem, CauseRecord, GroupFigures, Lane, Leaderless, PoisonRecords, Reason, ReasonKind,
    SettingEdit, SuspectRecord, TimelineEvent,
};

use super::*;
use crate::rollout::RestartEvent;

const TOPIC: &str = "topic = [{ name = 'orders', partitions = 2, replication_factor = 3, config = { 'min.insync.replicas' = 2 } }]";
const PRODUCER: &str = "{ kind = 'produce', topic = 'orders', rate = '100/s' }";

/// A scenario with a run that has a harm.
#[derive(Clone)]
struct Case {
    text: String,
    record: RunRecord,
    chain: Chain,
}

/// Completes a scenario with five servers, one topic and one producer, as far as it has none of its own.
fn case(trouble: Trouble, own: &str) -> Case {
    let mut text = own.replace("PRODUCER", PRODUCER);
    let usual = [
        "duration = '60s'",
        "cluster = { nodes = 5, combined = 5 }",
        TOPIC,
        &format!("workload = [{PRODUCER}]"),
    ];
    for line in usual {
        let key = line.split(' ').next().unwrap();
        if !own.lines().any(|own| own.trim().starts_with(&format!("{key} ="))) {
            text += &format!("\n{line}");
        }
    }

    let record = RunRecord {
        simulated_ns: 300 * SECOND,
        lost_records: 1,
        failed_records: 1,
        duplicated_records: 1,
        outages: vec![outage(25, 35)],
        lags: vec![lag("billing", 500)],
        ..RunRecord::default()
    };
    Case { text, record, chain: chain(trouble) }
}

fn lost(own: &str) -> Case {
    case(Trouble::Lost, own)
}

fn failed(own: &str) -> Case {
    case(Trouble::Failed, own)
}

/// Describes a harm that is neither a loss nor a matter of availability, and so has no usual remedies.
fn duplicated(own: &str) -> Case {
    case(Trouble::Duplicated, own)
}

fn waited(own: &str) -> Case {
    case(outage_trouble(25, 35), own)
}

fn behind(own: &str) -> Case {
    case(Trouble::Lag { group: "billing".to_owned() }, own)
}

impl Case {
    fn run(mut self, edit: impl FnOnce(&mut RunRecord)) -> Case {
        edit(&mut self.record);
        self
    }

    fn blames(mut self, suspects: &[&str]) -> Case {
        suspects.iter().for_each(|suspect| blame(&mut self.chain, suspect));
        self
    }

    fn decides(mut self, setting: &str, other: &str, effect: DecisionEffect, clients: &[&str]) -> Case {
        decide(&mut self.chain, setting, other, effect, clients);
        self
    }

    fn faults(self, faults: &[FaultSpan]) -> Case {
        self.run(|record| record.timeline.faults = faults.to_vec())
    }

    fn suspects(&self, scenario: &Scenario) -> Vec<Suspect> {
        let Case { record, chain, .. } = self;
        let mut faults = weights(record);
        // Faults with the same hosts are the repetitions of one.
        faults.dedup_by(|later, first| {
            let is_same = later.what == first.what;
            if is_same {
                first.spans.extend(&later.spans);
            }
            is_same
        });

        sources::suspects(scenario, record, &faults, chain, &Harm::of(chain, record).unwrap())
    }
}

impl Table {
    fn suspects(&mut self, title: &str, case: Case) {
        self.case(title);
        case.suspects(&read(&case.text)).iter().for_each(|suspect| self.suspect(suspect));
    }

    pub(in crate::proof) fn suspect(&mut self, suspect: &Suspect) {
        let Suspect { kind, name, standing, title, clause, .. } = suspect;
        let at = suspect.at_ns.map(|ns| format!(" at {} s", ns / SECOND)).unwrap_or_default();
        let default = if suspect.is_mere_default { " (default)" } else { "" };
        let changes = suspect.changes.iter().map(|change| {
            let marks = [
                (change.trades_safety, " (unsafe)"),
                (change.is_palliative, " (palliative)"),
                (change.is_repair, " (repair)"),
            ];
            text(&change.edit)
                + &String::from_iter(marks.iter().filter(|(is_set, _)| *is_set).map(|(_, mark)| *mark))
        });
        self.fact(format!(
            "{standing:?} {kind:?} {name}{at}{default}: {}",
            Vec::from_iter(changes).join(" | ")
        ));

        let mut words = format!("{title}: {clause}");
        if let Some(deed) = &suspect.deed {
            words += &format!("\n  {}: {deed}", suspect.plain_title());
        }
        for change in &suspect.changes {
            let remarks = change.clause.iter().map(String::as_str).chain(change.prices.iter().copied());
            words += &format!(
                "\n  {}{}",
                change.as_order(),
                String::from_iter(remarks.map(|remark| format!("; {remark}")))
            );
        }
        if !self.wording.contains(&format!("\n{words}\n")) {
            self.words(words);
        }
    }
}

#[test]
fn settings() {
    use DecisionEffect::{Allowed, GaveUp, Refused, Removed, Waited};

    let mut table = Table::default();
    let weak = "topic = [{ name = 'orders', partitions = 1, replication_factor = 1 }, { name = 'logs', partitions = 1, replication_factor = 2 }]
        cluster = { nodes = 2 }
        workload = [{ kind = 'produce', topic = 'orders', rate = '9/s', config = { acks = 1, 'enable.idempotence' = false } }]";
    let named = ["acks=1", "replication_factor=1", "enable.idempotence=false"];
    table.suspects("a weak setup loses records", lost(weak).blames(&named).blames(&[UNFLUSHED]));
    table.suspects("it duplicates records", duplicated(weak).blames(&named[2..]));
    table.suspects(
        "its sends fail",
        failed(weak).run(|record| {
            record.leaderless = Some(Leaderless { partition: String::new(), total_ns: 1, ongoing: false })
        }),
    );
    table.suspects(
        "a sound setup loses records",
        lost("").blames(&["replication_factor=1", "flush.messages=100"]),
    );
    table.suspects("a safeguard with room", failed("").blames(&["min.insync.replicas=2"]));
    table.suspects(
        "a safeguard without room",
        failed(&TOPIC.replace("= 2 }", "= 3 }")).blames(&["min.insync.replicas=3"]),
    );
    table.suspects(
        "numbers, times and flags",
        duplicated("network = { latency = '80ms' }").blames(&[
            "network.latency=80ms",
            "linger.ms=100",
            "auto.leader.rebalance.enable=false",
        ]),
    );

    let clients = "cluster = { nodes = 3, config = { 'log.retention.ms' = 9000, 'num.io.threads' = 2 } }
        workload = [
          { kind = 'produce', topic = 'orders', rate = '9/s', config = { 'linger.ms' = 40, 'client.id' = 'a' } },
          { kind = 'produce', topic = 'orders', rate = '9/s', config = { 'linger.ms' = 80 } },
          { kind = 'consume', topic = 'orders', group = 'billing', config = { 'max.poll.interval.ms' = 9000 } },
        ]";
    let timers = |case: Case| {
        case.decides("replica.lag.time.max.ms=30000", "7500", Waited, &[])
            .decides("group.consumer.session.timeout.ms=45000", "180000", GaveUp, &[])
            .decides("request.timeout.ms=30000", "120000", GaveUp, &["produce-0"])
            .decides("retry.backoff.ms=100", "25", Waited, &["produce-0", "produce-1"])
            .decides("fetch.max.wait.ms=500", "125", Waited, &["auditor"])
            .decides("linger.ms=40", "10", Waited, &["produce-0"])
            .decides("retention.ms=9000", "36000", Removed, &[])
    };
    table.suspects("decisions", timers(duplicated(clients)));
    table.suspects("decisions before failed sends", timers(failed(clients)).blames(&["linger.ms=40"]));
    let polls = |case: Case| {
        case.blames(&["max.poll.interval.ms=9000"]).decides(
            "max.poll.records=500",
            "125",
            Allowed,
            &["consume-0"],
        )
    };
    let evicted = |record: &mut RunRecord| {
        record.groups.push(GroupFigures {
            group: Some("billing".to_owned()),
            poll_timeouts: 1,
            ..GroupFigures::default()
        })
    };
    let slow = |time| {
        format!(
            "workload = [PRODUCER, {{ kind = 'consume', topic = 'orders', group = 'billing', processing_time = '{time}', config = {{ 'max.poll.interval.ms' = 9000 }} }}]"
        )
    };
    table.suspects("a poll takes too long", polls(duplicated(&slow("18ms"))).run(evicted));
    table.suspects("a poll fits", polls(duplicated(&slow("17ms"))).run(evicted));
    table.suspects("nobody was evicted", polls(duplicated(&slow("18ms"))));

    let large = |other| duplicated("").decides("max.request.size=1048576", other, Refused, &["produce-0"]);
    table.suspects("a record is too large for the broker too", large("1048589"));
    table.suspects("a record is too large for the producer alone", large("1048588"));
    table.suspects(
        "a batch is too large",
        duplicated("").decides("max.message.bytes=1048588", "4194352", Refused, &[]).decides(
            "replication.factor=3",
            "4",
            Allowed,
            &[],
        ),
    );

    let racks = "nodes = 3, racks = ['a', 'b', 'b']";
    let selector = "'replica.selector.class' = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'";
    let reader =
        "workload = [PRODUCER, { kind = 'consume', topic = 'orders', config = { 'client.rack' = 'a' } }]";
    table.suspects("a rack without a selector", duplicated(&format!("cluster = {{ {racks} }}\n{reader}")));
    table.suspects("a selector without a rack", duplicated(&format!("cluster = {{ {racks}, config = {{ {selector} }} }}\nworkload = [PRODUCER, {{ kind = 'consume', topic = 'orders' }}]")));
    table.suspects(
        "both",
        duplicated(&format!(
            "cluster = {{ {racks}, config = {{ {selector}, 'log.retention.ms' = -1 }} }}\n{reader}"
        )),
    );
    let secured = "cluster = { nodes = 3, config = { 'authorizer.class.name' = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' } }";
    table.suspects("an authorizer", duplicated(secured));
    table.suspects("a step changes ACLs", duplicated(&format!("{secured}\nadmin = [{{ at = '20s', add_acls = [{{ deny = 'ANONYMOUS', operations = ['Write'], topic = 'orders' }}] }}]")));

    let weakness = |setting: &str, key: &str| Weakness {
        setting: setting.to_owned(),
        effect: "is weak".to_owned(),
        fix: vec![SettingEdit::new(key, 9)],
    };
    let weaknesses = vec![
        weakness("linger.ms=40", "workload.1.config.linger.ms"),
        weakness("retries=1", "workload.1.config.retries"),
        weakness("retries=1", "workload.2.config.retries"),
    ];
    let deletions = Subject::MissedDeletions { deed: String::new(), weaknesses };
    let missed = Case { chain: unmet(0), ..duplicated(clients) }.decides(
        "session.timeout.ms=45000",
        "180000",
        GaveUp,
        &["consume-0"],
    );
    table.suspects(
        "weaknesses of a stage",
        missed.run(|record| record.expectations.push(bound(deletions, 0, false))),
    );
    table.check("suspected-settings");
}

#[test]
fn events_and_places() {
    let mut table = Table::default();
    let steps = "admin = [
        { at = '10s', add_partitions = { orders = 3 }, topic_config = { orders = { 'retention.bytes' = 9000 } } },
        { at = '30s', client_quota = { '<default>' = { producer_byte_rate = 9 } } },
    ]";
    let spans = [
        fault(5, 105, &["broker-1"]),
        fault(10, 11, &["broker-2"]),
        fault(20, 21, &["broker-2"]),
        fault(30, 31, &["broker-2"]),
        fault(24, 300, &["broker-3"]),
        fault(26, 27, &["broker-3"]),
    ];
    table.suspects(
        "faults and steps",
        edited(duplicated(steps).faults(&spans), |case| case.chain.faults = vec![2]),
    );
    let cause = |name: &str| CauseRecord {
        name: name.to_owned(),
        kafka_fault: None,
        title: String::new(),
        at_ns: 9 * SECOND,
        evidence: Vec::new(),
        count: 1,
        violations: 0,
        allowed: false,
    };
    let bugs = |record: &mut RunRecord| {
        record.causes =
            ["clock-behind", "sixth-batch", CauseKind::LateEndTxn.name(), CauseKind::PowerLoss.name()]
                .map(cause)
                .to_vec()
    };
    table.suspects("bugs of Kafka and a power loss", lost("").run(bugs).blames(&["sixth-batch"]));
    let restarts = "fault = [{ at = '20s', restart = 'broker-2' }, { at = '10s', restart = 'broker-1' }, { at = '15s', kill = 'broker-4' }, { at = '30s', restart = 'broker-3' }]";
    table.suspects("restarts", lost(restarts));
    table.suspects(
        "two restarts",
        failed("fault = [{ at = '20s', restart = 'broker-2' }, { at = '10s', restart = 'broker-1' }]"),
    );

    let kill = "fault = [{ at = '9s', kill = 'broker-1' }]";
    let pair = [fault(9, 20, &["broker-1", "broker-2"])];
    let zones = |cluster: &str, more: &str| duplicated(&format!("cluster = {{ {cluster} }}\n{kill}\n{more}"));
    let crowded = "topic = [{ name = 'orders', partitions = 2, replication_factor = 3, assignments = [['broker-1', 'broker-2', 'broker-3'], ['broker-1', 'broker-3', 'broker-4']] }]";
    let three = "nodes = 4, controllers = 1, racks = ['a', 'a', 'b', 'c']";
    table.suspects("replicas share a zone", zones(three, crowded).faults(&pair));
    table.suspects(
        "they fail one after the other",
        zones(three, crowded).faults(&[fault(9, 10, &["broker-1"]), fault(11, 20, &["broker-2"])]),
    );
    table.suspects("enough zones", zones(three, "").faults(&pair));
    table.suspects("two zones fail", zones(three, "").faults(&[fault(9, 20, &["broker-3", "broker-4"])]));
    table.suspects(
        "a part of a zone fails",
        zones("nodes = 4, controllers = 1, racks = ['a', 'a', 'a', 'b']", "").faults(&pair),
    );
    table.suspects(
        "too few zones, with half of the voters in one",
        zones("nodes = 4, combined = 4, racks = ['a', 'a', 'b', 'b']", "").faults(&pair),
    );
    table.suspects(
        "a minority of the voters",
        zones("nodes = 5, combined = 5, racks = ['a', 'a', 'b', 'b', 'c']", "").faults(&pair),
    );
    table.suspects("no racks", zones("nodes = 4", "").faults(&pair));
    table.suspects("no racks, and too few other brokers", zones("nodes = 3", "").faults(&pair));
    table.suspects(
        "no racks, and a pause",
        duplicated("fault = [{ at = '9s', pause = 'broker-1', for = '1s' }]").faults(&pair),
    );

    let problem = |kind, host: &str| AddressProblem {
        kind,
        host: host.to_owned(),
        peer: None,
        what: String::new(),
        from_ns: 0,
        to_ns: 0,
        faults: Vec::new(),
    };
    let dialling = "network = { dns_ttl = '30s' }
        fault = [{ at = '0s', idle_timeout = { on = { around = 'all_clients' }, after = '4m' } }]
        workload = [PRODUCER, { kind = 'consume', topic = 'orders', dns_ttl = 'forever', bootstrap = ['broker-1'] }]";
    let met = |kind, hosts: &[&str]| {
        failed(dialling)
            .run(|record| record.address_problems = hosts.iter().map(|host| problem(kind, host)).collect())
    };
    table.suspects("stale addresses", met(ReasonKind::StaleAddress, &["broker-1", "consume-0"]));
    table.suspects("a stale address in a producer", met(ReasonKind::StaleAddress, &["produce-0"]));
    table.suspects("a short bootstrap list", met(ReasonKind::NoBootstrap, &["consume-0"]));
    table.suspects("an idle timeout", met(ReasonKind::IdleTimeout, &["produce-0"]));
    let dead = |record: &mut RunRecord| {
        record.outages[0].reasons.push(Reason {
            kind: ReasonKind::DeadConnection,
            what: String::new(),
            from_ns: 0,
            to_ns: 0,
        })
    };
    for timeout in [3_000, 3_001] {
        let text = format!(
            "workload = [{{ kind = 'produce', topic = 'orders', rate = '9/s', config = {{ 'request.timeout.ms' = {timeout} }} }}]"
        );
        table.suspects("a dead connection", waited(&text).run(dead));
    }

    let roll = "cluster = { nodes = 3, recovery = { clean = '20s', unclean = '2m', shutdown = '40s' }, supervisor = { restart_after = '10s', liveness_probe = '30s' }, node_config = { broker-2 = { 'message.max.bytes' = 1000 } } }
        admin = [{ at = '20s', timeout = '5m', roll = { wait = 'ready', grace_period = '30s', config = { 'unclean.leader.election.enable' = true, 'num.io.threads' = 2 } } }]";
    let events = |kinds: &[RestartEvent]| {
        let event = |kind: &RestartEvent| TimelineEvent {
            at_ns: 0,
            host: String::new(),
            kind: kind.kind().to_owned(),
            what: String::new(),
            admin_failure: None,
        };
        Vec::from_iter(kinds.iter().map(event))
    };
    let all = events(&[
        RestartEvent::HastyStop,
        RestartEvent::GraceOver,
        RestartEvent::SlowStart,
        RestartEvent::Frozen,
        RestartEvent::Recovering,
    ]);
    table.suspects(
        "a roll in which all goes wrong",
        failed(roll).run(|record| record.timeline.events = all).blames(&["max.message.bytes=1000"]),
    );
    table.suspects(
        "a quiet roll",
        duplicated(roll).run(|record| record.timeline.events = events(&[RestartEvent::RollStop])),
    );
    table.suspects("a careful roll", duplicated("cluster = { nodes = 3, recovery = { clean = '20s' }, config = { 'num.recovery.threads.per.data.dir' = 8 } }\nadmin = [{ at = '20s', roll = { wait = 'in-sync' } }]"));
    table.check("suspected-events");
}

#[test]
fn capacity() {
    let mut table = Table::default();
    let load = |per_s: u64| {
        move |record: &mut RunRecord| {
            record.series.interval_ns = 2 * SECOND;
            record.series.sent = vec![1, 2 * per_s];
            record.series.acked_bytes = vec![3_000, 7_000];
            record.acked_records = 10;
        }
    };
    let machine = "machine = { type = 'm6i.2xlarge', filesystem = 'ext4', tls = true, cores = 2, fsync = '5ms', disk = '2MB/s', nic = '1MB/s', iops = 300, cpu_percent = 200 }";
    table.suspects("a busy machine", waited(machine).run(load(100)).blames(&[BUSY_MACHINE]));
    table.suspects("an idle machine", waited(machine).run(load(99)));
    table.suspects("a machine loses no records", lost(machine).run(load(1_000)));
    table.suspects(
        "sends fail on a slow machine",
        failed("machine = { page_cache = '9MB/s', cpu_per_message = '20us' }").run(load(100)),
    );
    table.suspects(
        "a wait on a machine with a type",
        waited("machine = { type = 'm6i.2xlarge' }").run(load(100)),
    );
    table.suspects("a wait on narrow links", waited("network = { bandwidth = '1MB/s' }").run(load(100)));
    for at in [25, 26] {
        let burst = format!(
            "workload = [{{ kind = 'produce', topic = 'orders', rate = '9/s', stop = '{at}s', rate_changes = [{{ at = '9s', rate = '5/s' }}, {{ at = '{}s', rate = '90/s' }}] }}]",
            at - 1
        );
        table.suspects("a burst and a stop", duplicated(&burst));
    }

    let moving = |config: &str| {
        format!(
            "machine = {{ nic = '1MB/s' }}\ntopic = [{{ name = 'orders', partitions = 1, replication_factor = 3 }}]\nadmin = [{{ at = '5s', reassign = {{ 'orders-0' = ['broker-2', 'broker-3', 'broker-4'] }}{config} }}]"
        )
    };
    let throttled =
        |rate| moving(&format!(", broker_config = {{ 'leader.replication.throttled.rate' = {rate} }}"));
    table.suspects("a reassignment without a throttle", failed(&moving("")));
    table.suspects("a high throttle", failed(&throttled(100_000)));
    table.suspects(
        "a low throttle",
        failed(&throttled(2_000)).decides(
            "leader.replication.throttled.rate=2000",
            "8000",
            DecisionEffect::Refused,
            &[],
        ),
    );

    let full = |record: &mut RunRecord| record.full_disks.push("broker-1".to_owned());
    let disk = |size: &str, config: &str| {
        format!(
            "machine = {{ disk_size = '{size}' }}\ncluster = {{ nodes = 2 }}\ntopic = [{{ name = 'orders', partitions = 3, replication_factor = 2, config = {{ {config} }} }}]"
        )
    };
    let kept = "'retention.bytes' = 2000000, 'segment.bytes' = 100000, 'file.delete.delay.ms' = 1000";
    table.suspects("retention outgrows the disk", duplicated(&disk("6MB", kept)).run(full));
    table.suspects("retention fits", duplicated(&disk("7MB", kept)).run(full));
    table.suspects("no retention", duplicated(&disk("48MiB", "")).run(full));
    table.suspects("the disk never filled", duplicated(&disk("6MB", "")));
    table.suspects("a full disk and a loss", lost(&disk("6MB", "")).run(full));
    table.suspects(
        "a fault limits the disk",
        duplicated("fault = [{ at = '9s', disk_full = { on = 'broker-1', capacity = '2GB' } }]"),
    );

    let group = |producer: &str, consumer: &str| {
        behind(&format!(
            "workload = [{{ kind = 'produce', topic = 'orders', rate = '100/s'{producer} }}, {{ kind = 'consume', topic = 'orders', group = 'billing', {consumer} }}]"
        ))
    };
    table.suspects("enough members", group(", keys = 20", "processing_time = '10ms'"));
    table.suspects("too few members, and few keys", group(", keys = 19", "processing_time = '11ms'"));
    table.suspects(
        "too few partitions",
        group(", keys = 5, key_skew = 80", "clients = 2, processing_time = '30ms'"),
    );
    table.suspects("idle members", group("", "clients = 3, processing_time = '30ms'"));
    let rising = ", rate_changes = [{ at = '10s', rate = '200/s' }, { at = '12s', rate = '300/s' }, { at = '14s', rate = '50/s' }]";
    table.suspects(
        "a burst and a slowdown",
        group(
            rising,
            "processing_time = '5ms', processing_time_changes = [{ at = '20s', processing_time = '50ms' }]",
        ),
    );
    table.suspects(
        "a slowdown after the breach",
        group("", "stop = '30s', processing_time_changes = [{ at = '26s', processing_time = '50ms' }]"),
    );
    table.suspects("members stop early", group("", "stop = '20s'"));
    table.suspects("members start behind a backlog", group("", "start = '25s'"));
    table.suspects("members start without one", group("", "start = '20s'"));
    let crowd = "topic = [{ name = 'orders', partitions = 2, replication_factor = 3 }, { name = 'logs', partitions = 1, replication_factor = 3 }]
        workload = [
          PRODUCER,
          { kind = 'produce', topic = 'orders', rate = '9/s', start = '20s' },
          { kind = 'produce', topic = 'logs', rate = '9/s', start = '21s' },
          { kind = 'consume', topic = 'orders', group = 'billing' },
          { kind = 'consume', topic = 'orders', group = 'audit', processing_time = '1s', start = '9s', stop = '40s' },
          { kind = 'consume', topic = 'orders', group = 'search' },
        ]";
    table.suspects("other workloads beside a lag", behind(crowd));
    table.suspects("other workloads beside an outage", waited(crowd));
    table.suspects("a group waited for its members", duplicated(crowd).blames(&[SCHEDULE]));
    table.check("suspected-capacity");
}

#[test]
fn clients() {
    let mut table = Table::default();
    let conduct = "workload = [
        { kind = 'produce', topic = 'orders', rate = '9/s', clients = 2, records_per_producer = 5, config = { 'client.id' = 'a' } },
        { kind = 'produce', topic = 'orders', rate = '9/s', config = { 'client.id' = 'a' } },
        { kind = 'produce', topic = 'orders', rate = '9/s', config = { 'client.id' = 'b' } },
        { kind = 'consume', topic = 'orders', group = 'old', stop = '30s', processing_time = '0s' },
        { kind = 'consume', topic = 'orders', group = 'new', start = '31s' },
        { kind = 'consume', topic = 'orders', group = 'old', start = '32s' },
        { kind = 'consume', topic = 'orders', group = 'audit' },
    ]";
    let record = SuspectRecord {
        host: "produce-3".to_owned(),
        producer: 3,
        number: 7,
        sent_ns: 9 * SECOND,
        what: "a record".to_owned(),
    };
    table.suspects("conduct", duplicated(conduct));
    let blamed = |case: &mut Case| {
        case.chain.clients.push("produce-3".to_owned());
        case.chain.records.push(record);
    };
    table.suspects(
        "a client and its record are blamed",
        edited(duplicated(conduct).blames(&["produce-3"]), blamed),
    );

    let topics = "topic = [{ name = 'orders', partitions = 2, replication_factor = 3 }, { name = 'out', partitions = 1, replication_factor = 3 }]";
    let pipeline = |id: &str, more: &str| {
        format!(
            "{{ kind = 'pipeline', from = 'orders', to = 'out', group = 'billing', producer = {{ 'transactional.id' = '{id}' }}{more} }}"
        )
    };
    let pipelines = |second: String| {
        duplicated(&format!("{topics}\nworkload = [PRODUCER, {}, {second}]", pipeline("a", "")))
    };
    table.suspects("two pipelines share an id", pipelines(pipeline("a", ", start = '9s'")));
    table.suspects("a successor has a new id", pipelines(pipeline("b", ", start = '9s'")));

    let met = |record: &mut RunRecord| {
        let poison = |group: &str, first_offset| PoisonRecords {
            group: group.to_owned(),
            first_partition: "orders-0".to_owned(),
            first_offset,
            first_at_ns: 9 * SECOND,
            ..PoisonRecords::default()
        };
        record.poison_records = vec![poison("audit", 1), poison("billing", 5)];
    };
    let application = |own: &str| {
        let member = format!("{{ kind = 'consume', topic = 'orders', group = 'billing', {own} }}");
        waited(&format!("{topics}\nworkload = [PRODUCER, {member}, {member}]"))
            .run(met)
            .blames(&["max.poll.interval.ms=9000"])
    };
    for poison in [
        "handling = 'crash'",
        "handling = 'retry'",
        "handling = 'skip', retries = 0",
        "handling = 'dead-letter', retries = 3, backoff = '1s', dead_letter_topic = 'out'",
    ] {
        table.suspects(poison, application(&format!("poison = {{ records = [5], {poison} }}")));
    }
    table.suspects("callbacks", application("rebalance_callback = { revoked = '40s', lost = '2s' }"));
    table.check("suspected-clients");
}

#[test]
fn the_sweep_groups_the_settings_of_workloads_and_brokers() {
    let case = failed(
        "cluster = { nodes = 3 }\nworkload = [PRODUCER, { kind = 'consume', topic = 'orders', group = 'billing' }]",
    );
    let case = case.decides("delivery.timeout.ms=120000", "480000", DecisionEffect::GaveUp, &["produce-0"]);
    let groups =
        tables::groups(&[read(&case.text)], &case.chain, &Harm::of(&case.chain, &case.record).unwrap());

    let shown = [
        "batch.size",
        "delivery.timeout.ms",
        "request.timeout.ms",
        "session.timeout.ms",
        "max.poll.records",
        "acks",
        "min.insync.replicas",
        "default.replication.factor",
        "replica.lag.time.max.ms",
        "num.partitions",
        "log.retention.check.interval.ms",
        "group.max.session.timeout.ms",
        "num.io.threads",
    ];
    let mut table = Table::default();
    for group in groups {
        table.case("a group");
        let is_shown = |suspect: &&Suspect| shown.contains(&suspect.name.split('=').next().unwrap());
        group.iter().filter(is_shown).for_each(|suspect| table.suspect(suspect));
    }
    table.check("swept-settings");
}

#[test]
fn faults_are_moved_in_time_and_onto_other_roles() {
    let mut table = Table::default();
    let mut moved = |title: &str, text: &str, struck: &str, controller: &str| {
        let lane =
            |host: &str, term| Lane { host: host.to_owned(), controller: vec![term], ..Lane::default() };
        let mut case = lost(text).faults(&[fault(9, 20, &[struck])]);
        case.record.timeline.lanes =
            vec![lane("broker-1", (0, SECOND)), lane(controller, (2 * SECOND, 20 * SECOND))];
        case.record
            .groups
            .push(GroupFigures { group: Some("billing".to_owned()), ..GroupFigures::default() });
        let faults = edited(weights(&case.record), |faults| faults[0].mattered = Some(true));

        table.case(title);
        for moved in moved::all(&read(&case.text), &case.record, &faults) {
            table.fact(super::text(&moved.edit));
            table.words(moved.clause);
        }
    };

    for kind in ["kill", "power_off", "restart", "pause"] {
        moved(
            kind,
            &format!("fault = [{{ at = '9s', {kind} = 'broker-2', for = '1s' }}]"),
            "broker-2",
            "broker-3",
        );
    }
    moved("the controller", "fault = [{ at = '9s', kill = 'broker-2' }]", "broker-2", "broker-2");
    moved("a client", "fault = [{ at = '9s', kill = 'produce-0' }]", "produce-0", "broker-2");
    let leader = "fault = [{ at = '9s', kill = { leader_of = 'orders-1' } }, { when = { before = 'Produce' }, kill = 'sender' }]";
    moved("a leader", leader, "broker-2", "broker-3");
    moved("a leader that is the controller", leader, "broker-3", "broker-3");
    table.check("moved-faults");
}

#[test]
fn a_fault_strikes_a_zone_only_with_several_hosts_and_beside_a_survivor() {
    let cluster = "cluster = { nodes = 6, racks = ['a', 'a', 'a', 'b', 'b', 'c'] }";
    let scenario = read(&SCENARIO.replace("cluster = { nodes = 3 }", cluster));

    for (brokers, zones) in [
        (&[1, 2, 3][..], Some("every broker in zone a")),
        (&[4, 5], Some("every broker in zone b")),
        (&[1, 4, 6], Some("across the zones a, b and c")),
        (&[1, 2], None),
        (&[6], None),
        (&[1, 2, 3, 4, 5, 6], None),
    ] {
        let hosts = brokers.iter().map(|number| format!("broker-{number}")).collect();
        let fault = FaultSpan { hosts, ..fault(9, 20, &[]) };
        assert_eq!(placement::zones_struck(&scenario.cluster, &fault).as_deref(), zones, "{brokers:?}");
    }
}
