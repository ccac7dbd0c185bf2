//! Checks that a consumer's position never moves backwards without a reset.

use crate::cause::Scope;
use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ConsumerBackwards,
    about: "A consumer's offsets in a partition only increase, unless its position is reset.",
    source: "Jepsen's Kafka workload: nonmonotonic poll",
};

#[derive(Clone, Default)]
pub(crate) struct ConsumerBackwards;

impl ClientProperty for ConsumerBackwards {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        let Event::Polled { consumer, tp, offset, .. } = event else { return };
        if let Some(expected) = history.position(consumer, slot).filter(|expected| offset < *expected) {
            out.report_in(
                Scope::Clients(tp),
                at,
                vec![format!(
                    "consumer {consumer} read {tp} offset {offset}, but had already read up to {expected}"
                )],
            );
        }
    }
}
