//! Checks that consumers read every acknowledged record once all faults have healed.

use trial_node::Time;

use crate::cause::Scope;
use crate::client::{EventKinds, History};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::UnseenAfterHeal,
    about: "Once all faults have healed, a topic's consumers read every record acknowledged with acks=all, \
            unless they started past it.",
    source: "Jepsen's Kafka workload: unseen",
};

#[derive(Clone, Default)]
pub(crate) struct Unseen;

impl ClientProperty for Unseen {
    fn concerns(&self) -> EventKinds {
        EventKinds::NONE
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        for (id, sent) in history.all_sent().filter(|(_, s)| s.read().is_none() && history.is_promised(s)) {
            let Some((slot, offset)) = sent.acked() else { continue };
            let (name, partition) = history.partition(slot);
            let passed = partition.removable.has(offset)
                || partition.read_to > offset
                || history.is_passed_over(slot, offset);
            if passed || !history.is_consumed(&name.topic) {
                continue;
            }
            out.report_in(
                Scope::Clients(name),
                at,
                vec![format!(
                    "record {} of producer {} was acknowledged at {name} offset {offset}; no consumer got past offset {}",
                    id.sequence, id.producer, partition.read_to
                )],
            );
        }
    }
}
