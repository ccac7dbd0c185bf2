//! Tests parsing of OpenMessaging Benchmark files and the errors for invalid ones.

use std::fs;
use std::path::{Path, PathBuf};

use expect_test::{expect, expect_file};
use trial_bench::openmessaging::Openmessaging;

fn here(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/openmessaging").join(name)
}

#[test]
fn reads_unmodified_workloads() {
    let driver = here("kafka.yaml");
    for (name, driver) in [("orders", Some(&driver)), ("highest-rate", None), ("backlog", None)] {
        let workload = here("workloads").join(name).with_extension("yaml");
        let read = Openmessaging::read(&workload, driver.map(PathBuf::as_path)).expect("valid input");
        let shown = format!("{read:#?}\n").replace(env!("CARGO_MANIFEST_DIR"), ".");
        expect_file![here(name).with_extension("txt")].assert_eq(&shown);
        if let Some(driver) = driver {
            let swapped = Openmessaging::read(driver, Some(&workload)).expect("the order does not matter");
            assert_eq!(format!("{swapped:?}"), format!("{read:?}"));
        }
    }
}

/// Replaces `find` in the sample files and returns the resulting error message.
fn message(find: &str, replace: &str) -> String {
    let folder = tempfile::tempdir().expect("the temp folder is writable");
    let mut found = false;
    for name in ["workloads/orders.yaml", "kafka.yaml", "payload/order.data"] {
        let text = fs::read_to_string(here(name)).expect("it is there");
        found |= text.contains(find);
        let file = folder.path().join(name);
        fs::create_dir_all(file.parent().expect("it is in the folder")).expect("the temp folder is writable");
        fs::write(file, text.replacen(find, replace, 1)).expect("the temp folder is writable");
    }
    assert!(found, "{find:?} is in no file");
    let [workload, driver] = ["workloads/orders.yaml", "kafka.yaml"].map(|name| folder.path().join(name));
    match Openmessaging::read(&workload, Some(&driver)) {
        Ok(read) => panic!("{replace:?} was taken: {read:#?}"),
        Err(error) => error.to_string().replace(&format!("{}/", folder.path().display()), "") + "\n",
    }
}

