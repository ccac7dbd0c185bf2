//! Tests run reports against sample records.

use expect_test::expect_file;
use trial_reports::layout::Summary;
use trial_reports::{
    Anomaly, AnomalyKind, FaultSpan, Junit, JunitCase, Mishandling, Presentation, RunRecord, ServiceRecord,
    ViolationCount, ViolationRecord, history_edn, history_ndjson, latency_csv, run_files, series_csv,
    timeline_csv, timeline_html, to_html, to_json,
};
use trial_sorted::SortedSet;

use crate::{history, markup, run_records as records};

fn every_record() -> [RunRecord; 6] {
    use records::{crowd, empty, guest, leader_crash, small, unclean};
    [leader_crash(), unclean(), empty(), crowd(), small(), guest()]
}

#[test]
fn a_small_run_matches_golden_files() {
    let record = records::small();
    expect_file!["../golden/record.json"].assert_eq(&to_json(&record));
    expect_file!["../golden/series.csv"].assert_eq(&series_csv(&record));
    expect_file!["../golden/latency.csv"].assert_eq(&latency_csv(&record));
    expect_file!["../golden/timeline.csv"].assert_eq(&timeline_csv(&record));
    expect_file!["../golden/report.html"].assert_eq(&to_html(&record));
}

#[test]
fn junit_has_a_suite_per_scenario_and_a_case_per_seed() {
    let (small, unclean) = (records::small(), records::unclean());
    let next = RunRecord { seed: small.seed + 1, ..small.clone() };
    let other = RunRecord { variant: "transaction.version=1".into(), ..small.clone() };
    let mut junit = junit(&[&small, &next, &other, &unclean]);
    // Writing the document must not disturb the cases that follow.
    assert!(xml(&mut junit).contains(r#"tests="4""#));
    let error = "seed 8: a node took a million steps in one instant";
    let broken = JunitCase::aborted("seed 8".into(), "unclean-election", "", error);
    junit.add(&broken, Some("trial run unclean-election --seed 8")).unwrap();
    expect_file!["../golden/junit.xml"].assert_eq(&xml(&mut junit));
}

#[test]
fn real_brokers_run_in_real_time_only_if_their_clock_is_not_held() {
    for (held_clock, label) in [(true, "of simulated time"), (false, "of real time")] {
        let mut record = RunRecord { engine: "real".into(), ..records::small() };
        record.real.get_or_insert_default().held_clock = held_clock;

        assert!(xml(&mut junit(&[&record])).contains(label), "{label}");
        assert_eq!(to_html(&record).contains("Real-time runs"), !held_clock);
    }
}

fn junit(records: &[&RunRecord]) -> Junit {
    let mut junit = Junit::default();
    for record in records {
        let case = JunitCase::ended(format!("seed {}", record.seed), record);
        junit.add(&case, Some("trial run this --seed 7")).unwrap();
    }
    junit
}

fn xml(junit: &mut Junit) -> String {
    let mut bytes = Vec::new();
    junit.write(None, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap()
}

#[test]
fn equal_violations_are_one_card_with_a_count() {
    let mut record = records::unclean();
    let found = record.violations.pop().expect("it is not expected");
    let mut later = found.clone();
    later.trace.push("31.500 s broker-3 leader-elected orders-1".into());
    let other = ViolationRecord { property: "log-matching".into(), ..found.clone() };
    record.violation_counts =
        vec![ViolationCount { property: found.property.clone(), cause: None, count: 1_200 }];
    record.violations = vec![found.clone(), found, later, other];

    let html = to_html(&record);
    assert_eq!((html.matches("<p>Found ").count(), html.matches("Trace leading up").count()), (2, 1));
    for words in ["Found 1,200 times, first at ", "2 more examples", "found 1,201 violations", "1,201 found"]
    {
        assert!(html.contains(words), "{words}");
    }

    let xml = xml(&mut junit(&[&record]));
    assert_eq!((xml.matches("1,200 times").count(), xml.matches("last trace lines").count()), (1, 1));
}

#[test]
fn a_loss_is_placed_among_faults_by_their_times() {
    let mut record = records::small();
    let fault = |(from_ns, to_ns)| FaultSpan {
        from_ns,
        to_ns,
        what: "x".into(),
        ..record.timeline.faults[0].clone()
    };
    record.timeline.faults = Vec::from([(25, 30), (0, 10), (5, 12), (18, 40), (15, 15)].map(fault));

    let words = |faults: &[usize]| {
        let loss = Anomaly { from_ns: 10, to_ns: 20, faults: faults.to_vec(), ..record.anomalies[0].clone() };
        record.anomaly_in_words(&loss).split_once(" s, ").unwrap().1.to_owned()
    };
    assert_eq!(words(&[0, 1]), "after F2 (x) and before F1 (x)");
    assert_eq!(words(&[2, 3]), "during F3 (x) and F4 (x)");
    assert_eq!(words(&[4]), "around F5 (x)");
}

#[test]
fn json_reads_back_as_the_same_record() {
    for record in every_record() {
        let read: RunRecord = serde_json::from_str(&to_json(&record)).unwrap();
        // The command has paths of one machine, so only the page gets it.
        assert_eq!(read, RunRecord { repeat: None, ..record });
    }
}

#[test]
fn a_page_is_balanced_and_refers_to_nothing_outside() {
    for record in every_record() {
        let html = to_html(&record);
        assert_eq!(html, to_html(&record));
        markup::assert_page(&html);
    }
}

#[test]
fn an_external_run_shows_its_cluster_and_skipped_parts() {
    let repeat = Some("trial run leader-crash --bootstrap kafka-1:9092,<b>:1".to_owned());
    let html = to_html(&RunRecord { repeat, ..records::guest() });
    assert!(html.contains("Kafka 4.1 at kafka-1:9092,&lt;b&gt;:1, 3 brokers served"), "{html}");
    assert!(html.contains("cut the power of &lt;leader&gt;"));
    assert!(markup::with_plain_flags(&html).contains(" --bootstrap kafka-1:9092,&lt;b&gt;:1</pre>"));
    assert!(!html.contains("trace hash</dt>") && !html.contains("id=\"compression\""));
}

#[test]
fn only_a_long_quiet_stretch_is_compressed_and_a_late_fault_ends_it() {
    const MINUTE_NS: u64 = 60_000_000_000;
    let mut record = records::leader_crash();
    assert!(!to_html(&record).contains("class=\"compressed\""));

    record.simulated_ns = 20 * MINUTE_NS;
    let html = to_html(&record);
    assert!(html.contains("class=\"compressed\"") && html.contains(" to 20 min"));

    let late =
        FaultSpan { from_ns: 19 * MINUTE_NS, to_ns: 19 * MINUTE_NS, ..record.timeline.faults[0].clone() };
    record.timeline.faults.push(late);
    assert!(to_html(&record).contains(" to 18 min"));
}

#[test]
fn the_page_of_a_huge_run_stays_small() {
    let bytes = to_html(&records::crowd()).len();
    assert!(bytes < 1_500_000, "{bytes}");
}

#[test]
fn every_broker_of_a_huge_run_has_a_lane_and_faults_do_not_cover_them() {
    let mut record = records::crowd();
    let html = to_html(&record);
    assert!((0..200).all(|broker| html.contains(&format!("<g data-lane=\"host-{broker}\">"))));
    assert!(html.contains(">200 brokers<"));
    assert!(html.contains(">5,000 faults<") && !html.contains("<line class=\"fault\""));
    record.timeline.faults.truncate(2);
    assert!(to_html(&record).contains(">198 more brokers<"));
}

/// Returns the markup of a lane in the wide timeline.
fn lane<'a>(html: &'a str, name: &str) -> &'a str {
    let (_, rest) = html.split_once(&format!("<g data-lane=\"{name}\">")).expect(name);
    rest.split_once("</g>").unwrap().0
}

#[test]
fn what_a_service_duplicated_is_not_drawn_as_lost() {
    #[derive(Debug, serde::Serialize)]
    struct Mirror;

    impl Presentation for Mirror {
        fn summarize(&self, _: &mut Summary) {}

        fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
            vec![(2, Mishandling::Dropped, "skipped"), (3, Mishandling::Surplus, "duplicated")]
        }
    }

    let mut record = records::unclean();
    record.services.0.push(ServiceRecord::new("mirror", Mirror));
    let html = timeline_html(&record);
    let bars = lane(&html, "found by checks").split("<rect class=\"records ").skip(1).map(|bar| {
        let (class, rest) = bar.split_once('"').unwrap();
        (class, rest.split_once("<title>").unwrap().1.split_once(',').unwrap().0)
    });
    assert_eq!(Vec::from_iter(bars), [("lost", "2 records skipped"), ("duplicated", "3 records duplicated")]);
}

