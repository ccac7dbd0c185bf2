//! Checks that idempotent producers never write a record twice.

use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::Duplicate,
    about: "An idempotent producer's record appears at only one offset.",
    source: "KIP-98, idempotent producer",
};

#[derive(Clone, Default)]
pub(crate) struct Duplicate;

impl ClientProperty for Duplicate {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, sent }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        let Event::Polled { consumer, tp, offset, id: Some(id) } = event else { return };
        let Some(sent) = sent.filter(|s| s.idempotent) else { return };
        let Some((first_slot, first)) = sent.read().or(sent.audited()) else { return };
        if (first_slot, first) != (slot, offset)
            && !(first_slot == slot && out.forgotten.excuse(id, tp, first, offset))
        {
            let (first_tp, _) = history.partition(first_slot);
            out.about(tp, Some(offset)).done_by_write(tp, offset.max(first)).report(
                at,
                vec![format!(
                    "record {} of producer {} was read at {first_tp} offset {first}, and again at {tp} offset {offset} by \
                     consumer {consumer}",
                    id.sequence, id.producer
                )],
            );
        }
    }
}
