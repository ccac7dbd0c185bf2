//! Checks that an idempotent producer's records are read in the order they were sent.

use trial_node::{ClientEvent, RecordId};

use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    name: "producer-order",
    about: "Within a partition, consumers read an idempotent producer's records in the order they were sent.",
    source: "KIP-98; Kafka documentation, Guarantees",
};

#[derive(Default)]
pub(crate) struct ProducerOrder {
    /// The last sequence read, indexed by consumer, partition slot and producer.
    last: Vec<Vec<Vec<Option<u64>>>>,
}

impl ClientProperty for ProducerOrder {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED.and(EventKinds::OTHER)
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, sent }: &ObservedEvent<'_>,
        _: &History,
        out: &mut Findings,
    ) {
        match event {
            Event::Polled { consumer, tp, offset, id: Some(id) } => {
                let RecordId { producer, sequence } = id;
                if !sent.is_some_and(|s| s.idempotent) {
                    return;
                }
                let of_consumer = get_or_grow(&mut self.last, consumer);
                let last = get_or_grow(get_or_grow(of_consumer, slot), producer);
                let before = last.replace(sequence);
                // A repeated record is left to the `duplicate` checker.
                if let Some(before) = before.filter(|before| *before > sequence) {
                    out.report(
                        at,
                        vec![format!(
                            "consumer {consumer} read record {sequence} of producer {producer} at {tp} offset {offset}, after \
                             its record {before}"
                        )],
                    );
                }
            }
            Event::Single(ClientEvent::PositionReset { consumer, .. }) => {
                get_or_grow(get_or_grow(&mut self.last, *consumer), slot).clear();
            }
            Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) => {
                self.last.iter_mut().skip(*first as usize).take(*count as usize).for_each(Vec::clear);
            }
            _ => {}
        }
    }
}

/// Returns the element at `index`, growing the list if needed.
fn get_or_grow<T: Default>(list: &mut Vec<T>, index: u32) -> &mut T {
    let index = index as usize;
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}
