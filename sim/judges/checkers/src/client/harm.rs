//! Places and dates the harm to records that only the audit reveals.

use trial_node::{RecordId, Time};

use crate::cause::{Causes, Scope};
use crate::client::History;
use crate::links::Part;

/// Returns the partitions of some records, and the time after which no cause can have changed whether they are visible.
pub(crate) fn of_records(ids: &[RecordId], history: &History, causes: &Causes) -> (Vec<Part>, Time) {
    let mut parts = Vec::new();
    let mut done_by = Time::ZERO;
    for sent in ids.iter().filter_map(|id| history.sent(*id)) {
        let Some((slot, offset)) = sent.audited().or(sent.acked()) else { continue };
        let (tp, _) = history.partition(slot);
        let part = Part::Partition(tp.clone());
        if !parts.contains(&part) {
            parts.push(part);
        }

        if sent.audited().is_none()
            && let Some(loss) = causes.loss_of(Scope::Missing(tp, offset))
        {
            done_by = done_by.max(loss.at);
            continue;
        }

        // A later loss can take the record, or only its marker.
        let transaction = sent.transaction().filter(|_| !causes.has_lost(tp));
        done_by = done_by.max(transaction.map_or(Time::MAX, |index| history.transactions().marked_by(index)));
    }
    (parts, done_by)
}
