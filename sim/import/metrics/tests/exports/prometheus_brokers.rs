//! The brokers' history, batches and hot partitions from saved exports.

use trial_bench_real::history::{BrokerHistory, Column, to_csv};

use super::prometheus::{HOUR, OFFSETS, RECORDS, import, series};

const CPU: &str = "process_cpu_seconds_total";
const BATCHES: &str = "kafka_server_brokertopicmetrics_totalproducerequests_total";
const REQUESTS: &str = "kafka_network_requestmetrics_requests_total";

fn counter(name: &str, labels: &str, rate: f64) -> String {
    series(name, labels, HOUR, |at| rate * at)
}

#[test]
fn a_row_has_the_mean_broker_and_no_other_process() {
    let connections =
        |labels| series("kafka_server_socket_server_metrics_connection_count", labels, HOUR, |_| 30.0);
    let export = [
        counter(RECORDS, "topic='a',instance='1'", 600.0),
        counter(BATCHES, "topic='a',instance='1'", 100.0),
        counter("kafka_log_log_size", "topic='a',partition='0',instance='1'", 1.0),
        counter("kafka_log_log_size", "topic='a',partition='0',instance='2'", 1.0),
        counter(REQUESTS, "request='Produce',version='9',instance='1'", 20.0),
        counter(REQUESTS, "request='Produce',version='9',instance='1',job='copy'", 20.0),
        counter(REQUESTS, "request='Produce',version='12',instance='1'", 30.0),
        counter(REQUESTS, "request='FetchFollower',instance='1'", 8.0),
        counter(REQUESTS, "request='Metadata',instance='1'", 999.0),
        counter(CPU, "instance='1'", 1.5),
        counter(CPU, "instance='2'", 0.01),
        counter("java_lang_OperatingSystem_ProcessCpuTime", "instance='2'", 5e8),
        counter(CPU, "instance='prometheus'", 9.0),
        series("java_lang_OperatingSystem_AvailableProcessors", "instance='2'", HOUR, |_| 4.0),
        connections("instance='1',networkProcessor='0'"),
        connections("instance='1',networkProcessor='1'"),
    ];
    let rows = import(&export, "", None).unwrap().brokers;
    assert_eq!(to_csv(&rows).lines().last(), Some("1700003520,120,2,0,4,1,1.5,300,50,25,,4,,,60,2"));
    assert!(import(&export, "topic=a", None).unwrap().brokers.is_empty());
}

#[test]
fn restarts_are_marked_and_a_new_address_is_no_new_broker() {
    let export = [
        series(RECORDS, "topic='a',instance='old'", [0, 3_330, 15], |at| at),
        series(RECORDS, "topic='a',instance='new'", [3_335, 3_420, 15], |at| at),
        series(RECORDS, "topic='a',instance='2'", [0, 3_420, 15], |at| at),
        series(CPU, "instance='2'", [0, 3_420, 15], |at| at % 1_800.0),
    ];
    let rows = import(&export, "", None).unwrap().brokers;
    assert!(rows.iter().all(|row| row[Column::Brokers] == Some(2.0)));
    assert_eq!(rows.iter().filter(|row| row[Column::Restarts] > Some(0.0)).count(), 2);
}

#[test]
fn kafka_exporter_alone_gives_the_number_of_brokers() {
    let export = [counter(OFFSETS, "topic='a'", 1.0), series("kafka_brokers", "", HOUR, |_| 5.0)];
    let history = BrokerHistory::of(&import(&export, "", None).unwrap().brokers);
    assert!(history.brokers == 5 && history.notes[0].contains(CPU), "{history:?}");
}

#[test]
fn batches_are_those_of_the_peak_or_else_the_clusters_requests() {
    let labels = "topic='a',instance='1'";
    let with = |batches| {
        let records = series(RECORDS, labels, HOUR, |at| 100.0 * at + 900.0 * at.min(600.0));
        let export = [records, counter(REQUESTS, "request='Produce',instance='1'", 25.0), batches];
        import(&export, "", None).unwrap().topics[0].batch_records
    };
    assert_eq!(with(counter(BATCHES, labels, 50.0)), Some(20.0));
    assert_eq!(with(series(BATCHES, labels, HOUR, |at| 500.0 + at % 120.0)), Some(40.0));
}

#[test]
fn only_a_clear_lead_makes_a_partition_hot() {
    let share = |name, rates: [f64; 3]| {
        let partitions = [0, 1, 2].map(|it| counter(name, &format!("topic='a',partition='{it}'"), rates[it]));
        import(&[counter(RECORDS, "topic='a'", 100.0), partitions.concat()], "", None).unwrap().topics[0]
            .hot_share
    };
    assert_eq!([[80.0, 10.0, 10.0], [40.0, 30.0, 30.0]].map(|it| share(OFFSETS, it)), [Some(0.8), None]);
    assert_eq!(
        [[1e6, 6e6, 1e6], [1.0, 6.0, 1.0]].map(|it| share("kafka_log_log_size", it)),
        [Some(0.75), None]
    );
}
