//! Loads with a part taken out, or with a new producer for each record.

use trial_node::ClientEvent;
use trial_reports::Verdict;
use trial_runner::ReadScenario;
use trial_runner::spec::EngineKind;
use trial_scenarios::Scenario;

use crate::small::{finish, read, run};

#[test]
fn a_skipped_record_leaves_the_others_as_they_were() {
    let sends = |scenario: Scenario| {
        let finished = finish(EngineKind::World, scenario);
        let record = finished.record;
        assert_eq!((record.verdict, record.scheduled_records), (Verdict::Pass, record.acked_records));
        Vec::from_iter(finished.history.into_iter().filter_map(|(at, event)| match event {
            ClientEvent::SendInvoked { id, bytes, .. } => Some((id.producer, id.sequence, at, bytes)),
            _ => None,
        }))
    };
    let whole = read("", &["workload.1.clients=2", "workload.1.value_bytes=10B..1kB"]).unwrap();
    let without = whole.with_settings(&[whole.skipping(1, 7).unwrap()]).unwrap();

    let mut expected = sends(whole);
    expected.retain(|(producer, number, ..)| (*producer, *number) != (1, 7));
    assert_eq!((expected.len(), sends(without)), (99, expected));
}

#[test]
fn nothing_waits_for_a_disabled_workload() {
    let file = r#"
duration = "8s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
topic = [{ name = "in", partitions = 1, replication_factor = 3 }, { name = "out", partitions = 1, replication_factor = 3 }]
workload = [
  { kind = "produce", topic = "in", rate = "10/s" },
  { kind = "pipeline", from = "in", to = "out", group = "copy" },
  { kind = "consume", topic = "out", group = "read" },
]
fault = [{ at = "6s", restart = "all_clients" }]
"#;
    for (number, acked, read) in [(1, 0..=0, 0..=0), (2, 28..=30, 0..=0), (3, 56..=90, 28..=60)] {
        let setting = format!("workload.{number}.enabled=false").parse().unwrap();
        let scenario = Scenario::from_toml("chain.toml", file).unwrap().with_settings(&[setting]).unwrap();
        let record = finish(EngineKind::World, scenario).record;
        assert_eq!(
            record.verdict,
            Verdict::Pass,
            "{number}: {:?} {:?}",
            record.violations,
            record.expectations
        );
        let counts = (record.acked_records, record.read_records);
        assert!(acked.contains(&counts.0) && read.contains(&counts.1), "{number}: {counts:?}");
        assert_eq!(record.outages, [], "{number}");
    }
}

#[test]
fn brokers_remember_each_short_lived_producer_until_it_expires() {
    let ids = |settings: &[&str]| {
        let record = run("expect.producer_ids_max = 50", settings);
        assert_eq!((record.acked_records, record.lost_records, &record.violations[..]), (100, 0, &[][..]));
        (record.verdict, record.producer_ids[2].peak, record.producer_ids[2].at_end)
    };
    let each = "workload.1.records_per_producer=1";

    assert_eq!(ids(&[]), (Verdict::Pass, 1, 1));
    assert_eq!(ids(&[each]), (Verdict::Fail, 100, 100));
    assert_eq!(ids(&["workload.1.records_per_producer=3"]), (Verdict::Pass, 34, 34));
    assert_eq!(ids(&[each, "acks=0"]), (Verdict::Pass, 0, 0));

    let expiry = ["producer.id.expiration.ms=2000", "producer.id.expiration.check.interval.ms=500"];
    let (verdict, peak, at_end) =
        ids(&[each, expiry[0], expiry[1], "workload.1.rate=20/s", "workload.1.stop=10s"]);
    assert!(verdict == Verdict::Pass && peak >= 30 && at_end == 0, "{peak}, {at_end}");

    let error = read("", &["workload.1.records_per_producer=0"]).unwrap_err().to_string();
    assert!(error.contains("must be at least 1"), "{error}");
}
