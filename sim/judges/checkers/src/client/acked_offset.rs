//! Checks that each record is read at the offset in its acknowledgement.

use trial_node::{Offset, RecordId, Time, TopicPartition};

use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::AckedOffset,
    about: "A record is read at the partition and offset given in its acknowledgement.",
    source: "Kafka protocol, Produce response; Jepsen's Kafka workload",
};

#[derive(Clone, Default)]
pub(crate) struct AckedOffset;

impl ClientProperty for AckedOffset {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED.and(EventKinds::ACKED)
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, sent }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        // Check on the ack or the read, whichever comes second. Skip non-idempotent producers, whose records
        // may appear at several offsets.
        match event {
            Event::Polled { tp, offset, id: Some(id), .. } => {
                let Some(sent) = sent.filter(|s| s.idempotent) else { return };
                if let Some(acked) = sent.acked().filter(|acked| *acked != (slot, offset)) {
                    check(at, id, (history.partition(acked.0).0, acked.1), (tp, offset), out);
                }
            }
            Event::Acked { id, tp, offset } => {
                let Some(sent) = sent.filter(|s| s.idempotent) else { return };
                if let Some(read) = sent.read().filter(|read| *read != (slot, offset)) {
                    check(at, id, (tp, offset), (history.partition(read.0).0, read.1), out);
                }
            }
            _ => {}
        }
    }
}

fn check(
    at: Time,
    id: RecordId,
    acked: (&TopicPartition, Offset),
    read: (&TopicPartition, Offset),
    out: &mut Findings,
) {
    if acked.1 != Offset::UNKNOWN && !(acked.0 == read.0 && out.forgotten.excuse(id, read.0, read.1, acked.1))
    {
        out.about(acked.0, Some(acked.1)).done_by_write(read.0, read.1.max(acked.1)).report(
            at,
            vec![format!(
                "record {} of producer {} was acknowledged at {} offset {} and read at {} offset {}",
                id.sequence, id.producer, acked.0, acked.1, read.0, read.1
            )],
        );
    }
}
