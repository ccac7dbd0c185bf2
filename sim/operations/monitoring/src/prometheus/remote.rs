//! The metrics of tiered storage.

use trial_broker::Broker;
use trial_broker::replica::RemoteGauges;

use super::store::Label::Text;
use super::{Metric, Samples};

/// Scrapes each tiered topic, then the broker's totals. A broker without tiered storage has none of these.
pub(super) fn scrape(broker: &Broker, out: &mut Samples) {
    if !broker.effective_config().remote_storage_system_enable {
        return;
    }

    let mut all = values(RemoteGauges::default());
    for (id, gauges) in broker.remote_gauges() {
        let values = values(gauges);
        for ((_, sum), (_, value)) in all.iter_mut().zip(values) {
            *sum += value;
        }
        if let Some(topic) = broker.image().topic(id) {
            out.put(&[("topic", Text(topic.name.as_str()))], &values);
        }
    }
    out.put(&[], &all);
    out.put(&[], &[(Metric::RemoteReadQueue, broker.queued_remote_reads() as f64)]);
}

fn values(gauges: RemoteGauges) -> [(Metric, f64); 16] {
    let counts = gauges.counts;
    [
        (Metric::RemoteCopyBytes, counts.copied_bytes),
        (Metric::RemoteCopyRequests, counts.copies),
        (Metric::RemoteCopyErrors, counts.failed_copies),
        (Metric::RemoteFetchBytes, counts.fetched_bytes),
        (Metric::RemoteFetchRequests, counts.fetches),
        (Metric::RemoteFetchErrors, counts.failed_fetches),
        (Metric::RemoteDeleteRequests, counts.deletes),
        (Metric::RemoteDeleteErrors, counts.failed_deletes),
        (Metric::BuildRemoteLogAuxStateRequests, counts.restores),
        (Metric::BuildRemoteLogAuxStateErrors, counts.failed_restores),
        (Metric::RemoteCopyLagBytes, gauges.copy_lag_bytes),
        (Metric::RemoteCopyLagSegments, gauges.copy_lag_segments),
        (Metric::RemoteDeleteLagBytes, gauges.delete_lag_bytes),
        (Metric::RemoteDeleteLagSegments, gauges.delete_lag_segments),
        (Metric::RemoteLogSizeBytes, gauges.bytes),
        (Metric::RemoteLogMetadataCount, gauges.segments),
    ]
    .map(|(metric, value)| (metric, value as f64))
}