#[test]
fn lost_records_are_drawn_on_their_broker_or_else_with_the_producers() {
    let mut record = records::small();
    record.anomalies[0].kind = AnomalyKind::Lost;
    let html = timeline_html(&record);
    assert!(lane(&html, "broker-2").contains("class=\"records lost\""));
    assert!(!lane(&html, "producers").contains("class=\"records lost\""));

    // The records of earlier releases do not name the broker.
    record.anomalies[0].by_broker.clear();
    let html = timeline_html(&record);
    assert!(!lane(&html, "broker-2").contains("class=\"records lost\""));
    assert!(lane(&html, "producers").contains("2 acknowledged records of"));
}

#[test]
fn the_verdict_and_its_reason_come_before_the_timeline_and_the_details_after() {
    let html = markup::with_plain_flags(&to_html(&records::unclean()));
    let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text} is missing"));
    let parts = [
        "✗ fail",
        "record 2/4711 was acknowledged",
        "reaches isr-expanded",
        "WHY",
        "<div class=\"lead\"",
        "<section",
        "id=\"violations\"",
        "not expected",
        "acked-record-lost <span",
        "trial run unclean-election --seed 7",
        "id=\"expectations\"",
    ];
    assert!(parts.map(place).is_sorted(), "{:?}", parts.map(place));
    assert_eq!(place("<section"), place("<section id=\"load\""));
}

#[test]
fn each_file_has_its_name_and_the_page_comes_last() {
    let record = records::small();
    let expected = [
        ("record.json", to_json(&record)),
        ("series.csv", series_csv(&record)),
        ("latency.csv", latency_csv(&record)),
        ("timeline.csv", timeline_csv(&record)),
        ("fault-plan.toml", record.fault_plan.clone()),
        ("report.html", to_html(&record)),
    ];
    let mut files = run_files(&record);
    assert_eq!(files.remove(5).0, "trial-summary.md");
    assert_eq!(files, expected.map(|(name, text)| (name.to_owned(), text)));
}

#[test]
fn a_history_is_written_for_outside_checkers() {
    let history = history::history();
    expect_file!["../golden/history.ndjson"].assert_eq(&history_ndjson(&history));
    expect_file!["../golden/history.edn"].assert_eq(&history_edn(&history, &SortedSet::from([4])));
}
