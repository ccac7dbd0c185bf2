//! Checks that consumers never read past the high watermark.

use trial_node::{ClientEvent, Time};

use crate::model::ClusterModel;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::AboveHighWatermark,
    about: "No consumer reads past the highest high watermark that any replica of the partition has reached.",
    source: "Kafka documentation, Replication",
};

/// Checks a poll against the partition's highest known high watermark.
pub(crate) fn check(at: Time, event: &ClientEvent, model: &ClusterModel, out: &mut Findings) {
    let ClientEvent::Polled { consumer, tp, records } = event else { return };
    let (Some(last), Some(committed)) = (records.last(), model.committed_end(tp)) else { return };
    if last.offset >= committed {
        out.about(tp, None).report(
            at,
            vec![format!(
                "consumer {consumer} read {tp} offset {}; the highest high watermark so far is {committed}",
                last.offset
            )],
        );
    }
}
