//! Checks that every read of an offset returns the same record.

use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::TwoValuesAtOneOffset,
    about: "Every read of a partition offset returns the same record.",
    source: "Jepsen's Kafka workload: inconsistent offsets",
};

#[derive(Clone, Default)]
pub(crate) struct TwoValues;

impl ClientProperty for TwoValues {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        let Event::Polled { consumer, tp, offset, id: Some(id) } = event else { return };
        let (_, partition) = history.partition(slot);
        if let Some(known) = partition.value(offset).filter(|known| *known != id) {
            out.about(tp, Some(offset)).report(
                at,
                vec![
                    format!(
                        "{tp} offset {offset} was read as record {} of producer {}",
                        known.sequence, known.producer
                    ),
                    format!(
                        "consumer {consumer} now reads record {} of producer {} there",
                        id.sequence, id.producer
                    ),
                ],
            );
        }
    }
}
