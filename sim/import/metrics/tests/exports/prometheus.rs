//! Workloads from saved exports. `scripts/real/prometheus` checks the queries on a real server.

use trial_bench::topics::{Retention, TopicLoad};
use trial_import_metrics::{MetricFilter, MetricSource, Workload, is_export};
use trial_node::Span;

pub const RECORDS: &str = "kafka_server_brokertopicmetrics_messagesin_total";
const BYTES: &str = "kafka_server_brokertopicmetrics_bytesin_total";
const DAY: u32 = 86_400;

/// Writes a series of OpenMetrics, with a sample every `step` seconds.
pub fn series(
    name: &str,
    labels: &str,
    [from, to, step]: [u32; 3],
    mut value: impl FnMut(f64) -> f64,
) -> String {
    let line = |at: u32| format!("{name}{{{labels}}} {} {}\n", value(at.into()), 1_700_000_000 + at);
    Vec::from_iter((from..=to).step_by(step as usize).map(line)).concat()
}

pub fn import(export: &[String], matcher: &str, cluster: Option<Vec<TopicLoad>>) -> Result<Workload, String> {
    let filter = MetricFilter { matchers: vec![matcher.to_owned()], ..MetricFilter::default() };
    import_with(export, &filter, cluster)
}

fn import_with(
    export: &[String],
    filter: &MetricFilter,
    cluster: Option<Vec<TopicLoad>>,
) -> Result<Workload, String> {
    let file = tempfile::NamedTempFile::new().expect("there is a temporary folder");
    std::fs::write(&file, export.concat()).expect("the file is writable");
    assert!(is_export(file.path()));

    let source = MetricSource::Files(vec![file.path().to_owned()]);
    Workload::of_metrics(&source, filter, cluster, &|_| ()).map_err(|error| error.to_string())
}

fn rates(export: &[String], matcher: &str) -> String {
    let rates = |topic: &TopicLoad| format!("{} {:.1} {:.1}", topic.name, topic.average, topic.peak);
    import(export, matcher, None)
        .map_or_else(|error| error, |it| Vec::from_iter(it.topics.iter().map(rates)).join(", "))
}

#[test]
fn a_minute_of_staggered_scrapes_counts_each_broker_once() {
    let export = [
        series(RECORDS, "topic='a',instance='1',job='x'", [0, 45, 15], |at| 900.0 + 10.0 * at),
        series(RECORDS, "topic='a',instance='1',job='y'", [4, 49, 15], |at| 900.0 + 10.0 * at),
        series(RECORDS, "topic='a',instance='2',job='x'", [12, 42, 15], |at| 20.0 * at),
        series(RECORDS, "topic='__consumer_offsets',instance='2',job='x'", [12, 42, 15], |at| at),
        series(RECORDS, "instance='2',job='x'", [12, 42, 15], |at| 21.0 * at),
    ];
    assert_eq!(rates(&export, ""), "a 30.0 30.0");
}

#[test]
fn restarts_and_gaps_change_no_rate_and_a_burst_is_the_peak() {
    let export = [
        series(RECORDS, "topic='burst'", [0, 6000, 60], |at| at + if at > 900.0 { 6000.0 } else { 0.0 }),
        series(RECORDS, "topic='gaps'", [0, 600, 60], |at| 1e6 + at),
        series(RECORDS, "topic='gaps'", [1800, 2400, 60], |at| 1e6 + at),
        series(RECORDS, "topic='gaps'", [4800, 6000, 60], |at| at - 4800.0),
        series(RECORDS, "topic='restart'", [0, 6000, 60], |at| {
            50.0 * if at > 600.0 { at - 600.0 } else { at }
        }),
    ];
    assert_eq!(rates(&export, ""), "burst 2.0 101.0, gaps 1.0 1.0, restart 50.0 50.0");
}

