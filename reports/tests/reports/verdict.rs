//! Tests the totals and caveats that go with a verdict.

use trial_reports::{CauseRecord, ClusterRecord, ExpectedHarm, RunRecord, Verdict};

#[test]
fn a_run_adds_up_the_records_and_causes_of_its_clusters() {
    let cluster = |name: &str, count: u64| {
        let cause = CauseRecord {
            name: "power-loss".to_owned(),
            kafka_fault: None,
            title: String::new(),
            at_ns: 0,
            evidence: Vec::new(),
            count,
            violations: count,
            allowed: true,
        };
        let record = RunRecord {
            sent_records: count,
            acked_records: count,
            failed_records: count,
            lost_records: count,
            duplicated_records: count,
            causes: vec![cause],
            ..RunRecord::default()
        };
        ClusterRecord { name: name.to_owned(), regions: Vec::new(), lost_at_ns: None, record }
    };
    let whole = RunRecord::of_clusters(vec![cluster("A", 3), cluster("B", 4)]);

    assert_eq!([whole.sent_records, whole.acked_records, whole.failed_records], [7; 3]);
    assert_eq!([whole.lost_records, whole.duplicated_records], [7; 2]);
    assert_eq!(Vec::from_iter(whole.causes.iter().map(|it| (it.count, it.violations))), [(7, 7)]);
}

#[test]
fn expected_failures_are_a_caveat_only_if_a_record_failed() {
    let has_caveat = |failed_records| {
        let expected_harms = [ExpectedHarm::Failed].into();
        let record =
            RunRecord { verdict: Verdict::Pass, failed_records, expected_harms, ..RunRecord::default() };
        record.caveat().is_some()
    };
    assert_eq!([0, 1].map(has_caveat), [false, true]);
}
