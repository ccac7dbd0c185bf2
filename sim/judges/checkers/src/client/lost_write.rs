//! Checks that records acknowledged with `acks=all` are never lost.

use trial_node::{Offset, Time};

use crate::cause::Scope;
use crate::client::{EventKinds, History, harm};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LostWrite,
    about: "A record acknowledged with acks=all is still in the log at the end of the run, unless the \
            topic's configuration allows its removal.",
    source: "Kafka documentation, Replication; Jepsen, Redpanda 21.10.1",
};

#[derive(Clone, Default)]
pub(crate) struct LostWrite;

impl ClientProperty for LostWrite {
    fn concerns(&self) -> EventKinds {
        EventKinds::NONE
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        for (id, sent) in history.all_sent().filter(|(_, s)| s.audited().is_none() && history.is_promised(s))
        {
            let Some((slot, offset)) = sent.acked() else { continue };
            let (name, partition) = history.partition(slot);
            if partition.removable.has(offset) {
                continue;
            }

            // Without an audit, a record is only known to be lost if consumers passed its offset without
            // reading it. One that jumped over it, as to the latest offset, has not looked.
            let is_jumped = || partition.jumped.iter().any(|jumped| jumped.contains(&offset));
            let is_passed =
                || partition.value(offset).is_some() || (offset < partition.read_to && !is_jumped());
            if !history.is_audited(name) && (sent.read().is_some() || !is_passed()) {
                continue;
            }

            let seen = match (sent.read(), partition.value(offset)) {
                (Some(_), _) => Some("it was read before it was lost".to_owned()),
                (None, Some(other)) => Some(format!(
                    "that offset was read as record {} of producer {}",
                    other.sequence, other.producer
                )),
                (None, None) => (partition.read_to > Offset::ZERO)
                    .then(|| format!("consumers read up to offset {}", partition.read_to)),
            };
            let missing = format!(
                "record {} of producer {} was acknowledged at {name} offset {offset} but is missing from the log",
                id.sequence, id.producer
            );
            let evidence = [missing].into_iter().chain(seen).collect();

            // A coordinator that has lost records can abort a committed transaction, but cannot reach other records.
            let missing = Scope::Missing(name, offset);
            out.about(name, Some(offset));
            if sent.transaction().is_some() && out.causes.loss_of(missing).is_none() {
                let (parts, done_by) = harm::of_records(&[id], history, &out.causes);
                out.done_by(done_by).report_in(Scope::Work(&parts), at, evidence);
            } else {
                out.report_in(missing, at, evidence);
            }
        }
    }
}
