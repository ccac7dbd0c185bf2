//! Tells when a share group accepted the records that the run's producers sent.

use trial_node::{RecordId, Time};
use trial_wire::StrBytes;

use super::ledger::Ending;
use crate::Checkers;

/// A sent record whose acceptance a broker has confirmed.
#[derive(Clone, Copy, Debug)]
pub struct ShareAcceptance {
    /// The record.
    pub id: RecordId,
    /// The time at which the acceptance reached the broker.
    pub at: Time,
    /// The time at which the group got its first record of that partition.
    pub started_at: Time,
}

impl Checkers {
    /// Lists a group's acceptances since its offsets were last reset.
    pub fn share_acceptances(&self, group: &str) -> impl Iterator<Item = ShareAcceptance> + use<'_> {
        let group =
            self.share.as_ref().and_then(|it| it.groups.get(&StrBytes::from_string(group.to_owned())));
        self.history.all_sent().filter_map(move |(id, sent)| {
            let (slot, offset) = sent.acked()?;
            let (tp, _) = self.history.partition(slot);
            // The name may stand for a later topic by now.
            let partition = self.model.id_of(tp).filter(|_| self.history.slot(tp) == Some(slot))?;

            let ledger = group?.ledgers.get(&partition)?;
            let confirmed = ledger.get(offset).confirmed.filter(|it| it.ending == Ending::Accept)?;
            Some(ShareAcceptance { id, at: confirmed.asked_at, started_at: ledger.waits.started_at? })
        })
    }
}
