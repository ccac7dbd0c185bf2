//! Checks that consumers never see a record that was rejected or never sent.

use crate::client::{Event, EventKinds, History, ObservedEvent, SentRecord};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::RefusedRead,
    about: "Consumers never read a record that was not sent or whose send definitely failed.",
    source: "Jepsen's Kafka workload: aborted read",
};

#[derive(Clone, Default)]
pub(crate) struct RefusedRead;

impl ClientProperty for RefusedRead {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED.and(EventKinds::FAILED)
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, sent, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        // Check on the failure or the read, whichever comes second.
        match event {
            Event::Polled { consumer, tp, offset, id: Some(id) } => {
                let what = match sent {
                    None => "was never sent",
                    Some(sent) if sent.refused => "definitely failed",
                    Some(_) => return,
                };

                out.about(tp, None).report(
                    at,
                    vec![format!(
                        "record {} of producer {} {what}; consumer {consumer} read it at {tp} offset {offset}",
                        id.sequence, id.producer
                    )],
                );
            }
            Event::Failed { id, error, ambiguous: false } => {
                let Some((slot, offset)) = sent.and_then(SentRecord::read) else { return };
                let (tp, _) = history.partition(slot);

                out.about(tp, None).report(
                    at,
                    vec![format!(
                        "record {} of producer {} definitely failed ({error}), but had already been read at \
                         {tp} offset {offset}",
                        id.sequence, id.producer
                    )],
                );
            }
            _ => {}
        }
    }
}
