//! Samples the number of producer ids that each broker remembers.

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{Span, Time};
use trial_run_record::ProducerIds;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;
use trial_workloads::Workload;
use trial_world::{HostId, HostTable};

const SAMPLE_EVERY: Span = Span::from_secs(1);
/// A count that gets reported unasked.
const NOTABLE: u64 = 10_000;

/// The counts of one cluster's brokers.
#[derive(Clone, Default)]
pub struct ProducerIdSamples {
    due: Time,
    brokers: SortedMap<HostId, ProducerIds>,
}

impl ProducerIdSamples {
    /// Returns the counts if they are high or the scenario is about them.
    pub fn notable(&self, scenario: &Scenario) -> Vec<ProducerIds> {
        let renews = |workload: &Workload| matches!(workload, Workload::Produce(it) if it.records_per_producer.is_some());
        let is_notable = scenario.expect.producer_ids_max.is_some()
            || scenario.enabled_workloads().any(renews)
            || self.brokers.values().any(|ids| ids.peak >= NOTABLE);
        self.brokers.values().filter(|_| is_notable).cloned().collect()
    }

    /// Returns true if it is time for a sample.
    pub fn is_due(&self, now: Time) -> bool {
        self.due <= now
    }

    /// Counts the producer ids of the `running` servers.
    pub fn sample(&mut self, now: Time, hosts: &HostTable, running: &[(HostId, &Broker)]) {
        self.due = now + SAMPLE_EVERY;
        for &(host, broker) in running.iter().filter(|(_, node)| node.is_broker()) {
            let first = || ProducerIds { host: hosts[host].name.clone(), ..ProducerIds::default() };
            let ids = self.brokers.entry(host).or_insert_with(first);
            ids.at_end = broker.producer_id_count() as u64;
            ids.peak = ids.peak.max(ids.at_end);

            let expiration = broker.config(None, "producer.id.expiration.ms");
            ids.expiration_ms = expiration.and_then(|ms| ms.parse().ok()).unwrap_or(ids.expiration_ms);
        }
    }
}