#[test]
fn each_exporters_name_is_read_from_json_and_from_a_dump() {
    for name in [
        "kafka_server_brokertopicmetrics_messagesinpersec",
        "kafka_server_brokertopicmetrics_messagesinpersec_total",
        "kafka_server_BrokerTopicMetrics_Count",
        "kafka_server_broker_topic_metrics_messagesinpersec_total",
        "kafka_server_BrokerTopicMetrics_MessagesInPerSec_Count_per_topic",
        "kafka_topic_partition_current_offset",
    ] {
        let metric = format!(r#"{{"__name__":"{name}","name":"MessagesInPerSec","topic":"a"}}"#);
        let json =
            format!(r#"{{"data":{{"result":[{{"metric":{metric},"values":[[10,"0"],[20,"70"]]}}]}}}}"#);
        assert_eq!(rates(&[json], ""), "a 7.0 7.0");

        let line =
            |sample| format!("{{__name__=\"{name}\", name=\"MessagesInPerSec\", topic=\"a\"}} {sample}\n");
        assert_eq!(
            rates(&["0 1700000010000", "70 1700000020000", "NaN 1700000030000"].map(line), ""),
            "a 7.0 7.0"
        );
    }
}

#[test]
fn two_clusters_need_a_choice() {
    let export = [
        series(RECORDS, "topic='a',cluster='prod'", [0, 60, 30], |at| 5.0 * at),
        series(RECORDS, "topic='a',cluster='test'", [0, 60, 30], |at| at),
    ];
    assert!(rates(&export, "").contains(r#"choose one with --match 'cluster="prod"'"#));
    assert_eq!(rates(&export, "cluster=prod"), "a 5.0 5.0");
    assert_eq!(rates(&export, r#"{cluster=~".+"}"#), "a 6.0 6.0");
    assert!(rates(&export, r#"cluster="prod"} or up{a="b""#).starts_with("--match: expected"));
}

#[test]
fn growth_needs_two_weeks_and_ignores_weekends() {
    let growth = |days: u32, factor: f64| {
        let mut total = 0.0;
        let export = series(RECORDS, "topic='a'", [0, days * DAY, DAY / 2], |at| {
            let day = at / f64::from(DAY);
            total += factor.powf(day / 365.0) * if day % 7.0 < 5.0 { 1e6 } else { 2e5 };
            total
        });
        import(&[export], "", None).unwrap().topics[0].growth
    };
    assert_eq!([growth(14, 1.6), growth(19, 1.0), growth(25, 0.8)], [Some(0.6), Some(0.0), Some(-0.2)]);
    assert_eq!([growth(13, 1.6), growth(28, 50.0)], [None, Some(3.0)]);
}

#[test]
fn only_a_log_that_stopped_growing_shows_its_retention() {
    let topic = |kept: f64, cluster| {
        let time = [0, 3 * DAY, 3600];
        let size = |labels| series("kafka_log_log_size", labels, time, |at| 200.0 * at.min(kept));
        let export = [
            series(RECORDS, "topic='a',instance='1'", time, |at| at),
            series(BYTES, "topic='a',instance='1'", time, |at| 200.0 * at),
            size("topic='a',partition='0',instance='1'"),
            size("topic='a',partition='0',instance='2'"),
        ];
        let topic = import(&export, "", cluster).unwrap().topics.remove(0);
        (topic.record_bytes, topic.replicas, topic.retention)
    };
    assert_eq!(topic(108_000.0, None), (200, Some(2), Some(Retention::For(Span::from_secs(108_000)))));
    assert_eq!(topic(1e9, None), (200, Some(2), None));

    let retention = Some(Retention::Compacted(5));
    let live = TopicLoad { name: "a".to_owned(), replicas: Some(3), retention, ..TopicLoad::default() };
    assert_eq!(topic(108_000.0, Some(vec![live])), (200, Some(3), retention));
}

#[test]
fn offsets_correct_a_few_scrapes_unless_they_count_something_else() {
    let with_offsets = |rate: f64| {
        let offsets =
            series("kafka_topic_partition_current_offset", "topic='a'", [3, 63, 15], |at| rate * at);
        rates(&[series(RECORDS, "topic='a'", [0, 60, 15], |at| 9.0 * at), offsets], "")
    };
    assert_eq!([10.0, 18.0].map(with_offsets), ["a 10.0 10.0", "a 9.0 9.0"]);
}

pub const HOUR: [u32; 3] = [0, 3_600, 60];

#[test]
fn an_unknown_name_is_listed_and_can_be_given() {
    let export = ["shop:msgs_in", "up"].map(|name| series(name, "topic='a'", HOUR, |at| 7.0 * at));
    assert!(rates(&export, "").ends_with("--metric records=NAME; the nearest names are shop:msgs_in"));

    let named = |name: &str| {
        import_with(&export, &MetricFilter { names: vec![name.to_owned()], ..MetricFilter::default() }, None)
    };
    let workload = named("records=shop:msgs_in").unwrap();
    assert_eq!(workload.topics[0].average, 7.0);
    assert_eq!((workload.files[0].understood, workload.files[0].total), (Some(61), 122));
    assert!(named("records=shop:msg_in").unwrap_err().contains("did you mean shop:msgs_in?"));
}

#[test]
fn a_rate_is_not_taken_for_a_counter_but_a_crash_loop_is() {
    let gauge = |name: &str| series(name, "topic='a'", HOUR, |at| 1_000.0 + 50.0 * (at / 400.0).sin());
    let counter = series(RECORDS, "topic='a'", HOUR, |at| 5.0 * (60.0 + at % 300.0));
    assert!(rates(&[gauge(RECORDS)], "").contains("messagesin_total is no counter"));
    assert!(rates(&[counter.clone(), gauge(BYTES)], "").contains("bytesin_total is no counter"));
    assert_eq!(rates(&[gauge(&RECORDS.replace("_total", "")), counter], ""), "a 5.0 5.0");
}

#[test]
fn a_topic_keeps_its_history_under_either_spelling() {
    let cluster = |name: &str| {
        Some([name, "z"].map(|name| TopicLoad { name: name.to_owned(), ..TopicLoad::default() }).into())
    };
    let export = [
        series(RECORDS, "topic='z'", HOUR, |at| at),
        series(RECORDS, "topic='a_b_c'", [0, 1_800, 60], |at| 10.0 * at),
        series(RECORDS, "topic='a.b_c'", [1_800, 3_600, 60], |at| 30.0 * at),
    ];
    let filter = MetricFilter { topics: vec!["a.*".to_owned()], ..MetricFilter::default() };
    assert_eq!(import_with(&export[..2], &filter, cluster("a.b_c")).unwrap().topics[0].average, 10.0);
    assert_eq!(rates(&export, ""), "a.b_c 20.0 30.0, z 1.0 1.0");
    assert!(import(&export, "", cluster("other")).unwrap_err().contains("95 % of its last day's records"));
}

#[test]
fn counters_that_contradict_each_other_are_refused() {
    for (name, wanted) in
        [(BYTES, "a got 0 records in 3.60 GB"), ("kafka_topic_partition_current_offset", "its offsets rose")]
    {
        let export = [
            series(RECORDS, "topic='a'", HOUR, |_| 1_000.0),
            series(name, "topic='a',partition='0'", HOUR, |at| 1e6 * at),
        ];
        super::assert_has(&rates(&export, ""), &[wanted]);
    }
}

#[test]
fn an_answer_of_loki_is_no_export_of_metrics() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (kind, is_of_metrics) in [("streams", false), ("matrix", true)] {
        std::fs::write(&file, format!(r#"{{"data": {{"resultType": "{kind}"}}}}"#)).unwrap();
        assert_eq!(is_export(file.path()), is_of_metrics);
    }
}

pub const OFFSETS: &str = "kafka_topic_partition_current_offset";

fn notes(export: &[String]) -> String {
    import(export, "", None).expect("the metrics are usable").notes.join("\n")
}

#[test]
fn a_topic_without_a_counter_gets_the_rate_of_its_offsets() {
    let export = [
        series(RECORDS, "topic='a_b'", HOUR, |at| 10.0 * at),
        series(OFFSETS, "topic='a.b',partition='0'", HOUR, |at| 20.0 * at),
        series(OFFSETS, "topic='u',partition='0'", HOUR, |at| 5_000.0 * at.min(1_800.0)),
        series("kafka_log_log_size", "topic='v',partition='0'", HOUR, |at| 1e4 * at),
    ];
    assert_eq!(rates(&export, ""), "a.b 10.0 10.0, u 2500.0 5000.0, v 0.0 0.0");
    super::assert_has(&notes(&export), &["rates taken from offsets", "although their logs grow", "!too low"]);
}

#[test]
fn a_rate_is_found_among_counters_and_by_its_fractions() {
    let gauges: [fn(f64) -> f64; 3] = [|at| 4_990.0 + at % 120.0, |at| 5_000.3 + 0.07 * at, |_| 5_000.37];
    for gauge in gauges {
        let mut export =
            Vec::from_iter((0..9).map(|n| series(RECORDS, &format!("topic='x{n}'"), HOUR, |at| at)));
        export.push(series(RECORDS, "topic='a'", HOUR, gauge));
        super::assert_has(&rates(&export, ""), &["is no counter"]);

        export[9] = export[9].replace("_total", "");
        super::assert_has(&rates(&export, ""), &["is no counter"]);
    }
}

#[test]
fn averaged_and_computed_counters_may_have_fractions() {
    for (first, step) in [(50_000.5, 300), (0.5, 60)] {
        let export = [series(RECORDS, "topic='a'", [0, 3_600, step], |at| first + 2.0 * at)];
        assert_eq!(rates(&export, ""), "a 2.0 2.0");
        super::assert_has(&notes(&export), &["has fractions"]);
    }
}

#[test]
fn a_load_before_the_first_scrape_of_a_meter_is_no_contradiction() {
    for other in ["topic='z',instance='2'", "topic='a',instance='2'"] {
        let export = [
            series(RECORDS, other, HOUR, |_| 1.0),
            series(RECORDS, "topic='a',instance='1'", [300, 3_600, 60], |at| 5e5 + at),
            series(OFFSETS, "topic='a',partition='0'", HOUR, |at| if at < 300.0 { 0.0 } else { 5e5 + at }),
        ];
        super::assert_has(&notes(&export), &["!too low"]);
    }
}

#[test]
fn bytes_are_compared_with_the_records_of_their_own_time() {
    let late = [3_540, 3_600, 60];
    let records = |at: f64| 5_000.0 * at.min(1_800.0) + 10.0 * at;
    for [counted, written, read] in [[HOUR, late, late], [HOUR, late, HOUR], [late, HOUR, HOUR]] {
        let export = [
            series(RECORDS, "topic='z'", HOUR, |at| at),
            series(RECORDS, "topic='a'", counted, records),
            series(BYTES, "topic='a'", written, |at| 100.0 * records(at)),
            series(&BYTES.replace("bytesin", "bytesout"), "topic='a'", read, |at| 200.0 * records(at)),
        ];
        let topic = import(&export, "", None).unwrap().topics.remove(0);
        assert_eq!((topic.record_bytes, topic.groups), (100, Some(2.0)));
    }
}

#[test]
fn offsets_show_that_brokers_are_missing() {
    let export = [
        series(RECORDS, "topic='a_b'", HOUR, |at| 10.0 * at),
        series(OFFSETS, "topic='a.b',partition='0'", HOUR, |at| 30.0 * at),
    ];
    super::assert_has(&notes(&export), &["too low", "a.b (3.0 times)"]);
}

#[test]
fn a_topic_that_was_deleted_today_is_only_left_out() {
    let export = [
        series(RECORDS, "topic='a'", HOUR, |at| at),
        series(RECORDS, "topic='old'", [0, 900, 60], |at| 1_000.0 * at),
    ];
    let cluster = vec![TopicLoad { name: "a".to_owned(), ..TopicLoad::default() }];
    let notes = import(&export, "", Some(cluster)).unwrap().notes.join("\n");
    super::assert_has(&notes, &["(no longer in the cluster): old"]);
}

#[test]
fn a_broker_that_is_not_scraped_gets_a_note() {
    let is_noted =
        |reported: f64| {
            let mut export = vec![series("kafka_brokers", "instance='exporter'", [0, 900, 30], |_| reported)];
            export.extend((0..2).map(|broker| {
                series(RECORDS, &format!("topic='a',instance='{broker}'"), [0, 900, 30], |at| at)
            }));
            import(&export, "", None)
                .unwrap()
                .notes
                .iter()
                .any(|note| note.contains("check that all are scraped"))
        };
    assert_eq!([2.0, 3.0].map(is_noted), [false, true]);
}
