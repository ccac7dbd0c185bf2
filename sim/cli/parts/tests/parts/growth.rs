//! Connect's work grows in step with the number of connectors.

use trial_reports::Verdict;

use crate::small;

#[test]
fn many_connectors_do_not_queue_up_behind_their_own_requests() {
    let events = |count: u32| {
        let config = r#"config = { "connector.class" = "Generator", "kafka.topic" = "orders" }"#;
        let connectors = (0..count).map(|n| format!("[[connector]]\nname = \"c{n}\"\n{config}\n"));
        let record = small::run(&String::from_iter(connectors), &["duration=10s"]);
        assert_eq!(record.verdict, Verdict::Pass);
        record.events
    };

    let (few, many) = (events(10), events(40));
    assert!(many < 4 * few, "{few} events for 10 connectors, and {many} for 40");
}
