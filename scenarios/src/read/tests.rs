//! Tests the spellings that the reader accepts, and its list of problems.

use expect_test::expect;

use super::*;

/// The tests of this crate read scenarios without any service.
impl Scenario {
    pub(crate) fn from_toml(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Services::default().read(file, text)
    }

    pub(crate) fn to_serve(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Services::default().read_for(Purpose::Serve, None, file, text)
    }
}

const BASE: &str =
    "duration = '20s'\ncluster.nodes = 3\ntopic = { name = 'a', partitions = 2, replicas = 3 }\n";

fn standard(rest: &str) -> String {
    let scenario = Scenario::from_toml("s.toml", &format!("{BASE}{rest}")).unwrap();
    let again = Scenario::from_toml("other.toml", &scenario.source).unwrap();
    assert_eq!(again.source, scenario.source);
    format!(
        "{}{}",
        &scenario.source[scenario.source.find("[[workload]]").unwrap()..],
        scenario.notes().join("\n")
    )
}

#[test]
fn producer_properties_of_any_client_become_javas() {
    let workload = r#"
        [Workload]
        Kind = "Producer"
        topic = "a"
        clients = "2"
        rate = 50
        record-size = [0, "1KiB"]
        [Workload.config]
        batch.size = "64KiB"
        KAFKA_PRODUCER_ACKS = "ALL"
        enableIdempotence = "True"
        queue_buffering_max_ms = "0.1s"
        queue.buffering.max.kbytes = 2048
        compression.codec = "ZSTD"
        compression.level = 9
        max.block.ms = 9223372036854775807
        bootstrap.servers = ["a:9092", "b:9092"]
        max.poll.records = 1
    "#;
    expect![[r#"
        [[workload]]
        clients = 2
        kind = "produce"
        rate = 50
        topic = "a"
        value_bytes = "0..1KiB"

        [workload.config]
        acks = "all"
        "batch.size" = "65536"
        "buffer.memory" = "2097152"
        "compression.type" = "zstd"
        "compression.zstd.level" = 9
        "enable.idempotence" = "true"
        "linger.ms" = "100"
        "max.block.ms" = "2147483647"
        these client properties have no effect here: bootstrap.servers, max.poll.records"#]]
    .assert_eq(&standard(workload));
}

#[test]
fn a_consumers_log_can_be_pasted() {
    let workload = r#"
        [[workload]]
        kind = "consume"
        topic = "a"
        processing = "5 ms"
        config = '''
        INFO ConsumerConfig values:
            auto.offset.reset = smallest
            group.id = Счета
            group.instance.id = null
            isolation.level = READ_COMMITTED
            partition.assignment.strategy = [class org.apache.kafka.clients.consumer.CooperativeStickyAssignor]
            sasl.mechanism = GSSAPI
            value.deserializer = class org.apache.kafka.common.serialization.StringDeserializer
        '''
    "#;
    expect![[r#"
        [[workload]]
        group = "Счета"
        kind = "consume"
        processing_time = "5 ms"
        topic = "a"

        [workload.config]
        "auto.offset.reset" = "earliest"
        "isolation.level" = "read_committed"
        "partition.assignment.strategy" = "cooperative-sticky"
        these client properties have no effect here: sasl.mechanism, value.deserializer"#]]
    .assert_eq(&standard(workload));
}

#[test]
fn each_mistake_is_reported_once_with_its_line() {
    let text = r#"duration = "soon"
        [cluster]
        nodes = 3
        config = { min.insink.replicas = 2, LOG_RETENTION_MS = "long" }
        [[topic]]
        name = "a"
        partitons = 2
        replication_factor = 4
        [[workload]]
        kind = "produce"
        topic = "b"
        rate = "fast"
        config = '''
        acks=2
        linger.ms=5
        queue.buffering.max.ms=6
        partitioner.class=com.example.ByRegion
        retries=-1
        '''
        [[workload]]
        kind = "consum"
        [[fault]]
        at = 10
        kill = "consume-0"
        [[admin]]
        at = "10s"
        add_partitions = { a = "many" }
        [expect]
        reached = ["leader-electd"]
    "#;
    expect![[r#"
        s.toml:1: duration: "soon" is not a duration, such as "250ms", "1.5s" or "2m" (units: ns, us, ms, s, m, h)
               s.toml:4: cluster.config: min.insink.replicas is not a supported config (see `trial list --configs`); did you mean min.insync.replicas?
               s.toml:4: cluster.config: config log.retention.ms: invalid value "long": must be a 64-bit number of at least -1
               s.toml:7: unknown field `partitons`, expected one of `name`, `partitions`, `replication_factor`, `assignments`, `config`; did you mean "partitions"?
               s.toml:8: replication_factor = 4: must be from 1 to the number of nodes, 3
               s.toml:11: there is no topic "b"
               s.toml:12: rate "fast": expected a count per time unit, such as "1000/s" or "3/10ms"
               s.toml:14: config acks: "2" is not one of all, -1, 0, 1
               s.toml:16: config queue.buffering.max.ms: linger.ms is already set to another value; remove one of them
               s.toml:17: config partitioner.class: Trial does not implement "com.example.ByRegion", and ignoring it could change the result; remove it or use a workload without `keys`
               s.toml:18: config retries: "-1" is not a whole number from 0 to 2147483647
               s.toml:21: kind: unknown variant `consum`, expected one of `produce`, `consume`, `pipeline`, `bank`, `lists`, `share`, `probe`; did you mean "consume"?
               s.toml:23: at: "10" is not a duration, such as "250ms", "1.5s" or "2m" (units: ns, us, ms, s, m, h)
               s.toml:27: a: expected a whole number from 0 to 4294967295; found "many"
               s.toml:29: there is no event "leader-electd"; did you mean "leader-elected"?"#]].assert_eq(&Scenario::from_toml("s.toml", text).unwrap_err().to_string());
}

#[test]
fn no_misplaced_value_causes_a_panic() {
    let text = crate::catalog::FILES.iter().find(|(name, _)| *name == "leader-crash").unwrap().1;
    for (line, key) in text.lines().filter_map(|line| Some((line, line.split_once(" = ")?.0))) {
        for value in ["0", "-1", "4294967295", "nan", "''", "'ü'", "[]", "[[{}]]", "{ a = {} }"] {
            if let Err(error) =
                Scenario::from_toml("s.toml", &text.replace(line, &format!("{key} = {value}")))
            {
                assert!(error.line <= text.lines().count(), "{error}");
            }
        }
    }
}

#[test]
fn an_idle_time_of_zero_gets_a_note() {
    let workload = "[[workload]]\nkind = 'consume'\ntopic = 'a'\nconfig = 'connections.max.idle.ms=0'";
    assert!(standard(workload).contains("closes connections at once"));
}

#[test]
fn a_latency_limit_takes_decimals_and_units() {
    for (written, micros) in
        [("7.5", 7_500), ("'7.5ms'", 7_500), ("'1.5 s'", 1_500_000), ("'2k'", 2_000_000), ("8", 8_000)]
    {
        let scenario =
            Scenario::from_toml("s.toml", &format!("{BASE}expect.p99_ms_max = {written}")).unwrap();
        assert_eq!(scenario.expect.p99_ms_max, Some(trial_node::Span::from_micros(micros)), "{written}");
    }
}

#[test]
fn a_point_may_group_thousands_in_a_list_of_tables_too() {
    let text =
        "duration = '9s'\ncluster.nodes = 1\n[[topic]]\nname = '1.000'\npartitions = 1.000\nreplicas = 1";
    let error = Scenario::from_toml("s.toml", text).unwrap_err().to_string();
    assert_eq!(error, "s.toml:5: partitions = 1.000 can be read in two ways; write 1000 or 1");
}

#[test]
fn what_can_be_read_in_two_ways_gets_a_message() {
    let produce = "[[workload]]\nkind = 'produce'\ntopic = 'a'\n";
    let cases = [
        "expect.acked_min = 10.000".to_owned(),
        "expect.lost_max = '1%'".to_owned(),
        "expect.failed_min = { TimeoutException = 1, REQUEST_TIMED_OUT = 2 }".to_owned(),
        "admin = { at = '6s', client_quota.a = { producer_byte_rate = 1, PRODUCER-BYTE-RATE = 2 } }"
            .to_owned(),
        format!("{produce}rate = '1.500/s'"),
        format!("{produce}rate = 5\nconfig = \"acks=1\\nlinger.ms=1\\nacks=all\\nlinger.ms=1\""),
        "cluster.properties = \"num.partitions=1\\nnum.partitions=2\"".to_owned(),
        "cluster.config = { log.retention.hours = 1, log.retention.ms = 5 }".to_owned(),
        "admin = { at = '6s', topic_config.a.preallocate = true }".to_owned(),
        format!("warmup = '5.125s'\n{produce}rate = 0.125"),
    ];
    let message = |rest: &String| {
        let text = format!("{BASE}{rest}");
        Services::default().read_for(Purpose::Replay, None, "s.toml", &text).unwrap();
        Scenario::from_toml("s.toml", &text).map_or_else(|it| it.to_string(), |it| it.notes().join("; "))
            + "\n"
    };
    expect![[r#"
        s.toml:4: acked_min = 10.000 can be read in two ways; write 10000 or 10
        s.toml:4: lost_max = 1%: this is a count, not a share; remove the %
        s.toml:4: failed_min: REQUEST_TIMED_OUT is given twice; remove one of them, or merge them
        s.toml:4: a: producer_byte_rate is given twice; remove one of them, or merge them
        rate = 1.500/s has a decimal point; if it groups thousands, write 1500/s
        acks is set twice; as in Java, the last value counts
        left out (set twice; as in Java, the last value counts): num.partitions
        log.retention.ms is set, so this has no effect, as in Kafka: log.retention.hours
        these configs have no effect on a simulated run: preallocate

    "#]]
    .assert_eq(&cases.iter().map(message).collect::<String>());
}
