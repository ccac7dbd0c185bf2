//! Checks that `read_committed` consumers never see aborted records.

use trial_node::{Offset, RecordId, Time, TopicPartition};

use crate::client::transactions::State;
use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::AbortedRead,
    about: "A read_committed consumer never reads a record from an aborted transaction.",
    source: "KIP-98; Jepsen's Kafka workload: aborted read",
};

/// A read of a record whose transaction was not yet known to be committed. Checked at the end of the run.
#[derive(Clone)]
struct Read {
    at: Time,
    id: RecordId,
    consumer: u32,
    tp: TopicPartition,
    offset: Offset,
}

#[derive(Clone, Default)]
pub(crate) struct AbortedRead {
    doubtful: Vec<Read>,
}

impl ClientProperty for AbortedRead {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_TRANSACTIONAL
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, sent, .. }: &ObservedEvent<'_>,
        history: &History,
        _: &mut Findings,
    ) {
        let Event::Polled { consumer, tp, offset, id: Some(id) } = event else { return };
        let Some(transaction) = sent.and_then(|sent| history.transaction_of(sent)) else {
            return;
        };
        if !transaction.is_committed() && history.reads_committed(consumer) {
            self.doubtful.push(Read { at, id, consumer, tp: tp.clone(), offset });
        }
    }

    fn finish(&mut self, _: Time, history: &History, out: &mut Findings) {
        for Read { at, id, consumer, tp, offset } in &self.doubtful {
            let transaction = history.sent(*id).and_then(|sent| history.transaction_of(sent));
            let Some(transaction) = transaction.filter(|t| t.state == State::Aborted) else { continue };
            out.about(tp, None).report(
                *at,
                vec![format!(
                    "consumer {consumer} read {tp} offset {offset}: record {} of producer {}, whose transaction {} was aborted",
                    id.sequence, id.producer, transaction.id.number
                )],
            );
        }
    }
}