#[test]
fn errors_give_the_location_and_a_fix() {
    let messages: String = [
        ("producerRate", "producer_rate"),
        ("partitionsPerTopic", "partitionPerTopic"),
        ("partitionsPerTopic", "sharding"),
        ("topics: 2", "topics:"),
        ("topics: 2", "topics: two"),
        ("topics: 2", "topics: [orders, payments]"),
        ("topics: 2", "topics: 0"),
        ("topics: 2", "topics: 2\ntopics: 3"),
        ("topics: 2", "topics: 2\n  more: [3"),
        ("topics: 2", "topics = 2"),
        ("producerRate: 50000", "producerRate: 50k"),
        ("producerRate: 50000\n\nconsumerBacklogSizeGB: 0", "producerRate: 0\nconsumerBacklogSizeGB: 1"),
        ("testDurationMinutes: 5", "testDurationMinutes: 5m"),
        ("testDurationMinutes: 5", "testDurationMinutes: 5\n---\ntopics: 1"),
        ("KEY_ROUND_ROBIN", "ROUND_ROBIN"),
        ("messageSize: 64", "messageSize: 100"),
        (
            "messageSize: 64",
            "messageSize: 2000000\nuseRandomizedPayloads: true\nrandomizedPayloadPoolSize: 1",
        ),
        ("messageSize: 64", "messageSize: 64\nuseRandomizedPayloads: true"),
        ("payloadFile: \"payload/order.data\"", ""),
        ("order.data", "orders.data"),
        ("driver.kafka.KafkaBenchmarkDriver", "driver.pulsar.PulsarBenchmarkDriver"),
        ("replicationFactor", "replicas"),
        ("producerConfig: |\n  # Batches of a megabyte.\n  acks=all", "producerConfig:\n  acks: all\n#"),
        ("linger.ms", "linger.msec"),
        ("linger.ms=10", "linger.ms=10ms"),
        ("linger.ms=10", "ssl.truststore.location=C:\\users\\me"),
        ("linger.ms=10", "security.protocol=PLAINTEXT"),
        ("enable.auto.commit=false", "enable.auto.commit=never"),
        ("min.insync.replicas=2", "min.insync.replica=2"),
        ("min.insync.replicas=2", "min.insync.replicas=two"),
    ]
    .map(|(find, replace)| message(find, replace))
    .concat();
    expect![[r#"
        workloads/orders.yaml:16: unknown key `producer_rate`; did you mean `producerRate`?
        workloads/orders.yaml:6: unknown key `partitionPerTopic`; did you mean `partitionsPerTopic`?
        workloads/orders.yaml:6: unknown key `sharding`; expected one of name, topics, partitionsPerTopic, keyDistributor, messageSize, messageSizeDistribution, useRandomizedPayloads, randomBytesRatio, randomizedPayloadPoolSize, payloadFile, subscriptionsPerTopic, producersPerTopic, consumerPerSubscription, producerRate, consumerBacklogSizeGB, backlogDrainRatio, testDurationMinutes, warmupDurationMinutes
        workloads/orders.yaml:5: topics: missing; expected a whole number from 1 to 1000000
        workloads/orders.yaml:5: topics: expected a whole number from 1 to 1000000; found "two"
        workloads/orders.yaml:5: topics: expected one value; found a list
        workloads/orders.yaml:5: topics: expected a whole number from 1 to 1000000; found "0"
        workloads/orders.yaml:6: `topics` is already set on line 5; remove one
        workloads/orders.yaml:6: invalid YAML (mapping values are not allowed in this context); expected fields like `topics: 1`
        workloads/orders.yaml:6: invalid YAML (simple key expect ':'); expected fields like `topics: 1`
        workloads/orders.yaml:16: producerRate: expected a whole number from 0 to 2147483647; found "50k"
        workloads/orders.yaml:17: consumerBacklogSizeGB: a backlog needs a rate; set producerRate above 0
        workloads/orders.yaml:19: testDurationMinutes: expected minutes, such as 5 or 0.5; found "5m"
        workloads/orders.yaml:21: a second YAML document starts here; move it to a separate file
        workloads/orders.yaml:7: keyDistributor: unknown value "ROUND_ROBIN"; did you mean KEY_ROUND_ROBIN?
        workloads/orders.yaml:10: payloadFile: payload/order.data has 64 bytes, but messageSize is 100; change one of them
        workloads/orders.yaml:9: messageSize: a producer sends at most 1048576 bytes; raise max.request.size in producerConfig
        workloads/orders.yaml: randomizedPayloadPoolSize: missing or 0; set the number of distinct payloads, e.g. 1000
        workloads/orders.yaml: payloadFile: missing; specify a file or set `useRandomizedPayloads: true`
        workloads/orders.yaml:10: payloadFile: payload/orders.data: there is no such file or folder; did you mean "payload/order.data"?
        kafka.yaml:2: driverClass: io.openmessaging.benchmark.driver.pulsar.PulsarBenchmarkDriver is not a Kafka driver; use a file from `driver-kafka`
        kafka.yaml:4: unknown key `replicas`; expected one of name, driverClass, replicationFactor, topicConfig, commonConfig, producerConfig, consumerConfig, reset
        kafka.yaml:23: invalid YAML (simple key expect ':'); expected fields like `topics: 1`
        kafka.yaml:22: producerConfig: unknown config `linger.msec`; did you mean `linger.ms`?
        kafka.yaml:22: producerConfig: linger.ms: "10ms" is not a whole number from 0 to 2147483647
        kafka.yaml:22: producerConfig: \u must be followed by four hexadecimal digits, as in \u00fc; write \\u for a backslash and a u
        kafka.yaml:22: producerConfig: security.protocol has two different values; use the same one for producers and consumers
        kafka.yaml:29: consumerConfig: enable.auto.commit: "never" is neither true nor false
        kafka.yaml:8: topicConfig: unknown config `min.insync.replica`; did you mean `min.insync.replicas`?
        kafka.yaml:8: topicConfig: config min.insync.replicas: invalid value "two": must be a 32-bit number of at least 1
    "#]].assert_eq(&messages);
}

#[test]
fn rejects_the_wrong_kind_of_file() {
    let read = |workload: &Path, driver: Option<&Path>| {
        let error = Openmessaging::read(workload, driver).expect_err("invalid input").to_string();
        error.replace(&format!("{}/", here("").display()), "").replace(&here("").display().to_string(), "")
            + "\n"
    };
    let [workload, driver] = ["workloads/orders.yaml", "kafka.yaml"].map(here);
    let messages = [
        read(&driver, None),
        read(&driver, Some(&driver)),
        read(&workload, Some(&workload)),
        read(&here("payload/order.data"), Some(&driver)),
        read(&here("workloads/order.yaml"), Some(&driver)),
        read(&here("workloads"), Some(&driver)),
        read(Path::new("/dev/null"), Some(&driver)),
    ];
    expect![[r#"
        kafka.yaml: this is a driver file; also pass a workload file, e.g. from OpenMessaging's `workloads` folder
        kafka.yaml: this is a driver file; also pass a workload file, e.g. from OpenMessaging's `workloads` folder
        workloads/orders.yaml: expected a driver file, found a workload file; see OpenMessaging's `driver-kafka` folder
        payload/order.data:1: unknown key `order`; expected one of name, topics, partitionsPerTopic, keyDistributor, messageSize, messageSizeDistribution, useRandomizedPayloads, randomBytesRatio, randomizedPayloadPoolSize, payloadFile, subscriptionsPerTopic, producersPerTopic, consumerPerSubscription, producerRate, consumerBacklogSizeGB, backlogDrainRatio, testDurationMinutes, warmupDurationMinutes
        workloads/order.yaml: there is no such file or folder; did you mean "workloads/orders.yaml"?
        workloads: is a folder; expected a file
        /dev/null: is a device or a pipe; save its data to a regular file first
    "#]].assert_eq(&messages.concat());
}

/// Reads a small workload with these fields, and a driver.
fn read(workload: &str, driver: &str) -> Result<Openmessaging, String> {
    let folder = tempfile::tempdir().expect("the temp folder is writable");
    let files = ["w.yaml", "d.yaml"].map(|name| folder.path().join(name));
    let common = "topics: 1\npartitionsPerTopic: 1\nproducersPerTopic: 1\nuseRandomizedPayloads: true\n\
                  randomizedPayloadPoolSize: 1\n";
    fs::write(&files[0], [common, workload].concat()).expect("the temp folder is writable");
    fs::write(&files[1], driver).expect("the temp folder is writable");
    Openmessaging::read(&files[0], Some(&files[1])).map_err(|error| error.what)
}

#[test]
fn a_rate_that_no_cluster_reaches_asks_for_the_highest() {
    for (rate, bytes, is_kept) in
        [(10_000_000, 100, false), (1_000_000, 65_536, false), (2_000_000, 1_024, true)]
    {
        let read = read(&format!("producerRate: {rate}\nmessageSize: {bytes}"), "name: plain").unwrap();
        assert_eq!((read.rate.is_some(), read.ignored.is_empty()), (is_kept, is_kept), "{rate}");
    }
}

#[test]
fn a_driver_with_kafkas_clients_works_under_any_name() {
    let with =
        |driver: &str| read("messageSize: 9\nsampleRateMillis: 1000", &format!("driverClass: {driver}"));
    for driver in [
        "a.redpanda.RedpandaBenchmarkDriver\nproducerConfig: acks=1",
        "com.example.Ours\ncommonConfig: acks=1\nregion: north",
        "a.KopBenchmarkDriver\nproducerType: kafka\nkafkaConfig: acks=1\npulsarConfig: { a: b }",
    ] {
        assert_eq!(with(driver).unwrap().producer["acks"], "1", "{driver}");
    }

    let fork = with("a.Ours\nregion: north\nproducerConfig: |\n  acks=1\n  acks=0").unwrap();
    expect![[r#"
        sampleRateMillis: Trial samples at its own interval
        region: not supported by Trial
        producerConfig: acks is given twice; the last value counts"#]]
    .assert_eq(&fork.ignored.join("\n"));

    for (driver, message) in [
        ("a.JMSBenchmarkDriver\ncommonConfig: acks=1", "is not a Kafka driver"),
        ("a.RedisBenchmarkDriver\nredisPort: 1", "is not a Kafka driver"),
        ("a.KopBenchmarkDriver\nconsumerType: pulsar\nkafkaConfig: acks=1", "no pulsar client"),
        ("a.RedpandaBenchmarkDriver\nproducerConfg: acks=1", "did you mean `producerConfig`?"),
    ] {
        assert!(with(driver).unwrap_err().contains(message), "{driver}");
    }
}
