//! Estimates the disk space that a run needs.

use trial_remote_cluster::BrokerSpace;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;
use trial_text::format::bytes;

/// Bytes per record besides the value: id, key, lengths and a share of the batch header.
const RECORD_OVERHEAD: u64 = 70;
/// The size of a value that does not come from a corpus.
const SMALL_VALUE: u64 = 16;
/// The maximum number of records per transaction.
const TRANSACTION_RECORDS: u64 = 4;

/// Returns an upper bound on the bytes written across all brokers, assuming no compression.
pub(crate) fn planned(scenario: &Scenario) -> u64 {
    let mut of_topic: SortedMap<&str, u64> = SortedMap::new();
    let workloads = || scenario.workloads.iter().map(|workload| workload.get_ref());
    for workload in workloads() {
        let records = workload.scheduled(scenario.warmup, scenario.duration);
        let each = workload.value_bytes().map_or(SMALL_VALUE, |size| size.max.into()) + RECORD_OVERHEAD;
        let each = if workload.transacts() { each * TRANSACTION_RECORDS } else { each };
        let bytes = of_topic.entry(workload.topics()[0]).or_default();
        *bytes = bytes.saturating_add(records.saturating_mul(each));
    }

    // A pipeline writes as much as it reads, and pipelines can be chained.
    let written = of_topic.clone();
    for _ in scenario.pipelines() {
        let mut next = written.clone();
        for pipeline in scenario.pipelines() {
            let read = of_topic.get(pipeline.from).copied().unwrap_or(0);
            let bytes = next.entry(pipeline.to).or_default();
            *bytes = bytes.saturating_add(read);
        }
        of_topic = next;
    }

    let topics = scenario.topics.iter().map(|topic| topic.get_ref());
    let bytes = topics.map(|topic| {
        let one = of_topic.get(topic.name.as_str()).copied().unwrap_or(0);
        one.saturating_mul(u64::from(topic.replication_factor))
    });
    bytes.fold(0, u64::saturating_add)
}

/// Returns an error message if the `fullest` of so many brokers lacks space for its share of `planned` bytes.
pub(crate) fn lacking(planned: u64, brokers: u32, fullest: BrokerSpace) -> Option<String> {
    let each = planned / u64::from(brokers.max(1));
    (fullest.usable_bytes < each).then(|| {
        format!(
            "the run may write {} to each broker, but broker {} has room for {}; free up space, or reduce the \
             duration, rate or record size",
            bytes(each),
            fullest.broker,
            bytes(fullest.usable_bytes)
        )
    })
}

#[cfg(test)]
mod tests {
    use trial_runner::ReadScenario;

    use super::*;

    const SCENARIO: &str = r#"
name = "room"
about = "Orders, and what is made of them."
duration = "15s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 1, replication_factor = 2 }, { name = "invoices", partitions = 1, replication_factor = 3 }]
[[workload]]
kind = "produce"
topic = "orders"
rate = "100/s"
value_bytes = 930
[[workload]]
kind = "pipeline"
from = "orders"
to = "invoices"
group = "billing"
"#;

    #[test]
    fn the_estimate_includes_pipeline_output() {
        trial_parts::install();
        let scenario = Scenario::from_toml("room.toml", SCENARIO).expect("valid input");
        assert_eq!(planned(&scenario), 10 * 100 * (930 + RECORD_OVERHEAD) * (2 + 3));
    }

    #[test]
    fn a_broker_without_room_is_named() {
        let second = |usable_bytes| BrokerSpace { broker: 2, usable_bytes };
        assert_eq!(lacking(10_000, 2, second(5_000)), None);

        let lacks = lacking(10_000, 2, second(4_999)).expect("there is too little");
        assert!(
            lacks.starts_with("the run may write 5.00 kB to each broker, but broker 2 has room for"),
            "{lacks}"
        );
    }
}
