//! Checks that an idempotent producer's records are read in the order they were sent.

use trial_node::{ClientEvent, Offset, RecordId};

use crate::client::position::PerReader;
use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ProducerOrder,
    about: "Within a partition, consumers read an idempotent producer's records in the order one process sent them.",
    source: "KIP-98; Kafka documentation, Guarantees",
};

type LastRead = Option<(u64, Offset)>;

#[derive(Clone, Default)]
pub(crate) struct ProducerOrder {
    /// The last sequence read and its offset, indexed by process.
    last: PerReader<Vec<LastRead>>,
    /// The processes of each producer. Kafka orders records only within one producer id, and a restart
    /// without a transactional id gets a new one.
    producers: Vec<Processes>,
    process_count: u32,
}

#[derive(Clone, Default)]
struct Processes {
    /// The first sequence and the number of each process that has sent a record, oldest first.
    starts: Vec<(u64, u32)>,
    /// True if the running process is in `starts`.
    has_sent: bool,
}

impl ClientProperty for ProducerOrder {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED.and(EventKinds::SENT).and(EventKinds::OTHER)
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, sent }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        match event {
            Event::Polled { consumer, tp, offset, id: Some(id) } => {
                let RecordId { producer, sequence } = id;
                if !sent.is_some_and(|s| s.idempotent) {
                    return;
                }

                // A transactional id keeps its order across restarts, because the new process fences the old.
                let transactional = sent.is_some_and(|sent| history.transaction_of(sent).is_some());
                let starts = &get_or_grow(&mut self.producers, producer).starts;
                let Some(&(_, process)) = starts
                    .iter()
                    .rfind(|(first, _)| *first <= sequence && (!transactional || *first == starts[0].0))
                else {
                    return;
                };

                let last = get_or_grow(self.last.entry(consumer, slot), process);
                let before = last.replace((sequence, offset));

                // A repeated record is left to the `duplicate` checker.
                if let Some((before, earlier)) = before
                    && before > sequence
                    && !out.forgotten.has(tp, earlier)
                {
                    out.about(tp, None).done_by_write(tp, offset.max(earlier)).report(
                        at,
                        vec![format!(
                            "consumer {consumer} read record {sequence} of producer {producer} at {tp} offset {offset}, after \
                             its record {before}"
                        )],
                    );
                }
            }
            Event::Single(ClientEvent::PositionReset { consumer, .. }) => {
                self.last.forget(*consumer, slot);
            }
            Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) => {
                self.last.restarted(*first..first + count);
            }
            Event::Single(ClientEvent::ClientStarted { consumers: false, first, count }) => {
                for producer in *first..first + count {
                    get_or_grow(&mut self.producers, producer).has_sent = false;
                }
            }
            Event::Single(ClientEvent::SendInvoked { id, .. }) => {
                let processes = get_or_grow(&mut self.producers, id.producer);
                if !std::mem::replace(&mut processes.has_sent, true) {
                    processes.starts.push((id.sequence, self.process_count));
                    self.process_count += 1;
                }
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
