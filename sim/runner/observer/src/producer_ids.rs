//! Samples the number of producer ids that each broker remembers.

use trial_node::view::BrokerView;
use trial_node::{Span, Time};
use trial_run_record::ProducerIds;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;
use trial_workloads::Workload;
use trial_world::HostId;

use crate::run::AnyRun;

const SAMPLE_EVERY: Span = Span::from_secs(1);
/// A count that gets reported unasked.
const NOTABLE: u64 = 10_000;

/// The counts of one cluster's brokers.
#[derive(Clone, Default)]
pub(crate) struct ProducerIdSamples {
    due: Time,
    brokers: SortedMap<HostId, ProducerIds>,
}

impl ProducerIdSamples {
    /// Returns the counts if they are high or the scenario is about them.
    pub(crate) fn notable(&self, scenario: &Scenario) -> Vec<ProducerIds> {
        let renews = |workload: &Workload| matches!(workload, Workload::Produce(it) if it.records_per_producer.is_some());
        let is_notable = scenario.expect.producer_ids_max.is_some()
            || scenario.enabled_workloads().any(renews)
            || self.brokers.values().any(|ids| ids.peak >= NOTABLE);
        self.brokers.values().filter(|_| is_notable).cloned().collect()
    }
}

impl AnyRun {
    /// Counts the producer ids of the running brokers, if a sample is due or this is the `last`.
    pub(crate) fn sample_producer_ids(&mut self, is_last: bool) {
        let now = self.world.now();
        for cluster in self.watch.cluster_ids() {
            if now < self.watch.of(cluster).producer_ids.due && !is_last {
                continue;
            }

            let mut brokers = std::mem::take(&mut self.watch.of_mut(cluster).producer_ids.brokers);
            for (host, broker) in self.cluster(cluster).running().filter(|(_, node)| node.is_broker()) {
                let first =
                    || ProducerIds { host: self.world.name(host).to_owned(), ..ProducerIds::default() };
                let ids = brokers.entry(host).or_insert_with(first);
                ids.at_end = broker.producer_id_count() as u64;
                ids.peak = ids.peak.max(ids.at_end);

                let expiration = broker.config(None, "producer.id.expiration.ms");
                ids.expiration_ms = expiration.and_then(|ms| ms.parse().ok()).unwrap_or(ids.expiration_ms);
            }
            self.watch.of_mut(cluster).producer_ids = ProducerIdSamples { due: now + SAMPLE_EVERY, brokers };
        }
    }
}
